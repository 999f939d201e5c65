//! Checks of whole configurations. The example `apply_fixes` applies the fixes with pcs and crmsh.

#[path = "../common/mod.rs"]
mod common;
mod input;
mod reports;

mod accounted;
mod addresses;
mod advice;
mod fixes;
mod guides;
mod harm;
mod known_bugs;
mod logs;
mod pasted;
mod pcs;
mod placement;
mod plan;
mod sbd;
mod slips;
mod storage;
mod versions;

use common::{MISTAKES, edit_example, kinds, run_check};
use fencelab_check::{CheckVerdict, FindingKind, NodeFenceability, Severity};
use fencelab_cib::agent::AgentMetadata;
use fencelab_cib::{Element, cman};

const THIRD_NODE: &str = "nodes + <node id='3' uname='n3'/> | pdu-a-hosts value=n1:1;n2:2;n3:3 | pdu-b-hosts value=n1:5;n2:6;n3:7 | \
                          fencing-topology + <fencing-level id='l' target='n3' index='1' devices='pdu-a,pdu-b'/>";

#[test]
fn each_planted_mistake_is_found_and_has_a_fix() {
    let mut wrong = Vec::new();
    for (edits, expected) in MISTAKES {
        let report = run_check(edit_example(edits), None);
        let mut counted = report.findings.iter().filter(|finding| finding.severity != Severity::Note);
        if kinds(&report) != *expected
            || report.verdict != CheckVerdict::Failed
            || counted.any(|it| !it.planned)
        {
            wrong.push(format!("{edits}\nexpected: {expected}\n{report}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn sound_configurations_have_no_findings() {
    for edits in [
        "",
        "pdu-a-hosts value=N1=1 N2=2",
        "bmc1-ip name=ipaddr | bmc1-username name=login",
        "bmc1-delay name=delay | bmc1-delay value=15",
        "bmc1-delay name=pcmk_delay_max",
        "bmc1-delay value=n1:15s;n2:0",
        "bmc1-delay - | cib-bootstrap-options + <nvpair id='p' name='priority-fencing-delay' value='15'/> | \
         configuration + <rsc_defaults><meta_attributes id='m'><nvpair id='q' name='priority' value='1'/></meta_attributes></rsc_defaults>",
        "bmc2-ip value=192.0.2.101 | bmc2-options + <nvpair id='p' name='ipport' value='8443'/>",
        "bmc2-hosts -",
        "bmc2-options + <nvpair id='t' name='power_timeout' value='600'/>",
        "resources + <bundle id='web'/> | nodes + <node id='web-0' uname='web-0' type='remote'/>",
        "bmc2-options + <nvpair id='t' name='power_timeout' value='90'/> | bmc2-options + <nvpair id='u' name='pcmk_reboot_timeout' value='3m'/>",
        "resources + <primitive id='vm' class='ocf' provider='heartbeat' type='VirtualDomain'><meta_attributes id='m'>\
         <nvpair id='g' name='remote-node' value='guest'/></meta_attributes></primitive>",
    ] {
        let report = run_check(edit_example(edits), None);
        assert!(report.findings.is_empty() && report.verdict == CheckVerdict::Passed, "{edits}\n{report}");
    }
}

#[test]
fn what_cannot_be_evaluated_is_unknown() {
    use NodeFenceability::{Unknown, Yes};
    for (edits, expected, second_node) in [
        ("pdu-a-hosts -", "unknown-targets", Yes),
        ("bmc2 type=fence_mine", "unknown-agent", Yes),
        ("bmc2 type=fence_kdump_fencelab | n2-2 -", "unfenceable-node unknown-agent", NodeFenceability::No),
        (
            "bmc2 type=external/mine | bmc2-hosts - | n2-2 -",
            "single-failure unknown-targets unknown-agent",
            Unknown,
        ),
        ("bmc2-not-on-n2 node=n1 | bmc2-not-on-n2 score=many", "not-evaluated", Unknown),
        ("n2-2 index=first", "not-evaluated", Unknown),
        ("stonith-timeout value=long", "not-evaluated", Yes),
        (
            "n2-1 - | n2-2 - | bmc2-not-on-n2 - | bmc2 - | pdu-a-hosts value=n1:1 | pdu-b-hosts value=n1:5 | \
          cib-bootstrap-options + <nvpair id='w' name='stonith-watchdog-timeout' value='soon'/>",
            "not-evaluated",
            Unknown,
        ),
    ] {
        let report = run_check(edit_example(edits), None);
        assert_eq!(
            (kinds(&report).as_str(), report.nodes[1].fenceable),
            (expected, second_node),
            "{edits}\n{report}"
        );
        assert_ne!(report.verdict, CheckVerdict::Passed);
    }
    assert_eq!(run_check(edit_example("nodes -"), None).verdict, CheckVerdict::Unknown);
}

#[test]
fn priorities_prevent_a_race_only_if_they_always_leave_one_node_ahead() {
    let priorities = "resources + <primitive id='db' class='ocf'/> | resources + <primitive id='web' class='ocf'/> | \
        cib-bootstrap-options + <nvpair id='p' name='priority-fencing-delay' value='15'/> | \
        configuration + <rsc_defaults><meta_attributes id='m'><nvpair id='q' name='priority' value='1'/></meta_attributes></rsc_defaults>";
    // Each node can run one service and two of the four devices.
    for (delay, expected) in
        [("bmc1-delay -", "fence-race"), ("bmc1-delay value=15s", "fence-race"), ("bmc1-delay value=5s", "")]
    {
        let report = run_check(edit_example(&format!("{delay} | {priorities}")), None);
        assert_eq!(kinds(&report), expected, "{delay}\n{report}");
    }
}

#[test]
fn with_corosync_the_times_also_count_from_the_failure() {
    let nodes =
        "node {\nnodeid: 1\nname: n1\nring0_addr: a\n}\nnode {\nnodeid: 2\nname: n2\nring0_addr: b\n}";
    let conf = format!(
        "totem {{\ntoken: 30000\n}}\nquorum {{\nprovider: corosync_votequorum\ntwo_node: 1\n}}\nnodelist {{\n{nodes}\n}}\n"
    );

    let node = &run_check(edit_example(""), Some(&conf)).nodes[0];

    assert_eq!((node.best_from_failure_seconds, node.worst_from_failure_seconds), (Some(82), Some(261)));
    assert!(node.summary().ends_with("(82 to 261 s after its failure)"));
}

#[test]
fn corosync_decides_whether_two_nodes_race() {
    let ignore =
        "bmc1-delay - | cib-bootstrap-options + <nvpair id='q' name='no-quorum-policy' value='ignore'/>";
    let device = "device {\nmodel: net\nvotes: 1\nnet {\nhost: q\nalgorithm: ffsplit\n}\n}";
    for (edits, quorum, expected) in [
        ("bmc1-delay -", "two_node: 1", "fence-race"),
        ("bmc1-delay -", "auto_tie_breaker: 1", "no-quorum"),
        ("bmc1-delay -", device, ""),
        (ignore, device, "fence-race fence-loop"),
        ("", "", "no-quorum"),
        ("", "two_node: 1\nwait_for_all: 0", "fence-loop"),
        ("", "two_node: maybe", "not-evaluated"),
        ("nodes -", "two_node: 1", ""),
    ] {
        let nodes =
            "node {\nnodeid: 1\nname: n1\nring0_addr: a\n}\nnode {\nnodeid: 2\nname: n2\nring0_addr: b\n}";
        let conf =
            format!("quorum {{\nprovider: corosync_votequorum\n{quorum}\n}}\nnodelist {{\n{nodes}\n}}\n");
        let report = run_check(edit_example(edits), Some(&conf));
        assert_eq!(
            (kinds(&report).as_str(), report.nodes.len()),
            (expected, 2),
            "{edits} {quorum}\n{report}"
        );
    }
}

#[test]
fn a_device_that_one_peer_alone_can_run_is_a_single_failure() {
    let ban = "constraints + <rsc_location id='c' rsc='pdu-a' node='n2' score='-INFINITY'/>";
    let report = run_check(edit_example(&format!("{THIRD_NODE} | {ban}")), None);
    let finding =
        report.findings.iter().find(|it| it.reason.starts_with("If n1 is down, nothing can fence n3"));
    assert_eq!(finding.unwrap().fix.pcs, ["pcs constraint delete c"]);
}

/// A BMC needs 1 s and waits 15 s. At worst it takes its 60 s, and then each PDU takes as long for `off`.
#[test]
fn routes_and_times_are_those_of_the_daemon() {
    let report = run_check(edit_example(""), None);
    let node = &report.nodes[0];
    let ids = |route: &fencelab_check::FencingRoute| {
        route.devices.iter().map(|it| it.id.clone()).collect::<Vec<_>>().join(",")
    };
    assert_eq!(node.routes.iter().map(ids).collect::<Vec<_>>(), ["bmc1", "pdu-a,pdu-b"]);
    let calls: Vec<_> =
        node.calls.iter().map(|it| (&*it.device, &*it.action, &*it.from, it.start_seconds)).collect();
    assert_eq!(calls, [("bmc1", "reboot", "n2", 15)]);
    assert_eq!((node.best_seconds, node.worst_seconds), (Some(16), Some(195)));
}

#[test]
fn the_plug_of_a_former_node_is_not_given_to_another() {
    for (map, expected) in [
        ("n1:1;N2.example.org:2", "'pcmk_host_map=n1:1;n2:2'"),
        ("n1:1;node2:2", r"pcmk_host_map=n1:1\;n2:<PLUG1 for=n2>"),
        ("1:n1;2:n2", "'pcmk_host_map=n1:1;n2:2'"),
        ("n1:1;n7:7", r"pcmk_host_map=n1:1\;n2:<PLUG1 for=n2>"),
    ] {
        let report = run_check(edit_example(&format!("pdu-a-hosts value={map}")), None);
        assert_eq!(report.plan.commands.pcs, [format!("pcs stonith update pdu-a {expected}")]);
    }
}

#[test]
fn a_converted_cluster_conf_has_no_findings() {
    let source = Element::parse(include_str!("../../../../docs/examples/cluster.conf")).unwrap();
    let mut two_nodes = source.clone();
    two_nodes.visit(&mut |element| element.children.retain(|it| it.get("name") != "n3" && it.name != "rm"));
    two_nodes.visit(&mut |element| {
        if element.name == "cman" {
            element.set("two_node", 1);
        }
    });
    for source in [source, two_nodes] {
        let converted = cman::convert(&source, false, &AgentMetadata::known).unwrap();
        let report = run_check(converted.cib, Some(&converted.corosync));
        assert_eq!(report.verdict, CheckVerdict::Passed, "{report}");
    }
}

#[test]
fn values_keys_and_spellings_are_read_as_agents_and_pacemaker_read_them() {
    let option = |name, value| format!("pdu-a-options + <nvpair id='o' name='{name}' value='{value}'/>");
    let mpath = |map| {
        format!(
            "pdu-a type=fence_mpath | pdu-a-ip name=devices | pdu-a-username - | pdu-a-password - | pdu-a-hosts value={map} | {} | \
             pdu-a + <meta_attributes id='m'><nvpair id='u' name='provides' value='unfencing'/></meta_attributes>",
            option("pcmk_host_argument", "key")
        )
    };
    for (edits, expected) in [
        (option("delay", "15s"), "invalid-value"),
        (option("power_wait", "5s"), "invalid-value"),
        (option("power_wait", "5"), ""),
        (option("pcmk_monitor_action", "look"), "invalid-value"),
        (option("pcmk_off_action", "OFF"), ""),
        (option("snmp_version", "2") + " | pdu-a type=fence_apc_snmp", "invalid-value"),
        (option("snmp_version", "2C") + " | pdu-a type=fence_apc_snmp", ""),
        (mpath("n1:1;n2:1"), "shared-plug"),
        (mpath("n1:1;n2:2"), ""),
        ("n2-1 target=N2 | n2-2 target=N2".to_owned(), ""),
        ("n2-2 target=N2".to_owned(), "unknown-node single-failure"),
    ] {
        let report = run_check(edit_example(&edits), None);
        assert_eq!(kinds(&report), expected, "{edits}\n{report}");
    }
}

#[test]
fn a_level_may_switch_feeds_on_after_all_were_off() {
    let device = |id, ip, map| {
        let pairs = [("ip", ip), ("username", "u"), ("pcmk_host_map", map), ("action", "on")];
        let pairs =
            pairs.map(|(name, value)| format!("<nvpair id='{id}-{name}' name='{name}' value='{value}'/>"));
        format!(
            "resources + <primitive id='{id}' class='stonith' type='fence_apc'>\
             <instance_attributes id='{id}-options'>{}</instance_attributes></primitive>",
            pairs.concat()
        )
    };
    let devices = [device("a-on", "192.0.2.110", "n1:1"), device("b-on", "192.0.2.111", "n1:5")].join(" | ");
    for (level, expected) in [("pdu-a,pdu-b,a-on,b-on", ""), ("pdu-a,a-on,pdu-b,b-on", "lying-option")] {
        let report = run_check(edit_example(&format!("{devices} | n1-2 devices={level}")), None);
        assert_eq!(kinds(&report), expected, "{level}\n{report}");
    }
}

/// The known lies of ClusterLabs' agents are left out, since they were the same before the conversion.
#[test]
fn a_device_that_converts_without_loss_has_no_error() {
    let table = include_str!("../../../../stack/cluster/cib/agents.tsv");
    let mut lossless = 0;
    for (agent, _) in table.lines().filter_map(|line| line.split_once('\t')) {
        for options in [
            "",
            "port='#'",
            "login='u'",
            "ipaddr='h#' login='u'",
            "ipaddr='h' login='u' port='#'",
            "ipaddr='h#' delay='5s'",
        ] {
            let metadata = AgentMetadata::known(agent).unwrap();
            let is_for_one_machine = metadata.takes("port_as_ip");
            let options =
                if is_for_one_machine { options.replace("'h'", "'h#'") } else { options.to_owned() };
            let node = format!(
                "<clusternode name='n#' nodeid='#'><fence><method><device name='d' {options}/></method></fence></clusternode>"
            );
            let source = format!(
                "<cluster name='c'><clusternodes>{}</clusternodes><fencedevices><fencedevice name='d' agent='{agent}'/></fencedevices></cluster>",
                ["1", "2", "3"].map(|number| node.replace('#', number)).concat()
            );
            let converted =
                cman::convert(&Element::parse(&source).unwrap(), false, &AgentMetadata::known).unwrap();
            if converted.fates.iter().all(|fate| fate.losses.is_empty()) {
                lossless += 1;
                let report = run_check(converted.cib, None);
                let mut errors = report.findings.iter().filter(|it| it.severity == Severity::Error);
                assert!(errors.all(|it| it.kind == FindingKind::LyingOption), "{agent} {options}\n{report}");
            }
        }
    }
    assert!(lossless > 50, "{lossless}");
}

#[test]
fn no_password_is_in_a_report() {
    let slips = [
        "bmc2-password name=pasword",
        "pdu-a-options + <nvpair id='p' name='port' value='1 password=example-password'/>",
        "bmc2-hosts value=n2 password=example-password",
        "pdu-a-hosts value=n1:1 password=example-password",
        "bmc2-ip value=https://lab:example-password@bmc/?password=example-password",
        "bmc2-ip value=bmc password=example-password",
        "bmc2-ip value=192.0.2.1,password=example-password",
        "bmc2-ip value=192.0.2.1,password=a@example-password",
        "bmc2-ip value=lab:example-password",
        "bmc2-hosts value=n2 password=ab;example-password",
        "bmc2-hosts value=n2 password example-password",
        "pdu-a-hosts value=n1:1 password=ab;example-password:1",
    ];
    for edits in MISTAKES.iter().map(|(edits, _)| *edits).chain(slips) {
        let report = run_check(edit_example(edits), None);
        let all = format!("{report}{}", serde_json::to_string(&report).unwrap());
        assert!(!all.contains("example-password"), "{edits}\n{report}");
    }
}

#[test]
fn a_name_cannot_paint_the_terminal_or_add_a_command() {
    let text_with =
        |name| run_check(edit_example(&format!("nodes + <node id='3' uname='{name}'/>")), None).to_string();

    let text = text_with("a&#10;&#155;2J&#x202e;$(reboot)");
    assert!(text.contains(r"Nothing can fence a\n\u{9b}2J\u{202e}$(reboot)"), "{text}");

    let text = text_with("a&#155;2J&#x202e;$(reboot)");
    assert!(text.contains(r"'pcmk_host_list=a\u{9b}2J\u{202e}$(reboot)'"), "{text}");
    assert!(!text.contains("crm configure"), "{text}");
}

#[test]
fn the_manual_lists_each_kind() {
    let page = include_str!("../../../../docs/reference/check.md");
    for kind in FindingKind::ALL {
        assert!(page.contains(&format!("| `{}` | {} ", kind.name(), kind.severity().name())), "{kind:?}");
    }
}
