//! Recognizes the lines of perftest and qperf, so that [`PrintedText`] can join those that a terminal has wrapped
//! and leave out all others.

use fencelab_base::text::{Continuation, LineFormat, LineKind, PrintedText, TextNotes};

/// The note about a line that is not understood.
const UNKNOWN: &str = "this line is not a result or setting of perftest or qperf, so it is ignored";
/// The note about figures whose heading is missing or damaged.
pub(super) const NO_HEADING: &str = "these figures are ignored, because the heading of their test is missing";

/// The beginnings of rules, headings, banners and JSON.
const STARTS: [&str; 8] = ["---", "#bytes", "#, ", "*", "{", "}", "\"", "Test with events"];

/// Returns the output of the tools in a file. Each line keeps its number.
pub(super) fn read(bytes: &[u8]) -> (String, TextNotes) {
    let mut text = PrintedText::read(bytes, &ToolLines);
    for line in text.lines.iter().filter(|line| line.kind == LineKind::Other) {
        if !line.bytes.trim_ascii().is_empty() {
            text.notes.add(UNKNOWN, line.number);
        }
    }
    let (output, notes) = text.into_output();
    (String::from_utf8_lossy(&output).into_owned(), notes)
}

/// Returns whether a line is the title of a run of perftest.
pub(super) fn is_title(line: &str) -> bool {
    let mut words = line.split_whitespace();
    words.next_back() == Some("Test") && words.any(|word| matches!(word, "BW" | "Latency"))
}

/// Returns whether a line begins like a row of perftest's table: with a size and a number of iterations.
pub(super) fn is_row(line: &str) -> bool {
    line.split_whitespace().take(2).filter(|word| word.parse::<u64>().is_ok()).count() == 2
}

/// Returns whether a line says that perftest has put its buffer into the memory of a GPU.
pub(super) fn allocates_gpu_buffer(line: &str) -> bool {
    line.starts_with("allocated ") && line.contains("GPU buffer")
}

/// Returns whether a line has the form `name : value` or `name = value`.
fn is_setting(line: &str) -> bool {
    let Some((name, value)) = line.split_once([':', '=']) else { return false };
    let is_name = name.starts_with(|character: char| character.is_ascii_alphabetic())
        && name.chars().all(|character| character.is_ascii_alphanumeric() || " \t_*.-".contains(character));
    // Programs such as pdsh put the name of a host before each line, as in `node1: #bytes` or `node1: bw = 1 GB/sec`.
    let is_host_prefix = ["---", "#bytes"].iter().any(|start| value.trim_start().starts_with(start))
        || (!name.contains(char::is_whitespace) && value.contains(" = "));
    let is_value_apart = value.chars().next().is_none_or(char::is_whitespace);
    is_name && is_value_apart && !is_host_prefix
}

/// The format of the lines of both tools.
struct ToolLines;

impl LineFormat for ToolLines {
    fn begins_record(&self, line: &[u8]) -> bool {
        let line = String::from_utf8_lossy(line);

        // A line of perftest's histogram reads `1, 402.746`.
        let is_histogram = line.split_once(", ").is_some_and(|(number, _)| number.parse::<u64>().is_ok());
        STARTS.iter().any(|start| line.starts_with(start))
            || is_setting(&line)
            || is_histogram
            || allocates_gpu_buffer(&line)
            || is_title(&line)
            || is_row(&line)
    }

    /// Only the two long lines of perftest's table are joined: its column titles, and a row of numbers.
    fn continues(&self, previous: &[u8], line: &[u8]) -> Continuation {
        let has_numbers =
            |line: &[u8]| line.iter().all(|byte| matches!(byte, b'0'..=b'9' | b'.' | b' ' | b'\t'));
        // A title ends in its unit, as `t_min[usec]` does. So may a setting, but that has a colon.
        let has_titles = |line: &[u8]| line.contains(&b']') && !line.contains(&b':');
        let continues_titles = (previous.starts_with(b"#bytes") || has_titles(previous)) && has_titles(line);
        let continues_row = has_numbers(previous) && has_numbers(line);
        if (continues_titles || continues_row) && !self.begins_record(line.trim_ascii_start()) {
            Continuation::Surely
        } else {
            Continuation::Never
        }
    }

    fn is_tool(&self, name: &[u8]) -> bool {
        name == b"qperf" || name.starts_with(b"ib_")
    }
}
