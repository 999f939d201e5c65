//! Renders a console's texts with the state of the plugs, as rules and faults change it.

use crate::face::ReportedPower;
use crate::fault::FalseReport;
use crate::interpreter::described;
use crate::interpreter::described::text::TextError;
use crate::interpreter::described::{ConsoleText, PlugView, PowerWords, ReportedPlugs};
use crate::plant::{Plant, Power};
use crate::rule::StateMeaning;
use crate::spec::NamesakePlace;

use crate::interpreter::session::InterpreterEndpoint;
use crate::interpreter::session::line::ConsoleSession;
use crate::interpreter::session::scope::ShownPower;

/// A rendered text, with the plug states that it reports.
pub(super) struct RenderedText {
    pub(super) text: String,
    pub(super) reported: Vec<ReportedPower>,
}

/// The state from which a text is rendered for one session.
pub(super) struct TextRenderer<'a> {
    pub(super) console: &'a InterpreterEndpoint,
    pub(super) session: &'a ConsoleSession,
    pub(super) plant: &'a Plant,
    pub(super) lies: &'a [FalseReport],
    /// The state that a rule shows for the chosen plug.
    pub(super) state: Option<usize>,
    /// The plug that is shown in the opposite state, in order to find the words that are about it.
    pub(super) inverted: Option<&'a str>,
}

