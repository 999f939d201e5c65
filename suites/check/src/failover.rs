//! Turns the scheduler's forecast for the loss of each node into findings.

use crate::finding::join_with_and;
use crate::scheduler::{LossForecast, OutageIntent, ServiceOutage};
use crate::{CheckFinding, CheckReport, CheckVerdict, FailoverReport, FindingKind, Severity};

impl CheckReport {
    /// Adds the scheduler's answer. `gap` says why the input may not be the whole cluster.
    pub(crate) fn add_failover(&mut self, answer: Result<LossForecast, String>, gap: Option<String>) {
        let (forecast, obstacle) = match answer {
            Ok(forecast) => (forecast, gap),
            Err(reason) => (LossForecast::default(), Some(reason)),
        };

        // Pacemaker starts nothing in a cluster that cannot fence, which the errors already say.
        let has_errors = self.findings.iter().any(|finding| finding.severity == Severity::Error);
        let outages = forecast.outages.into_iter();
        let outages = outages.filter(|outage| outage.intent != OutageIntent::Unknown || !has_errors);
        self.findings.extend(outages.map(|outage| finding(outage, obstacle.as_deref())));
        // Without the tools, a pass says what it leaves open. Lines that were not applied may hide a mistake.
        let is_passed = CheckVerdict::from_findings(&self.findings) == CheckVerdict::Passed;
        if let Some(why) = obstacle.as_ref().filter(|_| is_passed && forecast.services > 0) {
            let finding = CheckFinding::new(FindingKind::NotEvaluated, open_question(why));
            self.findings.push(finding.remedy("Pass the CIB as XML, from `cibadmin --query`."));
        }
        self.findings.sort_by_key(|finding| (finding.severity, finding.kind));
        self.verdict = CheckVerdict::from_findings(&self.findings);

        self.remarks.extend(forecast.assumptions);
        self.remarks.extend(obstacle.as_deref().filter(|_| !is_passed).map(open_question));
        self.failover =
            Some(FailoverReport { services: forecast.services, obstacle, offline: forecast.offline });
    }

    /// Returns what a check that passes can say about the services, as a sentence.
    pub(crate) fn failover_statement(&self) -> Option<String> {
        let FailoverReport { services, obstacle, offline } = self.failover.as_ref()?;
        if let Some(why) = obstacle {
            return Some(open_question(why));
        }

        let has_bound = self.findings.iter().any(|finding| finding.kind == FindingKind::NoFailover);
        let exception = if has_bound { ", unless your constraints forbid that" } else { "" };
        let promise =
            format!("Pacemaker's scheduler recovers each enabled service when one node is lost{exception}.");
        (*services > 0).then(|| match offline.as_slice() {
            [] => promise,
            nodes => format!(
                "The status shows {} as offline. Once all nodes are online, {promise}",
                join_with_and(nodes)
            ),
        })
    }
}

fn open_question(why: &str) -> String {
    format!("The check cannot say whether the services fail over, because {why}.")
}

fn finding(outage: ServiceOutage, gap: Option<&str>) -> CheckFinding {
    let ServiceOutage { intent, lost, mut statement, advice } = outage;
    let mut severity = match intent {
        OutageIntent::Unintended => Severity::Warning,
        OutageIntent::Unknown => Severity::Unknown,
        OutageIntent::Intended => Severity::Note,
    };
    if let Some(why) = gap {
        severity = severity.max(Severity::Unknown);
        statement += &format!(" This finding may be wrong, because {why}.");
    }
    CheckFinding {
        severity,
        ..CheckFinding::new(FindingKind::NoFailover, statement).nodes(lost).remedy(advice)
    }
}
