//! The states and rules of an endpoint with a fixed set of requests.

use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;
use toml::Spanned;

use super::Refusal;
use crate::error::Error;
use crate::fault::{FaultSupport, Op};
use crate::plant::Power;
use crate::rule::{Look, Meaning, Rule, longest_window};
use crate::spec::lower::{plugs, rule, word};
use crate::spec::place::Place;
use crate::spec::raw::rule::on_table;
use crate::spec::raw::{self, Text};
use crate::spec::text::{OneOrMany, WordOrNumber};
use crate::spec::{PlantSpec, State};

/// A rule as it is written in `device.toml`.
pub(crate) type WrittenRule = Spanned<raw::rule::Rule<On, Answer>>;

on_table! {
    /// The `on` table of a rule: the requests that it matches.
    On {
        request: Option<Text>,
        plug: Option<Spanned<OneOrMany<WordOrNumber>>>,
    }
}

/// The `answer` table of a rule.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Answer {
    error: Option<Text>,
    state: Option<Text>,
    delay: Option<Text>,
}

/// The kind of request and the plugs that a rule matches. An empty part matches everything.
pub(super) type Asked = (Option<Op>, Vec<usize>);

/// The checked states and rules of an endpoint.
#[derive(Debug)]
pub(crate) struct Behaviour {
    pub(super) faults: &'static FaultSupport,
    pub(super) states: [Look<Power>; 2],
    pub(super) rules: Vec<Rule<Asked, Option<Refusal>>>,
}

impl Behaviour {
    /// Checks the rules. `source` is the document that defines the states `on` and `off`.
    pub(crate) fn read(
        faults: &'static FaultSupport,
        source: &str,
        rules: &[WrittenRule],
        plant: &PlantSpec,
        place: &Place<'_>,
    ) -> Result<Arc<Self>, Error> {
        let states = [(Power::On, Meaning::On), (Power::Off, Meaning::Off)].map(|(power, means)| Look {
            state: State { name: power.to_string(), means, source: source.to_owned() },
            seen: vec![power],
        });
        let rules = rules
            .iter()
            .map(|raw| rule::rule(&Dialect(plant), raw, &states, place))
            .collect::<Result<_, _>>()?;
        Ok(Arc::new(Self { faults, states, rules }))
    }

    pub(crate) fn states(&self) -> Vec<&State> {
        self.states.iter().map(|look| &look.state).collect()
    }

    pub(crate) fn longest_rule(&self) -> Duration {
        longest_window(&self.rules)
    }
}

/// The parser of the protocol-specific keys in the rules of these endpoints.
struct Dialect<'a>(&'a PlantSpec);

impl rule::Dialect for Dialect<'_> {
    type On = On;
    type Answer = Answer;
    type Match = Asked;
    type Fields = Option<Refusal>;

    const ANSWER: &'static str = "{ error = \"busy\" }";

    fn matching(&self, on: &Spanned<On>, place: &Place<'_>) -> Result<Asked, Error> {
        let on = on.get_ref();
        let op = on.request.as_ref().map(|text| word(text, &Op::ALL.map(|op| (op.name(), op)), place));
        Ok((op.transpose()?, plugs(on.plug.as_ref(), self.0, place)?))
    }

    fn common(answer: &Answer) -> (Option<&Text>, Option<&Text>) {
        (answer.state.as_ref(), answer.delay.as_ref())
    }

    fn fields(&self, answer: &Answer, _: &Asked, place: &Place<'_>) -> Result<Self::Fields, Error> {
        answer.error.as_ref().map(|text| word(text, &Refusal::NAMES, place)).transpose()
    }
}
