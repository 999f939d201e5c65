//! The verdict: which token timeouts held and failed, how the transports compare, and what to configure.

use crate::bench::{EstimateDifference, FabricReport, TransportResults, TransportSummary, summarize};
use crate::transport::{TransportKind, WaitMode};
use serde::Serialize;

use super::evidence::{
    self, COROSYNC_DEFAULT_MS, LONG_ENOUGH_S, MeasurementDoubt, TimeoutAdvice, TimeoutEvidence, TimeoutRuns,
};
use super::{format_number, format_seconds};

/// The verdict on a group of comparable transports: either all of them are emulated, or none is.
#[derive(Serialize)]
pub struct FabricVerdict {
    /// Whether the transports are emulated.
    pub emulated: bool,
    /// The verdict on each.
    pub transports: Vec<TransportVerdict>,
    /// How they compare.
    pub overall: String,
    /// Transports with the same advice share a line.
    pub advice: Vec<String>,
    /// What limits the verdict.
    pub notes: Vec<String>,
}

/// The verdict on one transport in one way of waiting.
#[derive(Serialize)]
pub struct TransportVerdict {
    kind: TransportKind,
    waiting: WaitMode,
    network: Option<usize>,
    #[serde(flatten)]
    evidence: TimeoutEvidence,
    /// The timeouts that held and failed, in words.
    pub text: String,
    advice: TimeoutAdvice,
}

impl FabricVerdict {
    /// Returns the verdict on hardware and that on emulated transports, each if a token timeout was measured there.
    pub fn all(report: &FabricReport) -> Vec<Self> {
        let groups = super::groups(report);
        groups
            .iter()
            .filter_map(|(why, measured)| Self::from_transports(report, why.is_some(), measured))
            .collect()
    }

    fn from_transports(
        report: &FabricReport,
        emulated: bool,
        measured: &[&TransportResults],
    ) -> Option<Self> {
        // Each transport has one headline, from the way of waiting that served it best.
        let headlines = summarize(measured);
        // RDMA is compared with IPoIB if that was measured, because both use the same wire.
        let over_ipoib: Vec<_> =
            headlines.iter().filter(|summary| report.is_over_ipoib(summary.tested)).copied().collect();
        let plain_ip = TransportSummary::find_plain_ip(&over_ipoib)
            .or_else(|| TransportSummary::find_plain_ip(&headlines))
            .map(|headline| headline.tested);
        let mut transports = Vec::new();
        // Each text of advice, after the names of the transports that get it.
        let mut advised: Vec<(Vec<String>, String)> = Vec::new();
        for tested in measured {
            let Some(search) = &tested.timeout else { continue };
            let evidence = TimeoutEvidence::from_search(search);
            let advice = TimeoutAdvice::from_evidence(&evidence, emulated);
            let words = advice_text(&advice);
            match advised.iter_mut().find(|(_, other)| *other == words) {
                Some((names, _)) => names.push(tested.full_title()),
                None => advised.push((vec![tested.full_title()], words)),
            }
            let text = format!(
                "{}: {}{}",
                tested.full_title(),
                describe_timeouts(&evidence),
                compared(tested, plain_ip)
            );
            transports.push(TransportVerdict {
                kind: tested.kind,
                waiting: tested.waiting,
                network: tested.network,
                evidence,
                text,
                advice,
            });
        }
        let advice = match &advised[..] {
            [] => return None,
            [(_, words)] => vec![format!("Advice: {words}")],
            many => many
                .iter()
                .map(|(names, words)| format!("Advice for {}: {words}", names.join("; ")))
                .collect(),
        };
        let best: Vec<&TransportResults> = headlines.iter().map(|headline| headline.tested).collect();
        let overall = overall(report, &best, plain_ip);
        Some(Self { emulated, transports, overall, advice, notes: notes(report, emulated) })
    }

    /// Returns a token timeout that follows the advice for every transport.
    pub(super) fn advised_ms(&self) -> f64 {
        self.transports.iter().map(|transport| transport.advice.token_ms).fold(0.0, f64::max)
    }

