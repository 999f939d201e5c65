//! Reads from the marks of a transcript which plugs exist, their initial power, and the power that each
//! action leads to.
//!
//! A mark is an event that notes the beginning or the end of an action of the agent, such as `off` for one
//! plug.

use fencelab_transcript::{ActionMark, EventKind, Map, Transcript};
use serde_json::Value;

use crate::plant::{Power, PowerCommand};

/// The facts about plugs that the marks of a transcript have given so far.
#[derive(Debug, Default)]
pub struct MarkedPlugs {
    /// The plugs that marks name, with their initial power if it is known.
    plugs: Vec<(String, Option<Power>)>,
}

impl MarkedPlugs {
    /// Takes the next mark. The first state that any mark gives for a plug counts as its initial power.
    pub(crate) fn take(&mut self, mark: &ActionMark) {
        if mark.phase == ActionMark::NOTE {
            return;
        }
        let Some(plug) = &mark.plug else { return };
        let state = |states: &Map| match states.get(plug).and_then(Value::as_str) {
            Some("on") => Some(Power::On),
            Some("off") => Some(Power::Off),
            _ => None,
        };
        let action = mark.action.as_deref().unwrap_or_default();
        let begins = mark.phase == ActionMark::BEGIN;
        let reported = match (action, mark.exit) {
            _ if begins => state(&mark.before),
            // At the end of `status`, a fence agent exits with 0 if the plug is on, and with 2 if it is off.
            // The end of any other action does not show the initial state.
            ("status", Some(0)) => Some(Power::On),
            ("status", Some(2)) => Some(Power::Off),
            _ => None,
        };
        match self.plugs.iter_mut().find(|(name, _)| name == plug) {
            Some((_, power)) => *power = power.or(reported),
            None => self.plugs.push((plug.clone(), reported)),
        }
    }

    /// Returns the plugs with their initial power, which is on if it is unknown. If the marks name no plug,
    /// there is one.
    pub fn plugs(self) -> Vec<(String, Power)> {
        let mut plugs: Vec<(String, Power)> =
            self.plugs.into_iter().map(|(name, power)| (name, power.unwrap_or(Power::On))).collect();
        if plugs.is_empty() {
            plugs.push(("1".to_owned(), Power::On));
        }
        plugs
    }
}

/// The part of a transcript from one mark to the next.
#[derive(Debug, Default)]
pub(super) struct MarkedAction {
    /// The line at which it begins.
    pub(super) line: usize,
    pub(super) plug: Option<String>,
    /// The states that it takes the plug through.
    pub(super) brings: Vec<Power>,
    pub(super) only_reads: bool,
    /// The power that it has reported, if it is a status.
    pub(super) found: Option<Power>,
    is_status: bool,
    has_failed: bool,
}

impl MarkedAction {
    /// Returns false for what lies between two actions, and for an unknown action.
    pub(super) fn is_marked(&self) -> bool {
        self.only_reads || !self.brings.is_empty()
    }

    pub(super) fn goal(&self) -> Option<PowerCommand> {
        match self.brings.as_slice() {
            [] => None,
            [Power::Off] => Some(PowerCommand::Off),
            [Power::On] => Some(PowerCommand::On),
            _ => Some(PowerCommand::Cycle),
        }
    }

    pub(super) fn has_switched(&self) -> bool {
        !self.brings.is_empty() && !self.has_failed
    }
}

/// Cuts a transcript at its marks. Nothing is known about the parts outside of actions.
pub(super) fn actions(transcript: &Transcript) -> Vec<MarkedAction> {
    let mut actions = vec![MarkedAction::default()];
    // The header is line 1.
    for (line, event) in (2..).zip(&transcript.events) {
        let EventKind::Mark(mark) = &event.kind else { continue };
        if mark.phase == ActionMark::NOTE {
            continue;
        }
        if let Some(ended) = actions.last_mut() {
            ended.has_failed = mark.exit.is_some_and(|exit| exit != 0);
            ended.found = if ended.is_status { reported_power(mark) } else { None };
        }

        let name = mark.action.as_deref().filter(|_| mark.phase == ActionMark::BEGIN).unwrap_or_default();
        let brings = match name {
            "off" | "disable" => vec![Power::Off],
            "on" | "enable" => vec![Power::On],
            "reboot" => vec![Power::Off, Power::On],
            _ => Vec::new(),
        };
        let only_reads = matches!(name, "status" | "monitor" | "list" | "list-status");
        let (plug, is_status) = (mark.plug.clone(), name == "status");
        actions.push(MarkedAction { line, plug, brings, only_reads, is_status, ..MarkedAction::default() });
    }
    actions
}

/// Returns the power at the end of a `status`. Some agents print it, and end with 0 in any case.
fn reported_power(end: &ActionMark) -> Option<Power> {
    match (end.after.values().next().filter(|_| end.after.len() == 1).and_then(Value::as_str), end.exit) {
        (Some("off"), Some(0 | 2)) | (None, Some(2)) => Some(Power::Off),
        (Some("on") | None, Some(0)) => Some(Power::On),
        _ => None,
    }
}
