//! Tests InfiniBand's addressing, for which there is no software device, with a stand-in for libibverbs that
//! refuses wrong attributes. They need a C compiler and the package libibverbs-dev.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use super::super::address::VerbsAddress;
use super::super::{
    MemoryOrder, OneSidedEnd, OneSidedEvent, QueuePairService, RdmaOperation, VerbsTransport, device,
    list_ports, open_end,
};
use crate::attachment::RdmaAttachment;
use crate::transport::{
    Destination, EndpointOptions, Error, RdmaPriority, Transport, UnlinkedTransport, WaitMode,
};

const SERVICES: [QueuePairService; 2] = [QueuePairService::Connected, QueuePairService::Datagram];
const PATIENCE: Duration = Duration::from_secs(60);
/// The variable that marks a process which has the stand-in.
const MARK: &str = "STAND_IN_FABRIC";

/// The files of a port, each with its content.
type PortFiles<'a> = &'a [(&'a str, &'a str)];
type AddressChange = fn(&mut VerbsAddress);

/// Writes the adapters as sysfs shows them. Each has two ports, of which only `dual` uses the second.
fn write_adapters(folder: &Path) {
    let partition = ("pkeys/1", "0x8005");
    let adapters: [(&str, u16, PortFiles<'_>); 6] = [
        ("dual", 0x11, &[partition, ("../2/state", "4: ACTIVE")]),
        ("plain", 0x121, &[partition]),
        ("small_mtu", 0x31, &[("stand_in/mtu", "4")]),
        // The flag says that it needs a global route header.
        ("virtual", 0x41, &[("stand_in/flags", "1")]),
        ("unmanaged", 0x51, &[("state", "2: INIT")]),
        ("far", 0x61, &[("gids/0", "fe80:0000:0000:0007:ec00:0000:0000:0061")]),
    ];
    for (name, first_lid, files) in adapters {
        for (port, state) in [(2, "1: DOWN"), (1, "4: ACTIVE")] {
            let lid = first_lid + port - 1;
            let (gid, lid) = (format!("fe80:0000:0000:0000:ec00:0000:0000:{lid:04x}"), lid.to_string());
            let usual = [("state", state), ("lid", &lid), ("gids/0", &gid), ("pkeys/0", "0xffff")];
            for (file, value) in usual.iter().chain(files) {
                let file = folder.join(format!("{name}/ports/{port}/{file}"));
                fs::create_dir_all(file.parent().unwrap()).unwrap();
                fs::write(file, value).unwrap();
            }
        }
    }
}

/// Runs a test in a process of its own that loads the stand-in. Returns the stand-in's complaints, or `None` in
/// that process.
fn with_stand_in(test: impl FnOnce()) -> Option<Vec<String>> {
    if std::env::var_os(MARK).is_some() {
        test();
        return None;
    }
    let folder = tempfile::tempdir().unwrap();
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/infiniband/stand_in.c");
    let library = folder.path().join("libibverbs.so.1");
    let compiled =
        Command::new("cc").args(["-shared", "-fPIC", "-pthread", source, "-o"]).arg(library).status();
    assert!(compiled.expect("a C compiler (package gcc)").success(), "needs the package libibverbs-dev");
    let mut again = Command::new(std::env::current_exe().unwrap());
    again.args(["--exact", std::thread::current().name().unwrap()]);
    let adapters = folder.path().join("adapters");
    write_adapters(&adapters);
    again.env(MARK, folder.path()).env("STAND_IN_ADAPTERS", adapters).env("LD_LIBRARY_PATH", folder.path());
    let output = again.output().unwrap();
    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    let log = fs::read_to_string(folder.path().join("log")).unwrap_or_default();
    assert!(output.status.success() && stdout.contains(" 1 passed"), "{stdout}{stderr}{log}");
    Some(log.lines().map(str::to_owned).collect())
}

fn without_complaints(test: impl FnOnce()) {
    assert_eq!(with_stand_in(test).unwrap_or_default(), [""; 0]);
}

fn options(device: &str, nodes: usize, message: usize, waiting: WaitMode) -> EndpointOptions {
    EndpointOptions {
        ip: [127, 0, 0, 1].into(),
        interface: None,
        nodes,
        message,
        waiting,
        device: Some(device.to_owned()),
        port: None,
        priority: RdmaPriority::default(),
    }
}

/// Links a node on each device. `change` alters the address of the second node, as the others get it.
fn link(
    service: QueuePairService,
    devices: &[&str],
    change: AddressChange,
) -> Result<Vec<VerbsTransport>, Error> {
    let open = |device: &&str| open_end(service, &options(device, devices.len(), 4096, WaitMode::Events), 8);
    let ends: Vec<_> = devices.iter().map(open).collect::<Result<_, _>>()?;
    let addresses: Vec<String> = ends.iter().map(|end| end.address().to_owned()).collect();
    let mut second: VerbsAddress = addresses[1].parse()?;
    change(&mut second);
    let mut changed = addresses.clone();
    changed[1] = second.to_string();
    let ends = ends.into_iter().enumerate();
    ends.map(|(own, end)| end.into_transport(own, if own == 1 { &addresses } else { &changed })).collect()
}

/// Sends the longest message from each node to all others.
fn exchange(nodes: &mut [VerbsTransport]) {
    let bytes = nodes[0].limits().message;
    for from in 0..nodes.len() {
        let message: Vec<u8> = (0..bytes).map(|at| (at + from) as u8).collect();
        nodes[from].send(Destination::Others, &message).unwrap();
        for to in (0..nodes.len()).filter(|to| *to != from) {
            let mut buffer = vec![0; bytes + 1];
            let received = nodes[to].receive(&mut buffer, Duration::ZERO).unwrap().expect("a message");
            assert_eq!((received.from, &buffer[..received.bytes]), (from, &message[..]));
        }
    }
}

#[test]
fn ports_reach_each_other_by_lid_with_the_lowest_mtu() {
    without_complaints(|| {
        for (service, longest) in SERVICES.into_iter().zip([4096, 2048]) {
            let mut nodes = link(service, &["dual", "plain", "small_mtu"], |_| {}).unwrap();
            assert_eq!((nodes[0].limits().message, nodes[0].limits().piece), (longest, Some(2048)));
            exchange(&mut nodes);
        }
        let ports = list_ports().unwrap();
        assert_eq!(ports.iter().find(|port| port.device == "small_mtu").unwrap().mtu, 2048);
    });
}

#[test]
fn a_virtual_function_sends_and_gets_a_global_route_header() {
    without_complaints(|| {
        for service in SERVICES {
            exchange(&mut link(service, &["plain", "virtual", "dual"], |_| {}).unwrap());
        }
    });
}

#[test]
fn ports_that_cannot_reach_each_other_are_refused_with_the_reason() {
    without_complaints(|| {
        for service in SERVICES {
            let why = |second, change| link(service, &["plain", second], change).err().unwrap().to_string();
            assert!(why("unmanaged", |_| {}).contains("subnet manager"));
            assert!(why("far", |_| {}).contains("different InfiniBand subnets"));
            assert!(why("dual", |address| address.lid = 0).contains("RoCE"));
        }
    });
}

#[test]
fn the_interface_chooses_the_port_and_the_partition() {
    without_complaints(|| {
        let place = EndpointOptions { device: None, ..options("", 2, 64, WaitMode::Events) };
        let open = |device: &str, port| {
            let attachment = RdmaAttachment { device: device.to_owned(), port, partition: Some(1) };
            device::open_attached(&place, Some(&attachment))
                .map(|(_, port)| (port.number, port.lid, port.partition))
        };
        assert_eq!(open("dual", 2).unwrap(), (2, 0x12, 1));
        assert_eq!(open("plain", 1).unwrap(), (1, 0x121, 1));
        // Another port would be another network.
        open("plain", 2).unwrap_err();
        let outside = RdmaAttachment { device: String::from("plain"), port: 1, partition: None };
        let error = device::open_attached(&place, Some(&outside)).err().unwrap().to_string();
        assert!(error.contains("a member of the interface's partition"), "{error}");
    });
}

#[test]
fn a_named_port_is_opened_although_the_interface_is_on_another() {
    without_complaints(|| {
        let place = EndpointOptions { port: Some(2), ..options("dual", 2, 64, WaitMode::Events) };
        let attachment = RdmaAttachment { device: String::from("dual"), port: 1, partition: Some(1) };
        let (_, port) = device::open_attached(&place, Some(&attachment)).unwrap();
        assert_eq!((port.number, port.lid, port.partition, port.carries_ip), (2, 0x12, 0, false));
    });
}

#[test]
fn the_stand_in_notices_wrong_attributes() {
    let complaints = with_stand_in(|| {
        let connect = |second, change| link(QueuePairService::Connected, &["plain", second], change);
        assert!(connect("dual", |address| address.lid = 0xc001).is_err());
        let changes: [(&str, AddressChange); 4] = [
            ("dual", |address| address.lid += 1),
            ("virtual", |address| address.is_global = false),
            ("dual", |address| address.packet ^= 1),
            ("small_mtu", |address| address.mtu = 4096),
        ];
        for (second, change) in changes {
            let mut nodes = connect(second, change).unwrap();
            nodes[1].send(Destination::Node(0), b"lost").unwrap();
            assert_eq!(nodes[0].receive(&mut [0; 8], Duration::ZERO).unwrap(), None);
        }
    });
    let Some(complaints) = complaints else { return };
    let expected = ["dlid < 0xc000", "is_valid_path(", "route(", "route(", "rq_psn", "path_mtu"];
    assert_eq!(complaints.len(), expected.len(), "{complaints:?}");
    assert!(complaints.iter().zip(expected).all(|(line, words)| line.contains(words)), "{complaints:?}");
}

#[test]
fn write_read_and_send_work_over_several_queue_pairs() {
    without_complaints(|| {
        for waiting in [WaitMode::Events, WaitMode::Polled] {
            let open = |device| {
                OneSidedEnd::open(&options(device, 2, 300, waiting), 3, MemoryOrder::Relaxed).unwrap()
            };
            for operation in [RdmaOperation::Write, RdmaOperation::Read, RdmaOperation::Send] {
                let [mut first, mut second] = ["small_mtu", "virtual"].map(open);
                first.connect(&second.address()).unwrap();
                second.connect(&first.address()).unwrap();
                assert!(!first.has_peers_data() && !second.has_peers_data());
                first.post_batch(2, operation, 4).unwrap();
                let mut events = Vec::new();
                assert!(first.wait(PATIENCE, true, &mut |event| events.push(event)).unwrap());
                assert!(matches!(events[..], [OneSidedEvent::Completed(2)]), "{events:?}");
                let is_read = operation == RdmaOperation::Read;
                assert_eq!((first.has_peers_data(), second.has_peers_data()), (is_read, !is_read));
                first.write_marked(7, false).unwrap();
                assert!(second.wait_for_mark(7, PATIENCE).unwrap());
                assert!(!second.wait_for_mark(8, Duration::ZERO).unwrap());
            }
        }
    });
}

#[test]
fn each_path_has_the_traffic_class_and_the_service_level() {
    let lines = with_stand_in(|| {
        let priority = RdmaPriority { traffic_class: 106, service_level: 3 };
        for service in SERVICES {
            let place = |device| EndpointOptions { priority, ..options(device, 2, 64, WaitMode::Events) };
            let ends = ["plain", "virtual"].map(|device| open_end(service, &place(device), 8).unwrap());
            let addresses = ends.each_ref().map(|end| end.address().to_owned());
            let linked =
                ends.into_iter().enumerate().map(|(own, end)| end.into_transport(own, &addresses).unwrap());
            exchange(&mut linked.collect::<Vec<_>>());
        }
    });
    let Some(lines) = lines else { return };
    assert_eq!(lines, ["a path has service level 3 and traffic class 106"; 4]);
}
