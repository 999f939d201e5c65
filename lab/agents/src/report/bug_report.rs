//! Renders a finding as a self-contained bug report in Markdown, for the maintainers of the agent.

use fencelab_common::report::markdown::{block, prose, span};
use fencelab_common::terminal::harmless;
use fencelab_suites::{Finding, LoginKind, OptionMode, Report};

use super::{advice, agent_label, finding_text, marked_dialogue, plugs};
use crate::highlight;

/// The number of dialogue lines in a report, which are those around the marked ones.
const DIALOGUE_LINES: usize = 60;

/// The number of lines that a report quotes from the end of the agent's output.
const OUTPUT_LINES: usize = 10;

/// Returns the bug report for a finding.
pub(crate) fn render(finding: &Finding, report: &Report) -> String {
    let (agent, _) = agent_label(&finding.agent);
    let note = report.devices.iter().find(|note| note.id == finding.device);
    let mut text = format!("# {}\n\n", title(finding, &agent));
    text += &format!("## What happens\n\n{}\n\n", what_happens(finding, &agent));
    text += &format!("## How to reproduce\n\n{}\n\n", how_to_reproduce(finding));
    text += &format!("## What the device said on the wire\n\n{}\n\n", wire(finding));
    text += &format!("## What the plug did\n\n{}\n\n", block(&true_state(finding)));
    text += &format!("## Expected behaviour\n\n{}\n\n", advice::for_finding(finding).why);
    if let Some(workaround) = &finding.workaround {
        text += &format!("## Workaround\n\nTo avoid the problem, {}.\n\n", prose(workaround));
    }
    text += &format!("## Versions\n\n- {}: {}\n", finding.subject_kind().noun(), span(&finding.agent));
    let kind = if finding.truth.witnessed.is_some() { "real" } else { "emulated" };
    text += &format!("- device: {} ({kind}", prose(&finding.device));
    text += &note.map_or(String::from(")\n"), |note| format!("; {})\n", prose(&note.provenance)));
    text += &format!("- fencelab {}, finding {}\n", env!("CARGO_PKG_VERSION"), prose(&finding.id));
    text
}

/// Returns the last section of a saved bug report. `folder` is where it is saved, as a word for a shell.
pub(crate) fn reproducer_hint(finding: &Finding, folder: &str) -> String {
    if finding.agent.starts_with("builtin:") || finding.truth.witnessed.is_some() || finding.promise.is_some()
    {
        return String::new();
    }
    let command = format!("fencelab reproduce {folder} {id} -o reproduce-{id}.py", id = finding.id);
    format!(
        "\n## Without fencelab\n\nThis command writes a Python file to attach to this report. The file needs only the \
         standard library, and fails until the agent is fixed.\n\n{}\n",
        block(&command)
    )
}

fn title(finding: &Finding, agent: &str) -> String {
    format!("{}: {}", prose(agent), prose(&finding.title().replace('`', "")))
}

fn what_happens(finding: &Finding, agent: &str) -> String {
    let mut text = format!(
        "{} was called with the action `{}` for {}, which was {} at the start. Result: {}.\n\nThis happens {}{}.",
        span(agent),
        finding.action,
        plugs(finding),
        finding.power,
        prose(finding.evidence.trim_end_matches('.')),
        prose(&finding.describe_triggers()),
        super::finding_text::describe_repetition(finding).map(|how| format!(" ({how})")).unwrap_or_default(),
    );
    text.extend(finding.condition_sources.iter().map(|it| {
        let product = it.seen_on.as_ref().map(|product| format!(" (seen on {})", prose(product)));
        format!("\n\nSource of the condition: {}{}.", prose(&it.source), product.unwrap_or_default())
    }));
    text.extend(finding.place.iter().map(|place| {
        let file = place.path.rsplit('/').next().unwrap_or_default();
        format!("\n\nThe result is decided in line {} of {}.", place.line, span(file))
    }));
    let outputs: Vec<String> =
        [("standard output", &finding.said.stdout), ("standard error", &finding.said.stderr)]
            .into_iter()
            .filter(|(_, words)| !words.trim().is_empty())
            .map(|(name, words)| format!("{name}:\n\n{}", block(&last_lines(words))))
            .collect();
    text += &format!("\n\nThe {} ended with {}", finding.subject_kind().noun(), prose(&finding.said.exit));
    text += &if finding.promise.is_some() {
        String::from(". Its output is left out, because it may contain secrets.")
    } else if outputs.is_empty() {
        String::from(" and printed nothing.")
    } else {
        format!(". Its {}", outputs.join("\n\nIts "))
    };
    text
}

fn plugs(finding: &Finding) -> String {
    match finding.plugs.as_slice() {
        [] => String::from("a plug"),
        [one] => format!("plug {}", prose(one)),
        several => format!("plugs {}", prose(&several.join(" and "))),
    }
}

