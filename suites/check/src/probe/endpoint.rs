//! Reads from the options of a device which port and which files its agent uses.

use fencelab_base::address::split_port;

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
    /// The way to try it without a login. IPMI has none, because the built-in agent shows whether a BMC answers.
    pub(super) transport: Option<Transport>,
}

impl Endpoint {
    /// Returns the place for these options, or `None` if they do not show it.
    pub(super) fn new(address: &str, options: AgentOptions<'_>) -> Option<Self> {
        if address.is_empty() || options.explicit("proxy").is_some() || options.takes("multicast_address") {
            return None;
        }
        let (host, own_port) = split_port(address)?;

        // The metadata has the port for the default options, and the agent chooses another for SSH and TLS.
        let usual = options.metadata?.parameters.get("ipport")?.default.as_deref();
        let implied = match usual {
            Some("23") if options.is_set("ssh") => Some("22"),
            Some("80") if uses_tls(options) => Some("443"),
            usual => usual,
        };
        let transport = match () {
            () if options.takes("lanplus") => None,
            () if options.takes("community") => Some(Transport::Snmp),
            () => Some(Transport::Tcp),
        };

        let port = own_port.or_else(|| options.explicit("ipport").or(implied)?.parse().ok())?;
        Some(Self { host: host.to_owned(), port, transport })
    }
}

pub(super) fn uses_tls(options: AgentOptions<'_>) -> bool {
    TLS_FLAGS.iter().any(|name| options.is_set(name))
}

/// Returns whether the agent talks to a command line, over telnet or SSH.
pub(super) fn is_console(options: AgentOptions<'_>) -> bool {
    options.is_set("ssh") || options.takes("command_prompt")
}

/// A file that an option names.
pub(super) struct NamedFile<'a> {
    pub(super) option: &'a str,
    pub(super) path: &'a str,
    pub(super) is_program: bool,
}

/// Returns the programs and the other files that an agent needs by its options.
pub(super) fn named_files<'a>(candidate: &'a DeviceCandidate<'_>) -> Vec<NamedFile<'a>> {
    let mut files = Vec::new();
    for (option, value) in &candidate.device.parameters {
        let name = usual_spelling(option);
        if READ_FILES.contains(&name.as_str()) {
            files.push(NamedFile { option, path: value, is_program: false });
        } else if names_program(&name, candidate.options) {
            // The variables before a script and its arguments may be secret. So may the rest of a quoted variable.
            let program = value.split_whitespace().next().filter(|word| !word.contains('='));
            files.push(NamedFile {
                option,
                path: program.unwrap_or("a command of the shell"),
                is_program: true,
            });
        }
    }
    files
}

/// Returns the name of an option as ClusterLabs' library reads it.
pub(super) fn usual_spelling(name: &str) -> String {
    name.to_lowercase().replace('-', "_")
}

/// Returns whether an option takes a program. Some that end in `_path` take a part of a URL.
fn names_program(name: &str, options: AgentOptions<'_>) -> bool {
    let default = options.metadata.and_then(|metadata| metadata.parameters.get(name)?.default.as_deref());
    name.ends_with("_script")
        || name == "exec"
        || name.ends_with("_path") && default.is_none_or(|path| path.contains("bin/"))
}
