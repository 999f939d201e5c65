//! Works out the protocol of a device, and the ways in which its agent may be led through the recorder.

use std::io::Read;
use std::net::TcpStream;
use std::path::Path;
use std::time::Duration;

use clap::ValueEnum;
use fencelab_common::address;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_new::agent::{RealAgent, is_set, value_of};
use fencelab_transcript::call::CallTemplate;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};

use super::args::NewArgs;
use super::certificate::AUTHORITY;
use crate::protocol::LinkName;
use crate::questions::Questions;

/// The standard ports, in the order in which they are tried.
const PORTS: [(LinkName, u16); 8] = [
    (LinkName::Https, 443),
    (LinkName::Http, 80),
    (LinkName::Ssh, 22),
    (LinkName::Telnet, 23),
    (LinkName::Snmp, 161),
    (LinkName::Ipmi, 623),
    (LinkName::Redfish, 443),
    (LinkName::Ribcl, 443),
];

/// The options that only the agents of one protocol have.
const TYPICAL_OPTIONS: [(LinkName, &[&str]); 4] = [
    (LinkName::Ipmi, &["lanplus", "ipmitool_path", "ipmitool"]),
    (LinkName::Snmp, &["community", "snmp_version"]),
    (LinkName::Redfish, &["redfish_uri", "systems_uri"]),
    (LinkName::Ribcl, &["ribcl", "ribcl_version"]),
];

/// A console greets within this time. A web server waits for a request.
const GREETING_TIME: Duration = Duration::from_secs(2);
const ANSWER_TIME: Duration = Duration::from_secs(15);

/// One way of recording the agent.
#[derive(Clone)]
pub(super) struct Route {
    pub(super) link: LinkName,
    /// The value of `record --device`.
    pub(super) device: String,
    pub(super) call: CallTemplate,
    /// Whether the call has a port that the user did not give, and that the agent may ignore.
    pub(super) is_guess: bool,
}

impl Route {
    pub(super) fn link_name(&self) -> String {
        self.link.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }
}

/// Returns the routes to try, the best first.
pub(super) fn candidates(
    args: &NewArgs,
    agent: &RealAgent,
    questions: &mut Questions,
) -> Result<Vec<Route>, VerbError> {
    let mut routes = ways_to_device(args, agent, questions)?;
    if agent.may_lack_action {
        let older = Vec::from_iter(routes.iter().cloned().map(with_older_action));
        routes.extend(older);
    }
    Ok(routes)
}

/// Early agents call their action `option`, and refuse `action`.
fn with_older_action(mut route: Route) -> Route {
    for option in route.call.options.iter_mut().filter(|option| option.value == "{action}") {
        option.name = option.name.replace("action", "option");
    }
    route
}

fn ways_to_device(
    args: &NewArgs,
    agent: &RealAgent,
    questions: &mut Questions,
) -> Result<Vec<Route>, VerbError> {
    let link = args.link.or_else(|| evident_link(agent));
    if link == Some(LinkName::Command) {
        return Ok(vec![through_wrappers(agent, &args.device)]);
    }
    if let Some(link @ LinkName::Serial) = link {
        let mut call = agent.call.clone();
        for option in &mut call.options {
            option.value = option.value.replace("{host}", "{path}");
        }
        return Ok(vec![Route { link, device: args.device.clone(), call, is_guess: false }]);
    }

    let mut routes = match (link, agent.port.or_else(|| default_port(agent, link))) {
        (Some(link), Some(port)) => routes_to(agent, link, port),
        (None, Some(port)) => routes_to(agent, link_at(agent, port, questions)?, port),
        (Some(_), None) => return Err(VerbError::new(ExitKind::Usage, "write --device as HOST:PORT")),
        (None, None) => Vec::new(),
    };

    // The advertised port may be wrong. Without `{port}`, only the right standard one gets a connection.
    if link.is_none() && agent.port.is_none() {
        for (link, port) in PORTS {
            let route = as_given(agent, link, port);
            if routes.iter().all(|known| known.device != route.device) {
                routes.push(route);
            }
        }
        routes.sort_by_cached_key(is_closed_web_port);
    }
    Ok(routes)
}

