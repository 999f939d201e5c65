//! Parses XML text into elements, and writes elements as text.

use std::fmt::{self, Write};

use quick_xml::XmlVersion;
use quick_xml::events::{BytesStart, Event};

use crate::element::COMMENT;
use crate::{CibErrorKind, Element, Result};

pub(crate) const DEPTH_MAX: usize = 64;

/// A function that writes one attribute, given its name and value.
pub(crate) type AttributeWriter<'a> = &'a dyn Fn(&mut dyn Write, &str, &str) -> fmt::Result;

impl Element {
    /// Reads the first element of a text, without comments.
    ///
    /// # Errors
    /// It is malformed, or nested deeper than 64.
    pub fn parse(text: &str) -> Result<Self> {
        read(text, false)
    }

    /// Reads a document with its comments, which count for digests and positions.
    ///
    /// # Errors
    /// See [`parse`](Self::parse). A second root is an error, too.
    pub fn parse_document(text: &str) -> Result<Self> {
        read(text, true)
    }

    pub(crate) fn write(
        &self,
        out: &mut dyn Write,
        indent: Option<usize>,
        attribute: AttributeWriter<'_>,
    ) -> fmt::Result {
        let (margin, end) = indent.map_or((String::new(), ""), |width| (" ".repeat(width), "\n"));
        if self.is_comment() {
            return write!(out, "{margin}<!--{}-->{end}", self.get(COMMENT));
        }
        write!(out, "{margin}<{}", self.name)?;
        self.attributes.iter().try_for_each(|(name, value)| attribute(out, name, value))?;
        if self.children.is_empty() {
            return write!(out, "/>{end}");
        }
        write!(out, ">{end}")?;
        self.children
            .iter()
            .try_for_each(|child| child.write(out, indent.map(|width| width + 2), attribute))?;
        write!(out, "{margin}</{}>{end}", self.name)
    }
}

fn start(tag: &BytesStart<'_>, line: usize, is_strict: bool) -> quick_xml::Result<Element> {
    let mut element = Element { line, ..Element::new(tag.name().0) };
    for attribute in tag.attributes().with_checks(is_strict) {
        let attribute = attribute?;
        let value = attribute.normalized_value(XmlVersion::Implicit1_0)?;
        element.attributes.push((attribute.key.0.to_owned(), value.into_owned()));
    }
    Ok(element)
}

/// Parses a text. A document keeps its comments and is read to its end; otherwise reading stops after the
/// first element.
fn read(text: &str, is_document: bool) -> Result<Element> {
    let mut reader = quick_xml::Reader::from_str(text);
    let mut open = Vec::<Element>::new();
    let mut root = None;
    reader.config_mut().expand_empty_elements = true;
    let mut line = 1;
    let mut counted = 0;
    loop {
        let position = reader.buffer_position() as usize;
        let newly_read = text.as_bytes().get(counted..position).unwrap_or_default();
        line += newly_read.iter().filter(|byte| **byte == b'\n').count();
        counted = position;
        let invalid = |what: &dyn fmt::Display| CibErrorKind::Invalid.because(format!("line {line}: {what}"));
        let complete = match reader.read_event().map_err(|error| invalid(&error))? {
            Event::Start(_) if root.is_some() => {
                return Err(invalid(&"there is a second root; put one element around both"));
            }
            Event::Start(_) if open.len() == DEPTH_MAX => {
                return Err(invalid(&format!("elements are nested deeper than {DEPTH_MAX}")));
            }
            Event::Start(tag) => {
                // The library would quote a part of the value, which may be a password.
                open.push(start(&tag, line, is_document).map_err(|error| match error {
                    quick_xml::Error::Escape(_) => {
                        invalid(&"a value has an unknown entity; write & as &amp;")
                    }
                    other => invalid(&other),
                })?);
                continue;
            }
            Event::Comment(text) if is_document && !open.is_empty() => {
                Element { line, ..Element::new(COMMENT).with(COMMENT, &*text) }
            }
            Event::End(_) => open.pop().unwrap_or_default(),
            Event::Eof => {
                let unclosed = open
                    .last()
                    .map(|element| format!("<{}> of line {} is not closed", element.name, element.line));
                return root
                    .ok_or_else(|| invalid(&unclosed.as_deref().unwrap_or("there is no XML element")));
            }
            _ => continue,
        };
        match open.last_mut() {
            Some(parent) => parent.children.push(complete),
            None if is_document => root = Some(complete),
            None => return Ok(complete),
        }
    }
}

pub(crate) fn escape(out: &mut dyn Write, c: char) -> fmt::Result {
    match c {
        '<' => out.write_str("&lt;"),
        '>' => out.write_str("&gt;"),
        '&' => out.write_str("&amp;"),
        '"' => out.write_str("&quot;"),
        '\'' => out.write_str("&apos;"),
        '\n' | '\r' | '\t' | '\u{7f}'..='\u{9f}' => write!(out, "&#{};", u32::from(c)),
        // XML cannot hold these, and agents may print them.
        '\0'..' ' | '\u{fffe}' | '\u{ffff}' => out.write_char('?'),
        _ => out.write_char(c),
    }
}

impl fmt::Display for Element {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let indent = f.alternate().then_some(0);
        self.write(f, indent, &|out, name, value| {
            write!(out, " {name}=\"")?;
            value.chars().try_for_each(|c| escape(out, c))?;
            out.write_char('"')
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_its_line_and_quotes_no_value() {
        for (text, expected) in [
            ("", "line 1: there is no XML element"),
            ("<a>\n<b>", "line 2: <b> of line 2 is not closed"),
            ("<a/>\n<b/>", "line 2: there is a second root"),
            ("<a>\n<b password='x&walnut;'/></a>", "line 2: a value has an unknown entity"),
            ("<a password=walnut/>", "line 1: "),
        ] {
            let error = Element::parse_document(text).unwrap_err().to_string();
            assert!(error.starts_with(expected) && !error.contains("walnut"), "{error}");
        }
    }
}
