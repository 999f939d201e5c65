//! What the programs in a sandbox have tried in vain, and the options that would allow it.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;
use std::{fmt, fs};

use serde::{Deserialize, Serialize};

use super::FixedDevice;

/// An address to which no sandbox has a route. It is reserved for examples (RFC 5737).
pub const ADDRESS_WITHOUT_ROUTE: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);

pub(super) const DNS_PORT: u16 = 53;
/// The ports of Wake-on-LAN, SSH, Telnet, SNMP and IPMI.
const DEVICE_PORTS: [u16; 6] = [7, 9, 22, 23, 161, 623];
/// The number of attempts of one kind that are kept, in case a program scans a network.
pub(super) const ATTEMPT_LIMIT: usize = 64;
/// How long a program may wait for an allowed service, in real time.
pub(super) const SERVICE_LIMIT: Duration = Duration::from_secs(120);
/// The types of the questions of DNS that ask for an address: A and AAAA (RFC 1035 and RFC 3596).
const ADDRESS_QUESTIONS: [u16; 2] = [1, 28];
const DNS_HEADER_BYTES: usize = 12;

/// What a sandbox has blocked.
#[derive(Clone, Debug, Default)]
pub struct BlockedAttempts {
    /// The hosts besides the device.
    pub hosts: Vec<OtherHost>,
    /// The Unix sockets, named pipes and device files.
    pub channels: BTreeSet<PathBuf>,
    /// The read-only files that a program has tried to change.
    pub changes: BTreeSet<PathBuf>,
    /// The ports of the program's own devices.
    pub device_ports: BTreeSet<u16>,
    /// The names and the addresses of those devices.
    pub device_hosts: BTreeSet<String>,
    /// The names that could not be looked up, each with the port that the program wanted, or 0 if it did not say.
    pub lookups: BTreeSet<(String, u16)>,
    /// Whether the virtual clock went on although a program was still waiting for an allowed service.
    pub has_slow_service: bool,
}

/// A host that a program could not reach.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum OtherHost {
    /// It has connected to this address, or has sent a datagram there.
    Address(SocketAddr),
    /// It has connected to this port of a host whose name the sandbox knows.
    Port(String, u16),
    /// It has sent a ping to this address.
    Pinged(IpAddr),
    /// It has looked up this name in DNS.
    Name(String),
    /// It has used the recorded port of the device without being redirected.
    RealDevice(u16),
    /// It has used another port of the device, although it has the machine's network.
    OtherPort(u16),
    /// It does not let fencelab read the address, for example because it has become another user.
    Unknown,
}

impl OtherHost {
    /// Returns the attempt on a port of a host, which is given by its name or its address.
    #[must_use]
    pub fn at(host: &str, port: u16) -> Self {
        let address = host.parse().map(|address| SocketAddr::new(address, port));
        address.map_or_else(|_| Self::Port(host.to_owned(), port), Self::Address)
    }
}

impl fmt::Display for OtherHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Address(address) => address.fmt(f),
            Self::Port(name, port) => write!(f, "{}:{port}", name.escape_debug()),
            Self::Pinged(address) => write!(f, "{address} (by ping)"),
            Self::Name(name) => name.escape_debug().fmt(f),
            Self::RealDevice(port) => write!(
                f,
                "port {port} of the real device (a program that ignores LD_PRELOAD needs {{host}} and {{port}} here)"
            ),
            Self::OtherPort(port) => {
                write!(f, "port {port} of the real device (which --host-network does not open)")
            }
            Self::Unknown => f.write_str("an address that fencelab could not read"),
        }
    }
}

impl BlockedAttempts {
    /// Adds the attempts of another run.
    pub fn add(&mut self, other: &Self) {
        let mut hosts = other.hosts.clone();
        hosts.retain(|host| !self.hosts.contains(host));
        self.hosts.extend(hosts);
        self.channels.extend(other.channels.iter().cloned());
        self.changes.extend(other.changes.iter().cloned());
        self.device_ports.extend(&other.device_ports);
        self.device_hosts.extend(other.device_hosts.iter().cloned());
        self.lookups
            .extend(other.lookups.iter().take(ATTEMPT_LIMIT.saturating_sub(self.lookups.len())).cloned());
        self.has_slow_service |= other.has_slow_service;
    }