/// Gives the recorder's wrapper to each option that holds the path of a program, also by its default.
fn through_wrappers(agent: &RealAgent, programs: &str) -> Route {
    let mut call = agent.call.clone();
    let mut real = Vec::new();
    for program in programs.split(',') {
        let ending = format!("/{}", program.rsplit('/').next().unwrap_or(program));
        for (name, parameter) in agent.metadata.iter().flat_map(|metadata| &metadata.parameters) {
            let default =
                parameter.default.as_ref().filter(|it| it.ends_with(&ending) && !parameter.deprecated);
            if let Some(default) = default.filter(|_| value_of(&call, &[name]).is_none()) {
                call.set(name, default);
            }
        }

        let mut path = program.to_owned();
        for option in call.options.iter_mut().filter(|option| option.value.ends_with(&ending)) {
            let usual = std::mem::replace(&mut option.value, format!("{{stand-ins}}{ending}"));
            if !path.contains('/') && Path::new(&usual).is_file() {
                path = usual;
            }
        }
        real.push(path);
    }
    Route { link: LinkName::Command, device: real.join(","), call, is_guess: false }
}

/// On such a route the recorder is the agent's proxy, and some clients ask it again for minutes.
fn is_closed_web_port(route: &Route) -> bool {
    matches!(route.link, LinkName::Http | LinkName::Https)
        && address::resolve(&route.device, 0)
            .is_ok_and(|address| TcpStream::connect_timeout(&address, GREETING_TIME).is_err())
}

fn routes_to(agent: &RealAgent, link: LinkName, port: u16) -> Vec<Route> {
    let given = as_given(agent, link, port);
    if given.call.holds("{port}") || !given.call.holds("{host}") || agent.parameter(&["ipport"]).is_none() {
        return vec![given];
    }

    // An agent that takes the port needs no namespace, now or in its tests.
    let mut with_port = Route { is_guess: true, ..given.clone() };
    with_port.call.set("ipport", "{port}");
    vec![with_port, given]
}

fn as_given(agent: &RealAgent, link: LinkName, port: u16) -> Route {
    let mut call = agent.call.clone();
    call.mark_address("{host}", Some(port));
    Route { link, device: join(&agent.host, port), call, is_guess: false }
}

