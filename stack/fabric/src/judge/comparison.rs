//! Compares everything that a baseline has with this run, and gives one verdict.

#[cfg(test)]
mod tests;

use fencelab_base::statistics::RUNS_MIN;
use serde::Serialize;

use super::baseline_notes::baseline_notes;
use super::change::FabricChange;
use super::key_comparison::{ComparedTransport, KeyComparison};
use super::key_figures::KEY_FIGURES;
use super::matrix::HostMatrix;
use super::measured::Suspect;
use super::place::FaultPlace;
use super::wording::list;
use crate::bench::{self, FabricReport, FigureComparison, TransportResults};
use crate::survey::SetupWarning;

/// The most missing figures of one transport that are named.
const NAMED_MAX: usize = 4;

/// The comparison of a run with a baseline.
#[derive(Serialize)]
pub struct BaselineComparison {
    /// The verdict on the whole run.
    pub verdict: FabricChange,
    /// The key figures, the gravest first.
    pub figures: Vec<KeyComparison>,
    /// What worked in the baseline, was tried again, and no longer works.
    pub dead: Vec<String>,
    /// With `--strict`, the hosts and links that stand out in this run, whether or not they did in the baseline.
    pub(super) outliers: Vec<String>,
    /// What should have been compared and was not, with the reason.
    pub(super) not_compared: Vec<String>,
    /// Why the reports cannot be compared at all.
    pub refused: Option<String>,
    pub(super) notes: Vec<String>,
    /// Every figure that both reports have.
    #[serde(skip)]
    pub details: Vec<FigureComparison>,
    /// The warnings and notes about the hosts that the baseline did not have, which may explain a change.
    #[serde(skip)]
    new_warnings: Vec<String>,
    /// The only hosts between which a baseline without a matrix has measured latency and bandwidth, if there are more.
    #[serde(skip)]
    pub(super) only_pair: Option<String>,
}

/// Which of the baseline's measurements this run has made on the same hosts.
#[derive(Clone, Copy)]
struct SameHosts {
    /// Those between two nodes.
    pair: bool,
    /// Those among all nodes.
    all: bool,
}

impl BaselineComparison {
    /// Compares two reports. With `is_strict`, an outlier fails even if the baseline had it too.
    pub fn new(before: &FabricReport, now: &FabricReport, is_strict: bool) -> Self {
        let mut comparison = Self::of_key_figures(before, now);
        if comparison.refused.is_some() {
            return comparison;
        }
        comparison.details = bench::compare(before, now).unwrap_or_default();
        if is_strict {
            let matrices = HostMatrix::all(now);
            comparison.outliers = matrices.iter().flat_map(HostMatrix::findings).collect();
            let suspicions = Vec::from_iter(matrices.iter().flat_map(HostMatrix::suspicions));
            if !suspicions.is_empty() {
                comparison
                    .not_compared
                    .push(String::from("a possible outlier, which --strict would not allow"));
            }
            comparison.notes.extend(suspicions);
        }
        comparison.verdict = comparison.overall();
        comparison
    }

    /// Returns the measurements whose figures have not passed, the gravest first.
    pub(super) fn suspects(before: &FabricReport, now: &FabricReport) -> Vec<Suspect> {
        Self::of_key_figures(before, now).figures.into_iter().flat_map(|figure| figure.suspects).collect()
    }

