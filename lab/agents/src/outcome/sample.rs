//! Sample findings and reports for the tests of the modules that show them.

pub(crate) use fencelab_compare::sample::{cell, finding, report};
use fencelab_suites::model::condition;
use fencelab_suites::{
    Condition, Finding, ReachGap, Report, SourceCoverage, SourcePlace, StatementCoverage, Suite,
    UnreachedLine,
};

use super::RunOutcome;

/// Returns the sample finding with other conditions.
pub(crate) fn finding_under(conditions: &[Condition]) -> Finding {
    Finding {
        condition: condition::describe(conditions),
        conditions: conditions.to_vec(),
        triggers: conditions.to_vec(),
        ..finding(8)
    }
}

/// Returns the outcome of a run with one cell, whose findings are grouped by cause.
pub(crate) fn outcome(check: &str, findings: Vec<Finding>) -> RunOutcome {
    let mut report = Report { cells: vec![cell(Suite::Properties, check, findings)], ..report() };
    report.group_findings();
    RunOutcome {
        grave_troubles: Vec::new(),
        verb: "hunt",
        by: String::new(),
        shard: (1, 1),
        report,
        missing: Vec::new(),
        started: String::from("2026-12-19T00:00:00Z"),
        command: String::from("fencelab hunt"),
        allows_untested: false,
        is_beyond_baseline: false,
    }
}

/// The source of the sample's agent.
const SOURCE: [&str; 5] =
    ["def read_state(word):", "\tif word == \"<b>\":", "\t\treturn \"on\"", "\treturn \"off\"", "# The end."];

/// Returns the file of the sample's agent. The condition in line 2 was never true, and line 3, which was changed, never ran.
pub(crate) fn source() -> SourceCoverage {
    let statement = |line| StatementCoverage {
        line,
        function: (line > 1).then(|| String::from("read_state")),
        ran: line != 3,
        branches: if line == 2 { vec![false, true] } else { Vec::new() },
        changed: line == 3,
    };
    SourceCoverage {
        path: String::from("/opt/fence_mine"),
        library: false,
        agents: vec![String::from("/opt/fence_mine")],
        text: SOURCE.join("\n"),
        statements: (1..=4).map(statement).collect(),
    }
}

/// Returns line 4 of that file as the place of a finding.
pub(crate) fn place() -> SourcePlace {
    SourcePlace {
        path: String::from("/opt/fence_mine"),
        line: 4,
        function: Some(String::from("read_state")),
        library: false,
        checksum: String::from("5eed"),
        context: (1..).zip(SOURCE.map(String::from)).skip(2).collect(),
        statement: String::new(),
        evidence: None,
    }
}

/// Returns a line of that file as one that was not reached.
pub(crate) fn unreached(line: u32, gap: ReachGap) -> UnreachedLine {
    let text = (1..).zip(SOURCE).find(|(number, _)| *number == line).map_or("", |(_, text)| text.trim());
    UnreachedLine { path: String::from("/opt/fence_mine"), line, gap, text: text.to_owned() }
}
