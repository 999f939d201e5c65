//! Tests of learning the lists of consoles, and of the proof that an agent can use the draft.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{Credentials, Device, DeviceSpec};
use fencelab_learn::{LearnOptions, LearnedDevice, NamedTranscript, check, learn};

use crate::learn_console::{learned, recording};
use crate::support::peer;

/// Returns a recording of an action with these lines and their answers.
fn session(action: &str, plug: Option<&str>, lines: &[(&str, &str)]) -> NamedTranscript {
    let turns =
        lines.iter().flat_map(|(line, answer)| [format!("{line}\n"), format!("{line}\n{answer}pdu> ")]);
    recording(action, plug, Some(0), &Vec::from_iter(["pdu> ".to_owned()].into_iter().chain(turns)))
}

/// Returns an off and an on of a plug. The answers to `status` are those for on and for off.
fn switching(plug: &str, status: &str, [on, off]: [&str; 2]) -> Vec<NamedTranscript> {
    let action = |(action, before, after): (&str, &str, &str)| {
        session(
            action,
            Some(plug),
            &[(status, before), (&format!("{action} {plug}"), "OK\n"), (status, after)],
        )
    };
    [("off", on, off), ("on", off, on)].map(action).into()
}

/// Types lines at a learnt console, and returns the answer to the last.
fn answer(learned: &LearnedDevice, lines: &[&str]) -> String {
    assert!(learned.proof.serves(), "{:#?}\n{}", learned.proof, learned.toml);
    let mut device = Device::new(Arc::clone(&learned.spec), &Credentials::default(), 1);
    device.connect(Duration::ZERO, 0, peer(), None);
    let mut last = Vec::new();
    for (now, line) in (1..).map(Duration::from_secs).zip(lines) {
        device.take_output(now);
        device.handle(now, 0, peer(), format!("{line}\r").as_bytes());
        last = device.take_output(now).into_iter().flat_map(|output| output.bytes).collect();
    }
    assert_eq!(device.text_error(), None, "{}", learned.toml);
    String::from_utf8(last).unwrap().replace("\r\n", "\n")
}

#[test]
fn a_status_that_shows_all_plugs_is_learnt_in_any_layout() {
    // `$2` and `$3` are the states of two plugs.
    for (plugs, layout, [on, off]) in [
        (["2", "3"], "1:ON 2:$2 3:$3 4:OFF\n", ["ON", "OFF"]),
        (["2", "3"], "Outlets: on $2 $3 off\n", ["on", "off"]),
        (["2", "3"], "250 1$2$30\n", ["1", "0"]),
        (["2", "3"], "state=1,$2,$3,0\n", ["1", "0"]),
        (["mail", "db"], "web=up mail=$2 db=$3\n", ["up", "down"]),
        (["2", "3"], "Outlet 1:\nState: On\n\nOutlet 2:\nState: $2\n\nOutlet 3:\nState: $3\n", ["On", "Off"]),
        (["2", "3"], "1 Off  Locked (by admin)\n2 $2\n3 $3\n", ["On   Link ready", "Off  Locked (by admin)"]),
    ] {
        let show = |second: &str, third: &str| layout.replace("$2", second).replace("$3", third);
        let learned = learned(&switching(plugs[1], "show", [&show(on, on), &show(on, off)]));
        let shown = answer(&learned, &[&format!("off {}", plugs[0]), "show"]);
        assert_eq!(shown, format!("show\n{}pdu> ", show(off, on)), "{}", learned.toml);
        assert_eq!(learned.proof.played.len(), 3, "{:?}", learned.proof.played);
    }
}

#[test]
fn a_list_may_have_only_the_plugs_that_are_on() {
    let learned = learned(&switching("vm3", "running", ["vm1\nvm2\nvm3\n", "vm1\nvm2\n"]));
    assert_eq!(answer(&learned, &["off vm1", "running"]), "running\nvm2\nvm3\npdu> ");
}

