//! The forms of text that the check reads.

use fencelab_check::{CheckInput, CheckReport, CheckVerdict, FindingKind, Severity, check, known_agent};
use proptest::prelude::*;

const XML: &str = include_str!("../forms/cluster.xml");
/// The cluster of [`XML`] in other forms.
const FORMS: [&str; 6] = [
    include_str!("../forms/pcs-0.9.txt"),
    include_str!("../forms/pcs-0.12.txt"),
    include_str!("../forms/crm.txt"),
    include_str!("../forms/commands.txt"),
    include_str!("../forms/post.txt"),
    include_str!("../forms/pcs.json.txt"),
];
const BMC: &str = "fence_ipmilan username=u password=hunter2 lanplus=1";
const TWO_NODES: &str = "Online: [ n1 n2 ]";

fn read(text: &str) -> CheckInput {
    CheckInput::read(text.as_bytes()).unwrap()
}

fn try_check(input: CheckInput) -> Option<CheckReport> {
    check(input, &known_agent, &jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC)).ok()
}

fn run(text: &str) -> CheckReport {
    try_check(read(text)).unwrap()
}

fn result(bytes: &[u8]) -> String {
    let mut report = try_check(CheckInput::read(bytes).unwrap()).unwrap();
    report.remarks.clear();
    format!("{:?}\n{report}", report.cluster)
}

/// Returns the kinds of the errors and warnings.
fn proven(report: &CheckReport) -> String {
    let grave = report.findings.iter().filter(|finding| finding.severity <= Severity::Warning);
    let mut kinds: Vec<_> = grave.map(|finding| finding.kind.name()).collect();
    kinds.dedup();
    kinds.join(" ")
}

/// Breaks lines between words, as a mail client does.
fn wrap_words(text: &str, width: usize) -> String {
    let mut wrapped = String::new();
    for mut line in text.lines() {
        while let Some(at) = line.get(..=width).and_then(|start| start.rfind(' ')).filter(|at| *at > 20) {
            wrapped.extend([&line[..at], "\n"]);
            line = &line[at + 1..];
        }
        wrapped.extend([line, "\n"]);
    }
    wrapped
}

