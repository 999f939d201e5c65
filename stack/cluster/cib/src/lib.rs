//! Pacemaker's configuration, the CIB. Only [`load`] does I/O; `stack/cluster/cib/README.md` describes the program.

pub mod acl;
pub mod agent;
pub mod cman;
mod digest;
pub mod edit;
mod element;
mod encoding;
mod error;
pub mod hardware;
mod index;
pub mod ldap;
pub mod load;
pub mod patch;
mod secret;
mod text;
mod version;
pub mod xpath;

pub use element::{Element, ElementPosition, is_name, is_true};
pub use encoding::decode_xml;
pub use error::{CibErrorKind, Error, Result};
pub use secret::{is_secret, secrets_in};
pub use version::COUNTERS;
