//! Clusters with SBD or reservations, set up as the vendors' guides describe them, and mistakes planted in them.

use fencelab_check::{CheckInput, CheckReport, CheckVerdict, FindingKind, NodeFenceability, known_agent};
use fencelab_cib::Element;

use crate::common::{check, kinds};

/// A cluster in a short form. Each line begins with the part that it sets; see [`input`].
type Cluster = &'static str;

const SUSE_DISKS: Cluster = "nodes a b
    options have-watchdog=true stonith-timeout=83
    device sbd external/sbd pcmk_delay_max=30s
    quorum two_node:1
    sbd SBD_DEVICE=/dev/disk/by-id/x;/dev/disk/by-id/y SBD_PACEMAKER=yes SBD_WATCHDOG_DEV=/dev/watchdog SBD_DELAY_START=71 SBD_OPTS=
    disk 15 30
    disk 15 30";
const SUSE_DISKLESS: Cluster = "nodes a b c
    options have-watchdog=true stonith-watchdog-timeout=10 stonith-timeout=71
    quorum
    sbd SBD_PACEMAKER=yes SBD_WATCHDOG_DEV=/dev/watchdog SBD_WATCHDOG_TIMEOUT=5 SBD_TIMEOUT_ACTION=flush,reboot SBD_OPTS=";
const SUSE_QDEVICE: Cluster = "nodes a b
    options dc-version=2.1.5 have-watchdog=true stonith-watchdog-timeout=-1 stonith-timeout=95
    quorum device{ model:net votes:1 net{ host:q algorithm:ffsplit } }
    sbd SBD_PACEMAKER=yes SBD_WATCHDOG_DEV=/dev/watchdog SBD_WATCHDOG_TIMEOUT=35";
const RED_HAT_WATCHDOG: Cluster = "nodes a b c
    options dc-version=3.0.2 have-watchdog=true fencing-watchdog-timeout=10
    device watchdog fence_watchdog pcmk_host_list=a,b,c
    quorum
    sbd SBD_PACEMAKER=yes SBD_WATCHDOG_DEV=/dev/watchdog SBD_WATCHDOG_TIMEOUT=5 SBD_DELAY_START=no";
const AZURE_ISCSI: Cluster = "nodes a b
    options dc-version=2.1.7 have-watchdog=true stonith-timeout=144 concurrent-fencing=true priority-fencing-delay=30
    device sbd fence_sbd devices=/dev/x,/dev/y,/dev/z pcmk_delay_max=15
    resource SAPInstance
    resource azure-lb
    quorum two_node:1
    token 30000
    sbd SBD_DEVICE=/dev/x;/dev/y;/dev/z SBD_PACEMAKER=yes SBD_WATCHDOG_DEV=/dev/watchdog SBD_STARTMODE=always SBD_DELAY_START=186
    disk 60 120";
const RED_HAT_SCSI: Cluster = "nodes a b c
    device disk fence_scsi devices=/dev/x pcmk_host_list=a,b,c provides=unfencing
    quorum";
const RED_HAT_MULTIPATH: Cluster = "nodes a b c
    device disk fence_mpath devices=/dev/mapper/x pcmk_host_argument=key pcmk_host_map=a:1;b:2;c:3 provides=unfencing
    quorum";
pub(crate) const GUIDES: [Cluster; 7] =
    [SUSE_DISKS, SUSE_DISKLESS, SUSE_QDEVICE, RED_HAT_WATCHDOG, AZURE_ISCSI, RED_HAT_SCSI, RED_HAT_MULTIPATH];

