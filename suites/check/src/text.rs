//! Formats a report as text for a terminal, whole or shortened.

use std::collections::BTreeMap;
use std::fmt;

use fencelab_base::terminal::harmless;

use crate::finding::join_with_and;
use crate::{
    CheckAnswer, CheckFinding, CheckReport, ClusterTool, FindingKind, FixCommands, NodeReport, Severity,
    TextLine, log,
};

/// The number of fencings that a report without timelines lists.
const FENCINGS_MAX: usize = 2;
/// The number of equal nodes that are all named.
const NAMES_MAX: usize = 6;

/// How much a text leaves out. Each step also leaves out what the steps before it do.
///
/// The answer and the labels of the real devices are never left out, and a plan is whole or missing.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Brevity {
    /// Nothing is left out.
    Whole,
    /// The notes that most clusters have are left out.
    WithoutUsualNotes,
    /// Equal nodes share a line, without their routes. The rehearsal and the quoted lines of logs are left out.
    WithoutEvidence,
    /// Each kind of finding is shown once. The notes have one sentence, and the remarks are left out.
    EachKindOnce,
    /// Only the last fencings are shown, without their timelines.
    WithoutTimelines,
    /// The plan has only the commands for the cluster's own tool, and the notes are left out.
    OneTool,
    /// Each kind of finding has one sentence, and the nodes are left out.
    Sentences,
    /// The findings are only named.
    Names,
    /// The plan is only announced.
    WithoutPlan,
}

impl Brevity {
    /// All steps, from the longest text to the shortest.
    pub const ALL: [Self; 9] = [
        Self::Whole,
        Self::WithoutUsualNotes,
        Self::WithoutEvidence,
        Self::EachKindOnce,
        Self::WithoutTimelines,
        Self::OneTool,
        Self::Sentences,
        Self::Names,
        Self::WithoutPlan,
    ];
}

impl CheckReport {
    /// Returns the text of the report. `answer` is its own, which a stored report cannot derive again.
    #[must_use]
    pub fn lines(&self, answer: &CheckAnswer, brevity: Brevity, tool: ClusterTool) -> Vec<TextLine> {
        let text = ReportText { report: self, brevity, tool };
        let mut lines = vec![
            TextLine::prose("", &answer.what),
            TextLine::prose("Why: ", &answer.why),
            TextLine::prose("Do:  ", &answer.advice),
        ];

        lines.extend(text.findings(self.findings.iter().filter(|it| it.severity <= Severity::Warning)));
        lines.extend(text.fencings());
        lines.extend(text.findings(self.findings.iter().filter(|it| it.severity == Severity::Unknown)));
        lines.extend([text.nodes(), text.rehearsals(), text.probe()].concat());
        if brevity == Brevity::Whole {
            lines.extend(text.findings(self.shown_notes()));
        } else if brevity < Brevity::OneTool {
            lines.extend(text.findings(self.particular_notes()));
        }
        if brevity < Brevity::EachKindOnce && !self.remarks.is_empty() {
            lines.push(TextLine::default());
            lines.extend(self.remarks.iter().map(|remark| TextLine::prose("", remark)));
        }
        lines.extend(text.plan());
        lines.extend(TextLine::heading(format!("Result: {}.", self.summary())));
        lines
    }
}

/// The whole report, without wrapped lines.
impl fmt::Display for CheckReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines = self.lines(&self.answer(), Brevity::Whole, ClusterTool::default());
        lines.iter().try_for_each(|line| writeln!(f, "{}{}", harmless(&line.prefix), harmless(&line.text)))
    }
}

/// Renders the sections of a report.
struct ReportText<'a> {
    report: &'a CheckReport,
    brevity: Brevity,
    tool: ClusterTool,
}

