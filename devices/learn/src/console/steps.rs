//! Classifies the recorded inputs: the prompt at which each was typed, the plug that it is about, and whether
//! it is an order.

use std::collections::{BTreeMap, BTreeSet};

use crate::console::model::{OrderEffect, PLUG};
use crate::console::read::{ConsoleEvidence, DialogueStep, split};
use crate::console::template;
use crate::error::LearnError;
use crate::story::{ActionGoal, AgentAction};
use fencelab_devices::Power;

/// A recorded step, with its prompt, its plug and its order.
#[derive(Debug)]
pub(super) struct ClassifiedStep<'a> {
    pub(super) file: usize,
    /// Whether it is the first step of its session.
    first: bool,
    pub(super) step: &'a DialogueStep,
    /// The index of the prompt at which it was typed. `next` is that of the prompt that followed.
    pub(super) at: usize,
    pub(super) next: Option<usize>,
    /// The input, with a placeholder for the plug.
    pub(super) pattern: String,
    /// The plug that it is about, which is named in it or in an earlier line.
    pub(super) plug: Option<String>,
    pub(super) orders: Option<OrderEffect>,
}

/// All classified steps of the recordings, with their prompts.
#[derive(Debug)]
pub(super) struct ClassifiedSteps<'a> {
    /// The distinct prompts. The first is the one after the login.
    pub(super) prompts: Vec<ModePrompt>,
    pub(super) typed: Vec<ClassifiedStep<'a>>,
    /// Whether there is a single plug, which is never named.
    pub(super) single: bool,
    /// Plugs that marks name.
    pub(super) plugs: Vec<String>,
}

/// A prompt with a placeholder for the plug, and the title of the screen above it if that is needed to
/// identify the mode.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct ModePrompt {
    screen: Option<String>,
    pub(super) text: String,
}

/// The name of a plug that the recordings do not name.
pub(super) const UNNAMED: &str = "system";

/// Classifies all steps. With `screens`, the first line of the last output also identifies the mode, as menus
/// need.
pub(super) fn steps(read: &ConsoleEvidence, screens: bool) -> Result<ClassifiedSteps<'_>, LearnError> {
    let mut known = BTreeSet::new();
    let marked = read.acts.iter().flatten().filter_map(|act| act.plug.as_ref());
    let mut plugs: Vec<String> = marked.filter(|plug| known.insert(*plug)).cloned().collect();
    LearnError::limit(plugs.len())?;
    let all = || read.visits.iter().flat_map(|visit| visit.steps.iter().map(move |step| (visit.file, step)));
    let names = |(file, step): &(usize, &DialogueStep)| {
        let plug = act(read, *file, step).and_then(|act| act.plug.as_deref());
        plug.is_some_and(|plug| template::mentions_plug(&step.typed, plug))
    };
    let single = plugs.is_empty() || (plugs.len() == 1 && !all().any(|step| names(&step)));
    if plugs.is_empty() {
        plugs.push(UNNAMED.to_owned());
    }
    let mut steps = ClassifiedSteps { prompts: Vec::new(), typed: Vec::new(), single, plugs };
    steps.walk(read, screens);
    steps.name();
    orders(read, &mut steps)?;
    Ok(steps)
}

/// Returns the marked action during which a step was typed.
pub(super) fn act<'a>(
    read: &'a ConsoleEvidence,
    file: usize,
    step: &DialogueStep,
) -> Option<&'a AgentAction> {
    read.acts.get(file)?.get(step.act?)
}

/// The plugs for which each text was seen at each prompt. A text that is the same for two plugs names
/// neither.
#[derive(Default)]
struct TextUsage(BTreeMap<(usize, String), BTreeSet<Option<String>>>);

impl TextUsage {
    fn note(&mut self, at: usize, text: &str, plug: Option<&str>) {
        self.0.entry((at, text.to_owned())).or_default().insert(plug.map(str::to_owned));
    }

