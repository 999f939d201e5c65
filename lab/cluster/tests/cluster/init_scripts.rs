//! The daemons of the stack with their init scripts and Pacemaker's tools.

use std::path::Path;
use std::process::Command;

#[test]
fn the_init_scripts_follow_lsb_and_the_daemon_fences_alone() {
    let programs = Path::new(env!("CARGO_BIN_EXE_fencelab")).parent().unwrap();
    let namespaces = "--map-root-user --mount --net --pid --fork --kill-child --mount-proc";
    let mut command = Command::new("unshare");
    command.args(namespaces.split(' ')).args(["bash", "lab/cluster/tests/cluster/stack.sh"]).arg(programs);
    let ran = fencelab_peers::run(command.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/..")));
    assert_eq!(ran.code, Some(0), "{}", ran.text());
}
