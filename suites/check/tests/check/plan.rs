//! Tests of the one plan: what it merges, what it refuses, and in which order it stands.

use fencelab_check::{CheckInput, CheckReport, CheckVerdict, FindingKind, InputReader, known_agent};
use fencelab_cib::Element;

use crate::common::{MISTAKES, check, edit_example, fill_placeholders, kinds, run_check, seeded_pairs};
use crate::pcs;

pub(crate) const PAIR: &str = "pcs cluster setup grove alder birch\n";
pub(crate) const PDU: &str = "pcs stonith create pdu fence_apc_snmp ip=192.0.2.9 community=c";

pub(crate) fn check_text(text: &str) -> CheckReport {
    let mut reader = InputReader::default();
    reader.add_stream("test", text.as_bytes()).unwrap();
    check(reader.finish().unwrap(), &known_agent, &jiff::ZonedDateTime::default()).unwrap()
}

/// Applies the plan once, with the model of pcs. Returns the story if the cluster does not pass then.
fn failure_of_plan(edits: &str) -> Option<String> {
    let mut cib = edit_example(edits);
    let report = run_check(cib.clone(), None);
    for command in fill_placeholders(&report.plan.commands.pcs) {
        pcs::apply(&mut cib, &pcs::words(&command));
    }
    let after = run_check(cib, None);
    (after.verdict != CheckVerdict::Passed).then(|| format!("{edits}\n{report}\nleaves {}", kinds(&after)))
}

