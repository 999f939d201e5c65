//! Reports, as archives and folders.

use std::io::Write;

use fencelab_check::{CheckInput, InputReader};

const LOG: &str = "Jan  5 10:00:00 n1 pacemaker-fenced[7]:  notice: Operation 'reboot' targeting n2 by n1 for \
                   pacemaker-controld.9@n1: OK (complete)\n";
const REPORT: [(&str, &str); 8] = [
    ("report/n1/cib.xml", "<cib epoch='9'><configuration/></cib>"),
    ("report/n1/corosync.conf", "old"),
    ("report/n1/sbd", "SBD_WATCHDOG_TIMEOUT=5"),
    ("report/n2/cib.xml", "<cib epoch='10'><configuration/></cib>"),
    ("report/n2/etc/corosync.conf", "new"),
    ("report/n2/etc/sysconfig/sbd", "SBD_WATCHDOG_TIMEOUT=35"),
    ("report/n2/installed-rpms", "pacemaker-cli-1.0.0-1\npacemaker-2.1.7-5.el9.x86_64  Mon Jan  5"),
    ("report/n3/cib.xml", "<cib epoch='11'><config"),
];

fn make_tar(files: &[(&str, impl AsRef<[u8]>)]) -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    for (path, content) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.as_ref().len() as u64);
        tar.append_data(&mut header, path, content.as_ref()).unwrap();
    }
    tar.into_inner().unwrap()
}

fn bzip2(bytes: &[u8]) -> Vec<u8> {
    let mut packed = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast());
    packed.write_all(bytes).unwrap();
    packed.finish().unwrap()
}

#[test]
fn the_newest_cib_of_a_report_is_used_with_the_settings_of_its_node() {
    let folder = tempfile::tempdir().unwrap();
    for (path, text) in REPORT {
        std::fs::create_dir_all(folder.path().join(path).with_file_name("")).unwrap();
        std::fs::write(folder.path().join(path), text).unwrap();
    }
    let packed = bzip2(&make_tar(&REPORT));
    let nested = make_tar(&[("all/sosreport-n1.tar.bz2", &packed)]);
    for input in
        [CheckInput::read(&packed[..]), CheckInput::read(&nested[..]), CheckInput::open(folder.path())]
    {
        let input = input.unwrap();
        let cib = input.cib.unwrap();
        assert_eq!(
            (cib.get("epoch"), input.corosync.as_deref(), input.is_fragment),
            ("10", Some("new"), false)
        );
        assert_eq!(input.sbd_settings.unwrap()["SBD_WATCHDOG_TIMEOUT"], "35");
        assert_eq!(cib.all("nvpair")[0].get("value"), "2.1.7");
        assert!(input.remarks[0].starts_with("Skipped ") && input.remarks[0].contains("n3/cib.xml"));
    }
}

#[test]
fn a_report_without_a_cib_gives_its_logs_or_what_crmsh_has_printed() {
    let logs = CheckInput::read(&make_tar(&[("r/var/log/messages-20260105.bz2", bzip2(LOG.as_bytes()))])[..])
        .unwrap();
    assert!(logs.cib.is_none() && !logs.logs.is_empty());
    let printed =
        format!("#==[ Command ]====#\n# /usr/sbin/crm configure show\n{}", include_str!("../forms/crm.txt"));
    let input = CheckInput::read(&make_tar(&[("scc_n1/ha.txt", printed)])[..]).unwrap();
    assert_eq!((input.cib.unwrap().all("primitive").len(), input.is_fragment), (3, false));
}

#[test]
fn a_damaged_report_is_refused() {
    for (bytes, error) in [
        (make_tar(&REPORT[1..2]), "contains no cib.xml"),
        (make_tar(&REPORT[7..]), "report/n3/cib.xml: line 1"),
        (make_tar(&REPORT)[..1024].to_vec(), "is truncated"),
    ] {
        let found = CheckInput::read(&bytes[..]).unwrap_err().to_string();
        assert!(found.contains(error), "{found}");
    }
}

#[test]
fn a_later_file_changes_an_earlier_one() {
    let mut reader = InputReader::default();
    reader.add_stream("cib.xml", &bzip2(include_bytes!("../forms/cluster.xml"))[..]).unwrap();
    reader.add_stream("changes", &b"pcs stonith delete bmc"[..]).unwrap();
    reader.add_stream("messages", LOG.as_bytes()).unwrap();
    reader.add_stream("notes", &b"Nothing."[..]).unwrap();
    let input = reader.finish().unwrap();
    let cib = input.cib.unwrap();
    assert_eq!(["primitive", "fencing-level", "rsc_location"].map(|name| cib.all(name).len()), [1, 2, 1]);
    assert!(!input.is_fragment && !input.logs.is_empty() && input.remarks[0].starts_with("Skipped notes"));
}

/// Returns whether the check objects to two copies of a file in a report.
fn differ(name: &str, first: &str, second: &str) -> bool {
    let paths = ["n1", "n2"].map(|node| format!("report/{node}/{name}"));
    let files = [("report/n1/cib.xml", crate::common::EXAMPLE), (&paths[0], first), (&paths[1], second)];
    let input = CheckInput::read(&make_tar(&files)[..]).unwrap();

    let report =
        fencelab_check::check(input, &fencelab_check::known_agent, &jiff::ZonedDateTime::now()).unwrap();
    report.findings.iter().any(|finding| finding.reason.starts_with(&paths.join(" and ")))
}

#[test]
fn settings_that_differ_between_nodes_are_named() {
    assert!(differ("sbd", "SBD_WATCHDOG_DEV=/dev/watchdog", "SBD_WATCHDOG_DEV=/dev/null"));
    assert!(differ("sbd.txt", "Timeout (msgwait)  : 10", "Timeout (msgwait)  : 20"));
    assert!(differ("corosync.conf", "quorum {\ntwo_node: 1\n}", "quorum {\n}"));
}

#[test]
fn layout_and_the_name_of_the_own_node_may_differ() {
    assert!(!differ(
        "sbd",
        "SBD_OPTS=\"-n n1\"\nSBD_PACEMAKER=yes",
        "# Two.\nSBD_PACEMAKER='yes'\nSBD_OPTS='-n n2'"
    ));
    assert!(!differ("corosync.conf", "quorum {\ntwo_node: 1\n}", "# Two.\nquorum {\n\ttwo_node:  1\n}\n"));
}
