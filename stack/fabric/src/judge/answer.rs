//! The answer with which the terminal, the page and the JSON begin.

use crate::bench::{FabricReport, TransportResults};
use serde::Serialize;

use super::comparison::BaselineComparison;
use super::evidence::COROSYNC_DEFAULT_MS;
use super::gains::RdmaGains;
use super::key_figures::{KEY_FIGURES, KeyKind};
use super::matrix::HostMatrix;
use super::verdict::FabricVerdict;
use super::{busy_warning, format_number, leading_transports, never_settled, ports, replay, shared_cases};

/// One sentence, its reasons, and what limits it.
#[derive(Serialize)]
pub struct FabricAnswer {
    /// The sentence.
    #[serde(rename = "what")]
    pub headline: String,
    /// The sentences that explain it.
    pub reasons: Vec<String>,
    /// What limits it.
    pub cautions: Vec<String>,
}

impl FabricAnswer {
    /// Returns the verdict on the baseline if there is one, and otherwise what the figures show.
    pub fn new(report: &FabricReport, comparison: Option<&BaselineComparison>) -> Self {
        let mut cautions = cautions(report);
        if let Some(comparison) = comparison {
            cautions.extend(comparison.notes.clone());
            // A baseline without a matrix cannot show a slow host.
            if comparison.only_pair.is_some() {
                cautions.splice(..0, HostMatrix::all(report).iter().flat_map(HostMatrix::findings));
            }
            let reasons = [comparison.reasons(), ports::cable_errors(report)].concat();
            return Self { headline: comparison.headline(), reasons, cautions };
        }

        cautions.extend(HostMatrix::all(report).iter().flat_map(HostMatrix::suspicions));

        // The ranges cover all networks, and would blur a comparison of latency and bandwidth on one.
        let is_compared =
            RdmaGains::main(report).is_some_and(|it| it.leading().iter().all(|gain| gain.need.is_of_link()));
        let ranges = if is_compared { Vec::new() } else { ranges(report) };
        let mut first = about_rdma(report);
        // The second sentence says what the headline is about. Figures from an outlier must not lead, though.
        let after_headline = if HostMatrix::is_pair_atypical(report) { 0 } else { first.len().min(2) };
        first.splice(
            after_headline..after_headline,
            HostMatrix::all(report).iter().flat_map(HostMatrix::findings).chain(ports::cable_errors(report)),
        );
        let mut sentences = first.into_iter().chain(timeout_advice(report)).chain(ranges);
        let headline = sentences.next().unwrap_or_else(|| String::from("There are no results."));
        Self { headline, reasons: sentences.collect(), cautions }
    }
}

fn cautions(report: &FabricReport) -> Vec<String> {
    let mut cautions = Vec::new();
    if report.is_incomplete() {
        let how = if report.interrupted { "was interrupted" } else { "did not measure everything" };
        cautions.push(format!("The results are incomplete: the bench {how}."));
    }
    if let Some(why) = leading_transports(report).first().and_then(|tested| report.emulated(tested)) {
        cautions.push(format!("The network is emulated ({why}), so the figures say nothing about hardware."));
    }
    if !report.warnings.is_empty() {
        cautions.push(String::from("The hosts have settings that may limit the result; see the warnings."));
    }
    cautions.extend(busy_warning(report));
    cautions.extend(unsettled_warning(report));
    cautions.extend(replay::notes(report));
    cautions.extend(ports::retransmission_notes(report));
    cautions.extend(ports::blind_spots(report));
    cautions
}

fn unsettled_warning(report: &FabricReport) -> Option<String> {
    /// The most figures that are named. The JSON has all.
    const NAMED_MAX: usize = 3;

    let mut figures = Some(never_settled(report)).filter(|figures| !figures.is_empty())?;
    if figures.len() > NAMED_MAX {
        let more = figures.split_off(NAMED_MAX).len();
        figures.push(format!("and {more} more, which the field `unsettled` of the JSON names"));
    }
    Some(format!("These figures never settled, so they make a weak baseline: {}.", figures.join("; ")))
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

    let others =
        RdmaGains::all(report).into_iter().filter(|it| !main.as_ref().is_some_and(|main| main.covers(it)));
    sentences.extend(others.map(|gains| format!("{}: {}.", gains.title(), gains.summary())));
    sentences
}

fn about_main(report: &FabricReport, gains: &RdmaGains) -> Vec<String> {
    let subject = format!("That is {}.", gains.title());
    if let Some(recorded) = &report.recorded {
        let headline =
            format!("For this {} traffic{}, {}.", recorded.traffic, gains.on_card(), gains.summary());
        return [headline, subject].into_iter().chain(gains.lines()).collect();
    }

    let mut sentences =
        vec![format!("Compared with {}{}, {}.", gains.against(), gains.on_card(), gains.summary()), subject];
    let of_link = gains.leading().into_iter().filter(|gain| gain.need.is_of_link());
    sentences.extend(of_link.map(|gain| gain.text.clone()));
    if let Some([first, second]) = report.pair_hosts()
        && report.host_names().len() > 2
        && gains.leading().iter().all(|gain| gain.need.is_of_link())
    {
        let doubt = if HostMatrix::is_pair_atypical(report) { ", which are no typical pair" } else { "" };
        sentences.push(format!("These figures were measured between {first} and {second}{doubt}."));
    }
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

/// Gives the ranges of the key figures for each network, with its name.
fn ranges(report: &FabricReport) -> Vec<String> {
    let transports = leading_transports(report);
    if report.networks.is_empty() {
        return ranges_of(report, &transports, "");
    }

    let mut sentences = Vec::new();
    for (index, network) in report.networks.iter().enumerate() {
        let on_network = Vec::from_iter(transports.iter().copied().filter(|row| row.network == Some(index)));
        let place = match &network.subnet {
            Some(subnet) => format!(" on {subnet}, {},", network.link()),
            None => format!(" on {}", network.name()),
        };
        sentences.extend(ranges_of(report, &on_network, &place));
    }
    sentences
}

/// Gives the range of each key figure over some transports. It names no winner, which may be one by chance.
fn ranges_of(report: &FabricReport, transports: &[&TransportResults], place: &str) -> Vec<String> {
    let mut sentences = Vec::new();
    for key in KEY_FIGURES {
        let cases = shared_cases(key, transports);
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
        sentences.push(format!("The {}{place} is {range} {}{recorded}.", key.title(case), key.unit));
    }

    let detections = transports.iter().flat_map(|tested| &tested.detection);
    let times: Vec<f64> = detections.filter_map(|detection| detection.median_ms()).collect();
    if let Some(range) = range(&times) {
        let token_ms = report.settings.detection_token_ms;
        sentences.push(format!(
            "With a token timeout of {token_ms} ms, a failed node{place} is \
             removed from the ring after {range} ms."
        ));
    }
    sentences
}

fn range(values: &[f64]) -> Option<String> {
    let low = format_number(values.iter().copied().reduce(f64::min)?);
    let high = format_number(values.iter().copied().reduce(f64::max)?);
    Some(if low == high { low } else { format!("{low} to {high}") })
}
