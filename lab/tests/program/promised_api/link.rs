//! The items of `fencelab-link` that a README shows.

use std::collections::BTreeMap;
use std::net::{SocketAddr, SocketAddrV4};
use std::time::Duration;

use fencelab_link::memory::{LogLine, SharedPeer};
use fencelab_link::{DatagramLink, LinkError, LinkTarget, LogLevel, SshLogin, StreamLink, StreamTransport};
use fencelab_wire::serial::Line;

promise!(trait fencelab_link::World {
    fn now(&It) -> Duration;
    fn sleep(&mut It, Duration);
    fn random(&mut It, &mut [u8]);
    fn datagrams(&mut It, &LinkTarget) -> Result<Box<dyn DatagramLink>, LinkError>;
    fn stream(&mut It, &LinkTarget, &StreamTransport, Duration) -> Result<Box<dyn StreamLink>, LinkError>;
    fn call_back(&mut It, &LinkTarget, &dyn Fn(SocketAddrV4) -> Vec<u8>, Duration, Duration) -> Result<Box<dyn StreamLink>, LinkError>;
    fn read_key(&mut It, &str) -> Result<Vec<u8>, LinkError>;
    fn run_script(&mut It, &str) -> Result<String, LinkError>;
    fn log(&mut It, LogLevel, &str);
    fn cancelled(&It) -> bool;
    fn append_file(&mut It, &str, &str) -> Result<(), LinkError>;
});

promise!(type fencelab_link::StreamTransport {
    const Tcp: It;
    const Telnet: It;
    enum Tls { is_checked: bool };
    fn Ssh(SshLogin) -> It;
    fn Serial(Line) -> It;
    fn PortServer(Line) -> It;
    fn is_serial_line(&It) -> bool;
});

promise!(type fencelab_link::live::LiveWorld {
    fn new(fn(LogLevel, &str)) -> It;
    fn quiet() -> It;
});

promise!(type fencelab_link::memory::MemoryWorld {
    fn new(u64) -> It;
    fn route(&mut It, &str, u16, SharedPeer);
    fn script(&mut It, &str, &str);
    fn advance_to(&mut It, Duration);
    fn set_patience(&mut It, Duration);
    fn log_lines(&It) -> &[LogLine];
    fn files(&It) -> &BTreeMap<String, String>;
});

promise!(trait fencelab_link::memory::Peer {
    fn deliver(&mut It, Duration, SocketAddr, &[u8]);
    fn next(&It) -> Option<Duration>;
    fn take(&mut It, Duration) -> Vec<(SocketAddr, Vec<u8>)>;
    fn connect(&mut It, Duration, SocketAddr, &StreamTransport) -> bool;
    fn refuses(&It, Duration) -> bool;
});
