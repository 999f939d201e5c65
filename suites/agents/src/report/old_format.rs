//! Reads the data out of the sentences of a report before format 1.10. Only `old_troubles` parses others.

use fencelab_devices::Power;

use crate::check::symptom::of_wrong_switch;
use crate::model::case::Action;
use crate::model::cause_key::{CauseKey, Topic};
use crate::model::condition::Condition;
use crate::model::coverage::MissedProperty;
use crate::model::excuse::Excuse;
use crate::model::finding::Finding;
use crate::model::harm::Symptom;
use crate::model::property::Property;
use crate::model::run::AgentExit;
use crate::model::suite::Suite;
use crate::model::verdict::BreachClass;
use crate::report::Report;

/// The version of the complete set from which each report has `missed` in its coverage.
const FIRST_SET_WITH_MISSED: u32 = 4;

impl Report {
    /// Fills in what a stored report of an earlier format lacks.
    pub fn upgrade(&mut self) {
        for coverage in self.coverage.iter_mut().filter(|it| it.set_version < FIRST_SET_WITH_MISSED) {
            let pair = format!("{} on {}: ", coverage.agent, coverage.device);
            let missed = self.not_observed.iter().filter_map(|message| missed_property(message, &pair));
            coverage.missed = missed.collect();
        }
        super::old_troubles::add_data(self);
        self.group_findings();
    }
}

fn missed_property(message: &str, pair: &str) -> Option<MissedProperty> {
    let of_pair = message.strip_prefix(pair);
    let (name, _) = of_pair.unwrap_or(message).split_once(" was not observed:")?;
    Some(MissedProperty {
        property: name.parse().ok()?,
        by_all: of_pair.is_none(),
        message: message.to_owned(),
    })
}

impl Finding {
    /// Fills in what a stored finding of an earlier format lacks.
    pub fn upgrade(&mut self) {
        if self.cause_key.is_some() {
            return;
        }

        self.conditions = conditions(self);
        self.triggers.clone_from(&self.conditions);
        self.symptom = symptom(self);
        self.excuse = self.expected.as_deref().map(excuse);
        self.cause_key = Some(cause_key(self));
    }
}

/// Returns the excuse for a reason in the words of the earlier formats. Today's words may differ.
fn excuse(reason: &str) -> Excuse {
    match reason {
        "it differs from the earlier version, but is not worse" => Excuse::NotWorse,
        "the baseline has it, too" => Excuse::InBaseline,
        "the baseline is older than the complete set, and lacks this case; renew the baseline to compare it" => {
            Excuse::BaselineLacksCase
        }
        "the baseline lacks this property; renew the baseline to compare it" => Excuse::BaselineLacksProperty,
        _ => Excuse::Listed,
    }
}

/// Returns those of the conditions that the fields allow whose words are in the sentence, in its order.
fn conditions(finding: &Finding) -> Vec<Condition> {
    let mut possible = vec![
        Condition::NoState,
        Condition::Error,
        Condition::OtherAnswer,
        Condition::Damaged,
        Condition::Pieces,
        Condition::Silence,
        Condition::Misled,
        Condition::Relay,
        Condition::Structure,
        Condition::SeveralPlugs,
        Condition::MissingPlug,
        Condition::ByName,
        Condition::OtherDevice,
        Condition::Login(finding.login),
        Condition::Arguments,
        Condition::UnderPacemaker,
    ];
    possible.extend(finding.shape.split(',').map(Condition::of_shape));
    possible.extend(finding.call_details.iter().cloned().map(Condition::Call));
    let options = finding.options.iter().filter_map(|option| option.split_once('='));
    possible.extend(options.map(|(name, value)| Condition::Option(name.to_owned(), value.to_owned())));

    let sentence = format!("{}, ", finding.condition);
    let position = |condition: &Condition| sentence.find(&format!("{condition}, "));
    possible.retain(|condition| position(condition).is_some());
    possible.sort_by_key(position);
    possible
}

