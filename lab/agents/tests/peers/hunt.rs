//! Tests of `hunt`: it catches an agent that lies, and each of its reports is usable. The lying agents need
//! ipmitool and the tools of net-snmp.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Output, Stdio};

use fencelab_suites::model::account::Account;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use crate::process::{all_output, fencelab, run, workspace};

fn liar(name: &str) -> String {
    workspace().join("suites/agents/tests/liars").join(name).canonicalize().unwrap().display().to_string()
}

/// Runs a replay command as it is printed, with only the program on the path.
fn type_in(words: &str, folder: &Path) -> Output {
    let program = Path::new(env!("CARGO_BIN_EXE_fencelab")).parent().unwrap();
    let path = format!("{}:{}", program.display(), std::env::var("PATH").unwrap());
    run(Command::new("sh").arg("-c").arg(words).env("PATH", path).current_dir(folder))
}

/// Returns the names of the fields in some JSON.
fn names(value: &Value) -> Vec<String> {
    value.as_object().unwrap().keys().cloned().collect()
}

#[test]
fn a_liar_is_hunted_down_and_each_report_shows_it() {
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    let mut hunt = fencelab();
    hunt.args(["hunt", &liar("fence_notone"), "--device", "apc/masterswitch"]);
    hunt.args(["--property", "no-false-off", "--action", "off", "--first", "--cases", "1000"]);
    hunt.arg("--findings").arg(at("findings"));
    hunt.arg("--json").arg(at("r.json")).arg("--junit").arg(at("r.xml")).arg("--html").arg(at("r.html"));
    let output = run(hunt.arg("--verbose").current_dir(folder.path()));
    let text = all_output(&output);
    assert_eq!(output.status.code(), Some(1), "{text}");
    for part in [
        "no-false-off (class: lie)",
        "agent said ",
        "true state ",
        "agent should report a plug as off only if the device says so",
        "called as ",
        "again        fencelab test",
        "saved ",
    ] {
        assert!(text.contains(part), "{part:?} is missing: {text}");
    }

    let report: Value = serde_json::from_slice(&std::fs::read(at("r.json")).unwrap()).unwrap();
    let finding = &report["findings"][0];
    let cause = &report["causes"][0];
    let id = finding["id"].as_str().unwrap();
    assert_eq!((&finding["class"], &finding["property"]), (&"lie".into(), &"no-false-off".into()));
    assert_eq!(&cause["id"], &finding["cause"]);
    assert!(text.contains(&format!("{id} possibly unsafe: `off` reports a running node as off")), "{text}");
    assert_eq!(report["shard"], serde_json::json!({"part": 1, "of": 1}));
    assert_eq!(finding["plugs"].as_array().unwrap().len(), 1);
    assert!(
        finding["told"].is_array() && finding["login"] == "right" && finding["mode"] == "stdin",
        "{finding}"
    );

    // The documentation lists exactly these fields.
    let page = std::fs::read_to_string(workspace().join("lab/REPORTS.md")).unwrap();
    for name in
        names(&report).into_iter().chain(names(finding)).chain(names(cause)).chain(names(&report["table"][0]))
    {
        let documented = page.contains(&format!("`{name}`")) || page.contains(&format!("\"{name}\""));
        assert!(documented, "lab/REPORTS.md does not know `{name}`");
    }

    let html = std::fs::read_to_string(at("r.html")).unwrap();
    for part in [&format!("id=\"{id}\""), "<svg", "agent should", "<mark>", "Text for a bug report"] {
        assert!(html.contains(part), "{part:?} is missing: {html}");
    }
    assert!(!html.contains("src=") && html.contains("default-src 'none'"), "the page must need nothing else");
    let junit = std::fs::read_to_string(at("r.xml")).unwrap();
    assert!(junit.contains(&format!("[finding {id}]")), "{junit}");

    // The bug report is complete, and neither it nor any other file holds a secret.
    let files: Vec<_> =
        std::fs::read_dir(at("findings")).unwrap().map(|entry| entry.unwrap().path()).collect();
    let replay = finding["replay"].as_str().unwrap();
    let is_its = |path: &&std::path::PathBuf| {
        path.extension().is_some_and(|end| end == "md")
            && std::fs::read_to_string(path).unwrap().contains(replay)
    };
    let upstream = files.iter().find(is_its).unwrap();
    assert!(upstream.with_extension("jsonl").is_file(), "it has another name than its transcript");
    let upstream = std::fs::read_to_string(upstream).unwrap();
    for part in [
        "# fence_notone: off reports a running node as off",
        "## How to reproduce",
        "## What the device said on the wire",
        "## Expected behaviour",
    ] {
        assert!(upstream.contains(part), "{part:?} is missing: {upstream}");
    }
    let written = files.iter().map(|path| std::fs::read_to_string(path).unwrap());
    let reports = ["r.json", "r.xml", "r.html"].map(|name| std::fs::read_to_string(at(name)).unwrap());
    let secret = Account::from_seed(finding["seed"].as_u64().unwrap()).password;
    for text in written.chain(reports).chain([text]) {
        assert!(!text.contains(&secret), "{text}");
    }

    // The replay fails again.
    let again = type_in(replay, folder.path());
    assert_eq!(again.status.code(), Some(1), "{}", all_output(&again));
    assert!(all_output(&again).contains(&format!("{id} possibly unsafe: `off`")), "{}", all_output(&again));
}

