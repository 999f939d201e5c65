//! Serves a case at `localhost` or `::1`, and decides when an unusual address is safe to give to an agent.
//!
//! An agent that misreads such an address may fall back to a default port. If it has the network of the machine, a real
//! service may listen there, and the form is then left out.

use std::fs;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use fencelab_devices::DeviceSpec;
use fencelab_devices::spec::FaceTransport;
use fencelab_exec::sandbox::agents;
use tokio::net::TcpSocket;

use super::local_network;
use crate::model::call_detail::AddressForm;
use crate::model::metadata::AgentMetadata;

/// The host name that agents are given.
pub(crate) const LOCAL_NAME: &str = "localhost";
/// The lowest port of a device at `::1`. With fewer digits, `::1:PORT` would be the address of another host.
const LOWEST_IPV6_PORT: u16 = 10_000;

/// Returns the reason why this machine cannot safely offer an address of this form.
pub(crate) fn obstacle(
    form: AddressForm,
    spec: &DeviceSpec,
    metadata: &AgentMetadata,
) -> Option<&'static str> {
    let is_stream = crate::model::protocol::is_stream(spec);
    match form {
        // The address and the port are the usual ones.
        AddressForm::InPlug => return None,
        AddressForm::Name => {
            if !is_name_usable(&fs::read_to_string("/etc/hosts").unwrap_or_default(), is_stream) {
                return Some("/etc/hosts does not map localhost to 127.0.0.1 alone, as this protocol needs");
            }
            if !local_network::resolves_to_loopback(LOCAL_NAME) {
                return Some("this machine does not resolve localhost to 127.0.0.1");
            }
        }
        AddressForm::Ipv6 | AddressForm::Ipv6InBrackets => {
            if local_network::probe(Ipv6Addr::LOCALHOST.into(), is_stream).is_err() {
                return Some("this machine has no IPv6 loopback address that works");
            }
        }
        AddressForm::WithPort => {}
    }
    if agents::is_isolated() {
        return None;
    }

    let name = if is_stream { "tcp" } else { "udp" };
    let Ok(mut table) = fs::read_to_string(format!("/proc/net/{name}")) else {
        return Some("/proc/net does not show whether a service listens on the default port");
    };
    // A kernel without IPv6 has no such table.
    table += &fs::read_to_string(format!("/proc/net/{name}6")).unwrap_or_default();
    let defaults = default_ports(spec, metadata);
    let is_taken = waiting_ports(&table).any(|port| defaults.contains(&port));
    is_taken.then_some("a service of this machine listens on a default port of the device")
}

/// Returns the ports that an agent may fall back to.
fn default_ports(spec: &DeviceSpec, metadata: &AgentMetadata) -> Vec<u16> {
    let mut ports: Vec<u16> = spec.faces.iter().map(|face| face.default_port()).collect();
    let agent_default = metadata.parameters.get("ipport").and_then(|parameter| parameter.default.as_deref());
    if let Some(port) = agent_default.and_then(|port| port.parse::<u16>().ok()) {
        ports.push(port);
    }
    // Tools and libraries have defaults of their own: the well-known ports of SSH, telnet, HTTP and HTTPS.
    for face in &spec.faces {
        ports.extend_from_slice(match face.transport() {
            FaceTransport::Ssh => &[22],
            FaceTransport::Tcp if face.protocol() != "http" => &[23],
            FaceTransport::Tcp | FaceTransport::Tls => &[80, 443],
            FaceTransport::Udp | FaceTransport::Serial => &[],
        });
    }
    ports
}

/// Returns the ports of the sockets without a peer in tables such as /proc/net/tcp.
fn waiting_ports(table: &str) -> impl Iterator<Item = u16> {
    let port = |address: &str| u16::from_str_radix(address.rsplit_once(':')?.1, 16).ok();
    table.lines().filter_map(move |line| {
        let mut addresses = line.split_whitespace().skip(1);
        let local = port(addresses.next()?)?;
        (port(addresses.next()?)? == 0).then_some(local)
    })
}

