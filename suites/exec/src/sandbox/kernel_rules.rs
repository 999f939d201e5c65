//! The rules of Landlock, with which a process gives up rights for itself and for all that it starts.
//!
//! Mounts can hide only what exists when they are made. These rules also cover a socket that appears later, and
//! signals, but only on a kernel that is new enough.

use std::ffi::OsString;
use std::io;
use std::os::fd::OwnedFd;

use landlock::{
    ABI, Access, AccessFs, CompatLevel, Compatible, Ruleset, RulesetAttr, RulesetCreated, RulesetCreatedAttr,
    RulesetError, Scope, path_beneath_rules,
};
use serde::{Deserialize, Serialize};

use crate::namespaces::step;

/// The newest rights that [`FileRules`] takes away. An older kernel enforces those that it knows.
const NEWEST: ABI = ABI::V9;

const CUTTING_OFF: &str = "isolating the sandbox from other processes";

/// The only files that a process may use. Each path stands for all that is below it.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(super) struct FileRules {
    /// The folders whose names may be listed.
    pub(super) listed: Vec<OsString>,
    pub(super) readable: Vec<OsString>,
    pub(super) writable: Vec<OsString>,
    /// Whether the process may still signal the processes outside.
    pub(super) may_signal: bool,
}

impl FileRules {
    /// Returns whether this kernel can enforce such rules (Linux 5.13).
    pub(super) fn are_supported() -> bool {
        strict_rules().handle_access(AccessFs::from_all(ABI::V1)).and_then(Ruleset::create).is_ok()
    }

    pub(super) fn enforce(&self) -> io::Result<()> {
        step("restricting the access to files", self.try_enforce())
    }

    fn try_enforce(&self) -> Result<(), RulesetError> {
        let mut rules = strict_rules()
            .handle_access(AccessFs::from_all(ABI::V1))?
            .set_compatibility(CompatLevel::BestEffort)
            .handle_access(AccessFs::from_all(NEWEST))?;
        if !self.may_signal {
            rules = rules.scope(Scope::Signal)?;
        }
        rules
            .create()?
            .add_rules(path_beneath_rules(&self.listed, AccessFs::ReadDir))?
            .add_rules(path_beneath_rules(&self.readable, AccessFs::from_read(NEWEST)))?
            .add_rules(path_beneath_rules(&self.writable, AccessFs::from_all(NEWEST)))?
            .restrict_self()
            .map(drop)
    }
}

/// Keeps this process from connecting to the Unix sockets outside other than `allowed`, and from sending signals there
/// unless it `may_signal`, as far as the kernel can. The process must have all rights in its user namespace.
pub(super) fn cut_off(allowed: &[OsString], may_signal: bool) -> io::Result<()> {
    // Programs such as ping keep their capabilities.
    let enforce = |rules: RulesetCreated| rules.no_new_privs(false).restrict_self().map(drop);
    step(CUTTING_OFF, outside_rules(allowed, may_signal).and_then(|rules| rules.map_or(Ok(()), enforce)))
}

/// Returns the rules of [`cut_off`] for another process to enforce, unless the kernel has none of them.
pub(super) fn rules_to_cut_off(allowed: &[OsString], may_signal: bool) -> io::Result<Option<OwnedFd>> {
    Ok(step(CUTTING_OFF, outside_rules(allowed, may_signal))?.and_then(Into::into))
}

fn outside_rules(allowed: &[OsString], may_signal: bool) -> Result<Option<RulesetCreated>, RulesetError> {
    let scope =
        if may_signal { Scope::AbstractUnixSocket.into() } else { Scope::Signal | Scope::AbstractUnixSocket };
    let scopes = || strict_rules().scope(scope);
    // Any rule about files also forbids moving a file to another folder, unless `Refer` is granted.
    let sockets = scopes().and_then(|rules| rules.handle_access(AccessFs::ResolveUnix | AccessFs::Refer));
    match (sockets, scopes()) {
        (Ok(rules), _) => rules
            .create()?
            .add_rules(path_beneath_rules(["/"], AccessFs::Refer))?
            .add_rules(path_beneath_rules(allowed, AccessFs::ResolveUnix))
            .map(Some),
        (Err(_), Ok(rules)) => rules.create().map(Some),
        (Err(_), Err(_)) => Ok(None),
    }
}

fn strict_rules() -> Ruleset {
    Ruleset::default().set_compatibility(CompatLevel::HardRequirement)
}
