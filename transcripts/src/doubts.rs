//! Masks the values of a finished dialogue that may be secrets, although nothing names them as such.
//!
//! Who says a value first decides what becomes of it. A client brings its own secrets, so they become masks, in whose
//! place a replay accepts any word. What the device says first, the client may parse or send back, so a long random text
//! there is replaced by digits of the same length.

use std::collections::{BTreeMap, BTreeSet};

pub use fencelab_secrets::doubtful::{decode_base64, is_long_random, is_password, login_password, words};
use fencelab_secrets::{SHORTEST, doubtful, http};
use percent_encoding::percent_decode_str;

use crate::redact::Redactor;
use crate::scan::searchable;
use crate::{EventKind, MessageBody, Side, TranscriptEvent};

/// The name under which such a value is known to a redactor.
const NAME: &str = "possible secret";

/// What is known about the client of a dialogue.
#[derive(Clone, Default)]
pub struct DoubtRules {
    /// The words of its command and its files that may be secrets.
    pub given: BTreeSet<String>,
    /// The text of its command and its files. The client may look for these words in an answer.
    pub source: String,
    /// The values that are no secrets, such as the plug.
    pub kept: BTreeSet<String>,
    /// Whether only the `given` words count. Others that look random may be the ids that a draft needs.
    pub has_only_given: bool,
}

/// All that each side has said so far.
#[derive(Default)]
struct SaidTexts {
    by_client: String,
    by_device: String,
}

/// The doubtful values of a dialogue.
#[derive(Default)]
struct Doubts {
    said: SaidTexts,
    secrets: BTreeSet<String>,
    /// The long random texts that the device has said first.
    issued: BTreeSet<String>,
    is_http: bool,
}

impl DoubtRules {
    /// Masks the doubtful values of a dialogue, and adds them to a redactor. Returns how many there were.
    pub fn mask(&self, events: &mut Vec<TranscriptEvent>, redactor: &mut Redactor) -> usize {
        let mut doubts = Doubts { secrets: self.given.clone(), ..Doubts::default() };
        for event in events.iter() {
            if let EventKind::Say { from, body } = &event.kind {
                self.read_message(*from, body, &mut doubts);
            }
        }

        let Doubts { said, mut secrets, mut issued, is_http } = doubts;
        // A web server repeats the id of a machine or of a request, but no password. A console echoes everything.
        let is_id = |value: &String| {
            let is_own_token = is_long_random(value.as_bytes()) && self.given.contains(value);
            is_http && !is_own_token && said.by_device.contains(value)
        };
        secrets.retain(|value| !self.is_kept(value) && !is_id(value));
        issued.retain(|value| !self.is_kept(value));

        replace_issued(events, &issued);
        for secret in &secrets {
            redactor.add_secret(NAME, secret);
        }
        if !secrets.is_empty() {
            redactor.clean_all(events);
        }
        let is_said = |value: &&String| said.by_client.contains(*value) || said.by_device.contains(*value);
        secrets.iter().filter(is_said).count() + issued.len()
    }

    /// A mask for a part of a kept value would destroy that value.
    fn is_kept(&self, value: &str) -> bool {
        self.kept.iter().any(|kept| kept.contains(value))
    }

    fn read_message(&self, from: Side, body: &MessageBody, doubts: &mut Doubts) {
        let text = match body {
            MessageBody::Text(text) => text.clone(),
            MessageBody::Hex(bytes) => String::from_utf8_lossy(&searchable(bytes)).into_owned(),
            MessageBody::Object { value, .. } => value.to_string(),
        };
        doubts.is_http |= http::starts_message(text.as_bytes());
        let is_searched = !self.has_only_given && matches!(body, MessageBody::Text(_));

        if from == Side::Agent {
            if is_searched {
                let mut values = Vec::from_iter(doubtful_values(&text).into_keys());
                values.extend(passwords_in_request(&text));
                doubts
                    .secrets
                    .extend(values.into_iter().filter(|value| !doubts.said.by_device.contains(value)));
            }
            doubts.said.by_client += &text;
            return;
        }

        // What the device says before the client has sent it is a name, such as that of an outlet.
        let is_new = |value: &str| !doubts.said.by_client.contains(value);
        doubts.secrets.retain(|value| !(self.given.contains(value) && text.contains(value) && is_new(value)));
        // A certificate or a public key must stay readable.
        if is_searched && !text.contains("-----BEGIN") {
            for (value, is_named) in doubtful_values(&text) {
                if is_new(&value) && !self.source.contains(&value) {
                    if is_named { &mut doubts.secrets } else { &mut doubts.issued }.insert(value);
                }
            }
        }
        doubts.said.by_device += &text;
    }
}

