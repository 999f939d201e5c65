//! Merges the fixes of all findings, and proves the result.
//!
//! The search works as a careful administrator would. It applies the fixes for one kind of finding to a copy, and checks
//! the copy again. The next fixes come from that new check, so they build on the earlier ones and cannot undo them.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use fencelab_cib::Element;

use super::Preview;
use super::placeholders::{self, TrialAnswers, TrialNumbers};
use crate::agents::DescribedAgent;
use crate::answer::decision_for;
use crate::finding::join_with_and;
use crate::fix::{ConfigChange, FixCommands};
use crate::input::apply_changes;
use crate::{
    Acceptance, CheckFinding, CheckReport, Disturbance, FindingKind, NodeFenceability, PlanEffect,
    RepairPlan, Severity,
};

/// The number of trials after which the search gives up, and keeps what it has proved so far.
const TRIALS_MAX: usize = 40;
/// The number of different answers that are tried for the placeholder `NODE`.
const NODE_ANSWERS_MAX: usize = 5;

/// What the search needs to know of a cluster.
pub(crate) struct Planner<'a> {
    pub(crate) cib: &'a Element,
    pub(crate) find_agent: &'a dyn Fn(&str) -> Option<DescribedAgent>,
    /// Applies the rules to another CIB, with the other files of the cluster.
    pub(crate) recheck: &'a dyn Fn(Element) -> Option<CheckReport>,
    pub(crate) accepted: &'a [Acceptance],
    pub(crate) preview: &'a Preview<'a>,
}

/// One change of a plan.
#[derive(Clone)]
struct Step {
    change: ConfigChange,
    /// The position in the report of the finding that needs it.
    owner: usize,
}

/// The copy of the configuration after some steps.
#[derive(Clone, Default)]
struct Attempt {
    steps: Vec<Step>,
    /// The changes of the steps, with trial values for their placeholders.
    filled: Vec<ConfigChange>,
    /// The findings whose fixes have been applied.
    applied: Vec<CheckFinding>,
    /// The findings that the copy has, apart from the accepted ones.
    findings: Vec<CheckFinding>,
    can_fence_all: bool,
    /// The kinds that had a fix while that of another kind was applied.
    postponed: BTreeSet<FindingKind>,
}

/// The search for the plan of one report.
struct Search<'a> {
    planner: &'a Planner<'a>,
    report: &'a CheckReport,
    /// The findings of the rules alone.
    of_rules: Vec<CheckFinding>,
    /// The other findings. The rehearsal or the probe has seen them, and has tried their fixes with the agent.
    observed: Vec<CheckFinding>,
    /// The names of the nodes, from the one with the fewest routes.
    nodes: Vec<&'a str>,
    /// Whether the scheduler is asked about each trial, and not only about the finished plan.
    is_careful: bool,
    /// Why the fixes of some findings are left out, by the reason of each finding.
    withheld: RefCell<BTreeMap<String, String>>,
}

impl Planner<'_> {
    /// Gives a report its plan, and each finding its share of the commands.
    pub(crate) fn add_plan(&self, report: &mut CheckReport) {
        let start = Attempt::from_report(report, self.accepted);
        let has_changes = start.findings.iter().any(|finding| !finding.changes.is_empty());
        if !has_changes {
            report.plan.decisions = decisions(&start, &BTreeMap::new());
            return;
        }

        let mut search = Search::new(self, report);
        if start.open().next().is_none() {
            let fixes = Vec::from_iter(report.findings.iter().map(|note| search.optional_fix(&start, note)));
            report.findings.iter_mut().zip(fixes).for_each(|(note, fix)| note.fix = fix);
            return;
        }

        let mut proved = search.best_plan(&start);
        let mut answer = search.disturbances(&proved);
        if search.objection(&proved.filled, &answer).is_some() {
            search.is_careful = true;
            proved = search.best_plan(&start);
            answer = search.disturbances(&proved);
        }

        // That fencing is the purpose of the repair, so it is announced, but is no objection.
        if !proved.filled.is_empty() {
            answer = answer.and_then(|disturbances| self.preview.with_pending_fencing(report, disturbances));
        }
        let effect = match answer {
            Ok(disturbances) => PlanEffect::Predicted { disturbances, has_status: self.preview.has_status() },
            Err(reason) => PlanEffect::Unknown { reason },
        };
        let withheld = search.withheld.into_inner();
        write_plan(report, &start, proved, effect, &withheld);
    }
}