fn join(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// Returns the protocol that the options of the agent leave no doubt about.
fn evident_link(agent: &RealAgent) -> Option<LinkName> {
    if agent.host.starts_with('/') {
        return Some(LinkName::Serial);
    }
    for (link, names) in TYPICAL_OPTIONS {
        if agent.parameter(names).is_some() || value_of(&agent.call, names).is_some() {
            return Some(link);
        }
    }
    scheme(agent).or(is_set(agent, &["ssh", "secure"]).then_some(LinkName::Ssh))
}

fn scheme(agent: &RealAgent) -> Option<LinkName> {
    let mut addresses = agent.call.options.iter().filter(|option| option.value.contains("{host}"));
    addresses.find_map(|option| LinkName::from_str(option.value.split_once("://")?.0, true).ok())
}

fn default_port(agent: &RealAgent, link: Option<LinkName>) -> Option<u16> {
    let advertised = agent.setting("ipport").and_then(|port| port.parse().ok());
    if scheme(agent).is_none() && advertised.is_some_and(|port| standard_link(port).is_none()) {
        return advertised;
    }

    // A standard default follows the flags, and the metadata shows it without them.
    match link.or(uses_tls(agent).then_some(LinkName::Https)) {
        Some(link) => PORTS.iter().find(|(known, _)| *known == link).map(|(_, port)| *port),
        // Agents that speak no telnet advertise its port too, if they have no use for the option.
        None => advertised.filter(|port| *port != 23 || agent.parameter(&["telnet_path"]).is_some()),
    }
}

fn uses_tls(agent: &RealAgent) -> bool {
    is_set(agent, &["ssl", "ssl_secure", "ssl_insecure"]) || agent.call.holds(AUTHORITY)
}

fn standard_link(port: u16) -> Option<LinkName> {
    PORTS.iter().find(|(_, known)| *known == port).map(|(link, _)| *link)
}

fn link_at(agent: &RealAgent, port: u16, questions: &mut Questions) -> Result<LinkName, VerbError> {
    if let Some(link) = standard_link(port) {
        return Ok(link);
    }

    if uses_tls(agent) {
        return Ok(LinkName::Https);
    }

    let device = join(&agent.host, port);
    let why = match TcpStream::connect_timeout(&address::resolve(&device, port)?, ANSWER_TIME).and_then(greet)
    {
        // This agent's client of telnet negotiates by itself.
        Ok(LinkName::Raw) if agent.parameter(&["telnet_path"]).is_some() => return Ok(LinkName::Telnet),
        Ok(link) => return Ok(link),
        Err(error) => error.kind(),
    };
    let question =
        format!("{device} does not answer over TCP ({why}). Which protocol is it, such as ipmi or snmp?");
    LinkName::from_str(&questions.ask(&question, "--link")?, true).map_err(|_| {
        VerbError::new(ExitKind::Usage, "there is no such protocol; see --link in `fencelab help new`")
    })
}

/// Recognises a server by its greeting. It sends nothing, because some relay boards take any byte for a command.
fn greet(mut stream: TcpStream) -> std::io::Result<LinkName> {
    stream.set_read_timeout(Some(GREETING_TIME))?;
    let mut greeting = [0; 256];
    let length = stream.read(&mut greeting).unwrap_or(0);
    Ok(match &greeting[..length] {
        text if text.starts_with(b"SSH-") => LinkName::Ssh,
        // Each option of telnet begins with this byte.
        text if text.contains(&0xff) => LinkName::Telnet,
        _ => LinkName::Raw,
    })
}

/// Returns the protocol that the agent has begun to speak in a recording of bare TCP, if the recorder knows it.
pub(super) fn spoken_link(recording: &Transcript) -> Option<LinkName> {
    // A request may be masked as a password at a console, so the answer counts too.
    [Side::Agent, Side::Device].into_iter().find_map(|side| link_of_opening(&first_bytes(recording, side)?))
}

fn first_bytes(recording: &Transcript, side: Side) -> Option<Vec<u8>> {
    recording.events.iter().find_map(|event| match &event.kind {
        EventKind::Say { from, body: MessageBody::Text(text) } if *from == side => {
            Some(text.clone().into_bytes())
        }
        EventKind::Say { from, body: MessageBody::Hex(bytes) } if *from == side => Some(bytes.to_lossy()),
        _ => None,
    })
}

fn link_of_opening(bytes: &[u8]) -> Option<LinkName> {
    let first_line = bytes.split(|byte| matches!(byte, b'\r' | b'\n')).next()?;
    match bytes {
        // A record of the TLS handshake.
        [0x16, 0x03, ..] => Some(LinkName::Https),
        _ if bytes.starts_with(b"SSH-") => Some(LinkName::Ssh),
        _ if bytes.starts_with(b"HTTP/1.") => Some(LinkName::Http),
        _ if first_line.ends_with(b" HTTP/1.1") || first_line.ends_with(b" HTTP/1.0") => Some(LinkName::Http),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn only_a_server_that_negotiates_is_taken_for_telnet() {
        for (greeting, link) in
            [(&b"\xff\xfb\x01login: "[..], LinkName::Telnet), (b"ready\r\n", LinkName::Raw)]
        {
            let server = TcpListener::bind("127.0.0.1:0").unwrap();
            let client = TcpStream::connect(server.local_addr().unwrap()).unwrap();
            server.accept().unwrap().0.write_all(greeting).unwrap();

            assert_eq!(greet(client).unwrap(), link);
        }
    }

    #[test]
    fn a_silent_server_gets_no_byte() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let client = TcpStream::connect(server.local_addr().unwrap()).unwrap();

        assert_eq!(greet(client).unwrap(), LinkName::Raw);

        assert_eq!(server.accept().unwrap().0.read(&mut [0]).unwrap(), 0);
    }

    #[test]
    fn the_first_bytes_of_the_agent_show_its_protocol() {
        for (bytes, link) in [
            (&b"\x16\x03\x01\x02\x00\x01"[..], Some(LinkName::Https)),
            (b"GET /outlets HTTP/1.1\r\nHost: pdu\r\n", Some(LinkName::Http)),
            (b"SSH-2.0-OpenSSH_9.2\r\n", Some(LinkName::Ssh)),
            (b"GET power\r\n", None),
            (b"\x10\x22\x00\x04MQTT", None),
        ] {
            assert_eq!(link_of_opening(bytes), link);
        }
    }
}