/// Returns each value that the review of a transcript would list, and whether it follows the name of a secret.
fn doubtful_values(message: &str) -> BTreeMap<String, bool> {
    let mut values = BTreeMap::new();
    for (text, syntax) in http::texts(message.as_bytes()) {
        for found in doubtful::find_values(&text, syntax) {
            let value = String::from_utf8_lossy(&text[found.range]).into_owned();
            *values.entry(value).or_default() |= found.name.is_some();
        }
    }
    values.retain(|value, _| value.len() >= SHORTEST);
    values
}

/// Returns the words of a request that look like passwords. The header fields of HTTP are known by their names.
fn passwords_in_request(request: &str) -> Vec<String> {
    let parts = match request.split_once("\r\n\r\n") {
        Some((head, body)) if http::starts_message(request.as_bytes()) => {
            [head.lines().next().unwrap_or_default(), body]
        }
        _ => [request, ""],
    };
    let passwords = parts
        .into_iter()
        .flat_map(words)
        .filter(|word| is_password(&percent_decode_str(word).decode_utf8_lossy()));
    passwords.map(str::to_owned).collect()
}

fn replace_issued(events: &mut [TranscriptEvent], issued: &BTreeSet<String>) {
    for event in events {
        let EventKind::Say { body: MessageBody::Text(text), .. } = &mut event.kind else { continue };
        for value in issued {
            if text.contains(value) {
                *text = text.replace(value, &stand_in(value));
            }
        }
    }
}

/// Returns digits that are valid wherever the value was, in hex or in base64. They depend only on the value, so that the
/// recordings of one device agree. The checksum is too short to reveal a long random text.
fn stand_in(value: &str) -> String {
    let checksum = value.bytes().fold(0_u32, |sum, byte| sum.wrapping_mul(31).wrapping_add(byte.into()));
    format!("{checksum:0width$}", width = value.len())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const TOKEN: &str = "a1b2c3d4e5f6a7b8c9d0e1f2a3b4";

    /// The client speaks first, and then the two sides take turns.
    fn masked(rules: &DoubtRules, texts: &[&str]) -> Vec<String> {
        let sides = [Side::Agent, Side::Device].into_iter().cycle();
        let mut events = Vec::from_iter(
            sides.zip(texts).map(|(side, text)| TranscriptEvent::say_text(Duration::ZERO, 1, side, *text)),
        );
        rules.mask(&mut events, &mut Redactor::default());
        Vec::from_iter(events.into_iter().filter_map(|event| match event.kind {
            EventKind::Say { body: MessageBody::Text(text), .. } => Some(text),
            _ => None,
        }))
    }

    #[test]
    fn what_a_client_brings_is_masked_with_its_echo() {
        let line = format!("unlock Maple41Tq {TOKEN}\r\n");

        assert_eq!(masked(&DoubtRules::default(), &[&line, &line]), ["unlock ******** ********\r\n"; 2]);
    }

    #[test]
    fn a_word_in_a_url_is_judged_without_its_escapes() {
        let request = |value: &str| format!("GET /?c={value}&name=My%20Rack HTTP/1.0\r\n\r\n");

        assert_eq!(masked(&DoubtRules::default(), &[&request("kX9%23mQ2%24vL")]), [request("********")]);
    }

    #[test]
    fn a_kept_value_stays() {
        let rules = DoubtRules { kept: ["Maple41Tq".to_owned()].into(), ..DoubtRules::default() };

        assert_eq!(masked(&rules, &["off Maple41Tq\r\n"]), ["off Maple41Tq\r\n"]);
    }

    #[test]
    fn a_name_that_the_device_lists_stays() {
        let rules = DoubtRules { given: ["Maple41Tq".to_owned()].into(), ..DoubtRules::default() };
        let texts = ["list\r\n", "Maple41Tq\r\n", "off Maple41Tq\r\n"];

        assert_eq!(masked(&rules, &texts), texts);
    }

    #[test]
    fn what_the_device_issues_keeps_its_length() {
        let texts = masked(&DoubtRules::default(), &["open\r\n", TOKEN, TOKEN]);

        assert!(texts[1] != TOKEN && texts[1].len() == TOKEN.len() && texts[1] == texts[2]);
    }

    #[test]
    fn a_command_in_base64_stays() {
        assert_eq!(masked(&DoubtRules::default(), &["run b2ZmIDM=\r\n"]), ["run b2ZmIDM=\r\n"]);
    }
}