/// A guide, a text in it, what replaces that text, and the kinds of all findings that are not notes.
pub(crate) const MISTAKES: &[(Cluster, &str, &str, &str)] = &[
    (SUSE_DISKS, "disk 15 30", "disk 15 15", "unsafe-sbd"),
    (SUSE_DISKS, "disk 15 30", "disk 15 20", "sbd-setting"),
    (SUSE_DISKS, "30\n    disk 15 30", "30\n    disk 5 10", "sbd-setting"),
    (SUSE_DISKS, "disk 15 30", "disk 45 90", "unfenceable-node short-timeout"),
    (SUSE_DISKS, "timeout=83", "timeout=35", "short-timeout"),
    (SUSE_DISKS, "SBD_DEVICE=", "OTHER=", "unsafe-sbd"),
    (SUSE_DISKS, "x;/dev", "x;;/dev", "sbd-setting"),
    (SUSE_DISKS, "x;/dev", "x,/dev", "broken-sbd"),
    (SUSE_DISKS, "x;/dev", "x;/dev/v;/dev/w;/dev", "broken-sbd"),
    (SUSE_DISKS, "=/dev/watchdog", "=/dev/null", "unsafe-sbd"),
    (SUSE_DISKS, "SBD_OPTS=", "SBD_OPTS=-vPP", "sbd-setting"),
    (SUSE_DISKS, "watchdog=true", "watchdog=false", "sbd-setting"),
    (SUSE_DISKS, "watchdog=true", "watchdog=true stonith-watchdog-timeout=30", "sbd-setting"),
    (SUSE_DISKS, " pcmk_delay_max=30s", "", "fence-race"),
    (SUSE_DISKS, "device sbd external/sbd", "resource Dummy", "unfenceable-node"),
    (SUSE_DISKLESS, "TIMEOUT=5", "TIMEOUT=35", "broken-sbd"),
    (SUSE_DISKLESS, "TIMEOUT=5", "TIMEOUT=10", "unsafe-sbd"),
    (SUSE_DISKLESS, "TIMEOUT=5", "TIMEOUT=soon", "not-evaluated"),
    (SUSE_DISKLESS, "SBD_OPTS=", "SBD_OPTS=-120", "unsafe-sbd"),
    (SUSE_DISKLESS, "PACEMAKER=yes", "PACEMAKER=no", "unsafe-sbd"),
    (SUSE_DISKLESS, "flush,reboot", "flush,reset", "broken-sbd"),
    (SUSE_DISKLESS, "stonith-watchdog-timeout=10", "", "unfenceable-node"),
    (SUSE_DISKLESS, "watchdog-timeout=10", "watchdog-timeout=soon", "not-evaluated"),
    (SUSE_QDEVICE, "TIMEOUT=35", "TIMEOUT=5", "broken-sbd"),
    (SUSE_QDEVICE, "model:net", "model:net sync_timeout:60000", "broken-sbd"),
    (SUSE_QDEVICE, "timeout=-1", "timeout=30", "broken-sbd"),
    (SUSE_QDEVICE, "timeout=95", "timeout=50", "short-timeout"),
    (SUSE_QDEVICE, "device{ model:net votes:1 net{ host:q algorithm:ffsplit } }", "two_node:1", "broken-sbd"),
    (SUSE_QDEVICE, " SBD_WATCHDOG_TIMEOUT=35", "", "unfenceable-node"),
    (RED_HAT_WATCHDOG, "a,b,c", "b,c", "unfenceable-node"),
    (RED_HAT_WATCHDOG, "device watchdog", "device dog", "sbd-setting"),
    (RED_HAT_WATCHDOG, "3.0.2", "3.0.1", "unfenceable-node ignored-option sbd-setting"),
    (AZURE_ISCSI, "timeout=144", "timeout=60", "unfenceable-node short-timeout"),
    (AZURE_ISCSI, "max=15", "max=15 pcmk_reboot_timeout=90", "unfenceable-node short-timeout"),
    (AZURE_ISCSI, "2.1.7", "2.0.3", "short-timeout"),
    (AZURE_ISCSI, "/dev/x,/dev/y,/dev/z", "/dev/x;/dev/y;/dev/z", "invalid-value"),
    (AZURE_ISCSI, "/dev/x,/dev/y,/dev/z", "/dev/w", "sbd-setting"),
    (RED_HAT_SCSI, " provides=unfencing", "", "no-unfencing"),
    (RED_HAT_SCSI, "quorum", "ban disk a", "single-failure no-unfencing"),
    (RED_HAT_SCSI, "/dev/x", "/dev/x key=1", "shared-plug"),
    (RED_HAT_MULTIPATH, "devices=/dev/mapper/x ", "", "reservation-setting"),
    (RED_HAT_MULTIPATH, "map=a:1;b:2;c:3", "list=a,b,c", "reservation-setting"),
];

