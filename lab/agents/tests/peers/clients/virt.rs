//! fence_virt and fence_xvm, ClusterLabs' and ours, at an emulated daemon and at the real one.

use std::path::{Path, PathBuf};
use std::process::Command;

use fencelab_peers::run;

const FENCELAB: &str = env!("CARGO_BIN_EXE_fencelab");

/// Runs `virt.sh` in a network of its own, because fence_xvm sends on every interface.
fn both_agents_work(daemon: &str) {
    let folder = tempfile::tempdir().unwrap();
    let programs = Path::new(FENCELAB).parent().unwrap();
    let real = std::env::var_os("FENCELAB_FENCE_VIRTD")
        .map_or_else(|| programs.join("../tools/fence-virtd"), PathBuf::from);
    assert!(real.exists(), "`cargo xtask peers lab` unpacks fence_virtd");
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/agents/tests/peers/clients/virt.sh");
    let mut command = Command::new("unshare");
    let ran = run(command
        .args(["--map-root-user", "--net", "sh", script, daemon])
        .arg(programs)
        .arg(real)
        .current_dir(&folder));
    assert_eq!(ran.code, Some(0), "{}{}", ran.stdout, ran.stderr);
}

#[test]
fn the_emulated_daemon_serves_both_agents() {
    both_agents_work("emulated");
}

#[test]
fn the_real_daemon_serves_both_agents_in_the_same_way() {
    both_agents_work("real");
}
