//! Walks the subtrees of a live SNMP device, and records the walk as a transcript.
//!
//! The transcript has the dialogue as a proxy would record it, between two marks of the action `walk`. If a
//! device loops, goes backwards, never ends or falls silent, the walk of that subtree ends with a warning.

mod cursor;
mod private;

use std::time::Duration;

use fencelab_link::{DatagramLink, LinkError, LinkTarget, World};
use fencelab_transcript::{ActionMark, TranscriptEvent};
use fencelab_wire::snmp::manager::{self, AgentRefusal, ConfigError, Manager, ManagerProgress};
use fencelab_wire::snmp::tap::SnmpCredential;
use fencelab_wire::snmp::{Binding, Oid, PduKind, Version};
use fencelab_wire::tap::Direction;

use crate::listen::DatagramTranscriber;
use crate::{DeviceLink, RedactingWriter, link};
use cursor::{WalkCursor, WalkRequest};
pub use private::PrivateSubtree;

/// The settings of a live walk.
#[derive(Clone, Debug)]
pub struct WalkSettings {
    /// Version, and community or user.
    pub login: manager::Config,
    /// The subtrees in the order of the walk. An empty list means 1.3.6.1.
    pub roots: Vec<Oid>,
    /// How long an answer may take.
    pub timeout: Duration,
    /// The number of times that an unanswered request is repeated.
    pub retries: u32,
    /// The number of objects in each GetBulk, if the version has it. With 0, objects are requested one at a
    /// time.
    pub repetitions: u16,
    /// The number of objects after which the walk ends.
    pub objects_max: u64,
    /// Whether to continue when the device returns an object out of order.
    pub any_order: bool,
}

impl WalkSettings {
    /// Returns the defaults: 25 objects per request, a timeout of 2 s, 3 retries and at most a million
    /// objects.
    pub fn new(login: manager::Config, roots: Vec<Oid>) -> Self {
        let timeout = Duration::from_secs(2);
        let retries = 3;
        Self { login, roots, timeout, retries, repetitions: 25, objects_max: 1_000_000, any_order: false }
    }

    /// Returns the link that decodes this login's traffic and keeps its secrets out of the transcript.
    pub fn link(&self) -> DeviceLink {
        link::snmp::link(self.credentials())
    }

    fn credentials(&self) -> Vec<SnmpCredential> {
        let community = self.login.community.clone().map(SnmpCredential::Community);
        let user = self.login.user.clone().map(SnmpCredential::User);
        community.into_iter().chain(user).collect()
    }
}

/// The progress of a running walk.
#[derive(Clone, Copy, Debug)]
pub struct WalkProgress<'a> {
    /// Objects read so far.
    pub objects: u64,
    /// The last of them.
    pub at: &'a Oid,
}

/// The result of a finished walk.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct WalkSummary {
    /// Objects read.
    pub objects: u64,
    /// Whether the caller stopped the walk before its end.
    pub is_cancelled: bool,
    /// Warnings for the user about odd behaviour of the device.
    pub warnings: Vec<String>,
    /// The private subtrees that were skipped, because they were not requested explicitly.
    pub left_out: Vec<PrivateSubtree>,
}

