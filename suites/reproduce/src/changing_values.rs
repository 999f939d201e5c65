//! Replaces the times, nonces and signatures in a recorded dialogue with placeholders.
//!
//! They differ in each run, so a recorded request that kept them would never match the agent's next one.

use regex::Regex;

use super::exchanges::{ANY, Answer, Exchange, MASK};

/// Seconds since 1970, and times of RFC 3339, whose colons may be escaped.
const TIME: &str = r"\b(?:1[7-9]|2[01])[0-9]{8}\b|\b[0-9]{4}-[0-9]{2}-[0-9]{2}T(?:[0-9:.]|%3A)+Z";

/// 128 bits in hexadecimal digits, also in the form of a UUID.
const RANDOM: &str = r"\b[0-9a-fA-F]{8}(?:-?[0-9a-fA-F]{4}){3}-?[0-9a-fA-F]{12}\b";

/// The id that a service gives each request. It makes equal answers look different.
const REQUEST_ID: &str = r"(?i)(request-?id\W{1,4})[0-9a-f-]{36}";

/// Replaces the times, nonces and signatures in requests by [`ANY`], and gives all answers the same request id.
///
/// A random word is a nonce unless the agent has it from `call` or from an earlier answer. A transcript masks a signature like a
/// password, so both become [`ANY`], unless `checks_password` is set. A value that the service repeats gets a number, as in `{any1}`.
pub(super) fn remove(dialogue: &mut [Exchange], call: &str, checks_password: bool) -> anyhow::Result<()> {
    let (changing, request_id) = (Regex::new(&format!("{TIME}|{RANDOM}"))?, Regex::new(REQUEST_ID)?);
    let text_of = |answer: &Answer| answer.head.join("\n") + &String::from_utf8_lossy(&answer.bytes);
    let answers: Vec<String> = dialogue.iter().map(|exchange| text_of(&exchange.answer)).collect();
    // `known` is all text that the agent has got so far: its call, and the earlier answers.
    let mut known = call.to_owned();
    // These are the nonces that the service repeats in an answer, each with its numbered placeholder.
    let mut repeated: Vec<(String, String)> = Vec::new();
    for (position, Exchange { request, answer, .. }) in dialogue.iter_mut().enumerate() {
        let comes_back = |word: &str| answers.iter().skip(position).any(|text| text.contains(word));
        // Once no later answer repeats any of them, the numbers start again from 1. Requests that differ only in their
        // nonces then become equal.
        if !repeated.iter().any(|(value, _)| comes_back(value)) {
            repeated.clear();
        }
        *request = with_placeholders(request, &changing, &known, comes_back, &mut repeated);
        if !checks_password {
            *request = request.replace(MASK, ANY);
        }
        known += &text_of(answer);
        // A damaged answer has no head, and stays whole with its length.
        if let Ok(text) = std::str::from_utf8(&answer.bytes)
            && !answer.head.is_empty()
        {
            let text = request_id.replace_all(text, "${1}0").into_owned();
            answer.bytes = repeated.iter().fold(text, |text, (value, name)| text.replace(value, name)).into();
        }
    }
    Ok(())
}

/// Returns a request with a placeholder for each match of `changing` that the agent has made up.
///
/// A new value that `comes_back` in an answer gets the next number, and is added to `repeated`.
fn with_placeholders(
    request: &str,
    changing: &Regex,
    known: &str,
    comes_back: impl Fn(&str) -> bool,
    repeated: &mut Vec<(String, String)>,
) -> String {
    let mut output = String::new();
    let mut copied_to = 0;
    for found in changing.find_iter(request) {
        output += &request[copied_to..found.start()];
        copied_to = found.end();
        let word = found.as_str();
        if let Some((_, name)) = repeated.iter().find(|(value, _)| value == word) {
            output.push_str(name);
        } else if known.contains(word) {
            // The agent has not made this up. It may be the id of a machine, for example.
            output.push_str(word);
        } else if comes_back(word) {
            let name = format!("{{any{}}}", repeated.len() + 1);
            output.push_str(&name);
            repeated.push((word.to_owned(), name));
        } else {
            output.push_str(ANY);
        }
    }
    output + &request[copied_to..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_agent_makes_up_fits_anything() {
        let [given, told, nonce, id] = ["1", "2", "3", "4"].map(|digit| digit.repeat(32));
        let exchange = |request: &str, answer: &str| Exchange {
            request: request.to_owned(),
            answer: Answer { head: vec![String::new()], bytes: answer.into(), ..Answer::default() },
            ..Exchange::default()
        };
        let mut dialogue = [
            exchange(&format!("/{given}?n={nonce}&s=********"), &format!("{told} RequestId: {id}0000")),
            exchange(&format!("/{told}?at=2026-12-29T05%3A53%3A28Z&tag=1798523521&i=7310000000003"), ""),
            exchange("/tags", "1798523521"),
        ];
        remove(&mut dialogue, &given, false).unwrap();
        assert_eq!(dialogue[0].request, format!("/{given}?n={ANY}&s={ANY}"));
        assert_eq!(dialogue[0].answer.bytes, format!("{told} RequestId: 0").as_bytes());
        assert_eq!(dialogue[1].request, format!("/{told}?at={ANY}&tag={{any1}}&i=7310000000003"));
        assert_eq!(dialogue[2].answer.bytes, b"{any1}");
    }
}