    /// Returns the other hosts as a list in words, unless there are none.
    #[must_use]
    pub fn host_list(&self) -> Option<String> {
        (!self.hosts.is_empty())
            .then(|| Vec::from_iter(self.hosts.iter().map(ToString::to_string)).join(", "))
    }

    /// Says what to do about the other hosts of a recorded command.
    #[must_use]
    pub fn host_advice(&self) -> String {
        const RECORD: &str = "record the command again with a --device for each device";
        match self.opening_advice() {
            Some(opening) => format!("If that is a further device, {RECORD}. {opening}"),
            None => format!("That may be a further device, so {RECORD}"),
        }
    }

    /// Says what to do if the other hosts of a command are no devices, although it has no recording to tell.
    #[must_use]
    pub fn service_advice(&self) -> String {
        let otherwise = "If it is a service such as a webhook, leave that step out of the test";
        self.opening_advice().unwrap_or_else(|| otherwise.to_owned())
    }

    /// Says how to open the other hosts, unless one may be a device. Each case would really switch that.
    fn opening_advice(&self) -> Option<String> {
        let is_service = |host: &String, port| !self.device_hosts.contains(host) && !self.may_be_device(port);
        let options = self.hosts.iter().map(|host| match host {
            OtherHost::Address(address) if is_service(&address.ip().to_string(), address.port()) => {
                Some(format!("--allow-host {host}"))
            }
            OtherHost::Port(name, port) if is_service(name, *port) => Some(format!("--allow-host {host}")),
            OtherHost::Name(name) => self.options_for_name(name),
            _ => None,
        });
        let options = options.collect::<Option<Vec<_>>>()?.join(" ");
        Some(format!("If it is a service such as a vault, add {options}; each run then really contacts it"))
    }

    fn may_be_device(&self, port: u16) -> bool {
        DEVICE_PORTS.contains(&port) || self.device_ports.contains(&port)
    }

    /// Returns the options that open a name, if each lookup has shown a port, and none is that of a device.
    fn options_for_name(&self, asked: &str) -> Option<String> {
        // The resolver may have appended a search domain.
        let asked = normal_name(asked) + ".";
        let lookups = Vec::from_iter(
            self.lookups.iter().filter(|(name, _)| asked.starts_with(&(normal_name(name) + "."))),
        );
        let is_service = lookups.iter().all(|(_, port)| *port != 0 && !self.may_be_device(*port));
        let options =
            Vec::from_iter(lookups.iter().map(|(name, port)| format!("--allow-host {name}:{port}")));
        (is_service && !options.is_empty() && self.lookups.len() < ATTEMPT_LIMIT).then(|| options.join(" "))
    }

    /// Says that a service was too slow, if one was. The command may then have run into a timeout of the virtual clock.
    #[must_use]
    pub fn describe_slow_service(&self) -> Option<String> {
        self.has_slow_service.then(|| {
            format!(
                "the command waited for an allowed host, socket or pipe for more than {} s, so its result shows nothing; \
                 check that the service answers",
                SERVICE_LIMIT.as_secs()
            )
        })
    }

    /// Returns a sentence each for the blocked sockets, the blocked changes and a slow service, if there were any.
    #[must_use]
    pub fn describe_paths(&self) -> Vec<String> {
        let channels = first_paths(&self.channels).map(|paths| {
            format!("the sandbox blocked {paths}; if the program needs that, add --allow-socket PATH")
        });
        let changes = first_paths(&self.changes).map(|paths| {
            format!(
                "the command could not change {paths}, because without user namespaces all files are read-only except for $TMPDIR, relative paths in the current folder and the hidden files in $HOME; let it write there, add --allow-write PATH, or allow user namespaces (docs/reference/sandbox.md)"
            )
        });
        channels.into_iter().chain(changes).chain(self.describe_slow_service()).collect()
    }

    /// Removes the names that a program looks up without meaning another host, and each repetition of a name.
    pub(super) fn keep_other_names(&mut self, device_names: &[String]) {
        if self.hosts.is_empty() {
            return;
        }
        let (own_name, domains) = (own_name(), own_search_domains());
        let known = [own_name.trim(), "localhost"].into_iter().chain(device_names.iter().map(String::as_str));
        remove_known_names(&mut self.hosts, known.map(str::to_owned).collect(), &domains);
    }

