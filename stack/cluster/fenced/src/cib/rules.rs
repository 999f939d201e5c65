//! Evaluates the rules of a CIB and their expressions.
//!
//! A result is true, false or an error. An error in one part does not matter if the other parts decide the rule.

use std::cmp::Ordering;

use fencelab_base::timeout::parse_seconds;

use super::dates;
use super::document::CibDocument;
use super::values::AttributeValues;
use crate::error::required_attribute;
use crate::{ConfigError, ConfigProblem, Element};

/// The greatest number of parts that one rule may have. References can make a rule contain itself.
const PARTS_MAX: usize = 1000;
const DEPTH_MAX: usize = 64;

/// Whether a rule holds, or why it cannot be evaluated.
type RuleResult = Result<bool, ConfigError>;

/// The values that a rule can refer to. As in Pacemaker, an expression about something that is not in scope
/// is false.
#[derive(Clone, Copy, Default)]
pub(super) struct RuleScope<'a> {
    /// The attributes of the node.
    pub(super) node: Option<&'a AttributeValues>,
    /// The element that has the class and type of the resource.
    pub(super) agent: Option<&'a Element>,
    pub(super) location: Option<&'a LocationScope<'a>>,
    /// The `op` element whose values are read.
    pub(super) operation: Option<&'a Element>,
}

/// The additional values that the rules of a location constraint can refer to.
pub(super) struct LocationScope<'a> {
    pub(super) parameters: &'a AttributeValues,
    pub(super) meta: &'a AttributeValues,
    pub(super) groups: &'a PatternGroups,
}

/// The submatches of a resource pattern, which replace `%0` to `%9` in the name of an attribute.
#[derive(Clone)]
pub(super) enum PatternGroups {
    /// The constraint has no pattern, so they stand for themselves.
    Literal,
    Matched(Vec<String>),
    Ambiguous,
}

impl PatternGroups {
    /// Replaces `%0` to `%9` in a name.
    pub(super) fn expand(&self, name: &str) -> Result<String, ConfigProblem> {
        let mut parts = name.split('%');
        let mut expanded: String = parts.next().into_iter().collect();
        for part in parts {
            match (part.chars().next().and_then(|c| c.to_digit(10)), self) {
                (None, _) | (_, Self::Literal) => expanded.extend(["%", part]),
                (Some(number), Self::Matched(groups)) => {
                    expanded.extend(groups.get(number as usize).map(String::as_str));
                    expanded += &part[1..];
                }
                (Some(_), Self::Ambiguous) => {
                    return Err(ConfigProblem::Unsupported(
                        "a submatch of a pattern with alternatives".to_owned(),
                    ));
                }
            }
        }
        Ok(expanded)
    }
}

/// Combines the parts with "or" if `decisive` is true, and with "and" if it is false.
///
/// One part with the value `decisive` decides the result. Without such a part, the first error counts.
fn combine(parts: impl Iterator<Item = RuleResult>, decisive: bool) -> RuleResult {
    let mut verdict = Ok(!decisive);
    for part in parts {
        if part == Ok(decisive) {
            return part;
        }
        verdict = verdict.and(part);
    }
    verdict
}

/// Returns whether an element has no rule, or one that holds.
pub(super) fn apply<'a>(document: &CibDocument<'a>, owner: &'a Element, scope: &RuleScope<'_>) -> RuleResult {
    if owner.named("rule").next().is_none() {
        return Ok(true);
    }
    combine(owner.named("rule").map(|rule| holds(document, rule, scope)), true)
}

/// Evaluates a `rule` element.
pub(super) fn holds<'a>(document: &CibDocument<'a>, rule: &'a Element, scope: &RuleScope<'_>) -> RuleResult {
    evaluate(document, rule, scope, 0, &mut 0)
}

/// Evaluates a rule or an expression. `count` is the number of parts that have been evaluated so far.
fn evaluate<'a>(
    document: &CibDocument<'a>,
    part: &'a Element,
    scope: &RuleScope<'_>,
    depth: usize,
    count: &mut usize,
) -> RuleResult {
    *count += 1;
    if *count > PARTS_MAX || depth > DEPTH_MAX {
        let what = format!("a rule with more than {PARTS_MAX} parts or {DEPTH_MAX} layers");
        return Err(ConfigProblem::Unsupported(what).in_element(part));
    }
    match part.name.as_str() {
        "rule" => {
            let rule = document.resolve(part)?;
            let is_or = match rule.attribute("boolean-op") {
                Some("or") => true,
                Some("and") | None => false,
                Some(_) => return Err(ConfigProblem::invalid("boolean-op", "and or or").in_element(rule)),
            };
            let mut parts = rule.children.iter().filter(|child| !child.is_comment()).peekable();
            if parts.peek().is_none() {
                return Err(ConfigProblem::Missing("an expression").in_element(rule));
            }
            combine(parts.map(|part| evaluate(document, part, scope, depth + 1, count)), is_or)
        }
        "expression" => attribute_holds(part, scope),
        "date_expression" => dates::holds(part, document.now()),
        "rsc_expression" => Ok(scope.agent.is_some_and(|agent| {
            let fits = |name| part.attribute(name).is_none_or(|wanted| agent.attribute(name) == Some(wanted));
            fits("class") && fits("type") && part.attribute("provider") == agent.attribute("provider")
        })),
        "op_expression" => Ok(scope.operation.is_some_and(|operation| {
            let interval = parse_seconds(operation.attribute("interval").unwrap_or("0"));
            operation.get("name") == part.get("name")
                && part.attribute("interval").is_none_or(|wanted| parse_seconds(wanted) == interval)
        })),
        _ => Err(ConfigProblem::Unsupported("this kind of expression".to_owned()).in_element(part)),
    }
}

