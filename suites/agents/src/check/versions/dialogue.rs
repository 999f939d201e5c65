//! Compares what two versions of an agent send, print and wait for.
//!
//! The emulator cannot know which of two dialogues real firmware accepts, but the earlier one has run in the field.

use std::collections::BTreeSet;
use std::time::Duration;

use fencelab_devices::RequestLog;

use super::behaviour::RunDifference;
use crate::model::case::Action;
use crate::model::run::{AgentExit, AgentRun, DeviceRequest};
use crate::model::run_text::{self, RandomLines, SteadyLines, WAIT_TOLERANCE};
use crate::model::verdict::BreachClass;

/// The most characters of a line that the evidence quotes.
const QUOTED_LENGTH: usize = 200;

/// Two runs of each version. What differs between the two of one version is no difference.
pub(super) struct VersionRuns<'a> {
    pub(super) new: [&'a AgentRun; 2],
    pub(super) old: [&'a AgentRun; 2],
    pub(super) random: &'a RandomLines,
    pub(super) is_virtual: bool,
}

impl VersionRuns<'_> {
    /// Returns the lines that do not differ between the two runs, for the new version and for the old one.
    fn steady(&self, lines: impl Fn(&AgentRun) -> Vec<String>) -> [SteadyLines; 2] {
        [self.new, self.old].map(|[first, second]| SteadyLines::new(lines(first), lines(second)))
    }

    /// Compares what the versions send: the lines, then the order of the requests, and then the calls of their tools. How often a
    /// request is repeated does not count, because the waits show that.
    ///
    /// A difference must be checked on hardware. It is a refusal only if a healthy device refuses a request that has
    /// replaced a good one.
    pub(super) fn compare_sent(&self, is_healthy: bool) -> Option<RunDifference> {
        let sent = |run: &AgentRun| self.random.mask(run_text::sent(run));
        // In real time, an agent may close the connection before the device has read its last line.
        let requests = |run: &AgentRun| {
            let sent = sent(run).into_iter().zip(&run.requests);
            sent.filter(|(_, request)| !request.may_be_logout()).map(|(line, _)| line).collect()
        };
        let [new, old] = if self.is_virtual { self.steady(sent) } else { self.steady(requests) };
        let [added, dropped] = [new.not_in(&old).collect::<Vec<_>>(), old.not_in(&new).collect()];
        // If one version only has further lines at the very end of its run, the difference may be chance.
        let is_race = dropped.is_empty() && may_be_cut_off(&added, self.new)
            || added.is_empty() && may_be_cut_off(&dropped, self.old);
        let mut evidence = None;
        if !is_race {
            evidence = describe("sends", "`", added.first().copied(), dropped.first().copied());
            if evidence.is_none() && self.is_virtual {
                evidence = self.compare_order();
            }
        }
        let evidence = evidence.or_else(|| self.compare_tools())?;
        let [new, old] = [self.new[0], self.old[0]];
        if is_healthy
            && refused_in_place(old, new).is_none()
            && let Some(what) = refused_in_place(new, old)
        {
            return Some((BreachClass::Refusal, format!("the agent now sends {what}")));
        }
        Some((BreachClass::CheckOnHardware, evidence))
    }

    fn compare_tools(&self) -> Option<String> {
        let [new, old] = self.steady(run_text::tool_calls);
        let added = new.not_in(&old).next()?;
        let dropped = old.not_in(&new).next()?;
        describe("runs", "`", Some(added), Some(dropped))
    }

    /// Compares the order of the kinds of requests. An agent may send several of one kind at once, so their own order says nothing.
    fn compare_order(&self) -> Option<String> {
        let kinds = |run: &AgentRun| {
            let mut kinds = Vec::from_iter(run.requests.iter().map(|request| request.kind.name()));
            kinds.dedup();
            kinds
        };
        let [new, new_again] = self.new.map(kinds);
        let [old, old_again] = self.old.map(kinds);
        let is_repeatable = new == new_again && old == old_again;
        let is_killed = [self.new[0], self.old[0]].iter().any(|run| run.exit == AgentExit::Killed);
        if !is_repeatable || new == old || is_killed {
            return None;
        }
        let [new, old] = [new, old].map(|kinds| shortened(&kinds.join(", ")));
        Some(format!("the agent's requests changed from {old} to {new}"))
    }

    /// Compares standard output. Clusters read only that of a list.
    pub(super) fn compare_printed(&self, action: Action) -> Option<RunDifference> {
        let [new, old] = self.steady(run_text::printed);
        let is_list = matches!(action, Action::List | Action::ListStatus);
        let class = if is_list { BreachClass::CheckOnHardware } else { BreachClass::Change };
        Some((class, describe("prints", "\"", new.not_in(&old).next(), old.not_in(&new).next())?))
    }

    /// Compares the time before each request, and the whole time. A shorter wait may be too short for a real device.
    pub(super) fn compare_waits(&self) -> Option<RunDifference> {
        let [new, old] = [self.new[0], self.old[0]];
        // A wait that is drawn at random says nothing, and neither does the time at which the lab gave up.
        let is_regular = |[first, second]: [&AgentRun; 2]| {
            first.took().abs_diff(second.took()) < WAIT_TOLERANCE / 2 && first.exit != AgentExit::Killed
        };
        if !self.is_virtual || !is_regular(self.new) || !is_regular(self.old) || new.exit != old.exit {
            return None;
        }
        let seconds = |time: Duration| format!("{:.1} s", time.as_secs_f64());

        // Look for a wait that has become shorter, as long as both versions send the same kinds of requests.
        let new_waits = self.new.map(run_text::waits);
        let old_waits = self.old.map(run_text::waits);
        let common_count =
            new.requests.iter().zip(&old.requests).take_while(|(new, old)| new.kind == old.kind).count();
        for index in 0..=common_count {
            let Some(&longest_new) = new_waits.iter().filter_map(|waits| waits.get(index)).max() else {
                continue;
            };
            let Some(&shortest_old) = old_waits.iter().filter_map(|waits| waits.get(index)).min() else {
                continue;
            };
            if longest_new + WAIT_TOLERANCE <= shortest_old {
                let after = match index.checked_sub(1).and_then(|previous| new.requests.get(previous)) {
                    Some(request) => format!("`{}`", shortened(&request.request)),
                    None => "its start".to_owned(),
                };
                let evidence = format!(
                    "after {after}, the agent waits {}, whereas the earlier version waited {}",
                    seconds(longest_new),
                    seconds(shortest_old)
                );
                return Some((BreachClass::CheckOnHardware, evidence));
            }
        }

        // Otherwise, compare the whole time.
        let class = if new.took() < old.took() { BreachClass::CheckOnHardware } else { BreachClass::Change };
        let evidence = format!(
            "the agent ends after {}, whereas the earlier version ended after {}",
            seconds(new.took()),
            seconds(old.took())
        );
        (new.took().abs_diff(old.took()) >= WAIT_TOLERANCE).then_some((class, evidence))
    }
}

