//! The parser of fault expressions.
//!
//! ```text
//! expression = fault { "+" fault }                             drop + delay(2s)
//! fault      = name [ "(" argument ")" ] [ "@" scope ]         delay(2s)@status
//! scope      = part { "," part }                               from-device,status,first=2
//! part       = direction | request kind | "after-order" | "after-on" | key "=" value
//! ```

use std::time::Duration;

use crate::duration;
use crate::error::suggest;
use crate::fault::{
    ArgumentValues, CATALOGUE, Entry, Fault, FaultArgument, FaultDirection, FaultGroup, FaultScope,
    RequestKind, ResetPhase, WordEdge, structure,
};

/// More faults than this in one expression are a mistake.
const FAULT_LIMIT: usize = 64;

/// An error in a fault expression.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("fault expression, character {at}: {what}")]
pub struct FaultError {
    /// The position of the character, from 1.
    pub at: usize,
    /// What is wrong and how to fix it.
    pub what: String,
}

/// A part of the expression, with its position.
#[derive(Clone, Copy)]
struct ExpressionPart<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> ExpressionPart<'a> {
    fn trim(self) -> Self {
        let start = self.text.trim_start();
        let skipped = self.text.get(..self.text.len() - start.len()).unwrap_or_default().chars().count();
        Self { text: start.trim_end(), at: self.at + skipped }
    }

    fn split(self, separator: char) -> impl Iterator<Item = ExpressionPart<'a>> {
        let mut at = self.at;
        self.text.split(separator).map(move |text| {
            let part = ExpressionPart { text, at };
            at += text.chars().count() + 1;
            part.trim()
        })
    }

    fn split_once(self, separator: char) -> (ExpressionPart<'a>, Option<ExpressionPart<'a>>) {
        match self.text.split_once(separator) {
            None => (self, None),
            Some((before, after)) => {
                let at = self.at + before.chars().count() + 1;
                (
                    ExpressionPart { text: before, at: self.at }.trim(),
                    Some(ExpressionPart { text: after, at }.trim()),
                )
            }
        }
    }

    /// Splits a fault before its scope. An argument may have an `@` of its own, as `@odata.id` does.
    fn split_scope(self) -> (ExpressionPart<'a>, Option<ExpressionPart<'a>>) {
        // The search for the `@` begins at the closing bracket, as in
        // `restructure(missing,@odata.id)@status`. Brackets that open after the `@`, as in `state@plug=a(1)`,
        // belong to the scope.
        let may_have_argument = match (self.text.find('('), self.text.find('@')) {
            (Some(bracket), Some(at_sign)) => bracket < at_sign,
            (None, Some(_)) => true,
            (_, None) => false,
        };
        let end = if may_have_argument { self.text.find(')').unwrap_or(0) } else { 0 };
        let (head, rest) = self.text.split_at(end);
        let Some(at_sign) = rest.find('@') else { return (self, None) };

        let (_, scope) = ExpressionPart { text: rest, at: self.at + head.chars().count() }.split_once('@');
        let (text, _) = self.text.split_at(end + at_sign);
        (ExpressionPart { text, at: self.at }.trim(), scope)
    }

    fn duration(self) -> Result<Duration, FaultError> {
        duration::parse(self.text).map_err(|error| self.error(error.to_string(), None))
    }

    fn error(self, what: impl Into<String>, hint: Option<String>) -> FaultError {
        let what: String = what.into();
        match hint {
            Some(hint) => FaultError { at: self.at, what: format!("{what}; {hint}") },
            None => FaultError { at: self.at, what },
        }
    }
}

/// Returns the words that any protocol has for the argument of a fault.
type KnownWords = fn(&Entry) -> Vec<&'static str>;

/// Parses a list of faults that are joined by `+`.
pub(crate) fn expression(text: &str, words: KnownWords) -> Result<Vec<Fault>, FaultError> {
    let whole = ExpressionPart { text, at: 1 }.trim();
    if whole.text.is_empty() {
        return Ok(Vec::new());
    }
    let parts: Vec<ExpressionPart<'_>> = whole.split('+').collect();
    match parts.get(FAULT_LIMIT) {
        Some(part) => Err(part.error(format!("more than {FAULT_LIMIT} faults"), None)),
        None => parts.into_iter().map(|part| fault(part, words)).collect(),
    }
}

