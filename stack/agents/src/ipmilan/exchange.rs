//! A session with one BMC: login, requests with retransmission, and logout.

use std::time::Duration;

use fencelab_link::Target;
use fencelab_wire::ipmi::{
    Request, Response,
    client::{Client, Config, Interface, Progress},
};

use super::refusal::{not_passed_on, refusal};
use crate::{
    context::Context,
    failure::{Failure, Step},
    line::{Dialogue, Line, Waited},
};

/// The time limit for closing a session.
const CLOSE_TRY: Duration = Duration::from_millis(500);

/// The number of unanswered tries during a login after which the BMC has probably forgotten it.
const LOGIN_TRIES: u32 = 3;

/// The timeout of the first try of a request that this kind of BMC usually ignores.
const UNLIKELY: Duration = Duration::from_millis(100);

/// An open session with a BMC.
pub(crate) struct Session {
    line: Line,
    client: Client,
}

impl Dialogue for Client {
    type Progress = Progress;

    fn again(&mut self, context: &mut Context<'_>) -> Vec<u8> {
        match self.skip(&mut |buf| context.random(buf)) {
            Some(instead) => instead,
            None => self.retransmit(&mut |buf| context.random(buf)),
        }
    }

    fn hear(&mut self, context: &mut Context<'_>, datagram: &[u8]) -> Result<Option<Progress>, Failure> {
        let progress =
            self.receive(datagram, &mut |buf| context.random(buf)).map_err(|refused| refusal(&refused))?;
        Ok(Some(progress).filter(|progress| *progress != Progress::Ignored))
    }
}

impl Session {
    /// Logs in, and gives up at `until`.
    pub(crate) fn open(
        context: &mut Context<'_>,
        target: &Target,
        login: &Config,
        lists_suites: bool,
        until: Duration,
    ) -> Result<Self, Failure> {
        let mut session = Self { line: Line::open(context, target)?, client: Client::new(login.clone()) };
        let mut heard = false;
        let mut datagram = session.client.start(&mut |buf| context.random(buf));
        loop {
            // Until the BMC first answers, the first request is repeated without a limit on the tries.
            let tries = if heard { LOGIN_TRIES } else { u32::MAX };
            if !lists_suites && session.client.waits_for().ends_with("cipher suites") {
                session.line.first_try = UNLIKELY;
            }
            match session.say(context, &datagram, until, tries)? {
                Waited::Progress(Progress::Established) => {
                    context.debug(&format!("{target}: logged in"));
                    return Ok(session);
                }
                Waited::Progress(Progress::Send(next)) => {
                    heard = true;
                    datagram = next;
                }
                Waited::Progress(_) => {
                    return Err(Failure::passing(Step::Login, "the bmc ended the session at once"));
                }
                Waited::Silence(silence) if heard => {
                    let step = session.client.waits_for();
                    // An IPMI 1.5 BMC silently drops unauthenticated messages (IPMI 2.0 §6.11.4). With RMCP+,
                    // it reports the reason.
                    let lan = matches!(login.interface, Interface::Lan { .. });
                    let hint =
                        if lan && step.contains("activate") { "; a wrong password looks so" } else { "" };
                    let seen = format!("{target} does not answer to {step}{hint}");
                    return Err(session.line.unheard(silence, Step::Login, seen));
                }
                Waited::Silence(silence) => {
                    return Err(session.line.unheard(
                        silence,
                        Step::Reach,
                        format!("no answer from {target}"),
                    ));
                }
            }
        }
    }

    /// Sends one request and returns its answer, or gives up at `until`.
    pub(crate) fn ask(
        &mut self,
        context: &mut Context<'_>,
        request: &Request,
        until: Duration,
    ) -> Result<Response, Failure> {
        let datagram = self.client.request(request, &mut |buf| context.random(buf));
        match self.say(context, &datagram, until, u32::MAX)? {
            Waited::Progress(Progress::Answer(response)) => {
                match not_passed_on(self.client.target(), &response) {
                    Some(failure) => Err(failure),
                    None => Ok(response),
                }
            }
            Waited::Progress(_) => Err(Failure::passing(Step::Command, "the bmc has ended the session")),
            Waited::Silence(silence) => {
                let seen = format!("{} does not answer to {}", self.line.target, request.name());
                Err(self.line.unheard(silence, Step::Command, seen))
            }
        }
    }

    /// Closes the session. A BMC has few sessions, so the request is sent even if there is no time to wait
    /// for the answer.
    pub(crate) fn close(mut self, context: &mut Context<'_>) {
        let datagram = self.client.close(&mut |buf| context.random(buf));
        if !datagram.is_empty() {
            let until = context.now().saturating_add(CLOSE_TRY);
            let closed =
                matches!(self.say(context, &datagram, until, 1), Ok(Waited::Progress(Progress::Closed)));
            context.debug(&format!(
                "{}: {}",
                self.line.target,
                if closed { "logged out" } else { "logged out, unconfirmed" }
            ));
        }
    }

    fn say(
        &mut self,
        context: &mut Context<'_>,
        datagram: &[u8],
        until: Duration,
        tries: u32,
    ) -> Result<Waited<Progress>, Failure> {
        self.line.say(context, &mut self.client, datagram, until, tries)
    }
}
