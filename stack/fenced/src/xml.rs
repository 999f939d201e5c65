//! Pacemaker's messages: elements with attributes and without text.

use std::fmt::{self, Write};
use std::str::FromStr;

use quick_xml::XmlVersion;
use quick_xml::events::{BytesStart, Event};

const DEPTH_MAX: usize = 64;

/// An XML element.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Element {
    pub(crate) name: String,
    pub(crate) attributes: Vec<(String, String)>,
    pub(crate) children: Vec<Element>,
}

impl Element {
    /// Returns an empty element.
    #[must_use]
    pub fn new(name: &str) -> Self {
        Self { name: name.to_owned(), ..Self::default() }
    }

    /// Reads a document, or returns `None` if it is none.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let start = |tag: &BytesStart<'_>| {
            let mut element = Self::new(str::from_utf8(tag.name().0).ok()?);
            for attribute in tag.attributes().with_checks(false) {
                let attribute = attribute.ok()?;
                element.attributes.push((
                    str::from_utf8(attribute.key.0).ok()?.to_owned(),
                    attribute.normalized_value(XmlVersion::Implicit1_0).ok()?.into_owned(),
                ));
            }
            Some(element)
        };
        let (mut reader, mut open) = (quick_xml::Reader::from_str(text), Vec::new());
        reader.config_mut().expand_empty_elements = true;
        while open.len() < DEPTH_MAX {
            match reader.read_event().ok()? {
                Event::Start(tag) => open.push(start(&tag)?),
                Event::End(_) => match (open.pop()?, open.last_mut()) {
                    (element, Some(parent)) => parent.children.push(element),
                    (root, None) => return Some(root),
                },
                Event::Eof => break,
                _ => {}
            }
        }
        None
    }

    /// Sets an attribute, or removes it if the value is empty.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl ToString) -> Self {
        self.attributes.retain(|(own, _)| own != name);
        self.attributes
            .extend(Some((name.to_owned(), value.to_string())).filter(|(_, value)| !value.is_empty()));
        self
    }

    /// Takes over attributes of another element.
    pub(crate) fn copying(self, other: &Self, names: &[&str]) -> Self {
        names.iter().fold(self, |element, name| element.with(name, other.get(name)))
    }

    pub(crate) fn holding(mut self, children: impl IntoIterator<Item = Self>) -> Self {
        self.children.extend(children);
        self
    }

    pub(crate) fn with_data(self, data: Self) -> Self {
        self.holding([Self::new("st_calldata").holding([data])])
    }

    /// Returns the data of a message, which some messages have in their own attributes.
    pub(crate) fn data(&self) -> &Self {
        self.named("st_calldata").find_map(|wrapper| wrapper.children.first()).unwrap_or(self)
    }

    /// Returns an attribute. A missing one is empty.
    #[must_use]
    pub fn get(&self, name: &str) -> &str {
        self.attributes.iter().find(|(own, _)| own == name).map_or("", |(_, value)| value)
    }

    pub(crate) fn number<T: FromStr + Default>(&self, name: &str) -> T {
        self.get(name).parse().unwrap_or_default()
    }

    pub(crate) fn is(&self, name: &str) -> bool {
        is_true(self.get(name))
    }

    pub(crate) fn named<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Self> {
        self.children.iter().filter(move |child| child.name == name)
    }

    /// Returns the elements of this name at any depth.
    #[must_use]
    pub fn all(&self, name: &str) -> Vec<&Self> {
        (self.name == name)
            .then_some(self)
            .into_iter()
            .chain(self.children.iter().flat_map(|child| child.all(name)))
            .collect()
    }
}

pub(crate) fn is_true(text: &str) -> bool {
    ["true", "on", "yes", "y", "1"].iter().any(|word| word.eq_ignore_ascii_case(text))
}

impl fmt::Display for Element {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<{}", self.name)?;
        for (name, value) in &self.attributes {
            write!(f, " {name}=\"")?;
            for c in value.chars() {
                match c {
                    '<' | '>' | '&' | '"' | '\n' | '\r' | '\t' => write!(f, "&#{};", u32::from(c))?,
                    // XML cannot hold these, and agents may print them.
                    '\0'..' ' | '\u{fffe}' | '\u{ffff}' => f.write_char('?')?,
                    _ => f.write_char(c)?,
                }
            }
            f.write_char('"')?;
        }
        f.write_char('>')?;
        self.children.iter().try_for_each(|child| child.fmt(f))?;
        write!(f, "</{}>", self.name)
    }
}