fn how_to_reproduce(finding: &Finding) -> String {
    let device = prose(&finding.device);
    let setting = match finding.truth.witnessed {
        Some(_) => format!(
            "This was found with fencelab on a real device ({device}), while witnesses watched the node"
        ),
        None => format!("fencelab emulates the device ({device}), so no hardware is needed"),
    };
    let mut steps =
        vec![format!("{setting}. This command repeats the case:\n\n{}", block(&finding.replay.to_string()))];
    let mut facts = Vec::new();
    if !finding.fault.is_empty() {
        facts.push(format!("The injected fault is {}.", span(&finding.fault)));
    } else if finding.shape.is_empty() {
        facts.push(String::from("The device is healthy."));
    }
    if !finding.options.is_empty() {
        facts.push(format!(
            "Options besides the address and the login: {}.",
            span(&finding.options.join(" "))
        ));
    }
    if !finding.shape.is_empty() {
        facts.push(format!("The emulated device is changed by {}.", span(&finding.shape)));
    }
    if let Some(impostor) = &finding.impostor {
        facts.push(format!("Another device ({}) answers at the address.", prose(impostor)));
    }
    if finding.mode == OptionMode::Argv {
        facts.push(String::from("Options are passed as arguments."));
    }
    if finding.service {
        facts.push(String::from(
            "The agent is called as the fencing daemon calls it (`PCMK_service=pacemaker-fenced`).",
        ));
    }
    match finding.login {
        LoginKind::Right => {}
        LoginKind::WrongPassword => facts.push(String::from("The password is wrong.")),
        LoginKind::UnknownUser => facts.push(String::from("The device does not know the user.")),
        LoginKind::NoRights => facts.push(String::from("The account can log in, but has no rights.")),
        LoginKind::LowPrivilege => {
            facts.push(String::from("The requested privilege is too low for power control."))
        }
    }
    steps.push(facts.join(" "));
    if !finding.call.command.is_empty() {
        steps.push(format!(
            "The {} was called like this:\n\n{}",
            finding.subject_kind().noun(),
            block(&finding_text::describe_call(&finding.call))
        ));
    }
    steps.join("\n\n")
}

/// Lists what the device reported about the plug, and quotes the dialogue around its first marked line.
fn wire(finding: &Finding) -> String {
    let mut lines = marked_dialogue::lines(finding);
    if lines.is_empty() {
        return String::from("No messages were exchanged.");
    }
    if lines.len() > DIALOGUE_LINES {
        lines.retain(|line| line.is_marked() || !line.is_about_session);
    }

    let mut reported: Vec<String> = finding
        .told
        .iter()
        .filter(|reported| marked_dialogue::is_relevant(finding, reported))
        .map(|reported| {
            let remark =
                if marked_dialogue::is_untrue(finding, reported) { ", which was not true" } else { "" };
            format!(
                "- at {:.3} s the device {}{remark}",
                reported.at.as_secs_f64(),
                prose(&marked_dialogue::describe_report(reported))
            )
        })
        .collect();
    reported.dedup();
    let mut text = match reported.as_slice() {
        [] => String::from("The device never reported the state of the plug."),
        reported => reported.iter().take(DIALOGUE_LINES).cloned().collect::<Vec<_>>().join("\n"),
    };

    // Two thirds of the quoted lines come before the marked one.
    let first_marked = lines.iter().position(marked_dialogue::MarkedLine::is_marked).unwrap_or(lines.len());
    let start =
        first_marked.saturating_sub(DIALOGUE_LINES * 2 / 3).min(lines.len().saturating_sub(DIALOGUE_LINES));
    let mut dialogue = Vec::from_iter((start > 0).then(|| format!("  ({start} earlier lines are left out)")));
    for line in lines.iter().skip(start).take(DIALOGUE_LINES) {
        let note = line.note.as_ref().map(|note| format!("   <- {note}")).unwrap_or_default();
        dialogue.push(format!("{} {}{note}", if line.is_marked() { ">" } else { " " }, line.text));
        if let Some(bytes) = line.offence.as_ref().and_then(|offence| offence.bytes.as_ref()) {
            let (before, mark, after) = highlight::split_at_range(&bytes.hex, &bytes.mark);
            dialogue.push(format!("                       {}: {before}[{mark}]{after}", bytes.title));
        }
    }
    text += &format!("\n\n{}", block(&dialogue.join("\n")));
    text
}

fn true_state(finding: &Finding) -> String {
    let neighbour =
        finding.neighbour.as_ref().map(|neighbour| format!("\nthe device at the next address: {neighbour}"));
    format!(
        "{}{}\nthe {} ran from {:.3} s to {:.3} s",
        plugs::describe(finding),
        neighbour.unwrap_or_default(),
        finding.subject_kind().noun(),
        finding.truth.started.as_secs_f64(),
        finding.truth.ended.as_secs_f64()
    )
}

/// Returns the last lines of the agent's output. The report of the run has all of it.
fn last_lines(words: &str) -> String {
    let lines: Vec<String> = words.trim_end().lines().map(harmless).collect();
    lines.iter().skip(lines.len().saturating_sub(OUTPUT_LINES)).cloned().collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::sample;

    #[test]
    fn the_text_is_whole() {
        let text = render(&sample::finding(8), &sample::report());
        for part in [
            "# fence_mine: off reports a running node as off if the device reports a false state",
            "fencelab test acme/pdu --agent /opt/fence_mine",
            "- at 0.002 s the device reports that plug 3 is off, which was not true",
            "[02 01 02]",
            "plug 3 was on all the time",
            "password=<password>",
            "- agent: `/opt/fence_mine`",
        ] {
            assert!(text.contains(part), "{part:?} is missing: {text}");
        }
    }

    #[test]
    fn names_stay_text() {
        let mut finding = sample::finding(8);
        finding.agent = String::from("/opt/fence_<img src=x>`id`");
        finding.plugs = vec![String::from("<script>")];
        let text = render(&finding, &sample::report());
        assert!(text.starts_with("# fence\\_\\<img src=x\\>\\`id\\`: off "), "{text}");
        assert!(
            text.contains(
                "`` fence_<img src=x>`id` `` was called with the action `off` for plug \\<script\\>"
            ),
            "{text}"
        );
        assert!(text.contains("- agent: `` /opt/fence_<img src=x>`id` ``\n"), "{text}");
    }
}