    /// Notes the hosts of the devices. This machine also has other servers, so it is none of them.
    pub(super) fn note_devices(&mut self, devices: &[FixedDevice]) {
        let names = devices.iter().filter_map(|it| it.name.clone()).filter(|name| name != "localhost");
        let addresses = devices.iter().map(|it| it.address);
        let addresses = addresses.filter(|it| !it.is_loopback() || FixedDevice::is_address_of_name(*it));
        self.device_hosts = names.chain(addresses.map(|it| it.to_string())).collect();
    }

    /// Puts the names of devices back in place of the addresses that the sandbox has given them.
    pub(super) fn restore_names(&mut self, devices: &[FixedDevice]) {
        // For `localhost`, a client tries both addresses.
        let all = self.hosts.clone();
        self.hosts.retain(|attempt| match attempt {
            OtherHost::Address(it) if it.ip() == Ipv6Addr::LOCALHOST => {
                !all.contains(&OtherHost::Address((Ipv4Addr::LOCALHOST, it.port()).into()))
            }
            _ => true,
        });

        for attempt in &mut self.hosts {
            let OtherHost::Address(wanted) = *attempt else { continue };
            let name = devices.iter().find(|it| it.address == wanted.ip()).and_then(|it| it.name.clone());
            // A single device shares its address with `localhost`.
            let is_own = |name: &String| name == "localhost" || FixedDevice::is_address_of_name(wanted.ip());
            if let Some(name) = name.filter(is_own) {
                *attempt = OtherHost::Port(name, wanted.port());
            }
        }
    }

    /// Removes the search domain from each name.
    pub(super) fn shorten_names(&mut self) {
        for host in &mut self.hosts {
            let OtherHost::Name(name) = host else { continue };
            let whole = normal_name(name);
            let domains = own_search_domains();
            let short =
                domains.iter().find_map(|domain| whole.strip_suffix(domain.as_str())?.strip_suffix('.'));
            short.unwrap_or(&whole).clone_into(name);
        }
    }
}

fn own_name() -> String {
    fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default()
}

pub(super) fn own_search_domains() -> Vec<String> {
    search_domains(&fs::read_to_string("/etc/resolv.conf").unwrap_or_default(), own_name().trim())
}

fn first_paths(paths: &BTreeSet<PathBuf>) -> Option<String> {
    const SHOWN: usize = 3;
    let shown = Vec::from_iter(
        paths.iter().take(SHOWN).map(|path| path.to_string_lossy().escape_debug().to_string()),
    );
    let more = if paths.len() > SHOWN { " and others" } else { "" };
    (!shown.is_empty()).then(|| shown.join(", ") + more)
}

/// Returns the domains that a resolver appends to a name (resolv.conf(5)).
fn search_domains(settings: &str, own_name: &str) -> Vec<String> {
    let lines =
        settings.lines().filter_map(|line| line.strip_prefix("search").or(line.strip_prefix("domain")));
    let own_domain = own_name.split_once('.').map(|(_, domain)| domain);
    lines.flat_map(str::split_whitespace).chain(own_domain).map(normal_name).collect()
}

fn normal_name(name: &str) -> String {
    name.trim_end_matches('.').to_ascii_lowercase()
}

fn remove_known_names(hosts: &mut Vec<OtherHost>, mut known: Vec<String>, domains: &[String]) {
    hosts.retain(|host| {
        let OtherHost::Name(name) = host else { return true };
        let is_new = !known.iter().any(|known| is_same_name(name, known, domains));
        known.extend(is_new.then(|| name.clone()));
        is_new
    });
}

/// Returns whether two names differ at most by one search domain.
fn is_same_name(one: &str, other: &str, domains: &[String]) -> bool {
    let (one, other) = (normal_name(one), normal_name(other));
    one == other
        || domains
            .iter()
            .any(|domain| one == format!("{other}.{domain}") || other == format!("{one}.{domain}"))
}

