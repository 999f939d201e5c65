//! What the check knows about agents: their metadata, the hardware that they switch, and the time that they
//! need.

use std::collections::BTreeMap;

use fencelab_cib::agent::AgentMetadata;
pub(crate) use fencelab_cib::hardware::HardwareKind;
use fencelab_cib::load;
use fencelab_fenced::device::Device;

use crate::plugins::{GluePlugin, agent_name};

/// The source of an agent's metadata.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum MetadataOrigin {
    /// The agent that is installed on this machine printed it.
    Installed,
    /// It is from the built-in tables of fence-agents and cluster-glue.
    BuiltIn,
}

/// The metadata of a fence agent, with its source.
#[derive(Clone, Debug)]
pub struct DescribedAgent {
    /// Its metadata.
    pub metadata: AgentMetadata,
    /// The source of the metadata.
    pub origin: MetadataOrigin,
}

/// Returns an agent from the built-in table.
#[must_use]
pub fn known_agent(name: &str) -> Option<DescribedAgent> {
    let metadata = AgentMetadata::of_any_release(name).or_else(|| Some(GluePlugin::find(name)?.metadata()));
    metadata.map(|metadata| DescribedAgent { metadata, origin: MetadataOrigin::BuiltIn })
}

/// Reads the metadata that the installed agent has printed. If it is not valid, the built-in table is used.
#[must_use]
pub fn printed_or_known(name: &str, printed: &str) -> Option<DescribedAgent> {
    match load::document(printed.as_bytes()).and_then(|root| AgentMetadata::from_xml(&root)) {
        Ok(metadata) => Some(DescribedAgent { metadata, origin: MetadataOrigin::Installed }),
        Err(_) => known_agent(name),
    }
}

/// Returns the hardware that a device switches.
pub(crate) fn hardware(device: &Device) -> HardwareKind {
    GluePlugin::find(agent_name(device))
        .map_or_else(|| HardwareKind::from_agent(&device.agent), |plugin| plugin.hardware)
}

/// The options of a device, with the older names and the defaults from its agent's metadata.
#[derive(Clone, Copy)]
pub(crate) struct AgentOptions<'a> {
    pub(crate) given: &'a BTreeMap<String, String>,
    pub(crate) metadata: Option<&'a AgentMetadata>,
}

impl<'a> AgentOptions<'a> {
    pub(crate) fn takes(self, name: &str) -> bool {
        self.metadata.is_some_and(|metadata| metadata.takes(name))
    }

    /// Returns an option that is given under this name or its older one.
    pub(crate) fn explicit(self, name: &str) -> Option<&'a str> {
        let old = self.metadata.and_then(|metadata| metadata.parameters.get(name)?.obsoletes.as_ref());
        self.given.get(name).or_else(|| self.given.get(old?)).map(String::as_str)
    }

    /// Returns an option, or the default of the agent.
    pub(crate) fn get(self, name: &str) -> Option<&'a str> {
        self.explicit(name).or_else(|| self.metadata?.parameters.get(name)?.default.as_deref())
    }

    pub(crate) fn is_set(self, name: &str) -> bool {
        self.get(name).is_some_and(fencelab_cib::is_true)
    }

    /// Returns the duration in an option, in seconds. It is 0 if the agent has no such option or refuses the
    /// value; that is reported as a separate finding.
    pub(crate) fn seconds(self, name: &str) -> u32 {
        let Some(value) = self.get(name) else { return 0 };
        if let Some(metadata) = self.metadata
            && (!metadata.takes(name) || metadata.expectation(name, value).is_some())
        {
            return 0;
        }
        fencelab_base::timeout::parse_seconds(value).unwrap_or(0)
    }

    /// Returns the seconds that an action takes if the device answers at once: the delay, one second for the
    /// agent itself, and `power_wait` after each switch. A reboot switches twice, unless `method` is `cycle`.
    pub(crate) fn shortest_time(self, action: &str) -> u32 {
        let switches = if action == "reboot" && self.get("method") != Some("cycle") { 2 } else { 1 };
        self.delay(action) + 1 + switches * self.seconds("power_wait")
    }

    pub(crate) fn delay(self, action: &str) -> u32 {
        if action == "on" { 0 } else { self.seconds("delay") }
    }

    /// Returns the options that can make the agent wait before the power is off, each with its seconds.
    pub(crate) fn waits(self) -> Vec<(&'static str, u32)> {
        // Under Pacemaker 2 and later, ClusterLabs' library lifts its timeouts unless the device forbids that.
        let is_lifted = self.takes("disable_timeout")
            && self.explicit("disable_timeout").is_none_or(fencelab_cib::is_true);
        let names = ["delay", "login_timeout", "power_timeout", "power_wait", "timeout"];
        let applying = names.into_iter().filter(|name| !is_lifted || !name.ends_with("_timeout"));
        applying.map(|name| (name, self.seconds(name))).filter(|(_, time)| *time > 0).collect()
    }
}
