//! `validates`: incomplete calls are refused, `validate-all` accepts a complete one without contacting anything, and the
//! metadata from which a caller builds its calls is consistent.

use fencelab_devices::Power;

use super::advice::{AdviceRow, AgentAdvice, INCONSISTENT_METADATA};
use super::definition::{
    Checker, FindingKey, GuessRule, JudgedCase, PropertyDefinition, PropertyRuns, PropertyTarget, SameCause,
    SearchScope,
};
use super::every_action::quote_last_message;
use super::health::must_succeed;
use super::same_cause;
use crate::model::account::Account;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case, OptionMode};
use crate::model::change::CaseChange;
use crate::model::directed_case::DirectedCase;
use crate::model::metadata::{AgentMetadata, AgentParameter, MetadataError};
use crate::model::no_rights;
use crate::model::property::Property;
use crate::model::protocol::{self, PASSWORD, USER};
use crate::model::required::{self, ADDRESS, PLUG};
use crate::model::run::{AgentExit, AgentRun};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::Validates,
    checker: Checker::Rule(judge),
    is_exercised_by: |action, _| action != Action::Manpage,
    runs: PropertyRuns::ONCE,
    skip_reason: |_| None,
    directed_cases,
    search: SearchScope::WithoutDevice,
    control_case: |_| None,
    same_cause: SameCause::AsAnyOf(same_cause::GENERAL),
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[
        AdviceRow { class: BreachClass::Lie, action: Some(Action::Metadata), advice: INCONSISTENT_METADATA },
        AdviceRow {
            class: BreachClass::Lie,
            action: None,
            advice: AgentAdvice {
                should: "exit with 1, because its own metadata does not allow this call",
                why: "Cluster tools call `validate-all` to reject a configuration that cannot work, before it is \
                  needed.",
            },
        },
        AdviceRow {
            class: BreachClass::Refusal,
            action: None,
            advice: AgentAdvice {
                should: "accept a complete call, and contact nothing",
                why: "`validate-all` and `metadata` look only at their options. They have to work while the device \
                  cannot be reached.",
            },
        },
    ],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

/// A word that is no choice of any option.
const NO_CHOICE: &str = "no-such-choice";

/// Returns whether the action needs no device, or the call lacks an option. The properties of single actions leave such a case to this one.
pub(super) fn applies_to(case: &Case) -> bool {
    case.action.is_offline() || required::left_out(case).next().is_some()
}

fn judge(&JudgedCase { case, run, spec, metadata, .. }: &JudgedCase<'_>) -> Option<CheckResult> {
    applies_to(case).then(|| check(case, metadata, run, must_succeed(case, spec)))
}

fn broken(class: BreachClass, evidence: String) -> CheckResult {
    CheckResult::broken(DEFINITION.property, class, evidence)
}

/// Checks a run of an action that needs no device, or of a call that lacks an option. `is_complete` says whether the agent
/// must accept the call.
fn check(case: &Case, metadata: &AgentMetadata, run: &AgentRun, is_complete: bool) -> CheckResult {
    let action = case.action;
    let AgentExit::Code(code) = run.exit else {
        return CheckResult::not_exercised("the agent did not end by itself");
    };
    if action.is_offline() && run.made_contact {
        return broken(
            BreachClass::Refusal,
            format!("`{action}` contacted the device, but must work without it"),
        );
    }
    if let Some(flaw) = describe_flaw(case, metadata) {
        return match (run.target.changes.first(), code) {
            (Some(change), _) => {
                broken(BreachClass::WrongPlug, format!("`{action}` {flaw} switched plug {}", change.plug))
            }
            (None, 0) => broken(BreachClass::Lie, format!("`{action}` {flaw} succeeded")),
            (None, 2) if action == Action::Status => {
                broken(BreachClass::Lie, format!("`{action}` {flaw} reported off"))
            }
            (None, _) => CheckResult::Held(PassEvidence::CallRefused),
        };
    }
    if !is_complete || !action.is_offline() {
        return CheckResult::not_exercised("the metadata allows the agent to accept or to refuse this call");
    }
    if code != 0 {
        let evidence =
            format!("`{action}` refused a complete call with {}{}", run.exit, quote_last_message(run));
        return broken(BreachClass::Refusal, evidence);
    }
    if action == Action::Metadata
        && let Err(flaw) = check_metadata(&run.stdout, metadata)
    {
        return broken(BreachClass::Lie, flaw.to_string());
    }
    CheckResult::Held(PassEvidence::ActionWorked(action))
}

/// Describes why the call of a case must be refused, if it must.
fn describe_flaw(case: &Case, metadata: &AgentMetadata) -> Option<String> {
    if matches!(case.action, Action::Metadata | Action::Manpage) {
        return None;
    }
    if let Some(option) =
        required::left_out(case).find(|option| required::is_required(option, case, metadata))
    {
        return Some(format!("without the required option `{option}`"));
    }
    if case.action != Action::ValidateAll {
        return None;
    }
    let option = required::unlisted_choice(case, metadata)?;
    Some(format!("with a value of `{option}` that the metadata does not list"))
}