    fn pattern(&self, at: usize, text: &str, plug: Option<&str>) -> String {
        let alone = self.0.get(&(at, text.to_owned())).is_none_or(|plugs| plugs.len() < 2);
        plug.filter(|_| alone).map_or_else(|| text.to_owned(), |plug| template::pattern(text, plug))
    }
}

impl<'a> ClassifiedSteps<'a> {
    /// Follows each session from prompt to prompt.
    fn walk(&mut self, read: &'a ConsoleEvidence, screens: bool) {
        let all =
            || read.visits.iter().flat_map(|visit| visit.steps.iter().map(move |step| (visit.file, step)));
        let plug = |file: usize, step: &DialogueStep| act(read, file, step).and_then(|act| act.plug.clone());
        let mut general = TextUsage::default();
        for (file, step) in all() {
            let plug = plug(file, step);
            general.note(0, step.prompt(), plug.as_deref());
            general.note(0, &title(step.text()).unwrap_or_default(), plug.as_deref());
        }
        for visit in &read.visits {
            let (text, prompt) =
                visit.login.last().map_or(split(&visit.greeting), |step| split(&step.output));
            let mut screen = title(text).filter(|_| screens);
            let mut at = self.prompt(screen.clone(), prompt.to_owned());
            for step in &visit.steps {
                let own = plug(visit.file, step).filter(|_| !self.single);
                let next = (!step.ends).then(|| {
                    let new = title(step.text()).filter(|_| screens);
                    // Without new output, the previous screen is still shown.
                    screen = new.map(|title| general.pattern(0, &title, own.as_deref())).or(screen.take());
                    self.prompt(screen.clone(), general.pattern(0, step.prompt(), own.as_deref()))
                });
                let pattern = step.typed.clone();
                self.typed.push(ClassifiedStep {
                    file: visit.file,
                    first: visit.steps.first().is_some_and(|first| std::ptr::eq(first, step)),
                    step,
                    at,
                    next,
                    pattern,
                    plug: own,
                    orders: None,
                });
                at = next.unwrap_or(0);
            }
        }
    }

    /// Replaces the plug in each input by a placeholder, and remembers it for the inputs that follow.
    fn name(&mut self) {
        let mut general = TextUsage::default();
        for typed in &self.typed {
            general.note(typed.at, &typed.step.typed, typed.plug.as_deref());
        }
        let mut chosen: Option<String> = None;
        for typed in &mut self.typed {
            if typed.first {
                chosen = None;
            }
            typed.pattern = general.pattern(typed.at, &typed.step.typed, typed.plug.as_deref());
            if typed.pattern.contains(PLUG) {
                chosen.clone_from(&typed.plug);
            }
            typed.plug = if self.single { self.plugs.first().cloned() } else { chosen.clone() };
        }
    }

    fn prompt(&mut self, screen: Option<String>, text: String) -> usize {
        let prompt = ModePrompt { screen, text };
        let known = self.prompts.iter().position(|known| *known == prompt);
        known.unwrap_or_else(|| {
            self.prompts.push(prompt);
            self.prompts.len() - 1
        })
    }
}

/// Returns the words of the first line that has any. Decoration around them is dropped, because its length
/// depends on the words.
fn title(text: &str) -> Option<String> {
    let words = |line: &str| {
        let words = line.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
        words.collect::<Vec<_>>().join(" ")
    };
    text.lines().map(words).find(|words| !words.is_empty())
}

/// The identity of a command: the index of its prompt, and its pattern.
type CommandKey = (usize, String);

