//! Tests of learning a program that agents run.

use fencelab_learn::{LearnOptions, NamedTranscript, learn};
use fencelab_transcript::Transcript;
use serde_json::json;

/// Returns a recording of calls of `vm`, one each second, with their arguments and their output.
fn recording(action: &str, plug: Option<&str>, calls: &[(&str, &str)]) -> NamedTranscript {
    let mut events = vec![
        json!({"transcript": "1.0", "device": {"vendor": "Acme", "model": "Host"},
               "link": {"protocol": "command", "transport": "pipe"}}),
        json!({"t": 0, "s": 0, "mark": "begin", "action": action, "plug": plug}),
    ];
    for (at, (arguments, output)) in (1..).zip(calls) {
        let arguments = Vec::from_iter(arguments.split(' '));
        events.extend([
            json!({"t": at, "s": at, "open": {}}),
            json!({"t": at, "s": at, "from": "agent", "command": {"program": "vm", "arguments": arguments}}),
            json!({"t": at, "s": at, "from": "device", "command": {"stdout": output, "exit": 0}}),
        ]);
    }
    events.push(json!({"t": calls.len(), "s": 0, "mark": "end", "action": action, "plug": plug, "exit": 0}));
    let text: String =
        events.iter().map(|event| format!("{event}\n").replace(r#","plug":null"#, "")).collect();
    let name = format!("{action}.jsonl");
    NamedTranscript { transcript: Transcript::parse(&name, &text).unwrap(), name }
}

#[test]
fn a_list_gives_the_plugs_and_a_transitional_state_is_kept() {
    let state = |word| ("state db", word);
    let recordings = [
        recording(
            "off",
            Some("db"),
            &[state("running\n"), ("stop db", ""), state("stopping\n"), state("stopped\n")],
        ),
        recording("on", Some("db"), &[state("stopped\n"), ("start db", ""), state("running\n")]),
        recording("list", None, &[("list", "web running\ndb running\nmail stopped\n")]),
    ];
    let learned = learn(&recordings, &LearnOptions::default()).unwrap();
    assert_eq!(learned.proof.differences, [], "{}", learned.toml);
    let plugs = learned.spec.plant.plugs.iter().map(|(name, power)| format!("{name} {power}"));
    assert_eq!(Vec::from_iter(plugs), ["db on", "mail off", "web on"]);
    assert!(
        learned.toml.contains("stopping") && learned.toml.contains(r#"delay = { off = "1500ms""#),
        "{}",
        learned.toml
    );
    assert!(learned.proof.played[1].ends_with("plug web, which was not recorded: off, on, status"));
}
