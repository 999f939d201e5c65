//! Finds the requests that read and switch each plug, and the plugs that the recordings only show.
//!
//! The exchanges become steps, in which `dialogue` finds the signs and the orders. A sign is the word of an
//! answer that shows the power of a plug. A run is a marked action with its steps.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::document::{Document, last_name};
use super::naming::{self, GeneralRequest};
use super::page::PageLayout;
use super::rows::{self, ListSearch, PlugRow};
use super::rule::RequestText;
use super::{MarkedRecording, further_states, plug_name, unconfirmed};
use crate::device::StateWords;
use crate::dialogue::causes::{self, FoundOrders};
use crate::dialogue::listing::{self, ListLayout};
use crate::dialogue::signs::{self, PowerSign};
use crate::dialogue::words::{self, AnswerWord};
use crate::dialogue::{MarkedRun, RequestForm, RunStep, marks};
use crate::error::LearnError;
use crate::follow::OrderEffect;
use crate::http::exchange::ParsedExchange;
use crate::story::{ActionGoal, AgentAction};
use fencelab_devices::Power;
use fencelab_devices::protocol::http::{form_fields, line};

/// The least length of a text that may identify a session.
pub(super) const SESSION_LENGTH: usize = 8;
/// The number of exchanges at the start of a recording that may give out a session.
const LOGIN_EXCHANGES: usize = 3;
const NOT_FOUND: u16 = 404;
/// The verbs with which the name of a remote procedure says that it only reads.
const READING_VERBS: [&str; 3] = ["Describe", "Get", "List"];

/// A recorded exchange, with what was found out about it.
pub(super) struct HttpStep<'a> {
    /// The index of its recording.
    pub(super) file: usize,
    pub(super) act: Option<&'a AgentAction>,
    pub(super) exchange: &'a ParsedExchange,
    pub(super) request: RequestText,
    /// A number that equal requests share, also if each names the plug of its action.
    pub(super) key: usize,
    pub(super) form: RequestForm,
    /// The power that it shows for the plug of its action.
    pub(super) shows: Option<Power>,
    /// Its answer, if that is JSON or XML.
    pub(super) document: Option<Document<'a>>,
    /// The words of its answer, in the order of their positions.
    pub(super) words: Vec<AnswerWord<'a>>,
    /// The plugs in its answer, if that lists several.
    pub(super) rows: Vec<PlugRow<'a>>,
}

impl<'a> HttpStep<'a> {
    pub(super) fn plug(&self) -> Option<&'a str> {
        self.act.map(plug_name)
    }

    pub(super) fn answer(&self) -> &'a str {
        content(self.exchange)
    }

    pub(super) fn is_in_action_of(&self, other: &Self) -> bool {
        self.act.map(std::ptr::from_ref) == other.act.map(std::ptr::from_ref)
    }

    pub(super) fn own_row(&self) -> Option<&PlugRow<'a>> {
        self.rows.iter().find(|row| Some(row.plug.as_str()) == self.plug())
    }

    /// Returns the path and the text of the value of JSON or XML that has this offset.
    pub(super) fn value_at(&self, offset: usize) -> Option<(&str, &'a str)> {
        let value = self.document.as_ref()?.values.iter().find(|value| value.range.contains(&offset))?;
        Some((&value.path, value.text))
    }

    /// Returns whether it is about the same plug as a status, and its answer has the same words up to the sign.
    fn is_answered_like(&self, status: &Self, sign: &PowerSign<'_>) -> bool {
        let rest = self.exchange.request.target.strip_prefix(status.exchange.request.target.as_str());
        let extends_status = rest.is_some_and(|rest| rest.starts_with(['?', '&']));
        let [prefix, status_prefix] = [self, status].map(|step| {
            let before = step.words.iter().take_while(|word| word.position < sign.position);
            before.map(|word| word.text).collect::<Vec<_>>()
        });
        // A bare word may only repeat the order.
        (self.form.names_plug || extends_status)
            && self.words.len() == status.words.len()
            && prefix == status_prefix
            && (!prefix.is_empty() || self.document.is_some())
    }
}

