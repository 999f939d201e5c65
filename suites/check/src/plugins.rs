//! The plugins of cluster-glue, such as `external/ipmi`, which Pacemaker runs through `fence_legacy`.
//!
//! They have no metadata of the usual form, and most of them take their nodes from an option of their own.

use fencelab_cib::agent::{ActionFlags, AgentMetadata, AgentParameter};
use fencelab_cib::hardware::HardwareKind;
use fencelab_fenced::device::Device;

const TABLE: &str = include_str!("../plugins.tsv");
/// The actions that `fence_legacy` passes on.
const ACTIONS: &str = "on off reboot reset poweron poweroff status stat monitor list hostlist metadata";

/// The meaning of an option of a plugin.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum OptionRole {
    /// The address of the device.
    Address,
    /// The machine that it switches, whichever node is to be fenced.
    Plug,
    /// The node of a plugin that controls one machine.
    Host,
    /// Its nodes, as `n1,n2:PLUG`.
    List,
    /// Its nodes, as `n1;n2=PLUG`.
    Map,
}

/// A plugin of the table.
#[derive(Clone, Copy)]
pub(crate) struct GluePlugin {
    pub(crate) hardware: HardwareKind,
    options: &'static str,
}

/// An option of a plugin.
struct PluginOption {
    name: &'static str,
    is_required: bool,
    role: Option<OptionRole>,
}

/// The option in which a device of a plugin lists its nodes.
pub(crate) struct PluginHosts<'a> {
    pub(crate) option: &'static str,
    pub(crate) role: OptionRole,
    /// Each name, with its plug if that differs.
    pub(crate) entries: Vec<(&'a str, Option<&'a str>)>,
}

/// Returns the name of a device's agent as the CIB has it, which may be that of a plugin.
pub(crate) fn agent_name(device: &Device) -> &str {
    match device.parameters.get("plugin") {
        Some(plugin) if device.agent == "fence_legacy" => plugin,
        _ => &device.agent,
    }
}

impl GluePlugin {
    pub(crate) fn find(name: &str) -> Option<Self> {
        let row = TABLE.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('\t'))?;
        let (hardware, options) = row.split_once('\t')?;
        let hardware = match hardware {
            "bmc" => HardwareKind::Bmc,
            "pdu" => HardwareKind::Pdu,
            "crash" => HardwareKind::CrashWatcher,
            "nothing" => HardwareKind::Nothing,
            _ => HardwareKind::Other,
        };
        Some(Self { hardware, options })
    }

    /// Parses the options. In the table, each is `NAME!:ROLE`, where `!` means required.
    fn options(self) -> impl Iterator<Item = PluginOption> {
        self.options.split(' ').map(|word| {
            let (name, role) = word.split_once(':').unwrap_or((word, ""));
            let role = match role {
                "address" => Some(OptionRole::Address),
                "plug" => Some(OptionRole::Plug),
                "host" => Some(OptionRole::Host),
                "list" => Some(OptionRole::List),
                "map" => Some(OptionRole::Map),
                _ => None,
            };
            PluginOption { name: name.trim_end_matches('!'), is_required: name.ends_with('!'), role }
        })
    }

    /// Returns the name of the option that has a role.
    pub(crate) fn option(self, role: OptionRole) -> Option<&'static str> {
        self.options().find(|option| option.role == Some(role)).map(|option| option.name)
    }

    pub(crate) fn value(self, device: &Device, role: OptionRole) -> Option<&str> {
        device.parameters.get(self.option(role)?).map(String::as_str)
    }

    /// Returns the nodes that the plugin lists for a device, unless it asks the hardware for them.
    pub(crate) fn hosts(self, device: &Device) -> Option<PluginHosts<'_>> {
        let mut roles = [OptionRole::Host, OptionRole::List, OptionRole::Map].into_iter();
        let (role, value) = roles.find_map(|role| Some((role, self.value(device, role)?)))?;
        let (separators, before_plug): (&[char], _) =
            if role == OptionRole::Map { (&[';'], '=') } else { (&[' ', '\t', ','], ':') };
        let words = value.split(separators).map(str::trim).filter(|word| !word.is_empty());
        let entries = words
            .map(|word| word.split_once(before_plug).map_or((word, None), |(name, plug)| (name, Some(plug))));
        // With AUTO, external/rackpdu lists the names of its outlets.
        (value != "AUTO").then_some(PluginHosts {
            option: self.option(role)?,
            role,
            entries: entries.collect(),
        })
    }

    /// Returns what the metadata of the plugin would be.
    pub(crate) fn metadata(self) -> AgentMetadata {
        let wrapper_option = PluginOption { name: "plugin", is_required: false, role: None };
        let parameters =
            self.options().chain([wrapper_option]).map(|PluginOption { name, is_required, .. }| {
                (name.to_owned(), AgentParameter { is_required, ..AgentParameter::default() })
            });
        AgentMetadata {
            actions: ACTIONS.split(' ').map(|name| (name.to_owned(), ActionFlags::default())).collect(),
            parameters: parameters.collect(),
        }
    }
}

impl OptionRole {
    /// Writes the value of an option that lists nodes.
    pub(crate) fn join(self, entries: &[(&str, Option<&str>)]) -> String {
        let (separator, before_plug) = if self == Self::Map { (";", "=") } else { (",", ":") };
        let entry = |(name, plug): &(&str, Option<&str>)| {
            plug.map_or((*name).to_owned(), |plug| format!("{name}{before_plug}{plug}"))
        };
        Vec::from_iter(entries.iter().map(entry)).join(separator)
    }
}
