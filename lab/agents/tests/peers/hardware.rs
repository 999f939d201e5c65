//! A lab made only of programs, with ClusterLabs' agents, other real clients, labgrid and QEMU.

mod guard;
#[cfg(feature = "labgrid")]
mod labgrid;
mod machines;
mod suites;
mod timing;
