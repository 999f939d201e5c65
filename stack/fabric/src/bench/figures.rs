//! The table of all figures. They are data, so that tables, comparisons and pages need no code for each.

/// The definition of a measured figure: its name, label, unit and better direction.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct FigureDefinition {
    /// Its name in the JSON.
    pub name: &'static str,
    /// Its name for people.
    pub label: &'static str,
    /// Its unit.
    pub unit: &'static str,
    /// Whether less is better, or `None` if neither direction is.
    pub less_is_better: Option<bool>,
}

/// Defines a figure of which less is better.
const fn less(name: &'static str, label: &'static str, unit: &'static str) -> FigureDefinition {
    FigureDefinition { name, label, unit, less_is_better: Some(true) }
}

/// Defines a figure of which more is better.
const fn more(name: &'static str, label: &'static str, unit: &'static str) -> FigureDefinition {
    FigureDefinition { name, label, unit, less_is_better: Some(false) }
}

/// Defines a figure of which neither less nor more is better.
const fn either(name: &'static str, label: &'static str, unit: &'static str) -> FigureDefinition {
    FigureDefinition { name, label, unit, less_is_better: None }
}

/// All figures, in the order in which they are shown.
pub const FIGURES: &[FigureDefinition] = &[
    less("latency_p50_us", "latency p50, one way", "us"),
    less("latency_mean_us", "latency mean, one way", "us"),
    less("latency_p99_us", "latency p99, one way", "us"),
    less("latency_p999_us", "latency p99.9, one way", "us"),
    less("latency_max_us", "latency max, one way", "us"),
    less("read_p50_us", "read p50, round trip", "us"),
    less("read_mean_us", "read mean, round trip", "us"),
    less("read_p99_us", "read p99, round trip", "us"),
    less("read_p999_us", "read p99.9, round trip", "us"),
    less("read_max_us", "read max, round trip", "us"),
    less("transfer_p50_us", "due until arrived p50", "us"),
    less("transfer_p99_us", "due until arrived p99", "us"),
    less("transfer_max_us", "due until arrived max", "us"),
    less("rotation_mean_us", "token rotation mean", "us"),
    less("rotation_p50_us", "token rotation p50", "us"),
    less("rotation_p99_us", "token rotation p99", "us"),
    less("rotation_p999_us", "token rotation p99.9", "us"),
    less("rotation_max_us", "token rotation max", "us"),
    less("holding_p50_us", "token holding p50", "us"),
    either("wire_share", "the wire's share of a rotation", ""),
    less("delivery_p50_us", "ordered delivery p50", "us"),
    less("delivery_p99_us", "ordered delivery p99", "us"),
    less("delivery_p999_us", "ordered delivery p99.9", "us"),
    less("delivery_max_us", "ordered delivery max", "us"),
    less("rtt_min_us", "back at its sender min", "us"),
    less("rtt_avg_us", "back at its sender mean", "us"),
    less("rtt_max_us", "back at its sender max", "us"),
    less("stable_p50_us", "all have it p50", "us"),
    less("stable_p99_us", "all have it p99", "us"),
    less("lock_p50_us", "wait for a lock p50", "us"),
    less("lock_p99_us", "wait for a lock p99", "us"),
    less("lock_max_us", "wait for a lock max", "us"),
    more("locks_per_s", "locks granted, all nodes", "1/s"),
    less("lock_cpu_us", "processor time per lock, in the nodes", "us"),
    less("lock_resends", "lock messages sent again", ""),
    either("received", "messages received", ""),
    either("received_bytes", "bytes received", ""),
    either("bytes_per_write", "bytes per write", ""),
    either("runtime_s", "runtime", "s"),
    more("messages_per_s", "messages", "1/s"),
    more("megabytes_per_s", "payload", "MB/s"),
    more("gigabits_per_s", "bandwidth", "Gbit/s"),
    either("sent_per_s", "messages sent", "1/s"),
    less("cpu_us", "processor time per message", "us"),
    less("asks_cpu_us", "processor time per message, sender", "us"),
    less("answers_cpu_us", "processor time per message, receiver", "us"),
    either("cpu_error_us", "possible error of the processor time", "us"),
    either("clock_error_us", "possible error of the clocks", "us"),
    less("s_per_gb", "processor time, seconds per GB", "s/GB"),
    less("asks_s_per_gb", "seconds per GB, sender", "s/GB"),
    less("answers_s_per_gb", "seconds per GB, receiver", "s/GB"),
    less("switches", "context switches per message", ""),
    less("lost", "messages lost", ""),
    less("behind", "messages not sent in time", ""),
    less("dropped", "dropped because a buffer was full", ""),
    less("refused", "not accepted by a node", ""),
    less("retransmits", "sent again by the ring", ""),
    less("sequence_errors", "out of sequence", ""),
    less("length_errors", "of wrong length", ""),
    less("crc_errors", "of wrong CRC", ""),
    less("token_losses", "tokens lost", ""),
    less("token_retransmits", "tokens sent again", ""),
    less("transport_retransmits", "sent again by the transport", ""),
    less("port_retransmits", "sent again by the whole port, for any program", ""),
    less("rnr", "receiver not ready", ""),
    less("reconnects", "reconnects", ""),
    less("changes", "changes of membership", ""),
];

/// Returns the definition of the figure with this name.
#[must_use]
pub fn figure(name: &str) -> Option<&'static FigureDefinition> {
    FIGURES.iter().find(|figure| figure.name == name)
}
