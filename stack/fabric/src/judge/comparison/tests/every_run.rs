//! Tests of small losses and of faults that come and go. A made-up link answers each repeat that the gate asks for.

use super::*;
use crate::bench::{PairProbe, RepeatAdvisor, RepeatStage, Repeatable};
use crate::judge::FabricGate;

/// The share of its usual speed that a link has in its next run, given the sender and the receiver.
type MadeUpLink<'a> = &'a mut dyn FnMut(&str, &str) -> f64;

/// A seeded source of numbers from 0 to 1 (Knuth's MMIX).
struct Dice(u64);

impl Dice {
    fn roll(&mut self) -> f64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 11) as f64 / (1_u64 << 53) as f64
    }

    /// Returns the share of a sound run. It scatters by 3 %, and a disturbed one loses up to half, mostly far less.
    fn sound_run(&mut self, disturbed: f64) -> f64 {
        (0.97 + 0.06 * self.roll())
            * if self.roll() < disturbed { 0.93 - 0.43 * self.roll().powi(3) } else { 1.0 }
    }
}

/// Returns a matrix of all pairs of some hosts, whose loopback is far faster than their links.
fn matrix(hosts: u8, is_busy: bool, link: MadeUpLink<'_>) -> FabricReport {
    let mut report = report();
    report.hosts = (b'a'..).take(hosts.into()).map(|letter| char::from(letter).to_string()).collect();
    report.settings.nodes = hosts.into();
    report.environments[0].others_busy = Some(if is_busy { 99.0 } else { 0.0 });
    report.environments = vec![report.environments[0].clone(); hosts.into()];
    report.transports[0].cases.clear();
    let model = std::mem::take(&mut report.transports[0].pairs).remove(0);
    for (index, one) in report.hosts.iter().enumerate() {
        for other in &report.hosts[index + 1..] {
            let mut pair = HostPair { hosts: [one.clone(), other.clone()], ..model.clone() };
            pair.runs
                .iter_mut()
                .for_each(|run| run.gigabits_per_s = [8.0 * link(one, other), 8.0 * link(other, one)]);
            report.transports[0].pairs.push(pair);
        }
    }
    repeats::add_controls(&mut report, &vec![100.0; hosts.into()]);
    report
}

/// Repeats the streams as a benchmark does, and returns how many runs that took.
fn repeat(baseline: Option<&FabricReport>, now: &mut FabricReport, link: MadeUpLink<'_>) -> usize {
    let gate = FabricGate { baseline, ..FabricGate::default() };
    let stage = if baseline.is_some() { RepeatStage::AtEnd } else { RepeatStage::AfterMatrix };
    let mut count = 0;
    for series in 0..6 {
        for open in gate.open_measurements(now, stage, series) {
            let Repeatable::Alone(hosts, PairProbe::Stream(sender)) = open.what else { continue };
            let pair = now.transports[0].pairs.iter_mut().find(|pair| pair.hosts == hosts).unwrap();
            pair.alone.gigabits_per_s[sender]
                .extend((0..5).map(|_| 8.0 * link(&hosts[sender], &hosts[1 - sender])));
            count += 5;
        }
    }
    count
}

/// Returns the answer for three hosts, of which c sends with these shares in turn.
fn with_sender(shares: &[f64], has_baseline: bool) -> String {
    let mut shares = shares.iter().cycle();
    let mut link = |from: &str, _: &str| if from == "c" { *shares.next().unwrap() } else { 1.0 };
    let before = matrix(3, true, &mut |_, _| 1.0);
    let mut now = matrix(3, true, &mut link);
    repeat(has_baseline.then_some(&before), &mut now, &mut link);
    if has_baseline { answer(&before, &now) } else { HostMatrix::all(&now)[0].findings().concat() }
}

#[test]
fn a_steady_loss_counts_from_seven_percent_on() {
    assert!(with_sender(&[0.94], true).starts_with("THE SAME"));
    assert!(with_sender(&[0.92], true).ends_with("and is now 920 MB/s. It is worse on every link of c."));

    assert_eq!(with_sender(&[0.94], false), "");
    assert_eq!(
        with_sender(&[0.92], false),
        "Host c is an outlier with udp: the bandwidth falls from 8.00 to 7.36 Gbit/s on every link of c."
    );
}

#[test]
fn a_fault_that_comes_and_goes_is_shown_by_its_slow_runs() {
    let text = with_sender(&[1.0, 0.25], true);
    assert!(text.starts_with("WORSE") && text.contains("and is now 250 MB/s in "), "{text}");
    assert!(text.ends_with("runs, so the fault comes and goes. It is worse on every link of c."), "{text}");

    let text = with_sender(&[1.0, 0.25, 0.25], false);
    assert!(text.ends_with("to 2.00 Gbit/s on every link of c. The fault comes and goes."), "{text}");
}

