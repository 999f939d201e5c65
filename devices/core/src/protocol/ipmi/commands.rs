//! Commands by the names that `device.toml` uses, with the privilege that each needs (IPMI 2.0, appendix G).

use std::borrow::Cow;
use std::sync::LazyLock;

use fencelab_wire::ipmi::NetFn;
use fencelab_wire::ipmi::command::name::numbers;
use fencelab_wire::ipmi::command::number;

use crate::protocol::ipmi::described::Privilege;

/// The id of an IPMI command: its network function (the even one) and its number.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct CommandId {
    /// Network function of the request.
    pub netfn: u8,
    /// Command number.
    pub cmd: u8,
}

impl CommandId {
    pub(crate) const fn new(netfn: u8, cmd: u8) -> Self {
        Self { netfn, cmd }
    }

    /// Returns the command with this number.
    pub const fn from_netfn(netfn: NetFn, cmd: u8) -> Self {
        Self::new(netfn.0, cmd)
    }

    /// Returns whether the session layer answers it. A rule can then only drop or delay the answer.
    pub fn is_session_layer(self) -> bool {
        self.netfn == NetFn::APP.0
            && matches!(
                self.cmd,
                number::GET_CHANNEL_AUTHENTICATION_CAPABILITIES
                    ..=number::GET_SESSION_INFO | number::GET_CHANNEL_CIPHER_SUITES
            )
    }

    /// Get Chassis Status (§28.2).
    pub const CHASSIS_STATUS: Self = Self::from_netfn(NetFn::CHASSIS, number::GET_CHASSIS_STATUS);
    /// Chassis Control (§28.3).
    pub const CHASSIS_CONTROL: Self = Self::from_netfn(NetFn::CHASSIS, number::CHASSIS_CONTROL);
    /// Get System GUID (§22.14).
    pub const SYSTEM_GUID: Self = Self::from_netfn(NetFn::APP, number::GET_SYSTEM_GUID);
    /// Send Message (§22.7).
    pub const SEND_MESSAGE: Self = Self::from_netfn(NetFn::APP, number::SEND_MESSAGE);
    /// Get ACPI Power State (§20.7).
    pub const ACPI_POWER_STATE: Self = Self::from_netfn(NetFn::APP, number::GET_ACPI_POWER_STATE);
}

/// The privilege of commands that are allowed outside any session.
const NO_SESSION: u8 = 0;
const CALLBACK: u8 = 1;
const USER: u8 = 2;
const OPERATOR: u8 = 3;
const ADMINISTRATOR: u8 = 4;

/// Name and privilege.
const TABLE: &[(&str, u8)] = &[
    ("get-chassis-capabilities", USER),
    ("get-chassis-status", USER),
    ("chassis-control", OPERATOR),
    ("chassis-reset", OPERATOR),
    ("chassis-identify", OPERATOR),
    ("set-chassis-capabilities", ADMINISTRATOR),
    ("set-power-restore-policy", OPERATOR),
    ("get-system-restart-cause", USER),
    ("set-system-boot-options", OPERATOR),
    ("get-system-boot-options", OPERATOR),
    ("set-power-cycle-interval", ADMINISTRATOR),
    ("get-poh-counter", USER),
    ("get-device-sdr-info", USER),
    ("get-device-sdr", USER),
    ("reserve-device-sdr-repository", USER),
    ("get-sensor-reading-factors", USER),
    ("get-sensor-hysteresis", USER),
    ("get-sensor-threshold", USER),
    ("get-sensor-event-enable", USER),
    ("get-sensor-reading", USER),
    ("get-sensor-type", USER),
    ("get-device-id", USER),
    ("cold-reset", ADMINISTRATOR),
    ("warm-reset", ADMINISTRATOR),
    ("get-self-test-results", USER),
    ("set-acpi-power-state", ADMINISTRATOR),
    ("get-acpi-power-state", USER),
    ("get-device-guid", USER),
    ("reset-watchdog-timer", OPERATOR),
    ("set-watchdog-timer", OPERATOR),
    ("get-watchdog-timer", USER),
    ("get-bmc-global-enables", USER),
    ("send-message", USER),
    ("get-system-guid", NO_SESSION),
    ("get-channel-authentication-capabilities", NO_SESSION),
    ("get-session-challenge", NO_SESSION),
    ("activate-session", NO_SESSION),
    ("set-session-privilege-level", USER),
    ("close-session", CALLBACK),
    ("get-session-info", USER),
    ("get-channel-access", USER),
    ("get-channel-info", USER),
    ("set-user-access", ADMINISTRATOR),
    ("get-user-access", OPERATOR),
    ("set-user-name", ADMINISTRATOR),
    ("get-user-name", OPERATOR),
    ("set-user-password", ADMINISTRATOR),
    ("get-channel-cipher-suites", NO_SESSION),
    ("get-fru-inventory-area-info", USER),
    ("read-fru-data", USER),
    ("write-fru-data", OPERATOR),
    ("get-sdr-repository-info", USER),
    ("get-sdr-repository-allocation-info", USER),
    ("reserve-sdr-repository", USER),
    ("get-sdr", USER),
    ("get-sel-info", USER),
    ("get-sel-allocation-info", USER),
    ("reserve-sel", USER),
    ("get-sel-entry", USER),
    ("clear-sel", OPERATOR),
    ("get-sel-time", USER),
    ("set-sel-time", OPERATOR),
    ("set-lan-configuration-parameters", ADMINISTRATOR),
    ("get-lan-configuration-parameters", OPERATOR),
];

/// Finds a command by its name.
pub(crate) fn command_by_name(name: &str) -> Option<CommandId> {
    if !command_names().any(|known| known == name) {
        return None;
    }
    let (netfn, cmd) = numbers(name)?;
    Some(CommandId::new(netfn, cmd))
}

fn row(id: CommandId) -> Option<&'static (&'static str, u8)> {
    static IDS: LazyLock<Vec<Option<CommandId>>> =
        LazyLock::new(|| command_names().map(command_by_name).collect());
    TABLE.get(IDS.iter().position(|known| *known == Some(id))?)
}

/// Returns every name that `device.toml` accepts.
pub(crate) fn command_names() -> impl Iterator<Item = &'static str> + Clone {
    TABLE.iter().map(|(name, _)| *name)
}

/// Returns the name of a command, or its numbers if it has none.
#[must_use]
pub fn command_name(id: CommandId) -> Cow<'static, str> {
    match row(id) {
        Some(&(name, _)) => Cow::Borrowed(name),
        None => Cow::Owned(format!("netfn {:#04x} cmd {:#04x}", id.netfn, id.cmd)),
    }
}

/// Returns the privilege that a session needs for the command. OEM and unknown commands need the level User.
pub(crate) fn needed_privilege(id: CommandId) -> Privilege {
    // These change the users or the serial console, and have no name in descriptions.
    let configures = matches!((id.netfn, id.cmd), (0x06, 0x43 | 0x45 | 0x47) | (0x0c, 0x21));
    Privilege::from(
        row(id).map_or(if configures { ADMINISTRATOR } else { USER }, |(_, privilege)| *privilege),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_has_its_numbers() {
        for name in command_names() {
            assert_eq!(command_by_name(name).map(command_name).as_deref(), Some(name));
        }
        assert_eq!(command_by_name("chassis-control"), Some(CommandId::CHASSIS_CONTROL));
    }
}
