//! Reads the counters of a device's port, whose names depend on the driver. They include the traffic of other
//! programs.

use std::path::PathBuf;

use crate::transport::TransportCounters;

/// The counters for "receiver not ready" from the other end, in rxe, mlx5 and mlx4.
const NOT_READY: [&str; 3] = ["rcvd_rnr_err", "rnr_nak_retry_err", "sq_num_rnr"];
/// The counters for retransmissions, in rxe and in mlx5, which has one for each cause.
const RETRANSMITS: [&str; 4] =
    ["completer_retry_err", "local_ack_timeout_err", "packet_seq_err", "implied_nak_seq_err"];
/// The counter for packets that found no buffer, in mlx5.
const NO_BUFFER: [&str; 1] = ["out_of_buffer"];

/// The values of the counters at one time.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct CounterValues {
    /// `None` if the driver has none of these counters.
    pub(super) not_ready: Option<u64>,
    /// The same holds for these.
    pub(super) retransmits: Option<u64>,
    pub(super) no_buffer: u64,
}

impl From<CounterValues> for TransportCounters {
    fn from(CounterValues { not_ready, retransmits, no_buffer }: CounterValues) -> Self {
        Self {
            dropped: no_buffer,
            rnr: not_ready.unwrap_or(0),
            is_rnr_unknown: not_ready.is_none(),
            port_retransmits: retransmits.unwrap_or(0),
            are_port_retransmits_unknown: retransmits.is_none(),
            ..Self::default()
        }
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
            not_ready: now.not_ready.map(|count| count.saturating_sub(self.initial.not_ready.unwrap_or(0))),
            retransmits: now
                .retransmits
                .zip(self.initial.retransmits)
                .map(|(now, before)| now.saturating_sub(before)),
            no_buffer: now.no_buffer.saturating_sub(self.initial.no_buffer),
        }
    }

    fn read(&self) -> CounterValues {
        CounterValues {
            not_ready: self.sum(&NOT_READY),
            retransmits: self.sum(&RETRANSMITS),
            no_buffer: self.sum(&NO_BUFFER).unwrap_or(0),
        }
    }

    fn sum(&self, names: &[&str]) -> Option<u64> {
        let read =
            |name: &&str| std::fs::read_to_string(self.folder.join(name)).ok()?.trim().parse::<u64>().ok();
        names.iter().filter_map(read).reduce(u64::saturating_add)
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
        write("completer_retry_err", "0\n");
        write("out_of_buffer", "no number\n");
        let counters = HardwareCounters::in_folder(folder.path().to_owned());
        assert_eq!(
            counters.since(),
            CounterValues { not_ready: Some(0), retransmits: Some(0), no_buffer: 0 }
        );
        write("rcvd_rnr_err", "7\n");
        write("completer_retry_err", "1\n");
        assert_eq!(
            counters.since(),
            CounterValues { not_ready: Some(2), retransmits: Some(1), no_buffer: 0 }
        );
    }

    #[test]
    fn rnr_is_unknown_without_a_counter() {
        let folder = tempfile::tempdir().unwrap();
        let counters = HardwareCounters::in_folder(folder.path().to_owned());
        assert!(TransportCounters::from(counters.since()).is_rnr_unknown);
        assert!(TransportCounters::from(counters.since()).are_port_retransmits_unknown);

        std::fs::write(folder.path().join("sq_num_rnr"), "3\n").unwrap();
        assert_eq!(counters.since().not_ready, Some(3));
    }
}
