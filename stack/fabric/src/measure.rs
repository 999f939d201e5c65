//! The measuring tools: a clock, latency histograms, processor time, and a description of the machine.

mod binding;
mod clock;
mod environment;
mod kernel_time;
mod latency;
mod load;
mod port_counters;
mod usage;

pub use crate::interface::NetworkInterface;
pub(crate) use binding::ProcessorBinding;
pub use clock::now;
pub(crate) use clock::prepare;
pub use environment::{MachineEnvironment, environment};
pub(crate) use kernel_time::KernelTime;
pub use kernel_time::ProcessorAccount;
pub use latency::{LatencyHistogram, LatencyQuantiles};
pub use load::MachineCpuTime;
pub use port_counters::PortCounters;
pub use usage::ResourceUsage;
