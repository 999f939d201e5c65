//! Compares the cases per minute of real agents in a hunt, which runs them in parallel from a warm
//! interpreter, with sequential cold starts.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Parser;
use fencelab_benches::table::ResultTable;
use fencelab_devices::DeviceSpec;
use fencelab_suites::exec::discovery;
use fencelab_suites::{Action, AgentChoice, Plan, Property, Suite, run_plan};

/// ClusterLabs' agents on emulated devices.
#[derive(Parser)]
struct HuntingArgs {
    /// Seconds for each of the four hunts of an agent.
    #[arg(long, default_value_t = 60.0)]
    seconds: f64,
    /// Put the table into benches/README.md.
    #[arg(long)]
    write: bool,
}

/// An agent, and the kind of cases that it runs.
struct HuntWorkload {
    what: &'static str,
    agent: &'static str,
    device: &'static str,
    action: Action,
    options: &'static [(&'static str, &'static str)],
    target: f64,
}

const KINDS: [HuntWorkload; 3] = [
    HuntWorkload {
        what: "status, a device that is silent at times",
        agent: "fence_apc_snmp",
        device: "apc/rpdu",
        action: Action::Status,
        options: &[],
        target: 4.0,
    },
    HuntWorkload {
        what: "status, a device that is silent at times",
        agent: "fence_ipmilan",
        device: "generic/ipmi-2.0",
        action: Action::Status,
        options: &[],
        target: 4.0,
    },
    HuntWorkload {
        what: "sleep: off, --delay=10",
        agent: "fence_apc_snmp",
        device: "apc/rpdu",
        action: Action::Off,
        options: &[("delay", "10")],
        target: 20.0,
    },
];

/// The speed and the resource use of one hunt.
struct HuntFigures {
    per_minute: f64,
    /// The load of the machine's processors, from 0 to 1.
    busy: f64,
    /// The peak increase of the memory that the whole machine used.
    megabytes: u64,
}

fn main() -> Result<()> {
    let options = HuntingArgs::parse();
    let budget = Duration::from_secs_f64(options.seconds);
    let columns = [
        "agent",
        "mostly",
        "one by one, cold",
        "side by side",
        "ratio",
        "processors busy",
        "memory",
        "target",
    ];
    let mut table = ResultTable::new("hunting", columns);
    for kind in &KINDS {
        ensure!(
            discovery::find_program(kind.agent).is_some(),
            "{} is not here: apt-get install fence-agents",
            kind.agent
        );
        let alone = hunt(kind, budget, Some(1))?;
        let many = hunt(kind, budget, None)?;
        let ratio = many.per_minute / alone.per_minute.max(0.001);
        // An agent that sleeps limits how busy the processors can be.
        let holds = ratio >= kind.target && (many.busy >= 0.9 || !kind.options.is_empty());
        let target = table.target(&format!("≥ {} ×", kind.target), holds);
        table.row([
            kind.agent.to_owned(),
            kind.what.to_owned(),
            format!("{:.0} cases/min", alone.per_minute),
            format!("{:.0} cases/min", many.per_minute),
            format!("{ratio:.1} ×"),
            format!("{:.0} % ({:.0} % one by one)", many.busy * 100.0, alone.busy * 100.0),
            format!("{} MB", many.megabytes),
            target,
        ]);
    }
    table.finish(options.write)
}

/// Runs one hunt for the property `bounded`, whose check is cheap, so that the cases themselves are measured.
/// With `jobs`, it runs that many cases at once, each from a cold start.
fn hunt(kind: &HuntWorkload, budget: Duration, jobs: Option<usize>) -> Result<HuntFigures> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../transcripts/corpus").join(kind.device);
    let mut plan = Plan::new(vec![DeviceSpec::load(&folder)?]);
    plan.agents = vec![AgentChoice::Named(kind.agent.to_owned())];
    plan.suites = vec![Suite::Properties];
    plan.property = Some(Property::Bounded);
    plan.action = Some(kind.action);
    plan.options = kind.options.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
    plan.budget = Some(budget);
    if let Some(jobs) = jobs {
        (plan.concurrency, plan.warm) = (jobs, false);
    }
    let done = Arc::new(AtomicBool::new(false));
    let most = Arc::new(AtomicU64::new(0));
    let before = used_memory()?;
    let sampler = {
        let done = Arc::clone(&done);
        let most = Arc::clone(&most);
        std::thread::spawn(move || {
            while !done.load(Ordering::Relaxed) {
                let now = used_memory().unwrap_or(before);
                most.fetch_max(now.saturating_sub(before), Ordering::Relaxed);
                std::thread::sleep(Duration::from_millis(100));
            }
        })
    };
    let begun = Instant::now();
    let idle = ticks()?;
    let report = run_plan(&plan, &mut |_| {});
    let took = begun.elapsed();
    let now = ticks()?;
    done.store(true, Ordering::Relaxed);
    sampler.join().ok();
    ensure!(report.troubles.is_empty(), "{:?}", report.troubles);
    let all = (now.1 - idle.1).max(1) as f64;
    Ok(HuntFigures {
        per_minute: report.cases() as f64 * 60.0 / took.as_secs_f64(),
        busy: 1.0 - (now.0 - idle.0) as f64 / all,
        megabytes: most.load(Ordering::Relaxed) / 1024,
    })
}

/// Returns the idle ticks and all ticks of the machine's processors (proc(5), /proc/stat).
fn ticks() -> Result<(u64, u64)> {
    let text = std::fs::read_to_string("/proc/stat").context("failed to read /proc/stat")?;
    let line = text.lines().next().context("/proc/stat is empty")?;
    let numbers: Vec<u64> = line.split_whitespace().skip(1).filter_map(|word| word.parse().ok()).collect();
    // Idle, and waiting for a disk.
    let idle = numbers.iter().skip(3).take(2).sum();
    Ok((idle, numbers.iter().take(8).sum()))
}

/// Returns the kilobytes of memory that the machine uses (proc(5), /proc/meminfo).
fn used_memory() -> Result<u64> {
    let text = std::fs::read_to_string("/proc/meminfo").context("failed to read /proc/meminfo")?;
    let field = |name: &str| {
        let line = text.lines().find_map(|line| line.strip_prefix(name))?;
        line.split_whitespace().next()?.parse::<u64>().ok()
    };
    let all = field("MemTotal:");
    let free = field("MemAvailable:");
    let (all, free) = all.zip(free).context("/proc/meminfo has no MemAvailable")?;
    Ok(all.saturating_sub(free))
}
