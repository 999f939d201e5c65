//! Applies a plan's expected findings to its report.

use std::collections::BTreeSet;
use std::path::PathBuf;

use sha2::{Digest, Sha256};

use crate::model::agent::{Agent, AgentChoice};
use crate::model::cell::ReportCell;
use crate::model::expected::KnownFindings;
use crate::model::sources::sources;
use crate::report::Report;
use crate::search::pair::TestPair;
use crate::search::plan::Plan;

/// Marks each finding that the plan expects, so that it no longer fails its cell of the report.
///
/// It also fills `report.mended` with the findings that the plan expects, but a complete search has not found.
pub(super) fn apply(plan: &Plan, pairs: &[TestPair], report: &mut Report) {
    let expected = &plan.expected;
    let agents: BTreeSet<_> = pairs.iter().map(|pair| &pair.subject.agent).collect();
    let excused: BTreeSet<String> = agents
        .into_iter()
        .filter(|agent| applies_to(expected, agent, plan))
        .map(ToString::to_string)
        .collect();
    let is_compared = |label: &str| plan.earlier.keys().any(|agent| agent.to_string() == label);
    report.mark_expected(&|finding| {
        if excused.contains(&finding.agent)
            && let Some(reason) = expected.reason(finding)
        {
            return Some(reason);
        }
        // What a comparison finds is new, whatever is known about the library.
        if is_compared(&finding.agent) { None } else { expected.library_reason(finding) }
    });
    // A finding that a partial search has not met may still be there.
    let is_narrowed = plan.action.is_some() || plan.power.is_some() || !plan.plugs.is_empty();
    let mut fully_searched = BTreeSet::new();
    for coverage in &report.coverage {
        // `shared` counts the cases that the agent played on its other devices instead of this one.
        let played_every_case = !is_narrowed && coverage.is_complete() && coverage.shared == 0;
        if played_every_case && excused.contains(&coverage.agent) {
            fully_searched.insert((&coverage.agent, &coverage.device));
        }
    }
    let cells: Vec<&ReportCell> =
        report.cells.iter().filter(|cell| fully_searched.contains(&(&cell.agent, &cell.device))).collect();
    report.mended = expected.find_fixed(&cells);
}

/// Returns whether the expected findings may excuse this agent in a run of this plan.
///
/// A file that is not pinned excuses any agent. A pinned one excuses only an installed agent that was not named by its path, gets
/// no variables, and consists of files with the pinned checksums.
fn applies_to(expected: &KnownFindings, agent: &Agent, plan: &Plan) -> bool {
    let Some(files) = expected.pinned_files() else { return true };
    let Agent::External(path) = agent else { return false };
    let is_listed = |file: &PathBuf| {
        let pinned_sum = file.file_name().and_then(|name| files.get(name.to_str()?));
        let sum = std::fs::read(file).map(|bytes| fencelab_base::hex::encode(&Sha256::digest(bytes)));
        matches!((sum, pinned_sum), (Ok(sum), Some(pinned_sum)) if sum == *pinned_sum)
    };
    // A variable such as PYTHONPATH can make an unchanged agent load other code.
    plan.environment.values().is_empty()
        && !plan.agents.contains(&AgentChoice::Path(path.clone()))
        && sources(path).iter().all(is_listed)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    const ONE: &str =
        "[[finding]]\nagent = '*'\ndevice = '*'\nproperty = 'bounded'\nfault = \"drop\"\nreason = 'waits'\n";

    fn expected(text: &str) -> Result<KnownFindings, String> {
        KnownFindings::parse(Path::new("known.toml"), text).map_err(|error| error.to_string())
    }

    #[test]
    fn a_pinned_file_excuses_only_the_very_files_of_an_installed_agent() {
        let folder = tempfile::tempdir().unwrap();
        let [path, library] = ["fence_ilo4", "common.py"].map(|name| folder.path().join(name));
        std::fs::write(&path, "import common\n").unwrap();
        std::fs::write(&library, "").unwrap();
        // As sha256sum prints them.
        let files = "[files]\nfence_ilo4 = '529927c04ce6f9240f12518d5e8520ad190577a24191e749b7fcb6502bb61c7a'\n\
                     'common.py' = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855'\n";
        let pinned = expected(&format!("{files}{ONE}")).unwrap();
        let agent = Agent::External(path.clone());
        let plan = Plan::new(Vec::new());
        assert!(applies_to(&pinned, &agent, &plan));
        assert!(!applies_to(
            &pinned,
            &agent,
            &Plan { agents: vec![AgentChoice::Path(path)], ..plan.clone() }
        ));
        let mut with_variable = plan.clone();
        with_variable.environment.set("PYTHONPATH", "/my/lib");
        assert!(!applies_to(&pinned, &agent, &with_variable));
        std::fs::write(&library, "changed = True\n").unwrap();
        assert!(!applies_to(&pinned, &agent, &plan));
        assert!(applies_to(&expected(ONE).unwrap(), &agent, &plan), "the user's own file is not pinned");

        let wide = format!("{files}{}", ONE.replace("\"drop\"", "\"*\""));
        assert!(expected(&wide).unwrap_err().contains("needs a fault"));
    }
}
