//! Decides which plugs a web server has, and whether the requests of the recorded plugs hold for their neighbours.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::document::last_name;
use super::further_states;
use super::naming::{self, GeneralRequest, ListedColumn, PlugNaming};
use super::plugs::{HttpFindings, HttpStep, read_keys};
use super::rule::RequestText;
use crate::dialogue::signs::PowerSign;
use crate::dialogue::words;
use crate::escape::escape_controls;
use crate::follow::{DelayBounds, OrderEffect};
use crate::note::{Certainty, LearnNote};
use crate::story::EvidenceLine;
use fencelab_devices::Power;

/// One kind of request about a plug: its status, an order, or another one that names it.
pub(super) struct RequestKind<'f, 'a> {
    pub(super) name: String,
    pub(super) effect: Option<OrderEffect>,
    /// A step of this kind for each plug that has one.
    pub(super) samples: Vec<(&'a str, &'f HttpStep<'a>)>,
    /// The request for any plug, if all kinds have one.
    pub(super) general: Option<GeneralRequest>,
}

/// The plugs of a web server, and its requests about them.
pub(super) struct HttpModel<'f, 'a> {
    pub(super) kinds: Vec<RequestKind<'f, 'a>>,
    pub(super) plugs: Vec<String>,
    pub(super) columns: Vec<Rc<ListedColumn>>,
    /// The powers at the start of each recording, as far as it shows them.
    pub(super) starts: Vec<BTreeMap<String, Power>>,
}

fn requests<'f, 'a>(samples: &[(&'a str, &'f HttpStep<'a>)]) -> Vec<(&'a str, &'f RequestText)> {
    samples.iter().map(|(plug, step)| (*plug, &step.request)).collect()
}

impl<'f, 'a> HttpModel<'f, 'a> {
    /// `given` are the plugs that the user has named, and `files` is the number of recordings.
    ///
    /// A rule is a recorded request with a placeholder for the plug. Plugs that were not recorded are added
    /// only if every kind of request has a rule.
    pub(super) fn new(
        found: &'f HttpFindings<'a>,
        given: &[String],
        files: usize,
        notes: &mut Vec<LearnNote>,
    ) -> Self {
        let columns = columns(found);
        let mut kinds = request_kinds(found, &columns);
        let has_rule = !kinds.is_empty() && kinds.iter().all(|kind| kind.general.is_some());
        if !has_rule {
            kinds.iter_mut().for_each(|kind| kind.general = None);
        }

        // Collect the plugs that the answers show, and the power with which each starts.
        let status = kinds.iter().find(|kind| kind.effect.is_none()).and_then(|kind| kind.general.as_ref());
        let mut starts = vec![BTreeMap::new(); files];
        let mut listed: Vec<String> = Vec::new();
        let mut known = BTreeSet::new();
        let mut has_list = false;
        for step in &found.steps {
            if let (Some(effect), Some(plug)) = (found.effect(step), step.plug()) {
                // Unless an earlier answer has shown it, the plug is presumed to have needed the order.
                let before = if effect == OrderEffect::On { Power::Off } else { Power::On };
                starts[step.file].entry(plug.to_owned()).or_insert(before);
            }
            let shown = found.shown(step, status);
            has_list |= !step.rows.is_empty();
            listed.extend(
                step.rows.iter().map(|row| row.plug.clone()).filter(|plug| known.insert(plug.clone())),
            );
            for (plug, power) in shown {
                if known.insert(plug.clone()) {
                    listed.push(plug.clone());
                }
                starts[step.file].entry(plug).or_insert(power);
            }
        }

        // The draft has the recorded plugs, and their neighbours if a rule says how requests name those.
        let mut neighbours: Vec<&String> = Vec::new();
        if has_rule {
            if !has_list {
                neighbours.extend(given);
            }
            neighbours.extend(&listed);
            neighbours.retain(|plug| {
                kinds
                    .iter()
                    .all(|kind| kind.general.as_ref().is_some_and(|rule| rule.naming.id(plug).is_some()))
            });
        }
        let mut plugs: Vec<String> = Vec::new();
        for plug in neighbours.into_iter().map(String::as_str).chain(found.recorded.iter().copied()) {
            let plug = plug.to_owned();
            if !plugs.contains(&plug) {
                plugs.push(plug);
            }
        }
        if plugs.iter().all(|plug| plug.parse::<u32>().is_ok()) {
            plugs.sort_by_key(|plug| plug.parse::<u32>().ok());
        }

        // Say how complete these plugs are.
        let is_single = found.steps.iter().filter_map(|step| step.act).all(|act| act.plug.is_none());
        let (certainty, text) = match (has_rule, has_list || !given.is_empty()) {
            (true, true) => (
                Certainty::Likely,
                format!("the draft assumes that the recorded requests work for all {} plugs", plugs.len()),
            ),
            (true, false) => (
                Certainty::Unknown,
                "the recordings do not show whether there are more plugs; record a command \
                 that lists them, or name them with `learn --plugs`"
                    .to_owned(),
            ),
            (false, _) => {
                let text = "the recordings do not show how requests name other plugs, so the draft has only the \
                    recorded plugs; record an off and an on of each additional plug";
                (Certainty::Unknown, text.to_owned())
            }
        };
        let omits_plugs = found.signs.first().is_some_and(PowerSign::is_absence)
            && found.statuses().iter().all(|(_, step)| !step.form.names_plug);
        let text = if omits_plugs {
            "the draft has only the recorded plug; other plugs cannot be \
             learned, because the device's answer omits some plugs"
                .to_owned()
        } else {
            text
        };
        if !is_single {
            notes.push(LearnNote::new(certainty, "plugs", text));
        }
        note_lost_plugs(found, &listed, &plugs, notes);
        add_order_variants(found, &columns, plugs.len() == 1, &mut kinds);
        if plugs.len() > 1 && has_rule {
            add_lookups(found, &columns, &mut kinds);
        }

        let mut model = Self { kinds, plugs, columns, starts };
        for step in found.steps.iter().filter(|step| step.shows.is_none() && found.effect(step).is_none()) {
            if let Some((plug, state)) = further_states::find(found, &model, step)
                && let Some(power) = state.power
            {
                model.starts[step.file].entry(plug).or_insert(power);
            }
        }
        model
    }
}

/// Names the listed plugs that the draft lacks, and those whose state it cannot keep.
fn note_lost_plugs(
    found: &HttpFindings<'_>,
    listed: &[String],
    plugs: &[String],
    notes: &mut Vec<LearnNote>,
) {
    let lost = Vec::from_iter(listed.iter().filter(|plug| !plugs.contains(plug)).map(String::as_str));
    if !lost.is_empty() {
        let text = format!(
            "the device also lists {}, which the draft lacks; record \
             an off and an on of each missing plug",
            escape_controls(&lost.join(", "))
        );
        notes.push(LearnNote::new(Certainty::Unknown, "plugs", text));
    }

    let mut seen = BTreeSet::from_iter(found.recorded.iter().copied());
    for (step, row) in found.steps.iter().flat_map(|step| step.rows.iter().map(move |row| (step, row))) {
        if let Some(state) = row.state.as_ref().filter(|state| state.power.is_none())
            && plugs.contains(&row.plug)
            && seen.insert(&row.plug)
        {
            let (plug, word) = (escape_controls(&row.plug), &step.answer()[state.range.clone()]);
            let text = format!(
                "plug {plug} shows {word:?}, whose meaning is not known; the draft shows it as on or off"
            );
            notes.push(
                LearnNote::new(Certainty::Unknown, "plugs", text).with_evidence([&step.exchange.place]),
            );
        }
    }
}

/// Adds the orders that have the same effect as an earlier one, as the off within a reboot may.
fn add_order_variants<'f, 'a>(
    found: &'f HttpFindings<'a>,
    columns: &[Rc<ListedColumn>],
    is_single: bool,
    kinds: &mut Vec<RequestKind<'f, 'a>>,
) {
    for effect in [OrderEffect::Off, OrderEffect::On, OrderEffect::Cycle] {
        let variants = (1..).map(|variant| (variant, found.orders_of(effect, variant)));
        for (variant, samples) in variants.take_while(|(_, samples)| !samples.is_empty()) {
            let general = naming::general(&requests(&samples), &[])
                .or_else(|| naming::listed(&requests(&samples), columns));
            if general.is_some() || is_single {
                let name = format!("{}_{}", effect.name(), variant + 1);
                kinds.push(RequestKind { name, effect: Some(effect), samples, general });
            }
        }
    }
}

/// Returns the recorded kinds of requests about a plug: its status, and the order for each effect.
fn request_kinds<'f, 'a>(
    found: &'f HttpFindings<'a>,
    columns: &[Rc<ListedColumn>],
) -> Vec<RequestKind<'f, 'a>> {
    let mut kinds = Vec::new();
    // `None` stands for the status. Comparing an order with its opposite shows which number is not the plug.
    for (effect, opposite) in [
        (None, None),
        (Some(OrderEffect::Off), Some(OrderEffect::On)),
        (Some(OrderEffect::On), Some(OrderEffect::Off)),
        (Some(OrderEffect::Cycle), Some(OrderEffect::Off)),
    ] {
        let samples = effect.map_or_else(|| found.statuses(), |effect| found.orders_of(effect, 0));
        let opposite = opposite.map(|effect| found.orders_of(effect, 0)).unwrap_or_default();
        let general = naming::general(&requests(&samples), &requests(&opposite))
            .or_else(|| naming::listed(&requests(&samples), columns))
            // A cycle may be written quite unlike an off.
            .or_else(|| {
                naming::general(&requests(&samples), &[])
                    .filter(|way| effect == Some(OrderEffect::Cycle) && way.naming == PlugNaming::Name)
            });
        if !samples.is_empty() {
            kinds.push(RequestKind {
                name: effect.map_or("status", OrderEffect::name).to_owned(),
                effect,
                samples,
                general,
            });
        }
    }
    kinds
}

/// Returns the values of the recorded lists that are different for each plug, and the same in each answer.
fn columns(found: &HttpFindings<'_>) -> Vec<Rc<ListedColumn>> {
    // The texts that were seen, by request and path, and then by plug.
    let mut fields: BTreeMap<(usize, &str), BTreeMap<&str, BTreeSet<&str>>> = BTreeMap::new();
    for (step, row) in found.steps.iter().flat_map(|step| step.rows.iter().map(move |row| (step, row))) {
        let is_state = |place: &std::ops::Range<usize>| {
            row.state.as_ref().is_some_and(|state| place.contains(&state.range.start))
        };
        for (path, (text, _)) in row.fields.iter().filter(|(_, (_, place))| !is_state(place)) {
            fields.entry((step.key, path)).or_default().entry(&row.plug).or_default().insert(text);
        }
    }
    let mut columns: Vec<Rc<ListedColumn>> = Vec::new();
    for ((_, path), by_plug) in fields {
        let distinct: BTreeSet<&&str> = by_plug.values().flatten().collect();
        let values: BTreeMap<String, String> = by_plug
            .iter()
            .filter_map(|(plug, texts)| Some(((*plug).to_owned(), (*texts.first()?).to_owned())))
            .collect();
        // A column must add something to the names of the plugs and to the columns that are known.
        let is_new = values.iter().any(|(plug, text)| plug != text)
            && columns.iter().all(|column| column.values != values);
        let is_stable = by_plug.values().all(|texts| texts.len() == 1);
        let is_word = |text: &String| {
            words::usual_meaning(text).is_some() || ["true", "false"].contains(&text.as_str())
        };
        if is_new
            && is_stable
            && values.len() > 1
            && distinct.len() == values.len()
            && !values.values().any(is_word)
        {
            let field = last_name(path);
            let mut name = format!("listed_{}", field.replace(|c: char| !c.is_ascii_alphanumeric(), "_"));
            if columns.iter().any(|column| column.name == name) {
                name += &format!("_{}", columns.len());
            }
            columns.push(Rc::new(ListedColumn { name, field, values }));
        }
    }
    columns
}

/// Adds the further requests that name the plug of their action, such as a search for its id.
fn add_lookups<'f, 'a>(
    found: &'f HttpFindings<'a>,
    columns: &[Rc<ListedColumn>],
    kinds: &mut Vec<RequestKind<'f, 'a>>,
) {
    let is_about_no_plug = |step: &HttpStep<'_>| {
        step.act.is_none_or(|act| act.plug.is_none()) || step.request.logs_in() && step.form.weight == 0
    };
    let mut seen = BTreeSet::new();
    let mut count = 0;
    // The last answer counts, because a client may wait for a job to end.
    for step in found.steps.iter().rev().filter(|step| !is_about_no_plug(step) && seen.insert(step.key)) {
        let Some(plug) = step.plug() else { continue };
        let rules = || kinds.iter().filter_map(|kind| kind.general.as_ref());
        if found.effect(step).is_some() || rules().any(|rule| rule.fits(plug, &step.request)) {
            continue;
        }
        // A number may stand in a request for another reason, so it must be written as in a request that is known to name the plug.
        let is_likely = |way: &GeneralRequest| {
            way.naming.id(plug).is_some_and(|id| words::is_distinctive(&id))
                || rules().any(|rule| rule.naming == way.naming && rule.label == way.label)
        };
        let by_name = naming::general(&[(plug, &step.request)], &[]).filter(is_likely);
        let general = by_name.or_else(|| naming::listed(&[(plug, &step.request)], columns).filter(is_likely));
        if general.is_some() {
            count += 1;
            kinds.push(RequestKind {
                name: format!("lookup_{count}"),
                effect: None,
                samples: vec![(plug, step)],
                general,
            });
        }
    }
}

/// Returns the bounds on the time from the orders with this goal to their result, and the state that is shown in between.
pub(super) fn delay<'a>(
    found: &HttpFindings<'a>,
    power: Power,
) -> (DelayBounds, Option<(&'a str, EvidenceLine)>) {
    let mut delay = DelayBounds::default();
    let mut turning = None;
    // A job may repeat the name of its order before the plug has followed, so the requests of a status count if there are any.
    let read = read_keys(&found.steps);
    let has_status = found.signs.iter().any(|sign| read.contains(&sign.key));
    let is_trusted = |step: &HttpStep<'_>| !has_status || read.contains(&step.key);
    for (index, order) in found.steps.iter().enumerate() {
        if found.effect(order) != Some(OrderEffect::from_power(power))
            || !order.act.is_some_and(|act| act.has_succeeded())
        {
            continue;
        }
        let later = found.steps[index + 1..]
            .iter()
            .take_while(|step| step.file == order.file && found.effect(step).is_none());
        for reading in later.filter(|step| step.plug() == order.plug() && is_trusted(step)) {
            let state = found.transitional_state(reading);
            if reading.shows.is_none() && state.is_none() {
                continue;
            }
            turning = turning.or(state.map(|state| (state, reading.exchange.place.clone())));
            let elapsed = reading.exchange.at.saturating_sub(order.exchange.at);
            let shows_new_power = reading.shows == Some(power);
            delay.add_reading(elapsed, &reading.exchange.place, shows_new_power);
            if shows_new_power {
                break;
            }
        }
    }
    (delay, turning)
}
