//! `compare` and `merge`: reports that were written by hand or by an earlier release.

use std::path::Path;

use serde_json::{Value, json};

use crate::process::{all_output, fencelab, run, workspace};

fn finding(agent: &str, property: &str, condition: &str, broken: u32) -> Value {
    json!({
        "agent": agent, "device": "apc/rpdu", "action": "off", "property": property, "class": "lie",
        "condition": condition, "runs": {"broken": broken, "of": 2}, "fault": "drop", "evidence": "off exit 0, but plug 3 was never <off>",
        "replay": format!("fencelab test apc/rpdu --agent {agent} --suite properties --property {property} --fault 'drop'"),
        "expected": null, "a-field-of-tomorrow": [1, 2],
    })
}

/// Writes a report about these agents; each was tried with two properties.
fn report(folder: &Path, name: &str, agents: &[&str], findings: &[Value]) -> String {
    let cells: Vec<Value> = agents
        .iter()
        .flat_map(|agent| {
            ["no-false-off", "no-leak"].map(|check| {
                json!({"agent": agent, "device": "apc/rpdu", "suite": "properties", "check": check, "result": "pass",
                    "cases": 3, "judged": 3})
            })
        })
        .collect();
    let whole = json!({"format": "1.1", "started": "2026-11-27T10:00:00Z", "command": "fencelab hunt",
        "findings": findings, "table": cells});
    let path = folder.join(name);
    std::fs::write(&path, whole.to_string()).unwrap();
    path.display().to_string()
}

#[test]
fn reports_that_do_not_list_their_cases_show_nothing_as_new_or_fixed() {
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    let one = "/old/fence_one";
    let two = "/old/fence_two";
    let old = report(
        folder.path(),
        "old.json",
        &[one, two],
        &[
            finding(one, "no-false-off", "on a healthy device", 2),
            finding(one, "no-leak", "on a healthy device", 2),
            finding(one, "heals", "on a healthy device", 2),
            finding(two, "no-false-off", "on a healthy device", 2),
        ],
    );
    let one = "/new/fence_one";
    let two = "/new/fence_two";
    let new = report(
        folder.path(),
        "new.json",
        &[one, two],
        &[
            finding(one, "no-false-off", "on a healthy device", 2),
            finding(two, "no-false-off", "on a healthy device", 1),
            finding(two, "no-false-off", "where the answer is damaged", 2),
        ],
    );
    let output = run(fencelab()
        .args(["compare", &old, &new])
        .arg("--json")
        .arg(at("c.json"))
        .arg("--html")
        .arg(at("c.html")));
    let text = all_output(&output);
    assert_eq!(output.status.code(), Some(8), "{text}");
    assert!(text.contains("0 new, 1 not comparable, 1 changed, 2 not tested again, 1 unchanged"), "{text}");
    assert!(text.contains("again     fencelab test apc/rpdu --agent /new/fence_two"), "{text}");
    assert!(text.contains("it previously occurred in 2 of 2 runs"), "{text}");

    let comparison: Value = serde_json::from_slice(&std::fs::read(at("c.json")).unwrap()).unwrap();
    assert_eq!((&comparison["holds"], &comparison["counts"]["mended"]), (&false.into(), &0.into()));
    assert_eq!(
        (&comparison["findings"][0]["status"], &comparison["findings"][0]["worse"]),
        (&"not comparable".into(), &false.into())
    );
    let page = std::fs::read_to_string(at("c.html")).unwrap();
    assert!(page.contains("not everything can be compared") && page.contains("never &lt;off&gt;"), "{page}");
}

#[test]
fn two_versions_under_two_names_are_compared() {
    let folder = tempfile::tempdir().unwrap();
    let of = |name: &str, agent: &str| {
        report(folder.path(), name, &[agent], &[finding(agent, "no-false-off", "on a healthy device", 2)])
    };
    let output =
        run(fencelab().args(["compare", &of("a.json", "/x/fence_v1"), &of("b.json", "/x/fence_v2")]));
    assert_eq!(output.status.code(), Some(0), "{}", all_output(&output));
    assert!(all_output(&output).contains("0 new, 1 unchanged"), "{}", all_output(&output));
}

#[test]
fn an_invalid_report_is_refused_with_its_place() {
    let folder = tempfile::tempdir().unwrap();
    let good = report(folder.path(), "good.json", &["/x/fence_one"], &[]);
    let bad = folder.path().join("bad.json");
    std::fs::write(&bad, "{\n  \"format\": \"1.1\",\n  \"findings\": 7\n}").unwrap();
    let output = run(fencelab().arg("compare").arg(&good).arg(&bad));
    assert_eq!(output.status.code(), Some(3));
    assert!(
        all_output(&output).starts_with(&format!("fencelab: {}:3:15: ", bad.display())),
        "{}",
        all_output(&output)
    );
}

/// Returns the path of a report in format 1.1, as an earlier release wrote it, with three of its findings.
fn stored() -> String {
    workspace().join("lab/tests/stored/report-1.1.json").display().to_string()
}

