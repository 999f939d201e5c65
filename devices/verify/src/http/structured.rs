//! Compares a service that answers in JSON or XML with a recording, member by member and machine by machine.
//!
//! Each machine that the recording names is followed on an emulated device of its own. The first reading
//! gives that device its power, recorded orders are sent to it, and later readings must agree with it. A real
//! machine may be faster or slower than the device, so a reading that differs after an order is held back
//! until it is known whether the effect still comes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{AcceptedOrder, DeviceSpec, HttpFace, Power};
use fencelab_player::http::exchange::ParsedExchange;

use super::depends_on_site;
use super::fields::{self, Field};
use super::layout::ShownState;
use super::machine::{FollowedMachine, LastReading, OtherReading};
use super::probe::{ProbedRequest, probe};
use crate::comparison::Comparison;
use crate::comparison::DifferenceWeight::{self, Detail, Lacking, Remark, Switching};
use crate::dialogue::{Coverage, quoted};
use crate::wording::FixedWording;
use fencelab_devices::wording::{COMMANDS, WordKind, begins_with};

/// The values with which a service refuses a power command although its status says that all is well.
const FAILURE_WORDS: [&str; 7] = ["error", "fail", "failed", "failure", "denied", "refused", "rejected"];
/// A machine that has not followed an order after this time is not merely slower than the device.
const PATIENCE: Duration = Duration::from_secs(60);

/// A recorded request with what the device makes of it.
pub(super) struct HttpStep<'a> {
    /// The exchange, whose request is addressed to a plug of the device.
    pub(super) exchange: &'a ParsedExchange,
    /// The request as it was recorded.
    pub(super) text: &'a str,
    /// The name by which it calls its machine.
    pub(super) machine: Option<&'a str>,
    pub(super) probed: &'a ProbedRequest,
    /// The values of the recorded answer.
    pub(super) fields: Option<Vec<Field>>,
}

impl HttpStep<'_> {
    fn is_accepted(&self) -> bool {
        self.exchange.response.status < 400
    }

    fn reports_failure(&self) -> bool {
        has_failure(self.fields.as_deref().unwrap_or_default())
    }

    /// Returns whether the method of the request is one that should only read.
    fn has_safe_method(&self) -> bool {
        ["GET", "HEAD", "OPTIONS"].contains(&self.exchange.request.method.as_str())
    }

    fn is_unknown(&self) -> bool {
        self.is_accepted() && !self.probed.is_known()
    }

    /// Returns whether the end of its path, its query or its content has a word for an order.
    fn looks_like_order(&self) -> bool {
        let request = &self.exchange.request;
        let (path, query) = request.target.split_once('?').unwrap_or((&request.target, ""));
        let action = path.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
        let action = if self.has_safe_method() { "" } else { action };
        let text = format!("{action} {query} {}", String::from_utf8_lossy(&request.body)).to_lowercase();
        text.split(|char: char| !char.is_alphabetic()).any(|word| {
            ["on", "off"].contains(&word)
                || !self.has_safe_method()
                    && (begins_with(word, &COMMANDS) || begins_with(word, &[WordKind::Target]))
        })
    }

    fn states(&self) -> Vec<ShownState<'_>> {
        self.probed.layout.read(self.fields.as_deref().unwrap_or_default())
    }

    fn answer(&self) -> String {
        let response = &self.exchange.response;
        quoted(&format!("{} {}", response.status, String::from_utf8_lossy(&response.body)))
    }

    fn add_difference(
        &self,
        comparison: &mut Comparison,
        weight: DifferenceWeight,
        recorded: &str,
        emulated: &str,
    ) {
        let subject = format!("the answer to `{}`", self.text);
        comparison.add_difference(weight, Some(self.exchange.place.line), &subject, recorded, emulated);
    }
}

/// An order whose effect the recording never shows.
struct MissingEffect {
    /// The last reading with another power.
    reading: OtherReading,
    /// Whether the recording has stopped looking soon after the order.
    is_cut_short: bool,
    may_take_time: bool,
}

