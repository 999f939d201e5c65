//! Tests the built-in agents in virtual time. They must have no findings over many seeds, and the same case
//! must give the same run.

use std::time::Duration;

use fencelab_devices::{Fault, Power};
use fencelab_suites::{AgentChoice, Plan, Property, Report, SearchEnd, Suite, Verdict, run_plan};

use crate::plans::{assert_clean, plan, search};

#[test]
fn conformance_holds() {
    let report = run_plan(&plan(&[Suite::Conformance]), &mut |_| {});
    assert_clean(&report);
    for check in ["every-action", "parity", "credentials", "no-leak"] {
        let cells = || report.cells.iter().filter(|cell| cell.check == check);
        assert!(cells().count() >= 6 && cells().all(|cell| cell.judged > 0), "{check}");
    }
}

#[test]
fn properties_hold_over_several_seeds() {
    let mut plan = search(3000);
    for seed in [1, 7, 2008] {
        plan.seed = seed;
        let report = run_plan(&plan, &mut |_| {});
        assert_clean(&report);
        let lies = report.cells.iter().filter(|cell| cell.check == Property::NoFalseOff.name());
        assert!(lies.clone().count() >= 6);
        assert!(lies.into_iter().any(|cell| cell.verdict == Verdict::Pass && cell.judged > 0));
    }
}

/// Without the budget, these searches would never end.
#[test]
fn the_budget_ends_a_search_that_has_cases_left() {
    for cases in [None, Some(u64::MAX)] {
        let mut plan = Plan { cases, budget: Some(Duration::from_millis(300)), ..plan(&[Suite::Properties]) };
        plan.devices.retain(|device| device.id == "generic/ipmi-2.0");
        let report = run_plan(&plan, &mut |_| {});
        assert_eq!((report.ended_by, report.case_limit), (Some(SearchEnd::Budget), cases));
        assert!(report.took >= Duration::from_millis(300), "{:?}", report.took);
    }
}

/// Returns the number of cases of each agent on each device.
fn cases(report: &Report) -> std::collections::BTreeMap<(String, String), u64> {
    let mut cases = std::collections::BTreeMap::new();
    for cell in report.cells.iter().filter(|cell| cell.cases > 0) {
        *cases.entry((cell.agent.clone(), cell.device.clone())).or_default() += cell.cases;
    }
    cases
}

#[test]
fn each_agent_on_each_device_gets_its_share() {
    let mut plan = search(101);
    plan.devices.retain(|device| device.id.starts_with("generic/ipmi"));
    let cases = cases(&run_plan(&plan, &mut |_| {}));
    let least = cases.values().min().unwrap();
    let most = cases.values().max().unwrap();
    assert!(cases.len() > 1 && most - least <= 1, "{cases:?}");
    assert_eq!(cases.values().sum::<u64>(), 101);
}

/// Returns the cases that a plan plays with their results, sorted.
fn played(plan: &Plan) -> Vec<String> {
    let folder = tempfile::tempdir().unwrap();
    let journal = folder.path().join("journal");
    assert_clean(&run_plan(&Plan { journal: Some(journal.clone()), ..plan.clone() }, &mut |_| {}));
    let text = std::fs::read_to_string(journal).unwrap();
    let mut lines: Vec<String> = text.lines().skip(1).map(str::to_owned).collect();
    lines.sort();
    lines
}

#[test]
fn the_shards_together_play_the_cases_of_the_whole_search() {
    let mut plan = search(200);
    plan.devices
        .retain(|device| ["generic/ipmi-2.0", "apc/rpdu", "apc/rpdu-cli"].contains(&device.id.as_str()));
    let whole = played(&plan);
    let mut parts: Vec<String> =
        (1..=3).flat_map(|part| played(&Plan { shard: (part, 3), ..plan.clone() })).collect();
    parts.sort();
    assert_eq!(whole.len(), 200);
    assert_eq!(parts, whole);
}

#[test]
fn the_seed_decides_the_cases_after_the_set_and_a_larger_number_only_adds_others() {
    let played = |seed: u64, cases: u64| {
        let mut plan = Plan { seed, ..search(cases) };
        plan.devices.retain(|device| device.id == "generic/ipmi-2.0");
        plan.agents = vec![AgentChoice::BuiltinNamed("fence_ipmilan".to_owned())];
        played(&plan)
    };
    let short = played(5, 60);
    let long = played(5, 150);
    assert!(short.len() == 60 && short.iter().all(|case| long.contains(case)));
    let without_seed = |lines: &[String]| -> std::collections::BTreeSet<String> {
        let case = |line: &String| {
            let case = &serde_json::from_str::<serde_json::Value>(line).unwrap()["case"];
            format!("{} {} {}", case["action"], case["fault"], case["options"])
        };
        lines.iter().map(case).collect()
    };
    assert_eq!(
        without_seed(&played(6, 60)),
        without_seed(&short),
        "the complete set is the same for all seeds"
    );
    assert_ne!(without_seed(&played(6, 3000)), without_seed(&played(5, 3000)), "the further search is drawn");
}

#[test]
fn a_seed_and_a_fault_are_the_whole_run() {
    let run = || {
        let mut plan = plan(&[Suite::Properties]);
        plan.faults = Some(Fault::parse_all("drop@status,first=2 + done-late(3s)").unwrap());
        plan.seed = 42;
        let report = run_plan(&plan, &mut |_| {});
        let cells = report.cells.iter();
        cells
            .map(|cell| {
                (cell.agent.clone(), cell.device.clone(), cell.check.clone(), cell.judged, cell.deceived)
            })
            .collect::<Vec<_>>()
    };
    assert_eq!(run(), run());
}

/// In this case, which long runs found, the device reports a false but well-formed "off" in a session whose
/// set-up was damaged in transit. The agent is excused only if the recorded dialogue can be read despite the
/// damage.
#[test]
fn a_deceived_agent_is_excused_even_where_the_set_up_was_damaged() {
    for faults in [
        "state(power-off) + garble(6)@to-device,nth=3",
        "state(power-off) + garble(6)@first=4",
        "state(power-off) + garble(20)@nth=4",
    ] {
        let mut plan = plan(&[Suite::Properties]);
        plan.devices.retain(|device| device.id == "openipmi/ipmi_sim");
        plan.property = Some(Property::NoFalseOff);
        plan.power = Some(Power::On);
        plan.faults = Some(Fault::parse_all(faults).unwrap());
        plan.seed = 0;
        let report = run_plan(&plan, &mut |_| {});
        assert!(
            report.findings().is_empty() && report.troubles.is_empty(),
            "{faults}: {:?}",
            report.findings()
        );
        assert!(report.cells.iter().any(|cell| cell.deceived > 0), "{faults}: nobody was deceived");
    }
}

#[test]
fn no_agent_gets_less_time_than_a_device_refuses_orders_for() {
    let mut plan = search(500);
    plan.devices.retain(|device| device.id == "dell/idrac10-redfish");
    (plan.property, plan.action) = (Some(Property::EveryAction), Some(fencelab_suites::Action::Reboot));
    assert_clean(&run_plan(&plan, &mut |_| {}));
}
