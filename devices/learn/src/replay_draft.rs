//! The draft that guesses nothing: a replay of the recordings of one plug, whose answers follow that plug.
//!
//! The player is that of `fencelab replay`. This module only chooses the recordings, and writes their names.

use std::path::Path;
use std::time::Duration;

use fencelab_devices::corpus::DeviceFolder;
use fencelab_devices::replay::{PowerFacts, PowerReading};
use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{LeftOut, Power, PowerCommand, ReplayFace, duration};
use fencelab_transcript::call::CallTemplate;

use crate::description::{self, Description};
use crate::device::{
    EvidenceCheck, LearnOptions, LearnedDevice, NamedTranscript, StateWords, acts_of, evidence_name,
};
use crate::error::LearnError;
use crate::escape::escape_controls;
use crate::note::{Certainty, LearnNote};
use crate::only_plug::ONLY_PLUG;
use crate::story::{ActionGoal, AgentAction};
use crate::trial::Trial;
use crate::values::{TableEdits, braces, introduced, list, table};
use crate::{call, places, sandbox, timing};

/// The key in the header of a recording whose action may also have sent a command for another plug.
pub const MAY_SWITCH_OTHERS: &str = "may-switch-others";

/// The recordings of one plug, and what they show about its power.
#[derive(Debug)]
pub struct ReplayDraft {
    /// It is `None` for a device whose marks name no plug.
    plug: Option<String>,
    /// All recordings of that plug, also those of calls that have failed.
    evidence: Vec<NamedTranscript>,
    facts: PowerFacts,
}

/// The reason why recordings cannot be played as a device.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum ReplayDraftError {
    /// No `off` has succeeded.
    #[error("none of the recordings shows a successful `off`")]
    NoOff,
    /// A recording has the mark [`MAY_SWITCH_OTHERS`].
    #[error("the agent may also have sent a command for another plug, which a replay would hide")]
    OtherPlug,
    /// They have several protocols, or one without a replay.
    #[error("the recordings use different protocols, or a protocol that cannot be replayed")]
    Protocol,
    /// Each request of this action is also one of an action that only reads.
    #[error("`{0}` sent only requests that `status` also sends, so its power command is not known")]
    NoCommand(Power),
    /// Only an agent that reads the state can show that the command is a toggle.
    #[error("`off` and `on` sent the same requests, and no answer shows that both actions switched the plug")]
    SameCommand,
    /// The agent has reported two powers for the same answers, or only one was recorded.
    #[error("no recorded answer to `status` differs between on and off")]
    NoReading,
}

impl ReplayDraft {
    /// Takes the recordings of the plug that was switched off first.
    ///
    /// # Errors
    /// They do not show which requests switch that plug, or how the agent reads its power.
    pub fn new(transcripts: &[NamedTranscript]) -> Result<Self, ReplayDraftError> {
        let acts = Vec::from_iter(transcripts.iter().flat_map(acts_of).filter(AgentAction::has_succeeded));
        let off = acts.iter().find(|act| act.goal == ActionGoal::Power(Power::Off));
        let reboot = acts.iter().find(|act| act.goal == ActionGoal::Cycle);
        let plug = off.or(reboot).ok_or(ReplayDraftError::NoOff)?.plug.clone();

        if transcripts.iter().any(|named| named.transcript.header.extra.contains_key(MAY_SWITCH_OTHERS)) {
            return Err(ReplayDraftError::OtherPlug);
        }

        let mut evidence = transcripts.to_vec();
        evidence.retain(|named| {
            Trial::of(named).is_none()
                && acts_of(named).iter().all(|act| act.plug.is_none() || act.plug == plug)
        });
        let played = Vec::from_iter(played(&evidence).map(|named| named.transcript.clone()));
        let face = ReplayFace::following_plug(&played).ok_or(ReplayDraftError::Protocol)?;

        let draft = Self { plug, evidence, facts: face.timeline().power_facts().clone() };
        // A reboot stands for an off and an on only if it has both commands, and its answers show both states.
        if off.is_none() && (draft.check().is_err() || !draft.shows_state()) {
            return Err(ReplayDraftError::NoOff);
        }
        draft.check()?;
        Ok(draft)
    }

    fn check(&self) -> Result<(), ReplayDraftError> {
        let has = |wanted: &[PowerCommand]| self.facts.commands.iter().any(|(it, _)| wanted.contains(it));
        if !has(&[PowerCommand::Off, PowerCommand::SoftOff]) {
            return Err(ReplayDraftError::NoCommand(Power::Off));
        }
        if !has(&[PowerCommand::On]) {
            return Err(ReplayDraftError::NoCommand(Power::On));
        }
        if !self.facts.readings.is_empty() {
            return Ok(());
        }

        if self.facts.is_toggle {
            return Err(ReplayDraftError::SameCommand);
        }
        let has_status = played(&self.evidence).flat_map(acts_of).any(|act| act.goal == ActionGoal::Status);
        if has_status { Err(ReplayDraftError::NoReading) } else { Ok(()) }
    }

