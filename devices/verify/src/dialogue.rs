//! Compares the answers of a device whose dialogue is text: a console, or an HTTP interface.
//!
//! A recording need not say which plugs were on. The dialogue is therefore played several times, to find the
//! powers at its start that explain the most answers.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::protocol::console::CommandTrigger;
use fencelab_devices::time::{PowerStep, early_reads};
use fencelab_devices::{ConsoleFace, Credentials, Device, DeviceSpec, HttpFace, Plug, Power};

use super::comparison::Comparison;
use super::comparison::DifferenceWeight::{Detail, Lacking, Remark, Switching};
use super::wording::FixedWording;
use fencelab_devices::wording::is_about_power;

/// One recorded request with its answer.
#[derive(Clone, Debug)]
pub(super) struct RecordedStep {
    pub(super) line: usize,
    pub(super) at: Duration,
    pub(super) request: String,
    /// Whether the request is a single key, which no Enter follows.
    pub(super) is_key: bool,
    /// The answer as plain text.
    pub(super) answer: String,
}

/// What the device did at one request.
#[derive(Clone, Debug, Default)]
pub(super) struct PlayedStep {
    /// The answer as plain text.
    pub(super) answer: String,
    /// The plugs whose power the answer reports.
    pub(super) reported: Vec<String>,
    pub(super) is_order: bool,
    /// The plugs that got an order.
    pub(super) ordered: Vec<String>,
    /// Whether a plug was switching, so that its state depends on the timing.
    pub(super) is_turning: bool,
    /// Whether the device does not know the request.
    pub(super) is_unknown: bool,
    /// Whether the device accepts a request that the recorded one has refused, whatever the words of the answers are.
    pub(super) is_wrongly_accepted: bool,
}

/// Returns which steps read the power too early to be compared. Each comes with whether it shows the recorded
/// power, because only the device knows what its words mean.
pub(super) fn early_steps<'a>(played: impl Iterator<Item = (&'a PlayedStep, bool)>) -> Vec<bool> {
    let steps =
        Vec::from_iter(played.map(|(step, agrees)| PowerStep {
            is_command: step.is_order,
            read: Some((&step.reported, agrees)),
        }));
    early_reads(&steps)
}

/// Which parts of switching some requests cover.
#[derive(Clone, Copy, Default)]
pub(super) struct Coverage {
    /// Whether a power was read.
    pub(super) has_read: bool,
    /// Whether an order was given.
    pub(super) has_ordered: bool,
}

impl Coverage {
    /// Adds what further requests cover.
    pub(super) fn include(&mut self, other: Self) {
        self.has_read |= other.has_read;
        self.has_ordered |= other.has_ordered;
    }
}

/// The powers with which a dialogue is played.
#[derive(Clone, Copy)]
pub(super) enum PlayedPowers<'a> {
    /// These plugs are off at the start, and the others are on.
    Start(&'a BTreeSet<String>),
    /// All plugs get this power before each request.
    Held(Power),
}

impl PlayedPowers<'_> {
    /// Returns a new device that notes what it reports.
    pub(super) fn device(self, spec: &Arc<DeviceSpec>) -> Device {
        let mut device = Device::new(Arc::clone(spec), &Credentials::default(), 1);
        if let Self::Start(off) = self {
            let power = |(name, _): &(String, Power)| if off.contains(name) { Power::Off } else { Power::On };
            device.plant_mut().start_with(spec.plant.plugs.iter().map(power));
        }
        device.record();
        device
    }

    /// Prepares a device for the next request, and returns the number of its orders so far.
    pub(super) fn begin_step(self, device: &mut Device, now: Duration) -> usize {
        if let Self::Held(power) = self {
            for (name, _) in &Arc::clone(device.spec()).plant.plugs {
                device.plant_mut().set(now, name, power);
            }
        }
        device.advance(now);
        device.orders().len()
    }
}

impl PlayedStep {
    /// Notes what a device has done since [`PlayedPowers::begin_step`].
    pub(super) fn observe(
        device: &mut Device,
        orders_before: usize,
        was_turning: bool,
        answer: String,
    ) -> Self {
        let events = device.take_events();
        Self {
            answer,
            reported: device.spec().claims(&events).into_iter().map(|claim| claim.plug).collect(),
            is_order: device.orders().len() > orders_before,
            ordered: device.orders().iter().skip(orders_before).map(|order| order.plug.clone()).collect(),
            is_turning: was_turning || is_turning(device),
            ..Self::default()
        }
    }
}

pub(super) fn is_turning(device: &Device) -> bool {
    device.plant().plugs().iter().any(Plug::is_turning)
}