impl<'a> Search<'a> {
    fn new(planner: &'a Planner<'a>, report: &'a CheckReport) -> Self {
        let of_rules = (planner.recheck)(planner.cib.clone()).map(|it| it.findings).unwrap_or_default();
        let mut observed = report.findings.clone();
        observed.retain(|finding| same_as(finding, &of_rules).is_none());

        let mut nodes = Vec::from_iter(&report.nodes);
        nodes.sort_by_key(|node| node.routes.len());
        let nodes = nodes.into_iter().map(|node| node.name.as_str()).collect();
        Self { planner, report, of_rules, observed, nodes, is_careful: false, withheld: RefCell::default() }
    }

    fn disturbances(&self, attempt: &Attempt) -> Result<Vec<Disturbance>, String> {
        if attempt.filled.is_empty() {
            return Ok(Vec::new());
        }
        self.planner.preview.disturbances(self.report, &attempt.filled)
    }

    /// Returns the sentences that say why no plan may have these changes, given the scheduler's answer about them.
    fn objection(
        &self,
        changes: &[ConfigChange],
        answer: &Result<Vec<Disturbance>, String>,
    ) -> Option<String> {
        match answer {
            Ok(disturbances) => disturbances.iter().any(Disturbance::is_lasting).then(|| {
                format!(
                    "The plan has no command for this, because Pacemaker would {} at once. First bring all nodes online, and repair and clean up failed resources. Then check again.",
                    join_with_and(disturbances)
                )
            }),
            Err(reason) => changes.iter().any(|change| self.planner.preview.is_risky(change)).then(|| {
                format!(
                    "The plan has no command for this, because the change can stop services or fence a node. The check cannot rule that out, because {reason}."
                )
            }),
        }
    }

    /// Returns whether the attempt that has fixed a `batch` may go into a plan. If not, it notes the reason.
    fn is_allowed(&self, attempt: &Attempt, batch: &[CheckFinding]) -> bool {
        let Some(objection) = self.objection(&attempt.filled, &self.disturbances(attempt)) else {
            return true;
        };
        if let [finding] = batch {
            self.withheld.borrow_mut().insert(finding.reason.clone(), objection);
        }
        false
    }

    /// Returns the plan that leaves the fewest findings.
    fn best_plan(&self, start: &Attempt) -> Attempt {
        let plan = self.run(start, &[]);
        // A fix can change the cluster so that another finding no longer has one. That finding must come first.
        let mut overtaken = Vec::from_iter(plan.open().map(|finding| finding.kind));
        overtaken.retain(|kind| plan.postponed.contains(kind));
        if overtaken.is_empty() {
            return plan;
        }

        let other = self.run(start, &overtaken);
        if other.open().count() < plan.open().count() && !other.is_worse_than(&plan) { other } else { plan }
    }

    /// Returns the longest plan that it could prove. It fixes the `urgent` kinds as soon as it can.
    fn run(&self, start: &Attempt, urgent: &[FindingKind]) -> Attempt {
        let (mut proved, mut current) = (start.clone(), start.clone());
        let mut refused = Vec::new();
        let mut may_batch = true;
        // A fix may uncover an error that the next fix removes. If none does, these first fixes are taken back.
        let mut unproved = None;

        for _ in 0..TRIALS_MAX {
            let batch = self.next_fixes(&current, &refused, may_batch, urgent);
            let failed = if batch.is_empty() {
                let Some(first) = unproved.take() else { break };
                current = proved.clone();
                first
            } else if let Some(next) = self.try_fixes(&current, &batch) {
                if next.is_worse_than(&proved) {
                    unproved.get_or_insert(batch);
                } else {
                    (proved, unproved) = (next.clone(), None);
                    refused.clear();
                }
                current = next;
                continue;
            } else {
                batch
            };

            match <[_; 1]>::try_from(failed) {
                Ok([finding]) => refused.push(finding),
                Err(_) => may_batch = false,
            }
        }
        proved
    }

