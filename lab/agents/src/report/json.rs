//! Writes and reads the JSON report (lab/REPORTS.md). One type serves both directions, so a stored report
//! goes through the same code as a fresh one.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context;
use fencelab_base::encoding::to_utf8;
use fencelab_base::input::InputKind;
use fencelab_base::text::read_json;
use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::report::envelope::{self, Envelope, ReportKind};
use fencelab_common::report::this_program;
use fencelab_common::{input, output};
use fencelab_suites::{
    Excuse, Finding, GraveTrouble, Harm, Report, SafetyVerdict, Suite, UntestedReason, Verdict,
};
use serde::{Deserialize, Serialize};

use super::{advice, marked_dialogue, similarities};
use crate::outcome::RunOutcome;

/// The top level of a JSON report. Unknown fields are ignored, and those that older reports lack have a
/// default. `verdicts`, `holds`, `cases` and `in_common` follow from the other fields, and are only for other programs.
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
struct ReportFile {
    /// The envelope writes it.
    #[serde(skip_serializing)]
    format: String,
    #[serde(skip_deserializing)]
    verdicts: Vec<SafetyVerdict>,
    #[serde(default)]
    by: String,
    #[serde(default)]
    verb: String,
    #[serde(default)]
    command: String,
    #[serde(default)]
    started: String,
    #[serde(default)]
    holds: bool,
    #[serde(default)]
    cases: u64,
    shard: Option<ShardEntry>,
    in_common: Option<String>,
    findings: Vec<FindingEntry>,
    #[serde(default)]
    agents_not_found: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    grave_troubles: Vec<GraveTrouble>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    allows_untested: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    beyond_baseline: bool,
    #[serde(flatten)]
    report: Report,
}

/// The shard that a report covers: number `part` of `of`.
#[derive(Deserialize, Serialize)]
struct ShardEntry {
    part: u32,
    of: u32,
}

/// A finding in the JSON report, with the fields that are derived from it.
#[derive(Deserialize, Serialize)]
struct FindingEntry {
    #[serde(flatten)]
    finding: Finding,
    #[serde(default)]
    rate: f64,
    #[serde(default)]
    should: String,
    #[serde(skip_deserializing)]
    harm: Option<Harm>,
    #[serde(skip_deserializing)]
    title: String,
}

/// Returns the share of the runs in which a finding showed.
pub(super) fn rate(finding: &Finding) -> f64 {
    f64::from(finding.rate.0) / f64::from(finding.rate.1.max(1))
}

/// Returns the text of the file.
pub(crate) fn render(outcome: &RunOutcome, conclusion: &Conclusion) -> Result<String, VerbError> {
    let causes: Vec<_> = outcome.causes().collect();
    let mut findings: Vec<&Finding> = causes.iter().flat_map(|(_, findings)| findings).copied().collect();
    findings.sort_by_key(|finding| finding.expected.is_some());
    let unexpected: Vec<&Finding> =
        findings.iter().copied().filter(|finding| finding.expected.is_none()).collect();
    let entry = |finding: &Finding| FindingEntry {
        finding: Finding {
            dialogue: marked_dialogue::lines(finding).into_iter().map(|line| line.text).collect(),
            ..finding.clone()
        },
        rate: rate(finding),
        harm: finding.harm(),
        title: finding.title(),
        should: advice::for_finding(finding).should.to_owned(),
    };
    let file = ReportFile {
        format: String::new(),
        verdicts: outcome.report.verdicts(),
        by: this_program(),
        verb: outcome.verb.to_owned(),
        command: outcome.command.clone(),
        started: outcome.started.clone(),
        holds: conclusion.answer == Answer::Passed,
        cases: outcome.report.cases(),
        shard: Some(ShardEntry { part: outcome.shard.0, of: outcome.shard.1 }),
        in_common: similarities::sentence(&unexpected),
        findings: findings.into_iter().map(entry).collect(),
        agents_not_found: outcome.missing.clone(),
        grave_troubles: outcome.grave_troubles.clone(),
        allows_untested: outcome.allows_untested,
        beyond_baseline: outcome.is_beyond_baseline,
        report: outcome.report.clone(),
    };
    Envelope::new(ReportKind::Test, conclusion, &file).render()
}

/// Reads a JSON report from a file.
pub(crate) fn load(path: &Path) -> Result<RunOutcome, VerbError> {
    parse(&output::read(path, InputKind::Report)?, &path.display().to_string()).or_exit(ExitKind::Input)
}

