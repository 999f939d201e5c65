//! Completes the options of a fence device with its address, its plug, and those of Pacemaker.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use fencelab_base::address::split_port;
use fencelab_check::WiredDevice;
use fencelab_devices::Credentials;
use fencelab_suites::model::metadata::AgentMetadata;
use fencelab_suites::rehearsal::{FittedOptions, is_harmless_plug};

use super::addresses::AddressBook;

/// The file of a node that holds the password of the emulated devices.
pub(super) const KEY_FILE: &str = "/run/drill/device.key";
const ADDRESS: [&str; 2] = ["ip", "ipaddr"];
/// The options that select the machine. Pacemaker reads `action` as the default of its own actions.
const SELECTORS: [&str; 5] = ["plug", "port", "nodename", "port_as_ip", "action"];
/// The options in which Pacemaker may pass a node. Any other could take a program or a file.
const HOST_ARGUMENTS: [&str; 8] = ["none", "plug", "port", "nodename", "ip", "ipaddr", "uuid", "domain"];
/// The options of `external/ipmi` that choose the protocol and the privilege.
const PLUGIN_WORDS: [&str; 2] = ["interface", "priv"];
/// The tests of an agent shorten this option. In a drill, its length is part of the result.
const TIMEOUT: &str = "timeout";
/// The port of a device that has no usual one.
const ANY_PORT: u16 = 7000;

/// The place where an agent finds its emulated device.
pub(super) struct DeviceLocation {
    /// The host, as the agent gets it.
    host: String,
    pub(super) socket: SocketAddr,
    pub(super) is_as_configured: bool,
}

impl DeviceLocation {
    /// Returns the configured place, or a spare one if a device cannot be there.
    pub(super) fn new(
        address: Option<&str>,
        given: &BTreeMap<String, String>,
        usual_port: u16,
        book: &mut AddressBook,
    ) -> Self {
        let address = address.unwrap_or_default();
        let (host, port) = split_port(address).unwrap_or((address, None));

        let port = port.or_else(|| given.get("ipport")?.parse().ok());
        let port = port.into_iter().chain([usual_port]).find(|port| *port != 0).unwrap_or(ANY_PORT);
        match book.resolve(host) {
            Some(ip) => {
                let host = if address.starts_with('[') { format!("[{host}]") } else { host.to_owned() };
                Self { host, socket: SocketAddr::new(ip, port), is_as_configured: true }
            }
            None => Self::spare(port, book),
        }
    }

    pub(super) fn spare(port: u16, book: &mut AddressBook) -> Self {
        Self::at(SocketAddr::new(book.spare(), port))
    }

    pub(super) fn at(socket: SocketAddr) -> Self {
        Self { host: socket.ip().to_string(), socket, is_as_configured: false }
    }
}

/// Returns whether an option is passed on as it is, if it has only plain words.
pub(super) fn is_kept(name: &str, device: &WiredDevice) -> bool {
    let is_of_pacemaker = name.starts_with("pcmk_") || ["provides", "priority"].contains(&name);
    let is_of_plugin = device.agent.contains('/') && PLUGIN_WORDS.contains(&name);
    is_of_pacemaker
        || is_of_plugin
        || SELECTORS.contains(&name)
        || name == TIMEOUT
        || device.host_option == Some(name)
}

/// Returns all options of a resource, or the reason why it cannot be run safely.
pub(super) fn complete(
    fitted: FittedOptions,
    device: &WiredDevice,
    given: &BTreeMap<String, String>,
    metadata: &AgentMetadata,
    location: Option<&DeviceLocation>,
) -> Result<BTreeMap<String, String>, String> {
    let mut options = fitted.values;
    options.remove(TIMEOUT);
    options.extend(fitted.key_option.map(|name| (name, KEY_FILE.to_owned())));

    // This is the name of the user in the plugins of cluster-glue.
    options.extend(given.get("userid").map(|_| ("userid".to_owned(), Credentials::default().user)));

    for (name, value) in given.iter().filter(|(name, _)| is_kept(name, device)) {
        if !is_harmless(name, value) {
            return Err(format!(
                "its option {name} contains text that an agent could mistake for an option or a command"
            ));
        }
        options.insert(name.clone(), value.clone());
    }

    let Some(location) = location else { return Ok(options) };
    let address_option = ADDRESS.into_iter().find(|name| given.contains_key(*name));
    let is_passed_by_pacemaker = address_option.is_none()
        && (given.contains_key("port_as_ip")
            || given.get("pcmk_host_argument").is_some_and(|name| ADDRESS.contains(&name.as_str())));
    if is_passed_by_pacemaker && !location.is_as_configured {
        return Err(
            "it passes an address as its plug, and no emulated device can have that address".to_owned()
        );
    }

    // A resource without an address keeps that mistake.
    options.extend(address_option.map(|name| (name.to_owned(), location.host.clone())));
    if metadata.parameters.contains_key("ipport") {
        options.insert("ipport".to_owned(), location.socket.port().to_string());
    }
    Ok(options)
}

/// Returns whether an option of Pacemaker, or a plug, has only words that no agent takes for an option or a command.
pub(super) fn is_harmless(name: &str, value: &str) -> bool {
    if name == "pcmk_host_argument" {
        return HOST_ARGUMENTS.contains(&value);
    }
    // Only Pacemaker reads numbers and lists of nodes.
    if name == "pcmk_action_limit" || name == "pcmk_host_list" {
        return true;
    }

    let mut words = value.split([';', ' ', '\t', '=', ':', '\\', ',']).filter(|word| !word.is_empty());
    words.all(is_harmless_plug)
}
