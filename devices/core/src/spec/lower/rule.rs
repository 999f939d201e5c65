//! Checks the keys of states and rules that all protocols share.

use std::time::Duration;

use toml::Spanned;

use crate::error::{Error, suggest};
use crate::plant::PowerCommand;
use crate::rule::{
    AnswerChange, DeviceRule, DocumentedState, ResetKind, RuleAnswer, RuleCondition, RuleEvent, WireState,
};
use crate::spec::lower::{not_empty, time, time_or, word};
use crate::spec::place::SpecSource;
use crate::spec::raw::SpannedText;
use crate::spec::raw::rule::{HasRuleTiming, RawRule, RawState};
use crate::spec::text::WordOr;

/// How long a controller is silent after `resets = "bmc"`, unless the rule has a `reset-time`.
const DEFAULT_RESET_TIME: Duration = Duration::from_secs(10);

/// The parser of the keys that one protocol adds to a rule.
pub(crate) trait RuleDialect {
    /// The table `on` as written.
    type On: HasRuleTiming;
    /// The table `answer` as written.
    type Answer;
    /// The checked form of the protocol's keys in `on`.
    type Match;
    /// The checked form of the protocol's keys in `answer`.
    type Fields: Default;

    fn matching(&self, on: &Spanned<Self::On>, place: &SpecSource<'_>) -> Result<Self::Match, Error>;

    /// Returns the `state` and the `delay` of an answer.
    fn common(answer: &Self::Answer) -> (Option<&SpannedText>, Option<&SpannedText>);

    fn fields(
        &self,
        answer: &Self::Answer,
        what: &Self::Match,
        place: &SpecSource<'_>,
    ) -> Result<Self::Fields, Error>;

    /// Refuses combinations of keys that make no sense.
    fn check(
        &self,
        _on: &Spanned<Self::On>,
        _what: &Self::Match,
        _answer: &RuleAnswer<Self::Fields>,
        _place: &SpecSource<'_>,
    ) -> Result<(), Error> {
        Ok(())
    }

    /// The syntax of an answer, for error messages.
    const ANSWER: &'static str;
}

/// Checks one rule. `dialect` checks the keys that belong to its protocol.
pub(crate) fn rule<D: RuleDialect, A>(
    dialect: &D,
    raw: &Spanned<RawRule<D::On, D::Answer>>,
    states: &[WireState<A>],
    place: &SpecSource<'_>,
) -> Result<DeviceRule<D::Match, D::Fields>, Error> {
    let line = place.line(raw);
    let raw = raw.get_ref();
    let what = dialect.matching(&raw.on, place)?;
    let on = when(what, raw.on.get_ref(), place)?;
    let answer = answer(dialect, raw.answer.as_ref(), &on.what, states, place)?;
    dialect.check(&raw.on, &on.what, &answer, place)?;
    let moves = raw
        .moves
        .as_ref()
        .map(|text| word(text, &PowerCommand::ALL.map(|command| (command.name(), command)), place))
        .transpose()?;
    let resets = resets(raw, place)?;
    let done = raw.done.unwrap_or(true);
    if !done && let Some(text) = &raw.done_after {
        return Err(place.error(
            text,
            "`done-after` of what is not done",
            Some("leave out `done = false` or `done-after`".to_owned()),
        ));
    }
    let changes =
        raw.answer.is_some() || !done || raw.done_after.is_some() || moves.is_some() || resets.is_some();
    if !changes {
        let hint = "write `answer`, `done`, `done-after`, `moves` or `resets`".to_owned();
        return Err(place.error(&raw.on, "a rule that changes nothing", Some(hint)));
    }
    Ok(DeviceRule {
        on,
        answer,
        done,
        done_after: raw.done_after.as_ref().map(|text| time(text, place)).transpose()?,
        moves,
        resets,
        source: not_empty(&raw.source, place)?,
        line,
    })
}

fn resets<O, A>(raw: &RawRule<O, A>, place: &SpecSource<'_>) -> Result<Option<ResetKind>, Error> {
    let reset_time = raw.reset_time.as_ref().map(|text| time(text, place)).transpose()?;
    let kinds = [("sessions", false), ("bmc", true)];
    let restarts_bmc = raw.resets.as_ref().map(|text| word(text, &kinds, place)).transpose()?;
    Ok(match restarts_bmc {
        None | Some(false) if reset_time.is_some() => {
            return Err(place.error(&raw.on, "`reset-time` without resets = \"bmc\"", None));
        }
        None => None,
        Some(false) => Some(ResetKind::Sessions),
        Some(true) => Some(ResetKind::Bmc(reset_time.unwrap_or(DEFAULT_RESET_TIME))),
    })
}

/// Checks the keys of `on` that say when a rule applies.
fn when<M>(what: M, on: &impl HasRuleTiming, place: &SpecSource<'_>) -> Result<RuleCondition<M>, Error> {
    let timing = on.timing();
    let events = [
        ("power-on", RuleEvent::PowerOn),
        ("power-off", RuleEvent::PowerOff),
        ("on-command", RuleEvent::OnCommand),
        ("off-command", RuleEvent::OffCommand),
        ("cycle-command", RuleEvent::CycleCommand),
        ("reset-command", RuleEvent::ResetCommand),
        ("bmc-reset", RuleEvent::BmcReset),
        ("start", RuleEvent::Start),
    ];
    let after = timing.after.map(|text| word(text, &events, place)).transpose()?;
    if let (Some(text), None) = (timing.window, after) {
        return Err(place.error(
            text,
            "`for` needs `after`",
            Some("for example after = \"power-on\"".to_owned()),
        ));
    }
    Ok(RuleCondition {
        what,
        while_power: timing.while_power,
        after,
        window: timing.window.map(|text| time(text, place)).transpose()?,
        first: count(timing.first, place)?,
        nth: count(timing.nth, place)?,
        every: count(timing.every, place)?,
    })
}

fn count(number: Option<&Spanned<u32>>, place: &SpecSource<'_>) -> Result<Option<u32>, Error> {
    match number {
        Some(number) if *number.get_ref() == 0 => Err(place.error(number, "a count begins at 1", None)),
        number => Ok(number.map(|number| *number.get_ref())),
    }
}

fn answer<D: RuleDialect, A>(
    dialect: &D,
    raw: Option<&Spanned<WordOr<D::Answer>>>,
    what: &D::Match,
    states: &[WireState<A>],
    place: &SpecSource<'_>,
) -> Result<RuleAnswer<D::Fields>, Error> {
    let Some(at) = raw else {
        return Ok(RuleAnswer::Say(AnswerChange {
            state: None,
            delay: Duration::ZERO,
            fields: D::Fields::default(),
        }));
    };
    let raw = match at.get_ref() {
        WordOr::Word(word) if word == "silence" => return Ok(RuleAnswer::Silence),
        WordOr::Word(word) => {
            let hint = format!("write \"silence\" or {}", D::ANSWER);
            return Err(place.error(at, format!("unknown answer `{word}`"), Some(hint)));
        }
        WordOr::Table(table) => table,
    };
    let (state, delay) = D::common(raw);
    let state = match state {
        None => None,
        Some(name) => match states.iter().position(|documented| documented.state.name == *name.get_ref()) {
            Some(index) => Some(index),
            None => {
                let hint =
                    suggest(name.get_ref(), states.iter().map(|documented| documented.state.name.as_str()));
                return Err(place.error(name, format!("there is no state `{}`", name.get_ref()), hint));
            }
        },
    };
    Ok(RuleAnswer::Say(AnswerChange {
        state,
        delay: time_or(delay, Duration::ZERO, place)?,
        fields: dialect.fields(raw, what, place)?,
    }))
}

/// Checks the documented states. `seen` parses one appearance.
pub(crate) fn states<S, A>(
    raw: &[RawState<S>],
    mut seen: impl FnMut(&S) -> Result<A, Error>,
    place: &SpecSource<'_>,
) -> Result<Vec<WireState<A>>, Error> {
    let mut states: Vec<WireState<A>> = Vec::new();
    for raw in raw {
        let name = raw.name.get_ref();
        if name.is_empty()
            || name.trim() != name
            || name.len() > 64
            || name.contains(['(', ')', '@', ',', '+', '"'])
            || name.contains(char::is_control)
        {
            let hint = "use 1 to 64 characters without ( ) @ , + \"".to_owned();
            return Err(place.error(&raw.name, format!("`{name}` is no name for a state"), Some(hint)));
        }
        if states.iter().any(|other| other.state.name == *name) {
            return Err(place.error(&raw.name, format!("the state `{name}` is defined twice"), None));
        }
        let seen = raw.seen.iter().map(&mut seen).collect::<Result<_, _>>()?;
        let source = not_empty(&raw.source, place)?;
        states.push(WireState {
            state: DocumentedState {
                name: name.clone(),
                means: raw.means,
                source,
                ended_by: raw.ended_by.clone(),
            },
            seen,
        });
    }
    Ok(states)
}
