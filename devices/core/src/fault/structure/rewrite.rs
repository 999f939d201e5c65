//! Changes one part of a text that is JSON, XML or lines.
//!
//! The text is parsed into a tree of ranges and written again from the root. Each part is copied as it is,
//! unless it is the target of the change.

use std::ops::Range;

use super::{AnswerPart, StructureChange};
use crate::answer_tree::{Node, NodeKind, slice};

/// The number that stands for a text. Small numbers are often codes for on and off.
pub(crate) const ODD_NUMBER: i16 = 9999;

/// Returns the changed text, or `None` if it has no such part or stays as it is.
pub(crate) fn restructured(text: &str, change: StructureChange, part: &AnswerPart) -> Option<String> {
    let root = Node::parse(text);
    let target = match part {
        AnswerPart::Member(name) => Target::Member(name),
        AnswerPart::Row(_) | AnswerPart::LastRow => {
            let rows = root.rows();
            let index = part.row_among(rows.len())?;
            let neighbour = rows.get(index + 1).or_else(|| rows.get(index.checked_sub(1)?));
            Target::Row { row: rows.get(index)?, neighbour: neighbour.copied() }
        }
    };
    let changed = Rewriter { text, change, target }.node(&root);
    let changed =
        [slice(text, 0..root.whole.start), &changed, slice(text, root.whole.end..text.len())].concat();
    (changed != text).then_some(changed)
}

/// The part that changes: every member of this name, or one row. The neighbour of a row is the next one, or
/// the previous one for the last row.
#[derive(Clone, Copy)]
enum Target<'a> {
    Member(&'a str),
    Row { row: &'a Node, neighbour: Option<&'a Node> },
}

struct Rewriter<'a> {
    text: &'a str,
    change: StructureChange,
    target: Target<'a>,
}

impl Rewriter<'_> {
    /// Returns the text of a part, with the changes inside it.
    fn node(&self, node: &Node) -> String {
        self.assemble(node, |child| self.replacements(child))
    }

    /// Returns the texts that stand in the place of a part.
    fn replacements(&self, node: &Node) -> Vec<String> {
        use StructureChange::{Doubled, Empty, Missing, Reordered, Retyped};
        let is_target = match self.target {
            Target::Member(name) => node.name.as_deref() == Some(name),
            Target::Row { row, .. } => std::ptr::eq(row, node),
        };
        match (self.change, self.target) {
            // A row and its neighbour each take the place of the other.
            (Reordered, Target::Row { row, neighbour: Some(neighbour) }) if is_target => {
                vec![self.moved(neighbour, row)]
            }
            (Reordered, Target::Row { row, neighbour: Some(neighbour) }) if std::ptr::eq(neighbour, node) => {
                vec![self.moved(row, neighbour)]
            }
            _ if !is_target => vec![self.node(node)],
            (Missing, _) => Vec::new(),
            (Empty, _) => vec![self.with_value(node, empty_value(node.kind))],
            (Retyped, _) => vec![self.with_value(node, &retyped_value(node, self.part(&node.value)))],
            (Doubled, Target::Row { .. }) => vec![self.node(node); 2],
            // A single row has no neighbour, and stays where it is.
            (Reordered, Target::Row { .. }) => vec![self.node(node)],
            // A member stays in its place, and its items are doubled or reversed.
            (Doubled, Target::Member(_)) => vec![self.assemble(node, |child| match child.kind {
                // XML with an attribute twice is not well-formed.
                NodeKind::Attribute => vec![self.node(child)],
                _ => vec![self.part(&child.whole).to_owned(); 2],
            })],
            (Reordered, Target::Member(_)) => {
                let mut reversed = node.children.iter().rev();
                vec![self.assemble(node, |child| match child.kind {
                    NodeKind::Attribute => vec![self.node(child)],
                    _ => reversed.next().map(|other| self.node(other)).into_iter().collect(),
                })]
            }
        }
    }

    /// Returns the text of a part in which `replace` gives the texts for each attribute and child.
    fn assemble(&self, node: &Node, mut replace: impl FnMut(&Node) -> Vec<String>) -> String {
        let has_commas = matches!(node.kind, NodeKind::Object | NodeKind::List);
        let mut output = String::new();
        let mut offset = node.whole.start;
        let mut has_item = false;
        for (index, child) in node.attributes.iter().chain(&node.children).enumerate() {
            let gap = self.part(&(offset..child.whole.start));
            offset = child.whole.end;
            let texts = replace(child);
            // In JSON, each gap but the first is a comma, which may only stand between two items.
            if !has_commas || index == 0 || has_item && !texts.is_empty() {
                output += gap;
            }
            has_item |= !texts.is_empty();
            let lacks_line_end = child.kind == NodeKind::Line && child.value.end == child.whole.end;
            let separator = if has_commas {
                ","
            } else if lacks_line_end {
                "\n"
            } else {
                ""
            };
            output += &texts.join(separator);
        }
        output + self.part(&(offset..node.whole.end))
    }

    /// Returns the text of a row for the place of another. A line takes over the other's end, which the last one may lack.
    fn moved(&self, row: &Node, place: &Node) -> String {
        match row.kind {
            NodeKind::Line => self.with_value(place, self.part(&row.value)),
            _ => self.part(&row.whole).to_owned(),
        }
    }

    /// Returns the text of a part with another value. Its key, tags or line end stay.
    fn with_value(&self, node: &Node, value: &str) -> String {
        if node.is_empty_tag() {
            return self.part(&node.whole).to_owned();
        }
        let before = self.part(&(node.whole.start..node.value.start));
        [before, value, self.part(&(node.value.end..node.whole.end))].concat()
    }

    fn part(&self, range: &Range<usize>) -> &str {
        slice(self.text, range.clone())
    }
}