#[test]
fn a_fault_that_does_not_come_again_passes() {
    let shares = [&[0.25; 8][..], &[1.0; 100]].concat();
    assert!(with_sender(&shares, true).starts_with("THE SAME"));
}

#[test]
fn a_link_that_the_fault_has_spared_so_far_is_measured_again() {
    let before = matrix(3, false, &mut |_, _| 1.0);
    let mut shares = [0.25, 1.0].into_iter().cycle();
    let mut link = |from: &str, _: &str| if from == "c" { shares.next().unwrap() } else { 1.0 };
    let mut now = matrix(3, false, &mut |from, to| if to == "a" { link(from, to) } else { 1.0 });

    repeat(Some(&before), &mut now, &mut link);

    assert!(answer(&before, &now).ends_with("on every link of c."), "{}", answer(&before, &now));
}

#[test]
fn the_best_run_counts_where_busy_processors_set_the_pace() {
    let mut shares = [1.0, 0.25].into_iter().cycle();
    let mut link = |from: &str, _: &str| if from == "c" { shares.next().unwrap() } else { 1.0 };
    let before = matrix(3, true, &mut |_, _| 1.0);
    let mut now = matrix(3, true, &mut |from, to| if to == "a" { link(from, to) } else { 1.0 });
    now.transports[0].controls.clear();
    repeats::add_controls(&mut now, &[15.0; 3]);

    repeat(Some(&before), &mut now, &mut link);

    // The receivers have had time to spare, so the control alone excuses nothing.
    assert!(is_undecided(&before, &now), "{}", answer(&before, &now));

    for pair in &mut now.transports[0].pairs {
        pair.wire_gigabits = None;
        pair.runs.iter_mut().for_each(|run| run.receiver_load = [0.9; 2]);
    }
    assert!(answer(&before, &now).starts_with("THE SAME"), "{}", answer(&before, &now));
}

/// Returns a matrix in which a sends to b with these shares in turn, and all other links have the same share.
fn with_link(hosts: u8, is_busy: bool, shares: &[f64], others: f64) -> FabricReport {
    let mut shares = shares.iter().cycle();
    matrix(hosts, is_busy, &mut |from, to| {
        if (from, to) == ("a", "b") { *shares.next().unwrap() } else { others }
    })
}

fn verdict(before: &FabricReport, now: &FabricReport) -> FabricChange {
    BaselineComparison::new(before, now, false).verdict
}

#[test]
fn only_the_hosts_of_a_link_excuse_it_and_an_unknown_load_is_not_idle() {
    let verdict_with = |host: usize, load| {
        let mut now = with_link(4, false, &[0.25, 0.25, 1.0, 0.25, 0.25], 1.0);
        now.transports[0].pairs[0].alone.gigabits_per_s[0] = vec![2.0; 10];
        now.transports[0].controls.clear();
        repeats::add_controls(&mut now, &[5.0; 4]);
        now.environments[host].others_busy = load;
        verdict(&with_link(4, false, &[1.0], 1.0), &now)
    };
    assert_eq!(
        [verdict_with(3, Some(99.0)), verdict_with(1, Some(99.0)), verdict_with(1, None)],
        [FabricChange::Worse, FabricChange::Undecided, FabricChange::Undecided]
    );
}

#[test]
fn striking_runs_do_not_pass_for_lack_of_evidence() {
    let before = with_link(2, true, &[1.0], 1.0);
    assert!(is_undecided(&before, &with_link(2, true, &[0.85], 1.0)));
    assert!(!is_undecided(&before, &with_link(2, true, &[0.25, 1.0, 1.0, 1.0, 1.0], 1.0)));

    let mut now = with_link(2, true, &[0.25, 1.0, 1.0], 1.0);
    now.transports[0].pairs[0].alone.gigabits_per_s[0] = [2.0, 8.0, 8.0].repeat(10);
    let text = answer(&before, &now);
    assert!(text.starts_with("UNDECIDED") && text.contains("is now 250 MB/s in 12 of 35 runs."), "{text}");
}

#[test]
fn a_link_that_was_unlike_the_others_is_compared_with_its_own_past() {
    let mut unsteady = with_link(8, false, &[1.0, 0.5], 1.0);
    unsteady.transports[0].pairs[0].alone.gigabits_per_s[0] = [4.0, 8.0].repeat(5);
    assert_eq!(verdict(&unsteady, &unsteady), FabricChange::Same);

    let lucky = with_link(4, false, &[0.9, 0.9, 1.0, 0.9, 0.9], 1.0);
    assert_eq!(verdict(&lucky, &with_link(4, false, &[0.9], 1.0)), FabricChange::Same);

    let unlucky = with_link(4, false, &[1.0, 1.0, 0.82, 1.0, 1.0], 0.82);
    let mut now = with_link(4, false, &[0.82], 0.82);
    now.transports[0].pairs[0].alone.gigabits_per_s[0] = vec![8.0 * 0.82; 10];
    assert_eq!(verdict(&unlucky, &now), FabricChange::Worse);
}

