//! Tests of learning from an agent that looks up a name and writes, but never reads a state.

use fencelab_learn::{LearnError, NamedTranscript};

use super::builder::RecordingBuilder;
use super::learn_error;
use crate::learn_console::learned;

const APC: &str = "1.3.6.1.4.1.318.1.1.12.3.3.1.1";

/// Returns an off and an on of `db`, the second outlet. The off writes `code` to `outlet`.
fn recordings(table: &str, outlet: u32, code: i64) -> [NamedTranscript; 1] {
    recordings_with_names(["web", "db", "mail"], table, outlet, code)
}

fn recordings_with_names(names: [&str; 3], table: &str, outlet: u32, code: i64) -> [NamedTranscript; 1] {
    let mut recording = RecordingBuilder::new(&[]);
    for (index, name) in (1..).zip(names) {
        recording.text(&format!("{table}.2.{index}"), name);
        recording.put(&format!("{table}.4.{index}"), 1);
    }

    for (action, outlet, code) in [("off", outlet, code), ("on", 2, 1)] {
        recording.begin(action, names[1]);
        recording.walk(&format!("{table}.2"));
        recording.set(&format!("{table}.4.{outlet}"), code);
        recording.end(action, names[1], 0);
    }
    [recording.cut("all.jsonl")]
}

#[test]
fn a_known_mib_gives_the_states() {
    let draft = learned(&recordings(APC, 2, 2));
    assert!(draft.proof.serves() && draft.proof.played.len() == 3, "{:#?}\n{}", draft.proof, draft.toml);
}

#[test]
fn the_labels_are_names_of_the_plugs() {
    let spec = learned(&recordings(APC, 2, 2)).spec;
    assert_eq!(spec.faces[0].display_names(&spec.plant)["3"], "mail");
}

#[test]
fn numbered_names_keep_their_leading_zeros() {
    let spec = learned(&recordings_with_names(["db-01", "db-02", "db-03"], APC, 2, 2)).spec;
    assert_eq!(spec.plant.index("db-02"), Some(1));
}

#[test]
fn a_wrong_outlet_or_code_is_not_learnt() {
    for (outlet, code) in [(3, 2), (2, 3)] {
        assert!(matches!(learn_error(&recordings(APC, outlet, code)), LearnError::AgainstMib { .. }));
    }
}

#[test]
fn an_unknown_mib_needs_a_status() {
    assert!(matches!(learn_error(&recordings("1.3.6.1.4.1.99.1", 2, 2)), LearnError::NoStatus { .. }));
}
