//! Tests of learning what the APIs of clouds add: jobs, signatures, links, and machines that exist only while they run.

use std::sync::Arc;

use fencelab_devices::{Credentials, Device, Power};
use fencelab_learn::{LearnOptions, LearnedDevice, NamedTranscript, learn};
use fencelab_verify::{FitVerdict, verify_evidence};

use crate::learn_web::{NOT_FOUND, after, ask, recording_of};

/// Records an off and an on of a plug. `dialogue` gets the action, and each request with its answer has `$N` as a new number.
fn record(plug: &str, dialogue: impl Fn(&str) -> Vec<(String, String)>) -> [NamedTranscript; 2] {
    let mut numbers = 1..;
    ["off", "on"].map(|action| {
        let number = |(request, answer): (String, String)| {
            let number = numbers.next().unwrap().to_string();
            (request.replace("$N", &number), answer.replace("$N", &number))
        };
        recording_of(plug, action, &Vec::from_iter(dialogue(action).into_iter().map(number)))
    })
}

/// Returns a dialogue that reads a machine, switches it, and reads it twice more. The answers are those for on, on the way to off,
/// off, and on the way to on.
fn polling(status: &str, order: &str, answers: [&str; 4]) -> impl Fn(&str) -> Vec<(String, String)> {
    move |action| {
        let (verb, seen) = if action == "off" { ("stop", [0, 1, 2]) } else { ("start", [2, 3, 0]) };
        let mut exchanges = Vec::from(seen.map(|at| (status.to_owned(), answers[at].to_owned())));
        exchanges.insert(1, (order.replace("$V", verb), "{}".to_owned()));
        exchanges
    }
}

const STATES: [&str; 4] = [
    r#"{"state":"running"}"#,
    r#"{"state":"stopping"}"#,
    r#"{"state":"stopped"}"#,
    r#"{"state":"starting"}"#,
];

fn learned(recordings: &[NamedTranscript]) -> LearnedDevice {
    let learned = learn(recordings, &LearnOptions::default()).unwrap();
    assert!(learned.proof.serves(), "{:#?}\n{}", learned.proof, learned.toml);
    for named in recordings {
        let comparison = verify_evidence(&learned.spec, named.clone()).unwrap();
        assert!(comparison.verdict().is_accepted(), "{comparison:#?}\n{}", learned.toml);
    }
    learned
}

/// Returns the answer of a learnt device while its only plug has this power.
fn answer_at(learned: &LearnedDevice, power: Power, request: &str) -> String {
    let mut device = Device::new(Arc::clone(&learned.spec), &Credentials::default(), 1);
    device.plant_mut().start_with(std::iter::once(power));
    ask(&mut device, request)
}

#[test]
fn a_signed_request_may_have_any_time_and_nonce() {
    let signed = |action: &str| format!("POST /?Action={action}&Id=web&Timestamp=T$N&SignatureNonce=f$N");
    let learned = learned(&record("web", polling(&signed("DescribeVm"), &signed("$V"), STATES)));
    assert!(after(&learned, &signed("stop"), &signed("DescribeVm")).1.contains("stopping"));
}

#[test]
fn a_signature_is_not_taken_for_the_token_of_a_later_login() {
    let (status, order) = ("GET /vms/web?signature=********", "POST /vms/web/$V?signature=********");
    let recordings = record("web", |action| {
        let mut exchanges = polling(status, order, STATES)(action);
        let login = ("PUT /self/ticket?key=********".to_owned(), "token=********".to_owned());
        exchanges.splice(1..1, [login, ("GET /self/name?token=********".to_owned(), "db".to_owned())]);
        exchanges
    });

    let signed = |request: &str| request.replace("********", "0123456789abcdef").replace("$V", "stop");
    let (_, answer) = after(&learned(&recordings), &signed(order), &signed(status));

    assert!(answer.contains("stopping"), "{answer}");
}

