//! Prints causes and unreached lines as workflow commands of GitHub Actions, which shows them beside the lines of a pull request.

use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};

use fencelab_suites::BreachClass;

use super::remarks::{self, SourceRemark};
use super::{differences, place};
use crate::outcome::RunOutcome;
use crate::terminal::harmless;

/// Returns the text for standard output: the summary as it is, and in a job of GitHub Actions the annotations after it.
pub(crate) fn add_in_github_job(summary: String, outcome: &RunOutcome) -> String {
    if std::env::var_os("GITHUB_ACTIONS").is_none_or(|value| value != "true") {
        return summary;
    }
    // GitHub looks files up from the root of the repository, wherever the step runs.
    let root = std::env::var_os("GITHUB_WORKSPACE").filter(|root| !root.is_empty()).map(PathBuf::from);
    let root = root.or_else(|| std::env::current_dir().ok()).unwrap_or_default();
    // The summary quotes agents and their source, and GitHub must not take any line of that for a command. So commands
    // are switched off while it is printed. The word that switches them on again is random, so that no agent can print
    // it.
    let token = format!("fencelab-{:016x}", RandomState::new().hash_one(()));
    format!("::stop-commands::{token}\n{summary}::{token}::\n{}", render(outcome, &root))
}

fn render(outcome: &RunOutcome, root: &Path) -> String {
    let report = &outcome.report;
    let failures = outcome.failures().map(|(_, findings)| findings);
    let groups = failures.chain(differences::groups(outcome, BreachClass::CheckOnHardware));
    // GitHub shows only the first ten of a level, and in a strict run all are errors. A failure matters more than a line that was left out.
    let causes = groups.filter_map(|findings| remarks::for_findings(report, &findings));
    let unreached = report.unreached.iter().map(|line| remarks::for_unreached(report, line));
    causes.chain(unreached).map(|remark| command(&remark, root)).collect()
}

fn command(remark: &SourceRemark<'_>, root: &Path) -> String {
    let file = remark.path.map(|path| format!("file={},", escape_property(&place::path_below(root, path))));
    let line = remark.line.map(|line| format!("line={line},"));
    format!(
        "::{} {}{}title={}::{}\n",
        remark.level.name(),
        file.unwrap_or_default(),
        line.unwrap_or_default(),
        escape_property(&format!("fencelab: {}", remark.title)),
        escape_data(&remark.message)
    )
}

fn escape_data(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

fn escape_property(text: &str) -> String {
    escape_data(&harmless(text)).replace(':', "%3A").replace(',', "%2C")
}

#[cfg(test)]
mod tests {
    use fencelab_suites::{Finding, ReachGap, SourcePlace};

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn each_cause_and_each_unreached_line_is_one_command() {
        let place = SourcePlace { path: "/opt/a,line=9::b".to_owned(), ..sample::place() };
        let lie =
            Finding { place: Some(place), evidence: "100%\n::error::x".to_owned(), ..sample::finding(4) };
        let twin = Finding { id: "1badcafe".to_owned(), ..lie.clone() };
        let other = |class| Finding { class, expected: Some("no failure".to_owned()), ..sample::finding(4) };
        let findings = vec![lie, twin, other(BreachClass::CheckOnHardware), other(BreachClass::Change)];
        let mut outcome = sample::outcome("same-behaviour", findings);
        outcome.report.unreached = vec![sample::unreached(3, ReachGap::NeverRan)];

        let text = render(&outcome, Path::new("/opt"));
        let [cause, hardware, unreached] = text.lines().collect::<Vec<_>>()[..] else { panic!("{text}") };
        let start = "::error file=a%2Cline=9%3A%3Ab,line=4,title=fencelab%3A no-false-off (unsafe)::off by fence_mine";
        assert!(
            cause.starts_with(start) && cause.contains(r"100%25\n::error::x%0AThe agent should"),
            "{cause}"
        );
        assert!(hardware.starts_with("::warning file=fence_mine,title="), "{hardware}");
        assert!(unreached.starts_with("::warning file=fence_mine,line=3,title="), "{unreached}");

        outcome.report.strict = true;
        assert!(render(&outcome, Path::new("/opt")).contains("::error file=fence_mine,line=3,"));
    }
}
