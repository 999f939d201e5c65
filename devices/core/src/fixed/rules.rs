//! The states and rules of an endpoint with a fixed set of requests.

use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;
use toml::Spanned;

use super::RefusalReason;
use crate::error::Error;
use crate::face::FaceContext;
use crate::face::exchange::RequestProgress;
use crate::fault::{FalseReport, FaultSupport, RequestKind};
use crate::plant::Power;
use crate::rule::{DeviceRule, RuleAnswer, StateMeaning, WireState, longest_window};
use crate::spec::lower::{plugs, rule, word};
use crate::spec::place::SpecSource;
use crate::spec::raw::rule::on_table;
use crate::spec::raw::{self, SpannedText};
use crate::spec::text::{OneOrMany, WordOrNumber};
use crate::spec::{DocumentedState, PlantSpec};

/// A rule as it is written in `device.toml`.
pub(crate) type RawFixedRule = Spanned<raw::rule::RawRule<RawFixedCondition, RawFixedAnswer>>;

on_table! {
    /// The `on` table of a rule: the requests that it matches.
    RawFixedCondition {
        request: Option<SpannedText>,
        plug: Option<Spanned<OneOrMany<WordOrNumber>>>,
    }
}

/// The `answer` table of a rule.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawFixedAnswer {
    error: Option<SpannedText>,
    state: Option<SpannedText>,
    delay: Option<SpannedText>,
}

/// The kind of request and the plugs that a rule matches. An empty part matches everything.
pub(crate) type FixedMatch = (Option<RequestKind>, Vec<usize>);

/// A checked rule, whose answer may be a refusal.
pub(crate) type FixedRule = DeviceRule<FixedMatch, Option<RefusalReason>>;

/// The checked states and rules of an endpoint.
#[derive(Debug)]
pub(crate) struct FixedBehaviour {
    pub(super) faults: &'static FaultSupport,
    pub(super) states: [WireState<Power>; 2],
    pub(super) rules: Vec<FixedRule>,
}

impl FixedBehaviour {
    /// Checks the rules. `source` is the document that defines the states `on` and `off`.
    pub(crate) fn read(
        faults: &'static FaultSupport,
        source: &str,
        rules: &[RawFixedRule],
        plant: &PlantSpec,
        place: &SpecSource<'_>,
    ) -> Result<Arc<Self>, Error> {
        let states =
            [(Power::On, StateMeaning::On), (Power::Off, StateMeaning::Off)].map(|(power, means)| {
                WireState { state: DocumentedState::new(power.to_string(), means, source), seen: vec![power] }
            });
        let rules = rules
            .iter()
            .map(|raw| rule::rule(&FixedDialect(plant), raw, &states, place))
            .collect::<Result<_, _>>()?;
        Ok(Arc::new(Self { faults, states, rules }))
    }

    pub(crate) fn states(&self) -> Vec<&DocumentedState> {
        self.states.iter().map(|documented| &documented.state).collect()
    }

    /// Returns the first rule that holds for a request, and the refusal that it answers with. The state that it shows is added
    /// to `lies`.
    pub(crate) fn apply_rules(
        &self,
        plug: Option<usize>,
        progress: &mut RequestProgress,
        context: &mut FaceContext<'_>,
        lies: &mut Vec<FalseReport>,
    ) -> (Option<&FixedRule>, Option<RefusalReason>) {
        let op = progress.op;
        let fits = |(wanted, plugs): &FixedMatch| {
            wanted.is_none_or(|wanted| wanted.covers(op))
                && (plugs.is_empty() || plug.is_some_and(|plug| plugs.contains(&plug)))
        };
        let rule = progress.find_rule(&self.rules, plug, context, fits);
        let refusal = match rule.map(|rule| &rule.answer) {
            None => None,
            Some(RuleAnswer::Silence) => Some(RefusalReason::Busy),
            Some(RuleAnswer::Say(say)) => {
                if let Some(state) = say.state {
                    lies.insert(0, FalseReport::State(self.states[state].state.name.clone(), None));
                }
                say.fields
            }
        };
        (rule, refusal)
    }

    /// Returns the position of the first rule that moves a plug by itself.
    pub(crate) fn first_moving_rule(&self) -> Option<usize> {
        self.rules.iter().position(|rule| rule.moves.is_some())
    }

    pub(crate) fn longest_rule(&self) -> Duration {
        longest_window(&self.rules)
    }
}

/// The parser of the protocol-specific keys in the rules of these endpoints.
struct FixedDialect<'a>(&'a PlantSpec);

impl rule::RuleDialect for FixedDialect<'_> {
    type On = RawFixedCondition;
    type Answer = RawFixedAnswer;
    type Match = FixedMatch;
    type Fields = Option<RefusalReason>;

    const ANSWER: &'static str = "{ error = \"busy\" }";

    fn matching(&self, on: &Spanned<RawFixedCondition>, place: &SpecSource<'_>) -> Result<FixedMatch, Error> {
        let on = on.get_ref();
        let op =
            on.request.as_ref().map(|text| word(text, &RequestKind::ALL.map(|op| (op.name(), op)), place));
        Ok((op.transpose()?, plugs(on.plug.as_ref(), self.0, place)?))
    }

    fn common(answer: &RawFixedAnswer) -> (Option<&SpannedText>, Option<&SpannedText>) {
        (answer.state.as_ref(), answer.delay.as_ref())
    }

    fn fields(
        &self,
        answer: &RawFixedAnswer,
        _: &FixedMatch,
        place: &SpecSource<'_>,
    ) -> Result<Self::Fields, Error> {
        answer.error.as_ref().map(|text| word(text, &RefusalReason::NAMES, place)).transpose()
    }
}
