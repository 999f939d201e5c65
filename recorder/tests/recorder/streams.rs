//! The proxy relays any streams byte for byte, for many clients, and records their turns.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Barrier;
use std::thread::{self, JoinHandle};

use fencelab_peers::{HANG_LIMIT, in_own_process};
use fencelab_recorder::link::console::{self, ConsoleCredential};
use fencelab_recorder::link::web::{self, WebProtocol};
use fencelab_recorder::proxy::{DeviceAddress, ProxyLimits, RecordingSummary};
use fencelab_recorder::{DeviceLink, RecordingProxy};
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript, TranscriptEvent};
use fencelab_wire::tls;
use rustix::net::sockopt::set_socket_oobinline;
use rustix::net::{SendFlags, send};

use crate::common::{SharedFile, assert_clean, memory_writer};

const PASSWORD: &str = "s3cr3t-Zebra";

fn anywhere() -> SocketAddr {
    "127.0.0.1:0".parse().unwrap()
}

/// Starts a device that serves this number of clients with `treat`.
fn device(clients: usize, treat: fn(TcpStream)) -> (SocketAddr, JoinHandle<()>) {
    let listener = TcpListener::bind(anywhere()).unwrap();
    let address = listener.local_addr().unwrap();
    let serving = thread::spawn(move || {
        thread::scope(|scope| {
            for client in listener.incoming().take(clients) {
                let client = patient(client.unwrap());
                scope.spawn(move || treat(client));
            }
        });
    });
    (address, serving)
}

fn patient(stream: TcpStream) -> TcpStream {
    stream.set_read_timeout(Some(HANG_LIMIT)).unwrap();
    stream
}

fn connect(proxy: &RecordingProxy) -> TcpStream {
    patient(TcpStream::connect(proxy.location().address().unwrap()).unwrap())
}

fn start(link: &DeviceLink, device: SocketAddr) -> (SharedFile, RecordingProxy) {
    let (shared, writer) = memory_writer(link);
    (shared, RecordingProxy::start(anywhere(), device, link.clone(), writer).unwrap())
}

/// Waits until no client is connected, and finishes the recording.
fn finish(shared: &SharedFile, proxy: RecordingProxy, link: &DeviceLink) -> (Transcript, RecordingSummary) {
    let summary = proxy.finish().unwrap();
    let text = shared.text();
    let transcript = Transcript::parse("streams", &text).unwrap();
    assert_eq!(transcript.canonical(), text, "what is written is canonical");
    assert_clean("streams", &transcript, link);
    assert_eq!(transcript.find_leaks(&SecretScan::new().with("password", PASSWORD)), []);
    (transcript, summary)
}

#[track_caller]
fn expect(stream: &mut TcpStream, bytes: &[u8]) {
    let mut buffer = vec![0; bytes.len()];
    stream.read_exact(&mut buffer).unwrap();
    assert_eq!(buffer, bytes, "{}", buffer.escape_ascii());
}

fn rest(stream: &mut TcpStream) -> Vec<u8> {
    let mut rest = Vec::new();
    stream.read_to_end(&mut rest).unwrap();
    rest
}

fn turns(events: &[TranscriptEvent], session: u32) -> Vec<(Side, String)> {
    let of_session = events.iter().filter(|event| event.session == session);
    let say = |event: &TranscriptEvent| match &event.kind {
        EventKind::Say { from, body: MessageBody::Text(text) } => Some((*from, text.clone())),
        EventKind::Say { from, body: MessageBody::Hex(bytes) } => Some((*from, format!("hex {bytes}"))),
        _ => None,
    };
    of_session.filter_map(say).collect()
}

fn closes(events: &[TranscriptEvent]) -> Vec<Side> {
    let close = |event: &TranscriptEvent| match event.kind {
        EventKind::Close(side) => Some(side),
        _ => None,
    };
    events.iter().filter_map(close).collect()
}

