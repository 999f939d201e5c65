//! Finds the calls that read and switch a plug.
//!
//! A reading is a call whose answer follows the power, and an order is the call after which that answer
//! changes. A run is one marked action of the recorded agent, and its steps are its calls.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fencelab_devices::protocol::command::recorded::{self, RecordedCall};
use fencelab_devices::replay::effects::{ChangeProof, RequestUses, find_changes};
use fencelab_devices::{Power, PowerCommand};
use fencelab_wire::command::CommandAnswer;

use crate::call_player::fixed_words;
use crate::device::NamedTranscript;
use crate::dialogue::listing::{ListLayout, StateCell, names_like};
use crate::dialogue::signs::PowerSign;
use crate::dialogue::words;
use crate::error::LearnError;
use crate::story::{ActionGoal, ActionIndex, AgentAction, EvidenceLine, acts};

/// The pattern for the plug of a call.
const PLUG_GROUP: &str = r"(?<plug>\S+)";
/// What stands for the name of the plug in an answer.
pub(super) const PLUG_MARK: &str = "\u{f8ff}";

/// What equal calls have in common, also if each names the plug of its action.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct CallKey {
    pub(super) pattern: String,
    pub(super) input: String,
}

impl CallKey {
    pub(super) fn names_plug(&self) -> bool {
        self.pattern.contains(PLUG_GROUP)
    }
}

/// A call that was answered in an action that worked.
pub(super) struct CallStep {
    pub(super) place: EvidenceLine,
    pub(super) recorded: RecordedCall,
    pub(super) key: CallKey,
    /// The answer, with [`PLUG_MARK`] for the plug that the call names.
    pub(super) answer: CommandAnswer,
    /// The power that it shows.
    pub(super) shows: Option<Power>,
}

/// The plugs that the answer to a call lists.
pub(super) struct CallList {
    /// Their names, also if it shows no states.
    pub(super) plugs: Vec<String>,
    /// Their states in the standard output, and the words for on and off.
    pub(super) states: Option<(Vec<StateCell>, [String; 2])>,
}

/// An action that worked, with its calls.
pub(super) struct CallRun {
    pub(super) act: AgentAction,
    pub(super) steps: Vec<CallStep>,
}

/// What the recordings say about the calls.
pub(super) struct CallFindings {
    pub(super) runs: Vec<CallRun>,
    /// Each order, with the other calls that might have been it.
    pub(super) orders: BTreeMap<CallKey, (PowerCommand, Vec<EvidenceLine>)>,
}

impl CallFindings {
    /// Returns the plugs that the answer to a step lists. Returns `None` unless the same call was made in an
    /// action that lists plugs, and its answer names the first plug that was switched.
    pub(super) fn list_in(&self, step: &CallStep) -> Option<CallList> {
        let listings = self.runs.iter().filter(|run| run.act.is_reading && run.act.goal == ActionGoal::Other);
        let mut listing_steps = listings.flat_map(|run| &run.steps);
        if !listing_steps.any(|listing| listing.key == step.key && !listing.key.names_plug()) {
            return None;
        }
        let plug = self.runs.iter().find(|run| !run.act.is_reading)?.plug();
        let text = &step.answer.stdout;
        let all_words = words::split(text);
        let with_states = |pair: [String; 2]| {
            let cells = ListLayout::search(&PowerSign::from_words(plug, &pair[0], &pair[1]), text);
            let plugs = Vec::from_iter(cells.iter().map(|cell| cell.plug.clone()));
            (!plugs.is_empty()).then_some(CallList { plugs, states: Some((cells, pair)) })
        };
        // If the line of the known plug has a word such as `running`, the list also shows states.
        let line = text.lines().find(|line| words::places(line, plug).next().is_some())?;
        let pair = words::split(line)
            .iter()
            .find_map(|word| words::pair_of(word.text, all_words.iter().map(|word| word.text)));
        let list = pair
            .and_then(with_states)
            .unwrap_or_else(|| CallList { plugs: names_like(text, plug), states: None });
        (!list.plugs.is_empty()).then_some(list)
    }

    /// Returns pairs of an order of this kind and a reading that follows it, up to the first reading that
    /// shows `goal`. A reading that shows neither power is of a plug that is switching.
    pub(super) fn waits(&self, order: PowerCommand, goal: Power) -> Vec<(&CallStep, &CallStep)> {
        let steps = self.runs.iter().flat_map(|run| &run.steps);
        let readings: BTreeSet<&CallKey> =
            steps.filter(|step| step.shows.is_some()).map(|step| &step.key).collect();
        let is_order = |step: &CallStep| self.orders.get(&step.key).is_some_and(|(known, _)| *known == order);
        let mut waits = Vec::new();
        for run in &self.runs {
            let Some(order_index) = run.steps.iter().position(is_order) else { continue };
            for reading in run.steps[order_index + 1..].iter().filter(|step| readings.contains(&step.key)) {
                waits.push((&run.steps[order_index], reading));
                if reading.shows == Some(goal) {
                    break;
                }
            }
        }
        waits
    }
}

