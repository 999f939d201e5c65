//! Virtual machines with soft-RoCE, for tests of RDMA verbs between real kernels. They need no RDMA hardware,
//! no root and no kernel build.
//!
//! Debian's kernel runs under QEMU, by default in software emulation. A User-Mode Linux kernel must be built
//! first, but boots in a fraction of the time ([`Kernel::UserMode`]). The guests are connected by our own
//! [`GuestSwitch`] over Unix sockets, which can lose, delay, cut and capture frames. Dropping a [`Lab`] ends
//! everything in it.
//!
//! ```no_run
//! use fencelab_guest::{Lab, Options};
//!
//! let lab = Lab::boot(2, Options::default())?;
//! let server = lab.node(1).spawn(["ib_send_lat", "-d", "rxe0"])?;
//! lab.node(1).wait_until_listening(18515)?;
//! let client = lab.node(2).run(["ib_send_lat", "-d", "rxe0", "node1"])?;
//! assert!(client.is_success(), "{} {}", client.text(), server.output());
//!
//! lab.switch().cut(2);
//! let cut_off = lab.node(1).run(["ping", "-c", "1", "-W", "1", "node2"])?;
//! assert!(!cut_off.is_success());
//! # Ok::<(), fencelab_guest::GuestError>(())
//! ```
//!
//! `xtask/guest/README.md` explains the use and the limits of the guests.

mod archive;
mod base;
mod bench;
mod cache;
mod capture;
mod dynamic;
mod error;
mod forwarding;
pub mod frame;
mod image;
mod kernel;
mod lab;
mod libraries;
mod machine;
mod modules;
mod node;
mod options;
mod packages;
mod parts;
mod pinned;
mod plan;
mod port;
mod process;
mod qemu;
mod source;
mod spawn;
mod switch;
mod user_mode;
mod user_mode_kernel;

pub use bench::{BenchResults, GuestBench};
pub use error::GuestError;
pub use forwarding::{CableSettings, FrameCounts};
pub use image::GuestImage;
pub use lab::Lab;
pub use node::Node;
pub use options::{Accel, GuestFile, Kernel, Options, Rdma};
pub use port::PortFraming;
pub use process::{GuestOutput, Process};
pub use switch::GuestSwitch;

// Compiles the example of the README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
