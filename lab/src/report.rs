//! What a run found, for a person at a terminal, for CI, and as a page.

mod advice;
mod card;
pub(crate) mod check;
mod common;
pub(crate) mod compare;
pub(crate) mod fabric;
mod findings;
mod groups;
pub(crate) mod html;
pub(crate) mod json;
pub(crate) mod junit;
pub(crate) mod live;
mod markdown;
mod marked;
mod matrix;
pub(crate) mod merge;
pub(crate) mod ocf;
pub(crate) mod offence;
mod order;
mod page;
mod plugs;
pub(crate) mod quorum;
#[cfg(test)]
pub(crate) mod sample;
pub(crate) mod save;
mod style;
pub(crate) mod summary;
pub(crate) mod table;
mod timeline;
mod upstream;

use std::collections::BTreeMap;
use std::time::Duration;

use fencelab_suites::{Cause, Cell, Coverage, Finding, Property, Report, Suite, Verdict};

use crate::progress::spelled;

/// A report, with what only the program knows of the run.
pub(crate) struct Outcome {
    /// The verb that was played: `test` or `hunt`.
    pub(crate) verb: &'static str,
    /// The program that made the report.
    pub(crate) by: String,
    /// Which part of the work it was, of how many.
    pub(crate) shard: (u32, u32),
    /// What the suites found.
    pub(crate) report: Report,
    /// Agents of the field that speak to the devices, but are not on this machine.
    pub(crate) missing: Vec<String>,
    /// The wall clock at the start, RFC 3339.
    pub(crate) started: String,
    /// The command line, as it can be typed again.
    pub(crate) command: String,
}

/// Returns the name and the version of this program.
pub(crate) fn this_program() -> String {
    format!("fencelab {}", env!("CARGO_PKG_VERSION"))
}

/// Returns `1 case` or `200 cases`.
pub(crate) fn counted_cases(cases: u64) -> String {
    counted(usize::try_from(cases).unwrap_or(usize::MAX), "case")
}

/// How good the result of a run is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Standing {
    /// It passes, and everything was observed.
    Good,
    /// It passes, with expected findings or checks that were not observed.
    Partial,
    /// It does not pass.
    Bad,
}

/// One column of the table.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Column {
    /// A suite whose checks are shown together.
    Suite(Suite),
    /// A property of the property suite.
    Property(Property),
}

/// One square of the table, made of one or more cells of the report.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct Square {
    /// Cells that were run.
    pub(crate) run: usize,
    /// Judgements and cases of those cells.
    pub(crate) judged: u64,
    /// Findings that nobody expected.
    pub(crate) found: usize,
    /// Findings that somebody expected.
    pub(crate) known: usize,
}

/// One row of the table.
#[derive(Clone, Debug)]
pub(crate) struct Row<'a> {
    pub(crate) agent: &'a str,
    pub(crate) device: &'a str,
    pub(crate) squares: Vec<Square>,
}

impl Column {
    fn of(cell: &Cell) -> Option<Self> {
        match cell.suite {
            Suite::Properties => cell.check.parse().ok().map(Column::Property),
            suite => Some(Column::Suite(suite)),
        }
    }

    /// The title.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Column::Suite(suite) => suite.name(),
            Column::Property(property) => property.name(),
        }
    }

    /// What a pass means, in one sentence.
    pub(crate) fn says(self) -> &'static str {
        match self {
            Column::Suite(Suite::Regression) => "recorded dialogues give the recorded result again",
            Column::Suite(_) => "each advertised action works on a healthy device, by stdin and by arguments",
            Column::Property(property) => property.says(),
        }
    }
}

impl Outcome {
    /// The columns in which something was run, in their fixed order.
    pub(crate) fn columns(&self) -> Vec<Column> {
        let all = [Column::Suite(Suite::Regression), Column::Suite(Suite::Conformance)]
            .into_iter()
            .chain(Property::ALL.map(Column::Property));
        all.filter(|column| self.report.cells.iter().any(|cell| Column::of(cell) == Some(*column))).collect()
    }

