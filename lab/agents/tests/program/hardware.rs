//! A lab made only of programs. Emulated devices power real processes, and the lab knows them only by their addresses.

mod files;
mod guard;
mod interlocks;
mod late_orders;
mod machines;
mod overtaking;
mod restoring;
mod timing;
mod verdict;
mod witnesses;
