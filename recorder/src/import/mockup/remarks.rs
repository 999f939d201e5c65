//! Collects what was left out of a mockup or added to it, and words it as one warning for each reason.

use std::collections::{BTreeMap, BTreeSet};

/// How many names a warning gives.
const EXAMPLES: usize = 5;
/// How many warnings about single lines are shown.
const WARNINGS_MAX: usize = 20;

/// Something that the user should know about a file or a resource.
#[derive(Clone, Copy, Debug)]
pub(super) enum Remark {
    NoJson,
    ErrorBody,
    Unplaced,
    OtherService,
    OtherVersion,
    Expanded,
    Paged,
    Absolute,
    MadeUp,
    Relisted,
    Dangling,
}

impl From<Remark> for &'static str {
    fn from(remark: Remark) -> Self {
        match remark {
            Remark::NoJson => "files that are not JSON are left out",
            Remark::ErrorBody => "errors that were saved in place of a resource are left out",
            Remark::Unplaced => "files that contain no resource with a known address are left out",
            Remark::OtherService => {
                "folders that are outside the service, or contain another service, are left out"
            }
            Remark::OtherVersion => "additional versions of a resource are left out",
            Remark::Expanded => {
                "these resources were extracted from other resources, which contain them in expanded form"
            }
            Remark::Paged => "paged collections are served as one page, with the members that were saved",
            Remark::Absolute => {
                "links that named a host now point to the emulated device, in these resources"
            }
            Remark::MadeUp => "these parent resources were missing or incomplete, so fencelab generated them",
            Remark::Relisted => {
                "these collections list members that were not saved, so they now list the saved members \
                 instead"
            }
            Remark::Dangling => "links point to resources that the mockup does not have",
        }
    }
}

/// The names of the files or resources to which each remark applies.
#[derive(Default)]
pub(crate) struct Remarks {
    names: BTreeMap<&'static str, BTreeSet<String>>,
    /// The warnings about single lines of files.
    warnings: Vec<String>,
}

impl Remarks {
    /// Notes a name under a remark, or under other words that say what has happened to it.
    pub(crate) fn add(&mut self, remark: impl Into<&'static str>, name: &str) {
        self.names.entry(remark.into()).or_default().insert(name.to_owned());
    }

    pub(super) fn add_warnings(&mut self, warnings: Vec<String>) {
        self.warnings.extend(warnings);
    }

    /// Returns what is wrong with the files that are no JSON, or `None` if there are none.
    pub(super) fn damage(&self) -> Option<String> {
        let files = self.names.get(<&str>::from(Remark::NoJson))?;
        let files: Vec<&str> = files.iter().take(EXAMPLES).map(String::as_str).collect();
        Some(self.line_warnings().fold(files.join(", "), |text, warning| text + "\n" + &warning))
    }

    fn line_warnings(&self) -> impl Iterator<Item = String> {
        let more = self.warnings.len().checked_sub(WARNINGS_MAX).filter(|more| *more > 0);
        let more = more.map(|more| format!("{more} more warnings about individual lines are not shown"));
        self.warnings.iter().take(WARNINGS_MAX).cloned().chain(more)
    }

    pub(crate) fn lines(&self) -> impl Iterator<Item = String> {
        self.line_warnings().chain(self.names.iter().map(|(words, names)| {
            let examples: Vec<&str> = names.iter().take(EXAMPLES).map(String::as_str).collect();
            let more = if names.len() > EXAMPLES { ", …" } else { "" };
            format!("{words} ({}): {}{more}", names.len(), examples.join(", "))
        }))
    }
}
