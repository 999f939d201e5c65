//! The real device behind the proxy.

use std::fmt;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::path::PathBuf;

use fencelab_base::address::split_port;
use fencelab_common::address;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_recorder::proxy::{DeviceAddress, ProxyLimits};
use fencelab_recorder::run::RecordedCommand;
use fencelab_recorder::{DeviceLink, RecordingProxy, RedactingWriter};
use fencelab_wire::serial::Line;

use super::RecordArgs;
use super::surroundings::Surroundings;
use crate::protocol::LinkName;

/// The address or the serial port of the device that is recorded.
#[derive(Clone, Debug)]
pub(super) enum RecordedDevice {
    At(DeviceAddress),
    Port(PathBuf, Line),
}

impl RecordedDevice {
    /// Returns the device that `--device` names, and the link to it.
    pub(super) fn from_args(
        args: &RecordArgs,
        command: Option<&RecordedCommand>,
    ) -> Result<(Self, DeviceLink), VerbError> {
        let credentials = args.credentials.as_deref();
        if args.link == LinkName::Serial {
            let (path, line) = parse_serial_port(&args.device)?;
            return Ok((Self::Port(path, line), LinkName::serial(line, credentials)?));
        }
        let link = args.link.with_logins(credentials)?;
        let usual = link.protocol().ports().first().copied().unwrap_or_default();
        let device = address::resolve(&args.device, usual)?;
        if device.port() == 0 {
            let words =
                format!("{} has no default port; give the device as HOST:PORT", link.protocol().spelling());
            return Err(VerbError::new(ExitKind::Usage, words));
        }
        let uses_device_port =
            command.is_some_and(|it| !it.has_placeholder("{port}")) && args.listen.port() == 0;
        let is_redirected = uses_device_port && !args.needs_sandbox();
        Ok((Self::At(DeviceAddress { is_redirected, ..named(&args.device, device) }), link))
    }

    /// Returns the network port for the header, or `None` for a serial port.
    pub(super) fn port_number(&self) -> Option<u16> {
        match self {
            Self::At(address) => Some(address.socket.port()),
            Self::Port(..) => None,
        }
    }

    /// Returns its name and its addresses.
    pub(super) fn hosts(&self) -> Vec<String> {
        let Self::At(DeviceAddress { socket, name, .. }) = self else { return Vec::new() };
        name.iter().cloned().chain([socket.ip().to_string()]).collect()
    }

    /// Starts the proxy in front of it, and returns it with the address of its socket.
    pub(super) fn proxy(
        &self,
        args: &RecordArgs,
        surroundings: &mut Surroundings,
        link: DeviceLink,
        writer: RedactingWriter,
    ) -> Result<(RecordingProxy, Option<SocketAddr>), VerbError> {
        match self {
            Self::At(address) => {
                let (socket, shown) = surroundings.bind(&link, args, address).or_exit(ExitKind::Network)?;
                let local = socket.local_address().ok();
                let proxy =
                    RecordingProxy::start_at(socket, address.clone(), link, writer, ProxyLimits::default());
                proxy.map(|proxy| (proxy.shown_at(shown), local))
            }
            Self::Port(path, _) => {
                RecordingProxy::start_serial(path, link, writer).map(|proxy| (proxy, None))
            }
        }
        .or_exit(ExitKind::Network)
    }
}

/// Returns the device at `socket`, with its host name if `--device` has one.
fn named(device: &str, socket: SocketAddr) -> DeviceAddress {
    let is_name = |host: &&str| !host.contains(':') && host.parse::<IpAddr>().is_err();
    let Some(host) = split_port(device).map(|(host, _)| host).filter(is_name) else { return socket.into() };
    let others = (host, 0).to_socket_addrs().into_iter().flatten().map(|address| address.ip()).collect();
    DeviceAddress { socket, name: Some(host.to_owned()), others, is_redirected: false }
}

/// Parses a serial port such as `/dev/ttyUSB0`, `/dev/ttyUSB0,19200` or `/dev/ttyUSB0,9600,7E1`.
fn parse_serial_port(text: &str) -> Result<(PathBuf, Line), VerbError> {
    let (path, settings) = text.split_once(',').unwrap_or((text, ""));
    let line = if settings.is_empty() { Ok(Line::default()) } else { settings.parse() };
    Ok((PathBuf::from(path), line.or_exit(ExitKind::Usage)?))
}

impl fmt::Display for RecordedDevice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::At(address) => address.socket.fmt(f),
            Self::Port(path, line) => write!(f, "{},{line}", path.display()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_and_their_settings() {
        for (text, path, line) in [
            ("/dev/ttyUSB0", "/dev/ttyUSB0", "9600,8N1"),
            ("/dev/ttyS1,19200", "/dev/ttyS1", "19200,8N1"),
            ("/dev/ttyS1,9600,7E1,xonxoff", "/dev/ttyS1", "9600,7E1,xonxoff"),
        ] {
            let (at, set) = parse_serial_port(text).unwrap();
            assert_eq!((at, set.to_string().as_str()), (PathBuf::from(path), line));
        }
        assert!(parse_serial_port("/dev/ttyS1,fast").is_err());
    }
}
