//! Reads from the options of a device which port and which files its agent uses.

use super::Transport;
use crate::agents::AgentOptions;
use crate::setup::DeviceCandidate;

/// The options that name a file which the agent only reads.
const READ_FILES: [&str; 5] = ["identity_file", "key_file", "tlscacert", "tlscert", "tlskey"];
const TLS_FLAGS: [&str; 3] = ["ssl", "ssl_secure", "ssl_insecure"];

/// The place that an agent contacts.
pub(super) struct Endpoint {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) transport: Transport,
}

impl Endpoint {
    /// Returns the place for these options, or `None` if they do not show it.
    pub(super) fn new(address: &str, options: AgentOptions<'_>) -> Option<Self> {
        if options.explicit("proxy").is_some() || options.takes("multicast_address") {
            return None;
        }
        let with_port =
            address.rsplit_once(':').filter(|(host, _)| !host.contains(':') || host.ends_with(']'));
        let (host, own_port) = with_port.map_or((address, None), |(host, port)| (host, Some(port)));

        // The metadata has the port for the default options, and the agent chooses another for SSH and TLS.
        let usual = options.metadata?.parameters.get("ipport")?.default.as_deref();
        let implied = match usual {
            Some("23") if options.is_set("ssh") => Some("22"),
            Some("80") if uses_tls(options) => Some("443"),
            usual => usual,
        };
        let transport = match () {
            () if options.takes("lanplus") => Transport::Ipmi,
            () if options.takes("community") => Transport::Snmp,
            () => Transport::Tcp,
        };

        let port = own_port.or(options.explicit("ipport")).or(implied)?.parse().ok()?;
        Some(Self { host: host.trim_matches(['[', ']']).to_owned(), port, transport })
    }
}

pub(super) fn uses_tls(options: AgentOptions<'_>) -> bool {
    TLS_FLAGS.iter().any(|name| options.is_set(name))
}

/// Returns the programs that the options of a device name. The arguments of a script may be secret, and are left out.
pub(super) fn named_programs<'a>(candidate: &'a DeviceCandidate<'_>) -> impl Iterator<Item = &'a str> {
    let programs =
        candidate.device.parameters.iter().filter(|(name, _)| names_program(name, candidate.options));
    programs.filter_map(|(_, value)| value.split_whitespace().next())
}

/// Returns the name and the path of each option with a file that must exist.
pub(super) fn named_files<'a>(candidate: &'a DeviceCandidate<'_>) -> Vec<(&'a str, &'a str)> {
    let mut files = Vec::new();
    for (name, value) in &candidate.device.parameters {
        if READ_FILES.contains(&name.as_str()) {
            files.push((name.as_str(), value.as_str()));
        } else if names_program(name, candidate.options) {
            files.extend(value.split_whitespace().next().map(|path| (name.as_str(), path)));
        }
    }
    files.retain(|(_, path)| path.starts_with('/'));
    files
}

/// Returns whether an option takes a program. Some that end in `_path` take a part of a URL.
fn names_program(name: &str, options: AgentOptions<'_>) -> bool {
    let default = options.metadata.and_then(|metadata| metadata.parameters.get(name)?.default.as_deref());
    name.ends_with("_script")
        || name == "exec"
        || name.ends_with("_path") && default.is_none_or(|path| path.contains("bin/"))
}
