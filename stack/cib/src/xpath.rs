//! Evaluates the subset of XPath 1.0 that access rules and scripts use.

mod parse;

use std::collections::BTreeSet;

use parse::{Axis, Expression, Step};

use crate::{Element, Kind, Place, Result};

/// Returns the matching elements in document order. An attribute stands for its element.
///
/// # Errors
/// The expression is malformed, or uses what is not supported.
pub fn select(root: &Element, xpath: &str) -> Result<Vec<Place>> {
    let expression = parse::parse(xpath).map_err(|rest| {
        Kind::Argument.because(format!(
            "cannot read the XPath {xpath:?} near {rest:?}; docs/stack/cib.md lists what is supported"
        ))
    })?;
    let nodes = Document(root).evaluate(&expression, &(None, None), [1, 1]).nodes();
    let mut places: Vec<Place> = nodes.into_iter().map(|(place, _)| place.unwrap_or_default()).collect();
    places.dedup();
    Ok(places)
}

/// A node of XPath: the position of an element (`None` for the document itself), and the index of an
/// attribute if it is one.
type Node = (Option<Place>, Option<usize>);

/// The value of an expression.
enum Value {
    Nodes(BTreeSet<Node>),
    Text(String),
    Number(usize),
    Truth(bool),
}

impl Value {
    fn nodes(self) -> BTreeSet<Node> {
        if let Self::Nodes(nodes) = self { nodes } else { BTreeSet::new() }
    }

    fn is_true(&self) -> bool {
        match self {
            Self::Nodes(nodes) => !nodes.is_empty(),
            Self::Text(text) => !text.is_empty(),
            Self::Number(number) => *number > 0,
            Self::Truth(truth) => *truth,
        }
    }
}

/// An evaluator of expressions on the document with this root.
struct Document<'a>(&'a Element);