/// What the recordings say about the requests of a web server.
pub(super) struct HttpFindings<'a> {
    pub(super) steps: Vec<HttpStep<'a>>,
    /// The words that show the power, with the most trusted first: those of requests that an action which
    /// only reads has made, and among them those of the most frequent request.
    pub(super) signs: Vec<PowerSign<'a>>,
    pub(super) orders: FoundOrders,
    /// Whether the usual reading is a list of all plugs.
    is_list: bool,
    /// The plugs whose power was read, or that were switched.
    pub(super) recorded: Vec<&'a str>,
}

pub(super) fn content(exchange: &ParsedExchange) -> &str {
    std::str::from_utf8(&exchange.response.body).unwrap_or_default()
}

/// Finds the readings and the orders.
pub(super) fn find<'a>(
    recordings: &'a [MarkedRecording],
    known: Option<&StateWords>,
) -> Result<HttpFindings<'a>, LearnError> {
    let acts = || recordings.iter().flat_map(|marked| &marked.acts);
    let first_act = acts().min_by_key(|act| act.is_reading).ok_or(LearnError::NoMarks)?;
    LearnError::limit(acts().map(plug_name).collect::<BTreeSet<_>>().len())?;
    let mut steps = steps(recordings);
    let mut runs = runs(&steps);
    let mut signs = signs::find(&mut runs, known);
    let uses = |sign: &PowerSign<'_>| {
        steps.iter().filter(|step| step.key == sign.key && step.plug() == Some(sign.plug)).count()
    };
    // A job may repeat the name of its order, and be asked more often than the plug.
    let read = read_keys(&steps);
    signs.sort_by_cached_key(|sign| (!read.contains(&sign.key), std::cmp::Reverse(uses(sign))));
    let Some(sign) = signs.first() else {
        if let Some(orders) = unconfirmed::orders(&steps) {
            let recorded = recorded_plugs(&steps, &orders);
            return Ok(HttpFindings { steps, signs, orders, is_list: false, recorded });
        }
        let why = signs::NOT_FOUND.to_owned();
        return Err(LearnError::NoStatus { plug: plug_name(first_act).to_owned(), why });
    };
    // Refuse marks that name another plug than the one whose row changes.
    marks::check(&runs, &signs, |sign, step| match &steps[step.id].document {
        Some(document) if sign.plug.parse::<u32>().is_ok() => {
            let mut list = rows::columns(document, sign.word(&step.words)?.range.start)?;
            // A column that changes between two answers is a counter, and names no plug.
            for other in runs.iter().flat_map(|run| &run.steps).filter(|other| other.key == sign.key) {
                let document = steps[other.id].document.as_ref().zip(sign.word(&other.words));
                if let Some(later) =
                    document.and_then(|(document, word)| rows::columns(document, word.range.start))
                {
                    list.columns.retain(|column| later.columns.contains(column));
                }
            }
            Some(list)
        }
        Some(_) => None,
        None => listing::columns(sign, step.answer),
    })?;
    find_rows(&mut steps, &signs);
    let is_list = steps.iter().any(|step| step.key == sign.key && !step.rows.is_empty());
    // An order may be answered with the list of all plugs, or like the status of its plug, which then shows the change.
    for run in &mut runs {
        let status = run.steps.iter().find(|step| step.key == sign.key && step.shows.is_some() && !is_list);
        let status = status.map(|step| &steps[step.id]);
        for step in run.steps.iter_mut().filter(|step| !step.is_query) {
            step.shows = steps[step.id].own_row().and_then(PlugRow::power);
            if status.is_some_and(|status| steps[step.id].is_answered_like(status, sign)) {
                step.shows = sign.read(&step.words);
            }
        }
    }
    let mut orders = causes::find(&runs)?;
    unconfirmed::add_cycles(&steps, &mut orders);
    if orders.orders.is_empty() && orders.doubts.is_empty() {
        return Err(LearnError::NoOrder {
            plug: plug_name(first_act).to_owned(),
            place: first_act.place.clone(),
        });
    }
    for step in runs.iter().flat_map(|run| &run.steps).filter(|step| step.is_query) {
        steps[step.id].shows = step.shows;
    }
    let recorded = recorded_plugs(&steps, &orders);
    Ok(HttpFindings { steps, signs, orders, is_list, recorded })
}

