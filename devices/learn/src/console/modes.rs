//! Finds the modes of a console for a table, without reading its texts.
//!
//! Two screens are one mode if they look alike, or if the same line leads to both from one mode.

use std::collections::BTreeMap;

use super::read::split;
use crate::follow::OrderEffect;

/// The part of a screen by which a mode is known.
#[derive(Clone, Copy)]
pub(super) enum ScreenIdentity {
    Prompt,
    /// All of it but its numbers, which may be a clock.
    Words,
    Whole,
}

impl ScreenIdentity {
    /// Fewer modes come first, because they let an agent repeat its commands in more orders.
    pub(super) const ALL: [Self; 3] = [Self::Prompt, Self::Words, Self::Whole];

    fn of(self, output: &str) -> String {
        match self {
            Self::Prompt => prompt_of(output),
            Self::Words => without_numbers(output),
            Self::Whole => output.to_owned(),
        }
    }
}

/// A typed line with the screen that follows it.
#[derive(Clone)]
pub(super) struct ScreenStep<'a> {
    /// The first screen, if it is the first step of its session.
    pub(super) welcome: Option<&'a str>,
    pub(super) line: String,
    pub(super) output: &'a str,
    /// Whether it is the last of its session. The client may then have hung up before the prompt.
    pub(super) is_last: bool,
    /// The power command that the screen asks about, and the number of that question.
    pub(super) question: Option<(OrderEffect, usize)>,
}

/// The modes of a console. Each session begins in mode 0.
pub(super) struct ConsoleModes {
    /// The mode in which each step was typed.
    pub(super) before: Vec<usize>,
    /// The mode that each step leads to.
    pub(super) after: Vec<usize>,
    /// The prompt of each mode. It is empty if the last lines of its screens differ.
    pub(super) prompts: Vec<String>,
}

/// Returns the last line of a screen without its numbers, which may count the commands.
pub(super) fn prompt_of(output: &str) -> String {
    without_numbers(split(output).1)
}

fn without_numbers(text: &str) -> String {
    text.replace(|letter: char| letter.is_ascii_digit(), "")
}

pub(super) fn find(steps: &[ScreenStep<'_>], identity: ScreenIdentity) -> ConsoleModes {
    // Screen 0 stands for all first screens.
    let mut screens =
        BTreeMap::from_iter(steps.iter().filter_map(|it| Some(((identity.of(it.welcome?), None), 0))));
    let mut edges = Vec::new();
    for (at, step) in steps.iter().enumerate() {
        let from = if step.welcome.is_some() { 0 } else { edges.last().map_or(0, |(_, to)| *to) };
        edges.push((from, *screens.entry((identity.of(step.output), step.question)).or_insert(at + 1)));
    }

    let mut classes = Vec::from_iter(0..=steps.len());
    while let Some((kept, merged)) = find_conflict(steps, &edges, &classes) {
        classes.iter_mut().filter(|class| **class == merged).for_each(|class| *class = kept);
    }

    // A line leads where it has led when the whole answer was seen.
    let mut targets = BTreeMap::new();
    for is_last in [false, true] {
        for (step, (from, to)) in steps.iter().zip(&edges).filter(|(step, _)| step.is_last == is_last) {
            targets.entry((classes[*from], &step.line)).or_insert(classes[*to]);
        }
    }

    let mut numbers = BTreeMap::from([(0, 0)]);
    let mut number = |class: usize| {
        let next = numbers.len();
        *numbers.entry(class).or_insert(next)
    };
    let (before, after): (Vec<usize>, Vec<usize>) = (steps.iter().zip(&edges))
        .map(|(step, (from, _))| (number(classes[*from]), number(targets[&(classes[*from], &step.line)])))
        .unzip();
    let prompts = (0..numbers.len()).map(|mode| common_prompt(steps, &after, mode)).collect();
    ConsoleModes { before, after, prompts }
}

/// Returns two classes of screens that one line leads to from one class, the lower first.
fn find_conflict(
    steps: &[ScreenStep<'_>],
    edges: &[(usize, usize)],
    classes: &[usize],
) -> Option<(usize, usize)> {
    let mut targets = BTreeMap::new();
    steps.iter().zip(edges).filter(|(step, _)| !step.is_last).find_map(|(step, (from, to))| {
        let (known, other) =
            (*targets.entry((classes[*from], &step.line)).or_insert(classes[*to]), classes[*to]);
        (known != other).then_some((known.min(other), known.max(other)))
    })
}

fn common_prompt(steps: &[ScreenStep<'_>], after: &[usize], mode: usize) -> String {
    let welcomes = steps.iter().filter_map(|step| step.welcome).filter(|_| mode == 0);
    let arrivals = steps.iter().zip(after).filter(|(step, to)| **to == mode && !step.is_last);
    let screens = Vec::from_iter(welcomes.chain(arrivals.map(|(step, _)| step.output)));

    let first =
        screens.first().filter(|first| screens.iter().all(|other| prompt_of(other) == prompt_of(first)));
    first.map(|screen| split(screen).1.to_owned()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn session<'a>(welcome: &'a str, steps: &[(&str, &'a str)]) -> Vec<ScreenStep<'a>> {
        let step = |(at, (line, output)): (usize, &(&str, &'a str))| ScreenStep {
            welcome: (at == 0).then_some(welcome),
            line: (*line).to_owned(),
            output,
            is_last: at + 1 == steps.len(),
            question: None,
        };
        steps.iter().enumerate().map(step).collect()
    }

    #[test]
    fn a_prompt_that_counts_is_one_mode() {
        let steps = session("1 box> ", &[("show", "on\n2 box> "), ("stop", "3 box> "), ("quit", "")]);
        let modes = find(&steps, ScreenIdentity::Prompt);

        assert_eq!(modes.before, [0, 0, 0]);
        assert_eq!(modes.prompts[0], "1 box> ");
    }

    #[test]
    fn a_menu_is_one_mode_at_each_power() {
        let mut steps = session("main\n> ", &[("1", "outlet is on\n> "), ("2", "done\n> ")]);
        steps.extend(session("main\n> ", &[("1", "outlet is off\n> "), ("1", "done\n> ")]));

        assert_eq!(find(&steps, ScreenIdentity::Words).before, [0, 1, 0, 1]);
    }
}
