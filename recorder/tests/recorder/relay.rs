//! The proxy relays any datagrams byte for byte, for many clients, and records them.

use std::collections::HashSet;
use std::net::{SocketAddr, UdpSocket};
use std::time::Duration;

use fencelab_peers::{HANG_LIMIT, in_own_process};
use fencelab_recorder::proxy::{ProxyLimits, RecordingProxy};
use fencelab_transcript::{ActionMark, EventKind, MessageBody, Side, Transcript};

use crate::common::{SharedFile, header, ipmi, memory_writer};

fn socket() -> UdpSocket {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.set_read_timeout(Some(HANG_LIMIT)).unwrap();
    socket
}

fn anywhere() -> SocketAddr {
    "127.0.0.1:0".parse().unwrap()
}

fn start(device: &UdpSocket, limits: ProxyLimits) -> (SharedFile, RecordingProxy) {
    let (shared, writer) = memory_writer(&ipmi(&[]));
    let proxy =
        RecordingProxy::start_limited(anywhere(), device.local_addr().unwrap(), ipmi(&[]), writer, limits)
            .unwrap();
    (shared, proxy)
}

/// Sends a datagram through the proxy and one back, and checks both. Returns the sender that the device saw.
fn round_trip(
    client: &UdpSocket,
    proxy: &RecordingProxy,
    device: &UdpSocket,
    there: &[u8],
    back: &[u8],
) -> SocketAddr {
    let mut buffer = vec![0; 65_536];
    client.send_to(there, proxy.location().address().unwrap()).unwrap();
    let (length, from) = device.recv_from(&mut buffer).unwrap();
    assert_eq!(&buffer[..length], there);
    device.send_to(back, from).unwrap();
    let (length, via) = client.recv_from(&mut buffer).unwrap();
    assert_eq!((&buffer[..length], via), (back, proxy.location().address().unwrap()));
    from
}

fn recorded_datagrams(text: &str) -> Vec<(Side, Vec<u8>)> {
    let transcript = Transcript::parse("relay", text).unwrap();
    let say = |kind| match kind {
        EventKind::Say { from, body: MessageBody::Hex(bytes) } => Some((from, bytes.to_exact().unwrap())),
        _ => None,
    };
    transcript.events.into_iter().filter_map(|event| say(event.kind)).collect()
}

#[test]
fn every_datagram_is_relayed_byte_for_byte_and_recorded() {
    let device = socket();
    let (shared, proxy) = start(&device, ProxyLimits::default());
    let client = socket();
    let long = vec![0x5a; 9000];
    let datagrams: [&[u8]; 4] = [b"\xff", b"", &long, &[0; 60]];
    for datagram in datagrams {
        round_trip(&client, &proxy, &device, datagram, &[datagram, b"!"].concat());
    }
    let summary = proxy.finish().unwrap();
    assert_eq!((summary.to_device, summary.from_device), (4, 4));
    let recorded = recorded_datagrams(&shared.text());
    for datagram in datagrams {
        assert!(recorded.contains(&(Side::Agent, datagram.to_vec())), "{datagram:?}");
        assert!(recorded.contains(&(Side::Device, [datagram, b"!"].concat())), "{datagram:?}");
    }
}

#[test]
fn each_client_has_its_own_socket_to_the_device() {
    let device = socket();
    let (_, proxy) = start(&device, ProxyLimits::default());
    let clients: Vec<_> = (0..20).map(|_| socket()).collect();
    let mut seen = HashSet::new();
    for round_number in 0..2 {
        for (number, client) in clients.iter().enumerate() {
            let from = round_trip(client, &proxy, &device, &[number as u8], &[number as u8, round_number]);
            assert_eq!(seen.insert(from), round_number == 0, "a client keeps its socket");
        }
    }
    assert_eq!(seen.len(), 20);
}

#[test]
fn the_table_of_clients_is_bounded_and_who_was_forgotten_may_come_back() {
    let device = socket();
    let (_, proxy) = start(&device, ProxyLimits { clients_max: 2, ..ProxyLimits::default() });
    let clients: Vec<_> = (0..3).map(|_| socket()).collect();
    let ports: Vec<_> =
        clients.iter().map(|client| round_trip(client, &proxy, &device, b"a", b"b")).collect();
    assert_eq!(round_trip(&clients[2], &proxy, &device, b"a", b"b"), ports[2], "the newest is kept");
    assert_eq!(round_trip(&clients[1], &proxy, &device, b"a", b"b"), ports[1], "the one before it is kept");
    assert_ne!(round_trip(&clients[0], &proxy, &device, b"a", b"b"), ports[0], "the oldest was forgotten");
}

#[test]
fn a_silent_client_is_forgotten() {
    let device = socket();
    let idle = Duration::from_millis(20);
    let (_, proxy) = start(&device, ProxyLimits { idle, ..ProxyLimits::default() });
    let silent = socket();
    let other = socket();
    // Nothing is sent back, because on a busy machine the client could be forgotten before the answer comes.
    let source = |client: &UdpSocket| {
        client.send_to(b"a", proxy.location().address().unwrap()).unwrap();
        device.recv_from(&mut [0; 1]).unwrap().1
    };
    let first = source(&silent);
    // The other client keeps the relay busy for well over the limit, so no sleep is needed.
    let until = proxy.now() + idle * 20;
    while proxy.now() < until {
        source(&other);
    }
    // If the machine stood still meanwhile, the proxy gets a turn to notice the time.
    source(&other);
    source(&other);
    assert_ne!(source(&silent), first);
}

