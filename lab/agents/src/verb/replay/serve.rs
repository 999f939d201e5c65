//! Serves one transcript to any client until a signal comes, and then lists the requests that were not recorded.

use std::net::SocketAddr;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::output;
use fencelab_common::signals::{ShutdownSignals, runtime};
use fencelab_common::terminal::harmless;
use fencelab_devices::{Device, DeviceSpec};
use fencelab_serve::{DeviceHandle, EndpointSecurity, Network};

use super::endpoint::ReplayEndpoint;
use super::{ReplayArgs, files};
use crate::credentials;

pub(super) fn run(args: &ReplayArgs) -> Result<ExitKind, VerbError> {
    let spec = DeviceSpec::from_transcript(files::read_one(&args.file)?).or_exit(ExitKind::Input)?;
    let mut device = Device::new(spec, &credentials::lab(), 1);
    device.keep_recorded_timing(!args.no_delays);

    let name = harmless(&args.file.display().to_string());
    let divergences = runtime()?.block_on(async {
        let mut signals = ShutdownSignals::catch()?;
        let (device, address) = (DeviceHandle::new(device), SocketAddr::new(args.listen, args.port));
        let endpoint =
            ReplayEndpoint::open(&device, &Network::default(), address, &EndpointSecurity::default())?;
        output::line(endpoint.ready_line(&name))?;
        signals.wait().await;
        Ok::<_, VerbError>(endpoint.socket.with(|device, _| device.divergences().to_vec()))
    })?;

    for divergence in &divergences {
        let place = divergence.line.map_or_else(|| name.clone(), |line| format!("{name}:{line}:1"));
        let at = divergence.at.as_secs_f64();
        let (came, expected) = (harmless(&divergence.came), harmless(&divergence.expected));
        eprintln!("{place}: at {at:.6} s the client sent {came}, but the recording has {expected}");
    }
    Ok(if divergences.is_empty() { ExitKind::Success } else { ExitKind::Findings })
}
