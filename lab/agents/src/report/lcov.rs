//! Writes the coverage of the agents as a tracefile of LCOV, which `genhtml`, editors and coverage services read.

use std::collections::BTreeMap;

use fencelab_common::terminal::harmless;
use fencelab_suites::{Report, SourceCoverage};

use super::place::shown_path;

/// Returns the tracefile. A count is 1 for whatever ran, because the report does not say how often.
pub(crate) fn render(report: &Report) -> String {
    report.sources.iter().filter(|file| !file.statements.is_empty()).map(record).collect()
}

/// What a tracefile says about a function.
struct FunctionRecord {
    first_line: u32,
    ran: bool,
}

/// Returns the record of one source file: its functions (`FN`), branches (`BR`) and lines (`DA`).
fn record(file: &SourceCoverage) -> String {
    let mut functions: BTreeMap<String, FunctionRecord> = BTreeMap::new();
    let mut lines: BTreeMap<u32, bool> = BTreeMap::new();
    for statement in &file.statements {
        *lines.entry(statement.line).or_default() |= statement.ran;
        if let Some(name) = &statement.function {
            // A comma ends the name in this format.
            let name = harmless(name).replace(',', "_");
            let function =
                functions.entry(name).or_insert(FunctionRecord { first_line: statement.line, ran: false });
            function.ran |= statement.ran;
        }
    }

    let mut text = format!("TN:\nSF:{}\n", harmless(&shown_path(&file.path)));
    text.extend(functions.iter().map(|(name, function)| format!("FN:{},{name}\n", function.first_line)));
    text.extend(functions.iter().map(|(name, function)| format!("FNDA:{},{name}\n", u8::from(function.ran))));
    text += &totals("FN", functions.values().map(|function| function.ran));
    text += &branches(file);
    text.extend(lines.iter().map(|(line, ran)| format!("DA:{line},{}\n", u8::from(*ran))));
    text + &totals("L", lines.into_values()) + "end_of_record\n"
}

/// Returns the records of the branches. Each condition of a line is a block of its own.
fn branches(file: &SourceCoverage) -> String {
    let mut text = String::new();
    let mut blocks: BTreeMap<u32, usize> = BTreeMap::new();
    for statement in file.statements.iter().filter(|statement| !statement.branches.is_empty()) {
        let block = blocks.entry(statement.line).or_default();
        for (branch, taken) in statement.branches.iter().enumerate() {
            let count = match (taken, statement.ran) {
                (true, _) => "1",
                (false, true) => "0",
                (false, false) => "-",
            };
            text += &format!("BRDA:{},{block},{branch},{count}\n", statement.line);
        }
        *block += 1;
    }
    text + &totals("BR", file.statements.iter().flat_map(|statement| &statement.branches).copied())
}

/// Returns the two records that say how many of a kind were found and hit.
fn totals(kind: &str, hits: impl Iterator<Item = bool>) -> String {
    let (found, hit) = hits.fold((0, 0), |(found, hit), is_hit| (found + 1, hit + usize::from(is_hit)));
    format!("{kind}F:{found}\n{kind}H:{hit}\n")
}

#[cfg(test)]
mod tests {
    use fencelab_suites::StatementCoverage;

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn lines_branches_and_functions_have_their_records() {
        let mut file = sample::source();
        file.path += "\nDA:9,1";
        let function = Some("a,b".to_owned());
        let second = StatementCoverage { line: 2, function, branches: vec![false; 2], ..Default::default() };
        file.statements.insert(2, second);
        let report = Report { sources: vec![file, SourceCoverage::default()], ..Report::default() };
        let expected = r"TN: SF:/opt/fence_mine\nDA:9,1 FN:2,a_b FN:2,read_state FNDA:0,a_b FNDA:1,read_state FNF:2 FNH:1
            BRDA:2,0,0,0 BRDA:2,0,1,1 BRDA:2,1,0,- BRDA:2,1,1,- BRF:4 BRH:1 DA:1,1 DA:2,1 DA:3,0 DA:4,1 LF:4 LH:3 end_of_record";
        assert_eq!(Vec::from_iter(render(&report).lines()), Vec::from_iter(expected.split_whitespace()));
    }
}
