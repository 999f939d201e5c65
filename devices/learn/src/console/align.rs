//! Gives each input the output that answers it.
//!
//! A recording has the output between two inputs, which is not always an answer. A client may type while a slow device is still
//! sending, and an agent's log has the end of a prompt only after the next input. A device that echoes shows where it took each
//! line, and takes the keys in between at its prompts.
//!
//! The output of a session is joined into one text. The cut of an input is the offset in that text at which
//! the client typed it, and its start is the offset at which the device began to answer it. The answer to an
//! input is the text from its start to the next start.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_devices::protocol::console::echo::{begins_with_echo, ends_with_prompt_sign};

use crate::console::read::{DialogueStep, ParsedSession, split};

/// All output of a session from its first prompt on.
struct SessionOutput {
    text: String,
    /// The length of the text when each input was typed.
    cuts: Vec<usize>,
}

/// Moves output to the input that it answers. Returns the number of inputs that were typed at least a line too early.
pub(super) fn align(visits: &mut [ParsedSession]) -> usize {
    let outputs: Vec<SessionOutput> = visits.iter_mut().map(SessionOutput::new).collect();
    // Collect the prompts, and count the lines that the device has echoed.
    let mut prompts = BTreeSet::new();
    let mut line_count = 0;
    let mut echo_count = 0;
    for (visit, output) in visits.iter().zip(&outputs) {
        for (index, step) in
            visit.steps.iter().enumerate().filter(|(_, step)| is_line(step) && !step.output.is_empty())
        {
            let cut = output.cuts[index];
            let echo = output.echo_after_blanks(cut, step).or_else(|| output.echo_after_sign(cut, step));
            line_count += 1;
            echo_count += usize::from(echo.is_some());
            // What stands before an echo in its line is a prompt.
            if let Some(at) = echo {
                let (_, prompt) = split(&output.text[..at]);
                if !prompt.trim().is_empty() {
                    prompts.insert(prompt);
                }
            }
        }
    }
    // Without an echo for most lines, the recording does not show where the device took them.
    if 2 * echo_count <= line_count {
        return 0;
    }
    // Divide the output of each session anew, at the starts.
    let pauses = pauses(visits, &outputs, &prompts);
    let mut early_inputs = 0;
    for (visit, output) in visits.iter_mut().zip(&outputs) {
        let mut starts = output.starts(&visit.steps, &prompts);
        output.split_at_pauses(&visit.steps, &pauses, &mut starts);
        early_inputs += output
            .cuts
            .iter()
            .zip(&starts)
            .filter(|(cut, start)| output.text[**cut..**start].contains('\n'))
            .count();
        let ends = starts.iter().skip(1).copied().chain([output.text.len()]);
        for ((step, start), end) in visit.steps.iter_mut().zip(&starts).zip(ends) {
            output.text[*start..end].clone_into(&mut step.output);
        }
        output.text[..starts.first().copied().unwrap_or(output.text.len())].clone_into(opening(visit));
        visit.steps.iter_mut().for_each(|step| complete_prompt(&mut step.output, &prompts));
        complete_prompt(opening(visit), &prompts);
    }
    complete_answers(visits, &prompts);
    early_inputs
}

/// Returns the lines at which the device waits for a key, such as `--More--`. A hasty client may type at the
/// end of any line by chance, so a line counts only if a key was typed at half of its occurrences or more.
fn pauses<'o>(
    visits: &[ParsedSession],
    outputs: &'o [SessionOutput],
    prompts: &BTreeSet<&str>,
) -> BTreeSet<&'o str> {
    let mut stops: BTreeMap<&str, usize> = BTreeMap::new();
    for line in visits.iter().zip(outputs).flat_map(|(visit, output)| output.stops(&visit.steps)) {
        *stops.entry(line).or_default() += 1;
    }
    let count = |line: &str| outputs.iter().map(|output| output.text.matches(line).count()).sum::<usize>();
    stops.retain(|line, stops| !prompts.contains(line) && 2 * *stops >= count(line));
    stops.into_keys().collect()
}

