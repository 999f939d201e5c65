//! `complete-list`: list and list-status name each plug exactly once, with the state that the device showed.

use std::collections::BTreeMap;

use fencelab_devices::quirk::ExpectedBehaviour;
use fencelab_devices::shape::NamingScheme;
use fencelab_devices::{DeviceSpec, ParsedDescription, Power, SourceBasis};

use super::advice::{AdviceRow, AgentAdvice};
use super::definition::{
    Checker, FindingKey, GuessRule, JudgedCase, PropertyDefinition, PropertyRuns, PropertyTarget, SameCause,
    SearchScope,
};
use super::every_action::quote_last_message;
use super::health::must_succeed;
use super::plug_list::{for_all_plugs, lists_plugs, plug_states, state_of_plug};
use super::{same_cause, validates};
use crate::model::case::{Action, Case};
use crate::model::change::CaseChange;
use crate::model::coverage::SetPart;
use crate::model::directed_case::DirectedCase;
use crate::model::metadata::AgentMetadata;
use crate::model::no_rights;
use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun, OUTPUT_LIMIT};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::CompleteList,
    checker: Checker::Rule(judge),
    is_exercised_by: |action, _| matches!(action, Action::List | Action::ListStatus),
    runs: PropertyRuns::ONCE,
    skip_reason,
    directed_cases,
    search: SearchScope::Usual,
    control_case: |_| None,
    same_cause: SameCause::AsAnyOf(same_cause::GENERAL),
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[AdviceRow {
        class: BreachClass::Refusal,
        action: None,
        advice: AgentAdvice {
            should: "list each plug once, with the state that the device reports",
            why: "A cluster learns from the list which nodes the device can fence. One unusual plug must not \
                  hide the others, and a state that the device reports must not be listed as unknown.",
        },
    }],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

/// The documented states of an empty slot, which a list may leave out.
const EMPTY_SLOT: [&str; 2] = ["absent", "not-present"];

/// The shapes that rename the plugs of a device on which people choose those names.
const GIVEN_NAMES: &[&str] = &["names=signs", "names=spaces", "names=letters"];

/// The shapes that give numbered plugs unusual names, the most revealing first.
const ALIASES: &[&str] = &[
    "names=non-ascii",
    "names=blank",
    "names=on-off",
    "names=empty",
    "names=long",
    "names=same",
    "names=numbers",
];

fn skip_reason(target: &PropertyTarget<'_>) -> Option<&'static str> {
    if !lists_plugs(target.metadata) {
        Some("the agent has no list of plugs")
    } else if !no_rights::has_plug_list(target.spec) {
        Some("the device has no list of plugs")
    } else {
        None
    }
}

fn judge(&JudgedCase { case, run, spec, metadata, .. }: &JudgedCase<'_>) -> Option<CheckResult> {
    let is_list = matches!(case.action, Action::List | Action::ListStatus);
    if !is_list || validates::applies_to(case) || !lists_plugs(metadata) {
        return None;
    }
    Some(check(case, run, &list_demand(case, spec, metadata)?))
}

/// What the list of a case must hold.
#[derive(Debug, Default)]
struct ListDemand<'a> {
    /// Whether a failure is wrong, too.
    must_succeed: bool,
    /// The text between the columns, if the call names one.
    separator: Option<&'a str>,
    /// Whether a plug is in an unusual state, or a variant may word the states in its own way. An agent may
    /// then doubt the whole answer, and call every state unknown.
    has_unusual_state: bool,
    /// The plugs that the list may leave out.
    optional: Vec<&'a str>,
}

