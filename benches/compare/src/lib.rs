//! The code that the benchmarks share: load generators, the programs to compare with, and the table of
//! results.
//!
//! Each program in `src/bin` measures one thing, for fencelab and another program in turn, and prints the
//! ratios. With `--write`, it puts its table into `benches/README.md`. Absolute times depend on the machine
//! and its load, so only the ratios are meaningful.

pub mod agent;
pub mod console;
pub mod cost;
pub mod interconnect;
pub mod load;
pub mod peer;
pub mod rounds;
pub mod snmp;
pub mod table;
pub mod web;

/// The lab's user, as `fencelab emulate` has it by default.
pub const USER: &str = "lab";
/// That user's password. It is no secret: it opens only emulations.
pub const PASSWORD: &str = "fencelab";

/// Returns the median of the values, or 0 if there are none.
pub fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(0.0)
}
