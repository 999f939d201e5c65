//! Gives a line its own answer, where the client has sent the next line before that answer came.
//!
//! It is chance which of the two a recorder sees first, so equal polls would otherwise differ.

use std::collections::{BTreeSet, HashMap};

use super::script::{ConsoleRecording, RecordedOutput, ReplayKey};
use crate::protocol::console::echo::{ends_with_prompt_sign, find_echoes};
use crate::wording;

/// The form of an answer, which stays when its values change.
#[derive(Debug, Eq, Ord, PartialEq, PartialOrd)]
struct AnswerForm {
    lines: usize,
    /// The number of bytes after the last whole line.
    prompt: usize,
    words: String,
}

impl AnswerForm {
    fn of(answer: &[u8]) -> Self {
        Self {
            lines: answer.split(|byte| *byte == b'\n').count() - 1,
            prompt: answer.iter().rev().take_while(|byte| **byte != b'\n').count(),
            words: wording::without_values(&String::from_utf8_lossy(answer)),
        }
    }

    /// Returns the length of such an answer, if `output` begins with one.
    fn length_in(&self, output: &[u8]) -> Option<usize> {
        let lines = output.split_inclusive(|byte| *byte == b'\n').take(self.lines);
        let length = lines.map(<[u8]>::len).sum::<usize>() + self.prompt;
        (self.lines > 0 && Self::of(output.get(..length)?) == *self).then_some(length)
    }
}

/// Moves each answer that was overtaken to its line. Echoes show where it ends, or else an answer to the same line elsewhere.
pub(super) fn untangle(sessions: &mut [ConsoleRecording]) {
    sessions.iter_mut().for_each(split_at_echoes);

    let mut forms: HashMap<String, BTreeSet<AnswerForm>> = HashMap::new();
    for session in &*sessions {
        let mut was_answered = true;
        for (end, line) in lines(session) {
            let answer = session.output_after(end);
            if was_answered {
                forms.entry(line).or_default().insert(AnswerForm::of(&answer));
            }
            was_answered = !answer.is_empty();
        }
    }

    for session in sessions {
        for (end, line) in lines(session) {
            let first = session.outputs.partition_point(|output| output.after < end);
            let Some(late) = session.outputs.get(first).filter(|output| output.after > end) else { continue };
            let output = session.output_after(late.after);
            let mut longest_first = forms.get(&line).into_iter().flatten().rev();
            if let Some(length) = longest_first.find_map(|form| form.length_in(&output)) {
                move_output(&mut session.outputs, first, length, end);
            }
        }
    }
}

/// Gives what precedes the echo of a line to the line before it, if that line was echoed too.
///
/// Only an echo after a prompt counts. Some terminals echo all lines before the first one is answered, and a banner of
/// asterisks looks like the echo of a masked password.
fn split_at_echoes(session: &mut ConsoleRecording) {
    for [(earlier_end, earlier), (end, line)] in lines(session).array_windows().rev() {
        let first = session.outputs.partition_point(|output| output.after <= *earlier_end);
        if session.outputs.get(first).is_none_or(|output| output.after != *end) {
            continue;
        }

        let output = session.output_after(*end);
        let answer = [session.output_after(*earlier_end), output.clone()].concat();
        let known = answer.len() - output.len();
        let Some(from) =
            find_echoes(&answer, earlier).next().map(|at| (at + earlier.len()).saturating_sub(known))
        else {
            continue;
        };
        let mut echoes = find_echoes(&output[from..], line).map(|at| from + at);
        if let Some(length) =
            echoes.find(|length| *length == 0 || ends_with_prompt_sign(&answer[..known + length]))
        {
            move_output(&mut session.outputs, first, length, *earlier_end);
        }
    }
}

/// Returns each line with the number of keystrokes up to its end.
fn lines(session: &ConsoleRecording) -> Vec<(usize, String)> {
    let ends = (0..session.strokes.len()).filter(|at| session.strokes[*at].key == ReplayKey::Enter);
    ends.map(|at| (at + 1, session.text(session.line_around(at)))).collect()
}

/// Lets `length` bytes, from the output at `index` on, follow the keystroke `after`.
fn move_output(outputs: &mut Vec<RecordedOutput>, mut index: usize, mut length: usize, after: usize) {
    while length > 0 {
        let output = &mut outputs[index];
        if output.bytes.len() > length {
            let rest = RecordedOutput { bytes: output.bytes.split_off(length), ..*output };
            outputs.insert(index + 1, rest);
        }
        outputs[index].after = after;
        length -= outputs[index].bytes.len();
        index += 1;
    }
}