/// Returns the plugs that were read or switched without an error.
fn recorded_plugs<'a>(steps: &[HttpStep<'a>], orders: &FoundOrders) -> Vec<&'a str> {
    let mut recorded = Vec::new();
    for step in steps.iter().filter(|step| step.shows.is_some() || orders.orders.contains_key(&step.key)) {
        if let Some(plug) = step.plug()
            && !recorded.contains(&plug)
            && step.exchange.response.status < 400
        {
            recorded.push(plug);
        }
    }
    recorded
}

/// Returns the keys of the requests that were made in an action that only reads.
pub(super) fn read_keys(steps: &[HttpStep<'_>]) -> BTreeSet<usize> {
    steps.iter().filter(|step| step.act.is_some_and(|act| act.is_reading)).map(|step| step.key).collect()
}

/// Notes in each step the plugs that its answer lists.
fn find_rows<'a>(steps: &mut [HttpStep<'a>], signs: &[PowerSign<'a>]) {
    // A list that omits plugs does not say which others there are.
    let Some(sign) = signs.first().filter(|sign| !sign.is_absence()) else { return };
    let Some(sample) = steps.iter().find(|step| step.key == sign.key && sign.read(&step.words).is_some())
    else {
        return;
    };
    let value = sign.word(&sample.words).and_then(|word| sample.value_at(word.range.start));
    let state_name = value.map(|(path, _)| last_name(path)).unwrap_or_default();
    let layout = if sample.document.is_none() { ListLayout::new(sign, sample.answer()) } else { None };
    let page =
        sign.word(&sample.words).and_then(|word| PageLayout::new(sign, sample.answer(), word.range.start));
    for step in steps {
        let is_wanted = step.act.is_some_and(|act| act.is_reading && act.goal == ActionGoal::Other);
        if let Some(document) = &step.document {
            let sign = signs.iter().find(|other| other.key == step.key).unwrap_or(sign);
            // An order may be answered with the list that has the sign.
            let offset = sign.word(&step.words).map(|word| word.range.start);
            step.rows =
                rows::find(document, &ListSearch { sign, state_name: &state_name, offset, is_wanted });
        } else {
            let mut cells =
                layout.as_ref().map(|layout| layout.cells(step.answer(), &step.words)).unwrap_or_default();
            if cells.is_empty() && is_wanted && words::usual_meaning(sign.on).is_some() {
                cells = ListLayout::search(sign, step.answer());
            }
            step.rows = page.as_ref().map(|page| page.rows(step.answer())).unwrap_or_default();
            if step.rows.len() < cells.len() {
                step.rows = cells.into_iter().map(|cell| PlugRow::from_cell(cell, sign)).collect();
            }
        }
    }
}

/// Returns the words of an answer. In JSON and XML, the number of its path in `paths` takes the place of a word's line.
fn split<'a>(
    answer: &'a str,
    document: Option<&Document<'a>>,
    paths: &mut HashMap<String, usize>,
) -> Vec<AnswerWord<'a>> {
    let Some(document) = document else { return words::split(answer) };
    let mut all = Vec::new();
    for value in &document.values {
        let next = paths.len();
        let path = *paths.entry(value.path.clone()).or_insert(next);
        all.extend(words::split(value.text).into_iter().enumerate().map(|(index, word)| AnswerWord {
            text: word.text,
            position: (path, index),
            range: value.range.start + word.range.start..value.range.start + word.range.end,
        }));
    }
    all.sort_by_key(|word| word.position);
    all
}

/// Returns the values that the same request gets anew in different recordings, and that the client sends back.
fn sessions(recordings: &[MarkedRecording]) -> Vec<&str> {
    let mut values: BTreeMap<(String, String), BTreeSet<&str>> = BTreeMap::new();
    for marked in recordings {
        let requests: Vec<String> =
            marked.recording.exchanges.iter().map(|exchange| line(&exchange.request)).collect();
        let logins = marked.recording.exchanges.iter().zip(&requests).take(LOGIN_EXCHANGES);
        for (index, (exchange, request)) in logins.enumerate() {
            for value in Document::parse(content(exchange)).into_iter().flat_map(|document| document.values) {
                // The client must first send it after this answer.
                let is_new = |text: &str| {
                    requests
                        .iter()
                        .position(|sent| sent.contains(text))
                        .is_some_and(|first_use| first_use > index)
                };
                if value.text.len() >= SESSION_LENGTH && is_new(value.text) && !value.path.contains('[') {
                    values.entry((request.clone(), value.path)).or_default().insert(value.text);
                }
            }
        }
    }
    values.into_values().filter(|values| values.len() > 1).flatten().collect()
}

