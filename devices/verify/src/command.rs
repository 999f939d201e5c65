//! Compares the programs of a device with recorded calls.
//!
//! The power in an answer need not be a word: it may be the line on which a plug is named, or the exit code. So what counts are the
//! pairs of neighbouring words that the device's own answer gains or loses when its plugs are switched.

use std::collections::BTreeSet;
use std::sync::Arc;

use fencelab_devices::protocol::command::recorded::{self, RecordedCall};
use fencelab_devices::{DeviceSpec, Power, RequestOutcome};
use fencelab_player::NamedTranscript;
use fencelab_player::call_player::{self, CallPlayer, fixed_words};
use fencelab_player::story::{ActionGoal, ActionIndex, AgentAction, acts};
use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::command::CommandAnswer;

use super::comparison::DifferenceWeight::{Detail, Lacking, Remark, Switching};
use super::comparison::{Comparison, DifferenceWeight};
use super::dialogue::{self, Coverage, PlayedPowers, PlayedStep, early_steps};
use crate::VerifyError;

/// The number of plugs up to which every combination of powers is tried. Beyond it, they are switched one by one.
const ALL_COMBINATIONS_MAX: usize = 8;

/// A recorded call, and what the device has made of it.
pub struct ComparedCall {
    /// The call and its recorded answer.
    pub recorded: RecordedCall,
    /// The answer of the emulated device.
    pub emulated: Option<CommandAnswer>,
    /// How much the answers differ, if they do.
    pub difference: Option<DifferenceWeight>,
    /// Whether the call reads a power, and whether it gives an order.
    role: Coverage,
}

/// What the device did at one call.
struct PlayedCall {
    answer: Option<CommandAnswer>,
    step: PlayedStep,
}

pub(super) fn compare(
    spec: &Arc<DeviceSpec>,
    named: &NamedTranscript,
) -> Result<Option<Comparison>, VerifyError> {
    let mut comparison = Comparison::default();
    let Some(calls) = compare_calls(spec, named, &mut comparison) else { return Ok(None) };
    let mut coverage = Coverage::default();
    for ComparedCall { recorded, emulated, difference, role } in calls {
        coverage.include(role);
        if difference.is_none_or(|weight| weight == Remark) {
            comparison.add_agreement(if role.has_read || role.has_ordered { Switching } else { Remark });
        }
        if let Some(weight) = difference {
            let [expected, actual] = [recorded.answer.as_ref().map(|(_, answer)| answer), emulated.as_ref()]
                .map(call_player::describe);
            comparison.add_difference(
                weight,
                Some(recorded.line),
                &format!("the answer to `{}`", recorded.call),
                expected,
                actual,
            );
        }
    }
    dialogue::note_gaps(coverage, &mut comparison);
    Ok(Some(comparison))
}

/// Makes the recorded calls, or returns `None` if the device has no programs. `comparison` gets notes about what is left out.
pub fn compare_calls(
    spec: &DeviceSpec,
    named: &NamedTranscript,
    comparison: &mut Comparison,
) -> Option<Vec<ComparedCall>> {
    let (mut spec, index) = call_player::without_login(spec)?;
    let acts = acts(&named.name.as_str().into(), &named.transcript);
    let is_other_site = rename_plugs(&mut spec, &acts);
    let marked = ActionIndex::new(&acts);
    let act_of = |call: &RecordedCall| marked.act(call.line).map(|act| &acts[act]);
    let mut calls = recorded::calls(&named.transcript);
    let count = calls.len();
    calls.retain(|call| {
        let may_be_wrong_login = || {
            call.call.to_string().contains(PLACEHOLDER) && act_of(call).is_none_or(|act| !act.has_worked())
        };
        call.answer.as_ref().is_some_and(|(_, answer)| answer.exit == 0 || !may_be_wrong_login())
    });
    if calls.len() < count {
        comparison.add_note(format!(
            "{} calls that have no answer, or whose login may have failed",
            count - calls.len()
        ));
    }
    let verifier = CallVerifier { spec: Arc::new(spec), index, calls: &calls };
    let (played, shows_other_power) = verifier.play_from_recorded_powers();
    let early =
        early_steps(played.iter().zip(&shows_other_power).map(|(call, differs)| (&call.step, !differs)));
    let mut compared = Vec::new();
    for (at, (call, played_call)) in calls.iter().zip(&played).enumerate() {
        let recorded = call.answer.as_ref().map(|(_, answer)| answer);
        let succeeds = |answer: Option<&CommandAnswer>| answer.is_some_and(|answer| answer.exit == 0);
        let is_other_list = is_other_site && played_call.step.reported.len() > 1;
        let is_needed = act_of(call).is_none_or(|act| act.goal != ActionGoal::Other);
        let difference = match played_call.step {
            _ if recorded == played_call.answer.as_ref() => None,
            // The device does not know a call that worked in the recording.
            PlayedStep { is_unknown: true, .. } if succeeds(recorded) => {
                Some(if is_needed { Switching } else { Lacking })
            }
            // What a plug shows while it is switching depends on the timing.
            PlayedStep { is_turning: true, is_order: false, .. } => Some(Remark),
            // The list is that of a site with other plugs.
            _ if shows_other_power[at] && is_other_list => Some(Lacking),
            _ if shows_other_power[at] && early[at] => Some(Detail),
            _ if shows_other_power[at] || succeeds(recorded) != succeeds(played_call.answer.as_ref()) => {
                Some(Switching)
            }
            _ => Some(Remark),
        };
        let role = Coverage {
            has_read: !played_call.step.reported.is_empty() && difference != Some(Lacking),
            has_ordered: played_call.step.is_order,
        };
        compared.push(ComparedCall {
            recorded: call.clone(),
            emulated: played_call.answer.clone(),
            difference,
            role,
        });
    }
    Some(compared)
}

