//! The places in its menus where a real console may be, and what a line does there.
//!
//! A device may skip a confirmation, refuse a choice, or give a key to its pager. The guard therefore keeps every position that is
//! possible, and a line passes only if it may pass in all of them.
//!
//! A position is a mode, together with the plugs that were chosen on the way to it. A question is a mode that
//! asks for the confirmation of an order. The order counts as given by the line that leads to the question,
//! and the answer to the question is then harmless.

use std::collections::{BTreeMap, BTreeSet};

use super::words;
use crate::classifier::RequestIntent;
use crate::fault::RequestKind;
use crate::interpreter::described::{
    CommandTrigger, ConsoleCommand, ConsoleMode, InputUnit, InterpreterSpec,
};
use crate::interpreter::effect::{PowerEffect, SwitchOrder};
use crate::spec::PlantSpec;

/// The modes in which the device may be, by their index.
#[derive(Clone, Debug, Default)]
pub(super) struct MenuPositions(BTreeMap<usize, PlugChoice>);

/// The plugs that have been chosen on the way to a mode.
#[derive(Clone, Debug, Default)]
struct PlugChoice {
    /// The plugs that an order without a plug may reach.
    plugs: BTreeSet<usize>,
    /// Whether a plug has been named. If not, such an order may reach any.
    has_plug: bool,
    /// Whether the mode is a confirmation whose order has already been reported.
    is_judged: bool,
}

impl MenuPositions {
    /// Returns these modes, with no plug chosen.
    pub(super) fn at(modes: impl IntoIterator<Item = usize>) -> Self {
        Self(modes.into_iter().map(|mode| (mode, PlugChoice::default())).collect())
    }

    pub(super) fn modes<'a>(&self, console: &'a InterpreterSpec) -> impl Iterator<Item = &'a ConsoleMode> {
        self.0.keys().filter_map(|mode| console.mode(*mode))
    }

    pub(super) fn add(&mut self, other: &Self) {
        for (mode, choice) in &other.0 {
            self.insert(*mode, choice.clone());
        }
    }

    /// Adds a mode. If it is there already, the two choices are merged so that the result covers both.
    fn insert(&mut self, mode: usize, choice: PlugChoice) {
        let known = self.0.entry(mode).or_insert_with(|| choice.clone());
        known.plugs.extend(choice.plugs);
        known.has_plug &= choice.has_plug;
        known.is_judged &= choice.is_judged;
    }
}

/// A complete input of the client: a line or a key.
#[derive(Clone, Copy)]
pub(super) enum ClientText<'a> {
    /// A line without its end, or a character in a mode of keys.
    Text(&'a str),
    /// A control character that is a command.
    Key(u8),
}

/// The possible effect of one input: its intent, and the positions that it leads to.
pub(super) struct MenuStep {
    pub(super) intent: RequestIntent,
    /// Where the device may be afterwards.
    pub(super) next: MenuPositions,
    /// Whether it chooses a plug for the lines that follow.
    pub(super) chooses: bool,
    /// Whether it ends the session.
    pub(super) ends: bool,
}

impl MenuStep {
    fn new(intent: RequestIntent) -> Self {
        Self { intent, next: MenuPositions::default(), chooses: false, ends: false }
    }

    fn staying(mode: usize, choice: &PlugChoice) -> Self {
        Self {
            next: MenuPositions([(mode, choice.clone())].into()),
            ..Self::new(RequestIntent::Harmless(RequestKind::Other))
        }
    }

    /// Returns the step that may be either of the two.
    fn or(mut self, other: Self) -> Self {
        self.next.add(&other.next);
        let intent = match (self.intent, other.intent) {
            // The answer to a question is harmless, but still counts as its order in the scope of faults.
            (RequestIntent::Harmless(op @ RequestKind::Command(_)), RequestIntent::Harmless(_))
            | (RequestIntent::Harmless(_), RequestIntent::Harmless(op @ RequestKind::Command(_))) => {
                RequestIntent::Harmless(op)
            }
            // The same order in two positions is still one order.
            (RequestIntent::Orders(first), RequestIntent::Orders(mut second)) => {
                second.retain(|order| !first.contains(order));
                RequestIntent::Orders([first, second].concat())
            }
            (first, second) => first.and(second),
        };
        Self {
            intent,
            next: self.next,
            chooses: self.chooses || other.chooses,
            ends: self.ends || other.ends,
        }
    }
}

