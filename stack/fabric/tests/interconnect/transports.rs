//! Tests over loopback that each transport without a device delivers the right messages to the right nodes.

use std::net::{IpAddr, Ipv4Addr, UdpSocket};
use std::sync::mpsc::channel;
use std::sync::{Arc, Barrier};
use std::thread;
use std::time::{Duration, Instant};

use fencelab_fabric::transport::{
    Destination, EndpointOptions, Error, RdmaPriority, Transport, TransportKind, WaitMode,
};

const HERE: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
const HANG_LIMIT: Duration = Duration::from_secs(120);
const KINDS: [TransportKind; 3] = [TransportKind::Udp, TransportKind::Multicast, TransportKind::Tcp];

/// The longest message, unless a test says otherwise.
const LONG: usize = 65_536;

fn place(nodes: usize, waiting: WaitMode) -> EndpointOptions {
    EndpointOptions {
        ip: HERE,
        interface: None,
        nodes,
        message: LONG,
        waiting,
        device: None,
        port: None,
        priority: RdmaPriority::default(),
    }
}

/// The function that a node runs, given its number and its transport.
type NodeScript = fn(usize, &mut dyn Transport);

/// Runs this number of linked nodes, each in its own thread.
fn nodes(kind: TransportKind, waiting: WaitMode, count: usize, act: NodeScript) {
    nodes_for(LONG, kind, waiting, count, act);
}

fn nodes_for(message: usize, kind: TransportKind, waiting: WaitMode, count: usize, act: NodeScript) {
    let (opened, addresses) = channel::<(usize, String)>();
    // A node does not receive multicast from before it joined the group.
    let all_linked = Arc::new(Barrier::new(count));
    let mut senders = Vec::new();
    let mut threads = Vec::new();
    for own in 0..count {
        let (sender, receiver) = channel::<Vec<String>>();
        senders.push(sender);
        let opened = opened.clone();
        let all_linked = Arc::clone(&all_linked);
        threads.push(thread::spawn(move || {
            let unlinked = kind.open(&EndpointOptions { message, ..place(count, waiting) }).unwrap();
            opened.send((own, unlinked.address().to_owned())).unwrap();
            let mut transport = unlinked.link(own, &receiver.recv().unwrap()).unwrap();
            all_linked.wait();
            act(own, transport.as_mut());
        }));
    }
    let mut all: Vec<(usize, String)> = addresses.iter().take(count).collect();
    all.sort();
    let all: Vec<String> = all.into_iter().map(|(_, address)| address).collect();
    senders.into_iter().for_each(|sender| sender.send(all.clone()).unwrap());
    threads.into_iter().for_each(|thread| thread.join().unwrap());
}

/// Receives the next message, and returns its sender and its bytes.
fn next(transport: &mut dyn Transport) -> (usize, Vec<u8>) {
    let mut buffer = vec![0; 70_000];
    let until = Instant::now() + HANG_LIMIT;
    while Instant::now() < until {
        if let Some(received) = transport.receive(&mut buffer, Duration::from_millis(100)).unwrap() {
            return (received.from, buffer[..received.bytes].to_vec());
        }
    }
    panic!("no message in {HANG_LIMIT:?}");
}

/// Each node sends one message to each other node and one to all, so it receives two from each other node.
fn everyone_speaks(own: usize, transport: &mut dyn Transport) {
    for to in (0..4).filter(|to| *to != own) {
        transport.send(Destination::Node(to), format!("{own} to {to}").as_bytes()).unwrap();
    }
    transport.send(Destination::Others, format!("{own} to all").as_bytes()).unwrap();
    let mut received: Vec<(usize, Vec<u8>)> = (0..6).map(|_| next(transport)).collect();
    received.sort();
    let others = (0..4).filter(|from| *from != own);
    let expected: Vec<(usize, Vec<u8>)> = others
        .flat_map(|from| {
            let mut both = [format!("{from} to {own}"), format!("{from} to all")].map(String::into_bytes);
            both.sort();
            both.map(|text| (from, text))
        })
        .collect();
    assert_eq!(received, expected);
    // Nothing else arrives, and none of its own messages.
    assert_eq!(transport.receive(&mut [0; 64], Duration::from_millis(20)).unwrap(), None);
}

#[test]
fn every_node_receives_its_unicasts_and_all_broadcasts() {
    for kind in KINDS {
        for waiting in [WaitMode::Events, WaitMode::Polled] {
            nodes(kind, waiting, 4, everyone_speaks);
        }
    }
}

/// Sends messages of many lengths up to the limit, there and back.
fn lengths(own: usize, transport: &mut dyn Transport) {
    let limit = transport.limits().message;
    for bytes in
        [0, 1, 7, 8, 1472, 1473, 8192, 65_507, 65_508, 65_536].into_iter().filter(|bytes| *bytes <= limit)
    {
        let message: Vec<u8> = (0..bytes).map(|index| u8::try_from(index % 251).unwrap()).collect();
        if own == 0 {
            transport.send(Destination::Node(1), &message).unwrap();
            assert_eq!(next(transport), (1, message));
        } else {
            let (from, came) = next(transport);
            assert!(came == message, "{bytes} bytes");
            transport.send(Destination::Node(from), &came).unwrap();
        }
    }
    let long = vec![0; limit + 1];
    assert!(matches!(transport.send(Destination::Others, &long), Err(Error::Unfit(_))));
}

#[test]
fn a_message_keeps_its_bounds_at_every_length() {
    for kind in KINDS {
        for waiting in [WaitMode::Events, WaitMode::Polled] {
            nodes(kind, waiting, 2, lengths);
        }
    }
}

