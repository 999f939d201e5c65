//! `fence_virt` and `fence_xvm`: virtual machines whose host runs fence_virtd.

mod device;

use fencelab_wire::virt::Hash;

use crate::{
    agent::{Abilities, Agent},
    invocation::AgentName,
    options::{ALWAYS, Kind, Needs, Opt, standard},
};
use device::Device;

/// The names of the agents for fence_virtd.
pub(crate) const NAMES: &[AgentName] = &[
    AgentName {
        name: "fence_virt",
        description: "Fence agent for virtual machines, over TCP to fence_virtd",
    },
    AgentName {
        name: "fence_xvm",
        description: "Fence agent for virtual machines, by multicast to fence_virtd",
    },
];

const LONG: &str = "Fences a virtual machine through the fence_virtd of its host. A machine counts as off only if the daemon lists it \
as shut off. If machines disappear when they are destroyed, set missing_as_off.";

const OWN: &[Opt] = &[
    Opt::new("auth", Kind::Choice(&Hash::NAMES), "Hash function for challenges").short('C').default("sha256"),
    Opt::new("hash", Kind::Choice(&Hash::NAMES), "Hash function that signs requests")
        .short('c')
        .default("sha256"),
    Opt::new("key_file", Kind::Text, "File with the key of the daemon")
        .short('k')
        .default("/etc/cluster/fence_xvm.key"),
    Opt::new("timeout", Kind::Seconds, "Longest time in seconds for one request, if power_timeout allows it")
        .short('t')
        .default("30"),
];

const MULTICAST: &[Opt] = &[
    Opt::new("ip_family", Kind::Choice(&["auto", "ipv4"]), "Version of IP").short('i').default("auto"),
    Opt::new("multicast_address", Kind::Text, "Multicast group of the daemon")
        .short('a')
        .default("225.0.0.12"),
    Opt::new("retrans", Kind::Integer, "Tenths of a second until a request is sent again")
        .short('r')
        .default("20"),
    Opt::new("use_uuid", Kind::Flag, "Accepted for compatibility; a plug may always be a UUID").short('u'),
];

/// Gives a standard option the letter and the names that it has with these agents.
fn adapt(mut option: Opt) -> Opt {
    match option.name {
        "debug_file" | "separator" => (option.short, option.older) = (None, None),
        "delay" => option = option.short('w'),
        "ip" => option = option.short('T').required(),
        "ipport" => option = option.short('p').default("1229"),
        "plug" => (option, option.older_short) = (option.alias("domain").required(), Some('H')),
        "power_timeout" => option = option.default("30"),
        "verbose" => (option.older, option.older_short) = (Some("debug"), Some('d')),
        _ => {}
    }
    option
}

/// Returns the agent for fence_virtd of this name, if there is one.
pub(crate) fn agent(name: &str) -> Option<Agent> {
    let own = NAMES.iter().find(|own| own.name == name)?;
    let is_multicast = name == "fence_xvm";
    let names = ALWAYS
        .iter()
        .copied()
        .chain(["ipport", "missing_as_off", "plug", "separator"])
        .chain((!is_multicast).then_some("ip"));
    let more = OWN.iter().chain(if is_multicast { MULTICAST } else { &[] });
    Some(Agent {
        name: own.name,
        short_description: own.description,
        long_description: LONG,
        vendor_url: "https://libvirt.org",
        other_names: Vec::new(),
        options: names.filter_map(standard).map(adapt).chain(more.copied()).collect(),
        needs: Needs { username: false, password: false, plug: true },
        abilities: Abilities { many_plugs: true, ..Abilities::default() },
        check: Box::new(|_| (Vec::new(), Vec::new())),
        build: Box::new(|values| Ok(Box::new(Device::new(values)))),
    })
}