/// Returns whether these lines are only the last that an agent has written as it failed or left a console. It
/// ends its tool at once, so chance decides whether they arrive.
fn may_be_cut_off(lines: &[&str], runs: [&AgentRun; 2]) -> bool {
    let is_last = |line: &&str| {
        runs.iter().any(|run| {
            let sent = run_text::sent(run);
            let last_request = run.requests.len().checked_sub(1).and_then(|at| sent.get(at));
            [last_request, sent.last()].into_iter().flatten().any(|last| last == line)
        })
    };
    let ends_abruptly = runs[0].exit == AgentExit::Code(1) || ends_with_typed_logout(runs[0]);
    ends_abruptly && !lines.is_empty() && lines.iter().all(is_last)
}

/// A logout by another protocol awaits its answer, so it always arrives.
fn ends_with_typed_logout(run: &AgentRun) -> bool {
    let Some(logout) = run.requests.last().filter(|request| request.may_be_logout()) else { return false };
    let typed = run_text::sent(run).into_iter().skip(run.requests.len()).next_back();
    typed.is_some_and(|line| line.starts_with(&logout.request))
}

/// Describes a line that only the new version has, and one that only the old version has, for the evidence.
fn describe(verb: &str, quote: &str, added: Option<&str>, dropped: Option<&str>) -> Option<String> {
    let [added, dropped] =
        [added, dropped].map(|line| line.map(|line| format!("{quote}{}{quote}", shortened(line))));
    Some(match (added, dropped) {
        (Some(added), Some(dropped)) => format!("the agent now {verb} {added} instead of {dropped}"),
        (Some(added), None) => format!("the agent now also {verb} {added}"),
        (None, Some(dropped)) => format!("the agent no longer {verb} {dropped}"),
        (None, None) => return None,
    })
}

fn shortened(line: &str) -> String {
    let line = line.trim();
    let mut text: String = line.chars().take(QUOTED_LENGTH).collect();
    if line.chars().count() > QUOTED_LENGTH {
        text.push('…');
    }
    text
}

/// Describes a request that the device refuses, if it has taken the place of one that the device accepted. Beside the old ones, it
/// may only ask whether the firmware is newer.
fn refused_in_place(run: &AgentRun, other: &AgentRun) -> Option<String> {
    let refused = requests_not_in(run, other).find(|request| request.outcome.is_error())?;
    let accepted = requests_not_in(other, run).find(|request| !request.outcome.is_error())?;
    // The log does not quote the errors of a console.
    let answer = if refused.answer == RequestLog::OK { "an error" } else { &refused.answer };
    Some(format!(
        "`{}`, which the device refuses ({answer}), in place of `{}`",
        refused.request, accepted.request
    ))
}

/// Returns the requests of `run` that `other` lacks, without a logout at the end.
fn requests_not_in<'a>(run: &'a AgentRun, other: &'a AgentRun) -> impl Iterator<Item = &'a DeviceRequest> {
    let known: BTreeSet<&str> = other.requests.iter().map(|request| request.request.as_str()).collect();
    let requests = match run.requests.split_last() {
        Some((last, rest)) if last.may_be_logout() => rest,
        _ => &run.requests,
    };
    requests.iter().filter(move |request| !known.contains(request.request.as_str()))
}
