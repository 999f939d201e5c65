//! The properties of an agent's conduct, with a real process that has one flaw or none.

use std::path::Path;

use fencelab_devices::{DeviceSpec, Fault};
use fencelab_suites::{AgentChoice, BreachClass, Plan, Property, Report, Suite, run_plan};

/// Returns a plan for `off` by the agent with this flaw.
fn plan(flaw: &str) -> Plan {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
    let device = DeviceSpec::load(&folder.join("../../transcripts/corpus/vmware/vcenter-rest")).unwrap();
    let mut plan = Plan::new(vec![device]);
    plan.agents = vec![AgentChoice::Path(folder.join("tests/liars/fence_untidy"))];
    plan.suites = vec![Suite::Properties];
    plan.environment.set("FLAW", flaw);
    plan
}

fn replay(flaw: &str, property: Property, fault: &str, call: Option<&str>) -> Report {
    let mut plan = plan(flaw);
    plan.property = Some(property);
    plan.faults = Some(Fault::parse_all(fault).unwrap());
    plan.details = call.into_iter().map(|detail| detail.parse().unwrap()).collect();
    run_plan(&plan, &mut |_| {})
}

#[track_caller]
fn assert_finds(report: &Report, class: BreachClass, evidence: &str) {
    let findings = report.findings();
    assert!(
        matches!(findings.as_slice(), [one] if one.class == class && one.evidence.contains(evidence)),
        "{:?}",
        report.cells
    );
}

#[track_caller]
fn assert_holds(report: &Report) {
    assert!(report.holds(), "{:?}", report.cells);
}

#[test]
fn a_wrong_login_shows_a_traceback() {
    let hunt = |flaw| {
        let mut plan = plan(flaw);
        plan.property = Some(Property::NoCrash);
        plan.power = Some(fencelab_devices::Power::On);
        plan.plugs = vec!["node1".to_owned()];
        // The healthy run, a wrong login and a closed connection.
        plan.cases = Some(3);
        run_plan(&plan, &mut |_| {})
    };
    let report = hunt("traceback");
    let sites: Vec<_> = report.findings().into_iter().filter_map(|finding| finding.crash_site()).collect();
    let refused = sites.iter().filter(|site| **site == "ValueError in ask of fence_untidy");
    assert_eq!(refused.count(), 1, "{sites:?}");
    assert_holds(&hunt(""));
}

#[test]
fn orders_are_counted_by_the_device() {
    let run = |flaw| replay(flaw, Property::NoExtraOrder, "", None);
    assert_finds(&run("twice"), BreachClass::ExtraOrder, "without checking the plug");
    assert_finds(&run("away"), BreachClass::WrongPlug, "off sent the power command on");
    assert_holds(&run(""));
}

#[test]
fn a_logout_must_follow_a_failure_too() {
    let run = |flaw| replay(flaw, Property::ClosesSessions, "error(http-500)@status", None);
    assert_finds(&run("session"), BreachClass::Leftover, "logs out only when nothing goes wrong");
    assert_holds(&run(""));
}

#[test]
fn files_and_programs_do_not_stay() {
    let run = |flaw| replay(flaw, Property::NoLeftovers, "error(http-500)@status", None);
    assert_finds(&run("file"), BreachClass::Leftover, "in its folder");
    assert_finds(&run("process"), BreachClass::Leftover, "\"sleep\" running");
    assert_holds(&run(""));
}

#[test]
fn sigterm_leaves_time_to_clean_up() {
    let run = |flaw| replay(flaw, Property::NoLeftovers, "drop@status,first=1", Some("terminated"));
    assert_finds(&run("no-handler"), BreachClass::Leftover, "ended by SIGTERM");
    assert_holds(&run(""));
}

#[test]
fn the_limit_of_the_metadata_is_not_outlasted() {
    let report = replay("late", Property::MeetsDeadline, "drop", Some("killed-at-limit"));
    assert_finds(&report, BreachClass::Hang, "1.0 s that its metadata states");
    assert_holds(&replay("", Property::MeetsDeadline, "", None));
}

/// cargo exempts our tests from that rule, so this test starts itself again as any other program would run.
#[test]
fn a_program_that_cannot_make_a_sandbox_gets_no_pass() {
    const EXEMPTION: &str = "FENCELAB_OWN_TESTS";
    if std::env::var_os(EXEMPTION).is_some() {
        let mut again = std::process::Command::new(std::env::current_exe().unwrap());
        again.args(["--exact", "conduct::a_program_that_cannot_make_a_sandbox_gets_no_pass"]);
        let ran = fencelab_peers::run(again.env_remove(EXEMPTION));
        return assert!(ran.text().contains("1 passed"), "{}", ran.text());
    }

    let report = run_plan(&plan("none"), &mut |_| {});

    assert!(!report.holds());
    assert!(format!("{report:?}").contains("run_helper"), "{report:?}");
}