/// Parses an expression that must have exactly one fault.
pub(crate) fn one(text: &str, words: KnownWords) -> Result<Fault, FaultError> {
    let part = ExpressionPart { text, at: 1 }.trim();
    match part.split('+').nth(1) {
        Some(second) => Err(second.error("write one fault, not several", None)),
        None => fault(part, words),
    }
}

fn fault(part: ExpressionPart<'_>, words: KnownWords) -> Result<Fault, FaultError> {
    let (head, scope) = part.split_scope();
    let (name, rest) = head.split_once('(');
    let Some(entry) = Entry::find(name.text) else {
        let what = if name.text.is_empty() {
            "a fault is missing".to_owned()
        } else {
            format!("there is no fault `{}`", name.text)
        };
        return Err(name.error(what, suggest(name.text, CATALOGUE.iter().map(|entry| entry.name))));
    };
    let argument = match rest {
        None => None,
        Some(rest) => match rest.text.strip_suffix(')') {
            Some(text) => Some(ExpressionPart { text, at: rest.at }.trim()),
            None => return Err(rest.error("the closing bracket is missing", None)),
        },
    };
    let kind = entry.make(&values(entry, name, argument, words)?);
    let scope = scope.map_or(Ok(FaultScope::default()), |scope| self::scope(scope, entry))?;
    Ok(Fault { kind, scope })
}

/// Reads the argument of a fault, which is `None` if it has no brackets.
fn values(
    entry: &Entry,
    name: ExpressionPart<'_>,
    argument: Option<ExpressionPart<'_>>,
    words: KnownWords,
) -> Result<ArgumentValues, FaultError> {
    let wrong_argument = |part: ExpressionPart<'_>| {
        part.error(format!("`{}` {}", entry.name, argument_requirement(entry.argument)), None)
    };
    let mut values = ArgumentValues::default();
    let takes_argument = entry.argument != FaultArgument::None;
    let argument = match argument {
        None if !takes_argument => return Ok(values),
        None => return Err(wrong_argument(name)),
        Some(argument) if takes_argument && argument.text.is_empty() => return Err(wrong_argument(name)),
        Some(argument) => argument,
    };
    let text = argument.text;
    let invalid = |what: &str| argument.error(format!("`{text}` is {what}"), None);
    match entry.argument {
        FaultArgument::None => return Err(wrong_argument(argument)),
        FaultArgument::Time { .. } => values.time = argument.duration()?,
        FaultArgument::Bytes { .. } => {
            values.number = text.parse::<u16>().map_err(|_| invalid("not 0 to 65535"))?.into()
        }
        FaultArgument::Value(_) => {
            values.number = text.parse().map_err(|_| invalid("no number of 64 bits"))?
        }
        FaultArgument::Number { min, max } => match text.parse() {
            Ok(number) if (min..=max).contains(&number) => values.number = number.into(),
            _ => return Err(invalid(&format!("not {min} to {max}"))),
        },
        FaultArgument::OneOf(_) if !words(entry).contains(&text) => {
            return Err(
                argument.error(format!("`{}` takes no `{text}`", entry.name), suggest(text, words(entry)))
            );
        }
        FaultArgument::State if text.contains(['(', ')', ',', '"']) || text.contains(char::is_control) => {
            return Err(invalid("no name of a state"));
        }
        FaultArgument::OneOf(_) | FaultArgument::State => values.word = text.to_owned(),
        FaultArgument::Edge => {
            values.edge = WordEdge::from_name(text).ok_or_else(|| wrong_argument(argument))?
        }
        FaultArgument::Structure => {
            (values.change, values.part) =
                structure::parse_argument(text).ok_or_else(|| wrong_argument(argument))?;
        }
        FaultArgument::PhaseAndTime { .. } => {
            let (word, time) = argument.split_once(',');
            let phase = ResetPhase::ALL.into_iter().find(|phase| phase.name() == word.text);
            let (Some(phase), Some(time)) = (phase, time) else { return Err(wrong_argument(word)) };
            values.phase = phase;
            values.time = time.duration()?;
        }
    }
    Ok(values)
}

