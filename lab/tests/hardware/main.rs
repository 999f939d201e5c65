//! A lab made only of programs. Emulated devices power real processes, and the lab knows them only by their addresses.

mod files;
mod guard;
mod interlocks;
#[cfg(feature = "labgrid")]
mod labgrid;
mod machines;
mod rack;
mod suites;
mod timing;
mod wire;
