//! Checks that learning from a damaged recording ends with a device or an error, and never panics.

use crate::learn::builder::{RecordedPdu, RecordingBuilder};
use fencelab_learn::{LearnOptions, NamedTranscript, learn};
use fencelab_transcript::{EventKind, MessageBody, TranscriptEvent};
use proptest::prelude::*;

/// A way to damage an event of a recording.
#[derive(Clone, Debug)]
enum EventDamage {
    Lost,
    Twice,
    Elsewhere(usize),
    Value(i64),
    Object(usize, u32),
    Kind(&'static str),
    Exit(i32),
    Plug(&'static str),
    Action(&'static str),
}

fn harm() -> impl Strategy<Value = EventDamage> {
    prop_oneof![
        Just(EventDamage::Lost),
        Just(EventDamage::Twice),
        any::<usize>().prop_map(EventDamage::Elsewhere),
        prop_oneof![-2_i64..5, any::<i32>().prop_map(i64::from)].prop_map(EventDamage::Value),
        (0_usize..14, prop_oneof![0_u32..9, any::<u32>()]).prop_map(|(at, arc)| EventDamage::Object(at, arc)),
        prop::sample::select(&["get", "set", "get-next", "response", "get-bulk", "trap", "report"][..])
            .prop_map(EventDamage::Kind),
        (-1..3).prop_map(EventDamage::Exit),
        prop::sample::select(&["", "3", "5", "1:3", "db", "00", "99999999999", "fc1/3", "Outlet 3"][..])
            .prop_map(EventDamage::Plug),
        prop::sample::select(&["on", "off", "reboot", "status", "list"][..]).prop_map(EventDamage::Action),
    ]
}

fn apply_damage(events: &mut Vec<TranscriptEvent>, at: usize, harm: EventDamage) {
    if events.is_empty() {
        return;
    }
    let at = at % events.len();
    let mut vars = |change: &dyn Fn(&mut serde_json::Value)| {
        if let EventKind::Say { body: MessageBody::Object { value, .. }, .. } = &mut events[at].kind {
            change(value);
        }
    };
    match harm {
        EventDamage::Lost => drop(events.remove(at)),
        EventDamage::Twice => events.insert(at, events[at].clone()),
        EventDamage::Elsewhere(to) => {
            let event = events.remove(at);
            events.insert(to % (events.len() + 1), event);
        }
        EventDamage::Value(number) => vars(&|value| {
            if value["vars"][0].as_array().is_some_and(|var| var.len() == 3 && var[1] == "integer") {
                value["vars"][0][2] = number.into();
            }
        }),
        EventDamage::Object(place, arc) => vars(&|value| {
            let Some(object) = value["vars"][0][0].as_str() else { return };
            let mut arcs: Vec<String> = object.split('.').map(str::to_owned).collect();
            if let Some(found) = arcs.get_mut(place).filter(|_| place > 1) {
                *found = arc.to_string();
            }
            value["vars"][0][0] = arcs.join(".").into();
        }),
        EventDamage::Kind(kind) => vars(&|value| value["pdu"] = kind.into()),
        EventDamage::Exit(exit) => {
            if let EventKind::Mark(mark) = &mut events[at].kind {
                mark.exit = Some(exit);
            }
        }
        EventDamage::Plug(plug) => {
            if let EventKind::Mark(mark) = &mut events[at].kind {
                mark.plug = Some(plug.to_owned());
            }
        }
        EventDamage::Action(action) => {
            if let EventKind::Mark(mark) = &mut events[at].kind {
                mark.action = Some(action.to_owned());
            }
        }
    }
}

/// Returns recordings of a PDU with a column, and of one with a single text for all plugs.
fn recordings() -> Vec<NamedTranscript> {
    let mut pdu = RecordedPdu::new();
    pdu.list();
    for plug in [3, 5] {
        pdu.status(plug);
        pdu.switch("off", plug);
        pdu.switch("on", plug);
    }
    let mut recording = RecordingBuilder::new(&[]);
    let object = "1.3.6.1.4.1.99.2.13.0";
    let mut state = ["1"; 6];
    for (action, code) in [("off", "0"), ("on", "1")] {
        recording.text(object, &state.join(","));
        recording.begin(action, "2");
        recording.get(object);
        state[1] = code;
        recording.set_text(object, &state.join(","));
        recording.text(object, &state.join(","));
        recording.get(object);
        recording.end(action, "2", 0);
    }
    vec![pdu.recording.cut("column.jsonl"), recording.cut("text.jsonl")]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, ..ProptestConfig::default() })]

    #[test]
    fn any_console_is_learnt_from_without_a_panic(transcript in crate::support::console::any_transcript()) {
        let named = NamedTranscript { name: "any.jsonl".to_owned(), transcript };
        if let Ok(learned) = learn(&[named], &LearnOptions::default()) {
            prop_assert!(learned.proof.asked >= learned.proof.agreed);
        }
    }

    #[test]
    fn learning_ends(
        both in any::<bool>(),
        which in 0_usize..2,
        harms in prop::collection::vec((any::<usize>(), harm()), 0..24),
    ) {
        let mut named = recordings();
        if !both {
            named.swap_remove(1 - which);
        }
        let recording = which.min(named.len() - 1);
        for (at, harm) in harms {
            apply_damage(&mut named[recording].transcript.events, at, harm);
        }
        for recording in &mut named {
            let mut last = std::time::Duration::ZERO;
            for event in &mut recording.transcript.events {
                last = last.max(event.at);
                event.at = last;
            }
        }
        match learn(&named, &LearnOptions::default()) {
            Ok(learned) => {
                prop_assert_eq!(learned.proof.asked, learned.proof.agreed + learned.proof.differences.len());
                prop_assert!(!learned.notes.is_empty());
            }
            Err(fencelab_learn::LearnError::Broken(error)) => prop_assert!(false, "{}", error),
            Err(error) => prop_assert!(!error.to_string().is_empty()),
        }
    }
}

#[test]
fn the_only_system_of_redfish_is_named_as_in_the_marks() {
    let content = r#"{"ResetType": "ForceOff"}"#;
    let reset = format!(
        "POST /redfish/v1/Systems/1/Actions/ComputerSystem.Reset HTTP/1.1\nHost: bmc\n\
         Content-Type: application/json\nContent-Length: {}\n\n{content}",
        content.len()
    );
    let turns = [String::new(), reset, "HTTP/1.1 204 No Content\n\n".to_owned()];
    let mut off = crate::learn_console::recording("off", Some("node1"), Some(0), &turns);
    off.transcript.header.link = fencelab_transcript::LinkInfo::new("redfish", "tls", 443);

    let draft = crate::learn_console::learned(&[off]);

    assert_eq!(draft.proof.differences, [], "{}", draft.toml);
    assert_eq!(draft.spec.plant.plugs[0].0, "node1");
}
