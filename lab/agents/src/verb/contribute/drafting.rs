//! Learns the draft of a contribution, with the help of the recorded agent if that is at hand.

use std::path::{Path, PathBuf};

use clap::Args;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::print_notice;
use fencelab_exec::programs::find_program;
use fencelab_learn::{LearnOptions, NamedTranscript};
use fencelab_recorder::import::marks::{ActionMarker, StatedAction};
use fencelab_suites::draft_choice::{ChosenDraft, DraftClient, DraftKind, choose_draft};
use fencelab_transcript::Transcript;
use fencelab_transcript::call::CallTemplate;

use super::sources::SourceRecording;
use crate::network::NetworkArgs;
use crate::verb::learn::{agent_variables, describe_failure, find_agent};
use crate::wire_marks;

// These options say how the device is made and checked.
#[derive(Args, Debug)]
pub(super) struct DraftingArgs {
    /// The recorded agent, which must work on the cleaned device. The default is the installed fence agent of that
    /// name.
    #[arg(long, value_name = "PATH")]
    agent: Option<PathBuf>,
    /// The plug that was switched off and on again, in a recording that does not name it.
    #[arg(long, value_name = "NAME")]
    plug: Option<String>,
    #[command(flatten)]
    network: NetworkArgs,
}

impl DraftingArgs {
    /// Returns the agent of the recordings. A transcript may be a stranger's, so it can only name an installed fence agent.
    pub(super) fn find_agent(&self, sources: &[SourceRecording]) -> Result<Option<PathBuf>, VerbError> {
        self.network.apply();
        if let Some(agent) = &self.agent {
            return find_agent(agent).map(Some);
        }
        let name = recorded_agent(sources).filter(|name| name.starts_with("fence_") && !name.contains('/'));
        Ok(name.and_then(|name| find_program(&name)))
    }

    /// Marks a single session as an off that is followed by an on, if only that makes a device of it.
    pub(super) fn mark_session(&self, sources: &mut [SourceRecording]) {
        let [source] = sources else { return };
        let Some(named) = source.named_mut() else { return };
        if is_learnable(named) {
            return;
        }

        let mut completed = named.clone();
        wire_marks::complete(&mut completed.transcript);
        if is_learnable(&completed) {
            *named = completed;
            return;
        }
        let Some(transcript) = self.mark_as_reboot(&completed.transcript) else { return };
        let marked = NamedTranscript { transcript, ..completed };
        if is_learnable(&marked) {
            print_notice(format!(
                "{} is read as an off that is followed by an on. If the plug was switched in the other order, mark the \
                 two actions with `fencelab import --action on,off`",
                named.name
            ));
            *named = marked;
        }
    }

    fn mark_as_reboot(&self, transcript: &Transcript) -> Option<Transcript> {
        let actions = transcript.actions();
        if actions.len() > 1 {
            return None;
        }
        let plug = self.plug.clone().or_else(|| Some(actions.first()?.plug()?.to_owned()));
        let mut marker =
            ActionMarker::new(vec![StatedAction { action: "reboot".to_owned(), plug, exit: None }]);
        let mut events = Vec::new();
        for event in &transcript.events {
            events.extend(marker.push(event).ok()?);
        }
        events.extend(marker.finish().ok()?.0);
        Some(Transcript { header: transcript.header.clone(), events })
    }
}

fn is_learnable(named: &NamedTranscript) -> bool {
    choose_draft(std::slice::from_ref(named), &LearnOptions::default(), DraftClient::Unknown).is_ok()
}

/// Returns the name of the agent whose call the recordings have.
pub(super) fn recorded_agent(sources: &[SourceRecording]) -> Option<String> {
    let mut transcripts = sources.iter().filter_map(SourceRecording::transcript);
    transcripts.find_map(|transcript| Some(CallTemplate::from_header(&transcript.header)?.program))
}

/// Chooses the draft as `learn` does. With an agent, it fails unless that agent works on the draft.
pub(super) fn choose(named: &[NamedTranscript], agent: Option<&Path>) -> Result<ChosenDraft, VerbError> {
    let client = agent.map_or(DraftClient::Unknown, |agent| DraftClient::Agent(agent, agent_variables(&[])));
    let chosen = choose_draft(named, &LearnOptions::default(), client)
        .map_err(|error| VerbError::new(ExitKind::Input, describe_failure(&error, named)))?;

    let flaw = match &chosen.kind {
        DraftKind::Refuted(flaw) => flaw.as_str(),
        DraftKind::Unproved | DraftKind::UnprovedReplay { .. } if agent.is_some() => {
            "it cannot repeat the recorded actions"
        }
        _ => return Ok(chosen),
    };
    Err(VerbError::new(ExitKind::Input, format!("the agent does not work on the device: {flaw}")))
}
