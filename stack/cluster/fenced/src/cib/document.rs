//! The XML of a configuration, with an index that resolves references.

use std::cell::Cell;
use std::collections::BTreeMap;

use jiff::ZonedDateTime;

use crate::{ConfigError, ConfigProblem, Element};

/// A `configuration` element, with the time at which its rules are evaluated.
pub(super) struct CibDocument<'a> {
    configuration: &'a Element,
    /// The elements by their names and ids.
    index: BTreeMap<(&'a str, &'a str), &'a Element>,
    now: &'a ZonedDateTime,
    has_read_time: Cell<bool>,
}

impl<'a> CibDocument<'a> {
    pub(super) fn new(configuration: &'a Element, now: &'a ZonedDateTime) -> Self {
        let mut index = BTreeMap::new();
        let mut pending = vec![configuration];
        while let Some(element) = pending.pop() {
            if let Some(id) = element.attribute("id") {
                index.entry((element.name.as_str(), id)).or_insert(element);
            }
            pending.extend(element.children.iter().rev());
        }
        Self { configuration, index, now, has_read_time: Cell::new(false) }
    }

    pub(super) fn section(&self, name: &'static str) -> Option<&'a Element> {
        self.configuration.named(name).next()
    }

    /// Returns the children of a section that have the element name `name`.
    pub(super) fn entries(&self, section: &'static str, name: &'static str) -> Vec<&'a Element> {
        self.configuration.named(section).flat_map(|section| section.named(name)).collect()
    }

    pub(super) fn find(&self, name: &str, id: &str) -> Option<&'a Element> {
        self.index.get(&(name, id)).copied()
    }

    /// Returns the element that an `id-ref` stands for, or else the element itself.
    pub(super) fn resolve(&self, element: &'a Element) -> Result<&'a Element, ConfigError> {
        let Some(id) = element.attribute("id-ref") else { return Ok(element) };
        self.find(&element.name, id)
            .ok_or_else(|| ConfigProblem::BrokenReference(id.to_owned()).in_element(element))
    }

    /// Returns the time of the evaluation, and records that the result depends on it.
    pub(super) fn now(&self) -> &ZonedDateTime {
        self.has_read_time.set(true);
        self.now
    }

    pub(super) fn has_read_time(&self) -> bool {
        self.has_read_time.get()
    }
}