/// Parses a JSON report. `name` is the name of its file, for errors.
pub(crate) fn parse(bytes: &[u8], name: &str) -> anyhow::Result<RunOutcome> {
    let file = input::json::<ReportFile>(
        name,
        bytes,
        "name a report written by `fencelab test --json` or `fencelab hunt --json`",
    );
    if file.is_err() {
        refuse_other_kind(bytes, name)?;
    }
    // A later format may have another shape, and its number explains more than the first field that differs.
    let format = match &file {
        Ok(file) => Some(file.format.clone()),
        Err(_) => {
            let (version, _notes) = read_json(bytes, |text| serde_json::from_slice::<VersionField>(text));
            version.ok().map(|version| version.format)
        }
    };
    if let Some(format) = format {
        ReportKind::Test.check_format(&format, name)?;
    }
    let file = file?;
    let mut report = file.report;
    place_findings(&mut report, file.findings).with_context(|| format!("{name} is damaged"))?;
    // Before format 1.5, a check that an interrupt kept from running was written as a pass.
    for cell in report.cells.iter_mut().filter(|cell| cell.verdict == Verdict::Pass && cell.judged == 0) {
        cell.verdict = Verdict::NotRun("no case exercised it".to_owned());
    }
    report.upgrade();
    // Before format 1.17, the built-in list also excused grave findings.
    if report.findings().into_iter().any(is_wrongly_excused) {
        report.update_excuses(&|finding| {
            if is_wrongly_excused(finding) {
                (finding.expected, finding.excuse) = (None, None);
            }
        });
    }
    let mut grave_troubles = file.grave_troubles;
    // Before format 1.11, a grave trouble has only its sentence.
    for grave in grave_troubles.iter_mut().filter(|grave| grave.part.reason == UntestedReason::Other) {
        if let Some(part) = report.untested.iter().find(|part| part.message == grave.part.message) {
            grave.part = part.clone();
        }
    }
    Ok(RunOutcome {
        verb: if file.verb == "test" { "test" } else { "hunt" },
        by: file.by,
        shard: file.shard.map_or((1, 1), |shard| (shard.part, shard.of)),
        report,
        grave_troubles,
        missing: file.agents_not_found,
        started: file.started,
        command: file.command,
        allows_untested: file.allows_untested,
        is_beyond_baseline: file.beyond_baseline,
    })
}

fn is_wrongly_excused(finding: &Finding) -> bool {
    finding.excuse == Some(Excuse::KnownBug) && finding.is_grave()
}

/// Says what a file is and what to do with it, if it is the report of another command.
fn refuse_other_kind(bytes: &[u8], name: &str) -> anyhow::Result<()> {
    let Ok(Some(head)) = envelope::recognise(&to_utf8(bytes), name) else { return Ok(()) };
    let advice = match head.kind {
        ReportKind::Test => return Ok(()),
        ReportKind::BenchFabric => {
            "To compare two fabric reports, run `fencelab bench fabric --report NEW.json --baseline OLD.json`"
        }
        _ => "To read the report, give it to `fencelab show`",
    };
    anyhow::bail!(
        "{name} is a report of `fencelab {}`, but this command needs a report of `test` or `hunt`. {advice}",
        head.kind.command()
    )
}

/// The version field alone, which is read if the rest of a report cannot be parsed.
#[derive(Deserialize)]
struct VersionField {
    format: String,
}

/// Puts each finding into its cell.
fn place_findings(report: &mut Report, findings: Vec<FindingEntry>) -> anyhow::Result<()> {
    let mut cells: BTreeMap<(String, String, Suite), Vec<usize>> = BTreeMap::new();
    for (index, cell) in report.cells.iter().enumerate() {
        cells.entry((cell.agent.clone(), cell.device.clone(), cell.suite)).or_default().push(index);
    }
    for FindingEntry { mut finding, .. } in findings {
        // Before format 1.5, a finding had no cases. Its suite and `by_name` then have to be read from its command.
        if finding.cases.is_empty() {
            let suite = finding.replay.option("--suite").unwrap_or(Suite::Properties.name());
            finding.suite = suite.parse().map_err(anyhow::Error::msg)?;
            finding.by_name = finding.replay.has_flag("--by-name");
        }

        // The finding goes into the cell of its check, or else into the first cell of its suite.
        let key = (finding.agent.clone(), finding.device.clone(), finding.suite);
        let of_suite = cells.get(&key).map(Vec::as_slice).unwrap_or_default();
        let index = of_suite
            .iter()
            .find(|index| report.cells[**index].check == finding.check)
            .or(of_suite.first())
            .copied();
        let index = index.with_context(|| format!("finding {} has no place in the table", finding.id))?;
        report.cells[index].findings.push(finding);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(text: &str) -> String {
        parse(text.as_bytes(), "r.json").err().unwrap().to_string()
    }

    #[test]
    fn an_error_has_its_place() {
        assert!(error("{\n  \"format\": }").starts_with("r.json:2:13: expected value; name a report"));
        assert!(error(r#"{"format": "1.0", "findings": []}"#).contains("missing field `table`"));
        assert!(error(r#"{"format": "2.0", "findings": 7}"#).contains("format 2.0"));
    }

    #[test]
    fn unknown_fields_and_a_byte_order_mark_are_left_alone() {
        let text = "\u{feff}{\"format\": \"1.9\", \"findings\": [], \"table\": [], \"moon\": \"full\"}";
        assert!(parse(text.as_bytes(), "r.json").is_ok());
    }
}
