//! Compares the requests of recorded calls, to see what an agent has asked of the real device.
//!
//! It knows no word of any device. A request is a power command if `status` does not send it.

use std::collections::BTreeSet;

use fencelab_recorder::dialogues::is_http;
use fencelab_transcript::{EventKind, MessageBody, RecordedBytes, Side, TranscriptEvent};
use fencelab_wire::describe::describe;

/// A word of this length with a digit is taken for an id or a time, even if two calls had the same.
const LONG_WORD: usize = 6;
/// Fewer printable bytes in a frame are taken for numbers.
const SHORTEST_NAME: usize = 4;
/// The word for a byte that counts the frames.
const COUNTER: &str = "counter";
const QUOTED_CHARS: usize = 200;

/// One request of an agent.
#[derive(Clone, Debug)]
pub(crate) struct SentRequest {
    pub(crate) text: String,
    pub(crate) words: Vec<String>,
    /// All of it but its numbers, with header fields and signs. A command may stand in those alone.
    shape: String,
    /// Whether it is binary.
    pub(crate) is_frame: bool,
    is_answered: bool,
    pub(crate) is_refused: bool,
}

impl SentRequest {
    fn new(text: &str) -> Self {
        Self {
            text: Vec::from_iter(text.split_whitespace()).join(" "),
            words: words(text),
            shape: shape(text),
            is_frame: false,
            is_answered: false,
            is_refused: false,
        }
    }

    /// Gives each byte a word.
    fn from_frame(frame: &RecordedBytes) -> Self {
        let words = Vec::from_iter(frame.0.iter().map(|byte| RecordedBytes(vec![*byte]).to_string()));
        Self { is_frame: true, ..Self::new(&words.join(" ")) }
    }

    /// Returns it as an indented line for a message. The recorder has masked its secrets.
    pub(crate) fn quote(&self) -> String {
        format!("\n  > {}", String::from_iter(self.text.chars().take(QUOTED_CHARS)))
    }

    /// Returns whether another request differs from it in nothing but numbers.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        self.words.len() == other.words.len()
            && self.words.iter().zip(&other.words).all(|(a, b)| is_alike(a, b))
    }

    pub(crate) fn has_words(&self, part: &[String]) -> bool {
        !part.is_empty() && self.words.windows(part.len()).any(|window| window == part)
    }
}

/// Returns the requests of a call. The words of HTTP are those of the first line and the body.
pub(crate) fn read(events: &[TranscriptEvent]) -> Vec<SentRequest> {
    let mut requests = Vec::new();
    // A console may echo each character before the next one is typed.
    let mut typed = String::new();
    for event in events {
        let EventKind::Say { from, body } = &event.kind else {
            // The last command of a session need not end with a newline.
            if matches!(event.kind, EventKind::Open(_)) {
                requests.extend(unfinished_line(&mut typed));
            }
            continue;
        };
        match (from, body) {
            (Side::Device, _) => {
                if let Some(SentRequest { is_answered, is_refused, .. }) = requests.last_mut() {
                    *is_answered = true;
                    *is_refused |= fencelab_hardware::is_refusal(body);
                }
            }
            (_, MessageBody::Text(text)) if is_http(event) => {
                let first_line =
                    text.lines().next().and_then(|line| line.rsplit_once(' ')).unwrap_or_default().0;
                let content = text.split_once("\r\n\r\n").unwrap_or_default().1;
                requests.push(SentRequest {
                    shape: shape(text),
                    ..SentRequest::new(&format!("{first_line} {content}"))
                });
            }
            (_, MessageBody::Text(text)) if is_binary(text) => {
                // A frame with a name, such as a topic of MQTT, is better compared by its words.
                let has_name = text.split(char::is_control).any(|run| run.len() >= SHORTEST_NAME);
                let words = text.replace(char::is_control, " ");
                requests.push(if has_name {
                    SentRequest::new(&words)
                } else {
                    SentRequest::from_frame(&text.as_bytes().into())
                });
            }
            (_, MessageBody::Text(text)) => {
                typed += text;
                let end = typed.rfind(['\r', '\n']).unwrap_or(0);
                let lines = typed[..end].split(['\r', '\n']).filter(|line| !line.trim().is_empty());
                requests.extend(lines.map(SentRequest::new));
                typed.drain(..end);
            }
            (_, MessageBody::Hex(frame)) => requests.push(SentRequest::from_frame(frame)),
            (_, MessageBody::Object { protocol, value }) => {
                requests.push(SentRequest::new(&describe(protocol, value)));
            }
        }
    }
    requests.extend(unfinished_line(&mut typed));
    hide_counters(&mut requests);
    requests
}

