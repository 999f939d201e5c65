//! Compares the default `fencelab test` of ClusterLabs' agents with ordinary starts of the same agents.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Parser;
use fencelab_benches::peer;
use fencelab_benches::table::ResultTable;
use fencelab_exec::programs::find_program;
use serde_json::Value;

/// Default tests of ClusterLabs' agents beside their ordinary starts.
#[derive(Parser)]
struct SearchingArgs {
    /// Put the table into benches/README.md.
    #[arg(long)]
    write: bool,
}

/// The agents, each with its device.
const WORKLOADS: [[&str; 2]; 4] = [
    ["fence_redfish", "generic/redfish"],
    ["fence_ipmilan", "generic/ipmi-2.0"],
    ["fence_apc_snmp", "apc/rpdu"],
    ["fence_wti", "wti/nps"],
];

/// What one test has judged, and its cost.
struct TestRun {
    /// The number of all cases, including the derived ones.
    cases: f64,
    /// The number of cases that were taken from a known run, without starting the agent.
    derived: f64,
    seconds: f64,
    cpu: CpuTimes,
}

/// The processor time of a run of fencelab, in milliseconds.
struct CpuTimes {
    /// That of fencelab with the emulated devices.
    lab_ms: f64,
    /// That of the agent, with its interpreter and its tools.
    agent_ms: f64,
}

impl TestRun {
    fn describe_cases(&self) -> String {
        format!("{} + {} in {:.0} s", self.cases - self.derived, self.derived, self.seconds)
    }

    fn describe_cost(&self) -> String {
        format!("{:.0} + {:.0} ms", self.cpu.agent_ms / self.cases, self.cpu.lab_ms / self.cases)
    }
}

fn main() -> Result<()> {
    let options = SearchingArgs::parse();
    let ours = peer::program("fencelab")?;
    let columns = ["agent", "cases", "cost of a case", "ordinary start", "whole test in starts"];
    let mut table = ResultTable::new("searching", columns);
    for workload @ [agent, _] in WORKLOADS {
        ensure!(find_program(agent).is_some(), "{agent} is not here: apt-get install fence-agents");
        let test = run_test(&ours, workload)?;
        let start_seconds = time_of_status(&ours, workload)?;
        let starts = format!("{:.0}", test.seconds / start_seconds);
        let start = format!("{:.0} ms", start_seconds * 1000.0);
        table.row([agent.to_owned(), test.describe_cases(), test.describe_cost(), start, starts]);
    }
    table.finish(options.write)
}

/// Runs fencelab in an empty folder, so that it takes the devices that it has inside. Returns its JSON, and the processor
/// times as [`final_times`] does.
fn run(program: &Path, words: &[&str]) -> Result<(Value, CpuTimes)> {
    let folder = tempfile::tempdir()?;
    let what = format!("`{} {}`", program.display(), words.join(" "));
    let mut child = Command::new(program)
        .args(words)
        .args(["--json", "report.json"])
        .current_dir(folder.path())
        .stdout(Stdio::null())
        .spawn()
        .with_context(|| format!("failed to start {what}"))?;
    let times = final_times(child.id());
    child.wait()?;
    let report =
        std::fs::read(folder.path().join("report.json")).with_context(|| format!("{what} has no report"))?;
    Ok((serde_json::from_slice(&report)?, times?))
}

fn run_test(program: &Path, [agent, device]: [&str; 2]) -> Result<TestRun> {
    let begun = Instant::now();
    let (report, cpu) = run(program, &["test", device, "--agent", agent])?;
    let number = |path| report.pointer(path).and_then(Value::as_f64);
    Ok(TestRun {
        cases: number("/cases").filter(|cases| *cases > 0.0).context("a test has played no case")?,
        derived: number("/coverage/0/clock/derived").unwrap_or_default(),
        seconds: begun.elapsed().as_secs_f64(),
        cpu,
    })
}

/// Returns the median of the seconds that an ordinary start of `status` takes, as `fencelab bench agent` measures it.
fn time_of_status(program: &Path, [agent, device]: [&str; 2]) -> Result<f64> {
    let words = ["bench", "agent", agent, "--device", device, "--action", "status", "--rounds", "21"];
    let (report, _) = run(program, &words)?;
    let runs = report.pointer("/rows/0/runs").and_then(Value::as_array).into_iter().flatten();
    let mut times = Vec::from_iter(runs.filter_map(|run| run.get("said")?.as_f64()));
    times.sort_by(f64::total_cmp);
    times.get(times.len() / 2).copied().with_context(|| format!("`status` of {agent} has failed"))
}

/// Waits until a child has ended, and returns the milliseconds of processor time of the child and of its descendants.
fn final_times(pid: u32) -> Result<CpuTimes> {
    loop {
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).context("failed to read /proc")?;
        let (_, fields) = stat.rsplit_once(')').context("no name in /proc/PID/stat")?;
        // A child that has ended stays a zombie, with its times, until it is waited for.
        if fields.trim_start().starts_with('Z') {
            // Fields 14 and 15 are its own times, and 16 and 17 those of its children, in hundredths of a second
            // (proc(5); USER_HZ is 100 on Linux). `fields` begins with field 3.
            let sum = |first| {
                let ticks = fields.split_whitespace().skip(first).take(2);
                ticks.filter_map(|field| field.parse::<f64>().ok()).sum::<f64>() * 10.0
            };
            return Ok(CpuTimes { lab_ms: sum(11), agent_ms: sum(13) });
        }
        std::thread::sleep(Duration::from_millis(200));
    }
}
