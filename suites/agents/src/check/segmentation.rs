//! `segmentation`: the verdict does not depend on how the bytes are cut.

use fencelab_devices::fault::{Fault, FaultTrait};

use super::advice::{AdviceRow, AgentAdvice};
use super::contract::check_contract;
use super::definition::{
    Checker, FindingKey, GuessRule, JudgedCase, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use super::every_action;
use super::health::must_succeed;
use crate::model::case::Case;
use crate::model::property::Property;
use crate::model::protocol::is_stream;
use crate::model::run::AgentRun;
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::Segmentation,
    checker: Checker::Outcome(judge),
    is_exercised_by: |_, _| true,
    runs: PropertyRuns::ONCE,
    skip_reason: |target| (!is_stream(target.spec)).then_some(NEEDS_STREAM),
    directed_cases: |_| Vec::new(),
    search: SearchScope::SplitAnswers,
    control_case: |case| Some(Case { faults: Vec::new(), ..case.clone() }),
    same_cause: SameCause::Never,
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[AdviceRow {
        class: BreachClass::Refusal,
        action: None,
        advice: AgentAdvice {
            should: "keep reading until the answer is complete",
            why: "A network may split an answer anywhere, so the agent has to keep reading until the answer \
                  is complete.",
        },
    }],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

/// The reason why it does not apply to a device.
pub(crate) const NEEDS_STREAM: &str =
    "the protocol uses datagrams, and this check applies only to byte streams";

fn judge(&JudgedCase { case, run, spec, .. }: &JudgedCase<'_>) -> Option<CheckResult> {
    let applies = is_stream(spec) && is_cut_only(case) && must_succeed(case, spec);
    applies.then(|| check(case, run))
}

/// Returns whether the case has faults, and all of them only split the bytes into pieces.
pub(crate) fn is_cut_only(case: &Case) -> bool {
    let is_cut = |fault: &Fault| fault.kind.has(FaultTrait::OnlySplits);
    !case.faults.is_empty() && case.faults.iter().all(is_cut)
}

/// Checks that the agent still does what the contract says when a byte stream arrives in pieces and nothing
/// else is wrong.
///
/// Networks do not split datagrams, so this property does not apply to devices that use them. Reports then
/// say "not run", and why.
pub fn check(case: &Case, run: &AgentRun) -> CheckResult {
    let Err(flaw) = check_contract(case, run) else {
        return CheckResult::Held(PassEvidence::ActionWorked(case.action));
    };
    let class = every_action::breach_class(case.action, &run.exit);
    let evidence = format!("`{}` on a healthy device whose answers arrive in pieces: {flaw}", case.action);
    CheckResult::broken(DEFINITION.property, class, evidence)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::Action;
    use crate::model::timeline::{ChangeCause, PlugTimeline};

    #[test]
    fn cuts_change_nothing() {
        let s = Duration::from_secs;
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        assert!(!is_cut_only(&case));
        case.faults = Fault::parse_all("split(3)@from-device + split-word(key)").unwrap();
        assert!(is_cut_only(&case));
        let on = PlugTimeline::new([("1".to_owned(), Power::On)]);
        let off = on.clone().with_change(s(1), "1", Power::Off, ChangeCause::Command);
        assert!(check(&case, &AgentRun::for_test(off, 0, s(2))).is_held());
        let class =
            |exit| check(&case, &AgentRun::for_test(on.clone(), exit, s(2))).into_breach().unwrap().class;
        assert_eq!(class(1), BreachClass::Refusal);
        assert_eq!(class(0), BreachClass::Lie);
        case.faults.extend(Fault::parse_all("drop").unwrap());
        assert!(!is_cut_only(&case));
    }
}