/// Returns the name for whose address a query of DNS asks (RFC 1035, 4.1.2).
pub(super) fn asked_name(query: &[u8]) -> Option<String> {
    let mut rest = query.get(DNS_HEADER_BYTES..)?;
    let mut labels = Vec::new();
    while let (&length @ 1.., after) = rest.split_first()? {
        let (label, after) = after.split_at_checked(length.into())?;
        labels.push(String::from_utf8_lossy(label));
        rest = after;
    }
    let kind = u16::from_be_bytes(*rest.get(1..)?.first_chunk()?);
    (ADDRESS_QUESTIONS.contains(&kind) && !labels.is_empty()).then(|| labels.join("."))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn other_names(asked: &str, device: &str) -> String {
        let mut hosts = Vec::from_iter(asked.split(' ').map(|name| OtherHost::Name(name.to_owned())));
        let domains = search_domains("nameserver 192.0.2.53\nsearch rack1.example.\n", "runner");
        remove_known_names(&mut hosts, vec![device.to_owned()], &domains);
        BlockedAttempts { hosts, ..BlockedAttempts::default() }.host_list().unwrap_or_default()
    }

    #[test]
    fn a_name_that_only_begins_like_the_device_is_another_host() {
        assert_eq!(other_names("pdu.rack2.example", "pdu.rack1.example"), "pdu.rack2.example");
        assert_eq!(other_names("pdu.rack2.example", "pdu"), "pdu.rack2.example");
    }

    #[test]
    fn a_possible_device_is_never_to_be_opened() {
        let advice = |hosts: &[&str]| {
            let hosts = hosts.iter().map(|it| OtherHost::Address(it.parse().unwrap())).collect();
            BlockedAttempts { hosts, device_ports: [8000].into(), ..BlockedAttempts::default() }.host_advice()
        };

        assert!(advice(&["192.0.2.9:8200"]).contains("--allow-host 192.0.2.9:8200; each run"));
        let named = BlockedAttempts {
            hosts: [OtherHost::Name("bmc2".to_owned())].into(),
            ..BlockedAttempts::default()
        };
        assert!(!named.host_advice().contains("--allow-host"));
        for device in ["192.0.2.2:623", "192.0.2.2:8000"] {
            assert!(!advice(&["192.0.2.9:8200", device]).contains("--allow-host"), "{device}");
        }
    }

    #[test]
    fn a_name_is_to_be_opened_only_if_all_its_ports_are_those_of_services() {
        let advice = |ports: &[u16]| {
            BlockedAttempts {
                hosts: [OtherHost::Name("hook.rack1.example".to_owned())].into(),
                lookups: ports.iter().map(|port| ("hook".to_owned(), *port)).collect(),
                ..BlockedAttempts::default()
            }
            .host_advice()
        };

        assert!(advice(&[443]).contains("--allow-host hook:443; each run"));
        assert!(!advice(&[443, 623]).contains("--allow-host") && !advice(&[443, 0]).contains("--allow-host"));
    }

    #[test]
    fn another_port_of_a_device_is_never_to_be_opened() {
        let advice = |host, port| {
            let mut blocked =
                BlockedAttempts { hosts: [OtherHost::at(host, port)].into(), ..BlockedAttempts::default() };
            let devices =
                [FixedDevice { name: Some("bmc1".to_owned()), address: FixedDevice::address_of_name(0) }];
            blocked.restore_names(&devices);
            blocked.note_devices(&devices);
            blocked.service_advice()
        };

        assert!(advice("chat", 8080).contains("--allow-host chat:8080; each run"));
        for (host, port) in [("bmc1", 8080), ("127.254.0.1", 8080), ("chat", 623)] {
            assert!(!advice(host, port).contains("--allow-host"), "{host}");
        }
    }

    #[test]
    fn a_search_domain_makes_no_other_host() {
        assert_eq!(other_names("PDU.rack1.example pdu", "pdu"), "");
        assert_eq!(other_names("vault.rack1.example vault", "pdu"), "vault.rack1.example");
    }

    #[test]
    fn only_a_question_for_an_address_names_a_host() {
        let name =
            |name: &[u8], kind: u8| asked_name(&[&[0; DNS_HEADER_BYTES], name, &[0, 0, kind, 0, 1]].concat());

        assert_eq!(name(b"\x04pdu2\x03lab", 28).as_deref(), Some("pdu2.lab"));
        assert_eq!((name(b"\x04arpa", 12), name(b"\x3f", 1)), (None, None));
    }
}
