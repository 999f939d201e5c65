//! Agents that start a static program, which cannot follow the virtual clock.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use tempfile::TempDir;

const FENCELAB: &str = env!("CARGO_BIN_EXE_fencelab");
const WORKSPACE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Returns a folder with the sample agent, which starts a static `tool` with these words just before it ends.
fn agent_with_tool(words: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let tool = folder.path().join("tool");
    let mut compiler = Command::new("cc");
    compiler.arg(Path::new(WORKSPACE).join("stack/lib/clock/tests/programs/static.c"));
    compiler.args(["-static", "-nostdlib", "-fno-stack-protector", "-o"]).arg(&tool);
    assert!(compiler.status().unwrap().success());

    let agent = folder.path().join("fence_mine");
    fs::copy(Path::new(WORKSPACE).join("docs/examples/fence_mine"), &agent).unwrap();
    // In real time, the timeouts must be out of the reach of a busy machine.
    let sample = fs::read_to_string(&agent).unwrap().replace("_timeout=20", "_timeout=120");
    let ending = format!("trap - EXIT; log_out\n'{}' {words} >/dev/null 2>&1\n", tool.display());
    fs::write(agent, sample + &ending).unwrap();
    folder
}

fn check_clock(folder: &TempDir) -> Output {
    let mut script = Command::new(Path::new(WORKSPACE).join("packaging/check-clock.sh"));
    script.args([FENCELAB, "./fence_mine"]).current_dir(folder).output().unwrap()
}

#[test]
fn a_tool_that_never_waits_leaves_all_cases_in_virtual_time() {
    let output = check_clock(&agent_with_tool(""));
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn the_check_of_a_release_fails_for_a_case_in_real_time() {
    let output = check_clock(&agent_with_tool("orphan"));

    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert!(
        String::from_utf8_lossy(&output.stderr).contains("`tool` ignores the virtual clock"),
        "{output:?}"
    );
}

/// The tool leaves a real alarm to `true`. The suite has both traced and ordinary starts.
#[test]
fn a_case_is_repeated_in_real_time_if_the_clock_gives_up_as_the_agent_ends() {
    let folder = agent_with_tool("/bin/true");
    let words = "test ./fence_mine apc/rpdu-cli --suite conformance --action off";
    let output = Command::new(FENCELAB).args(words.split(' ')).current_dir(&folder).output().unwrap();

    let reason = "ran in real time, because `true` sets a timer";
    assert!(output.status.success(), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stdout).replace('\n', " ").contains(reason), "{output:?}");
}
