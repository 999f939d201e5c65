//! The errors of learning, each of which says what to record instead.

use crate::story::EvidenceLine;
use fencelab_devices::Power;
use fencelab_devices::spec::PLUG_LIMIT;

/// The reason why nothing was learnt. Its message says what is missing and how to record it.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum LearnError {
    /// No transcript was given.
    #[error("no recording was given; make one with `fencelab record`")]
    Nothing,
    /// The protocol has no learner yet.
    #[error(
        "{file}: learning from {protocol} is not supported; the supported protocols are ipmi, \
         snmp, redfish, https, http, telnet, ssh, serial, ribcl and command"
    )]
    Protocol {
        /// The transcript's name.
        file: String,
        /// Its protocol.
        protocol: String,
    },
    /// The transcripts are of different protocols.
    #[error(
        "{file} is a recording of {protocol}, and the first file is not; learn from one protocol at a time"
    )]
    Mixed {
        /// The transcript's name.
        file: String,
        /// Its protocol.
        protocol: String,
    },
    /// No command of IPMI is in the clear.
    #[error(
        "{file} contains no decrypted IPMI command; give the BMC's password when you \
         record or import it (FENCELAB_BMC_USER, FENCELAB_BMC_PASSWORD)"
    )]
    NoCommands {
        /// The first transcript's name.
        file: String,
    },
    /// The Redfish service has no system that accepts a reset.
    #[error(
        "the recordings contain no Redfish system with a reset action; record \
         `fence_redfish`, or another client that reads the systems"
    )]
    NoSystem,
    /// A message is malformed.
    #[error("{file}: {what}; run `fencelab lint` to check the transcript")]
    Damaged {
        /// The transcript's name.
        file: String,
        /// What is wrong, and where.
        what: String,
    },
    /// The device that is to be checked does not speak the protocol of the recordings.
    #[error("{device} does not speak {protocol}, the protocol of the recording")]
    Unspoken {
        /// The device's id.
        device: String,
        /// The protocol.
        protocol: String,
    },
    /// Two transcripts have the same file name.
    #[error("two recordings are called `{0}`; rename one, because both go into the device's folder")]
    SameName(String),
    /// A line is not a message of its protocol.
    #[error("{place}: {what}; run `fencelab lint` to check the transcript")]
    Unreadable {
        /// The line.
        place: EvidenceLine,
        /// What is wrong.
        what: String,
    },
    /// No action is marked.
    #[error(
        "the recordings do not say which action was done to which plug, so \
         fencelab cannot work out which answer means off; record an off and an on \
         of one plug, each marked with its action and plug"
    )]
    NoMarks,
    /// No marked action succeeded.
    #[error(
        "{place}: no recorded action succeeded, so the power state is never known; \
         record a successful off and a successful on of one plug"
    )]
    NothingDone {
        /// The first marked action.
        place: EvidenceLine,
    },
    /// Nothing that was read differs between on and off.
    #[error(
        "no answer shows whether plug {plug} is on or off ({why}); record an off and an on of one plug, with a status before \
         and after each"
    )]
    NoStatus {
        /// The plug about which most was recorded.
        plug: String,
        /// What was examined.
        why: String,
    },
    /// An action succeeded without sending an order.
    #[error(
        "{place}: the agent reported success for plug {plug}, but no power command was found, \
         perhaps because the plug was already in that state; record an off of a plug that is on, \
         and an on of one that is off, with a status before and after each"
    )]
    NoOrder {
        /// The plug.
        plug: String,
        /// The action.
        place: EvidenceLine,
    },
    /// The marks name one plug, and the answers show the change of another.
    #[error(
        "{place}: the recording is marked with plug {marked}, but the device's \
         list shows that plug {changed} changed; mark the recordings with the \
         plug that was switched, as the device names it"
    )]
    WrongPlug {
        /// The plug of the marks.
        marked: String,
        /// The name of the row that changes.
        changed: String,
        /// The request for the list.
        place: EvidenceLine,
    },
    /// The same request switches off and on.
    #[error(
        "{off} and {on}: the same request ({request}) switches the plug both off and \
         on; fencelab cannot emulate a device that only toggles"
    )]
    Toggles {
        /// What is written.
        request: String,
        /// Where it switched off.
        off: EvidenceLine,
        /// Where it switched on.
        on: EvidenceLine,
    },
    /// The agent sends the order for the other power.
    #[error(
        "{place}: the agent's `{goal}` sent `{request}`, which switches the plug {} ({proof}). This \
         is a bug in the agent; fix it, or record the {goal} with another client",
        .goal.opposite()
    )]
    OppositeOrder {
        /// The power that the action was to bring.
        goal: Power,
        /// What it sent.
        request: String,
        /// Where it sent that.
        place: EvidenceLine,
        /// Where the same request brought the other power.
        proof: EvidenceLine,
    },
    /// An agent that reads no state writes something else than the MIB says.
    #[error(
        "{place}: the agent's `{goal}` wrote {request}. According to the vendor's MIB, that does \
         not switch plug {plug} {goal}; check the device, and fix the agent"
    )]
    AgainstMib {
        /// The power that the action was to bring.
        goal: Power,
        /// The plug of the action.
        plug: String,
        /// What was written.
        request: String,
        /// Where it was written.
        place: EvidenceLine,
    },
    /// The recordings do not show how an object's identifier depends on the plug.
    #[error(
        "{place}: the recordings do not show how the OID {object} depends on plug \
         {plug} ({why}); record the status of a second plug"
    )]
    NoPlace {
        /// The plug.
        plug: String,
        /// The object.
        object: String,
        /// What was tried.
        why: String,
        /// Where it was asked for.
        place: EvidenceLine,
    },
    /// A plug that the user has named cannot be added.
    #[error(
        "the recordings do not show how the device names plug {0}, or the device's list of plugs does \
         not include it; record an off and an on of that plug, or leave it out"
    )]
    NoSuchPlug(String),
    /// More plugs than a device can have.
    #[error(
        "{count} plugs were recorded, but a device can have at most {limit}; \
         record fewer plugs, and learn from those recordings",
        limit = PLUG_LIMIT
    )]
    TooManyPlugs {
        /// How many there are.
        count: usize,
    },
    /// The draft does not load, which is a bug in the learner.
    #[error("the learned device description does not parse: {0}")]
    Broken(fencelab_devices::Error),
}

