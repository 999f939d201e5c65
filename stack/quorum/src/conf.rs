//! The syntax of `corosync.conf`.

use anyhow::{Context, bail};

const DEPTH_MAX: usize = 16;

/// A section, or the whole file.
#[derive(Debug, Default)]
pub struct Section {
    name: String,
    pub(crate) line: usize,
    /// The name, value and line of each option.
    options: Vec<(String, String, usize)>,
    sections: Vec<Section>,
}

impl Section {
    /// Reads a file.
    ///
    /// # Errors
    /// corosync would refuse its syntax.
    pub fn parse(text: &str) -> anyhow::Result<Self> {
        let (mut current, mut outer) = (Self::default(), Vec::new());
        for (line, text) in (1..).zip(text.lines().map(str::trim)) {
            if text.is_empty() || text.starts_with('#') {
                continue;
            }
            if let Some((name, rest)) = text.split_once('{') {
                if !rest.is_empty() {
                    bail!("line {line}: corosync allows nothing after `{{`; move the rest to the next line");
                }
                if outer.len() == DEPTH_MAX {
                    bail!("line {line}: sections are nested deeper than {DEPTH_MAX}");
                }
                outer.push(std::mem::replace(
                    &mut current,
                    Self { name: name.trim().to_owned(), line, ..Self::default() },
                ));
            } else if let Some((name, value)) = text.split_once(':') {
                current.options.push((name.trim().to_owned(), value.trim().to_owned(), line));
            } else if text == "}" {
                let parent =
                    outer.pop().with_context(|| format!("line {line}: this `}}` closes no section"))?;
                let closed = std::mem::replace(&mut current, parent);
                current.sections.push(closed);
            } else {
                bail!("line {line}: expected `name: value`, `name {{` or `}}`; a comment starts with `#`");
            }
        }
        if !outer.is_empty() {
            bail!("line {}: the section `{}` lacks its `}}`", current.line, current.name);
        }
        Ok(current)
    }

    /// Returns the sections at a path such as `nodelist.node`.
    #[must_use]
    pub fn sections(&self, path: &str) -> Vec<&Self> {
        path.split_terminator('.').fold(vec![self], |found, name| {
            found
                .into_iter()
                .flat_map(|section| &section.sections)
                .filter(|section| section.name == name)
                .collect()
        })
    }

    /// Returns the names and values of this section's own options.
    pub fn options(&self) -> impl Iterator<Item = (&str, &str)> {
        self.options.iter().map(|(name, value, _)| (name.as_str(), value.as_str()))
    }

    fn option(&self, path: &str) -> Option<&(String, String, usize)> {
        let (section, name) = path.rsplit_once('.').unwrap_or(("", path));
        self.sections(section)
            .into_iter()
            .flat_map(|section| &section.options)
            .rfind(|option| option.0 == name)
    }

    /// Returns the value at a path such as `totem.cluster_name`.
    #[must_use]
    pub fn get(&self, path: &str) -> Option<&str> {
        self.option(path).map(|option| option.1.as_str())
    }

    /// Returns a value as a number.
    ///
    /// # Errors
    /// It is something else.
    pub fn number(&self, path: &str) -> anyhow::Result<Option<u32>> {
        let Some((name, value, line)) = self.option(path) else { return Ok(None) };
        value
            .parse()
            .ok()
            .map(Some)
            .with_context(|| format!("line {line}: {name} must be a number, not {value:?}"))
    }
}
