//! Tests of what is measured again, and of the verdicts that the repeats and their controls give.

use super::*;
use crate::bench::{LoopbackControl, PairProbe, RepeatAdvisor, RepeatStage, Repeatable};
use crate::judge::{FabricGate, never_settled};

fn names(hosts: [&str; 2]) -> [String; 2] {
    hosts.map(String::from)
}

fn open(gate: FabricGate<'_>, now: &FabricReport, stage: RepeatStage, series: usize) -> Vec<Repeatable> {
    gate.open_measurements(now, stage, series).into_iter().map(|open| open.what).collect()
}

/// Returns what is repeated after a comparison with the unchanged report.
fn open_at_end(now: &FabricReport) -> Vec<Repeatable> {
    open(FabricGate { baseline: Some(&report()), ..FabricGate::default() }, now, RepeatStage::AtEnd, 0)
}

/// Gives the hosts, in their order, a control with this bandwidth.
pub(super) fn add_controls(report: &mut FabricReport, gigabits: &[f64]) {
    let key = report.control_load(&report.transports[0], &Repeatable::Round(names(["a", "b"])));
    for (host, rate) in report.hosts.iter().zip(gigabits) {
        let runs = [json!({"figures": {"gigabits_per_s": rate}, "quantiles": {}})];
        let case =
            serde_json::from_value(json!({"load": "stream", "bytes": key.bytes, "runs": runs})).unwrap();
        report.transports[0].controls.push(LoopbackControl { host: host.clone(), nodes: 2, case });
    }
}

/// Returns a report in which c sends at half its rate, also in 15 repeats.
fn with_slow_sender() -> FabricReport {
    let mut now = changed(&[1, 2], |run| run.gigabits_per_s[1] = 4.0);
    now.transports[0].pairs[1..].iter_mut().for_each(|pair| pair.alone.gigabits_per_s[1] = vec![4.0; 15]);
    now
}

#[test]
fn only_the_load_that_fell_short_is_repeated_until_it_has_recovered() {
    assert_eq!(open_at_end(&report()), []);

    let mut now = changed(&[2], |run| run.gigabits_per_s[1] = 4.0);
    assert_eq!(open_at_end(&now), [Repeatable::Alone(names(["b", "c"]), PairProbe::Stream(1))]);

    now.transports[0].pairs[2].alone.gigabits_per_s[1] = vec![8.0; 5];
    assert_eq!(open_at_end(&now), []);
    assert!(answer(&report(), &now).starts_with("THE SAME"));
}

#[test]
fn the_control_tells_a_slow_link_from_a_busy_host() {
    let with_loopback = |on_c| {
        let mut now = with_slow_sender();
        add_controls(&mut now, &[30.0, 30.0, on_c]);
        answer(&report(), &now)
    };

    assert!(with_loopback(9.0).ends_with("It is worse on every link of c."));
    assert_eq!(
        with_loopback(7.0).lines().next().unwrap(),
        "UNDECIDED: 1 of 6 key figures fell short of the baseline, but c was too busy to tell whether the fabric is at fault."
    );
}

#[test]
fn undecided_pairs_blame_no_host() {
    let mut now = changed(&[1, 2], |run| run.gigabits_per_s = [0.0; 2]);
    for (run, rate) in now.transports[0].pairs[0].runs.iter_mut().zip([2.0, 3.0, 3.0, 4.0, 6.0]) {
        run.gigabits_per_s = [rate; 2];
    }

    assert!(answer(&report(), &now).ends_with("It is worse on every link of c."));
}

#[test]
fn lost_full_frames_are_worse_even_beside_a_baseline_without_any() {
    let mut now = changed(&[1, 2], |run| run.full_frames = Some(MessageCount { messages: 200, lost: 5 }));
    for run in &mut now.transports[0].pairs[0].runs {
        run.full_frames = Some(MessageCount { messages: 200, lost: 0 });
    }

    assert!(answer(&report(), &now).ends_with(
        "loss of full frames of the worst pair (a and c) was 0 %, and is now 2.50 %. It is worse on every link of c."
    ));
}

#[test]
fn a_link_that_dies_during_the_run_is_worse() {
    let mut now = report();
    now.transports[0].pairs[1..].iter_mut().for_each(|pair| pair.failure = Some(String::from("no answer")));

    assert_eq!(
        answer(&report(), &now),
        "WORSE than the baseline: a link that worked in the baseline no longer works.\n\
         udp events: the connection failed during the run on every link of c."
    );
}

