//! `fence_ilo` and `fence_ilo2`: HP servers whose iLO speaks RIBCL inside TLS.

mod device;

use crate::{
    agent::{AgentAbilities, AgentDescription},
    invocation::AgentName,
    options::{OptionSpec, RequiredOptions, ValueKind, over_tls, standard},
};
use device::IloFence;

/// The names of the RIBCL agents.
pub(crate) const NAMES: &[AgentName] = &[
    AgentName { name: "fence_ilo", description: "Fence agent for HP servers with an iLO" },
    AgentName { name: "fence_ilo2", description: "Fence agent for HP servers with an iLO 2" },
];

const LONG: &str = "Fences an HP server through the XML interface of its iLO or iLO 2. The agent holds the power button only \
once, and only after it has seen the server on, because that button starts a server that is off with some firmware.";

const VERSION: OptionSpec = OptionSpec::new(
    "ribcl_version",
    ValueKind::Text,
    "Version of RIBCL to speak, instead of that of the device",
)
.older("ribcl")
.short('r')
.value("version");

/// Returns the RIBCL agent of this name, if there is one.
pub(crate) fn agent(name: &str) -> Option<AgentDescription> {
    let own = NAMES.iter().find(|own| own.name == name)?;
    let adapt = |option: OptionSpec| match option.name {
        "login_timeout" => option.default("10"),
        "retry_on" => option.default("3"),
        _ => option,
    };
    let versions = ["notls", "tls1.0"].into_iter().filter_map(standard);
    let versions =
        versions.map(|option| option.text("Accepted for compatibility; the version of TLS is negotiated"));
    Some(AgentDescription {
        name: own.name,
        short_description: own.description,
        long_description: LONG,
        vendor_url: "https://www.hpe.com",
        other_names: NAMES.iter().filter(|other| other.name != name).copied().collect(),
        options: over_tls().map(adapt).chain(versions).chain([VERSION]).collect(),
        needs: RequiredOptions { username: true, password: true, plug: false },
        abilities: AgentAbilities::default(),
        check: Box::new(|values| {
            (IloFence::new(values).err().map(|failure| failure.seen).into_iter().collect(), Vec::new())
        }),
        build: Box::new(|values| Ok(Box::new(IloFence::new(values)?))),
    })
}