/// Evaluates an `expression` element, which tests an attribute of the node.
fn attribute_holds(expression: &Element, scope: &RuleScope<'_>) -> RuleResult {
    let name = required_attribute(expression, "attribute")?;
    let operation = required_attribute(expression, "operation")?;
    let Some(node) = scope.node else { return Ok(false) };
    // The fencer knows no roles.
    if name == "#role" {
        return Ok(false);
    }
    let groups = scope.location.map_or(&PatternGroups::Literal, |location| location.groups);
    let actual = node.get(&groups.expand(name).map_err(|problem| problem.in_element(expression))?)?;
    let accepts: fn(Ordering) -> bool = match operation {
        "defined" => return Ok(actual.is_some()),
        "not_defined" => return Ok(actual.is_none()),
        "eq" => Ordering::is_eq,
        "ne" => Ordering::is_ne,
        "lt" => Ordering::is_lt,
        "lte" => Ordering::is_le,
        "gt" => Ordering::is_gt,
        "gte" => Ordering::is_ge,
        _ => {
            let expected = "defined, not_defined, eq, ne, lt, lte, gt or gte";
            return Err(ConfigProblem::invalid("operation", expected).in_element(expression));
        }
    };
    let is_equality = matches!(operation, "eq" | "ne");
    let (actual, wanted) = match (actual, wanted_value(expression, scope)?) {
        (Some(actual), Some(wanted)) => (actual, wanted),
        // If a value is missing, only `eq` and `ne` can hold. Two missing values are equal.
        (actual, wanted) => return Ok(is_equality && accepts(actual.cmp(&wanted))),
    };
    let kind = match expression.attribute("type") {
        Some(kind) => kind,
        None if is_equality => "string",
        None if actual.contains('.') || wanted.contains('.') => "number",
        None => "integer",
    };
    compare(kind, actual, wanted).map(accepts).map_err(|problem| problem.in_element(expression))
}

/// Returns the value with which an expression compares the attribute.
fn wanted_value<'a>(expression: &'a Element, scope: &RuleScope<'a>) -> Result<Option<&'a str>, ConfigError> {
    let value = expression.attribute("value");
    let Some(location) = scope.location else { return Ok(value) };
    let Some(value) = value.filter(|value| !value.is_empty()) else { return Ok(None) };
    match expression.attribute("value-source") {
        Some("literal") | None => Ok(Some(value)),
        Some("param") => location.parameters.get(value),
        Some("meta") => location.meta.get(value),
        Some(_) => {
            Err(ConfigProblem::invalid("value-source", "literal, param or meta").in_element(expression))
        }
    }
}

/// Parses the longest prefix of a text that is a number, as C's `strtoll` and `strtod` do.
fn parse_prefix<T: std::str::FromStr>(text: &str) -> Option<T> {
    let text = text.trim_start();
    (1..=text.len().min(64)).rev().find_map(|end| text.get(..end)?.parse().ok())
}

fn compare(kind: &str, left: &str, right: &str) -> Result<Ordering, ConfigProblem> {
    let as_numbers = match kind {
        "string" => None,
        "integer" => match (parse_prefix::<i128>(left), parse_prefix::<i128>(right)) {
            // A number that needs more than 64 bits counts as text.
            (Some(left), Some(right)) if i64::try_from(left).is_ok() && i64::try_from(right).is_ok() => {
                Some(left.cmp(&right))
            }
            _ => None,
        },
        "number" => match (parse_prefix::<f64>(left), parse_prefix::<f64>(right)) {
            (Some(left), Some(right)) => Some(left.partial_cmp(&right).unwrap_or(Ordering::Equal)),
            _ => None,
        },
        "version" => match (parse_version(left), parse_version(right)) {
            (Some(left), Some(right)) => Some(left.cmp(&right)),
            _ => return Err(ConfigProblem::invalid("each version", "numbers with dots between them")),
        },
        _ => return Err(ConfigProblem::invalid("type", "string, integer, number or version")),
    };
    // Pacemaker compares values as text if one is not a number.
    Ok(as_numbers.unwrap_or_else(|| left.to_ascii_lowercase().cmp(&right.to_ascii_lowercase())))
}

/// Parses a version, and drops zeros at its end, so that 1.0 equals 1.
fn parse_version(text: &str) -> Option<Vec<u32>> {
    let mut numbers: Vec<u32> = text.split('.').map(|part| part.parse().ok()).collect::<Option<_>>()?;
    while numbers.pop_if(|last| *last == 0).is_some() {}
    Some(numbers)
}
