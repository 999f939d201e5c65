//! Generalises the recorded answers to each command into templates.
//!
//! The answers to one command are laid over each other, line by line. Lines that list plugs are then replaced
//! by references to tables. The finished templates also serve to read the power from a recorded answer.

use std::collections::{BTreeMap, BTreeSet};

use crate::console::grid;
use crate::console::model::{KnownPowers, OrderEffect, PlugTable};
use crate::console::read::{ConsoleEvidence, split};
use crate::console::steps::{ClassifiedStep, ClassifiedSteps};
use crate::console::tables;
use crate::console::template;
use crate::console::template::{AnswerPart, AnswerSample, TemplatePiece};
use crate::dialogue::signs::PowerSign;
use crate::dialogue::words;
use crate::note::{Certainty, LearnNote};
use crate::story::EvidenceLine;
use fencelab_devices::Power;

/// The recorded answers to all commands of a console, and the tables of plugs in them.
pub(super) struct AnswerSet<'a> {
    pub(super) all: Vec<CommandAnswer<'a>>,
    pub(super) welcome: Vec<(KnownPowers, &'a str)>,
    pub(super) welcome_parts: Vec<AnswerPart>,
    pub(super) tables: Vec<PlugTable>,
    /// The plugs of all tables, with their power when they were first listed.
    pub(super) listed: Vec<(String, Power)>,
    /// The words for on and off.
    pub(super) words: (String, String),
    plugs: Vec<String>,
    /// Whether the device has a single plug, which is never named.
    single: bool,
}

/// The recorded answers to one command at one prompt, and the template that explains them.
pub(super) struct CommandAnswer<'a> {
    pub(super) first: &'a ClassifiedStep<'a>,
    /// Each time that the command was typed, with the powers that were known then.
    pub(super) uses: Vec<(&'a ClassifiedStep<'a>, KnownPowers)>,
    pub(super) parts: Vec<AnswerPart>,
    /// The line of an answer that the template does not explain.
    pub(super) unexplained: Option<EvidenceLine>,
}

/// One recorded answer about a plug, whose lines are compared with that plug's row in a table.
struct RowSample<'a> {
    /// The index of the plug among the listed ones.
    plug_index: Option<usize>,
    power: Option<Power>,
    lines: Vec<&'a str>,
}

impl<'a> CommandAnswer<'a> {
    pub(super) fn text(typed: &ClassifiedStep<'a>) -> &'a str {
        if typed.step.ends { &typed.step.output } else { typed.step.text() }
    }

    fn instances(&self) -> Vec<AnswerSample<'_>> {
        // A line that was also typed before any plug was chosen is not about the chosen plug.
        let is_about_plug = self.uses.iter().all(|(typed, _)| typed.plug.is_some());
        let samples = self.uses.iter().map(|(typed, powers)| {
            let plug = if is_about_plug { typed.plug.as_deref() } else { None };
            AnswerSample {
                is_listing: typed.is_listing,
                ..AnswerSample::new(plug, powers, Self::text(typed))
            }
        });
        samples.collect()
    }

    /// Returns a template for each power, if the answers to a status have other lines for on than for off.
    fn explain_each_power(&self, single: bool) -> Option<AnswerPart> {
        let samples = self.instances();
        let explain_power = |power: Power| {
            let shown = samples.iter().zip(&self.uses).filter(|(_, (typed, _))| typed.shows == Some(power));
            let plug_samples: Vec<AnswerSample<'_>> =
                shown.map(|(sample, _)| sample.clone()).filter(|sample| sample.plug.is_some()).collect();
            let text = plug_samples.first()?.text;
            if !text.ends_with('\n') {
                return None;
            }
            let (parts, _) = explain(&plug_samples, single);
            Some((text.lines().count(), parts))
        };
        let ((on_lines, on), (off_lines, off)) = (explain_power(Power::On)?, explain_power(Power::Off)?);
        (on_lines != off_lines).then_some(AnswerPart::Either([on, off]))
    }