/// Checks the output of list or list-status.
fn check(case: &Case, run: &AgentRun, demand: &ListDemand<'_>) -> CheckResult {
    let action = case.action;
    let broken =
        |class, what: String| CheckResult::broken(DEFINITION.property, class, format!("{action} {what}"));
    match run.exit {
        AgentExit::Code(0) if run.stdout.len() < OUTPUT_LIMIT => {}
        AgentExit::Code(0) => {
            return CheckResult::not_exercised("the list is longer than the output that is kept");
        }
        AgentExit::Code(_) if demand.must_succeed => {
            return broken(
                BreachClass::Refusal,
                format!("failed with {}{}", run.exit, quote_last_message(run)),
            );
        }
        AgentExit::Code(_) => return CheckResult::Held(PassEvidence::FailureReported),
        _ => return CheckResult::not_exercised("the agent did not end by itself"),
    }
    let plugs: Vec<&str> =
        run.target.initial.keys().map(String::as_str).filter(|plug| case.is_on_switch(plug)).collect();
    let listing = run.listing();
    let rows = rows_by_plug(&listing, &plugs, demand.separator);

    // Each plug must be listed exactly once.
    let missing: Vec<&str> = plugs
        .iter()
        .copied()
        .filter(|plug| rows[plug].is_empty() && !demand.optional.contains(plug))
        .collect();
    if let Some(plug) = missing.first() {
        let what = format!("succeeded without {} of {} plugs, such as `{plug}`", missing.len(), plugs.len());
        return broken(BreachClass::Lie, what);
    }
    if let Some((plug, lines)) = rows.iter().find(|(_, lines)| lines.len() > 1) {
        return broken(BreachClass::Lie, format!("listed plug `{plug}` {} times", lines.len()));
    }

    // list-status must also give the state that the device showed.
    if action == Action::ListStatus && !demand.has_unusual_state {
        for (plug, power) in plain_states(run, &plugs) {
            let rest = rows[plug].first().copied().unwrap_or_default();
            let word = last_field(rest, demand.separator);
            if !word.eq_ignore_ascii_case(&power.to_string()) {
                let is_opposite = word.eq_ignore_ascii_case(&power.opposite().to_string());
                let class = if is_opposite { BreachClass::Lie } else { BreachClass::Refusal };
                return broken(
                    class,
                    format!(
                        "gave `{word}` as the state of plug `{plug}`, which the device showed as {power}"
                    ),
                );
            }
        }
    }
    CheckResult::Held(PassEvidence::ActionWorked(action))
}

/// Returns for each plug the lines of the output that begin with its name, without that name.
fn rows_by_plug<'a>(
    output: &'a str,
    plugs: &[&'a str],
    separator: Option<&'a str>,
) -> BTreeMap<&'a str, Vec<&'a str>> {
    let mut rows: BTreeMap<&str, Vec<&str>> = plugs.iter().map(|plug| (*plug, Vec::new())).collect();
    for line in output.lines().map(str::trim_start) {
        // A name may contain what separates the columns, so the longest name that fits is taken.
        let mut names = field_ends(line, separator).filter_map(|end| line.split_at_checked(end)).rev();
        if let Some((plug, rest)) = names.find_map(|(name, rest)| Some((find_plug(plugs, name)?, rest))) {
            rows.entry(plug).or_default().push(rest);
        }
    }
    rows
}

/// Returns the plug that a list means by a name. Pacemaker ignores its case.
fn find_plug<'a>(plugs: &[&'a str], name: &str) -> Option<&'a str> {
    plugs.iter().copied().filter(|plug| plug.eq_ignore_ascii_case(name)).min_by_key(|plug| *plug != name)
}

/// Returns whether Pacemaker ends a word of a list at this character.
fn ends_word(character: char) -> bool {
    character.is_ascii_whitespace() || character == ',' || character == ';'
}

/// Returns the offsets at which a field of a line can end, in ascending order.
fn field_ends<'a>(line: &'a str, separator: Option<&'a str>) -> impl DoubleEndedIterator<Item = usize> + 'a {
    let ends_field = move |(at, character): &(usize, char)| match separator {
        Some(separator) => line.get(*at..).is_some_and(|rest| rest.starts_with(separator)),
        None => ends_word(*character),
    };
    line.char_indices().filter(ends_field).map(|(at, _)| at).chain([line.len()])
}

fn last_field<'a>(rest: &'a str, separator: Option<&str>) -> &'a str {
    let rest = rest.trim_end();
    let field = match separator {
        Some(separator) => rest.rsplit(separator).next(),
        None => rest.rsplit(ends_word).next(),
    };
    field.unwrap_or(rest).trim()
}

