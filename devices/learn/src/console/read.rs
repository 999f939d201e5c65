//! Parses console transcripts into sessions: the login, and then each input with its answer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::serial::Line;

use crate::console::refusals::{self, ConsoleRefusals};
use crate::console::serial;
use crate::device::NamedTranscript;
use crate::error::LearnError;
use crate::sandbox::FIXED_PORT;
use crate::story;
use crate::story::{ActionIndex, AgentAction, EvidenceLine};
use crate::trial::Trial;
use fencelab_devices::protocol::console::replay::login::RecordedLogin;
use fencelab_devices::protocol::console::replay::script::{ConsoleRecording, ReplayKey};
use fencelab_devices::spec::ConsoleCarrier;

/// The prompt for the password if it is not recorded.
pub(super) const ASSUMED_PROMPT: &str = "Password: ";

/// The parsed console transcripts.
#[derive(Debug, Default)]
pub(super) struct ConsoleEvidence {
    /// The carriers of the console, in order of appearance.
    pub(super) carriers: Vec<ConsoleCarrier>,
    /// Whether all were recorded as plain TCP, in which a byte of telnet's negotiation would be text.
    pub(super) is_raw: bool,
    /// The unusual port on which the client insists, by the name of its carrier.
    pub(super) fixed_ports: BTreeMap<&'static str, u16>,
    pub(super) visits: Vec<ParsedSession>,
    /// The marked actions of each transcript.
    pub(super) acts: Vec<Vec<AgentAction>>,
    pub(super) manner: LineStyle,
    /// The number of inputs that were typed while the device was still sending.
    pub(super) early_inputs: usize,
    /// Whether the prompt for the password is not recorded, and is assumed.
    pub(super) lacks_password_prompt: bool,
    /// The settings of the serial line.
    pub(super) line: Option<Line>,
    pub(super) refusals: ConsoleRefusals,
    /// Two prompts that take turns. The first stands for both.
    pub(super) alternating: Option<[String; 2]>,
}

impl ConsoleEvidence {
    /// Returns whether the device shows any prompt.
    pub(super) fn has_prompts(&self) -> bool {
        self.visits.iter().flat_map(|visit| &visit.steps).any(|step| !step.prompt().is_empty())
    }

    /// Returns whether the device has no prompts, and takes several lines before it answers.
    pub(super) fn has_scripts(&self) -> bool {
        let mut pairs = self.visits.iter().flat_map(|visit| visit.steps.windows(2));
        !self.has_prompts() && pairs.any(|pair| pair[0].output.is_empty())
    }
}

/// The line ending and the echo of a recorded console.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LineStyle {
    /// The line ending.
    pub(super) eol: &'static str,
    /// Whether input is echoed.
    pub(super) echo: bool,
}

/// One recorded console session, as a list of steps.
#[derive(Debug)]
pub(super) struct ParsedSession {
    /// The transcript, by its index.
    pub(super) file: usize,
    pub(super) carrier: ConsoleCarrier,
    pub(super) opened: EvidenceLine,
    /// The output before the first input. If the console was woken, it ends with the prompt that this has brought.
    pub(super) greeting: String,
    /// The steps before the login: the keys that have woken the console, and the attempts that it has refused.
    pub(super) waking: Vec<DialogueStep>,
    /// Whether a console on the network has shown the first prompt of its login only after those steps.
    pub(super) waits_for_enter: bool,
    /// The steps of the login. It is empty if the device did not prompt for one.
    pub(super) login: Vec<DialogueStep>,
    pub(super) steps: Vec<DialogueStep>,
}

impl ParsedSession {
    /// Returns whether the device has answered an empty name by asking for the password.
    pub(super) fn takes_empty_user(&self) -> bool {
        let [name, _] = self.login.as_slice() else { return false };
        let asks_password = |step: &DialogueStep| !step.prompt().is_empty() && step.prompt() == name.prompt();
        name.prompt() != split(&self.greeting).1
            && self.waking.iter().any(|step| step.typed.trim_matches(' ').is_empty() && asks_password(step))
    }

    /// Returns whether it goes on where the previous client has left a serial line.
    pub(super) fn resumes(&self) -> bool {
        self.carrier.is_line() && self.login.is_empty()
    }
}

