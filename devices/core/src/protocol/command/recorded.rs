//! Reads the calls of a transcript, and tells what in them belongs to the site at which they were recorded.

use std::collections::BTreeMap;
use std::time::Duration;

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_transcript::{EventKind, Map, MessageBody, Side, Transcript};
use fencelab_wire::command::{CommandAnswer, CommandCall, CommandMessage, NAME};
use regex::regex;

use super::line::encode_word;
use crate::spec::StandInProgram;

/// A recorded call with its answer.
#[derive(Clone, Debug)]
pub struct RecordedCall {
    /// The line of the call in the transcript.
    pub line: usize,
    /// When the program began.
    pub at: Duration,
    /// The call, with its secrets masked.
    pub call: CommandCall,
    /// When the program ended and what it answered, or `None` if it never did.
    pub answer: Option<(Duration, CommandAnswer)>,
    /// The `host`, `port` and `user` of the device, as far as the recorder knew them.
    site: Map,
}

/// Returns the calls of a transcript, in the order in which they began.
#[must_use]
pub fn calls(transcript: &Transcript) -> Vec<RecordedCall> {
    let mut calls: Vec<RecordedCall> = Vec::new();
    let mut sites = BTreeMap::new();
    let mut running = BTreeMap::new();
    // The header is the first line.
    for (line, event) in (2..).zip(&transcript.events) {
        match &event.kind {
            EventKind::Open(details) => _ = sites.insert(event.session, details),
            EventKind::Say { from: Side::Agent, body: MessageBody::Object { protocol, value } }
                if protocol == NAME =>
            {
                let Some(call) = CommandCall::from_value(value) else { continue };
                running.insert(event.session, calls.len());
                let site = sites.remove(&event.session).cloned().unwrap_or_default();
                calls.push(RecordedCall { line, at: event.at, call, answer: None, site });
            }
            EventKind::Say { from: Side::Device, body: MessageBody::Object { protocol, value } }
                if protocol == NAME =>
            {
                if let Some(call) = running.remove(&event.session).and_then(|index| calls.get_mut(index)) {
                    call.answer = CommandAnswer::from_value(value).map(|answer| (event.at, answer));
                }
            }
            _ => {}
        }
    }
    calls
}

/// Returns the programs that were called, each with the variables and the input that it got.
#[must_use]
pub fn programs<'a>(calls: impl IntoIterator<Item = &'a RecordedCall>) -> Vec<StandInProgram> {
    let mut programs = BTreeMap::new();
    for RecordedCall { call, .. } in calls {
        let program = programs.entry(&call.program).or_insert_with(|| StandInProgram::new(&call.program));
        program.reads_input |= !call.input.is_empty();
        program.variables.extend(call.variables.keys().cloned());
        program.variables.sort();
        program.variables.dedup();
    }
    programs.into_values().collect()
}

impl RecordedCall {
    /// Returns a fact about the site: `host`, `port` or `user`.
    #[must_use]
    pub fn site(&self, name: &str) -> Option<&str> {
        self.site.get(name)?.as_str().filter(|text| !text.is_empty())
    }

    /// Returns a pattern for this call at any site: with another address, port or user.
    ///
    /// `secret` is the pattern for what was masked. `plug` is the name of a plug, with the pattern for the first argument that is or
    /// ends in it.
    #[must_use]
    pub fn pattern(&self, secret: &str, mut plug: Option<(&str, &str)>) -> String {
        let mut words = vec![regex::escape(&encode_word(&self.call.program))];
        for argument in &self.call.arguments {
            let prefix_of = |value: Option<&str>| prefix_before(argument, value?);
            // An argument is the plug (`node1`, `--name=node1`), the user or the port (`--user=admin`), or
            // any other text, which may hold addresses and masked secrets. `take` lets the plug match only
            // once.
            words.push(if let Some(prefix) = prefix_of(plug.map(|(name, _)| name)) {
                prefix + plug.take().map_or("", |(_, pattern)| pattern)
            } else if let Some(prefix) = prefix_of(self.site("user")).or_else(|| prefix_of(self.site("port")))
            {
                prefix + r"\S+"
            } else {
                let parts = argument.split(PLACEHOLDER).map(|part| self.with_any_address(part));
                parts.collect::<Vec<_>>().join(secret)
            });
        }
        words.join(" ")
    }

    /// Returns the pattern for a text in which each host name or address, with its port, may be another one.
    fn with_any_address(&self, text: &str) -> String {
        let names = regex!(r"(\w[\w.-]*)(?::\d+)?");
        let host = self.site("host");
        // An IPv6 address has colons, so `names` would not find it.
        if let Some(host) = host
            && host.contains(':')
            && let Some((before, after)) = text.split_once(host)
        {
            return literal(before)
                + r"\S+"
                + &literal(after.trim_start_matches(|c: char| ":]".contains(c) || c.is_ascii_digit()));
        }
        let is_address = |name: &str| {
            Some(name) == host || name == "localhost" || name.parse::<std::net::Ipv4Addr>().is_ok()
        };
        let mut pattern = String::new();
        let mut end = 0;
        for found in names.captures_iter(text).filter(|found| is_address(&found[1])) {
            pattern += &(literal(&text[end..found.get_match().start()]) + r"\S+");
            end = found.get_match().end();
        }
        pattern + &literal(&text[end..])
    }
}

/// Returns the pattern for exactly this text in an argument. A hyphen needs no escape outside a class.
#[must_use]
pub fn literal(text: &str) -> String {
    regex::escape(&encode_word(text)).replace(r"\-", "-")
}

/// Returns the pattern for what precedes `value` in an argument that is either `value` or `NAME=value`.
fn prefix_before(argument: &str, value: &str) -> Option<String> {
    let prefix = argument.strip_suffix(value)?;
    (prefix.is_empty() || prefix.ends_with('=')).then(|| literal(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_leaves_the_site_open() {
        let arguments = [
            "-h",
            "https://esx1/sdk",
            "10.0.0.5:10101",
            "--user=root",
            PLACEHOLDER,
            "esx10",
            "--on=10.0.0.7",
            "a b",
        ];
        let call = CommandCall {
            program: "tool".into(),
            arguments: arguments.map(str::to_owned).into(),
            ..Default::default()
        };
        let site = Map::from_iter([("host".to_owned(), "esx1".into()), ("user".to_owned(), "root".into())]);
        let recorded = RecordedCall { line: 2, at: Duration::ZERO, call, answer: None, site };
        assert_eq!(
            recorded.pattern("SECRET", Some(("10.0.0.7", "PLUG"))),
            r"tool -h https://\S+/sdk \S+ --user=\S+ SECRET esx10 --on=PLUG a%20b"
        );
    }
}
