//! Reads a JSON report back into the outcome that it was made of, so that a merged report goes through the same renderers as a
//! fresh one. Fields that are unknown here are left alone; those that older reports lack have a default.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, anyhow};
use fencelab_devices::Power;
use fencelab_suites::report::{DeviceNote, Said};
use fencelab_suites::truth::{Change, Mover, Truth, Witnessed};
use fencelab_suites::{
    Action, Call, Cell, Class, Finding, Login, Mended, Mode, Report, SearchEnd, Suite, Told, Verdict,
};
use fencelab_transcript::{Transcript, Whole};
use serde::Deserialize;
use serde_json::Value;

use super::{Outcome, groups};
use crate::exit::{Exit, Failure, OrExit};
use crate::output;

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct WholeRead {
    format: String,
    #[serde(default)]
    verb: String,
    #[serde(default)]
    command: String,
    #[serde(default)]
    started: String,
    #[serde(default)]
    seed: u64,
    #[serde(default)]
    budget: f64,
    case_limit: Option<u64>,
    ended_by: Option<SearchEnd>,
    #[serde(default)]
    seconds: f64,
    #[serde(default)]
    shard: ShardRead,
    findings: Vec<FindingRead>,
    table: Vec<CellRead>,
    #[serde(default)]
    devices: Vec<DeviceRead>,
    #[serde(default)]
    mended: Vec<MendedRead>,
    #[serde(default)]
    troubles: Vec<String>,
    #[serde(default)]
    agents_not_found: Vec<String>,
}

#[derive(Deserialize)]
struct ShardRead {
    part: u32,
    of: u32,
}

impl Default for ShardRead {
    fn default() -> Self {
        Self { part: 1, of: 1 }
    }
}

#[derive(Deserialize)]
struct DeviceRead {
    id: String,
    provenance: String,
}

#[derive(Deserialize)]
struct MendedRead {
    agent: String,
    device: String,
    property: String,
    reason: String,
    place: String,
}