fn symptom(finding: &Finding) -> Option<Symptom> {
    let property = finding.property().unwrap_or(Property::EveryAction);
    Some(match finding.class {
        class if !class.is_failure() => return None,
        _ if finding.suite == Suite::Regression => Symptom::DiffersFromRecording,
        BreachClass::Lie => symptom_of_lie(finding),
        BreachClass::WrongPlug => of_wrong_switch(property, finding.action),
        BreachClass::Leak if property == Property::VerifiesCertificate => Symptom::UnverifiedDevice,
        BreachClass::Leak if finding.evidence.contains("the arguments of") => Symptom::SecretInArguments,
        BreachClass::Leak => Symptom::SecretInOutput,
        BreachClass::Hang => Symptom::Hangs,
        BreachClass::Crash if !finding.conditions.is_empty() => Symptom::Crashes,
        BreachClass::Refusal if property == Property::ObeysOptions && ended_with(finding, 0) => {
            Symptom::IgnoresOption
        }
        BreachClass::ExtraOrder => Symptom::ExtraCommand,
        BreachClass::Leftover if property == Property::ClosesSessions => Symptom::OpenSession,
        BreachClass::Leftover => Symptom::Leftover,
        _ => Symptom::Fails,
    })
}

fn symptom_of_lie(finding: &Finding) -> Symptom {
    let truth = &finding.truth;
    let were_off =
        finding.plugs.iter().all(|plug| truth.was_ever(plug, Power::Off, truth.started, truth.ended));
    match finding.action {
        _ if finding.is_of(Property::NoFalseOff) => Symptom::FalseOff,
        action if action.promises_off() && !were_off => Symptom::FalseOff,
        Action::Status if ended_with(finding, 2) && !were_off => Symptom::FalseOff,
        _ if finding.is_of(Property::Validates) || finding.is_of(Property::ReachesDevice) => {
            Symptom::AcceptsBadCall
        }
        Action::Status if finding.told.iter().all(|state| state.power != Some(Power::Off)) => {
            Symptom::CautiousOn
        }
        Action::Status | Action::On | Action::Enable => Symptom::FalseOn,
        Action::Reboot => Symptom::StaysOff,
        Action::Monitor => Symptom::FalseHealth,
        Action::List | Action::ListStatus => Symptom::WrongList,
        _ => Symptom::MinorAction,
    }
}

fn ended_with(finding: &Finding, code: i32) -> bool {
    finding.said.exit == AgentExit::Code(code).to_string()
}

/// Returns the key by which those releases grouped: the line, or else the class and the condition.
fn cause_key(finding: &Finding) -> CauseKey {
    if let Some(place) = finding.place.as_ref().filter(|_| finding.class.is_failure()) {
        return CauseKey { code: place.checksum.clone(), line: Some(place.line), ..CauseKey::default() };
    }

    let site = finding.crash_site();
    let conditions = finding.conditions.iter().filter(|_| site.is_none());
    CauseKey {
        code: finding.agent.clone(),
        topics: conditions.cloned().map(Topic::Condition).collect(),
        detail: site.map_or_else(|| finding.class.to_string(), str::to_owned),
        ..CauseKey::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::case::LoginKind;

    fn read(sentence: &str) -> Vec<Condition> {
        conditions(&Finding {
            condition: sentence.to_owned(),
            login: LoginKind::WrongPassword,
            shape: "names=nested,plugs=100".to_owned(),
            options: vec!["delay=1".to_owned()],
            ..Finding::for_test()
        })
    }

    #[test]
    fn conditions_are_read_in_the_order_of_their_sentence() {
        assert_eq!(read("on a healthy device"), []);
        assert_eq!(read("where the device does not answer, or lets nobody in"), [Condition::Silence]);
        assert_eq!(
            read("where the answer names neither on nor off, with a wrong password"),
            [Condition::NoState, Condition::Login(LoginKind::WrongPassword)]
        );
        assert_eq!(
            read("with another number of plugs, with names nested"),
            ["plugs=100", "names=nested"].map(Condition::of_shape)
        );
    }

    #[test]
    fn only_a_whole_part_of_a_sentence_is_a_condition() {
        assert_eq!(read("with delay=1"), [Condition::Option("delay".to_owned(), "1".to_owned())]);
        assert_eq!(read("with delay=10"), []);
    }
}
