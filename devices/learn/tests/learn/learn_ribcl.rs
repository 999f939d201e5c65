//! Tests of learning an iLO, whose button switches both off and on.

use fencelab_learn::{Certainty, LearnedDevice, NamedTranscript, ribcl_carrier};

use crate::learn_console::{learned, recording, says};

fn document(content: &str) -> String {
    format!(
        "<RIBCL VERSION=\"2.22\"/>\n<RESPONSE STATUS=\"0x0000\" MESSAGE='No error'/>\n{content}</RIBCL>\n"
    )
}

/// Learns an iLO from an off and an on, which both send `order`, and read the old power once after it.
fn ilo(order: &str) -> LearnedDevice {
    learned(&[("off", "ON", "OFF"), ("on", "OFF", "ON")].map(|(action, before, after)| {
        let status =
            |power| ("<GET_HOST_POWER_STATUS/>", format!("<GET_HOST_POWER HOST_POWER=\"{power}\"/>"));
        let version = ("<GET_FW_VERSION/>", "<GET_FW_VERSION FIRMWARE_VERSION=\"1.22\"/>".to_owned());
        let name = ("<GET_SERVER_NAME/>", "<SERVER_NAME VALUE=\"web\"/>".to_owned());

        let mut turns = vec![String::new()];
        for (tag, content) in
            [version, name, status(before), (order, String::new()), status(before), status(after)]
        {
            turns.extend([format!("{tag}\n"), document(&content)]);
        }
        let mut named = recording(action, None, Some(0), &turns);
        named.transcript.header.link.protocol = "tls".to_owned();
        named
    }))
}

/// Returns a call whose tags each go in a `POST /ribcl`. The chunks of the answers end inside their tags.
fn posted(protocol: &str, action: &str, exchanges: &[(&str, &str)]) -> NamedTranscript {
    let mut turns = vec![String::new()];
    for (tag, content) in exchanges {
        let answer = document(content).replace('\n', " ");
        let mut chunks = String::new();
        for chunk in answer.as_bytes().chunks(7) {
            chunks += &format!("{:x}\n{}\n", chunk.len(), String::from_utf8_lossy(chunk));
        }
        turns.push(format!("POST /ribcl HTTP/1.1\nContent-Length: {}\n\n{tag}", tag.len()));
        turns.push(format!("HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n{chunks}0\n\n"));
    }

    let mut named = recording(action, Some("node1"), Some(0), &turns);
    protocol.clone_into(&mut named.transcript.header.link.protocol);
    named
}

const HOLD: (&str, &str) = ("<HOLD_PWR_BTN/>", "");
const IS_ON: (&str, &str) = ("<GET_HOST_POWER_STATUS/>", "<GET_HOST_POWER HOST_POWER=\"ON\"/>");
const IS_OFF: (&str, &str) = ("<GET_HOST_POWER_STATUS/>", "<GET_HOST_POWER HOST_POWER=\"OFF\"/>");

#[test]
fn ribcl_inside_http_is_learnt_from_either_link() {
    for protocol in ["tls", "https"] {
        let draft = learned(&[posted(protocol, "off", &[IS_ON, HOLD, IS_ON, IS_OFF])]);

        assert_eq!(draft.proof.differences, [], "{}", draft.toml);
        assert!(draft.toml.contains("[face.ribcl]\nhttp = true"), "{}", draft.toml);
        assert!(says(&draft, Certainty::Certain, "switching off takes between 0.3 s and 0.5 s"));
    }
}

#[test]
fn an_ilo_is_learnt_from_an_agent_that_reads_no_power() {
    let draft = learned(&[posted("https", "off", &[HOLD])]);

    assert!(draft.toml.contains("[face.ribcl]"), "{}", draft.toml);
}

#[test]
fn the_answers_show_what_has_carried_ribcl() {
    let mut bare = recording("off", None, Some(0), &[String::new(), HOLD.0.to_owned(), document("")]);
    bare.transcript.header.link.protocol = "https".to_owned();

    assert_eq!(ribcl_carrier(&bare.transcript), Some("tls"));
    assert_eq!(ribcl_carrier(&posted("tls", "off", &[HOLD]).transcript), Some("https"));
    assert_eq!(ribcl_carrier(&posted("https", "off", &[]).transcript), None);
}

#[test]
fn the_server_is_named_as_in_the_marks() {
    let draft = learned(&[posted("https", "off", &[IS_ON, HOLD, IS_OFF])]);

    assert_eq!(draft.spec.plant.plugs[0].0, "node1");
}

#[test]
fn a_button_that_toggles_is_learnt() {
    for (order, toggles) in
        [("<HOLD_PWR_BTN TOGGLE=\"yes\"/>", false), ("<HOLD_PWR_BTN/>", true), ("<PRESS_PWR_BTN/>", false)]
    {
        let draft = ilo(order);
        assert_eq!(draft.proof.differences, [], "{}", draft.toml);
        assert!(draft.toml.contains(&format!("hold-toggles = {toggles}")), "{}", draft.toml);
    }
}

#[test]
fn the_delay_lies_between_two_readings() {
    assert!(says(&ilo("<HOLD_PWR_BTN/>"), Certainty::Certain, "switching off takes between 0.3 s and 0.5 s"));
}

#[test]
fn an_order_that_cannot_have_switched_fails_the_proof() {
    assert!(!ilo("<SET_HOST_POWER HOST_POWER=\"No\"/>").proof.serves());
}
