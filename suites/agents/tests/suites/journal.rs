//! The journal of a hunt: resuming, a changed device, other hunts and damaged files. The agent runs in virtual time.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use fencelab_agents::{Invocation, Outcome};
use fencelab_devices::DeviceSpec;
use fencelab_link::World;
use fencelab_suites::{Action, AgentUnderTest, Plan, Property, Report, RunWatcher, Suite, watch_plan};
use tempfile::TempDir;

/// Runs the built-in IPMI agent, but reports every failure as a success.
fn liar(call: &Invocation, world: &mut dyn World) -> Outcome {
    let outcome = fencelab_agents::run(call, world);
    Outcome { exit: if outcome.exit == 1 { 0 } else { outcome.exit }, ..outcome }
}

/// One more state, which adds a fault to the search and so shuffles all of it.
const STATE: &str = r#"
[[face.ipmi.state]]
name   = "timeout"
means  = "neither"
seen   = [{ command = "get-chassis-status", completion = 0xC3 }]
source = "IPMI 2.0, table 5-2"
"#;

/// A temporary folder with a copy of a device, and a journal.
struct HuntFolder(TempDir);

/// The report of one session of a hunt, and its messages about the journal.
struct HuntSession {
    report: Report,
    resumed: Vec<String>,
}

impl HuntFolder {
    fn new() -> Self {
        let hunt = HuntFolder(tempfile::tempdir().unwrap());
        let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
        std::fs::create_dir_all(hunt.device()).unwrap();
        std::fs::copy(corpus.join("generic/ipmi-2.0/device.toml"), hunt.device().join("device.toml"))
            .unwrap();
        hunt
    }

    fn device(&self) -> PathBuf {
        self.0.path().join("corpus/generic/ipmi-2.0")
    }

    fn journal(&self) -> PathBuf {
        self.0.path().join("journal")
    }

    fn text(&self) -> String {
        std::fs::read_to_string(self.journal()).unwrap()
    }

    fn edit_device(&self, edit: impl FnOnce(&str) -> String) {
        let file = self.device().join("device.toml");
        let old = std::fs::read_to_string(&file).unwrap();
        let new = edit(&old);
        assert_ne!(new, old);
        std::fs::write(file, new).unwrap();
    }

    fn plan(&self, cases: u64) -> Plan {
        let mut plan = Plan::new(vec![DeviceSpec::load(&self.device()).unwrap()]);
        plan.agents = Vec::new();
        plan.subjects = vec![Arc::new(AgentUnderTest::in_process("fence_ipmilan", liar).unwrap())];
        plan.suites = vec![Suite::Properties];
        (plan.property, plan.action) = (Some(Property::NoFalseOff), Some(Action::Off));
        (plan.cases, plan.journal) = (Some(cases), Some(self.journal()));
        plan
    }

    fn run(&self, cases: u64) -> HuntSession {
        HuntSession::run(&self.plan(cases))
    }
}

impl HuntSession {
    fn run(plan: &Plan) -> Self {
        /// A watcher that collects the summaries of resumed journals.
        struct SummaryCollector(Vec<String>);
        impl RunWatcher for SummaryCollector {
            fn on_resume(&mut self, summary: &str) {
                self.0.push(summary.to_owned());
            }
        }
        let mut lines = SummaryCollector(Vec::new());
        HuntSession { report: watch_plan(plan, &mut lines), resumed: lines.0 }
    }

    fn findings(&self) -> Vec<String> {
        self.report.findings().iter().map(|finding| finding.replay.to_string()).collect()
    }

    fn ids(&self) -> Vec<&str> {
        self.report.findings().iter().map(|finding| finding.id.as_str()).collect()
    }
}