fn unfinished_line(typed: &mut String) -> Option<SentRequest> {
    Some(std::mem::take(typed)).filter(|line| !line.trim().is_empty()).map(|line| SentRequest::new(&line))
}

/// A transcript stores a binary frame as text if its bytes happen to be valid UTF-8.
fn is_binary(text: &str) -> bool {
    const TYPED_CONTROLS: &str = "\r\n\t\x03\x04\x08\x1b\x7f";
    text.len() > 1
        && text.replace("\r\0", "").contains(|it: char| it.is_control() && !TYPED_CONTROLS.contains(it))
}

/// Replaces a byte that grows by one with each frame of a call, so that it is not taken for a plug.
///
/// If the frames differ in nothing else, they may be one command for several plugs.
fn hide_counters(requests: &mut [SentRequest]) {
    let Some(first) =
        requests.first().filter(|_| requests.len() > 2 && requests.iter().all(|it| it.is_frame))
    else {
        return;
    };
    let counts_up = |at: &usize| {
        let byte = |request: &SentRequest| u8::from_str_radix(request.words.get(*at)?, 16).ok();
        let rest = |request: &SentRequest| [&request.words[..*at], &request.words[at + 1..]].concat();
        requests.array_windows().all(|[a, b]| byte(a).is_some_and(|a| Some(a.wrapping_add(1)) == byte(b)))
            && requests.iter().any(|request| rest(request) != rest(first))
    };
    if let Some(at) = (0..first.words.len()).find(counts_up) {
        requests.iter_mut().for_each(|request| COUNTER.clone_into(&mut request.words[at]));
    }
}

/// The requests of `status` for a spare plug. They are empty for an agent that has none.
#[derive(Default)]
pub(crate) struct StatusRequests {
    /// The words of each request. One that differs between two equal calls is `None`.
    patterns: Vec<Vec<Option<String>>>,
    shapes: BTreeSet<String>,
    /// The numbers that it sends for the spare plug, and not for a made-up one.
    ids: Vec<String>,
}

impl StatusRequests {
    /// Compares two equal calls.
    pub(crate) fn new(first: &[SentRequest], second: &[SentRequest]) -> Self {
        let mut patterns = Vec::new();
        for (index, request) in first.iter().enumerate() {
            let again =
                second.get(index).filter(|it| it.words.len() == request.words.len()).unwrap_or(request);
            let pairs = request.words.iter().zip(&again.words);
            patterns.push(pairs.map(|(word, other)| (word == other).then(|| word.clone())).collect());
        }
        let shapes = first.iter().chain(second).map(|request| request.shape.clone()).collect();
        Self { patterns, shapes, ids: Vec::new() }
    }

    /// Learns from the `status` of a made-up plug which words name the spare one.
    pub(crate) fn note_made_up(&mut self, requests: &[SentRequest]) {
        let own = self.patterns.iter().flatten().flatten().filter(|word| has_digit(word));
        let ids = own.filter(|word| requests.iter().all(|request| !request.words.contains(word)));
        self.ids = ids.cloned().collect();
    }

    pub(crate) fn ids(&self) -> &[String] {
        &self.ids
    }

    /// Returns whether these are the same requests, although they were meant for this other plug.
    pub(crate) fn are_same(&self, requests: &[SentRequest], other_plug: &str) -> bool {
        let name = words(other_plug);
        let is_id = |word: &str| word.len() >= LONG_WORD && has_digit(word);
        let is_same = |request: &SentRequest| {
            self.has(request, |a, b| a == b || is_id(a) && is_id(b))
                && (!request.has_words(&name) || self.has(request, |a, b| a == b))
        };
        !requests.is_empty() && requests.len() == self.patterns.len() && requests.iter().all(is_same)
    }