/// Turns the exchanges into steps, apart from refused logins. What each step shows and lists is filled in
/// later.
fn steps(recordings: &[MarkedRecording]) -> Vec<HttpStep<'_>> {
    let mut keys: BTreeMap<String, usize> = BTreeMap::new();
    let mut steps = Vec::new();
    let mut paths = HashMap::new();
    let sessions = sessions(recordings);
    for (file, marked) in recordings.iter().enumerate() {
        let index = crate::story::ActionIndex::new(&marked.acts);
        for exchange in marked.recording.exchanges.iter().filter(|exchange| exchange.response.status != 401) {
            let act = index.act(exchange.place.line).map(|act| &marked.acts[act]);
            let plug = act.and_then(|act| act.plug.as_deref());
            let request = RequestText::new(&exchange.request, &sessions, plug);
            let ways = plug.map(|plug| naming::ways(&request, plug)).unwrap_or_default();
            let by_name: Vec<&GeneralRequest> =
                ways.iter().filter(|way| way.naming == naming::PlugNaming::Name).collect();
            // If the name of the plug stands in exactly one place, the same request for other plugs gets the
            // same key.
            let identity = if let [way] = by_name[..] { way.request.identity() } else { request.identity() };
            let next = keys.len();
            let key = *keys.entry(identity).or_insert(next);
            let status = exchange.response.status;
            let document = Document::parse(content(exchange));
            let form = RequestForm {
                weight: weight(exchange, &request, !ways.is_empty()),
                names_plug: by_name.len() == 1,
                // What a server refuses has switched nothing.
                is_innocent: status >= 400,
                can_show_absence: status == NOT_FOUND || status < 400 && document.is_some(),
                ..RequestForm::default()
            };
            // The words of "not found" are about the error, and not about the plug.
            let words = if status == NOT_FOUND {
                Vec::new()
            } else {
                split(content(exchange), document.as_ref(), &mut paths)
            };
            let rows = Vec::new();
            steps.push(HttpStep {
                file,
                act,
                exchange,
                request,
                key,
                form,
                shows: None,
                document,
                words,
                rows,
            });
        }
    }
    steps
}

/// Returns how much a request looks like an order. GET should change nothing (RFC 9110, 9.2.1), but simple devices take orders
/// in its address.
fn weight(exchange: &ParsedExchange, request: &RequestText, may_name_plug: bool) -> u8 {
    let has_power_word =
        |text: &str| words::split(text).iter().any(|word| words::usual_meaning(word.text).is_some());
    let (path, query) = exchange.request.target.split_once('?').unwrap_or((&exchange.request.target, ""));
    let is_safe = ["GET", "HEAD", "OPTIONS"].contains(&exchange.request.method.as_str());
    let content = String::from_utf8_lossy(&exchange.request.body);
    let mut fields = [query, &content].into_iter().filter_map(form_fields).flatten();
    // A search, or a procedure such as `Action=DescribeInstances`, only reads.
    let only_asks = fields.any(|(name, value)| match name.trim_start_matches('$') {
        "filter" => is_safe,
        "Action" => READING_VERBS.iter().any(|verb| value.starts_with(verb)),
        _ => false,
    });
    let by_form = match is_safe {
        _ if only_asks => return 0,
        _ if request.logs_in() && !may_name_plug && !has_power_word(&request.decoded()) => return 0,
        true if has_power_word(query) => 2,
        true if has_power_word(path) || query.contains('=') => 1,
        true => return 0,
        false => 2,
    };
    by_form + u8::from(may_name_plug)
}

fn runs<'a>(steps: &[HttpStep<'a>]) -> Vec<MarkedRun<'a>> {
    let mut runs: BTreeMap<(usize, usize), MarkedRun<'a>> = BTreeMap::new();
    for (id, step) in steps.iter().enumerate() {
        let Some(act) = step.act else { continue };
        let run = runs.entry((step.file, act.begin)).or_insert(MarkedRun {
            act,
            plug: plug_name(act),
            steps: Vec::new(),
        });
        run.steps.push(RunStep {
            id,
            key: step.key,
            place: &step.exchange.place,
            request: format!("{} {}", step.exchange.request.method, step.exchange.request.target),
            answer: step.answer(),
            words: step.words.clone(),
            form: step.form,
            shows: None,
            is_query: false,
        });
    }
    runs.into_values().collect()
}

