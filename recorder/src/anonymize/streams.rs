//! Reads and changes what one side of a session says as one text, because a value may be split between events or chunks.

use std::collections::BTreeMap;
use std::ops::Range;

use fencelab_secrets::SecretMasker;
use fencelab_secrets::fields::FieldFinder;
use fencelab_secrets::http::{self, RawHttpMessage};
use fencelab_transcript::{EventKind, MessageBody, RecordedBytes, Side, TranscriptEvent};
use regex::bytes::{Regex, regex};

use super::edit::{self, TextEdit};
use super::escapes;
use super::kind::PrivateKind;
use super::survey::PrivacySurvey;
use super::table::ReplacementTable;
use super::unknown::{DeviceNeed, UnknownSearch};

fn chunked_pattern() -> &'static Regex {
    regex!(r"(?im-u)^transfer-encoding:.*chunked")
}

/// The turns of one side of one session, each with the index of its event.
type SideTurns = Vec<(usize, Vec<u8>)>;

fn turn(event: &TranscriptEvent) -> Option<(Side, Vec<u8>)> {
    match &event.kind {
        EventKind::Say { from, body: MessageBody::Text(text) } => Some((*from, text.clone().into_bytes())),
        EventKind::Say { from, body: MessageBody::Hex(bytes) } => Some((*from, bytes.to_lossy())),
        _ => None,
    }
}

/// Groups the turns by session and side. No group is empty.
fn sides(events: &[TranscriptEvent]) -> Vec<SideTurns> {
    let mut sides = BTreeMap::<(u32, bool), SideTurns>::new();
    for (index, event) in events.iter().enumerate() {
        if let Some((from, bytes)) = turn(event) {
            sides.entry((event.session, from == Side::Agent)).or_default().push((index, bytes));
        }
    }
    sides.into_values().collect()
}

/// Returns the file and the line of the first turn. The header is line 1, so the first event is in line 2.
fn place(file: &str, turns: &SideTurns) -> String {
    let (index, _) = turns[0];
    format!("{file}:{}", index + 2)
}

fn joined(turns: &SideTurns) -> Vec<u8> {
    turns.iter().flat_map(|(_, bytes)| bytes).copied().collect()
}

/// Collects the private values of each side: those in its HTTP messages, and those in any other text.
pub(super) fn survey(survey: &mut PrivacySurvey, file: &str, events: &[TranscriptEvent]) {
    let header_pattern = regex!(r"(?im-u)^host: *([^\s:\[]+)");
    let field_name_pattern = regex!(r"(?im-u)^([\w-]+):");
    for turns in sides(events) {
        survey.place = place(file, &turns);
        survey.has_dialogues = true;
        let text = joined(&turns);
        let (messages, rest) = http::split(&text);
        for message in &messages {
            let head = &message.bytes[..head_length(message)];
            survey.read_shapes("", &escapes::decoded(head));
            survey.read_markup(&escapes::decoded(head));
            header_pattern.captures_iter(head).for_each(|host| survey.add(PrivateKind::Host, &host[1]));
            for field in field_name_pattern.captures_iter(head) {
                let name = String::from_utf8_lossy(&field[1]).to_ascii_lowercase();
                survey.member_names.extend(name.split('-').map(str::to_owned));
            }
            survey.read_text(&message.content());
        }
        survey.read_text(rest);
    }
    read_logins(survey, events);
}

