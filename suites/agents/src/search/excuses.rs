//! Decides whether a finding is known, and whether it fails the run.

use crate::execution::discovery::AgentUnderTest;
use crate::model::agent::{Agent, AgentChoice};
use crate::model::excuse::Excuse;
use crate::model::finding::Finding;
use crate::model::harm::Symptom;
use crate::model::job;
use crate::search::plan::Plan;

/// Marks a finding as known and as excused, as far as the plan allows.
pub(crate) fn apply(plan: &Plan, subject: &AgentUnderTest, finding: &mut Finding) {
    let list = &plan.expected;
    let listed = listed_reason(plan, subject, finding);
    let known_bug = if is_installed(plan, &subject.agent) && subject.earlier.is_none() {
        list.recognise(subject.agent.name(), &subject.code_checksum(), finding)
    } else {
        None
    };
    let library_bug = finding.library_bug().map(|bug| bug.describe().to_owned());
    finding.known = library_bug.clone().or_else(|| known_bug.clone());
    if finding.expected.is_some() {
        return;
    }

    if let Some(reason) = listed {
        finding.set_excuse(Excuse::Listed, Some(reason));
    } else if finding.symptom == Some(Symptom::ToolMisreads) {
        finding.set_excuse(Excuse::ToolBug, None);
    } else if library_bug.is_some() && list.has_released_agents() {
        finding.set_excuse(Excuse::LibraryBug, library_bug);
    } else if list.tolerates(finding.harm()) {
        finding.set_excuse(Excuse::MilderHarm, None);
    } else if known_bug.is_some() && !finding.is_grave() && list.failing_harm().is_none() {
        // An agent that is unsafe or cannot fence must not pass because others know that.
        finding.set_excuse(Excuse::KnownBug, known_bug);
    } else if is_due_to_other_start(finding) && list.failing_harm().is_none() {
        finding.set_excuse(Excuse::NotPromised, None);
    } else if list.new_agents().contains(&finding.agent) && !finding.is_grave_for_new_agent() {
        finding.set_excuse(Excuse::NewAgent, None);
    }
}

/// Returns whether a finding will not fail the run.
pub(crate) fn is_excused(plan: &Plan, subject: &AgentUnderTest, finding: &Finding) -> bool {
    let mut finding = Finding { expected: None, ..finding.clone() };
    apply(plan, subject, &mut finding);
    finding.expected.is_some()
}

/// Returns the reason that an entry of the user's list gives.
fn listed_reason(plan: &Plan, subject: &AgentUnderTest, finding: &Finding) -> Option<String> {
    if list_applies_to(plan, subject) {
        return plan.expected.reason(finding);
    }
    // What a comparison finds is new, whatever is known about the library.
    plan.expected.library_reason(finding).filter(|_| subject.earlier.is_none())
}

/// A list that is pinned to some files applies only to an installed agent that consists of them.
pub(crate) fn list_applies_to(plan: &Plan, subject: &AgentUnderTest) -> bool {
    let Some(pinned) = plan.expected.pinned_files() else { return true };
    is_installed(plan, &subject.agent) && subject.fingerprint().matches_pins(pinned)
}

/// An agent that is named by its path, or gets variables such as PYTHONPATH, is one that the user works on.
fn is_installed(plan: &Plan, agent: &Agent) -> bool {
    let Agent::External(path) = agent else { return false };
    plan.environment.values().is_empty() && !plan.agents.contains(&AgentChoice::Path(path.clone()))
}

/// A fence agent has to work from either state. A user's own command was recorded from only one, and may be meant to
/// restart a server that runs already.
fn is_due_to_other_start(finding: &Finding) -> bool {
    finding.promise.is_some()
        && finding.power != job::usual_start(finding.action).to_string()
        && matches!(finding.symptom, Some(Symptom::Fails | Symptom::InterruptsNode))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use fencelab_exec::fingerprint::AgentFingerprint;

    use super::*;
    use crate::model::expected::KnownFindings;

    fn applies_to(expected: &KnownFindings, agent: &Agent, plan: &Plan) -> bool {
        let builtin =
            AgentUnderTest::load(Agent::Builtin("fence_ilo4".to_owned()), &plan.environment).unwrap();
        let fingerprint = AgentFingerprint::of(agent, &plan.environment);
        let subject = AgentUnderTest { agent: agent.clone(), fingerprint, ..builtin };
        list_applies_to(&Plan { expected: expected.clone(), ..plan.clone() }, &subject)
    }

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
        assert!(expected(&wide).unwrap_err().contains("needs `fault`"));
    }
}
