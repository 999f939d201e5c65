//! Prepares recordings for publication: only what is understood or accepted stays in them.
//!
//! A [`Cleaning`] has three steps. A [`PrivacySurvey`] collects the values that are known to identify a site or a machine, and
//! each gets the same replacement in every file and every form. Then all that is left and not understood is listed as
//! [`UnknownText`], and is replaced unless the caller keeps it. Finally [`audit`] searches the result without using the code
//! that replaces, and what it finds is replaced, too.

pub mod audit;
mod cleaning;
mod documents;
mod edit;
mod escapes;
mod fru;
mod ipmi;
mod kind;
mod named;
mod needles;
mod replace;
mod shapes;
mod snmp;
mod snmp_index;
mod streams;
mod survey;
mod table;
#[cfg(test)]
mod tests;
mod unknown;
mod vocabulary;
mod words;

pub use cleaning::{CleanDocuments, Cleaning, RecordedDocument, Remainder};
pub use kind::{PrivateKind, PrivateValue};
pub use survey::PrivacySurvey;
pub use table::Replacement;
pub use unknown::{DeviceNeed, UnknownText};
pub use words::is_understood;
