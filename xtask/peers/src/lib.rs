//! Real programs as peers of tests and benches. Nothing of the product uses this crate.
//!
//! A missing program is never a skipped test: everything here panics with the name of the Debian package that has it,
//! or, for our own programs, with the command that builds it.

pub mod captures;
mod emulator;
mod fakenos;
mod ipmi_sim;
mod own_process;
mod ran;
mod ser2net;
mod server;
mod shared;
mod snmpd;
mod snmpsim;
mod sshd;
pub mod terminal;

use std::path::PathBuf;
use std::time::Duration;

pub use emulator::{EmulatorProcess, ReadyLine};
pub use fakenos::FakeNos;
pub use ipmi_sim::{IpmiSim, IpmiSimSetup, PowerSource};
pub use own_process::in_own_process;
pub use ran::{ProgramOutput, run};
pub use ser2net::Ser2net;
pub use server::ServerProcess;
pub use shared::once_per_run;
pub use snmpd::{SnmpUser, Snmpd, SnmpdSetup};
pub use snmpsim::Snmpsim;
pub use sshd::Sshd;

/// How long a test waits for something that must happen. It only guards against hangs, so it is far longer than a busy machine needs.
pub const HANG_LIMIT: Duration = Duration::from_secs(120);

/// The timeout for a real program whose request must stay unanswered. The test waits for all of it.
pub const SILENCE_LIMIT: Duration = Duration::from_secs(5);

/// The `gnutlscli_path` with which ClusterLabs' fence_ilo is reliable in real time. The script says why.
pub const GNUTLS_WITHOUT_ECHO: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/gnutls-cli-without-echo.sh");

/// Returns the folder in which cargo puts the programs and the examples, such as `target/debug`.
///
/// # Panics
/// The caller is no test program that cargo has built.
#[must_use]
pub fn programs_folder() -> PathBuf {
    let test_program = std::env::current_exe().expect("the test program has a path");
    let build = test_program.ancestors().find(|folder| folder.ends_with("build"));
    build.and_then(|folder| folder.parent()).expect("test programs are below the folder `build`").to_owned()
}

/// Returns whether `cargo xtask campaign` runs the test. Some tests then try combinations that take too long for CI.
#[must_use]
pub fn is_campaign() -> bool {
    std::env::var_os("FENCELAB_CAMPAIGN").is_some()
}
