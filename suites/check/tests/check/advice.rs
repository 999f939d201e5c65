//! Tests of single pieces of advice.

use fencelab_check::{CheckInput, CheckVerdict, DescribedAgent, FindingKind, MetadataOrigin, Severity};
use fencelab_cib::agent::AgentMetadata;

use crate::common::{check, edit_example, run_check};
use crate::guides::edit_guide;

#[test]
fn one_device_for_each_node_is_one_note_without_commands() {
    let report = run_check(edit_example("fencing-topology - | pdu-a - | pdu-b -"), None);
    let [note] = &report.findings[..] else { panic!("{report}") };
    assert_eq!((note.kind, note.severity), (FindingKind::SingleFailure, Severity::Note));
    assert_eq!((note.nodes.len(), note.fix.pcs.len(), report.verdict), (2, 0, CheckVerdict::Passed));
}

#[test]
fn a_finding_is_accepted_only_for_its_kind_and_name() {
    let mut report = run_check(edit_example("n1-2 - | n2-2 -"), None);
    for (text, verdict) in [
        ("fence-race", CheckVerdict::Failed),
        ("single-failure:n1", CheckVerdict::Failed),
        ("single-failure:bmc2", CheckVerdict::Passed),
    ] {
        report.accept(&text.parse().unwrap()).unwrap();
        assert_eq!(report.verdict, verdict, "{text}\n{report}");
    }
    assert_eq!(report.summary(), "2 accepted");
    assert!(report.accept(&"single-failure:".parse().unwrap()).is_err());
}

/// Returns the commands of all findings, including the notes.
fn commands(guide: &str, edits: &str) -> String {
    let report = run_check(edit_guide(guide, edits), None);
    Vec::from_iter(report.findings.into_iter().flat_map(|finding| finding.fix.pcs)).join("\n")
}

#[test]
fn a_fix_has_a_placeholder_for_what_the_configuration_does_not_say() {
    for (guide, edits, expected) in [
        ("suse-rsa", "", ""),
        ("google-rhel", "", ""),
        (
            "google-rhel",
            "constraint delete gce-ash-not-on-ash",
            "pcs stonith update gce-ash pcmk_host_list=ash",
        ),
        (
            "suse-rsa",
            "stonith update rsa-elm nodename=elk",
            "pcs stonith update rsa-elm nodename=<NODE1 for=rsa-elm> ip_address=<ADDRESS1 for=rsa-elm>",
        ),
        (
            "suse-ipmi",
            "stonith update bmc-oak hostname=elm",
            "pcs stonith update bmc-elm hostname=<NODE1 for=bmc-elm>",
        ),
        (
            "azure-sles",
            "",
            r"pcs stonith update azure pcmk_host_map=ash:<PLUG1 for=ash>\;elm:<PLUG2 for=elm>",
        ),
        (
            "aws-rhel",
            "cluster node add oak",
            r"pcs stonith update aws pcmk_host_map=ash:i-0a1\;elm:i-0b2\;oak:<PLUG1 for=oak>",
        ),
        ("redhat-ipmi", "stonith update bmc-elm lanplus=", "pcs stonith update bmc-elm lanplus=1"),
        ("suse-ipmi", "stonith update bmc-elm interface=", "pcs stonith update bmc-elm interface=lanplus"),
    ] {
        let commands = commands(guide, edits);
        assert_eq!(commands.lines().next().unwrap_or_default(), expected, "{guide}: {edits}\n{commands}");
    }
}

#[test]
fn a_placeholder_that_was_not_filled_in_is_an_error() {
    let pasted = "stonith update azure 'pcmk_host_map=ash:vm-1;elm:PLUG'";

    let report = run_check(edit_guide("azure-sles", pasted), None);

    assert_eq!(report.verdict, fencelab_check::CheckVerdict::Failed, "{report}");
    assert!(report.to_string().contains("still has the placeholder PLUG"), "{report}");
}

#[test]
fn an_assumed_route_causes_no_error() {
    for edits in [
        "fencing-topology - | pdu-a-hosts - | pdu-b-hosts -",
        "fencing-topology - | pdu-b - | pdu-a-hosts name=port | pdu-a-hosts value=1",
        "fencing-topology - | pdu-a - | pdu-b - | bmc1 type=external/mine | bmc1-hosts - | bmc2 type=external/mine | bmc2-hosts -",
    ] {
        let report = run_check(edit_example(edits), None);
        assert!(report.findings.iter().all(|it| it.severity != Severity::Error), "{edits}\n{report}");
        assert!(report.findings.iter().any(|it| it.severity == Severity::Unknown), "{edits}\n{report}");
        // A device joins a level only after the administrator has named its plugs.
        let commands = &report.plan.commands.pcs;
        for (position, level) in commands.iter().enumerate().filter(|(_, it)| it.contains("level add")) {
            for pdu in level.split(' ').filter(|word| word.starts_with("pdu")) {
                let has_map =
                    commands[..position].iter().any(|it| it.contains(&format!("{pdu} pcmk_host_map=")));
                assert!(has_map, "{edits}\n{report}");
            }
        }
    }
}

#[test]
fn redfish_without_a_system_is_a_note_with_a_fix() {
    let report = run_check(edit_example("bmc2 type=fence_redfish"), None);
    let note = report.findings.iter().find(|it| it.kind == FindingKind::LyingOption).unwrap();
    assert_eq!((note.severity, note.fix.pcs.len()), (Severity::Note, 1));
}

#[test]
fn an_older_installed_agent_does_not_rule_out_newer_options() {
    let installed = |name: &str| {
        Some(DescribedAgent { metadata: AgentMetadata::known(name)?, origin: MetadataOrigin::Installed })
    };
    for guide in ["aws-rhel", "suse-fence-sbd"] {
        let input = CheckInput { cib: Some(edit_guide(guide, "")), ..CheckInput::default() };
        let report = check(input, &installed, &jiff::ZonedDateTime::default()).unwrap();
        assert_eq!(report.verdict, CheckVerdict::Passed, "{report}");
        assert_eq!(
            report.to_string().contains("do not have skip_os_shutdown of fence_aws"),
            guide == "aws-rhel"
        );
    }
}
