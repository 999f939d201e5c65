//! Compares the files of which each node has its own copy. Only one copy is used, so the others must agree with it.

use std::collections::BTreeMap;

use regex::regex;

use super::sbd;

/// A kind of file that should be the same on all nodes.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum NodeFile {
    Corosync,
    SbdSettings,
    /// The output of `sbd dump` for all disks of one node.
    SbdDump,
}

/// The copies that have been read.
#[derive(Default)]
pub(super) struct NodeFiles {
    /// The name and the settings of the first copy of each kind.
    first: BTreeMap<NodeFile, (String, Vec<String>)>,
    pub(super) differing: Vec<[String; 2]>,
}

impl NodeFile {
    pub(super) fn from_name(name: &str) -> Option<Self> {
        match name {
            "corosync.conf" => Some(Self::Corosync),
            "sbd" => Some(Self::SbdSettings),
            _ => None,
        }
    }

    /// Returns the settings of a copy, without its layout and without what only names its own node.
    fn settings(self, text: &str) -> Vec<String> {
        let without_blanks = |line: &str| String::from_iter(line.split_whitespace());
        let mut settings = match self {
            Self::Corosync => {
                let is_own = regex!(r"^(?:#|$|bindnetaddr:)");
                return text.lines().map(without_blanks).filter(|line| !is_own.is_match(line)).collect();
            }
            Self::SbdSettings => {
                let mut variables = sbd::read_variables(text);
                // pcs gives each node its own name with `-n`.
                if let Some(flags) = variables.get_mut("SBD_OPTS") {
                    *flags = without_blanks(&regex!(r"(?:^|\s)-n\s*\S+").replace_all(flags, ""));
                }
                variables.retain(|_, value| !value.is_empty());
                Vec::from_iter(variables.iter().map(|(name, value)| format!("{name}={value}")))
            }
            Self::SbdDump => {
                text.lines().map(without_blanks).filter(|it| it.starts_with("Timeout(")).collect()
            }
        };
        settings.sort();
        settings.dedup();
        settings
    }
}

impl NodeFiles {
    pub(super) fn add(&mut self, kind: NodeFile, name: &str, text: &str) {
        let settings = kind.settings(text);
        // A node on which `sbd dump` has failed shows nothing about the disks.
        if kind == NodeFile::SbdDump && settings.is_empty() {
            return;
        }

        let (first_name, first) =
            self.first.entry(kind).or_insert_with(|| (name.to_owned(), settings.clone()));
        if *first != settings {
            self.differing.push([first_name.clone(), name.to_owned()]);
        }
    }
}
