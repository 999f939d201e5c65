//! Derives rules for the orders that a service refuses: while the system has that power already, or for a time after it has
//! reached the other one.

use std::time::Duration;

use toml_edit::Table;

use crate::follow::DelayBounds;
use crate::http::exchange::{HttpRecording, ParsedExchange};
use crate::note::{Certainty, LearnNote};
use crate::timing;
use crate::values::{braces, in_braces, table};
use fencelab_devices::{Power, PowerCommand, duration};

/// The recorded orders of one kind.
pub(super) struct OrderKind<'a> {
    pub(super) recordings: &'a [HttpRecording],
    /// Its name in a rule.
    pub(super) key: &'a str,
    pub(super) command: PowerCommand,
    pub(super) goal: Power,
}

/// The refusals of one kind of order.
#[derive(Default)]
struct Refusals<'a> {
    /// The first one of a system that had the wanted power already.
    needless: Option<&'a ParsedExchange>,
    /// The first of the others.
    early: Option<&'a ParsedExchange>,
    /// For how long after the change to the other power the order is refused.
    window: DelayBounds,
}

impl<'a> OrderKind<'a> {
    /// Returns the entries of `face.redfish.rule`.
    pub(super) fn rules(&self, notes: &mut Vec<LearnNote>) -> Vec<Table> {
        let Refusals { needless, early, window } = self.refusals();
        let (key, goal, other) = (self.key, self.goal, self.goal.opposite());
        let time = duration::format(timing::value(&window));
        let conditions = [
            (
                needless,
                table! { "request" => key, "while-power" => goal },
                format!("while the system is {goal}"),
            ),
            (
                early,
                table! { "request" => key, "after" => format!("power-{other}"), "for" => &time },
                format!(
                    "for {time} after the system has gone {other} (if it went {other} before a \
                     recording began, the time is counted from the start of that recording)"
                ),
            ),
        ];
        let mut rules = Vec::new();
        for (refusal, condition, when) in conditions {
            let Some(ParsedExchange { place, response, .. }) = refusal else { continue };
            let status = response.status;
            let note =
                format!("the device refused power {key} with status {status}; the draft refuses it {when}");
            notes.push(LearnNote::new(Certainty::Likely, "orders", note).with_evidence([place]));
            rules.push(table! {
                "on" => in_braces(condition),
                "answer" => braces! { "status" => status, "body" => &*String::from_utf8_lossy(&response.body) },
                "source" => place,
            });
        }
        rules
    }

    /// Returns the system that an exchange orders in this way.
    fn system(&self, exchange: &ParsedExchange) -> Option<String> {
        exchange.order().filter(|(_, command)| *command == self.command).map(|(system, _)| system)
    }

    fn refusals(&self) -> Refusals<'a> {
        let mut found = Refusals::default();
        for recording in self.recordings {
            // Whether the last order came too early. The next accepted one then shows when the refusals have
            // ended.
            let mut is_refused = false;
            for (index, exchange) in recording.exchanges.iter().enumerate() {
                let Some(system) = self.system(exchange) else { continue };
                let earlier = &recording.exchanges[..index];
                let shown =
                    earlier.iter().rev().find_map(|reading| reading.reported_power(&system)).flatten();
                let elapsed = exchange.at.saturating_sub(self.last_change(earlier, &system));
                if exchange.is_accepted() && is_refused {
                    is_refused = false;
                    found.window.add_reading(elapsed, &exchange.place, true);
                } else if exchange.is_refused_for_now() && shown == Some(self.goal) {
                    found.needless.get_or_insert(exchange);
                } else if exchange.is_refused_for_now() {
                    is_refused = true;
                    found.early.get_or_insert(exchange);
                    found.window.add_reading(elapsed, &exchange.place, false);
                }
            }
        }
        found
    }

    /// Returns the time at which the draft reaches the opposite of the goal by the last such order in
    /// `earlier`, or zero if there is none.
    fn last_change(&self, earlier: &[ParsedExchange], system: &str) -> Duration {
        let change = |exchange: &ParsedExchange| {
            let (_, command) =
                exchange.order().filter(|(owner, _)| owner == system && exchange.is_accepted())?;
            let opposite = self.goal.opposite();
            if !super::TIMED.iter().any(|timed| timed.command == command && timed.power == opposite) {
                return None;
            }
            Some(exchange.at + timing::value(&super::delay(self.recordings, command, opposite)?))
        };
        earlier.iter().rev().find_map(change).unwrap_or_default()
    }
}
