//! What a report says about the source of agents: which lines ran, and where the cause of a finding is.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};

/// One source file of an agent or of its library, with the lines that ran.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct SourceCoverage {
    /// Its path. For a checkout, that of the template.
    pub path: String,
    /// Whether agents load it as a library.
    pub library: bool,
    /// The labels of the agents that consist of it.
    pub agents: Vec<String>,
    /// Its text.
    pub text: String,
    /// Its statements, in the order of the text.
    pub statements: Vec<StatementCoverage>,
}

/// One statement, and whether it ran.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct StatementCoverage {
    /// Its first line, from 1. Several statements may share a line.
    pub line: u32,
    /// The function that it belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub function: Option<String>,
    /// Whether any case ran it.
    pub ran: bool,
    /// Whether each of its branches was taken. A condition has two: true, then false.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub branches: Vec<bool>,
    /// Whether it differs from the earlier version, in a comparison.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub changed: bool,
}

/// An agent whose lines cannot be followed.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct UnknownCoverage {
    /// The label of the agent.
    pub agent: String,
    /// Why not, such as `it is neither Python nor bash`.
    pub reason: String,
}

/// A line of a change that a comparison has not tested.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct UnreachedLine {
    /// The path of the file in the tested version.
    pub path: String,
    /// The line there, from 1. For a removed statement, the line before its place.
    pub line: u32,
    /// What is missing.
    pub gap: ReachGap,
    /// The text of the line, without its indentation. For a removed statement, that of the earlier version.
    pub text: String,
}

/// What no case has done with a changed line.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReachGap {
    /// No case ran it.
    NeverRan,
    /// Its condition was never true.
    NeverTrue,
    /// Its condition was never false.
    NeverFalse,
    /// It was removed, and no case ran it in the earlier version.
    RemovedUnseen,
    /// The lines of this file cannot be followed, so nothing is known.
    NotFollowed,
}

impl ReachGap {
    /// Returns the words that follow the place of the line in a sentence.
    pub fn describe(self) -> &'static str {
        match self {
            ReachGap::NeverRan => "was changed, and never ran",
            ReachGap::NeverTrue => "was changed, and its condition was never true",
            ReachGap::NeverFalse => "was changed, and its condition was never false",
            ReachGap::RemovedUnseen => "was removed, and never ran in the earlier version",
            ReachGap::NotFollowed => "is in a changed program whose lines cannot be traced",
        }
    }
}

/// The line at which the result of a finding was decided.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct SourcePlace {
    /// The path of the file. For a checkout, that of the template.
    pub path: String,
    /// The line, from 1.
    pub line: u32,
    /// The function that it belongs to.
    pub function: Option<String>,
    /// Whether the file is a library, and not the agent itself.
    pub library: bool,
    /// A checksum of the file. Copies of one agent under several names have the same.
    pub checksum: String,
    /// The line with the one before and the one after it, each with its number.
    pub context: Vec<(u32, String)>,
    /// A checksum of the line alone, without its layout. It recognises the line in another release.
    #[serde(default)]
    pub statement: String,
    /// Why this line is named. Reports before format 1.10 guessed their lines.
    #[serde(default)]
    pub evidence: Option<LineEvidence>,
}

/// What shows that a line has caused a finding.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "`describe` explains each")]
pub enum LineEvidence {
    Traceback,
    State,
    Branch,
    Wait,
    Secret,
    Change,
    ControlCase,
    Compiler,
    End,
}

impl LineEvidence {
    /// Returns the evidence in words.
    pub fn describe(self) -> &'static str {
        match self {
            LineEvidence::Traceback => "the traceback names this line",
            LineEvidence::State => {
                "this line returns the wrong state, and forcing it to return the other state removes the \
                 finding"
            }
            LineEvidence::Branch => "forcing this decision the other way removes the finding",
            LineEvidence::Wait => "the agent was waiting here when it was killed",
            LineEvidence::End => "the script exited successfully after this line",
            LineEvidence::Secret => "no other line of the agent uses the secret in this way",
            LineEvidence::Change => {
                "this is the last changed line that ran before the two versions behaved differently"
            }
            LineEvidence::Compiler => "compiling the file shows the error, without running the agent",
            LineEvidence::ControlCase => "the run hit this known bug, and showed no other problem",
        }
    }
}

impl SourcePlace {
    /// Returns the name of the file without its folder.
    pub fn file_name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or(&self.path)
    }
}

/// How real the condition of a finding is.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ConditionBasis {
    /// A recording or a public report shows it on real hardware of this product.
    Seen,
    /// It was seen on real hardware, but not on this product.
    SeenElsewhere,
    /// A specification or a vendor's manual describes it.
    Documented,
    /// Nothing rules it out, but no device is known to do it.
    Possible,
}

impl ConditionBasis {
    /// Returns 0 for the most real basis. Findings are sorted by it, and a case is as real as its least real part.
    fn rank(self) -> u8 {
        match self {
            ConditionBasis::Seen => 0,
            ConditionBasis::Documented => 1,
            // It has no source for this product.
            ConditionBasis::SeenElsewhere => 2,
            ConditionBasis::Possible => 3,
        }
    }
}

impl Ord for ConditionBasis {
    fn cmp(&self, other: &Self) -> Ordering {
        self.rank().cmp(&other.rank())
    }
}

impl PartialOrd for ConditionBasis {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
