//! Finds the word of an answer that shows the power of a plug, without knowing the orders.
//!
//! A status with a result says what all its answers show. An off or an on that succeeds says it of the last answer to a request
//! that it repeats. A sign is a word that follows these facts. An uptime or a counter follows them too, but never comes back.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::words::{self, AnswerWord, WordPosition, usual_meaning};
use super::{MarkedRun, RunStep};
use crate::device::StateWords;
use crate::story::ActionGoal;
use fencelab_devices::Power;

/// The reason why recordings have no sign.
pub(crate) const NOT_FOUND: &str = "no word in the answers changes with the power state that the recordings are marked \
    with; a status that exits with 0 means on and one that exits with 2 means off, so \
    leave out any recording whose exit code is wrong";

/// The word for a power that shows only in that something is missing, such as a machine that exists only while it runs.
pub(crate) const ABSENT: &str = "(absent)";

/// The most digits of a number that may be the code of a state.
const CODE_DIGITS: usize = 3;

/// The word in the answers to one request that shows the power of one plug.
#[derive(Clone, Debug)]
pub(crate) struct PowerSign<'a> {
    pub(crate) plug: &'a str,
    pub(crate) key: usize,
    pub(crate) position: WordPosition,
    pub(crate) on: &'a str,
    pub(crate) off: &'a str,
    rank: SignRank,
}

/// How far a sign can be trusted. The least is the best.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct SignRank {
    is_absence: bool,
    is_digit: bool,
    support: FactStrength,
    /// Neither of its words is a usual one, or its digits are not 1 and 0.
    is_unusual: bool,
}

/// How well the marks say which power an answer shows.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum FactStrength {
    Stated,
    /// The request was made only once in an action that switches, so it may have come before the order.
    Presumed,
}

/// An answer, with what the marks say about it.
struct AnswerFact<'r, 'a> {
    words: &'r [AnswerWord<'a>],
    /// The power that it shows according to the marks, if they say so.
    known: Option<(FactStrength, Power)>,
    /// Whether it is the last of several readings in an off or an on.
    is_result: bool,
    can_show_absence: bool,
}

impl<'a> AnswerFact<'_, 'a> {
    fn word(&self, position: WordPosition) -> Option<&'a str> {
        words::index_at(self.words, position).map(|index| self.words[index].text)
    }
}

impl<'a> PowerSign<'a> {
    /// Returns a sign of which only the words are known.
    pub(crate) fn from_words(plug: &'a str, on: &'a str, off: &'a str) -> Self {
        let rank = SignRank {
            is_absence: false,
            is_digit: false,
            support: FactStrength::Presumed,
            is_unusual: false,
        };
        Self { plug, key: 0, position: (0, 0), on, off, rank }
    }

    /// Returns the word that an answer has in the place of the sign.
    pub(crate) fn word<'w, 't>(&self, words: &'w [AnswerWord<'t>]) -> Option<&'w AnswerWord<'t>> {
        words.get(words::index_at(words, self.position)?)
    }

    /// Returns the power that an answer shows.
    pub(crate) fn read(&self, words: &[AnswerWord<'_>]) -> Option<Power> {
        self.meaning(self.word(words)?.text)
    }

    /// Returns whether one of the powers shows only in that the word is missing.
    pub(crate) fn is_absence(&self) -> bool {
        self.rank.is_absence
    }

    fn read_step(&self, step: &RunStep<'_>) -> Option<Power> {
        match self.word(&step.words) {
            Some(word) => self.meaning(word.text),
            None if step.form.can_show_absence => self.meaning(ABSENT),
            None => None,
        }
    }

    pub(crate) fn meaning(&self, word: &str) -> Option<Power> {
        if word == self.on {
            Some(Power::On)
        } else if word == self.off {
            Some(Power::Off)
        } else {
            None
        }
    }
}

