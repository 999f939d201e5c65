//! What `check` learns from the installed `crm_simulate`.

use serde_json::{Value, json};

use crate::fixture::cibs::CIB;
use crate::fixture::{Exit, Fixture};

const CHECK: &str = "check --no-rehearsal input --json report.json";
const CLUSTER: &str = "pcs cluster setup grove alder birch
pcs resource create db ocf:pacemaker:Dummy
";
const VM: &str =
    "pcs stonith create vm external/libvirt hostlist=alder,birch hypervisor_uri=x pcmk_delay_max=9\n";

/// Returns the severity and the reason of each finding about failover.
fn failover_findings(fixture: &Fixture) -> Vec<String> {
    let report = fixture.read_json("report.json");
    let findings = report["findings"].as_array().unwrap().iter().filter(|it| it["kind"] == "no-failover");
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    findings.map(|it| format!("{}: {}", text(&it["severity"]), text(&it["reason"]))).collect()
}

#[test]
fn a_leftover_ban_fails_and_is_told_from_a_permanent_constraint() {
    let fixture = Fixture::new();
    let rest = "pcs resource ban db birch
        pcs resource create local ocf:pacemaker:Dummy
        pcs constraint location local avoids birch\n";
    fixture.write("input", [CLUSTER, VM, rest].concat());

    fixture.run(CHECK).assert_exit(Exit::Findings).assert_prints("pcs constraint delete cli-ban-db-on-birch");

    let [ban, bound] = &failover_findings(&fixture)[..] else { panic!("{:?}", failover_findings(&fixture)) };
    assert!(
        ban.starts_with("warning: If alder is lost, db stays down, because of the constraint cli-ban"),
        "{ban}"
    );
    assert!(
        bound.starts_with("note: If alder is lost, local stays down, because of the constraint loc"),
        "{bound}"
    );
}

#[test]
fn a_service_that_pacemaker_does_not_manage_is_no_pass() {
    for (command, cause) in [
        ("pcs property set maintenance-mode=true", "maintenance-mode is true"),
        ("pcs resource meta db is-managed=false", "does not recover db"),
    ] {
        let fixture = Fixture::new();
        fixture.write("input", [CLUSTER, VM, command].concat());

        fixture.run(CHECK).assert_exit(Exit::Findings).assert_prints(cause);
    }
}

#[test]
fn the_restart_that_follows_a_change_of_an_unfencing_device_stands_before_the_commands() {
    let fixture = Fixture::new();
    let disks = "pcs stonith create disks fence_scsi devices=/dev/sdb pcmk_host_list=alder,birch meta provides=unfencing";
    fixture.write("input", [CLUSTER, disks].concat());

    let run = fixture.run(CHECK);

    let (before, _) = run.stdout().split_once("pcs stonith update disks").unwrap();
    assert!(before.contains("CAUTION") && before.contains("restart db"), "{run}");
    assert_eq!(
        fixture.read_json("report.json")["plan"]["effect"]["disturbances"].as_array().unwrap().len(),
        1
    );
}

#[test]
fn fencing_is_enabled_only_if_that_fences_no_node() {
    let state = |id, history| {
        format!(
            "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' expected='member'>{history}</node_state>"
        )
    };
    let failed_stop =
        "<lrm id='2'><lrm_resources><lrm_resource id='db' class='ocf' provider='pacemaker' type='Dummy'>
        <lrm_rsc_op id='db_last_failure_0' operation_key='db_stop_0' operation='stop' transition-key='1:1:0:x'
        transition-magic='0:1;1:1:0:x' call-id='5' rc-code='1' op-status='0' interval='0'/>
        </lrm_resource></lrm_resources></lrm>";
    for (second, commands) in [
        (state(2, ""), json!(["pcs property set stonith-enabled=true"])),
        (state(2, failed_stop), json!([])),
        (String::new(), json!([])),
    ] {
        let fixture = Fixture::new();
        fixture
            .write("input", CIB.replace("<status/>", &format!("<status>{}{second}</status>", state(1, ""))));
        fixture.write(
            "more",
            "pcs resource create db ocf:pacemaker:Dummy\npcs property set stonith-enabled=false\n",
        );

        let run = fixture.run(&format!("{CHECK} more"));

        let plan = &fixture.read_json("report.json")["plan"];
        assert_eq!(plan["pcs"], commands, "{run}");
        assert_eq!(plan["decisions"].to_string().contains("fence n2 ("), commands == json!([]), "{run}");
    }
}

