//! What `verifies-certificate` and `reaches-device` share: the agent connects where it must, and only there.

use super::contract::check_contract;
use super::definition::{JudgedCase, PropertyTarget};
use super::every_action::quote_last_message;
use super::health::must_succeed;
use crate::model::call_detail::{CallDetail, CertificateKind};
use crate::model::case::{Action, Case};
use crate::model::connection::{self, ConnectionDemand, ConnectionDetails};

use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

/// The reason why a refusal says nothing if the agent's client takes no authority from the environment.
const UNKNOWN_AUTHORITY: &str =
    "the agent did not load fencelab's certificate authority, so it would refuse every test certificate";

/// Judges the details of a case that belong to `property`, and that make this demand.
pub(super) fn judge(judged: &JudgedCase<'_>, property: Property, demand: ConnectionDemand) -> CheckResult {
    let JudgedCase { case, run, spec, metadata, .. } = *judged;
    let obstacle = case.details.iter().find_map(|detail| connection::obstacle(detail, case, spec, metadata));
    if let Some(reason) = obstacle.or(run.connection.address_left_out) {
        return CheckResult::not_exercised(reason);
    }
    let plain_case = connection::without(case, |detail| connection::judged_by(detail).is_some());
    let is_healthy = must_succeed(&plain_case, spec);
    ConnectionCheck { property, case, run, details: ConnectionDetails::from_case(case) }
        .check(demand, is_healthy)
}

/// Returns the case without the details of `property`, unless they demand a failure. An action that also fails on the plainest
/// connection says nothing about another one.
pub(super) fn control_case(case: &Case, property: Property, demand: ConnectionDemand) -> Option<Case> {
    if demand == ConnectionDemand::Fails {
        return None;
    }
    Some(connection::without(case, |detail| connection::judged_by(detail) == Some(property)).into_owned())
}

/// Returns why no case has a detail of `property`, if none has. What prevents the `typical` one is the best explanation.
pub(super) fn skip_reason(
    target: &PropertyTarget<'_>,
    property: Property,
    typical: &CallDetail,
) -> Option<&'static str> {
    let is_named = target.base.details.iter().any(|detail| connection::judged_by(detail) == Some(property));
    if is_named || target.with_directed_cases.contains(&property) {
        return None;
    }
    let obstacle = connection::obstacle(typical, &target.base, target.spec, target.metadata);
    Some(obstacle.unwrap_or("the options or --call decide how the device is reached"))
}

/// The check of one of the two properties in one run.
struct ConnectionCheck<'a> {
    property: Property,
    case: &'a Case,
    run: &'a AgentRun,
    details: ConnectionDetails,
}

