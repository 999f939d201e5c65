//! Pacemaker's configuration, the CIB. Nothing in this library does I/O; `docs/stack/cib.md` describes the program.

pub mod acl;
pub mod cman;
mod digest;
pub mod edit;
mod element;
mod error;
pub mod ldap;
pub mod patch;
mod secret;
mod text;
pub mod xpath;

pub use element::{Element, Place, is_name, is_true};
pub use error::{Error, Kind, Result};
pub use secret::is_secret;