    /// Returns all sentences, in the order in which they are shown.
    pub fn lines(&self) -> impl Iterator<Item = &String> {
        let transports = self.transports.iter().map(|transport| &transport.text);
        transports.chain([&self.overall]).chain(&self.advice).chain(&self.notes)
    }
}

/// Lists every timeout that was tried, and no other.
fn describe_timeouts(evidence: &TimeoutEvidence) -> String {
    let runs = |count: usize| if count == 1 { String::from("1 run") } else { format!("{count} runs") };
    let held = |tried: &TimeoutRuns| {
        format!(
            "{} ms held in {} ({} in all)",
            format_number(tried.token_ms),
            runs(tried.runs),
            format_seconds(tried.held_s)
        )
    };
    let failed = |tried: &TimeoutRuns| {
        format!("{} ms failed in {} of {}", format_number(tried.token_ms), tried.failures, runs(tried.runs))
    };
    let lists = [
        evidence.held.iter().map(held).collect::<Vec<_>>().join(", "),
        evidence.failed.iter().map(failed).collect::<Vec<_>>().join(", "),
    ];
    let lists: Vec<String> = lists.into_iter().filter(|list| !list.is_empty()).collect();
    let mut sentences = vec![if lists.is_empty() {
        format!(
            "the search ended at {} ms; the report does not list its runs.",
            format_number(evidence.result_ms)
        )
    } else {
        format!("under load, a token timeout of {}.", lists.join("; "))
    }];
    if let (Some(lowest), Some(failed)) = (evidence.held.first(), evidence.highest_failed_ms())
        && failed > lowest.token_ms
    {
        sentences
            .push(format!("A higher timeout failed, so {} ms can fail too.", format_number(lowest.token_ms)));
    }
    if let Some(gap) = evidence.longest_gap_ms {
        sentences
            .push(format!("The longest gap between tokens before the search was {} ms.", format_number(gap)));
    }
    if evidence.unfinished {
        sentences.push(String::from("The search was interrupted."));
    }
    sentences.join(" ")
}

fn advice_text(advice: &TimeoutAdvice) -> String {
    let margin = format!(
        "That is at least {} times the largest of these values: the result of the search, \
         any timeout that failed, and the longest gap between tokens.",
        advice.margin
    );
    let token = advice.token_ms;
    if token > COROSYNC_DEFAULT_MS || advice.doubts.is_empty() {
        let rough = if advice.doubts.is_empty() {
            String::new()
        } else {
            format!(" The figure is rough, because {}.", doubts(&advice.doubts))
        };
        return format!(
            "use a token timeout of {token} ms or more. {margin} corosync's default is \
             {COROSYNC_DEFAULT_MS} ms, and its minimum is {} ms.{rough}",
            evidence::corosync_minimum_ms()
        );
    }
    format!(
        "keep corosync's default token timeout of {COROSYNC_DEFAULT_MS} ms. {margin} This measurement \
         does not justify a lower timeout, because {}. corosync's minimum is {} ms.",
        doubts(&advice.doubts),
        evidence::corosync_minimum_ms()
    )
}

fn doubts(doubts: &[MeasurementDoubt]) -> String {
    let words = doubts.iter().map(|doubt| match doubt {
        MeasurementDoubt::Emulated => String::from("the network is emulated"),
        MeasurementDoubt::Unfinished => String::from("the search was interrupted"),
        MeasurementDoubt::TooShort => {
            format!(
                "the runs are too short (the result must hold for {} in all)",
                format_seconds(LONG_ENOUGH_S)
            )
        }
    });
    words.collect::<Vec<_>>().join(" and ")
}

/// Compares the results of two searches.
fn difference(left: &TransportResults, right: &TransportResults) -> EstimateDifference {
    match (&left.timeout, &right.timeout) {
        (Some(left), Some(right)) => evidence::noise(left).compare_with(evidence::noise(right)),
        _ => EstimateDifference::Noise,
    }
}