impl ConnectionCheck<'_> {
    fn check(&self, demand: ConnectionDemand, is_healthy: bool) -> CheckResult {
        let is_about_tls = self.property == Property::VerifiesCertificate;
        if is_about_tls && self.run.connection.sent_plain_text {
            return self.broken(BreachClass::Leak, "the agent connected to the device without TLS");
        }
        if !is_about_tls && !self.run.strayed.is_empty() {
            return self
                .broken(BreachClass::WrongPlug, "the agent sent requests to a device at another address");
        }
        // With details of both properties, `verifies-certificate` judges the action, so that one failure is one finding.
        let has_other_reason = if is_about_tls {
            self.details.reach_demand().is_some_and(|other| other != ConnectionDemand::Works)
        } else {
            self.details.certificate_demand().is_some()
        };
        match demand {
            ConnectionDemand::Fails => self.check_refusal(),
            _ if !is_healthy || has_other_reason => {
                CheckResult::not_exercised("the action may fail for another reason")
            }
            ConnectionDemand::WorksOrFails if !self.run.made_contact => self.check_failure(),
            ConnectionDemand::Works | ConnectionDemand::WorksOrFails => self.check_success(),
        }
    }

    /// Checks that nothing reached the device, and that the agent reported a failure.
    fn check_refusal(&self) -> CheckResult {
        let run = self.run;
        let is_about_tls = self.property == Property::VerifiesCertificate;
        if let Some(first) = run.requests.first() {
            let class = if is_about_tls { BreachClass::Leak } else { BreachClass::Lie };
            let what = format!(
                "the agent should have refused the connection, but sent \"{}\" ({})",
                first.request, run.exit
            );
            return self.broken(class, &what);
        }
        if is_about_tls && !run.made_contact {
            return CheckResult::not_exercised("the agent never saw the certificate");
        }
        let needs_authority = is_about_tls && self.details.certificate != Some(CertificateKind::Untrusted);
        match self.check_failure() {
            CheckResult::Held(_) if needs_authority && !run.connection.knows_authority => {
                CheckResult::not_exercised(UNKNOWN_AUTHORITY)
            }
            result => result,
        }
    }

    /// Checks that an agent that has not asked the device reports neither a success nor a state.
    fn check_failure(&self) -> CheckResult {
        match self.run.exit {
            AgentExit::Code(1) => CheckResult::Held(PassEvidence::ConnectionRefused),
            AgentExit::Code(0 | 2) => self
                .broken(BreachClass::Lie, &format!("{}, although it never asked the device", self.run.exit)),
            // Hangs and signals are a matter for `bounded`.
            _ => CheckResult::not_exercised("the agent did not exit with a code of the fence agent API"),
        }
    }

    /// Checks that the action did what the contract says.
    fn check_success(&self) -> CheckResult {
        let run = self.run;
        let Err(flaw) = check_contract(self.case, run) else {
            return CheckResult::Held(PassEvidence::ActionWorked(self.case.action));
        };
        if self.details.verifies() && !run.connection.knows_authority && run.requests.is_empty() {
            return CheckResult::not_exercised(UNKNOWN_AUTHORITY);
        }
        match run.exit {
            AgentExit::Code(0) => {
                self.broken(BreachClass::Lie, &format!("{flaw}{}", quote_last_message(run)))
            }
            AgentExit::Code(2) if self.case.action == Action::Status => {
                self.broken(BreachClass::Lie, &flaw.to_string())
            }
            AgentExit::Code(1 | 2) => match run.connection.network_gap {
                Some(gap) if !run.made_contact => CheckResult::not_exercised(gap),
                _ => self.broken(BreachClass::Refusal, &flaw.to_string()),
            },
            _ => CheckResult::not_exercised("the agent did not exit with a code of the fence agent API"),
        }
    }

    fn broken(&self, class: BreachClass, what: &str) -> CheckResult {
        let details = self.case.details.iter().filter(|detail| connection::judged_by(detail).is_some());
        let descriptions: Vec<String> = details.map(|detail| detail.describe()).collect();
        CheckResult::broken(
            self.property,
            class,
            format!("{} {}: {what}", self.case.action, descriptions.join(", ")),
        )
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::Action;
    use crate::model::run::DeviceRequest;
    use crate::model::timeline::PlugTimeline;

    /// Judges `status` of a plug that is on, and returns `held`, `unobserved` or the class of the breach.
    fn verdict(call: &str, exit: i32, change: fn(&mut AgentRun)) -> &'static str {
        let mut case = Case::healthy("v/m", "a", Action::Status, "1", Power::On);
        case.details = call.split(',').map(|name| name.parse().unwrap()).collect();
        let mut run =
            AgentRun::for_test(PlugTimeline::new([("1".to_owned(), Power::On)]), exit, Duration::ZERO);
        change(&mut run);
        let details = ConnectionDetails::from_case(&case);
        let property = case.details.iter().find_map(connection::judged_by).unwrap();
        let check = ConnectionCheck { property, case: &case, run: &run, details };
        match check.check(details.certificate_demand().or(details.reach_demand()).unwrap(), true) {
            CheckResult::Held(_) => "held",
            CheckResult::NotObserved(_) => "unobserved",
            CheckResult::Broken(breach) => breach.class.name(),
        }
    }

    fn request() -> DeviceRequest {
        DeviceRequest::for_test("login")
    }

    #[test]
    fn a_wrong_certificate_gets_no_request_even_from_an_agent_that_then_fails() {
        assert_eq!(verdict("certificate=untrusted", 1, |_| {}), "held");
        assert_eq!(verdict("certificate=untrusted", 1, |run| run.requests.push(request())), "leak");
        assert_eq!(verdict("certificate=untrusted", 1, |run| run.connection.sent_plain_text = true), "leak");
        assert_eq!(verdict("certificate=untrusted", 2, |_| {}), "lie");
    }

    #[test]
    fn a_refusal_counts_only_if_the_agent_knows_the_authority() {
        let knows = |run: &mut AgentRun| run.connection.knows_authority = true;
        assert_eq!(verdict("certificate=right", 1, |_| {}), "unobserved");
        assert_eq!(verdict("certificate=right", 1, knows), "refusal");
        assert_eq!(verdict("certificate=expired", 1, |_| {}), "unobserved");
        assert_eq!(verdict("certificate=expired", 1, knows), "held");
        assert_eq!(verdict("certificate=expired,ssl-insecure=1", 1, |_| {}), "refusal");
    }

    #[test]
    fn a_form_that_is_not_promised_may_fail_but_not_lie() {
        let no_contact = |run: &mut AgentRun| run.made_contact = false;
        assert_eq!(verdict("address=ipv6", 1, no_contact), "refusal");
        assert_eq!(verdict("address=with-port", 1, no_contact), "held");
        assert_eq!(verdict("address=with-port", 0, no_contact), "lie");
        assert_eq!(verdict("address=with-port", 1, |_| {}), "refusal");
        assert_eq!(verdict("address=ipv6", 0, |run| run.strayed.push(request())), "wrong-plug");
    }
}