    /// Returns the next finding to fix, with the others of its kind whose fixes change something else.
    fn next_fixes(
        &self,
        current: &Attempt,
        refused: &[CheckFinding],
        may_batch: bool,
        urgent: &[FindingKind],
    ) -> Vec<CheckFinding> {
        let mut ready = Vec::from_iter(current.open());
        ready
            .retain(|it| !refused.contains(it) && !current.applied.contains(it) && self.may_fix(current, it));
        // The fix of an observed finding cannot be worked out again after other changes, so it comes first.
        ready.sort_by_key(|it| (same_as(it, &self.observed).is_none(), !urgent.contains(&it.kind)));

        let mut batch = Vec::new();
        let mut changed = BTreeSet::new();
        for finding in ready.iter().filter(|finding| finding.kind == ready[0].kind) {
            let settings = BTreeSet::from_iter(finding.changes.iter().flat_map(ConfigChange::settings));
            if batch.is_empty() || may_batch && changed.is_disjoint(&settings) {
                changed.extend(settings);
                batch.push((*finding).clone());
            }
        }
        batch
    }

    /// Returns whether a finding has a fix that is safe to apply now.
    fn may_fix(&self, current: &Attempt, finding: &CheckFinding) -> bool {
        if finding.changes.is_empty() {
            return false;
        }
        // A command that still has a placeholder is refused, and the commands after it run all the same.
        let is_complete =
            current.steps.iter().all(|step| placeholders::used_by(&step.change).next().is_none());
        let can_fence_all = current.can_fence_all && is_complete;
        // With fencing enabled, Pacemaker recovers nothing from a node that it cannot fence.
        if finding.kind == FindingKind::FencingDisabled {
            let mut others = current.open().filter(|other| other.kind != finding.kind);
            return can_fence_all && others.all(|other| other.severity > Severity::Warning);
        }
        // Nor does it start anything before it has fenced the nodes that it has not seen.
        let mut settings = finding.changes.iter().flat_map(ConfigChange::settings);
        if !can_fence_all && settings.any(|setting| setting == ("", "startup-fencing")) {
            return false;
        }

        let devices = BTreeSet::from_iter(finding.changes.iter().flat_map(ConfigChange::devices));
        // A device that fails does no harm, so it is not repaired while it would then switch the wrong machine.
        let mut harmful = current.open().filter(|it| it.kind.is_harmful() && !finding.kind.is_harmful());
        let doubted = self.report.probe.iter().flat_map(|probe| &probe.doubted_devices);
        let mut blocked = doubted.chain(harmful.by_ref().flat_map(|other| &other.devices));
        if blocked.any(|id| devices.contains(id.as_str())) {
            return false;
        }

        // A new finding may only be the result of a wrong trial node. A head start is right with any node.
        let is_new =
            same_as(finding, &self.report.findings).is_none() && finding.kind != FindingKind::FenceRace;
        if is_new && current.steps.iter().any(|step| placeholders::asks_for_node(&step.change)) {
            return false;
        }

        let is_observed = same_as(finding, &self.observed).is_some();
        let mut earlier = current.steps.iter().map(|step| &step.change);
        earlier.all(|earlier| finding.changes.iter().all(|change| may_follow(change, earlier, is_observed)))
    }

    /// Applies the fixes of some findings. Returns `None` if one of those findings stays.
    fn try_fixes(&self, current: &Attempt, batch: &[CheckFinding]) -> Option<Attempt> {
        let mut steps = current.steps.clone();
        for finding in batch {
            // A finding that an earlier fix has uncovered is not in the report.
            let position = self.report.findings.iter().position(|it| it.reason == finding.reason);
            let owner = position.or(steps.iter().map(|step| step.owner).max())?;
            finding
                .changes
                .iter()
                .for_each(|change| add_step(&mut steps, Step { change: change.clone(), owner }));
        }
        let applied = [&current.applied[..], batch].concat();

        let asks_for_node = steps.iter().any(|step| placeholders::asks_for_node(&step.change));
        let answers = if asks_for_node { self.nodes.len().min(NODE_ANSWERS_MAX) } else { 1 };
        let attempts = (0..answers).filter_map(|first_node| self.check_copy(&steps, &applied, first_node));
        let cured = attempts.filter(|next| batch.iter().all(|it| same_as(it, &next.findings).is_none()));
        let next = cured.min_by_key(|next| (next.is_worse_than(current), next.open().count()))?;
        if self.is_careful && !self.is_allowed(&next, batch) {
            return None;
        }

        let waiting = current.open().filter(|it| it.kind != batch[0].kind && self.may_fix(current, it));
        let postponed = waiting.map(|it| it.kind).chain(current.postponed.iter().copied()).collect();
        Some(Attempt { postponed, ..next })
    }

