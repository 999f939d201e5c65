//! Reduces console recordings to the requests and answers of a table.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use super::modes::{self, ConsoleModes, ScreenIdentity, ScreenStep};
use super::read::{self, ConsoleEvidence, DialogueStep, ParsedSession};
use super::write;
use crate::description::{quoted, toml_pattern};
use crate::device::NamedTranscript;
use crate::escape::{escape_controls, literal};
use crate::story::{ActionGoal, AgentAction};
use crate::table::volatile::{self, SentTexts, VolatileWords};
use crate::table::{
    self, TableAnswer, TableCall, TableDialogue, TableExchange, TableFace, TableForm, TableRequest,
};

/// The most questions that a device asks about a command.
const CONFIRMATION_LIMIT: usize = 3;

/// Returns one dialogue for each way to tell the modes apart.
pub(crate) fn read(transcripts: &[NamedTranscript], plug: &str) -> Vec<TableDialogue> {
    let Ok(evidence) = read::read(transcripts) else { return Vec::new() };
    let recorded = RecordedConsole::new(&evidence, plug);
    ScreenIdentity::ALL.into_iter().filter_map(|identity| recorded.dialogue(identity, plug)).collect()
}

/// The steps of all sessions in one list.
struct RecordedConsole<'a> {
    evidence: &'a ConsoleEvidence,
    acts: Vec<&'a AgentAction>,
    steps: Vec<MarkedStep<'a>>,
}

struct MarkedStep<'a> {
    step: &'a DialogueStep,
    /// The index of its action.
    call: usize,
    screen: ScreenStep<'a>,
}

impl<'a> RecordedConsole<'a> {
    fn new(evidence: &'a ConsoleEvidence, plug: &str) -> Self {
        let acts = Vec::from_iter(evidence.acts.iter().flatten());
        let mut steps = Vec::new();
        for visit in &evidence.visits {
            let earlier_acts: usize = evidence.acts.iter().take(visit.file).map(Vec::len).sum();
            let marked =
                Vec::from_iter(visit.steps.iter().map_while(|step| Some((step, earlier_acts + step.act?))));
            for (index, (step, call)) in marked.iter().copied().enumerate() {
                let screen = ScreenStep {
                    welcome: (index == 0).then(|| welcome(visit)),
                    line: step.typed.trim_matches(' ').to_owned(),
                    output: &step.output,
                    is_last: index + 1 == marked.len(),
                    question: None,
                };
                steps.push(MarkedStep { step, call, screen });
            }
        }

        let sent = |(call, act): (usize, &&AgentAction)| SentTexts {
            is_status: act.goal == ActionGoal::Status,
            texts: steps.iter().filter(|it| it.call == call).map(|it| it.screen.line.clone()).collect(),
        };
        let volatile = VolatileWords::find(&Vec::from_iter(acts.iter().enumerate().map(sent)), plug);
        for marked in &mut steps {
            marked.screen.line = volatile.in_request(&marked.screen.line);
        }
        Self { evidence, acts, steps }
    }

    fn dialogue(&self, identity: ScreenIdentity, plug: &str) -> Option<TableDialogue> {
        let mut screens = Vec::from_iter(self.steps.iter().map(|marked| marked.screen.clone()));
        let (plain, rows) = self.with_modes(&modes::find(&screens, identity));
        let commands = table::find_commands(&plain.calls, &plain.requests, plug)?;

        // `yes` means another thing after each command, even if the question is the same.
        let mut confirmed = Vec::new();
        let mut first_commands = BTreeMap::new();
        for (at, effect) in rows.iter().enumerate().filter_map(|(at, row)| Some((at, *commands.get(row)?))) {
            // The `on` of a reboot may be asked the same question as its `off`.
            let first = *first_commands.entry(self.steps[at].call).or_insert(at);
            let questions = self.count_questions(at, first);
            for number in 0..questions {
                screens[at + number].question = Some((effect, number));
            }
            confirmed.push((at, questions));
        }

        let (mut dialogue, rows) = self.with_modes(&modes::find(&screens, identity));
        for (at, questions) in confirmed {
            // A key that only leads back to the menu confirms nothing.
            let is_answer = |step: &usize| screens[*step].line.contains(char::is_alphanumeric);
            let last = (at + 1..=at + questions).rfind(is_answer).unwrap_or(at);
            dialogue.requests[rows[at]].confirmations = rows[at + 1..last + 1].to_vec();
        }
        Some(dialogue)
    }

    /// Returns how many unusual prompts follow a command, before the console is back at a usual one.
    fn count_questions(&self, command: usize, first_command: usize) -> usize {
        let call = self.steps[command].call;
        let usual = self.steps.iter().enumerate().filter(|(at, marked)| {
            !marked.screen.is_last
                && (self.acts[marked.call].is_reading || marked.call == call && *at < first_command)
        });
        let mut prompts =
            BTreeSet::from_iter(usual.map(|(_, marked)| modes::prompt_of(marked.screen.output)));
        prompts.extend(self.steps.iter().filter_map(|marked| marked.screen.welcome).map(modes::prompt_of));

        for (count, marked) in self.steps[command..].iter().take(CONFIRMATION_LIMIT + 1).enumerate() {
            if prompts.contains(&modes::prompt_of(marked.screen.output)) {
                return count;
            }
            if marked.screen.is_last {
                break;
            }
        }
        0
    }