    /// Assumes that a screen which is only seen right after orders shows their results, unless the next reading
    /// still shows the old power.
    fn presume_powers(&mut self, steps: &ClassifiedSteps<'_>) {
        // Nothing is presumed if any use is an order or a reading, is about no plug, or has a known power.
        let is_known = |(typed, powers): &(&ClassifiedStep<'_>, KnownPowers)| {
            typed.may_switch()
                || typed.is_query
                || typed.plug.as_ref().is_none_or(|plug| powers.contains_key(plug))
        };
        if self.uses.iter().any(is_known) {
            return;
        }
        for (typed, powers) in &mut self.uses {
            let in_action = steps
                .typed
                .iter()
                .filter(|other| (other.file, other.step.act) == (typed.file, typed.step.act));
            let is_earlier = |other: &&ClassifiedStep<'_>| !std::ptr::eq(*other, *typed);
            let order = in_action.clone().take_while(is_earlier).filter_map(|other| other.orders).last();
            let next_reading = in_action
                .skip_while(is_earlier)
                .take_while(|later| !later.may_switch())
                .find_map(|later| later.shows);
            let ordered = match order {
                Some(OrderEffect::On) => Power::On,
                Some(OrderEffect::Off) => Power::Off,
                Some(OrderEffect::Cycle) | None => continue,
            };
            if let Some(plug) = &typed.plug {
                powers.insert(plug.clone(), next_reading.unwrap_or(ordered));
            }
        }
    }

    /// Returns whether a table explains it. That overrules its cells, which may take a lamp for another plug.
    pub(super) fn has_table(&self) -> bool {
        self.parts.iter().any(|part| matches!(part, AnswerPart::Rows(_)))
    }

    pub(super) fn has_power(&self) -> bool {
        self.parts.iter().any(|part| match part {
            AnswerPart::Line(line) => line.iter().any(|piece| matches!(piece, TemplatePiece::Power { .. })),
            other => other.shows_state(),
        })
    }

    /// Returns whether this is the key that shows the next page of another answer.
    fn continues(&self, other: &Self) -> bool {
        let typed = self.first;
        typed.pattern.trim().is_empty() && other.first.next == Some(typed.at) && other.first.at != typed.at
    }

    /// Returns whether the command has no output.
    pub(super) fn is_empty(&self) -> bool {
        self.uses.iter().all(|(typed, _)| Self::text(typed).is_empty())
    }
}

impl<'a> AnswerSet<'a> {
    pub(super) fn from_steps(
        read: &'a ConsoleEvidence,
        steps: &'a ClassifiedSteps<'a>,
        powers: &dyn Fn(usize, usize) -> KnownPowers,
    ) -> Self {
        let mut places: BTreeMap<(usize, &str), usize> = BTreeMap::new();
        let mut all: Vec<CommandAnswer<'a>> = Vec::new();
        for typed in &steps.typed {
            let mut known_powers = powers(typed.file, typed.step.place.line);
            // Whatever the agent has concluded, the plug was still switching.
            known_powers.retain(|plug, _| typed.other_state.is_none() || typed.plug.as_ref() != Some(plug));
            known_powers.extend(typed.plug.clone().zip(typed.shows_aside));
            let next = all.len();
            let place = *places.entry((typed.at, typed.pattern.as_str())).or_insert(next);
            match all.get_mut(place) {
                Some(answer) => answer.uses.push((typed, known_powers)),
                None => all.push(CommandAnswer {
                    first: typed,
                    uses: vec![(typed, known_powers)],
                    parts: Vec::new(),
                    unexplained: None,
                }),
            }
        }
        for answer in &mut all {
            answer.presume_powers(steps);
            let instances = answer.instances();
            let (parts, unexplained) = explain(&instances, steps.single);
            let place = unexplained
                .and_then(|unexplained| answer.uses.get(unexplained))
                .map(|(typed, _)| typed.step.place.clone());
            (answer.parts, answer.unexplained) = (parts, place);
            if !answer.has_power()
                && let Some(part) = answer.explain_each_power(steps.single)
            {
                (answer.parts, answer.unexplained) = (vec![part], None);
            }
        }
        // A client that finds a serial line logged in sees no welcome.
        let welcome = read.visits.iter().filter(|visit| !visit.resumes()).map(|visit| {
            let text = visit.login.last().map_or(split(&visit.greeting).0, |step| step.text());
            (powers(visit.file, visit.opened.line), text)
        });
        let mut answers = Self {
            all,
            welcome: welcome.collect(),
            welcome_parts: Vec::new(),
            tables: Vec::new(),
            listed: Vec::new(),
            words: Default::default(),
            plugs: steps.plugs.clone(),
            single: steps.single,
        };
        let only_plug = if answers.single { answers.plugs.first().cloned() } else { None };
        let instances: Vec<AnswerSample<'_>> = answers
            .welcome
            .iter()
            .map(|(powers, text)| AnswerSample::new(only_plug.as_deref(), powers, text))
            .collect();
        answers.welcome_parts = explain(&instances, steps.single).0;
        answers
    }