    /// Compares the key figures, without an overall verdict.
    fn of_key_figures(before: &FabricReport, now: &FabricReport) -> Self {
        let known = [&before.warnings[..], &before.notes].concat();
        let is_new = |warning: &&SetupWarning| !known.iter().any(|old| old.is_same_problem(warning));
        let new_warnings = now.warnings.iter().chain(&now.notes).filter(is_new);
        let mut comparison = Self {
            verdict: FabricChange::Undecided,
            figures: Vec::new(),
            dead: Vec::new(),
            outliers: Vec::new(),
            not_compared: Vec::new(),
            refused: None,
            notes: baseline_notes(before, now),
            details: Vec::new(),
            new_warnings: new_warnings.map(ToString::to_string).collect(),
            only_pair: only_pair(before, now),
        };
        if let Err(why) = bench::comparable_cases(before, now) {
            return Self { refused: Some(why), ..comparison };
        }

        let hosts = comparison.compare_hosts(before, now);
        for old in before.transports.iter().filter(|old| old.has_figures()) {
            match now.counterpart(before, old) {
                Some(new) => comparison.add_transport(ComparedTransport { before, old, now, new }, hosts),
                None => comparison.add_missing_transport(before, now, old),
            }
        }
        for new in now.transports.iter().filter(|new| new.has_figures()) {
            if !before.counterpart(now, new).is_some_and(TransportResults::has_figures) {
                comparison.notes.push(format!("{}: not in the baseline, so not judged.", new.full_title()));
            }
        }
        if before.settings.repeat.min(now.settings.repeat) < RUNS_MIN {
            let why = format!("small changes, which need --repeat {} or more in both runs", RUNS_MIN);
            comparison.not_compared.push(why);
        }
        if now.is_incomplete() {
            comparison.not_compared.push(String::from("the rest of this run, which is incomplete"));
        }
        if before.broken_off.is_some() {
            let why = "all that the baseline lacks because it is incomplete; measure a new baseline";
            comparison.not_compared.push(why.to_owned());
        }
        if let Some(pair) = &comparison.only_pair {
            comparison.notes.push(format!(
                "The baseline has no results for each pair of hosts, so latency and bandwidth are \
                 compared only between {pair}. Measure a new baseline to cover every host."
            ));
        }

        comparison.figures.sort_by_key(|figure| (figure.verdict, figure.place.is_none()));
        comparison
    }

    /// Names the hosts of the baseline that this run lacks.
    fn compare_hosts(&mut self, before: &FabricReport, now: &FabricReport) -> SameHosts {
        let (old, mut new) = (before.host_names(), now.host_names());
        // An earlier format has only the names in its networks, which differ for nodes that were started by hand.
        if before.hosts.is_empty() {
            new = now
                .networks
                .iter()
                .take(1)
                .flat_map(|network| &network.ends)
                .map(|end| end.host.as_str())
                .collect();
        }
        let has_same_count = before.settings.nodes == now.settings.nodes;
        if old.is_empty() || new.is_empty() {
            return SameHosts { pair: true, all: has_same_count };
        }

        let missing = Vec::from_iter(old.iter().filter(|host| !new.contains(host)));
        self.not_compared.extend(missing.iter().map(|host| format!("host {host}, which is not in this run")));
        let added = Vec::from_iter(new.iter().filter(|host| !old.contains(host)));
        self.notes.extend(
            added.iter().map(|host| format!("Host {host} is not in the baseline, so it is not judged.")),
        );
        let [old_pair, pair] =
            [(before, &old), (now, &new)].map(|(report, names)| match &report.typical_pair {
                Some(hosts) => Some(hosts.each_ref().map(String::as_str)),
                None => names.first_chunk().copied(),
            });
        SameHosts { pair: old_pair == pair, all: has_same_count && missing.is_empty() }
    }

    fn leave_out(&mut self, tested: &TransportResults, why: &str) {
        self.not_compared.push(format!("{}: {why}", tested.full_title()));
    }

    /// Adds a transport of the baseline that has no row in this run. It is dead if the run has looked for its network.
    fn add_missing_transport(&mut self, before: &FabricReport, now: &FabricReport, old: &TransportResults) {
        let is_asked = now.planned_transports.contains(&(old.kind, old.waiting))
            || now.transports.iter().any(|new| new.kind == old.kind && new.waiting == old.waiting);
        let is_tried = before
            .network(old)
            .is_some_and(|network| now.all_networks || now.silent_networks.contains(&network.name()));
        if is_asked && is_tried && now.broken_off.is_none() {
            self.dead.push(format!("{}: its network no longer connects the hosts", old.full_title()));
        } else {
            self.leave_out(old, "this run did not measure it");
        }
    }