/// Passes all turns to a search for what is not understood.
pub(super) fn search(search: &mut UnknownSearch<'_>, file: &str, events: &[TranscriptEvent]) {
    // The index of the event in which the client first speaks, for each session.
    let mut first_input = BTreeMap::new();
    for (index, event) in events.iter().enumerate() {
        if matches!(event.kind, EventKind::Say { from: Side::Agent, .. }) {
            first_input.entry(event.session).or_insert(index);
        }
    }
    for turns in sides(events) {
        let (first_index, _) = turns[0];
        let first = &events[first_index];
        let EventKind::Say { from, .. } = first.kind else { continue };
        search.place = place(file, &turns);
        let (undecoded, turns): (SideTurns, SideTurns) =
            turns.into_iter().partition(|(index, _)| is_undecoded(&events[*index]));
        undecoded.iter().for_each(|(_, bytes)| search.read_opaque(bytes));
        let text = joined(&turns);
        let (messages, mut rest) = http::split(&text);
        messages.iter().for_each(|message| search_message(search, message, from));
        if messages.is_empty()
            && let Some(input) = first_input.get(&first.session)
        {
            // A client waits for the prompt, and skips the banner above it.
            let greeting_length =
                turns.iter().take_while(|(index, _)| index < input).map(|(_, bytes)| bytes.len()).sum();
            let last_line = text[..greeting_length].trim_ascii_end().iter().rposition(|byte| *byte == b'\n');
            let banner;
            (banner, rest) = text.split_at(last_line.unwrap_or(0));
            search.read_words(banner, DeviceNeed::Unneeded);
        }
        search_content(search, rest, from);
    }
}

/// Returns whether an event has bytes that the recorder could not decode. Its field `why` has the reason.
fn is_undecoded(event: &TranscriptEvent) -> bool {
    matches!(event.kind, EventKind::Say { body: MessageBody::Hex(_), .. }) && event.extra.contains_key("why")
}

fn has_masked_bytes(event: &TranscriptEvent) -> bool {
    matches!(&event.kind, EventKind::Say { body: MessageBody::Hex(bytes), .. } if bytes.is_redacted())
}

fn search_content(search: &mut UnknownSearch<'_>, text: &[u8], from: Side) {
    match from {
        Side::Agent => search.read_words(text, DeviceNeed::Possible),
        Side::Device => search.read_answer(text),
    }
}

/// Passes an HTTP message to the search: its head, the text around its chunks, and its content.
fn search_message(search: &mut UnknownSearch<'_>, message: &RawHttpMessage<'_>, from: Side) {
    let length_pattern = regex!(r"(?i-u)^content-length: *\d+\s*$");
    let field_pattern = regex!(r"(?i-u)^[\w-]+:");
    let read_by_the_peer_pattern = regex!("(?i-u)auth|cookie|location|action|content-type");
    let (head, body) = message.bytes.split_at(head_length(message));
    for line in head.split(|byte| *byte == b'\n').filter(|line| !length_pattern.is_match(line)) {
        // The first line and the fields that the peer reads may be needed as a whole. Of any other field, only the name may.
        let name =
            field_pattern.find(line).filter(|name| !read_by_the_peer_pattern.is_match(name.as_bytes()));
        let (needed, value) = line.split_at(name.map_or(line.len(), |name| name.end()));
        search.read_words(needed, search.need_of(from));
        search.read_words(value, DeviceNeed::Unneeded);
    }
    if chunked_pattern().is_match(head) {
        let chunks = chunks(body);
        let extensions = chunks.iter().map(|chunk| &body[chunk.digits.end..chunk.data.start]);
        let trailer = &body[chunks.last().map_or(0, |chunk| chunk.end)..];
        extensions.chain([trailer]).for_each(|text| search.read_words(text, DeviceNeed::Unneeded));
    }
    search_content(search, &message.content(), from);
}