#[test]
fn a_stored_report_is_compared_and_merged() {
    let output = run(fencelab().args(["compare", &stored(), &stored()]));
    assert_eq!(output.status.code(), Some(0), "{}", all_output(&output));
    assert!(all_output(&output).contains("0 new, 3 unchanged"), "{}", all_output(&output));

    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    let mut merge = fencelab();
    let mut later: Value = serde_json::from_slice(&std::fs::read(stored()).unwrap()).unwrap();
    later["started"] = "2030-01-01T00:00:00Z".into();
    std::fs::write(at("later.json"), later.to_string()).unwrap();
    merge.args(["merge", &stored(), &stored(), "--verbose"]).arg(at("later.json")).env("COLUMNS", "80");
    merge.arg("--json").arg(at("m.json")).arg("--html").arg(at("m.html")).arg("--junit").arg(at("m.xml"));
    let output = run(&mut merge);
    let text = all_output(&output);
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert!(text.contains("3 findings. ") && text.contains("26f14166"), "{text}");
    let prose = text.lines().filter(|line| !["again", "called as"].iter().any(|name| line.contains(name)));
    let table = prose.filter(|line| line.starts_with(['│', '┌', '└', '╞']));
    assert!(table.clone().count() > 3 && table.clone().all(|line| line.chars().count() <= 80), "{text}");

    // The findings are joined, and their runs are added. The repeated file counts once.
    let merged: Value = serde_json::from_slice(&std::fs::read(at("m.json")).unwrap()).unwrap();
    let findings = merged["findings"].as_array().unwrap();
    let old: Value = serde_json::from_slice(&std::fs::read(stored()).unwrap()).unwrap();
    assert_eq!(findings.len(), 3);
    for finding in findings {
        let before =
            old["findings"].as_array().unwrap().iter().find(|old| old["id"] == finding["id"]).unwrap();
        assert_eq!(finding["runs"]["of"], 2 * before["runs"]["of"].as_u64().unwrap());
        assert_eq!((&finding["dialogue"], &finding["replay"]), (&before["dialogue"], &before["replay"]));
    }
    assert!(std::fs::read_to_string(at("m.html")).unwrap().contains("id=\"26f14166\""));
    assert!(std::fs::read_to_string(at("m.xml")).unwrap().contains("26f14166"));
}

#[test]
fn a_missing_part_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let part = |part: u32| {
        let path = report(folder.path(), &format!("{part}.json"), &[&format!("/x/fence_{part}")], &[]);
        let mut whole: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
        whole["shard"] = json!({"part": part, "of": 3});
        std::fs::write(&path, whole.to_string()).unwrap();
        path
    };
    let one = part(1);
    let two = part(2);
    let three = part(3);
    let output = run(fencelab().args(["merge", &one, &three]));
    assert!(!output.status.success(), "{}", all_output(&output));
    assert!(
        all_output(&output).contains("2 of 3 parts are here; part 2 is missing"),
        "{}",
        all_output(&output)
    );
    let output = run(fencelab().args(["merge", &one, &two, &three]));
    assert_eq!(output.status.code(), Some(0), "{}", all_output(&output));
    let output = run(fencelab().args(["merge", &one, "Cargo.toml"]));
    assert_eq!(output.status.code(), Some(3), "{}", all_output(&output));
}

/// Writes the report of a strict comparison in which only one of the two changed lines of `agent` ran.
fn shard_that_ran(folder: &Path, agent: &str, line: u32) -> String {
    let statement = |number: u32| json!({"line": number, "ran": number == line, "changed": true});
    let whole = json!({
        "format": "1.8", "findings": [], "strict": true,
        "table": [{"agent": agent, "device": "apc/rpdu", "suite": "properties", "check": "same-behaviour",
            "result": "pass", "cases": 3, "judged": 3}],
        "sources": [{"path": agent, "agents": [agent], "text": "a\nb\n", "statements": [statement(1), statement(2)]}],
        "unreached": [{"path": agent, "line": 3 - line, "gap": "never-ran", "text": "x"}],
        "unknown-coverage": [{"agent": "fence_c", "reason": "it is compiled"}],
    });
    let path = folder.join(format!("{line}.json"));
    std::fs::write(&path, whole.to_string()).unwrap();
    path.display().to_string()
}

#[test]
fn shards_reach_changed_lines_together_and_github_is_told_of_the_rest() {
    let folder = tempfile::tempdir().unwrap();
    let agent = folder.path().join("fence_a").display().to_string();
    let [first, second] = [1, 2].map(|line| shard_that_ran(folder.path(), &agent, line));
    let read = |name: &str| std::fs::read_to_string(folder.path().join(name)).unwrap();
    let merge = |files: &[&String], on_github: &str| {
        let mut merge = fencelab();
        merge
            .arg("merge")
            .args(files)
            .args(["--lcov", "a.info", "--sarif", "a.sarif", "--verbose"])
            .current_dir(folder.path());
        let output =
            run(merge.env("GITHUB_ACTIONS", on_github).env_remove("GITHUB_WORKSPACE").env_remove("COLUMNS"));
        (output.status.code(), all_output(&output))
    };

    let (code, text) = merge(&[&first], "true");
    assert!(
        code == Some(1) && text.contains("version: no differences, but 1 changed line was not reached.\n"),
        "{text}"
    );
    let token = text.lines().next().and_then(|line| line.strip_prefix("::stop-commands::")).unwrap();
    assert!(text.contains(&format!("\n::{token}::\n::error file=fence_a,line=2,")), "{text}");
    assert!(read("a.info").contains("SF:fence_a\n") && read("a.info").contains("DA:2,0\n"));
    assert!(read("a.sarif").contains(r#""uri": "fence_a""#));

    let (code, text) = merge(&[&first, &second], "false");
    assert!(code == Some(0) && text.contains("version: no differences.\n") && !text.contains("::"), "{text}");
    assert!(
        text.replace('\n', " ").contains("can be traced. Coverage is unknown for fence_c (it is compiled)."),
        "{text}"
    );
    assert!(read("a.info").contains("DA:2,1\n"));
}