    /// Finds the words for on and off in the answers about one plug, or else in a list of plugs. They contain `sign`, the
    /// words that are known to follow the power.
    pub(super) fn find_words(&mut self, sign: &(String, String)) {
        let pieces = self.all.iter().flat_map(|answer| &answer.parts).filter_map(AnswerPart::as_line);
        let from_lines = pieces.flatten().find_map(|piece| match piece {
            TemplatePiece::Power { on, off } if template::is_sign(on, off, sign) => word(on, off),
            _ => None,
        });
        let from_lists = || {
            let rows =
                self.all.iter().flat_map(|answer| tables::find(&answer.instances(), &self.plugs, sign));
            rows.filter(|rows| template::is_sign(&rows.on, &rows.off, sign))
                .find_map(|rows| word(&rows.on, &rows.off))
        };
        self.words = from_lines.or_else(from_lists).unwrap_or_else(|| sign.clone());
    }

    /// Finds the lists of plugs, and replaces their rows in the templates by references to tables. It needs
    /// the words that [`Self::find_words`] has found.
    pub(super) fn tables(&mut self, notes: &mut Vec<LearnNote>) {
        if self.single {
            return;
        }
        let words = &self.words.clone();

        // Each block of rows comes with the index of its answer. `None` stands for the welcome text.
        let mut found: Vec<(Option<usize>, tables::RowBlock)> = Vec::new();
        let welcome: Vec<AnswerSample<'_>> =
            self.welcome.iter().map(|(powers, text)| AnswerSample::new(None, powers, text)).collect();
        let rows = tables::find(&welcome, &self.plugs, words);
        found.extend(rows.into_iter().map(|rows| (None, rows)));
        for (index, answer) in self.all.iter().enumerate() {
            if !answer.first.pattern.contains(crate::console::model::PLUG) {
                let rows = tables::find(&answer.instances(), &self.plugs, words);
                found.extend(rows.into_iter().map(|rows| (Some(index), rows)));
            }
        }
        // A table has one plug in each line, and would lose the other columns of a wider list.
        found.retain(|(index, block)| {
            let welcome = self.welcome.first().map_or("", |(_, text)| text);
            let text = index.map_or(welcome, |index| self.all[index].first.step.text());
            let sign = PowerSign::from_words(&block.rows[0].name, &words.0, &words.1);
            grid::cells(&sign, text, &words::split(text)).len() <= block.rows.len()
        });
        self.add_pages(&mut found);
        // The order of the blocks becomes the order of the plugs. The list that agents read for a status goes
        // first, unless an earlier block has a next page, because the pages of a list must stay in order.
        let is_status = |index: Option<usize>| index.is_some_and(|index| self.all[index].first.is_query);
        let start = found.iter().position(|(index, _)| is_status(*index)).unwrap_or_default();
        let is_page = |index: Option<usize>| {
            index.is_some_and(|index| self.all.iter().any(|answer| answer.continues(&self.all[index])))
        };
        if !found[..start].iter().any(|(index, _)| is_page(*index)) {
            found.rotate_left(start);
        }
        for row in found.iter().flat_map(|(_, rows)| &rows.rows) {
            if !self.listed.iter().any(|(name, _)| *name == row.name) {
                self.listed.push((row.name.clone(), row.power));
            }
        }
        // Replace the last rows first, so that the indexes of earlier lines stay valid.
        found.sort_by_key(|(index, rows)| (*index, std::cmp::Reverse(rows.first)));
        for (index, rows) in &found {
            let Some(table) = self.table(rows) else { continue };
            let known = self.tables.iter().position(|known| *known == table);
            let table = known.unwrap_or_else(|| {
                self.tables.push(table);
                self.tables.len() - 1
            });
            let last = rows.first + rows.rows.len();
            let parts = match index {
                Some(index) => self.all.get_mut(*index).map(|answer| &mut answer.parts),
                None => Some(&mut self.welcome_parts),
            };
            if let Some(parts) = parts.filter(|parts| parts.len() >= last) {
                parts.splice(rows.first..last, [AnswerPart::Rows(table)]);
            }
            if let Some(answer) = index.and_then(|index| self.all.get_mut(index)) {
                answer.unexplained = None;
            }
        }

        for blocks in found.chunk_by(|(a, _), (b, _)| a == b) {
            let Some(step) = blocks[0].0.map(|index| self.all[index].first.step) else { continue };
            let count: usize = blocks.iter().map(|(_, block)| block.rows.len()).sum();
            let text = format!("`{}` lists {count} plugs", step.typed);
            notes.push(LearnNote::new(Certainty::Certain, "plugs", text).with_evidence([&step.place]));

            for line in
                blocks.iter().flat_map(|(_, block)| block.odd_rows(step.text())).collect::<BTreeSet<_>>()
            {
                let text = format!(
                    "the row `{}` shows neither on nor off, so the draft \
                     treats it as fixed text and not as a plug",
                    line.trim()
                );
                notes.push(LearnNote::new(Certainty::Unknown, "plugs", text).with_evidence([&step.place]));
            }
        }
        self.rows();
    }

