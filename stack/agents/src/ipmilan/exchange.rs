//! A session with one BMC: login, requests with retransmission, and logout.

use std::time::Duration;

use fencelab_link::LinkTarget;
use fencelab_wire::ipmi::{
    NetFn, Request, Response,
    client::{Client, Config, Interface, Progress},
    command::{chassis::ControlAction, number::CHASSIS_CONTROL},
};

use super::refusal::{bridging_failure, refusal};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureCode},
    line::{DatagramProtocol, ExchangeResult, RetryingLink, SINGLE_TRY},
};

/// The time limit for closing a session.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(500);

/// The number of unanswered tries during a login after which the BMC has probably forgotten it.
const LOGIN_TRIES: u32 = 3;

/// The timeout of the first try of a request that this kind of BMC usually ignores.
const IGNORED_REQUEST_TIMEOUT: Duration = Duration::from_millis(100);

/// Returns whether a request orders a power cycle. It is not retransmitted: if only its answer was lost, a
/// second one would interrupt the node again.
pub(super) fn is_power_cycle(request: &Request) -> bool {
    *request == Request::new(NetFn::CHASSIS, CHASSIS_CONTROL, [u8::from(ControlAction::PowerCycle)])
}

/// Returns whether a BMC may count a step of the login against the account.
fn names_account(step: &str) -> bool {
    step.contains("activate") || step.starts_with("rakp")
}

/// An open session with a BMC.
pub(crate) struct IpmiSession {
    line: RetryingLink,
    client: Client,
}

impl DatagramProtocol for Client {
    type Progress = Progress;

    fn retransmission(&mut self, context: &mut RunContext<'_>) -> Vec<u8> {
        match self.skip(&mut |buf| context.random(buf)) {
            Some(next_request) => next_request,
            None => self.retransmit(&mut |buf| context.random(buf)),
        }
    }

    fn handle_datagram(
        &mut self,
        context: &mut RunContext<'_>,
        datagram: &[u8],
    ) -> Result<Option<Progress>, AgentFailure> {
        let progress =
            self.receive(datagram, &mut |buf| context.random(buf)).map_err(|refused| refusal(&refused))?;
        Ok(if progress == Progress::Ignored { None } else { Some(progress) })
    }
}

impl IpmiSession {
    /// Logs in, and gives up at `until`.
    pub(crate) fn open(
        context: &mut RunContext<'_>,
        target: &LinkTarget,
        login: &Config,
        lists_cipher_suites: bool,
        until: Duration,
    ) -> Result<Self, AgentFailure> {
        let mut session =
            Self { line: RetryingLink::open(context, target)?, client: Client::new(login.clone()) };
        let mut has_answered = false;
        let mut datagram = session.client.start(&mut |buf| context.random(buf));
        loop {
            // Until the BMC first answers, the first request is repeated without a limit on the tries.
            let mut tries = if has_answered { LOGIN_TRIES } else { u32::MAX };
            if context.is_single_try && names_account(session.client.waits_for()) {
                tries = 1;
                session.line.first_try = SINGLE_TRY;
            }
            if !lists_cipher_suites && session.client.waits_for().ends_with("cipher suites") {
                session.line.first_try = IGNORED_REQUEST_TIMEOUT;
            }
            match session.exchange(context, &datagram, until, tries)? {
                ExchangeResult::Progress(Progress::Established) => {
                    context.debug(&format!("{target}: logged in"));
                    return Ok(session);
                }
                ExchangeResult::Progress(Progress::Send(next)) => {
                    has_answered = true;
                    datagram = next;
                }
                ExchangeResult::Progress(_) => {
                    return Err(AgentFailure::transient(
                        FailedStep::Login,
                        "the bmc ended the session at once",
                    ));
                }
                ExchangeResult::Silence(silence) if has_answered => {
                    let step = session.client.waits_for();
                    // An IPMI 1.5 BMC silently drops unauthenticated messages (IPMI 2.0 §6.11.4). With RMCP+,
                    // it reports the reason.
                    let lan = matches!(login.interface, Interface::Lan { .. });
                    let (hint, code) = match step {
                        _ if lan && step.contains("activate") => {
                            ("; a wrong password looks so", FailureCode::Login)
                        }
                        "get session challenge" | "open session" => ("", FailureCode::Protocol),
                        // pyghmi's BMC ignores a user that it does not know.
                        _ if names_account(step) => ("", FailureCode::Login),
                        _ => ("", FailureCode::Silence),
                    };
                    let message = format!("{target} does not answer to {step}{hint}");
                    let failure = session.line.timeout_failure(silence, FailedStep::Login, message);
                    return Err(if silence.refused { failure } else { failure.with_code(code) });
                }
                ExchangeResult::Silence(silence) => {
                    return Err(session.line.timeout_failure(
                        silence,
                        FailedStep::Reach,
                        format!("no answer from {target}"),
                    ));
                }
            }
        }
    }

    /// Sends one request and returns its answer, or gives up at `until`.
    pub(crate) fn ask(
        &mut self,
        context: &mut RunContext<'_>,
        request: &Request,
        until: Duration,
    ) -> Result<Response, AgentFailure> {
        let datagram = self.client.request(request, &mut |buf| context.random(buf));
        let tries = if is_power_cycle(request) { 1 } else { u32::MAX };
        match self.exchange(context, &datagram, until, tries)? {
            ExchangeResult::Progress(Progress::Answer(response)) => {
                match bridging_failure(self.client.target(), &response) {
                    Some(failure) => Err(failure),
                    None => Ok(response),
                }
            }
            ExchangeResult::Progress(_) => {
                Err(AgentFailure::transient(FailedStep::Command, "the bmc has ended the session"))
            }
            ExchangeResult::Silence(silence) => {
                let message = format!("{} does not answer to {}", self.line.target, request.name());
                Err(self.line.timeout_failure(silence, FailedStep::Command, message))
            }
        }
    }

    /// Closes the session. A BMC has few sessions, so the request is sent even if there is no time to wait
    /// for the answer.
    pub(crate) fn close(mut self, context: &mut RunContext<'_>) {
        let datagram = self.client.close(&mut |buf| context.random(buf));
        if !datagram.is_empty() {
            let until = context.now().saturating_add(CLOSE_TIMEOUT);
            let closed = matches!(
                self.exchange(context, &datagram, until, 1),
                Ok(ExchangeResult::Progress(Progress::Closed))
            );
            context.debug(&format!(
                "{}: {}",
                self.line.target,
                if closed { "logged out" } else { "logged out, unconfirmed" }
            ));
        }
    }

    fn exchange(
        &mut self,
        context: &mut RunContext<'_>,
        datagram: &[u8],
        until: Duration,
        tries: u32,
    ) -> Result<ExchangeResult<Progress>, AgentFailure> {
        self.line.exchange(context, &mut self.client, datagram, until, tries)
    }
}
