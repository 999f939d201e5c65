//! Finds what the user asked for and a run did not observe. Such a run does not pass.

use std::collections::BTreeMap;
use std::fmt::Display;

use fencelab_devices::Fault;

use crate::check::definition::SearchScope;
use crate::model::agent::AgentChoice;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, LoginKind};
use crate::model::cell::{ReportCell, Verdict};
use crate::model::coverage::{MissedProperty, SearchEnd};
use crate::model::property::Property;
use crate::model::protocol;
use crate::model::suite::{RECORD_AGAIN, RECORDING, Suite};
use crate::model::untested::{UntestedPart, UntestedReason};
use crate::report::Report;
use crate::search::pair::TestPair;
use crate::search::plan::Plan;
use crate::search::space::search_scope;

/// The missed properties, each with the agent and the device unless all have missed it.
type MissedProperties = Vec<(Option<(String, String)>, MissedProperty)>;

/// Adds the missing observations to a report.
pub(crate) fn add(plan: &Plan, pairs: &[TestPair], report: &mut Report) {
    let mut missed = Vec::new();
    for part in observations(plan, report, pairs, &mut missed) {
        report.add_not_observed(part);
    }
    for (pair, property) in missed {
        let mut coverage = report.coverage.iter_mut();
        let own = coverage
            .find(|it| pair.as_ref().is_none_or(|pair| (&pair.0, &pair.1) == (&it.agent, &it.device)));
        if let Some(coverage) = own {
            coverage.missed.push(property);
        }
    }
}

/// Returns the missing observations.
fn observations(
    plan: &Plan,
    report: &Report,
    pairs: &[TestPair],
    missed: &mut MissedProperties,
) -> Vec<UntestedPart> {
    // An interrupted run already reports that it is incomplete.
    if report.is_interrupted() {
        return Vec::new();
    }
    let mut cells: BTreeMap<(&str, &str), Vec<&ReportCell>> = BTreeMap::new();
    for cell in &report.cells {
        cells.entry((&cell.agent, &cell.device)).or_default().push(cell);
    }
    let mut missing = Vec::new();
    for pair in &report.coverage {
        let answers = pair.unrecorded.iter().filter(|answer| answer.fails_run);
        missing.extend(answers.map(|answer| UntestedPart::of_invention(pair, answer)));
    }
    for pair in pairs {
        let agent = pair.subject.agent.to_string();
        let device = pair.spec.id.as_str();
        // The other pairs belong to other shards.
        let Some(cells) = cells.get(&(agent.as_str(), device)) else { continue };
        let part = missing_contact(plan, report, cells)
            .or_else(|| missing_switch(plan, pair))
            .or_else(|| missing_fault(plan, report, pair))
            .or_else(|| missing_login(plan, pair));
        if let Some(part) = part {
            missing.push(part);
        } else if let Some(property) = plan.property
            && let Some(reason) = missing_property(property, cells)
        {
            let part = of_pair(UntestedReason::MissedProperty, pair, &reason).with_subject(property);
            let message = part.message.clone();
            missing.push(part);
            missed.push((
                Some((agent.clone(), device.to_owned())),
                MissedProperty { property, by_all: false, message },
            ));
        }
    }
    for cell in &report.cells {
        if matches!(&cell.verdict, Verdict::NotRun(why) if why.contains(RECORD_AGAIN)) {
            missing.push(UntestedPart::of_pair(
                UntestedReason::BeyondRecording,
                &cell.agent,
                &cell.device,
                RECORD_AGAIN,
            ));
        }
    }
    if report.ended_by == Some(SearchEnd::Budget) && report.budget.is_zero() && !plan.completes_basics {
        let message = "no fault was tried, because the search had no time; give a larger --budget";
        missing.push(UntestedPart::new(UntestedReason::Other, message).with_subject("faults"));
    }
    // A recording that fits its device says nothing about an agent.
    let is_of_agent = |cell: &&ReportCell| cell.agent != RECORDING;
    let names_agents = !plan.subjects.is_empty()
        || plan.agents.iter().any(|choice| !matches!(choice, AgentChoice::Builtin | AgentChoice::Found));
    if names_agents
        && missing.is_empty()
        && report.cells.iter().any(ReportCell::is_observed)
        && !report.cells.iter().filter(is_of_agent).any(ReportCell::is_observed)
    {
        let message = "no check could be observed for the named agents";
        missing.push(UntestedPart::new(UntestedReason::Other, message).with_subject("agents"));
    }
    // Each agent may be excused from a property, but not all of them.
    if let Some(property) = plan.property
        && missing.is_empty()
        && report.cases() > 0
    {
        let of_property = || report.cells.iter().filter(|cell| cell.check == property.name());
        if !of_property().any(ReportCell::is_observed) {
            let message = not_observed(property, of_property());
            missing.push(UntestedPart::new(UntestedReason::MissedProperty, &message).with_subject(property));
            missed.push((None, MissedProperty { property, by_all: true, message }));
        }
    }
    missing
}