#[derive(Deserialize)]
struct CellRead {
    agent: String,
    device: String,
    suite: String,
    check: String,
    result: String,
    reason: Option<String>,
    #[serde(default)]
    cases: u64,
    #[serde(default)]
    judged: u64,
    #[serde(default)]
    deceived: u64,
    #[serde(default)]
    seconds: f64,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct FindingRead {
    #[serde(default)]
    id: String,
    agent: String,
    device: String,
    action: Action,
    #[serde(default)]
    plugs: Vec<String>,
    #[serde(default)]
    power: String,
    property: String,
    class: Class,
    #[serde(default)]
    condition: String,
    #[serde(default)]
    runs: RunsRead,
    #[serde(default)]
    fault: String,
    #[serde(default)]
    fault_class: String,
    #[serde(default)]
    options: Vec<String>,
    #[serde(default)]
    shape: String,
    impostor: Option<String>,
    #[serde(default)]
    mode: Mode,
    #[serde(default)]
    service: bool,
    #[serde(default)]
    login: Login,
    #[serde(default)]
    told: Vec<ToldRead>,
    #[serde(default)]
    seed: u64,
    #[serde(default)]
    evidence: String,
    #[serde(default)]
    replay: String,
    expected: Option<String>,
    #[serde(default)]
    call: CallRead,
    #[serde(default)]
    agent_said: SaidRead,
    #[serde(default)]
    timeline: String,
    #[serde(default)]
    truth: TruthRead,
    neighbour: Option<String>,
    transcript: Option<Vec<Value>>,
    #[serde(default)]
    dialogue: Vec<String>,
}

#[derive(Deserialize)]
struct RunsRead {
    broken: u32,
    of: u32,
}

impl Default for RunsRead {
    fn default() -> Self {
        Self { broken: 1, of: 1 }
    }
}

#[derive(Deserialize)]
struct ToldRead {
    at: f64,
    plug: String,
    power: Option<Power>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct CallRead {
    command: Vec<String>,
    stdin: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct SaidRead {
    exit: String,
    stdout: String,
    stderr: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct TruthRead {
    initial: BTreeMap<String, Power>,
    changes: Vec<ChangeRead>,
    started: f64,
    ended: f64,
    witnessed: Option<Witnessed>,
}

#[derive(Deserialize)]
struct ChangeRead {
    at: f64,
    plug: String,
    power: Power,
    by: String,
}

/// Reads a file.
pub(crate) fn load(path: &Path) -> Result<Outcome, Failure> {
    parse(&output::read(path, Whole::Report)?)
        .with_context(|| format!("{} cannot be used", path.display()))
        .or_exit(Exit::Input)
}

/// Reads the text of a file.
pub(crate) fn parse(bytes: &[u8]) -> anyhow::Result<Outcome> {
    let read: WholeRead = serde_json::from_slice(bytes)
        .context("it is not a JSON report of `fencelab hunt` or `fencelab test` (--json FILE)")?;
    if read.format.split('.').next() != Some("1") {
        return Err(anyhow!("it has format {}, and this fencelab reads 1.x", read.format));
    }
    let mut cells = read.table.into_iter().map(CellRead::into_cell).collect::<anyhow::Result<Vec<_>>>()?;
    for finding in read.findings {
        let finding = finding.into_finding()?;
        place(&mut cells, finding)?;
    }
    let devices = read.devices.into_iter().map(|it| DeviceNote { id: it.id, provenance: it.provenance });
    let mended = read.mended.into_iter().map(|it| Mended {
        agent: it.agent,
        device: it.device,
        check: it.property,
        reason: it.reason,
        place: it.place,
    });
    let mut report = Report {
        seed: read.seed,
        budget: seconds(read.budget),
        case_limit: read.case_limit,
        ended_by: read.ended_by,
        took: seconds(read.seconds),
        devices: devices.collect(),
        cells,
        causes: Vec::new(),
        mended: mended.collect(),
        troubles: read.troubles,
        trials: Vec::new(),
    };
    groups::name(&mut report);
    Ok(Outcome {
        verb: if read.verb == "test" { "test" } else { "hunt" },
        shard: (read.shard.part, read.shard.of),
        report,
        missing: read.agents_not_found,
        started: read.started,
        command: read.command,
    })
}

/// Puts a finding into its cell. Its replay names the suite, whose cells are called like the check, or like a transcript.
fn place(cells: &mut [Cell], finding: Finding) -> anyhow::Result<()> {
    let mut words = finding.replay.split(' ').skip_while(|word| *word != "--suite");
    let suite: Suite = words.nth(1).unwrap_or("properties").parse().map_err(anyhow::Error::msg)?;
    let of_pair =
        |cell: &Cell| cell.agent == finding.agent && cell.device == finding.device && cell.suite == suite;
    let at = cells
        .iter()
        .position(|cell| of_pair(cell) && cell.check == finding.check)
        .or_else(|| cells.iter().position(|cell| of_pair(cell) && cell.verdict == Verdict::Fail))
        .or_else(|| cells.iter().position(of_pair));
    let cell = at.and_then(|at| cells.get_mut(at));
    let cell = cell.with_context(|| format!("finding {} has no place in the table", finding.id))?;
    cell.findings.push(finding);
    Ok(())
}

/// A time of a report; what no clock shows is none.
fn seconds(time: f64) -> Duration {
    Duration::try_from_secs_f64(time).unwrap_or_default()
}

impl CellRead {
    fn into_cell(self) -> anyhow::Result<Cell> {
        let verdict = match self.result.as_str() {
            "pass" => Verdict::Pass,
            "fail" => Verdict::Fail,
            "expected" => Verdict::Expected,
            "not-run" => Verdict::NotRun(self.reason.unwrap_or_default()),
            other => return Err(anyhow!("its table has the unknown result `{other}`")),
        };
        Ok(Cell {
            agent: self.agent,
            device: self.device,
            suite: self.suite.parse().map_err(anyhow::Error::msg)?,
            check: self.check,
            verdict,
            cases: self.cases,
            judged: self.judged,
            deceived: self.deceived,
            findings: Vec::new(),
            took: seconds(self.seconds),
        })
    }
}

impl FindingRead {
    fn into_finding(self) -> anyhow::Result<Finding> {
        let told = self.told.into_iter();
        let told = told.map(|it| Told { at: seconds(it.at), plug: it.plug, power: it.power });
        let changes = self.truth.changes.into_iter().map(|it| Change {
            at: seconds(it.at),
            plug: it.plug,
            power: it.power,
            by: match it.by.as_str() {
                "command" => Mover::Command,
                "control" => Mover::Control,
                _ => Mover::Device,
            },
        });
        let transcript = self.transcript.map(|lines| {
            let lines: Vec<String> = lines.iter().map(Value::to_string).collect();
            Transcript::parse(&self.id, &(lines.join("\n") + "\n"))
        });
        Ok(Finding {
            id: self.id,
            cause: String::new(),
            agent: self.agent,
            device: self.device,
            check: self.property,
            action: self.action,
            plugs: self.plugs,
            power: self.power,
            class: self.class,
            fault: self.fault,
            fault_class: self.fault_class,
            options: self.options,
            shape: self.shape,
            impostor: self.impostor,
            mode: self.mode,
            service: self.service,
            login: self.login,
            condition: self.condition,
            told: told.collect(),
            seed: self.seed,
            rate: (self.runs.broken, self.runs.of),
            evidence: self.evidence,
            replay: self.replay,
            timeline: self.timeline,
            truth: Truth {
                initial: self.truth.initial,
                changes: changes.collect(),
                witnessed: self.truth.witnessed,
            },
            span: (seconds(self.truth.started), seconds(self.truth.ended)),
            neighbour: self.neighbour,
            call: Call { command: self.call.command, stdin: self.call.stdin },
            said: Said {
                exit: self.agent_said.exit,
                stdout: self.agent_said.stdout,
                stderr: self.agent_said.stderr,
            },
            dialogue: self.dialogue,
            transcript: transcript.transpose().context("the dialogue of a finding is damaged")?,
            expected: self.expected,
        })
    }
}