/// Gives plugs the names by which the requests call them, as a site names its virtual machines. A number that
/// the device lacks is noted as a number of plugs to try.
pub(super) fn with_recorded_names<'a>(
    spec: &Arc<DeviceSpec>,
    requests: impl Iterator<Item = &'a str>,
    comparison: &mut Comparison,
) -> Arc<DeviceSpec> {
    let console = spec.endpoint::<ConsoleFace>().map(|(_, face)| Arc::clone(&face.console));
    let console = console.or_else(|| spec.endpoint::<HttpFace>().map(|(_, face)| Arc::clone(&face.console)));
    let commands = console.iter().flat_map(|console| &console.modes).flat_map(|mode| &mode.commands);
    let mut named = BTreeSet::new();
    for request in requests {
        named.extend(commands.clone().find_map(|command| match &command.on {
            CommandTrigger::Line(pattern) => Some(pattern.captures(request.trim())?.name("plug")?.as_str()),
            CommandTrigger::Key(_) => None,
        }));
    }

    // A name that the device already shows for a plug needs no renaming.
    let plugs = &spec.plant.plugs;
    let mut shown: BTreeSet<String> = spec.display_names().into_values().collect();
    for (_, column) in console.iter().flat_map(|console| &console.columns_of) {
        shown
            .extend(plugs.iter().enumerate().map(|(index, (id, _))| column.text_for(index, id, plugs.len())));
    }
    let mut renamed = DeviceSpec::clone(spec);
    let is_free =
        |plug: &str| !named.contains(plug) && !plug.starts_with(|first: char| first.is_ascii_digit());
    let mut free = renamed.plant.plugs.iter_mut().map(|(plug, _)| plug).filter(|plug| is_free(plug));
    for name in named.iter().filter(|name| spec.plant.index(name).is_none() && !shown.contains(**name)) {
        match name.parse::<usize>() {
            Ok(number) if number > spec.plant.plugs.len() => {
                comparison.plug_counts.insert(number);
            }
            Ok(_) => {}
            Err(_) => {
                if let Some(plug) = free.next() {
                    (*name).clone_into(plug);
                }
            }
        }
    }
    Arc::new(renamed)
}

/// The comparison of one recorded dialogue.
pub(super) struct DialogueVerifier<'a> {
    pub(super) recorded: &'a [RecordedStep],
    pub(super) wording: &'a FixedWording<'a>,
    pub(super) plugs: usize,
    /// Plays all requests, and returns a step for each.
    pub(super) play: &'a dyn Fn(PlayedPowers<'_>) -> Vec<PlayedStep>,
}