/// Returns the plugs whose true state the device showed plainly in each answer, with that state.
///
/// A walk over the names of an SNMP table ends on the first state of the next column. So nothing is demanded unless the agent
/// was shown the states of all plugs, and of at least two.
fn plain_states<'a>(run: &AgentRun, plugs: &[&'a str]) -> Vec<(&'a str, Power)> {
    let mut shown: BTreeMap<&str, Vec<Option<Power>>> = BTreeMap::new();
    for claim in &run.claims {
        shown.entry(&claim.plug).or_default().push(claim.power);
    }
    // A breach in a run that was not recorded is checked again in one that is.
    if plugs.len() < 2 || (run.recorded && !plugs.iter().all(|plug| shown.contains_key(plug))) {
        return Vec::new();
    }
    let mut states = Vec::new();
    for &plug in plugs {
        let Some(power) = run.target.state_at(plug, run.ended) else { continue };
        if shown.get(plug).into_iter().flatten().all(|claim| *claim == Some(power)) {
            states.push((plug, power));
        }
    }
    states
}

/// Returns what a list must hold in a case, or `None` if the case may damage it in a way that no agent can notice.
fn list_demand<'a>(case: &'a Case, spec: &DeviceSpec, metadata: &AgentMetadata) -> Option<ListDemand<'a>> {
    let shape = case.variation();
    let has_single_plug = shape.plugs == Some(1);
    // Many consoles have fixed names, such as `server-1`, on which an agent may rely. A description says where people choose them.
    let renames_plugs = shape.names.is_some_and(|scheme| !NamingScheme::GIVEN.contains(&scheme));
    // Nothing is demanded if such a renaming has reached the plug of the case, so that it is none of this device's plugs.
    if renames_plugs && spec.plant.plugs.iter().all(|(plug, _)| *plug != case.plug) {
        return None;
    }
    let plain = for_all_plugs(case, spec);
    // Some shapes excuse a failure, but none excuses a list that lacks plugs.
    let is_healthy_without_shape = must_succeed(&without_shape(&plain, spec), spec);
    if !is_healthy_without_shape || !(has_single_plug || no_rights::has_plug_list(spec)) {
        return None;
    }
    let states = || case.faults.iter().filter_map(state_of_plug);
    let separator =
        if metadata.parameters.contains_key("separator") { case.options.get("separator") } else { None };
    Some(ListDemand {
        must_succeed: must_succeed(&plain, spec),
        separator: separator.map(String::as_str).filter(|separator| !separator.is_empty()),
        has_unusual_state: states().next().is_some() || case.variant_expects != ExpectedBehaviour::Succeeds,
        optional: states().filter(|(_, state)| EMPTY_SLOT.contains(state)).map(|(plug, _)| plug).collect(),
    })
}

/// Returns the case without the excuses of its shape. A variant keeps its excuse if no source describes it,
/// or if it is of a whole protocol and may garble the dialogue as a fault does. So does one that is called
/// with other options than its own, which may ask for only one of its zones.
fn without_shape(case: &Case, spec: &DeviceSpec) -> Case {
    let is_doubtful = spec.variant.as_ref().is_some_and(|variant| {
        variant.is_common || matches!(variant.basis, SourceBasis::Possible | SourceBasis::Tolerated)
    });
    let has_other_options = spec.options.iter().any(|(key, value)| case.options.get(key) != Some(value));
    let variant_expects =
        if is_doubtful || has_other_options { case.variant_expects } else { ExpectedBehaviour::Succeeds };
    Case { shape: String::new(), variant_expects, ..case.clone() }
}

/// One thing that makes a list hard to get right. The fields become those of a [`DirectedCase`].
struct ListVariation {
    kind: &'static str,
    /// The initial state of the plug.
    power: Power,
    change: CaseChange,
    part: SetPart,
}

/// Lists the cases in which a list is hard to get right: one plug in an unusual state, odd names, and very many or few plugs.
fn directed_cases(target: &PropertyTarget<'_>) -> Vec<DirectedCase> {
    if skip_reason(target).is_some() {
        return Vec::new();
    }
    let variations = list_variations(target);
    let mut cases = Vec::new();
    for action in [Action::ListStatus, Action::List] {
        for &ListVariation { kind, power, ref change, part } in &variations {
            cases.push(DirectedCase {
                part,
                is_shared: part != SetPart::States,
                ..DirectedCase::new(kind, Property::CompleteList, (action, power), vec![change.clone()])
            });
        }
    }
    cases
}

