//! Calls an agent on a real device for `fencelab new`, watches the other plugs, and restores the spare ones.
//!
//! A [`plan`] lists what the [`folder`] still lacks for an [`agent`]. Only [`session::record`] plays it. The program supplies the two
//! things that a session cannot do itself: an [`AgentCaller`](call::AgentCaller) and a [`SessionUser`](user::SessionUser).

#![allow(missing_docs, reason = "only the program uses this crate")]

pub mod agent;
pub mod call;
mod error;
pub mod folder;
mod listing;
pub mod options;
pub mod plan;
pub mod plug;
mod plug_places;
mod requests;
pub mod session;
pub mod user;
mod watch;

pub use error::Error;