impl CallStep {
    fn new(place: EvidenceLine, recorded: RecordedCall, plug: Option<&str>) -> Option<Self> {
        let pattern = recorded.pattern(r"\S+", plug.map(|plug| (plug, PLUG_GROUP)));
        let key = CallKey { pattern, input: recorded.call.input.clone() };
        let (_, mut answer) = recorded.answer.clone()?;
        // A 0 or a 1 in an answer is more likely a state than the name of a plug.
        if let Some(plug) = plug.filter(|plug| key.names_plug() && !["", "0", "1"].contains(plug)) {
            (answer.stdout, answer.stderr) =
                (mark_plug(&answer.stdout, plug), mark_plug(&answer.stderr, plug));
        }
        Some(Self { place, recorded, key, answer, shows: None })
    }

    pub(super) fn words(&self) -> Vec<String> {
        fixed_words(&self.answer, &[])
    }
}

/// Replaces the name of a plug wherever it is not part of a longer name or number.
fn mark_plug(text: &str, plug: &str) -> String {
    let is_name_char = |letter: char| letter.is_alphanumeric() || "-_".contains(letter);
    let mut marked = String::new();
    let mut end = 0;
    for (at, _) in text.match_indices(plug) {
        if !text[..at].ends_with(is_name_char) && !text[at + plug.len()..].starts_with(is_name_char) {
            marked += &(text[end..at].to_owned() + PLUG_MARK);
            end = at + plug.len();
        }
    }
    marked + &text[end..]
}

impl CallRun {
    pub(super) fn plug(&self) -> &str {
        self.act.plug.as_deref().unwrap_or("system")
    }

    /// Returns the steps whose power follows from the marks, if their call is a status.
    fn implied_powers(&self) -> Vec<(&CallStep, Power)> {
        let mut by_key: BTreeMap<&CallKey, Vec<&CallStep>> = BTreeMap::new();
        self.steps.iter().for_each(|step| by_key.entry(&step.key).or_default().push(step));
        let powers_of_call = |mut steps: Vec<_>| {
            // Equal answers in a row count once, so each remaining step has another answer than the one
            // before.
            steps.dedup_by_key(|step: &mut &CallStep| step.words());
            match (self.act.goal, steps.as_slice()) {
                (ActionGoal::Status, [.., last]) => {
                    Vec::from_iter(self.act.found(self.plug()).map(|power| (*last, power)))
                }
                // The answer has changed during an off or an on.
                (ActionGoal::Power(goal), [first, .., last]) => {
                    vec![(*first, goal.opposite()), (*last, goal)]
                }
                // The answer has changed during a reboot, and has come back.
                (ActionGoal::Cycle, [first, off, last]) if first.words() == last.words() => {
                    vec![(*first, Power::On), (*off, Power::Off)]
                }
                _ => Vec::new(),
            }
        };
        by_key.into_values().flat_map(powers_of_call).collect()
    }

    /// Returns each order that the action must have given, with the range of steps in which to look for it.
    fn changes(&self) -> Vec<(PowerCommand, Range<usize>)> {
        let Some(goal) = self.act.goal.command() else { return Vec::new() };
        let shown = Vec::from_iter(self.steps.iter().map(|step| step.shows));
        let mut seen = find_changes(goal, &shown);
        seen.retain(|change| change.proof == ChangeProof::Seen);

        // An agent may not read the state at all, or only after its order. Any step may then be the order,
        // unless the very first or the very last step is a reading of the goal.
        let mut ends = [shown.first(), shown.last()].into_iter().flatten().flatten();
        if seen.is_empty() && !ends.any(|power| self.act.goal == ActionGoal::Power(*power)) {
            return vec![(goal, 0..self.steps.len())];
        }
        seen.into_iter().map(|change| (change.command, change.requests)).collect()
    }
}

/// Finds the readings and the orders.
pub(super) fn find(transcripts: &[NamedTranscript]) -> Result<CallFindings, LearnError> {
    let mut runs: Vec<CallRun> = transcripts.iter().flat_map(runs).collect();
    let first_place = runs.first().ok_or(LearnError::NoMarks)?.act.place.clone();
    runs.retain(|run| run.act.has_worked());
    runs.retain(|run| !run.steps.is_empty());
    let main_run = runs
        .iter()
        .min_by_key(|run| run.act.is_reading)
        .ok_or(LearnError::NothingDone { place: first_place })?;
    let (plug, place) = (main_run.plug().to_owned(), main_run.act.place.clone());
    remove_statuses_without_plug(&mut runs, &plug);
    if !read_powers(&mut runs) {
        return Err(LearnError::NoStatus {
            plug,
            why: "no recorded call gives one answer when the plug is on and another when it is off"
                .to_owned(),
        });
    }
    let orders = orders(&runs)?;
    if orders.is_empty() {
        return Err(LearnError::NoOrder { plug, place });
    }
    Ok(CallFindings { runs, orders })
}

