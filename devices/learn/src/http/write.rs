//! Writes a learnt web server as a `device.toml`.
//!
//! Each kind of request about a plug, such as its status or its off, gets one request table for all plugs if
//! a rule says how it names them, and otherwise one for each recorded plug. A column is a key such as
//! `plug.off_id`, with one value for each plug.

use std::collections::HashSet;

use fencelab_devices::Power;
use toml_edit::{Item, Table, Value};

use super::answer::{AnswerTemplate, AnswerWriter, PlugFields};
use super::login::LearntLogin;
use super::model::{self, HttpModel, RequestKind};
use super::naming::{self, GeneralRequest, PlugNaming};
use super::plugs::{HttpFindings, HttpStep};
use super::refusals::Refusals;
use super::response::ResponseWriter;
use super::rule::RequestText;
use crate::description::{self, Description};
use crate::device::{LearnOptions, NamedTranscript};
use crate::escape::escape_controls;
use crate::follow::OrderEffect;
use crate::note::{Certainty, LearnNote};
use crate::timing;
use crate::values::{TableEdits, dotted, false_because, in_braces, list, number_or_template, table};

/// The pattern for the name of a plug that the device does not have.
const ANY_NAME: &str = "[-.0-9A-Z_a-z]+";

pub(super) fn write<'a>(
    found: &HttpFindings<'_>,
    model: &HttpModel<'_, '_>,
    login: &LearntLogin,
    refusals: &Refusals,
    transcripts: &'a [NamedTranscript],
    options: &LearnOptions,
    notes: &mut Vec<LearnNote>,
) -> Description<'a> {
    let start = |plug| model.starts.iter().find_map(|start| start.get(plug)).copied().unwrap_or(Power::On);
    let mut plant =
        table! { "plugs" => description::plugs(model.plugs.iter().map(|plug| (plug, start(plug)))) };

    let sign = found.signs.first();
    let (on, off) = sign.map_or(("on", "off"), |sign| (sign.on, sign.off));
    let mut words = table! { "on" => on, "off" => off };
    for power in [Power::Off, Power::On] {
        if model.kinds.iter().any(|kind| kind.effect == Some(OrderEffect::from_power(power))) {
            let (delay, state) = model::delay(found, power);
            timing::add_delay(&mut plant, &power.to_string(), timing::switching(power), &delay);
            notes.push(timing::note(timing::switching(power), &delay));
            if let Some((state, place)) = state {
                words.set(&format!("turning-{power}"), sign.and(Some(state)));
                notes.push(timing::state_note(state, power, &place));
            }
        }
    }
    describe(found, model, notes);

    let links = || transcripts.iter().map(|named| &named.transcript.header.link);
    let requests = RequestTables::new(AnswerWriter { found, model }, login, refusals);
    let face = table! {
        "plain" => links().all(|link| link.protocol == "http"),
        // Some agents know only one port.
        "port" => links().find_map(|link| link.port).filter(|port| ![0, 80, 443].contains(port)),
        "words" => in_braces(words),
        "login" => login.value(),
        "errors" => dotted(login_errors(login, refusals)),
        "plug" => dotted(requests.columns),
        "request" => requests.tables,
    };
    let mut device = description::device(transcripts, options, None);
    device.set("unchecked-login", login.unchecked());
    Description { transcripts, device, plant, face: ("http", face) }
}

/// Returns the recorded answers to a missing login and to a wrong one.
fn login_errors(login: &LearntLogin, refusals: &Refusals) -> Table {
    let mut errors = Table::new();
    for (name, exchange) in [("http-401", &refusals.challenge), ("wrong-login", &refusals.wrong_login)] {
        let Some(exchange) = exchange else { continue };
        let mut response = exchange.response.clone();
        let challenge =
            refusals.challenge.as_ref().and_then(|first| first.response.headers.get("www-authenticate"));
        if login.has_digest() {
            // The draft makes its own challenges.
            response.headers.remove("www-authenticate");
        } else if challenge.is_some()
            && response.headers.get("www-authenticate").is_none()
            && login.has_basic()
        {
            // A request without a login gets this answer too, and its client waits for the challenge.
            continue;
        }
        errors.set(name, ResponseWriter { knows_token: false }.refusal(&response, None));
    }
    errors
}

