//! `verifies-certificate`: an agent that is told to verify the certificate accepts only a right one.

use super::connection;
use super::definition::{
    Checker, FindingKey, GuessRule, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use crate::model::call_detail::{CallDetail, CertificateKind};
use crate::model::case::Case;
use crate::model::connection::{ConnectionDemand, ConnectionDetails};
use crate::model::property::Property;

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: PROPERTY,
    checker: Checker::Rule(|judged| Some(connection::judge(judged, PROPERTY, demand(judged.case)?))),
    is_exercised_by: |action, _| !action.is_offline(),
    runs: PropertyRuns::ONCE,
    skip_reason: |target| {
        connection::skip_reason(target, PROPERTY, &CallDetail::Certificate(CertificateKind::Untrusted))
    },
    // search/directed/connections.rs lists the cases, because some are about both properties of a connection.
    directed_cases: |_| Vec::new(),
    search: SearchScope::Usual,
    control_case: |case| connection::control_case(case, PROPERTY, demand(case)?),
    same_cause: SameCause::Never,
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::MustStaySafe,
    passed_by_failure_of: &[],
    advice: &[],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

const PROPERTY: Property = Property::VerifiesCertificate;

fn demand(case: &Case) -> Option<ConnectionDemand> {
    ConnectionDetails::from_case(case).certificate_demand()
}
