//! Tests of the guard: what is reserved can be switched, and nothing else.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::sync::Arc;

use fencelab_devices::{Device, DeviceLogin, PlugDelays, Power};
use fencelab_hardware::guard::{DropReason, Guard, SwitchPermit};
use fencelab_hardware::inventory::RealDevice;
use fencelab_link::LinkTarget;
use fencelab_peers::HANG_LIMIT;
use fencelab_serve::{BoundEndpoint, DeviceHandle};
use fencelab_suites::AgentChoice;
use fencelab_wire::snmp::{Binding, Message, Pdu, PduKind, Value, Version};
use tokio::runtime::Runtime;

use crate::support::guard::{find, pairs, permit, try_all};
use crate::support::time::in_virtual_time;

#[test]
fn our_agents_switch_only_what_is_reserved() {
    let mut tasks = pairs(&AgentChoice::Builtin);
    tasks.dedup_by_key(|(spec, ..)| spec.id.clone());
    assert!(tasks.len() > 60);
    try_all(tasks);
}

/// A guard in front of a web server that the test plays itself.
struct GuardedServer {
    guard: Guard,
    server: TcpListener,
    _runtime: Runtime,
}

impl GuardedServer {
    fn start() -> Self {
        let runtime = Runtime::new().unwrap();
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let target = LinkTarget::new("localhost", server.local_addr().unwrap().port());
        let real = RealDevice::new(&find("epowerswitch/8m"), 0, target, DeviceLogin::default());
        let guard =
            runtime.block_on(async { Guard::start(&real, SwitchPermit::read_only(), Vec::new()) }).unwrap();
        Self { guard, server, _runtime: runtime }
    }

    fn ask(&self, path: &str) -> TcpStream {
        let mut agent = TcpStream::connect(("127.0.0.1", self.guard.place.port)).unwrap();
        agent.set_read_timeout(Some(HANG_LIMIT)).unwrap();
        let request = format!("GET {path} HTTP/1.1\r\nHost: 127.0.0.1:{}\r\n\r\n", self.guard.place.port);
        agent.write_all(request.as_bytes()).unwrap();
        agent
    }

    /// Returns what the agent gets for an answer that ends with the connection.
    fn relay(&self, answer: &str) -> String {
        let agent = self.ask("/hidden.htm");
        let (mut device, _) = self.server.accept().unwrap();
        let wanted = format!(
            "GET /hidden.htm HTTP/1.1\r\nHost: localhost:{}\r\n\r\n",
            device.local_addr().unwrap().port()
        );
        let mut request = vec![0; wanted.len()];
        device.set_read_timeout(Some(HANG_LIMIT)).unwrap();
        device.read_exact(&mut request).unwrap();
        assert_eq!(String::from_utf8_lossy(&request), wanted);
        device.write_all(answer.as_bytes()).unwrap();
        drop(device);
        std::io::read_to_string(agent).unwrap()
    }

    fn assert_stopped_by(self, reason: &str) {
        let dropped = self.guard.finish().dropped;
        assert!(
            matches!(&dropped[..], [DropReason::Forbidden(why)] if why.to_string().contains(reason)),
            "{dropped:?}"
        );
    }
}

#[test]
fn all_links_lead_to_the_guard_and_one_to_another_host_stops_it() {
    let guarded = GuardedServer::start();
    let answer = guarded.relay("HTTP/1.1 200 OK\r\nLocation: https://127.0.0.1/a\r\n\r\n//alias.example/b");
    let own = format!("//127.0.0.1:{}", guarded.guard.place.port);
    let path = answer.strip_prefix(&format!("HTTP/1.1 200 OK\r\nLocation: http:{own}/a\r\n\r\n{own}"));
    assert_eq!(std::io::read_to_string(guarded.ask(path.expect(&answer))).unwrap(), "");
    guarded.assert_stopped_by("\"alias.example\"");
}

#[test]
fn an_answer_that_cannot_be_read_stops_the_guard() {
    let guarded = GuardedServer::start();
    assert_eq!(guarded.relay("HTTP/1.1 200 OK\r\nContent-Encoding: br\r\n\r\nabc"), "");
    guarded.assert_stopped_by("\"br\"");
}

#[test]
fn a_string_for_all_outlets_does_not_undo_what_somebody_else_has_switched() {
    in_virtual_time(|| {
        let runtime = Runtime::new().unwrap();
        let mut spec = (*find("lindy/ipower-classic-8")).clone();
        let _inside = runtime.enter();
        spec.plant.timing = PlugDelays::default();
        let login = DeviceLogin([("community".to_owned(), "private".to_owned())].into());
        let device = DeviceHandle::new(Device::new(Arc::new(spec.clone()), &login.credentials(), 1));
        let served = BoundEndpoint::share(&device, 0, "127.0.0.1:0".parse().unwrap()).unwrap();
        let real = RealDevice::new(&spec, 0, LinkTarget::new("127.0.0.1", served.address.port()), login);
        let guard = Guard::start(&real, permit(vec![0]), Vec::new()).unwrap();
        let agent = UdpSocket::bind("127.0.0.1:0").unwrap();
        let send = |kind, value| {
            let binding = Binding { object: "1.3.6.1.4.1.17420.1.2.9.1.13.0".parse().unwrap(), value };
            let body = Pdu::new(kind, 1, vec![binding]).into();
            let message = Message::Community { version: Version::V1, community: "private".into(), body };
            agent.send_to(&message.emit(), ("127.0.0.1", guard.place.port)).unwrap();
        };
        send(PduKind::Get, Value::Null);
        agent.recv(&mut [0; 1500]).unwrap();
        device.with(|device, now| device.plant_mut().set(now, "1:5", Power::Off));
        send(PduKind::Set, Value::text("0,1,1,1,1,1,1,1"));
        let traffic = guard.finish();
        assert!(
            matches!(&traffic.dropped[..], [DropReason::Forbidden(why)] if why.to_string().contains("plug 1:5")),
            "{:?}",
            traffic.dropped
        );
        assert_eq!(traffic.orders, []);
        let powers = device.with(|device, _| [0, 4].map(|plug| device.plant().plugs()[plug].power()));
        assert_eq!(powers, [Power::On, Power::Off]);
    });
}