fn of_pair(reason: UntestedReason, pair: &TestPair, why: &str) -> UntestedPart {
    UntestedPart::of_pair(reason, &pair.subject.agent.to_string(), &pair.spec.id, why)
}

/// Returns what is missing if the agent ran but never contacted the device.
fn missing_contact(plan: &Plan, report: &Report, cells: &[&ReportCell]) -> Option<UntestedPart> {
    let first = cells.first()?;
    let coverage = report
        .coverage
        .iter()
        .find(|coverage| coverage.agent == first.agent && coverage.device == first.device)?;
    let needs_device = !plan.action.is_some_and(Action::is_offline)
        && search_scope(plan.property) != SearchScope::WithoutDevice
        && !plan.details.iter().any(CallDetail::prevents_contact);
    let has_run = cells.iter().any(|cell| cell.cases > 0);
    if !needs_device || !has_run || coverage.made_contact {
        return None;
    }

    // With an unusual address, the cause may be the network of this machine, which that check knows.
    let has_address = plan.details.iter().any(|detail| matches!(detail, CallDetail::Address(_)));
    let mut message = format!("the {} never contacted the device", report.subject_kind().noun());
    if has_address && let Some(reason) = missing_property(Property::ReachesDevice, cells) {
        message += &format!("; {reason}");
    }
    Some(UntestedPart::of_pair(UntestedReason::NoContact, &first.agent, &first.device, &message))
}

/// Returns what is missing if the run is about switching, and nothing switches in the device.
fn missing_switch(plan: &Plan, pair: &TestPair) -> Option<UntestedPart> {
    // The verdict about a user's command says by itself whether the power was judged.
    let is_about_switching = pair.subject.command.is_none()
        && plan.suites.iter().any(|suite| *suite != Suite::Regression)
        && plan.action.is_none_or(|action| matches!(action, Action::On | Action::Off | Action::Reboot));
    let why = "no request switches a plug of this device, so fencing was not tested";
    (is_about_switching && !pair.spec.faces.iter().any(|face| face.can_switch()))
        .then(|| of_pair(UntestedReason::NoSwitch, pair, why))
}

/// Returns what is missing if a fault that the user named never acted.
fn missing_fault(plan: &Plan, report: &Report, pair: &TestPair) -> Option<UntestedPart> {
    if pair.extent.alias_of().is_some() {
        return None;
    }
    let faults = plan.faults.as_ref()?;
    let agent = pair.subject.agent.to_string();
    let trials = || report.trials.iter().filter(|trial| trial.agent == agent && trial.device == pair.spec.id);
    // A fault never acted if it was idle in every run, or if there was no run.
    let idle =
        faults.iter().find(|fault| trials().all(|trial| trial.idle_faults.contains(&fault.to_string())))?;
    // If the device cannot have one of the faults, that is the best explanation.
    if plan.impostor.is_none() {
        for fault in faults {
            if let Err(why) = pair.spec.check_fault(fault) {
                return Some(idle_fault(pair, fault, why));
            }
        }
    }
    let why = if !plan.suites.contains(&Suite::Properties) {
        "faults are used only in the suite `properties`"
    } else if trials().next().is_none() {
        "no case was run"
    } else {
        "no request matched the fault's scope"
    };
    Some(idle_fault(pair, idle, why))
}

fn idle_fault(pair: &TestPair, fault: &Fault, why: impl Display) -> UntestedPart {
    of_pair(
        UntestedReason::IdleFault,
        pair,
        &format!("the fault `{fault}` was never triggered, because {why}"),
    )
    .with_subject(fault)
}

/// Returns what is missing if the user has named a login that this agent cannot be given at this device.
fn missing_login(plan: &Plan, pair: &TestPair) -> Option<UntestedPart> {
    let (_, login, _) = plan.call;
    let is_offered = || {
        protocol::wrong_logins(&pair.spec, &pair.subject.metadata)
            .iter()
            .any(|(offered, _)| *offered == login)
    };
    let why = "the login had its full rights, because this agent and device have no lower privilege; \
               try --login no-rights";
    (login == LoginKind::LowPrivilege && !is_offered())
        .then(|| of_pair(UntestedReason::NoLowPrivilege, pair, why))
}

/// Returns a message if the property that the user named applies but was not observed.
fn missing_property(property: Property, cells: &[&ReportCell]) -> Option<String> {
    let applicable = || cells.iter().copied().filter(|cell| cell.check == property.name() && !cell.skipped);
    (applicable().next().is_some() && !applicable().any(ReportCell::is_observed))
        .then(|| not_observed(property, applicable()))
}

fn not_observed<'a>(property: Property, mut cells: impl Iterator<Item = &'a ReportCell>) -> String {
    let reason = cells.find_map(|cell| match &cell.verdict {
        Verdict::NotRun(reason) => Some(reason.as_str()),
        _ => None,
    });
    format!("{property} was not observed: {}", reason.unwrap_or("no case of these suites checks it"))
}
