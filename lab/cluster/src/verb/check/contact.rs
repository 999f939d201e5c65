//! Finds out for `fencelab check --probe` whether something answers at an address. It sends no login.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs, UdpSocket};
use std::time::Duration;

use fencelab_check::{ContactError, Transport};
use fencelab_link::live::checking_client;
use fencelab_wire::tls;
use rustls::pki_types::ServerName;
use rustls::{CertificateError, ClientConfig};

/// How long an address may take to answer.
const CONTACT_TIME: Duration = Duration::from_secs(5);

/// A request without a user, which an SNMPv3 agent answers with its engine (RFC 3414, section 4).
const SNMP_QUESTION: &[u8] =
    b"\x30\x38\x02\x01\x03\x30\x0e\x02\x01\x01\x02\x03\x00\xff\xe3\x04\x01\x04\x02\x01\x03\
    \x04\x10\x30\x0e\x04\x00\x02\x01\x00\x02\x01\x00\x04\x00\x04\x00\x04\x00\
    \x30\x11\x04\x00\x04\x00\xa0\x0b\x02\x01\x01\x02\x01\x00\x02\x01\x00\x30\x00";

pub(super) fn contact(host: &str, port: u16, transport: Transport) -> Result<(), ContactError> {
    let mut result = Err(ContactError::UnknownName);
    for address in (host, port).to_socket_addrs().into_iter().flatten() {
        result = match transport {
            Transport::Tcp => connect(address).map(drop),
            Transport::Tls => connect(address).and_then(|stream| check_tls(stream, host, address)),
            Transport::Ssh => connect(address).and_then(read_ssh_greeting),
            Transport::Snmp => ask(address, SNMP_QUESTION),
        };
        if !matches!(result, Err(ContactError::Refused | ContactError::Silent)) {
            break;
        }
    }
    result
}

fn contact_error(error: &io::Error) -> ContactError {
    if error.kind() == io::ErrorKind::ConnectionRefused {
        ContactError::Refused
    } else {
        ContactError::Silent
    }
}

pub(super) fn connect(address: SocketAddr) -> Result<TcpStream, ContactError> {
    TcpStream::connect_timeout(&address, CONTACT_TIME).map_err(|error| contact_error(&error))
}

/// Sends a datagram, and waits for any answer. It is sent twice, because one may be lost.
fn ask(address: SocketAddr, question: &[u8]) -> Result<(), ContactError> {
    let exchange = || -> io::Result<()> {
        let socket = UdpSocket::bind(if address.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" })?;
        socket.connect(address)?;
        socket.set_read_timeout(Some(CONTACT_TIME / 2))?;
        socket.send(question)?;
        socket.recv(&mut [0; 1500]).map(drop)
    };
    exchange().or_else(|_| exchange()).map_err(|error| contact_error(&error))
}

fn read_ssh_greeting(mut stream: TcpStream) -> Result<(), ContactError> {
    let mut start = [0; 4];
    let read = stream.set_read_timeout(Some(CONTACT_TIME)).and_then(|()| stream.read_exact(&mut start));
    read.map_err(|_| ContactError::Silent)?;
    if start == *b"SSH-" { Ok(()) } else { Err(ContactError::OtherProtocol) }
}

/// Makes a handshake without a check of the certificate, and then one with the check of the built-in agents.
fn check_tls(stream: TcpStream, host: &str, address: SocketAddr) -> Result<(), ContactError> {
    let name = ServerName::try_from(host.to_owned()).unwrap_or_else(|_| address.ip().into());
    shake_hands(stream, tls::unverified_client(), name.clone()).map_err(|error| handshake_error(&error))?;
    shake_hands(connect(address)?, checking_client(), name).map_err(|error| handshake_error(&error))
}

fn shake_hands(
    mut stream: TcpStream,
    config: Result<ClientConfig, rustls::Error>,
    name: ServerName<'static>,
) -> io::Result<()> {
    let mut session = tls::connect(config.map_err(io::Error::other)?, name)?;
    stream.set_read_timeout(Some(CONTACT_TIME))?;

    let mut buffer = [0; 4096];
    while session.is_handshaking() {
        stream.write_all(&session.output())?;
        let length = stream.read(&mut buffer)?;
        if length == 0 {
            return Err(io::Error::other("the device closes the connection"));
        }
        session.receive(&buffer[..length], &mut Vec::new())?;
    }
    Ok(())
}

fn handshake_error(error: &io::Error) -> ContactError {
    match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(rustls::Error::InvalidMessage(_)) => ContactError::OtherProtocol,
        Some(rustls::Error::InvalidCertificate(defect)) => ContactError::Certificate(describe_defect(defect)),
        _ if error.kind() == io::ErrorKind::WouldBlock => ContactError::Silent,
        _ => ContactError::Handshake(error.to_string()),
    }
}

fn describe_defect(defect: &CertificateError) -> String {
    match defect {
        CertificateError::UnknownIssuer => {
            "the certificate is self-signed, or its authority is unknown".to_owned()
        }
        other => other.to_string(),
    }
}