/// Returns the first visit with a login, and if possible one that has seen its first prompt. On a serial line, that
/// prompt may have been sent before the client came.
pub(super) fn clearest_login(visits: &[ParsedSession]) -> Option<&ParsedSession> {
    visits
        .iter()
        .filter(|visit| !visit.login.is_empty())
        .min_by_key(|visit| split(&visit.greeting).1.is_empty())
}

/// One input at a console and its answer. Line endings are normalised to LF.
#[derive(Debug)]
pub(super) struct DialogueStep {
    pub(super) place: EvidenceLine,
    pub(super) at: Duration,
    pub(super) act: Option<usize>,
    /// The line, or the key.
    pub(super) typed: String,
    /// Whether it is a single key, which no Enter follows.
    pub(super) is_key: bool,
    /// Whether its echo was removed from the answer.
    pub(super) has_echo: bool,
    /// The answer, without the echo.
    pub(super) output: String,
    /// The character that was echoed for each character of a password.
    pub(super) mask: Option<char>,
    /// Whether the device disconnected.
    pub(super) ends: bool,
}

impl DialogueStep {
    /// Returns the answer without its last line, which is the prompt.
    pub(super) fn text(&self) -> &str {
        let (lines, _) = split(&self.output);
        lines
    }

    /// Returns the prompt: the unfinished last line of the answer.
    pub(super) fn prompt(&self) -> &str {
        let (_, prompt) = split(&self.output);
        prompt
    }
}

/// Splits output into its complete lines and the unfinished last one.
pub(super) fn split(output: &str) -> (&str, &str) {
    output.rfind('\n').and_then(|end| output.split_at_checked(end + 1)).unwrap_or(("", output))
}

/// Reads all transcripts.
pub(super) fn read(transcripts: &[NamedTranscript]) -> Result<ConsoleEvidence, LearnError> {
    let is_raw = transcripts.iter().all(|named| named.transcript.header.link.protocol == "raw");
    let mut read = ConsoleEvidence { is_raw, ..ConsoleEvidence::default() };
    for (file, named) in transcripts.iter().enumerate() {
        let name: Arc<str> = Arc::from(named.name.as_str());
        let Some(carrier) = ConsoleCarrier::from_protocol(&named.transcript.header.link.protocol) else {
            read.acts.push(Vec::new());
            continue;
        };
        read.line = read.line.or_else(|| serial::settings(&named.transcript));
        if !read.carriers.contains(&carrier) {
            read.carriers.push(carrier);
        }
        let link = &named.transcript.header.link;
        if let Some(port) =
            link.port.filter(|port| *port != carrier.port() && link.extra.contains_key(FIXED_PORT))
        {
            read.fixed_ports.insert(carrier.name(), port);
        }
        let acts = story::acts(&name, &named.transcript);
        let actions = ActionIndex::new(&acts);
        for session in super::sessions::sessions(&named.transcript) {
            let visit = visit(file, carrier, &name, &actions, &session);
            if !visit.steps.is_empty() || !visit.login.is_empty() {
                read.visits.push(visit);
            }
        }
        read.acts.push(acts);
    }
    read.early_inputs = super::align::align(&mut read.visits);
    read.manner = detect_line_style(&read.visits);
    let LineStyle { eol, echo } = read.manner;
    for visit in &mut read.visits {
        visit.greeting = visit.greeting.replace(eol, "\n");
        for step in visit.waking.iter_mut().chain(&mut visit.login).chain(&mut visit.steps) {
            step.output = step.output.replace(eol, "\n");
            if echo {
                unecho(step);
            }
        }
        // An agent's log lacks what the device said between the user name and the password.
        if let [.., name, _] = visit.login.as_mut_slice()
            && name.output.is_empty()
        {
            ASSUMED_PROMPT.clone_into(&mut name.output);
            read.lacks_password_prompt = true;
        }
    }

    let trials: Vec<_> = transcripts.iter().map(Trial::of).collect();
    read.refusals = refusals::take(&mut read.visits, &mut read.acts, &trials);
    read.alternating = merge_alternating_prompts(&mut read.visits);
    complete_logouts(&mut read.visits);
    serial::join(&mut read.visits);
    if read.visits.is_empty() {
        return Err(LearnError::NoMarks);
    }
    if !echo && !read.has_prompts() {
        read.visits.iter_mut().for_each(|visit| drop_empty_lines(&mut visit.steps));
    }
    Ok(read)
}

