//! `fencelab emulate DEVICE -- COMMAND`: leads the command to the device, by placeholders or by a network that has
//! nothing else.

use std::path::Path;
use std::process::ExitStatus;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::signals::ShutdownSignals;
use fencelab_exec::agent_sandbox::bundles_of;
use fencelab_exec::sandbox::{FixedDevice, HostWatch, NetworkReach, Reach, Sandbox};
use fencelab_exec::testability::named_programs;

use super::EmulateArgs;
use crate::control::EmulatedDevice;
use crate::protocol::stand_ins;
use crate::{authority, client_command, credentials};

/// Returns a network of its own for a command that cannot know the device's port. The device has its standard
/// ports there, and the command cannot reach a real one by mistake.
pub(super) fn isolate(args: &EmulateArgs) -> Result<Option<Sandbox>, VerbError> {
    let knows_place = args.client.iter().any(|word| word.contains("port}") || word.contains("{path}"));
    if args.client.is_empty() || knows_place || args.leaves_sandbox() {
        return Ok(None);
    }
    let reach = Reach {
        network: NetworkReach::Own(HostWatch::Nothing),
        devices: vec![FixedDevice::LOCAL],
        has_all_sockets: true,
        keeps_descriptors: true,
        // The command may be `fencelab record`, which can need a filter of its own.
        notes_channels: false,
        bundles: bundles_of(&named_programs(&args.client)),
        ..Reach::of_command(false, &[])
    };
    Sandbox::start(&reach).map(Some).map_err(|error| {
        let words =
            format!("write {{host}} and {{port}} in the command, or give --port; without them, {error}");
        VerbError::new(ExitKind::System, words)
    })
}

/// Runs the command. `tools` is the folder of the device's stand-ins.
pub(super) async fn run(
    words: &[String],
    device: &EmulatedDevice,
    sandbox: Option<&Sandbox>,
    tools: Option<&Path>,
    signals: &mut ShutdownSignals,
) -> Result<ExitStatus, VerbError> {
    let mut words = fill(words, device);
    if let Some(folder) = tools {
        words = stand_ins::substitute(&words, folder);
    }
    let server = device.faces.iter().find_map(|(_, place)| place.address());
    let mut command = client_command::prepare(&words, sandbox, server, tools)?;
    client_command::hide_ssh_settings(&mut command)?;
    authority::trust(&mut command).or_exit(ExitKind::System)?;
    client_command::run(command, &words, signals).await
}

/// Replaces the placeholders for the places and the login of a device. `{port}` is that of its first endpoint.
fn fill(words: &[String], device: &EmulatedDevice) -> Vec<String> {
    let mut words = words.to_vec();
    for (protocol, place) in &device.faces {
        words = place.substitute(&words);
        if let Some(address) = place.address() {
            replace(&mut words, &format!("{{{protocol}-port}}"), &address.port().to_string());
        }
    }
    let login = credentials::lab();
    replace(&mut words, "{user}", &login.user);
    replace(&mut words, "{password}", &login.password);
    words
}

fn replace(words: &mut [String], placeholder: &str, value: &str) {
    for word in words {
        *word = word.replace(placeholder, value);
    }
}