/// Returns what an error says about a fault whose argument is wrong.
fn argument_requirement(argument: FaultArgument) -> &'static str {
    match argument {
        FaultArgument::None => "takes no argument",
        FaultArgument::Time { .. } => "needs a duration, for example `(2s)`",
        FaultArgument::Bytes { .. } => "needs a number of bytes, for example `(8)`",
        FaultArgument::Number { .. } => "needs a number, for example `(1)`",
        FaultArgument::Value(_) => "needs a number, for example `(3)`",
        FaultArgument::OneOf(_) => "needs one of its words, for example `(gen-err)`",
        FaultArgument::State => "needs the name of a state of the device, for example `(power-on)`",
        FaultArgument::Edge => "needs key, before, inside or after, for example `(before)`",
        FaultArgument::Structure => {
            "needs empty, missing, doubled, reordered or retyped, and a name, `row:N` or `row:last`, for example `(missing,row:1)`"
        }
        FaultArgument::PhaseAndTime { .. } => {
            "needs before, during or after, and a duration, for example `(during,20s)`"
        }
    }
}

/// Parses what follows the `@` of a fault.
fn scope(part: ExpressionPart<'_>, entry: &Entry) -> Result<FaultScope, FaultError> {
    let mut scope = FaultScope::default();
    for word in part.split(',') {
        let (name, value) = word.split_once('=');
        let reject_repeat = |is_set: bool| {
            if is_set { Err(word.error(format!("`{}` is said twice", word.text), None)) } else { Ok(()) }
        };
        match value {
            Some(value) => match name.text {
                "exchange" => {
                    reject_repeat(scope.exchange.is_some())?;
                    scope.exchange = Some(count(value)?);
                }
                "same-as" => {
                    reject_repeat(scope.same_as.is_some())?;
                    scope.same_as = Some(count(value)?);
                }
                "nth" => {
                    reject_repeat(scope.nth.is_some())?;
                    scope.nth = Some(count(value)?);
                }
                "first" => {
                    reject_repeat(scope.first.is_some())?;
                    scope.first = Some(count(value)?);
                }
                "for" => {
                    reject_repeat(scope.window.is_some())?;
                    scope.window = Some(value.duration()?);
                }
                "plug" if entry.argument != FaultArgument::State => {
                    let hint = Some("only `state` has this scope".to_owned());
                    return Err(name.error(format!("`{}` cannot be restricted to a plug", entry.name), hint));
                }
                "plug" => {
                    reject_repeat(scope.plug.is_some())?;
                    scope.plug = Some(value.text.to_owned());
                }
                other => {
                    let hint = suggest(other, ["exchange", "same-as", "nth", "first", "for", "plug"]);
                    return Err(name.error(format!("unknown scope `{other}`"), hint));
                }
            },
            None if name.text == "after-order" => {
                reject_repeat(scope.after_order)?;
                scope.after_order = true;
            }
            None if name.text == "after-on" => {
                reject_repeat(scope.after_on)?;
                scope.after_on = true;
            }
            None => {
                if let Some(direction) =
                    FaultDirection::ALL.into_iter().find(|direction| direction.name() == name.text)
                {
                    reject_repeat(scope.direction.is_some())?;
                    if entry.group != FaultGroup::Network {
                        return Err(name.error(
                            format!("`{}` has no direction", entry.name),
                            Some("leave it out".to_owned()),
                        ));
                    }
                    scope.direction = Some(direction);
                } else if let Some(op) = RequestKind::ALL.into_iter().find(|op| op.name() == name.text) {
                    reject_repeat(scope.on.is_some())?;
                    scope.on = Some(op);
                } else {
                    let words = FaultDirection::ALL
                        .map(FaultDirection::name)
                        .into_iter()
                        .chain(RequestKind::ALL.map(RequestKind::name))
                        .chain([
                            "after-order",
                            "after-on",
                            "exchange=",
                            "same-as=",
                            "nth=",
                            "first=",
                            "for=",
                        ]);
                    return Err(
                        name.error(format!("unknown scope `{}`", name.text), suggest(name.text, words))
                    );
                }
            }
        }
    }
    Ok(scope)
}