/// Signals that node 0 has sent everything.
static ALL_SENT: Barrier = Barrier::new(2);

/// A node that reads nothing must not block the sender. What it does not accept is counted, and the others
/// still receive it.
fn one_reads_nothing(own: usize, transport: &mut dyn Transport) {
    match own {
        0 => {
            for _ in 0..1000 {
                transport.send(Destination::Node(2), &[1; 65_000]).unwrap();
            }
            assert!(transport.counters().refused > 0);
            transport.send(Destination::Others, b"go").unwrap();
            ALL_SENT.wait();
        }
        1 => assert_eq!(next(transport), (0, b"go".to_vec())),
        _ => {
            ALL_SENT.wait();
        }
    }
}

#[test]
fn who_does_not_read_stops_nobody() {
    nodes(TransportKind::Tcp, WaitMode::Events, 3, one_reads_nothing);
}

#[test]
fn patience_ends() {
    for kind in KINDS {
        for waiting in [WaitMode::Events, WaitMode::Polled] {
            nodes(kind, waiting, 2, |own, transport| {
                if own == 0 {
                    let start = Instant::now();
                    assert_eq!(transport.receive(&mut [0; 64], Duration::from_millis(30)).unwrap(), None);
                    assert!(start.elapsed() >= Duration::from_millis(8), "{:?}", start.elapsed());
                }
            });
        }
    }
}

#[test]
fn strangers_are_ignored() {
    let opened: Vec<_> =
        (0..2).map(|_| TransportKind::Udp.open(&place(2, WaitMode::Events)).unwrap()).collect();
    let addresses: Vec<String> = opened.iter().map(|unlinked| unlinked.address().to_owned()).collect();
    let mut linked: Vec<_> = opened
        .into_iter()
        .enumerate()
        .map(|(own, unlinked)| unlinked.link(own, &addresses).unwrap())
        .collect();
    let stranger = UdpSocket::bind((HERE, 0)).unwrap();
    stranger.send_to(b"hello", &addresses[1]).unwrap();
    assert_eq!(linked[1].receive(&mut [0; 64], Duration::from_millis(20)).unwrap(), None);
    linked[0].send(Destination::Node(1), b"hello").unwrap();
    assert_eq!(next(linked[1].as_mut()), (0, b"hello".to_vec()));
}

#[test]
fn what_has_no_device_says_so() {
    for kind in [TransportKind::Rc, TransportKind::Ud] {
        // A machine may have an RDMA device, but none of this name.
        let options = EndpointOptions { device: Some("missing0".to_owned()), ..place(2, WaitMode::Events) };
        let error = kind.open(&options).err().expect("there is no such device");
        assert!(matches!(error, Error::NoDevice(_)), "{error}");
        assert!(error.to_string().starts_with("no RDMA device: "), "{error}");
    }
}

/// Returns the message of a node that has this number.
fn numbered(from: usize, number: usize) -> Vec<u8> {
    vec![u8::try_from(from * 100 + number).unwrap(); (number * 397) % 1001]
}

/// Two nodes send before the third reads, and it answers only now and then. So some messages are received in
/// batches, and some alone.
fn short_ones_come_in_bursts(own: usize, transport: &mut dyn Transport) {
    const BURST: usize = 40;
    for _ in 0..3 {
        if own > 0 {
            for number in 0..BURST {
                transport.send(Destination::Node(0), &numbered(own, number)).unwrap();
            }
            assert_eq!(next(transport), (0, b"more".to_vec()));
        } else {
            let mut received = [0; 3];
            for _ in 0..2 * BURST {
                let (from, message) = next(transport);
                assert_eq!(message, numbered(from, received[from]), "message {} of {from}", received[from]);
                received[from] += 1;
            }
            assert_eq!(received, [0, BURST, BURST]);
            transport.send(Destination::Others, b"more").unwrap();
        }
    }
}

#[test]
fn short_messages_that_come_together_are_distinguished() {
    for waiting in [WaitMode::Events, WaitMode::Polled] {
        for kind in KINDS {
            nodes_for(1001, kind, waiting, 3, short_ones_come_in_bursts);
        }
    }
}

/// Node 0 sends a burst of short messages, and one with long ones among them.
fn bursts(own: usize, transport: &mut dyn Transport) {
    for lengths in [&[5, 0, 1000, 64][..], &[9000, 0, 3, 30_000, 8192]] {
        let messages: Vec<Vec<u8>> = (1..).zip(lengths).map(|(byte, length)| vec![byte; *length]).collect();
        if own == 0 {
            let burst: Vec<&[u8]> = messages.iter().map(Vec::as_slice).collect();
            transport.send_burst(1, &burst, HANG_LIMIT).unwrap();
        } else if own == 1 {
            messages.into_iter().for_each(|message| assert_eq!(next(transport), (0, message)));
        }
    }
}

#[test]
fn the_messages_of_a_burst_arrive_whole_and_in_order() {
    for kind in KINDS {
        // A UDP socket is connected only if there are two nodes.
        for count in [2, 3] {
            nodes(kind, WaitMode::Events, count, bursts);
        }
    }
}

#[test]
fn a_burst_of_datagrams_to_a_node_that_is_gone_is_no_error() {
    let gone = UdpSocket::bind((HERE, 0)).unwrap().local_addr().unwrap();
    let unlinked = TransportKind::Udp.open(&place(2, WaitMode::Events)).unwrap();
    let addresses = [unlinked.address().to_owned(), gone.to_string()];
    unlinked.link(0, &addresses).unwrap().send_burst(1, &[&b"lost"[..]; 9], HANG_LIMIT).unwrap();
}
