//! The name, texts and options of `fence_redfish`.

use super::{device::RedfishFence, settings::RedfishSettings};
use crate::{
    agent::{AgentAbilities, AgentDescription},
    invocation::AgentName,
    options::{OptionSpec, RequiredOptions, ValueKind, over_tls},
};

/// The name of the Redfish agent.
pub(crate) const NAMES: &[AgentName] =
    &[AgentName { name: "fence_redfish", description: "Fence agent for servers with a Redfish service" }];

const LONG: &str = "Fences a server through the Redfish service of its management controller, which switches the power of \
the server. A server counts as off only when the service says so of its system, and does not say the opposite of its chassis. \
Services that manage several systems need systems_uri, which names one: none is guessed.";

const OWN: &[OptionSpec] = &[
    OptionSpec::new("redfish_uri", ValueKind::Text, "Address at which the Redfish service begins")
        .older("redfish-uri")
        .default("/redfish/v1")
        .value("uri"),
    OptionSpec::new(
        "systems_uri",
        ValueKind::Text,
        "Address of the system, such as /redfish/v1/Systems/System.Embedded.1",
    )
    .older("systems-uri")
    .value("uri"),
];

/// Returns the Redfish agent, if it has this name.
pub(crate) fn agent(name: &str) -> Option<AgentDescription> {
    let own = NAMES.iter().find(|own| own.name == name)?;
    Some(AgentDescription {
        name: own.name,
        short_description: own.description,
        long_description: LONG,
        vendor_url: "https://www.dmtf.org",
        other_names: Vec::new(),
        options: over_tls().chain(OWN.iter().copied()).collect(),
        needs: RequiredOptions { username: true, password: true, plug: false },
        abilities: AgentAbilities { diag: true, ..AgentAbilities::default() },
        check: Box::new(|values| {
            (RedfishSettings::new(values).err().map(|failure| failure.seen).into_iter().collect(), Vec::new())
        }),
        build: Box::new(|values| Ok(Box::new(RedfishFence::new(RedfishSettings::new(values)?)))),
    })
}
