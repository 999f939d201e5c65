//! Tests of learning consoles from recordings that tempt the learner to a wrong order.

use std::path::Path;
use std::time::Duration;

use fencelab_devices::DeviceSpec;
use fencelab_learn::{Certainty, LearnError, LearnOptions, LearnedDevice, NamedTranscript, check, learn};
use fencelab_transcript::{
    ActionMark, DeviceIdentity, LinkInfo, Map, Side, Transcript, TranscriptEvent, TranscriptHeader,
};

/// Returns a recording of one action. `turns` are the device's output and the client's input in turn.
pub(crate) fn recording(
    action: &str,
    plug: Option<&str>,
    exit: Option<i32>,
    turns: &[String],
) -> NamedTranscript {
    let at = |turn: usize| Duration::from_millis(100 * turn as u64);
    let plug = plug.map(str::to_owned);
    let mut events = vec![
        TranscriptEvent::mark(at(0), 0, ActionMark::begin(action, plug.clone())),
        TranscriptEvent::open(at(0), 1, Map::new()),
    ];
    for (turn, text) in turns.iter().enumerate().filter(|(_, text)| !text.is_empty()) {
        let side = if turn % 2 == 0 { Side::Device } else { Side::Agent };
        events.push(TranscriptEvent::say_text(at(turn), 1, side, text.replace('\n', "\r\n")));
    }
    events.push(TranscriptEvent::mark(at(turns.len()), 0, ActionMark::end(action, plug, exit)));
    let header =
        TranscriptHeader::new(DeviceIdentity::new("Example", "Card"), LinkInfo::new("telnet", "tcp", 23));
    NamedTranscript { name: format!("{action}-{exit:?}.jsonl"), transcript: Transcript { header, events } }
}

/// Returns a recording of a card with one plug. `On`, `Off` and `Booting` stand for a reading, and `leave` is its logout.
fn card(action: &str, exit: Option<i32>, lines: &[&str]) -> NamedTranscript {
    let mut turns = vec!["card> ".to_owned()];
    for line in lines {
        turns.extend(match *line {
            "On" | "Off" | "Booting" => ["state\n".to_owned(), format!("state\nPower: {line}\ncard> ")],
            "leave" => ["leave\n".to_owned(), String::new()],
            _ => [format!("{line}\n"), format!("{line}\ndone\ncard> ")],
        });
    }
    recording(action, None, exit, &turns)
}

pub(crate) fn learned(recordings: &[NamedTranscript]) -> LearnedDevice {
    learn(recordings, &LearnOptions::default()).unwrap()
}

/// Returns the pattern and the effect of each order of a draft.
pub(crate) fn orders(learned: &LearnedDevice) -> Vec<String> {
    let order = |table: &str| {
        let value = |key: &str| {
            table
                .lines()
                .find_map(|line| line.strip_prefix(key))
                .map(|it| it.trim_matches(['"', '\'']).to_owned())
        };
        Some(format!("{}: {}", value("match = ")?, value("orders = ")?))
    };
    learned.toml.split("\n\n").filter_map(order).collect()
}

#[test]
fn a_logout_is_no_order_and_an_on_within_a_reboot_is_one() {
    let recordings = [
        card("status", None, &["On"]),
        card("off", Some(0), &["On", "down", "On", "Off", "leave"]),
        card("reboot", Some(0), &["On", "down", "On", "Off", "up", "On", "leave"]),
    ];
    let learned = learned(&recordings);
    assert_eq!(orders(&learned), ["down: off", "up: on"]);
    assert_eq!(learned.proof.differences, []);
}