impl<'a> HttpFindings<'a> {
    pub(super) fn effect(&self, step: &HttpStep<'_>) -> Option<OrderEffect> {
        self.orders.orders.get(&step.key).map(|(effect, _)| *effect)
    }

    /// Returns the sign by which a step shows the power of its plug.
    pub(super) fn sign(&self, step: &HttpStep<'_>) -> Option<&PowerSign<'a>> {
        step.shows?;
        let same_request = || self.signs.iter().filter(|sign| sign.key == step.key);
        same_request().find(|sign| Some(sign.plug) == step.plug()).or(same_request().next())
    }

    /// Returns what a step shows in the place of the power of its plug, if that is neither on nor off.
    pub(super) fn transitional_state(&self, step: &HttpStep<'a>) -> Option<&'a str> {
        let sign = self.signs.iter().find(|sign| sign.key == step.key && Some(sign.plug) == step.plug())?;
        let word = sign.word(&step.words).filter(|word| sign.meaning(word.text).is_none())?;
        if step.exchange.response.status >= 400 {
            return None;
        }
        // If the sign is the first word of a value of JSON or XML, the whole value is the state.
        let (_, word_index) = sign.position;
        match step.value_at(word.range.start) {
            Some((_, value)) if word_index == 0 => Some(value),
            _ => Some(word.text),
        }
    }

    /// Returns the names of the values of JSON and XML that show power.
    pub(super) fn state_names(&self) -> BTreeSet<String> {
        let names = self.steps.iter().filter_map(|step| {
            let word = self.sign(step)?.word(&step.words)?;
            let (path, _) = step.value_at(word.range.start)?;
            Some(last_name(path))
        });
        names.collect()
    }

    /// Returns an order with this effect for each plug. If a plug has got different ones, `variant` chooses.
    pub(super) fn orders_of(&self, effect: OrderEffect, variant: usize) -> Vec<(&'a str, &HttpStep<'a>)> {
        let orders = self
            .steps
            .iter()
            .filter(|step| self.effect(step) == Some(effect) && step.exchange.response.status < 400);
        let chosen = self.recorded.iter().filter_map(|plug| {
            let mut keys = BTreeSet::new();
            let mut distinct =
                orders.clone().filter(|step| step.plug() == Some(plug) && keys.insert(step.key));
            Some((*plug, distinct.nth(variant)?))
        });
        chosen.collect()
    }

    /// Returns the usual reading of each plug, unless that is a list of all plugs.
    pub(super) fn statuses(&self) -> Vec<(&'a str, &HttpStep<'a>)> {
        if self.is_list {
            return Vec::new();
        }
        let first = |plug: &&'a str| {
            let mut readings =
                self.steps.iter().filter(|step| step.plug() == Some(plug) && step.shows.is_some());
            let sign = self.signs.iter().find(|sign| sign.plug == *plug);
            Some((*plug, readings.find(|step| sign.is_none_or(|sign| sign.key == step.key))?))
        };
        self.recorded.iter().filter_map(first).collect()
    }

    /// Returns the plugs whose power a step shows. `status` is the rule for reading any plug.
    pub(super) fn shown(&self, step: &HttpStep<'_>, status: Option<&GeneralRequest>) -> Vec<(String, Power)> {
        let mut shown: Vec<(String, Power)> =
            step.rows.iter().filter_map(|row| Some((row.plug.clone(), row.power()?))).collect();
        if shown.is_empty() {
            let of_neighbour = || {
                let plug = status?.plug_of(&step.request)?;
                let power = self.signs.first()?.read(&step.words);
                Some((plug, power.or_else(|| further_states::single_state(self, step)?.power)?))
            };
            if let (Some(plug), Some(power)) = (step.plug(), step.shows) {
                shown.push((plug.to_owned(), power));
            } else if let Some(neighbour) = of_neighbour() {
                shown.push(neighbour);
            }
        }
        shown
    }
}