/// Adds the notes about the status and the orders.
fn describe(found: &HttpFindings<'_>, model: &HttpModel<'_, '_>, notes: &mut Vec<LearnNote>) {
    if found.signs.is_empty() {
        let text = "no answer shows the power state, so the power commands were \
             identified only by their names and the marked actions";
        notes.push(LearnNote::new(Certainty::Unknown, "status", text));
    }
    for plug in &found.recorded {
        let Some(sign) = found.signs.iter().find(|sign| sign.plug == *plug) else { continue };
        let shows =
            |power| found.steps.iter().find(|step| step.plug() == Some(plug) && step.shows == Some(power));
        let places = [Power::On, Power::Off].into_iter().filter_map(shows).map(|step| &step.exchange.place);
        let text = format!("plug {plug} shows {:?} when it is on and {:?} when it is off", sign.on, sign.off);
        notes.push(LearnNote::new(Certainty::Likely, "status", text).with_evidence(places));
    }
    for effect in [OrderEffect::Off, OrderEffect::On, OrderEffect::Cycle] {
        let kind = model.kinds.iter().find(|kind| kind.effect == Some(effect));
        for (_, step) in kind.iter().flat_map(|kind| &kind.samples) {
            let certainty =
                found.orders.orders.get(&step.key).map_or(Certainty::Likely, |(_, certainty)| *certainty);
            let request = &step.exchange.request;
            let text =
                format!("`{} {}` {}", request.method, escape_controls(&request.target), effect.describe());
            notes.push(LearnNote::new(certainty, "orders", text).with_evidence([&step.exchange.place]));
        }
        let has_order = |plug: &str| {
            kind.is_some_and(|kind| {
                kind.general.is_some() || kind.samples.iter().any(|(sampled, _)| *sampled == plug)
            })
        };
        for plug in found.recorded.iter().filter(|plug| effect != OrderEffect::Cycle && !has_order(plug)) {
            let text = format!(
                "no command for power {} of plug {plug} was found, so the \
                 draft does not support that action",
                effect.name()
            );
            notes.push(LearnNote::new(Certainty::Unknown, "orders", text));
        }
    }
}

/// Returns the value that keeps the guard from passing a request that is not known to be harmless. A plain GET may switch, too.
fn harmless(found: &HttpFindings<'_>, step: &HttpStep<'_>) -> Option<Value> {
    let same = || found.steps.iter().filter(|other| other.key == step.key);
    let reads = same().any(|other| other.shows.is_some() || other.act.is_some_and(|act| act.is_reading));
    let only_logs_in = step.request.logs_in() && step.form.weight == 0;
    if found.orders.is_suspect(step.key) || found.effect(step).is_some() {
        Some(false_because(
            "This request may switch a plug. If it does, write `orders` in place of this line.",
        ))
    } else if only_logs_in || reads && !found.orders.is_unproven(step.key) {
        None
    } else {
        Some(false_because("No status query used this request. Remove this line if it never changes power."))
    }
}

/// The tables `[[face.http.request]]`.
struct RequestTables<'f, 'a> {
    answers: AnswerWriter<'f, 'a>,
    /// The ids by which each kind of request names each plug, and the further values that answers show.
    columns: Table,
    tables: Vec<Table>,
    /// The identities of the recorded requests that are described.
    known: HashSet<String>,
    login: &'f LearntLogin,
    refusals: &'f Refusals,
}

impl<'f, 'a> RequestTables<'f, 'a> {
    /// Describes the requests about plugs, and then all other recorded requests.
    fn new(answers: AnswerWriter<'f, 'a>, login: &'f LearntLogin, refusals: &'f Refusals) -> Self {
        let model = answers.model;
        let mut requests = Self {
            answers,
            columns: Table::new(),
            tables: Vec::new(),
            known: HashSet::new(),
            login,
            refusals,
        };
        for kind in &model.kinds {
            match &kind.general {
                Some(general) => requests.add_general(kind, general),
                None => requests.add_for_each(kind),
            }
        }
        requests.add_others();
        // These come last, because their patterns also fit other addresses.
        for kind in &model.kinds {
            requests.add_missing_plug(kind);
        }
        requests.add_listed_columns();
        requests
    }

