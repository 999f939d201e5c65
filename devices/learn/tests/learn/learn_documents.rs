//! Tests of learning web servers that speak JSON or XML, whose members may come in any order.

use std::sync::Arc;
use std::time::Duration;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng as _, SeedableRng as _};
use fencelab_devices::{Credentials, Device};
use fencelab_learn::{LearnError, LearnOptions, LearnedDevice, NamedTranscript, learn};

use crate::learn_web::{after, ask, learn_both, recording};

/// Joins texts in a random order.
fn shuffled(random: &mut ChaCha8Rng, mut texts: Vec<String>, separator: &str) -> String {
    texts.sort_by_cached_key(|_| random.next_u32());
    texts.join(separator)
}

/// Returns the record of a guest, which has further members while it runs.
fn guest(random: &mut ChaCha8Rng, is_xml: bool, number: u32, state: &str) -> String {
    let mut members = vec![
        ("vmid", number.to_string()),
        ("name", format!("guest {}", ["", "web", "mail", "db"][number as usize])),
        ("ref", format!("a{}f", number * 7919)),
        ("status", state.to_owned()),
        ("disk", u32::from(random.next_u32().is_multiple_of(2)).to_string()),
    ];
    members.extend((state == "running").then(|| ("uptime", random.next_u32().to_string())));
    let write = |(name, value): (&str, String)| {
        if is_xml { format!("{name}=\"{value}\"") } else { format!("\"{name}\":\"{value}\"") }
    };
    let members = shuffled(random, members.into_iter().map(write).collect(), if is_xml { " " } else { "," });
    if is_xml { format!("<vm {members}/>") } else { format!("{{{members}}}") }
}

fn guests(random: &mut ChaCha8Rng, is_xml: bool, own: &str) -> String {
    let all = [(1, "stopped"), (2, "running"), (3, own)]
        .map(|(number, state)| guest(random, is_xml, number, state));
    let all = shuffled(random, all.into(), if is_xml { "" } else { "," });
    if is_xml { format!("<vms>{all}</vms>") } else { format!("{{\"data\":[{all}]}}") }
}

/// Learns guest 3, which is read alone or in a list, and switched by an id that only the list has.
fn learn_guests(seed: u64, is_xml: bool, reads_list: bool) -> LearnedDevice {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let actions = [
        ("off", "stop", ["running", "stopping", "stopped"]),
        ("on", "start", ["stopped", "starting", "running"]),
    ];
    let recordings = actions.map(|(action, order, states)| {
        let mut exchanges = vec![("GET /guests".to_owned(), guests(random, is_xml, states[0]))];
        for state in states {
            exchanges.push(if reads_list {
                ("GET /guests".to_owned(), guests(random, is_xml, state))
            } else {
                ("GET /guests/3".to_owned(), guest(random, is_xml, 3, state))
            });
        }
        exchanges.insert(2, (format!("POST /refs/a23757f/{order}"), "{}".to_owned()));
        recording(action, &exchanges)
    });
    learn(&recordings, &LearnOptions::default()).unwrap()
}

#[test]
fn the_order_of_members_and_records_does_not_matter() {
    for seed in 0..24 {
        let learned = learn_guests(seed, seed % 2 == 1, seed % 4 > 1);
        let words = r#"on = "running", off = "stopped", turning-off = "stopping", turning-on = "starting""#;
        assert!(
            learned.toml.contains(words) && learned.proof.serves(),
            "{:#?}\n{}",
            learned.proof,
            learned.toml
        );
        assert!(learned.proof.played[1].ends_with("plug 2, which was not recorded: off, on, status"));
        let mut device = Device::new(Arc::clone(&learned.spec), &Credentials::default(), 1);
        ask(&mut device, "POST /refs/a15838f/stop");
        assert_eq!(device.orders()[0].plug, "2", "{}", learned.toml);
        assert!(ask(&mut device, "GET /guests").contains("stopping"), "{}", learned.toml);
        if seed % 4 < 2 {
            let own = ask(&mut device, "GET /guests/2");
            assert!(["stopping", "guest mail", "a15838f"].iter().all(|text| own.contains(text)), "{own}");
        }
        device.advance(Duration::from_secs(60));
        assert_eq!(device.plant().timeline().len(), 1, "{}", learned.toml);
    }
}

