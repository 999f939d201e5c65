//! A YAML reader that knows the tags of labgrid, and limits depth and size.

use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;

use fencelab_base::encoding::{INVALID_BYTE, has_invalid_byte};
use yaml_rust2::parser::{Event, Parser, Tag};
use yaml_rust2::scanner::TScalarStyle;

use super::{EnvVariables, python};
use crate::settings;

/// The deepest nesting of lists, mappings and included files.
const DEPTH_MAX: usize = 64;
/// The largest size with all aliases and includes expanded. Each value counts with its text and [`VALUE_SIZE`].
const SIZE_MAX: usize = 16 << 20;
const VALUE_SIZE: usize = 16;
/// What each included file counts towards [`SIZE_MAX`], besides its text.
const INCLUDE_SIZE: usize = 1 << 10;

/// A YAML value. An alias shares the value that it refers to.
#[derive(Clone, Debug)]
pub(super) enum YamlNode {
    Null,
    Text(Rc<str>),
    List(Rc<[YamlNode]>),
    Map(Rc<BTreeMap<Rc<str>, YamlNode>>),
}

impl YamlNode {
    pub(super) fn get(&self, key: &str) -> Option<&Self> {
        if let Self::Map(map) = self { map.get(key) } else { None }
    }

    pub(super) fn text(&self) -> Option<&str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    /// Returns the entries of a mapping. Other values have none.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&str, &Self)> {
        let map = if let Self::Map(map) = self { Some(map.iter()) } else { None };
        map.into_iter().flatten().map(|(key, value)| (&**key, value))
    }

    /// Returns the items of a list. Any other value is its own only item.
    pub(super) fn items(&self) -> &[Self] {
        if let Self::List(items) = self { items } else { std::slice::from_ref(self) }
    }
}

/// Returns the documents in the text of a file. `variables` are those that `!template` may use.
pub(super) fn load(path: &Path, text: &str, variables: &EnvVariables) -> Result<Vec<YamlNode>, String> {
    YamlLoader { variables, size: 0 }.documents(path, text, 0)
}

/// The reader of a YAML file and its includes, which keeps their total size within the limit.
struct YamlLoader<'a> {
    variables: &'a EnvVariables,
    size: usize,
}

/// One YAML file that is being read.
struct YamlSource<'a> {
    path: &'a Path,
    parser: Parser<std::str::Chars<'a>>,
    line: usize,
    /// The values of the anchors, each with its size.
    anchors: BTreeMap<usize, (YamlNode, usize)>,
}

impl YamlSource<'_> {
    fn next(&mut self) -> Result<Event, String> {
        let (event, mark) = self.parser.next_token().map_err(|error| format!("it is not YAML: {error}"))?;
        self.line = mark.line();
        Ok(event)
    }

    fn error(&self, what: &str) -> String {
        format!("line {} of the YAML: {what}", self.line)
    }
}