/// The comparison of one recording.
pub(super) struct StructureVerifier<'a> {
    spec: &'a Arc<DeviceSpec>,
    /// The index of the endpoint.
    endpoint_index: usize,
    face: &'a HttpFace,
    wording: &'a FixedWording<'a>,
    steps: &'a [HttpStep<'a>],
    /// The name under which each name or id of a machine is followed.
    aliases: BTreeMap<&'a str, &'a str>,
    machines: BTreeMap<&'a str, FollowedMachine>,
    /// The machine at each place of a list without names: by the exchange, the path and the rank.
    listed: BTreeMap<(usize, &'a str, usize), &'a str>,
    /// The answers in which no power was found. They differ only if no other answer has one.
    unread: Vec<OtherReading>,
    /// The requests that the device does not know, and after which a power changed.
    unknown_orders: BTreeSet<usize>,
    has_read: bool,
    has_ordered: bool,
    /// Whether a machine has followed an order as the device does.
    has_followed: bool,
    /// Whether a machine has done so later than the device, which shows that the service is slower.
    has_followed_late: bool,
    missing_effects: Vec<MissingEffect>,
}

impl<'a> StructureVerifier<'a> {
    pub(super) fn new(
        spec: &'a Arc<DeviceSpec>,
        (endpoint_index, face): (usize, &'a HttpFace),
        wording: &'a FixedWording<'a>,
        steps: &'a [HttpStep<'a>],
    ) -> Self {
        Self {
            spec,
            endpoint_index,
            face,
            wording,
            steps,
            aliases: BTreeMap::new(),
            machines: BTreeMap::new(),
            listed: BTreeMap::new(),
            unread: Vec::new(),
            unknown_orders: BTreeSet::new(),
            has_read: false,
            has_ordered: false,
            has_followed: false,
            has_followed_late: false,
            missing_effects: Vec::new(),
        }
    }

    /// Compares all steps. Returns whether a power was read, and whether an order was given.
    pub(super) fn compare(mut self, exchanges: &[ParsedExchange], comparison: &mut Comparison) -> Coverage {
        self.find_aliases();
        self.find_listed(exchanges);
        for (index, step) in self.steps.iter().enumerate() {
            match step.probed.order() {
                Some(order) => self.compare_order(index, order, comparison),
                None if step.probed.is_known() => self.compare_answer(index, comparison),
                None => {}
            }
        }

        // Weigh what could not be judged before the end of the recording.
        for machine in std::mem::take(&mut self.machines).values_mut() {
            if machine.is_awaited && machine.is_seen_switching() && machine.late.is_none() {
                comparison.add_gap("the recording ends before the effect of a power command");
            }
            if machine.is_awaited && machine.last_reading == LastReading::Nothing && self.has_read {
                comparison
                    .add_gap("the effect of a power command after which the power state could not be read");
            }
            // The recording may end before a slow machine has followed its last order.
            self.give_up_waiting(machine, self.has_followed);
        }
        self.missing_effects.iter().for_each(|missing| self.weigh_missing_effect(missing, comparison));
        for reading in &self.unread {
            self.add_power_difference(
                reading,
                if self.has_read { Remark } else { Switching },
                "",
                comparison,
            );
        }
        for (index, step) in self.steps.iter().enumerate().filter(|(_, step)| step.is_unknown()) {
            let weight = if self.is_needed(index) { Switching } else { Lacking };
            step.add_difference(comparison, weight, &step.answer(), "no such command");
        }
        Coverage { has_read: self.has_read, has_ordered: self.has_ordered }
    }

    /// Returns whether the client has switched or read the power with this request, which the device does not
    /// know. That is so if a power changed after it, or if it looks like an order or a reading and no known
    /// request was one.
    fn is_needed(&self, index: usize) -> bool {
        let step = &self.steps[index];
        let shows_power = || {
            let words = self.wording.power;
            step.text.split(['/', ' ', '=', '&']).any(|part| self.aliases.contains_key(part))
                && step.fields.iter().flatten().any(|field| words.meaning(&field.value).is_some())
        };
        self.unknown_orders.contains(&index)
            || !self.has_ordered && step.looks_like_order()
            || !self.has_read && shows_power()
    }

