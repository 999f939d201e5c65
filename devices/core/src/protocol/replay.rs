//! The endpoint that replays recordings, whatever their protocol: one transcript strictly, or those of a draft by power.

mod written;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use fencelab_transcript::{EventKind, Map, MessageBody, Side, Transcript};
use fencelab_wire::serial::Line;

pub(super) use self::written::PROTOCOL;
use super::command::recorded;
use super::snmp::described::SnmpFace;
use crate::credentials::Credentials;
use crate::face::{DynFace, RandomSource};
use crate::fault::{AnswerFault, FalseReport, FaultEffect, FaultKind};
use crate::plant::Power;
use crate::replay::table::{self, ReplaySource};
use crate::replay::{JobOptions, ReplayLogin, ReplaySupport, Timeline, handshake};
use crate::spec::ConsoleCarrier;
use crate::spec::{DeviceSpec, FaceSpec, FaceTransport, StandInProgram};
use crate::time::{Pace, has_measured_times};
use crate::{IpmiFace, RecordedSetting, RedfishFace};

/// Returns the times of a transcript, or `None` if its protocol cannot be replayed.
#[must_use]
pub fn recorded_timeline(transcript: &Transcript) -> Option<Timeline> {
    super::find_replay_support(&transcript.header.link.protocol)
        .map(|replayed| (replayed.timeline)(ReplaySource::alone(transcript)))
}

impl DeviceSpec {
    /// Returns the same device with the recording of a user's command laid over it. It accepts the login of that command.
    /// Over IPMI, Redfish and SNMP it also accepts each recorded write, and answers each recorded read.
    #[must_use]
    pub fn for_recorded_job(&self, recording: &Transcript, options: &JobOptions) -> Self {
        let (mut spec, login) = (self.clone(), &options.login);
        if let Some((index, face)) = self.endpoint::<SnmpFace>() {
            spec.faces[index] = Arc::new(face.with_job(recording, options));
        }
        if let Some((index, face)) = self.endpoint::<RedfishFace>() {
            spec.faces[index] = Arc::new(face.with_job(recording, options));
        }
        if let Some((index, face)) = self.endpoint::<IpmiFace>() {
            spec.faces[index] = Arc::new(face.with_job(recording, options));
        }
        if options.has_recorded_times
            && let Some(timeline) = recorded_timeline(recording)
        {
            timeline.give_times_to(&mut spec.plant);
        }
        if let Some((index, face)) = self.endpoint::<ReplayFace>() {
            let login = ReplayLogin { takes_any_password: face.login.takes_any_password, ..login.clone() };
            spec.faces[index] = Arc::new(ReplayFace::clone(&face).with_login(login));
        }
        spec
    }

    /// Returns the writes besides the power commands that the real device has accepted, if this one was made
    /// [for a recorded job](Self::for_recorded_job).
    #[must_use]
    pub fn recorded_settings(&self) -> Vec<RecordedSetting> {
        let snmp = self.endpoint::<SnmpFace>().and_then(|(_, face)| Some(face.job.as_ref()?.settings()));
        let redfish =
            self.endpoint::<RedfishFace>().and_then(|(_, face)| Some(face.job.as_ref()?.script.settings()));
        let ipmi = self.endpoint::<IpmiFace>().and_then(|(_, face)| Some(face.job.as_ref()?.settings()));
        [snmp, redfish, ipmi].into_iter().flatten().flatten().collect()
    }
}

/// The description of an endpoint that replays recordings.
#[derive(Clone, Debug)]
pub struct ReplayFace {
    transcript: Arc<Transcript>,
    /// The same with the events of the other recordings after its own.
    joined: Arc<Transcript>,
    replayed: &'static ReplaySupport,
    other_plug: Option<String>,
    login: ReplayLogin,
    follows_plug: bool,
    /// Whether its answers have a place for an unknown state. It is computed on demand.
    has_third_state: Arc<OnceLock<bool>>,
}

impl ReplayFace {
    /// Returns `None` if transcripts of this protocol cannot be replayed.
    ///
    /// `others` are further recordings of the same plug. Each must begin and end with the marks of its action.
    #[must_use]
    pub fn new(transcript: Transcript, others: &[Arc<Transcript>]) -> Option<Self> {
        let replayed = super::find_replay_support(&transcript.header.link.protocol)?;
        let transcript = Arc::new(transcript);
        let joined = if replayed.has_table && !others.is_empty() {
            Arc::new(table::join(&transcript, others.iter().map(Arc::as_ref)))
        } else {
            Arc::clone(&transcript)
        };
        Some(Self {
            transcript,
            joined,
            replayed,
            other_plug: None,
            login: ReplayLogin::default(),
            follows_plug: false,
            has_third_state: Arc::default(),
        })
    }

    /// Like [`new`](Self::new), for a client that may be called for a further plug. `others` may have its `status`.
    ///
    /// A request that differs from a recorded one only in numbers and names gets that answer, and the
    /// [outcome](crate::replay::ReplayOutcome::sent) lists all requests.
    #[must_use]
    pub fn for_other_plug(transcript: Transcript, others: &[Arc<Transcript>], plug: &str) -> Option<Self> {
        let joined = Arc::new(table::join(&transcript, others.iter().map(Arc::as_ref)));
        Some(Self { joined, other_plug: Some(plug.to_owned()), ..Self::new(transcript, &[])? })
    }

