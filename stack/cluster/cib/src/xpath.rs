//! Evaluates the subset of XPath 1.0 that access rules and scripts use.

mod parse;

use std::cmp::Ordering;
use std::collections::BTreeSet;

use parse::{LocationStep, XPathAxis, XPathExpr};

use crate::{CibErrorKind, Element, ElementPosition, Result};

/// Returns the matching elements in document order. An attribute stands for its element.
///
/// # Errors
/// The expression is malformed, or uses what is not supported.
pub fn select(root: &Element, xpath: &str) -> Result<Vec<ElementPosition>> {
    let expression = parse::parse(xpath).map_err(|rest| {
        CibErrorKind::Argument.because(format!(
            "cannot read the XPath {xpath:?} near {rest:?}; stack/cluster/cib/README.md lists what is supported"
        ))
    })?;
    let nodes = XPathEvaluator(root)
        .evaluate(&expression, &XPathNode::DOCUMENT, ListPosition { position: 1, size: 1 })
        .nodes();
    let mut places: Vec<ElementPosition> =
        nodes.into_iter().map(|node| node.place.unwrap_or_default()).collect();
    places.dedup();
    Ok(places)
}

/// A node of XPath: the document, an element or an attribute. The derived order is the document order.
#[derive(Clone, Eq, Ord, PartialEq, PartialOrd)]
struct XPathNode {
    /// The position of the element, or `None` for the document itself.
    place: Option<ElementPosition>,
    /// The index of the attribute, if the node is one.
    attribute: Option<usize>,
}

impl XPathNode {
    const DOCUMENT: Self = Self { place: None, attribute: None };

    fn element(place: ElementPosition) -> Self {
        Self { place: Some(place), attribute: None }
    }
}

/// The values of `position()` and `last()` for a node in the list that a predicate filters.
#[derive(Clone, Copy)]
struct ListPosition {
    position: usize,
    size: usize,
}

/// The value of an expression.
enum XPathValue {
    Nodes(BTreeSet<XPathNode>),
    Text(String),
    Number(usize),
    Boolean(bool),
}

impl XPathValue {
    fn nodes(self) -> BTreeSet<XPathNode> {
        if let Self::Nodes(nodes) = self { nodes } else { BTreeSet::new() }
    }

    fn is_true(&self) -> bool {
        match self {
            Self::Nodes(nodes) => !nodes.is_empty(),
            Self::Text(text) => !text.is_empty(),
            Self::Number(number) => *number > 0,
            Self::Boolean(boolean) => *boolean,
        }
    }
}

/// An evaluator of expressions on the document with this root.
struct XPathEvaluator<'a>(&'a Element);

