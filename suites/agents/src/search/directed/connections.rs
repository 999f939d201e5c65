//! Directed cases about reaching the device: certificates, key files and addresses.

use fencelab_devices::DeviceSpec;

use crate::execution::discovery::AgentUnderTest;
use crate::model::call_detail::AddressForm::{InPlug, Ipv6, Ipv6InBrackets, Name, WithPort};
use crate::model::call_detail::CallDetail::{self, Address, Certificate, KeyFile, Only, Tls};
use crate::model::call_detail::CertificateKind::{Expired, OtherName, Right, Untrusted};
use crate::model::call_detail::{IpFamily, KeyKind, TlsOption};
use crate::model::case::Action;
use crate::model::connection::{self, IDENTITY_FILE, PORT_AS_IP, SSL_INSECURE, SSL_SECURE};
use crate::model::directed_case::DirectedCase;
use crate::model::protocol::{self, AgentOptions};

use crate::model::change::CaseChange;
use crate::search::space::SearchSpace;

/// The actions with which a rule is tried.
#[derive(Clone, Copy, Eq, PartialEq)]
enum RuleWeight {
    EachAction,
    OneAction,
}

/// Each rule with its name and its details. The first detail decides which property judges it.
const RULES: &[(&str, &[CallDetail], RuleWeight)] = &[
    ("untrusted-certificate", &[Certificate(Untrusted)], RuleWeight::EachAction),
    ("certificate-of-other-name", &[Certificate(OtherName)], RuleWeight::OneAction),
    ("expired-certificate", &[Certificate(Expired)], RuleWeight::OneAction),
    ("right-certificate", &[Certificate(Right)], RuleWeight::OneAction),
    ("ssl-insecure-zero", &[Certificate(Untrusted), Tls(TlsOption::InsecureZero)], RuleWeight::OneAction),
    ("key-file", &[KeyFile(KeyKind::Right)], RuleWeight::EachAction),
    ("ipv6", &[Address(Ipv6)], RuleWeight::OneAction),
    ("host-name", &[Address(Name)], RuleWeight::OneAction),
    ("ssl-secure", &[Certificate(Untrusted), Tls(TlsOption::Secure)], RuleWeight::OneAction),
    ("ssl-secure-works", &[Certificate(Right), Tls(TlsOption::Secure)], RuleWeight::OneAction),
    ("ssl-insecure-false", &[Certificate(Untrusted), Tls(TlsOption::InsecureFalse)], RuleWeight::OneAction),
    ("insecure-untrusted", &[Certificate(Untrusted), Tls(TlsOption::Insecure)], RuleWeight::OneAction),
    ("insecure-other-name", &[Certificate(OtherName), Tls(TlsOption::Insecure)], RuleWeight::OneAction),
    ("insecure-expired", &[Certificate(Expired), Tls(TlsOption::Insecure)], RuleWeight::OneAction),
    ("certificate-of-host-name", &[Certificate(Right), Address(Name)], RuleWeight::OneAction),
    ("wrong-key-file", &[KeyFile(KeyKind::Wrong)], RuleWeight::EachAction),
    ("port-as-ip", &[Address(InPlug)], RuleWeight::OneAction),
    ("ipv6-in-brackets", &[Address(Ipv6InBrackets)], RuleWeight::OneAction),
    ("address-with-port", &[Address(WithPort)], RuleWeight::OneAction),
    ("inet4-only", &[Only(IpFamily::V4)], RuleWeight::OneAction),
    ("inet6-only", &[Address(Ipv6), Only(IpFamily::V6)], RuleWeight::OneAction),
    ("inet4-only-refuses", &[Address(Ipv6), Only(IpFamily::V4)], RuleWeight::OneAction),
    ("inet6-only-refuses", &[Only(IpFamily::V6)], RuleWeight::OneAction),
];

/// Lists the cases. All actions connect in the same way as a rule, so most rules get only the cheapest action that
/// the plan wants.
pub(super) fn list(space: &SearchSpace, spec: &DeviceSpec, subject: &AgentUnderTest) -> Vec<DirectedCase> {
    let start_of = |action: Action| space.starts.iter().copied().find(|(other, _)| *other == action);
    let Some(first_start) = start_of(Action::Status).or_else(|| space.starts.first().copied()) else {
        return Vec::new();
    };
    let further_starts = [Action::Off, Action::Monitor, Action::Reboot]
        .into_iter()
        .filter_map(start_of)
        .filter(|start| *start != first_start);
    let (action, power) = first_start;
    let base = space.case(action, power, &[]);
    // The user has chosen the way to connect.
    if base.details.iter().any(|detail| connection::judged_by(detail).is_some()) {
        return Vec::new();
    }
    let given = space.replay_options(&base);
    let mut ways = vec![base.options.clone()];
    for way in protocol::for_device(spec).ways(&subject.metadata).into_iter().skip(1) {
        let mut options = base.options.clone();
        options.extend(way);
        options.extend(given.clone());
        ways.push(options);
    }

    // Each rule is tried with the first way of connecting that can have its details.
    let mut cases = Vec::new();
    for (kind, details, weight) in RULES {
        let Some(property) = details.first().and_then(connection::judged_by) else { continue };
        if details.iter().flat_map(changed_options).any(|name| given.contains_key(*name)) {
            continue;
        }
        let changes_for = |way: &AgentOptions| {
            let mut changes = vec![CaseChange::Options(way.clone())];
            changes.extend(details.iter().cloned().map(CaseChange::Detail));
            let case = space.case(action, power, &Vec::from_iter(&changes));
            let fits = |detail| connection::obstacle(detail, &case, spec, &subject.metadata).is_none();
            details.iter().all(fits).then_some(changes)
        };
        let Some(changes) = ways.iter().find_map(changes_for) else { continue };
        let case = |start| DirectedCase::new(kind, property, start, changes.clone());
        cases.push(case(first_start));
        if *weight == RuleWeight::EachAction {
            cases.extend(further_starts.clone().map(case));
        }
    }
    cases
}

/// Returns the options whose values a detail decides. The user's own values for them stay.
fn changed_options(detail: &CallDetail) -> &'static [&'static str] {
    match detail {
        Certificate(_) | Tls(_) => &["ssl", SSL_SECURE, SSL_INSECURE],
        KeyFile(_) => &[IDENTITY_FILE],
        _ => &[PORT_AS_IP, "inet4_only", "inet6_only"],
    }
}