#[test]
fn a_message_after_a_prompt_does_not_make_other_lines_early() {
    let switch = |order: &str, before: &str, after: &str, more: &str| {
        let state = |shown: &str| ["state\n".to_owned(), format!("state\nPower: {shown}\ncard> ")];
        let command = [format!("{order}\n"), format!("{order}\nstatus=0\ncard> {more}")];
        [&["card> ".to_owned()][..], &state(before), &command, &state(after)].concat()
    };

    let learned = learned(&[
        recording("off", None, Some(0), &switch("down", "On", "Off", "")),
        recording("on", None, Some(0), &switch("up", "Off", "On", "status=0\ncard> ")),
    ]);

    assert_eq!(orders(&learned), ["down: off", "up: on"], "{}", learned.toml);
}

#[test]
fn a_state_in_braces_is_no_template_syntax() {
    let mut recordings = [
        card("status", None, &["On"]),
        card("off", Some(0), &["On", "down", "Off"]),
        card("on", Some(0), &["Off", "up", "On"]),
    ];
    for named in &mut recordings {
        let text = named
            .transcript
            .canonical()
            .replace("Power: On", "Power: {On}")
            .replace("Power: Off", "Power: {Off}");
        named.transcript = Transcript::read(&named.name, text.as_bytes()).unwrap();
    }

    assert_eq!(learned(&recordings).proof.differences, []);
}

#[test]
fn a_cycle_is_a_line_after_which_the_plug_comes_back_by_itself() {
    let off = card("off", Some(0), &["On", "down", "Off"]);
    let seen = learned(&[off.clone(), card("reboot", Some(0), &["On", "again", "Off", "On", "leave"])]);
    assert_eq!(orders(&seen), ["down: off", "again: cycle"]);
    let unseen = learned(&[off, card("reboot", Some(0), &["On", "again", "On"])]);
    assert_eq!(orders(&unseen), ["down: off"]);
    assert!(!unseen.proof.serves());
}

#[test]
fn of_two_lines_before_a_change_neither_is_an_order_until_one_is_cleared() {
    let off = card("off", Some(0), &["On", "down", "save", "Off"]);
    let doubtful = learned(std::slice::from_ref(&off));
    assert_eq!(orders(&doubtful), [""; 0]);
    assert_eq!(doubtful.toml.matches("harmless = false  # This command may switch").count(), 2);
    let says_so = |text: &str| text.contains("whether `down` or `save` switches a plug off");
    assert!(doubtful.notes.iter().any(|note| note.certainty == Certainty::Unknown && says_so(&note.text)));
    assert!(!doubtful.proof.serves());
    let cleared = learned(&[off, card("on", Some(0), &["Off", "up", "save", "On"])]);
    assert_eq!(orders(&cleared), ["down: off", "up: on"]);
    assert!(cleared.proof.serves());
}

#[test]
fn an_order_that_is_not_read_back_needs_a_later_status() {
    let on = card("on", Some(0), &["Off", "up", "On"]);
    let off = card("off", Some(0), &["On", "down", "exit"]);
    assert_eq!(orders(&learned(&[on.clone(), off.clone()])), ["up: on"]);
    assert_eq!(orders(&learned(&[on, off, card("status", Some(2), &["Off"])])), ["up: on", "down: off"]);
}

#[test]
fn swapped_marks_and_a_toggle_are_refused() {
    let refusal = |recordings: &[NamedTranscript]| learn(recordings, &LearnOptions::default()).unwrap_err();
    let swapped = [card("on", Some(0), &["On", "down", "Off"]), card("off", Some(0), &["Off", "up", "On"])];
    assert!(matches!(refusal(&swapped), LearnError::NoStatus { .. }));
    let toggle =
        [card("off", Some(0), &["On", "press", "Off"]), card("on", Some(0), &["Off", "press", "On"])];
    assert!(matches!(refusal(&toggle), LearnError::Toggles { .. }));
}

