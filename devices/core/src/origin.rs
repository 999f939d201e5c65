//! Where an answer comes from. A verdict can be no more certain than the answers that it rests on.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The origin of one answer of a device.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum AnswerOrigin {
    /// The real device has answered this request.
    Recorded,
    /// It follows from the recording of another plug, or from the standard of the protocol.
    Generalised,
    /// The device is no draft, so the author of its description vouches for the answer.
    Described,
    /// A fault has acted on it.
    Injected,
    /// Nothing shows what the real device answers.
    Invented(Invention),
}

impl AnswerOrigin {
    pub(crate) const UNKNOWN_REQUEST: Self = Self::Invented(Invention::UnknownRequest);

    /// Returns what was invented, if anything was.
    #[must_use]
    pub fn invention(self) -> Option<Invention> {
        match self {
            Self::Invented(invention) => Some(invention),
            Self::Recorded | Self::Generalised | Self::Described | Self::Injected => None,
        }
    }
}

/// Something that a draft has to make up, because its recordings do not show it.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Invention {
    /// The refusal of a request that the draft does not know.
    UnknownRequest,
    /// That a plug does not exist. The wording is known, but the real device may have more plugs.
    UnknownPlug,
    /// The wording of the answer for a plug that does not exist.
    MissingPlug,
    /// The wording of the answer to a wrong login.
    RefusedLogin,
    /// The acceptance of a wrong login.
    UncheckedLogin,
    /// What an account without rights may see.
    NoRights,
    /// The answers with other numbers or names of plugs.
    Shape,
    /// A state in a fixed text, which was true only during the recording.
    FrozenState,
    /// That a request switches nothing, although it reads like a power command. Only its answer was recorded.
    UnknownEffect,
    /// That a plug which is off stays off after a cycle. Many devices switch it on.
    CycleWhileOff,
    /// The answer to a read that was recorded only after a write which has not happened. It may show the effect of that write.
    ReadWithoutWrite,
}

/// A part of a login. It is an entry of `unchecked-login`.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq)]
#[serde(rename_all = "kebab-case")]
pub enum LoginPart {
    /// The name of the user.
    User,
    /// The password, or a key in its place.
    Password,
}

/// A kind of case that a draft cannot judge. It is an entry of `left-out`.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum LeftOut {
    /// The plugs that were not switched during the recording.
    OtherPlugs,
    /// Wrong logins, and the end of sessions.
    Login,
    /// The action `list`.
    List,
    /// The action `list-status`.
    ListStatus,
}

impl LeftOut {
    /// Returns its name in `device.toml`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::OtherPlugs => "other-plugs",
            Self::Login => "login",
            Self::List => "list",
            Self::ListStatus => "list-status",
        }
    }

    /// Returns it as a part of a sentence.
    #[must_use]
    pub fn describe(self) -> &'static str {
        match self {
            Self::OtherPlugs => "other plugs",
            Self::Login => "wrong logins",
            Self::List => "`list`",
            Self::ListStatus => "`list-status`",
        }
    }
}

/// The refusals whose wording a description or a standard gives.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct KnownRefusals {
    /// That of any request for a plug that does not exist.
    pub missing_plug: bool,
    /// That of a wrong login.
    pub wrong_login: bool,
    /// Those that an account without rights gets.
    pub no_rights: bool,
}

impl KnownRefusals {
    pub(crate) const STANDARD: Self = Self { missing_plug: true, wrong_login: true, no_rights: true };
}

/// What the recordings of a learnt device show.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Draft {
    /// The recorded actions, each with its plug if the mark names one.
    pub actions: BTreeSet<(String, Option<String>)>,
    /// The refusals that it need not invent.
    pub refusals: KnownRefusals,
    /// Whether an experiment has shown that the agent reads the state where the description shows it.
    pub(crate) is_state_proved: bool,
    /// The recorded requests of SNMP and Redfish, whose descriptions do not say what the device lacks.
    pub(crate) requests: BTreeSet<String>,
}

impl Draft {
    /// Returns whether an action was recorded, for this plug or for the whole device.
    #[must_use]
    pub fn has_action(&self, action: &str, plug: &str) -> bool {
        self.actions.iter().any(|(name, named)| name == action && named.as_ref().is_none_or(|it| it == plug))
    }

    /// Returns the origin of the answer to a wrong login.
    pub(crate) fn refused_login(&self) -> AnswerOrigin {
        if self.refusals.wrong_login {
            AnswerOrigin::Generalised
        } else {
            AnswerOrigin::Invented(Invention::RefusedLogin)
        }
    }

    pub(crate) fn has_plug(&self, plug: &str) -> bool {
        self.actions.iter().any(|(_, named)| named.as_deref() == Some(plug))
    }
}