/// A console's description together with its plugs, for working out what an input does.
#[derive(Clone, Copy)]
pub(super) struct MenuModel<'a> {
    pub(super) console: &'a InterpreterSpec,
    pub(super) plant: &'a PlantSpec,
}

impl<'a> MenuModel<'a> {
    /// Returns what may happen if this is typed in any of the positions.
    pub(super) fn step(self, positions: &MenuPositions, typed: ClientText<'_>) -> MenuStep {
        let is_question = |mode| self.console.mode(mode).is_some_and(|mode| mode.confirms().is_some());
        let explained: Vec<Option<MenuStep>> =
            positions.0.iter().map(|(mode, choice)| self.explain(*mode, choice, typed)).collect();
        let is_explained_in = |question: bool| {
            positions
                .0
                .keys()
                .zip(&explained)
                .any(|(mode, step)| step.is_some() && is_question(*mode) == question)
        };
        // The input is an answer if any possible question explains it, and a command if any other mode does.
        let is_answer = is_explained_in(true);
        let is_command = is_explained_in(false);

        let steps = positions.0.iter().zip(explained).map(|((&mode, choice), step)| match step {
            Some(step) => step,
            // The client goes on with a command, because it knows that this device does not ask.
            None if is_question(mode) && is_command => self.ignored(mode, choice, typed),
            // The client answers a question that the device may have skipped.
            None if !is_question(mode) && is_answer => self.ignored(mode, choice, typed),
            None => MenuStep::new(RequestIntent::Unknown),
        });
        steps.reduce(MenuStep::or).unwrap_or_else(|| MenuStep::new(RequestIntent::Unknown))
    }

    /// Returns whether this is a command that switches, chooses a plug or leaves the mode in any of the positions.
    pub(super) fn has_consequences(self, positions: &MenuPositions, text: &str) -> bool {
        let mut commands =
            positions.modes(self.console).filter_map(|mode| find(mode, ClientText::Text(text)));
        commands.any(|(command, _)| command.orders.is_some() || command.go.is_some())
    }

    /// Returns whether, in at least one position, this is a command that is not known to be harmless.
    pub(super) fn may_be_harmful(self, positions: &MenuPositions, text: &str) -> bool {
        let mut commands =
            positions.modes(self.console).filter_map(|mode| find(mode, ClientText::Text(text)));
        commands.any(|(command, _)| !matches!(self.console.effect(command), PowerEffect::Harmless))
    }

    /// Returns the step for a line that is meant for another position.
    fn ignored(self, index: usize, choice: &PlugChoice, typed: ClientText<'_>) -> MenuStep {
        let (Some(mode), ClientText::Text(text)) = (self.console.mode(index), typed) else {
            return MenuStep::new(RequestIntent::Unknown);
        };
        if mode.input == InputUnit::Key {
            // Each character is a key of its own, and Enter follows.
            let mut keys = text.matches(|_| true).chain(["\r"]);
            let is_ignored = keys.all(|key| find(mode, ClientText::Text(key)).is_none());
            return if is_ignored {
                MenuStep::staying(index, choice)
            } else {
                MenuStep::new(RequestIntent::Unknown)
            };
        }
        match find(mode, typed) {
            None => MenuStep::staying(index, choice),
            Some((command, plug)) => self.command(index, choice, command, plug),
        }
    }

    /// Returns what this does in one position, or `None` if the description does not explain it there.
    fn explain(self, index: usize, choice: &PlugChoice, typed: ClientText<'_>) -> Option<MenuStep> {
        let mode = self.console.mode(index)?;
        let ClientText::Text(text) = typed else {
            return find(mode, typed).map(|(command, _)| self.command(index, choice, command, None));
        };
        // An empty line is the key Enter, and a longer one is no single key.
        let text = match (mode.input, text.len()) {
            (InputUnit::Key, 0) => "\r",
            (InputUnit::Key, 2..) => return None,
            _ => text,
        };
        let Some((command, plug)) = find(mode, ClientText::Text(text)) else {
            return text.trim().is_empty().then(|| MenuStep::staying(index, choice));
        };
        let CommandTrigger::Line(pattern) = &command.on else { return None };

        // The pattern explains the line only if its wildcards hide nothing but queries and plain values.
        let is_query = |inner| {
            let step = self.explain(index, choice, ClientText::Text(inner));
            step.is_some_and(|step| matches!(step.intent, RequestIntent::Harmless(_)))
        };
        let is_value = |word: &String| {
            self.console.request_kind(command) != RequestKind::Other
                && words::is_plain_value(word)
                && self.plug(word.trim_matches(['"', '\''])).is_none()
        };
        let is_exact = command.login
            || words::substitutions(text).all(is_query)
                && (mode.input == InputUnit::Key || words::free_words(pattern, text).iter().all(is_value));
        is_exact.then(|| self.command(index, choice, command, plug))
    }