    /// Adds the recorded requests that no earlier table answers.
    fn add_others(&mut self) {
        let AnswerWriter { found, model } = self.answers;
        // The last answer counts, because a client may wait for a job to end. One that shows the power comes first.
        let mut others: Vec<&HttpStep<'_>> = found.steps.iter().rev().collect();
        others.sort_by_key(|step| (step.shows.is_none(), step.file));
        for step in others {
            let mut rules = model.kinds.iter().filter_map(|kind| kind.general.as_ref());
            let is_covered = rules.any(|rule| rule.plug_of(&step.request).is_some());
            if !is_covered && self.known.insert(step.request.identity()) {
                let answer = self.answers.template(step, None);
                self.add(
                    step,
                    step.request.keys(""),
                    &table! { "harmless" => harmless(found, step) },
                    &answer,
                );
            }
        }
    }

    /// Adds those columns of lists to which a request refers.
    fn add_listed_columns(&mut self) {
        let model = self.answers.model;
        for column in &model.columns {
            if self.tables.iter().any(|request| uses_column(request, &column.name)) {
                let values =
                    model.plugs.iter().map(|plug| column.values.get(plug).map_or("", String::as_str));
                self.columns.set(&column.name, list(values));
            }
        }
    }

    /// Adds the column of a kind's ids, unless they are the names of the plugs. Returns the keys that the kind's requests get.
    fn add_column(&mut self, kind: &RequestKind<'_, '_>, id: impl Fn(&str) -> Option<String>) -> Table {
        let mut role = table! { "name" => kind.name.to_string() };
        let plugs = &self.answers.model.plugs;
        if let Some(PlugNaming::Listed(column)) = kind.general.as_ref().map(|general| &general.naming) {
            role.set("plug-by", &column.name);
        } else if plugs.iter().any(|plug| id(plug).is_some_and(|id| id != *plug)) {
            let column = format!("{}_id", kind.name);
            self.columns.set(&column, list(plugs.iter().map(|plug| id(plug).unwrap_or_default())));
            role.set("plug-by", column);
        }
        match kind.effect {
            Some(effect) => role.set("orders", effect.name()),
            None => role.set(
                "harmless",
                kind.samples.iter().find_map(|(_, step)| harmless(self.answers.found, step)),
            ),
        }
        role
    }

    /// Adds the request for any plug. A recorded plug that is answered in another way gets its own before it.
    fn add_general(&mut self, kind: &RequestKind<'_, '_>, general: &GeneralRequest) {
        let mut role = self.add_column(kind, |plug| general.naming.id(plug));
        let has_column = role.contains_key("plug-by");
        role.set("absent", self.absent(kind).map(|(answer, _)| answer));
        let template = |(plug, step): &(&str, &HttpStep<'_>)| {
            let mut fields: PlugFields = vec![((*plug).to_owned(), "id".to_owned())];
            if has_column
                && matches!(general.naming, PlugNaming::Number { .. })
                && let Some(id) = general.naming.id(plug)
            {
                fields.push((id, format!("{}_id", kind.name)));
            }
            self.answers.template(step, Some(&fields))
        };
        let mut answers: Vec<_> = kind.samples.iter().map(|sample| (sample, template(sample))).collect();
        // A high number is least likely to stand in an answer for another reason.
        answers.sort_by_key(|((plug, _), _)| plug.parse::<u32>().ok());
        let Some(((_, usual_step), usual)) = answers.last() else { return };
        for ((plug, step), answer) in &answers {
            self.known.insert(step.request.identity());
            if answer != usual {
                let id = regex::escape(&general.naming.id(plug).unwrap_or_default());
                self.add(step, general.request.keys(&id), &role, answer);
            }
        }
        let ids: Vec<String> =
            self.answers.model.plugs.iter().filter_map(|plug| general.naming.id(plug)).collect();
        let escaped = || ids.iter().map(|id| regex::escape(id));
        let patterns: Vec<String> = if general.request.repeats_plug() {
            // One pattern cannot say that two places are equal.
            escaped().collect()
        } else if ids.iter().all(|id| id.parse::<u32>().is_ok()) {
            vec![r"\d+".to_owned()]
        } else {
            // A pattern for any name would also take the other addresses of the server.
            vec![escaped().collect::<Vec<_>>().join("|")]
        };
        for pattern in patterns {
            self.add(usual_step, general.request.keys(&pattern), &role, usual);
        }
    }

