//! Sends recorded commands again, to see whether a BMC switches more than was recorded.

use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::ipmi::Request;
use fencelab_wire::ipmi::client::Interface;

use crate::audit::{self, AuditedRequest, RequestPlayer};
use crate::device::{EvidenceCheck, NamedTranscript};
use crate::ipmi::proof::IpmiReplayClient;
use crate::ipmi::read::IpmiEvidence;
use crate::story::acts;
use fencelab_devices::protocol::ipmi::commands::CommandId;
use fencelab_devices::protocol::ipmi::request_text;
use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{Device, IpmiFace};

/// A recorded command, with the session in which it was sent.
pub(crate) struct SessionCommand {
    session: u32,
    interface: Interface,
    at: Duration,
    request: Request,
}

impl RequestPlayer for IpmiReplayClient {
    type Request = SessionCommand;

    fn device(&mut self) -> &mut Device {
        &mut self.device
    }

    fn play(&mut self, command: &SessionCommand) {
        self.now = self.now.max(command.at);
        // A session that cannot be opened is a difference of the proof itself.
        if self.open(command.session, command.interface).is_ok() {
            self.ask_in_session(&command.request);
        }
    }
}

pub(crate) fn audit(spec: &Arc<DeviceSpec>, transcripts: &[NamedTranscript], proof: &mut EvidenceCheck) {
    let Some((index, _)) = spec.endpoint::<IpmiFace>() else { return };
    for named in transcripts {
        let recording = IpmiEvidence::from_transcript(&named.name, &named.transcript);
        let mut commands = Vec::new();
        for session in &recording.script.sessions {
            let Some(login) = recording.login(session.number) else { continue };
            let interface = if login.is_v15 {
                Interface::Lan { auth: None }
            } else {
                Interface::LanPlus { cipher: login.cipher }
            };
            for exchange in &session.exchanges {
                let request = exchange.request.clone();
                if !(CommandId { netfn: request.netfn.0, cmd: request.command }).is_session_layer() {
                    let name = request_text(&request);
                    let request =
                        SessionCommand { session: session.number, interface, at: exchange.at, request };
                    commands.push(AuditedRequest { place: recording.place(exchange.line), name, request });
                }
            }
        }
        commands.sort_by_key(|command| command.place.line);
        let acts = acts(&recording.name, &named.transcript);
        audit::run(spec, &acts, &commands, |device| IpmiReplayClient::new(device, index), proof);
    }
}
