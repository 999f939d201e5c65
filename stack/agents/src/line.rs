//! Exchanges datagrams with a device, and retransmits with growing timeouts until an answer comes or the time
//! is up. Each protocol interprets the datagrams itself.

use std::time::Duration;

use fencelab_link::{Datagrams, LinkError, Target};

use crate::{
    context::Context,
    failure::{Failure, Step, unreachable},
};

/// The timeout of the first try. Each further try waits this much longer.
pub(crate) const FIRST_TRY: Duration = Duration::from_secs(1);

/// The client side of a protocol of datagrams.
pub(crate) trait Dialogue {
    /// The result of a valid answer.
    type Progress;

    /// Returns the datagram to retransmit after a timeout.
    fn again(&mut self, context: &mut Context<'_>) -> Vec<u8>;

    /// Handles a datagram from the device. Returns `None` if it does not answer the current request.
    fn hear(&mut self, context: &mut Context<'_>, datagram: &[u8])
    -> Result<Option<Self::Progress>, Failure>;
}

/// The result of waiting for an answer.
pub(crate) enum Waited<P> {
    /// An answer.
    Progress(P),
    /// Nothing came in time.
    Silence(Silence),
}

/// The details of a timeout.
#[derive(Clone, Copy)]
pub(crate) struct Silence {
    /// Whether the host reported that nothing listens on the port.
    pub(crate) refused: bool,
}

/// A datagram link to one device that retransmits requests.
pub(crate) struct Line {
    link: Box<dyn Datagrams>,
    pub(crate) target: Target,
    /// The timeout of the first try of the next request.
    pub(crate) first_try: Duration,
}

impl Line {
    /// Opens the link, without sending anything.
    pub(crate) fn open(context: &mut Context<'_>, target: &Target) -> Result<Self, Failure> {
        let link = context.datagrams(target).map_err(|error| unreachable(&error))?;
        Ok(Self { link, target: target.clone(), first_try: FIRST_TRY })
    }

    /// Sends a datagram, and retransmits it with growing timeouts until the protocol accepts an answer.
    pub(crate) fn say<D: Dialogue>(
        &mut self,
        context: &mut Context<'_>,
        dialogue: &mut D,
        datagram: &[u8],
        until: Duration,
        tries: u32,
    ) -> Result<Waited<D::Progress>, Failure> {
        let mut refused = self.send(datagram)?;
        let mut tried = 1;
        let first_try = std::mem::replace(&mut self.first_try, FIRST_TRY);
        let mut patience = first_try;
        let mut next_try = context.now().saturating_add(patience);
        loop {
            let now = context.now();
            let received = if refused {
                // Nothing listens now, so no answer will come. A device that is restarting may listen at the
                // next try.
                context.sleep_until(context.unless_unheard(until.min(next_try)));
                Ok(None)
            } else {
                self.link.receive(context.unless_unheard(until.min(next_try)))
            };
            let bytes = match received {
                Ok(Some(bytes)) => bytes,
                Ok(None) if context.now() >= until || tried >= tries || context.cancelled() => {
                    return Ok(Waited::Silence(Silence { refused }));
                }
                Ok(None) => {
                    tried += 1;
                    patience = if tried == 2 { first_try * 2 } else { FIRST_TRY.saturating_mul(tried) };
                    next_try = context.now().saturating_add(patience);
                    let again = dialogue.again(context);
                    refused = self.send(&again)?;
                    continue;
                }
                Err(LinkError::Refused { .. }) => {
                    refused = true;
                    continue;
                }
                Err(error) => return Err(unreachable(&error)),
            };
            context.unheard_until = None;
            if let Some(progress) = dialogue.hear(context, &bytes)? {
                return Ok(Waited::Progress(progress));
            }
            // A flood of unrelated datagrams must not delay the timeout.
            if context.now() >= until && context.now() == now {
                return Ok(Waited::Silence(Silence { refused }));
            }
        }
    }

    /// Sends a datagram, and returns whether the host reported that nothing listens.
    fn send(&mut self, datagram: &[u8]) -> Result<bool, Failure> {
        match self.link.send(datagram) {
            Ok(()) => Ok(false),
            Err(LinkError::Refused { .. }) => Ok(true),
            Err(error) => Err(unreachable(&error)),
        }
    }

    /// Returns the failure for a timeout. Its text is `otherwise`, unless the port was closed.
    pub(crate) fn unheard(&self, silence: Silence, step: Step, otherwise: String) -> Failure {
        if silence.refused {
            let target = self.target.clone();
            return Failure::passing(Step::Reach, LinkError::Refused { target }.to_string());
        }
        Failure::passing(step, otherwise)
    }
}
