//! The name, texts and options of `fence_redfish`.

use super::{device::Device, settings::Settings};
use crate::{
    agent::{Abilities, Agent},
    invocation::AgentName,
    options::{Kind, Needs, Opt, over_tls},
};

/// The name of the Redfish agent.
pub(crate) const NAMES: &[AgentName] =
    &[AgentName { name: "fence_redfish", description: "Fence agent for servers with a Redfish service" }];

const LONG: &str = "Fences a server through the Redfish service of its management controller, which switches the power of \
the server. A server counts as off only when the service says so of its system, and does not say the opposite of its chassis. \
Services that manage several systems need systems_uri, which names one: none is guessed.";

const OWN: &[Opt] = &[
    Opt::new("redfish_uri", Kind::Text, "Address at which the Redfish service begins")
        .older("redfish-uri")
        .default("/redfish/v1")
        .value("uri"),
    Opt::new(
        "systems_uri",
        Kind::Text,
        "Address of the system, such as /redfish/v1/Systems/System.Embedded.1",
    )
    .older("systems-uri")
    .value("uri"),
];

/// Returns the Redfish agent, if it has this name.
pub(crate) fn agent(name: &str) -> Option<Agent> {
    let own = NAMES.iter().find(|own| own.name == name)?;
    Some(Agent {
        name: own.name,
        short_description: own.description,
        long_description: LONG,
        vendor_url: "https://www.dmtf.org",
        other_names: Vec::new(),
        options: over_tls().chain(OWN.iter().copied()).collect(),
        needs: Needs { username: true, password: true, plug: false },
        abilities: Abilities { diag: true, ..Abilities::default() },
        check: Box::new(|values| {
            (Settings::new(values).err().map(|failure| failure.seen).into_iter().collect(), Vec::new())
        }),
        build: Box::new(|values| Ok(Box::new(Device::new(Settings::new(values)?)))),
    })
}
