//! The part of a comparison that needs no device: syntax, undefined names, and metadata.

use fencelab_base::fnv;
use fencelab_exec::flaws::{self, AgentVersions, CodeFlaw};
use fencelab_exec::stubs::{self, MetadataFailure, PrintedMetadata};
use serde_json::json;

use crate::check::versions::interface;
use crate::model::agent::Agent;
use crate::model::case::Action;
use crate::model::cause_key::CauseKey;
use crate::model::cell::{ReportCell, Verdict};
use crate::model::excuse::Excuse;
use crate::model::finding::Finding;
use crate::model::harm::Symptom;
use crate::model::metadata::AgentMetadata;
use crate::model::origin::OmittedAgents;
use crate::model::property::Property;
use crate::model::repeat_command::RepeatCommand;
use crate::model::source_report::SourcePlace;
use crate::model::suite::Suite;
use crate::model::untested::{UntestedPart, UntestedReason};
use crate::model::verdict::BreachClass;
use crate::report::{GraveTrouble, Report, RunResults, TroubleKind};
use crate::search::plan::Plan;

/// The number of agents whose metadata is compared for a change of the library, if no agent has run.
const LIBRARY_SAMPLE: usize = 4;

/// The agents that a change touches, whether or not they can run here.
#[derive(Debug, Default)]
pub struct StaticChecks {
    agents: Vec<AgentVersions>,
}

impl StaticChecks {
    /// Adds an agent that differs from its earlier version.
    pub fn add(&mut self, new: &Agent, old: &Agent) {
        self.agents.push(AgentVersions { new: new.clone(), old: Some(old.clone()) });
    }

    /// Adds an agent that has no earlier version.
    pub fn add_new(&mut self, agent: Agent) {
        self.agents.push(AgentVersions { new: agent, old: None });
    }

    /// Reads the sources, and compares the metadata of the changed agents that the plan does not play.
    pub fn run(&self, plan: &Plan) -> StaticResults {
        let mut results = StaticResults::default();
        // A user who names a case asks only about that.
        if plan.faults.is_some() || plan.is_narrowed() {
            return results;
        }

        let mut unread = Vec::new();
        results.flaws = flaws::find_new(&self.agents, &plan.environment, &mut unread);
        for (agent, message) in unread {
            results.troubles.push(UntestedPart::new(UntestedReason::SourceUnread, message).with_agent(agent));
        }
        for flaw in &results.flaws {
            let Some(mut found) = finding(&flaw.agent, BreachClass::Crash, &flaw.message, flaw.place.clone())
            else {
                continue;
            };
            let is_new = self.agents.iter().any(|it| it.new == flaw.agent && it.old.is_none());
            if is_new && !plan.counts_all_of_new_agents() {
                found.set_excuse(Excuse::NewAgent, None);
            }
            results.findings.push(found);
        }

        for versions in &self.agents {
            if versions.old.is_some()
                && !plan.earlier.contains_key(&versions.new)
                && versions.scripts_differ()
            {
                results.check_metadata(plan, versions);
            } else {
                results.left_to_cases.push(versions.clone());
            }
        }
        results
    }
}

/// What the checks without a device have found.
#[derive(Debug, Default)]
pub struct StaticResults {
    flaws: Vec<CodeFlaw>,
    findings: Vec<Finding>,
    troubles: Vec<UntestedPart>,
    unusable: Vec<GraveTrouble>,
    omitted: Vec<OmittedAgents>,
    /// The agents whose metadata is asked for only if no case does that.
    left_to_cases: Vec<AgentVersions>,
}

impl StaticResults {
    /// Returns whether they fail the run.
    pub(super) fn is_worse(&self) -> bool {
        self.findings.iter().any(|finding| finding.expected.is_none())
    }

