//! Whether a run tests a fence agent or a user's own command. Reports take their nouns from here.
//!
//! A text that cannot know the kind, such as the evidence of a checker, names the action instead of the program.

use crate::model::promise::CommandPromise;
use crate::model::property::Property;
use crate::model::source_report::LineEvidence;

/// The kind of program that is tested.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum SubjectKind {
    /// A fence agent, which switches the nodes of a cluster.
    Agent,
    /// A user's own script or command, which switches a server.
    Command,
}

impl SubjectKind {
    /// Returns the kind of a program that has this promise. Only a command has one.
    pub fn from_promise(promise: Option<CommandPromise>) -> Self {
        if promise.is_some() { Self::Command } else { Self::Agent }
    }

    /// Returns the kind of a recorded program. A transcript has only its name, and Pacemaker requires a prefix of agents.
    pub fn from_program_name(name: &str) -> Self {
        let file_name = name.rsplit('/').next().unwrap_or(name);
        if file_name.starts_with("fence_") { Self::Agent } else { Self::Command }
    }

    /// Returns what a sentence calls the program.
    pub fn noun(self) -> &'static str {
        match self {
            Self::Agent => "agent",
            Self::Command => "command",
        }
    }

    /// Returns what a dialogue calls the program. There, "command" would seem to mean the message.
    pub fn sender(self) -> &'static str {
        match self {
            Self::Agent => "agent",
            Self::Command => "client",
        }
    }

    /// Returns what a property requires of the program.
    pub fn requirement(self, property: Property) -> &'static str {
        match (self, property) {
            (Self::Command, Property::Bounded) => "the command ends by itself",
            (Self::Command, Property::EveryAction) => "the command works on a healthy device",
            (Self::Command, Property::NoFalseOff) => "the command never reports a false success",
            _ => property.description(),
        }
    }

    /// Says why a line of the program is blamed for a finding.
    pub fn line_evidence(self, evidence: LineEvidence) -> &'static str {
        match (self, evidence) {
            (Self::Command, LineEvidence::Wait) => "the command was waiting here when it was killed",
            _ => evidence.describe(),
        }
    }
}