    /// Returns the name of the machine that an order is for.
    fn ordered_name(step: &HttpStep<'a>) -> Option<&'a str> {
        step.machine.or(step.probed.order().map(|order| order.plug.as_str()))
    }

    /// Joins the names and ids that stand together in an answer. A client may look a machine up by one, and switch it by another.
    fn find_aliases(&mut self) {
        self.aliases = self.steps.iter().filter_map(Self::ordered_name).map(|name| (name, name)).collect();
        for step in self.steps {
            let states = step.states();
            for state in &states {
                let asked = if states.len() == 1 { step.machine } else { None };
                let names: Vec<&str> = asked.into_iter().chain(state.names.iter().copied()).collect();
                let joined: Vec<&str> =
                    names.iter().filter_map(|name| self.aliases.get(name).copied()).collect();
                let Some(&first) = joined.first() else { continue };
                self.aliases
                    .values_mut()
                    .filter(|alias| joined.contains(alias))
                    .for_each(|alias| *alias = first);
            }
        }
    }

    /// Finds where lists without names show the plugs that get orders, by switching each of them off alone.
    fn find_listed(&mut self, exchanges: &[ParsedExchange]) {
        let is_nameless = |step: &HttpStep<'_>| {
            step.machine.is_none() && step.states().first().is_some_and(|state| state.names.is_empty())
        };
        if !self.steps.iter().any(is_nameless) {
            return;
        }
        let mut ordered: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for step in self.steps {
            if let Some((order, name)) = step.probed.order().zip(Self::ordered_name(step)) {
                ordered.entry(order.plug.as_str()).or_default().insert(self.aliases[name]);
            }
        }
        for (plug, names) in ordered {
            // A machine of another name has no place in such a list.
            let texts = self
                .spec
                .plant
                .index(plug)
                .map(|plug_index| self.face.plug_texts(&self.spec.plant, plug_index));
            let Some(name) = names.into_iter().find(|name| texts.iter().flatten().any(|text| text == name))
            else {
                continue;
            };
            let power = |other: &str| if other == plug { Power::Off } else { Power::On };
            let answers = probe(self.spec, self.endpoint_index, exchanges, power);
            for (index, (step, answer)) in self.steps.iter().zip(answers).enumerate() {
                let fields = if is_nameless(step) { answer.fields().unwrap_or_default() } else { Vec::new() };
                let layout = &step.probed.layout;
                for place in &layout.powers {
                    let states = layout.read_place(place, &fields).into_iter();
                    let off = states.filter(|state| place.power(state.value) == Some(Power::Off));
                    self.listed.extend(off.map(|state| ((index, place.path.as_str(), state.rank), name)));
                }
            }
        }
    }

    /// Removes a machine from `machines`, or starts a new one. The caller must put it back.
    fn take_machine(&mut self, name: &str) -> FollowedMachine {
        self.machines.remove(name).unwrap_or_else(|| FollowedMachine::new(self.spec, self.endpoint_index))
    }

    fn compare_order(&mut self, index: usize, order: &AcceptedOrder, comparison: &mut Comparison) {
        let step = &self.steps[index];
        let Some(name) = Self::ordered_name(step).map(|name| self.aliases[name]) else { return };
        let mut machine = self.take_machine(name);
        let now = step.exchange.at;
        // The recorded machine has finished its last order, while the device is still switching.
        if machine.is_seen_done() && machine.power(now).is_none() {
            self.has_followed = true;
            machine.catch_up(index, now);
        }
        let is_state_unknown = machine.agreed_at.is_none()
            || machine.last_reading == LastReading::OtherState && !machine.is_awaited;
        if depends_on_site(step.exchange.response.status) {
            comparison.add_note("power commands that got 403, 404, 429 or 5xx, which may depend on the site");
        } else if !step.is_accepted() && is_state_unknown {
            let sentence = "a power command that was refused while the machine's power state was unknown";
            if step.probed.on.is_accepted() && step.probed.off.is_accepted() {
                comparison.add_gap(sentence);
            } else {
                comparison.add_note(sentence);
            }
        } else if self.is_explained_by_speed(index, &mut machine) {
            comparison.add_gap(
                "whether the device accepts a power command before the previous one has taken effect",
            );
            match (machine.power(now), step.is_accepted()) {
                // The device is still switching, but the real machine took the order, so it must have been
                // done.
                (None, true) => {
                    machine.catch_up(index, now);
                    machine.send(index, step.exchange, order);
                }
                // The real machine refused as if it were done. The next reading has to confirm that.
                (None, false) => machine.doubtful_refusal = Some(index),
                (Some(_), _) => {}
            }
        } else {
            self.send_order(index, order, &mut machine, comparison);
        }
        self.machines.insert(name, machine);
    }

    /// Notes a reading, which may show that a machine was still switching when it refused an order.
    fn note_reading(&mut self, name: &str, reading: LastReading, comparison: &mut Comparison) {
        let Some(machine) = self.machines.get_mut(name) else { return };
        machine.last_reading = reading;
        let Some(order) = machine.order.as_mut() else { return };
        order.may_take_time |= reading == LastReading::OtherState;
        let is_done = reading == LastReading::Power(order.final_power());
        if let Some(refused) = machine.doubtful_refusal.take()
            && !is_done
        {
            let step = &self.steps[refused];
            step.add_difference(comparison, Switching, &step.answer(), "accepted while the machine switches");
        }
    }

