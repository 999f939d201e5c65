//! The recording of a user's command, laid over an emulated device.
//!
//! The emulated device keeps its sessions, plugs and faults. A recorded write gets its recorded answer, whether or not the
//! emulator understands it, and a recorded read gets what was answered after the same writes. The emulator answers the rest.
//!
//! This module knows no protocol. Each standard says which of its requests read, and which are the same.

use std::sync::Arc;
use std::time::Duration;

use super::{DivergenceKind, ReplayDivergence, ReplayLogin, ReplayOutcome};
use crate::face::FaceContext;
use crate::face::orders::{RecordedPlace, RecordedSetting, Setting};

/// The number of unrecorded writes that a device keeps.
pub const UNRECORDED_WRITES_MAX: usize = 16;

/// How an emulated device follows the recording of a command.
#[derive(Clone, Debug, Default)]
pub struct JobOptions {
    /// The logins that it accepts besides its credentials.
    pub login: ReplayLogin,
    /// Whether the power in its answers is the recorded one, because the job switches no known plug.
    pub has_recorded_power: bool,
    /// Whether its answers and its plugs take as long as recorded.
    pub has_recorded_times: bool,
    /// The settings of the job, if they are known. Any other accepted write is then a power command, and a variant of
    /// the device that lacks that command refuses it.
    pub settings: Option<Vec<RecordedSetting>>,
}

/// What a recorded request is for.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum StepRole {
    /// It reads anything but the state of a plug.
    Read,
    /// It reads the state of a plug.
    Look,
    /// It is a power command that the emulated device can carry out.
    Power {
        /// Whether the machine starts.
        starts: bool,
    },
    /// It is any other write.
    Setting(Setting),
}

/// One recorded request. `E` is the request with its answer, in the form of its protocol.
#[derive(Debug)]
pub(crate) struct JobStep<E> {
    pub(crate) role: StepRole,
    /// Its name in messages.
    pub(crate) name: String,
    /// Its line in the transcript.
    pub(crate) line: usize,
    /// When it was sent.
    pub(crate) at: Duration,
    /// Whether the real device has answered it with a success.
    pub(crate) is_accepted: bool,
    /// The delay of that answer.
    pub(crate) took: Duration,
    pub(crate) exchange: E,
}

impl<E> JobStep<E> {
    pub(crate) fn is_power(&self) -> bool {
        matches!(self.role, StepRole::Power { .. })
    }

    pub(crate) fn setting(&self) -> Option<&Setting> {
        match &self.role {
            StepRole::Setting(setting) => Some(setting),
            _ => None,
        }
    }

    fn writes(&self) -> bool {
        !matches!(self.role, StepRole::Read | StepRole::Look)
    }
}

/// The requests of one recording in their order, without those of logins.
#[derive(Debug)]
pub(crate) struct JobScript<E> {
    steps: Vec<JobStep<E>>,
    pub(crate) options: JobOptions,
}

impl<E> JobScript<E> {
    /// `is_same` says whether two writes have the same values.
    pub(crate) fn new(mut steps: Vec<JobStep<E>>, options: &JobOptions, is_same: fn(&E, &E) -> bool) -> Self {
        for (step, settings) in
            steps.iter_mut().filter(|it| it.is_accepted).zip(options.settings.iter().cycle())
        {
            if step.setting().is_some_and(|own| settings.iter().all(|it| it.setting.name != own.name)) {
                step.role = StepRole::Power { starts: false };
            }
        }
        for index in 0..steps.len() {
            let is_twin = |other: &JobStep<E>| is_same(&other.exchange, &steps[index].exchange);
            let first = steps[index].setting().and_then(|_| steps.iter().position(is_twin));
            if let StepRole::Setting(setting) = &mut steps[index].role {
                setting.recorded_as = first;
            }
        }
        Self { steps, options: options.clone() }
    }

    pub(crate) fn steps(&self) -> &[JobStep<E>] {
        &self.steps
    }

