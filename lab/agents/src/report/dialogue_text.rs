//! Renders the part of a finding's dialogue that matters, for the terminal.

use std::ops::Range;

use fencelab_common::terminal::{TermPainter, TextRole};
use fencelab_suites::{Condition, Finding};
use fencelab_transcript::Side;

use super::marked_dialogue::{self, LineRole, MarkedLine};
use crate::highlight;

/// Renders at most `limit` events around the most important one.
pub(super) fn render(lines: &[MarkedLine], limit: usize, width: Option<u16>, pen: TermPainter) -> String {
    if lines.is_empty() || limit == 0 {
        return String::new();
    }
    let shown = window(lines, limit);
    let mut text = format!("  {}\n", pen.paint(TextRole::Faint, "dialogue"));
    if shown.start > 0 {
        text += &format!("    … {} earlier lines\n", shown.start);
    }
    text.extend(lines.iter().take(shown.end).skip(shown.start).map(|line| event(line, limit, width, pen)));
    if shown.end < lines.len() {
        text += &format!("    … {} later lines\n", lines.len() - shown.end);
    }
    text
}

/// Returns the dialogue of a finding without the header fields of HTTP.
pub(super) fn without_headers(finding: &Finding) -> Vec<MarkedLine> {
    let mut lines = marked_dialogue::lines(finding);
    for line in &mut lines {
        if line.words.lines().next().is_some_and(|first| first.contains("HTTP/1.")) {
            (line.text, line.words) = (first_row_and_body(&line.text), first_row_and_body(&line.words));
            line.offence = None;
        }
    }
    lines
}

fn first_row_and_body(message: &str) -> String {
    let mut rows = message.lines();
    let first = rows.next();
    let body = rows.skip_while(|row| !row.trim().is_empty()).skip(1);
    Vec::from_iter(first.into_iter().chain(body)).join("\n")
}

/// The answer that explains a finding and the request before it, each in one row.
pub(super) struct KeyExchange {
    /// It is empty if the device spoke first.
    pub(super) request: String,
    /// It begins with the reason why it is marked.
    pub(super) answer: String,
}

fn is_marked_answer(line: &MarkedLine) -> bool {
    line.is_marked() && line.side == Some(Side::Device)
}

/// Returns the first marked answer of the device with its request.
pub(super) fn key_exchange(finding: &Finding) -> Option<KeyExchange> {
    // No single answer explains a silence, or a plug that the agent has forgotten.
    if finding.triggers.iter().any(|it| matches!(it, Condition::Silence | Condition::SeveralPlugs)) {
        return None;
    }

    let lines = without_headers(finding);
    let index = lines.iter().position(is_marked_answer)?;
    let request = lines[..index].iter().rfind(|line| line.side == Some(Side::Agent));

    let in_one_row = |line: &MarkedLine| Vec::from_iter(line.words.split_whitespace()).join(" ");
    let answer = match &lines[index].note {
        Some(note) => format!("{note}: {}", in_one_row(&lines[index])),
        None => in_one_row(&lines[index]),
    };
    Some(KeyExchange { request: request.map(in_one_row).unwrap_or_default(), answer })
}

/// Renders the first marked answer of the device as the dialogue shows it.
pub(super) fn first_marked_answer(finding: &Finding, pen: TermPainter) -> String {
    let answer = without_headers(finding).into_iter().find(is_marked_answer);
    answer.map(|line| event(&line, 1, None, pen)).unwrap_or_default()
}

/// Chooses the events to show. Messages of HTTP take several rows each, so fewer of them are shown, but always the first marked one
/// with the one before it.
fn window(lines: &[MarkedLine], limit: usize) -> Range<usize> {
    let first_marked = lines.iter().position(MarkedLine::is_marked).unwrap_or(lines.len());
    // Two thirds of the events come before the marked one.
    let start = first_marked.saturating_sub(limit * 2 / 3).min(lines.len().saturating_sub(limit));
    let mut shown = start..lines.len().min(start + limit);
    let rows = |shown: &Range<usize>| -> usize {
        lines.iter().take(shown.end).skip(shown.start).map(|line| line.text.lines().count().min(limit)).sum()
    };
    // Drop events until they take at most one and a half rows for each event allowed. Those before the marked one go
    // first, from the start, and then those after it, from the end.
    while rows(&shown) > limit * 3 / 2 {
        if shown.start + 1 < first_marked.min(shown.end) {
            shown.start += 1;
        } else if shown.end > first_marked + 1 {
            shown.end -= 1;
        } else {
            break;
        }
    }
    shown
}

