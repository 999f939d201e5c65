//! Tells programs and people where the emulated devices listen.

use std::net::SocketAddr;

use serde_json::Value;

use super::endpoints::OpenEndpoints;
use crate::control::EmulatedDevice;
use crate::protocol::{SharePort, stand_ins};
use crate::ready::{example_command, ready_line};

/// Returns one line of JSON for each endpoint.
pub(super) fn ready(
    emulated: &[EmulatedDevice],
    control: Option<SocketAddr>,
    share: Option<SharePort>,
    open: &OpenEndpoints,
) -> String {
    let mut lines = String::new();
    for (number, device) in emulated.iter().enumerate() {
        for (index, (face, place)) in device.faces.iter().enumerate() {
            let mut line = ready_line(&device.id, number, face, place, control);
            if let Some(share) = share
                && let Some((key, value)) = share.selector(face, number)
            {
                line.insert(key.to_owned(), value.into());
            }
            if let Some(folder) = open.stand_ins.get(&(number, index)) {
                line.insert(stand_ins::FIELD.to_owned(), folder.display().to_string().into());
            }
            lines += &format!("{}\n", Value::Object(line));
        }
    }
    lines
}

/// Returns sample commands for the first devices, for a person at a terminal.
pub(super) fn examples(
    emulated: &[EmulatedDevice],
    control: Option<SocketAddr>,
    share: Option<SharePort>,
    open: &OpenEndpoints,
) -> String {
    /// The number of devices with samples. More would scroll the first ones out of sight.
    const SHOWN: usize = 3;
    let mut text = String::from("\nReady. Press Ctrl-C to stop. Try this in another terminal:\n");
    // Behind a shared port the commands need the number of the device, as the lines of JSON have it.
    for (number, device) in emulated.iter().enumerate().take(if share.is_some() { 0 } else { SHOWN }) {
        device.shared.with(|model, _| {
            for (index, (face, (_, place))) in model.spec().faces.iter().zip(&device.faces).enumerate() {
                if let Some(folder) = open.stand_ins.get(&(number, index)) {
                    text += &stand_ins::advice(folder);
                }
                text += &format!("  {}\n", example_command(&**face, place));
            }
        });
    }
    if let Some(address) = control {
        text += &format!(
            "  curl http://{address}/devices/0/timeline\nA browser shows the plugs at http://{address}/\n"
        );
    }
    text
}