    /// Returns the writes that the real device has accepted, except for the power commands.
    pub(crate) fn settings(&self) -> Vec<RecordedSetting> {
        let accepted = Vec::from_iter(self.steps.iter().filter(|step| step.is_accepted));
        let count = |steps: &[&JobStep<E>], starts| {
            steps.iter().filter(|step| step.role == StepRole::Power { starts }).count()
        };
        let settings = accepted.iter().enumerate().filter_map(|(index, step)| {
            let setting = step.setting()?.clone();
            let (earlier, later) = accepted.split_at(index);
            let earlier_settings = earlier.iter().filter(|it| it.setting().is_some());
            let place = RecordedPlace {
                earlier_settings: earlier_settings
                    .take_while(|it| it.at.saturating_add(it.took) <= step.at)
                    .count(),
                earlier_starts: count(earlier, true),
                earlier_stops: count(earlier, false),
                later_stops: count(later, false),
            };
            Some(RecordedSetting { setting, later_starts: count(later, true), place })
        });
        settings.collect()
    }
}

/// The recorded answer to a read, and the writes for which it is out of date.
pub(crate) struct RecordedRead<'a, E> {
    pub(crate) exchange: &'a E,
    pub(crate) took: Duration,
    /// The writes that the answer shows, but that the device has not accepted in this run.
    pub(crate) missing: Vec<&'a E>,
    /// The writes that the device has accepted, but that were recorded after the answer.
    pub(crate) later: Vec<&'a E>,
    name: &'a str,
    /// The other writes before it that the device has not accepted. No standard says what they change.
    pub(crate) unknown_effects: Vec<&'a E>,
    /// The same read before the first of those.
    before_effect: Option<&'a E>,
}

/// How far a run has come in a [`JobScript`].
#[derive(Debug)]
pub(crate) struct JobProgress<E> {
    pub(crate) script: Arc<JobScript<E>>,
    /// For each step, whether it has had its recorded result.
    played: Vec<bool>,
    last_write: Option<usize>,
    /// Whether a power command has come, and no look at the plug since the first.
    is_unchecked: Option<bool>,
    outcome: ReplayOutcome,
}

impl<E> JobProgress<E> {
    pub(crate) fn new(script: &Arc<JobScript<E>>) -> Self {
        Self {
            script: Arc::clone(script),
            played: vec![false; script.steps.len()],
            last_write: None,
            is_unchecked: None,
            outcome: ReplayOutcome::default(),
        }
    }

    /// Returns the index of the recorded write that a request repeats.
    pub(crate) fn find_write(&self, is_same: impl Fn(&E) -> bool) -> Option<usize> {
        let steps = &self.script.steps;
        let found = Vec::from_iter(
            (0..steps.len()).filter(|it| steps[*it].writes() && is_same(&steps[*it].exchange)),
        );
        // A write that is sent twice must not pass for the same write later in the job.
        if let Some(last) = self.last_write.filter(|last| found.contains(last)) {
            let next = (last + 1..steps.len()).find(|it| steps[*it].writes());
            return next.filter(|next| found.contains(next)).or(Some(last));
        }
        found.iter().find(|it| !self.played[**it]).or(found.last()).copied()
    }

