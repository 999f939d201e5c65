//! Findings that the user has accepted. They stay in the report, but do not count for its verdict.

use std::fmt;
use std::str::FromStr;

use fencelab_base::spelling;

use crate::finding::{CheckFinding, FindingKind};
use crate::report::{CheckReport, CheckVerdict};

/// The findings of one kind that the user accepts, written as `KIND` or `KIND:NAME`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Acceptance {
    kind: FindingKind,
    /// The node or device that a finding must be about.
    name: Option<String>,
}

/// A word in an acceptance that names nothing. It is refused, because it would silently accept no finding.
#[derive(Debug, thiserror::Error)]
pub enum AcceptanceError {
    /// No kind has this name.
    #[error("{0:?} is not a kind of finding; {1}")]
    Kind(String, String),
    /// The report has no node or device of this name.
    #[error("{0:?} is not a node or fence device in this report; {1}")]
    Name(String, String),
}

/// Returns a hint that names the most similar word, or else all of them.
fn hint(word: &str, mut known: Vec<&str>) -> String {
    known.sort_unstable();
    known.dedup();
    match spelling::nearest(word, known.iter().copied(), 2) {
        Some(similar) => format!("did you mean {similar:?}?"),
        None => format!("choose one of {known:?}"),
    }
}

impl FromStr for Acceptance {
    type Err = AcceptanceError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (word, name) = text.split_once(':').map_or((text, None), |(kind, name)| (kind, Some(name)));
        let Some(kind) = FindingKind::ALL.iter().find(|kind| kind.name() == word) else {
            let names = FindingKind::ALL.iter().map(|kind| kind.name()).collect();
            return Err(AcceptanceError::Kind(word.to_owned(), hint(word, names)));
        };
        Ok(Self { kind: *kind, name: name.map(str::to_owned) })
    }
}

impl fmt::Display for Acceptance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind.name())?;
        if let Some(name) = &self.name {
            write!(f, ":{name}")?;
        }
        Ok(())
    }
}

impl Acceptance {
    pub(crate) fn covers(&self, finding: &CheckFinding) -> bool {
        finding.kind == self.kind
            && self
                .name
                .as_ref()
                .is_none_or(|name| finding.nodes.contains(name) || finding.devices.contains(name))
    }
}

impl CheckReport {
    /// Marks the findings that the user accepts, and draws the verdict from the others.
    ///
    /// # Errors
    /// The acceptance names a node or device that is not in the report.
    pub fn accept(&mut self, acceptance: &Acceptance) -> Result<(), AcceptanceError> {
        let routes = self.nodes.iter().flat_map(|node| &node.routes);
        let names = (self.nodes.iter().map(|node| &node.name))
            .chain(routes.flat_map(|route| &route.devices).map(|device| &device.id))
            .chain(self.findings.iter().flat_map(|finding| finding.nodes.iter().chain(&finding.devices)));
        let names: Vec<_> = names.map(String::as_str).collect();
        if let Some(name) = acceptance.name.as_deref()
            && !names.contains(&name)
        {
            return Err(AcceptanceError::Name(name.to_owned(), hint(name, names)));
        }
        if !self.findings.iter().any(|finding| acceptance.covers(finding)) {
            self.remarks.push(format!("--accept names {acceptance}, but there is no such finding."));
            return Ok(());
        }
        for finding in &mut self.findings {
            finding.accepted |= acceptance.covers(finding);
        }
        self.findings.sort_by_key(|finding| finding.accepted);
        self.verdict = CheckVerdict::from_findings(&self.findings);
        self.link_causes();
        Ok(())
    }
}