    fn add_transport(&mut self, compared: ComparedTransport<'_>, hosts: SameHosts) {
        let ComparedTransport { before, old, new, .. } = compared;
        let known = (self.figures.len(), self.dead.len());
        let mut missing = self.add_matrix(compared);
        if new.may_leave_interface
            && !old.may_leave_interface
            && before.transports.iter().any(|it| !it.pairs.is_empty())
        {
            self.leave_out(
                old,
                "its packets now get through only if they are allowed to use another interface",
            );
        }
        if !new.has_figures() {
            match new.unavailable.as_ref().or(new.troubles.first()) {
                _ if self.dead.len() > known.1 => {}
                Some(why) => self.dead.push(format!("{}: {why}", old.full_title())),
                None => self.leave_out(old, "it could be measured only in the baseline"),
            }
            return;
        }

        let mut add = |figure: Option<KeyComparison>, title: String| match figure {
            Some(figure) => self.figures.push(figure),
            None => missing.push(title),
        };
        for key in KEY_FIGURES {
            let has_figure = |case| (key.is_measured_by)(case) && key.value(case, &before.settings).is_some();
            for case in old.cases.iter().filter(|case| has_figure(case)) {
                let has_same_hosts = if case.load.is_of_all_nodes() { hosts.all } else { hosts.pair };
                add(compared.case(key, case).filter(|_| has_same_hosts), key.title(case));
            }
        }
        for times in old.detection.iter().filter(|times| !times.runs_ms.is_empty()) {
            add(
                compared.detection(times).filter(|_| hosts.all),
                format!("detection (node {})", times.how.name()),
            );
        }
        if let Some(search) = &old.timeout {
            add(compared.timeout(search).filter(|_| hosts.all), String::from("lowest token timeout"));
        }

        if missing.len() > NAMED_MAX {
            let more = missing.split_off(NAMED_MAX).len();
            missing.push(format!("{more} more"));
        }
        if !missing.is_empty() {
            self.leave_out(old, &format!("this run has no result on the same hosts for {}", list(&missing)));
        } else if self.figures.len() == known.0 {
            self.leave_out(old, "the baseline has no key figure for it");
        }
    }

    /// Compares the pairs of the baseline's matrix, and returns those for which this run has no result.
    fn add_matrix(&mut self, compared: ComparedTransport<'_>) -> Vec<String> {
        let (mut missing, mut tried, mut measured) = (Vec::new(), Vec::new(), Vec::new());
        for old in compared.old.pairs.iter().filter(|pair| !pair.runs.is_empty()) {
            let [one, other] = &old.hosts;
            let Some(new) = compared.new.pairs.iter().find(|pair| pair.is_between(one, other)) else {
                missing.push(format!("the pair of {one} and {other}"));
                continue;
            };
            tried.push((new, new.failure.is_some()));
            if !new.runs.is_empty() {
                measured.push((old, new));
            }
        }

        if let Some(place) = FaultPlace::find(tried) {
            let problem = HostMatrix::failure_words(compared.new);
            self.dead.push(format!("{}: {problem} {}", compared.old.full_title(), place.describe()));
        }
        self.figures.extend(compared.matrix(&measured));
        missing
    }

    /// No gain makes up for a figure that is worse, or that may be.
    fn overall(&self) -> FabricChange {
        if !(self.dead.is_empty() && self.outliers.is_empty()) {
            return FabricChange::Worse;
        }
        match self.figures.first().map(|gravest| gravest.verdict) {
            Some(FabricChange::Worse) => FabricChange::Worse,
            Some(verdict) if self.not_compared.is_empty() => verdict,
            _ => FabricChange::Undecided,
        }
    }

    /// Returns whether everything could be compared, with whatever result.
    fn is_complete(&self) -> bool {
        !self.figures.is_empty() && self.not_compared.is_empty()
    }

