//! Answers the comparisons that a benchmark has planned: how much RDMA gains over IP on the same port.

#[cfg(test)]
mod tests;

use crate::bench::{CONNECTIONS, FabricReport, PlannedComparison, TransportResults};
use crate::device::LinkLayer;
use crate::survey::SharedNetwork;
use crate::transport::{TransportKind, WaitMode};
use serde::Serialize;

use super::format_number;
use super::need::ClusterNeed;
use super::need_gain::{ComparedSide, GainOutcome, NeedGain, WORTH_MENTIONING};

/// The result of a planned comparison in one way of waiting.
#[derive(Serialize)]
pub struct RdmaGains {
    emulated: bool,
    waiting: WaitMode,
    /// The network, if RDMA was measured on several.
    network: Option<String>,
    against: IpReference,
    needs: Vec<NeedGain>,
    /// The needs for which only one side has a result.
    not_judged: Vec<ClusterNeed>,
    /// The index of the network, and its name, if the benchmark has chosen the networks.
    #[serde(skip)]
    place: Option<(usize, String)>,
    /// The adapters of that network, unless IPoIB already says which network it is.
    #[serde(skip)]
    card: Option<String>,
    /// Whether `needs` also has results with polling, although `waiting` says that the nodes have slept.
    #[serde(skip)]
    includes_polling: bool,
}

/// The kind of IP that RDMA is compared with.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
enum IpReference {
    Ipoib,
    EmulatedIpoib,
    PlainIp,
}

impl RdmaGains {
    /// Returns the results in the order of the plan.
    pub fn all(report: &FabricReport) -> Vec<Self> {
        let mut all = Vec::new();
        for planned in report.comparisons() {
            all.extend(
                [WaitMode::Events, WaitMode::Polled]
                    .into_iter()
                    .flat_map(|it| Self::new(report, &planned, it)),
            );
        }
        all
    }

    /// Returns the result on the network that was planned to give the answer, in both ways of waiting.
    pub fn main(report: &FabricReport) -> Option<Self> {
        let network = report.comparisons().first().filter(|_| !is_infiniband_broken(report))?.network;
        let mut all = Self::all(report).into_iter().filter(|gains| gains.network_index() == network);
        let mut main = all.next()?;
        if let Some(polled) = all.next() {
            main.add_polling(polled);
        }
        Some(main)
    }

    fn network_index(&self) -> Option<usize> {
        self.place.as_ref().map(|(index, _)| *index)
    }

    /// Adds the latency with polling, which is how perftest measures. Any other need is added only if polling changes its
    /// outcome. The processor time never is, because a node that polls uses all of it.
    fn add_polling(&mut self, polled: Self) {
        for mut gain in polled.needs {
            let Some(index) = self.needs.iter().position(|it| it.need == gain.need) else { continue };
            let differs = ![self.needs[index].outcome, GainOutcome::Unknown].contains(&gain.outcome);
            let is_processor_time =
                matches!(gain.need, ClusterNeed::BulkProcessorTime | ClusterNeed::RecordedProcessorTime);
            if gain.need == ClusterNeed::Latency || differs && !is_processor_time {
                self.needs[index].name_waiting();
                gain.name_waiting();
                self.needs.insert(index, gain);
                self.includes_polling = true;
            }
        }
    }

    /// Returns whether it says all that a summary needs of another result.
    pub(super) fn covers(&self, other: &Self) -> bool {
        self.network_index() == other.network_index()
            && (self.includes_polling || self.waiting == other.waiting)
    }

    /// Says why that network has no result.
    pub fn why_none(report: &FabricReport) -> Option<String> {
        if is_infiniband_broken(report) {
            return Some(String::from(
                "It is unknown what RDMA gains over IPoIB: InfiniBand does not connect all hosts.",
            ));
        }
        let Some(planned) = report.comparisons().into_iter().next() else {
            let has_rdma = report.transports.iter().any(|row| row.kind.is_verbs() && row.has_figures());
            let why = "RDMA is not compared with IP: the RDMA port is not on any \
                of the networks that were measured.";
            return (has_rdma && has_both_sides(report)).then(|| why.to_owned());
        };
        if Self::main(report).is_some() {
            return None;
        }

        let waiting = report.transports.first()?.waiting;
        let why = Self::new(report, &planned, waiting).err()?;
        match planned.network.and_then(|index| report.networks.get(index)) {
            Some(network) if network.blocked => Some(format!(
                "It is unknown what RDMA gains on {}: a firewall seems to block its IPoIB.",
                network.name()
            )),
            Some(network) if !network.is_infiniband() => Some(format!(
                "It is unknown what RDMA gains on {} ({}): {why}.",
                network.name(),
                network.adapters()
            )),
            Some(network) => Some(format!("It is unknown what RDMA gains on {}: {why}.", network.name())),
            // The nodes need not have an adapter.
            None if side(report, &planned, &planned.rdma, waiting).measured.is_empty() => None,
            None => Some(format!("RDMA is not compared with IP: {why}.")),
        }
    }