impl TextRenderer<'_> {
    /// Renders a text, and returns it with the plug states that it reports.
    pub(super) fn render(&self, text: &ConsoleText) -> RenderedText {
        self.try_render(text).unwrap_or_else(|error| {
            if self.console.text_error.set(error.to_string()).is_ok() {
                tracing::warn!(%error, "a text of a console cannot be made");
            }
            RenderedText {
                text: format!("{}{error}\n", self.session.scope.failure_head),
                reported: Vec::new(),
            }
        })
    }

    pub(super) fn try_render(&self, text: &ConsoleText) -> Result<RenderedText, TextError> {
        let (reported, reads_power) = match text {
            ConsoleText::Plain(text) => return Ok(RenderedText { text: text.clone(), reported: Vec::new() }),
            ConsoleText::Made { reported, reads_power, .. } => (reported, reads_power),
        };
        let spec = &self.console.spec;
        let count = self.plant.plugs().len();
        let view_of = |index: usize| self.plug(index, count);
        let is_listed = |plug: &PlugView| self.session.filters.iter().all(|filter| filter.accepts(plug));
        // Skip the plugs if the text does not use them, because some devices have a thousand.
        let mut plugs: Vec<PlugView> = match reported {
            ReportedPlugs::All => {
                let all = (0..count).filter_map(view_of).flat_map(|plug| self.with_namesake(plug));
                all.filter(is_listed).collect()
            }
            ReportedPlugs::Nothing | ReportedPlugs::Chosen => Vec::new(),
        };
        let scope = &self.session.scope;
        let mut variables = scope.variables.clone();
        if let Some(page) = scope.page {
            variables.insert("page", page.cut(&mut plugs));
        }
        let chosen = self.session.plug.or((count == 1).then_some(0));
        let plug = chosen.and_then(view_of);
        let named = plug.clone().map(|plug| self.with_namesake(plug)).unwrap_or_default();
        let plug = plug.map(|plug| if self.session.is_namesake { self.namesake_of(&plug) } else { plug });
        let mut typed = self.session.typed.clone();
        if let Some(user) = &self.session.user {
            typed.insert("user".to_owned(), user.clone());
        }

        let report =
            |plug: &PlugView| ReportedPower { plug: plug.id.clone(), power: parse_power(&plug.power) };
        let is_in_plant = |plug: &&PlugView| plug.place <= count;
        let reports: Vec<ReportedPower> = match reported {
            // A list of names reports no power, unless a filter may have chosen the names by it.
            ReportedPlugs::All if !reads_power && self.session.filters.is_empty() => Vec::new(),
            ReportedPlugs::All => plugs.iter().filter(is_in_plant).map(report).collect(),
            ReportedPlugs::Chosen => plug.iter().filter(is_in_plant).map(report).collect(),
            ReportedPlugs::Nothing => Vec::new(),
        };
        let input = described::TemplateInput {
            plugs,
            plug,
            named,
            typed,
            variables,
            device: self.console.device.clone(),
        };
        Ok(RenderedText { text: spec.texts.render(text, &input)?, reported: reports })
    }

    /// Returns a plug and its namesake, if the device has those, in the order of a list.
    fn with_namesake(&self, plug: PlugView) -> Vec<PlugView> {
        match self.console.spec.namesakes {
            None => vec![plug],
            Some(NamesakePlace::First) => vec![self.namesake_of(&plug), plug],
            Some(NamesakePlace::Last) => {
                let namesake = self.namesake_of(&plug);
                vec![plug, namesake]
            }
        }
    }

    /// Returns the stopped machine that has the name of a plug.
    fn namesake_of(&self, plug: &PlugView) -> PlugView {
        let count = self.plant.plugs().len();
        let columns =
            self.console.spec.columns_of.iter().map(|(name, column)| {
                (name.clone(), column.text_for_namesake(plug.place - 1, &plug.id, count))
            });
        PlugView {
            id: plug.id.clone(),
            place: count + plug.place,
            shows: self.words().off.clone(),
            power: "off".to_owned(),
            watts: 0,
            columns: columns.collect(),
        }
    }

    /// Returns the words for the power in the language of the session.
    fn words(&self) -> &PowerWords {
        let spec = &self.console.spec;
        spec.local_words.as_ref().filter(|_| !self.session.is_english).unwrap_or(&spec.words)
    }

    /// Returns a plug as templates see it, or `None` if it is absent.
    ///
    /// Its state comes from these sources, each of which overrides those before it: the plant, the protocol's
    /// own view, the state of a rule, the lies of faults in their order, and `inverted`. `shows` is the
    /// device's word for the state, and `power` is what that word means.
    fn plug(&self, index: usize, count: usize) -> Option<PlugView> {
        let spec = &self.console.spec;
        let plug = self.plant.plugs().get(index)?;
        let true_state = ShownPower { power: plug.power(), is_turning: plug.is_turning() };
        let shown = self.session.scope.shown.get(&index).unwrap_or(&true_state);
        let mut shows = self.words().word_for(shown.power, shown.is_turning).to_owned();
        let mut power = Some(shown.power);
        let is_chosen = self.session.plug.is_none_or(|chosen| chosen == index);
        if is_chosen && let Some(state) = self.state {
            (shows, power) = self.state(state)?;
        }
        for lie in self.lies.iter().filter(|lie| lie.concerns(index)) {
            match lie {
                FalseReport::Absent => return None,
                FalseReport::Power(false_power) => {
                    let reported = false_power.of(self.plant, index)?;
                    (shows, power) = (self.words().word_for(reported, false).to_owned(), Some(reported));
                }
                FalseReport::State(name, _) => {
                    let state = spec.states.iter().position(|documented| documented.state.name == *name)?;
                    (shows, power) = self.state(state)?;
                }
                FalseReport::Unknown => {
                    let state = spec
                        .states
                        .iter()
                        .position(|documented| documented.state.means == StateMeaning::Neither);
                    (shows, power) = match state {
                        Some(state) => self.state(state)?,
                        None => ("Unknown".to_owned(), None),
                    };
                }
                FalseReport::Number(number) => {
                    let text = number.to_string();
                    // In place of a boolean, 0 and 1 are no unknown states, because every client reads them as one.
                    let boolean = matches!(number, 0 | 1).then(|| (*number == 1).to_string());
                    let text = boolean.filter(|word| spec.words.meaning(word).is_some()).unwrap_or(text);
                    let shows_number = |documented: &described::ConsoleState| {
                        documented.seen.iter().any(|seen| seen.shows == text)
                    };
                    let documented =
                        spec.states.iter().position(shows_number).and_then(|state| self.state(state));
                    (shows, power) = documented.unwrap_or_else(|| (text.clone(), spec.words.meaning(&text)));
                }
                FalseReport::Empty => (shows, power) = (String::new(), None),
            }
        }
        if self.inverted == Some(plug.name()) {
            let opposite = power.map_or(Power::On, Power::opposite);
            (shows, power) = (self.words().word_for(opposite, false).to_owned(), Some(opposite));
        }
        let columns = spec
            .columns_of
            .iter()
            .map(|(name, column)| (name.clone(), column.text_for(index, plug.name(), count)))
            .collect();
        let power = power.map_or("unknown", |power| if power == Power::On { "on" } else { "off" }).to_owned();
        Some(PlugView {
            id: plug.name().to_owned(),
            place: index + 1,
            shows,
            power,
            watts: plug.watts(),
            columns,
        })
    }

    /// Returns the word and the power of the documented state at this index.
    fn state(&self, index: usize) -> Option<(String, Option<Power>)> {
        let documented = self.console.spec.states.get(index)?;
        let power = match documented.state.means {
            StateMeaning::On => Some(Power::On),
            StateMeaning::Off => Some(Power::Off),
            StateMeaning::Neither => None,
        };
        Some((documented.seen.first().map(|seen| seen.shows.clone()).unwrap_or_default(), power))
    }
}

fn parse_power(word: &str) -> Option<Power> {
    match word {
        "on" => Some(Power::On),
        "off" => Some(Power::Off),
        _ => None,
    }
}