#[test]
fn pairs_that_are_slow_only_together_share_an_uplink() {
    let mut now = changed(&[1, 2], |run| run.gigabits_per_s[0] = 3.0);
    now.transports[0].pairs[1..].iter_mut().for_each(|pair| pair.alone.gigabits_per_s[0] = vec![8.0; 5]);
    assert_eq!(open_at_end(&now), [["a", "c"], ["b", "c"]].map(|hosts| Repeatable::Round(names(hosts))));

    add_controls(&mut now, &[30.0; 3]);

    let uplink = "only while several pairs send at once, so look for a narrow uplink that they share.";
    let text = answer(&report(), &now);
    assert!(text.starts_with("WORSE") && text.ends_with(uplink), "{text}");
    assert_eq!(
        HostMatrix::all(&now)[0].findings(),
        [format!("With udp: the bandwidth falls from 8.00 to 3.00 Gbit/s {uplink}")]
    );
    assert!(answer(&now, &now).starts_with("THE SAME"));
}

#[test]
fn an_uplink_that_is_only_a_little_too_narrow_does_not_pass() {
    let mut now = changed(&[1, 2], |run| run.gigabits_per_s[0] = 5.0);
    for pair in &mut now.transports[0].pairs[1..] {
        pair.runs[0].gigabits_per_s[0] = 6.0;
        pair.alone.gigabits_per_s[0] = vec![8.0; 5];
    }
    add_controls(&mut now, &[30.0; 3]);
    assert!(answer(&report(), &now).starts_with("UNDECIDED"));

    now.transports[0].pairs[1..].iter_mut().for_each(|pair| pair.runs.extend_from_within(..));

    assert!(answer(&report(), &now).starts_with("WORSE"));
}

#[test]
fn nothing_passes_against_an_interrupted_baseline() {
    let mut before = report();
    before.broken_off = Some(String::from("interrupted"));

    assert!(answer(&before, &report()).starts_with("UNDECIDED"));
}

#[test]
fn strict_fails_for_an_outlier_that_the_baseline_had_too() {
    let both = with_slow_sender();
    let verdict = |is_strict| BaselineComparison::new(&both, &both, is_strict).verdict;

    assert_eq!([verdict(false), verdict(true)], [FabricChange::Same, FabricChange::Worse]);
}

#[test]
fn an_outlier_is_measured_alone_and_gives_no_typical_pair() {
    let now = changed(&[0, 1], |run| run.gigabits_per_s[0] = 2.0);
    let gate = FabricGate::default();

    assert_eq!(
        open(gate, &now, RepeatStage::AfterMatrix, 0),
        [["a", "b"], ["a", "c"]].map(|hosts| Repeatable::Alone(names(hosts), PairProbe::Stream(0)))
    );
    assert_eq!(gate.typical_pair(&now), Some(names(["b", "c"])));
    assert_eq!(gate.typical_pair(&report()), Some(names(["a", "b"])));
}

#[test]
fn a_comparison_keeps_the_pair_of_its_baseline() {
    let mut before = report();
    before.typical_pair = Some(names(["b", "c"]));

    let gate = FabricGate { baseline: Some(&before), ..FabricGate::default() };

    assert_eq!(gate.typical_pair(&report()), before.typical_pair);
    assert!(is_undecided(&before, &report()));
}

#[test]
fn a_saved_report_repeats_what_has_not_settled_and_names_what_never_did() {
    let mut now = report();
    now.transports[0].cases.clear();
    now.transports[0].pairs[0].runs[..3].iter_mut().for_each(|run| run.gigabits_per_s[0] = 5.0);
    let saving = FabricGate { saves_report: true, ..FabricGate::default() };

    assert_eq!(open(FabricGate::default(), &now, RepeatStage::AtEnd, 0), []);
    assert_eq!(
        open(saving, &now, RepeatStage::AtEnd, 0),
        [Repeatable::Alone(names(["a", "b"]), PairProbe::Stream(0))]
    );

    now.transports[0].pairs[0].alone.gigabits_per_s[0] = vec![5.0; 5];
    assert_eq!(never_settled(&now), ["udp events: bandwidth from a to b"]);
    now.transports[0].pairs[0].alone.gigabits_per_s[0] = vec![8.0; 2];
    assert_eq!(never_settled(&now), [""; 0]);
}