    /// Compares the sides, or says how what was measured differs from the plan.
    fn new(
        report: &FabricReport,
        planned: &PlannedComparison,
        waiting: WaitMode,
    ) -> Result<Self, &'static str> {
        let [rdma, ip] = [&planned.rdma, &planned.ip].map(|kinds| side(report, planned, kinds, waiting));
        let first_rdma = rdma.measured.first().ok_or("RDMA has no result on that network")?;
        let first_ip = ip.measured.first().ok_or("IP was not measured on the RDMA port")?;
        let emulated = report.emulated(first_rdma).is_some();
        if emulated != report.emulated(first_ip).is_some() {
            return Err("only one of RDMA and IP is emulated");
        }
        // The emulation of IPoIB opens the same port as RDMA.
        if !first_ip.kind.is_emulated() && first_rdma.endpoints.iter().any(|end| !end.carries_ip) {
            return Err("IP used a different link than the RDMA port");
        }
        if ip.measured.iter().any(|row| row.may_leave_interface) {
            return Err(
                "IP could not be bound to the interface of the RDMA port, and may have used another link",
            );
        }

        let (mut needs, mut not_judged) = (Vec::new(), Vec::new());
        for need in ClusterNeed::ALL {
            if let Some(gain) = NeedGain::new(need, report, &rdma, &ip) {
                needs.push(gain);
            } else if need.is_measured_in(&rdma.measured) || need.is_measured_in(&ip.measured) {
                not_judged.push(need);
            }
        }
        if needs.is_empty() {
            return Err("RDMA and IP have no measurement in common");
        }

        let place = planned.network.zip(report.network(first_rdma).map(SharedNetwork::name));
        let is_elsewhere = |row: &TransportResults| row.kind.is_verbs() && row.network != planned.network;
        let has_others = report.transports.iter().any(|row| is_elsewhere(row) && row.has_figures());
        Ok(Self {
            emulated,
            waiting,
            network: place.clone().filter(|_| has_others).map(|(_, name)| name),
            against: IpReference::of(report, first_ip),
            needs,
            not_judged,
            place,
            card: report
                .network(first_rdma)
                .filter(|network| !network.is_ipoib())
                .map(SharedNetwork::adapters),
            includes_polling: false,
        })
    }

    /// Returns what is compared with what.
    pub fn title(&self) -> String {
        format!(
            "RDMA{} compared with {}, {}{}",
            self.place.as_ref().map_or_else(String::new, |(_, name)| format!(" on {name}")),
            self.against(),
            if self.includes_polling { "polled and events" } else { self.waiting.name() },
            if self.emulated { " (EMULATED)" } else { "" }
        )
    }

    /// Returns the words that name the card after a noun, such as ` on mlx5_2`.
    pub(super) fn on_card(&self) -> String {
        self.card.as_ref().map_or_else(String::new, |card| format!(" on {card}"))
    }

    pub(super) fn against(&self) -> &'static str {
        match self.against {
            IpReference::Ipoib => "IPoIB",
            IpReference::EmulatedIpoib => "an emulation of IPoIB",
            IpReference::PlainIp => "plain IP",
        }
    }

    /// Returns the needs that the first sentence is about: those of the link, or else all that were measured.
    pub fn leading(&self) -> Vec<&NeedGain> {
        let choices: [fn(&NeedGain) -> bool; 3] =
            [|gain| gain.need.is_of_link() && gain.has_right_size, |gain| gain.has_right_size, |_| true];
        let chosen =
            choices.map(|is_chosen| Vec::from_iter(self.needs.iter().filter(|gain| is_chosen(gain))));
        chosen.into_iter().find(|needs| !needs.is_empty()).unwrap_or_default()
    }

    /// Returns one clause about the leading needs.
    pub(super) fn summary(&self) -> String {
        self.summarize(&self.leading())
    }

    /// Returns one clause about the needs of a cluster, if latency or bandwidth lead.
    pub(super) fn summary_for_cluster(&self) -> Option<String> {
        let needs = Vec::from_iter(self.needs.iter().filter(|gain| !gain.need.is_of_link()));
        let is_led_by_link = self.leading().iter().all(|gain| gain.need.is_of_link());
        (is_led_by_link && !needs.is_empty()).then(|| self.summarize(&needs))
    }

    fn summarize(&self, needs: &[&NeedGain]) -> String {
        let subject = if self.emulated { "RDMA (emulated)" } else { "RDMA" };
        let list = |outcome| {
            let nouns =
                Vec::from_iter(needs.iter().filter(|gain| gain.outcome == outcome).map(|gain| noun(gain)));
            let (last, first) = nouns.split_last()?;
            Some(if first.is_empty() { last.clone() } else { format!("{} and {last}", first.join(", ")) })
        };

        // "No gain" would be read as the whole answer.
        let differs =
            needs.iter().any(|gain| matches!(gain.outcome, GainOutcome::Gains | GainOutcome::Loses));
        let mut clauses = Vec::new();
        for (outcome, verb, words) in [
            (GainOutcome::Gains, "is", "better"),
            (GainOutcome::Loses, "is", "worse"),
            (GainOutcome::Nothing, "shows", if differs { "about the same" } else { "no gain" }),
        ] {
            let start = if clauses.is_empty() { format!("{subject} {verb} ") } else { String::new() };
            clauses.extend(list(outcome).map(|nouns| format!("{start}{words} in {nouns}")));
        }
        let gain =
            if clauses.is_empty() { format!("the gain of {subject}") } else { String::from("its gain") };
        clauses.extend(list(GainOutcome::Unknown).map(|nouns| format!("{gain} is unknown in {nouns}")));
        clauses.join("; ")
    }

    /// Returns a sentence for each need.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        let missing = |need: &ClusterNeed| {
            format!("{}: not judged, because either RDMA or IP has no result.", need.definition().title)
        };
        self.needs.iter().map(|need| need.text.clone()).chain(self.not_judged.iter().map(missing))
    }
}