/// Finds the signs, and notes in each step what it shows. If the words are `known`, no others count.
pub(crate) fn find<'a>(runs: &mut [MarkedRun<'a>], known: Option<&StateWords>) -> Vec<PowerSign<'a>> {
    // Collect what the marks say about each answer, by plug and request.
    let mut facts: BTreeMap<(&str, usize), Vec<AnswerFact<'_, 'a>>> = BTreeMap::new();
    for run in runs.iter().filter(|run| run.act.goal != ActionGoal::Other) {
        let mut counts: BTreeMap<usize, usize> = BTreeMap::new();
        let mut last_indexes: BTreeMap<usize, usize> = BTreeMap::new();
        for (index, step) in run.steps.iter().enumerate() {
            *counts.entry(step.key).or_default() += 1;
            last_indexes.insert(step.key, index);
        }
        let opening = opening(run, runs);
        for (index, step) in run.steps.iter().enumerate() {
            let is_last = last_indexes[&step.key] == index;
            let known = match opening {
                Some((length, before)) if index < length && counts[&step.key] == 1 => {
                    Some((FactStrength::Stated, before))
                }
                _ => known_power(run, is_last, counts[&step.key] > 1),
            };
            let is_result = matches!(run.act.goal, ActionGoal::Power(_))
                && known.is_some_and(|(strength, _)| strength == FactStrength::Stated);
            let can_show_absence = step.form.can_show_absence;
            let fact = AnswerFact { words: &step.words, known, is_result, can_show_absence };
            facts.entry((run.plug, step.key)).or_default().push(fact);
        }
    }
    let mut signs: Vec<PowerSign<'a>> =
        facts.iter().filter_map(|((plug, key), facts)| best_sign(plug, *key, facts, known)).collect();

    // The state of a job also changes from `running` to another word, but each action asks for a new job. So
    // if a plug has a sign in a request that several actions make, its other signs are dropped.
    let is_lasting = |sign: &PowerSign<'_>| {
        runs.iter().filter(|run| run.steps.iter().any(|step| step.key == sign.key)).nth(1).is_some()
    };
    let lasting = BTreeSet::from_iter(signs.iter().filter(|sign| is_lasting(sign)).map(|sign| sign.plug));
    signs.retain(|sign| is_lasting(sign) || !lasting.contains(sign.plug));
    // A clock or a load may follow the power by chance, so only the best signs of the device count.
    let class = |sign: &PowerSign<'_>| (sign.rank.is_absence, sign.rank.is_digit, sign.rank.is_unusual);
    let best = signs.iter().map(class).min();
    signs.retain(|sign| Some(class(sign)) == best);
    // A plug with a sign that the marks state needs none that is only presumed.
    let stated: Vec<&str> =
        signs.iter().filter(|sign| sign.rank.support == FactStrength::Stated).map(|sign| sign.plug).collect();
    signs.retain(|sign| sign.rank.support == FactStrength::Stated || !stated.contains(&sign.plug));

    // Read each answer with the sign of its plug. A request that names its plug may use that of another plug.
    for run in runs {
        for step in &mut run.steps {
            let same_request = || signs.iter().filter(|sign| sign.key == step.key);
            let any_sign = same_request().next();
            let mut sign = same_request().find(|sign| sign.plug == run.plug);
            if sign.is_none() && step.form.names_plug {
                sign = any_sign;
            }
            step.shows = sign.and_then(|sign| sign.read_step(step));
            step.is_query = any_sign.is_some();
        }
    }
    signs
}

/// Returns the number of requests with which an off and an on both begin, and the marked power before the run.
/// They precede the order, and may be all that a client without a status ever reads.
fn opening(run: &MarkedRun<'_>, runs: &[MarkedRun<'_>]) -> Option<(usize, Power)> {
    let ActionGoal::Power(goal) = run.act.goal else { return None };
    let (_, before) = run.act.before.iter().find(|(plug, _)| plug == run.plug)?;
    if runs.iter().any(|other| other.act.goal == ActionGoal::Status) {
        return None;
    }

    let back = ActionGoal::Power(goal.opposite());
    let opposite = runs.iter().find(|other| other.plug == run.plug && other.act.goal == back)?;
    let length = run.steps.iter().zip(&opposite.steps).position(|(own, other)| own.key != other.key)?;
    Some((length, *before))
}

/// Returns what the mark of a run says about the answer to a request. `is_last` and `is_repeated` refer to
/// the equal requests in that run.
fn known_power(run: &MarkedRun<'_>, is_last: bool, is_repeated: bool) -> Option<(FactStrength, Power)> {
    match run.act.goal {
        ActionGoal::Status => Some((FactStrength::Stated, run.act.found(run.plug)?)),
        _ if !is_last || !run.act.has_succeeded() => None,
        ActionGoal::Power(power) if is_repeated => Some((FactStrength::Stated, power)),
        ActionGoal::Power(power) => Some((FactStrength::Presumed, power)),
        ActionGoal::Cycle => is_repeated.then_some((FactStrength::Presumed, Power::On)),
        ActionGoal::Other => None,
    }
}

