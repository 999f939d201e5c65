//! Levels: the sets of devices that are tried for a node, one after another.

use std::collections::BTreeMap;

use regex::Regex;

use crate::Element;

/// The attributes of a node.
pub(crate) type Attributes = BTreeMap<String, String>;

/// Which nodes a level is for. The first kind that fits a node counts.
#[derive(Clone, Eq, Ord, PartialEq, PartialOrd)]
enum Target {
    Name(String),
    Pattern(String),
    Attribute(String, String),
}

/// All levels.
#[derive(Clone, Default, Eq, PartialEq)]
pub struct Topology(BTreeMap<(Target, u8), Vec<String>>);

fn key(level: &Element) -> Result<(Target, u8), &'static str> {
    let target = match ["target", "target-pattern", "target-attribute"].map(|name| level.get(name)) {
        ["", "", ""] => return Err("a level needs a target"),
        ["", "", name] => Target::Attribute(name.to_owned(), level.get("target-value").to_owned()),
        ["", pattern, _] => Regex::new(pattern)
            .map(|_| Target::Pattern(pattern.to_owned()))
            .map_err(|_| "the pattern of a level is no regular expression")?,
        [name, ..] => Target::Name(name.to_lowercase()),
    };
    Some((target, level.number("index")))
        .filter(|(_, index)| (1..=9).contains(index))
        .ok_or("the index of a level must be from 1 to 9")
}

impl Topology {
    /// Adds the devices of a `fencing-level` element to their level.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn add(&mut self, level: &Element) -> Result<(), &'static str> {
        let devices: Vec<String> = level
            .get("devices")
            .split([',', ' '])
            .filter(|name| !name.is_empty())
            .map(str::to_owned)
            .collect();
        if devices.is_empty() {
            return Err("a level needs a device");
        }
        self.0.entry(key(level)?).or_default().extend(devices);
        Ok(())
    }

    pub(crate) fn remove(&mut self, level: &Element) -> Result<(), &'static str> {
        key(level).map(|key| drop(self.0.remove(&key)))
    }

    pub(crate) fn levels(&self, node: &str, attributes: Option<&Attributes>) -> Vec<Vec<String>> {
        let chosen = self.0.keys().map(|(target, _)| target).find(|target| match target {
            Target::Name(name) => name.eq_ignore_ascii_case(node),
            Target::Pattern(pattern) => Regex::new(pattern).is_ok_and(|pattern| pattern.is_match(node)),
            Target::Attribute(name, value) => attributes.and_then(|all| all.get(name)) == Some(value),
        });
        self.0
            .iter()
            .filter(|((target, _), _)| Some(target) == chosen)
            .map(|(_, devices)| devices.clone())
            .collect()
    }
}
