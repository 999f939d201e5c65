//! Describes the conditions of a finding in plain English, for titles and verdicts.
//!
//! These words may change, unlike those of [`Condition`], on which ids depend. They say what happens, and never
//! use the name of a quirk, a variant or a fault.

use fencelab_devices::fault::{Fault, FaultKind};

use crate::model::condition::{self, Condition};
use crate::model::finding::Finding;

impl Finding {
    /// Describes the conditions that it needs.
    pub fn describe_triggers(&self) -> String {
        if self.triggers.is_empty() {
            return condition::describe(&self.triggers);
        }

        // The settings come first: "with method=cycle, if the device …".
        let faults = Fault::parse_all(&self.fault).unwrap_or_default();
        let (mut settings, mut events) = (Vec::new(), Vec::new());
        for trigger in &self.triggers {
            match self.describe_event(trigger, &faults) {
                Some(event) => events.push(event),
                None => settings.push(describe_setting(trigger)),
            }
        }

        let settings = settings.join(" and ");
        match (settings.is_empty(), events.is_empty()) {
            (_, true) => settings,
            (true, false) => format!("if {}", events.join(" and ")),
            (false, false) => format!("{settings}, if {}", events.join(" and ")),
        }
    }

    /// Returns the clause that says what the device does, or `None` if the condition is a setting.
    fn describe_event(&self, trigger: &Condition, faults: &[Fault]) -> Option<String> {
        let is_its_fault = |fault: &&Fault| Condition::of_fault(fault.kind.entry().condition) == *trigger;
        let kind = faults.iter().find(is_its_fault).map(|fault| &fault.kind);

        let words = match (trigger, kind) {
            (Condition::Shape(_, name), _) if trigger.is_firmware() => {
                let source = self.condition_sources.iter().find(|source| source.name == *name);
                &format!("the device {}", source.map_or("has another firmware", |source| &source.what))
            }
            (_, Some(FaultKind::State(name))) if self.asleep => {
                &format!("the machine only sleeps, in the state \"{name}\"")
            }
            (_, Some(FaultKind::State(name))) => &format!("the device reports the state \"{name}\""),
            (_, Some(FaultKind::PlugAbsent)) => "the device answers that it has no such plug",
            (_, Some(FaultKind::NotDone)) => "the device accepts the command but does not carry it out",
            (_, Some(FaultKind::DoneLate(_))) => "the device accepts the command but carries it out late",
            (_, Some(FaultKind::Flap(_))) => "the plug returns to its old state by itself",
            (_, Some(FaultKind::Refuse | FaultKind::OneSession)) => "the device refuses the login",
            (_, Some(FaultKind::Close)) => "the device closes the connection",
            (Condition::Relay, _) => "the device accepts the command but does something else",
            (Condition::NoState, _) => "the answer names neither on nor off",
            (Condition::Error, _) => "the device answers with an error",
            (Condition::OtherAnswer, _) => "the answer belongs to another request or plug",
            (Condition::Damaged, _) => "the answer is damaged",
            (Condition::Pieces, _) => "the answer arrives in pieces",
            (Condition::Silence, _) => "the device does not answer",
            (Condition::Misled, _) => "the device reports a false state",
            (Condition::Structure, _) => "a part of the answer is missing, empty or in another form",
            _ => return None,
        };
        Some(words.to_owned())
    }
}

fn describe_setting(trigger: &Condition) -> String {
    match trigger {
        Condition::Shape(kind, _) if kind == "names" => "with certain names of plugs".to_owned(),
        Condition::Shape(kind, _) if kind == "plugs" => "on a model with another number of plugs".to_owned(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::basis::ConditionSource;

    #[test]
    fn a_title_says_what_happens_after_the_settings() {
        let finding = Finding {
            triggers: vec![Condition::Relay, Condition::Option("method".to_owned(), "cycle".to_owned())],
            fault: "not-done".to_owned(),
            ..Finding::for_test()
        };
        assert_eq!(
            finding.describe_triggers(),
            "with method=cycle, if the device accepts the command but does not carry it out"
        );
    }

    #[test]
    fn a_title_never_names_a_variant() {
        let mut finding =
            Finding { triggers: vec![Condition::of_shape("variant=read-only")], ..Finding::for_test() };
        assert_eq!(finding.describe_triggers(), "if the device has another firmware");

        finding.condition_sources.push(ConditionSource {
            name: "read-only".to_owned(),
            what: "refuses writes".to_owned(),
            source: "a manual".to_owned(),
            seen_on: None,
        });
        assert_eq!(finding.describe_triggers(), "if the device refuses writes");
    }
}