/// Completes the answers of which a client read only the beginning before it left, if all whole answers to that line end alike.
fn complete_answers(visits: &mut [ParsedSession], prompts: &BTreeSet<&str>) {
    let is_whole = |step: &DialogueStep| step.ends || prompts.contains(step.prompt());
    for index in 0..visits.len() {
        let steps = &visits[index].steps;
        let Some(last) = steps.iter().rposition(|step| !step.output.is_empty()) else { continue };
        let truncated = &steps[last];
        if !is_line(truncated) || is_whole(truncated) {
            continue;
        }
        let whole_answers = visits
            .iter()
            .flat_map(|visit| &visit.steps)
            .filter(|step| step.typed == truncated.typed && is_whole(step));
        let ending = |whole: &DialogueStep| {
            let ending: String =
                whole.output.split_inclusive('\n').skip(truncated.output.matches('\n').count()).collect();
            let line_end = ending.find(['\r', '\n'])?;
            // Return what follows the unfinished line. If the whole answer has another text in that line,
            // such as the other power, the unfinished line is taken to lack only its line ending.
            Some(ending.strip_prefix(truncated.prompt()).unwrap_or(&ending[line_end..]).to_owned())
        };
        let mut endings: BTreeSet<Option<String>> = whole_answers.map(ending).collect();
        if endings.len() == 1
            && let Some(ending) = endings.pop_first().flatten()
        {
            visits[index].steps[last].output.push_str(&ending);
        }
    }
}

/// Adds the blanks that end a prompt. An agent's log lacks them if the next line got no answer.
fn complete_prompt(output: &mut String, prompts: &BTreeSet<&str>) {
    let (_, last_line) = split(output);
    if prompts.contains(last_line) {
        return;
    }
    if let Some(prompt) = prompts.iter().find(|prompt| prompt.trim_end() == last_line) {
        let blanks = &prompt[last_line.len()..];
        output.push_str(blanks);
    }
}

/// Returns the output that ends with the first prompt.
fn opening(visit: &mut ParsedSession) -> &mut String {
    visit.login.last_mut().map_or(&mut visit.greeting, |step| &mut step.output)
}

/// Returns whether an input has an echo by which it can be found.
fn is_line(step: &DialogueStep) -> bool {
    !step.typed.trim().is_empty() && !step.typed.starts_with(char::is_control)
}

impl SessionOutput {
    fn new(visit: &mut ParsedSession) -> Self {
        // The client's own terminal echoes Ctrl-C at once, in the middle of whatever the device is sending.
        if visit.steps.iter().any(|step| step.typed == "\u{3}") {
            visit.steps.iter_mut().for_each(|step| step.output.retain(|c| c != '\u{3}'));
        }
        let mut text = opening(visit).clone();
        let mut cuts = Vec::new();
        for step in &visit.steps {
            cuts.push(text.len());
            text.push_str(&step.output);
        }
        Self { text, cuts }
    }

