//! Tests of comparing two reports.

use fencelab_suites::{Suite, Symptom, Verdict};

use super::ComparisonVerdict::{NotWorse, Undecided, Worse};
use super::*;
use crate::findings::excuse_what_is_not_worse;
use crate::sample;

fn key(case: u64) -> CaseKey {
    CaseKey::try_from(format!("{case:x}")).unwrap()
}

/// Returns a lie that shows in these cases.
fn lie(cases: &[u64]) -> Finding {
    Finding { cases: cases.iter().copied().map(key).collect(), ..sample::finding(3) }
}

/// Returns a run of one agent with these findings, in which these cases passed.
fn run(findings: Vec<Finding>, passed: &[u64]) -> Report {
    let mut report = sample::report();
    report.cells = vec![sample::cell(Suite::Properties, "no-false-off", findings)];
    let mut coverage = CaseCoverage::new("/opt/fence_mine", "acme/pdu");
    passed.iter().for_each(|case| coverage.record(key(*case), BTreeSet::new()));
    report.coverage = vec![coverage];
    report
}

#[track_caller]
fn assert_compares(old: &Report, new: &Report, statuses: &[FindingChange], verdict: ComparisonVerdict) {
    let comparison = compare(old, new);
    let found: Vec<FindingChange> = comparison.entries.iter().map(|entry| entry.status).collect();
    assert_eq!((found.as_slice(), comparison.verdict()), (statuses, verdict));
}

#[test]
fn new_and_fixed_need_that_the_other_run_played_the_case() {
    let found = run(vec![lie(&[1, 2])], &[]);
    let passed = run(Vec::new(), &[2]);
    let shorter = run(Vec::new(), &[9]);
    assert_compares(&passed, &found, &[FindingChange::New], Worse);
    assert_compares(&found, &passed, &[FindingChange::Fixed], NotWorse);
    assert_compares(&shorter, &found, &[FindingChange::NotComparable], Undecided);
    assert_compares(&found, &shorter, &[FindingChange::NotTested], NotWorse);
}

#[test]
fn a_finding_that_may_only_have_another_id_is_not_fixed() {
    let old = run(vec![lie(&[1])], &[]);
    let renamed = Finding { conditions: vec![Condition::ByName], ..lie(&[2]) };

    let statuses = [FindingChange::NotComparable, FindingChange::NotTested];
    assert_compares(&old, &run(vec![renamed], &[1]), &statuses, Undecided);
}

#[test]
fn a_property_that_the_old_report_lacks_fails_nothing() {
    let with_crash_cell = |findings| {
        let mut report = run(Vec::new(), &[1]);
        report.cells.push(sample::cell(Suite::Properties, "no-crash", findings));
        report
    };
    let crashed = || {
        with_crash_cell(vec![Finding {
            check: "no-crash".to_owned(),
            class: BreachClass::Crash,
            symptom: Some(Symptom::Crashes),
            ..lie(&[1])
        }])
    };
    let earlier_release = run(Vec::new(), &[1]);
    assert_compares(&earlier_release, &crashed(), &[FindingChange::NotComparable], NotWorse);
    assert_compares(&crashed(), &earlier_release, &[FindingChange::NotTested], NotWorse);
    assert_compares(&with_crash_cell(Vec::new()), &crashed(), &[FindingChange::New], Worse);

    for (baseline, passes) in [(earlier_release, true), (with_crash_cell(Vec::new()), false)] {
        let mut report = crashed();
        let is_undecided = excuse_what_is_not_worse(&baseline, &mut report);
        assert!(!is_undecided, "either baseline settles whether the run passes");
        assert_eq!(report.holds(), passes);
    }
}

/// Returns whether a run passes that has the lie of its baseline, and a finding in a case that the smaller
/// set of format 1.8 lacks.
fn passes_with_smaller_set(further: Finding) -> bool {
    let mut baseline = run(vec![lie(&[1])], &[]);
    baseline.fixed_set = true;
    baseline.upgrade();

    let further = Finding { id: "further".to_owned(), action: Action::Reboot, ..further };
    let mut report = run(vec![lie(&[1]), further], &[]);
    report.fixed_set = true;
    report.coverage[0].set_version = CaseCoverage::SET_VERSION;

    let _ = excuse_what_is_not_worse(&baseline, &mut report);
    report.holds()
}

#[test]
fn a_smaller_set_excuses_a_new_case_of_its_unsafe_cause() {
    assert!(passes_with_smaller_set(lie(&[2])));
}

#[test]
fn a_smaller_set_excuses_a_new_cause_only_if_that_is_not_unsafe() {
    let of_new_cause = Finding { cause: "C2".to_owned(), ..lie(&[2]) };

    assert!(!passes_with_smaller_set(of_new_cause.clone()));
    assert!(passes_with_smaller_set(Finding { symptom: Some(Symptom::StaysOff), ..of_new_cause }));
}

#[test]
fn a_finding_is_the_same_however_far_its_case_was_reduced() {
    let unreduced = run(vec![Finding { conditions: vec![Condition::ByName], ..lie(&[2]) }], &[]);
    let reduced = run(vec![lie(&[1, 2])], &[]);
    assert_compares(&unreduced, &reduced, &[FindingChange::Same], NotWorse);
    assert_compares(&reduced, &unreduced, &[FindingChange::Same], NotWorse);
}