#[test]
fn each_form_gives_the_result_of_the_xml_however_it_was_saved() {
    let expected = result(XML.as_bytes());
    for form in FORMS.into_iter().chain([XML]) {
        let each_line =
            |change: fn(&str) -> String| form.lines().map(change).collect::<String>().into_bytes();
        let variants = [
            form.as_bytes().to_vec(),
            format!("\u{feff}{}", form.replace('\n', "\r\n")).into_bytes(),
            format!("\u{feff}{form}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
            format!("Please look at this:\n\n```text\n{form}```\n\nIs it right?\n").into_bytes(),
            each_line(|line| format!("> > {line}\n")),
            each_line(|line| format!("\x1b[32m{line}\x1b[0m\n")),
        ];
        for (number, bytes) in variants.iter().enumerate() {
            assert_eq!(result(bytes), expected, "variant {number} of\n{form}");
        }
    }
}

#[test]
fn wrapped_lines_and_lost_indentation_are_read() {
    let expected = result(XML.as_bytes());
    let at_column = |line: &str| match line.split_at_checked(80).filter(|(_, rest)| !rest.is_empty()) {
        Some((start, rest)) => format!("{start}\n{rest}\n"),
        None => format!("{line}\n"),
    };
    for form in &FORMS[..3] {
        let flat: String = form.lines().map(|line| format!("{}\n", line.trim())).collect();
        for text in [wrap_words(form, 68), form.lines().map(at_column).collect(), flat] {
            assert_eq!(result(text.as_bytes()), expected, "{text}");
        }
    }
}

#[test]
fn a_fragment_proves_only_what_it_shows() {
    let create = |id: &str, options: &str| format!("pcs stonith create {id} {BMC} {options}\n");
    let first = create("a", "ip=192.0.2.1 pcmk_host_list=n1");
    let pdu = "pcs stonith create p fence_apc ip=192.0.2.9 username=u password=hunter2";
    for (text, kinds) in [
        (first.clone(), ""),
        (format!("{first}{TWO_NODES}"), ""),
        (format!("{first}{}", create("b", "ip=192.0.2.2 pcmk_host_list=n2")), ""),
        (format!("{first}{}", create("b", "ip=192.0.2.1 pcmk_host_list=n2")), "shared-plug"),
        (create("a", "ip=x.x.x.x pcmk_host_list=n1") + &create("b", "ip=x.x.x.x pcmk_host_list=n2"), ""),
        (create("a", "ip=<the address> pcmk_host_list=n1 delay=$DELAY"), ""),
        (create("a", "ip=192.0.2.1 pcmk_host_list=n1 delay=5s"), "invalid-value"),
        (create("a", "ip=192.0.2.1 pcmk_host_list=m1") + TWO_NODES, "unknown-node"),
        (format!("{first}pcs stonith level add 2 n1 elsewhere"), ""),
        (format!("{pdu} pcmk_host_map='n1:1;n1.example.org:1;n2:2'"), ""),
        (format!("{pdu} pcmk_host_map='n1:1;n2:1'"), "shared-plug"),
        (format!("{pdu} pcmk_host_map='n1:1;n2:2'\npcs stonith disable p"), "unusable-device"),
        ("$ pcs property | grep stonith\n stonith-enabled: false".to_owned(), "fencing-disabled"),
        ("$ crm configure show | grep apc\nprimitive p stonith:fence_apc \\".to_owned(), ""),
        (
            "Resource: p (class=stonith type=fence_apc)\n Attributes: pcmk_host_map=n1:1;n2:2\n ..."
                .to_owned(),
            "",
        ),
        (
            "Resource: p (class=stonith type=fence_apc)\n Attributes: pcmk_host_map=n1:1;n2:2".to_owned(),
            "missing-option",
        ),
        (
            XML[XML.find("<primitive id=\"pdu\"").unwrap()..XML.find("<nvpair id=\"pdu-user").unwrap()]
                .to_owned(),
            "",
        ),
        (XML[XML.find("<resources>").unwrap()..XML.find("<constraints>").unwrap()].to_owned(), ""),
        (FORMS[1].replace("  Resource: pdu (class=stonith type=fence_apc)", "...\nOperations Defaults:"), ""),
        (FORMS[1].replace("Node Attributes:\n n1: rack=1", ""), ""),
        (TWO_NODES.to_owned(), ""),
        (
            format!("{TWO_NODES}\nf (stonith:fence_apc): Stopped\nf_start_0 on n1 'error' (1): call=7"),
            "failed-device fencing-trouble",
        ),
    ] {
        assert!(read(&text).is_fragment, "{text}");
        let report = run(&text);
        assert_eq!(proven(&report), kinds, "{text}\n{report}");
        assert_ne!(report.verdict, CheckVerdict::Passed, "{text}");
        let mut doubted = report.findings.iter().filter(|it| it.reason.contains("may be wrong"));
        assert!(doubted.all(|it| it.fix.pcs.is_empty()), "{report}");
    }
    let report = run(&first);
    assert_eq!(report.nodes.iter().map(|node| node.name.as_str()).collect::<Vec<_>>(), ["n1"]);
    assert!(report.remarks.iter().any(|remark| remark.ends_with("constraints name n1.")), "{report}");
}

#[test]
fn a_line_that_is_not_understood_is_reported_without_its_text() {
    for (form, from, to) in [
        (FORMS[0], "password=hunter2", "password=hunter2 hunter3"),
        (FORMS[0], "    Disabled on: n2", "    Forbidden on: n2"),
        (FORMS[1], "    Level 2: pdu", "    Tier 2: pdu"),
        (FORMS[1], "      password=hunter2", "      password=hun\nter3"),
        (FORMS[2], "password=hunter2", "password=\"hunter3"),
        (FORMS[2], "bmc -inf: n2", "bmc -inf: n2 n3"),
        (FORMS[3], "pcs node attribute n1 rack=1", "pcs stonith update other password=hunter3"),
        (FORMS[3], "pcs node attribute n1 rack=1", "cibadmin --replace --xml-file new.xml"),
        (FORMS[4], "Thanks", "I also tried pcmk_delay_max=9 password=hunter3"),
    ] {
        assert!(form.contains(from), "{from}");
        let report = run(&form.replace(from, to));
        let is_named = |it: &fencelab_check::CheckFinding| {
            it.kind == FindingKind::NotEvaluated && it.reason.contains("not understood: line ")
        };
        assert!(
            report.findings.iter().any(is_named) && !format!("{report}").contains("ter3"),
            "{to}\n{report}"
        );
    }
    let report = run(&FORMS[2].replace("defined rack", "date spec hours=9-16"));
    assert!(report.findings.iter().any(|it| it.kind == FindingKind::NotEvaluated && it.devices == ["pdu"]));
}

#[test]
fn a_host_map_without_quotes_ends_where_the_shell_ends_it() {
    let report = run(&FORMS[3].replace("\"n1:1;n2:2;n3:3\"", "n1:1;n2:2;n3:3"));
    assert!(proven(&report).starts_with("unfenceable-node"), "{report}");
    assert!(report.remarks.iter().any(|remark| remark.contains("line 10 of the input, a `;`")), "{report}");
}

#[test]
fn the_settings_of_sbd_and_corosync_are_found_in_a_paste() {
    let input = read(&format!(
        "n1:~ # cat /etc/sysconfig/sbd\n# SBD_OPTS=\"-v\"\nSBD_DEVICE=\"/dev/a;/dev/b\"\nSBD_WATCHDOG_TIMEOUT=15 # long\n\
         n1:~ # sbd -d /dev/a dump\n==Dumping header on disk /dev/a\nTimeout (msgwait)  : 30\n\
         n1:~ # rpm -q pacemaker\npacemaker-2.1.7+20231219-150600.4.x86_64\n\
         n1:~ # cat corosync.conf\nnodelist {{\n node {{\n  # The first.\n  ring0_addr: 192.0.2.1\n }}\n node {{\n  ring0_addr: 192.0.2.2\n }}\n}}\n\
         quorum {{\n provider: corosync_votequorum\n}}\n{TWO_NODES}\n\
         pcs stonith create p fence_apc ip=192.0.2.9 username=u password=p pcmk_host_map='n1:1;n2:2'\n\
         Cluster Properties:\n stonith-enabled: true\n"
    ));
    let settings: Vec<_> =
        input.sbd_settings.iter().flatten().map(|(name, value)| format!("{name}={value}")).collect();
    assert_eq!(settings, ["SBD_DEVICE=/dev/a;/dev/b", "SBD_WATCHDOG_TIMEOUT=15"]);
    assert!(input.sbd_dump.as_ref().unwrap().ends_with("/dev/a\nTimeout (msgwait)  : 30\n"));
    assert!(input.cib.as_ref().unwrap().to_string().contains(r#"name="dc-version" value="2.1.7""#));
    let report = try_check(input).unwrap();
    assert!(report.nodes.len() == 2 && proven(&report).contains("no-quorum"), "{report}");

    let listed =
        read("SBD_STARTMODE=always\n\nWatchdogs:\n  n1: /dev/watchdog\n\nDevices:\n  n1: \"/dev/a\"\n");
    assert_eq!(
        listed.sbd_settings.unwrap().into_values().collect::<Vec<_>>(),
        ["/dev/a", "always", "/dev/watchdog"]
    );
    let enabled = read("pcs cluster setup c n1 n2\npcs stonith sbd enable SBD_WATCHDOG_TIMEOUT=9");
    assert_eq!(enabled.sbd_settings.unwrap()["SBD_WATCHDOG_TIMEOUT"], "9");
    assert!(enabled.corosync.unwrap().contains("auto_tie_breaker: 1"));
}

#[test]
fn the_quorum_of_pcs_config_decides_about_a_race() {
    let two = FORMS[0].replace(" n3\n", "\n").replace(";n3:3", "").replace("-INFINITY", "5");
    assert!(proven(&run(&two)).contains("fence-race"));
    let with_device = two + "  Device:\n    votes: 1\n    Model: net\n      algorithm: ffsplit\n";
    assert_eq!(proven(&run(&with_device)), "");
}

#[test]
fn failed_actions_of_a_status_reach_the_status_section() {
    for (line, expected) in [
        (
            "* f_1_start_0 on n1 'error' (1): call=7, status='Timed Out', exitreason='no answer', exec=9ms",
            "start 1 2 no answer",
        ),
        ("f_1_monitor_60000 (node=n1, call=7, rc=7, status=complete): not running", "monitor 7 0 "),
        (
            "* f_1 start on n1 returned 'not configured' (no address) at Tue Sep  3 14:12:23 2024",
            "start 6 0 no address",
        ),
        (
            "* f_1 1m-interval monitor on n1 could not be executed (Timed Out: late) at Tue Sep  3",
            "monitor 1 2 late",
        ),
    ] {
        let cib = read(&format!("{TWO_NODES}\n f_1 (stonith:fence_xvm): Stopped\n\nFailed Actions:\n{line}"))
            .cib
            .unwrap();
        let history = cib.all("lrm_resource")[0];
        let fields =
            ["operation", "rc-code", "op-status", "exit-reason"].map(|name| history.children[0].get(name));
        assert_eq!(
            (history.get("id"), history.get("class"), fields.join(" ").as_str()),
            ("f_1", "stonith", expected)
        );
    }
}

#[test]
fn a_text_without_a_configuration_is_refused_with_the_cause() {
    for (text, error) in [
        ("", "no cluster configuration"),
        ("Hello,\nnode 2 is down.\npcs status shows nothing\n", "no cluster configuration"),
        ("<cib/>", "not a whole CIB"),
        ("<cib epoch='1'><configuration><crm_c", "line 1"),
        ("PK\u{3}\u{4}", "unpack it first"),
    ] {
        let found = CheckInput::read(text.as_bytes()).unwrap_err().to_string();
        assert!(found.contains(error), "{text}: {found}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, failure_persistence: None, ..ProptestConfig::default() })]

    /// Joins pieces of the forms, which are cut at any byte.
    #[test]
    fn no_text_causes_a_panic(pieces in prop::collection::vec((0..7_usize, 0..2000_usize, 0..700_usize, "[\n\\\\\"'{<=:é ]{0,2}"), 1..6)) {
        let mut bytes = Vec::new();
        for (form, start, length, between) in pieces {
            let form = FORMS.get(form).unwrap_or(&XML).as_bytes();
            bytes.extend(form.iter().skip(start % form.len()).take(length).chain(between.as_bytes()));
        }
        let _ = CheckInput::read(&bytes[..]).map(try_check);
    }
}

#[test]
fn a_setting_of_sbd_with_an_invalid_byte_is_not_understood() {
    let settings = b"# K\xf6ln\nSBD_STARTMODE=always\nSBD_DEVICE=/dev/k\xf6ln\n";

    let input = CheckInput::read(&[&settings[..], FORMS[2].as_bytes()].concat()[..]).unwrap();

    let gaps = format!("{:?}", input.gaps);
    assert!(gaps.contains(r#"unread: ["line 3 of"#), "{gaps}");
    assert_eq!(gaps.matches("not valid UTF-8").count(), 1, "{gaps}");
}