/// Returns a sentence that compares a transport with plain IP. It is empty for plain IP itself, and if that was not
/// measured.
fn compared(tested: &TransportResults, plain_ip: Option<&TransportResults>) -> String {
    let Some(plain_ip) = plain_ip.filter(|plain_ip| !plain_ip.is_same_route(tested)) else {
        return String::new();
    };
    let other = plain_ip.full_title();
    match difference(tested, plain_ip) {
        EstimateDifference::Less(by) => {
            format!(" The result is {} ms lower than that of {other}.", format_number(by.value))
        }
        EstimateDifference::More(by) => {
            format!(" The result is {} ms higher than that of {other}.", format_number(by.value))
        }
        EstimateDifference::Noise => format!(" The difference from {other} is below the noise."),
    }
}

/// Returns the overall sentence. `best` has each transport once, in the way of waiting that served it best.
fn overall(report: &FabricReport, best: &[&TransportResults], plain_ip: Option<&TransportResults>) -> String {
    let Some(plain_ip) = plain_ip else {
        return String::from(
            "Overall: plain IP was not measured, so there is nothing to compare with; add `--transport ip`.",
        );
    };
    let ip = plain_ip.title();
    let is_rdma = |tested: &TransportResults| tested.kind.is_rdma() && !tested.kind.is_emulated();
    let result = |tested: &TransportResults| {
        tested.timeout.as_ref().map_or(f64::INFINITY, |search| search.milliseconds)
    };
    let on_same_wire = best.iter().filter(|tested| is_rdma(tested) && tested.network == plain_ip.network);
    let rdma = on_same_wire.min_by(|a, b| result(a).total_cmp(&result(b)));
    if let Some(rdma) = rdma {
        let how = match difference(rdma, plain_ip) {
            EstimateDifference::Less(_) => {
                "RDMA was stable with a lower timeout, and the difference exceeds the noise"
            }
            EstimateDifference::More(_) => {
                "RDMA needed a higher timeout, and the difference exceeds the noise"
            }
            EstimateDifference::Noise => "the difference is below the noise",
        };
        return format!(
            "Overall: the search ended at a token timeout of {} ms with RDMA ({}) and of {} ms with plain IP ({ip}); {how}.",
            format_number(result(rdma)),
            rdma.title(),
            format_number(result(plain_ip))
        );
    }
    // There is no result of real RDMA on that wire, so the other transports are compared with plain IP.
    let lower: Vec<String> = best
        .iter()
        .filter(|tested| matches!(difference(tested, plain_ip), EstimateDifference::Less(_)))
        .map(|tested| tested.title().to_owned())
        .collect();
    let among = match &lower[..] {
        [] if best.len() == 1 => format!("only {ip} was measured, so there is nothing to compare"),
        [] => format!("no measured transport was stable with a clearly lower token timeout than {ip}"),
        lower => format!("{} stayed stable with a lower token timeout than {ip}", lower.join(" and ")),
    };
    if report.transports.iter().any(|tested| is_rdma(tested) && tested.unavailable.is_some()) {
        format!("Overall: {among}. RDMA was not measured, so this run cannot say whether it is worth using.")
    } else {
        format!("Overall: {among}.")
    }
}

/// Returns the warnings about the measurement: that it was emulated, and that other programs kept a machine busy.
fn notes(report: &FabricReport, is_emulated: bool) -> Vec<String> {
    let mut notes = Vec::new();
    if is_emulated {
        notes.push(String::from(
            "To choose an interconnect, measure the real network: run `fencelab bench \
             fabric --hosts a,b,c` with the cluster's machines.",
        ));
    }
    notes.extend(super::busy_warning(report));
    notes
}

#[cfg(test)]
mod tests {
    use crate::bench::SafeTimeout;

    use super::*;
    use crate::judge::evidence::tests::search;
    use crate::judge::tests::stored_report;

    /// Returns the verdict on hardware with these searches.
    fn verdict(searches: &[(TransportKind, SafeTimeout)]) -> FabricVerdict {
        let report = stored_report();
        let tested: Vec<TransportResults> = searches
            .iter()
            .map(|(kind, search)| TransportResults {
                kind: *kind,
                timeout: Some(search.clone()),
                ..report.transports[0].clone()
            })
            .collect();
        FabricVerdict::from_transports(&report, false, &tested.iter().collect::<Vec<_>>()).unwrap()
    }

