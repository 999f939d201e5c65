//! Reads what the scheduler would do next from the summary of `crm_simulate`.

use fencelab_check::Disturbance;
use fencelab_cib::Element;

use super::simulator::failure_reason;
use super::workplace::Workplace;
use crate::DrillError;

/// The actions that interrupt nothing. Any other word counts as a disturbance.
const HARMLESS_ACTIONS: [&str; 4] = ["leave", "promote", "reload", "start"];

/// Returns the actions of the next transition that interrupt a service or fence a node.
pub(super) fn next_disturbances(
    workplace: &mut Workplace<'_>,
    cib: &Element,
) -> Result<Vec<Disturbance>, DrillError> {
    let output = workplace.run(cib, "crm_simulate --run --xml-file before.xml 2>&1")?;
    let summary = output.text.split_once("Transition Summary:").filter(|_| output.is_success);
    let (_, summary) = summary.ok_or_else(|| DrillError::Unsupported(failure_reason(&output.text)))?;

    // A fence device works whether it runs or not.
    let devices = ["primitive", "template"].into_iter().flat_map(|kind| cib.all(kind));
    let devices = Vec::from_iter(devices.filter(|it| it.get("class") == "stonith").map(|it| it.get("id")));
    let is_device = |resource: &&Element| {
        devices.contains(&resource.get("id")) || devices.contains(&resource.get("template"))
    };
    let devices = Vec::from_iter(cib.all("primitive").into_iter().filter(is_device).map(|it| it.get("id")));

    let mut disturbances = Vec::from_iter(summary.lines().filter_map(read_line));
    disturbances.retain(|it| it.action == "fence" || !devices.contains(&it.subject.as_str()));
    Ok(disturbances)
}

/// Reads a line such as `* Move db ( n1 -> n2 )` or `* Fence (reboot) n2 'node is unclean'`.
fn read_line(line: &str) -> Option<Disturbance> {
    let words = Vec::from_iter(line.trim_start().strip_prefix("* ")?.split_whitespace());
    let action = words.first()?.to_lowercase();
    if HARMLESS_ACTIONS.contains(&action.as_str())
        || words.contains(&"(blocked)")
        || words.get(1) == Some(&"(on)")
    {
        return None;
    }

    let (subject, rest) = words.get(if action == "fence" { 2 } else { 1 }..)?.split_first()?;
    let rest = rest.join(" ");
    let detail = if action == "fence" { rest.split('\'').nth(1) } else { rest.split(['(', ')']).nth(1) };
    // The instances of a clone have numbers.
    let subject = subject.split(':').next()?.to_owned();
    Some(Disturbance { action, subject, detail: detail.unwrap_or(&rest).trim().to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_interruptions_and_fencings_are_read() {
        for (line, expected) in [
            ("  * Restart    db     (  n1 )  due to required stonith", Some("restart db (n1)")),
            ("  * Move       fs:1   ( n1 -> n2 )", Some("move fs (n1 -> n2)")),
            ("  * Fence (reboot) n2 'db failed there'", Some("fence n2 (db failed there)")),
            ("  * Fence (on) n2 'Device parameters changed'", None),
            ("  * Stop       db     ( n1 )  due to no quorum (blocked)", None),
            ("  * Start      db     ( n1 )", None),
        ] {
            assert_eq!(read_line(line).map(|it| it.to_string()).as_deref(), expected);
        }
    }
}
