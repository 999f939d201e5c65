//! Counts the requests of a run in a way that does not depend on the scheduler.

use fencelab_devices::fault::RequestKind;
use fencelab_devices::{Device, RequestCounts, RequestOutcome};

use crate::model::protocol;
use crate::model::run::DeviceRequest;

/// The number of requests that the log of a device keeps.
const LOG_LENGTH: usize = 256;

/// Returns the counts of a run. `before` is the device's tally at its start.
pub(super) fn since(before: RequestCounts, device: &Device, logged: &[DeviceRequest]) -> RequestCounts {
    if protocol::is_stream(device.spec()) && logged.len() < LOG_LENGTH {
        return from_log(logged);
    }

    let now = device.tally();
    RequestCounts {
        requests: now.requests.saturating_sub(before.requests),
        unanswered: now.unanswered.saturating_sub(before.unanswered),
        orders: now.orders.saturating_sub(before.orders),
    }
}

/// The tally takes two lines that arrive together for one request, and the log does not.
fn from_log(logged: &[DeviceRequest]) -> RequestCounts {
    // An agent may end its tool before that has sent the logout.
    let awaited = match logged.split_last() {
        Some((last, rest)) if last.may_be_logout() || last.kind == RequestKind::Session => rest,
        _ => logged,
    };

    let mut counts = RequestCounts::default();
    for request in awaited {
        counts.requests += 1;
        counts.unanswered += u32::from(request.outcome == RequestOutcome::Unanswered);
        counts.orders += u32::from(matches!(request.kind, RequestKind::Control | RequestKind::Command(_)));
    }
    counts
}
