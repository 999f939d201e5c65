//! Describes the conditions of a finding in plain English, for titles and verdicts.
//!
//! These words may change, unlike those of [`Condition`], on which ids depend. They say what happens, and never
//! use the name of a quirk, a variant or a fault.

use fencelab_devices::fault::{Fault, FaultKind};
use fencelab_devices::shape::SiteVariation;

use crate::model::condition::{self, Condition};
use crate::model::finding::Finding;

impl Finding {
    /// Describes the conditions that it needs.
    pub fn describe_triggers(&self) -> String {
        if self.triggers.is_empty() && self.has_wrong_system() {
            return "if the device lists several systems".to_owned();
        }
        if self.triggers.is_empty() {
            return condition::describe(&self.triggers);
        }

        // The settings come first: "with method=cycle, if the device …".
        let faults = Fault::parse_all(&self.fault).unwrap_or_default();
        let (mut settings, mut events) = (Vec::new(), Vec::new());
        for trigger in &self.triggers {
            match self.describe_event(trigger, &faults) {
                Some(event) => events.push(event),
                None => settings.push(self.describe_setting(trigger)),
            }
        }

        let settings = settings.join(", ");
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
            (_, Some(FaultKind::Close)) if self.on_serial_line => "the console restarts instead of answering",
            (_, Some(FaultKind::Delay(_))) => "a command or its answer is delayed",
            (_, Some(FaultKind::Close)) => "the device closes the connection",
            (_, Some(FaultKind::Empty | FaultKind::Short(0))) => "the answer is empty",
            (_, Some(FaultKind::Longer(_))) => "the answer has more content than was asked for",
            (_, Some(FaultKind::Error(name))) if name.starts_with("http-3") => {
                "the device answers with a redirect"
            }
            (Condition::Relay, _) => "the device accepts the command but does something else",
            (Condition::NoState, _) => "the answer names neither on nor off",
            (Condition::Error, _) => "the device answers with an error",
            (Condition::OtherAnswer, _) => "the answer belongs to another request or plug",
            (Condition::Pieces, _) | (_, Some(FaultKind::Split(_))) => "the answer arrives in pieces",
            (Condition::Damaged, _) => "the answer is damaged",
            (Condition::Silence, _) => "the device does not answer",
            (Condition::Misled, _) => "the device reports a false state",
            (Condition::Structure, _) => "a part of the answer is missing, empty or in another form",
            _ => return None,
        };
        Some(words.to_owned())
    }

    fn describe_setting(&self, trigger: &Condition) -> String {
        match trigger {
            Condition::Shape(kind, value) if kind == "names" && value.is_empty() => {
                "with names of a certain length".to_owned()
            }
            Condition::Shape(kind, _) if kind == "names" => "with certain names of plugs".to_owned(),
            Condition::Shape(kind, _) if kind == "plugs" => {
                match self.shape.parse::<SiteVariation>().ok().and_then(|shape| shape.plugs) {
                    Some(1) => "on a model with one plug".to_owned(),
                    Some(count) => format!("on a model with {count} plugs"),
                    None => "on a model with another number of plugs".to_owned(),
                }
            }
            Condition::Arguments => "when the options are passed as arguments".to_owned(),
            other => other.to_string(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::basis::ConditionSource;
    use crate::model::harm::Symptom;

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
    fn several_settings_are_separated_by_commas() {
        let option = Condition::Option("missing_as_off".to_owned(), "0".to_owned());
        let finding = Finding { triggers: vec![Condition::MissingPlug, option], ..Finding::for_test() };
        assert_eq!(
            finding.describe_triggers(),
            "for a plug that the device does not have, with missing_as_off=0"
        );
    }

    #[test]
    fn a_title_is_as_exact_as_its_case() {
        for (trigger, fault, shape, expected) in [
            (Condition::Error, "error(http-302)", "", "if the device answers with a redirect"),
            (Condition::Error, "error(http-500)", "", "if the device answers with an error"),
            (Condition::OtherAnswer, "delay(25ms)", "", "if a command or its answer is delayed"),
            (Condition::Damaged, "split(44)", "", "if the answer arrives in pieces"),
            (Condition::NoState, "empty", "", "if the answer is empty"),
            (Condition::of_shape("plugs=24"), "", "plugs=24", "on a model with 24 plugs"),
        ] {
            let (fault, shape) = (fault.to_owned(), shape.to_owned());
            let finding = Finding { triggers: vec![trigger], fault, shape, ..Finding::for_test() };
            assert_eq!(finding.describe_triggers(), expected);
        }
    }

    #[test]
    fn only_a_connection_is_closed() {
        for (on_serial_line, expected) in [
            (false, "if the device closes the connection"),
            (true, "if the console restarts instead of answering"),
        ] {
            let (triggers, fault) = (vec![Condition::Silence], "close".to_owned());
            let finding = Finding { triggers, fault, on_serial_line, ..Finding::for_test() };
            assert_eq!(finding.describe_triggers(), expected);
        }
    }

    #[test]
    fn a_plug_that_does_not_exist_has_no_running_node() {
        let finding = Finding {
            triggers: vec![Condition::MissingPlug],
            symptom: Some(Symptom::FalseOff),
            ..Finding::for_test()
        };
        assert_eq!(finding.title(), "`off` reports \"off\" for a plug that the device does not have");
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