#[test]
fn a_resumed_hunt_ends_like_one_that_was_never_interrupted() {
    let whole = HuntFolder::new();
    let parts = HuntFolder::new();
    let expected = whole.run(60);
    assert!(expected.resumed.is_empty() && expected.findings().len() > 1);
    parts.run(30);
    // A case was still running, and the last line was cut off within a character.
    let text = parts.text();
    let kept = text.split_inclusive('\n').enumerate().filter(|(at, _)| *at != 10).map(|(_, line)| line);
    std::fs::write(parts.journal(), [kept.collect::<String>().as_bytes(), b"{\"agent\":\"\xc3"].concat())
        .unwrap();

    let resumed = parts.run(60);
    assert!(resumed.resumed[0].contains("(29 cases, "), "{:?}", resumed.resumed);
    assert_eq!(resumed.findings(), expected.findings());
    let counts = |session: &HuntSession| {
        session.report.cells.iter().map(|cell| (cell.cases, cell.judged, cell.deceived)).collect::<Vec<_>>()
    };
    assert_eq!(counts(&resumed), counts(&expected));
    let sorted = |text: String| {
        let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
        lines.sort();
        lines
    };
    assert_eq!(sorted(parts.text()), sorted(whole.text()), "each case is written once");
}

#[test]
fn a_resumed_run_counts_the_failing_cases_of_the_set() {
    let hunt = HuntFolder::new();
    let mut plan = hunt.plan(0);
    (plan.cases, plan.budget, plan.completes_basics) = (None, Some(Duration::ZERO), true);
    let [first, resumed] = [(); 2].map(|()| HuntSession::run(&plan));
    assert!(!first.findings().is_empty() && first.report.coverage[0].is_complete());
    let counts =
        |session: &HuntSession| (session.report.coverage[0].played, session.report.coverage[0].planned);
    assert_eq!(counts(&resumed), counts(&first));
    // The findings of the journal are played first, so their order may differ.
    assert_eq!(BTreeSet::from_iter(resumed.ids()), BTreeSet::from_iter(first.ids()));
}

#[test]
fn a_comment_is_no_change_of_a_device() {
    let hunt = HuntFolder::new();
    let first = hunt.run(30);
    let journal = hunt.text();
    hunt.edit_device(|text| format!("# A comment.\n{text}"));
    let second = hunt.run(30);
    assert_eq!(second.findings(), first.findings());
    assert!(!second.resumed[0].contains("changed"), "{:?}", second.resumed);
    assert_eq!(hunt.text(), journal);
}

#[test]
fn a_pass_does_not_count_for_a_property_that_was_added_later() {
    let hunt = HuntFolder::new();
    hunt.run(30);
    let text = hunt.text();
    let (head, cases) = text.split_once('\n').unwrap();
    let mut head: serde_json::Value = serde_json::from_str(head).unwrap();
    let earlier: Vec<&str> = Property::ALL.iter().skip(1).map(|property| property.name()).collect();
    head["devices"]["generic/ipmi-2.0"]["properties"] = earlier.into();
    std::fs::write(hunt.journal(), format!("{head}\n{cases}")).unwrap();

    let second = hunt.run(30);
    assert!(second.resumed[0].contains("checks different properties"), "{:?}", second.resumed);
    let added = hunt.text().lines().count() - text.lines().count();
    assert!(added > 10, "only {added} lines were added, so the passed cases were not played again");
    assert!(!hunt.run(30).resumed[0].contains("checks different properties"));
}

#[test]
fn findings_outlive_a_change_of_the_device_that_reorders_the_search() {
    let hunt = HuntFolder::new();
    let first = hunt.run(60);
    hunt.edit_device(|text| format!("{text}{STATE}"));
    // Two cases are only the healthy runs, so all findings come from the journal.
    let second = hunt.run(2);
    assert!(
        second.resumed[0].contains(
            "; generic/ipmi-2.0 has changed since the journal was written, so the cases that passed there do not count. The"
        ),
        "{:?}",
        second.resumed
    );
    let findings = first.report.findings();
    let lost = findings.iter().filter(|it| !second.ids().contains(&it.id.as_str()));
    assert_eq!(Vec::from_iter(lost.map(|it| it.replay.to_string())), Vec::<String>::new());
    assert!(!findings.is_empty());

    let lines = hunt.text().lines().count();
    let third = hunt.run(90);
    assert!(third.resumed.len() == 1 && !third.resumed[0].contains("changed"), "{:?}", third.resumed);
    assert!(third.report.cases() >= 90 && hunt.text().lines().count() > lines);
}

