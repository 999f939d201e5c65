//! Opens the sockets and pseudo-terminals of the emulated devices.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use fencelab_common::address;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_devices::spec::FaceTransport;
use fencelab_devices::{Device, DeviceSpec};
use fencelab_exec::sandbox::Sandbox;
use fencelab_recorder::ListenLocation;
use fencelab_serve::{BoundEndpoint, DeviceHandle, EndpointSecurity, PtyEndpoint, SharedSocket};

use super::{EmulateArgs, prepare};
use crate::control::EmulatedDevice;
use crate::credentials;
use crate::protocol::{shared_face, stand_ins};

/// The sockets and pseudo-terminals of all devices. They serve until this is dropped.
#[derive(Default)]
pub(super) struct OpenEndpoints {
    shared_socket: Option<SharedSocket>,
    pub(super) served: Vec<BoundEndpoint>,
    terminals: Vec<PtyEndpoint>,
    /// The folders of stand-ins, by the numbers of the device and of its endpoint.
    pub(super) stand_ins: BTreeMap<(usize, usize), PathBuf>,
}

impl OpenEndpoints {
    /// Returns the number of sockets. Pseudo-terminals do not count.
    fn len(&self) -> usize {
        self.served.len() + usize::from(self.shared_socket.is_some())
    }
}

/// Creates the devices, and opens a socket or a pseudo-terminal for each endpoint.
pub(super) fn start(
    args: &EmulateArgs,
    specs: &[Arc<DeviceSpec>],
    sandbox: Option<&Sandbox>,
) -> Result<(OpenEndpoints, Vec<EmulatedDevice>), VerbError> {
    let login = credentials::lab();
    let mut devices = Vec::new();
    for spec in specs {
        let seed = args.seed.wrapping_add(devices.len() as u64);
        let mut device = Device::new(spec.clone(), &login, seed);
        prepare(&mut device, args)?;
        devices.push(device);
    }

    let mut sockets = OpenEndpoints::default();
    let mut emulated = Vec::new();
    let any_may_misdirect = Arc::default();
    // With `--share-port`, one socket takes all devices and serves the same endpoint of each.
    let (handles, shared_face_index) = match args.share_port {
        Some(share_port) => {
            let face = shared_face(specs, share_port)?;
            let names = (0..).map(|number: usize| number.to_string());
            let bind = bind_address(args, 0, 0)?;
            let shared_socket =
                SharedSocket::start(names.zip(devices).collect(), share_port.routing_key(), face, bind);
            let shared_socket =
                shared_socket.map_err(|error| cannot_listen("the shared port", bind, &error))?;
            let handles = shared_socket.devices.clone();
            sockets.shared_socket = Some(shared_socket);
            (handles, Some(face))
        }
        None => (devices.into_iter().map(DeviceHandle::new).collect(), None),
    };
    for (number, (spec, handle)) in specs.iter().zip(handles).enumerate() {
        let at_other_addresses = if args.own_address { sockets.len() } else { 0 };
        let mut faces = Vec::new();
        for (face, face_spec) in spec.faces.iter().enumerate() {
            let place = match (&sockets.shared_socket, face_spec.transport()) {
                (Some(shared_socket), _) if shared_face_index == Some(face) => {
                    ListenLocation::Address(shared_socket.address)
                }
                (_, FaceTransport::Serial) => {
                    let pty =
                        PtyEndpoint::share(&handle, face).map_err(|error| no_terminal(&spec.id, &error))?;
                    let path = pty.path.clone();
                    sockets.terminals.push(pty);
                    ListenLocation::Path(path)
                }
                (_, FaceTransport::Udp | FaceTransport::Tcp | FaceTransport::Tls | FaceTransport::Ssh) => {
                    let bind = bind_address(args, number, sockets.len() - at_other_addresses)?;
                    let socket = match sandbox {
                        Some(sandbox) => listen_inside(sandbox, &handle, face, face_spec.default_port()),
                        None => BoundEndpoint::share(&handle, face, bind),
                    };
                    let socket = socket.map_err(|error| cannot_listen(&spec.id, bind, &error))?;
                    let address = socket.address;
                    sockets.served.push(socket);
                    ListenLocation::Address(address)
                }
            };
            if let Some(folder) = stand_ins::write(&**face_spec, &place)? {
                sockets.stand_ins.insert((number, face), folder);
            }
            faces.push((face_spec.protocol().to_owned(), place));
        }
        let device = EmulatedDevice {
            id: spec.id.clone(),
            shared: handle,
            faces,
            may_misdirect: AtomicBool::new(false),
            any_may_misdirect: Arc::clone(&any_may_misdirect),
        };
        device.note_faults(args.fault.iter().flat_map(|faults| &faults.0));
        emulated.push(device);
    }
    Ok((sockets, emulated))
}

/// Serves an endpoint in the network of the command: at its standard port, unless an earlier endpoint has that.
fn listen_inside(
    sandbox: &Sandbox,
    device: &DeviceHandle,
    face: usize,
    port: u16,
) -> std::io::Result<BoundEndpoint> {
    let listen = |port| {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        BoundEndpoint::share_in(&sandbox.network()?, device, face, address, &EndpointSecurity::default())
    };
    listen(port).or_else(|_| listen(0))
}

fn no_terminal(name: &str, error: &std::io::Error) -> VerbError {
    VerbError::new(ExitKind::System, format!("{name}: cannot make a pseudo-terminal: {error}"))
}

fn cannot_listen(name: &str, bind: SocketAddr, error: &std::io::Error) -> VerbError {
    let hint = match error.kind() {
        std::io::ErrorKind::AddrInUse => "; choose another port, or 0 for a free one",
        std::io::ErrorKind::PermissionDenied => "; only root may use ports below 1024",
        _ if error.raw_os_error() == Some(nix::libc::EMFILE) => "; raise the limit of open files (ulimit -n)",
        _ => "",
    };
    VerbError::new(ExitKind::Network, format!("{name}: cannot listen on {bind}: {error}{hint}"))
}

/// Returns the address for the next socket. The ports count up from `--port`, by one for each socket that is open
/// at that address. With `--own-address`, the addresses count up too, by one for each device.
fn bind_address(args: &EmulateArgs, device: usize, open_sockets: usize) -> Result<SocketAddr, VerbError> {
    let ip = if args.own_address { address::add_offset(args.listen, device) } else { Some(args.listen) };
    let port =
        if args.port == 0 { Some(0) } else { u16::try_from(usize::from(args.port) + open_sockets).ok() };
    match (ip, port) {
        (Some(ip), Some(port)) => {
            address::check_listen_address(ip, args.expose)?;
            Ok(SocketAddr::new(ip, port))
        }
        _ => {
            let words =
                "there are not enough ports after --port for all devices; use --port 0, or --own-address";
            Err(VerbError::new(ExitKind::Usage, words))
        }
    }
}
