//! The watchdog of a node. Its timer is outside the node, so that it also runs while the node hangs.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// Why a node ends without a command from a device.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum SelfFencing {
    Expired,
    /// A program has rebooted or crashed it.
    Reset,
    /// A program has switched it off.
    Off,
}

impl SelfFencing {
    /// Returns the subject of its entry in the timeline.
    pub(super) fn subject(self) -> &'static str {
        if self == Self::Expired { "watchdog" } else { "sbd" }
    }
}

/// The files to which `preload/sbd.rs` writes during one boot.
pub(super) struct Watchdog {
    device: File,
    reset: File,
    timer: WatchdogTimer,
    /// How many seconds a node goes on after sbd has asked for its reset.
    pub(super) lag: f64,
    /// A reset that sbd has asked for, with the time at which it is due.
    pending: Option<(f64, SelfFencing)>,
}

impl Watchdog {
    pub(super) fn create(device: &Path, reset: &Path) -> io::Result<Self> {
        File::create(device)?;
        File::create(reset)?;
        Ok(Self {
            device: File::open(device)?,
            reset: File::open(reset)?,
            timer: WatchdogTimer::default(),
            lag: 0.0,
            pending: None,
        })
    }

    /// Reads what the node has written, and returns whether it ends now.
    pub(super) fn poll(&mut self, now: f64) -> io::Result<Option<SelfFencing>> {
        let mut bytes = Vec::new();
        self.reset.read_to_end(&mut bytes)?;
        if let Some(letter) = bytes.first() {
            let kind = if *letter == b'o' { SelfFencing::Off } else { SelfFencing::Reset };
            self.pending.get_or_insert((now + self.lag, kind));
        }
        if let Some((due, kind)) = self.pending {
            return Ok((due <= now).then_some(kind));
        }

        self.device.read_to_end(&mut bytes)?;
        Ok(self.timer.has_expired(&bytes, now).then_some(SelfFencing::Expired))
    }
}

/// It does not run until a timeout is set.
#[derive(Default)]
struct WatchdogTimer {
    timeout: Option<f64>,
    last_write: f64,
}

impl WatchdogTimer {
    /// Applies new bytes. `T` and four bytes set the timeout, `V` stops the timer, and any other byte restarts it.
    fn has_expired(&mut self, mut bytes: &[u8], now: f64) -> bool {
        while let Some((first, rest)) = bytes.split_first() {
            self.last_write = now;
            bytes = rest;
            if let (b'T', Some((seconds, rest))) = (first, rest.split_first_chunk()) {
                self.timeout = Some(u32::from_le_bytes(*seconds).into());
                bytes = rest;
            } else if *first == b'V' {
                self.timeout = None;
            }
        }
        self.timeout.is_some_and(|timeout| now > self.last_write + timeout)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timer_expires_only_after_a_whole_timeout_without_a_write() {
        let mut timer = WatchdogTimer::default();
        assert!(!timer.has_expired(b"", 100.0));
        // The timeout of 86 s is written as a `V`.
        assert!(!timer.has_expired(b"TV\0\0\0", 100.0));
        assert!(!timer.has_expired(b"\0", 180.0));
        assert!(!timer.has_expired(b"", 266.0));
        assert!(timer.has_expired(b"", 266.1));
        assert!(!timer.has_expired(b"V", 267.0) && !timer.has_expired(b"", 900.0));
    }
}