#[test]
fn members_may_be_named_after_their_plugs() {
    for list in [
        r#"{"time":5,"out1":"on","out2":"on","out3":"$S"}"#,
        "<r><o1>on</o1><o2>on</o2><o3>$S</o3><t>5</t></r>",
    ] {
        let before = list.replace("$S", "$B");
        let exchanges =
            [("GET /all", before.as_str()), ("POST /set outlet=3&to=$S", "ok"), ("GET /all", list)];
        let (off, answer) =
            after(&learn_both(&exchanges, ["on", "off"]).unwrap(), "POST /set outlet=2&to=off", "GET /all");
        assert!(off == ["2"] && answer.replace(['"', ':', '>'], "").contains("2off"), "{off:?} {answer}");
    }
}

#[test]
fn a_request_in_xml_may_have_other_prefixes_and_another_order_of_attributes() {
    let order = r#"POST / <a:set xmlns:a="urn:x" outlet="3" to="$S"/>"#;
    let exchanges = [("GET /3", "<s>$B</s>"), (order, "<ok/>"), ("GET /3", "<s>$S</s>")];
    let learned = learn_both(&exchanges, ["on", "off"]).unwrap();
    assert_eq!(after(&learned, r#"POST / <b:set to="off" outlet="3" xmlns:b="urn:x" />"#, "GET /3").0, ["3"]);
    assert!(
        after(&learned, r#"POST / <b:set to="off" outlet="3" all="yes" xmlns:b="urn:x"/>"#, "GET /3")
            .0
            .is_empty()
    );
}

#[test]
fn a_token_beside_a_user_is_no_password() {
    let exchanges = [
        ("POST /login user=admin&password=********", "{}"),
        ("GET /state?outlet=3&user=admin&token=********", "$B"),
        ("POST /set outlet=3&user=admin&token=********&to=$S", "ok"),
        ("GET /state?outlet=3&user=admin&token=********", "$S"),
    ];
    let learned = learn_both(&exchanges, ["on", "off"]).unwrap();
    assert_eq!(learned.toml.matches("logs-in").count(), 1, "{}", learned.toml);
    let (off, answer) =
        after(&learned, "POST /set outlet=3&user=lab&token=1&to=off", "GET /state?outlet=3&user=lab&token=1");
    assert!(off == ["3"] && answer.ends_with("off"), "{off:?} {answer}");
}

#[test]
fn a_session_that_is_new_in_each_recording_may_be_any() {
    let recordings: [NamedTranscript; 2] =
        [("off", "on", "a81f03c2"), ("on", "off", "77b0e4d9")].map(|(action, before, id)| {
            let status = |state: &str| (format!("GET /s/{id}/outlet/3"), format!(r#"{{"state":"{state}"}}"#));
            let opened = ("POST /open".to_owned(), format!(r#"{{"handle":"{id}"}}"#));
            recording(
                action,
                &[
                    opened,
                    status(before),
                    (format!("POST /s/{id}/outlet/3/{action}"), String::new()),
                    status(action),
                ],
            )
        });
    let learned = learn(&recordings, &LearnOptions::default()).unwrap();
    assert_eq!(after(&learned, "POST /s/77b0e4d9/outlet/3/off", "GET /s/77b0e4d9/outlet/3").0, ["3"]);
}

#[test]
fn a_value_that_merely_changes_is_no_state() {
    let learn_from = |values: &[[&str; 2]]| {
        let list = |value: &str| {
            ("GET /all".to_owned(), format!(r#"[{{"Id":"a","Status":"{value}"}},{{"Id":"b"}}]"#))
        };
        let action = |(action, [before, after]): (&str, &[&str; 2])| {
            recording(action, &[list(before), (format!("POST /3/{action}"), String::new()), list(after)])
        };
        learn(&Vec::from_iter(["off", "on"].into_iter().zip(values).map(action)), &LearnOptions::default())
    };
    for values in [
        &[["Up 3 seconds", "Up 4 seconds"], ["Up 4 seconds", "Up 8 seconds"]][..],
        &[["Up 9 seconds", "Up 9 minutes"]],
        &[["Up Less than a second", "Up About a minute"]],
        &[["3", "4"]],
        &[["red", "green"], ["green", "blue"]],
    ] {
        assert!(matches!(learn_from(values), Err(LearnError::NoStatus { .. })), "{values:?}");
    }
    for values in [&[["3", "4"], ["4", "3"]][..], &[["ein", "aus"]]] {
        assert!(learn_from(values).is_ok(), "{values:?}");
    }
}
