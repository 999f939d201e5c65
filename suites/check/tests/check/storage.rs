//! Tests of the rules about services and their storage.

use fencelab_check::{CheckReport, CheckVerdict};

use crate::common::kinds;
use crate::plan::{PAIR, PDU, check_text};

const DRBD: &str = "resource create data ocf:linbit:drbd drbd_resource=r0 promotable
    resource create fs Filesystem device=/dev/drbd0 directory=/srv fstype=xfs
    resource create vip IPaddr2 ip=192.0.2.50
    constraint order promote data-clone then start fs";

/// Checks a sound pair of nodes after commands of pcs, one on each line.
fn check_after(commands: &str) -> CheckReport {
    let commands = String::from_iter(commands.lines().map(|line| format!("pcs {}\n", line.trim())));
    check_text(&format!("{PAIR}{PDU} 'pcmk_host_map=alder:1;birch:2' pcmk_delay_max=9\n{commands}"))
}

#[test]
fn a_colocation_binds_only_in_its_direction() {
    for (colocations, expected) in [
        (&["add vip with Promoted data-clone", "add vip with fs"][..], "unbound-mount"),
        (&["add Promoted data-clone with web-clone", "add fs with web-clone"], "unbound-mount"),
        (&["set vip set data-clone role=Promoted", "add vip with fs"], "unbound-mount"),
        (&["set vip set data-clone role=Promoted", "add fs with vip"], ""),
        (&["add Promoted data-clone with vip", "add vip with fs"], ""),
        (&["add Promoted data-clone with vip", "add fs with vip"], ""),
    ] {
        let lines = String::from_iter(colocations.iter().map(|it| format!("constraint colocation {it}\n")));

        let report = check_after(&format!("{DRBD}\nresource create web apache clone\n{lines}"));

        assert_eq!(kinds(&report), expected, "{lines}{report}");
    }
}

#[test]
fn a_weak_colocation_is_replaced() {
    let report =
        check_after(&format!("{DRBD}\nconstraint colocation add fs with Promoted data-clone 100 id=weak"));

    assert_eq!(
        report.plan.commands.pcs,
        ["pcs constraint delete weak", "pcs constraint colocation add fs with Promoted data-clone"]
    );
    assert!(report.findings[0].reason.contains("only a colocation of score 100"), "{report}");
}

#[test]
fn a_second_drbd_resource_needs_its_own_constraints() {
    let cluster = format!(
        "{DRBD}
        resource create logs Filesystem device=/dev/drbd1 directory=/logs fstype=xfs
        constraint colocation add fs with Promoted data-clone
        constraint colocation add logs with fs
        constraint order fs then logs"
    );
    let second = "resource create more ocf:linbit:drbd drbd_resource=r1 promotable";
    let order = |id| format!("{second}\nconstraint order promote more-clone then start {id}");
    let both = |id| format!("{}\nconstraint colocation add {id} with Promoted more-clone", order(id));
    for (more, expected) in [
        (String::new(), ""),
        (second.to_owned(), "unbound-mount"),
        (order("logs"), "unbound-mount"),
        (both("logs"), ""),
        (both("vip"), ""),
    ] {
        let report = check_after(&format!("{cluster}\n{more}"));

        assert_eq!(kinds(&report), expected, "{more}\n{report}");
    }
}

#[test]
fn what_only_one_node_may_write_to_is_never_active_twice() {
    const MOUNT: &str = "Filesystem device=/dev/mapper/mpathc directory=/srv";
    for (resource, is_safe) in [
        (format!("{MOUNT} fstype=ext4"), true),
        (format!("{MOUNT} fstype=ext4 meta requires=quorum"), false),
        (format!("{MOUNT} fstype=ext4 --group all\nresource meta all requires=nothing"), false),
        (format!("{MOUNT} fstype=ext4 op stop on-fail=ignore"), false),
        (format!("{MOUNT} fstype=ext4 op monitor on-fail=ignore"), true),
        (format!("{MOUNT} fstype=ext4 clone"), false),
        (format!("{MOUNT} fstype=ext4 force_clones=true clone"), false),
        (format!("{MOUNT} fstype=ext4 options=noload,ro clone"), true),
        (format!("{MOUNT} fstype=gfs2 clone"), true),
        ("Filesystem device=/dev/sdb1 directory=/srv fstype=xfs force_clones=true clone".to_owned(), true),
        ("Filesystem device=nas:/srv directory=/srv fstype=nfs meta requires=quorum".to_owned(), true),
        ("LVM-activate vgname=vg vg_access_mode=system_id meta requires=quorum".to_owned(), false),
        ("VirtualDomain config=/etc/vm.xml meta requires=nothing".to_owned(), false),
        ("IPaddr2 ip=192.0.2.50 meta requires=quorum".to_owned(), true),
    ] {
        let report = check_after(&format!("resource create it {resource}"));

        assert_eq!(kinds(&report), if is_safe { "" } else { "unsafe-option" }, "{resource}\n{report}");
        assert!(report.plan.commands.pcs.is_empty(), "{report}");
    }
}

#[test]
fn equal_priorities_are_a_race_in_commands_too() {
    let cluster = "stonith update pdu pcmk_delay_max=
        property set priority-fencing-delay=15s
        resource create db lsb:db meta priority=1
        resource create web lsb:web meta priority=1";
    for (more, expected) in [("", "fence-race"), ("constraint colocation add web with db", "")] {
        let report = check_after(&format!("{cluster}\n{more}"));

        assert_eq!(kinds(&report), expected, "{report}");
        assert_eq!(report.verdict == CheckVerdict::Failed, more.is_empty(), "{report}");
    }

    let unread = check_after(&format!("{cluster}\nconstraint colocation add web beside db"));
    assert!(![CheckVerdict::Passed, CheckVerdict::Failed].contains(&unread.verdict), "{unread}");
}
