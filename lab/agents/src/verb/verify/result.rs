//! Judges the comparisons of `verify`, and gives the result in the form of each report.

use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::exit::VerbError;
use fencelab_common::report::envelope::{Envelope, ReportKind};
use fencelab_common::report::junit_file;
use fencelab_common::report::publish::VerbResult;
use fencelab_common::terminal::TermPainter;
use fencelab_suites::shell_quote;
use fencelab_verify::{Comparison, DifferenceWeight, FitVerdict};
use quick_junit::TestSuite;

use super::file::VerificationFile;
use super::{RecordingResult, print};

pub(super) struct VerifyResult {
    pub(super) recordings: Vec<RecordingResult>,
    /// Whether the user has named a device. Otherwise all devices were ranked.
    pub(super) has_device: bool,
    pub(super) is_strict: bool,
    pub(super) shows_all: bool,
}

impl VerifyResult {
    /// Judges a recording by the device that fits it best, and gives the reason in a sentence.
    fn judge(&self, result: &RecordingResult) -> (Answer, String) {
        let name = result.loaded.recording.name();
        let Some(fit) = result.fits.first() else {
            let protocol = result.loaded.recording.protocol();
            return (Answer::Undecided, format!("No device speaks {protocol}, the protocol of {name}."));
        };

        let (device, comparison) = (print::with_shape(fit), &fit.verification.comparison);
        let lighter =
            comparison.count(DifferenceWeight::Version) + comparison.count(DifferenceWeight::Detail);
        let lacks_switching = comparison.switching == 0 && !self.any_shows(|other| other.switching > 0);
        let lacks_command = !comparison.has_command && !self.any_shows(|other| other.has_command);
        match comparison.verdict() {
            FitVerdict::Differs if self.has_device => {
                (Answer::Failed, format!("{device} differs from {name}."))
            }
            FitVerdict::Differs => (Answer::Failed, format!("No device fits {name}.")),
            FitVerdict::NotCompared => {
                (Answer::Undecided, format!("Nothing in {name} could be compared with {device}."))
            }
            FitVerdict::Unidentified if !self.any_shows(|other| other.identity > 0) => (
                Answer::Undecided,
                format!("{device} switches like {name}, but that recording names no vendor."),
            ),
            _ if self.is_strict && lighter > 0 => (
                Answer::Failed,
                format!("{device} differs from {name} in details, which count with --strict."),
            ),
            _ if lacks_switching => (
                Answer::Undecided,
                format!("{device} has the identity of {name}, but no switching was compared."),
            ),
            _ if lacks_command => (
                Answer::Undecided,
                format!("{device} answers like {name}, but no power command was compared."),
            ),
            _ if self.is_strict && !comparison.gaps.is_empty() => (
                Answer::Undecided,
                format!("{device} fits {name}, but a part of switching was not compared."),
            ),
            _ => (Answer::Passed, format!("{device} fits {name}.")),
        }
    }

    /// One recording of a unit may say whose it is, and another how it switches.
    fn any_shows(&self, shows: fn(&Comparison) -> bool) -> bool {
        let mut fits = self.recordings.iter().filter_map(|result| result.fits.first());
        self.has_device && fits.any(|fit| shows(&fit.verification.comparison))
    }

    /// Returns the command that shows the differences of the best device of a ranking.
    fn next_command(&self, result: &RecordingResult) -> Option<String> {
        let fit = result.fits.first().filter(|_| !self.has_device)?;
        Some(format!("To see the differences: fencelab verify {} RECORDING", shell_quote(&fit.device)))
    }
}

impl VerbResult for VerifyResult {
    fn verb(&self) -> &str {
        "verify"
    }

    fn conclusion(&self) -> Conclusion {
        let judged = self.recordings.iter().map(|result| (self.judge(result), result));
        let Some(((answer, sentence), result)) = judged.min_by_key(|((answer, _), _)| *answer) else {
            return Conclusion::labelled(Answer::Undecided, "The files hold no recording.");
        };

        let sentence = match (answer, self.recordings.len(), result.fits.first()) {
            (Answer::Passed, count @ 2.., Some(fit)) if self.has_device => {
                format!("{} fits all {count} recordings.", fit.device)
            }
            (Answer::Passed, count @ 2.., _) => {
                format!("Each of the {count} recordings has a device that fits.")
            }
            _ => sentence,
        };
        Conclusion::labelled(answer, &sentence).with_next(self.next_command(result))
    }

    fn details(&self, _: TermPainter) -> String {
        if self.has_device {
            print::differences(&self.recordings, self.shows_all)
        } else {
            print::ranking(&self.recordings, self.shows_all)
        }
    }

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError> {
        let body = VerificationFile::new(&self.recordings, conclusion.answer);
        Envelope::new(ReportKind::Verify, conclusion, &body).render()
    }

    fn junit(&self) -> Vec<TestSuite> {
        let mut suite = TestSuite::new("recordings");
        for result in &self.recordings {
            let (answer, sentence) = self.judge(result);
            let name = result.loaded.recording.name();
            suite.add_test_case(junit_file::case("verify", name, junit_file::status(answer), &sentence));
        }
        vec![suite]
    }
}