    /// Returns the dialogue, and the row of each step.
    fn with_modes(&self, modes: &ConsoleModes) -> (TableDialogue, Vec<usize>) {
        let mut known = BTreeMap::new();
        let mut steps_by_row: Vec<Vec<usize>> = Vec::new();
        let mut rows = Vec::new();
        for (at, marked) in self.steps.iter().enumerate() {
            let row = *known.entry((modes.before[at], &marked.screen.line)).or_insert(steps_by_row.len());
            steps_by_row.resize(steps_by_row.len().max(row + 1), Vec::new());
            steps_by_row[row].push(at);
            rows.push(row);
        }

        let is_menu_key = |step: &DialogueStep| step.is_key && !step.typed.starts_with(char::is_control);
        let menu_keys = self.steps.iter().zip(&modes.before).filter(|(marked, _)| is_menu_key(marked.step));
        let key_modes = BTreeSet::from_iter(menu_keys.map(|(_, mode)| *mode));
        let ends = Vec::from_iter(steps_by_row.iter().map(|steps| {
            let mut steps = steps.iter().map(|at| &self.steps[*at]);
            steps.clone().all(|marked| marked.screen.is_last) && steps.any(|marked| marked.step.ends)
        }));

        let mut calls = Vec::from_iter(
            self.acts.iter().map(|act| TableCall { act: (*act).clone(), exchanges: Vec::new() }),
        );
        for (at, MarkedStep { step, call, screen }) in self.steps.iter().enumerate() {
            let has_prompt = !ends[rows[at]] && !modes.prompts[modes.after[at]].is_empty();
            let mut text = if has_prompt { step.text() } else { &step.output }.to_owned();
            // A mode that takes keys does not echo them by itself.
            if step.has_echo && key_modes.contains(&modes.before[at]) {
                text.insert_str(0, &format!("{}\n", step.typed));
            }
            let answer = TableAnswer { status: None, text, place: step.place.clone() };
            let may_be_cut = screen.is_last && !step.ends;
            calls[*call].exchanges.push(TableExchange { row: rows[at], at: step.at, answer, may_be_cut });
        }

        let describe = |(steps, ends): (&Vec<usize>, bool)| {
            let (mode, next) = (modes.before[steps[0]], modes.after[steps[0]]);
            describe(
                &self.steps[steps[0]].screen.line,
                mode,
                key_modes.contains(&mode),
                (!ends).then_some(next),
            )
        };
        let requests = steps_by_row.iter().zip(ends).map(describe).collect();
        (TableDialogue { form: TableForm::Text(self.face(modes, &key_modes)), requests, calls }, rows)
    }

    fn face(&self, modes: &ConsoleModes, key_modes: &BTreeSet<usize>) -> TableFace {
        let login = super::login(self.evidence, &mut Vec::new());
        let mut keys = write::line_keys(self.evidence) + &write::greeting_key(login.as_ref());
        let welcome = self.evidence.visits.first().map(welcome).unwrap_or_default();
        let welcome = if modes.prompts[0].is_empty() { welcome } else { read::split(welcome).0 };
        let _ = writeln!(keys, "welcome = {}", quoted(&literal(welcome)));
        keys += &write::login_table(login.as_ref(), self.evidence);

        let heading = |(mode, prompt): (usize, &String)| {
            let mut steps = self.steps.iter().zip(&modes.before);
            let input = if key_modes.contains(&mode) {
                "input = \"key\"\n"
            } else if steps.any(|(marked, before)| *before == mode && marked.screen.line.is_empty()) {
                "empty = \"command\"\n"
            } else {
                ""
            };
            let (name, prompt) = (quoted(&write::name(mode)), quoted(&literal(prompt)));
            format!("\n[[face.console.mode]]\nname = {name}\nprompt = {prompt}\n{input}")
        };
        TableFace {
            name: "console",
            device_keys: "",
            keys,
            modes: modes.prompts.iter().enumerate().map(heading).collect(),
            row_heading: "face.console.mode.command",
            status_key: "",
            has_guard: true,
            variables: Vec::new(),
            has_unchecked_login: false,
        }
    }
}

/// Returns what the console has sent before the first command.
fn welcome(visit: &ParsedSession) -> &str {
    visit.login.last().map_or(&visit.greeting, |password| &password.output)
}

/// `next` is the mode after the line, unless the device hangs up.
fn describe(line: &str, mode: usize, takes_keys: bool, next: Option<usize>) -> TableRequest {
    let mut keys = match write::key(if line.is_empty() && takes_keys { "\r" } else { line }) {
        Some(key) => format!("key = {}\n", quoted(&key)),
        None => {
            let pattern = write::with_any_login(line.trim()).replace(volatile::ECHO, volatile::ECHO_PATTERN);
            format!("match = {}\n", toml_pattern(&volatile::with_one_group(&pattern)))
        }
    };
    match next {
        Some(next) if next == mode => {}
        Some(next) => keys += &format!("go = {}\n", quoted(&write::name(next))),
        None => keys += "ends = true\n",
    }
    TableRequest {
        mode,
        keys,
        text: line.to_owned(),
        answer_key: "say",
        label: escape_controls(line),
        is_safe: false,
        confirmations: Vec::new(),
    }
}
