//! Finds the lines that read and switch a plug at a console.
//!
//! The search itself is in `dialogue`. A sign is the word of an answer that shows the power of a plug, and a
//! run is a marked action with its steps.

use std::collections::{BTreeMap, BTreeSet};

use crate::console::grid;
use crate::console::model::PLUG;
use crate::console::read::ConsoleEvidence;
use crate::console::steps::{ClassifiedStep, ClassifiedSteps, act};
use crate::console::unconfirmed;
use crate::dialogue::causes::{self, FoundOrders};
use crate::dialogue::listing::{ListLayout, StateCell};
use crate::dialogue::marks::{self, ListColumns};
use crate::dialogue::signs::{self, PowerSign};
use crate::dialogue::words::{self, AnswerWord};
use crate::dialogue::{MarkedRun, RequestForm, RunStep};
use crate::error::LearnError;
use crate::story::ActionGoal;
use fencelab_devices::Power;
use fencelab_devices::wording::{self, WordKind};

/// The sign with which PDUs mark the state of an outlet whose order is pending.
const PENDING_MARK: char = '*';

/// Returns whether a line means nothing without the screen at which it is typed.
pub(super) fn is_menu_choice(line: &str) -> bool {
    let line = line.trim().to_ascii_lowercase();
    line.len() < 2 || line.parse::<u32>().is_ok() || wording::confirms(&line)
}

pub(super) fn is_logout(line: &str) -> bool {
    wording::is_word(line, &[WordKind::Logout, WordKind::BareLogout])
}

/// What the changes of power say about the lines of a console.
pub(super) struct ConsoleOrders {
    pub(super) found: FoundOrders,
    /// The first words in which the answers for on and for off differ.
    pub(super) words: (String, String),
}

/// What the answer to one step shows. The fields are those of [`ClassifiedStep`].
struct StepReading {
    /// The index of the step.
    id: usize,
    shows: Option<Power>,
    is_query: bool,
    other_state: Option<String>,
    cells: Vec<StateCell>,
}

/// Notes in each step what it shows and what it orders.
pub(super) fn classify(
    read: &ConsoleEvidence,
    steps: &mut ClassifiedSteps<'_>,
) -> Result<ConsoleOrders, LearnError> {
    let mut runs = runs(read, steps);
    let mut signs = signs::find(&mut runs, None);
    // If no word follows the power, the device may list only the plugs that are on.
    let shows_presence = signs.is_empty();
    if shows_presence {
        runs.iter_mut().for_each(read_presence);
        signs = signs::find(&mut runs, None);
    }
    let Some(sign) = signs.first() else {
        let found = unconfirmed::orders(&runs).ok_or_else(|| steps.no_status())?;
        mark_orders(steps, &found);
        return Ok(ConsoleOrders { found, words: ("on".to_owned(), "off".to_owned()) });
    };
    let words = (sign.on.to_owned(), sign.off.to_owned());
    marks::check(&runs, &signs, |sign, step| {
        if shows_presence { None } else { ListColumns::from_lines(sign, step.answer) }
    })?;
    let found = causes::find(&runs)?;
    let reader = StateReader::new(&runs, &signs);
    let reading = |step: &RunStep<'_>| {
        let may_list =
            !shows_presence && !step.form.names_plug && (step.is_query || steps.typed[step.id].is_listing);
        let cells = if may_list { reader.cells(step) } else { Vec::new() };
        StepReading {
            id: step.id,
            shows: step.shows,
            is_query: step.is_query,
            other_state: reader.other_state(step),
            cells,
        }
    };
    let readings: Vec<_> = runs.iter().flat_map(|run| &run.steps).map(reading).collect();
    let asides = steps.typed.iter().enumerate().filter(|(_, typed)| typed.is_aside);
    let asides: Vec<_> = asides.map(|(id, typed)| (id, reader.power_in(typed))).collect();
    for (id, power) in asides {
        steps.typed[id].shows_aside = power;
    }
    steps.shows_presence = shows_presence;
    for reading in readings {
        let typed = &mut steps.typed[reading.id];
        typed.shows = reading.shows;
        typed.is_query = reading.is_query;
        typed.other_state = reading.other_state;
        typed.cells = reading.cells;
    }
    mark_orders(steps, &found);
    Ok(ConsoleOrders { found, words })
}

fn mark_orders(steps: &mut ClassifiedSteps<'_>, found: &FoundOrders) {
    for typed in &mut steps.typed {
        typed.orders = found.orders.get(&typed.key).map(|(effect, _)| *effect);
        typed.is_suspect = found.is_suspect(typed.key);
    }
}