/// Renders one event, in at most `limit` rows. Its note stands beside the first.
fn event(line: &MarkedLine, limit: usize, width: Option<u16>, pen: TermPainter) -> String {
    let role = match line.sign {
        LineRole::Plain => TextRole::Faint,
        LineRole::Evidence => TextRole::Odd,
        LineRole::Wrong => TextRole::Bad,
    };
    let sign = pen.paint(role, if line.is_marked() { ">" } else { " " });
    let fit = |row: &str| if line.is_marked() { row.to_owned() } else { shortened(row, width) };
    let rows: Vec<&str> = line.text.lines().collect();
    let first = match rows.as_slice() {
        [_] if line.is_marked() => highlighted(line, role, pen),
        rows => fit(rows.first().copied().unwrap_or_default()),
    };
    let note = line.note.as_ref().map(|note| format!("   {}", pen.paint(role, format_args!("<- {note}"))));
    let mut text = format!("  {sign} {first}{}\n", note.unwrap_or_default());
    for row in rows.iter().take(limit).skip(1) {
        text += format!("  {sign} {}", fit(row)).trim_end();
        text.push('\n');
    }
    if rows.len() > limit {
        text += &format!("{:24}… {} more lines of this message\n", "", rows.len() - limit);
    }
    if let Some(bytes) = line.offence.as_ref().and_then(|offence| offence.bytes.as_ref()) {
        let (before, mark, after) = highlight::split_at_range(&bytes.hex, &bytes.mark);
        text += &format!("{:24}{}: {before}[{}]{after}\n", "", bytes.title, pen.paint(role, mark));
    }
    text
}

/// Cuts a line of the dialogue to the width of the terminal, so that a long banner does not hide the marked lines.
fn shortened(line: &str, width: Option<u16>) -> String {
    cut(line, width.map_or(usize::MAX, |width| usize::from(width).saturating_sub("  > ".len())))
}

/// Cuts a text to this number of characters.
pub(super) fn cut(line: &str, available: usize) -> String {
    if line.chars().count() <= available {
        return line.to_owned();
    }
    line.chars().take(available.saturating_sub(1)).chain(['…']).collect()
}

/// Returns a line with its marked part in colour.
fn highlighted(line: &MarkedLine, role: TextRole, pen: TermPainter) -> String {
    let Some(offence) = &line.offence else { return line.text.clone() };
    let head = line.text.strip_suffix(&line.words).unwrap_or_default();
    let (before, mark, after) = highlight::split_at_range(&line.words, &offence.words);
    if mark.is_empty() {
        line.text.clone()
    } else {
        format!("{head}{before}{}{after}", pen.paint(role, mark))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_transcript::{Side, TranscriptEvent};

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn http_has_a_row_for_each_header_and_still_fits_a_screen() {
        let say = |side, text: &str| TranscriptEvent::say_text(Duration::ZERO, 1, side, text);
        let exchange = |status: &str| {
            [
                say(Side::Agent, "GET /plug HTTP/1.1\r\nHost: pdu\r\nAccept: */*\r\n\r\n"),
                say(Side::Device, &format!("HTTP/1.1 {status}\r\nServer: \x1b[2J\r\n\r\n{{}}")),
            ]
        };
        let mut finding = sample::finding(4);
        finding.told.clear();
        let statuses = ["200 OK"; 20].into_iter().chain(["503 Busy"]);
        finding.transcript.as_mut().unwrap().events.splice(1..3, statuses.flat_map(exchange));
        let text = render(&marked_dialogue::lines(&finding), 24, Some(80), TermPainter::plain());
        let marked = "  >   0.000000 device ← HTTP/1.1 503 Busy   <- an error, without the state of the \
                      plug\n  \
                      >                     Server: \\u{1b}[2J\n  >\n  >                     {}\n";
        assert!(text.contains(marked) && text.contains("\n                        Host: pdu\n"), "{text}");
        assert!(text.lines().count() <= 40 && text.contains("end off plug 3"), "{text}");
    }
}