impl<'a> ReportText<'a> {
    /// Returns the lines of some findings, apart from those that a fencing shows.
    fn findings(&self, findings: impl Iterator<Item = &'a CheckFinding>) -> Vec<TextLine> {
        let findings = findings.filter(|finding| self.report.fencing_of(finding).is_none());
        if self.brevity < Brevity::EachKindOnce {
            return findings.flat_map(|finding| self.finding(finding, 0)).collect();
        }

        let mut kinds = BTreeMap::<_, Vec<_>>::new();
        for finding in findings {
            kinds.entry((finding.accepted, finding.severity, finding.kind)).or_default().push(finding);
        }
        if self.brevity >= Brevity::Names && !kinds.is_empty() {
            let headings = kinds.values().map(|same| heading(same[0], same.len() - 1));
            return TextLine::heading(Vec::from_iter(headings).join("; "));
        }
        kinds.values().flat_map(|same| self.finding(same[0], same.len() - 1)).collect()
    }

    /// Returns the lines of a finding, which also stands for a number of `others`.
    fn finding(&self, finding: &CheckFinding, others: usize) -> Vec<TextLine> {
        let is_note = finding.severity == Severity::Note;
        let heading = heading(finding, others);
        if finding.is_common()
            || self.brevity >= if is_note { Brevity::EachKindOnce } else { Brevity::Sentences }
        {
            return TextLine::heading(format!("{heading}: {}", finding.brief()));
        }

        let mut lines = TextLine::heading(heading);
        lines.push(TextLine::prose("  ", &finding.reason));
        // The first formats have no plan, but commands in each finding.
        if is_note || self.report.plan.fixes.is_empty() {
            lines.extend(self.commands(&finding.fix));
        }
        lines
    }

    fn fencings(&self) -> Vec<TextLine> {
        let CheckReport { fencings, findings, .. } = self.report;
        let has_timelines = self.brevity < Brevity::WithoutTimelines;
        let mut shown = Vec::from_iter(
            fencings.iter().map(|fencing| (fencing, findings.iter().find(|it| fencing.has_led_to(it)))),
        );
        let mut lines = Vec::new();
        if !has_timelines && shown.len() > FENCINGS_MAX {
            let count = shown.len();
            lines = TextLine::heading(format!("The logs have {count} fencings or failures, among them:"));
            shown.sort_by_key(|(_, finding)| finding.map(|it| std::cmp::Reverse(it.severity)));
            shown.drain(..count - FENCINGS_MAX);
        }

        for (fencing, finding) in shown {
            lines.push(TextLine::default());
            lines.extend(finding.map(|finding| TextLine::prose("", heading(finding, 0))));
            if has_timelines {
                lines.extend(log::fencing_lines(fencing, self.brevity < Brevity::WithoutEvidence));
            } else {
                lines.extend(log::fencing_summary(fencing));
            }
        }
        lines
    }

    fn nodes(&self) -> Vec<TextLine> {
        let nodes = &self.report.nodes;
        if nodes.is_empty() || self.brevity >= Brevity::Sentences {
            return Vec::new();
        }

        let is_disabled = self.report.findings.iter().any(|it| it.kind == FindingKind::FencingDisabled);
        let verb = if is_disabled { "will be fenced once fencing is enabled" } else { "is fenced" };
        let mut lines =
            TextLine::heading(format!("How each node {verb}, if the devices work as they are configured:"));
        if self.brevity < Brevity::WithoutEvidence {
            lines.extend(nodes.iter().flat_map(node_lines));
            return lines;
        }

        let mut groups = Vec::<(String, Vec<&str>)>::new();
        for node in nodes {
            let summary = node.summary();
            match groups.iter_mut().find(|(known, _)| *known == summary) {
                Some((_, names)) => names.push(&node.name),
                None => groups.push((summary, vec![&node.name])),
            }
        }
        for (summary, names) in groups {
            lines.push(TextLine::prose("", format!("{}: {summary}", some_names(names))));
        }
        lines
    }

