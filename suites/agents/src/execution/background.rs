//! Waits for the processes that a command has left running, which may still have a part of its job to do.

use std::time::Duration;

use fencelab_base::process::leftovers::LeftoverGuard;
use fencelab_clock::Clock;
use fencelab_serve::DeviceHandle;

/// The silence after which such a process counts as idle, in virtual and in real time.
const VIRTUAL_SILENCE: Duration = Duration::from_secs(60);
const REAL_SILENCE: Duration = Duration::from_secs(2);
/// The shortest and the longest time between two looks.
const POLLS: [Duration; 2] = [Duration::from_millis(50), Duration::from_secs(2)];

/// Waits until the processes have ended or are idle, but no longer than `limit`. Returns when the last of their requests
/// was noticed, if there was one.
pub(super) async fn await_requests(
    processes: &LeftoverGuard,
    devices: &[DeviceHandle],
    clock: &Clock,
    limit: Duration,
) -> Option<Duration> {
    let count = || devices.iter().map(|it| it.with(|device, _| device.contacts())).sum::<u64>();
    let silence = if clock.is_virtual() { VIRTUAL_SILENCE } else { REAL_SILENCE };
    let (started, [shortest, longest]) = (clock.now(), POLLS);
    let (mut seen, mut last_request, mut pause) = (count(), None, shortest);

    while clock.now() < (last_request.unwrap_or(started) + silence).min(started.saturating_add(limit)) {
        clock.timeout(pause, std::future::pending::<()>()).await;
        pause = longest.min(pause * 2);
        if count() != seen {
            (seen, last_request, pause) = (count(), Some(clock.now()), shortest);
        }
        if processes.running_programs().is_empty() {
            break;
        }
    }
    last_request
}
