//! Reads an answer in JSON, XML or lines as a tree, whose parts are slices of its text.
//!
//! The fault `restructure` and the learner each change some parts. They keep all other bytes, because many agents read
//! answers with patterns.

mod json;
mod xml;

use std::ops::Range;

/// Whether a text with mistakes is still read as JSON or XML.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Strictness {
    /// The text must be well-formed.
    Strict,
    /// The text may have mistakes that leave its structure clear, such as a bare `&` or an attribute that comes twice.
    /// An end tag is ignored if no element is open, because an iLO 2 ends its root twice.
    Lenient,
}

impl Strictness {
    /// Returns the deepest nesting that is read. The limit bounds the recursion, and no device reaches it.
    fn depth_limit(self) -> usize {
        match self {
            Self::Strict => 128,
            Self::Lenient => 63,
        }
    }
}

/// The notation of a part.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum NodeKind {
    /// The whole of a text that is neither JSON nor XML.
    Lines,
    /// One line of such a text.
    Line,
    /// An object in JSON.
    Object,
    /// An array in JSON.
    List,
    /// A string, a number, a boolean or null in JSON.
    Scalar,
    /// The whole of XML, which may have several roots.
    Document,
    /// An element in XML.
    Element,
    /// An attribute of an element.
    Attribute,
}

/// One part of an answer.
#[derive(Debug)]
pub struct Node {
    /// Its notation.
    pub kind: NodeKind,
    /// The name without escapes, and without any prefix of a namespace.
    pub name: Option<String>,
    /// The place of the name with them. It is empty if the part has no name.
    pub written_name: Range<usize>,
    /// The part with its key, its tags or its line end.
    pub whole: Range<usize>,
    /// The part without them. A string of JSON keeps its quotes.
    pub value: Range<usize>,
    /// The attributes of an element.
    pub attributes: Vec<Node>,
    /// The parts inside it.
    pub children: Vec<Node>,
}

impl Node {
    fn new(kind: NodeKind, whole: Range<usize>, value: Range<usize>) -> Self {
        Self {
            kind,
            name: None,
            written_name: 0..0,
            whole,
            value,
            attributes: Vec::new(),
            children: Vec::new(),
        }
    }

    /// Reads a text leniently as JSON or XML, or else as lines.
    pub(crate) fn parse(text: &str) -> Self {
        let tree = match text.trim_start().chars().next() {
            Some('{' | '[') => Self::from_json(text, Strictness::Lenient),
            Some('<') => Self::from_xml(text, Strictness::Lenient),
            _ => None,
        };
        tree.unwrap_or_else(|| lines(text))
    }

    /// Returns whether it is an element such as `<a/>`, which has no place for content.
    #[must_use]
    pub fn is_empty_tag(&self) -> bool {
        self.kind == NodeKind::Element && self.value.end == self.whole.end
    }

    /// Returns the rows of the first list that has any.
    pub(crate) fn rows(&self) -> Vec<&Self> {
        let first = self.lists().into_iter().next();
        first.unwrap_or_else(|| match (self.kind, self.children.as_slice()) {
            // XML does not mark its lists, so one with a single item is only found by its place.
            (NodeKind::Document, [root]) => root.children.iter().collect(),
            (NodeKind::Document, roots) => roots.iter().collect(),
            _ => Vec::new(),
        })
    }

    /// Returns all lists that have items, in the order of the text.
    pub(crate) fn lists(&self) -> Vec<Vec<&Self>> {
        let items: Vec<&Self> = match self.kind {
            NodeKind::Lines | NodeKind::List => self.children.iter().collect(),
            NodeKind::Document | NodeKind::Element => {
                // In XML, the first two adjacent children of the same name give the name of the items.
                let repeated = self.children.windows(2).find(|pair| pair[0].name == pair[1].name);
                let is_item = |child: &&Self| repeated.is_some_and(|pair| pair[0].name == child.name);
                self.children.iter().filter(is_item).collect()
            }
            NodeKind::Line | NodeKind::Object | NodeKind::Scalar | NodeKind::Attribute => Vec::new(),
        };
        let mut lists = Vec::new();
        if !items.is_empty() {
            lists.push(items);
        }
        lists.extend(self.children.iter().flat_map(Self::lists));
        lists
    }
}

/// Returns a part of a text. The parsers only make ranges that are valid.
pub(crate) fn slice(text: &str, range: Range<usize>) -> &str {
    text.get(range).unwrap_or_default()
}

/// Splits a text into its lines. Blank ones are no rows, so that the first and the last row have content.
fn lines(text: &str) -> Node {
    let mut root = Node::new(NodeKind::Lines, 0..text.len(), 0..text.len());
    let mut start = 0;
    for line in text.split_inclusive('\n') {
        if !line.trim().is_empty() {
            let end = start + line.trim_end_matches(['\r', '\n']).len();
            root.children.push(Node::new(NodeKind::Line, start..start + line.len(), start..end));
        }
        start += line.len();
    }
    root
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lenient_reader_accepts_mistakes() {
        for text in ["<a><b/></a></a>", "<a>R&D</a>", "<a n='1' n='2'/>", "<x:a></y:a>"] {
            assert_eq!(Node::parse(text).kind, NodeKind::Document, "{text}");
            assert!(Node::from_xml(text, Strictness::Strict).is_none(), "{text}");
        }
        assert_eq!(Node::parse("[1e999]").kind, NodeKind::List);
        assert!(Node::from_json("[1e999]", Strictness::Strict).is_none());
    }

    #[test]
    fn other_text_in_angle_brackets_is_read_as_lines() {
        for text in ["<ESC>- Back", "<a><b></a>", "<*/>", "</a>"] {
            assert_eq!(Node::parse(text).kind, NodeKind::Lines, "{text}");
        }
    }
}
