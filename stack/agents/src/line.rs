//! Exchanges datagrams with a device, and retransmits with growing timeouts until an answer comes or the time
//! is up. Each protocol interprets the datagrams itself.

use std::time::Duration;

use fencelab_link::{DatagramLink, LinkError, LinkTarget};

use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureCode, link_failure},
};

/// The timeout of the first try. Each further try waits this much longer.
pub(crate) const FIRST_TRY: Duration = Duration::from_secs(1);

/// The timeout of a request that is sent only once, because a device may count each copy as a refused login.
pub(crate) const SINGLE_TRY: Duration = Duration::from_secs(5);

/// The client side of a protocol of datagrams.
pub(crate) trait DatagramProtocol {
    /// The result of a valid answer.
    type Progress;

    /// Returns the datagram to retransmit after a timeout.
    fn retransmission(&mut self, context: &mut RunContext<'_>) -> Vec<u8>;

    /// Handles a datagram from the device. Returns `None` if it does not answer the current request.
    fn handle_datagram(
        &mut self,
        context: &mut RunContext<'_>,
        datagram: &[u8],
    ) -> Result<Option<Self::Progress>, AgentFailure>;
}

/// The result of waiting for an answer.
pub(crate) enum ExchangeResult<P> {
    /// An answer.
    Progress(P),
    /// Nothing came in time.
    Silence(NoAnswer),
}

/// The details of a timeout.
#[derive(Clone, Copy)]
pub(crate) struct NoAnswer {
    /// Whether the host reported that nothing listens on the port.
    pub(crate) refused: bool,
}

/// A datagram link to one device that retransmits requests.
pub(crate) struct RetryingLink {
    link: Box<dyn DatagramLink>,
    pub(crate) target: LinkTarget,
    /// The timeout of the first try of the next request.
    pub(crate) first_try: Duration,
}

impl RetryingLink {
    /// Opens the link, without sending anything.
    pub(crate) fn open(context: &mut RunContext<'_>, target: &LinkTarget) -> Result<Self, AgentFailure> {
        let link = context.datagrams(target).map_err(|error| link_failure(&error))?;
        Ok(Self { link, target: target.clone(), first_try: FIRST_TRY })
    }

    /// Sends a datagram, and retransmits it with growing timeouts until the protocol accepts an answer.
    ///
    /// It gives up at `until`, or when it has sent the datagram `tries` times. By default the tries wait 1 s,
    /// 2 s, 3 s and so on. A shorter `first_try` affects only the first two tries of this exchange.
    pub(crate) fn exchange<D: DatagramProtocol>(
        &mut self,
        context: &mut RunContext<'_>,
        protocol: &mut D,
        datagram: &[u8],
        until: Duration,
        tries: u32,
    ) -> Result<ExchangeResult<D::Progress>, AgentFailure> {
        let mut refused = self.send(datagram)?;
        let mut tries_made = 1;
        let first_try = std::mem::replace(&mut self.first_try, FIRST_TRY);
        let mut timeout = first_try;
        let mut next_try = context.now().saturating_add(timeout);
        loop {
            let now = context.now();
            let received = if refused {
                // Nothing listens now, so no answer will come. A device that is restarting may listen at the
                // next try.
                context.sleep_until(context.cap_by_first_response(until.min(next_try)));
                Ok(None)
            } else {
                self.link.receive(context.cap_by_first_response(until.min(next_try)))
            };
            let bytes = match received {
                Ok(Some(bytes)) => bytes,
                Ok(None) if context.now() >= until || tries_made >= tries || context.is_cancelled() => {
                    return Ok(ExchangeResult::Silence(NoAnswer { refused }));
                }
                Ok(None) => {
                    tries_made += 1;
                    timeout =
                        if tries_made == 2 { first_try * 2 } else { FIRST_TRY.saturating_mul(tries_made) };
                    next_try = context.now().saturating_add(timeout);
                    let repeated_request = protocol.retransmission(context);
                    refused = self.send(&repeated_request)?;
                    continue;
                }
                Err(LinkError::Refused { .. }) => {
                    refused = true;
                    continue;
                }
                Err(error) => return Err(link_failure(&error)),
            };
            context.first_response_deadline = None;
            if let Some(progress) = protocol.handle_datagram(context, &bytes)? {
                return Ok(ExchangeResult::Progress(progress));
            }
            // A flood of unrelated datagrams must not delay the timeout. A real link returns nothing once the
            // time is up, but a link in memory can keep delivering while its clock stands still.
            if context.now() >= until && context.now() == now {
                return Ok(ExchangeResult::Silence(NoAnswer { refused }));
            }
        }
    }

    /// Sends a datagram, and returns whether the host reported that nothing listens.
    fn send(&mut self, datagram: &[u8]) -> Result<bool, AgentFailure> {
        match self.link.send(datagram) {
            Ok(()) => Ok(false),
            Err(LinkError::Refused { .. }) => Ok(true),
            Err(error) => Err(link_failure(&error)),
        }
    }

    /// Returns the failure for a timeout. Its text is `otherwise`, unless the port was closed.
    pub(crate) fn timeout_failure(
        &self,
        silence: NoAnswer,
        step: FailedStep,
        otherwise: String,
    ) -> AgentFailure {
        if silence.refused {
            let target = self.target.clone();
            return AgentFailure::transient(FailedStep::Reach, LinkError::Refused { target }.to_string())
                .with_code(FailureCode::PortClosed);
        }
        AgentFailure::transient(step, otherwise).with_code(FailureCode::Silence)
    }
}
