//! Decides whether a device fits the transcripts that it names as its evidence.
//!
//! `fencelab test` refuses a device that does not fit, and `fencelab learn` calls no such draft ready. Both ask here.

use std::path::Path;
use std::sync::Arc;

use fencelab_devices::DeviceSpec;
use fencelab_devices::corpus::DeviceFolder;
use fencelab_transcript::Transcript;
use fencelab_transcript::actions::ActionKind;
use fencelab_verify::{Comparison, DifferenceWeight, WeightedDifference, verify_evidence};

use crate::device::{LearnedDevice, NamedTranscript, evidence_name};
use crate::difference::AnswerDifference;
use crate::error::LearnError;
use crate::story::EvidenceLine;

/// The comparison of a device with one transcript of its evidence.
#[derive(Debug)]
pub struct EvidenceFit {
    /// What agrees and what differs, or why the two cannot be compared.
    pub comparison: Result<Comparison, String>,
    checks_details: bool,
}

impl EvidenceFit {
    /// Compares a device with the transcript of this name in its folder. Returns `None` if the device does not claim
    /// to answer it.
    #[must_use]
    pub fn of(spec: &Arc<DeviceSpec>, name: &str) -> Option<Self> {
        // Only its agent can prove a draft that leaves something out.
        if !spec.provenance.left_out.is_empty() {
            return None;
        }
        let transcript = match spec.folder.transcript(name) {
            Ok(transcript) => transcript,
            Err(error) => return Some(Self { comparison: Err(error.to_string()), checks_details: true }),
        };
        // A call that was meant to fail leaves nothing to compare.
        if transcript.header.extra.contains_key("trial") {
            return None;
        }

        // A draft need not have each detail, such as the moment of a change, where an agent can show that it works.
        let checks_details = !spec.is_draft() || !can_be_repeated(&transcript);
        let comparison = verify_evidence(spec, NamedTranscript { name: name.to_owned(), transcript });
        Some(Self { comparison: comparison.map_err(|error| error.to_string()), checks_details })
    }

    /// Returns the differences for which the device is refused, the gravest first.
    #[must_use]
    pub fn misfits(&self) -> Vec<&WeightedDifference> {
        let Ok(comparison) = &self.comparison else { return Vec::new() };
        let mut weights = vec![DifferenceWeight::Switching, DifferenceWeight::Identity];
        weights.extend(self.checks_details.then_some(DifferenceWeight::Detail));
        weights.into_iter().flat_map(|weight| comparison.of_weight(weight)).collect()
    }
}

/// Returns whether a transcript has a whole call of an agent. A walk is none.
fn can_be_repeated(transcript: &Transcript) -> bool {
    let mut actions = transcript.actions().into_iter();
    actions.any(|it| it.exit().is_some() && it.kind() != ActionKind::Unknown && it.name() != Some("walk"))
}

impl LearnedDevice {
    /// Loads the draft as it would be stored, and adds to its proof each difference for which a test would refuse it.
    /// A draft that has failed its proof already is not compared again.
    ///
    /// # Errors
    /// The draft does not load.
    pub fn check_evidence(&mut self, transcripts: &[NamedTranscript]) -> Result<(), LearnError> {
        if !self.proof.serves() {
            return Ok(());
        }

        let folder = self.with_files(transcripts, |files| DeviceFolder::in_memory(Path::new("draft"), files));
        let stored = DeviceSpec::load(folder).map_err(LearnError::Broken)?;
        for named in transcripts {
            let Some(fit) = EvidenceFit::of(&stored, evidence_name(&named.name)) else { continue };
            for misfit in fit.misfits() {
                self.proof.asked += 1;
                self.proof.differences.push(as_answer_difference(misfit, &named.name));
            }
        }
        Ok(())
    }
}

fn as_answer_difference(misfit: &WeightedDifference, file: &str) -> AnswerDifference {
    AnswerDifference {
        // A difference without a line is one in the header.
        place: EvidenceLine { file: file.into(), line: misfit.line.unwrap_or(1) },
        request: misfit.subject.clone(),
        recorded: misfit.recorded.clone(),
        learnt: misfit.emulated.clone(),
        power: true,
    }
}
