//! Tests of `test`: it catches an agent that lies, and the command in the finding shows the lie again. The
//! lying agent runs ipmitool.

use std::process::Command;

use serde_json::Value;

use crate::process::{all_output, fencelab, run, succeed, workspace};

#[test]
fn a_liar_is_caught_and_its_finding_can_be_replayed() {
    let folder = tempfile::tempdir().unwrap();
    let liar = workspace().join("suites/agents/tests/liars/fence_blind").canonicalize().unwrap();
    let at = |name: &str| folder.path().join(name);
    let mut test = fencelab();
    test.args([
        "test",
        "generic/ipmi-2.0",
        "--suite",
        "properties",
        "--property",
        "no-false-off",
        "--action",
        "off",
        "--power",
        "on",
        "--fault",
        "not-done@off",
        "--verbose",
    ]);
    test.arg("--agent").arg(&liar).arg("--findings").arg(at("findings"));
    test.arg("--json").arg(at("r.json")).arg("--junit").arg(at("r.xml")).arg("--html").arg(at("r.html"));
    let output = run(&mut test);
    let text = all_output(&output);
    assert_eq!(output.status.code(), Some(1), "{text}");
    for part in [
        "no-false-off (class: lie)",
        "case ",
        "true state ",
        "dialogue",
        "again        fencelab test",
        "saved ",
    ] {
        assert!(text.contains(part), "{part:?} is missing: {text}");
    }

    let report: Value = serde_json::from_slice(&std::fs::read(at("r.json")).unwrap()).unwrap();
    assert_eq!(report["holds"], false);
    let finding = &report["findings"][0];
    for field in [
        "agent", "device", "action", "property", "class", "rate", "fault", "replay", "evidence", "truth",
        "dialogue",
    ] {
        assert!(!finding[field].is_null(), "{field} is missing: {finding}");
    }
    assert_eq!((&finding["property"], &finding["class"]), (&"no-false-off".into(), &"lie".into()));

    let junit = std::fs::read_to_string(at("r.xml")).unwrap();
    assert!(junit.contains(r#"failures="1""#) && junit.contains("no-false-off"), "{junit}");
    succeed(Command::new("xmllint").arg("--noout").arg(at("r.xml")));
    let page = std::fs::read_to_string(at("r.html")).unwrap();
    assert!(page.contains("<svg") && page.contains("no-false-off"), "{page}");
    assert!(!page.contains("src=") && page.contains("default-src 'none'"), "the page must need nothing else");

    // The findings are transcripts that pass the linter.
    succeed(fencelab().args(["lint", "--scratch"]).arg(at("findings")));

    // The replay command runs as it is printed, with only the program on the path.
    let program = std::path::Path::new(env!("CARGO_BIN_EXE_fencelab")).parent().unwrap();
    let path = format!("{}:{}", program.display(), std::env::var("PATH").unwrap());
    let mut again = Command::new("sh");
    again.arg("-c").arg(finding["replay"].as_str().unwrap()).env("PATH", path).current_dir(folder.path());
    let output = run(&mut again);
    assert_eq!(output.status.code(), Some(1), "{}", all_output(&output));
    assert!(all_output(&output).contains("no-false-off (class: lie)"), "{}", all_output(&output));
}

#[test]
fn an_expected_finding_is_shown_with_its_reason_and_is_no_failure() {
    let folder = tempfile::tempdir().unwrap();
    let liar = workspace().join("suites/agents/tests/liars/fence_blind").canonicalize().unwrap();
    let known = folder.path().join("known.toml");
    std::fs::write(
        &known,
        "[[finding]]\nagent = \"fence_blind\"\ndevice = \"*\"\nproperty = \"no-false-off\"\nreason = \"it lies by trade\"\n",
    )
    .unwrap();
    let mut test = fencelab();
    test.args([
        "test",
        "generic/ipmi-2.0",
        "--suite",
        "properties",
        "--property",
        "no-false-off",
        "--action",
        "off",
    ]);
    // A relative path must work, although the agent runs in another folder.
    test.args(["--power", "on", "--seed", "1", "--fault", "not-done@off", "--agent", "./fence_blind"])
        .arg("--expected")
        .arg(&known);
    let text = succeed(test.arg("--verbose").current_dir(liar.parent().unwrap()));
    assert!(
        text.contains("expected: it lies by trade")
            && text.contains("fence_blind on generic/ipmi-2.0: PASSED. Nothing new was found")
            && text.contains("you have accepted 1 unsafe cause")
            && text.contains("\n1 expected finding. "),
        "{text}"
    );
}
