//! Finds the places of the elements and attributes in XML.

use std::ops::Range;

use quick_xml::Reader;
use quick_xml::events::{BytesStart, Event};
use quick_xml::name::QName;

use super::{Node, NodeKind, Strictness};

impl Node {
    /// Returns the tree of XML that has at least one element, and in which each element ends.
    #[must_use]
    pub fn from_xml(text: &str, strictness: Strictness) -> Option<Self> {
        let is_strict = strictness == Strictness::Strict;
        let offset = text.find('<')?;
        let mut reader = Reader::from_str(&text[offset..]);
        let config = reader.config_mut();
        config.check_end_names = is_strict;
        config.allow_unmatched_ends = !is_strict;
        config.allow_dangling_amp = !is_strict;

        // This is a stack with the document at the bottom. An element that ends becomes a child of the one below it.
        let mut open = vec![Self::new(NodeKind::Document, 0..text.len(), 0..text.len())];
        let mut end = offset;
        loop {
            let start = end;
            let event = reader.read_event().ok()?;
            end = offset + usize::try_from(reader.buffer_position()).ok()?;
            let ended = match event {
                Event::Start(_) if open.len() > strictness.depth_limit() => return None,
                Event::Start(tag) => {
                    open.push(element(text, &tag, start..end, is_strict)?);
                    continue;
                }
                Event::Empty(tag) => element(text, &tag, start..end, is_strict)?,
                Event::End(tag) if open.len() > 1 => {
                    let name = tag.local_name();
                    let mut element = open.pop().filter(|it| it.name.as_deref() == Some(name.as_ref()))?;
                    (element.value.end, element.whole.end) = (start, end);
                    element
                }
                Event::Eof => return open.pop().filter(|root| open.is_empty() && !root.children.is_empty()),
                _ => continue,
            };
            open.last_mut()?.children.push(ended);
        }
    }
}

/// Returns an element with its attributes. It ends with its start tag, which is at `place`.
fn element(text: &str, tag: &BytesStart<'_>, place: Range<usize>, is_strict: bool) -> Option<Node> {
    let mut element = Node::new(NodeKind::Element, place.clone(), place.end..place.end);
    for attribute in tag.attributes().with_checks(is_strict) {
        let attribute = attribute.ok()?;
        // The reader lends its names and values from the text.
        let value = text.substr_range(&attribute.value)?;
        let whole = text.substr_range(attribute.key.0)?.start..value.end + 1;
        let node = Node::new(NodeKind::Attribute, whole, value.into());
        element.attributes.push(named(node, text, attribute.key, is_strict)?);
    }
    named(element, text, tag.name(), is_strict)
}

/// Gives a node its name. Where mistakes are allowed, only the names tell XML from other text in angle brackets.
fn named(node: Node, text: &str, name: QName<'_>, is_strict: bool) -> Option<Node> {
    let is_name_letter = |letter: char| letter.is_alphanumeric() || "_-.:".contains(letter);
    if !is_strict && (name.0.is_empty() || !name.0.chars().all(is_name_letter)) {
        return None;
    }
    let written_name = text.substr_range(name.0)?.into();
    Some(Node { name: Some(name.local_name().as_ref().to_owned()), written_name, ..node })
}
