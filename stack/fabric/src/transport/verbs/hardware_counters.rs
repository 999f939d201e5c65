//! Reads the counters of a device's port, whose names depend on the driver. They include the traffic of other
//! programs.

use std::path::PathBuf;

use crate::transport::TransportCounters;

/// The counters for "receiver not ready" from the other end, in rxe and in mlx5.
const NOT_READY: [&str; 2] = ["rcvd_rnr_err", "rnr_nak_retry_err"];
/// The counters for retransmissions, in rxe and in mlx5, which has one for each cause.
const RETRANSMITS: [&str; 4] =
    ["completer_retry_err", "local_ack_timeout_err", "packet_seq_err", "implied_nak_seq_err"];
/// The counter for packets that found no buffer, in mlx5.
const NO_BUFFER: [&str; 1] = ["out_of_buffer"];

/// The values of the counters at one time.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct CounterValues {
    pub(super) not_ready: u64,
    pub(super) retransmits: u64,
    pub(super) no_buffer: u64,
}

impl From<CounterValues> for TransportCounters {
    fn from(CounterValues { not_ready, retransmits, no_buffer }: CounterValues) -> Self {
        Self { dropped: no_buffer, rnr: not_ready, retransmits, ..Self::default() }
    }
}

/// The counters of a port, relative to their first reading.
#[derive(Debug)]
pub(super) struct HardwareCounters {
    folder: PathBuf,
    initial: CounterValues,
}

impl HardwareCounters {
    pub(super) fn new(device: &str, port: u8) -> Self {
        Self::in_folder(format!("/sys/class/infiniband/{device}/ports/{port}/hw_counters").into())
    }

    fn in_folder(folder: PathBuf) -> Self {
        let mut counters = Self { folder, initial: CounterValues::default() };
        counters.initial = counters.read();
        counters
    }

    /// Returns the counts since the first reading.
    pub(super) fn since(&self) -> CounterValues {
        let now = self.read();
        CounterValues {
            not_ready: now.not_ready.saturating_sub(self.initial.not_ready),
            retransmits: now.retransmits.saturating_sub(self.initial.retransmits),
            no_buffer: now.no_buffer.saturating_sub(self.initial.no_buffer),
        }
    }

    fn read(&self) -> CounterValues {
        CounterValues {
            not_ready: self.sum(&NOT_READY),
            retransmits: self.sum(&RETRANSMITS),
            no_buffer: self.sum(&NO_BUFFER),
        }
    }

    fn sum(&self, names: &[&str]) -> u64 {
        let read =
            |name: &&str| std::fs::read_to_string(self.folder.join(name)).ok()?.trim().parse::<u64>().ok();
        names.iter().filter_map(read).fold(0, u64::saturating_add)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_counted_before_does_not_count() {
        let folder = tempfile::tempdir().unwrap();
        let write = |name: &str, value: &str| std::fs::write(folder.path().join(name), value).unwrap();
        write("rcvd_rnr_err", "5\n");
        write("out_of_buffer", "no number\n");
        let counters = HardwareCounters::in_folder(folder.path().to_owned());
        assert_eq!(counters.since(), CounterValues::default());
        write("rcvd_rnr_err", "7\n");
        write("completer_retry_err", "1\n");
        assert_eq!(counters.since(), CounterValues { not_ready: 2, retransmits: 1, no_buffer: 0 });
    }
}