impl DialogueVerifier<'_> {
    /// Compares all steps. Returns whether a power was read, and whether an order was given.
    pub(super) fn compare(&self, comparison: &mut Comparison) -> Coverage {
        let [on, off] = [Power::On, Power::Off].map(|power| (self.play)(PlayedPowers::Held(power)));
        let readings: Vec<StateReading> = (self.recorded.iter().zip(on.iter().zip(&off)))
            .map(|(step, (on, off))| StateReading {
                recorded: self.wording.powers(&step.answer),
                held: [on, off].map(|played| self.wording.powers(&played.answer)),
            })
            .collect();
        let played = self.play_from_recorded_powers(&readings);
        let early = early_steps(
            played.iter().zip(&readings).map(|(step, reading)| (step, self.agrees(step, reading))),
        );
        let mut coverage = Coverage::default();
        for (index, ((step, played_step), reading)) in
            self.recorded.iter().zip(&played).zip(&readings).enumerate()
        {
            if without_echo(step).trim().is_empty() {
                coverage.has_ordered |= played_step.is_order;
                continue;
            }
            if played_step.is_unknown {
                self.compare_unknown(step, played_step, reading, comparison);
                continue;
            }
            coverage.has_read |= !played_step.reported.is_empty();
            coverage.has_ordered |= played_step.is_order;
            if !played_step.reported.is_empty() {
                self.compare_powers(step, played_step, reading, early[index], comparison);
            }
            self.compare_lines(step, played_step, comparison);
        }
        coverage
    }

    /// Switches one plug after the other off at the start, and keeps each change that explains more answers.
    fn play_from_recorded_powers(&self, readings: &[StateReading]) -> Vec<PlayedStep> {
        let error_count = |(index, played_step): (usize, &PlayedStep)| {
            let powers = self.wording.powers(&played_step.answer);
            let misread =
                if played_step.reported.is_empty() { 0 } else { readings[index].mismatches(&powers) };
            // A device may refuse an order that changes nothing.
            let has_other_answer = played_step.is_order && {
                let (found, missing) = self.find_lines(&self.recorded[index], played_step);
                played_step.is_wrongly_accepted || (found.is_empty() && !missing.is_empty())
            };
            misread + usize::from(has_other_answer)
        };
        // An earlier answer weighs more, so that the first reading of a plug decides.
        let errors =
            |played: &[PlayedStep]| -> Vec<usize> { played.iter().enumerate().map(error_count).collect() };
        let mut off = BTreeSet::new();
        let mut best = (self.play)(PlayedPowers::Start(&off));
        let doubtful = best.iter().enumerate().filter(|step| error_count(*step) > 0);
        let doubtful: BTreeSet<String> = doubtful
            .flat_map(|(_, played_step)| played_step.reported.iter().chain(&played_step.ordered))
            .cloned()
            .collect();
        for plug in doubtful {
            off.insert(plug.clone());
            let trial = (self.play)(PlayedPowers::Start(&off));
            if errors(&trial) < errors(&best) {
                best = trial;
            } else {
                off.remove(&plug);
            }
        }
        best
    }

    fn agrees(&self, played_step: &PlayedStep, reading: &StateReading) -> bool {
        let emulated = self.wording.powers(&played_step.answer);
        reading.recorded.len() == emulated.len() && reading.mismatches(&emulated) == 0
    }

    fn compare_powers(
        &self,
        step: &RecordedStep,
        played_step: &PlayedStep,
        reading: &StateReading,
        is_early: bool,
        comparison: &mut Comparison,
    ) {
        if self.agrees(played_step, reading) {
            // A line such as `1,0,1` has hardly any fixed words, so only its separators say whether an agent
            // could read it.
            let [expected, actual] = [&step.answer, &played_step.answer]
                .map(|text| self.wording.separator(text, played_step.reported.len()));
            if played_step.reported.len() > 1 && actual.is_some() && expected != actual {
                comparison.add_gap(format!(
                    "the answer to `{}` uses a different separator between plugs",
                    step.request
                ));
            }
            return comparison.add_agreement(Switching);
        }
        let emulated = self.wording.powers(&played_step.answer);
        if played_step.reported.len() > 1 && emulated.len() != reading.recorded.len() {
            // A list of another length suggests a unit with more or fewer plugs, so estimate their number.
            let words_per_plug = (emulated.len() / played_step.reported.len()).max(1);
            let count = (self.plugs * words_per_plug + reading.recorded.len()).saturating_sub(emulated.len())
                / words_per_plug;
            comparison.plug_counts.insert(count);
        }
        let (weight, when) = if played_step.is_turning {
            (Remark, " while the device switches")
        } else if is_early {
            (Detail, " soon after a power command")
        } else {
            (Switching, "")
        };
        let [expected, actual] = self.first_other_lines(&step.answer, &played_step.answer);
        let subject = format!("the power in the answer to `{}`{when}", step.request);
        comparison.add_difference(weight, Some(step.line), &subject, quoted(expected), quoted(actual));
    }

    /// Returns the first pair of lines that show other powers.
    fn first_other_lines<'t>(&self, recorded: &'t str, emulated: &'t str) -> [&'t str; 2] {
        let [expected, actual] = [recorded, emulated].map(|text| -> Vec<&str> {
            text.lines().filter(|line| !self.wording.powers(line).is_empty()).collect()
        });
        let same = expected
            .iter()
            .zip(&actual)
            .take_while(|(expected, actual)| self.wording.powers(expected) == self.wording.powers(actual));
        let same = same.count();
        let whole = if expected.is_empty() { recorded } else { "" };
        [expected.get(same).copied().unwrap_or(whole), actual.get(same).copied().unwrap_or_default()]
    }

    /// Returns the lines of the device's answer that the recorded one has, and those that it lacks.
    fn find_lines<'t>(
        &self,
        step: &RecordedStep,
        played_step: &'t PlayedStep,
    ) -> (Vec<&'t str>, Vec<&'t str>) {
        let is_text = |line: &&str| line.trim() != step.request && !self.wording.fixed_words(line).is_empty();
        let complete = played_step.answer.rsplit_once('\n').map_or("", |(lines, _)| lines);
        complete
            .lines()
            .filter(is_text)
            .partition(|line| self.wording.find_line(&step.answer, line).is_some())
    }

    /// Compares the words of an answer. An agent looks for them around a power, and after an order.
    fn compare_lines(&self, step: &RecordedStep, played_step: &PlayedStep, comparison: &mut Comparison) {
        let (found, missing) = self.find_lines(step, played_step);
        let shows_power =
            |line: &&str| !played_step.reported.is_empty() && !self.wording.powers(line).is_empty();
        // A difference misleads an agent if the answer to an order is wrongly a success or has none of the
        // expected lines, or if none of the lines with a power is found.
        let is_other = if played_step.is_order {
            played_step.is_wrongly_accepted || found.is_empty()
        } else {
            missing.iter().any(shows_power) && !found.iter().any(shows_power)
        };
        let subject = format!("the answer to `{}`", step.request);
        match missing.iter().copied().find(shows_power).or(missing.first().copied()) {
            None => comparison.add_agreement(if played_step.is_order { Switching } else { Remark }),
            Some(line) => {
                let recorded = if is_other { quoted(without_echo(step)) } else { "no such line".to_owned() };
                let weight = if is_other { Switching } else { Remark };
                comparison.add_difference(weight, Some(step.line), &subject, recorded, quoted(line));
            }
        }
    }

    /// Weighs a request that the device does not know. It agrees if the recorded device has refused it in the
    /// same words. Otherwise it affects switching if the request or its answer looks like one about power.
    fn compare_unknown(
        &self,
        step: &RecordedStep,
        played_step: &PlayedStep,
        reading: &StateReading,
        comparison: &mut Comparison,
    ) {
        let refusal = played_step.answer.rsplit_once('\n').map_or("", |(lines, _)| lines);
        let is_text = |line: &&str| line.trim() != step.request && !self.wording.fixed_words(line).is_empty();
        if refusal.lines().filter(is_text).any(|line| self.wording.find_line(&step.answer, line).is_some()) {
            return comparison.add_agreement(Remark);
        }
        let request = step.request.to_lowercase();
        let mut words = request.split(|char: char| !char.is_alphabetic());
        let asks_help = request.starts_with("help") || request.contains('?') && !request.contains('=');
        let may_concern_power = is_about_power(&request)
            || words.any(|word| word.ends_with("off"))
            || self.wording.power.on.len() > 1 && !reading.recorded.is_empty();
        let weight = if may_concern_power && !asks_help { Switching } else { Lacking };
        let subject = format!("the answer to `{}`", step.request);
        comparison.add_difference(
            weight,
            Some(step.line),
            &subject,
            quoted(without_echo(step)),
            "no such command",
        );
    }
}