/// Adds what is typed at a prompt for a user's name. The device need not echo it.
fn read_logins(survey: &mut PrivacySurvey, events: &[TranscriptEvent]) {
    let prompt_pattern = regex!(r"(?i-u)\b(?:login(?: as)?|user(?: ?name| ?id)?) *[:>] *$");
    let command_pattern = regex!(r"(?i-u)^login (\S+) \*{8}");
    // What has been typed so far, for each session that is at such a prompt.
    let mut typed = BTreeMap::<u32, Vec<u8>>::new();
    for event in events {
        match turn(event) {
            Some((Side::Device, text)) if prompt_pattern.is_match(&escapes::decoded(&text)) => {
                typed.insert(event.session, Vec::new());
            }
            Some((Side::Agent, text)) => {
                if let Some(login) = command_pattern.captures(&text) {
                    survey.add(PrivateKind::User, &login[1]);
                }
                let Some(line) = typed.get_mut(&event.session) else { continue };
                line.extend(text);
                if let Some(end) = line.iter().position(|byte| b"\r\n".contains(byte)) {
                    survey.add(PrivateKind::User, &line[..end]);
                    typed.remove(&event.session);
                }
            }
            _ => {}
        }
    }
}

/// Replaces the private values in all turns. A turn that was only a part of a shortened value is removed.
pub(super) fn replace(table: &ReplacementTable, events: &mut Vec<TranscriptEvent>) {
    let mut is_emptied = vec![false; events.len()];
    for turns in sides(events) {
        let text = joined(&turns);
        let edits = if turns.iter().any(|(index, _)| has_masked_bytes(&events[*index])) {
            // The masked bytes must stay in their places.
            table.fixed_edits(&text)
        } else if http::starts_message(&text) {
            http_edits(table, &text)
        } else {
            console_edits(table, &text, &turns)
        };
        let pieces: Vec<&[u8]> = turns.iter().map(|(_, bytes)| &bytes[..]).collect();
        for ((index, old), new) in turns.iter().zip(edit::apply_to_pieces(&pieces, &edits)) {
            let stays_hex = is_undecoded(&events[*index]);
            if let EventKind::Say { body, .. } = &mut events[*index].kind
                && new != *old
            {
                is_emptied[*index] = new.is_empty();
                // Masked bytes stay masked, and undecoded bytes stay hex. Anything else is a text if it is UTF-8.
                *body = match (&*body, String::from_utf8(new.clone())) {
                    (MessageBody::Hex(old), _) if old.is_redacted() => MessageBody::Hex(RecordedBytes(
                        old.0.iter().zip(new).map(|(old, new)| old.and(Some(new))).collect(),
                    )),
                    (_, Ok(text)) if !stays_hex => MessageBody::Text(text),
                    _ => MessageBody::Hex(new.into()),
                };
            }
        }
    }
    let mut is_emptied = is_emptied.into_iter();
    events.retain(|_| is_emptied.next() != Some(true));
}

/// Masks the secrets that the recorder masks today. A recording of an earlier release, or of another program, may have them.
pub(super) fn mask_secrets(events: &mut [TranscriptEvent]) {
    for event in events {
        let EventKind::Say { body: MessageBody::Text(text), .. } = &mut event.kind else { continue };
        let mut fields = http::texts(text.as_bytes())
            .into_iter()
            .flat_map(|(text, syntax)| FieldFinder::new(syntax).find(&text));
        if fields.any(|field| field.is_secret() && !field.is_masked()) {
            *text = String::from_utf8_lossy(&http::mask(&SecretMasker::default(), text.as_bytes()).0)
                .into_owned();
        }
    }
}

fn console_edits(table: &ReplacementTable, text: &[u8], turns: &SideTurns) -> Vec<TextEdit> {
    let mut edits = table.edits(text);
    // The end of a turn also ends a word, if the other side spoke in between.
    let mut start = 0;
    for (_, turn) in turns {
        edits.extend(table.needle_edits(turn, 0).into_iter().map(|edit| edit.shifted(start)));
        start += turn.len();
    }
    edit::without_overlaps(edits)
}

fn head_length(message: &RawHttpMessage<'_>) -> usize {
    let end_pattern = regex!(r"(?i-u)[^\r\n]\r?\n\r?\n");
    end_pattern.find(message.bytes).map_or(message.bytes.len(), |end| end.end())
}

