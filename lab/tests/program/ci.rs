//! The examples for CI: a sound agent, one that lies and one that does not start end differently.

use std::process::{Command, Output};

use crate::process::{run, told, workspace};

/// Runs the script on one machine, as a CI would.
fn hunt(agent: &str, device: &str, budget: &str) -> Output {
    let folder = tempfile::tempdir().unwrap();
    // The search ends with its first finding, so a liar can have a budget that is enough on any machine.
    let program = folder.path().join("fencelab");
    std::fs::write(
        &program,
        format!("#!/bin/sh\nexec '{}' \"$@\" --first\n", env!("CARGO_BIN_EXE_fencelab")),
    )
    .unwrap();
    run(Command::new("chmod").arg("+x").arg(&program));
    let mut script = Command::new("sh");
    script.arg(workspace().canonicalize().unwrap().join("docs/examples/hunt.sh")).args([agent, device]);
    script.env("FENCELAB", program).env("BUDGET", budget).env_remove("BASELINE");
    run(script.current_dir(folder.path()))
}

#[test]
fn a_job_fails_for_findings_and_for_an_agent_that_does_not_start() {
    let output = hunt("builtin:fence_ipmilan", "generic/ipmi-2.0", "1s");
    assert_eq!(output.status.code(), Some(0), "{}", told(&output));

    let folder = tempfile::tempdir().unwrap();
    let broken = folder.path().join("fence_typo");
    std::fs::write(&broken, "#!/usr/bin/env python3\nimport fencing_with_a_typo\n").unwrap();
    run(Command::new("chmod").arg("+x").arg(&broken));
    let output = hunt(&broken.display().to_string(), "generic/ipmi-2.0", "1s");
    assert!(output.status.code().is_some_and(|code| code > 1), "{}", told(&output));

    let liar = workspace().join("suites/tests/liars/fence_notone").canonicalize().unwrap();
    let output = hunt(&liar.display().to_string(), "apc/masterswitch", "600s");
    assert_eq!(output.status.code(), Some(1), "{}", told(&output));
}