    /// Adds the pages before and after a page of a list on which no plug was switched.
    fn add_pages(&self, found: &mut Vec<(Option<usize>, tables::RowBlock)>) {
        for (index, answer) in self.all.iter().enumerate() {
            let pages = found.iter().filter_map(|(other, rows)| Some((self.all.get((*other)?)?, rows)));
            let mut neighbours =
                pages.filter(|(other, _)| answer.continues(other) || other.continues(answer));
            let page =
                neighbours.find_map(|(_, rows)| rows.in_same_layout(CommandAnswer::text(answer.first)));
            let is_known =
                |name: &String| found.iter().flat_map(|(_, rows)| &rows.rows).any(|row| row.name == *name);
            if let Some(page) = page.filter(|page| !page.rows.iter().any(|row| is_known(&row.name))) {
                found.insert(found.partition_point(|(other, _)| *other < Some(index)), (Some(index), page));
            }
        }
    }

    /// Adds the powers that each recording lists before it switches anything, for the plugs whose start is not known.
    pub(super) fn add_listed_powers(&self, steps: &ClassifiedSteps<'_>, starts: &mut [KnownPowers]) {
        for (file, start) in starts.iter_mut().enumerate() {
            let before_switching = || {
                steps.typed.iter().filter(|typed| typed.file == file).take_while(|typed| !typed.may_switch())
            };
            for (plug, power) in
                before_switching().filter_map(|typed| typed.plug.clone().zip(typed.shows_aside))
            {
                start.entry(plug).or_insert(power);
            }
            for (plug, _) in
                self.listed.iter().filter(|(plug, _)| !start.contains_key(plug)).collect::<Vec<_>>()
            {
                let shown = before_switching().find_map(|typed| self.shows(typed, plug));
                let power =
                    [Power::On, Power::Off].into_iter().find(|power| shown == Some(power.to_string()));
                if let Some(power) = power {
                    start.insert(plug.clone(), power);
                }
            }
        }
    }

    /// Converts rows into a table of the device's plugs. Returns `None` if they are in another order.
    fn table(&self, rows: &tables::RowBlock) -> Option<PlugTable> {
        let first = rows.rows.first()?;
        let from = self.listed.iter().position(|(name, _)| *name == first.name)?;
        let plugs = from..from + rows.rows.len();
        let names = self.listed.get(plugs.clone())?.iter().map(|(name, _)| name);
        if !names.eq(rows.rows.iter().map(|row| &row.name)) {
            return None;
        }
        // A column has one text for each listed plug, which is empty for the plugs without a row in this
        // block.
        let column = |text: &dyn Fn(&tables::PlugRow) -> String| {
            let texts = rows.rows.iter().map(text);
            let blank = std::iter::repeat_n(String::new(), from);
            blank.chain(texts).chain(std::iter::repeat(String::new())).take(self.listed.len()).collect()
        };
        let behind = |row: &tables::PlugRow, power: Power| match &rows.tails {
            Some(tails) if row.power != power => tails[usize::from(power == Power::Off)].clone(),
            _ => row.behind.clone(),
        };
        Some(PlugTable {
            before: column(&|row| row.before.clone()),
            behind: column(&|row| behind(row, Power::On)),
            behind_off: rows.tails.is_some().then(|| column(&|row| behind(row, Power::Off))),
            plugs,
            on: rows.on.clone(),
            off: rows.off.clone(),
        })
    }