#[test]
fn an_old_finding_hides_neither_another_action_nor_a_case_that_passed() {
    let old = run(vec![lie(&[1])], &[2]);
    let reboot = Finding { action: Action::Reboot, ..lie(&[2]) };
    assert_compares(
        &old,
        &run(vec![lie(&[1]), reboot], &[]),
        &[FindingChange::New, FindingChange::Same],
        Worse,
    );
    assert_compares(&old, &run(vec![lie(&[2])], &[]), &[FindingChange::New], Worse);
    assert_compares(&old, &run(vec![lie(&[3])], &[]), &[FindingChange::Same], NotWorse);
}

#[test]
fn one_pass_says_nothing_about_a_finding_that_shows_only_sometimes() {
    let found = run(vec![Finding { rate: (3, 20), ..lie(&[1]) }], &[]);
    let passed = run(Vec::new(), &[1]);
    assert_compares(&passed, &found, &[FindingChange::NotComparable], Undecided);
    assert_compares(&found, &passed, &[FindingChange::NotTested], NotWorse);
}

#[test]
fn a_graver_class_is_a_change_for_the_worse() {
    let refusal = run(vec![Finding { class: BreachClass::Refusal, ..lie(&[1]) }], &[]);
    let lie = run(vec![lie(&[1])], &[]);
    assert_compares(&refusal, &lie, &[FindingChange::Changed], Worse);
    assert_compares(&lie, &refusal, &[FindingChange::Changed], NotWorse);
}

#[test]
fn names_count_only_where_a_report_has_several_agents() {
    let renamed = |path: &str, with_another: bool| {
        let mut report = run(vec![Finding { agent: path.to_owned(), ..lie(&[1]) }], &[]);
        report.cells[0].agent = path.to_owned();
        report
            .cells
            .extend(with_another.then(|| ReportCell::new("other", "acme/pdu", Suite::Properties, "heals")));
        report
    };
    assert_compares(&renamed("/a/v1", false), &renamed("/a/v2", false), &[FindingChange::Same], NotWorse);
    assert_compares(&renamed("/a/v1", true), &renamed("/b/v1", true), &[FindingChange::Same], NotWorse);
    let unrelated = [FindingChange::NotComparable, FindingChange::NotTested];
    assert_compares(&renamed("/a/v1", true), &renamed("/a/v2", true), &unrelated, Undecided);
}

#[test]
fn a_newly_broken_agent_fails_but_an_unfinished_run_is_only_untested() {
    let whole = run(Vec::new(), &[1]);
    let troubled = |trouble: &str| {
        let mut report = run(Vec::new(), &[1]);
        report.troubles = vec![trouble.to_owned()];
        report.upgrade();
        report
    };
    let broken = troubled("/b/fence_mine: no metadata after 4 s");
    assert_compares(&whole, &broken, &[], Worse);
    assert_compares(&troubled("/a/fence_mine: no metadata after 3 s"), &broken, &[], NotWorse);
    assert_compares(&whole, &troubled("interrupted after 2.0 s: nothing more"), &[], Undecided);
    let mut nothing = run(Vec::new(), &[]);
    nothing.cells[0].verdict = Verdict::NotRun("out of time".to_owned());
    assert_compares(&whole, &nothing, &[], Undecided);
}

#[test]
fn a_new_finding_passes_if_it_is_expected() {
    let passed = run(Vec::new(), &[1]);
    let excused = run(vec![Finding { expected: Some("it is known".to_owned()), ..lie(&[1]) }], &[]);
    assert_compares(&passed, &excused, &[FindingChange::New], NotWorse);
}

#[test]
fn a_finding_that_one_baseline_excused_still_fails_against_another() {
    let passed = run(Vec::new(), &[1]);
    let mut again = run(vec![lie(&[1])], &[]);
    let _ = excuse_what_is_not_worse(&run(vec![lie(&[1])], &[]), &mut again);
    assert!(again.holds());
    assert_compares(&passed, &again, &[FindingChange::New], Worse);
}

/// A comparison that searched all findings for each one would not finish this.
#[test]
fn tens_of_thousands_of_findings_are_compared() {
    let cases: Vec<u64> = (0..30_000).collect();
    let plain = Finding { transcript: None, ..lie(&[]) };
    let finding = |case: &u64| Finding {
        conditions: vec![Condition::Option("delay".to_owned(), case.to_string())],
        cases: vec![key(*case)],
        ..plain.clone()
    };
    let old = run(Vec::new(), &cases);
    let new = run(cases.iter().map(finding).collect(), &[]);
    assert_eq!(compare(&old, &new).count(FindingChange::New), 30_000);
}

#[test]
fn a_graver_harm_of_the_same_class_is_worse() {
    let [resets, does_nothing] = [fencelab_suites::Symptom::OnlyResets, fencelab_suites::Symptom::FalseOff]
        .map(|symptom| {
            let mut report = run(vec![Finding { symptom: Some(symptom), ..lie(&[1]) }], &[]);
            report.coverage[0].set_version = CaseCoverage::SET_VERSION;
            report
        });
    assert_compares(&resets, &does_nothing, &[FindingChange::Changed], Worse);
    assert_compares(&does_nothing, &resets, &[FindingChange::Changed], NotWorse);
}