#[test]
fn quorum_is_not_enforced_while_that_would_stop_a_service() {
    let fixture = Fixture::new();
    let cib = CIB.replace("<cib ", "<cib have-quorum='0' ").replace(
        "<status/>",
        "<status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'/>\
         <node_state id='2' uname='n2' in_ccm='false' crmd='offline' join='down' expected='down'/></status>",
    );
    fixture.write("input", cib);
    fixture.write(
        "more",
        "pcs resource create db ocf:pacemaker:Dummy\npcs property set no-quorum-policy=ignore\n",
    );
    let nodes = String::from_iter((1..=2).map(|id| format!("node {{\nnodeid: {id}\nname: n{id}\n}}\n")));
    fixture.write(
        "conf",
        format!("quorum {{\nprovider: corosync_votequorum\ntwo_node: 1\n}}\nnodelist {{\n{nodes}}}\n"),
    );

    let run = fixture.run(&format!("{CHECK} more --corosync conf"));

    let plan = &fixture.read_json("report.json")["plan"];
    assert_eq!(plan["pcs"], json!([]), "{run}");
    assert!(plan["decisions"].to_string().contains("would stop db (n1)"), "{run}");
}

/// Returns the sample CIB with n1 online, and with n2 away and expected to be `member` or `down`.
fn with_absent_peer(expected: &str) -> String {
    let states = format!(
        "<status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'/>\
         <node_state id='2' uname='n2' in_ccm='false' crmd='offline' join='down' expected='{expected}'/></status>"
    );
    CIB.replace("<status/>", &states)
}

#[test]
fn a_fencing_that_waits_for_the_repair_stands_before_the_commands() {
    let fixture = Fixture::new();
    fixture.write("input", with_absent_peer("member"));
    fixture.write("more", "pcs constraint location bmc2 avoids n1\n");

    let run = fixture.run(&format!("{CHECK} more"));

    let (before, _) = run.stdout().split_once("    pcs constraint ").unwrap_or_else(|| panic!("{run}"));
    assert!(before.contains("CAUTION") && before.contains("fence n2"), "{run}");
}

#[test]
fn a_pass_says_that_the_peer_is_offline() {
    let fixture = Fixture::new();
    fixture.write("input", with_absent_peer("down"));
    fixture.write("more", "pcs resource create db ocf:pacemaker:Dummy\n");

    fixture.run(&format!("{CHECK} more")).assert_success().assert_prints("The status shows n2 as offline.");
}

#[test]
fn the_loss_of_a_remote_node_counts() {
    let fixture = Fixture::new();
    let remotes = "pcs resource create r1 ocf:pacemaker:remote
        pcs resource create r2 ocf:pacemaker:remote
        pcs constraint location db avoids alder birch
        pcs resource ban db r2\n";
    fixture.write("input", [CLUSTER, &VM.replace("birch", "birch,r1,r2"), remotes].concat());

    fixture.run(CHECK).assert_exit(Exit::Findings);

    let findings = failover_findings(&fixture);
    assert!(
        findings.iter().any(|it| it.starts_with("warning: If r1 is lost, db stays down")),
        "{findings:?}"
    );
}

#[test]
fn a_configuration_that_the_scheduler_refuses_is_no_pass() {
    let fixture = Fixture::new();
    let circle = "pcs resource create web ocf:pacemaker:Dummy
        pcs constraint order db then web
        pcs constraint order web then db\n";
    fixture.write("input", [CLUSTER, VM, circle].concat());

    fixture.run(CHECK).assert_exit(Exit::Untested).assert_prints("The services may not fail over");
}

#[test]
fn a_constraint_may_read_an_attribute_that_looks_like_a_secret() {
    let fixture = Fixture::new();
    let rest = "pcs node attribute alder hsm_token=1
        pcs node attribute birch hsm_token=1
        pcs constraint location db rule score=-INFINITY not_defined hsm_token\n";
    fixture.write("input", [CLUSTER, VM, rest].concat());

    fixture.run(CHECK).assert_success().assert_prints("recovers each enabled service");
}

#[test]
fn a_time_in_a_rule_may_have_blanks() {
    let fixture = Fixture::new();
    let rule = "pcs constraint location db rule score=-INFINITY '#uname' eq birch and date lt 2999-01-10 09:16:14 +01:00\n";
    fixture.write("input", [CLUSTER, VM, rule].concat());

    fixture.run(CHECK).assert_success();

    let findings = failover_findings(&fixture);
    assert!(
        findings.iter().any(|it| it.starts_with("note: If alder is lost, db stays down")),
        "{findings:?}"
    );
}