/// Why a walk could not be made.
#[derive(Debug, thiserror::Error)]
pub enum WalkError {
    /// The device cannot be reached.
    #[error(transparent)]
    Link(#[from] LinkError),
    /// The device never answered.
    #[error(
        "{target} does not answer; check its address, that SNMP is enabled there, and the community or user"
    )]
    Silent {
        /// The device.
        target: LinkTarget,
    },
    /// The device refuses the user.
    #[error("{target} refuses: {refused}")]
    Refused {
        /// The device.
        target: LinkTarget,
        /// The device's reason.
        refused: AgentRefusal,
    },
    /// The login lacks something.
    #[error(transparent)]
    Login(#[from] ConfigError),
    /// The transcript cannot be written.
    #[error(transparent)]
    Tape(#[from] fencelab_transcript::Error),
}

/// Walks a device and records it. `progress` is called after each response, and returns whether to continue.
///
/// # Errors
/// The device cannot be reached, never answers or refuses the user, or the transcript cannot be written. The
/// traffic until then has been recorded.
pub fn live(
    walk: &WalkSettings,
    target: &LinkTarget,
    world: &mut dyn World,
    writer: &mut RedactingWriter,
    progress: &mut dyn FnMut(WalkProgress<'_>) -> bool,
) -> Result<WalkSummary, WalkError> {
    let datagrams = world.datagrams(target)?;
    let listening = link::snmp::datagrams(walk.credentials());
    let recording = WalkRecording { listeners: DatagramTranscriber::new(&listening), start: world.now() };
    let manager = Manager::new(walk.login.clone())?;
    let to_leave_out = Vec::new();
    let mut dialogue = LiveWalk { walk, target, world, writer, datagrams, manager, recording, to_leave_out };
    dialogue.mark(ActionMark::begin("walk", None))?;
    let walked = dialogue.walk(progress);
    for left_out in walked.iter().flat_map(|walked| &walked.left_out) {
        dialogue.note(&left_out.to_string())?;
    }
    let exit = i32::from(walked.is_err());
    dialogue.mark(ActionMark::end("walk", None, Some(exit)))?;
    walked
}

/// The state for converting the walk's datagrams into events.
struct WalkRecording {
    /// The only client is the walk.
    listeners: DatagramTranscriber<()>,
    start: Duration,
}

/// A walk in progress, with its connection to the device and its recording.
struct LiveWalk<'a> {
    walk: &'a WalkSettings,
    target: &'a LinkTarget,
    world: &'a mut dyn World,
    writer: &'a mut RedactingWriter,
    datagrams: Box<dyn DatagramLink>,
    manager: Manager,
    recording: WalkRecording,
    to_leave_out: Vec<PrivateSubtree>,
}

impl LiveWalk<'_> {
    fn walk(&mut self, progress: &mut dyn FnMut(WalkProgress<'_>) -> bool) -> Result<WalkSummary, WalkError> {
        let repetitions = if self.walk.login.version == Version::V1 { 0 } else { self.walk.repetitions };
        let mut cursor = WalkCursor::new(&self.walk.roots, repetitions, self.walk.objects_max);
        if self.walk.any_order {
            cursor = cursor.in_any_order();
        }
        let mut continues = true;
        let mut has_answered = false;
        while continues {
            let datagram = self.encode_request(&cursor.next_request());
            self.to_leave_out = cursor.private_subtrees().to_vec();
            match self.exchange(datagram)? {
                Some(ManagerProgress::Answer(answer)) => {
                    has_answered = true;
                    continues = cursor.handle_response(&answer);
                    if !progress(WalkProgress { objects: cursor.objects, at: cursor.position() }) {
                        return Ok(summarise(cursor, continues));
                    }
                }
                Some(_) => {}
                None => {
                    // Some devices fail on long responses, so the request is repeated for fewer objects. A device that has
                    // never answered is most likely absent, and gets only one more request, for a single object.
                    let asks_for_fewer = if has_answered { cursor.ask_less() } else { cursor.ask_for_one() };
                    if asks_for_fewer {
                        continue;
                    }
                    if !has_answered {
                        return Err(WalkError::Silent { target: self.target.clone() });
                    }
                    continues = cursor.give_up("the device stopped answering");
                }
            }
        }
        Ok(summarise(cursor, false))
    }

    /// Returns the datagram for a request. In v3, an unknown engine is discovered first.
    fn encode_request(&mut self, request: &WalkRequest) -> Vec<u8> {
        let bindings = vec![Binding::ask(request.object.clone())];
        let now = self.world.now();
        let world = &mut *self.world;
        let random = &mut |bytes: &mut [u8]| world.random(bytes);
        match request.kind {
            PduKind::GetBulk => self.manager.bulk(now, 0, request.repetitions, bindings, random),
            kind => self.manager.request(now, kind, bindings, random),
        }
    }

    /// Sends a datagram, with retries, until there is a result. Returns `None` if the device stays silent.
    fn exchange(&mut self, datagram: Vec<u8>) -> Result<Option<ManagerProgress>, WalkError> {
        let mut next = Some(datagram);
        for _ in 0..=self.walk.retries {
            let world = &mut *self.world;
            let now = world.now();
            let datagram = match next.take() {
                Some(datagram) => datagram,
                None => self.manager.retransmit(now, &mut |bytes| world.random(bytes)),
            };
            self.send(&datagram)?;
            let until = self.world.now().saturating_add(self.walk.timeout);
            while let Some(answer) = self.receive(until)? {
                let now = self.world.now();
                let world = &mut *self.world;
                match self.manager.receive(now, &answer, &mut |bytes| world.random(bytes)) {
                    Ok(ManagerProgress::Send(datagram)) => self.send(&datagram)?,
                    Ok(ManagerProgress::Ignored(_)) => {}
                    Ok(progress) => return Ok(Some(progress)),
                    Err(refused) => return Err(WalkError::Refused { target: self.target.clone(), refused }),
                }
            }
        }
        Ok(None)
    }

    fn send(&mut self, datagram: &[u8]) -> Result<(), WalkError> {
        self.record(Direction::ToDevice, datagram)?;
        match self.datagrams.send(datagram) {
            // The error belongs to an earlier datagram, and the device may come back.
            Ok(()) | Err(LinkError::Refused { .. }) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    fn receive(&mut self, until: Duration) -> Result<Option<Vec<u8>>, WalkError> {
        loop {
            match self.datagrams.receive(until) {
                Ok(Some(datagram)) => {
                    self.record(Direction::FromDevice, &datagram)?;
                    return Ok(Some(datagram));
                }
                Ok(None) => return Ok(None),
                Err(LinkError::Refused { .. }) if self.world.now() < until => {}
                Err(LinkError::Refused { .. }) => return Ok(None),
                Err(error) => return Err(error.into()),
            }
        }
    }

    fn record(&mut self, direction: Direction, datagram: &[u8]) -> Result<(), WalkError> {
        let WalkRecording { listeners, start } = &mut self.recording;
        let at = self.world.now().saturating_sub(*start);
        for mut event in listeners.observe((), at, direction, datagram) {
            private::remove_private_objects(&self.to_leave_out, &mut event);
            self.writer.record(event)?;
        }
        Ok(())
    }

    fn mark(&mut self, mark: ActionMark) -> Result<(), WalkError> {
        let at = self.world.now().saturating_sub(self.recording.start);
        Ok(self.writer.record(TranscriptEvent::mark(at, 0, mark))?)
    }

    fn note(&mut self, words: &str) -> Result<(), WalkError> {
        let at = self.world.now().saturating_sub(self.recording.start);
        Ok(self
            .writer
            .record(TranscriptEvent::mark(at, 0, ActionMark::new(ActionMark::NOTE)).with("text", words))?)
    }
}

fn summarise(cursor: WalkCursor, is_cancelled: bool) -> WalkSummary {
    let WalkCursor { objects, warnings, left_out, .. } = cursor;
    WalkSummary { objects, is_cancelled, warnings, left_out }
}
