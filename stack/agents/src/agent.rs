//! The description of an agent: its names, texts, options and capabilities.

use crate::{
    failure::Failure,
    fence::Fence,
    invocation::AgentName,
    options::{Needs, Opt, Values},
};

/// The capabilities in which agents differ.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Abilities {
    /// Whether the agent disconnects a node from a fabric instead of cutting its power. Such an agent has
    /// `enable` and `disable` but no reboot, and runs `on` to unfence a node.
    pub(crate) fabric: bool,
    /// Whether `on` must run on the node that it is about.
    pub(crate) on_target: bool,
    /// Whether the agent can send a diagnostic interrupt.
    pub(crate) diag: bool,
    /// Whether the device has many plugs and can list them.
    pub(crate) many_plugs: bool,
}

/// The description of an agent under one of its names.
pub(crate) struct Agent {
    pub(crate) name: &'static str,
    pub(crate) short_description: &'static str,
    pub(crate) long_description: &'static str,
    pub(crate) vendor_url: &'static str,
    /// The other names of the same program.
    pub(crate) other_names: Vec<AgentName>,
    pub(crate) options: Vec<Opt>,
    pub(crate) needs: Needs,
    pub(crate) abilities: Abilities,
    /// Checks the options that only this agent has.
    pub(crate) check: Check,
    /// Creates the part that talks to the device, without any I/O.
    pub(crate) build: Build,
}

/// A function that checks an agent's options, and returns errors and notes. Neither may contain a value,
/// which could be secret.
pub(crate) type Check = Box<dyn Fn(&Values) -> (Vec<String>, Vec<String>)>;

/// A function that creates the part of an agent that talks to the device.
pub(crate) type Build = Box<dyn Fn(&Values) -> Result<Box<dyn Fence>, Failure>>;

impl Agent {
    /// Returns the actions in the order of the metadata.
    pub(crate) fn actions(&self) -> Vec<&'static str> {
        let Abilities { fabric, diag, many_plugs, .. } = self.abilities;
        let mut actions = vec!["on", "off"];
        actions.extend((!fabric).then_some("reboot"));
        actions.push("status");
        if many_plugs {
            actions.extend(["list", "list-status"]);
        }
        actions.extend(["monitor", "metadata", "manpage", "validate-all"]);
        actions.extend(diag.then_some("diag"));
        actions
    }
}
