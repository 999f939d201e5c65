//! Reads the rules of location constraints in the syntax of pcs and of crmsh.

use fencelab_cib::Element;

const UNREAD: &str = "unread_expression";
const DEPTH_MAX: usize = 8;
const COMPARISONS: [&str; 6] = ["eq", "ne", "lt", "gt", "lte", "gte"];
const TYPES: [&str; 4] = ["string", "integer", "number", "version"];

/// Returns a `rule` with this expression. What is not understood becomes an element that the fencer's reader
/// refuses, so that it is reported for exactly the devices and nodes that it can affect.
pub(super) fn read(words: &[String]) -> Element {
    // pcs takes a whole rule as one argument, too.
    let words = match words {
        [whole] => super::words::split(whole).unwrap_or_default(),
        _ => words.to_vec(),
    };
    let mut tokens = Vec::new();
    for word in &words {
        let opened = word.trim_start_matches('(');
        let inner = opened.trim_end_matches(')');
        tokens.extend(std::iter::repeat_n("(", word.len() - opened.len()));
        if !inner.is_empty() {
            tokens.push(inner);
        }
        tokens.extend(std::iter::repeat_n(")", opened.len() - inner.len()));
    }
    let mut rest = &tokens[..];
    match read_group(&mut rest, 0) {
        Some(rule) if rest.is_empty() => rule,
        _ => Element::new("rule").with_children([unread()]),
    }
}

/// Returns the stand-in for an expression that is not understood.
pub(super) fn unread() -> Element {
    Element::new(UNREAD)
}

/// Returns whether an element has an expression that is not understood.
pub(crate) fn has_unread(element: &Element) -> bool {
    !element.all(UNREAD).is_empty()
}

/// Reads expressions up to a closing parenthesis, and advances `rest` past them.
///
/// Returns `None` if they mix `and` and `or` without parentheses, because the tools bind these differently.
fn read_group(rest: &mut &[&str], depth: usize) -> Option<Element> {
    let mut rule = Element::new("rule");
    loop {
        if rest.first() == Some(&"(") && depth < DEPTH_MAX {
            *rest = &rest[1..];
            rule.children.push(read_group(rest, depth + 1)?);
            *rest = rest.strip_prefix(&[")"])?;
        } else {
            let length = rest.iter().position(|word| ["and", "or", ")"].contains(word)).unwrap_or(rest.len());
            rule.children.push(expression(&rest[..length]));
            *rest = &rest[length..];
        }
        let Some(&operator @ ("and" | "or")) = rest.first() else { return Some(rule) };
        if rule.attribute("boolean-op").is_some_and(|earlier| earlier != operator) {
            return None;
        }
        rule.set("boolean-op", operator);
        *rest = &rest[1..];
    }
}

/// Returns whether words are one time. pcs prints it without quotes, as in `2027-01-10 09:16:14 +01:00`.
fn is_time(words: &[&str]) -> bool {
    let is_further_part = |word: &&str| word.starts_with(|it: char| it.is_ascii_digit() || "+-".contains(it));
    words.split_first().is_some_and(|(_, rest)| rest.iter().all(is_further_part))
}

/// Reads one expression.
pub(super) fn expression(words: &[&str]) -> Element {
    let date = |operation| Element::new("date_expression").with("operation", operation);
    let comparison = |name: &str, operation: &str, kind: &str, value: &str| {
        let is_known = COMPARISONS.contains(&operation) && (kind.is_empty() || TYPES.contains(&kind));
        if !is_known || value.contains('{') {
            return unread();
        }
        let test = Element::new("expression").with("attribute", name).with("operation", operation);
        test.with("type", kind).with("value", value)
    };
    match *words {
        [operation @ ("defined" | "not_defined"), name] => {
            Element::new("expression").with("attribute", name).with("operation", operation)
        }
        ["date", "gt", ref start @ ..] if is_time(start) => date("gt").with("start", start.join(" ")),
        ["date", "lt", ref end @ ..] if is_time(end) => date("lt").with("end", end.join(" ")),
        ["date", "in_range", ref range @ ..] => match *Vec::from_iter(range.split(|word| *word == "to")) {
            [start, end] if is_time(start) && is_time(end) => {
                date("in_range").with("start", start.join(" ")).with("end", end.join(" "))
            }
            _ => unread(),
        },
        ["date" | "date-spec", ..] => unread(),
        [name, operation, value] => {
            let (kind, operation) = operation.split_once(':').unwrap_or(("", operation));
            comparison(name, operation, kind, value)
        }
        [name, operation, kind, value] => comparison(name, operation, kind, value),
        _ => unread(),
    }
}
