//! Consoles on real sockets.

use std::net::SocketAddr;

use fencelab_devices::{Credentials, Device, DeviceSpec};
use fencelab_serve::BoundEndpoint;
use fencelab_transcript::Transcript;
use fencelab_wire::tls;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::support::console::{TELNET, spec};

const SERIAL: usize = 2;

/// A client has sent all its lines at once, and the device has taken a moment to answer.
const PASTED: &str = r#"{"transcript":"1.0","device":{"vendor":"ACME","model":"PDU"},"link":{"protocol":"PROTOCOL","transport":"tcp"}}
{"t":0.0,"s":1,"open":{}}
{"t":0.0,"s":1,"from":"agent","text":"unlock\noff 3\n"}
{"t":0.05,"s":1,"from":"device","text":"3 is off\r\n> "}
{"t":0.05,"s":1,"close":"agent"}
"#;
const PASTED_LINES: &[u8] = b"unlock\noff 3\n";

async fn connect_to_replay(protocol: &str) -> (BoundEndpoint, TcpStream) {
    let transcript = Transcript::parse("pasted.jsonl", &PASTED.replace("PROTOCOL", protocol)).unwrap();
    let mut device =
        Device::new(DeviceSpec::from_transcript(transcript).unwrap(), &Credentials::default(), 1);
    device.keep_recorded_timing(true);
    let served = BoundEndpoint::start(device, 0, SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let client = TcpStream::connect(served.address).await.unwrap();
    (served, client)
}

async fn send_and_half_close(mut client: TcpStream, bytes: &[u8]) -> Vec<u8> {
    client.write_all(bytes).await.unwrap();
    client.shutdown().await.unwrap();
    let mut received = Vec::new();
    client.read_to_end(&mut received).await.unwrap();
    received
}

#[tokio::test]
async fn a_client_that_half_closes_gets_the_recorded_answers() {
    let (_served, client) = connect_to_replay("raw").await;

    assert_eq!(send_and_half_close(client, PASTED_LINES).await, b"3 is off\r\n> ");
}

#[tokio::test]
async fn a_client_that_half_closes_over_tls_gets_the_recorded_answers() {
    let (served, mut client) = connect_to_replay("tls").await;
    let mut session = tls::connect(tls::unverified_client().unwrap(), served.address.ip().into()).unwrap();
    let (mut buffer, mut plain) = ([0; 4096], Vec::new());
    while session.is_handshaking() {
        client.write_all(&session.output()).await.unwrap();
        let length = client.read(&mut buffer).await.unwrap();
        assert!(length > 0 && session.receive(&buffer[..length], &mut plain).unwrap());
    }
    session.send(PASTED_LINES).unwrap();
    session.close();

    let received = send_and_half_close(client, &session.output()).await;

    assert!(!session.receive(&received, &mut plain).unwrap());
    assert_eq!(plain, b"3 is off\r\n> ");
}

#[tokio::test]
async fn a_client_that_pastes_many_commands_does_not_hold_up_the_others() {
    let mut device = Device::new(spec(), &Credentials::default(), 1);
    device.keep_requests(1000);
    let served = BoundEndpoint::start(device, TELNET, SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let pasted = "lab\r\nfencelab\r\n".to_owned() + &"state 1\r\n".repeat(300) + "quit\r\n";
    let mut clients = Vec::new();
    for _ in 0..2 {
        clients.push(TcpStream::connect(served.address).await.unwrap());
    }
    // Both have arrived before the device reads them.
    for (client, typed) in clients.iter().zip([pasted.as_str(), "lab\r\nfencelab\r\nstatus 2\r\nquit\r\n"]) {
        assert_eq!(client.try_write(typed.as_bytes()).unwrap(), typed.len());
    }
    for client in &mut clients {
        client.read_to_end(&mut Vec::new()).await.unwrap();
    }
    let typed: Vec<String> =
        served.with(|device, _| device.requests().iter().map(|entry| entry.request.clone()).collect());
    let last = |words: &str| typed.iter().rposition(|typed| typed.contains(words));
    assert!(last("status 2").is_some() && last("status 2") < last("state 1"), "{typed:?}");
}

#[tokio::test]
async fn no_socket_carries_a_serial_line() {
    let device = Device::new(spec(), &Credentials::default(), 1);
    let error = BoundEndpoint::start(device, SERIAL, SocketAddr::from(([127, 0, 0, 1], 0))).unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::Unsupported);
}