    /// Returns whether a call has sent a request that `status` lacks, and that the device has not refused.
    pub(crate) fn may_have_switched(&self, requests: &[SentRequest]) -> bool {
        let only_reads =
            |request: &SentRequest| self.has(request, |a, b| a == b) && self.shapes.contains(&request.shape);
        requests.iter().any(|request| !request.is_refused && !only_reads(request))
    }

    /// Returns whether the only request of a call that `status` lacks is its last, and the device has accepted it.
    pub(crate) fn ends_with_only_command(&self, requests: &[SentRequest]) -> bool {
        requests.split_last().is_some_and(|(last, earlier)| {
            last.is_answered
                && self.may_have_switched(std::slice::from_ref(last))
                && !self.may_have_switched(earlier)
        })
    }

    /// Returns the requests of a call that neither `status` nor the opposite action sends: its power commands.
    pub(crate) fn commands(&self, call: &[SentRequest], opposite: &[SentRequest]) -> Vec<SentRequest> {
        let mut commands = self.further(call);
        commands.retain(|command| !command.is_refused && opposite.iter().all(|it| it.words != command.words));
        commands.into_iter().cloned().collect()
    }

    /// Returns the further requests of `off`, if `on` has fewer and so cannot have a counterpart for each.
    pub(crate) fn find_surplus<'a>(
        &self,
        off: &'a [SentRequest],
        on: &[SentRequest],
    ) -> Vec<&'a SentRequest> {
        let further = self.further(off);
        if further.len() > self.further(on).len() { further } else { Vec::new() }
    }

    /// Returns the different requests that `status` does not send with any number.
    pub(crate) fn further<'a>(&self, call: &'a [SentRequest]) -> Vec<&'a SentRequest> {
        let mut seen = BTreeSet::new();
        call.iter()
            .filter(|request| !self.has_with_any_number(request) && seen.insert(&request.words))
            .collect()
    }

    /// A frame consists of numbers, so only one of them may differ, such as a counter.
    fn has_with_any_number(&self, request: &SentRequest) -> bool {
        if !request.is_frame {
            return self.has(request, is_alike);
        }
        self.patterns.iter().filter(|pattern| pattern.len() == request.words.len()).any(|pattern| {
            let pairs = pattern.iter().zip(&request.words);
            pairs.filter(|(known, word)| known.as_ref().is_some_and(|known| known != *word)).count() <= 1
        })
    }

    fn has(&self, request: &SentRequest, is_same: impl Fn(&str, &str) -> bool) -> bool {
        self.patterns.iter().any(|pattern| {
            let mut pairs = pattern.iter().zip(&request.words);
            pattern.len() == request.words.len()
                && pairs.all(|(known, word)| known.as_ref().is_none_or(|known| is_same(known, word)))
        })
    }
}

pub(crate) fn is_alike(a: &str, b: &str) -> bool {
    a == b || has_digit(a) && has_digit(b)
}

fn has_digit(word: &str) -> bool {
    word.contains(|letter: char| letter.is_ascii_digit())
}

/// Returns a text without the words that may be ids or times.
fn shape(text: &str) -> String {
    let letters = Vec::from_iter(text.chars());
    let pieces = letters.chunk_by(|a, b| a.is_alphanumeric() == b.is_alphanumeric());
    pieces.filter(|piece| piece.len() == 1 || !piece.iter().any(char::is_ascii_digit)).flatten().collect()
}

/// Splits a text into runs of letters and runs of digits. A long id that mixes both stays one word.
pub(crate) fn words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    for word in text.split(|letter: char| !letter.is_alphanumeric() && letter != '*') {
        let letters = Vec::from_iter(word.chars());
        let runs = Vec::from_iter(letters.chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit()));
        if runs.len() > 2 && word.len() >= LONG_WORD || word.chars().all(|it| it.is_ascii_hexdigit()) {
            words.extend((!word.is_empty()).then(|| word.to_owned()));
        } else {
            words.extend(runs.into_iter().map(String::from_iter));
        }
    }
    words
}