#[test]
fn a_device_that_is_down_is_not_the_end() {
    in_own_process(|| {
        let device = socket();
        let address = device.local_addr().unwrap();
        let (_, proxy) = start(&device, ProxyLimits::default());
        drop(device);
        let client = socket();
        for _ in 0..50 {
            client.send_to(b"is anybody there", proxy.location().address().unwrap()).unwrap();
        }
        let device = UdpSocket::bind(address).unwrap();
        device.set_read_timeout(Some(HANG_LIMIT)).unwrap();
        client.send_to(b"again", proxy.location().address().unwrap()).unwrap();
        let mut buffer = [0; 100];
        let from = loop {
            let (length, from) = device.recv_from(&mut buffer).unwrap();
            if &buffer[..length] == b"again" {
                break from;
            }
        };
        device.send_to(b"yes", from).unwrap();
        assert_eq!(client.recv(&mut buffer).unwrap(), 3);
    });
}

#[test]
fn a_storm_of_any_bytes_from_both_sides_leaves_it_serving() {
    let device = socket();
    let (shared, proxy) = start(&device, ProxyLimits { clients_max: 8, ..ProxyLimits::default() });
    // Deterministic noise: a linear congruential generator, some of it looking like RMCP.
    let mut state = 7_u64;
    let mut random = move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) as u8
    };
    let clients: Vec<_> = (0..12).map(|_| socket()).collect();
    let mut buffer = vec![0; 65_536];
    for turn in 0..2000_usize {
        let length = usize::from(random()) * (1 + turn % 3);
        let mut noise: Vec<u8> = (0..length).map(|_| random()).collect();
        for (byte, value) in noise.iter_mut().zip([6, 0, 0xff, 7, [0, 2, 6, 6][turn % 4]]).take(turn % 6) {
            *byte = value;
        }
        let client = &clients[turn % clients.len()];
        client.send_to(&noise, proxy.location().address().unwrap()).unwrap();
        let (length, from) = device.recv_from(&mut buffer).unwrap();
        assert_eq!(&buffer[..length], &noise[..]);
        noise.reverse();
        device.send_to(&noise, from).unwrap();
        let length = client.recv(&mut buffer).unwrap();
        assert_eq!(&buffer[..length], &noise[..]);
    }
    round_trip(&clients[0], &proxy, &device, b"still", b"here");
    let summary = proxy.finish().unwrap();
    assert_eq!((summary.to_device, summary.from_device), (2001, 2001));
    let transcript = Transcript::parse("storm", &shared.text()).unwrap();
    let message_count =
        transcript.events.iter().filter(|event| matches!(event.kind, EventKind::Say { .. })).count();
    assert_eq!(message_count, 4002, "nothing said is lost, and nothing is said twice");
}

#[test]
fn what_was_relayed_is_in_the_file_even_if_the_proxy_is_never_finished() {
    let device = socket();
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("t.jsonl");
    let writer =
        fencelab_recorder::RedactingWriter::create(&path, header(&ipmi(&[])), Default::default()).unwrap();
    let proxy = RecordingProxy::start(anywhere(), device.local_addr().unwrap(), ipmi(&[]), writer).unwrap();
    let client = socket();
    round_trip(&client, &proxy, &device, b"one", b"two");
    proxy.mark(ActionMark::new(ActionMark::NOTE));
    drop(proxy);
    let transcript = Transcript::load(&path).unwrap();
    assert_eq!(transcript.events.len(), 3, "{transcript}");
}

#[test]
fn a_command_runs_against_the_proxy_and_is_marked() {
    let device = socket();
    let (shared, proxy) = start(&device, ProxyLimits::default());
    let words = |line: &str| -> Vec<String> { line.split('|').map(String::from).collect() };
    let ok = words("sh|-c|test \"$0\" = 127.0.0.1 && test \"$1\" -gt 0 && exit 3|{host}|{port}");
    assert_eq!(fencelab_recorder::run::run(&ok, &proxy).unwrap().code(), Some(3));
    let killed = fencelab_recorder::run::run(&words("sh|-c|kill -9 $$"), &proxy).unwrap();
    assert_eq!(fencelab_recorder::run::exit_code(killed), Some(137));
    let error = fencelab_recorder::run::run(&words("/no/such/program"), &proxy).unwrap_err();
    assert!(error.to_string().starts_with("cannot run /no/such/program"), "{error}");
    assert!(fencelab_recorder::run::run(&[], &proxy).is_err());
    proxy.finish().unwrap();
    let transcript = Transcript::parse("run", &shared.text()).unwrap();
    let marks: Vec<_> = transcript
        .events
        .into_iter()
        .map(|event| match event.kind {
            EventKind::Mark(mark) => (mark.phase, mark.exit),
            other => panic!("{other:?}"),
        })
        .collect();
    let expected = [
        ("begin", None),
        ("end", Some(3)),
        ("begin", None),
        ("end", Some(137)),
        ("begin", None),
        ("end", None),
    ];
    assert_eq!(marks, expected.map(|(phase, exit)| (phase.to_owned(), exit)));
}
