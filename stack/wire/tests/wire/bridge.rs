//! Bridged requests: the client accepts only the response of the addressed controller, however the BMC
//! forwards it.

use crate::support::bmc::config;
use crate::support::dialogue::{Bmc, Ended, Talk, lanplus, login, status};
use fencelab_wire::ipmi::bridge::Carried;
use fencelab_wire::ipmi::client::Progress;
use fencelab_wire::ipmi::server::{Received, Ticket};
use fencelab_wire::ipmi::{Completion, LanMessage, Request, Response};

const NODE: u8 = 0x82;

/// An open session with an outstanding power request for a bridged node, and the request as the BMC received
/// it.
struct Asked {
    bmc: Bmc,
    talk: Talk,
    ticket: Ticket,
    request: Request,
    carried: LanMessage,
}

fn asked() -> Asked {
    let mut bmc = Bmc::new(config());
    let mut login = login("admin", "secret", lanplus(17));
    login.target = Some(NODE);
    let mut talk = Talk::new(login, 1);
    assert_eq!(talk.open(&mut bmc), Ended::Established, "the session is the BMC's own");
    let datagram = talk.client.request(&status(), &mut talk.random);
    let received = bmc.server.receive(bmc.now, talk.from, &mut bmc.random, &datagram);
    let Received::Command { ticket, request, .. } = received else { panic!("{received:?}") };
    let carried = Carried::parse(&request.data).unwrap();
    assert_eq!((carried.channel, carried.is_tracked, carried.message.rs_addr), (0, true, NODE));
    Asked { bmc, talk, ticket, request, carried: carried.message }
}

impl Asked {
    /// Sends a response with this token, and returns the client's result.
    fn hears(&mut self, ticket: Ticket, response: &Response) -> Progress {
        let datagram = self.bmc.server.respond(ticket, response, &mut self.bmc.random);
        self.talk.client.receive(&datagram, &mut self.talk.random).unwrap()
    }
}

#[test]
fn the_answer_follows_the_confirmation() {
    let mut asked = asked();
    let passed_on = asked.request.answer(Completion::OK, []);
    let off = status().answer(Completion::OK, [0x60, 0, 0]);
    assert_eq!(asked.hears(asked.ticket.clone(), &passed_on), Progress::Ignored);
    // The same response from the BMC itself, or from another node, concerns another server.
    assert_eq!(asked.hears(asked.ticket.clone(), &off), Progress::Ignored);
    let other = LanMessage { rs_addr: 0x84, ..asked.carried.clone() };
    assert_eq!(asked.hears(asked.ticket.of_carried(&other), &off), Progress::Ignored);
    assert_eq!(asked.hears(asked.ticket.of_carried(&asked.carried), &off), Progress::Answer(off));
}

#[test]
fn the_answer_is_inside_the_confirmation() {
    let mut asked = asked();
    let off = status().answer(Completion::OK, [0x60, 0, 0]);
    let inside = asked.request.answer(Completion::OK, asked.carried.reply(off.clone()).emit());
    assert_eq!(asked.hears(asked.ticket.clone(), &inside), Progress::Answer(off));
}

#[test]
fn a_request_that_is_not_passed_on_is_answered_by_the_bmc() {
    let mut asked = asked();
    let refused = asked.request.answer(Completion(0x83), []);
    assert_eq!(asked.hears(asked.ticket.clone(), &refused), Progress::Answer(refused));
}
