//! The version of Pacemaker, the options of the cluster, and the status section.

use fencelab_check::{CheckReport, CheckVerdict, FindingKind};

use crate::THIRD_NODE;
use crate::common::{edit_example, kinds, run_check};

/// Checks the example with further cluster options such as `a=1 b=2`, and with edits.
fn check_with(options: &str, edits: &str) -> CheckReport {
    let pairs = options.split(' ').filter_map(|pair| pair.split_once('='));
    let pairs = pairs.map(|(name, value)| {
        format!("cib-bootstrap-options + <nvpair id='o-{name}' name='{name}' value='{value}'/> | ")
    });
    run_check(edit_example(&(pairs.collect::<String>() + edits)), None)
}

#[test]
fn the_report_names_the_version_or_its_assumption() {
    for (options, edits, version, source, sentence) in [
        ("dc-version=2.1.7-5.el9", "", "2.1.7", "dc-version", "is 2.1.7, according to dc-version."),
        ("", "cib crm_feature_set=3.20.1", "3.0.1", "crm_feature_set", "is 3.0.1, according to"),
        ("", "", "2.1", "assumed", "no version of Pacemaker, so 2.1 was assumed."),
        ("fencing-enabled=true", "", "3.0.2", "assumed", "3.0.2 was assumed, because"),
    ] {
        let report = check_with(options, edits);
        let json = serde_json::to_value(&report).unwrap();
        assert_eq!(json["pacemaker"], serde_json::json!({"version": version, "source": source}));
        assert!(report.to_string().contains(sentence), "{report}");
    }
}

#[test]
fn options_maps_and_plugs_are_read_as_the_version_reads_them() {
    let fixed_port = "pdu-b-hosts value=n1:5 | pdu-b-options + <nvpair id='p' name='port' value='8'/> | n2-2 devices=pdu-a";
    let with_argument =
        format!("{fixed_port} | pdu-b-options + <nvpair id='a' name='pcmk_host_argument' value='port'/>");
    for (options, edits, expected) in [
        ("dc-version=3.0.2 fencing-enabled=false", "", "fencing-disabled"),
        ("fencing-enabled=no", "", "fencing-disabled"),
        ("dc-version=3.0.2 fencing-enabled=true", "stonith-enabled value=false", ""),
        (
            "dc-version=3.0.1 fencing-enabled=true",
            "stonith-enabled value=false",
            "fencing-disabled ignored-option",
        ),
        ("dc-version=2.1.9 fencing-enabled=true", "", ""),
        ("dc-version=3.0.1", r"pdu-a-hosts value=n1:db\ 1;n2:db\ 2", ""),
        ("dc-version=3.0.2", r"pdu-a-hosts value=n1:db\ 1;n2:db\ 2", "invalid-option"),
        ("dc-version=3.0.2", "pdu-a-hosts value=n1:1:1;n2:1:2", ""),
        ("dc-version=3.0.0", fixed_port, ""),
        ("dc-version=3.0.1", fixed_port, "invalid-option"),
        ("dc-version=3.0.1", &with_argument, ""),
        ("dc-version=2.1.9 stonith-action=poweroff", "", ""),
        ("dc-version=3.0.0 stonith-action=poweroff", "", "not-evaluated"),
        ("dc-version=3.0.3", "", ""),
        ("dc-version=3.1.0", "", "unknown-version"),
        ("", "cib crm_feature_set=3.21.0", "unknown-version"),
        ("dc-version=3.0.3 fencing-mode=lazy", "", "not-evaluated"),
        ("stonit-enabled=false", "", "not-evaluated"),
        ("concurrent-fencing=true fencing-reaction=panic last-lrm-refresh=1", "", ""),
    ] {
        let report = check_with(options, edits);
        assert_eq!(kinds(&report), expected, "{options} {edits}\n{report}");
    }
}

#[test]
fn the_new_names_decide_the_action_the_time_and_the_fix() {
    let report = check_with("fencing-enabled=false fencing-action=off fencing-timeout=100s", "");
    assert_eq!(report.findings[0].fix.pcs, ["pcs property set fencing-enabled=true"]);
    assert_eq!((&*report.nodes[0].calls[0].action, report.nodes[0].worst_seconds), ("off", Some(315)));
}

#[test]
fn options_that_allow_a_split_brain_are_warnings() {
    let requires = "configuration + <rsc_defaults><meta_attributes id='m'><nvpair id='r' name='requires' value='quorum'/></meta_attributes></rsc_defaults>";
    for (options, edits, expected) in [
        ("no-quorum-policy=Ignore", THIRD_NODE, "unsafe-option"),
        ("no-quorum-policy=freeze", THIRD_NODE, ""),
        ("no-quorum-policy=ignore", "", "fence-loop"),
        ("no-quorum-policy=ignore stonith-action=off", "", ""),
        ("no-quorum-policy=carry-on", "", "not-evaluated"),
        ("startup-fencing=off", "", "unsafe-option"),
        ("", requires, "unsafe-option"),
    ] {
        let report = check_with(options, edits);
        assert_eq!(kinds(&report), expected, "{options} {edits}\n{report}");
    }
}

#[test]
fn a_failure_in_the_status_section_counts_until_the_device_has_worked_again() {
    use CheckVerdict::{Failed, Passed};
    let start = "operation='start' call-id='5' rc-code='1' op-status='0'";
    for (operations, verdict, expected) in [
        (&[start][..], Failed, Some("bmc1 on n2 says that start failed.")),
        (&[start, "operation='stop' call-id='6' rc-code='0' op-status='0'"], Failed, Some("start failed")),
        (&[start, "operation='start' call-id='9' rc-code='0' op-status='0'"], Passed, Some("has worked")),
        (
            &["operation='monitor' interval='60000' rc-code='1' op-status='2' exit-reason='Too slow'"],
            Failed,
            Some("monitor timed out (Too slow)"),
        ),
        (
            &["operation='start' rc-code='1' exit-reason='bad example-password'"],
            Failed,
            Some("start failed."),
        ),
        (&["operation='monitor' interval='0' rc-code='7' op-status='0'"], Passed, None),
        (&["operation='start' rc-code='193' op-status='-1'"], Passed, None),
    ] {
        let operations: String = operations.iter().map(|it| format!("<lrm_rsc_op {it}/>")).collect();
        let report = check_with(
            "",
            &format!(
                "cib + <status><node_state uname='n2'><lrm><lrm_resources><lrm_resource id='bmc1'>{operations}</lrm_resource></lrm_resources></lrm></node_state></status>"
            ),
        );
        let found = report.findings.iter().find(|it| it.kind == FindingKind::FailedDevice);
        assert_eq!(
            (report.verdict, found.is_some()),
            (verdict, expected.is_some()),
            "{operations}\n{report}"
        );
        assert!(found.zip(expected).is_none_or(|(it, text)| it.reason.contains(text)), "{report}");
    }
}