/// Replaces the words of each answer by one that says whether the answer names the plug of the action.
fn read_presence(run: &mut MarkedRun<'_>) {
    for step in &mut run.steps {
        let is_named =
            words::is_distinctive(run.plug) && words::places(step.answer, run.plug).next().is_some();
        let word = AnswerWord { text: if is_named { "on" } else { "off" }, position: (0, 0), range: 0..0 };
        step.words = if step.form.names_plug { Vec::new() } else { vec![word] };
    }
}

/// Reads answers by comparing them with those in which the signs were found.
struct StateReader<'r, 'a> {
    samples: Vec<SignSample<'r, 'a>>,
}

/// A sign, with an answer that shows it.
struct SignSample<'r, 'a> {
    sign: &'r PowerSign<'a>,
    step: &'r RunStep<'a>,
    /// The layout of the answer, if that lists several plugs.
    layout: Option<ListLayout<'a>>,
}

impl<'r, 'a> StateReader<'r, 'a> {
    fn new(runs: &'r [MarkedRun<'a>], signs: &'r [PowerSign<'a>]) -> Self {
        let sample = |sign: &'r PowerSign<'a>| {
            let mut plug_steps = runs.iter().filter(|run| run.plug == sign.plug).flat_map(|run| &run.steps);
            let step = plug_steps.find(|step| step.key == sign.key && step.shows.is_some())?;
            Some(SignSample {
                sign,
                step,
                layout: ListLayout::new(sign, step.answer).filter(ListLayout::is_list),
            })
        };
        Self { samples: signs.iter().filter_map(sample).collect() }
    }

    /// Returns the states of all plugs in an answer.
    fn cells(&self, step: &RunStep<'_>) -> Vec<StateCell> {
        let by_context = self.cells_by_context(step);
        let by_number = self.samples.first().map(|sample| grid::cells(sample.sign, step.answer, &step.words));
        by_number.filter(|cells| cells.len() >= by_context.len()).unwrap_or(by_context)
    }

    /// Returns the states in equal surroundings. A request with a sign of its own has a known layout. Any
    /// other answer is searched for the words of the first sign, unless these are numbers.
    fn cells_by_context(&self, step: &RunStep<'_>) -> Vec<StateCell> {
        if let Some(sample) = self.samples.iter().find(|sample| sample.sign.key == step.key) {
            return sample
                .layout
                .as_ref()
                .map(|layout| layout.cells(step.answer, &step.words))
                .unwrap_or_default();
        }
        match self.samples.first() {
            Some(sample) if sample.sign.on.parse::<u32>().is_err() => {
                ListLayout::search(sample.sign, step.answer)
            }
            _ => Vec::new(),
        }
    }

    /// Returns the power in an answer about another plug than that of its action. A label may move the word.
    fn power_in(&self, typed: &ClassifiedStep<'_>) -> Option<Power> {
        let sign = self.samples.iter().find(|sample| sample.sign.key == typed.key)?.sign;
        let words = words::split(&typed.step.output);
        let mut line = words.iter().filter(|word| word.position.0 == sign.position.0);
        sign.read(&words).or_else(|| line.find_map(|word| sign.meaning(word.text)))
    }

    /// Returns a third word in the place of a sign, unless a message has moved the lines of the answer. A word with a new mark
    /// behind it, such as `ON*`, is a third word too.
    fn other_state(&self, step: &RunStep<'_>) -> Option<String> {
        let same_request = self.samples.iter().filter(|sample| sample.sign.key == step.key);
        let mut alike =
            same_request.filter(|sample| sample.step.answer.lines().count() == step.answer.lines().count());
        alike.find_map(|SignSample { sign, step: sample, .. }| {
            let word = sign.word(&step.words)?;
            if step.shows.is_none() {
                return sign.meaning(word.text).is_none().then(|| word.text.to_owned());
            }
            let is_marked = |step: &RunStep<'_>, word: &AnswerWord<'_>| {
                step.answer[word.range.end..].starts_with(PENDING_MARK)
            };
            let is_new = is_marked(step, word) && !is_marked(sample, sign.word(&sample.words)?);
            is_new.then(|| format!("{}{PENDING_MARK}", word.text))
        })
    }
}