    /// Returns each unfinished line at which a key was typed, if nothing more came in that line.
    fn stops<'o>(&'o self, steps: &[DialogueStep]) -> Vec<&'o str> {
        let cuts: BTreeSet<usize> =
            steps.iter().zip(&self.cuts).filter(|(step, _)| !is_line(step)).map(|(_, cut)| *cut).collect();
        let waits = cuts.into_iter().filter(|cut| self.text[*cut..].starts_with(['\r', '\n']));
        waits
            .map(|cut| split(&self.text[..cut]).1)
            .filter(|line| line.contains(char::is_alphabetic))
            .collect()
    }

    /// Of two keys that were sent together, the second answers the pause that the first has led to.
    fn split_at_pauses(&self, steps: &[DialogueStep], pauses: &BTreeSet<&str>, starts: &mut [usize]) {
        for index in 1..steps.len() {
            let is_pair = self.cuts[index - 1] == self.cuts[index]
                && !is_line(&steps[index - 1])
                && !is_line(&steps[index]);
            let (from, to) = (starts[index - 1], starts.get(index + 1).copied().unwrap_or(self.text.len()));
            let ends =
                pauses.iter().filter_map(|pause| Some(from + self.text[from..to].find(pause)? + pause.len()));
            if is_pair && let Some(end) = ends.min() {
                starts[index] = end;
            }
        }
    }

    fn is_echo(&self, at: usize, step: &DialogueStep) -> bool {
        begins_with_echo(&self.text.as_bytes()[at..], step.typed.as_bytes())
    }

    /// Finds the echo of a line here, or after the blanks that end a prompt.
    fn echo_after_blanks(&self, at: usize, step: &DialogueStep) -> Option<usize> {
        let blanks = self.text[at..].bytes().take_while(|byte| *byte == b' ').count();
        (at..=at + blanks).find(|at| self.is_echo(*at, step))
    }

    /// Finds the first echo of a line from here on that follows the usual last character of a prompt.
    fn echo_after_sign(&self, from: usize, step: &DialogueStep) -> Option<usize> {
        let mut places = self.text[from..].char_indices().map(|(at, _)| from + at);
        places.find(|at| self.is_echo(*at, step) && ends_with_prompt_sign(&self.text.as_bytes()[..*at]))
    }

    /// Returns where the device began to answer each input. No start is before its cut, or before the previous start.
    fn starts(&self, steps: &[DialogueStep], prompts: &BTreeSet<&str>) -> Vec<usize> {
        let mut prompt_ends = Vec::new();
        let mut at = 0;
        for line in self.text.split_inclusive('\n') {
            let matching = prompts.iter().filter(|prompt| line.starts_with(**prompt));
            if let Some(length) = matching.map(|prompt| prompt.len()).max() {
                prompt_ends.push(at + length);
            }
            at += line.len();
        }
        // A line starts at its echo, which is at its cut or after a later prompt. The inputs without an echo
        // are placed between these lines.
        let mut starts: Vec<usize> = Vec::new();
        for (index, step) in steps.iter().enumerate().filter(|(_, step)| is_line(step)) {
            let cut = self.cuts[index];
            let is_free = |at: &usize| *at >= cut && starts.last().is_none_or(|last| at > last);
            let later_echo =
                || prompt_ends.iter().copied().filter(is_free).find(|at| self.is_echo(*at, step));
            if let Some(echo) = self.echo_after_blanks(cut, step).filter(is_free).or_else(later_echo) {
                self.place_keys(
                    &steps[..index],
                    &prompt_ends[..prompt_ends.partition_point(|end| *end < echo)],
                    echo,
                    &mut starts,
                );
                starts.push(echo);
            }
        }
        self.place_keys(steps, &prompt_ends, self.text.len(), &mut starts);
        starts
    }

    /// Adds the starts of the steps that have none yet, for which no echo was found. They lie before `limit`, and `prompts` are the
    /// ends of all prompts before it.
    fn place_keys(&self, steps: &[DialogueStep], prompts: &[usize], limit: usize, starts: &mut Vec<usize>) {
        for index in starts.len()..steps.len() {
            let cut = self.cuts[index];
            let previous = starts.last().copied();
            let is_after_previous = |offset: usize| previous.is_none_or(|previous| offset > previous);
            let unused_prompts = &prompts[prompts.partition_point(|end| !is_after_previous(*end))..];
            let next = unused_prompts.iter().copied().find(|end| *end >= cut);
            let is_at_prompt = next.is_some_and(|next| self.text[cut..next].bytes().all(|byte| byte == b' '));
            // With more keys than prompts, some answered a pause, such as that of a pager.
            let is_at_pause =
                steps.len() - index > unused_prompts.len() && is_after_previous(cut) && !is_at_prompt;
            let start = if is_line(&steps[index]) && !is_at_prompt {
                // A line without an echo was taken where it was typed.
                cut
            } else if is_at_pause {
                // The text of the pause may not have arrived completely, so skip to the end of its line.
                let (_, unfinished_line) = split(&self.text[..cut]);
                if unfinished_line.is_empty() {
                    cut
                } else {
                    cut + self.text[cut..].find(char::is_control).unwrap_or_default()
                }
            } else {
                // Any other input was taken at the next free prompt.
                next.unwrap_or(cut)
            };
            starts.push(start.max(previous.unwrap_or_default()).min(limit));
        }
    }
}