#[test]
fn the_task_of_a_machine_is_not_its_state() {
    let answers =
        [("ACTIVE", "null"), ("ACTIVE", "powering-off"), ("SHUTOFF", "null"), ("SHUTOFF", "powering-on")]
            .map(|(status, task)| format!(r#"{{"task":"{task}","status":"{status}"}}"#));
    let answers = answers.each_ref().map(String::as_str);
    let learned = learned(&record("web", polling("GET /web", "POST /web/$V", answers)));
    assert!(learned.toml.contains(r#"on = "ACTIVE", off = "SHUTOFF""#), "{}", learned.toml);
}

#[test]
fn a_machine_may_exist_only_while_it_runs() {
    let [running, placed] = ["Running", "Scheduling"].map(|it| format!(r#"{{"kind":"Vm","phase":"{it}"}}"#));
    let answers = [running.as_str(), &running, NOT_FOUND, &placed];
    let learned = learned(&record("web", polling("GET /web", "POST /web/$V", answers)));
    assert!(
        learned.toml.contains(r#"on = "Running", off = "(absent)", turning-on = "Scheduling""#),
        "{}",
        learned.toml
    );
    assert!(answer_at(&learned, Power::Off, "GET /web").starts_with("HTTP/1.1 404"));
    assert!(answer_at(&learned, Power::On, "GET /web").ends_with(&running));
}

#[test]
fn a_power_may_show_in_that_a_value_is_missing() {
    for (inside, outside) in [
        (r#"{"groups":["g1","g2"]}"#, r#"{"groups":["g1"]}"#),
        (r#"{"id":"web","host":"g2"}"#, r#"{"id":"web"}"#),
    ] {
        let learned =
            learned(&record("web", polling("GET /web", "POST /web/$V", [inside, inside, outside, outside])));
        assert!(learned.toml.contains(r#"on = "g2", off = "(absent)""#), "{}", learned.toml);
        assert!(answer_at(&learned, Power::Off, "GET /web").ends_with(outside));
        assert!(answer_at(&learned, Power::On, "GET /web").ends_with(inside));
    }
}

#[test]
fn a_search_before_an_order_is_no_order_and_a_long_number_is_a_name() {
    const ID: &str = "7310000000003";
    for search in ["GET /jobs?filter=$V+running+7310000000003", "POST / Action=Describe$V&Id=7310000000003"] {
        let dialogue = polling("GET /vms/7310000000003", "POST /vms/7310000000003/$V", STATES);
        let learned = learned(&record(ID, |action| {
            let mut exchanges = dialogue(action);
            exchanges.insert(1, (search.replace("$V", action), "{}".to_owned()));
            exchanges
        }));
        for (id, orders) in [(ID, 1), ("7310000000004", 0)] {
            let mut device = Device::new(Arc::clone(&learned.spec), &Credentials::default(), 1);
            ask(&mut device, &format!("POST /vms/{id}/stop"));
            assert_eq!(device.orders().len(), orders, "{}", learned.toml);
        }
    }
}

#[test]
fn a_job_that_repeats_the_name_of_its_order_ends() {
    let dialogue = polling("GET /web", "POST /web/$V", STATES);
    let learned = learned(&record("web", |action| {
        let job =
            |is_done: bool| ("GET /job".to_owned(), format!(r#"{{"name":"{action}","done":{is_done}}}"#));
        let mut exchanges = dialogue(action);
        exchanges.splice(3..3, [job(false), job(true)]);
        exchanges
    }));
    for power in [Power::On, Power::Off] {
        assert!(answer_at(&learned, power, "GET /job").contains(r#""done":true"#), "{}", learned.toml);
    }
}

#[test]
fn links_lead_to_the_learnt_device_and_its_port_is_kept() {
    let dialogue = polling("GET /web", "POST /web/$V", STATES);
    let mut recordings = record("web", |action| {
        let links = r#"{"login":"http://pdu/token","help":"http://example.org/"}"#;
        [vec![("GET /".to_owned(), links.to_owned())], dialogue(action)].concat()
    });
    recordings.iter_mut().for_each(|named| named.transcript.header.link.port = Some(9440));
    let toml = learned(&recordings).toml;
    for text in ["http://{{ request.host }}/token", "http://example.org/", "port = 9440"] {
        assert!(toml.contains(text), "{toml}");
    }
}

#[test]
fn a_new_job_for_each_order_has_ended_whatever_the_power_is() {
    let dialogue = polling("GET /web", "POST /web/$V", STATES);
    let learned = learned(&record("web", |action| {
        let job = |state: &str| (format!("GET /jobs/{}", action.len()), format!(r#"{{"job":"{state}"}}"#));
        let mut exchanges = dialogue(action);
        exchanges.splice(3..3, [job("running"), job("success")]);
        exchanges
    }));
    for power in [Power::On, Power::Off] {
        assert!(answer_at(&learned, power, "GET /jobs/3").contains("success"), "{}", learned.toml);
    }
}

#[test]
fn a_state_may_be_a_code_and_a_code_is_not_the_number_of_the_plug() {
    let [on, off] = [r#"{"id":2,"api":2,"state_id":2}"#, r#"{"id":2,"api":2,"state_id":80}"#];
    let recordings = record("2", polling("GET /vms/2", "POST /vms/2/$V", [on, on, off, off]));
    let options = LearnOptions { plugs: vec!["2".to_owned(), "3".to_owned()], ..LearnOptions::default() };
    let learned = learn(&recordings, &options).unwrap();
    let (_, answer) = after(&learned, "POST /vms/2/stop", "GET /vms/3");
    assert!(answer.ends_with(r#"{"id":3,"api":2,"state_id":2}"#), "{answer}");
}

#[test]
fn a_list_that_omits_two_plugs_is_not_ready() {
    let list = |names: &[&str]| {
        let rows = names.iter().map(|name| format!(r#"{{"name":"{name}","id":"{name}-1"}}"#));
        format!("[{}]", Vec::from_iter(rows).join(","))
    };
    let recordings = [("web", "mail"), ("mail", "web")].map(|(plug, other)| {
        let (on, off) = (list(&["db", "mail", "web"]), list(&["db", other]));
        let recordings =
            record(plug, polling("GET /all", &format!("POST /{plug}/$V"), [&on, &on, &off, &off]));
        recordings.map(|named| NamedTranscript { name: format!("{plug}-{}", named.name), ..named })
    });
    assert!(!learn(&recordings.concat(), &LearnOptions::default()).unwrap().proof.serves());
}

#[test]
fn a_recording_that_does_not_clearly_show_an_effect_fits_only_in_part() {
    let answer = |wish: &str, power: &str| format!(r#"{{"wish":"{wish}","power":"{power}"}}"#);
    let (on, off) = (answer("running", "on"), answer("stopped", "off"));
    let recordings = |off: &str| record("web", polling("GET /web", "POST /web/$V", [&on, &on, off, off]));
    let spec = learned(&recordings(&off)).spec;
    let verdict = |off: &str| verify_evidence(&spec, recordings(off)[0].clone()).unwrap().verdict();
    assert_eq!(verdict(&off), FitVerdict::Fits);
    for unclear in [&answer("stopped", "on"), r#"{"wish":"stopped"}"#, NOT_FOUND] {
        assert_ne!(verdict(unclear), FitVerdict::Fits, "{unclear}");
    }
}