    /// The rows: devices in the order of the report, agents in theirs.
    pub(crate) fn rows(&self) -> Vec<Row<'_>> {
        let columns = self.columns();
        let mut rows: Vec<Row<'_>> = Vec::new();
        let mut places = BTreeMap::new();
        for cell in &self.report.cells {
            let at = *places.entry((&cell.agent, &cell.device)).or_insert_with(|| {
                let squares = vec![Square::default(); columns.len()];
                rows.push(Row { agent: &cell.agent, device: &cell.device, squares });
                rows.len() - 1
            });
            let column = Column::of(cell).and_then(|column| columns.iter().position(|each| *each == column));
            let square = column.and_then(|column| rows.get_mut(at)?.squares.get_mut(column));
            if let Some(square) = square {
                square.add(cell);
            }
        }
        let place = |device: &str| self.report.devices.iter().position(|note| note.id == device);
        rows.sort_by_cached_key(|row| place(row.device));
        rows
    }

    /// Why a square says nothing.
    pub(crate) fn why_not(&self, row: &Row<'_>, column: Column) -> &str {
        let of_square = |cell: &&Cell| {
            cell.agent == row.agent && cell.device == row.device && Column::of(cell) == Some(column)
        };
        let mut cells: Vec<&Cell> = self.report.cells.iter().filter(of_square).collect();
        cells.sort_by_key(|cell| cell.skipped);
        let reason = cells.into_iter().find_map(|cell| match &cell.verdict {
            Verdict::NotRun(why) => Some(why.as_str()),
            _ => None,
        });
        reason.unwrap_or(if self.report.is_interrupted() { "interrupted" } else { "no case exercised it" })
    }

    /// Every cause with its findings: the gravest cause first, of the same gravity the one of the plainest condition, and in each
    /// the simplest finding first.
    pub(crate) fn causes(&self) -> impl Iterator<Item = (&Cause, Vec<&Finding>)> {
        let mut findings = self.report.findings();
        findings.sort_by_cached_key(|finding| order::rank(finding));
        let mut of_cause: BTreeMap<&str, Vec<&Finding>> = BTreeMap::new();
        for finding in findings {
            of_cause.entry(&finding.cause).or_default().push(finding);
        }
        let with_findings = self
            .report
            .causes
            .iter()
            .map(|cause| (cause, of_cause.remove(cause.id.as_str()).unwrap_or_default()));
        let mut causes: Vec<(&Cause, Vec<&Finding>)> = with_findings.collect();
        causes.sort_by_cached_key(|(_, findings)| findings.first().map(|finding| order::rank(finding)));
        causes.into_iter()
    }

    /// The causes that nobody expected, with those of their findings that nobody expected.
    pub(crate) fn unexpected(&self) -> impl Iterator<Item = (&Cause, Vec<&Finding>)> {
        self.causes().filter_map(|(cause, mut findings)| {
            findings.retain(|finding| finding.expected.is_none());
            (!findings.is_empty()).then_some((cause, findings))
        })
    }

    /// Returns the result in a few words. It says that all holds only if everything that applies was observed.
    pub(crate) fn headline(&self) -> (Standing, String) {
        let report = &self.report;
        let known = self.known();
        let also_known = if known > 0 { format!(", {known} expected") } else { String::new() };
        match self.found() {
            0 if report.holds_in_full() => (Standing::Good, "all holds".to_owned()),
            0 if report.holds() && known > 0 => (Standing::Partial, counted(known, "expected finding")),
            0 if report.holds() => (Standing::Partial, "no findings".to_owned()),
            0 if report.has_failed() => {
                (Standing::Bad, format!("a recording does not fit its device{also_known}"))
            }
            0 => (Standing::Bad, format!("not everything could be tested{also_known}")),
            found => (Standing::Bad, counted(found, "finding") + &also_known),
        }
    }

    /// Returns a sentence on how much of the planned search was played; `None` without a search.
    pub(crate) fn coverage(&self) -> Option<String> {
        let all = &self.report.coverage;
        let sum = |of: fn(&Coverage) -> u64| all.iter().map(of).fold(0, u64::saturating_add);
        let played = sum(|it| it.played);
        let planned = sum(|it| it.planned);
        if planned == 0 {
            return None;
        }
        if played >= planned {
            return Some(format!("The search played all {planned} planned cases."));
        }
        let mut text = format!("The search played {played} of {planned} planned cases");
        if played > 0 && !self.report.is_interrupted() {
            let time = all.iter().map(|it| it.time_left).fold(self.report.took, Duration::saturating_add);
            text += &format!("; a complete run takes about {}", spelled(time.max(Duration::from_secs(1))));
        }
        Some(match sum(|it| it.basics_left) {
            0 => text + ".",
            left => format!("{text}. It left out {left} of the healthy runs and plainest faults."),
        })
    }

    /// How many findings nobody expected.
    pub(crate) fn found(&self) -> usize {
        self.report.findings().iter().filter(|finding| finding.expected.is_none()).count()
    }

    /// How many findings somebody expected.
    pub(crate) fn known(&self) -> usize {
        self.report.findings().len() - self.found()
    }
}

impl Square {
    /// Whether it was judged, and nothing was found.
    fn holds(self) -> bool {
        self.run > 0 && self.judged > 0 && self.found + self.known == 0
    }

    fn add(&mut self, cell: &Cell) {
        if matches!(cell.verdict, Verdict::NotRun(_)) {
            return;
        }
        self.run += 1;
        self.judged += cell.judged.max(cell.cases);
        let known = cell.findings.iter().filter(|finding| finding.expected.is_some()).count();
        self.known += known;
        self.found += cell.findings.len() - known;
        if cell.verdict == Verdict::Fail && cell.findings.is_empty() {
            // A failure without a finding must not look like a pass.
            self.found += 1;
        }
    }
}

/// An agent's label without what every label has: `fence_ilo4`, and whose it is.
pub(crate) fn agent_label(agent: &str) -> (String, &'static str) {
    match agent.strip_prefix("builtin:") {
        Some(name) => (name.to_owned(), "built-in"),
        None => (agent.rsplit('/').next().unwrap_or(agent).to_owned(), "external"),
    }
}

/// `1 finding`, `2 findings`.
pub(crate) fn counted(number: usize, what: &str) -> String {
    format!("{number} {what}{}", if number == 1 { "" } else { "s" })
}