#[test]
fn every_byte_is_passed_on_and_telnets_own_are_no_text() {
    // WILL ECHO, an escaped byte 255, CR NUL, and then every byte value.
    const HELLO: &[u8] = b"\xff\xfb\x01login: ";
    const ALL: &[u8] = b"\xff\xfd\x01lab\r\0\xff\xff";
    let (address, serving) = device(1, |mut client| {
        client.write_all(HELLO).unwrap();
        expect(&mut client, ALL);
        let every: Vec<u8> = (0..=255).flat_map(|byte| vec![byte; if byte == 255 { 2 } else { 1 }]).collect();
        client.write_all(&every).unwrap();
        client.shutdown(Shutdown::Write).unwrap();
        assert_eq!(rest(&mut client), b"bye", "who has ended still hears");
    });
    let link = console::telnet(&[]);
    let (shared, proxy) = start(&link, address);
    let mut client = connect(&proxy);
    expect(&mut client, HELLO);
    client.write_all(ALL).unwrap();
    let every = rest(&mut client);
    assert_eq!(every.len(), 257);
    assert!(every.iter().zip(0..=255).all(|(byte, expected)| *byte == expected));
    client.write_all(b"bye").unwrap();
    drop(client);
    serving.join().unwrap();
    shared.wait_for_ends(1);
    let (transcript, summary) = finish(&shared, proxy, &link);
    let all: String = (0..=255).map(|byte| format!("{byte:02x}")).collect();
    let expected = [
        (Side::Device, "login: ".to_owned()),
        (Side::Agent, "hex 6c61620dff".to_owned()),
        (Side::Device, format!("hex {}", all)),
        (Side::Agent, "bye".to_owned()),
    ];
    assert_eq!(turns(&transcript.events, 1), expected);
    let EventKind::Open(details) = &transcript.events[0].kind else { panic!("{transcript}") };
    assert_eq!(serde_json::to_string(details).unwrap(), r#"{"device":["ECHO"]}"#);
    assert_eq!(closes(&transcript.events), [Side::Device]);
    assert_eq!((summary.to_device, summary.from_device, summary.events), (2, 2, 6));
}

/// Asks for user and password, and echoes what is typed, the password in asterisks.
fn console(mut client: TcpStream) {
    let line = |client: &mut TcpStream, echo: fn(u8) -> u8| {
        let mut line = Vec::new();
        let mut byte = [0];
        loop {
            client.read_exact(&mut byte).unwrap();
            if byte == *b"\r" {
                client.write_all(b"\r\n").unwrap();
                return line;
            }
            line.push(byte[0]);
            client.write_all(&[echo(byte[0])]).unwrap();
        }
    };
    loop {
        client.write_all(b"login: ").unwrap();
        let user = line(&mut client, |byte| byte);
        client.write_all(b"Password: ").unwrap();
        let password = line(&mut client, |_| b'*');
        if user == b"lab" && password == PASSWORD.as_bytes() {
            client.write_all(format!("Welcome, your password is {PASSWORD}\r\n").as_bytes()).unwrap();
            return;
        }
        client.write_all(b"Wrong\r\n").unwrap();
    }
}

/// Types like a person, who waits for the echo of each key.
fn type_in(client: &mut TcpStream, text: &str, echo: fn(u8) -> u8) {
    for key in text.bytes() {
        client.write_all(&[key]).unwrap();
        expect(client, &[echo(key)]);
    }
    client.write_all(b"\r").unwrap();
    expect(client, b"\r\n");
}

#[test]
fn a_person_types_and_no_password_is_written_whether_it_is_known_or_not() {
    let login = ConsoleCredential {
        user: Some("lab".into()),
        password: Some(PASSWORD.into()),
        ..ConsoleCredential::default()
    };
    for link in [console::raw(&[]), console::raw(&[login])] {
        let (address, serving) = device(1, console);
        let (shared, proxy) = start(&link, address);
        let mut client = connect(&proxy);
        for (password, answer) in [("Tr0ub4dor&3", "Wrong\r\n"), (PASSWORD, "Welcome")] {
            expect(&mut client, b"login: ");
            type_in(&mut client, "lab", |key| key);
            expect(&mut client, b"Password: ");
            type_in(&mut client, password, |_| b'*');
            expect(&mut client, answer.as_bytes());
        }
        rest(&mut client);
        drop(client);
        serving.join().unwrap();
        shared.wait_for_ends(1);
        let (transcript, _) = finish(&shared, proxy, &link);
        assert_eq!(transcript.find_leaks(&SecretScan::new().with("password", "Tr0ub4dor&3")), []);
        let recorded_turns = turns(&transcript.events, 1);
        let masked: Vec<_> = recorded_turns.iter().filter(|(_, text)| text.contains('*')).collect();
        let placeholder = (Side::Agent, "********\r".to_owned());
        let welcome = (Side::Device, "\r\nWelcome, your password is ********\r\n".to_owned());
        assert_eq!(masked, [&placeholder, &placeholder, &welcome], "{recorded_turns:?}");
    }
}

#[test]
fn two_hundred_clients_at_once_each_have_their_own_session() {
    in_own_process(|| {
        const CLIENTS: usize = 200;
        let (address, serving) = device(CLIENTS, |mut client| {
            client.write_all(b"name? ").unwrap();
            let mut name = [0; 4];
            client.read_exact(&mut name).unwrap();
            client.write_all(&[b"hello ", name.as_slice()].concat()).unwrap();
        });
        let link = console::telnet(&[]);
        let (shared, proxy) = start(&link, address);
        let all_are_there = Barrier::new(CLIENTS);
        thread::scope(|scope| {
            for number in 0..CLIENTS {
                let proxy = &proxy;
                let all_are_there = &all_are_there;
                scope.spawn(move || {
                    let mut client = connect(proxy);
                    expect(&mut client, b"name? ");
                    all_are_there.wait();
                    client.write_all(format!("n{number:03}").as_bytes()).unwrap();
                    assert_eq!(rest(&mut client), format!("hello n{number:03}").as_bytes());
                });
            }
        });
        serving.join().unwrap();
        shared.wait_for_ends(CLIENTS);
        let (transcript, summary) = finish(&shared, proxy, &link);
        assert_eq!((summary.to_device, summary.from_device, summary.events), (200, 400, 1000));
        let mut names: Vec<String> = (1..=200)
            .map(|session| match turns(&transcript.events, session).as_slice() {
                [(Side::Device, prompt), (Side::Agent, name), (Side::Device, hello)] => {
                    assert_eq!((prompt.as_str(), hello), ("name? ", &format!("hello {name}")));
                    name.clone()
                }
                other => panic!("{session}: {other:?}"),
            })
            .collect();
        names.sort();
        names.dedup();
        assert_eq!(names.len(), 200);
    });
}

#[test]
fn who_hangs_up_in_the_middle_is_gone_for_the_other_too() {
    // Both the device and the client notice it.
    let (address, serving) = device(1, |mut client| {
        client.write_all(b"Password: ").unwrap();
        assert_eq!(rest(&mut client), b"s3cr");
    });
    let link = console::telnet(&[]);
    let (shared, proxy) = start(&link, address);
    let mut client = connect(&proxy);
    expect(&mut client, b"Password: ");
    client.write_all(b"s3cr").unwrap();
    drop(client);
    serving.join().unwrap();
    shared.wait_for_ends(1);
    let (transcript, _) = finish(&shared, proxy, &link);
    let expected = [(Side::Device, "Password: ".to_owned()), (Side::Agent, "********".to_owned())];
    assert_eq!(turns(&transcript.events, 1), expected);
    assert_eq!(closes(&transcript.events), [Side::Agent]);

    let (address, serving) = device(1, |mut client| client.write_all(b"User").unwrap());
    let (shared, proxy) = start(&link, address);
    assert_eq!(rest(&mut connect(&proxy)), b"User");
    serving.join().unwrap();
    shared.wait_for_ends(1);
    let (transcript, _) = finish(&shared, proxy, &link);
    assert_eq!(closes(&transcript.events), [Side::Device]);
}

#[test]
fn a_device_that_is_down_ends_the_connection_and_may_come_back() {
    in_own_process(|| {
        let listener = TcpListener::bind(anywhere()).unwrap();
        let address = listener.local_addr().unwrap();
        drop(listener);
        let link = console::telnet(&[]);
        let (shared, proxy) = start(&link, address);
        assert_eq!(connect(&proxy).read(&mut [0]).unwrap_or(0), 0);
        let listener = TcpListener::bind(address).unwrap();
        let client = connect(&proxy);
        listener.accept().unwrap().0.write_all(b"here I am").unwrap();
        drop(client);
        shared.wait_for_ends(2);
        let (transcript, _) = finish(&shared, proxy, &link);
        let EventKind::Open(details) = &transcript.events[0].kind else { panic!("{transcript}") };
        let error = details["error"].as_str().unwrap();
        assert!(error.starts_with("the device cannot be reached: "), "{error}");
        assert_eq!(
            transcript.events.iter().filter(|event| matches!(event.kind, EventKind::Open(_))).count(),
            2
        );
    });
}

#[test]
fn traffic_before_the_end_of_a_command_precedes_its_mark() {
    let (address, serving) = device(1, |mut client| {
        client.write_all(b"welcome\n").unwrap();
        assert_eq!(rest(&mut client), b"");
    });
    let link = console::raw(&[]);
    let (shared, writer) = memory_writer(&link);
    let limits = ProxyLimits { settle: HANG_LIMIT, ..ProxyLimits::default() };
    let proxy = RecordingProxy::start_limited(anywhere(), address, link.clone(), writer, limits).unwrap();
    let words = ["bash", "-c", "exec 3<>/dev/tcp/{host}/{port}; read -r -u 3 line; test \"$line\" = welcome"];
    let words = words.map(String::from);
    assert_eq!(fencelab_recorder::run::run(&words, &proxy).unwrap().code(), Some(0));
    serving.join().unwrap();
    let (transcript, _) = finish(&shared, proxy, &link);
    let kinds: Vec<&str> = transcript
        .events
        .iter()
        .map(|event| match &event.kind {
            EventKind::Mark(mark) => mark.phase.as_str(),
            EventKind::Open(_) => "open",
            EventKind::Close(_) => "close",
            _ => "say",
        })
        .collect();
    assert_eq!(kinds, ["begin", "open", "say", "close", "end"]);
}

#[test]
fn a_byte_that_is_marked_as_urgent_is_passed_on_in_its_place() {
    // Telnet's Synch: IAC, and DM marked as urgent.
    fn send_with_synch(stream: &TcpStream, after: &[u8]) {
        send(stream, b"\xff", SendFlags::empty()).unwrap();
        send(stream, b"\xf2", SendFlags::OOB).unwrap();
        send(stream, after, SendFlags::empty()).unwrap();
    }
    let (address, serving) = device(1, |mut client| {
        set_socket_oobinline(&client, true).unwrap();
        client.write_all(b"ready").unwrap();
        expect(&mut client, b"\xff\xf2status\r\0");
        send_with_synch(&client, b"on");
    });
    let link = console::telnet(&[]);
    let (shared, proxy) = start(&link, address);
    let mut client = connect(&proxy);
    set_socket_oobinline(&client, true).unwrap();
    expect(&mut client, b"ready");
    send_with_synch(&client, b"status\r\0");
    assert_eq!(rest(&mut client), b"\xff\xf2on");
    drop(client);
    serving.join().unwrap();
    shared.wait_for_ends(1);
    let (transcript, _) = finish(&shared, proxy, &link);
    let expected = [(Side::Device, "ready"), (Side::Agent, "status\r"), (Side::Device, "on")];
    assert_eq!(turns(&transcript.events, 1), expected.map(|(side, text)| (side, text.to_owned())));
}

/// Returns a proxy for a device on loopback that is known by a name.
fn start_named(web: &'static WebProtocol, socket: SocketAddr) -> (DeviceLink, SharedFile, RecordingProxy) {
    let link = web::link(web, &[]);
    let (shared, writer) = memory_writer(&link);
    let device = DeviceAddress {
        socket,
        name: Some("bmc.example".to_owned()),
        others: Vec::new(),
        is_redirected: false,
    };
    (link.clone(), shared, RecordingProxy::start(anywhere(), device, link, writer).unwrap())
}

#[test]
fn a_web_server_gets_its_own_name_and_its_links_lead_to_the_recorder() {
    let (address, serving) = device(1, |mut client| {
        let port = client.local_addr().unwrap().port();
        expect(&mut client, format!("HEAD / HTTP/1.1\r\nHost: bmc.example:{port}\r\n\r\n").as_bytes());
        client.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\n").unwrap();
        expect(&mut client, b"GET / HTTP/1.0\r\n\r\n");
        client.write_all(b"HTTP/1.0 200 OK\r\n\r\nhttps://BMC.example/a http://alias.example/b").unwrap();
    });
    let (link, shared, proxy) = start_named(&web::HTTP, address);
    let mut client = connect(&proxy);
    let own = client.peer_addr().unwrap();
    write!(client, "HEAD / HTTP/1.1\r\nHost: {own}\r\n\r\nGET / HTTP/1.0\r\n\r\n").unwrap();
    client.shutdown(Shutdown::Write).unwrap();
    let answers = String::from_utf8(rest(&mut client)).unwrap();
    assert!(answers.ends_with(&format!("\r\n\r\nhttp://{own}/a http://alias.example/b")), "{answers}");
    serving.join().unwrap();
    let (transcript, summary) = finish(&shared, proxy, &link);
    assert!(transcript.canonical().contains(&format!("http://{own}/a")));
    assert!(matches!(&summary.warnings[..], [one] if one.contains("\"alias.example\"")), "{summary:?}");
}

#[test]
fn a_web_server_gets_its_own_name_in_tls() {
    let (address, serving) = device(1, |mut client| {
        let mut header = [0; 5];
        client.read_exact(&mut header).unwrap();
        let mut hello = vec![0; usize::from(u16::from_be_bytes([header[3], header[4]]))];
        client.read_exact(&mut hello).unwrap();
        assert!(hello.windows(11).any(|name| name == b"bmc.example"));
    });
    let (_, _, proxy) = start_named(&web::HTTPS, address);
    let mut client = connect(&proxy);
    let mut session = tls::connect(tls::unverified_client().unwrap(), anywhere().ip().into()).unwrap();

    // The recorder waits for this, because it offers the device only what the client accepts.
    client.write_all(&session.output()).unwrap();

    serving.join().unwrap();
}

#[test]
fn a_proxied_request_is_recorded_as_a_direct_one_and_the_next_host_is_checked_again() {
    const ANSWER: &[u8] = b"HTTP/1.1 204 No Content\r\n\r\n";
    let (address, serving) = device(1, |mut client| {
        let port = client.local_addr().unwrap().port();
        expect(&mut client, format!("GET /a HTTP/1.1\r\nHost: bmc.example:{port}\r\n\r\n").as_bytes());
        client.write_all(ANSWER).unwrap();
        assert_eq!(rest(&mut client), b"");
    });
    let (link, shared, proxy) = start_named(&web::HTTP, address);
    let mut client = connect(&proxy);
    let host = format!("bmc.example:{}", address.port());

    write!(client, "GET http://{host}/a HTTP/1.1\r\nHost: {host}\r\nProxy-Connection: keep-alive\r\n\r\n")
        .unwrap();
    expect(&mut client, ANSWER);
    client.write_all(b"GET http://other.invalid/off HTTP/1.1\r\n\r\n").unwrap();

    expect(&mut client, b"HTTP/1.1 403");
    serving.join().unwrap();
    let (transcript, summary) = finish(&shared, proxy, &link);
    assert_eq!(turns(&transcript.events, 1)[0].1, format!("GET /a HTTP/1.1\r\nHost: {host}\r\n\r\n"));
    assert!(summary.warnings[0].contains("http://other.invalid was refused"), "{summary:?}");
}

#[test]
fn a_tunnel_leads_only_to_the_host_and_the_port_of_the_device() {
    let (address, serving) = device(3, |mut client| assert_eq!(rest(&mut client), b""));
    let (_, _, proxy) = start_named(&web::HTTP, address);
    let port = address.port();

    for (host, port, status) in
        [("BMC.example", port, 200), ("bmc.example", 1, 403), ("other.invalid", port, 403)]
    {
        let mut client = connect(&proxy);
        write!(client, "CONNECT {host}:{port} HTTP/1.1\r\n\r\n").unwrap();
        expect(&mut client, format!("HTTP/1.1 {status}").as_bytes());
    }
    serving.join().unwrap();
}

#[test]
fn a_proxied_request_for_the_recorder_itself_is_recorded_as_a_direct_one() {
    let (address, serving) = device(1, |mut client| {
        expect(&mut client, b"GET /a HTTP/1.0\r\n\r\n");
        client.write_all(b"HTTP/1.0 200 OK\r\n\r\n").unwrap();
    });
    let (link, shared, proxy) = start_named(&web::HTTP, address);
    let mut client = connect(&proxy);
    let own = client.peer_addr().unwrap();

    write!(client, "GET http://{own}/a HTTP/1.0\r\n\r\n").unwrap();
    rest(&mut client);

    serving.join().unwrap();
    let (transcript, _) = finish(&shared, proxy, &link);
    assert_eq!(turns(&transcript.events, 1)[0].1, "GET /a HTTP/1.0\r\n\r\n");
}
