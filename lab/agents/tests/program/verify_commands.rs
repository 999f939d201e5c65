//! What `verify` makes of power commands over HTTP whose effect or acceptance differs from the recording.

use crate::fixture::{Exit, Fixture};
use crate::verify::{dialogue, verify, verify_device, with_unit};

const FITS: (Exit, &str) = (Exit::Success, "fits: nothing differs");
const IN_PART: (Exit, &str) = (Exit::Success, "fits in part");
const DIFFERS: (Exit, &str) = (Exit::Findings, "differs in behaviour that affects switching");

/// Returns a transcript in which `exchange` gives the request, the status and the answer of each word. The
/// requests are two seconds apart.
fn recording(words: &str, exchange: impl Fn(&str) -> (String, u16, String)) -> String {
    let message =
        |head: String, body: &str| format!("{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    let mut texts = vec![String::new()];
    for (request, status, answer) in words.split(' ').map(exchange) {
        let (line, body) = request.split_once('\n').unwrap_or((&request, ""));
        texts.push(message(format!("{line} HTTP/1.1\r\nHost: a\r\nContent-Type: application/json"), body));
        texts.push(message(format!("HTTP/1.1 {status} Status"), &answer));
    }
    dialogue("https", &texts.iter().map(String::as_str).collect::<Vec<_>>())
}

#[test]
fn a_command_without_its_effect_differs_unless_the_recording_shows_a_delay() {
    let exchange = |word: &str| match word.split_once('=') {
        Some((command, status)) => {
            let body =
                format!(r#"{{"host":"c7","binary":"nova-compute","forced_down":{}}}"#, command == "off");
            (
                format!("PUT /compute/v2.1/os-services/force-down\n{body}"),
                status.parse().unwrap(),
                "{}".to_owned(),
            )
        }
        None => {
            let status = if word == "up" { "enabled" } else { "disabled" };
            let answer = format!(r#"{{"services":[{{"host":"c7","state":"{word}","status":"{status}"}}]}}"#);
            ("GET /compute/v2.1/os-services?host=c7".to_owned(), 200, answer)
        }
    };
    let fixture = Fixture::new();
    for (words, (exit, result)) in [
        ("up off=200 down on=200 up", FITS),
        ("up off=200 up on=200 up", DIFFERS),
        ("down on=200 up off=200 up", DIFFERS),
        ("down off=200 up on=200 down", DIFFERS),
        // Not even a slow service leaves the state that it was asked for.
        ("down off=202 up on=202 up", DIFFERS),
        ("up off=200 up down on=200 up", FITS),
        ("up off=200 up off=200 down", FITS),
        ("up off=202 up on=202 up", IN_PART),
        ("down on=200 down up off=200 up", IN_PART),
    ] {
        println!("{words}");
        verify_device(&fixture, "openstack/nova-services", &recording(words, exchange))
            .assert_exit(exit)
            .assert_prints(result);
    }
}

/// Returns a service that takes `delay` to switch, and accepts a stop in these states.
fn machines(delay: &str, stops: &str) -> Fixture {
    with_unit(&format!(
        r#"
[plant]
plugs = [{{ name = "one" }}]
delay = {{ off = "{delay}", on = "{delay}" }}
[face.http]
operations = true
words = {{ on = "running", off = "stopped", turning-off = "stopping" }}
request = [
  {{ match = 'GET /vm/(?<plug>\w+)', say = '{{"state":"{{{{ plug.shows }}}}"}}' }},
  {{ match = 'POST /vm/(?<plug>\w+)/stop', orders = "off", say = "{{}}", status = "{{{{ 202 if plug.shows in '{stops}' else 409 }}}}" }},
  {{ match = 'POST /vm/(?<plug>\w+)/start', orders = "on", say = "{{}}", status = "{{{{ 202 if plug.shows == 'stopped' else 409 }}}}" }},
]
"#
    ))
}

fn machine_exchange(word: &str) -> (String, u16, String) {
    match word.split_once('=') {
        Some((command, status)) => {
            (format!("POST /vm/one/{command}"), status.parse().unwrap(), "{}".to_owned())
        }
        None => ("GET /vm/one".to_owned(), 200, format!(r#"{{"state":"{word}"}}"#)),
    }
}

#[test]
fn a_command_that_only_one_side_accepts_differs_unless_the_speed_explains_it() {
    let (always, until_off) = ("running stopping stopped", "running stopping");
    for (delay, stops, words, (exit, result)) in [
        ("30s", always, "running stop=202 stop=202 stopping stopped", FITS),
        ("30s", always, "running stop=202 stop=409 stopping", DIFFERS),
        ("30s", always, "running stop=202 stop=403 stopping stopped", FITS),
        ("30s", always, "running stop=202 stopping start=202", DIFFERS),
        ("30s", always, "running stop=202 stopping start=409 stopped", FITS),
        ("30s", always, "stop=409 running stop=202 stopping", IN_PART),
        ("30s", always, "running stop=202 running start=202 running", DIFFERS),
        // The effect is never seen.
        ("30s", always, "running stop=202 stopping stopping", IN_PART),
        ("30s", always, "running stop=202 running", IN_PART),
        // The recorded machine is faster than the device.
        ("30s", always, "running stop=202 stopped start=202 running", FITS),
        ("30s", always, "running stop=202 stopped start=409 stopped", DIFFERS),
        ("30s", "running", "running stop=202 stopped stop=202 stopped", DIFFERS),
        ("30s", always, "running stop=202 start=202 stopped running", IN_PART),
        ("30s", until_off, "running stop=202 stop=409 stopped", IN_PART),
        ("30s", until_off, "running stop=202 stop=409 stopping", DIFFERS),
        // It is slower.
        ("1s", always, "running stop=202 start=409 stopped", IN_PART),
        ("1s", always, "running stop=202 stopped start=409", DIFFERS),
    ] {
        println!("{delay}, {stops}: {words}");
        let fixture = machines(delay, stops);
        verify(&fixture, &recording(words, machine_exchange)).assert_exit(exit).assert_prints(result);
    }
}

#[test]
fn a_refusal_in_the_content_of_a_success_differs() {
    for (result, (exit, verdict)) in [("ok", IN_PART), ("Error", DIFFERS)] {
        let exchange = |word: &str| match machine_exchange(word) {
            (request, 202, _) => (request, 202, format!(r#"{{"result":"{result}"}}"#)),
            reading => reading,
        };
        let fixture = machines("30s", "running");
        verify(&fixture, &recording("running stop=202", exchange)).assert_exit(exit).assert_prints(verdict);
    }
}

#[test]
fn a_refusal_differs_although_its_page_looks_like_that_of_a_success() {
    let fixture = with_unit(
        r#"
[plant]
plugs = [{ name = "one" }]
[face.http]
words = { on = "running", off = "stopped" }
request = [
  { match = 'GET /vm/(?<plug>\w+)', say = 'It is {{ plug.shows }}' },
  { match = 'POST /vm/(?<plug>\w+)/stop', orders = "off", say = "Power control" },
]
"#,
    );
    let exchange = |word: &str| {
        let (request, status, _) = machine_exchange(word);
        (
            request,
            status,
            if word.contains('=') { "Power control".to_owned() } else { format!("It is {word}") },
        )
    };
    for (words, (exit, result)) in [("running stop=202", FITS), ("running stop=409", DIFFERS)] {
        verify(&fixture, &recording(words, exchange)).assert_exit(exit).assert_prints(result);
    }
}

#[test]
fn a_command_counts_for_a_machine_whose_reading_has_its_name_in_a_path() {
    let exchange = |word: &str| {
        let (request, answer) = if word == "stop" {
            let power = r#"<lsPower dn="org-root/ls-db7/power" state="admin-down" />"#;
            (format!("<configConfMos cookie=\"1\">{power}</configConfMos>"), "<configConfMos />".to_owned())
        } else {
            let blade = format!(r#"<computeBlade assignedToDn="org-root/ls-db7" operPower="{word}" />"#);
            let request =
                r#"<configResolveDn cookie="1" inHierarchical="false" dn="sys/chassis-1/blade-2"/>"#;
            (request.to_owned(), format!("<configResolveDn><outConfig>{blade}</outConfig></configResolveDn>"))
        };
        (format!("POST /nuova\n{request}"), 200, answer)
    };
    let fixture = Fixture::new();
    for (words, (exit, result)) in [("on stop off off", FITS), ("on stop on on", DIFFERS)] {
        verify_device(&fixture, "cisco/ucs", &recording(words, exchange))
            .assert_exit(exit)
            .assert_prints(result);
    }
}