    /// Replaces a line about one plug by a reference to a table, if it equals that plug's row.
    fn rows(&mut self) {
        let names: Vec<&String> = self.listed.iter().map(|(name, _)| name).collect();
        for answer in &mut self.all {
            let samples: Vec<RowSample<'_>> = answer
                .uses
                .iter()
                .map(|(typed, powers)| {
                    let plug = typed.plug.as_ref();
                    let plug_index = plug.and_then(|plug| names.iter().position(|name| *name == plug));
                    let power = plug.and_then(|plug| powers.get(plug)).copied();
                    RowSample {
                        plug_index,
                        power,
                        lines: CommandAnswer::text(typed).split_inclusive('\n').collect(),
                    }
                })
                .collect();
            for (index, part) in answer.parts.iter_mut().enumerate() {
                let AnswerPart::Line(line) = part else { continue };
                if !line.iter().any(|piece| matches!(piece, TemplatePiece::Power { .. })) {
                    continue;
                }
                let is_row = |table: &PlugTable| {
                    samples.iter().all(|sample| {
                        match (sample.plug_index, sample.power, sample.lines.get(index)) {
                            (Some(plug_index), Some(power), Some(line)) => {
                                table.plugs.contains(&plug_index) && table.row(plug_index, power) == **line
                            }
                            (Some(_), None, Some(_)) => true,
                            _ => false,
                        }
                    })
                };
                if let Some(table) = self.tables.iter().position(is_row) {
                    *part = AnswerPart::Row(table);
                }
            }
        }
    }

    /// Returns all plugs with their initial power.
    pub(super) fn plugs(
        &self,
        steps: &ClassifiedSteps<'_>,
        given: &[String],
        notes: &mut Vec<LearnNote>,
    ) -> Vec<(String, Power)> {
        let start = |plug: &String| {
            let uses = self.all.iter().flat_map(|answer| &answer.uses);
            let earliest = uses
                .filter(|(_, powers)| powers.contains_key(plug))
                .min_by_key(|(typed, _)| (typed.file, typed.step.place.line));
            earliest.and_then(|(_, powers)| powers.get(plug)).copied()
        };
        if self.listed.is_empty() {
            let is_listed = given.iter().all(|plug| steps.roster.has(plug));
            let named = if is_listed { steps.listed_names() } else { Vec::new() };
            let given = if named.is_empty() { given } else { &named };
            if !steps.single && given.is_empty() {
                let text = "the recordings do not show whether there are more plugs; record a command \
                    that lists them, or name them with `learn --plugs`";
                notes.push(LearnNote::new(Certainty::Unknown, "plugs", text));
            }
            let unread = named.iter().filter(|plug| start(plug).is_none()).count();
            if unread > 0 && !steps.single {
                let text = format!(
                    "the state of {unread} of the {} listed plugs was not read; \
                     the draft starts with those plugs on",
                    named.len()
                );
                notes.push(LearnNote::new(Certainty::Unknown, "plugs", text));
            }
            let given = if steps.single { &[] } else { given };
            let all = given.iter().chain(steps.plugs.iter().filter(|plug| !given.contains(plug)));
            return all.map(|plug| (plug.clone(), start(plug).unwrap_or(Power::On))).collect();
        }
        self.listed.iter().map(|(plug, power)| (plug.clone(), start(plug).unwrap_or(*power))).collect()
    }