    /// Returns whether the device would treat an order as recorded if the one before took more or less time, and no
    /// reading rules that out.
    fn is_explained_by_speed(&self, index: usize, machine: &mut FollowedMachine) -> bool {
        let step = &self.steps[index];
        let Some(last) = machine.awaited().cloned() else { return false };
        let when_done = if last.final_power() == Power::On { &step.probed.on } else { &step.probed.off };
        // Find out what the device does with this order when the last one is done, and while it is still
        // pending.
        let mut switching = FollowedMachine::new(self.spec, self.endpoint_index);
        switching.send(last.step, self.steps[last.step].exchange, &last.accepted);
        let [agrees_when_done, agrees_while_switching] =
            [when_done.is_accepted(), switching.accepts_at_once(step.exchange)]
                .map(|is_accepted| is_accepted == step.is_accepted());
        // If the device is still switching, the real machine may have been faster. Otherwise it may have been
        // slower.
        if machine.power(step.exchange.at).is_none() {
            !agrees_while_switching && agrees_when_done && !machine.is_seen_switching()
        } else {
            !agrees_when_done && agrees_while_switching && !machine.is_seen_done()
        }
    }

    fn send_order(
        &mut self,
        index: usize,
        order: &AcceptedOrder,
        machine: &mut FollowedMachine,
        comparison: &mut Comparison,
    ) {
        let step = &self.steps[index];
        // A client that repeats its order still waits for the same effect.
        if step.is_accepted()
            && machine.order.as_ref().is_some_and(|last| last.accepted.command != order.command)
        {
            self.give_up_waiting(machine, true);
        }
        let answer = machine.send(index, step.exchange, order);
        self.has_ordered = true;
        let emulated_status = answer.as_ref().map_or(u16::MAX, |answer| answer.status);
        let emulated_fields =
            answer.as_ref().and_then(|answer| fields::read(&answer.body)).unwrap_or_default();
        let is_refused_in_content =
            step.is_accepted() && step.reports_failure() && !has_failure(&emulated_fields);
        if (emulated_status < 400) == step.is_accepted() && !is_refused_in_content {
            comparison.add_agreement(Switching);
            compare_members(step, if step.is_accepted() { &emulated_fields } else { &[] }, comparison);
        } else {
            let text = answer
                .map(|response| format!("{emulated_status} {}", String::from_utf8_lossy(&response.body)));
            step.add_difference(comparison, Switching, &step.answer(), &quoted(&text.unwrap_or_default()));
            // The two may now have different powers, so start again at the next reading.
            (machine.agreed_at, machine.is_awaited, machine.late) = (None, false, None);
        }
    }

    fn compare_answer(&mut self, index: usize, comparison: &mut Comparison) {
        let step = &self.steps[index];
        let asked = step.machine.map(|name| self.aliases[name]);
        let status = step.exchange.response.status;
        // An error such as 404 may be how the service shows a power.
        if let Some((power, name)) = step.probed.power_of_error(status).zip(asked) {
            self.has_read = true;
            let reading = |emulated: Power| (status.to_string(), emulated.to_string());
            return self.compare_power(index, name, Some(power), &reading, comparison);
        }
        if !step.is_accepted() {
            return comparison.add_note("requests that the recorded service has answered with an error");
        }
        compare_members(step, &step.probed.on.fields().unwrap_or_default(), comparison);
        let Some(first) = step.probed.layout.powers.first() else { return };
        let states = step.states();
        if states.is_empty() && first.shows_absence() {
            return comparison.add_gap(format!(
                "the power state in `{}`, where the recorded answer has \
                 different fields than the device's answer",
                first.path
            ));
        }
        // An answer without states is fine if it is an empty list, with nothing in the place of the items.
        let is_empty_list = step.fields.as_ref().is_some_and(|fields| {
            let parent = first.path.rsplit_once('.').map_or("", |(parent, _)| parent);
            !fields.iter().any(|field| {
                field.path.starts_with(parent) || self.wording.power.meaning(&field.value).is_some()
            })
        });
        if states.is_empty() && !is_empty_list {
            let (recorded, emulated) = (format!("no `{}`", first.path), quoted(first.value(Power::On)));
            self.unread.push(OtherReading { step: index, recorded, emulated });
        }
        let fields = step.fields.as_deref().unwrap_or_default();
        if !states.is_empty()
            && let Some(place) = step.probed.layout.missing_place(fields)
        {
            comparison.add_gap(format!("the power in `{}`, which the recording lacks", place.path));
        }
        let contradicted = step.probed.layout.contradicted_ranks(fields);
        // An answer about one machine may have other values at the path of its power, as a list of conditions
        // does. These are skipped if one value shows a power.
        let is_single = step.probed.on.reported.len() == 1;
        let has_power = states.iter().any(|state| state.place.power(state.value).is_some());
        for state in
            states.iter().filter(|state| !is_single || !has_power || state.place.power(state.value).is_some())
        {
            // The machine is the one that the answer names, that was asked for, that has this place in a list, or
            // the only one.
            let named = state.names.iter().find_map(|name| self.aliases.get(name).copied());
            let listed = self.listed.get(&(index, state.place.path.as_str(), state.rank)).copied();
            let asked = if is_single { asked } else { None };
            let only = match &self.spec.plant.plugs[..] {
                [(name, _)] if states.len() == 1 => self.aliases.get(name.as_str()).copied(),
                _ => None,
            };
            let name = named.or(asked).or(listed).or(only);
            if contradicted.contains(&state.rank) {
                self.note_contradiction(name, comparison);
            } else {
                self.compare_state(index, name, state, comparison);
            }
        }
    }

