//! Formats a report as text for a terminal.

use std::fmt;

use fencelab_host::terminal::harmless;

use crate::{CheckFinding, CheckReport, FixCommands, NodeReport, Severity, log};

const WIDTH: usize = 100;

fn node_lines(node: &NodeReport) -> Vec<String> {
    let mut lines = vec![format!("{}: {}", node.name, node.summary())];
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
            lines.push(format!("  {label:>7} {} ({}){origin}", device.id, device.description()));
        }
    }
    lines
}

fn heading(finding: &CheckFinding) -> String {
    format!("{}: {}", finding.label(), finding.kind.name())
}

fn finding_lines(finding: &CheckFinding) -> Vec<String> {
    if finding.is_common() {
        let first = finding.reason.split_inclusive(". ").next().unwrap_or_default().trim_end();
        return vec![String::new(), format!("{}: {first}", heading(finding))];
    }

    let mut lines = vec![String::new(), heading(finding)];
    lines.extend(wrap(&finding.reason));
    if finding.severity == Severity::Note {
        lines.extend(command_lines(&finding.fix));
    }
    lines
}

fn wrap(text: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let mut line = " ".to_owned();
    for word in text.split(' ') {
        if line.len() > 1 && line.len() + word.len() >= WIDTH {
            lines.push(std::mem::replace(&mut line, " ".to_owned()));
        }
        line.extend([" ", word]);
    }
    lines.push(line);
    lines
}

fn command_lines(commands: &FixCommands) -> Vec<String> {
    let mut lines = Vec::from_iter(commands.pcs.iter().map(|command| format!("    {command}")));
    if !commands.crm.is_empty() {
        lines.push("  With crmsh:".to_owned());
        lines.extend(commands.crm.iter().map(|command| format!("    {command}")));
    }
    lines
}

fn plan_lines(report: &CheckReport) -> Vec<String> {
    let (plan, decisions) = (&report.plan, report.shown_decisions());
    let mut lines = Vec::new();
    if !decisions.is_empty() {
        lines.extend([String::new(), "Decide or supply first:".to_owned()]);
        lines.extend(decisions.iter().flat_map(|decision| wrap(decision)));
    }
    if let Some(claim) = plan.claim() {
        lines.extend([String::new(), "Plan:".to_owned()]);
        lines.extend([claim].into_iter().chain(plan.request()).flat_map(|sentence| wrap(&sentence)));
        lines.extend(command_lines(&plan.commands));
    }
    if !lines.is_empty() {
        lines.push(String::new());
    }
    lines
}

/// Returns the findings of some severities, apart from those that a timeline shows.
fn findings_lines(report: &CheckReport, severities: &[Severity]) -> Vec<String> {
    let findings = report.findings.iter().filter(|finding| severities.contains(&finding.severity));
    findings.filter(|finding| report.fencing_of(finding).is_none()).flat_map(finding_lines).collect()
}

impl fmt::Display for CheckReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let answer = self.answer();
        let mut lines = vec![answer.what, format!("Why: {}", answer.why), format!("Do:  {}", answer.advice)];

        lines.extend(findings_lines(self, &[Severity::Error, Severity::Warning]));
        for fencing in &self.fencings {
            lines.push(String::new());
            lines.extend(self.findings.iter().find(|finding| fencing.has_led_to(finding)).map(heading));
            lines.extend(log::fencing_lines(fencing));
        }
        lines.extend(findings_lines(self, &[Severity::Unknown]));

        if !self.nodes.is_empty() {
            lines.extend([
                String::new(),
                "How each node is fenced, if the devices work as they are configured:".to_owned(),
            ]);
            lines.extend(self.nodes.iter().flat_map(node_lines));
        }
        if !self.rehearsals.is_empty() {
            lines.extend([
                String::new(),
                "Rehearsal of the installed agents with emulated devices:".to_owned(),
            ]);
            lines.extend(
                self.rehearsals
                    .iter()
                    .map(|rehearsal| format!("  {}: {}", rehearsal.device, rehearsal.summary())),
            );
        }

        if let Some(probe) = &self.probe {
            lines.extend([String::new(), format!("The real devices, asked from {}:", probe.from)]);
            lines.extend(
                probe.plugs.iter().map(|plug| {
                    format!("  {} for {}: {}", plug.device, plug.nodes.join(", "), plug.summary())
                }),
            );
        }

        lines.extend(
            self.shown_notes().filter(|note| self.fencing_of(note).is_none()).flat_map(finding_lines),
        );
        lines.push(String::new());
        lines.extend(self.remarks.iter().cloned());
        lines.extend(plan_lines(self));
        lines.push(format!("Result: {}.", self.summary()));
        lines.iter().try_for_each(|line| writeln!(f, "{}", harmless(line)))
    }
}
