//! Asks the device each recorded request while its plugs are on and while they are off, to find out what the request is.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fencelab_devices::{AcceptedOrder, DeviceSpec, HttpFace, Power};
use fencelab_player::http::exchange::{HttpReplayClient, ParsedExchange};
use fencelab_wire::http::Response;

use super::fields::{self, Field};
use super::layout::AnswerLayout;
use crate::dialogue::PlayedPowers;
use crate::wording::FixedWording;

/// What the device did at one request.
pub(super) struct ProbeAnswer {
    pub(super) response: Option<Response>,
    pub(super) orders: Vec<AcceptedOrder>,
    /// The plugs whose power the answer reports.
    pub(super) reported: BTreeSet<String>,
}

impl ProbeAnswer {
    pub(super) fn is_accepted(&self) -> bool {
        self.response.as_ref().is_some_and(|response| response.status < 400)
    }

    /// Returns the values of an answer that is no error, or `None` if it is neither JSON nor XML.
    pub(super) fn fields(&self) -> Option<Vec<Field>> {
        match &self.response {
            Some(response) if self.is_accepted() => fields::read(&response.body),
            _ => Some(Vec::new()),
        }
    }
}

/// Sends all requests to a new device. Before each, the plugs get the powers that `power` gives for their names.
pub(super) fn probe(
    spec: &Arc<DeviceSpec>,
    index: usize,
    exchanges: &[ParsedExchange],
    power: impl Fn(&str) -> Power,
) -> Vec<ProbeAnswer> {
    let off = spec.plant.plugs.iter().map(|(name, _)| name.clone()).filter(|name| power(name) == Power::Off);
    let off: BTreeSet<String> = off.collect();
    let new_client = || HttpReplayClient::new(PlayedPowers::Start(&off).device(spec), index);
    let ask = |client: &mut HttpReplayClient, exchange: &ParsedExchange| {
        for (name, _) in &spec.plant.plugs {
            client.device.plant_mut().set(exchange.at, name, power(name));
        }
        client.device.advance(exchange.at);
        let response = client.ask(exchange);
        let claims = spec.claims(&client.device.take_events());
        let reported = claims.into_iter().map(|claim| claim.plug).collect();
        ProbeAnswer { response, orders: client.device.take_orders(), reported }
    };
    let mut client = new_client();
    let mut has_ordered = false;
    let answer = |exchange: &ParsedExchange| {
        let mut answer = ask(&mut client, exchange);
        // The operation of an earlier order may still be pending, and make the device refuse this one.
        if has_ordered
            && answer
                .response
                .as_ref()
                .is_some_and(|response| response.status >= 400 && response.status != 404)
        {
            let fresh_answer = ask(&mut new_client(), exchange);
            if !fresh_answer.orders.is_empty() {
                answer = fresh_answer;
            }
        }
        has_ordered |= !answer.orders.is_empty();
        answer
    };
    exchanges.iter().map(answer).collect()
}

/// What one recorded request is to the device.
pub(super) struct ProbedRequest {
    pub(super) on: ProbeAnswer,
    pub(super) off: ProbeAnswer,
    pub(super) layout: AnswerLayout,
}

impl ProbedRequest {
    /// Probes all requests. Returns `None` if the device shows powers in running text.
    pub(super) fn all(
        spec: &Arc<DeviceSpec>,
        (index, face): (usize, &HttpFace),
        exchanges: &[ParsedExchange],
        wording: &FixedWording<'_>,
    ) -> Option<Vec<Self>> {
        let plug_texts = distinct_texts(spec, face);
        let [on, off] = [Power::On, Power::Off].map(|power| probe(spec, index, exchanges, |_| power));
        let request = |(on, off): (ProbeAnswer, ProbeAnswer)| {
            let mut layout = AnswerLayout::default();
            let is_order = !on.orders.is_empty() || !off.orders.is_empty();
            if !is_order && (!on.reported.is_empty() || !off.reported.is_empty()) {
                layout =
                    AnswerLayout::new(&on.fields()?, &off.fields()?, on.reported.len(), wording, &plug_texts);
            }
            Some(Self { on, off, layout })
        };
        on.into_iter().zip(off).map(request).collect()
    }

    pub(super) fn order(&self) -> Option<&AcceptedOrder> {
        self.on.orders.first().or(self.off.orders.first())
    }

    pub(super) fn is_known(&self) -> bool {
        self.on.is_accepted() || self.off.is_accepted() || self.order().is_some()
    }

    /// Returns the power for which alone the device answers with this error, as it may with 404 for a machine that is off.
    pub(super) fn power_of_error(&self, status: u16) -> Option<Power> {
        let shows_power = |answer: &ProbeAnswer| {
            !answer.is_accepted()
                && !answer.reported.is_empty()
                && answer.response.as_ref().is_some_and(|response| response.status == status)
        };
        if shows_power(&self.on) && self.off.is_accepted() {
            Some(Power::On)
        } else if shows_power(&self.off) && self.on.is_accepted() {
            Some(Power::Off)
        } else {
            None
        }
    }
}

/// Returns the names and ids that only one plug has.
fn distinct_texts(spec: &DeviceSpec, face: &HttpFace) -> BTreeSet<String> {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for index in 0..spec.plant.plugs.len() {
        for text in BTreeSet::from_iter(face.plug_texts(&spec.plant, index)) {
            *counts.entry(text).or_default() += 1;
        }
    }
    counts.into_iter().filter(|(_, count)| *count == 1).map(|(text, _)| text).collect()
}