/// Returns the CIB and the other files of a cluster.
pub(crate) fn input(cluster: &str) -> CheckInput {
    let pairs = |words: &[&str]| -> Vec<(String, String)> {
        words.iter().filter_map(|it| it.split_once('=')).map(|(a, b)| (a.to_owned(), b.to_owned())).collect()
    };
    let set = |kind: &str, pairs: Vec<(String, String)>| {
        let pair = |(name, value)| Element::new("nvpair").with("name", name).with("value", value);
        Element::new(kind).with_children(pairs.into_iter().map(pair))
    };
    let [mut options, mut nodes, mut resources, mut constraints] =
        ["crm_config", "nodes", "resources", "constraints"].map(Element::new);
    let mut files = CheckInput::default();
    let mut node_list = String::new();
    for line in cluster.lines() {
        match &line.split_whitespace().collect::<Vec<_>>()[..] {
            ["nodes", names @ ..] => {
                for (id, name) in (1..).zip(names) {
                    nodes.children.push(Element::new("node").with("id", id).with("uname", name));
                    node_list += &format!("node {{\nnodeid: {id}\nname: {name}\nring0_addr: {name}\n}}\n");
                }
            }
            ["options", words @ ..] => options.children.push(set("cluster_property_set", pairs(words))),
            ["device", id, agent, words @ ..] => {
                let (meta, own) = pairs(words).into_iter().partition(|(name, _)| name == "provides");
                let device =
                    Element::new("primitive").with("id", id).with("class", "stonith").with("type", agent);
                let sets = [set("instance_attributes", own), set("meta_attributes", meta)];
                resources.children.push(device.with_children(sets));
            }
            ["resource", agent, ..] => {
                let resource = Element::new("primitive").with("id", agent).with("class", "ocf");
                resources.children.push(resource.with("type", agent));
            }
            ["ban", id, node] => {
                let ban = Element::new("rsc_location").with("id", "ban").with("rsc", id).with("node", node);
                constraints.children.push(ban.with("score", "-INFINITY"));
            }
            ["quorum", words @ ..] => {
                let lines = words.join("\n").replace(':', ": ").replace('{', " {");
                let quorum = format!("quorum {{\nprovider: corosync_votequorum\n{lines}\n}}\n");
                files.corosync = Some(format!("{quorum}nodelist {{\n{node_list}}}\n"));
            }
            ["token", token] => {
                *files.corosync.as_mut().unwrap() += &format!("totem {{\ntoken: {token}\n}}\n")
            }
            ["sbd", words @ ..] => files.sbd_settings = Some(pairs(words).into_iter().collect()),
            ["disk", watchdog, msgwait] => {
                *files.sbd_dump.get_or_insert_default() += &format!(
                    "==Dumping header on disk /dev/x\nTimeout (watchdog) : {watchdog}\nTimeout (loop)     : 1\nTimeout (msgwait)  : {msgwait}\n"
                );
            }
            other => panic!("{other:?}"),
        }
    }
    let configuration = Element::new("configuration").with_children([options, nodes, resources, constraints]);
    CheckInput { cib: Some(Element::new("cib").with_children([configuration])), ..files }
}

/// Checks a cluster, with or without the files besides its CIB.
fn run(cluster: &str, has_files: bool) -> CheckReport {
    let all = input(cluster);
    let input = if has_files { all } else { CheckInput { cib: all.cib, ..CheckInput::default() } };
    check(input, &known_agent, &jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC))
        .unwrap()
}

fn reasons(report: &CheckReport, kind: FindingKind) -> String {
    report.findings.iter().filter(|it| it.kind == kind).map(|it| it.reason.as_str()).collect()
}

#[test]
fn each_guide_passes_with_its_files_and_without() {
    for (guide, has_files) in GUIDES.into_iter().flat_map(|guide| [(guide, true), (guide, false)]) {
        let report = run(guide, has_files);
        assert_eq!(report.verdict, CheckVerdict::Passed, "{guide}\n{report}");
        assert!(report.nodes.iter().all(|node| node.fenceable == NodeFenceability::Yes), "{guide}\n{report}");
        let asks_for_files = reasons(&report, FindingKind::SbdNotChecked).contains("/etc/sysconfig/sbd");
        assert_eq!(asks_for_files, guide.contains("SBD_") && !has_files, "{guide}\n{report}");
    }
}