    fn halved(result_ms: f64, seconds: f64) -> SafeTimeout {
        search(result_ms, seconds, &[(result_ms, 20, 0), (result_ms / 2.0, 10, 4)])
    }

    #[test]
    fn only_timeouts_that_were_tried_are_named() {
        let quick = SafeTimeout {
            interval_ms: Some((6.38, 28.7)),
            ..search(19.1, 1.0, &[(19.1, 3, 0), (9.56, 3, 2)])
        };
        let verdict = verdict(&[(TransportKind::Udp, quick)]);
        assert_eq!(
            verdict.transports[0].text,
            "udp events: under load, a token timeout of 19.1 ms held in 3 runs (3 s in all); 9.56 ms failed in 2 of 3 runs."
        );
        for line in verdict.lines() {
            assert!(["safe", "6.38", "28.7"].iter().all(|word| !line.contains(word)), "{line}");
        }
    }

    #[test]
    fn a_stored_report_shows_the_failures_above_its_result() {
        let [verdict] = &FabricVerdict::all(&stored_report())[..] else { panic!("one verdict was expected") };
        assert_eq!(
            verdict.transports[0].text,
            "udp events: under load, a token timeout of 16.1 ms held in 30 runs (1.5 s in all), 32.2 ms held in 10 runs (0.5 s in \
             all), 43.0 ms held in 10 runs (0.5 s in all); 8.06 ms failed in 4 of 10 runs, 19.1 ms failed in 1 of 6 runs, 21.5 ms \
             failed in 1 of 20 runs, 28.7 ms failed in 1 of 8 runs. A higher timeout failed, so 16.1 ms can fail too. The longest \
             gap between tokens before the search was 15.3 ms."
        );
        assert_eq!(
            verdict.advice,
            [
                "Advice: keep corosync's default token timeout of 3000 ms. That is at least 3 times the largest of these values: \
              the result of the search, any timeout that failed, and the longest gap between tokens. This measurement does not \
              justify a lower timeout, because the network is emulated and the runs are too short (the result must hold for \
              600 s in all). corosync's minimum is 127 ms."
            ]
        );
    }

    #[test]
    fn a_report_without_runs_claims_none() {
        assert_eq!(
            verdict(&[(TransportKind::Udp, search(20.0, 1.0, &[]))]).transports[0].text,
            "udp events: the search ended at 20.0 ms; the report does not list its runs."
        );
    }

    #[test]
    fn transports_with_the_same_advice_share_a_line() {
        let searches = [
            (TransportKind::Udp, halved(100.0, 30.0)),
            (TransportKind::Tcp, halved(2000.0, 1.0)),
            (TransportKind::Rc, halved(99.0, 30.0)),
        ];
        let [low, high] = &verdict(&searches).advice[..] else { panic!("two lines were expected") };
        assert!(
            low.starts_with("Advice for udp events; rc events: use a token timeout of 300 ms or more."),
            "{low}"
        );
        assert!(low.ends_with("default is 3000 ms, and its minimum is 127 ms."), "{low}");
        assert!(high.starts_with("Advice for tcp events: use a token timeout of 6000 ms or more."), "{high}");
        assert!(high.contains("rough, because the runs are too short"), "{high}");
    }

    #[test]
    fn rdma_differs_from_plain_ip_only_beyond_the_noise() {
        let overall =
            |rdma| verdict(&[(TransportKind::Udp, halved(40.0, 1.0)), (TransportKind::Rc, rdma)]).overall;
        assert_eq!(
            overall(halved(10.0, 1.0)),
            "Overall: the search ended at a token timeout of 10.0 ms with RDMA (rc) and of 40.0 ms with plain IP (udp); RDMA was \
             stable with a lower timeout, and the difference exceeds the noise."
        );
        assert!(overall(halved(100.0, 1.0)).contains("RDMA needed a higher timeout"));
        assert!(overall(halved(30.0, 1.0)).ends_with("below the noise."));
        let lucky = search(10.0, 1.0, &[(25.0, 2, 1), (10.0, 20, 0), (5.0, 10, 4)]);
        assert!(overall(lucky).ends_with("below the noise."));
    }
}
