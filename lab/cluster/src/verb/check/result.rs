//! The result of `fencelab check`, in the form of each report.

use std::path::{Path, PathBuf};

use fencelab_base::shell::shell_quote;
use fencelab_check::{Brevity, CheckFinding, CheckVerdict, ClusterTool, Severity};
use fencelab_common::conclusion::Conclusion;
use fencelab_common::exit::VerbError;
use fencelab_common::report::envelope::{Envelope, ReportKind};
use fencelab_common::report::github;
use fencelab_common::report::junit_file;
use fencelab_common::report::publish::VerbResult;
use fencelab_common::terminal;
use fencelab_common::terminal::TermPainter;
use quick_junit::{TestCase, TestCaseStatus, TestSuite};

use super::CheckArgs;
use crate::report::check as page;
use crate::report::check::text::CheckFile;

pub(super) struct CheckResult<'a> {
    pub(super) args: &'a CheckArgs,
    /// The name of all input.
    pub(super) source: &'a str,
    pub(super) file: CheckFile,
    pub(super) tool: ClusterTool,
}

impl CheckResult<'_> {
    fn next_command(&self) -> String {
        let CheckArgs { files, corosync, probe, .. } = self.args;
        let report = &self.file.report;
        let mut inputs = String::from_iter(files.iter().map(|path| argument(path)));
        if report.verdict == CheckVerdict::Passed && *probe {
            inputs.extend(corosync.as_deref().map(argument));
            return format!("To see what a failure does: fencelab drill{inputs}");
        }
        if report.verdict == CheckVerdict::Passed && !report.nodes.is_empty() {
            return "To ask the real devices, run on a cluster node: fencelab check --probe".to_owned();
        }

        let options = self.repeated_options();
        if report.nodes.is_empty() && !files.is_empty() {
            return format!(
                "To add the configuration: pcs config | fencelab check -{}",
                without_stdin(files)
            );
        }
        // Old logs show their failure whatever the plan changes.
        if report.plan.fixes.is_empty() || files.is_empty() || *probe || !report.fencings.is_empty() {
            return format!("To check again after a change: fencelab check{inputs}{options}");
        }
        let script = script_name(files);
        format!(
            "To try the plan, save its commands as {script} and run: fencelab check{inputs} {script}{options}"
        )
    }

    /// Returns the options that decide the verdict.
    fn repeated_options(&self) -> String {
        let CheckArgs { corosync, accept, probe, no_rehearsal, .. } = self.args;
        let mut options =
            String::from_iter(corosync.iter().map(|path| format!(" --corosync{}", argument(path))));
        options.extend(accept.iter().map(|it| format!(" --accept {}", shell_quote(&it.to_string()))));
        options.extend(probe.then_some(" --probe"));
        options.extend(no_rehearsal.then_some(" --no-rehearsal"));
        options
    }
}

/// Returns a name for the plan's commands that no input has. The plan builds on the commands in the inputs.
fn script_name(files: &[PathBuf]) -> String {
    let is_free = |name: &String| files.iter().all(|path| !path.ends_with(name));
    let numbered = (2..).map(|number| format!("fix{number}.sh"));
    std::iter::once("fix.sh".to_owned()).chain(numbered).find(is_free).unwrap_or_default()
}

/// Returns a path as a further word of a command.
fn argument(path: &Path) -> String {
    let is_like_option = path != "-" && path.to_string_lossy().starts_with('-');
    let path = if is_like_option { &Path::new(".").join(path) } else { path };
    format!(" {}", shell_quote(&path.to_string_lossy()))
}

fn without_stdin(files: &[PathBuf]) -> String {
    files.iter().filter(|path| *path != "-").map(|path| argument(path)).collect()
}

impl VerbResult for CheckResult<'_> {
    fn verb(&self) -> &str {
        "check"
    }

    fn conclusion(&self) -> Conclusion {
        self.file.conclusion().with_next(Some(self.next_command()))
    }

    fn details(&self, _: TermPainter) -> String {
        self.file.whole_text()
    }

    fn text(&self, conclusion: &Conclusion, pen: TermPainter) -> String {
        let brevity =
            if self.args.verbose { Brevity::Whole } else { self.file.brevity_for_screen(self.tool) };
        let details = self.file.text(brevity, self.tool);
        let is_shortened = details != self.file.text(Brevity::Whole, self.tool);
        let hint = is_shortened.then(|| "Add --verbose to see the whole report.".to_owned());
        let conclusion = conclusion.clone().with_notes(hint);
        github::without_commands(conclusion.after(&details, terminal::width(), pen))
    }

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError> {
        Envelope::around_answer(ReportKind::Check, conclusion, &self.file).render_ascii()
    }

    fn junit(&self) -> Vec<TestSuite> {
        let report = &self.file.report;
        let mut suite = TestSuite::new(report.cluster.as_deref().unwrap_or(self.source));
        suite.add_test_cases(report.findings.iter().map(test_case));
        vec![suite]
    }

    fn html(&self, _: &Conclusion) -> String {
        page::html(self.source, &self.file.report)
    }
}

fn test_case(finding: &CheckFinding) -> TestCase {
    let status = match finding.severity {
        _ if finding.accepted => TestCaseStatus::skipped(),
        Severity::Error | Severity::Warning => junit_file::failure(),
        Severity::Unknown => junit_file::error(),
        Severity::Note => TestCaseStatus::success(),
    };
    let names = [finding.kind.name().to_owned()]
        .into_iter()
        .chain(finding.devices.iter().chain(&finding.nodes).cloned());
    junit_file::case("check", &Vec::from_iter(names).join(" "), status, &finding.reason)
}