/// The way in which printed metadata cannot be relied on.
#[derive(Debug, thiserror::Error)]
enum MetadataFlaw {
    #[error(transparent)]
    Unreadable(#[from] MetadataError),
    #[error("the metadata has different actions or options in this call than in a plain `-o metadata`")]
    DependsOnCall,
    #[error("the option `{option}` replaces `{old}`, which the metadata does not list")]
    ObsoletesUnknown { option: String, old: String },
    #[error("the default of the option `{option}` is not a value of its type `{kind}`")]
    InvalidDefault { option: String, kind: String },
}

/// Checks that printed metadata is consistent, and offers the same as `usual`, which the agent printed when it got nothing but
/// the action on standard input.
fn check_metadata(text: &str, usual: &AgentMetadata) -> Result<(), MetadataFlaw> {
    let (printed, usual) = (AgentMetadata::parse(text)?, usual.printed());
    if printed.actions != usual.actions || !printed.parameters.keys().eq(usual.parameters.keys()) {
        return Err(MetadataFlaw::DependsOnCall);
    }
    for (name, parameter) in &printed.parameters {
        if let Some(old) = &parameter.obsoletes
            && !printed.parameters.contains_key(old)
        {
            return Err(MetadataFlaw::ObsoletesUnknown { option: name.clone(), old: old.clone() });
        }
        if !has_valid_default(parameter) {
            return Err(MetadataFlaw::InvalidDefault { option: name.clone(), kind: parameter.kind.clone() });
        }
    }
    Ok(())
}

fn has_valid_default(parameter: &AgentParameter) -> bool {
    let Some(default) = parameter.default.as_deref().filter(|default| !default.is_empty()) else {
        return true;
    };
    match parameter.kind.as_str() {
        "integer" | "second" => default.parse::<f64>().is_ok(),
        "select" => parameter.choices.iter().any(|choice| choice.eq_ignore_ascii_case(default)),
        _ => true,
    }
}

/// Returns the options that a call may be made to lack, each after the kind of that case.
fn removable_options<'a>(target: &'a PropertyTarget<'_>) -> Vec<(&'static str, &'a str)> {
    let PropertyTarget { spec, metadata, base: ref usual, .. } = *target;
    let protocol = protocol::for_device(spec);
    let credentials = protocol.credentials(usual, &Account::from_seed(usual.seed), "");
    let find_if_given = |names: &'static [&'static str]| {
        let is_given = credentials.iter().any(|(other, _)| *other == names);
        if is_given { metadata.find_parameter(names) } else { None }
    };
    // An agent that is told a controller on an internal bus may use the local one, without an address.
    let may_be_local = protocol.controller_option(&usual.plug).is_some();
    let address = if may_be_local { None } else { metadata.find_parameter(ADDRESS) };
    let plug = if no_rights::has_plug_list(spec) { metadata.find_parameter(PLUG) } else { None };
    let standard = [
        ("without-address", address),
        ("without-user", find_if_given(USER)),
        ("without-password", find_if_given(PASSWORD)),
        ("without-plug", plug),
    ];
    let standard = standard.into_iter().filter_map(|(kind, option)| Some((kind, option?)));
    let mut options: Vec<(&'static str, &'a str)> = standard.collect();
    for key in usual.options.keys() {
        options.push(("without-option", key.as_str()));
    }
    options
}

/// Lists the cases in which a call lacks something, and those of the actions that need no device.
fn directed_cases(target: &PropertyTarget<'_>) -> Vec<DirectedCase> {
    let PropertyTarget { metadata, base: ref usual, .. } = *target;
    let case = |kind, action: Action, changes| {
        DirectedCase::new(kind, Property::Validates, (action, Power::On), changes)
    };
    let mut cases = vec![case("validate-complete", Action::ValidateAll, Vec::new())];

    // Leave out each required option in turn.
    let options = removable_options(target);
    for action in [Action::ValidateAll, Action::Off, Action::Status] {
        let call = Case { action, power: Power::On, ..usual.clone() };
        let is_offline = action.is_offline();
        for (kind, option) in &options {
            // Without an address, a careless agent would send its order to a default one.
            if required::is_required(option, &call, metadata) && (is_offline || !ADDRESS.contains(option)) {
                let without = CaseChange::Detail(CallDetail::Without((*option).to_owned()));
                cases.push(case(kind, action, vec![without]));
            }
        }
    }

    // Give each option that has choices a value that is none of them.
    for (name, parameter) in &metadata.parameters {
        if !parameter.choices.is_empty()
            && !parameter.deprecated
            && name != "action"
            && !usual.options.contains_key(name)
        {
            let mut options = usual.options.clone();
            options.insert(name.clone(), NO_CHOICE.to_owned());
            cases.push(case("validate-choice", Action::ValidateAll, vec![CaseChange::Options(options)]));
        }
    }

    for mode in [OptionMode::Argv, OptionMode::Stdin] {
        cases.push(case("metadata", Action::Metadata, vec![CaseChange::Call(mode, false)]));
    }
    cases
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOUND: &str = r#"<resource-agent name="x"><parameters>
        <parameter name="ip" obsoletes="ipaddr"/><parameter name="ipaddr" deprecated="1"/>
        <parameter name="delay"><content type="second" default="0"/></parameter>
        <parameter name="method"><content type="select" default="ONOFF"><option value="onoff"/></content></parameter>
        </parameters><actions><action name="off"/></actions></resource-agent>"#;

    #[test]
    fn metadata_must_be_consistent() {
        let usual = AgentMetadata::parse(SOUND).unwrap();
        check_metadata(SOUND, &usual).unwrap();
        for (old, new, part) in [
            ("obsoletes=\"ipaddr\"", "obsoletes=\"addr\"", "replaces `addr`"),
            ("default=\"0\"", "default=\"None\"", "option `delay`"),
            ("ONOFF", "cycle", "option `method`"),
            ("name=\"off\"", "name=\"on\"", "different actions"),
            ("default=\"0\"", "default=\"a&b\"", "well-formed"),
        ] {
            let error = check_metadata(&SOUND.replace(old, new), &usual).unwrap_err();
            assert!(error.to_string().contains(part), "{error}");
        }
    }
}
