//! Compares what an agent has said with what was true.

use crate::Step;
use crate::facts::State::{self, Running, Stopped};
use crate::inside::{Case, Seen};
use crate::metadata::Metadata;

/// The name and meaning of each property, gravest first.
pub const PROPERTIES: [(&str, &str); 11] = [
    ("no-false-stop", "After a successful stop, nothing of the service is left."),
    ("no-false-stopped", "A monitor does not report a running service as stopped."),
    ("no-false-running", "A monitor does not report a dead service as running."),
    ("no-false-start", "After a successful start or reload, the service runs."),
    ("spares-others", "No action kills a process that is not part of the service."),
    ("monitor-changes-nothing", "A monitor neither starts, stops nor restarts the service."),
    (
        "repeatable",
        "Without trouble, start, stop, promote and demote succeed, however often they are called.",
    ),
    ("recovers", "After a crash, a killed action or concurrent actions, a stop and then a start succeed."),
    ("ends-in-time", "Each action ends within the timeout that it is given."),
    ("exit-codes", "Each action has the exit code that the standard gives it."),
    ("metadata", "The metadata is complete and well-formed."),
];

pub(crate) struct Violation {
    /// The number of steps up to and including the wrong one.
    pub(crate) steps: usize,
    pub(crate) property: &'static str,
    pub(crate) action: String,
    pub(crate) what: String,
}

/// What the earlier steps of a case have left.
#[derive(Default)]
struct Past {
    had_trouble: bool,
    /// Whether there was trouble since the last successful stop.
    needs_stop: bool,
    /// Whether a killed action may still be changing the service.
    is_in_motion: bool,
    is_frozen: bool,
    is_uninstalled: bool,
    is_promoted: bool,
}

/// Returns the violations up to the first step after which the service is no longer what a cluster would believe.
pub(crate) fn judge(case: &Case, metadata: &Metadata, seen: &[Seen]) -> Vec<Violation> {
    let (mut past, mut violations) = (Past::default(), Vec::new());
    for ((steps, step), [before, after]) in (1..).zip(&case.steps).zip(seen.array_windows()) {
        let states = [before, after].map(|seen| State::of(&case.service, &seen.facts));
        let only_looks = step.calls().iter().all(|action| action == "monitor" || action == "probe");
        let is_trouble = step.condition().is_some() && !(only_looks && matches!(step, Step::Call(_)));
        past.had_trouble |= is_trouble;
        past.needs_stop |= is_trouble;
        past.is_in_motion |= matches!(step, Step::Kill(..)) || is_trouble && !only_looks;
        past.is_frozen |= *step == Step::Freeze;
        past.is_uninstalled |= *step == Step::Uninstall;
        for (action, code) in step.calls().iter().zip(&after.codes) {
            let has_changed = states[0] != states[1] || before.daemons.keys().ne(after.daemons.keys());
            let broken = match *code {
                _ if after.has_killed_other => Some((
                    "spares-others",
                    "kills a process that only has the old id of the service".to_owned(),
                )),
                _ if only_looks && has_changed && !past.is_in_motion => {
                    Some(("monitor-changes-nothing", "changes the service".to_owned()))
                }
                None => (!past.is_frozen && !is_trouble).then(|| {
                    ("ends-in-time", format!("does not end within {:?}, or is killed", case.timeout))
                }),
                Some(code) => lie(action, code, case.recipe.lsb, states, is_trouble).or_else(|| {
                    let (property, right) = past
                        .right_codes(action, states, case.recipe.lsb, metadata)
                        .filter(|(_, right)| !is_trouble && !right.contains(&code))?;
                    Some((property, format!("exits with {code} instead of {}", right[0])))
                }),
            };
            if let Some((property, what)) = broken {
                violations.push(Violation { steps, property, action: action.clone(), what });
                if !only_looks && property != "exit-codes" {
                    return violations;
                }
            }
            match action.as_str() {
                "stop" if *code == Some(0) && !is_trouble => {
                    past = Past {
                        had_trouble: past.had_trouble,
                        is_uninstalled: past.is_uninstalled,
                        ..Past::default()
                    }
                }
                "promote" | "demote" if *code == Some(0) => past.is_promoted = action == "promote",
                "migrate_to" | "migrate_from" => past.needs_stop = true,
                _ => {}
            }
        }
    }
    violations
}

fn lie(
    action: &str,
    code: i32,
    is_lsb: bool,
    states: [State; 2],
    is_concurrent: bool,
) -> Option<(&'static str, String)> {
    let says_stopped = if is_lsb { (1..=3).contains(&code) } else { code == 7 };
    let (property, what) = match (action, code, states) {
        ("stop", 0, [_, after]) if after != Stopped => {
            ("no-false-stop", "succeeds, but the service is not gone")
        }
        ("start", 0, [_, after]) | ("reload", 0, [Running, after]) if after != Running => {
            ("no-false-start", "succeeds, but the service does not run")
        }
        _ if is_concurrent => return None,
        ("monitor" | "probe", 0 | 8, [Stopped, Stopped]) => {
            ("no-false-running", "reports a dead service as running")
        }
        ("monitor" | "probe", _, [Running, Running]) if says_stopped => {
            ("no-false-stopped", "reports a running service as stopped")
        }
        _ => return None,
    };
    Some((property, what.to_owned()))
}

impl Past {
    /// Returns the exit codes that an action may have now, the best one first, unless any is right.
    fn right_codes(
        &self,
        action: &str,
        [before, _]: [State; 2],
        is_lsb: bool,
        metadata: &Metadata,
    ) -> Option<(&'static str, &'static [i32])> {
        let must_succeed = Some((if self.had_trouble { "recovers" } else { "repeatable" }, &[0][..]));
        let codes: &[i32] = match (action, before) {
            ("meta-data", _) => &[0],
            ("probe", Stopped) if self.is_uninstalled && !is_lsb => &[7, 5],
            _ if self.is_uninstalled || self.is_frozen => return None,
            ("stop", _) => return must_succeed,
            _ if self.needs_stop => return None,
            ("start", _) if !self.is_promoted => return must_succeed,
            ("promote" | "demote", Running) if metadata.has("promote") || metadata.has("demote") => {
                return must_succeed;
            }
            ("monitor" | "probe", Stopped) => {
                if is_lsb {
                    &[3]
                } else {
                    &[7]
                }
            }
            ("monitor" | "probe", Running) => {
                if self.is_promoted {
                    &[8]
                } else {
                    &[0]
                }
            }
            ("validate-all", _) => &[0],
            ("notify" | "reload", Running) if metadata.has(action) => &[0],
            ("notify", Running) => &[3, 0],
            ("promote" | "demote", Running) => &[3],
            ("migrate_to" | "migrate_from", _) if metadata.has(action) => &[0, 1, 2, 4, 5, 6, 7],
            ("unconfigured", _) if !metadata.required.is_empty() => &[6, 1, 2, 5, 7],
            ("unknown", _) => {
                if is_lsb {
                    &[2, 3]
                } else {
                    &[3, 2]
                }
            }
            _ => return None,
        };
        Some(("exit-codes", codes))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_manual_lists_each_property() {
        for (name, meaning) in super::PROPERTIES {
            assert!(
                include_str!("../../../docs/resource-agents.md")
                    .contains(&format!("| `{name}` | {meaning} |")),
                "{name}"
            );
        }
    }
}
