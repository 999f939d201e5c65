//! What a command of a console can do to power, according to its description. The guard and `lint` both use this.

use super::described::{CommandTrigger, ConsoleCommand, ConsoleMode, ConsoleText, InterpreterSpec};
use crate::plant::PowerCommand;
use crate::wording;

/// The effect that a console command can have on power.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum PowerEffect {
    /// It switches.
    Switches(SwitchOrder),
    /// It leads to a question whose answer switches. A device can be configured not to ask, and then switches at once.
    Asks(SwitchOrder),
    /// It never changes power.
    Harmless,
    /// It has `harmless = false`.
    Unsafe,
    /// It has no `orders`, but a rule moves a plug or resets the device when it is given.
    Contradictory,
    /// The description does not say.
    Undeclared,
}

/// An order, and whether it is for all plugs instead of the chosen one.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct SwitchOrder {
    pub(crate) order: PowerCommand,
    pub(crate) all: bool,
}

impl ConsoleCommand {
    fn switch(&self) -> Option<SwitchOrder> {
        self.orders.map(|order| SwitchOrder { order, all: self.all })
    }

    fn names_plug(&self) -> bool {
        matches!(&self.on, CommandTrigger::Line(pattern) if pattern.capture_names().any(|name| name == Some("plug")))
    }

    /// Returns whether it is plainly a status query, which older descriptions do not declare: it shows power,
    /// stays in its mode, and has no word of a command in its name or pattern.
    fn is_query(&self) -> bool {
        let CommandTrigger::Line(pattern) = &self.on else { return false };
        self.go.is_none()
            && self.say.as_ref().is_some_and(ConsoleText::shows_power)
            && !wording::may_change_anything(&format!("{} {pattern}", self.name))
    }
}

impl ConsoleMode {
    /// Returns the order that this mode asks about, if the mode is a confirmation such as "Enter YES to
    /// continue".
    ///
    /// In a confirmation, all commands that switch give the same order, name no plug, and leave the mode.
    pub(crate) fn confirms(&self) -> Option<SwitchOrder> {
        let mut orders = self.commands.iter().filter(|command| command.orders.is_some()).peekable();
        let switch = orders.peek()?.switch();
        let confirms = |command: &ConsoleCommand| {
            command.switch() == switch && (command.go.is_some() || command.ends) && !command.names_plug()
        };
        if orders.all(confirms) { switch } else { None }
    }
}

impl InterpreterSpec {
    /// Returns what a command can do to power.
    pub(crate) fn effect(&self, command: &ConsoleCommand) -> PowerEffect {
        let question = command.go.and_then(|mode| self.mode(mode)).and_then(ConsoleMode::confirms);
        // The first arm that fits decides, so `harmless = true` counts only if nothing else in the
        // description says that the command can switch.
        match (command.switch(), question, command.harmless) {
            (Some(switch), ..) => PowerEffect::Switches(switch),
            (None, _, Some(false)) => PowerEffect::Unsafe,
            _ if self.has_switching_rule(command) => PowerEffect::Contradictory,
            (None, Some(switch), _) => PowerEffect::Asks(switch),
            (None, None, Some(true)) => PowerEffect::Harmless,
            _ if command.login || command.ends || command.is_query() => PowerEffect::Harmless,
            _ => PowerEffect::Undeclared,
        }
    }

    /// Returns whether a rule for this command, or for every command, moves a plug or resets the device.
    pub(crate) fn has_switching_rule(&self, command: &ConsoleCommand) -> bool {
        self.rules.iter().any(|rule| match &rule.on.what.command {
            Some(name) => *name == command.name && (rule.resets.is_some() || rule.moves.is_some()),
            None => rule.moves.is_some(),
        })
    }
}