    /// Checks the agents that the run could not play, and adds all results to it. `command` repeats the run.
    pub fn finish(mut self, plan: &Plan, command: &RepeatCommand, run: &mut RunResults) {
        for versions in not_played(std::mem::take(&mut self.left_to_cases), &run.report) {
            self.check_metadata(plan, &versions);
        }
        if plan.stop.is_requested() && !run.report.is_interrupted() {
            let message = format!("{} the last case", Report::INTERRUPTED);
            run.add(GraveTrouble::cut_short(UntestedReason::Interrupted, message));
        }

        for trouble in self.unusable {
            let mut known = run.grave_troubles.iter().filter(|it| it.kind == TroubleKind::UnusableAgent);
            if !known.any(|it| it.path == trouble.path) {
                run.add(trouble);
            }
        }
        self.troubles.into_iter().for_each(|trouble| run.report.add_trouble(trouble));
        run.report.omitted.extend(self.omitted);
        add_findings(self.findings, command, &mut run.report);
    }

    fn check_metadata(&mut self, plan: &Plan, versions: &AgentVersions) {
        if plan.stop.is_requested() {
            return;
        }

        let agent = &versions.new;
        let flaws = Vec::from_iter(self.flaws.iter().filter(|flaw| flaw.agent == *agent));
        let secrets = plan.environment.secrets(&[], "");
        match breaking_changes(plan, versions, &flaws) {
            Ok(changes) => {
                self.findings.extend(changes.and_then(|it| finding(agent, BreachClass::Refusal, &it, None)));
            }
            // The flaws are reported as worse already.
            Err(MetadataFailure::Crash(_)) if versions.old.is_some() && !flaws.is_empty() => {}
            Err(MetadataFailure::Crash(error)) => {
                let place = flaws.iter().find(|flaw| flaw.message == error).and_then(|it| it.place.as_ref());
                let trouble = GraveTrouble::not_starting(agent, Some(&secrets.mask_known(&error)));
                self.unusable.push(GraveTrouble { line: place.map(|at| at.line), ..trouble });
                // The same flaw must not also be a mere warning.
                self.findings.retain(|it| {
                    it.expected.is_none() || it.agent != agent.to_string() || it.evidence != error
                });
            }
            Err(MetadataFailure::Unknown(reason)) => {
                let reason = format!("the metadata was not checked ({})", secrets.mask_known(&reason));
                OmittedAgents::add(&mut self.omitted, &reason, agent.name());
            }
        }
    }
}

/// Returns whether two versions of an agent print valid metadata with the same options, flags, defaults and actions.
pub fn has_same_interface(plan: &Plan, new: &Agent, old: &Agent) -> bool {
    let metadata_of = |agent: &Agent| {
        let printed = stubs::query_metadata(agent, &plan.environment, &[]).ok()?;
        AgentMetadata::parse(&printed.text).ok()
    };
    let Some(new) = metadata_of(new) else { return false };
    metadata_of(old).is_some_and(|old| interface::compare(&new, &old).is_empty())
}

/// Returns the agents whose metadata may have changed, and which the run has not played.
fn not_played(agents: Vec<AgentVersions>, report: &Report) -> Vec<AgentVersions> {
    let played = Vec::from_iter(report.cells.iter().filter(|it| it.is_observed()).map(|it| &it.agent));
    let others = agents.into_iter().filter(|versions| !played.contains(&&versions.new.to_string()));
    let (mut chosen, of_library): (Vec<_>, Vec<_>) = others.partition(AgentVersions::scripts_differ);
    if played.is_empty() {
        chosen.extend(of_library.into_iter().take(LIBRARY_SAMPLE));
    }
    chosen
}

fn add_findings(mut findings: Vec<Finding>, command: &RepeatCommand, report: &mut Report) {
    if findings.is_empty() {
        return;
    }

    for cell in report.cells.iter_mut().filter(|cell| !cell.findings.is_empty()) {
        cell.findings.retain(|found| !findings.iter().any(|flaw| is_side_effect(found, flaw)));
        if cell.findings.is_empty() {
            cell.verdict = Verdict::NotRun("a flaw in the source explains the difference".to_owned());
        }
        cell.decide_verdict();
    }

    findings.retain(|finding| !has_crashed_there(report, finding));
    findings.sort_by(|left, right| left.agent.cmp(&right.agent));
    for same in findings.chunk_by(|left, right| left.agent == right.agent) {
        let mut cell = ReportCell::new(&same[0].agent, Finding::NO_DEVICE, same[0].suite, &same[0].check);
        cell.findings.extend(same.iter().map(|it| Finding { replay: command.clone(), ..it.clone() }));
        cell.decide_verdict();
        report.cells.push(cell);
    }
    report.nothing_to_test = None;
    report.group_findings();
}

