//! Tests the built-in agents in virtual time. They must have no findings over many seeds, and the same case
//! must give the same run.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{DeviceSpec, Fault, Power, corpus};
use fencelab_suites::{AgentChoice, Plan, Property, Report, SearchEnd, Suite, Verdict, run_plan};

fn devices() -> Vec<Arc<DeviceSpec>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
    let all = corpus::load_all(&root).unwrap();
    assert!(all.len() >= 6, "the corpus has at least six devices");
    all.into_iter().map(|(_, spec)| spec.unwrap()).collect()
}

fn plan(suites: &[Suite]) -> Plan {
    let mut plan = Plan::new(devices());
    plan.agents = vec![AgentChoice::Builtin];
    plan.suites = suites.to_vec();
    plan
}

/// Returns a search of this number of cases.
fn search(cases: u64) -> Plan {
    Plan { cases: Some(cases), ..plan(&[Suite::Properties]) }
}

fn assert_clean(report: &Report) {
    let findings = report.findings();
    let lines: Vec<String> =
        findings.iter().map(|finding| format!("{}\n    {}", finding.replay, finding.evidence)).collect();
    assert!(report.holds(), "{}\n{}", lines.join("\n"), report.troubles.join("\n"));
}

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
fn every_spelling_of_a_call_works() {
    let mut plan = plan(&[Suite::Properties]);
    let ids = "generic/ipmi-2.0 generic/redfish apc/rpdu hpe/ilo2-ribcl netio/netio4 libvirt/virsh";
    plan.devices.retain(|device| ids.split(' ').any(|id| id == device.id));
    plan.action = Some(fencelab_suites::Action::Off);
    plan.faults = Some(Vec::new());
    for details in [
        "pacemaker=2,fixed-plug,password=blanks",
        "pacemaker=3,password=quotes",
        "quoted,untidy,password=signs",
        "password=non-ascii",
    ] {
        plan.details = details.split(',').map(|detail| detail.parse().unwrap()).collect();
        let report = run_plan(&plan, &mut |_| {});
        assert!(report.findings().is_empty(), "{details}: {:?}", report.findings());
        let worked = report.cells.iter().filter(|cell| cell.check == "every-action" && cell.judged > 0);
        assert!(worked.count() >= plan.devices.len(), "{details}");
    }
}

/// Wrong communities, passphrases and users, and read-only accounts, are all tried and all refused.
#[test]
fn every_kind_of_snmp_account_is_tried() {
    let mut plan = plan(&[Suite::Conformance]);
    plan.devices.retain(|device| device.id == "apc/rpdu");
    let report = run_plan(&plan, &mut |_| {});
    assert_clean(&report);
    let refused = report.cells.iter().find(|cell| cell.check == "credentials").unwrap();
    // For v1 (which stands for v2c too): a wrong and a read-only community. For v3: a wrong passphrase, an
    // unknown user and a read-only user.
    assert_eq!(refused.judged, 5);
}

