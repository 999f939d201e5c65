//! The messages that the daemons of a cluster send each other.

use super::record::state;
use super::xml::Attributes;
use super::{CallOptions, Header, Job, MessageError, Record, Reply, Subject, Verb};
use crate::{Element, Outcome};

/// The attribute that marks a history as the answer to another one. Pacemaker's own mark is not used, because
/// Pacemaker ignores histories that have it.
const ANSWER: &str = "fencelab_answer";

/// A message between daemons.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum PeerMessage {
    /// Pacemaker learns the name of a peer from this.
    Poke,
    /// The leader of an operation asks all peers for their devices.
    Query {
        /// The attributes that the replies repeat.
        header: Header,
        /// The job for which the devices are needed.
        job: Job,
        /// The leader.
        origin: String,
        /// The id under which the target has relayed the request.
        relayed: Option<String>,
    },
    /// The leader orders one peer to run a device, or any of its devices.
    Order {
        /// The attributes that the reply repeats.
        header: Header,
        /// What to run.
        job: Job,
        /// The leader.
        origin: String,
    },
    /// The target of a request asks another peer to lead it.
    Relay(Header, Job),
    /// The reply to a query or an order.
    Reply(Reply),
    /// An operation has ended.
    Result(Announcement),
    /// All peers are to forget the finished operations on one node, or on all.
    ClearHistory(Option<String>),
    /// A peer shares its history.
    History {
        /// The entries.
        records: Vec<Record>,
        /// Whether this answers the history of another peer, so that it needs no answer.
        is_answer: bool,
    },
}

/// The result of an operation, as it is sent to all peers.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Announcement {
    /// The id of the operation.
    pub id: String,
    /// The request. Pacemaker garbles it if the delegate announces the result.
    pub subject: Option<Subject>,
    /// The peer that has run the last device.
    pub delegate: Option<String>,
    /// The result.
    pub outcome: Outcome,
}

impl PeerMessage {
    /// Reads a message of the peer `sender`.
    ///
    /// # Errors
    /// It is not understood.
    pub fn read(sender: &str, message: &Element) -> Result<Self, MessageError> {
        let data = message.data();
        let header = Header::read(message)?;
        Ok(match (message.name == "st-reply", Verb::read(message)?) {
            (true, Verb::Notify) => Self::Result(Announcement {
                id: data.required("st_remote_op")?,
                subject: Subject::read(data).ok(),
                // The delegate itself announces the result if the leader was the target.
                delegate: if data.name == "st-reply" {
                    Some(sender.to_owned())
                } else {
                    data.optional("st_delegate")?
                },
                outcome: Outcome::read(data),
            }),
            (true, verb) => Self::Reply(Reply::read(verb, message)?),
            (false, Verb::Poke) => Self::Poke,
            (false, Verb::Query) => Self::Query {
                header,
                job: Job::read(message)?,
                origin: message.required("st_origin")?,
                relayed: message.optional("st_remote_op_relay")?,
            },
            (false, Verb::Fence) => {
                Self::Order { header, job: Job::read(message)?, origin: message.required("st_origin")? }
            }
            (false, Verb::Relay) => Self::Relay(header, Job::read(message)?),
            (false, Verb::History) if header.options.has(CallOptions::CLEAR) => {
                Self::ClearHistory(data.optional("st_target")?)
            }
            (false, Verb::History) => {
                let record = |entry| {
                    Record::read(entry)
                        .inspect_err(|error| tracing::warn!("{sender} has an odd record: {error}"))
                        .ok()
                };
                Self::History {
                    records: data.all("st_execute").into_iter().filter_map(record).collect(),
                    is_answer: data.is(ANSWER) || data.children.iter().any(|list| list.is("st_differential")),
                }
            }
            (false, verb) => return Err(MessageError::UnknownVerb(verb.name().to_owned())),
        })
    }

    /// Returns the XML.
    #[must_use]
    pub fn write(&self) -> Element {
        let history = |flag: CallOptions, data: Element| {
            let header = Header { options: flag.with(CallOptions::NO_REPLY), ..Header::default() };
            header.write(Verb::History.command()).with("subt", "broadcast").with_data(data)
        };
        match self {
            Self::Poke => Verb::Poke.command(),
            Self::Query { header, job, origin, relayed } => job
                .write(header.write(Verb::Query.command()))
                .with("st_origin", origin)
                .with_some("st_remote_op_relay", relayed.as_ref()),
            Self::Order { header, job, origin } => {
                job.write(header.write(Verb::Fence.command())).with("st_origin", origin)
            }
            Self::Relay(header, job) => job.write(header.write(Verb::Relay.command())),
            Self::Reply(reply) => reply.write(),
            Self::Result(Announcement { id, subject, delegate, outcome }) => {
                let result = Element::new("st_notify_fence")
                    .with("st_remote_op", id)
                    .with("state", state(outcome))
                    .with_some("st_delegate", delegate.as_ref());
                let result = subject.iter().fold(result, |result, subject| subject.write(result));
                Element::new("st-reply")
                    .with("t", Verb::Notify.name())
                    .with("subt", "broadcast")
                    .with("st_op", Verb::Notify.name())
                    .with_data(outcome.write(result))
            }
            Self::ClearHistory(target) => {
                history(CallOptions::CLEAR, Element::new("history").with_some("st_target", target.as_ref()))
            }
            Self::History { records, is_answer } => history(
                CallOptions::SYNCHRONISE,
                Element::new("history").with(ANSWER, is_answer).with_children([Record::write_all(records)]),
            ),
        }
    }
}