#[test]
fn a_latency_that_comes_and_goes_is_worse_unless_only_a_busy_host_delays_the_median() {
    let verdict = |least_latency_us| {
        let before = matrix(3, true, &mut |_, _| 1.0);
        let mut now = before.clone();
        let control =
            json!({"count": 9, "min": 9, "mean": 9, "p50": 9, "p99": 9, "p999": 9, "p9999": 9, "max": 4000});
        let case = json!({"load": "ping-pong", "bytes": 64, "runs": [{"figures": {}, "quantiles": {"latency": control}}]});
        let row = &mut now.transports[0];
        row.controls
            .iter_mut()
            .for_each(|control| control.case = serde_json::from_value(case.clone()).unwrap());
        let sound = row.pairs[0].runs[0].ping;
        let late = PingRun { latency_us: 400.0, least_latency_us, ..sound };
        row.pairs[0].runs[0].ping = late;
        row.pairs[0].alone.pings = [sound, late].repeat(12);
        BaselineComparison::new(&before, &now, false).verdict
    };
    assert_eq!([verdict(380.0), verdict(180.0)], [FabricChange::Worse, FabricChange::Same]);
}

/// Returns how many of 20 drawn comparisons are worse, and how many pass. `fault` gives the share that c sends with.
fn draw(hosts: u8, disturbed: f64, fault: fn(&mut Dice) -> f64) -> [usize; 2] {
    let mut dice = Dice(1);
    let mut verdicts = Vec::new();
    for _ in 0..20 {
        let before = matrix(hosts, disturbed > 0.01, &mut |_, _| dice.sound_run(disturbed));
        let mut link = |from: &str, _: &str| {
            dice.sound_run(disturbed) * if from == "c" { fault(&mut dice) } else { 1.0 }
        };
        let mut now = matrix(hosts, disturbed > 0.01, &mut link);
        repeat(Some(&before), &mut now, &mut link);
        verdicts.push(BaselineComparison::new(&before, &now, false).verdict);
    }
    let count = |wanted: &[FabricChange]| verdicts.iter().filter(|it| wanted.contains(it)).count();
    [count(&[FabricChange::Worse]), count(&[FabricChange::Same, FabricChange::Better])]
}

#[test]
fn noise_neither_fails_a_large_cluster_nor_hides_a_fault() {
    for disturbed in [0.004, 0.2] {
        let [worse, passed] = draw(8, disturbed, |_| 1.0);
        assert!(worse == 0 && passed >= 19, "{disturbed}: {worse} are worse, and {passed} pass");

        for fault in [(|_| 0.85) as fn(&mut Dice) -> f64, |dice| if dice.roll() < 0.5 { 0.25 } else { 1.0 }] {
            let [worse, passed] = draw(3, disturbed, fault);
            assert!(worse >= 18 && passed == 0, "{disturbed}: {worse} are worse, and {passed} pass");
        }
    }
}

#[test]
fn deep_dips_on_all_links_pass_although_loopback_is_slow() {
    for share_of_dips in [0.03, 0.15] {
        let mut dice = Dice(2);
        let mut link =
            |_: &str, _: &str| dice.sound_run(0.2) * if dice.roll() < share_of_dips { 0.3 } else { 1.0 };
        let mut passed = 0;
        for loopback in [10.0, 100.0].repeat(10) {
            let (before, mut now) = (matrix(3, true, &mut link), matrix(3, true, &mut link));
            now.transports[0].controls.clear();
            repeats::add_controls(&mut now, &[loopback; 3]);
            repeat(Some(&before), &mut now, &mut link);
            passed +=
                usize::from(matches!(verdict(&before, &now), FabricChange::Same | FabricChange::Better));
        }
        assert!(passed >= 19, "{share_of_dips}: {passed} pass");
    }
}

#[test]
fn sound_links_on_idle_hosts_are_not_repeated() {
    let mut dice = Dice(1);
    let mut link = |_: &str, _: &str| dice.sound_run(0.0);
    let (before, mut now) = (matrix(8, false, &mut link), matrix(8, false, &mut link));

    assert_eq!([Some(&before), None].map(|baseline| repeat(baseline, &mut now, &mut link)), [0, 0]);
}