#[test]
fn the_proof_fails_for_switching_that_was_not_recorded() {
    let recordings =
        [card("status", Some(0), &["On", "who"]), card("off", Some(0), &["On", "down", "Off", "leave"])];
    let toml = learned(&recordings).toml;
    let toml: String = toml
        .lines()
        .filter(|line| !line.starts_with("evidence") && !line.starts_with("harmless"))
        .map(|line| format!("{line}\n"))
        .collect();
    // Neither change shows in an answer, and the second does nothing to a plug that is on.
    for (line, order, wanted) in [("leave", "off", "`leave` right after the login"), ("who", "on", "`who`")] {
        let pattern = format!("match = \"{line}\"\n");
        let changed = toml.replace(&pattern, &format!("{pattern}orders = \"{order}\"\n"));
        let spec = DeviceSpec::parse(Path::new("device.toml"), &changed, Path::new(".")).unwrap();
        let proof = check(&spec, &recordings).unwrap();
        assert!(!proof.serves());
        assert_eq!(Vec::from_iter(proof.differences.iter().map(|it| it.request.as_str())), [wanted]);
    }
}

/// Returns a recording of a slow card with menus, at which the client types before a screen is complete.
fn slow_menus(action: &str, item: &str, before: &str, after: &str) -> NamedTranscript {
    let main = "\n--- Main ---\n 1- Network\n 2- Outlets\n> ";
    let list =
        |state: &str| format!("\n--- Outlets ---\n 1- web ON\n 2- db  {state}\n\rMore\r    \r 3- log ON\n> ");
    let read = |state: &str| {
        let list = list(state);
        let (start, rest) = list.split_at(list.find("b  ").unwrap());
        ["2\n", &format!("2{start}"), "\n", &format!("{rest}{start}"), "\u{3}", &format!("\u{3}{rest}{main}")]
            .map(str::to_owned)
    };
    let order = [
        "2\n",
        &format!("2{}", list(before)),
        "2\n",
        "2\n--- Outlet ---\n 1- Start\n 2- Stop\n> ",
        &format!("{item}\n"),
        &format!("{item}\n--- Question {action} ---\nSure? "),
        "YES\n",
        &format!("YES{main}"),
    ]
    .map(str::to_owned);
    recording(
        action,
        Some("2"),
        Some(0),
        &[&[main.to_owned()][..], &read(before), &order, &read(after)].concat(),
    )
}

#[test]
fn keys_that_were_typed_while_the_device_was_sending_get_their_own_answers() {
    let learned = learned(&[slow_menus("off", "2", "ON", "OFF"), slow_menus("on", "1", "OFF", "ON")]);
    assert_eq!(orders(&learned), ["YES: off", "YES: on"], "{}", learned.toml);
    assert_eq!(learned.proof.differences, [], "{}", learned.toml);
    assert_eq!(
        Vec::from_iter(learned.spec.plant.plugs.iter().map(|(name, _)| name.as_str())),
        ["1", "2", "3"]
    );
    assert_eq!(learned.toml.matches("(?<plug>").count(), 1, "the same number is also an item of two menus");
}

#[test]
fn an_echo_that_the_terminal_has_wrapped_shows_where_an_answer_begins() {
    // The agent types its second line before the prompt `> ` has come, or after it.
    let two_lines = |line: &str, answer: &str, is_early: bool| {
        let (prompt, late_prompt) = if is_early { ("", "> ") } else { ("> ", "") };
        let echo = line.replace("vm", "vm\rm");
        [
            "C=1 \\\n".to_owned(),
            format!("C=1 \\\n{prompt}"),
            format!("{line}\n"),
            format!("{late_prompt}{echo}\n{answer}host# "),
        ]
    };
    let turns = |order: &str, before: &str, is_early: bool| {
        [
            &["host# ".to_owned()][..],
            &two_lines("vm 3", &format!("power: {before}\n"), false),
            &two_lines(&format!("vm 3 {order}"), "", is_early),
            &two_lines("vm 3", &format!("power: {order}\n"), !is_early),
        ]
        .concat()
    };

    let learned = learned(&[
        recording("off", Some("3"), Some(0), &turns("off", "on", false)),
        recording("on", Some("3"), Some(0), &turns("on", "off", true)),
    ]);

    assert_eq!(orders(&learned).len(), 2, "{}", learned.toml);
    assert!(learned.proof.serves(), "{:?}\n{}", learned.proof, learned.toml);
}