impl YamlLoader<'_> {
    fn documents(&mut self, path: &Path, text: &str, depth: usize) -> Result<Vec<YamlNode>, String> {
        let mut source =
            YamlSource { path, parser: Parser::new_from_str(text), line: 1, anchors: BTreeMap::new() };
        let mut documents = Vec::new();
        loop {
            match source.next()? {
                Event::StreamEnd => return Ok(documents),
                Event::Nothing | Event::StreamStart | Event::DocumentStart | Event::DocumentEnd => {}
                event => documents.push(self.node(&mut source, event, depth)?),
            }
        }
    }

    /// Adds to the total size, and fails if that exceeds the limit.
    fn count(&mut self, source: &YamlSource<'_>, size: usize) -> Result<(), String> {
        self.size += size;
        if self.size > SIZE_MAX {
            return Err(
                source.error("with its aliases and includes it is larger than 16 MiB, which is the limit")
            );
        }
        Ok(())
    }

    fn node(&mut self, source: &mut YamlSource<'_>, event: Event, depth: usize) -> Result<YamlNode, String> {
        if depth > DEPTH_MAX {
            return Err(
                source.error(&format!("it is nested more than {DEPTH_MAX} levels deep, which is the limit"))
            );
        }
        let size_before = self.size;
        self.count(source, VALUE_SIZE)?;
        let (node, anchor) = match event {
            Event::Alias(anchor) => {
                let known = source.anchors.get(&anchor).cloned();
                let (node, size) =
                    known.ok_or_else(|| source.error("an alias refers to the value that contains it"))?;
                self.count(source, size)?;
                return Ok(node);
            }
            Event::Scalar(text, style, anchor, tag) => {
                let node = self.scalar(source, &text, style, tag.as_ref(), depth)?;
                self.count(source, node.text().map_or(0, str::len))?;
                (node, anchor)
            }
            Event::SequenceStart(anchor, _) => (YamlNode::List(self.children(source, depth)?.into()), anchor),
            Event::MappingStart(anchor, _) => {
                let map = mapping(&self.children(source, depth)?);
                (map.ok_or_else(|| source.error("a key is a list or a mapping"))?, anchor)
            }
            _ => return Err(source.error("a value is missing")),
        };
        // The parser gives the id 0 to a value without an anchor.
        if anchor > 0 {
            source.anchors.insert(anchor, (node.clone(), self.size - size_before));
        }
        Ok(node)
    }

    fn children(&mut self, source: &mut YamlSource<'_>, depth: usize) -> Result<Vec<YamlNode>, String> {
        let mut children = Vec::new();
        loop {
            match source.next()? {
                Event::SequenceEnd | Event::MappingEnd => return Ok(children),
                event => children.push(self.node(source, event, depth + 1)?),
            }
        }
    }

    fn scalar(
        &mut self,
        source: &YamlSource<'_>,
        text: &str,
        style: TScalarStyle,
        tag: Option<&Tag>,
        depth: usize,
    ) -> Result<YamlNode, String> {
        if has_invalid_byte(text) {
            return Err(source.error(INVALID_BYTE));
        }
        let text = match tag.map(|tag| (&*tag.handle, &*tag.suffix)) {
            Some(("!", "template")) => {
                python::substitute(text, self.variables).map_err(|what| source.error(&what))?
            }
            Some(("!", "include")) => return self.include(source, text, depth),
            Some(("!", name)) => return Err(source.error(&format!("the tag `!{name}` is not known"))),
            None if style == TScalarStyle::Plain && ["", "~", "null", "Null", "NULL"].contains(&text) => {
                return Ok(YamlNode::Null);
            }
            None if style == TScalarStyle::Plain => {
                parse_integer(text).map_or_else(|| text.to_owned(), |number| number.to_string())
            }
            _ => text.to_owned(),
        };
        Ok(YamlNode::Text(text.into()))
    }

    fn include(&mut self, source: &YamlSource<'_>, name: &str, depth: usize) -> Result<YamlNode, String> {
        let path = source.path.with_file_name("").join(name);
        let text = settings::read(&path).map_err(|error| source.error(&error.to_string()))?;
        // Comments and blank lines take time, too.
        self.count(source, text.len() + INCLUDE_SIZE)?;
        let documents = self.documents(&path, &text, depth + 1);
        let name_once = |what: String| {
            if what.starts_with("in ") { what } else { format!("in {}: {what}", path.display()) }
        };
        Ok(documents.map_err(name_once)?.pop().unwrap_or(YamlNode::Null))
    }
}

/// Returns the mapping of alternating keys and values. Of two equal keys the last one counts, and `<<` merges other mappings.
fn mapping(children: &[YamlNode]) -> Option<YamlNode> {
    let mut map = BTreeMap::new();
    for [key, value] in children.as_chunks().0 {
        match key {
            YamlNode::Text(key) if &**key == "<<" => {
                for (key, value) in value.items().iter().flat_map(YamlNode::entries) {
                    map.entry(key.into()).or_insert_with(|| value.clone());
                }
            }
            YamlNode::Text(key) => drop(map.insert(Rc::clone(key), value.clone())),
            YamlNode::Null => drop(map.insert("None".into(), value.clone())),
            YamlNode::List(_) | YamlNode::Map(_) => return None,
        }
    }
    Some(YamlNode::Map(Rc::new(map)))
}

/// Reads an integer by the rules of YAML 1.1, which labgrid uses: `010` is 8, and `08` is a text.
fn parse_integer(text: &str) -> Option<u64> {
    let digits = text.strip_prefix('+').unwrap_or(text);
    if !digits.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let digits = digits.replace('_', "");
    let bases = [("0x", 16), ("0b", 2), ("0", 8), ("", 10)];
    let (digits, base) =
        bases.into_iter().find_map(|(prefix, base)| Some((digits.strip_prefix(prefix)?, base)))?;
    u64::from_str_radix(digits, base).ok()
}
