//! Plays drawn cases of ClusterLabs' agents in virtual time and by an ordinary start in real time, and compares the runs.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_devices::{DeviceSpec, corpus};
use fencelab_peers::is_campaign;
use fencelab_suites::RunClock;
use fencelab_suites::clocks::{ClockAgreement, ClockComparison, compare_clocks};
use fencelab_suites::model::run::AgentRun;
use fencelab_suites::{AgentChoice, Plan};

fn devices() -> Vec<Arc<DeviceSpec>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
    corpus::load_all(&root).unwrap().into_iter().map(|(_, spec)| spec.unwrap()).collect()
}

fn describe(it: &ClockComparison) -> String {
    let run = |run: &AgentRun| {
        let requests = Vec::from_iter(run.requests.iter().map(|it| it.request.as_str()));
        let moves = Vec::from_iter(run.target.changes.iter().map(|it| format!("{} {}", it.plug, it.power)));
        let last = &requests[requests.len().saturating_sub(4)..];
        format!(
            "{} after {:.1?}, moves {moves:?}, {} requests, last {last:?}",
            run.exit,
            run.took(),
            requests.len()
        )
    };
    let ClockComparison { agent, device, case, clock, searched, ordinary } = it;
    format!(
        "{:?}: {agent} on {device}: {} from {}, fault `{}`, shape `{}`, {:?} {:?}\n  {clock:?}: {}\n  Real: {}",
        it.agreement(),
        case.action,
        case.power,
        case.fault_expression(),
        case.shape,
        case.details,
        case.options,
        run(searched),
        run(ordinary)
    )
}

/// Prints each exception when it is seen, and returns the number of cases for each extent of agreement.
fn compare(plan: &Plan, count: u64) -> BTreeMap<ClockAgreement, u64> {
    let counts = Mutex::new(BTreeMap::<ClockAgreement, u64>::new());
    let clocks = Mutex::new(BTreeMap::<String, u64>::new());
    // A hang takes minutes in real time.
    let longest = if is_campaign() { Duration::MAX } else { Duration::from_secs(60) };
    compare_clocks(plan, count, longest, &|it| {
        let clock = match &it.clock {
            RunClock::Real(why) => format!("{} in real time, because {why}", it.agent),
            other => format!("{other:?}"),
        };
        *clocks.lock().unwrap().entry(clock).or_default() += 1;
        if it.agreement().is_difference() {
            println!("{}", describe(&it));
        }
        if !matches!(it.clock, RunClock::Real(_)) {
            let mut counts = counts.lock().unwrap();
            *counts.entry(it.agreement()).or_default() += 1;
            if counts.values().sum::<u64>().is_multiple_of(50) {
                println!("so far: {counts:?}");
            }
        }
    })
    .unwrap();
    let counts = counts.into_inner().unwrap();
    println!("{counts:?}\n{:#?}", clocks.into_inner().unwrap());
    counts
}

#[test]
fn drawn_cases_end_alike_under_both_clocks() {
    const SAMPLED: [&str; 4] = ["apc/rpdu", "generic/ipmi-2.0", "generic/redfish", "wti/vmr-8"];
    let mut plan = Plan::new(devices());
    plan.agents = vec![AgentChoice::Found];
    plan.devices.retain(|spec| is_campaign() || SAMPLED.contains(&spec.id.as_str()));
    // The runs in real time mostly sleep.
    plan.concurrency *= 4;
    // stack/lib/clock/README.md has the causes of the exceptions.
    let (drawn, needed, exceptions) = if is_campaign() { (3400, 3000, 100) } else { (24, 20, 0) };
    let counts = compare(&plan, drawn);
    assert!(counts.values().sum::<u64>() >= needed, "too few cases ran in virtual time");
    let others: u64 = counts.iter().filter(|(kind, _)| kind.is_difference()).map(|(_, count)| count).sum();
    assert!(others <= exceptions, "{others} cases differ");
}
