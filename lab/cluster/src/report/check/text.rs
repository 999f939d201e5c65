//! The JSON of `fencelab check`, and its text for a terminal.

use fencelab_check::{Brevity, CheckAnswer, CheckReport, CheckVerdict, ClusterTool, TextLine};
use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::terminal;
use fencelab_common::terminal::{harmless, wrap_text};
use serde::{Deserialize, Serialize};

/// The width of prose on a wider terminal, or in a file.
const WIDTH_MAX: u16 = 100;
/// The rows of one screen that are left above the verdict.
const ROWS_MAX: usize = 35;

/// The JSON of a check, which begins with its answer.
#[derive(Deserialize, Serialize)]
pub(crate) struct CheckFile {
    /// The first reports have none.
    answer: Option<CheckAnswer>,
    #[serde(flatten)]
    pub(crate) report: CheckReport,
}

impl CheckFile {
    pub(crate) fn new(report: CheckReport) -> Self {
        Self { answer: Some(report.answer()), report }
    }

    fn answer(&self) -> CheckAnswer {
        self.answer.clone().unwrap_or_else(|| self.report.answer())
    }

    pub(crate) fn conclusion(&self) -> Conclusion {
        let answer = match self.report.verdict {
            CheckVerdict::Passed => Answer::Passed,
            CheckVerdict::Failed => Answer::Failed,
            CheckVerdict::Unknown => Answer::Undecided,
        };
        Conclusion::new(answer, format!("{}: {}", answer.label(), self.answer().what))
    }

    pub(crate) fn whole_text(&self) -> String {
        self.text(Brevity::Whole, ClusterTool::default())
    }

    /// Returns the first brevity whose text fits one screen. If none does, the plan is not left out in vain.
    pub(crate) fn brevity_for_screen(&self, tool: ClusterTool) -> Brevity {
        let width = usize::from(width());
        let rows = |line: &str| line.chars().count().div_ceil(width).max(1);
        let fits = |brevity: &Brevity| self.text(*brevity, tool).lines().map(rows).sum::<usize>() <= ROWS_MAX;
        Brevity::ALL
            .into_iter()
            .filter(|brevity| *brevity > Brevity::Whole)
            .find(fits)
            .unwrap_or(Brevity::Names)
    }

    pub(crate) fn text(&self, brevity: Brevity, tool: ClusterTool) -> String {
        self.report.lines(&self.answer(), brevity, tool).iter().map(render).collect()
    }
}

fn width() -> u16 {
    terminal::width().map_or(WIDTH_MAX, |width| width.min(WIDTH_MAX))
}

fn render(line: &TextLine) -> String {
    let prefix = harmless(&line.prefix);
    let width = (!line.is_verbatim).then(width);
    format!("{prefix}{}\n", wrap_text(&harmless(&line.text), prefix.chars().count(), width))
}
