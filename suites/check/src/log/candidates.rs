//! The causes that an agent's words leave open, and the command that tells them apart.

use super::cause::CauseKind;
use super::signatures;

/// The causes that signatures name, in the order in which an agent meets them.
const NAMES: [(CauseKind, &str); 15] = [
    (CauseKind::BadOption, "a wrong option"),
    (CauseKind::ToolMissing, "a missing program"),
    (CauseKind::DeviceUnreachable, "a wrong address or closed port"),
    (CauseKind::NoAnswer, "a device that does not answer"),
    (CauseKind::ConnectionLost, "a dropped connection"),
    (CauseKind::CertificateRefused, "an untrusted certificate"),
    (CauseKind::WrongProtocol, "a wrong lanplus or cipher"),
    (CauseKind::LoginRefused, "a wrong login"),
    (CauseKind::NotPermitted, "missing rights"),
    (CauseKind::PlugUnknown, "an unknown plug"),
    (CauseKind::DiskUnusable, "an unusable disk"),
    (CauseKind::ReservationFailed, "a disk that refuses reservations"),
    (CauseKind::DeviceError, "a busy device"),
    (CauseKind::PowerUnchanged, "a power state that changes slowly or not at all"),
    (CauseKind::AgentCrashed, "another answer that the agent does not expect"),
];

/// Combines the possible causes of the messages of one run.
///
/// The most precise message decides, which is usually the inner error. One that contradicts it adds its own
/// causes.
pub(super) fn combine(mut lists: Vec<&[CauseKind]>) -> Vec<CauseKind> {
    lists.sort_by_key(|list| list.len());
    let mut causes = Vec::new();
    for list in lists {
        if !list.iter().any(|cause| causes.contains(cause)) {
            causes.extend_from_slice(list);
        }
    }

    causes.sort_by_key(|cause| NAMES.iter().position(|(kind, _)| kind == cause));
    causes
}

/// Returns the statement that names all these causes, with the placeholders of [`CauseKind::texts`].
pub(super) fn statement(causes: &[CauseKind]) -> String {
    let mut names =
        Vec::from_iter(causes.iter().map(|cause| {
            NAMES.iter().find(|(kind, _)| kind == cause).map_or(cause.name(), |(_, name)| *name)
        }));
    let last = names.pop().unwrap_or_default();
    format!("The agent of DEVICE said DETAIL, which can mean {}, or {last}.", names.join(", "))
}

/// Returns a cause in a few words, if signatures name it.
pub(crate) fn cause_in_words(cause: CauseKind) -> Option<&'static str> {
    NAMES.iter().find(|(kind, _)| *kind == cause).map(|(_, name)| *name)
}

/// Returns a command that switches nothing and tells these causes apart.
pub(super) fn advice(agent: &str, causes: &[CauseKind]) -> String {
    let reading = match signatures::family(agent) {
        _ if causes.contains(&CauseKind::PowerUnchanged) => {
            "If the power has changed by now, raise power_timeout. If not, check that the account may switch it, \
             and that the system does not turn the command into a clean shutdown."
        }
        Some("virt") => {
            "If it times out, compare the key files, and check that fence_virtd runs and that the firewalls pass \
             multicast and port 1229."
        }
        _ if causes.contains(&CauseKind::NotPermitted) => {
            "The probe tests the connection, the login and the plug, but cannot detect a read-only account."
        }
        _ => "The probe asks the device, and finds out which cause applies.",
    };
    format!("Run `fencelab check --probe` on a node; it switches nothing. {reading}")
}
