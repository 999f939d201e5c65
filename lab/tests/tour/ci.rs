//! Tests of the examples for CI: a correct agent, one that lies and one that does not start give different
//! exit codes.

use crate::fixture::{Exit, Fixture, Run};

/// Runs the script on one machine, as a CI would.
fn hunt(fixture: &Fixture, agent: &str) -> Run {
    fixture.copy("docs/examples/hunt.sh", "hunt.sh");
    fixture
        .run_command(&mut fixture.shell(&format!("FENCELAB=$0 CASES=4 sh hunt.sh {agent} generic/ipmi-2.0")))
}

#[test]
fn a_job_passes_for_a_sound_agent() {
    hunt(&Fixture::new(), "builtin:fence_ipmilan").assert_success();
}

#[test]
fn a_job_fails_for_an_agent_that_does_not_start() {
    let fixture = Fixture::new();
    fixture.write_program("fence_typo", "#!/bin/sh\nfencing_with_a_typo\n");

    hunt(&fixture, "./fence_typo").assert_exit(Exit::Untested);
}

#[test]
fn a_job_fails_for_findings() {
    hunt(&Fixture::with_moody_agent(), "./fence_moody").assert_exit(Exit::Findings);
}
