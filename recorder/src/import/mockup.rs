//! Mockups and crawls of Redfish services: DMTF's layout (DSP2043), and the other forms in which people publish them.
//!
//! `files` reads the bytes, and `documents` finds the resources in them. `service` chooses those of one service, `placing`
//! gives each its address, and `completion` adds what a client needs to reach them.

pub(crate) mod address;
mod completion;
mod documents;
mod files;
pub(crate) mod masking;
mod placing;
pub(crate) mod remarks;
mod service;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::Path;

use fencelab_transcript::scan::SecretScan;
use serde_json::Value;

pub use files::recognise;
use remarks::{Remark, Remarks};

/// The copyright property that DMTF's files add to each resource.
const COPYRIGHT: &str = "@Redfish.Copyright";

/// A snapshot of all resources of a Redfish service.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RedfishMockup {
    /// Resources by their address, which has no slash at its end.
    pub resources: BTreeMap<String, Value>,
    /// The copyright notice in its files.
    pub credit: Option<String>,
    /// Warnings for the user.
    pub warnings: Vec<String>,
}

/// Why a mockup could not be read.
#[derive(Debug, thiserror::Error)]
pub enum MockupError {
    /// The folder or the archive cannot be read.
    #[error("{0}")]
    Unreadable(#[from] std::io::Error),
    /// The file is not a readable ZIP archive.
    #[error("the archive cannot be read: {0}")]
    Archive(#[from] zip::result::ZipError),
    /// No resource is the root of a service.
    #[error(
        "it holds no recording. It is no Redfish mockup either, because no file has a resource whose `@odata.id` \
         begins with /redfish/v1"
    )]
    NoService,
    /// There is no resource, and these files cannot be parsed.
    #[error("the mockup contains invalid JSON; correct {0}")]
    Damaged(String),
    /// A value has a byte that is not valid in the encoding of its file.
    #[error("{file}:{line}: {}", fencelab_base::encoding::INVALID_BYTE)]
    InvalidByte {
        /// The name of the file within the mockup.
        file: String,
        /// The number of the line, from 1.
        line: usize,
    },
    /// There are several services, for example in DMTF's own bundle.
    #[error("the mockup contains {} Redfish services; import one of these folders: {}", .0.len(), .0.join(", "))]
    Several(Vec<String>),
    /// One file holds the roots of several services.
    #[error("{0} contains several Redfish services; save each service in a separate file")]
    SeveralInFile(String),
    /// The check after masking failed.
    #[error("the secret `{0}` could not be masked in {1}; remove it from that resource")]
    Secret(String, String),
    /// It exceeds a limit.
    #[error("{0}, which is the limit for a mockup; remove logs and schemas from it")]
    TooLarge(String),
}

/// Reads a folder, a ZIP archive, or one file with many resources. The given secrets are masked, and so are those that the
/// resources name.
///
/// # Errors
/// The mockup cannot be read, or does not hold exactly one service. A file that is not JSON only causes a
/// warning.
pub fn read(path: &Path, secrets: &SecretScan) -> Result<RedfishMockup, MockupError> {
    let mut remarks = Remarks::default();
    let mut found = Vec::new();
    files::read(path, &mut |name, bytes| found.push(documents::read(name, bytes, &mut remarks)))?;
    let mut found = Vec::from_iter(found.into_iter().collect::<Result<Vec<_>, _>>()?.into_iter().flatten());
    let mut credit = None;
    for document in &mut found {
        // A real service does not send this property.
        let notice = document.value.as_object_mut().and_then(|fields| fields.shift_remove(COPYRIGHT));
        credit = credit.or_else(|| Some(notice?.as_str()?.to_owned()));
    }
    let mut resources = placing::place(service::choose(found, &mut remarks)?, &mut remarks);
    if resources.is_empty() {
        return Err(remarks.damage().map_or(MockupError::NoService, MockupError::Damaged));
    }
    completion::complete(&mut resources, &mut remarks);
    let (review, leaks) = masking::mask(&mut resources, secrets);
    if let Some(leak) = leaks.into_iter().next() {
        return Err(MockupError::Secret(leak.secret, leak.address));
    }
    let links = address::links_between(resources.values());
    for link in links.iter().filter(|link| !resources.contains_key(*link)) {
        remarks.add(Remark::Dangling, link);
    }
    let warnings = remarks.lines().chain(review.lines()).collect();
    Ok(RedfishMockup { resources, credit, warnings })
}