    /// Returns the recorded answer for a missing plug, and the id that was asked for.
    fn absent(&self, kind: &RequestKind<'_, '_>) -> Option<(Value, String)> {
        let general = kind.general.as_ref()?;
        let writer = ResponseWriter { knows_token: self.login.knows_token(kind.samples.first()?.1) };
        self.refusals.missing_plug.iter().find_map(|(plug, exchange)| {
            let request = RequestText::new(&exchange.request, &[], Some(plug));
            let id = general.id_in(&request, plug)?;
            Some((writer.refusal(&exchange.response, Some(id)), id.to_owned()))
        })
    }

    /// Adds a request for any other name of a plug, if the answer to one was recorded.
    fn add_missing_plug(&mut self, kind: &RequestKind<'_, '_>) {
        let (Some(general), Some((plug, step))) = (&kind.general, kind.samples.first()) else { return };
        let Some((absent, id)) = self.absent(kind) else { return };
        // The usual request takes any number.
        if general.naming.id(plug).iter().chain([&id]).all(|id| id.parse::<u32>().is_ok()) {
            return;
        }

        // No plug has an id in this column, so the answer is always `absent`.
        let column = format!("{}_missing", kind.name);
        self.columns.set(&column, "");
        let mut request = general.request.keys(ANY_NAME);
        request.extend(table! { "name" => &column, "plug-by" => &column, "absent" => absent });
        request.extend(self.login.request_keys(step));
        self.tables.push(request);
    }

    /// Adds a request for each recorded plug. One that names no plug is left to the other requests, unless it is an order.
    fn add_for_each(&mut self, kind: &RequestKind<'_, '_>) {
        let steps = &self.answers.found.steps;
        let is_about_plug =
            |step: &&HttpStep<'_>| step.shows.is_some() || self.answers.found.effect(step).is_some();
        // The word that names a plug is the one that the requests for other plugs lack.
        let find_id = |(plug, step): &(&str, &HttpStep<'_>)| {
            let same_kind: Vec<&RequestText> = kind
                .samples
                .iter()
                .filter(|(other, _)| other != plug)
                .map(|(_, other_step)| &other_step.request)
                .collect();
            let any_kind = || {
                steps
                    .iter()
                    .filter(is_about_plug)
                    .filter(|other| other.plug() != Some(plug))
                    .map(|other| &other.request)
                    .collect()
            };
            naming::own_word(plug, &step.request, &if same_kind.is_empty() { any_kind() } else { same_kind })
        };
        let named: Vec<Option<(RequestText, String)>> = kind.samples.iter().map(find_id).collect();
        let id = |plug: &str| {
            let index = kind.samples.iter().position(|(sampled, _)| *sampled == plug)?;
            named[index].as_ref().map(|(_, id)| id.clone())
        };
        let role = self.add_column(kind, id);
        for ((_, step), named) in kind.samples.iter().zip(&named) {
            let keys = match named {
                Some((request, id)) => request.keys(&regex::escape(id)),
                None if kind.effect.is_some() || self.answers.model.plugs.len() == 1 => step.request.keys(""),
                None => continue,
            };
            self.known.insert(step.request.identity());
            let answer = self.answers.template(step, Some(&Vec::new()));
            self.add(step, keys, &role, &answer);
        }
    }

    /// Appends one request table. `request` has the keys that match it, and `role` those that say what it does.
    fn add(&mut self, step: &HttpStep<'_>, mut request: Table, role: &Table, answer: &AnswerTemplate) {
        request.extend(role);
        if role.contains_key("orders") {
            request.extend(self.answers.result_key(step));
        }
        request.extend(self.login.request_keys(step));

        let writer = ResponseWriter { knows_token: self.login.knows_token(step) };
        request.extend(table! {
            "status" => number_or_template(&answer.status),
            "headers" => writer.headers(&step.exchange.response),
            "say" => writer.text(&answer.say),
            "source" => &step.exchange.place,
        });
        self.tables.push(request);
    }
}

fn uses_column(request: &Table, column: &str) -> bool {
    let text = |key| request.get(key).and_then(Item::as_str).unwrap_or_default();
    text("plug-by") == column || text("say").contains(&format!("plug.{column} "))
}