/// Returns the most trustworthy sign in the answers to one request.
fn best_sign<'a>(
    plug: &'a str,
    key: usize,
    facts: &[AnswerFact<'_, 'a>],
    known: Option<&StateWords>,
) -> Option<PowerSign<'a>> {
    let sample = facts
        .iter()
        .filter(|fact| fact.known.is_some())
        .min_by_key(|fact| fact.known.map(|(strength, _)| strength))?;
    let varies =
        |word: &&AnswerWord<'_>| facts.iter().any(|fact| fact.word(word.position) != Some(word.text));
    let absences = [Power::On, Power::Off].map(|power| absence_signs(plug, key, facts, power)).concat();
    // Where a word is missing for one power, any other word at that place is a state on the way.
    let absent: BTreeSet<WordPosition> = absences.iter().map(|sign| sign.position).collect();
    let places = sample.words.iter().filter(varies).filter(|word| !absent.contains(&word.position));
    let signs = places.filter_map(|word| sign_at(plug, key, facts, word.position));
    let is_possible =
        |sign: &PowerSign<'_>| known.is_none_or(|words| words.on == sign.on && words.off == sign.off);
    signs.chain(absences).filter(is_possible).min_by_key(|sign| {
        let mut line = sample.words.iter().filter(|word| word.position.0 == sign.position.0);
        // Of two words that follow the power, the one with transitional states is the one that agents wait for.
        let states: BTreeSet<&str> = facts.iter().filter_map(|fact| fact.word(sign.position)).collect();
        // In `Power: On` above `State: System power off`, the second line lags, and has other words at times.
        let is_contrary = |fact: &&AnswerFact<'_, 'a>| match (fact.known, fact.word(sign.position)) {
            (Some((_, power)), Some(word)) => sign.meaning(word) == Some(power.opposite()),
            (known, _) => known.is_some() && !sign.is_absence(),
        };
        let contrary = facts.iter().filter(is_contrary).count();
        (sign.rank, !line.any(|word| words::names(word.text, plug)), contrary, Reverse(states.len()))
    })
}

/// Returns the words that all answers have while the plug has this power, and that none has while it has the other.
fn absence_signs<'a>(
    plug: &'a str,
    key: usize,
    facts: &[AnswerFact<'_, 'a>],
    power: Power,
) -> Vec<PowerSign<'a>> {
    let stated =
        |power| Vec::from_iter(facts.iter().filter(|fact| fact.known == Some((FactStrength::Stated, power))));
    let (with_word, without_word) = (stated(power), stated(power.opposite()));
    let Some(sample) = with_word.first() else { return Vec::new() };
    if without_word.is_empty() || !without_word.iter().all(|fact| fact.can_show_absence) {
        return Vec::new();
    }
    let other_words: BTreeSet<&str> =
        without_word.iter().flat_map(|fact| fact.words).map(|word| word.text).collect();
    let is_sign = |word: &&AnswerWord<'a>| {
        with_word.iter().all(|fact| fact.word(word.position) == Some(word.text))
            && without_word.iter().all(|fact| fact.word(word.position).is_none())
            && !other_words.contains(word.text)
            && usual_meaning(word.text) != Some(power.opposite())
    };
    let sign = |word: &AnswerWord<'a>| {
        let [on, off] = if power == Power::On { [word.text, ABSENT] } else { [ABSENT, word.text] };
        let is_unusual = usual_meaning(word.text).is_none();
        let rank = SignRank { is_absence: true, is_digit: false, support: FactStrength::Stated, is_unusual };
        PowerSign { plug, key, position: word.position, on, off, rank }
    };
    sample.words.iter().filter(is_sign).map(sign).collect()
}

/// Returns whether one of two words was seen again after the other.
fn comes_back<'w>(seen: impl Iterator<Item = &'w str>, pair: [&str; 2]) -> bool {
    let mut seen: Vec<&str> = seen.filter(|word| pair.contains(word)).collect();
    seen.dedup();
    seen.len() > 2
}