impl XPathEvaluator<'_> {
    /// Returns the name of an element or attribute. The document has none.
    fn name(&self, node: &XPathNode) -> &str {
        match (&node.place, node.attribute) {
            (None, _) => "",
            (Some(place), None) => &self.0.at(place).name,
            (Some(place), Some(index)) => {
                let (name, _) = &self.0.at(place).attributes[index];
                name
            }
        }
    }

    /// Returns the value of an attribute. Elements have no text, so their value is empty.
    fn value(&self, node: &XPathNode) -> &str {
        let (Some(place), Some(index)) = (&node.place, node.attribute) else { return "" };
        let (_, value) = &self.0.at(place).attributes[index];
        value
    }

    fn texts(&self, value: &XPathValue) -> Vec<String> {
        match value {
            XPathValue::Nodes(nodes) => nodes.iter().map(|node| self.value(node).to_owned()).collect(),
            XPathValue::Text(text) => vec![text.clone()],
            XPathValue::Number(number) => vec![number.to_string()],
            XPathValue::Boolean(boolean) => vec![boolean.to_string()],
        }
    }

    /// Returns the nodes on an axis of a node.
    fn nodes_on_axis(&self, axis: XPathAxis, node: &XPathNode) -> Vec<XPathNode> {
        let onwards = |first, then| {
            self.nodes_on_axis(first, node).iter().flat_map(|next| self.nodes_on_axis(then, next)).collect()
        };
        match (axis, &node.place, node.attribute) {
            (XPathAxis::Own, ..) => vec![node.clone()],
            (XPathAxis::Child, None, _) => vec![XPathNode::element(Vec::new())],
            (XPathAxis::Child, Some(place), None) => {
                let children =
                    self.0.at(place).children.iter().enumerate().filter(|(_, child)| !child.is_comment());
                children.map(|(index, _)| XPathNode::element([&place[..], &[index]].concat())).collect()
            }
            (XPathAxis::Attribute, Some(place), None) => {
                let indices = 0..self.0.at(place).attributes.len();
                indices
                    .map(|index| XPathNode { place: Some(place.clone()), attribute: Some(index) })
                    .collect()
            }
            (XPathAxis::Parent, place, Some(_)) => vec![XPathNode { place: place.clone(), attribute: None }],
            (XPathAxis::Parent, Some(place), None) => match place.split_last() {
                Some((_, parent)) => vec![XPathNode::element(parent.to_vec())],
                None => vec![XPathNode::DOCUMENT],
            },
            (XPathAxis::Child | XPathAxis::Attribute | XPathAxis::Parent, ..) => Vec::new(),
            (XPathAxis::Descendant, ..) => onwards(XPathAxis::Child, XPathAxis::DescendantOrOwn),
            (XPathAxis::Ancestor, ..) => onwards(XPathAxis::Parent, XPathAxis::AncestorOrOwn),
            (XPathAxis::DescendantOrOwn, ..) => {
                std::iter::once(node.clone()).chain(self.nodes_on_axis(XPathAxis::Descendant, node)).collect()
            }
            (XPathAxis::AncestorOrOwn, ..) => {
                std::iter::once(node.clone()).chain(self.nodes_on_axis(XPathAxis::Ancestor, node)).collect()
            }
        }
    }

    /// Keeps the nodes for which all predicates hold. A number as a predicate selects a position.
    fn filter(&self, mut nodes: Vec<XPathNode>, predicates: &[XPathExpr<'_>]) -> Vec<XPathNode> {
        for predicate in predicates {
            let size = nodes.len();
            let mut position = 0;
            nodes.retain(|node| {
                position += 1;
                match self.evaluate(predicate, node, ListPosition { position, size }) {
                    XPathValue::Number(number) => number == position,
                    value => value.is_true(),
                }
            });
        }
        nodes
    }

    fn step(&self, step: &LocationStep<'_>, node: &XPathNode) -> Vec<XPathNode> {
        let mut nodes = self.nodes_on_axis(step.axis, node);
        if let Some(name) = step.name {
            nodes.retain(|node| node.place.is_some() && (name == "*" || name == self.name(node)));
        }
        self.filter(nodes, &step.predicates)
    }

    fn evaluate(&self, expression: &XPathExpr<'_>, node: &XPathNode, in_list: ListPosition) -> XPathValue {
        let inner = |expression| self.evaluate(expression, node, in_list);
        let (function, arguments): (_, Vec<_>) = match expression {
            XPathExpr::Root => return XPathValue::Nodes([XPathNode::DOCUMENT].into()),
            XPathExpr::Here => return XPathValue::Nodes([node.clone()].into()),
            XPathExpr::Text(text) => return XPathValue::Text((*text).to_owned()),
            XPathExpr::Number(number) => return XPathValue::Number(*number),
            XPathExpr::Filter(all, predicates) => {
                return XPathValue::Nodes(
                    self.filter(inner(all).nodes().into_iter().collect(), predicates).into_iter().collect(),
                );
            }
            XPathExpr::Step(from, step) => {
                return XPathValue::Nodes(
                    inner(from).nodes().iter().flat_map(|node| self.step(step, node)).collect(),
                );
            }
            XPathExpr::Call(function, arguments) => (*function, arguments.iter().map(inner).collect()),
        };
        let text = |at: usize| self.texts(&arguments[at]).into_iter().next().unwrap_or_default();
        match function {
            "|" => XPathValue::Nodes(arguments.into_iter().flat_map(XPathValue::nodes).collect()),
            "count" => XPathValue::Number(arguments.into_iter().flat_map(XPathValue::nodes).count()),
            "position" => XPathValue::Number(in_list.position),
            "last" => XPathValue::Number(in_list.size),
            "name" | "local-name" => XPathValue::Text(self.name(node).to_owned()),
            "or" => XPathValue::Boolean(arguments.iter().any(XPathValue::is_true)),
            "and" => XPathValue::Boolean(arguments.iter().all(XPathValue::is_true)),
            "not" => XPathValue::Boolean(!arguments[0].is_true()),
            "contains" => XPathValue::Boolean(text(0).contains(&text(1))),
            "starts-with" => XPathValue::Boolean(text(0).starts_with(&text(1))),
            comparison => XPathValue::Boolean(self.compare(comparison, &arguments[0], &arguments[1])),
        }
    }

    /// Returns whether a comparison holds for any pair of a text on the left and a text on the right.
    fn compare(&self, operator: &str, left: &XPathValue, right: &XPathValue) -> bool {
        let is_numeric = operator.contains(['<', '>'])
            || matches!(left, XPathValue::Number(_))
            || matches!(right, XPathValue::Number(_));
        let holds = |left: &str, right: &str| {
            let order = if is_numeric {
                to_number(left).partial_cmp(&to_number(right))
            } else {
                Some(left.cmp(right))
            };
            match order {
                Some(Ordering::Less) => matches!(operator, "<" | "<=" | "!="),
                Some(Ordering::Equal) => matches!(operator, "=" | "<=" | ">="),
                Some(Ordering::Greater) => matches!(operator, ">" | ">=" | "!="),
                None => operator == "!=",
            }
        };
        let right_texts = self.texts(right);
        self.texts(left).iter().any(|left| right_texts.iter().any(|right| holds(left, right)))
    }
}

/// Converts a text into a number, or into NaN if it is none.
fn to_number(text: &str) -> f64 {
    match text.trim().parse::<f64>() {
        Ok(number) if number.is_finite() => number,
        _ => f64::NAN,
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
            let ids = |places: Vec<ElementPosition>| {
                places.iter().map(|it| root.at(it).get("id")).collect::<Vec<_>>().join(" ")
            };
            assert_eq!(select(&root, xpath).ok().map(ids).as_deref(), expected, "{xpath}");
        }
    }
}