    /// Returns whether any answer of the draft follows the plug.
    #[must_use]
    pub fn shows_state(&self) -> bool {
        !self.facts.readings.is_empty()
    }

    /// Returns whether a power command acts only after a further request.
    #[must_use]
    pub fn has_confirmations(&self) -> bool {
        self.facts.has_confirmations
    }

    /// Returns the texts in which the answers for on and off differ. The agent may read the state from any of them.
    #[must_use]
    pub fn possible_state_words(&self) -> Vec<StateWords> {
        let mut all = Vec::new();
        for PowerReading { on, off, .. } in &self.facts.readings {
            for place in places::find(on, off) {
                let words = StateWords { on: on[place.on].to_owned(), off: off[place.off].to_owned() };
                if !words.on.is_empty() && !words.off.is_empty() && !all.contains(&words) {
                    all.push(words);
                }
            }
        }
        all
    }

    /// Writes the draft.
    ///
    /// # Errors
    /// It does not load.
    pub fn write(&self, options: &LearnOptions) -> Result<LearnedDevice, LearnError> {
        let toml = self.description(options);
        let texts = Vec::from_iter(self.evidence.iter().map(|named| named.transcript.canonical()));
        let names = self.evidence.iter().map(|named| evidence_name(&named.name));
        let files = Vec::from_iter(names.zip(texts.iter().map(String::as_bytes)));
        let folder = DeviceFolder::in_memory(Path::new("draft"), &files);
        let spec = DeviceSpec::parse(Path::new("device.toml"), &toml, &folder).map_err(LearnError::Broken)?;

        let mut left_out = vec![LeftOut::List, LeftOut::ListStatus];
        left_out.extend(self.plug.is_some().then_some(LeftOut::OtherPlugs));
        left_out.extend(self.has_login().then_some(LeftOut::Login));

        let proof = EvidenceCheck::default();
        let mut learned = LearnedDevice { toml, recorded: None, notes: self.notes(), proof, spec };
        learned.leave_out(&left_out);
        call::add(&mut learned, &self.evidence);
        sandbox::add(&mut learned, &self.evidence);
        Ok(learned)
    }

    fn has_login(&self) -> bool {
        let mut calls = self.evidence.iter().map(|named| CallTemplate::from_header(&named.transcript.header));
        calls.any(|call| call.is_none_or(|call| call.holds_password()))
    }

    fn description(&self, options: &LearnOptions) -> String {
        let mut device = description::device(&self.evidence, options, None);
        device.set("unchecked-login", list(["user", "password"]));

        let PowerFacts { off_delay, on_delay, .. } = self.facts;
        let plant = table! {
            "plugs" => description::plugs([(self.plug.as_deref().unwrap_or(ONLY_PLUG), Power::On)]),
            "delay" => braces! { "off" => off_delay, "on" => on_delay, "soft-off" => off_delay },
        };

        let face = introduced(
            "Each request gets the answer that it got in the same power state in these recordings.",
            table! { "recordings" => list(played(&self.evidence).map(|named| evidence_name(&named.name))) },
        );
        Description { transcripts: &self.evidence, device, plant, face: ("replay", face) }.text()
    }

    fn notes(&self) -> Vec<LearnNote> {
        let mut notes = Vec::new();
        let mut add = |certainty, about, text: String| {
            notes.push(LearnNote::new(certainty, about, escape_controls(&text)));
        };

        for reading in &self.facts.readings {
            add(
                Certainty::Certain,
                "status",
                format!("the answer to {} changes with the power state", reading.request),
            );
        }
        for (command, request) in &self.facts.commands {
            add(Certainty::Certain, "orders", format!("{request} is the power command \"{command}\""));
        }
        for (power, delay) in [(Power::Off, self.facts.off_delay), (Power::On, self.facts.on_delay)] {
            if delay > Duration::ZERO {
                let text = format!("{} takes about {}", timing::switching(power), duration::format(delay));
                add(Certainty::Likely, "delay", text);
            }
        }
        if self.facts.readings.is_empty() {
            let text = "the agent never reads a state, so no recording shows that a plug was switched";
            add(Certainty::Unknown, "status", text.to_owned());
        }
        notes
    }
}

/// Returns the recordings whose actions have all worked. A list is left out, because it shows other plugs too.
fn played(evidence: &[NamedTranscript]) -> impl Iterator<Item = &NamedTranscript> {
    evidence.iter().filter(|named| {
        let acts = acts_of(named);
        let is_list =
            named.transcript.actions().iter().all(|it| it.name().is_some_and(|it| it.starts_with("list")));
        !is_list && acts.iter().all(AgentAction::has_worked)
    })
}
