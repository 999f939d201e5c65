//! Chosen cases of the built-in agents, in virtual time.

use std::path::Path;
use std::time::Duration;

use fencelab_devices::{DeviceSpec, Fault, Power};
use fencelab_suites::{AgentChoice, Plan, SearchEnd, Suite, run_plan};

use crate::plans::{assert_clean, plan, search};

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
fn the_cases_end_a_search_that_has_time_left() {
    let mut plan = Plan { budget: Some(Duration::from_secs(1_000_000)), ..search(40) };
    plan.devices.retain(|device| device.id == "generic/ipmi-2.0");
    let mut last = None;
    let report = run_plan(&plan, &mut |progress| last = Some((progress.cases, progress.planned)));
    assert_eq!((report.ended_by, report.cases(), last), (Some(SearchEnd::Cases), 40, Some((40, Some(40)))));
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