/// Gives a logout the same result in each session. It is chance whether the device or the client hangs up first, and how
/// much of the goodbye arrives before that.
fn complete_logouts(visits: &mut [ParsedSession]) {
    // A logout may have any wording, such as `/X`. The console then never shows its prompt again.
    let steps = || visits.iter().flat_map(|visit| &visit.steps);
    let prompted =
        BTreeSet::from_iter(steps().filter(|step| !step.prompt().is_empty()).map(|step| &step.typed));
    let is_logout = |step: &&DialogueStep| match step.ends {
        true => super::orders::is_logout(&step.typed),
        false => !prompted.is_empty() && !prompted.contains(&step.typed) && !step.output.is_empty(),
    };
    let logouts = visits.iter().filter_map(|visit| visit.steps.last()).filter(is_logout);
    let Some(seen) = logouts.max_by_key(|step| (step.ends, step.output.len())) else { return };

    let (line, goodbye, ends) = (seen.typed.clone(), seen.output.clone(), seen.ends);
    for step in visits.iter_mut().filter_map(|visit| visit.steps.last_mut()) {
        if step.typed == line && (goodbye.starts_with(&step.output) || line.starts_with(&step.output)) {
            (step.output, step.ends) = (goodbye.clone(), step.ends || ends);
        }
    }
}

/// Replaces the second of two prompts by the first, if the device changes between them after every line. They
/// are one mode, and a command that was seen at one works at both.
fn merge_alternating_prompts(visits: &mut [ParsedSession]) -> Option<[String; 2]> {
    let pairs =
        || visits.iter().flat_map(|visit| visit.steps.windows(2)).filter(|pair| !pair[1].prompt().is_empty());
    let enter = pairs().find(|pair| pair[1].typed.is_empty() && pair[1].text().trim().is_empty())?;
    let (first, second) = (enter[0].prompt(), enter[1].prompt());
    let takes_turns = pairs()
        .all(|pair| [(first, second), (second, first)].contains(&(pair[0].prompt(), pair[1].prompt())));
    // A pause such as `Press ENTER` takes turns with a prompt too, but ends in another way.
    if first == second || !takes_turns || first.trim_end().chars().last() != second.trim_end().chars().last()
    {
        return None;
    }

    let (first, second) = (first.to_owned(), second.to_owned());
    for visit in visits {
        let steps = visit.login.iter_mut().chain(&mut visit.steps);
        for output in steps.map(|step| &mut step.output).chain([&mut visit.greeting]) {
            if split(output).1 == second {
                output.replace_range(output.len() - second.len().., &first);
            }
        }
    }
    Some([first, second])
}

/// Removes the empty lines that a device without prompts has ignored. Some agents send one right after each command, so that the
/// recording has the command's answer after it.
fn drop_empty_lines(steps: &mut Vec<DialogueStep>) {
    steps.dedup_by(|step, before| {
        let is_ignored = step.typed.is_empty() && (step.output.is_empty() || before.output.is_empty());
        if is_ignored {
            before.output += &step.output;
            before.ends |= step.ends;
        }
        is_ignored
    });
}

/// Removes the echo from an answer. After a password, the echo consists of mask characters.
fn unecho(step: &mut DialogueStep) {
    let echo = format!("{}\n", step.typed);
    if step.typed == PLACEHOLDER
        && let Some((masks, rest)) = step.output.trim_start_matches(' ').split_once('\n')
        && let Some(mask) = masks.chars().next()
        && masks.chars().all(|c| c == mask)
    {
        step.mask = Some(mask);
        step.output = rest.to_owned();
    } else if let Some(rest) = step.output.strip_prefix(&echo) {
        step.output = rest.to_owned();
        step.has_echo = true;
    } else if step.typed == PLACEHOLDER
        && let Some(rest) = step.output.strip_prefix('\n')
    {
        step.output = rest.to_owned();
    }
}

/// The possible line endings. Longer ones come first, so that they are found first.
const ENDS: [&str; 4] = ["\r\r\n", "\r\n", "\n\r", "\n"];