/// Finds the orders. An order is typed in actions that switch a plug, and never in those that only read. An
/// off is never typed to switch on, and the reverse. If more such lines follow, as in a confirmation, the
/// last one that is not empty is the order.
fn orders(read: &ConsoleEvidence, steps: &mut ClassifiedSteps<'_>) -> Result<(), LearnError> {
    let wish = |typed: &ClassifiedStep<'_>| {
        act(read, typed.file, typed.step).map(|act| (act.wish, act.has_succeeded()))
    };
    let mut sets: [BTreeSet<CommandKey>; 4] = Default::default();
    let [looks, offs, ons, cycles] = &mut sets;
    for typed in &steps.typed {
        let key = (typed.at, typed.pattern.clone());
        match wish(typed) {
            Some((ActionGoal::Power(Power::Off), true)) => offs.insert(key),
            Some((ActionGoal::Power(Power::On), true)) => ons.insert(key),
            Some((ActionGoal::Cycle, true)) => cycles.insert(key),
            Some((ActionGoal::Look | ActionGoal::Other, _)) | None => looks.insert(key),
            Some(_) => false,
        };
    }
    // A line that leads to the same prompt as in a reading action is only navigation, even from another
    // prompt.
    let leads = |typed: &&ClassifiedStep<'_>| looks.contains(&(typed.at, typed.pattern.clone()));
    let ways: BTreeSet<(&str, Option<usize>)> =
        steps.typed.iter().filter(leads).map(|typed| (typed.pattern.as_str(), typed.next)).collect();
    let others: Vec<CommandKey> = steps
        .typed
        .iter()
        .filter(|typed| ways.contains(&(typed.pattern.as_str(), typed.next)))
        .map(|typed| (typed.at, typed.pattern.clone()))
        .collect();
    looks.extend(others);
    for set in [&mut *offs, &mut *ons, &mut *cycles] {
        set.retain(|key| !looks.contains(key));
    }
    let toggle = !offs.is_empty() && offs == ons;
    if toggle {
        return Err(toggles(read, steps, offs));
    }
    let mut index = 0;
    while index < steps.typed.len() {
        let Some(typed) = steps.typed.get(index) else { break };
        let key = (typed.at, typed.pattern.clone());
        let does = match wish(typed) {
            Some((ActionGoal::Power(Power::Off), true)) if offs.contains(&key) && !ons.contains(&key) => {
                OrderEffect::Off
            }
            Some((ActionGoal::Power(Power::On), true)) if ons.contains(&key) && !offs.contains(&key) => {
                OrderEffect::On
            }
            Some((ActionGoal::Cycle, true)) if cycles.contains(&key) => {
                match (offs.contains(&key), ons.contains(&key)) {
                    (true, false) => OrderEffect::Off,
                    (false, true) => OrderEffect::On,
                    _ => OrderEffect::Cycle,
                }
            }
            _ => {
                index += 1;
                continue;
            }
        };
        let file = typed.file;
        let act = typed.step.act;
        let goes_on = |at: usize| {
            steps.typed.get(at).is_some_and(|typed| {
                let key = (typed.at, typed.pattern.clone());
                // The other half of a reboot is an order of its own.
                let other = does != OrderEffect::Cycle && offs.contains(&key) != ons.contains(&key);
                typed.file == file && typed.step.act == act && !looks.contains(&key) && !other
            })
        };
        let mut order = index;
        while goes_on(index + 1) {
            index += 1;
            // An empty line only continues the dialogue.
            if steps.typed.get(index).is_some_and(|typed| !typed.step.typed.is_empty()) {
                order = index;
            }
        }
        if let Some(typed) = steps.typed.get_mut(order) {
            typed.orders = Some(does);
        }
        index += 1;
    }
    Ok(())
}

fn toggles(read: &ConsoleEvidence, steps: &ClassifiedSteps<'_>, both: &BTreeSet<CommandKey>) -> LearnError {
    let of = |power: Power| {
        let typed = steps.typed.iter().find(|typed| {
            both.contains(&(typed.at, typed.pattern.clone()))
                && act(read, typed.file, typed.step).is_some_and(|act| act.wish == ActionGoal::Power(power))
        });
        typed.map(|typed| (typed.step.place.clone(), typed.step.typed.clone()))
    };
    match (of(Power::Off), of(Power::On)) {
        (Some((off, request)), Some((on, _))) => LearnError::Toggles { request, off, on },
        _ => LearnError::NoMarks,
    }
}