impl Document<'_> {
    fn name_and_value(&self, (place, attribute): &Node) -> (&str, &str) {
        let Some(element) = place.as_ref().map(|place| self.0.at(place)) else { return ("", "") };
        attribute.map_or((&element.name, ""), |at| (&element.attributes[at].0, &element.attributes[at].1))
    }

    fn texts(&self, value: &Value) -> Vec<String> {
        match value {
            Value::Nodes(nodes) => nodes.iter().map(|node| self.name_and_value(node).1.to_owned()).collect(),
            Value::Text(text) => vec![text.clone()],
            Value::Number(number) => vec![number.to_string()],
            Value::Truth(truth) => vec![truth.to_string()],
        }
    }

    /// Returns the nodes on an axis of a node.
    fn along(&self, axis: Axis, node: &Node) -> Vec<Node> {
        let onwards =
            |first, then| self.along(first, node).iter().flat_map(|next| self.along(then, next)).collect();
        match (axis, node) {
            (Axis::Own, _) => vec![node.clone()],
            (Axis::Child, (None, _)) => vec![(Some(Vec::new()), None)],
            (Axis::Child, (Some(place), None)) => {
                let children =
                    self.0.at(place).children.iter().enumerate().filter(|(_, child)| !child.is_comment());
                children.map(|(at, _)| (Some([&place[..], &[at]].concat()), None)).collect()
            }
            (Axis::Attribute, (Some(place), None)) => {
                (0..self.0.at(place).attributes.len()).map(|at| (node.0.clone(), Some(at))).collect()
            }
            (Axis::Parent, (place, Some(_))) => vec![(place.clone(), None)],
            (Axis::Parent, (Some(place), None)) => {
                vec![(place.split_last().map(|(_, parent)| parent.to_vec()), None)]
            }
            (Axis::Child | Axis::Attribute | Axis::Parent, _) => Vec::new(),
            (Axis::Descendant, _) => onwards(Axis::Child, Axis::DescendantOrOwn),
            (Axis::Ancestor, _) => onwards(Axis::Parent, Axis::AncestorOrOwn),
            (Axis::DescendantOrOwn, _) => {
                std::iter::once(node.clone()).chain(self.along(Axis::Descendant, node)).collect()
            }
            (Axis::AncestorOrOwn, _) => {
                std::iter::once(node.clone()).chain(self.along(Axis::Ancestor, node)).collect()
            }
        }
    }

    fn filter(&self, nodes: Vec<Node>, predicates: &[Expression<'_>]) -> Vec<Node> {
        predicates.iter().fold(nodes, |nodes, predicate| {
            let size = nodes.len();
            let holds =
                |(position, node): &(usize, Node)| match self.evaluate(predicate, node, [*position, size]) {
                    Value::Number(number) => number == *position,
                    value => value.is_true(),
                };
            (1..).zip(nodes).filter(holds).map(|(_, node)| node).collect()
        })
    }

    fn step(&self, step: &Step<'_>, node: &Node) -> Vec<Node> {
        let mut nodes = self.along(step.axis, node);
        nodes.retain(|node| {
            step.name
                .is_none_or(|name| node.0.is_some() && (name == "*" || name == self.name_and_value(node).0))
        });
        self.filter(nodes, &step.predicates)
    }

    fn evaluate(&self, expression: &Expression<'_>, node: &Node, position_and_size: [usize; 2]) -> Value {
        let inner = |expression| self.evaluate(expression, node, position_and_size);
        let (function, arguments): (_, Vec<_>) = match expression {
            Expression::Root => return Value::Nodes([(None, None)].into()),
            Expression::Here => return Value::Nodes([node.clone()].into()),
            Expression::Text(text) => return Value::Text((*text).to_owned()),
            Expression::Number(number) => return Value::Number(*number),
            Expression::Filter(all, predicates) => {
                return Value::Nodes(
                    self.filter(inner(all).nodes().into_iter().collect(), predicates).into_iter().collect(),
                );
            }
            Expression::Step(from, step) => {
                return Value::Nodes(
                    inner(from).nodes().iter().flat_map(|node| self.step(step, node)).collect(),
                );
            }
            Expression::Call(function, arguments) => (*function, arguments.iter().map(inner).collect()),
        };
        let text = |at: usize| self.texts(&arguments[at]).into_iter().next().unwrap_or_default();
        match function {
            "|" => Value::Nodes(arguments.into_iter().flat_map(Value::nodes).collect()),
            "count" => Value::Number(arguments.into_iter().flat_map(Value::nodes).count()),
            "position" => Value::Number(position_and_size[0]),
            "last" => Value::Number(position_and_size[1]),
            "name" | "local-name" => Value::Text(self.name_and_value(node).0.to_owned()),
            "or" => Value::Truth(arguments.iter().any(Value::is_true)),
            "and" => Value::Truth(arguments.iter().all(Value::is_true)),
            "not" => Value::Truth(!arguments[0].is_true()),
            "contains" => Value::Truth(text(0).contains(&text(1))),
            "starts-with" => Value::Truth(text(0).starts_with(&text(1))),
            comparison => {
                let is_numeric = comparison.contains(['<', '>'])
                    || arguments.iter().any(|value| matches!(value, Value::Number(_)));
                let number = |text: &str| {
                    text.trim().parse().ok().filter(|number: &f64| number.is_finite()).unwrap_or(f64::NAN)
                };
                let holds = |a: &str, b: &str| match if is_numeric {
                    number(a).partial_cmp(&number(b))
                } else {
                    Some(a.cmp(b))
                } {
                    Some(std::cmp::Ordering::Equal) => matches!(comparison, "=" | "<=" | ">="),
                    Some(order) if comparison.contains(if order.is_lt() { '<' } else { '>' }) => true,
                    _ => comparison == "!=",
                };
                let right = self.texts(&arguments[1]);
                Value::Truth(self.texts(&arguments[0]).iter().any(|a| right.iter().any(|b| holds(a, b))))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_expression_selects_its_elements() {
        let root = Element::parse("<r id='r'><a id='1' n='5'><b id='2'/></a><a id='3' n='10'/></r>").unwrap();
        for (xpath, expected) in [
            ("/r/a", Some("1 3")),
            ("//b | /r", Some("r 2")),
            ("//a[b]", Some("1")),
            ("//a[last()]", Some("3")),
            ("//a[@n > 9]", Some("3")),
            ("//a[not(@n = 5) or @id = '1']", Some("1 3")),
            ("//b/ancestor::*", Some("r 1")),
            ("//a/@n", Some("1 3")),
            ("//*[count(*) = 2]", Some("r")),
            ("//c", Some("")),
            ("//a[", None),
            ("//a[translate(@id, 1, 2)]", None),
        ] {
            let ids = |places: Vec<Place>| {
                places.iter().map(|it| root.at(it).get("id")).collect::<Vec<_>>().join(" ")
            };
            assert_eq!(select(&root, xpath).ok().map(ids).as_deref(), expected, "{xpath}");
        }
    }
}