fn empty_value(kind: NodeKind) -> &'static str {
    match kind {
        NodeKind::Object => "{}",
        NodeKind::List => "[]",
        NodeKind::Scalar => "\"\"",
        NodeKind::Lines | NodeKind::Line | NodeKind::Document | NodeKind::Element | NodeKind::Attribute => "",
    }
}

/// Returns a value of another type in place of `value`.
fn retyped_value(node: &Node, value: &str) -> String {
    match node.kind {
        NodeKind::Object | NodeKind::List => "null".to_owned(),
        // In JSON, `"7"` becomes `7`, `"On"` becomes `9999`, and `true` becomes `"true"`.
        NodeKind::Scalar if value.starts_with('"') => {
            value.trim_matches('"').parse().unwrap_or(i64::from(ODD_NUMBER)).to_string()
        }
        NodeKind::Scalar => format!("\"{value}\""),
        // XML and lines have no types. Nested elements and numbers become a word, and any other text a
        // number.
        _ if !node.children.is_empty() => "null".to_owned(),
        _ if value.trim().parse::<i64>().is_ok() => "text".to_owned(),
        _ => ODD_NUMBER.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::structure::parse_argument;
    use proptest::prelude::*;

    fn check(text: &str, cases: &[(&str, Option<&str>)]) {
        for (argument, expected) in cases {
            let (change, part) = parse_argument(argument).unwrap();
            assert_eq!(restructured(text, change, &part).as_deref(), *expected, "{argument}");
        }
    }

    #[test]
    fn json_changes_at_any_depth_and_keeps_its_spacing() {
        check(
            r#"{"n": 2, "l": [{"n": "7"}, "a\"]", true]}"#,
            &[
                ("missing,n", Some(r#"{"l": [{}, "a\"]", true]}"#)),
                ("missing,l", Some(r#"{"n": 2}"#)),
                ("empty,l", Some(r#"{"n": 2, "l": []}"#)),
                ("retyped,n", Some(r#"{"n": "2", "l": [{"n": 7}, "a\"]", true]}"#)),
                ("retyped,l", Some(r#"{"n": 2, "l": null}"#)),
                ("reordered,l", Some(r#"{"n": 2, "l": [true, "a\"]", {"n": "7"}]}"#)),
                ("doubled,l", Some(r#"{"n": 2, "l": [{"n": "7"},{"n": "7"}, "a\"]","a\"]", true,true]}"#)),
                ("retyped,row:2", Some(r#"{"n": 2, "l": [{"n": "7"}, 9999, true]}"#)),
                ("reordered,row:last", Some(r#"{"n": 2, "l": [{"n": "7"}, true, "a\"]"]}"#)),
                ("doubled,n", None),
                ("missing,row:4", None),
                ("missing,other", None),
            ],
        );
    }

    #[test]
    fn xml_changes_by_local_names() {
        check(
            "<?xml?><l n='2'><x:v id=\"a\">on</x:v><x:v/></l>",
            &[
                ("missing,v", Some("<?xml?><l n='2'></l>")),
                ("missing,id", Some("<?xml?><l n='2'><x:v >on</x:v><x:v/></l>")),
                ("empty,v", Some("<?xml?><l n='2'><x:v id=\"a\"></x:v><x:v/></l>")),
                ("retyped,n", Some("<?xml?><l n='text'><x:v id=\"a\">on</x:v><x:v/></l>")),
                ("reordered,l", Some("<?xml?><l n='2'><x:v/><x:v id=\"a\">on</x:v></l>")),
                ("doubled,row:2", Some("<?xml?><l n='2'><x:v id=\"a\">on</x:v><x:v/><x:v/></l>")),
                ("empty,row:2", None),
            ],
        );
    }

    #[test]
    fn lines_keep_their_ends() {
        check(
            "\none\r\ntwo",
            &[
                ("missing,row:1", Some("\ntwo")),
                ("empty,row:1", Some("\n\r\ntwo")),
                ("doubled,row:last", Some("\none\r\ntwo\ntwo")),
                ("reordered,row:1", Some("\ntwo\r\none")),
                ("retyped,row:2", Some("\none\r\n9999")),
                ("missing,one", None),
            ],
        );
    }

    #[test]
    fn deep_nesting_is_read_as_lines() {
        for (open, close) in [("[", "]"), ("<a>", "</a>")] {
            check(&(open.repeat(100_000) + &close.repeat(100_000)), &[("missing,row:1", Some(""))]);
        }
    }

    fn any_json() -> impl Strategy<Value = String> {
        let leaf = prop::sample::select(vec!["1", "null", "\"ä\\\\\"", "\"05\""]).prop_map(str::to_owned);
        leaf.prop_recursive(4, 24, 4, |inner| {
            let member = ("[ab]", inner.clone()).prop_map(|(name, value)| format!("\"{name}\" : {value}"));
            prop_oneof![
                prop::collection::vec(inner, 0..4).prop_map(|items| format!("[ {}]", items.join(" , "))),
                prop::collection::vec(member, 0..4).prop_map(|items| format!("{{{} }}", items.join(","))),
            ]
        })
    }

    fn all_changes(text: &str) -> Vec<String> {
        let parts = [AnswerPart::Member("a".to_owned()), AnswerPart::Row(1), AnswerPart::LastRow];
        let of_part = |part| StructureChange::ALL.map(|change| restructured(text, change, part));
        parts.iter().flat_map(of_part).flatten().collect()
    }

    proptest! {
        #[test]
        fn json_stays_json(json in any_json()) {
            for changed in all_changes(&format!("{{\"b\":{json}}}")) {
                prop_assert!(serde_json::from_str::<serde_json::Value>(&changed).is_ok(), "{}", changed);
            }
        }

        #[test]
        fn any_text_is_survived(text in "(<a|</a>|/>|>|<!--|<\\?|[ a=\"'ä\n\\[\\]{}:,]){0,20}") {
            all_changes(&text);
        }
    }
}