    /// Notes an answer that shows both powers for one machine. That is usual only while the machine switches.
    fn note_contradiction(&mut self, name: Option<&str>, comparison: &mut Comparison) {
        match name.filter(|name| self.machines.get(name).is_some_and(|machine| machine.is_awaited)) {
            Some(name) => self.note_reading(name, LastReading::OtherState, comparison),
            None => comparison.add_gap("the power state in an answer whose fields show both on and off"),
        }
    }

    fn compare_state(
        &mut self,
        index: usize,
        name: Option<&'a str>,
        state: &ShownState<'_>,
        comparison: &mut Comparison,
    ) {
        let power = state.place.power(state.value);
        if power.is_none() && self.is_documented(state.value) {
            if let Some(name) = name {
                // While an operation is pending at the device, its answers do not show the usual words.
                let plain = self.wording.power.meaning(state.value);
                self.note_reading(
                    name,
                    plain.map_or(LastReading::OtherState, LastReading::Power),
                    comparison,
                );
            }
            return comparison
                .add_note("readings of a machine that was switching, or in another documented state");
        }
        let shown = |value: &str| quoted(&format!("{} = {value}", state.place.path));
        let reading = |emulated: Power| (shown(state.value), shown(state.place.value(emulated)));
        self.has_read |= power.is_some();
        if power.is_none() {
            let (recorded, emulated) = reading(Power::On);
            self.unread.push(OtherReading { step: index, recorded, emulated });
            if name.is_some() {
                comparison
                    .add_gap(format!("the state {}, which the device does not know", shown(state.value)));
            }
        }
        match name {
            Some(name) => self.compare_power(index, name, power, &reading, comparison),
            None if power.is_some() => comparison.add_agreement(Switching),
            None => {}
        }
    }

    /// Returns whether the description knows a value as a state other than on and off.
    fn is_documented(&self, value: &str) -> bool {
        let console = &self.face.console;
        let seen = console.states.iter().flat_map(|state| &state.seen).map(|look| &look.shows);
        let mut words = seen.chain(&console.words.turning_on).chain(&console.words.turning_off);
        // As in `PowerState/stopping`.
        let last = value.rsplit(['/', ' ']).next();
        words.any(|word| word == value || Some(word.as_str()) == last)
    }