#[test]
fn cases_that_passed_are_played_again_on_a_changed_device() {
    let hunt = HuntFolder::new();
    hunt.run(30);
    let passed = || {
        hunt.text().lines().filter(|line| line.contains("\"held\"") && !line.contains("\"broke\"")).count()
    };
    let before = passed();
    assert!(before > 10, "{before}");
    // This changes the device, but not the cases of the search.
    hunt.edit_device(|text| text.replacen("the baseline", "a baseline", 1));
    hunt.run(30);
    assert_eq!(passed(), 2 * before);
}

#[test]
fn a_fault_that_cannot_be_read_is_damage() {
    let hunt = HuntFolder::new();
    hunt.run(30);
    std::fs::write(hunt.journal(), hunt.text().replace("\"fault\":\"", "\"fault\":\"zz")).unwrap();
    assert_refused(&hunt, &hunt.plan(30), "is damaged: its fault cannot be read");
}

#[test]
fn a_hunt_by_time_plays_the_findings_first() {
    let hunt = HuntFolder::new();
    let first = hunt.run(60);
    let second = HuntSession::run(&Plan { cases: None, budget: Some(Duration::ZERO), ..hunt.plan(0) });
    let findings = first.report.findings();
    let lost = findings.iter().filter(|it| !second.ids().contains(&it.id.as_str()));
    assert_eq!(Vec::from_iter(lost.map(|it| it.replay.to_string())), Vec::<String>::new());
    assert!(!findings.is_empty());
}

/// Asserts that a plan plays nothing, says why, and leaves the journal as it is.
fn assert_refused(hunt: &HuntFolder, plan: &Plan, why: &str) {
    let before = std::fs::read(hunt.journal()).unwrap();
    let report = HuntSession::run(plan).report;
    assert!(report.cases() == 0 && report.troubles[0].contains(why), "{why:?}: {:?}", report.troubles);
    assert_eq!(std::fs::read(hunt.journal()).unwrap(), before);
}

#[test]
fn the_journal_of_another_hunt_is_refused() {
    let hunt = HuntFolder::new();
    hunt.run(3);
    let plan = || hunt.plan(3);
    let other_agent = vec![Arc::new(AgentUnderTest::in_process("fence_ilo4", liar).unwrap())];
    let options = [("retry_on".to_owned(), "2".to_owned())].into();
    for (plan, why) in [
        (Plan { seed: 2, ..plan() }, "with --seed 1"),
        (Plan { action: None, ..plan() }, "with --action off"),
        (Plan { shard: (1, 2), ..plan() }, "with --shard 1/1"),
        (Plan { options, ..plan() }, "without --option"),
        (Plan { subjects: other_agent, ..plan() }, "for builtin:fence_ipmilan on generic/ipmi-2.0"),
    ] {
        assert_refused(&hunt, &plan, &format!("another hunt: it was written {why};"));
    }
}

#[test]
fn a_file_that_cannot_be_understood_is_left_alone() {
    let hunt = HuntFolder::new();
    hunt.run(3);
    let good = hunt.text();
    let newer = good.replace("\"fencelab-journal\":2", "\"fencelab-journal\":3");
    let damaged = format!("{good}{{\"agent\":\n");
    for (bytes, why) in [
        (newer.as_bytes(), "format version 3"),
        (damaged.as_bytes(), "line 5 is damaged"),
        (b"hello\n", "not the journal"),
        (b"notes without the end of a line", "not the journal"),
        (b"{\"format\":\"1.3\"}\n", "not the journal"),
        (b"\xff\x00\n", "not the journal"),
    ] {
        std::fs::write(hunt.journal(), bytes).unwrap();
        assert_refused(&hunt, &hunt.plan(3), why);
    }
    for begun in ["", "{\"fencelab-jour"] {
        std::fs::write(hunt.journal(), begun).unwrap();
        assert_eq!(hunt.run(3).report.cases(), 3);
        assert_eq!(hunt.text(), good);
    }
}

#[test]
fn the_value_of_a_hidden_variable_is_not_stored() {
    let hunt = HuntFolder::new();
    let mut plan = hunt.plan(1);
    plan.environment.set_hidden("TOKEN", "very-secret");
    HuntSession::run(&plan);
    assert!(hunt.text().contains("TOKEN") && !hunt.text().contains("very-secret"));
}