#[test]
fn each_planted_mistake_is_found() {
    let mut wrong = Vec::new();
    for (guide, right, mistake, expected) in MISTAKES {
        assert!(guide.contains(right), "{right}");
        let report = run(&guide.replace(right, mistake), true);
        if kinds(&report) != *expected {
            wrong.push(format!("{right} -> {mistake}\nexpected: {expected}\n{report}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn fencing_takes_msgwait_or_the_wait_for_the_watchdog() {
    for (guide, has_files, device, seconds) in [
        (AZURE_ISCSI, true, "sbd", 121),
        (AZURE_ISCSI, false, "sbd", 11),
        (SUSE_DISKLESS, true, "watchdog", 10),
        (SUSE_QDEVICE, true, "watchdog", 70),
    ] {
        let report = run(guide, has_files);
        let node = &report.nodes[0];
        assert_eq!((&*node.routes[0].devices[0].id, node.best_seconds), (device, Some(seconds)), "{report}");
    }
}

#[test]
fn a_timeout_below_msgwait_gets_a_fix_that_is_enough() {
    let report = run(&AZURE_ISCSI.replace("timeout=144", "timeout=60"), true);
    assert_eq!(report.findings[0].fix.pcs, ["pcs property set stonith-timeout=146s"], "{report}");
    assert_eq!(run(&AZURE_ISCSI.replace("timeout=144", "timeout=146s"), true).verdict, CheckVerdict::Passed);
}

#[test]
fn some_lines_of_the_settings_do_not_show_that_the_others_are_missing() {
    let report = run(&SUSE_DISKS.replace("SBD_DEVICE=", "OTHER=").replace("SBD_PACEMAKER=yes", ""), true);
    assert_eq!(report.verdict, CheckVerdict::Passed, "{report}");
}

#[test]
fn the_files_of_sbd_are_checked_without_a_cluster() {
    let report = run("sbd SBD_WATCHDOG_DEV=/dev/null\ndisk 15 20", true);
    assert_eq!(kinds(&report), "unsafe-sbd sbd-setting not-evaluated", "{report}");
}

#[test]
fn pasted_commands_and_files_are_checked_together() {
    let scsi =
        "pcs cluster setup c a b c\npcs stonith create disk fence_scsi devices=/dev/x pcmk_host_list=a,b,c\n";
    let sbd =
        "pcs cluster setup c a b c\npcs property set stonith-watchdog-timeout=30\nSBD_WATCHDOG_TIMEOUT=35\n";
    for (text, expected) in [(scsi, ""), (sbd, "broken-sbd")] {
        let now = jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC);
        let report = check(CheckInput::read(text.as_bytes()).unwrap(), &known_agent, &now).unwrap();
        assert_eq!(kinds(&report), expected, "{report}");
    }
}

#[test]
fn what_the_vendors_only_recommend_is_a_note() {
    assert_eq!(reasons(&run(AZURE_ISCSI, true), FindingKind::RecommendedValue), "");
    for (guide, right, other, expected) in [
        (AZURE_ISCSI, "token 30000", "token 5000", "on Azure, SUSE recommends 30000 ms for corosync's token"),
        (AZURE_ISCSI, "disk 60 120", "disk 15 30", "60 s for the watchdog timeout on the SBD disks"),
        (AZURE_ISCSI, "timeout=144", "timeout=130", "120 %"),
        (AZURE_ISCSI, "delay=30", "delay=20", "twice the longest delay"),
        (AZURE_ISCSI, "START=186", "START=no", "less than 186 s"),
        (AZURE_ISCSI, "MODE=always", "MODE=clean", "SBD_STARTMODE=always"),
        (SUSE_DISKS, "/dev/disk/by-id/x", "/dev/sdb", "/dev/disk/by-id"),
        (SUSE_DISKLESS, "TIMEOUT=5", "TIMEOUT=7", "twice the watchdog timeout of 7 s"),
    ] {
        let report = run(&guide.replace(right, other), true);
        assert_eq!(report.verdict, CheckVerdict::Passed, "{other}\n{report}");
        assert!(reasons(&report, FindingKind::RecommendedValue).contains(expected), "{other}\n{report}");
    }
    assert!(reasons(&run(RED_HAT_SCSI, true), FindingKind::ReservationOnly).contains("fence_scsi_check"));
}