    /// Compares the recorded power of a machine with the device's. `recorded` is `None` for a state that the
    /// device does not know. `texts` gets the device's power, and returns the recorded and the emulated text
    /// of a difference.
    fn compare_power(
        &mut self,
        index: usize,
        name: &'a str,
        recorded: Option<Power>,
        texts: &dyn Fn(Power) -> (String, String),
        comparison: &mut Comparison,
    ) {
        let now = self.steps[index].exchange.at;
        if let Some(power) = recorded {
            self.note_reading(name, LastReading::Power(power), comparison);
        }
        let mut machine = self.take_machine(name);
        let emulated_power = machine.power(now);
        // No delay explains a change that nothing has asked for.
        let may_be_late = machine.awaited().is_some_and(|order| !order.changes_nothing || recorded.is_none());
        let difference = emulated_power.map(texts).map(|(recorded, emulated)| OtherReading {
            step: index,
            recorded,
            emulated,
        });
        // Collect the unknown requests since the last agreement that may have switched the machine.
        let is_unexplained = |at: &usize| {
            let step = &self.steps[*at];
            step.is_unknown() && (!step.has_safe_method() || step.looks_like_order())
        };
        let unexplained: Vec<usize> =
            (machine.agreed_at.unwrap_or(index)..index).filter(is_unexplained).collect();
        match (recorded, difference) {
            // The first reading gives the device its power.
            (Some(power), _) if machine.agreed_at.is_none() => {
                machine.assume(index, now, power);
                comparison.add_agreement(Switching);
            }
            // The device is still switching.
            (_, None) => {}
            // The powers agree. If an earlier reading did not, the real machine was only slower.
            (Some(power), _) if emulated_power == Some(power) => {
                if let Some(late) = &machine.late {
                    self.add_power_difference(late, Detail, " soon after a power command", comparison);
                    self.has_followed_late = true;
                }
                self.has_followed |= machine.is_awaited;
                machine.assume(index, now, power);
                comparison.add_agreement(Switching);
            }
            // From here on they differ. No order is pending, so an unknown request has changed the power.
            (Some(power), _) if !unexplained.is_empty() && !machine.is_awaited => {
                self.unknown_orders
                    .extend(unexplained.iter().rfind(|at| self.steps[**at].looks_like_order()));
                comparison.add_note("power changes after requests that the device does not know");
                machine.assume(index, now, power);
            }
            // An unknown request may have undone the order or replaced the machine, so start again.
            _ if !unexplained.is_empty() => {
                machine.late = None;
                machine.agreed_at = None;
            }
            // The effect of the last order may still come.
            (_, difference) if may_be_late => machine.late = difference,
            // Nothing explains the difference.
            (Some(power), Some(difference)) => {
                self.add_power_difference(&difference, Switching, "", comparison);
                machine.assume(index, now, power);
            }
            (None, _) => {}
        }
        self.machines.insert(name, machine);
    }

    /// Stops waiting for the effect of the last order. If a reading still differs, it is added to
    /// `missing_effects`. `may_be_cut_short` says that the recording may have gone on to something else, or
    /// ended, before the effect.
    fn give_up_waiting(&mut self, machine: &mut FollowedMachine, may_be_cut_short: bool) {
        let Some((reading, order)) = machine.late.take().zip(machine.order.as_ref()) else { return };
        let is_early = self.steps[reading.step].exchange.at.saturating_sub(order.accepted.at) < PATIENCE;
        self.missing_effects.push(MissingEffect {
            is_cut_short: is_early && (may_be_cut_short || order.step > reading.step),
            may_take_time: order.may_take_time,
            reading,
        });
    }

    /// Counts an order without an effect as a difference, unless something says that the effect was still to come.
    fn weigh_missing_effect(&self, missing: &MissingEffect, comparison: &mut Comparison) {
        if missing.is_cut_short && (missing.may_take_time || self.has_followed_late) {
            self.add_power_difference(&missing.reading, Detail, " soon after a power command", comparison);
            comparison.add_gap("the recording does not wait for a power command to take effect");
        } else {
            self.add_power_difference(&missing.reading, Switching, "", comparison);
        }
    }

    fn add_power_difference(
        &self,
        reading: &OtherReading,
        weight: DifferenceWeight,
        when: &str,
        comparison: &mut Comparison,
    ) {
        let step = &self.steps[reading.step];
        let subject = format!("the power in the answer to `{}`{when}", step.text);
        let line = Some(step.exchange.place.line);
        comparison.add_difference(weight, line, &subject, &reading.recorded, &reading.emulated);
    }
}

fn has_failure(fields: &[Field]) -> bool {
    fields.iter().any(|field| FAILURE_WORDS.iter().any(|word| field.value.eq_ignore_ascii_case(word)))
}

/// Notes a member of the device's answer that the recorded one lacks. Their values are names, times and counters.
fn compare_members(step: &HttpStep<'_>, emulated: &[Field], comparison: &mut Comparison) {
    let recorded: BTreeSet<&str> = step.fields.iter().flatten().map(|field| field.path.as_str()).collect();
    match emulated.iter().find(|field| !recorded.contains(field.path.as_str())) {
        Some(field) => step.add_difference(comparison, Remark, "no such member", &quoted(&field.path)),
        None => comparison.add_agreement(Remark),
    }
}
