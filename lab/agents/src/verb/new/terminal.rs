//! Prints the progress of a session, and asks its questions.

use std::collections::BTreeSet;
use std::time::Duration;

use fencelab_common::terminal::{harmless, harmless_lines, print_notice};
use fencelab_new::Error;
use fencelab_new::call::RecordedCall;
use fencelab_new::plan::RecordingPlan;
use fencelab_new::plug::describe_plug;
use fencelab_new::user::{Progress, SessionUser};
use fencelab_transcript::{Transcript, review};

use super::failure::terminal_error;
use super::masking::CallMasker;
use super::recorder::Recorder;
use crate::questions::Questions;

/// The time for an answer. A plug must not stay off because the user has left the terminal.
const ANSWER_LIMIT: Duration = Duration::from_secs(60);

pub(super) struct SessionTerminal<'a> {
    recorder: &'a Recorder<'a>,
    /// The terminal, until the user has been asked whether a machine is off.
    questions: Option<&'a mut Questions>,
    masker: CallMasker,
    /// The warnings that were printed.
    warnings: BTreeSet<String>,
}

impl<'a> SessionTerminal<'a> {
    pub(super) fn new(
        recorder: &'a Recorder<'a>,
        plan: &RecordingPlan,
        first_status: Option<&RecordedCall>,
        questions: &'a mut Questions,
    ) -> Self {
        Self {
            recorder,
            // With --yes, a script may be running on a terminal that nobody watches.
            questions: (questions.has_terminal() && !recorder.args.yes).then_some(questions),
            masker: start_masking(recorder, plan, first_status),
            warnings: BTreeSet::new(),
        }
    }
}

fn start_masking(
    recorder: &Recorder<'_>,
    plan: &RecordingPlan,
    first_status: Option<&RecordedCall>,
) -> CallMasker {
    let mut masker = CallMasker::new(&recorder.agent.program);
    let known =
        recorder.args.keep.iter().chain(&plan.plugs).chain([&recorder.args.device, &recorder.login.user]);
    known.for_each(|value| masker.sorter.keep(value));
    if let Some(transcript) = first_status.and_then(|status| status.transcript.as_ref()) {
        masker.note_call(transcript);
    }
    masker
}

impl SessionUser for SessionTerminal<'_> {
    fn tell(&self, progress: Progress<'_>) {
        eprintln!("{}", describe(progress));
    }

    fn can_answer(&self) -> bool {
        self.questions.is_some()
    }

    fn has_lost_power(&mut self, plug: &str) -> Result<Option<bool>, Error> {
        let Some(questions) = self.questions.take() else { return Ok(None) };
        let question = format!(
            "The agent has switched {} off. Has the machine that you meant really lost power? \
             [y/n, or Enter if you cannot tell]",
            harmless(&describe_plug(plug))
        );
        let answer = questions.ask_within(&question, ANSWER_LIMIT, &|| self.recorder.is_interrupted());
        Ok(match answer.map_err(terminal_error)?.to_lowercase().as_str() {
            "y" | "yes" => Some(true),
            "n" | "no" => Some(false),
            _ => None,
        })
    }

    fn note_call(&mut self, transcript: &mut Transcript) {
        let identity = &self.recorder.args.identity;
        transcript.header.device = identity.device();
        identity.fill_header(&mut transcript.header);
        self.masker.note_call(transcript);
    }

    fn mask(&mut self, recordings: &mut [(String, Transcript)], plug_ids: &[String]) -> Result<(), Error> {
        plug_ids.iter().for_each(|id| self.masker.sorter.keep(id));
        let mut transcripts = Vec::from_iter(recordings.iter_mut().map(|(_, transcript)| transcript));
        self.masker
            .mask(&mut transcripts, self.questions.as_deref_mut(), &|| self.recorder.is_interrupted())
            .map_err(terminal_error)?;

        for (action, transcript) in recordings {
            if let Some(line) = review::review_transcript(transcript).suspects_line()
                && self.warnings.insert(line.clone())
            {
                print_notice(format_args!("{action}: {line}"));
            }
        }
        Ok(())
    }
}

fn describe(progress: Progress<'_>) -> String {
    match progress {
        Progress::Unwatched => {
            "  The agent does not list the states of all plugs, so fencelab may not see whether \
                                another plug changes state."
                .to_owned()
        }
        Progress::Waiting(plug) => {
            format!("  Waiting for an earlier command to switch {}.", describe_plug(plug))
        }
        Progress::Recorded { round, actions: [] } => format!("  {:14} (nothing to record)", round.name()),
        Progress::Recorded { round, actions } => format!("  {:14} {}", round.name(), actions.join(", ")),
        Progress::LeftOut(round) => {
            format!("  {:14} left out, because it may switch another plug again", round.name())
        }
        Progress::Suspicion(words) => format!("fencelab: warning: {}", harmless_lines(words)),
        Progress::Failed(error) => format!("fencelab: {}", harmless_lines(&error.to_string())),
        Progress::Restored { plug, power, is_confirmed } => {
            let doubt = if is_confirmed { "" } else { " The agent cannot confirm that, so check the plug." };
            format!("Restored: {} is {power}.{doubt}", describe_plug(plug))
        }
    }
}
