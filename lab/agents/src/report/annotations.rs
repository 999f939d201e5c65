//! Prints causes and unreached lines as workflow commands of GitHub Actions, which shows them beside the lines of a pull request.

use std::path::{Path, PathBuf};

use fencelab_common::report::github::{is_github_job, without_commands};
use fencelab_common::terminal::harmless;

use super::place;
use super::remarks::{self, SourceRemark};
use crate::outcome::RunOutcome;

/// Returns the text for standard output: the summary as it is, and in a job of GitHub Actions the annotations after it.
pub(crate) fn add_in_github_job(summary: String, outcome: &RunOutcome) -> String {
    if !is_github_job() {
        return summary;
    }
    // GitHub looks files up from the root of the repository, wherever the step runs.
    let root = std::env::var_os("GITHUB_WORKSPACE").filter(|root| !root.is_empty()).map(PathBuf::from);
    let root = root.or_else(|| std::env::current_dir().ok()).unwrap_or_default();
    without_commands(summary) + &render(outcome, &root)
}

fn render(outcome: &RunOutcome, root: &Path) -> String {
    remarks::collect(outcome, root).iter().map(|remark| command(remark, root)).collect()
}

fn command(remark: &SourceRemark<'_>, root: &Path) -> String {
    let file = remark.path.map(|path| format!("file={},", escape_property(&place::path_below(root, path))));
    let line = remark.path.map(|_| format!("line={},", remark.line));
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
    use fencelab_suites::{BreachClass, Finding, ReachGap, SourcePlace};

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
        outcome.report.sources.push(sample::source());
        outcome.report.unreached = vec![sample::unreached(3, ReachGap::NeverRan)];

        let text = render(&outcome, Path::new("/opt"));
        let [cause, hardware, unreached] = text.lines().collect::<Vec<_>>()[..] else { panic!("{text}") };
        let start = "::error file=a%2Cline=9%3A%3Ab,line=4,title=fencelab%3A no-false-off (unsafe)::off by fence_mine";
        assert!(
            cause.starts_with(start) && cause.contains(r"100%25\n::error::x%0AThe agent should"),
            "{cause}"
        );
        assert!(hardware.starts_with("::warning file=fence_mine,line=1,title="), "{hardware}");
        assert!(unreached.starts_with("::warning file=fence_mine,line=3,title="), "{unreached}");

        outcome.report.strict = true;
        assert!(render(&outcome, Path::new("/opt")).contains("::error file=fence_mine,line=3,"));
    }

    #[test]
    fn a_finding_in_an_installed_library_is_shown_at_the_changed_line_of_the_agent() {
        let place = Some(SourcePlace { path: "/usr/share/fence/fencing.py".to_owned(), ..sample::place() });
        let mut outcome = sample::outcome("same-behaviour", vec![Finding { place, ..sample::finding(4) }]);
        outcome.report.sources.push(sample::source());
        outcome.report.sources[0].statements[1].changed = true;

        assert!(render(&outcome, Path::new("/opt")).starts_with("::error file=fence_mine,line=2,"));
    }
}
