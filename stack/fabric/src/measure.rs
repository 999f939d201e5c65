//! The measuring tools: a clock, latency histograms, processor time, and a description of the machine.

mod clock;
mod environment;
mod latency;
mod load;
mod usage;

pub use clock::now;
pub(crate) use clock::prepare;
pub use environment::{MachineEnvironment, NetworkInterface, environment};
pub use latency::{LatencyHistogram, LatencyQuantiles};
pub use load::MachineCpuTime;
pub use usage::ResourceUsage;
