//! Whole comparisons of two versions of the sample agent.

use crate::fixture::{Exit, Fixture, Run};

fn compare_with_wait(wait: &str) -> Run {
    let fixture = Fixture::with_changed_agent((r#""$PROMPT" "$shell_timeout""#, wait));
    let status = "--suite properties --action status --power on";
    fixture.run(&format!("test ./fence_mine apc/rpdu-cli --against ../old {status} --strict"))
}

#[test]
fn a_longer_wait_must_be_checked_on_hardware_only_if_it_ignores_its_former_option() {
    compare_with_wait(r#""$PROMPT" "$((shell_timeout + 1))""#)
        .assert_success()
        .assert_prints("the agent ends after");
    compare_with_wait(r#""$PROMPT" 21"#).assert_exit(Exit::Findings).assert_prints("shell_timeout=60");
}
