//! The numbered masks of a saved transcript, which wait for the user's answer.

use std::borrow::Cow;
use std::collections::BTreeMap;

use fencelab_secrets::PLACEHOLDER;
use memchr::memmem;
use serde_json::Value;

use super::masker::Replacements;
use super::sorter::context_of;
use crate::scan::searchable;
use crate::{EventKind, MessageBody, Transcript, TranscriptEvent};

const MASK_START: &str = "**?";
const MASK_END: &str = "**";

/// A mask that has no answer yet.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct OpenQuestion {
    /// The number in the mask.
    pub number: u32,
    /// The first line of the transcript that has the mask.
    pub line: usize,
    /// The text around the mask there.
    pub context: String,
}

/// What the user says about a masked value.
#[derive(Clone, Copy)]
pub enum ValueAnswer<'a> {
    /// It is a secret, so a replay accepts any value in its place.
    Secret,
    /// It is harmless, and the client has sent it in this form.
    Harmless(&'a str),
}

pub(super) fn numbered_mask(number: u32) -> String {
    format!("{MASK_START}{number}{MASK_END}")
}

/// A collector of the masks that have no answer yet.
#[derive(Debug, Default)]
pub struct OpenQuestions(BTreeMap<u32, OpenQuestion>);

impl OpenQuestions {
    /// Looks at the event in this line.
    pub fn add(&mut self, line: usize, event: &TranscriptEvent) {
        let text: Cow<'_, [u8]> = match &event.kind {
            EventKind::Open(details) => {
                details.get("command").and_then(Value::as_str).unwrap_or_default().as_bytes().into()
            }
            EventKind::Say { body: MessageBody::Text(text), .. } => text.as_bytes().into(),
            EventKind::Say { body: MessageBody::Hex(bytes), .. } => searchable(bytes).into(),
            EventKind::Say { body: MessageBody::Object { protocol, value }, .. } if has_texts(protocol) => {
                value.to_string().into_bytes().into()
            }
            _ => return,
        };
        for number in memmem::find_iter(&text, MASK_START).filter_map(|start| number_at(&text[start..])) {
            self.0.entry(number).or_insert_with(|| OpenQuestion {
                number,
                line,
                context: context_of(numbered_mask(number).as_bytes(), &text),
            });
        }
    }

    /// Returns the masks in the order of their numbers.
    #[must_use]
    pub fn into_list(self) -> Vec<OpenQuestion> {
        self.0.into_values().collect()
    }
}

/// Returns the masks of a transcript that have no answer yet, in the order of their numbers.
#[must_use]
pub fn open_questions(events: &[TranscriptEvent]) -> Vec<OpenQuestion> {
    let mut questions = OpenQuestions::default();
    (Transcript::FIRST_EVENT_LINE..).zip(events).for_each(|(line, event)| questions.add(line, event));
    questions.into_list()
}

fn has_texts(protocol: &str) -> bool {
    ["command", "snmp"].contains(&protocol)
}

fn number_at(text: &[u8]) -> Option<u32> {
    let rest = text.strip_prefix(MASK_START.as_bytes())?;
    let (digits, end) = rest.split_at(rest.iter().position(|byte| !byte.is_ascii_digit())?);
    std::str::from_utf8(digits).ok()?.parse().ok().filter(|_| end.starts_with(MASK_END.as_bytes()))
}

/// Replaces the mask with this number.
pub fn answer(events: &mut Vec<TranscriptEvent>, number: u32, answer: ValueAnswer<'_>) {
    let new = match answer {
        ValueAnswer::Secret => PLACEHOLDER,
        ValueAnswer::Harmless(value) => value,
    };
    let mut replacements = Replacements::default();
    replacements.add(numbered_mask(number).as_bytes(), new.to_owned());
    replacements.apply(events);
}

/// The field of the header that marks a recording whose login was missing.
pub const LACKS_REQUESTS: &str = "incomplete";

/// Checks that a transcript shows what the client has sent, so that other requests can be compared with it.
///
/// # Errors
/// It has a mask without an answer, or it lacks requests. The text says what to do.
pub fn check_answered(transcript: &Transcript) -> Result<(), String> {
    if transcript.header.extra.contains_key(LACKS_REQUESTS) {
        let words = "the recorder could not decode some requests, so the recording lacks them. Record again, and give \
                     the device's login with --credentials FILE";
        return Err(words.to_owned());
    }
    let Some(OpenQuestion { number, line, context }) = open_questions(&transcript.events).into_iter().next()
    else {
        return Ok(());
    };
    Err(format!(
        "line {line} has a masked value that may or may not be a secret, in `{context}`. If it is a secret, run \
         `fencelab fmt FILE --secret {number}`. Otherwise run `fencelab fmt FILE --keep {number}=VALUE`"
    ))
}