    fn count(&self, verdict: FabricChange) -> usize {
        self.figures.iter().filter(|figure| figure.verdict == verdict).count()
    }

    fn busy_hosts(&self) -> Vec<&str> {
        let mut hosts = Vec::from_iter(self.figures.iter().flat_map(|it| &it.busy_hosts).map(String::as_str));
        hosts.sort_unstable();
        hosts.dedup();
        hosts
    }

    /// Returns the verdict in one sentence.
    pub fn headline(&self) -> String {
        let share = format!("{} of {} key figures", self.count(self.verdict), self.figures.len());
        let scope =
            self.only_pair.as_ref().map_or_else(String::new, |pair| format!(", for the pair of {pair}"));
        match self.verdict {
            FabricChange::Worse if !self.dead.is_empty() => {
                String::from("WORSE than the baseline: a link that worked in the baseline no longer works.")
            }
            FabricChange::Worse if self.count(FabricChange::Worse) == 0 => {
                String::from("WORSE than --strict allows: a host or a link is an outlier.")
            }
            FabricChange::Worse => format!("WORSE than the baseline, in {share}."),
            FabricChange::Better => format!("BETTER than the baseline, in {share}{scope}."),
            FabricChange::Same => format!("THE SAME as the baseline, in {share}{scope}."),
            FabricChange::Undecided if self.is_complete() => {
                let why = match &self.busy_hosts()[..] {
                    [] => String::from("the runs do not show"),
                    [host] => format!("{host} was too busy to tell"),
                    hosts => format!("{} were too busy to tell", list(hosts)),
                };
                format!(
                    "UNDECIDED: {share} fell short of the baseline, but {why} whether the fabric is at fault."
                )
            }
            FabricChange::Undecided if self.figures.is_empty() => {
                String::from("UNDECIDED: nothing could be compared with the baseline.")
            }
            FabricChange::Undecided => {
                String::from("UNDECIDED: only some of the results could be compared with the baseline.")
            }
        }
    }

    /// Returns the first figures behind the verdict.
    pub fn decisive(&self) -> impl Iterator<Item = &KeyComparison> {
        self.figures.iter().filter(|figure| figure.verdict == self.verdict).take(3)
    }

    /// Returns the sentences that follow the headline.
    pub fn reasons(&self) -> Vec<String> {
        let mut lines = Vec::from_iter(self.dead.iter().map(|what| format!("{what}.")));
        if !self.dead.is_empty() {
            lines
                .extend(self.new_warnings.iter().map(|warning| format!("New since the baseline: {warning}")));
        }
        lines.extend(self.outliers.iter().cloned());
        let left_out = self.refused.iter().chain(&self.not_compared);
        lines.extend(left_out.map(|why| format!("Not compared: {why}.")));
        if self.verdict != FabricChange::Same {
            lines.extend(self.decisive().map(KeyComparison::sentence));
        }
        if self.verdict == FabricChange::Undecided && self.is_complete() {
            lines.push(String::from(if self.busy_hosts().is_empty() {
                "To get a clear result, measure again with --baseline, on idle hosts if you can."
            } else {
                "To get a clear result, measure again on idle hosts. On busy ones, loopback must be twice as fast as the link."
            }));
        }
        lines
    }
}

/// Names the first two hosts, if a baseline without a matrix has measured only between them although there are more.
fn only_pair(before: &FabricReport, now: &FabricReport) -> Option<String> {
    let has_matrix = before.transports.iter().any(|row| !row.pairs.is_empty());
    let has_pair_case =
        before.transports.iter().flat_map(|row| &row.cases).any(|case| !case.load.is_of_all_nodes());
    let is_between_hosts = before.clock_error_us > 0.0;
    if has_matrix || !has_pair_case || !is_between_hosts || before.settings.nodes.max(now.settings.nodes) <= 2
    {
        return None;
    }
    Some(before.host_names().get(..2).map_or_else(|| String::from("the first two nodes"), list))
}