impl IpReference {
    fn of(report: &FabricReport, tested: &TransportResults) -> Self {
        if report.is_over_ipoib(tested) {
            Self::Ipoib
        } else if tested.kind.is_emulated() {
            Self::EmulatedIpoib
        } else {
            Self::PlainIp
        }
    }
}

/// Returns whether both RDMA and IP were tried.
fn has_both_sides(report: &FabricReport) -> bool {
    let kinds = || report.transports.iter().map(|row| row.kind).filter(|kind| !kind.is_corosync());
    kinds().any(TransportKind::is_verbs) && !kinds().all(TransportKind::is_verbs)
}

/// Returns whether a host is on InfiniBand, but no such network was found. An Ethernet card must not answer in its place.
fn is_infiniband_broken(report: &FabricReport) -> bool {
    let mut ports =
        report.environments.iter().flat_map(|machine| &machine.devices).flat_map(|device| &device.ports);
    report.all_networks
        && has_both_sides(report)
        && !report.networks.iter().any(SharedNetwork::is_infiniband)
        && ports.any(|port| port.link_layer == LinkLayer::Infiniband && port.state != "DOWN")
}

/// Returns the results of some transports on the network of a comparison.
fn side<'a>(
    report: &'a FabricReport,
    planned: &PlannedComparison,
    kinds: &[TransportKind],
    waiting: WaitMode,
) -> ComparedSide<'a> {
    let mut rows = report
        .transports
        .iter()
        .filter(|row| row.network == planned.network && row.waiting == waiting && kinds.contains(&row.kind));
    ComparedSide {
        measured: rows.clone().filter(|row| row.has_figures()).collect(),
        failed: rows.find(|row| row.unavailable.is_some() || !row.troubles.is_empty()),
    }
}

/// Returns the name of a need within a sentence. The needs of the link come with both figures.
fn noun(gain: &NeedGain) -> String {
    let noun = gain.need.definition().noun;
    let waiting = if gain.names_waiting { format!(" {}", gain.waiting_words()) } else { String::new() };
    if !gain.need.is_of_link() {
        return format!("{noun}{waiting}");
    }
    format!(
        "{noun}{waiting} ({} against {} {})",
        format_number(gain.rdma.value),
        format_number(gain.ip.value),
        gain.unit
    )
}

/// Describes the comparisons of a plan, whose indexes refer to `networks`.
pub fn describe_plan(comparisons: &[PlannedComparison], networks: &[&SharedNetwork]) -> Vec<String> {
    let names = |kinds: &[TransportKind]| Vec::from_iter(kinds.iter().map(|kind| kind.name())).join(", ");
    let mut lines = Vec::new();
    for PlannedComparison { network, rdma, ip } in comparisons {
        // Nodes with their own addresses have one network.
        let Some(network) = networks.get(network.unwrap_or_default()).filter(|it| it.has_rdma()) else {
            continue;
        };
        let role = if lines.is_empty() { "Main comparison" } else { "Further comparison" };
        lines.push(match &ip[..] {
            [] => format!("{role}: none is possible, because no IP is measured on {network}"),
            ip => format!("{role}: {} against {} on {network}", names(rdma), names(ip)),
        });
    }

    if !lines.is_empty() && comparisons.iter().any(|planned| !planned.ip.is_empty()) {
        lines.push(format!(
            "RDMA and IP both send messages, and TCP is also measured with {CONNECTIONS} \
             connections. A gain counts only if it exceeds {:.0} %, the scatter between runs, and \
             the measurement errors. These errors are 10 ms in the duration of a stream and, in a \
             replay, the errors of the clocks and of processor time.",
            (WORTH_MENTIONING - 1.0) * 100.0
        ));
    }
    lines
}