pub(super) fn runs(named: &NamedTranscript) -> Vec<CallRun> {
    let acts = acts(&named.name.as_str().into(), &named.transcript);
    let index = ActionIndex::new(&acts);
    let mut runs: Vec<CallRun> = acts.into_iter().map(|act| CallRun { act, steps: Vec::new() }).collect();
    for call in recorded::calls(&named.transcript) {
        let Some(run) = index.act(call.line).and_then(|act| runs.get_mut(act)) else { continue };
        if let Some(step) = CallStep::new(super::place(named, &call), call, run.act.plug.as_deref()) {
            run.steps.push(step);
        }
    }
    runs
}

/// A `monitor` may ask for the status of a plug that its marks do not name. Its answer would hide the general one.
fn remove_statuses_without_plug(runs: &mut [CallRun], plug: &str) {
    let steps = runs.iter().flat_map(|run| &run.steps).filter(|step| step.key.names_plug());
    let general = BTreeSet::from_iter(steps.map(|step| step.key.pattern.clone()));
    for run in runs.iter_mut().filter(|run| run.act.plug.is_none()) {
        run.steps.retain(|step| !general.contains(&step.recorded.pattern(r"\S+", Some((plug, PLUG_GROUP)))));
    }
}

/// Notes the power that each step shows, and returns whether any does.
fn read_powers(runs: &mut [CallRun]) -> bool {
    // For each call, the words of its answers while the plug is off, and while it is on.
    let mut answers: BTreeMap<CallKey, [BTreeSet<Vec<String>>; 2]> = BTreeMap::new();
    for (step, power) in runs.iter().flat_map(CallRun::implied_powers) {
        answers.entry(step.key.clone()).or_default()[usize::from(power == Power::On)].insert(step.words());
    }
    answers.retain(|_, [off, on]| !off.is_empty() && !on.is_empty() && off.is_disjoint(on));
    for step in runs.iter_mut().flat_map(|run| &mut run.steps) {
        step.shows = match answers.get(&step.key) {
            Some([off, _]) if off.contains(&step.words()) => Some(Power::Off),
            Some([_, on]) if on.contains(&step.words()) => Some(Power::On),
            _ => None,
        };
    }
    !answers.is_empty()
}

/// Returns the call that causes each kind of change, with the places of the other calls that might cause it.
fn orders(runs: &[CallRun]) -> Result<BTreeMap<CallKey, (PowerCommand, Vec<EvidenceLine>)>, LearnError> {
    let reading = runs
        .iter()
        .flat_map(|run| run.steps.iter().filter(|step| run.act.is_reading || step.shows.is_some()));
    let mut uses = RequestUses::with_harmless(reading.map(|step| &step.key));
    let mut changes: Vec<(PowerCommand, Vec<&CallStep>)> = Vec::new();
    for run in runs {
        for (order, steps) in run.changes() {
            let steps = Vec::from_iter(run.steps[steps].iter().filter(|step| !uses.is_harmless(&&step.key)));
            uses.add_toward(order, steps.iter().map(|step| &step.key));
            changes.push((order, steps));
        }
    }

    // Cycles come last, so that a cycle which consists of a known off or on can be skipped below.
    changes.sort_by_key(|(order, _)| *order == PowerCommand::Cycle);
    let mut orders: BTreeMap<CallKey, (PowerCommand, Vec<EvidenceLine>)> = BTreeMap::new();
    for (order, steps) in &changes {
        let mut candidates = Vec::from_iter(steps.iter().filter(|step| uses.is_own(&&step.key, *order)));
        if *order == PowerCommand::Cycle && steps.iter().any(|step| orders.contains_key(&step.key)) {
            continue;
        }
        // Take the last call that names its plug, or else the last call.
        candidates.sort_by_key(|step| step.key.names_plug());
        if let Some(step) = candidates.pop() {
            let rivals =
                candidates.iter().filter(|other| other.key != step.key).map(|other| other.place.clone());
            orders.entry(step.key.clone()).or_insert((*order, rivals.collect()));
        } else if *order == PowerCommand::Off
            && let Some(step) = steps.last()
            && let Some(on) = place_before_on(&changes, step)
        {
            // Each call before the off also comes before an on.
            return Err(LearnError::Toggles {
                request: step.recorded.call.to_string(),
                off: step.place.clone(),
                on,
            });
        }
    }
    Ok(orders)
}

/// Returns where the call of a step also comes before an on.
fn place_before_on(changes: &[(PowerCommand, Vec<&CallStep>)], step: &CallStep) -> Option<EvidenceLine> {
    let ons = changes.iter().filter(|(order, _)| *order == PowerCommand::On);
    let same = ons.flat_map(|(_, steps)| steps).find(|other| other.key == step.key)?;
    Some(same.place.clone())
}