    /// Returns an endpoint whose answers follow its plug, or `None` if the recordings cannot be replayed together.
    ///
    /// All must be actions that have worked, and each must begin and end with its marks.
    #[must_use]
    pub fn following_plug(recordings: &[Transcript]) -> Option<Self> {
        let (first, others) = recordings.split_first()?;
        if others.iter().any(|other| other.header.link.protocol != first.header.link.protocol) {
            return None;
        }

        let mut joined = table::join(first, others);
        if !has_measured_times(&joined) {
            joined.events.iter_mut().for_each(|event| event.at = Duration::ZERO);
        }
        // A draft does not judge logins, so an agent may keep the password of the real device.
        let login = ReplayLogin { takes_any_password: true, ..ReplayLogin::default() };
        Some(Self { follows_plug: true, login, ..Self::new(joined, &[])? })
    }

    /// Returns whether its answers follow its plug, and not the order of one recording.
    #[must_use]
    pub fn follows_plug(&self) -> bool {
        self.follows_plug
    }

    /// Returns the details with which the first recorded session was opened.
    #[must_use]
    pub fn first_session(&self) -> Option<&Map> {
        self.transcript.events.iter().find_map(|event| match &event.kind {
            EventKind::Open(details) => Some(details),
            _ => None,
        })
    }

    /// Returns whether its requests name a controller behind a BMC, of which there may be several.
    #[must_use]
    pub fn is_bridged(&self) -> bool {
        super::ipmi::replay::is_bridged(&self.transcript)
    }

    /// Returns the same endpoint, which accepts further logins.
    #[must_use]
    pub fn with_login(self, login: ReplayLogin) -> Self {
        Self { login, ..self }
    }

    /// Returns the times of the transcript, with the power commands that the other recordings show.
    #[must_use]
    pub fn timeline(&self) -> Timeline {
        (self.replayed.timeline)(self.source())
    }

    fn source(&self) -> ReplaySource<'_> {
        // The header is line 1.
        ReplaySource {
            transcript: &self.joined,
            last_line: self.transcript.events.len() + 1,
            other_plug: self.other_plug.as_deref(),
            login: &self.login,
            follows_plug: self.follows_plug,
        }
    }

    /// Returns the plugs and their initial power, as far as the recording shows them.
    pub(crate) fn plugs_at_start(&self) -> Vec<(String, Power)> {
        (self.replayed.plugs_at_start)(&self.transcript)
    }
}

/// Returns the length of the first masked bytes of a frame, if the byte before them states it, as in MQTT.
fn stated_length(frame: &[Option<u8>]) -> Option<usize> {
    let start = frame.iter().position(Option::is_none)?;
    let length = frame[start..].iter().take_while(|byte| byte.is_none()).count();
    let stated = frame[..start].last().copied().flatten()?;
    (usize::from(stated) == length).then_some(length)
}

impl FaceSpec for ReplayFace {
    fn protocol(&self) -> &str {
        &self.transcript.header.link.protocol
    }

    fn default_port(&self) -> u16 {
        let recorded = self.transcript.header.link.port;
        recorded.unwrap_or_else(|| (self.replayed.port)(self.protocol()))
    }

    fn client(&self) -> String {
        (self.replayed.client)(self.protocol()).to_owned()
    }

    fn open(
        self: Arc<Self>,
        _device: &DeviceSpec,
        credentials: &Credentials,
        random: RandomSource<'_>,
    ) -> Box<dyn DynFace> {
        (self.replayed.player)(self.source(), credentials, random)
    }

    fn password_length(&self) -> Option<usize> {
        let is_stream = self.transport().is_stream();
        self.transcript.events.iter().filter(|_| is_stream).find_map(|event| match &event.kind {
            EventKind::Say { from: Side::Agent, body: MessageBody::Hex(bytes) } => stated_length(&bytes.0),
            _ => None,
        })
    }

    fn replay_pace(&self, wanted: Pace) -> Option<Pace> {
        let pace = if has_measured_times(&self.transcript) { wanted } else { Pace::INSTANT };
        (!self.follows_plug).then_some(pace)
    }

    fn can_show(&self, fault: &FaultKind) -> bool {
        match fault.effect() {
            _ if !self.follows_plug => true,
            // A damaged datagram may report another state, and nothing here could tell which.
            FaultEffect::Datagram(_) => {
                self.transport().is_stream() || !matches!(fault, FaultKind::Garble(_))
            }
            FaultEffect::EndSessions | FaultEffect::Restart { .. } | FaultEffect::Order(_) => true,
            FaultEffect::Answer(AnswerFault::Error(_)) => self.replayed.has_errors,
            FaultEffect::Power(_) => true,
            FaultEffect::Report(FalseReport::Unknown) => {
                self.replayed.has_errors
                    || *self.has_third_state.get_or_init(|| self.timeline().has_third_state())
            }
            FaultEffect::RefuseLogin
            | FaultEffect::RefuseSecondSession
            | FaultEffect::Report(_)
            | FaultEffect::Answer(_)
            | FaultEffect::Structure(..) => false,
        }
    }

    fn handshake_time(&self, earlier: usize) -> Duration {
        handshake::of_connection(&self.transcript, earlier)
    }

    fn transport(&self) -> FaceTransport {
        (self.replayed.transport)(&self.transcript.header.link)
    }

    fn programs(&self) -> Vec<StandInProgram> {
        recorded::programs(&recorded::calls(&self.joined))
    }

    fn carrier(&self) -> Option<ConsoleCarrier> {
        ConsoleCarrier::from_protocol(self.protocol())
    }

    fn line(&self) -> Option<Line> {
        if !self.carrier()?.is_line() {
            return None;
        }
        let mut recorded_settings = self.transcript.events.iter().filter_map(|event| match &event.kind {
            EventKind::Open(details) => details.get("line")?.as_str()?.parse().ok(),
            _ => None,
        });
        Some(recorded_settings.next().unwrap_or_default())
    }
}
