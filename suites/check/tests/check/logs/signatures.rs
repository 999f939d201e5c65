//! The causes that the generated signatures give to the errors of agents.

use fencelab_check::{CauseKind, LoggedCause};

use super::explain;

fn cause(agent: &str, words: &str) -> Option<LoggedCause> {
    let log = format!(
        "warning: {agent}[7] stderr: [ {words} ]\nerror: Operation 'off' [7] targeting n2 using d returned 1"
    );
    explain(&[("log", &log)], None).fencings[0].causes.first().cloned()
}

#[test]
fn the_inner_error_decides() {
    for (inner, kind) in [
        ("<urlopen error [Errno 111] Connection refused>", Some(CauseKind::DeviceUnreachable)),
        ("Remote end closed connection without response", Some(CauseKind::ConnectionLost)),
        ("certificate has expired", Some(CauseKind::CertificateRefused)),
        ("something new", None),
    ] {
        let found =
            cause("fence_vmware_soap", &format!("Server side certificate verification failed: {inner}"));
        assert_eq!(found.map(|cause| cause.kind), kind, "{inner}");
    }
}

#[test]
fn words_with_several_causes_name_them_all_and_a_command() {
    let found = cause("fence_apc_snmp", "ERROR: Returned 1: Timeout: No Response from pdu:161").unwrap();
    assert_eq!(
        found.candidates,
        [CauseKind::DeviceUnreachable, CauseKind::NoAnswer, CauseKind::LoginRefused]
    );
    assert!(
        found
            .statement
            .ends_with("a wrong address or closed port, a device that does not answer, or a wrong login.")
    );
    assert!(found.advice.starts_with("Run `fencelab check --probe` "), "{}", found.advice);
}

#[test]
fn an_exception_has_a_meaning_only_for_the_agent_that_has_shown_it() {
    let known = cause("fence_redfish", "KeyError: 'Members'").unwrap();
    assert_eq!(known.candidates, [CauseKind::LoginRefused, CauseKind::AgentCrashed]);
    assert_eq!(cause("fence_mine", "KeyError: 'Members'").unwrap().candidates, []);
}

#[test]
fn an_agent_has_its_signatures_under_each_of_its_names() {
    let found = cause("fence_ilo4", "ERROR: Connection timed out").unwrap();
    assert_eq!(found.candidates, [CauseKind::DeviceUnreachable, CauseKind::NoAnswer]);
}

#[test]
fn the_error_of_a_tool_is_known_on_a_line_of_its_own() {
    let found = cause("fence_emerson", "Timeout: No Response from pdu:161.").unwrap();
    assert!(found.candidates.contains(&CauseKind::LoginRefused), "{found:?}");
}

#[test]
fn plain_words_of_an_agent_for_disks_hold_for_no_other() {
    let words = "ERROR: \"/dev/sdq\" is not initialized";

    assert_eq!(cause("fence_sbd", words).unwrap().kind, CauseKind::DiskUnusable);
    assert!(cause("fence_aws", words).is_none());
}

#[test]
fn a_refused_role_is_no_wrong_login() {
    for (words, kind) in [
        ("RAKP 2 message indicates an error : unauthorized role requested", CauseKind::NotPermitted),
        ("Error in open session response message : invalid role", CauseKind::NotPermitted),
        ("RAKP 2 message indicates an error : unauthorized name", CauseKind::LoginRefused),
    ] {
        let found = cause("fence_ipmilan", words).unwrap();

        assert_eq!(found.kind, kind, "{words}");
        assert_eq!(found.advice.contains("privlvl=operator"), kind == CauseKind::NotPermitted);
    }
}
