//! The grid of results that the terminal and the HTML page show: a row for each agent and device, a column for each suite or
//! property.

use std::collections::BTreeMap;

use fencelab_suites::{Property, ReportCell, SubjectKind, Suite, Verdict};

use crate::outcome::RunOutcome;

/// A column of the result grid.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum GridColumn {
    /// A suite whose checks are shown together.
    Suite(Suite),
    /// A property of the property suite.
    Property(Property),
}

/// A square of the result grid, which sums up one or more cells of the report.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct GridSquare {
    /// The number of cells that were run.
    pub(crate) run: usize,
    /// The number of cells that apply, whether they were run or not.
    pub(crate) applicable: usize,
    /// The number of judgements or cases in those cells.
    pub(crate) judged: u64,
    /// The number of unexpected findings.
    pub(crate) unexpected: usize,
    /// The number of expected findings.
    pub(crate) expected: usize,
}

/// A row of the result grid: one agent on one device.
#[derive(Clone, Debug)]
pub(crate) struct GridRow<'a> {
    pub(crate) agent: &'a str,
    pub(crate) device: &'a str,
    pub(crate) squares: Vec<GridSquare>,
}

impl GridColumn {
    pub(super) fn from_cell(cell: &ReportCell) -> Option<Self> {
        match cell.suite {
            Suite::Properties => cell.check.parse().ok().map(GridColumn::Property),
            suite => Some(GridColumn::Suite(suite)),
        }
    }

    /// Returns the title.
    pub(crate) fn name(self) -> &'static str {
        match self {
            GridColumn::Suite(suite) => suite.name(),
            GridColumn::Property(property) => property.name(),
        }
    }

    /// Returns what a pass means, in one sentence.
    pub(crate) fn description(self, subject: SubjectKind) -> &'static str {
        match self {
            GridColumn::Suite(Suite::Regression) => {
                "each recorded action gives the same result as in its recording"
            }
            GridColumn::Suite(_) => {
                "each advertised action works on a healthy device, with options on standard input or as \
                 arguments"
            }
            GridColumn::Property(property) => subject.requirement(property),
        }
    }
}

impl RunOutcome {
    /// Returns the columns in which something was run, in their fixed order.
    pub(crate) fn columns(&self) -> Vec<GridColumn> {
        let all = [GridColumn::Suite(Suite::Regression), GridColumn::Suite(Suite::Conformance)]
            .into_iter()
            .chain(Property::ALL.map(GridColumn::Property));
        all.filter(|column| self.report.cells.iter().any(|cell| GridColumn::from_cell(cell) == Some(*column)))
            .collect()
    }

    /// Returns the rows, with devices and agents in the order of the report.
    pub(crate) fn rows(&self) -> Vec<GridRow<'_>> {
        let columns = self.columns();
        let mut rows: Vec<GridRow<'_>> = Vec::new();
        let mut row_indexes = BTreeMap::new();
        for cell in &self.report.cells {
            let row_index = *row_indexes.entry((&cell.agent, &cell.device)).or_insert_with(|| {
                let squares = vec![GridSquare::default(); columns.len()];
                rows.push(GridRow { agent: &cell.agent, device: &cell.device, squares });
                rows.len() - 1
            });
            let column = GridColumn::from_cell(cell)
                .and_then(|column| columns.iter().position(|each| *each == column));
            let square = column.and_then(|column| rows.get_mut(row_index)?.squares.get_mut(column));
            if let Some(square) = square {
                square.add(cell);
            }
        }
        let device_index = |device: &str| self.report.devices.iter().position(|note| note.id == device);
        rows.sort_by_cached_key(|row| device_index(row.device));
        rows
    }

    /// Returns why a square has no result.
    pub(crate) fn why_not_run(&self, row: &GridRow<'_>, column: GridColumn) -> &str {
        let of_square = |cell: &&ReportCell| {
            cell.agent == row.agent
                && cell.device == row.device
                && GridColumn::from_cell(cell) == Some(column)
        };
        let mut cells: Vec<&ReportCell> = self.report.cells.iter().filter(of_square).collect();
        cells.sort_by_key(|cell| cell.skipped);
        let reason = cells.into_iter().find_map(|cell| match &cell.verdict {
            Verdict::NotRun(why) => Some(why.as_str()),
            _ => None,
        });
        reason.unwrap_or(if self.report.is_interrupted() { "interrupted" } else { "no case exercised it" })
    }
}

impl GridSquare {
    /// Returns whether it was judged and has no findings.
    pub(super) fn holds(self) -> bool {
        self.run > 0 && self.judged > 0 && self.unexpected + self.expected == 0
    }

    fn add(&mut self, cell: &ReportCell) {
        self.applicable += usize::from(!cell.skipped);
        if matches!(cell.verdict, Verdict::NotRun(_)) {
            return;
        }
        self.run += 1;
        self.judged += cell.judged.max(cell.cases);
        let expected = cell.findings.iter().filter(|finding| finding.expected.is_some()).count();
        self.expected += expected;
        self.unexpected += cell.findings.len() - expected;
        if cell.verdict == Verdict::Fail && cell.findings.is_empty() {
            // A failure without a finding must not look like a pass.
            self.unexpected += 1;
        }
    }
}