    fn plug(self, name: &str) -> Option<usize> {
        self.console.find_plug(name, self.plant.plugs.iter().map(|(name, _)| name.as_str()))
    }

    /// Returns what a command does in one position. `name` is the text that it gives as the plug.
    fn command(
        self,
        mode: usize,
        choice: &PlugChoice,
        command: &'a ConsoleCommand,
        name: Option<&str>,
    ) -> MenuStep {
        let effect = self.console.effect(command);
        let op = self.console.request_kind(command);
        let plug = name.and_then(|name| self.plug(name));
        // A command chooses the plug that it names if it enters a mode, or does nothing else at all.
        let chooses =
            name.is_some() && (command.go.is_some() || op == RequestKind::Other && command.say.is_none());
        // A choice replaces the earlier plugs. A plug that is only named is added to them, because the
        // emulator remembers it while a real device does not. An unknown name may stand for any plug.
        let mut plugs = if chooses { BTreeSet::new() } else { choice.plugs.clone() };
        match plug {
            None if name.is_some() => plugs.extend(0..self.plant.plugs.len()),
            plug => plugs.extend(plug),
        }
        let has_plug = choice.has_plug || name.is_some();

        // An order reaches the plug that it names, or else those that were named before, or else all.
        let orders = |SwitchOrder { order, all }| {
            let all_plugs = 0..self.plant.plugs.len();
            let targets: Vec<usize> = match plug {
                Some(plug) if !all => vec![plug],
                None if !all && has_plug => plugs.iter().copied().collect(),
                _ => all_plugs.collect(),
            };
            RequestIntent::Orders(targets.into_iter().map(|plug| (plug, order)).collect())
        };
        let intent = match (effect, plug) {
            (PowerEffect::Unsafe | PowerEffect::Contradictory | PowerEffect::Undeclared, _) => {
                RequestIntent::Unknown
            }
            (PowerEffect::Harmless, Some(plug)) if chooses => RequestIntent::Selects(op, vec![plug]),
            (PowerEffect::Harmless, _) if !chooses => RequestIntent::Harmless(op),
            // The name is that of no plug. It may be a list, a range or a group.
            (_, None) if name.is_some() => RequestIntent::Unknown,
            (PowerEffect::Switches(switch), _) if !choice.is_judged => orders(switch),
            (PowerEffect::Asks(switch), _) => orders(switch),
            // This is the answer to a question whose order has been reported already.
            (PowerEffect::Switches(_) | PowerEffect::Harmless, _) => RequestIntent::Harmless(op),
        };

        // If the command asks a question, the device may also skip it and go where the answer leads.
        let mut next = MenuPositions::default();
        let target = command.go.unwrap_or(mode);
        let is_asked = matches!(effect, PowerEffect::Asks(_));
        if is_asked {
            let answers = self.console.mode(target).into_iter().flat_map(|question| &question.commands);
            for next_mode in answers.filter(|answer| answer.orders.is_some()).filter_map(|answer| answer.go) {
                next.insert(next_mode, PlugChoice { plugs: plugs.clone(), has_plug, is_judged: false });
            }
        }
        let stays_judged = choice.is_judged && target == mode && name.is_none();
        next.insert(target, PlugChoice { plugs, has_plug, is_judged: is_asked || stays_judged });
        MenuStep { intent, next, chooses, ends: command.ends }
    }
}

/// Returns the command of a mode that this is, with the name that it gives as the plug.
fn find<'m, 't>(
    mode: &'m ConsoleMode,
    typed: ClientText<'t>,
) -> Option<(&'m ConsoleCommand, Option<&'t str>)> {
    let (index, captures) = match typed {
        ClientText::Key(key) => mode.find_command(Some(key), None)?,
        ClientText::Text(text) => mode.find_command(None, Some(text))?,
    };
    Some((
        &mode.commands[index],
        captures.and_then(|captures| captures.name("plug")).map(|plug| plug.as_str()),
    ))
}
