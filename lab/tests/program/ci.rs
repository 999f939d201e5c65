//! Tests of the examples for CI: a correct agent, one that lies and one that does not start give different
//! exit codes.

use std::process::{Command, Output};

use crate::hunt::moody_agent;
use crate::process::{all_output, run, workspace};

/// Runs the script on one machine, as a CI would.
fn hunt(agent: &str) -> Output {
    let folder = tempfile::tempdir().unwrap();
    let mut script = Command::new("sh");
    script.arg(workspace().canonicalize().unwrap().join("docs/examples/hunt.sh"));
    script.args([agent, "generic/ipmi-2.0"]).env_remove("BUDGET").env_remove("BASELINE");
    script.env("FENCELAB", env!("CARGO_BIN_EXE_fencelab")).env("CASES", "4");
    run(script.current_dir(folder.path()))
}

#[test]
fn a_job_fails_for_findings_and_for_an_agent_that_does_not_start() {
    let output = hunt("builtin:fence_ipmilan");
    assert_eq!(output.status.code(), Some(0), "{}", all_output(&output));

    let folder = tempfile::tempdir().unwrap();
    let broken = folder.path().join("fence_typo");
    std::fs::write(&broken, "#!/bin/sh\nfencing_with_a_typo\n").unwrap();
    run(Command::new("chmod").arg("+x").arg(&broken));
    let output = hunt(&broken.display().to_string());
    assert!(output.status.code().is_some_and(|code| code > 1), "{}", all_output(&output));

    let output = hunt(&moody_agent().display().to_string());
    assert_eq!(output.status.code(), Some(1), "{}", all_output(&output));
}