/// Groups the steps by their marked actions, in the form that the `dialogue` module analyses.
fn runs<'a>(read: &'a ConsoleEvidence, steps: &'a ClassifiedSteps<'a>) -> Vec<MarkedRun<'a>> {
    // A line that leads to the same prompt as in a reading action is only navigation, even from another prompt.
    let reads =
        |typed: &&ClassifiedStep<'_>| act(read, typed.file, typed.step).is_some_and(|act| act.is_reading);
    let moves = steps.typed.iter().filter(reads).filter(|typed| typed.next != Some(typed.at));
    let navigation: BTreeSet<(&str, Option<usize>)> =
        moves.map(|typed| (typed.pattern.as_str(), typed.next)).collect();
    let lines: BTreeSet<&str> =
        steps.typed.iter().flat_map(|typed| typed.step.text().lines().skip(1)).collect();
    let mut runs: BTreeMap<(usize, usize), MarkedRun<'a>> = BTreeMap::new();
    for (id, typed) in steps.typed.iter().enumerate().filter(|(_, typed)| !typed.is_aside) {
        let Some((index, act)) = typed.step.act.zip(act(read, typed.file, typed.step)) else { continue };
        let is_key = typed.step.typed.trim().is_empty() || typed.step.typed.starts_with(char::is_control);
        // A client may type while the device is in the middle of a line. The start of that line then looks
        // like a prompt, and the answer begins with its rest. `is_early` finds this by the whole line in
        // another answer. An echo at the start of the answer shows that the prompt was real.
        let prompt = steps.prompts.get(typed.at).map_or("", |prompt| prompt.text.as_str());
        let rest = typed.step.output.lines().next().unwrap_or_default();
        let has_power_word =
            words::split(&typed.step.typed).iter().any(|word| words::usual_meaning(word.text).is_some());
        let form = RequestForm {
            // A line weighs more than a key, and one such as `off 3` that stays at its prompt weighs most.
            weight: u8::from(!is_key)
                + u8::from(typed.pattern.contains(PLUG) && has_power_word && typed.next == Some(typed.at)),
            names_plug: typed.pattern.contains(PLUG),
            is_innocent: is_logout(&typed.step.typed)
                || navigation.contains(&(typed.pattern.as_str(), typed.next)),
            moves_on: typed.next != Some(typed.at),
            confirms: wording::confirms(&typed.step.typed),
            is_last: steps.typed.get(id + 1).is_none_or(|next| next.first),
            is_early: !typed.step.has_echo
                && !prompt.is_empty()
                && !rest.is_empty()
                && lines.contains(format!("{prompt}{rest}").as_str()),
            can_show_absence: false,
        };
        let plug = steps.plug_of(act).unwrap_or_default();
        let run = runs.entry((typed.file, index)).or_insert(MarkedRun { act, plug, steps: Vec::new() });
        run.steps.push(RunStep {
            id,
            key: typed.key,
            place: &typed.step.place,
            request: typed.step.typed.clone(),
            answer: &typed.step.output,
            words: words::split(&typed.step.output),
            form,
            shows: None,
            is_query: false,
        });
    }
    runs.into_values().collect()
}

/// The lines of a recording during which an answer shows that a plug had a power.
pub(super) struct ShownPower<'a> {
    pub(super) file: usize,
    pub(super) lines: std::ops::Range<usize>,
    pub(super) plug: &'a str,
    pub(super) power: Power,
}

/// Returns the readings of plugs at rest. Each holds until the next line that may switch.
pub(super) fn shown_powers<'a>(
    read: &'a ConsoleEvidence,
    steps: &'a ClassifiedSteps<'_>,
) -> Vec<ShownPower<'a>> {
    let mut shown = Vec::new();
    for (index, typed) in steps.typed.iter().enumerate() {
        let Some((power, act)) = typed.shows.zip(act(read, typed.file, typed.step)) else { continue };
        let Some(plug) = steps.plug_of(act) else { continue };
        if act.goal != ActionGoal::Status && !act.has_succeeded() {
            continue;
        }
        let in_file = |other: &&ClassifiedStep<'_>| other.file == typed.file;
        let in_action = |other: &&ClassifiedStep<'_>| other.step.act == typed.step.act;
        let earlier = || steps.typed[..index].iter().rev().take_while(in_file);
        let later = || steps.typed[index + 1..].iter().take_while(in_file);
        // While an agent waits for a change, only its last reading is of a plug at rest.
        let reads_again = later()
            .take_while(in_action)
            .take_while(|later_step| !later_step.may_switch())
            .any(|later_step| later_step.shows.is_some());
        if reads_again && earlier().take_while(in_action).any(ClassifiedStep::may_switch) {
            continue;
        }
        // If nothing may have switched before the reading, it holds from the start of the recording.
        let from = if earlier().any(ClassifiedStep::may_switch) { typed.step.place.line } else { 0 };
        let until = later()
            .find(|later_step| later_step.may_switch())
            .map_or(usize::MAX, |later_step| later_step.step.place.line);
        shown.push(ShownPower { file: typed.file, lines: from..until, plug, power });
    }
    shown
}
