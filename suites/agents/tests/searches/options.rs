//! Tests `obeys-options` with built-in agents that misread one line of their input.

use std::path::Path;
use std::sync::Arc;

use fencelab_agents::{Invocation, Outcome};
use fencelab_devices::{Fault, corpus};
use fencelab_link::World;
use fencelab_suites::{Action, AgentUnderTest, BreachClass, Finding, Plan, Property, Suite, run_plan};

/// An agent and its device.
type AgentPair = (&'static str, &'static str);

const VIRSH: AgentPair = ("fence_virsh", "libvirt/virsh");
const IPMI: AgentPair = ("fence_ipmilan", "generic/ipmi-2.0");
const REDFISH: AgentPair = ("fence_redfish", "generic/redfish");
const SNMP: AgentPair = ("fence_apc_snmp", "apc/rpdu");
const APC: AgentPair = ("fence_apc", "apc/rpdu-cli");

/// The start of the lines that an agent misreads, and what it reads instead.
type Misreading = (&'static str, &'static str);

/// Runs the built-in agent of its name. The flaw follows the name, because an agent is a plain function.
fn flawed(invocation: &Invocation, world: &mut dyn World) -> Outcome {
    let mut parts = invocation.program.split('|');
    let [program, start, instead] = [(); 3].map(|()| parts.next().unwrap());
    let read = |line| if str::starts_with(line, start) { instead } else { line };
    let stdin = invocation.stdin.as_ref().map(|text| text.lines().map(read).collect::<Vec<_>>().join("\n"));
    let invocation = Invocation { program: program.to_owned(), stdin, ..invocation.clone() };
    fencelab_agents::run(&invocation, world)
}

fn plan((agent, device): AgentPair, (start, instead): Misreading, action: Action) -> Plan {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
    let mut plan = Plan::new(vec![corpus::find(&root, device).unwrap()]);
    plan.agents = Vec::new();
    plan.subjects =
        vec![Arc::new(AgentUnderTest::in_process(&format!("{agent}|{start}|{instead}"), flawed).unwrap())];
    plan.suites = vec![Suite::Properties];
    plan.property = Some(Property::ObeysOptions);
    plan.action = Some(action);
    plan.cases = Some(45);
    plan
}

fn findings(plan: &Plan) -> Vec<Finding> {
    run_plan(plan, &mut |_| {}).findings().into_iter().cloned().collect()
}

#[test]
fn each_misread_option_is_found_and_named() {
    let flaws: [(AgentPair, Misreading, Action, &str); 23] = [
        (VIRSH, ("missing_as_off=0", "missing_as_off=1"), Action::Off, "with missing_as_off=0"),
        (VIRSH, ("missing_as_off=no", "missing_as_off=1"), Action::Status, "with missing_as_off=no"),
        (SNMP, ("missing_as_off=1", ""), Action::Status, "with missing_as_off=1"),
        (VIRSH, ("missing_as_off=true", ""), Action::Off, "with missing_as_off=true"),
        (REDFISH, ("delay=", ""), Action::Reboot, "with delay=5"),
        (REDFISH, ("inet6_only=off", "ipport=1"), Action::Status, "with inet6_only=off"),
        (IPMI, ("lanplus=yes", "lanplus=0"), Action::Status, "with lanplus=yes"),
        (IPMI, ("lanplus=0", "lanplus=1"), Action::Status, "with lanplus=0"),
        (IPMI, ("method=onoff", "method=cycle"), Action::Reboot, "with method=onoff"),
        (IPMI, ("ipaddr=", ""), Action::Monitor, "with the old names of options"),
        (IPMI, ("password_script=", "password=other"), Action::Status, "with password_script"),
        (REDFISH, ("redfish_uri=", "redfish_uri=/other"), Action::Off, "with redfish_uri=/redfish/v1"),
        (APC, ("ssh=0", "ipport=1"), Action::Status, "with ssh=0"),
        (SNMP, ("plug_separator=", ""), Action::Off, "with plug_separator=+"),
        (SNMP, ("separator=", ""), Action::List, "with separator=+"),
        (SNMP, ("power_timeout=2", "power_timeout=20"), Action::Off, "with power_timeout=2"),
        (SNMP, ("power_timeout=4", ""), Action::Off, "with power_timeout=4"),
        (SNMP, ("disable_timeout=false", ""), Action::Off, "with disable_timeout=false"),
        (SNMP, ("power_wait=", ""), Action::Reboot, "with power_wait="),
        (SNMP, ("stonith_status_sleep=", ""), Action::Off, "with stonith_status_sleep="),
        (SNMP, ("retry_on=3", ""), Action::On, "with retry_on=3"),
        (SNMP, ("retry_on=0", ""), Action::On, "with retry_on=0"),
        (VIRSH, ("shell_timeout=", "shell_timeout=1"), Action::Status, "with shell_timeout="),
    ];
    let missed = flaws.into_iter().filter_map(|(pair, flaw, action, condition)| {
        let conditions: Vec<String> =
            findings(&plan(pair, flaw, action)).into_iter().map(|it| it.condition).collect();
        (!conditions.iter().any(|it| it.contains(condition))).then(|| format!("{flaw:?}: {conditions:?}"))
    });
    assert_eq!(missed.collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn an_agent_that_reads_every_line_has_no_finding() {
    for pair in [VIRSH, IPMI, REDFISH, SNMP, APC] {
        for action in [Action::Off, Action::On, Action::Status] {
            let report = run_plan(&plan(pair, ("no line", ""), action), &mut |_| {});
            assert!(report.holds(), "{pair:?} {action}: {:?}", report.findings());
        }
    }
}

#[test]
fn a_status_must_not_wait_for_the_delay() {
    fn waits(invocation: &Invocation, world: &mut dyn World) -> Outcome {
        if invocation.stdin.as_deref().is_some_and(|stdin| stdin.contains("delay=8")) {
            world.sleep(std::time::Duration::from_secs(8));
        }
        fencelab_agents::run(invocation, world)
    }
    let mut plan = plan(SNMP, ("no line", ""), Action::Status);
    plan.subjects = vec![Arc::new(AgentUnderTest::in_process(SNMP.0, waits).unwrap())];
    assert_eq!(findings(&plan).into_iter().map(|it| it.condition).collect::<Vec<_>>(), ["with delay=8"]);
}

#[test]
fn one_flag_of_many_gives_one_finding_that_can_be_replayed() {
    let mut plan = plan(REDFISH, ("inet6_only=0", "ipport=1"), Action::Status);
    plan.property = None;
    plan.cases = Some(150);
    let [finding] = findings(&plan).try_into().unwrap();
    assert_eq!((finding.check.as_str(), finding.condition.as_str()), ("obeys-options", "with inet6_only=0"));
    plan.property = Some(Property::ObeysOptions);
    plan.faults = Some(Fault::parse_all("").unwrap());
    plan.options.insert("inet6_only".to_owned(), "0".to_owned());
    assert_eq!(findings(&plan).into_iter().map(|it| it.id).collect::<Vec<_>>(), [finding.id]);
}

#[test]
fn a_false_off_that_an_option_causes_is_a_lie() {
    let found = findings(&plan(VIRSH, ("missing_as_off=0", "missing_as_off=1"), Action::Off));
    assert_eq!(found.into_iter().map(|it| it.class).collect::<Vec<_>>(), [BreachClass::Lie]);
}
