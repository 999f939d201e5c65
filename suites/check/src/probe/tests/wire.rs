//! For an agent without a built-in counterpart, the cause comes from its traffic.

use super::*;

const MANAGER: &str = "fence_rhevm ip=192.0.2.9 username=u password=Secret-Pw-7 pcmk_host_map=n1:a;n2:b;n3:c";

/// Probes a device that answers these requests with these statuses. Returns the report and the number of calls.
fn probe_with_traffic(agent: Script, traffic: &[(&str, u16)]) -> (CheckReport, usize) {
    let traffic = traffic.iter().map(|(target, status)| HttpExchange {
        method: "GET".to_owned(),
        target: (*target).to_owned(),
        has_credentials: true,
        status: Some(*status),
        ..HttpExchange::default()
    });
    let host = ScriptedHost { traffic: traffic.collect(), ..ScriptedHost::new(agent) };
    (host.probe(&[MANAGER], ""), host.inputs.into_inner().len())
}

#[test]
fn two_refusals_in_one_call_end_the_probe() {
    let agents: [Script; 2] = [|_| (1, "The moon is wrong"), |_| (2, "Status: OFF")];
    for agent in agents {
        let (report, calls) = probe_with_traffic(agent, &[("/api", 401), ("/api/vms", 401)]);

        assert_eq!((causes(&report), calls), (vec!["login-refused"; 3], 1));
    }
}

#[test]
fn the_first_lasting_error_is_the_cause() {
    for (traffic, expected) in [
        (&[("/login", 401), ("/login", 200), ("/vms", 403)], "not-permitted"),
        (&[("/old", 404), ("/login", 200), ("/vms", 503)], "device-error"),
    ] {
        let (report, _) = probe_with_traffic(|_| (1, "The moon is wrong"), traffic);
        assert_eq!(causes(&report), [expected; 3]);
    }
}

#[test]
fn a_challenge_before_the_login_is_no_refusal() {
    let (report, _) = probe_with_traffic(|_| (0, ""), &[("/vms", 401), ("/vms", 200)]);

    assert_eq!(report.verdict, CheckVerdict::Passed, "{report}");
}

#[test]
fn the_query_of_a_request_is_not_shown() {
    let (report, _) = probe_with_traffic(|_| (1, ""), &[("/vms?k=Another-Pw", 403)]);

    assert!(report.to_string().contains("/vms") && !report.to_string().contains("Another-Pw"), "{report}");
}