impl LearnError {
    /// Returns whether it only says that the recordings fit no template. The other errors are about the recordings or
    /// the options, and a replay would hide a wrong plug or an opposite command.
    #[must_use]
    pub fn is_of_template(&self) -> bool {
        match self {
            // A template also finds no marked exchange if it cannot split the dialogue into commands.
            Self::NoMarks
            | Self::NothingDone { .. }
            | Self::Unreadable { .. }
            | Self::Unspoken { .. }
            | Self::NoStatus { .. }
            | Self::NoOrder { .. }
            | Self::NoPlace { .. }
            | Self::NoSystem
            | Self::Toggles { .. }
            | Self::TooManyPlugs { .. }
            | Self::Broken(_) => true,
            Self::Nothing
            | Self::Protocol { .. }
            | Self::Mixed { .. }
            | Self::NoCommands { .. }
            | Self::Damaged { .. }
            | Self::SameName(_)
            | Self::WrongPlug { .. }
            | Self::OppositeOrder { .. }
            | Self::AgainstMib { .. }
            | Self::NoSuchPlug(_) => false,
        }
    }

    /// Returns the message without its advice, which follows the last semicolon.
    #[must_use]
    pub fn cause(&self) -> String {
        let message = self.to_string();
        match message.rsplit_once("; ") {
            Some((cause, _)) if !matches!(self, Self::Broken(_)) => cause.to_owned(),
            _ => message,
        }
    }

    /// Refuses more plugs than a device can have, before any work is spent on them.
    pub(crate) fn limit(count: usize) -> Result<(), Self> {
        if count > PLUG_LIMIT { Err(Self::TooManyPlugs { count }) } else { Ok(()) }
    }
}