/// Gives plugs the names that the marks have, as a site names its nodes. Returns whether any name has changed.
fn rename_plugs(spec: &mut DeviceSpec, acts: &[AgentAction]) -> bool {
    let named: BTreeSet<&String> =
        acts.iter().filter(|act| act.has_worked()).filter_map(|act| act.plug.as_ref()).collect();
    let missing: Vec<&String> =
        named.iter().copied().filter(|name| spec.plant.index(name).is_none()).collect();
    let free = spec.plant.plugs.iter_mut().map(|(plug, _)| plug).filter(|plug| !named.contains(&**plug));
    free.zip(&missing).for_each(|(plug, name)| plug.clone_from(name));
    !missing.is_empty()
}

/// The player of the calls of one recording.
struct CallVerifier<'a> {
    spec: Arc<DeviceSpec>,
    /// The index of the endpoint.
    index: usize,
    calls: &'a [RecordedCall],
}

impl CallVerifier<'_> {
    fn play(&self, powers: PlayedPowers<'_>) -> Vec<PlayedCall> {
        let mut player = CallPlayer::new(powers.device(&self.spec), self.index);
        let play = |call: &RecordedCall| {
            let now = player.time_of(call);
            let orders = powers.begin_step(&mut player.device, now);
            let was_turning = dialogue::is_turning(&player.device);
            let answer = player.ask(call);
            let is_unknown = player
                .device
                .requests()
                .iter()
                .last()
                .is_some_and(|entry| entry.outcome == RequestOutcome::Unknown);
            PlayedCall {
                answer,
                step: PlayedStep {
                    is_unknown,
                    ..PlayedStep::observe(&mut player.device, orders, was_turning, String::new())
                },
            }
        };
        self.calls.iter().map(play).collect()
    }

    /// Returns the pairs of neighbouring words of an answer.
    fn pairs(&self, answer: Option<&CommandAnswer>) -> BTreeSet<Vec<String>> {
        let plugs: Vec<&str> = self.spec.plant.plugs.iter().map(|(name, _)| name.as_str()).collect();
        answer
            .map(|answer| fixed_words(answer, &plugs))
            .unwrap_or_default()
            .windows(2)
            .map(<[String]>::to_vec)
            .collect()
    }

    /// Plays from the powers that explain the most answers. Also returns for each call whether it shows other powers than recorded.
    fn play_from_recorded_powers(&self) -> (Vec<PlayedCall>, Vec<bool>) {
        let held = [Power::On, Power::Off].map(|power| self.play(PlayedPowers::Held(power)));
        // Counts for each call the pairs of words that differ from the recording and that depend on the
        // power. `held` has the answers with all plugs on and with all plugs off, which show what depends on
        // it.
        let errors = |played: &[PlayedCall]| -> Vec<usize> {
            let error_count = |(at, call): (usize, &RecordedCall)| {
                let emulated = self.pairs(played[at].answer.as_ref());
                let recorded = self.pairs(call.answer.as_ref().map(|(_, answer)| answer));
                let [on, off] = held.each_ref().map(|held| self.pairs(held[at].answer.as_ref()));
                let follows_power = |pair: &&Vec<String>| {
                    [&on, &off].iter().any(|pairs| pairs.contains(*pair) != emulated.contains(*pair))
                };
                emulated.symmetric_difference(&recorded).filter(follows_power).count()
            };
            self.calls.iter().enumerate().map(error_count).collect()
        };
        // Start with all plugs on, and then try other powers for the plugs that the wrong answers report.
        let mut off = BTreeSet::new();
        let mut best = self.play(PlayedPowers::Start(&off));
        let mut best_errors = errors(&best);
        let doubtful = best
            .iter()
            .zip(&best_errors)
            .filter(|(_, errors)| **errors > 0)
            .flat_map(|(call, _)| call.step.reported.clone());
        let doubtful: Vec<String> = doubtful.collect::<BTreeSet<_>>().into_iter().collect();
        // A list may have several plugs in one word, so that no single change explains any of it.
        let is_exhaustive = doubtful.len() <= ALL_COMBINATIONS_MAX;
        // In an exhaustive search, each bit of `number` says whether a plug is off. Otherwise it is the index of a plug.
        let trial_count = if is_exhaustive { 1 << doubtful.len() } else { doubtful.len() };
        for number in 0..trial_count {
            let is_off = |(at, plug): &(usize, &String)| {
                if is_exhaustive { number >> at & 1 == 1 } else { *at == number || off.contains(*plug) }
            };
            let trial: BTreeSet<String> =
                doubtful.iter().enumerate().filter(is_off).map(|(_, plug)| plug.clone()).collect();
            let trial_calls = self.play(PlayedPowers::Start(&trial));
            // An earlier answer weighs more, so that the first reading of a plug decides.
            let trial_errors = errors(&trial_calls);
            if trial_errors < best_errors {
                (off, best, best_errors) = (trial, trial_calls, trial_errors);
            }
        }
        (best, best_errors.into_iter().map(|errors| errors > 0).collect())
    }
}
