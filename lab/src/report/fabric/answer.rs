//! The answer with which the terminal, the page and the JSON begin.

use fencelab_fabric::bench::FabricReport;
use serde::Serialize;

use super::comparison::BaselineComparison;
use super::evidence::COROSYNC_DEFAULT_MS;
use super::gains::RdmaGains;
use super::key_figures::{KEY_FIGURES, KeyKind};
use super::verdict::FabricVerdict;
use super::{busy_warning, format_number, leading_transports, replay, shared_cases};

/// One sentence, its reasons, and what limits it.
#[derive(Serialize)]
pub(super) struct FabricAnswer {
    pub(super) headline: String,
    pub(super) reasons: Vec<String>,
    pub(super) cautions: Vec<String>,
}

impl FabricAnswer {
    pub(super) fn new(report: &FabricReport, comparison: Option<&BaselineComparison>) -> Self {
        let mut cautions = cautions(report);
        if let Some(comparison) = comparison {
            cautions.extend(comparison.notes.clone());
            return Self { headline: comparison.headline(), reasons: comparison.reasons(), cautions };
        }

        // The ranges cover all networks, and would blur a comparison of latency and bandwidth on one.
        let is_compared =
            RdmaGains::main(report).is_some_and(|it| it.leading().iter().all(|gain| gain.need.is_of_link()));
        let ranges = if is_compared { Vec::new() } else { ranges(report) };
        let mut sentences = about_rdma(report).into_iter().chain(timeout_advice(report)).chain(ranges);
        let headline = sentences.next().unwrap_or_else(|| String::from("There are no results."));
        Self { headline, reasons: sentences.collect(), cautions }
    }
}

fn cautions(report: &FabricReport) -> Vec<String> {
    let mut cautions = Vec::new();
    if report.is_incomplete() {
        let how = if report.interrupted { "was interrupted" } else { "has not measured everything" };
        cautions.push(format!("The results are incomplete: the bench {how}."));
    }
    if let Some(why) = leading_transports(report).first().and_then(|tested| report.emulated(tested)) {
        cautions.push(format!("The network is emulated ({why}), so the figures say nothing about hardware."));
    }
    if !report.warnings.is_empty() {
        cautions.push(String::from("The hosts have settings that may limit the result; see the warnings."));
    }
    cautions.extend(busy_warning(report));
    cautions.extend(replay::notes(report));
    cautions
}

/// Says what RDMA gains on the network that was planned to give the answer, and then in the other comparisons.
fn about_rdma(report: &FabricReport) -> Vec<String> {
    let main = RdmaGains::main(report);
    let mut sentences =
        main.as_ref().map_or_else(|| without_comparison(report), |main| about_main(report, main));
    // Without a headline of its own, a further comparison would become the answer.
    if sentences.is_empty() {
        return sentences;
    }

    let others = RdmaGains::all(report).into_iter().skip(usize::from(main.is_some()));
    sentences.extend(others.map(|gains| format!("{}: {}.", gains.title(), gains.summary())));
    sentences
}

fn about_main(report: &FabricReport, gains: &RdmaGains) -> Vec<String> {
    let subject = format!("That is {}.", gains.title());
    if let Some(recorded) = &report.recorded {
        let headline = format!("For this {} traffic, {}.", recorded.traffic, gains.summary());
        return [headline, subject].into_iter().chain(gains.lines()).collect();
    }

    let mut sentences = vec![format!("Compared with {}, {}.", gains.against(), gains.summary()), subject];
    let of_link = gains.leading().into_iter().filter(|gain| gain.need.is_of_link());
    sentences.extend(of_link.map(|gain| gain.text.clone()));
    sentences.extend(gains.summary_for_cluster().map(|summary| format!("For a cluster, {summary}.")));
    sentences
}

fn without_comparison(report: &FabricReport) -> Vec<String> {
    let why = RdmaGains::why_none(report);
    let Some(recorded) = &report.recorded else {
        // Only a benchmark that has chosen a network has asked this question of it.
        return Vec::from_iter(why.filter(|_| !report.networks.is_empty()));
    };
    vec![
        format!("This replay of {} traffic does not show what RDMA would change.", recorded.traffic),
        why.unwrap_or_else(|| {
            String::from("To find out, replay it with `--transport rc,udp,tcp` on machines that have RDMA.")
        }),
    ]
}

fn timeout_advice(report: &FabricReport) -> Option<String> {
    let token_ms = FabricVerdict::all(report).first()?.advised_ms();
    Some(if token_ms.total_cmp(&COROSYNC_DEFAULT_MS).is_eq() {
        format!("Keep corosync's default token timeout of {token_ms} ms.")
    } else {
        format!("Use a token timeout of {token_ms} ms or more.")
    })
}

/// Gives the range of each key figure over the transports. It names no winner, which may be one by chance.
fn ranges(report: &FabricReport) -> Vec<String> {
    let transports = leading_transports(report);
    let mut sentences = Vec::new();
    for key in KEY_FIGURES {
        let cases = shared_cases(key, &transports);
        let values: Vec<f64> =
            cases.iter().filter_map(|(_, case)| key.value(case, &report.settings)).collect();
        let (Some((_, case)), Some(range)) = (cases.first(), range(&values)) else { continue };
        // Repetitions alone may come from a busy machine.
        let has_lost = cases.iter().any(|(_, case)| case.median("lost").is_some_and(|lost| lost > 0.0));
        if let KeyKind::Loss { signs } = key.kind
            && !(has_lost && signs.contains(&"lost"))
        {
            continue;
        }

        let recorded = report.recorded.as_ref().filter(|_| replay::is_replayed(case));
        let recorded =
            recorded.and_then(|recorded| recorded.figures.get(key.name)).map_or(String::new(), |value| {
                format!(", and was {} {} in the recording", format_number(*value), key.unit)
            });
        sentences.push(format!("The {} is {range} {}{recorded}.", key.title(case), key.unit));
    }

    let detections = transports.iter().flat_map(|tested| &tested.detection);
    let times: Vec<f64> = detections.filter_map(|detection| detection.median_ms()).collect();
    if let Some(range) = range(&times) {
        let token_ms = report.settings.detection_token_ms;
        sentences
            .push(format!("With a token timeout of {token_ms} ms, a failed node is out after {range} ms."));
    }
    sentences
}

fn range(values: &[f64]) -> Option<String> {
    let low = format_number(values.iter().copied().reduce(f64::min)?);
    let high = format_number(values.iter().copied().reduce(f64::max)?);
    Some(if low == high { low } else { format!("{low} to {high}") })
}