#[test]
fn plugs_that_no_list_shows_can_be_given() {
    let turns = |order: &str, before: &str, after: &str| {
        let show = |state: &str| ["show 3\n".to_owned(), format!("show 3\nOutlet 3: {state}\n> ")];
        [
            &["> ".to_owned()][..],
            &show(before),
            &[format!("{order} 3\n"), format!("{order} 3\n> ")],
            &show(after),
        ]
        .concat()
    };
    let recordings = [
        recording("off", Some("3"), Some(0), &turns("off", "ON 0.5 A", "OFF 0.0 A")),
        recording("on", Some("3"), Some(0), &turns("on", "OFF 0.0 A", "ON 0.7 A")),
    ];
    assert!(learned(&recordings).notes.iter().any(|note| note.text.contains("--plugs")));
    let plugs = ["1", "2", "3"].map(str::to_owned).to_vec();
    let given = learn(&recordings, &LearnOptions { plugs, ..LearnOptions::default() }).unwrap();
    assert_eq!(given.spec.plant.plugs.len(), 3);
    assert!(given.proof.serves(), "{:?}\n{}", given.proof, given.toml);
    assert!(given.toml.contains("Outlet {{ plug.id }}: {{"), "{}", given.toml);
}

/// Returns an off and an on of an outlet of a strip that lists four. `lines` gives what is typed to switch it on or off.
fn strip(marked: &str, outlet: usize, lines: impl Fn(bool) -> Vec<String>) -> Vec<NamedTranscript> {
    let list = |is_on: bool| -> String {
        let row =
            |row: usize| format!("{row}  Server  {}\n", if row != outlet || is_on { "ON" } else { "OFF" });
        (1..=4).map(row).collect()
    };
    let action = |(action, is_on): (&str, bool)| {
        let mut turns = vec!["pdu> ".to_owned(), "show\n".to_owned(), format!("show\n{}pdu> ", list(!is_on))];
        for line in lines(is_on) {
            let answer = if line.starts_with("flip") { list(is_on) } else { "OK\n".to_owned() };
            turns.extend([format!("{line}\n"), format!("{line}\n{answer}pdu> ")]);
        }
        if !turns[3].starts_with("flip") {
            turns.extend(["show\n".to_owned(), format!("show\n{}pdu> ", list(is_on))]);
        }
        let recorded = recording(action, Some(marked), Some(0), &turns);
        NamedTranscript { name: format!("{outlet}-{action}.jsonl"), ..recorded }
    };
    [("off", false), ("on", true)].map(action).into()
}

fn word(is_on: bool) -> &'static str {
    if is_on { "on" } else { "off" }
}

/// Returns whether a draft has a note of this certainty with these words.
pub(crate) fn says(learned: &LearnedDevice, certainty: Certainty, words: &str) -> bool {
    learned.notes.iter().any(|note| note.certainty == certainty && note.text.contains(words))
}

#[test]
fn a_number_in_two_places_is_not_the_plug_until_a_second_plug_shows_which() {
    let of = |outlet: usize| {
        strip(&outlet.to_string(), outlet, |is_on| vec![format!("unit 1 {outlet} {}", word(is_on))])
    };
    let one = learned(&of(1));
    assert_eq!(orders(&one), ["unit (?<plug>1) 1 off: off", "unit (?<plug>1) 1 on: on"]);
    assert!(says(&one, Certainty::Unknown, "several parts of `unit 1 1 off`") && one.proof.serves());
    let two = learned(&[of(1), of(3)].concat());
    assert_eq!(orders(&two).len(), 2, "{}", two.toml);
    assert!(orders(&two).iter().all(|order| order.starts_with("unit 1 (?<plug>")), "{}", two.toml);
    assert!(two.proof.serves(), "{:?}", two.proof);
}