    /// Returns what the answer to a step shows for a plug: `on`, `off`, or another word.
    pub(super) fn shows(&self, typed: &ClassifiedStep<'_>, plug: &str) -> Option<String> {
        let is_same_command = |answer: &&CommandAnswer<'_>| {
            (answer.first.at, &answer.first.pattern) == (typed.at, &typed.pattern)
        };
        let answer = self.all.iter().find(is_same_command)?;
        if !answer.has_table()
            && let Some(cell) = typed.cells.iter().find(|cell| cell.plug == plug)
        {
            return Some(cell.power.to_string());
        }
        let text = if typed.step.ends { typed.step.output.as_str() } else { typed.step.text() };
        let lines: Vec<&str> = text.split_inclusive('\n').collect();
        let plug_index = self.listed.iter().position(|(name, _)| name == plug);
        let is_about_plug = typed.plug.as_deref() == Some(plug);
        // Walk through the template and the recorded lines together. `Rows` covers one line for each of its
        // plugs.
        let mut line_index = 0;
        for part in &answer.parts {
            let shown = match part {
                AnswerPart::Line(line) if is_about_plug => lines
                    .get(line_index)
                    .and_then(|output| template::extract_power(line, plug, output, &self.words)),
                AnswerPart::Row(table) if is_about_plug => {
                    let table = self.tables.get(*table)?;
                    lines.get(line_index).and_then(|output| {
                        Some(normalize_power(table.power_word(plug_index?, output)?, &table.on, &table.off))
                    })
                }
                AnswerPart::Rows(table) => {
                    let table = self.tables.get(*table)?;
                    let row = plug_index.filter(|plug_index| table.plugs.contains(plug_index));
                    let output = row.and_then(|row| lines.get(line_index + row - table.plugs.start));
                    line_index += table.plugs.len() - 1;
                    row.zip(output).and_then(|(row, output)| {
                        Some(normalize_power(table.power_word(row, output)?, &table.on, &table.off))
                    })
                }
                _ => None,
            };
            line_index += 1;
            if shown.is_some() {
                return shown;
            }
        }
        None
    }

    /// Returns the lines of the recordings that show power.
    pub(super) fn witnesses(&self) -> impl Iterator<Item = &EvidenceLine> {
        self.all
            .iter()
            .filter(|answer| answer.has_power() || answer.first.is_query)
            .map(|answer| &answer.first.step.place)
    }

    pub(super) fn welcome(&self) -> Vec<AnswerPart> {
        self.welcome_parts.clone()
    }

    pub(super) fn into_tables(self) -> Vec<PlugTable> {
        self.tables
    }
}

/// Maps a shown word to `on` or `off`. Any other word is returned as it is.
pub(super) fn normalize_power(shown: &str, on: &str, off: &str) -> String {
    match shown.trim() {
        shown if shown == on.trim() => "on",
        shown if shown == off.trim() => "off",
        shown => shown,
    }
    .to_owned()
}

/// Trims the texts for on and off, and returns them if they differ and neither is empty.
fn word(on: &str, off: &str) -> Option<(String, String)> {
    let on = on.trim();
    let off = off.trim();
    (!on.is_empty() && !off.is_empty() && on != off).then(|| (on.to_owned(), off.to_owned()))
}

/// Returns whether a line begins with the number of a plug only because it is one of several numbered items.
fn is_menu_item(lines: &[&str], index: usize, plug: &str) -> bool {
    let number = |index: usize| words::number_in(lines.get(index)?.split_whitespace().next()?);
    let Some(item_number) = number(index).filter(|item_number| plug.parse() == Ok(*item_number)) else {
        return false;
    };
    number(index + 1).is_some_and(|next| next.checked_sub(1) == Some(item_number))
        || index
            .checked_sub(1)
            .and_then(number)
            .is_some_and(|before| item_number.checked_sub(1) == Some(before))
}

/// Returns the template of an answer, and the index of a sample that it does not explain.
pub(super) fn explain(instances: &[AnswerSample<'_>], single: bool) -> (Vec<AnswerPart>, Option<usize>) {
    let split: Vec<Vec<&str>> =
        instances.iter().map(|instance| instance.text.split_inclusive('\n').collect()).collect();
    let Some(count) = split.first().map(Vec::len) else { return (Vec::new(), None) };
    let mut unexplained = split.iter().position(|lines| lines.len() != count);
    let parts = (0..count).map(|index| {
        let is_item = instances[0].plug.is_some_and(|plug| is_menu_item(&split[0], index, plug));
        let alike = instances.iter().zip(&split).filter(|(_, lines)| lines.len() == count);
        let lines: Vec<(AnswerSample<'_>, &str)> = alike
            .filter_map(|(instance, lines)| {
                Some((AnswerSample { unnamed: single || is_item, ..instance.clone() }, *lines.get(index)?))
            })
            .collect();
        let (line, explained) = template::line(&lines);
        if !explained {
            let first = lines.first().map(|(_, line)| line);
            let differs = split.iter().position(|lines| lines.get(index) != first);
            unexplained = unexplained.or(differs);
        }
        AnswerPart::Line(line)
    });
    (parts.collect(), unexplained)
}
