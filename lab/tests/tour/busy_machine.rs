//! Confirmations on a busy machine. In place of real load, the agent stops fencelab for a second.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::process::{all_output, fencelab, run, workspace};

const TEST: &str = "test ./fence_mine apc/rpdu-cli --suite properties --property no-false-off --action off \
                    --power on --fault= --option login_timeout=120 --option shell_timeout=120 \
                    --json report.json --html report.html";
const LIE_IN_VIRTUAL_TIME: &str = "[[ ${FENCELAB_CLOCK-} ]] && return";
/// It waits with `read`. Without namespaces, `sleep` could not start while fencelab is stopped.
const TIME_OUT: &str = "coproc { read -r; }; kill -STOP $PPID; read -rt 1 <&$COPROC; kill -CONT $PPID; kill $COPROC_PID; fail 'timed out'";
const REASON: &str = "the machine was too busy and delayed the real-time repetition by";

/// Returns a folder with the sample agent, which runs these lines in place of its power command.
fn agent_with(lines: &[&str]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let sample = fs::read_to_string(workspace().join("docs/examples/fence_mine")).unwrap();
    let code = format!("mark='{}/mark'\n{}\n", folder.path().display(), lines.join("\n"));

    let path = folder.path().join("fence_mine");
    fs::write(&path, sample.replacen("\tsend_command \"$1\"\n", &code, 1)).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    folder
}

/// Runs fencelab, checks its exit code, and returns its output.
fn output_of(folder: &Path, arguments: &str, code: i32) -> String {
    // The kernel hangs up a process group that becomes orphaned while a member is stopped.
    let output = run(fencelab().args(arguments.split(' ')).current_dir(folder).process_group(0));
    assert_eq!(output.status.code(), Some(code), "{}", all_output(&output));
    all_output(&output)
}

fn report_in(folder: &Path) -> Value {
    serde_json::from_slice(&fs::read(folder.join("report.json")).unwrap()).unwrap()
}

#[test]
fn a_spoilt_confirmation_keeps_the_finding_and_names_the_load() {
    let folder = agent_with(&[LIE_IN_VIRTUAL_TIME, TIME_OUT]);
    let terminal = output_of(folder.path(), TEST, 1);

    let report = report_in(folder.path());
    let finding = &report["findings"][0];
    assert_eq!(report["troubles"], json!([]));
    assert_eq!(finding["confirmed"], Value::Null);
    assert_eq!(finding["spoilt-confirmation"]["margin"], 0.5);
    assert!(finding["spoilt-confirmation"]["held-up"].as_f64().unwrap() >= 0.5, "{finding}");

    let id = finding["id"].as_str().unwrap();
    assert!(terminal.contains(&format!("too busy to confirm {id} in real time")), "{terminal}");

    let page = fs::read_to_string(folder.path().join("report.html")).unwrap();
    let reopened = output_of(folder.path(), &format!("show report.json {id}"), 0);
    for text in [page, reopened] {
        assert!(text.contains(&format!("not confirmed, because {REASON}")), "{text}");
    }
}

#[test]
fn a_spoilt_confirmation_gets_a_second_attempt() {
    let folder = agent_with(&[LIE_IN_VIRTUAL_TIME, "mkdir \"$mark\" || return 0", TIME_OUT]);
    output_of(folder.path(), TEST, 1);

    let finding = &report_in(folder.path())["findings"][0];
    assert_eq!(finding["confirmed"], "real-time");
    assert_eq!(finding["runs"], json!({"broken": 2, "of": 3}));
    assert_eq!(finding.get("spoilt-confirmation"), None);
}

#[test]
fn load_is_not_blamed_where_time_plays_no_part() {
    let late_command = TIME_OUT.replace("fail 'timed out'", "send_command \"$1\"");
    let folder = agent_with(&[LIE_IN_VIRTUAL_TIME, &late_command]);
    let terminal = output_of(folder.path(), TEST, 8);

    assert!(terminal.contains("virtual time and real time disagree"), "{terminal}");
}

#[test]
fn a_long_hang_on_a_healthy_device_is_repeated_and_load_does_not_save_it() {
    let folder = agent_with(&["[[ ${FENCELAB_CLOCK-} ]] && sleep 1000 && return", TIME_OUT]);
    let test = "test ./fence_mine apc/rpdu-cli --suite properties --property meets-deadline --action off \
                --power on --fault=";

    let terminal = output_of(folder.path(), test, 8);

    assert!(terminal.contains("virtual time and real time disagree"), "{terminal}");
}

#[test]
fn a_finding_of_real_time_with_a_spoilt_confirmation_is_undecided() {
    let folder = agent_with(&["mkdir \"$mark\" && return", TIME_OUT]);
    let terminal = output_of(folder.path(), &format!("{TEST} --real-time"), 8);

    assert!(terminal.contains(&format!("This did not happen again, but {REASON}")), "{terminal}");
}
