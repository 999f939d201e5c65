//! Shows JSON and XML as one kind of tree, which has only the names and the places of the values.

use std::ops::Range;

use fencelab_devices::answer_tree::{Node as AnswerNode, NodeKind, Strictness};

/// The elements of XML-RPC and of vSphere that hold the name of a member beside its value.
const PAIRS: [&str; 3] = ["member", "propSet", "changeSet"];
/// The elements with which a web page or a part of one begins.
const PAGE_TAGS: [&str; 9] = ["html", "body", "table", "tr", "div", "p", "ul", "span", "pre"];

/// A member, an item, an element or an attribute. The root has no name, and the document is its child.
#[derive(Debug, Default)]
pub struct Node {
    /// Its name.
    pub name: String,
    /// The place of its value, without quotes and with its escapes.
    pub value: Option<Range<usize>>,
    /// The nodes inside it.
    pub children: Vec<Node>,
}

/// The content of an answer, as both `learn` and `verify` read it.
pub struct Tree {
    /// The node above the document.
    pub root: Node,
    /// Whether the content is XML, and not JSON.
    pub is_xml: bool,
}

impl Tree {
    /// Returns `None` if the text is neither JSON nor XML. A web page is not read as XML, because its
    /// structure says little about its content.
    pub fn parse(text: &str) -> Option<Self> {
        match text.trim_start_matches(|c: char| c.is_whitespace() || c == '\u{feff}').chars().next()? {
            '{' | '[' | '"' => {
                let document = Node::from_answer(text, AnswerNode::from_json(text, Strictness::Strict)?);
                Some(Self { root: Node { children: vec![document], ..Node::default() }, is_xml: false })
            }
            '<' => {
                let mut root = Node::from_answer(text, AnswerNode::from_xml(text, Strictness::Strict)?);
                if is_page(&root) {
                    return None;
                }
                root.name_pairs(text, |node| PAIRS.contains(&node.name.as_str()));
                Some(Self { root, is_xml: true })
            }
            _ => None,
        }
    }
}

impl Node {
    /// Converts a part of an answer. Namespaces are left out, because a server may choose other prefixes each time.
    fn from_answer(text: &str, node: AnswerNode) -> Self {
        let value = match node.kind {
            NodeKind::Scalar if text[node.value.clone()].starts_with('"') => {
                Some(node.value.start + 1..node.value.end - 1)
            }
            NodeKind::Scalar | NodeKind::Attribute => Some(node.value),
            NodeKind::Element if node.children.is_empty() && !node.is_empty_tag() => Some(node.value),
            _ => None,
        };
        let name = match node.kind {
            NodeKind::Element => node.name.unwrap_or_default(),
            NodeKind::Attribute => format!("@{}", node.name.unwrap_or_default()),
            _ => text[node.written_name].to_owned(),
        };

        let is_namespace = |it: &AnswerNode| text[it.written_name.clone()].split(':').next() == Some("xmlns");
        let parts = node.attributes.into_iter().filter(|it| !is_namespace(it)).chain(node.children);
        Self { name, value, children: parts.map(|part| Self::from_answer(text, part)).collect() }
    }

    /// Gives each chosen element that holds a name and a value that name.
    pub fn name_pairs(&mut self, text: &str, is_chosen: fn(&Self) -> bool) {
        self.children.iter_mut().for_each(|child| child.name_pairs(text, is_chosen));

        if is_chosen(self)
            && self.children.iter().any(|child| child.name == "value" || child.name == "val")
            && let Some(index) = self.children.iter().position(|child| child.name == "name")
            && let Some(range) = self.children[index].value.clone()
        {
            text[range].trim().clone_into(&mut self.name);
            self.children.remove(index);
        }
    }
}

fn is_page(root: &Node) -> bool {
    root.children.len() != 1 || PAGE_TAGS.contains(&root.children[0].name.to_lowercase().as_str())
}