/// Returns the edits of HTTP messages, with those that keep their lengths and chunk sizes right.
fn http_edits(table: &ReplacementTable, text: &[u8]) -> Vec<TextEdit> {
    let length_pattern = regex!(r"(?im-u)^content-length: *(\d+)");
    let (messages, rest) = http::split(text);
    let mut all = Vec::new();
    let mut start = 0;
    for message in &messages {
        let (head, body) = message.bytes.split_at(head_length(message));
        let mut edits = table.edits(head);
        let body_edits =
            if chunked_pattern().is_match(head) { chunk_edits(table, body) } else { table.edits(body) };
        let length = edit::apply(body, &body_edits).len();
        if length != body.len()
            && let Some(field) = length_pattern.captures(head).and_then(|field| field.get(1))
            && let Ok(announced) = String::from_utf8_lossy(field.as_bytes()).parse::<usize>()
        {
            let bytes = announced.saturating_add(length).saturating_sub(body.len()).to_string().into_bytes();
            edits.push(TextEdit { range: field.range(), bytes });
        }
        edits.extend(body_edits.into_iter().map(|edit| edit.shifted(head.len())));
        all.extend(edits.into_iter().map(|edit| edit.shifted(start)));
        start += message.bytes.len();
    }
    all.extend(table.edits(rest).into_iter().map(|edit| edit.shifted(start)));
    edit::without_overlaps(all)
}

/// One chunk of an HTTP message.
struct ContentChunk {
    /// The place of the digits of its size.
    digits: Range<usize>,
    /// Its size, which is larger than its data if the message was cut off.
    size: usize,
    data: Range<usize>,
    /// Where the next chunk begins.
    end: usize,
}

fn chunks(body: &[u8]) -> Vec<ContentChunk> {
    let size_pattern = regex!(r"(?i-u)^([0-9a-f]{1,8})[^\n]*\n");
    let mut chunks = Vec::new();
    let mut at = 0;
    while let Some(line) = size_pattern.captures(&body[at..]) {
        let Ok(size @ 1..) = usize::from_str_radix(&String::from_utf8_lossy(&line[1]), 16) else { break };
        let start = at + line[0].len();
        let data = start..body.len().min(start.saturating_add(size));
        let end =
            data.end + body[data.end..].iter().take(2).take_while(|byte| b"\r\n".contains(byte)).count();
        chunks.push(ContentChunk { digits: at..at + line[1].len(), size, data, end });
        at = end;
    }
    chunks
}

/// Returns the edits of a chunked body. The chunks are searched as one text, and a chunk that changes gets its new size.
fn chunk_edits(table: &ReplacementTable, body: &[u8]) -> Vec<TextEdit> {
    let chunks = chunks(body);
    let pieces: Vec<&[u8]> = chunks.iter().map(|chunk| &body[chunk.data.clone()]).collect();
    let mut edits = Vec::new();
    for (chunk, new) in chunks.iter().zip(edit::apply_to_pieces(&pieces, &table.edits(&pieces.concat()))) {
        let extension = table.edits(&body[chunk.digits.end..chunk.data.start]);
        edits.extend(extension.into_iter().map(|edit| edit.shifted(chunk.digits.end)));
        if new == body[chunk.data.clone()] {
            continue;
        } else if new.is_empty() {
            // An empty chunk would end the message.
            edits.push(TextEdit { range: chunk.digits.start..chunk.end, bytes: new });
            continue;
        } else if new.len() != chunk.data.len() {
            let size = chunk.size - chunk.data.len() + new.len();
            edits.push(TextEdit { range: chunk.digits.clone(), bytes: format!("{size:x}").into_bytes() });
        }
        edits.push(TextEdit { range: chunk.data.clone(), bytes: new });
    }
    let end = chunks.last().map_or(0, |chunk| chunk.end);
    edits.extend(table.edits(&body[end..]).into_iter().map(|edit| edit.shifted(end)));
    edits
}