    /// Applies steps to a copy of the configuration, and checks it.
    fn check_copy(&self, steps: &[Step], applied: &[CheckFinding], first_node: usize) -> Option<Attempt> {
        let Planner { cib, find_agent, recheck, accepted, .. } = *self.planner;
        let mut answers = TrialAnswers::new(cib, find_agent, &self.nodes, first_node);
        let changes = Vec::from_iter(steps.iter().map(|step| answers.fill(&step.change)));
        let mut report = recheck(apply_changes(cib.clone(), &changes)?)?;

        report.findings.retain_mut(|finding| {
            restore_placeholders(finding, &answers.numbers);
            self.apply_probe(finding)
        });
        report.findings.extend(self.observed.iter().filter(|it| same_as(it, applied).is_none()).cloned());
        for (node, probed) in report.nodes.iter_mut().zip(&self.report.nodes) {
            if node.fenceable == NodeFenceability::Unknown && probed.fenceable == NodeFenceability::Yes {
                node.fenceable = NodeFenceability::Yes;
            }
        }
        Some(Attempt {
            steps: steps.to_vec(),
            filled: changes,
            applied: applied.to_vec(),
            ..Attempt::from_report(&report, accepted)
        })
    }

    /// Repeats what the probe has done to a finding of the rules. Returns `false` if the probe has disproved it.
    fn apply_probe(&self, finding: &mut CheckFinding) -> bool {
        let Some(of_rules) = same_as(finding, &self.of_rules) else { return true };
        let Some(reported) = same_as(finding, &self.report.findings) else { return false };
        if reported.changes != of_rules.changes {
            finding.changes.clear();
        }
        true
    }

    /// Returns the commands for a note of a cluster that passes, if it still passes after them and they disturb nothing.
    fn optional_fix(&self, start: &Attempt, note: &CheckFinding) -> FixCommands {
        let is_proved = note.severity == Severity::Note
            && self.may_fix(start, note)
            && self.try_fixes(start, std::slice::from_ref(note)).is_some_and(|it| self.is_harmless(&it));
        if is_proved {
            placeholders::label(&note.changes).0.into_iter().collect()
        } else {
            FixCommands::default()
        }
    }

    fn is_harmless(&self, attempt: &Attempt) -> bool {
        if attempt.open().next().is_some() {
            return false;
        }
        let answer = self.disturbances(attempt);
        self.objection(&attempt.filled, &answer).is_none() && answer.unwrap_or_default().is_empty()
    }
}

impl Attempt {
    fn from_report(report: &CheckReport, accepted: &[Acceptance]) -> Self {
        let mut findings = report.findings.clone();
        findings.retain(|finding| !accepted.iter().any(|acceptance| acceptance.covers(finding)));
        let mut states = report.nodes.iter().map(|node| node.fenceable);
        let can_fence_all = !report.nodes.is_empty()
            && states.all(|state| matches!(state, NodeFenceability::Yes | NodeFenceability::Guest));
        Self { findings, can_fence_all, ..Self::default() }
    }

    /// Returns the findings that prevent a pass.
    fn open(&self) -> impl Iterator<Item = &CheckFinding> {
        self.findings.iter().filter(|finding| finding.severity != Severity::Note)
    }

    /// Returns whether it has an error, a doubtful plug or a loss of quorum that the earlier attempt does not have.
    fn is_worse_than(&self, earlier: &Self) -> bool {
        let mut grave = self.open().filter(|finding| {
            finding.severity == Severity::Error
                || finding.kind.is_harmful()
                || finding.kind == FindingKind::NoQuorum
        });
        grave.any(|finding| !earlier.open().any(|old| includes(old, finding)))
    }

    /// Returns whether a finding of the start is gone, and has not merely changed its wording.
    fn has_fixed(&self, finding: &CheckFinding, start: &Self) -> bool {
        self.open().all(|left| {
            let is_reworded = includes(finding, left) && same_as(left, &start.findings).is_none();
            left.reason != finding.reason && !is_reworded
        })
    }
}

