//! Forwards Send Message to the nodes behind a BMC, each of which has its own controller on the IPMB.

use std::time::Duration;

use fencelab_wire::ipmi::bridge::{Carried, PRIMARY_IPMB};
use fencelab_wire::ipmi::server::Ticket;
use fencelab_wire::ipmi::{Body, Completion, Request};

use crate::face::Context;
use crate::face::exchange::Exchange;
use crate::protocol::ipmi::bmc::{Asker, Bmc, Outcome, op, refusal, rules};
use crate::protocol::ipmi::commands::CommandId;
use crate::protocol::ipmi::described::IpmiFace;
use crate::rule::Answer;

/// The completion code of Send Message if no controller has the address (IPMI 2.0 §22.7).
const NO_ACKNOWLEDGEMENT: Completion = Completion(0x83);

impl Bmc {
    /// Forwards the request in a Send Message. The BMC acknowledges it, and then the node's answer follows.
    pub(super) fn pass_on(
        &mut self,
        now: Duration,
        spec: &IpmiFace,
        ticket: Ticket,
        request: &Request,
        asker: Asker,
        context: &mut Context<'_>,
    ) -> Vec<(Ticket, Outcome)> {
        let carried = Carried::parse(&request.data).and_then(|carried| match carried.channel {
            PRIMARY_IPMB => Ok(carried),
            _ => Err(Completion::INVALID_FIELD),
        });
        let address = carried.as_ref().ok().map(|carried| carried.message.rs_addr);
        let Some(node) = self.nodes.iter().position(|node| Some(node.address) == address) else {
            let carried = carried.and(Err(NO_ACKNOWLEDGEMENT));
            return self.send(now, spec, ticket, request, carried, asker, context);
        };
        // While the node handles the request, its rules, settings and plug replace the BMC's.
        self.trade_places(node);
        let said = self.send(now, spec, ticket, request, carried, asker, context);
        self.trade_places(node);
        said
    }

    fn trade_places(&mut self, node: usize) {
        if let Some(node) = self.nodes.get_mut(node) {
            std::mem::swap(&mut self.controller, node);
        }
    }

    /// Answers the Send Message. If that succeeds, the current controller answers the enclosed request.
    #[expect(clippy::too_many_arguments, reason = "these are the parts of one command, used once")]
    fn send(
        &mut self,
        now: Duration,
        spec: &IpmiFace,
        ticket: Ticket,
        request: &Request,
        carried: Result<Carried, Completion>,
        asker: Asker,
        context: &mut Context<'_>,
    ) -> Vec<(Ticket, Outcome)> {
        let id = CommandId::SEND_MESSAGE;
        let mut exchange = Exchange::new(now, op::of(request));
        if let Some(refused) = refusal(id, request, asker) {
            return vec![(ticket, Outcome::new(refused, exchange))];
        }
        let mut response =
            request.answer(carried.as_ref().err().copied().unwrap_or(Completion::OK), Vec::new());
        let mut is_passed_on = true;
        if let Some(rule) = self.command_rule(spec, id, request, &mut exchange, context) {
            is_passed_on = rule.done;
            if let Answer::Say(say) = &rule.answer {
                rules::apply(say, spec, id, &mut response);
            }
        }
        is_passed_on &= exchange.is_answered && response.completion.is_ok();
        let sent = Outcome::new(response, exchange);
        let Ok(Carried { message, is_tracked, .. }) = carried else { return vec![(ticket, sent)] };
        let (Body::Request(request), true) = (&message.body, is_passed_on) else {
            return vec![(ticket, sent)];
        };
        let mut answered = self.command(now, spec, op::of(request), request, asker, context);
        answered.exchange.delay = answered.exchange.delay.saturating_add(sent.exchange.delay);
        if !is_tracked {
            answered.response = None;
        }
        let back = ticket.of_carried(&message);
        vec![(ticket, sent), (back, answered)]
    }
}
