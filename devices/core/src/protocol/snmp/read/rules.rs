//! Checks the SNMP-specific keys of states and rules.

use fencelab_wire::snmp::Value;
use toml::Spanned;

use crate::error::Error;
use crate::protocol::snmp::described::{
    ObjectSelector, SnmpAppearance, SnmpChange, SnmpMatch, SnmpObject, SnmpRequestType,
};
use crate::protocol::snmp::read::object::by_name;
use crate::protocol::snmp::read::{failure, one_value, value};
use crate::protocol::snmp::written as raw;
use crate::rule::RuleAnswer;
use crate::spec::PlantSpec;
use crate::spec::lower::plugs;
use crate::spec::lower::rule::RuleDialect;
use crate::spec::lower::word;
use crate::spec::place::SpecSource;
use crate::spec::raw::SpannedText;
use crate::spec::text::WordOrNumber;

pub(super) fn appearance(
    raw: &raw::RawSnmpAppearance,
    objects: &[SnmpObject],
    place: &SpecSource<'_>,
) -> Result<SnmpAppearance, Error> {
    let object = by_name(&raw.object, objects, place)?;
    let shown = match (&raw.value, &raw.error, objects.get(object)) {
        (Some(at), None, Some(object)) => Ok(value(at, object.kind, object.is_hex, place)?),
        (None, Some(text), _) => Err(failure(text, place)?),
        _ => {
            let hint = "write one of `value` and `error`".to_owned();
            return Err(place.error(&raw.object, "an appearance has a value or an error", Some(hint)));
        }
    };
    Ok(SnmpAppearance { object, shown })
}

/// The parser of the SNMP-specific keys in rules.
pub(super) struct SnmpDialect<'a> {
    pub(super) objects: &'a [SnmpObject],
    pub(super) plant: &'a PlantSpec,
}

impl SnmpDialect<'_> {
    fn selector(&self, text: &SpannedText, place: &SpecSource<'_>) -> Result<ObjectSelector, Error> {
        match text.get_ref().parse() {
            Ok(subtree) if !self.objects.iter().any(|object| object.name == *text.get_ref()) => {
                Ok(ObjectSelector::Subtree(subtree))
            }
            _ => by_name(text, self.objects, place).map(ObjectSelector::Object),
        }
    }

    fn object(&self, selector: Option<&ObjectSelector>) -> Option<&SnmpObject> {
        match selector {
            Some(ObjectSelector::Object(index)) => self.objects.get(*index),
            _ => None,
        }
    }

    fn values(
        &self,
        raw: &raw::RawSnmpCondition,
        selector: Option<&ObjectSelector>,
        place: &SpecSource<'_>,
    ) -> Result<Vec<Value>, Error> {
        let Some(at) = &raw.value else { return Ok(Vec::new()) };
        let Some(object) = self.object(selector) else {
            let hint = "name a described object whose type the value has".to_owned();
            return Err(place.error(at, "`value` needs an `object`", Some(hint)));
        };
        let read = |written: &WordOrNumber| {
            one_value(written, object.kind, object.is_hex).map_err(|what| place.error(at, what, None))
        };
        at.get_ref().0.iter().map(read).collect()
    }
}

impl RuleDialect for SnmpDialect<'_> {
    type On = raw::RawSnmpCondition;
    type Answer = raw::RawSnmpAnswer;
    type Match = SnmpMatch;
    type Fields = SnmpChange;

    const ANSWER: &'static str = "{ error = \"gen-err\" }";

    fn matching(
        &self,
        at: &Spanned<raw::RawSnmpCondition>,
        place: &SpecSource<'_>,
    ) -> Result<SnmpMatch, Error> {
        let raw = at.get_ref();
        let object = raw.object.as_ref().map(|text| self.selector(text, place)).transpose()?;
        let words =
            [("get", SnmpRequestType::Get), ("walk", SnmpRequestType::Walk), ("set", SnmpRequestType::Set)];
        let mut request = raw.request.as_ref().map(|text| word(text, &words, place)).transpose()?;
        let values = self.values(raw, object.as_ref(), place)?;
        if let Some(at) = &raw.value
            && !values.is_empty()
        {
            if request.is_some_and(|request| request != SnmpRequestType::Set) {
                let hint = "leave `value` out, or use request = \"set\"".to_owned();
                return Err(place.error(at, "`value` is what is written", Some(hint)));
            }
            request = Some(SnmpRequestType::Set);
        }
        let plugs = plugs(raw.plug.as_ref(), self.plant, place)?;
        let datagram = object.is_none() && request.is_none() && plugs.is_empty();
        Ok(SnmpMatch { datagram, object, request, values, plugs })
    }

    fn common(answer: &raw::RawSnmpAnswer) -> (Option<&SpannedText>, Option<&SpannedText>) {
        (answer.state.as_ref(), answer.delay.as_ref())
    }

    fn fields(
        &self,
        answer: &raw::RawSnmpAnswer,
        condition: &SnmpMatch,
        place: &SpecSource<'_>,
    ) -> Result<SnmpChange, Error> {
        let value = match &answer.value {
            None => None,
            Some(at) => match self.object(condition.object.as_ref()) {
                Some(object) => Some(value(at, object.kind, object.is_hex, place)?),
                None => {
                    let hint = "name a described object whose type the value has".to_owned();
                    return Err(place.error(at, "`value` needs `on` to name an `object`", Some(hint)));
                }
            },
        };
        let error = answer.error.as_ref().map(|text| failure(text, place)).transpose()?;
        if let (Some(text), Some(_)) = (&answer.error, &value) {
            return Err(place.error(text, "an answer is a value or an error, not both", None));
        }
        Ok(SnmpChange { error, value })
    }

    fn check(
        &self,
        on: &Spanned<raw::RawSnmpCondition>,
        condition: &SnmpMatch,
        answer: &RuleAnswer<SnmpChange>,
        place: &SpecSource<'_>,
    ) -> Result<(), Error> {
        if condition.datagram && *answer != RuleAnswer::Silence {
            let hint = "name an `object` or a `request`, or answer with \"silence\"".to_owned();
            return Err(place.error(on, "a rule for every datagram can only be silent", Some(hint)));
        }
        Ok(())
    }
}