#[test]
fn a_code_that_equals_the_plug_does_not_match_the_other_code() {
    let learned = learned(&strip("2", 2, |is_on| vec![format!("sw 2 {}", if is_on { 1 } else { 2 })]));
    assert_eq!(orders(&learned)[0], "sw (?<plug>2) 2: off");
    assert!(learned.proof.serves(), "{:?}", learned.proof);
}

#[test]
fn a_line_that_names_its_plug_twice_must_name_the_same_one() {
    let of = |outlet: usize| {
        strip(&outlet.to_string(), outlet, |is_on| vec![format!("{} {outlet} really {outlet}", word(is_on))])
    };
    let learned = learned(&[of(1), of(3)].concat());
    assert_eq!(
        orders(&learned)[..4],
        [1, 2, 3, 4].map(|plug| format!("off (?<plug>{plug}) really {plug}: off"))
    );
}

#[test]
fn an_order_that_may_only_be_staged_is_not_certain() {
    let order = |is_on| format!("set 3 {}", word(is_on));
    assert!(says(&learned(&strip("3", 3, |is_on| vec![order(is_on)])), Certainty::Certain, "`set 3 off`"));
    let staged = learned(&strip("3", 3, |is_on| vec![order(is_on), "commit".to_owned()]));
    assert!(
        says(&staged, Certainty::Likely, "`set 3 off`")
            && says(&staged, Certainty::Unknown, "without the `commit`")
    );
}

#[test]
fn a_toggle_whose_answer_shows_the_power_is_not_harmless() {
    let learned = learned(&strip("3", 3, |_| vec!["flip 3".to_owned()]));
    let flip = learned.toml.split("\n\n").find(|table| table.contains("flip")).unwrap();
    assert!(flip.contains("harmless = false") && !learned.proof.serves(), "{flip}");
}

#[test]
fn a_mark_for_another_row_than_the_one_that_changes_is_refused() {
    let error = learn(&strip("2", 3, |is_on| vec![format!("{} 3", word(is_on))]), &LearnOptions::default());
    assert!(
        matches!(error, Err(LearnError::WrongPlug { marked, changed, .. }) if marked == "2" && changed == "3")
    );
}

