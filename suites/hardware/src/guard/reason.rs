//! The reasons for which the guard drops a request.

use fencelab_suites::Action;
use fencelab_wire::http::relay::RelayProblem;
use fencelab_wire::snmp::Oid;

/// The reason why the guard dropped a request.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum DropReason {
    /// It is an order for a plug that the caller may not switch, such as `off of plug 4`.
    #[error("the guard dropped {0}, which is not reserved")]
    NotReserved(String),
    /// The description of the device does not explain the request with this name.
    #[error("the guard dropped {0}, which the device folder does not explain")]
    Unexplained(String),
    /// The request is unsafe for this reason, which is not the agent's fault.
    #[error("the guard dropped a message: {0}")]
    Forbidden(SafetyError),
}

/// The reason why a request is not safe, although the agent may send it.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum SafetyError {
    /// The permit lets no order pass.
    #[error("the device may only be read")]
    ReadOnly,
    /// The node's `allow` lacks the action.
    #[error("the lab's file does not allow {action} for {node}")]
    NotAllowed {
        /// The action that the order needs.
        action: Action,
        /// The name of the node.
        node: String,
    },
    /// The outlet would come on before its minimum time without power has passed.
    #[error("{outlet} must stay off for {seconds} s (`off-at-least`)")]
    TooSoon {
        /// The description of the outlet.
        outlet: String,
        /// The limit, in seconds.
        seconds: f64,
    },
    /// The outlet has used up its cycles.
    #[error("{outlet} has had its {limit} cycles for this hour (`cycles-per-hour`)")]
    TooManyCycles {
        /// The description of the outlet.
        outlet: String,
        /// The cycles that it may have in an hour.
        limit: usize,
    },
    /// The reservation is lost, or the supervisor or the journal cannot note the order.
    #[error(transparent)]
    Lab(#[from] crate::Error),
    /// The request names a plug by a value that the real device may use for another one.
    #[error(
        "the device folder takes {alias:?} for plug {plug}, but the device's answers have not shown that; copy the folder, write \
         the real ids into it, and name the copy in `like` (docs/reference/lab.md)"
    )]
    UnconfirmedAlias {
        /// The value in the request.
        alias: String,
        /// The plug that it stands for in the folder.
        plug: String,
    },
    /// The request sets several plugs at once, but the folder describes no SNMP objects.
    #[error("the device's objects are not described")]
    NoObjects,
    /// The present state of the other plugs in a value is not known.
    #[error("{object} sets several plugs, and cannot be read before it is written: {cause}")]
    UnreadableValue {
        /// The object that holds the states.
        object: Oid,
        /// Why reading it has failed.
        cause: String,
    },
    /// The request would undo a change of this plug, which somebody else has made.
    #[error(
        "plug {0} has changed since the agent read it, and the order would switch it back; repeat the test while nobody else \
         switches this device"
    )]
    OtherPlugChanged(String),
    /// The agent asks for this host, to which the device has linked.
    #[error(
        "the agent followed a link of the device to {0:?}; if that host is the device, use this name in its `address`"
    )]
    OtherHost(String),
    /// The links in a message of HTTP cannot be rewritten.
    #[error("{0}, so a link in it could lead the agent past the guard")]
    UncheckedLinks(RelayProblem),
    /// The agent runs a command over SSH without a shell.
    #[error("it does not relay `ssh HOST COMMAND`")]
    SshCommand,
}
