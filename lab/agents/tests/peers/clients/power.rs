//! powerman, pdudaemon, labgrid and NUT switch the devices that `power/pairs.toml` pairs them with.
//!
//! Their scripts and drivers were written against real hardware, so they check the descriptions of the corpus.

use std::path::{Path, PathBuf};
use std::process::Command;

use fencelab_peers::{HANG_LIMIT, run};

const FENCELAB: &str = env!("CARGO_BIN_EXE_fencelab");

/// Returns a folder that `cargo xtask` has installed.
pub(crate) fn installed(variable: &str, folder: &str) -> PathBuf {
    let usual = || Path::new(FENCELAB).with_file_name("../tools").join(folder);
    let path = std::env::var_os(variable).map_or_else(usual, PathBuf::from);
    assert!(path.exists(), "`cargo xtask peers lab` installs {}", path.display());
    path
}

/// Runs all pairs of a client side by side. They get a network of their own, because many drivers have a fixed port,
/// and their own process ids, so that no daemon outlives the test.
fn pairs_work(client: &str, python: &Path) {
    let folder = tempfile::tempdir().unwrap();
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child"]).arg(python);
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/agents/tests/peers/clients/power/main.py")).arg(client);
    command.env("FENCELAB", FENCELAB).env("HANG_LIMIT", HANG_LIMIT.as_secs().to_string());
    command.env("UNPACKED", installed("FENCELAB_POWER_CLIENTS", "power-clients"));
    let ran = run(command.current_dir(&folder));
    assert_eq!(ran.code, Some(0), "{}", ran.text());
}

#[test]
fn powerman_switches_one_plug_of_each_device() {
    pairs_work("powerman", Path::new("python3"));
}

#[test]
fn pdudaemon_switches_one_plug_of_each_device() {
    pairs_work("pdudaemon", &installed("FENCELAB_PDUDAEMON", "pdudaemon/bin").join("python3"));
}

#[test]
fn labgrid_switches_one_plug_of_each_device() {
    pairs_work("labgrid", &installed("FENCELAB_LABGRID", "labgrid/bin").join("python3"));
}

#[test]
fn nut_reads_each_device_and_switches_where_it_can() {
    pairs_work("nut", Path::new("python3"));
}