/// Returns whether the text of /etc/hosts leads a client from the name to 127.0.0.1. The name may also stand for `::1`
/// if the client uses a stream, because it is refused there and tries the next address.
fn is_name_usable(hosts: &str, is_stream: bool) -> bool {
    // The addresses that the name stands for. `None` is one that cannot be read.
    let mut addresses: Vec<Option<IpAddr>> = Vec::new();
    for line in hosts.lines() {
        let without_comment = line.split('#').next().unwrap_or(line);
        let mut words = without_comment.split_whitespace();
        let Some(address) = words.next() else { continue };
        if words.any(|name| name.eq_ignore_ascii_case(LOCAL_NAME)) {
            addresses.push(address.parse().ok());
        }
    }
    let v4 = Some(Ipv4Addr::LOCALHOST.into());
    let v6 = Some(Ipv6Addr::LOCALHOST.into());
    addresses.contains(&v4) && addresses.iter().all(|address| *address == v4 || (is_stream && *address == v6))
}

/// Returns the addresses of the target and its neighbour, given the first of a private pair.
pub(crate) fn device_addresses(form: Option<AddressForm>, private: Ipv4Addr) -> [IpAddr; 2] {
    let next = Ipv4Addr::from(u32::from(private) + 1);
    match form {
        Some(AddressForm::Name) => [Ipv4Addr::LOCALHOST.into(), next.into()],
        // An agent that cuts `::1` at a colon is left with an empty host, which stands for 127.0.0.1.
        Some(AddressForm::Ipv6 | AddressForm::Ipv6InBrackets) => {
            [Ipv6Addr::LOCALHOST.into(), Ipv4Addr::LOCALHOST.into()]
        }
        Some(AddressForm::WithPort | AddressForm::InPlug) | None => [private.into(), next.into()],
    }
}

/// Makes sure that no other program has the target's port at another address that the agent may take for the target's.
/// The returned socket holds the port and refuses all connections.
///
/// # Errors
/// With [`io::ErrorKind::AddrInUse`], the caller should try another port.
pub(crate) fn reserve_port(form: Option<AddressForm>, target: SocketAddr) -> io::Result<Option<TcpSocket>> {
    if target.is_ipv6() && target.port() < LOWEST_IPV6_PORT {
        return Err(io::ErrorKind::AddrInUse.into());
    }
    if form != Some(AddressForm::Name) {
        return Ok(None);
    }
    let address = SocketAddr::from((Ipv6Addr::LOCALHOST, target.port()));
    match agents::network()?.bind_stream(address) {
        Ok(socket) => Ok(Some(socket)),
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => Err(error),
        // Without IPv6, nobody can listen there.
        Err(_) => Ok(None),
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::path::Path;

    use super::*;
    use crate::model::metadata::AgentParameter;

    #[test]
    fn the_name_must_lead_to_the_loopback_address() {
        let both = "127.0.0.1 localhost\n::1 ip6-localhost localhost # both\n";
        assert!(is_name_usable(both, true) && !is_name_usable(both, false));
        assert!(is_name_usable("127.0.0.1\tlocalhost\n::1 ip6-localhost\n", false));
        assert!(!is_name_usable("# 127.0.0.1 localhost\n", true));
        assert!(!is_name_usable("127.0.0.1 localhost\n192.0.2.1 localhost\n", true));
    }

    #[test]
    fn a_form_is_left_out_if_a_service_listens_on_a_default_port() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus/generic/redfish");
        let spec = DeviceSpec::load(&folder).unwrap();
        let service = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let default = Some(service.local_addr().unwrap().port().to_string());
        let mut metadata = AgentMetadata::default();
        metadata
            .parameters
            .insert("ipport".to_owned(), AgentParameter { default, ..AgentParameter::default() });
        assert!(obstacle(AddressForm::WithPort, &spec, &metadata).unwrap().contains("listens"));
        assert_eq!(obstacle(AddressForm::InPlug, &spec, &metadata), None);
    }

    #[test]
    fn only_sockets_without_a_peer_count_as_services() {
        let table = "sl local_address rem_address st\n0: 00000000:0016 00000000:0000 0A\n1: 0100007F:01BB 0100007F:9C40 01\n";
        assert_eq!(Vec::from_iter(waiting_ports(table)), [22]);
    }
}