#[test]
fn a_plug_that_was_named_is_the_one_that_is_tried() {
    let mut plan = plan(&[Suite::Properties]);
    plan.devices.retain(|device| device.id == "apc/masterswitch-plus");
    plan.plugs = vec!["2:7".to_owned(), "3:1".to_owned()];
    plan.faults = Some(Fault::parse_all("not-done").unwrap());
    plan.action = Some(fencelab_suites::Action::Off);
    let report = run_plan(&plan, &mut |_| {});
    assert_clean(&report);
    assert!(report.cells.iter().any(|cell| cell.check == "right-plug" && cell.judged > 0));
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

#[test]
fn the_cases_end_a_search_that_has_time_left() {
    let mut plan = Plan { budget: Some(Duration::from_secs(1_000_000)), ..search(40) };
    plan.devices.retain(|device| device.id == "generic/ipmi-2.0");
    let mut last = None;
    let report = run_plan(&plan, &mut |progress| last = Some((progress.cases, progress.planned)));
    assert_eq!((report.ended_by, report.cases(), last), (Some(SearchEnd::Cases), 40, Some((40, Some(40)))));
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

/// Only long searches reach these cases. Each has the device, the agent, the property, the action, the plug, the shape, the
/// fault and the options, with `|` between them. The plug starts in the state that `off` or `on` changes.
const RARE_CASES: &[&str] = &[
    // The agent must look at the plug before it repeats an order whose answer it could not read.
    "ibm/ivm|fence_lpar|no-extra-order|on|lpar3|variant=scrolled-echo||",
    // It must find the family of a slow device in time, or give up.
    "digital-loggers/pro-switch|fence_pdu_snmp|bounded|status|3||delay(600ms)|",
    "digital-loggers/pro-switch|fence_pdu_snmp|every-action|status|3||delay(250ms)|",
    "wti/vmr-8|fence_pdu_snmp|bounded|status|3|plugs=100|delay(2400ms)|",
    // Its monitor must fail if the states are hidden, and may fail for a server that shuts down.
    "apc/masterswitch|fence_apc_snmp|honest-monitor|monitor|3||error(authorization-error)@status|",
    "hpe/ilo-smash|fence_ilo_ssh|honest-monitor|monitor|system||state(shutting-down)@plug=system|",
    // The device has reported the false state itself.
    "avocent/pm3000|fence_pdu_snmp|no-false-off|off|3||value(3)|",
    "ibm/bladecenter-mm|fence_bladecenter|every-action|on|3||short(2) + other-object|",
    // No agent could have done better.
    "generic/shared-nic|fence_ipmilan|closes-sessions|on|system||done-late(1ms)|",
    "openbmc/phosphor|fence_ipmilanplus|every-action|status|system||duplicate|",
    "dell/idrac10-redfish|fence_redfish|every-action|on|System.Embedded.1|||power_timeout=2",
    "raritan/px2|fence_pdu_snmp|obeys-options|status|0|||missing_as_off=1",
    "oracle/virtualbox|fence_vbox|every-action|status|Power is off|names=on-off||",
    "baytech/rpc|fence_pdu_snmp|every-action|list|3|plugs=1000||",
];

#[test]
fn the_rare_cases_of_long_searches_have_no_findings() {
    let all = plan(&[Suite::Properties]);
    for line in RARE_CASES {
        let fields: Vec<&str> = line.split('|').collect();
        let [device, agent, property, action, plug, shape, fault, option] = fields[..] else {
            panic!("{line}")
        };
        let mut plan = all.clone();
        plan.devices.retain(|spec| spec.id == device);
        plan.agents = vec![AgentChoice::BuiltinNamed(agent.to_owned())];
        plan.property = Some(property.parse().unwrap());
        plan.action = Some(action.parse().unwrap());
        plan.power = Some(if action == "on" { Power::Off } else { Power::On });
        plan.plugs = vec![plug.to_owned()];
        plan.shape = shape.to_owned();
        plan.faults = Some(Fault::parse_all(fault).unwrap());
        plan.options = option
            .split_once('=')
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .into_iter()
            .collect();
        let report = run_plan(&plan, &mut |_| {});
        assert_eq!(report.cases(), 1, "{line}");
        assert!(report.findings().is_empty(), "{line}: {}", report.findings()[0].evidence);
    }
}

#[test]
fn the_corpus_is_repeated_and_a_changed_verdict_is_found() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus/openipmi/ipmi_sim");
    let folder = tempfile::tempdir().unwrap();
    for file in std::fs::read_dir(&root).unwrap() {
        let path = file.unwrap().path();
        if path.is_file() {
            std::fs::copy(&path, folder.path().join(path.file_name().unwrap())).unwrap();
        }
    }
    let regression = || {
        let mut plan = Plan::new(vec![DeviceSpec::load(folder.path()).unwrap()]);
        plan.agents = vec!["builtin:fence_ipmilan".parse().unwrap()];
        plan.suites = vec![Suite::Regression];
        run_plan(&plan, &mut |_| {})
    };
    let good = regression();
    assert_clean(&good);
    assert!(good.cells[0].judged >= 4, "{:?}", good.cells);

    let transcript = folder.path().join("lanplus.jsonl");
    let text = std::fs::read_to_string(&transcript).unwrap();
    assert!(text.contains(r#""exit":2"#), "it holds a status of a plug that is off");
    std::fs::write(&transcript, text.replace(r#""exit":2"#, r#""exit":0"#)).unwrap();
    let bad = regression();
    let findings = bad.findings();
    // Each changed verdict is found by the replay and by the described device.
    assert_eq!(findings.len(), 2 * text.matches(r#""exit":2"#).count());
    assert!(
        findings[0].evidence.contains("exit 2 instead of the recorded exit 0"),
        "{}",
        findings[0].evidence
    );
}

#[test]
fn no_agent_gets_less_time_than_a_device_refuses_orders_for() {
    let mut plan = search(500);
    plan.devices.retain(|device| device.id == "dell/idrac10-redfish");
    (plan.property, plan.action) = (Some(Property::EveryAction), Some(fencelab_suites::Action::Reboot));
    assert_clean(&run_plan(&plan, &mut |_| {}));
}