#[test]
fn a_star_marks_a_pending_order() {
    let action = |action: &str, order: &str, states: [&str; 3]| {
        let [before, pending, after] =
            states.map(|state| ["state\n".to_owned(), format!("state\nPower: {state}\n> ")]);
        let order = [format!("{order}\n"), format!("{order}\n> ")];
        recording(
            action,
            None,
            Some(0),
            &[&["> ".to_owned()][..], &before, &order, &pending, &after].concat(),
        )
    };
    let learned =
        learned(&[action("off", "down", ["ON", "ON*", "OFF"]), action("on", "up", ["OFF", "OFF*", "ON"])]);
    assert!(learned.toml.contains(r#"turning-off = "ON*", turning-on = "OFF*""#), "{}", learned.toml);
    assert_eq!(learned.proof.differences, []);
}

#[test]
fn a_state_that_follows_the_old_one_and_satisfies_the_agent_is_not_pending() {
    let off = card("off", Some(0), &["On", "down", "Off"]);
    let turns_on =
        |lines: &[&str]| learned(&[off.clone(), card("on", Some(0), lines)]).toml.contains("turning-on");
    let booting = ["Off", "up", "Off", "Booting"];
    assert!(!turns_on(&booting));
    assert_eq!(learned(&[off.clone(), card("on", Some(0), &booting)]).proof.differences, []);
    assert!(turns_on(&["Off", "up", "Booting"]) && turns_on(&["Off", "up", "Off", "Booting", "On"]));
}

#[test]
fn a_menu_may_take_single_keys() {
    let main = "\nMain\n(2) Power\nChoose: ";
    let action = |action: &str, key: &str, [before, after]: [&str; 2]| {
        let power = |state: &str| format!("2\n\nPower menu\nState: {state}\nChoose: ");
        let back = format!("0\n{main}");
        let read = |state| ["2".to_owned(), power(state), "0".to_owned(), back.clone()];
        let (choice, question) = (format!("{key}\n"), format!("{key}\n\nReally {action}? \n"));
        let order =
            ["2", &power(before), &choice, &question, "yes\n", &format!("yes\n{main}")].map(str::to_owned);
        recording(
            action,
            None,
            Some(0),
            &[&[main.to_owned()][..], &read(before), &order, &read(after)].concat(),
        )
    };
    let learned = learned(&[action("off", "1", ["On", "Off"]), action("on", "4", ["Off", "On"])]);
    assert_eq!(learned.proof.played, ["the agent's requests work for plug system: off, on, status"]);
    assert_eq!(learned.toml.matches(r#"input = "key""#).count(), 1, "{}", learned.toml);
    assert_eq!(learned.proof.differences, [], "{}", learned.toml);
}

#[test]
fn the_answer_to_a_script_depends_on_all_its_lines() {
    let action = |action: &str, [before, after]: [&str; 2]| {
        let (before, after) = (format!("power {before}\n"), format!("power {after}\n"));
        let turns =
            ["", "get\nend\n", &before, &format!("set {action}\nend\n"), "done\n", "get\nend\n", &after];
        recording(action, None, Some(0), &turns.map(str::to_owned))
    };
    let learned = learned(&[action("off", ["on", "off"]), action("on", ["off", "on"])]);
    assert_eq!(orders(&learned), ["set off: off", "set on: on"], "{}", learned.toml);
    assert_eq!(learned.proof.differences, [], "{}", learned.toml);
}

#[test]
fn an_empty_line_after_a_command_does_not_take_its_answer() {
    let session = |action: &str, before: &str, after: &str| {
        let turns = [
            "100 HELLO\n".to_owned(),
            "port 2\n\n".to_owned(),
            format!("250 {before}\n"),
            format!("port 2 {after}\n"),
            "250 OK\n".to_owned(),
            "\nport 2\n\n".to_owned(),
            format!("250 {after}\n"),
        ];
        recording(action, Some("2"), Some(0), &turns)
    };
    let learned = learned(&[session("off", "1", "0"), session("on", "0", "1")]);
    assert_eq!(orders(&learned).len(), 2, "{:?}", orders(&learned));
}

#[test]
fn the_orders_of_a_client_that_reads_no_state_are_known_by_their_words() {
    let recordings = [("off", "powerdown"), ("on", "powerup"), ("reboot", "powercycle")]
        .map(|(action, line)| card(action, Some(0), &[line, "leave"]));

    assert_eq!(orders(&learned(&recordings)), ["powerdown: off", "powerup: on", "powercycle: cycle"]);
}

#[test]
fn an_unconfirmed_off_must_differ_from_the_on_only_in_its_word() {
    for lines in [&["powerup 3"][..], &["powerdown 1"], &["powerdown 3", "powerdown 1"]] {
        let recordings = [card("off", Some(0), lines), card("on", Some(0), &["powerup 3"])];

        assert!(learn(&recordings, &LearnOptions::default()).is_err(), "{lines:?}");
    }
}

#[test]
fn a_reboot_of_unknown_effect_is_no_order_and_spoils_no_other() {
    let recordings = [("off", "powerdown"), ("on", "powerup"), ("reboot", "bounce")]
        .map(|(action, line)| card(action, Some(0), &[line, "leave"]));

    assert_eq!(orders(&learned(&recordings)), ["powerdown: off", "powerup: on"]);
}

#[test]
fn a_draft_has_the_port_on_which_its_client_insists() {
    let mut recordings = [card("off", Some(0), &["powerdown"]), card("on", Some(0), &["powerup"])];
    for link in recordings.iter_mut().map(|named| &mut named.transcript.header.link) {
        link.port = Some(3493);
        link.extra.insert("fixed-port".to_owned(), true.into());
    }

    assert_eq!(learned(&recordings).spec.faces[0].default_port(), 3493);
}
