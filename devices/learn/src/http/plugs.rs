//! Finds the requests that read and switch each plug.

use std::collections::HashMap;

use super::{MarkedRecording, plug_name};
use crate::error::LearnError;
use crate::follow::DelayBounds;
use crate::http::exchange::ParsedExchange;
use crate::note::{Certainty, LearnNote};
use crate::story::ActionGoal;
use fencelab_devices::Power;
use fencelab_devices::protocol::http::line;

/// The requests that read and switch one plug of an HTTP device.
pub(super) struct HttpPlug<'a> {
    pub(super) name: &'a str,
    /// The request for its state while it is on, and while it is off.
    pub(super) status: [&'a ParsedExchange; 2],
    /// The index of the token in the answer that is the state.
    pub(super) token: usize,
    /// That token for on and for off.
    pub(super) words: [&'a str; 2],
    pub(super) orders: Vec<(Power, &'a ParsedExchange, DelayBounds)>,
}

/// Splits a text into words and what is between them.
pub(super) fn tokens(mut text: &str) -> impl Iterator<Item = &str> {
    let is_in_word = |letter: char| letter.is_alphanumeric() || "-_".contains(letter);
    std::iter::from_fn(move || {
        let kind = is_in_word(text.chars().next()?);
        let token;
        (token, text) = text.split_at(text.find(|letter| is_in_word(letter) != kind).unwrap_or(text.len()));
        Some(token)
    })
}

pub(super) fn content(exchange: &ParsedExchange) -> &str {
    std::str::from_utf8(&exchange.response.body).unwrap_or_default()
}

/// Finds the last request whose answer changes, and returns the indexes of its first and its last occurrence.
pub(super) fn change(exchanges: &[ParsedExchange]) -> Option<(usize, usize)> {
    let first: HashMap<String, usize> =
        exchanges.iter().enumerate().rev().map(|(at, it)| (line(&it.request), at)).collect();
    let mut pairs = exchanges.iter().enumerate().rev().map(|(last, it)| (first[&line(&it.request)], last));
    pairs.find(|(first, last)| content(&exchanges[*first]) != content(&exchanges[*last]))
}

/// Returns the plugs that were switched.
pub(super) fn find<'a>(
    recordings: &'a [MarkedRecording],
    notes: &mut Vec<LearnNote>,
) -> Result<Vec<HttpPlug<'a>>, LearnError> {
    let actions = || recordings.iter().flat_map(MarkedRecording::actions);
    let (first_act, _) = actions().next().ok_or(LearnError::NoMarks)?;
    // A request that different actions make is not an order. A reboot makes both orders.
    let mut made_by: HashMap<String, ActionGoal> = HashMap::new();
    for (act, exchanges) in actions().filter(|(act, _)| act.wish != ActionGoal::Cycle) {
        for exchange in exchanges {
            let known = made_by.entry(line(&exchange.request)).or_insert(act.wish);
            *known = if *known == act.wish { act.wish } else { ActionGoal::Other };
        }
    }
    let mut plugs: Vec<HttpPlug<'_>> = Vec::new();
    for (act, exchanges) in actions().filter(|(act, _)| act.has_succeeded()) {
        let is_order = |exchange: &ParsedExchange| made_by.get(&line(&exchange.request)) == Some(&act.wish);
        let ActionGoal::Power(power) = act.wish else { continue };
        let Some(new) = HttpPlug::from_action(plug_name(act), power, exchanges, is_order) else { continue };
        if let Some(known) = plugs.iter_mut().find(|known| known.name == new.name) {
            if known.orders.iter().all(|(known, ..)| *known != power) {
                known.orders.extend(new.orders);
            }
        } else if plugs.iter().any(|known| {
            known.words != new.words || line(&known.status[0].request) == line(&new.status[0].request)
        }) {
            let text = format!(
                "plug {} is left out: it shares its status request with another plug, or shows other words",
                new.name
            );
            notes.push(LearnNote::new(Certainty::Unknown, "plugs", text).with_evidence([&act.place]));
        } else {
            let text = format!(
                "plug {} shows {:?} when it is on and {:?} when it is off",
                new.name, new.words[0], new.words[1]
            );
            notes.push(
                LearnNote::new(Certainty::Likely, "status", text)
                    .with_evidence(new.status.map(|exchange| &exchange.place)),
            );
            plugs.push(new);
        }
    }
    if plugs.is_empty() {
        let why = "no request was repeated around an order with another answer".to_owned();
        return Err(LearnError::NoStatus { plug: plug_name(first_act).to_owned(), why });
    }
    Ok(plugs)
}

impl<'a> HttpPlug<'a> {
    /// Reads one action that brought a plug to `power`.
    fn from_action(
        name: &'a str,
        power: Power,
        exchanges: &'a [ParsedExchange],
        is_order: impl Fn(&ParsedExchange) -> bool,
    ) -> Option<Self> {
        let (first, last) = change(exchanges)?;
        let is_status = |other: &&ParsedExchange| line(&other.request) == line(&exchanges[first].request);
        let candidates = exchanges[first..last].iter().filter(|other| !is_status(other) && is_order(other));
        let order = candidates.min_by_key(|order| order.request.method == "GET")?;
        let status = if power == Power::Off {
            [&exchanges[first], &exchanges[last]]
        } else {
            [&exchanges[last], &exchanges[first]]
        };
        let differing = tokens(content(status[0]))
            .zip(tokens(content(status[1])))
            .enumerate()
            .filter(|(_, (on, off))| on != off);
        // A word is more likely to be the state than a number such as the uptime.
        let (token, (on, off)) =
            differing.min_by_key(|(_, (on, _))| on.contains(|letter: char| letter.is_ascii_digit()))?;
        let mut delay = DelayBounds::default();
        for look in exchanges.iter().filter(is_status).filter(|look| look.place.line > order.place.line) {
            let since = Some((look.at.saturating_sub(order.at), look.place.clone()));
            if tokens(content(look)).nth(token) == Some(if power == Power::On { on } else { off }) {
                delay.within = since;
                break;
            }
            delay.after = since;
        }
        Some(Self { name, status, token, words: [on, off], orders: vec![(power, order, delay)] })
    }
}