/// Returns the variations that this agent and this device allow.
fn list_variations(target: &PropertyTarget<'_>) -> Vec<ListVariation> {
    let PropertyTarget { spec, metadata, ref base, .. } = *target;
    let mut variations = Vec::new();
    for (power, change) in plug_states(base, spec) {
        variations.push(ListVariation { kind: "list-state", power, change, part: SetPart::States });
    }

    let is_as_described = base.shape.is_empty() && base.impostor.is_none();
    let description = if is_as_described { ParsedDescription::read(&spec.folder).ok() } else { None };
    // The other shapes would rename plugs that are called by words, although the firmware may have fixed those.
    let has_words = spec.plant.plugs.iter().all(|(plug, _)| plug.contains(char::is_alphabetic));
    let names = if has_words { GIVEN_NAMES } else { ALIASES };
    let shapes_by_kind: [(&str, &[&str]); 2] =
        [("list-size", &["plugs=1000", "plugs=1"]), ("list-names", names)];
    for (kind, shapes) in shapes_by_kind {
        for &shape in shapes {
            if let Some(description) = &description
                && let Ok(parsed) = shape.parse()
                && description.allows(&parsed)
            {
                let change = CaseChange::Shape(shape.to_owned());
                variations.push(ListVariation { kind, power: Power::On, change, part: SetPart::Shapes });
            }
        }
    }

    let mut options = base.options.clone();
    if metadata.parameters.contains_key("separator") && !options.contains_key("separator") {
        options.insert("separator".to_owned(), "|".to_owned());
        let change = CaseChange::Options(options);
        variations.push(ListVariation {
            kind: "list-separator",
            power: Power::On,
            change,
            part: SetPart::Options,
        });
    }
    variations
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::model::run::PowerClaim;
    use crate::model::timeline::PlugTimeline;

    const PLUGS: [(&str, Power); 2] = [("a", Power::On), ("a b, c", Power::Off)];

    /// Judges list-status after the device has shown the states of the first `shown` plugs.
    fn judge(stdout: &str, shown: usize, demand: &ListDemand<'_>) -> Option<BreachClass> {
        let timeline = PlugTimeline::new(PLUGS.map(|(plug, power)| (plug.to_owned(), power)));
        let mut run = AgentRun::for_test(timeline, 0, Duration::from_secs(1));
        run.stdout = stdout.to_owned();
        let claim = |(plug, power): (&str, Power)| PowerClaim {
            at: Duration::ZERO,
            plug: plug.to_owned(),
            power: Some(power),
            again: false,
        };
        run.claims = PLUGS.into_iter().take(shown).map(claim).collect();
        let case = Case::healthy("v/m", "a", Action::ListStatus, "a", Power::On);
        check(&case, &run, demand).into_breach().map(|breach| breach.class)
    }

    #[test]
    fn each_plug_is_named_once() {
        let usual = ListDemand::default();
        assert_eq!(judge("a,,ON\nother,,ON\na b, c,x,OFF\n", 2, &usual), None);
        assert_eq!(judge("a,,ON\n", 2, &usual), Some(BreachClass::Lie));
        assert_eq!(judge("a,,ON\na,,ON\na b, c,,OFF\n", 2, &usual), Some(BreachClass::Lie));
        let empty = ListDemand { has_unusual_state: true, optional: vec!["a b, c"], ..usual };
        assert_eq!(judge("a,,ON\n", 2, &empty), None);
    }

    #[test]
    fn a_state_is_demanded_only_if_the_device_showed_all() {
        let unknown = "a,,UNKNOWN\na b, c,,UNKNOWN\n";
        assert_eq!(judge(unknown, 2, &ListDemand::default()), Some(BreachClass::Refusal));
        assert_eq!(judge(unknown, 1, &ListDemand::default()), None);
    }

    #[test]
    fn the_separator_of_the_call_is_used() {
        let demand = ListDemand { separator: Some("|"), ..ListDemand::default() };
        assert_eq!(judge("a||ON\na b, c||OFF\n", 2, &demand), None);
        assert_eq!(judge("a,,ON\na b, c,,OFF\n", 2, &demand), Some(BreachClass::Lie));
    }

    #[test]
    fn a_name_counts_in_any_case_unless_another_plug_has_that_spelling() {
        let rows = rows_by_plug("Server-2,a\nDB,b\ndb,c", &["server-2", "db", "DB"], None);

        assert_eq!([&rows["server-2"], &rows["DB"], &rows["db"]], [&[",a"], &[",b"], &[",c"]]);
    }
}
