//! ClusterLabs' fence_aws and boto3 against the emulated EC2, in its sandbox.

use crate::process::{all_output, fencelab, run};

const PLUG: &str = "i-0fe9ce1ab00000002";

/// Runs the agent with the options of the device and these, and returns all that was printed.
fn fence_aws(emulation: &[&str], options: &str) -> String {
    let script = format!("(cat options; printf '%s\\n' plug={PLUG} {options}) | /usr/sbin/fence_aws");
    all_output(&run(fencelab()
        .args(["emulate", "aws/ec2"])
        .args(emulation)
        .args(["--", "sh", "-c", &script])))
}

/// Checks the exit code of the agent, and the true state of its plug.
#[track_caller]
fn assert_end(output: &str, code: u8, power: &str) {
    let state = format!("true state: i-0fe9ce1ab00000001=on {PLUG}={power} i-0fe9ce1ab00000003=on");
    assert!(output.contains(&format!("exit code of the command: {code}")), "{output}");
    assert!(output.contains(&state), "{output}");
}

/// The agent stops an instance only if the metadata service has named its own, and that runs.
#[test]
fn an_instance_is_stopped_despite_throttling() {
    assert_end(&fence_aws(&["--fault", "refuse@first=1"], "action=off"), 0, "off");
}

#[test]
fn a_stop_that_fails_later_is_a_failure() {
    let output = fence_aws(&["--fault", "not-done"], "action=off power_timeout=3");
    assert_end(&output, 1, "on");
    assert!(output.contains("Timed out waiting to power OFF"), "{output}");
}

#[test]
fn a_request_that_is_signed_with_another_key_is_refused() {
    let output = fence_aws(&[], "action=off secret_key=other");
    assert_end(&output, 1, "on");
    assert!(output.contains("Incorrect Access Key or Secret Key"), "{output}");
}

#[test]
fn a_list_has_the_instances_of_all_pages() {
    let output = fence_aws(&["--shape", "variant=short-pages"], "action=list");
    assert_end(&output, 0, "on");
    assert_eq!(output.lines().filter(|line| line.starts_with("i-0fe9ce1ab")).count(), 3, "{output}");
}