/// The powers that one recorded answer names.
struct StateReading {
    recorded: Vec<Power>,
    /// What the device names while all plugs are on, and while all are off.
    held: [Vec<Power>; 2],
}

impl StateReading {
    /// Counts the powers that differ. Words that do not follow a plug, such as a setting, are left out.
    fn mismatches(&self, emulated: &[Power]) -> usize {
        let [on, off] = &self.held;
        let is_aligned = on.len() == emulated.len() && off.len() == emulated.len();
        let pairs = self.recorded.iter().zip(emulated).enumerate();
        let differing = pairs
            .filter(|(at, (expected, actual))| expected != actual && (!is_aligned || on[*at] != off[*at]));
        differing.count() + self.recorded.len().abs_diff(emulated.len())
    }
}

fn without_echo(step: &RecordedStep) -> &str {
    step.answer.trim_start().strip_prefix(&step.request).unwrap_or(&step.answer)
}

pub(super) fn quoted(text: &str) -> String {
    if text.trim().is_empty() { String::new() } else { format!("`{}`", text.trim()) }
}

/// Notes what a dialogue has left out. Prompts alone say nothing about switching.
pub(super) fn note_gaps(coverage: Coverage, comparison: &mut Comparison) {
    let Coverage { has_read, has_ordered } = coverage;
    comparison.has_command |= has_ordered;
    if !has_read && !has_ordered {
        // Forget the prompts that agreed, and keep only the differences.
        comparison.switching = comparison.count(Switching);
        comparison.add_gap("the recording contains no status query or power command that this device knows");
    } else if !has_ordered {
        comparison.add_gap("the recording contains no power command");
    } else if !has_read {
        comparison.add_gap("the recording never reads the power state");
    }
}

/// Returns the names of a device's plugs that its texts may show, the longest first.
pub(super) fn plug_names(spec: &DeviceSpec) -> Vec<String> {
    let mut names: Vec<String> = spec.display_names().into_values().collect();
    if spec.plant.plugs.len() > 1 {
        names.extend(spec.plant.plugs.iter().map(|(name, _)| name.clone()));
    }
    names.sort_by_key(|name| std::cmp::Reverse(name.len()));
    names
}
