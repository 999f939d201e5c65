//! Comparisons of ClusterLabs' agents hold under any budget and load. A campaign runs many rounds.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use fencelab_peers::is_campaign;
use serde_json::Value;

use crate::process::{all_output, fencelab, run};

const PAIRS: [&str; 4] =
    ["fence_apc_snmp apc/rpdu", "fence_ipmilan hpe/ilo4", "fence_wti wti/nps", "fence_cisco_ucs cisco/ucs"];

/// Runs the program beside this number of busy threads, and returns its exit code and output.
fn run_under_load(folder: &Path, busy: usize, words: &str) -> (Option<i32>, String) {
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        for _ in 0..busy {
            scope.spawn(|| {
                while !is_over.load(Ordering::Relaxed) {
                    std::hint::spin_loop();
                }
            });
        }
        let output = fencelab().args(words.split(' ')).current_dir(folder).output();
        is_over.store(true, Ordering::Relaxed);
        let output = output.unwrap();
        (output.status.code(), all_output(&output))
    })
}

#[test]
fn the_same_agent_is_never_worse_and_never_fixed() {
    let folder = tempfile::tempdir().unwrap();
    for round in 0..if is_campaign() { 40 } else { 1 } {
        let hunt = |name: &str, seconds: usize, busy: usize| {
            let words = format!(
                "hunt {} --budget {seconds}s --seed {round} --json {name}",
                PAIRS[round % PAIRS.len()]
            );
            run_under_load(folder.path(), busy, &words);
        };
        hunt("a.json", 2 + round % 3, round % 3);
        hunt("b.json", 4 + round % 5, round / 3 % 2);
        for [old, new] in [["a.json", "b.json"], ["b.json", "a.json"]] {
            let output = run(fencelab().args(["compare", old, new, "--json", "c.json"]).current_dir(&folder));
            let comparison: Value =
                serde_json::from_slice(&std::fs::read(folder.path().join("c.json")).unwrap()).unwrap();
            println!("round {round}: {}", comparison["counts"]);
            let is_neutral =
                matches!(output.status.code(), Some(0 | 8)) && comparison["counts"]["mended"] == 0;
            assert!(is_neutral, "round {round}: {}", all_output(&output));
        }
    }
}

#[test]
fn a_busy_machine_judges_the_same_cases_alike() {
    let folder = tempfile::tempdir().unwrap();
    for pair in &PAIRS[..if is_campaign() { PAIRS.len() } else { 1 }] {
        let narrowed = if is_campaign() { "" } else { " --action off --cases 150" };
        let [idle, busy] = [0, 4].map(|busy| {
            let (code, text) =
                run_under_load(folder.path(), busy, &format!("test {pair}{narrowed} --json r.json"));
            assert!(matches!(code, Some(0 | 1)), "{text}");
            let report: Value =
                serde_json::from_slice(&std::fs::read(folder.path().join("r.json")).unwrap()).unwrap();
            let commands = report["findings"].as_array().unwrap().iter().map(|it| it["replay"].clone());
            let coverage = &report["coverage"][0];
            (Vec::from_iter(commands), coverage["passed"].clone(), coverage["broken"].clone(), code)
        });
        assert!(!idle.0.is_empty() && !idle.1.is_null(), "{pair}");
        assert_eq!(idle, busy, "{pair}");
    }
}

#[test]
fn a_planted_flaw_is_worse_than_the_baseline_each_time() {
    let folder = tempfile::tempdir().unwrap();
    let agent = folder.path().join("fence_apc_snmp");
    let original = std::fs::read_to_string("/usr/sbin/fence_apc_snmp").expect("the package fence-agents");
    let write = |text: &str| {
        std::fs::write(&agent, text).unwrap();
        std::fs::set_permissions(&agent, std::fs::Permissions::from_mode(0o755)).unwrap();
    };
    let hunt = "hunt ./fence_apc_snmp apc/rpdu --action status --property no-false-status";
    write(&original);
    let (code, text) = run_under_load(folder.path(), 0, &format!("{hunt} --cases 100 --json old.json"));
    assert_eq!(code, Some(1), "the baseline has findings of its own: {text}");
    // It now exits with 0, which means "on", whatever the state is.
    let flawed = original.replace("sys.exit(result)", "sys.exit(0)");
    assert_ne!(flawed, original);
    write(&flawed);
    for round in 0..if is_campaign() { 10 } else { 1 } {
        let (code, text) = run_under_load(
            folder.path(),
            round % 3,
            &format!("{hunt} --budget {round}s --baseline old.json --verbose"),
        );
        assert!(code == Some(1) && text.contains("new: no-false-status"), "round {round}: {text}");
    }
}