#[test]
fn the_plugs_of_a_list_become_plugs_even_if_it_is_never_seen_to_change() {
    for (list, shown) in [
        (
            "1  Outlet 1  ON\n2  Outlet 2  OFF\n3  Outlet 3  ON\n",
            "1  Outlet 1  OFF\n2  Outlet 2  OFF\n3  Outlet 3  ON\n",
        ),
        ("1,web,On\n2,mail,On\n3,db,On\n", "1,web,Off\n2,mail,On\n3,db,On\n"),
        ("1=ON 2=OFF 3=ON\n", "1=OFF 2=OFF 3=ON\n"),
        ("outlet[1]\noutlet[2]\noutlet[3]\n", "outlet[1]\noutlet[2]\noutlet[3]\n"),
    ] {
        let mut recordings = switching("3", "show 3", ["Outlet 3: ON\n", "Outlet 3: OFF\n"]);
        recordings.push(session("list", None, &[("list", list)]));
        let learned = learned(&recordings);
        assert_eq!(answer(&learned, &["off 1", "list"]), format!("list\n{shown}pdu> "), "{}", learned.toml);
        assert_eq!(answer(&learned, &["off 1", "show 1"]), "show 1\nOutlet 1: OFF\npdu> ");
    }
}

#[test]
fn a_status_may_have_more_lines_while_the_plug_is_on() {
    let learned = learned(&switching("3", "show 3", ["Outlet 3 is ON\nLoad: 2 A\n", "Outlet 3 is OFF\n"]));
    assert_eq!(answer(&learned, &["off 3", "show 3"]), "show 3\nOutlet 3 is OFF\npdu> ");
}

/// Returns recordings in which a summary follows the power of the chosen plug.
fn with_summary() -> Vec<NamedTranscript> {
    let action = |(action, states, loads): (&str, [&str; 2], [&str; 2])| {
        let order = format!("{action} 3");
        let lines = [
            ("show 3", states[0]),
            ("sum", loads[0]),
            (&order, ""),
            ("show 3", states[1]),
            ("sum", loads[1]),
        ];
        session(action, Some("3"), &lines)
    };
    [("off", ["ON\n", "OFF\n"], ["high\n", "low\n"]), ("on", ["OFF\n", "ON\n"], ["low\n", "high\n"])]
        .map(action)
        .into()
}

#[test]
fn a_text_can_be_made_before_a_plug_is_chosen() {
    let options = LearnOptions { plugs: vec!["2".to_owned(), "3".to_owned()], ..LearnOptions::default() };
    assert_eq!(answer(&learn(&with_summary(), &options).unwrap(), &["sum"]), "sum\nlow\npdu> ");
}

#[test]
fn a_text_that_cannot_be_made_fails_the_proof() {
    let toml = learned(&with_summary()).toml.replace("evidence =", "#");
    let broken = toml.replace("match = \"sum\"\nsay = \"", "match = \"sum\"\nsay = \"{{ plug.no.such }}");
    let spec = DeviceSpec::parse(Path::new("device.toml"), &broken, Path::new(".")).unwrap();
    let proof = check(&spec, &with_summary()).unwrap();
    assert!(!proof.serves() && proof.differences[0].learnt.contains("cannot be rendered"), "{proof:?}");
}

#[test]
fn a_draft_is_not_ready_if_the_agent_could_not_read_another_plug() {
    let recordings = switching("3", "show", ["The third is ON\n", "The third is OFF\n"]);
    assert!(learned(&recordings).proof.serves());
    let options = LearnOptions { plugs: vec!["2".to_owned(), "3".to_owned()], ..LearnOptions::default() };
    let proof = learn(&recordings, &options).unwrap().proof;
    assert_eq!(proof.differences.len(), 1, "each recorded answer is given");
    assert!(
        !proof.serves() && proof.differences[0].request.ends_with("`status`, run for plug 2"),
        "{proof:?}"
    );
}

#[test]
fn a_transitional_state_at_which_the_agent_has_stopped_is_not_the_word_for_off() {
    let off = session("off", Some("3"), &[("show 3", "ON\n"), ("off 3", ""), ("show 3", "BUSY\n")]);
    let on = session("on", Some("3"), &[("show 3", "OFF\n"), ("on 3", ""), ("show 3", "ON\n")]);
    let toml = learned(&[off, on]).toml;
    assert!(toml.contains(r#"words = { on = "ON", off = "OFF", turning-off = "BUSY" }"#), "{toml}");
}
