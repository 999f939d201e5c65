//! The actions that an agent can be asked to perform.

/// An action of the fence agent contract, as the option `action` names it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum FenceAction {
    On,
    Off,
    Reboot,
    Status,
    Monitor,
    List,
    ListStatus,
    Metadata,
    Manpage,
    ValidateAll,
    Diag,
}

impl FenceAction {
    /// Parses the name of an action. Fabric agents also accept `enable` and `disable` for on and off.
    pub(crate) fn parse(name: &str, fabric: bool) -> Option<Self> {
        Some(match name.to_ascii_lowercase().as_str() {
            "on" => Self::On,
            "off" => Self::Off,
            "enable" if fabric => Self::On,
            "disable" if fabric => Self::Off,
            "reboot" if !fabric => Self::Reboot,
            "status" => Self::Status,
            "monitor" => Self::Monitor,
            "list" => Self::List,
            "list-status" => Self::ListStatus,
            "metadata" | "meta-data" => Self::Metadata,
            "manpage" => Self::Manpage,
            "validate-all" => Self::ValidateAll,
            "diag" => Self::Diag,
            _ => return None,
        })
    }

    /// Returns whether the action concerns named plugs, and not the device as a whole.
    pub(crate) fn needs_plug(self) -> bool {
        !matches!(self, Self::List | Self::ListStatus | Self::Monitor)
    }

    /// Returns whether the option `delay` applies, which is so for actions that take a node down.
    pub(crate) fn is_delayed(self) -> bool {
        matches!(self, Self::Off | Self::Reboot)
    }
}
