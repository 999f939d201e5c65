//! Reads JSON and XML as one kind of tree, which knows where each value stands in the text.

use std::ops::Range;

use quick_xml::Reader;
use quick_xml::events::{BytesStart, Event};

/// The deepest nesting that is read. It is also the limit of `serde_json`.
const DEPTH_LIMIT: usize = 128;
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
            '{' | '[' | '"' => Some(Self { root: read_json(text)?, is_xml: false }),
            '<' => {
                let mut root = read_xml(text).filter(|root| !is_page(root))?;
                root.name_pairs(text, |node| PAIRS.contains(&node.name.as_str()));
                Some(Self { root, is_xml: true })
            }
            _ => None,
        }
    }
}

impl Node {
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

fn read_json(text: &str) -> Option<Node> {
    // `serde_json` does not say where a value stands, so it only checks the text for the scan that follows.
    serde_json::from_str::<serde_json::Value>(text.trim_start_matches('\u{feff}')).ok()?;
    let bytes = text.as_bytes();
    let mut open_nodes = vec![Node::default()];
    let mut name = String::new();
    let mut at = text.find(['{', '[', '"'])?;
    while let Some(byte) = bytes.get(at) {
        let mut end = at + 1;
        let mut value = None;
        match byte {
            b'{' | b'[' => open_nodes.push(Node { name: std::mem::take(&mut name), ..Node::default() }),
            b'}' | b']' => {
                let node = open_nodes.pop()?;
                open_nodes.last_mut()?.children.push(node);
            }
            b'"' => {
                while *bytes.get(end)? != b'"' {
                    end += if bytes[end] == b'\\' { 2 } else { 1 };
                }
                if text[end + 1..].trim_start().starts_with(':') {
                    text[at + 1..end].clone_into(&mut name);
                } else {
                    value = Some(at + 1..end);
                }
                end += 1;
            }
            b'-' | b'0'..=b'9' | b't' | b'f' | b'n' => {
                end = at + text[at..].find(|c: char| ",]}".contains(c) || c.is_whitespace())?;
                value = Some(at..end);
            }
            _ => {}
        }
        if value.is_some() {
            open_nodes.last_mut()?.children.push(Node {
                name: std::mem::take(&mut name),
                value,
                children: Vec::new(),
            });
        }
        at = end;
    }
    open_nodes.pop()
}

fn read_xml(text: &str) -> Option<Node> {
    let start = text.find('<')?;
    let mut reader = Reader::from_str(&text[start..]);
    let position = |reader: &Reader<&[u8]>| Some(start + usize::try_from(reader.buffer_position()).ok()?);
    // Each open element, with the start of its content while that has no element.
    let mut open: Vec<(Node, Option<usize>)> = vec![(Node::default(), None)];
    loop {
        let before = position(&reader)?;
        let closed = match reader.read_event().ok()? {
            Event::Start(_) if open.len() > DEPTH_LIMIT => return None,
            Event::Start(tag) => {
                open.push((element(text, &tag)?, position(&reader)));
                continue;
            }
            Event::Empty(tag) => element(text, &tag)?,
            Event::End(_) => {
                let (mut node, content) = open.pop()?;
                node.value =
                    content.map(|from| from..before).filter(|range| text.get(range.clone()).is_some());
                node
            }
            Event::Eof => {
                let (root, _) = open.pop()?;
                return if open.is_empty() { Some(root) } else { None };
            }
            _ => continue,
        };
        let (parent, content) = open.last_mut()?;
        parent.children.push(closed);
        *content = None;
    }
}

/// Returns an element with its attributes. Prefixes are left out, because a server may choose others each time.
fn element(text: &str, tag: &BytesStart<'_>) -> Option<Node> {
    let mut children = Vec::new();
    for attribute in tag.attributes() {
        let attribute = attribute.ok()?;
        // The reader lends its values from the text.
        let from = attribute.value.as_ptr().addr().checked_sub(text.as_ptr().addr())?;
        let range = from..from.checked_add(attribute.value.len())?;
        text.get(range.clone())?;
        if attribute.key.as_namespace_binding().is_none() {
            let name = format!("@{}", attribute.key.local_name().as_ref());
            children.push(Node { name, value: Some(range), children: Vec::new() });
        }
    }
    Some(Node { name: tag.local_name().as_ref().to_owned(), value: None, children })
}