#[cfg(test)]
pub(crate) mod tests {
    use fencelab_transcript::Map;

    use super::*;

    pub(crate) fn call(requests: &str) -> Vec<SentRequest> {
        requests.split(';').map(SentRequest::new).collect()
    }

    pub(crate) fn status(requests: &str) -> StatusRequests {
        StatusRequests::new(&call(requests), &call(requests))
    }

    #[test]
    fn what_differs_between_equal_calls_does_not_make_a_request_another() {
        let status =
            StatusRequests::new(&call("GET /3?s=ab&t=1700000001"), &call("GET /3?s=cd&t=1700000001"));

        assert!(status.are_same(&call("GET /3?s=ef&t=1700000002"), "99"));
        assert!(!status.are_same(&call("GET /99?s=ef&t=1700000001"), "99"));
        assert!(!status.are_same(&call("GET /98?s=ef&t=1700000001"), "99"));
    }

    #[test]
    fn a_frame_is_binary_even_if_it_is_valid_text() {
        assert!(is_binary("\0\x01\0\0\0\x06\x01\x05\0\n\0\0"));
        assert!(!["off 3\r\0", "\x1b[A\r\n", "\x01"].into_iter().any(is_binary));
    }

    #[test]
    fn a_frame_that_differs_from_a_status_in_more_than_its_counter_is_a_command() {
        let frame = |bytes: [u8; 4]| SentRequest::from_frame(&(&bytes).into());
        let status = StatusRequests::new(&[frame([1, 1, 2, 1])], &[]);
        let off = [frame([2, 5, 2, 0]), frame([3, 1, 2, 1])];

        assert_eq!(Vec::from_iter(status.further(&off).iter().map(|it| &it.text)), ["02 05 02 00"]);
    }

    /// Returns the words of each request, where each message has a session of its own.
    fn words_of(messages: &[&str]) -> Vec<String> {
        let events = (1..).zip(messages).flat_map(|(session, text)| {
            let at = std::time::Duration::ZERO;
            [
                TranscriptEvent::open(at, session, Map::new()),
                TranscriptEvent::say_text(at, session, Side::Agent, *text),
            ]
        });
        read(&Vec::from_iter(events)).iter().map(|request| request.words.join(" ")).collect()
    }

    #[test]
    fn messages_without_a_newline_are_not_joined() {
        assert_eq!(words_of(&["off web", "off nas"]), ["off web", "off nas"]);
        assert_eq!(
            words_of(&["\0\x0aplug/nas\0OFF", "\0\x0bplug/web\0OFF"]),
            ["plug nas OFF", "plug web OFF"]
        );
    }

    #[test]
    fn a_counter_is_hidden_but_a_row_of_plugs_is_not() {
        assert_eq!(words_of(&["\0\x01\x03", "\0\x02\x06", "\0\x03\x03"])[2], "00 counter 03");
        assert_eq!(words_of(&["\0\x01\x05", "\0\x02\x05", "\0\x03\x05"])[2], "00 03 05");
    }

    #[test]
    fn a_long_made_up_name_is_not_taken_for_an_id() {
        assert!(!status("GET /vm/100234").are_same(&call("GET /vm/9999999"), "9999999"));
    }

    #[test]
    fn only_a_request_that_status_lacks_may_switch() {
        let status = status("1;3");
        let mut refused = call("1;3;2");
        refused[2].is_refused = true;

        assert!(status.may_have_switched(&call("1;3;2")));
        assert!(!status.may_have_switched(&call("1;3;1;3")));
        assert!(!status.may_have_switched(&refused));
    }

    #[test]
    fn a_command_may_differ_from_a_status_only_in_a_sign() {
        assert!(status("3?").may_have_switched(&call("3-")));
    }

    #[test]
    fn a_request_without_a_counterpart_is_surplus() {
        let status = status("show 3");

        assert_eq!(status.find_surplus(&call("off 3;cut bank"), &call("on 3")).len(), 2);
        assert!(status.find_surplus(&call("off 3;off 3;YES;show 3"), &call("on 3;YES")).is_empty());
    }
}