    /// Returns the answer to a read. `is_shown` selects the writes whose values that answer may show.
    pub(crate) fn read<'a>(
        &mut self,
        script: &'a JobScript<E>,
        is_same: impl Fn(&E) -> bool,
        is_shown: impl Fn(&E) -> bool,
    ) -> Option<RecordedRead<'a, E>> {
        let steps = &script.steps;
        let reads = Vec::from_iter(
            (0..steps.len()).filter(|it| !steps[*it].writes() && is_same(&steps[*it].exchange)),
        );
        let mut index = self.choose_read(&reads)?;
        self.outcome.further += usize::from(self.played[index]);
        self.played[index] = true;

        let shown = Vec::from_iter((0..steps.len()).filter(|it| {
            steps[*it].is_accepted && steps[*it].setting().is_some() && is_shown(&steps[*it].exchange)
        }));
        if let Some(missing) = shown.iter().find(|it| **it < index && !self.played[**it]) {
            index = reads.iter().copied().rfind(|read| read < missing).unwrap_or(index);
        }
        let select = |is_before: bool| {
            let chosen =
                shown.iter().filter(|it| (**it < index) == is_before && self.played[**it] != is_before);
            chosen.map(|it| &steps[*it].exchange).collect()
        };
        let unknown_effects = Vec::from_iter((0..index).filter(|it| {
            steps[*it].writes() && steps[*it].is_accepted && !self.played[*it] && !shown.contains(it)
        }));
        let before_effect =
            unknown_effects.first().and_then(|write| reads.iter().rfind(|read| *read < write));
        Some(RecordedRead {
            name: &steps[index].name,
            unknown_effects: unknown_effects.iter().map(|write| &steps[*write].exchange).collect(),
            before_effect: before_effect.map(|read| &steps[*read].exchange),
            exchange: &steps[index].exchange,
            took: self.delay_of(index),
            missing: select(true),
            later: select(false),
        })
    }

    /// Notes that the client gets a recorded answer. After a write that has not happened, the recording supports that answer
    /// only if it was the same before the write. Returns whether the answer has to be altered, which `alters` asks for.
    #[must_use]
    pub(crate) fn note_answer(
        &mut self,
        read: &RecordedRead<'_, E>,
        is_same_answer: fn(&E, &E) -> bool,
        alters: bool,
    ) -> bool {
        if read.unknown_effects.is_empty()
            || read.before_effect.is_some_and(|it| is_same_answer(it, read.exchange))
        {
            return false;
        }
        self.outcome.unsupported_read.get_or_insert_with(|| read.name.to_owned());
        self.outcome.has_altered_reads |= alters;
        alters
    }

    /// Notes a read whose answer the emulator does not know either.
    pub(crate) fn note_unknown_read(&mut self, name: String) {
        self.outcome.unknown_read = Some(name);
    }

    /// Notes whether the latest request has changed a password that the later ones may need.
    pub(crate) fn note_new_password(&mut self, is_new: bool) {
        self.outcome.ends_with_new_password = is_new;
    }

    /// Notes a read that the recording lacks. It is harmless, but may explain why the client fails.
    pub(crate) fn note_unrecorded_read(&mut self, now: Duration, name: String) {
        let next = self.played.iter().rposition(|played| *played).map_or(0, |last| last + 1);
        let expected = self.script.steps[next..].iter().find(|step| step.is_accepted);
        self.outcome.unrecorded_read = Some(ReplayDivergence {
            at: now,
            line: expected.map(|step| step.line),
            expected: expected.map_or("no further request", |step| &step.name).to_owned(),
            came: name,
            kind: DivergenceKind::Unrecorded,
        });
    }

    /// The reads between the furthest accepted write and the next one are answered in their order, and the last repeats.
    fn choose_read(&self, reads: &[usize]) -> Option<usize> {
        let steps = &self.script.steps;
        let changes = |index: &usize| steps[*index].writes() && steps[*index].is_accepted;
        let start = (0..steps.len()).rfind(|it| changes(it) && self.played[*it]).map_or(0, |it| it + 1);
        let end = (start..steps.len()).find(changes).unwrap_or(steps.len());

        let fresh = reads.iter().find(|it| (start..end).contains(*it) && !self.played[**it]);
        fresh.or_else(|| reads.iter().rfind(|it| **it < end)).or(reads.first()).copied()
    }

    /// Returns how long the answer of a step has to wait.
    pub(crate) fn delay_of(&self, index: usize) -> Duration {
        if self.script.options.has_recorded_times { self.script.steps[index].took } else { Duration::ZERO }
    }

    /// Notes a request that has passed the login. `looks` says whether it asks for the state of a plug.
    pub(crate) fn note_request(&mut self, looks: bool) {
        self.outcome.answered += 1;
        if looks && self.is_unchecked.is_some() {
            self.is_unchecked = Some(false);
        }
    }

    /// Notes how a recorded write was answered in the end. A fault may have refused one that the real device accepted.
    pub(crate) fn note_write(
        &mut self,
        now: Duration,
        index: usize,
        is_accepted: bool,
        context: &mut FaceContext<'_>,
    ) {
        let step = &self.script.steps[index];
        if is_accepted && let Some(setting) = step.setting() {
            context.note_setting(now, setting.clone());
        }
        if is_accepted {
            self.outcome.unknown_read = None;
        }
        if is_accepted && step.is_power() {
            self.is_unchecked.get_or_insert(true);
        }
        if is_accepted || !step.is_accepted {
            (self.played[index], self.last_write) = (true, Some(index));
        }
    }

    /// Notes an accepted power command that the recording lacks. It may be an equivalent of the next recorded one.
    pub(crate) fn note_other_power(&mut self) {
        self.is_unchecked.get_or_insert(true);
        let mut steps = self.script.steps.iter().zip(&mut self.played);
        if let Some((_, played)) =
            steps.find(|(step, played)| step.is_power() && step.is_accepted && !**played)
        {
            *played = true;
        }
    }

    /// Notes a write that the recording lacks. Even if the emulator refuses it, the real device might not.
    pub(crate) fn note_unrecorded(
        &mut self,
        now: Duration,
        setting: Setting,
        is_accepted: bool,
        context: &mut FaceContext<'_>,
    ) {
        if self.outcome.divergences.len() < UNRECORDED_WRITES_MAX {
            self.outcome.divergences.push(ReplayDivergence {
                at: now,
                line: None,
                expected: "a recorded write".to_owned(),
                came: setting.name.clone(),
                kind: DivergenceKind::Unrecorded,
            });
        }
        if is_accepted {
            context.note_setting(now, setting);
        }
    }

    /// Returns how the client has followed the recording. Its divergences are the writes that the recording lacks.
    pub(crate) fn outcome(&self) -> ReplayOutcome {
        let steps = &self.script.steps;
        let mut after_power = steps.iter().skip_while(|step| !step.is_power());
        let has_dropped_check =
            self.is_unchecked == Some(true) && after_power.any(|it| it.role == StepRole::Look);
        ReplayOutcome {
            skipped: steps
                .iter()
                .zip(&self.played)
                .filter(|(step, played)| !step.writes() && !**played)
                .count(),
            unchecked_until: has_dropped_check.then_some(Duration::MAX),
            ..self.outcome.clone()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A capital writes, and a small letter reads what that capital has written. The position is the exchange.
    fn script(text: &str) -> Arc<JobScript<(char, usize)>> {
        let steps = text.chars().enumerate().map(|(line, letter)| JobStep {
            role: if letter.is_uppercase() { StepRole::Setting(Setting::default()) } else { StepRole::Read },
            name: letter.to_string(),
            line,
            at: Duration::ZERO,
            is_accepted: true,
            took: Duration::ZERO,
            exchange: (letter, line),
        });
        Arc::new(JobScript::new(steps.collect(), &JobOptions::default(), |one, other| one.0 == other.0))
    }

    /// Returns for each request the position of its answer. `-` and `+` mark one with missing and with later writes.
    fn play(recorded: &str, sent: &str) -> String {
        let script = script(recorded);
        let mut progress = JobProgress::new(&script);
        let answers = sent.chars().map(|letter| {
            if let Some(index) = progress.find_write(|it| it.0 == letter) {
                (progress.played[index], progress.last_write) = (true, Some(index));
                return index.to_string();
            }
            let read = progress.read(&script, |it| it.0 == letter, |it| it.0 == letter.to_ascii_uppercase());
            read.map_or("?".to_owned(), |it| {
                format!("{}{}{}", it.exchange.1, "-".repeat(it.missing.len()), "+".repeat(it.later.len()))
            })
        });
        Vec::from_iter(answers).join(" ")
    }

    #[test]
    fn a_read_gets_the_answers_after_the_same_writes_and_the_last_repeats() {
        assert_eq!(play("aBaaCa", "aaBaaaCax"), "0 0 1 2 3 3 4 5 ?");
    }

    #[test]
    fn a_read_does_not_show_a_write_that_has_not_happened() {
        assert_eq!(play("aABa", "Ba"), "2 0");
        assert_eq!(play("ABa", "Ba"), "1 2-");
        assert_eq!(play("aA", "Aa"), "1 0+");
    }

    #[test]
    fn an_answer_after_a_missing_write_needs_the_same_answer_before_it() {
        let is_supported = |recorded: &str, is_same_answer| {
            let script = script(recorded);
            let mut progress = JobProgress::new(&script);
            progress.played[recorded.find('B').unwrap()] = true;
            let read = progress.read(&script, |it| it.0 == 'x', |_| false).unwrap();
            assert!(!progress.note_answer(&read, is_same_answer, false));
            progress.outcome().unsupported_read.is_none()
        };

        assert!(is_supported("BxAx", |_, _| false) && is_supported("xABx", |_, _| true));
        assert!(!is_supported("BAx", |_, _| true) && !is_supported("xABx", |_, _| false));
    }

    #[test]
    fn a_repeated_write_does_not_skip_ahead() {
        assert_eq!(play("AxBAx", "AAxBAx"), "0 0 1 2 3 4");
    }
}
