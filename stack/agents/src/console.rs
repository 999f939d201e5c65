//! The agents for devices with a console, which is a command line or a set of menus over telnet or SSH.
//!
//! All of them read the console in the same way ([`terminal`]) and log in in the same way ([`login`]). They
//! differ in their commands and in how they parse the answers, which is mostly data. Each agent has a
//! [`kind::ConsoleKind`] with a [`dialect::ConsoleDialect`], and most dialects are tables of [`lines`]. Only menus and some
//! tables need code.
//!
//! Four rules keep the agents safe. Output is parsed only after the prompt has returned. Only the documented
//! word for off, in the row of the requested plug, counts as off ([`reading`]). A plug is checked before it
//! goes into a command, and quoted if a shell reads that command ([`plug`]). After anything unexpected, the
//! session is abandoned, so that late output is not taken for the answer to a later query ([`device`]).
//!
//! SSH host keys are not checked. ClusterLabs' agents do not check them either: they accept any key, or
//! `ssh_options` makes them do so. The key is logged, so that a change can be found afterwards.

mod description;
mod device;
mod dialect;
mod families;
mod kind;
mod kinds;
mod lines;
mod login;
mod pattern;
mod plug;
mod reading;
mod serial;
mod session;
mod settings;
mod ssh_options;
mod step;
mod talk;
mod terminal;
mod text;

pub(crate) use description::{NAMES, agent};