fn detect_line_style(visits: &[ParsedSession]) -> LineStyle {
    let all = || visits.iter().flat_map(|visit| &visit.steps);
    let count = |end: &str| all().map(|step| step.output.matches(end).count()).sum::<usize>();
    // The line ending is the one that nearly all lines have.
    let eol = ENDS.into_iter().find(|end| 10 * count(end) >= 9 * count("\n")).unwrap_or("\n");
    let lines = || all().filter(|step| !step.typed.is_empty() && !step.output.is_empty());
    let echoed = lines().filter(|step| {
        step.output
            .strip_prefix(&step.typed)
            .is_some_and(|rest| rest.starts_with(eol) || rest.starts_with('\n'))
    });
    LineStyle { eol, echo: 2 * echoed.count() > lines().count() }
}

/// Returns whether the device has answered a key with more than its echo, and then waits at a prompt, as a menu does.
fn is_new_screen(output: &str, key: u8) -> bool {
    let answer = output.strip_prefix(char::from(key)).unwrap_or(output);
    key.is_ascii_alphanumeric() && answer.starts_with(['\r', '\n']) && !split(answer).1.trim().is_empty()
}

/// Splits a recorded session into steps. A step ends at Enter, at a control key, or at a key that a menu answers.
fn visit(
    file: usize,
    carrier: ConsoleCarrier,
    name: &Arc<str>,
    actions: &ActionIndex,
    session: &ConsoleRecording,
) -> ParsedSession {
    let place = |line: usize| EvidenceLine { file: Arc::clone(name), line };
    // Returns the output that came after a number of keystrokes in this range. The greeting comes after none.
    let text_between = |from: usize, to: usize| -> String {
        let before = |stroke: usize| session.outputs.partition_point(|output| output.after < stroke);
        let here = session.outputs.get(before(from)..before(to)).unwrap_or_default();
        here.iter().map(|output| String::from_utf8_lossy(&output.bytes)).collect()
    };
    let login = session.login().map_or(0..0, RecordedLogin::strokes);
    let (mut waking_count, mut login_count) = (0, 0);
    let mut steps = Vec::new();
    let mut line_start = 0;
    for (at, stroke) in session.strokes.iter().enumerate() {
        let key = match stroke.key {
            ReplayKey::Byte(byte) if byte.is_ascii_control() && byte != b'\t' => {
                Some(char::from(byte).to_string())
            }
            // After the login, a menu may answer the first character of a line without waiting for Enter.
            ReplayKey::Byte(byte)
                if line_start == at
                    && (at >= login.end || carrier.is_line() && at < login.start)
                    && is_new_screen(&text_between(at + 1, at + 2), byte) =>
            {
                Some(char::from(byte).to_string())
            }
            ReplayKey::Enter => None,
            ReplayKey::Byte(_) | ReplayKey::Masked | ReplayKey::Secret => continue,
        };
        let next = at + 1;
        let is_key = key.is_some();
        let typed = key.unwrap_or_else(|| session.text(line_start..at));
        let ends = session.hung_up == Some(next);
        steps.push(DialogueStep {
            place: place(stroke.line),
            at: stroke.at,
            act: actions.act(stroke.line),
            typed,
            is_key,
            has_echo: false,
            output: text_between(line_start + 1, next + 1),
            mask: None,
            ends,
        });
        line_start = next;
        waking_count += usize::from(next <= login.start);
        login_count += usize::from(next <= login.end);
    }
    // Output after a line that was never completed belongs to no step.

    let commands = steps.split_off(login_count);
    let login = steps.split_off(waking_count);
    let greeting = text_between(0, 1);
    let waits_for_enter =
        !carrier.is_line() && steps.last().is_some_and(|woken| woken.prompt() != split(&greeting).1);
    let greeting = match steps.last() {
        // What a line shows before it is woken was meant for another client.
        Some(woken) if carrier.is_line() || greeting.is_empty() => woken.prompt().to_owned(),
        Some(woken) if waits_for_enter => {
            format!("{}\n{}", greeting.trim_end_matches(['\r', '\n']), woken.prompt())
        }
        _ => greeting,
    };

    let opened = session.strokes.first().map_or(1, |stroke| stroke.line);
    ParsedSession {
        file,
        carrier,
        opened: place(opened),
        greeting,
        waits_for_enter,
        waking: steps,
        login,
        steps: commands,
    }
}