fn same_as<'a>(finding: &CheckFinding, others: &'a [CheckFinding]) -> Option<&'a CheckFinding> {
    others.iter().find(|other| other.reason == finding.reason)
}

/// Returns whether a finding is of the same kind as a wider one, and is about no other nodes or devices.
fn includes(wider: &CheckFinding, finding: &CheckFinding) -> bool {
    wider.kind == finding.kind
        && wider.severity <= finding.severity
        && finding.nodes.iter().all(|node| wider.nodes.contains(node))
        && finding.devices.iter().all(|id| wider.devices.contains(id))
}

/// Returns whether a change is still right after an earlier step of the plan.
fn may_follow(change: &ConfigChange, earlier: &ConfigChange, is_observed: bool) -> bool {
    let overwrites = change.settings().iter().any(|setting| earlier.settings().contains(setting));
    if !placeholders::asks_for_node(earlier) {
        return !(overwrites && is_observed);
    }

    // The copy has only a trial answer for the node of that device, and no command may rest on it.
    let adds_to_level = matches!(change, ConfigChange::AddLevel { .. })
        && earlier.devices().iter().any(|id| change.devices().contains(id));
    !overwrites && !adds_to_level
}

/// Appends a step, and removes the earlier values that it replaces.
fn add_step(steps: &mut Vec<Step>, step: Step) {
    if let ConfigChange::Options { device, values: new_values } = &step.change {
        steps.retain_mut(|old| match &mut old.change {
            ConfigChange::Options { device: old_device, values } if old_device == device => {
                values.retain(|(name, _)| new_values.iter().all(|(new_name, _)| new_name != name));
                !values.is_empty()
            }
            _ => true,
        });
    }
    steps.push(step);
}

fn restore_placeholders(finding: &mut CheckFinding, numbers: &TrialNumbers) {
    finding.reason = numbers.restore(&finding.reason);
    for change in &mut finding.changes {
        *change = change.map_values(|_, value| numbers.restore(value));
    }
}

/// Renders the commands of the proved steps, and says what is left to the administrator.
fn write_plan(
    report: &mut CheckReport,
    start: &Attempt,
    proved: Attempt,
    effect: PlanEffect,
    withheld: &BTreeMap<String, String>,
) {
    for finding in &mut report.findings {
        finding.planned = start.open().any(|open| open == finding) && proved.has_fixed(finding, start);
    }
    if report.findings.iter().all(|finding| !finding.planned) {
        report.plan.decisions = decisions(start, withheld);
        return;
    }

    let changes = Vec::from_iter(proved.steps.iter().map(|step| step.change.clone()));
    let (changes, placeholders) = placeholders::label(&changes);
    for (position, finding) in report.findings.iter_mut().enumerate() {
        let own = proved.steps.iter().zip(&changes).filter(|(step, _)| step.owner == position);
        finding.fix = own.map(|(_, change)| change.clone()).collect();
    }
    let kinds = BTreeSet::from_iter(report.findings.iter().filter(|it| it.planned).map(|it| it.kind));
    report.plan = RepairPlan {
        commands: changes.into_iter().collect(),
        fixes: kinds.into_iter().map(|kind| kind.name().to_owned()).collect(),
        placeholders,
        decisions: decisions(&proved, withheld),
        effect,
    };
}

/// Returns one decision for each kind and remedy among the errors and warnings that are left.
fn decisions(attempt: &Attempt, withheld: &BTreeMap<String, String>) -> Vec<String> {
    let mut groups = BTreeMap::<_, Vec<&CheckFinding>>::new();
    for finding in attempt.open().filter(|finding| finding.severity <= Severity::Warning) {
        let comes_last = finding.kind == FindingKind::FencingDisabled;
        let objection = withheld.get(&finding.reason);
        groups.entry((comes_last, finding.kind, &finding.remedy, objection)).or_default().push(finding);
    }
    let decisions = groups.into_iter().map(|((.., objection), group)| {
        let decision = decision_for(group[0], group.len() - 1);
        objection.map_or(decision.clone(), |objection| format!("{decision} {objection}"))
    });
    decisions.collect()
}
