//! Waits for the processes that a command has left running, which may still have a part of its job to do.

use std::time::Duration;

use fencelab_base::process::leftovers::LeftoverGuard;
use fencelab_clock::Clock;
use fencelab_serve::DeviceHandle;

/// The real time after which a silent process counts as idle.
const REAL_SILENCE: Duration = Duration::from_secs(2);
/// How far a virtual clock goes for a process that sleeps.
const LONGEST_SLEEP: Duration = Duration::from_hours(7 * 24);
/// The time until the first look. Each look that finds no request doubles it.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
/// The time that such a process is given to end after its last request.
pub(super) const LAST_ANSWER: Duration = FIRST_PAUSE;

/// The processes of a command that has ended, and the devices that they may contact.
struct BackgroundWatch<'a> {
    processes: &'a LeftoverGuard,
    devices: &'a [DeviceHandle],
    clock: &'a Clock,
    contacts: u64,
    last_request: Option<Duration>,
}

/// Waits until the processes have ended or are idle. `limit` is the time for which they may keep busy. Returns the time of
/// their last request, if there was one.
pub(super) async fn await_requests(
    processes: &LeftoverGuard,
    devices: &[DeviceHandle],
    clock: &Clock,
    limit: Duration,
) -> Option<Duration> {
    let mut watch =
        BackgroundWatch { processes, devices, clock, contacts: count_contacts(devices), last_request: None };
    let started = clock.now();
    if !clock.is_virtual() {
        watch.follow(started.saturating_add(limit), REAL_SILENCE).await;
        return watch.last_request;
    }

    watch.follow(started.saturating_add(limit), limit).await;
    // A long sleep costs nothing. A loop that wakes each second would cost hours, so this part has a limit in real time.
    let end = started.saturating_add(LONGEST_SLEEP);
    if tokio::time::timeout(REAL_SILENCE, watch.follow(end, LONGEST_SLEEP)).await.is_err() {
        watch.look();
    }
    watch.last_request
}

impl BackgroundWatch<'_> {
    /// Returns at the time `end`, after a silence, or when no process is left.
    async fn follow(&mut self, end: Duration, silence: Duration) {
        let (started, mut pause) = (self.clock.now(), FIRST_PAUSE);
        loop {
            let deadline = self.last_request.unwrap_or(started).saturating_add(silence).min(end);
            if self.clock.now() >= deadline || self.processes.running_programs().is_empty() {
                self.look();
                return;
            }
            self.clock.sleep_until(deadline.min(self.clock.now().saturating_add(pause))).await;
            pause = if self.look() { FIRST_PAUSE } else { pause.saturating_mul(2) };
        }
    }

    /// Returns whether a device was contacted since the last look.
    fn look(&mut self) -> bool {
        let contacts = count_contacts(self.devices);
        if std::mem::replace(&mut self.contacts, contacts) == contacts {
            return false;
        }
        // The look may come long after the request, and the plug may have switched meanwhile.
        let times =
            self.devices.iter().map(|it| it.with(|device, _| device.requests().last().map(|last| last.at)));
        self.last_request = times.max().flatten().or(Some(self.clock.now()));
        true
    }
}

fn count_contacts(devices: &[DeviceHandle]) -> u64 {
    devices.iter().map(|it| it.with(|device, _| device.contacts())).sum()
}