/// Returns whether a difference comes from a line that cannot work. To crash before a lie is no fix.
fn is_side_effect(found: &Finding, flaw: &Finding) -> bool {
    let places = found.place.as_ref().zip(flaw.place.as_ref());
    let is_there = places.is_some_and(|(left, right)| left.path == right.path && left.line == right.line);
    let mut said = found.said.swallowed.iter().chain([&found.said.stderr]);

    !found.class.is_failure()
        && found.agent == flaw.agent
        && (is_there || said.any(|it| it.contains(&flaw.evidence)))
}

/// Returns whether a case that counts as much already shows the traceback of this error.
fn has_crashed_there(report: &Report, flaw: &Finding) -> bool {
    let mut failing =
        report.findings().into_iter().filter(|it| it.expected.is_none() || it.excuse == flaw.excuse);
    failing.any(|finding| finding.agent == flaw.agent && finding.said.stderr.contains(&flaw.evidence))
}

/// Asks both versions for their metadata, and compares it. `flaws` are those of the new version.
fn breaking_changes(
    plan: &Plan,
    versions: &AgentVersions,
    flaws: &[&CodeFlaw],
) -> Result<Option<String>, MetadataFailure> {
    let old = versions.old.as_ref().map(|old| stubs::query_metadata(old, &plan.environment, &[]));
    let old =
        old.transpose().map_err(|error| MetadataFailure::Unknown(format!("the earlier version: {error}")))?;
    let new = stubs::query_metadata(&versions.new, &plan.environment, flaws)?;

    old.map_or(Ok(None), |old| {
        compare_metadata(&new, &old).map_err(|it| MetadataFailure::Unknown(it.to_owned()))
    })
}

/// Says how the new metadata breaks callers, if it does. The error says why that is not known.
fn compare_metadata(new: &PrintedMetadata, old: &PrintedMetadata) -> Result<Option<String>, &'static str> {
    let old_metadata =
        AgentMetadata::parse(&old.text).or(Err("the earlier version's metadata is not valid"))?;
    // The new version may take its options from a module that only it needs.
    if !new.stubs.is_subset(&old.stubs) {
        return Err("a newly imported module is missing");
    }

    let differences = match AgentMetadata::parse(&new.text) {
        Ok(metadata) => interface::compare(&metadata, &old_metadata),
        Err(_) if new.text.contains("MagicMock") => return Err("the metadata depends on a missing module"),
        Err(error) => return Ok(Some(format!("its metadata is no longer valid: {error}"))),
    };
    let breaking = differences.into_iter().filter(|(class, _)| class.is_failure());
    Ok(breaking.map(|(_, evidence)| evidence).reduce(|all, next| format!("{all}; {next}")))
}

fn finding(agent: &Agent, class: BreachClass, evidence: &str, place: Option<SourcePlace>) -> Option<Finding> {
    // Cases that fail at the same line have the same cause.
    let cause_key = match &place {
        Some(at) => CauseKey { code: at.checksum.clone(), line: Some(at.line), ..CauseKey::default() },
        None => CauseKey { detail: evidence.to_owned(), ..CauseKey::default() },
    };

    // Everything about a case keeps the default that it has in a stored report.
    let stored = json!({
        "agent": agent.to_string(),
        "device": Finding::NO_DEVICE,
        "property": Property::SameBehaviour.name(),
        "action": Action::Metadata,
        "class": class,
    });
    Some(Finding {
        id: format!("{:08x}", fnv::hash_words([agent.name(), evidence]) >> 32),
        suite: Suite::Conformance,
        symptom: Some(Symptom::Fails),
        condition: "found without a device".to_owned(),
        evidence: evidence.to_owned(),
        cause_key: Some(cause_key),
        place,
        ..serde_json::from_value(stored).ok()?
    })
}