fn count(value: ExpressionPart<'_>) -> Result<u32, FaultError> {
    match value.text.parse() {
        Ok(0) => Err(value.error("a count begins at 1", None)),
        Ok(count) => Ok(count),
        Err(_) => Err(value.error(format!("`{}` is no count", value.text), None)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn errors_say_where_and_how_to_fix() {
        for (text, at, part) in [
            ("dorp", 1, "did you mean `drop`?"),
            ("drop + delay", 8, "`delay` needs a duration"),
            ("drop + delay(2)", 14, "write, for example, `2s`"),
            ("drop@too-device", 6, "did you mean `to-device`?"),
            ("drop@status,first=0", 19, "a count begins at 1"),
            ("cut(70000)", 5, "not 0 to 65535"),
            ("drop(1)", 6, "takes no argument"),
            ("drop +", 7, "a fault is missing"),
            ("delay(1s", 7, "closing bracket"),
            ("bmc-reset(20s)", 11, "before, during or after"),
            ("not-done@from-device", 10, "has no direction"),
            ("drop@first=1,first=2", 14, "said twice"),
            ("error(gen-er)", 7, "did you mean `gen-err`?"),
            ("error-with-body(node-bsy)", 17, "did you mean `node-busy`?"),
            ("error-with-body(no-such-object)", 17, "takes no `no-such-object`"),
            ("value(x)", 7, "no number of 64 bits"),
            ("value", 1, "for example `(3)`"),
            ("short(-1)", 7, "not 0 to 65535"),
            ("empty(1)", 7, "takes no argument"),
            ("drop@exchange=0", 15, "a count begins at 1"),
            ("drop@exchage=2", 6, "did you mean `exchange`?"),
            ("restructure(missing,row:0)", 13, "`row:N` or `row:last`"),
            ("restructure(gone,a)", 13, "empty, missing, doubled"),
            ("restructure(empty,a@b)@nht=1", 24, "unknown scope"),
            ("malformed(0)", 11, "not 1 to 16"),
        ] {
            let error = Fault::parse_all(text).unwrap_err();
            assert!(error.to_string().contains(part), "{text}: {error}");
            assert_eq!(error.at, at, "{text}: {error}");
        }
        assert_eq!(Fault::parse_all("  "), Ok(Vec::new()));
        assert!("drop + drop".parse::<Fault>().unwrap_err().what.contains("not several"));
    }

    fn any_fault() -> impl Strategy<Value = Fault> {
        let scope = (
            proptest::option::of(0..2usize),
            proptest::option::of(0..RequestKind::ALL.len()),
            proptest::option::of(1u32..),
            proptest::option::of(1u32..),
            proptest::option::of(1u32..),
            proptest::option::of(0u64..10_000_000_000),
        );
        (
            0..CATALOGUE.len(),
            any::<i64>(),
            0u64..10_000_000_000,
            "[a-zA-Z0-9 .:/-]{0,10}[a-z]",
            0..3usize,
            scope,
        )
            .prop_map(
                |(kind, number, time, state, phase, (direction, op, exchange, nth, first, window))| {
                    let entry = &CATALOGUE[kind];
                    let words = crate::protocol::faults::all_words(entry);
                    let counted = words.get(usize::from(number as u8) % words.len().max(1)).copied();
                    let number = match entry.argument {
                        FaultArgument::Number { min, max } => {
                            number.rem_euclid(i64::from(max)) + i64::from(min)
                        }
                        _ => number,
                    };
                    let word = counted.unwrap_or(state.trim());
                    let kind = entry.with(number, Duration::from_nanos(time), word, ResetPhase::ALL[phase]);
                    let direction = if entry.group == FaultGroup::Network {
                        direction.map(|index| FaultDirection::ALL[index])
                    } else {
                        None
                    };
                    let scope = FaultScope {
                        after_order: number % 2 == 0,
                        after_on: number % 3 == 0,
                        direction,
                        on: op.map(|index| RequestKind::ALL[index]),
                        exchange,
                        same_as: nth,
                        nth,
                        first,
                        window: window.map(Duration::from_nanos),
                        plug: None,
                    };
                    Fault { kind, scope }
                },
            )
    }

    proptest! {
        #[test]
        fn any_text_is_survived(text in ".*") { let _ = Fault::parse_all(&text); }

        #[test]
        fn any_near_expression_is_survived(text in "[a-z0-9()@,=+ -]*") { let _ = Fault::parse_all(&text); }

        #[test]
        fn any_name_of_a_member_is_read_back(name in "row:1|[a@%+,() ]{1,6}|.+") {
            use crate::fault::{AnswerPart, FaultKind, StructureChange};
            let fault = Fault::new(FaultKind::Restructure(StructureChange::Empty, AnswerPart::Member(name)));
            let faults = vec![fault.clone(), fault.nth(2)];
            prop_assert_eq!(Fault::parse_all(&Fault::display_all(&faults)), Ok(faults));
        }

        #[test]
        fn written_is_read_back(faults in proptest::collection::vec(any_fault(), 0..5)) {
            let text = Fault::display_all(&faults);
            prop_assert_eq!(Fault::parse_all(&text), Ok(faults), "{}", text);
        }
    }
}