#[test]
fn a_hunt_takes_a_file_of_known_findings() {
    let folder = tempfile::tempdir().unwrap();
    let known = folder.path().join("known.toml");
    std::fs::write(
        &known,
        "[[finding]]\nagent = \"fence_blind\"\ndevice = \"*\"\nproperty = \"no-false-off\"\nreason = \"it lies by trade\"\n",
    )
    .unwrap();
    let mut hunt = fencelab();
    hunt.args(["hunt", "./fence_blind", "--device", "generic/bmc", "--first", "--cases", "1000"]);
    hunt.args(["--property", "no-false-off", "--action", "off"]);
    hunt.args(["--verbose", "--expected"]).arg(&known).arg("--findings").arg(folder.path().join("findings"));
    let output = run(hunt.current_dir(workspace().join("suites/agents/tests/liars")));
    assert_eq!(output.status.code(), Some(0), "{}", all_output(&output));
    assert!(all_output(&output).contains("it lies by trade"), "{}", all_output(&output));
}

#[test]
fn an_interrupted_hunt_tells_what_it_has_found() {
    let folder = tempfile::tempdir().unwrap();
    let json = folder.path().join("r.json");
    let mut hunt = fencelab();
    hunt.args(["hunt", &liar("fence_notone"), "--device", "apc/masterswitch", "--cases", "1000000"]);
    hunt.args(["--property", "no-false-off", "--action", "off"]);
    hunt.arg("--findings").arg(folder.path().join("findings")).arg("--json").arg(&json);
    let mut hunt = hunt.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut progress = BufReader::new(hunt.stderr.take().unwrap()).lines().map(Result::unwrap);
    let reports_finding = |line: &String| line.starts_with("properties") && !line.contains(", 0 findings");
    assert!(progress.any(|line| reports_finding(&line)), "it ended before it found anything");
    kill(Pid::from_raw(hunt.id().try_into().unwrap()), Signal::SIGINT).unwrap();
    let rest: Vec<String> = progress.collect();
    let output = hunt.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{rest:?}");
    let table = String::from_utf8(output.stdout).unwrap();
    assert!(table.contains("interrupted after ") && table.contains("(class: lie)"), "{table}");
    let report: Value = serde_json::from_slice(&std::fs::read(json).unwrap()).unwrap();
    assert_ne!(report["findings"].as_array().unwrap().len(), 0, "{report}");
}