/// Returns the sign at a position, if its words follow the facts.
fn sign_at<'a>(
    plug: &'a str,
    key: usize,
    facts: &[AnswerFact<'_, 'a>],
    position: WordPosition,
) -> Option<PowerSign<'a>> {
    // Returns the words at this position in the answers with this fact, or in all answers for `None`.
    let words_seen = |known: Option<(FactStrength, Power)>| {
        let matching = facts.iter().filter(move |fact| known.is_none() || fact.known == known);
        matching.filter_map(move |fact| fact.word(position))
    };
    // Returns the first of these words apart from `other`, and prefers a usual one such as `on`.
    let best_word = |known, other: Option<&str>| {
        words_seen(known).filter(|word| Some(*word) != other).min_by_key(|word| usual_meaning(word).is_none())
    };
    let stated_word = |power| best_word(Some((FactStrength::Stated, power)), None);
    // A word that is the same for both powers names the work in between, as a task does.
    if stated_word(Power::On).is_some() && stated_word(Power::On) == stated_word(Power::Off) {
        return None;
    }

    // Choose a word for each power: a stated one, else a presumed one, else any other that was seen.
    let [stated_on, stated_off] = [Power::On, Power::Off].map(|power| {
        let stated = stated_word(power)?;
        // An agent may stop at a transitional state, and take it for its goal.
        let usual = || words_seen(None).find(|word| usual_meaning(word) == Some(power));
        Some(if usual_meaning(stated).is_none() { usual().unwrap_or(stated) } else { stated })
    });
    let support =
        if stated_on.or(stated_off).is_some() { FactStrength::Stated } else { FactStrength::Presumed };
    let on = stated_on.or_else(|| best_word(Some((FactStrength::Presumed, Power::On)), stated_off));
    let off = stated_off.or_else(|| best_word(Some((FactStrength::Presumed, Power::Off)), on));
    let mut on = on.or_else(|| best_word(None, Some(off?)))?;
    let mut off = off.or_else(|| best_word(None, Some(on)))?;
    if usual_meaning(on) == Some(Power::Off) || usual_meaning(off) == Some(Power::On) {
        // The words are the wrong way round. Presumed ones may come from answers before the orders, and are
        // swapped. Stated ones cannot, so this position is no sign.
        if support == FactStrength::Stated {
            return None;
        }
        std::mem::swap(&mut on, &mut off);
    } else if support == FactStrength::Presumed && [on, off] == ["false", "true"] {
        std::mem::swap(&mut on, &mut off);
    }

    // Check that the two words follow the facts, and that they look like states.
    let is_usual = usual_meaning(on).or(usual_meaning(off)).is_some() || [on, off] == ["true", "false"];
    let stated = |power| words_seen(Some((FactStrength::Stated, power)));
    // Each stated answer must have the expected word. A message may move the lines of an answer, so for usual
    // words it is enough that no answer has the opposite word.
    let follows = |power, expected: &str, other: &str| {
        stated(power).all(|word| word == expected || is_usual && word != other)
    };
    let has_digits = !is_usual && [on, off].iter().any(|word| word.contains(|c: char| c.is_ascii_digit()));
    // In running text, a longer number is more likely a load. JSON and XML often have codes for states.
    let is_code = |word: &str| word.len() <= CODE_DIGITS && word.bytes().all(|byte| byte.is_ascii_digit());
    let are_codes = stated_on.and(stated_off).is_some()
        && [on, off].into_iter().all(is_code)
        && facts.iter().all(|fact| fact.can_show_absence);
    let is_sign = on != off
        && follows(Power::On, on, off)
        && follows(Power::Off, off, on)
        && (!has_digits || on.len() == 1 && off.len() == 1 || are_codes);
    let is_unusual = if has_digits { [on, off] != ["1", "0"] } else { !is_usual };
    // An unusual word must come back, which a counter never does. If only one change was recorded, no word
    // can come back. It is then accepted unless it looks like a count or is part of a duration.
    let is_plausible = || {
        let has_reached = |power| {
            facts.iter().any(|fact| fact.is_result && fact.known.is_some_and(|(_, known)| known == power))
        };
        let has_both_changes = has_reached(Power::On) && has_reached(Power::Off);
        let is_count = has_digits && is_unusual;
        let is_time = facts.iter().any(|fact| words::is_in_duration(fact.words, position));
        !(has_both_changes || is_count || is_time)
    };
    let is_state = is_usual || comes_back(words_seen(None), [on, off]) || is_plausible();
    (is_sign && is_state).then_some(PowerSign {
        plug,
        key,
        position,
        on,
        off,
        rank: SignRank { is_absence: false, is_digit: has_digits, support, is_unusual },
    })
}
