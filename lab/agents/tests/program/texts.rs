//! Tests of the exact output of `fmt` and `lint`, on which people rely.

use std::path::Path;

use crate::process::{all_output, fencelab, run, succeed, workspace};

pub(crate) const HEADER: &str = r#"{"transcript":"1.0","device":{"vendor":"ACME","model":"BMC"},"link":{"protocol":"ipmi","transport":"udp","port":623},"captured":"2026-11-22T13:10:04Z","by":"hand","licence":"CC0-1.0","provenance":"made for this test"}"#;

fn file(folder: &Path, name: &str, lines: &[&str]) -> String {
    let path = folder.join(name);
    std::fs::write(&path, lines.join("\n") + "\n").unwrap();
    path.display().to_string()
}

#[test]
fn fmt_brings_a_transcript_into_its_canonical_form_once() {
    let folder = tempfile::tempdir().unwrap();
    let name = file(folder.path(), "a.jsonl", &[HEADER, r#"{ "s": 1, "t": 0.5000, "open": {} }"#]);
    let checked = run(fencelab().args(["fmt", "--check", &name]));
    assert_eq!(checked.status.code(), Some(1));
    assert_eq!(all_output(&checked), format!("{name} is not in canonical form; run `fencelab fmt {name}`\n"));
    assert_eq!(succeed(fencelab().args(["fmt", &name])), "");
    let text = std::fs::read_to_string(&name).unwrap();
    assert_eq!(text, format!("{HEADER}\n{}\n", r#"{"t":0.5,"s":1,"open":{}}"#));
    assert_eq!(succeed(fencelab().args(["fmt", "--check", &name])), "");
}

#[test]
fn fmt_points_to_line_and_field_and_changes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let name = file(folder.path(), "a.jsonl", &[HEADER, r#"{"t":"soon","s":1,"open":{}}"#]);
    let before = std::fs::read(&name).unwrap();
    let output = run(fencelab().args(["fmt", &name]));
    assert_eq!(output.status.code(), Some(3));
    assert!(
        all_output(&output).starts_with(&format!("fencelab: {name}:2:2: field `t` ")),
        "{}",
        all_output(&output)
    );
    assert_eq!(std::fs::read(&name).unwrap(), before);
}

#[test]
fn lint_says_what_where_and_how_to_fix() {
    let folder = tempfile::tempdir().unwrap();
    let name = file(
        folder.path(),
        "a.jsonl",
        &[
            HEADER,
            r#"{"t":0.5,"s":1,"from":"agent","text":"a","hex":"00"}"#,
            r#"{"t":0.1,"s":1,"close":"agent"}"#,
        ],
    );
    let output = run(fencelab().args(["lint", &name]));
    assert_eq!(output.status.code(), Some(1));
    let text = all_output(&output);
    let lines: Vec<&str> = text.lines().collect();
    assert!(lines.len() >= 2, "{text}");
    for line in &lines {
        let (place, _) = line.split_once(": ").unwrap();
        let (place, column) = place.rsplit_once(':').unwrap();
        let (file, row) = place.rsplit_once(':').unwrap();
        assert_eq!(file, name);
        assert!(row.parse::<u32>().unwrap() > 1 && column.parse::<u32>().unwrap() > 0, "{line}");
        assert!(line.contains("; "), "how to mend it is missing: {line}");
    }
}

#[test]
fn lint_finds_a_known_secret_that_was_left() {
    let folder = tempfile::tempdir().unwrap();
    let name =
        file(folder.path(), "a.jsonl", &[HEADER, r#"{"t":0.5,"s":0,"from":"agent","text":"calvin5"}"#]);
    assert_eq!(succeed(fencelab().args(["lint", &name])), "");
    let output = run(fencelab().args(["lint", &name]).env("FENCELAB_BMC_PASSWORD", "Calvin5"));
    assert_eq!(output.status.code(), Some(1));
    assert!(all_output(&output).contains(":2:"), "{}", all_output(&output));
    assert!(!all_output(&output).to_lowercase().contains("calvin"), "the finding repeats the secret");
}

#[test]
fn lint_reads_device_folders() {
    let folder = tempfile::tempdir().unwrap();
    let toml =
        std::fs::read_to_string(workspace().join("transcripts/corpus/generic/ipmi-2.0/device.toml")).unwrap();
    let wrong = toml.replacen("[plant]", "[plnat]", 1);
    assert_ne!(wrong, toml);
    let line = wrong.lines().position(|line| line == "[plnat]").unwrap() + 1;
    std::fs::write(folder.path().join("device.toml"), wrong).unwrap();
    let output = run(fencelab().arg("lint").arg(folder.path()));
    assert_eq!(output.status.code(), Some(1));
    let text = all_output(&output);
    assert!(text.starts_with(&format!("{}/device.toml:{line}:2: ", folder.path().display())), "{text}");
    assert!(text.contains("plant"), "it does not say what was perhaps meant: {text}");
}

#[test]
fn a_log_is_the_same_with_the_line_ends_of_other_systems() {
    let folder = tempfile::tempdir().unwrap();
    let events = |text: &str| {
        let path = folder.path().join("a.log");
        std::fs::write(&path, text).unwrap();
        succeed(fencelab().args(["import", "--link", "ssh"]).arg(path)).split_once('\n').unwrap().1.to_owned()
    };
    let agent = "Running command: /usr/bin/ssh pdu\nReceived: pdu>\nSent: status\r\n\nReceived: status\r\nOn\r\npdu>\n";
    let cast = "{\"version\": 2, \"width\": 80}\n[0.1, \"o\", \"On\"]\n";
    for text in [agent, cast] {
        for end in ["\r\n", "\r"] {
            assert_eq!(events(&text.replace("\r\n", "\n").replace('\n', end)), events(text), "{end:?}");
        }
    }
}

#[test]
fn the_counts_in_the_manual_are_those_of_the_program() {
    let list: serde_json::Value =
        serde_json::from_str(&succeed(fencelab().args(["list", "--json"]))).unwrap();
    let devices = list["devices"].as_array().unwrap();
    let recorded =
        devices.iter().filter(|it| it["provenance"].as_str().unwrap().starts_with("recorded")).count();
    let page = |name: &str| std::fs::read_to_string(crate::process::workspace().join(name)).unwrap();
    let readme = page("README.md");
    assert!(readme.contains(&format!("**{} emulated devices**", devices.len())));
    assert!(readme.contains(&format!("{recorded} were recorded from other software")), "{recorded}");
    let resources = page("docs/findings/resource-agents.md");
    assert!(
        readme.contains("**51 of 79 resource agents**")
            && resources.contains("79")
            && resources.contains("51")
    );
}
