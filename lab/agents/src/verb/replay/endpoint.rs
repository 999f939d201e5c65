//! The socket or the pseudo-terminal on which a replay serves.

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::anyhow;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::terminal::harmless;
use fencelab_devices::spec::FaceTransport;
use fencelab_recorder::ListenLocation;
use fencelab_serve::{BoundEndpoint, DeviceHandle, EndpointSecurity, Network, PtyEndpoint};
use serde_json::Value;

use crate::protocol::stand_ins;
use crate::ready::ready_line;

pub(super) struct ReplayEndpoint {
    /// On a serial line, it has no socket.
    pub(super) socket: BoundEndpoint,
    pub(super) terminal: Option<PtyEndpoint>,
    pub(super) place: ListenLocation,
    /// The folder of the stand-ins, if programs were recorded.
    pub(super) stand_ins: Option<PathBuf>,
    protocol: String,
}

impl ReplayEndpoint {
    /// Serves a replay. Needs a tokio runtime.
    pub(super) fn open(
        device: &DeviceHandle,
        network: &Network,
        address: SocketAddr,
        security: &EndpointSecurity,
    ) -> Result<Self, VerbError> {
        let face = device.with(|device, _| device.spec().faces.first().cloned());
        let face = face.ok_or_else(|| VerbError::new(ExitKind::Input, "the replay has no endpoint"))?;

        let (place, socket, terminal) = if face.transport() == FaceTransport::Serial {
            let terminal = PtyEndpoint::share(device, 0)
                .map_err(|error| anyhow!("cannot make a pseudo-terminal: {error}"))
                .or_exit(ExitKind::System)?;
            (
                ListenLocation::Path(terminal.path.clone()),
                BoundEndpoint::without_socket(device, 0),
                Some(terminal),
            )
        } else {
            let socket = BoundEndpoint::share_in(network, device, 0, address, security)
                .map_err(|error| anyhow!("cannot listen on {address}: {error}"))
                .or_exit(ExitKind::Network)?;
            (ListenLocation::Address(socket.address), socket, None)
        };
        let stand_ins = stand_ins::write(&*face, &place)?;
        Ok(Self { socket, terminal, place, stand_ins, protocol: face.protocol().to_owned() })
    }

    /// Returns the line of JSON that announces it.
    pub(super) fn ready_line(&self, name: &str) -> Value {
        let mut ready = ready_line(&harmless(name), 0, &self.protocol, &self.place, None);
        if let Some(folder) = &self.stand_ins {
            ready.insert(stand_ins::FIELD.to_owned(), folder.display().to_string().into());
        }
        Value::Object(ready)
    }
}