    fn rehearsals(&self) -> Vec<TextLine> {
        if self.report.rehearsals.is_empty() || self.brevity >= Brevity::WithoutEvidence {
            return Vec::new();
        }

        let mut lines = TextLine::heading("Rehearsal of the installed agents with emulated devices:");
        for rehearsal in &self.report.rehearsals {
            lines.push(TextLine::prose("  ", format!("{}: {}", rehearsal.device, rehearsal.summary())));
        }
        lines
    }

    fn probe(&self) -> Vec<TextLine> {
        let Some(probe) = &self.report.probe else { return Vec::new() };

        let mut lines = TextLine::heading(format!("The real devices, asked from {}:", probe.from));
        for plug in &probe.plugs {
            let text = format!("{} for {}: {}", plug.device, plug.nodes.join(", "), plug.summary());
            lines.push(TextLine::verbatim("  ", text));
        }
        lines
    }

    fn plan(&self) -> Vec<TextLine> {
        let (plan, decisions) = (&self.report.plan, self.report.shown_decisions());
        let mut lines = Vec::new();
        if !decisions.is_empty() {
            lines.extend(TextLine::heading("Decide or supply first:"));
            lines.extend(decisions.iter().map(|decision| TextLine::prose("  ", decision)));
        }
        let Some(claim) = plan.claim() else { return lines };

        lines.extend(TextLine::heading("Plan:"));
        if self.brevity == Brevity::WithoutPlan {
            let count = plan.commands.for_tool(self.tool).len();
            let text =
                format!("The plan is too long for this screen. Add --verbose to see its {count} commands.");
            lines.push(TextLine::prose("  ", text));
            return lines;
        }
        lines.extend(
            [claim]
                .into_iter()
                .chain(plan.effect_in_words())
                .chain(plan.request())
                .map(|text| TextLine::prose("  ", text)),
        );
        lines.extend(self.commands(&plan.commands));
        lines
    }

    fn commands(&self, commands: &FixCommands) -> Vec<TextLine> {
        if self.brevity >= Brevity::OneTool {
            return command_lines(commands.for_tool(self.tool));
        }

        let mut lines = command_lines(&commands.pcs);
        if !commands.crm.is_empty() {
            lines.push(TextLine::prose("  ", "With crmsh:"));
            lines.extend(command_lines(&commands.crm));
        }
        lines
    }
}

fn command_lines(commands: &[String]) -> Vec<TextLine> {
    commands.iter().map(|command| TextLine::verbatim("    ", command)).collect()
}

fn heading(finding: &CheckFinding, others: usize) -> String {
    let more = if others > 0 { format!(" (and {others} more)") } else { String::new() };
    format!("{}: {}{more}", finding.label(), finding.kind.name())
}

/// Returns a few names in words, or the first and the last of many.
fn some_names(mut names: Vec<&str>) -> String {
    if names.len() <= NAMES_MAX {
        return join_with_and(names);
    }

    // So node9 comes before node10.
    names.sort_by_key(|name| (name.len(), *name));
    format!("{} nodes from {} to {}", names.len(), names[0], names[names.len() - 1])
}

fn node_lines(node: &NodeReport) -> Vec<TextLine> {
    let mut lines = vec![TextLine::prose("", format!("{}: {}", node.name, node.summary()))];
    for (position, route) in node.routes.iter().enumerate() {
        let first = match route.level {
            Some(level) => format!("level {level}"),
            None if position == 0 => "by".to_owned(),
            None => "or".to_owned(),
        };
        let labels = [first.as_str()].into_iter().chain(std::iter::repeat("and"));
        for (label, device) in labels.zip(&route.devices) {
            let origin =
                if device.agent.is_some() { format!(", {}", device.origin()) } else { String::new() };
            let text = format!("{} ({}){origin}", device.id, device.description());
            lines.push(TextLine::prose(&format!("  {label:>7} "), text));
        }
    }
    lines
}
