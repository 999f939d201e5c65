//! Tests of the table of recorded answers, at a console whose texts have no known word.

use fencelab_learn::{LearnOptions, LearnedDevice, NamedTranscript, RecordedTable, StatePlace, StateWords};

use crate::learn_console::{orders, recording};

/// Returns a recording of a console whose prompt counts. `+` and `-` stand for a reading, and a line that begins
/// with `?` is asked about.
fn counting_console(action: &str, exit: i32, lines: &[&str]) -> NamedTranscript {
    let mut turns = vec!["0 box> ".to_owned()];
    for (count, line) in (1..).zip(lines) {
        let (typed, answer) = match *line {
            "+" => ("zeige 3", format!("3: in Betrieb\n{count} box> ")),
            "-" => ("zeige 3", format!("3: gesperrt\n{count} box> ")),
            line => match line.strip_prefix('?') {
                Some(asked) => (asked, "Sicher? ".to_owned()),
                None => (line, format!("{count} box> ")),
            },
        };
        turns.extend([format!("{typed}\n"), format!("{typed}\n{answer}")]);
    }
    recording(action, Some("3"), Some(exit), &turns)
}

fn with_statuses(off: &[&str], on: &[&str]) -> Vec<NamedTranscript> {
    vec![
        counting_console("status", 0, &["+"]),
        counting_console("off", 0, off),
        counting_console("status", 2, &["-"]),
        counting_console("on", 0, on),
    ]
}

fn draft(table: &RecordedTable, state: &StatePlace) -> LearnedDevice {
    table.draft(state, &LearnOptions::default()).unwrap()
}

#[test]
fn a_command_is_where_off_and_on_part() {
    let recordings = with_statuses(&["+", "sperre 3", "+", "-"], &["-", "starte 3", "+"]);

    let table = RecordedTable::candidates(&recordings).remove(0);

    let draft = draft(&table, &StatePlace::At(0));
    assert_eq!(orders(&draft), ["sperre 3: off", "starte 3: on"]);
    assert_eq!(
        table.words_at(0),
        Some(StateWords { on: "in Betrieb".to_owned(), off: "gesperrt".to_owned() })
    );
    assert!(draft.spec.plant.timing.off > draft.spec.plant.timing.on);
}

#[test]
fn a_command_acts_only_with_its_confirmation() {
    let recordings = with_statuses(&["+", "?sperre 3", "ja", "-"], &["-", "?starte 3", "ja", "+"]);

    let table = RecordedTable::candidates(&recordings).remove(0);

    assert_eq!(orders(&draft(&table, &StatePlace::Unknown)), ["ja: off", "ja: on"]);
}

#[test]
fn a_mixture_has_the_text_for_off_while_the_plug_is_on() {
    let recordings = with_statuses(&["+", "sperre 3", "-"], &["-", "starte 3", "+"]);

    let table = RecordedTable::candidates(&recordings).remove(0);

    assert!(draft(&table, &StatePlace::Unknown).toml.contains("in Betrieb"));
    assert!(!draft(&table, &StatePlace::Mixed(0..1)).toml.contains("in Betrieb"));
}

#[test]
fn a_toggle_has_no_table() {
    let toggle = with_statuses(&["+", "wechsle 3", "-"], &["-", "wechsle 3", "+"]);

    assert!(RecordedTable::candidates(&toggle).is_empty());
}

#[test]
fn an_agent_without_status_has_a_table_of_its_commands() {
    let recordings = [counting_console("off", 0, &["sperre 3"]), counting_console("on", 0, &["starte 3"])];

    let table = RecordedTable::candidates(&recordings).remove(0);

    assert_eq!(orders(&draft(&table, &StatePlace::Unknown)), ["sperre 3: off", "starte 3: on"]);
}

#[test]
fn a_reboot_that_is_asked_the_same_question_twice_keeps_both_confirmations() {
    let mut recordings = with_statuses(&["+", "?sperre 3", "ja", "-"], &["-", "?starte 3", "ja", "+"]);
    recordings.push(counting_console("reboot", 0, &["+", "?sperre 3", "ja", "-", "?starte 3", "ja", "+"]));

    let table = RecordedTable::candidates(&recordings).remove(0);

    assert_eq!(orders(&draft(&table, &StatePlace::Unknown)), ["ja: off", "ja: on"]);
}