#[test]
fn one_plan_repairs_each_planted_mistake() {
    let failures = Vec::from_iter(MISTAKES.iter().filter_map(|(edits, _)| failure_of_plan(edits)));
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

#[test]
fn one_plan_repairs_pairs_of_mistakes() {
    let failures = Vec::from_iter(seeded_pairs(20).iter().filter_map(|edits| failure_of_plan(edits)));
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

#[test]
fn two_fixes_of_one_option_become_one_command() {
    let report =
        check_text(&format!("pcs cluster setup shop n1 n2 n3\n{PDU} 'pcmk_host_map=n1:1;n2:2;node3:3'\n"));

    assert_eq!(
        report.plan.commands.pcs,
        [r"pcs stonith update pdu pcmk_host_map=n1:1\;n2:2\;n3:<PLUG1 for=n3>"]
    );
    assert_eq!(report.plan.fixes, ["unfenceable-node", "unknown-node"]);
    assert_eq!(report.plan.placeholders, ["<PLUG1 for=n3>"]);
}

#[test]
fn fencing_is_enabled_last() {
    let report = run_check(edit_example("stonith-enabled value=false | bmc1-delay -"), None);

    let commands = report.plan.commands.pcs;
    assert_eq!(commands[0], "pcs stonith update bmc1 pcmk_delay_base=15s");
    assert_eq!(commands.last().unwrap(), "pcs property set stonith-enabled=true");
}

#[test]
fn fencing_is_not_enabled_while_a_node_lacks_a_device() {
    let disabled = "pcs property set stonith-enabled=false\n";
    let whole = "stonith-enabled value=false | resources - | constraints - | fencing-topology -";
    for report in [
        check_text(&format!("{PAIR}{disabled}")),
        check_text(&format!(
            "{PAIR}{disabled}pcs stonith create none fence_dummy pcmk_host_list=alder,birch\n"
        )),
        run_check(edit_example(whole), None),
    ] {
        assert!(!report.to_string().contains("stonith-enabled=true"), "{report}");
        assert!(report.plan.decisions.last().unwrap().contains("working fence device"), "{report}");
    }
}

#[test]
fn a_health_rule_is_never_deleted() {
    let unhealthy = "nodes + <node id='3' uname='n3'><instance_attributes id='a'><nvpair id='h' name='#health-x' value='-1000000'/></instance_attributes></node>";
    let rule = "constraints + <rsc_location id='health' rsc-pattern='.*'><rule id='r' score='-INFINITY'>\
                <expression id='e' attribute='maintained' operation='not_defined'/></rule></rsc_location>";
    for edits in [rule.to_owned(), format!("{rule} | {unhealthy}")] {
        let report = run_check(edit_example(&edits), None);

        assert!(!report.to_string().contains("delete health"), "{report}");
        assert!(report.plan.decisions.iter().any(|it| it.contains("the constraint health")), "{report}");
    }
}

#[test]
fn a_fix_that_would_cost_quorum_is_not_printed() {
    let nodes = String::from_iter((1..=3).map(|id| format!("node {{\nnodeid: {id}\nname: n{id}\n}}\n")));
    let conf =
        format!("quorum {{\nprovider: corosync_votequorum\nexpected_votes: 4\n}}\nnodelist {{\n{nodes}}}\n");
    let ignore = "cib-bootstrap-options + <nvpair id='q' name='no-quorum-policy' value='ignore'/>";

    let report = run_check(edit_example(&format!("{} | {ignore}", crate::THIRD_NODE)), Some(&conf));

    assert_eq!((kinds(&report).as_str(), report.plan.commands.pcs.len()), ("unsafe-option", 0), "{report}");
}

#[test]
fn an_accepted_finding_is_not_in_the_plan() {
    let cib = edit_example("bmc1-delay - | bmc2-options + <nvpair id='o' name='colour' value='red'/>");
    let input = CheckInput {
        cib: Some(cib),
        accepted: vec!["fence-race".parse().unwrap()],
        is_of_this_node: true,
        ..CheckInput::default()
    };

    let report = check(input, &known_agent, &jiff::ZonedDateTime::default()).unwrap();

    assert_eq!(report.plan.commands.pcs, ["pcs stonith update bmc2 colour="]);
}

#[test]
fn the_path_of_a_system_is_moved_out_of_redfish_uri() {
    let device = |node: &str, more: &str| {
        format!(
            "pcs stonith create {node} fence_redfish ip=192.0.2.9 username=u password=p redfish_uri=/redfish/v1/Systems/{node} pcmk_host_list={node} {more}\n"
        )
    };

    let report = check_text(&[PAIR, &device("alder", "pcmk_delay_base=9s"), &device("birch", "")].concat());

    assert_eq!(kinds(&report), "invalid-value", "{report}");
    assert_eq!(
        report.plan.commands.pcs[0],
        "pcs stonith update alder redfish_uri= systems_uri=/redfish/v1/Systems/alder"
    );
}

#[test]
fn a_second_rule_of_a_resource_has_the_id_that_pcs_gives_it() {
    let rule = |value| format!("pcs constraint location pdu rule score=-INFINITY '#uname' eq {value}\n");
    let text = format!(
        "{PAIR}{PDU} 'pcmk_host_map=alder:1;birch:2' pcmk_delay_max=9\npcs constraint location pdu prefers alder=5\n"
    );

    let report = check_text(&[text, rule("gone"), rule("birch")].concat());

    assert_eq!(report.plan.commands.pcs, ["pcs constraint delete location-pdu-1"], "{report}");
}

#[test]
fn a_pass_shows_no_note_that_needs_no_action() {
    let report = check_text(&format!("{PAIR}{PDU} 'pcmk_host_map=alder:1;birch:2' pcmk_delay_max=9\n"));

    assert!(report.findings.iter().any(|finding| finding.kind == FindingKind::LyingAgent), "{report}");
    assert!(!report.to_string().contains("note:"), "{report}");
}

#[test]
fn a_file_system_on_drbd_needs_an_order_and_a_colocation() {
    const ORDER: &str = "pcs constraint order promote data-clone then start share";
    const COLOCATION: &str = "pcs constraint colocation add share with Promoted data-clone";
    let cluster = format!(
        "{PAIR}{PDU} 'pcmk_host_map=alder:1;birch:2' pcmk_delay_max=9
        pcs resource create data ocf:linbit:drbd drbd_resource=r0 promotable
        pcs resource create vip IPaddr2 ip=192.0.2.50
        pcs resource create fs Filesystem device=/dev/drbd0 directory=/srv fstype=xfs --group share\n"
    );
    let through_vip = "pcs constraint order promote data-clone then start vip\npcs constraint order vip then share\n\
        pcs constraint colocation add vip with Promoted data-clone\npcs constraint colocation add share with vip";
    let sets = "pcs constraint order set data-clone action=promote set fs\n\
        pcs constraint colocation set data-clone role=Promoted set fs";
    for (constraints, expected) in [
        (String::new(), &[ORDER, COLOCATION][..]),
        (ORDER.to_owned(), &[COLOCATION]),
        (format!("{COLOCATION}\npcs constraint order data-clone then share"), &[ORDER]),
        (format!("{ORDER}\npcs constraint colocation add share with data-clone"), &[COLOCATION]),
        (format!("{ORDER}\n{COLOCATION}"), &[]),
        (through_vip.to_owned(), &[]),
        (sets.to_owned(), &[]),
    ] {
        let report = check_text(&format!("{cluster}{constraints}\n"));

        assert_eq!(report.plan.commands.pcs, expected, "{constraints}\n{report}");
        assert_eq!(report.verdict == CheckVerdict::Passed, expected.is_empty(), "{constraints}\n{report}");
    }
}

#[test]
fn a_volume_group_on_drbd_needs_them_too_and_so_does_its_file_system() {
    const ORDER: &str = "pcs constraint order promote data-clone then start vg";
    const COLOCATION: &str = "pcs constraint colocation add vg with Promoted data-clone";
    const FS_ORDER: &str = "pcs constraint order start vg then start fs";
    const FS_COLOCATION: &str = "pcs constraint colocation add fs with Started vg";
    const OTHER_MOUNT: &str = "pcs resource create other Filesystem device=/dev/drbd0 directory=/o fstype=xfs
        pcs constraint order promote data-clone then start other
        pcs constraint colocation add other with Promoted data-clone";
    for (group, device) in
        [("LVM-activate vgname=my-vg", "/dev/my-vg/lv"), ("LVM volgrpname=my-vg", "/dev/mapper/my--vg-lv")]
    {
        let cluster = format!(
            "{PAIR}{PDU} 'pcmk_host_map=alder:1;birch:2' pcmk_delay_max=9
            pcs resource create data ocf:linbit:drbd drbd_resource=r0 promotable
            pcs resource create vg {group}
            pcs resource create fs Filesystem device={device} directory=/srv fstype=xfs\n"
        );
        for (constraints, expected, passes) in [
            (&[ORDER, COLOCATION, FS_ORDER, FS_COLOCATION][..], &[][..], true),
            (&[COLOCATION, FS_ORDER, FS_COLOCATION], &[ORDER], false),
            (&[ORDER, FS_ORDER, FS_COLOCATION], &[COLOCATION], false),
            (&[ORDER, COLOCATION], &[FS_ORDER, FS_COLOCATION], false),
            // Nothing shows that the group is on DRBD, so the administrator decides.
            (&[FS_ORDER, FS_COLOCATION], &[], false),
            // DRBD holds something else, or it lies on the group.
            (&[OTHER_MOUNT, COLOCATION], &[], true),
            (&["pcs constraint order vg then data-clone"], &[], true),
        ] {
            let report = check_text(&format!("{cluster}{}\n", constraints.join("\n")));

            assert_eq!(report.plan.commands.pcs, expected, "{constraints:?}\n{report}");
            assert_eq!(report.verdict == CheckVerdict::Passed, passes, "{constraints:?}\n{report}");
        }
    }
}

/// Returns a cluster of nodes with one PDU and without levels.
fn with_one_pdu(count: usize) -> Element {
    let nodes = String::from_iter((1..=count).map(|id| format!("<node id='{id}' uname='n{id}'/>")));
    let map = Vec::from_iter((1..=count).map(|id| format!("n{id}:{id}"))).join(";");
    let options =
        format!("<nvpair name='ip' value='192.0.2.9'/><nvpair name='pcmk_host_map' value='{map}'/>");
    let pdu = format!(
        "<primitive id='pdu' class='stonith' type='fence_apc_snmp'><instance_attributes>{options}</instance_attributes></primitive>"
    );
    Element::parse(&format!(
        "<cib><configuration><nodes>{nodes}</nodes><resources>{pdu}</resources></configuration></cib>"
    ))
    .unwrap()
}

#[test]
fn the_worst_time_includes_the_retry_from_an_equal_member() {
    for (count, seconds) in [(2, 60), (3, 120), (9, 120)] {
        let report = run_check(with_one_pdu(count), None);
        assert_eq!(report.nodes[0].worst_seconds, Some(seconds), "{count} nodes");
    }
}

#[test]
fn the_quorum_model_is_asked_about_the_loss_of_each_node() {
    let device = "device {\nmodel: net\nvotes: 1\n}";
    for (votes, options, expected) in [
        (&[1, 1, 1][..], "", &[][..]),
        (&[1, 1, 1], "expected_votes: 4", &["n1", "n2", "n3"]),
        (&[3, 1, 1, 1], "", &["n1"]),
        (&[1, 1, 1, 1], "", &[]),
        (&[1, 1], "auto_tie_breaker: 1\nauto_tie_breaker_node: highest", &["n2"]),
        (&[1, 1], device, &[]),
    ] {
        let node = |(id, votes)| format!("node {{\nnodeid: {id}\nname: n{id}\nquorum_votes: {votes}\n}}\n");
        let nodes = String::from_iter((1..).zip(votes).map(node));
        let conf =
            format!("quorum {{\nprovider: corosync_votequorum\n{options}\n}}\nnodelist {{\n{nodes}}}\n");

        let report = run_check(with_one_pdu(votes.len()), Some(&conf));

        let vital = report.nodes.iter().filter(|node| node.others_keep_quorum == Some(false));
        assert_eq!(Vec::from_iter(vital.map(|node| node.name.as_str())), expected, "{votes:?} {options}");
        assert_eq!(kinds(&report).contains("no-quorum"), !expected.is_empty(), "{report}");
    }
}

#[test]
fn no_command_rests_on_a_trial_node() {
    let mut text = "pcs cluster setup grove alder birch cedar\n".to_owned();
    for (number, node) in ["cedar", "birch", "alder"].into_iter().enumerate() {
        text += &format!(
            "pcs stonith create helper{number} external/helper\npcs stonith level add 1 {node} helper{number}\n\
             pcs stonith create bmc{number} fence_ipmilan ip=192.0.2.1{number} lanplus=1 pcmk_host_list={node}\n\
             pcs stonith level add 2 {node} bmc{number}\n"
        );
    }

    let commands = check_text(&text).plan.commands.pcs;

    assert_eq!(
        commands,
        [0, 1, 2].map(|number| format!(
            "pcs stonith update helper{number} pcmk_host_list=<NODE{} for=helper{number}>",
            number + 1
        ))
    );
}

#[test]
fn two_nodes_stop_ignoring_quorum_only_if_one_is_known_to_keep_it() {
    let ignore = "cib-bootstrap-options + <nvpair id='q' name='no-quorum-policy' value='ignore'/>";

    let report = run_check(edit_example(ignore), None);

    assert_eq!((kinds(&report).as_str(), report.plan.commands.pcs.len()), ("fence-loop", 0), "{report}");
}

#[test]
fn a_cluster_file_system_freezes_without_quorum() {
    let ignore = "cib-bootstrap-options + <nvpair id='q' name='no-quorum-policy' value='ignore'/>";
    let dlm = "resources + <clone id='c'><primitive id='dlm' class='ocf' provider='pacemaker' type='controld'/></clone>";
    for (service, policy) in [("", "stop"), (dlm, "freeze")] {
        let report = run_check(edit_example(&format!("{} | {ignore} | {service}", crate::THIRD_NODE)), None);

        assert_eq!(
            report.plan.commands.pcs,
            [format!("pcs property set no-quorum-policy={policy}")],
            "{report}"
        );
    }
}

#[test]
fn a_device_gets_the_node_that_both_its_name_and_its_constraint_show() {
    let bmc = |id: &str, number, avoided| {
        format!(
            "pcs stonith create {id} fence_ipmilan ip=192.0.2.{number} lanplus=1 pcmk_delay_max=9
            pcs constraint location {id} avoids {avoided}\n"
        )
    };
    for (ids, expected) in [
        (["bmc-alder", "bmc-birch"], &["alder", "birch"][..]),
        (["bmc-birch", "bmc-alder"], &[]),
        (["one", "two"], &["<NODE1 for=one>", "<NODE2 for=two>"]),
    ] {
        let report = check_text(&[PAIR, &bmc(ids[0], 1, "alder"), &bmc(ids[1], 2, "birch")].concat());

        let values = report.plan.commands.pcs.iter().filter_map(|it| it.split_once("pcmk_host_list="));
        assert_eq!(Vec::from_iter(values.map(|(_, value)| value)), expected, "{report}");
    }
}

#[test]
fn a_plan_that_still_has_its_placeholders_does_not_pass() {
    let cluster = format!("pcs cluster setup shop n1 n2 n3\n{PDU} 'pcmk_host_map=n1:1;n2:2;node3:3'\n");

    let report = check_text(&(cluster.clone() + &check_text(&cluster).plan.commands.pcs.join("\n")));

    assert_ne!(report.verdict, CheckVerdict::Passed, "{report}");
    assert!(report.to_string().contains("still has the placeholder"), "{report}");
}

#[test]
fn only_a_misspelled_option_is_removed_if_the_cluster_may_have_another_agent() {
    let cluster = format!("{PAIR}{PDU} 'pcmk_host_map=alder:1;birch:2' pcmk_delay_max=9");
    for (option, expected) in [
        ("timeout=90", &[][..]),
        ("power_timout=90", &["pcs stonith update pdu power_timout= power_timeout=90"]),
        ("pasword=abc", &["pcs stonith update pdu pasword= password=<VALUE1 for=pdu>"]),
    ] {
        let report = check_text(&format!("{cluster} {option}\n"));

        assert_eq!(kinds(&report), "unknown-option", "{report}");
        assert_eq!(report.plan.commands.pcs, expected, "{report}");
    }
}

#[test]
fn a_misspelled_node_is_not_blamed_on_sbd() {
    let report = check_text(
        "node alder\nnode birch\nprimitive vm stonith:external/libvirt params hostlist=alder,birhc hypervisor_uri=x
        property cib-bootstrap-options: have-watchdog=true\n",
    );

    assert!(
        !report.answer().why.contains("sbd") && report.plan.commands.pcs[0].contains("hostlist="),
        "{report}"
    );
}

#[test]
fn an_old_stack_gets_no_advice_that_it_cannot_follow() {
    for old in ["dc-version=1.1.6", "dc-version=1.1.12 cluster-infrastructure=openais"] {
        let report = check_text(&format!(
            "node alder\nnode birch\nprimitive vm stonith:external/libvirt params hostlist=alder,birch hypervisor_uri=x
            property cib-bootstrap-options: no-quorum-policy=ignore {old}\n"
        ));

        let decisions = report.plan.decisions.join("\n");
        assert!(
            decisions.contains("Keep that policy") && decisions.contains("upgrade Pacemaker"),
            "{report}"
        );
        assert!(!report.to_string().contains("no-quorum-policy=stop"), "{report}");
    }
}

#[test]
fn a_probe_that_an_old_version_recorded_as_an_error_is_no_failure() {
    for (code, expected) in [(7, ""), (1, "failed-device")] {
        let edits = format!(
            "status + <node_state id='2' uname='n2'><lrm><lrm_resources><lrm_resource id='bmc1'>\
             <lrm_rsc_op id='p' operation='monitor' interval='0' call-id='2' rc-code='{code}' op-status='4'/>\
             </lrm_resource></lrm_resources></lrm></node_state>"
        );

        assert_eq!(kinds(&run_check(edit_example(&edits), None)), expected);
    }
}

#[test]
fn a_fixed_plug_is_removed_before_another_node_gets_the_device() {
    let report =
        run_check(edit_example("pdu-a-options + <nvpair id='p' name='port' value='1'/> | n2-2 -"), None);

    assert_eq!(
        report.plan.commands.pcs,
        ["pcs stonith update pdu-a port=", "pcs stonith level add 2 n2 pdu-a pdu-b"],
        "{report}"
    );
}
