//! Reads what administrators have: a CIB, the output of pcs and crmsh, commands, settings, logs and reports.
//!
//! [`InputReader`] decides what a file is. `report` takes the files of a report, and `paste` splits a text into its
//! parts. The reader of each part adds what it understands to one `draft`, which becomes the [`CheckInput`].

mod cib;
mod commands;
mod content;
mod corosync;
mod crm;
mod draft;
mod edit;
mod harmless;
mod indirect;
mod local;
mod node_files;
mod nodes;
mod paste;
mod pcs;
mod relations;
mod report;
mod rule;
mod sbd;
mod split_passwords;
mod status;
mod status_xml;
mod stream;
mod words;
mod xml;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use fencelab_cib::Element;

use crate::{Acceptance, ClusterTool, InputGaps, LogCollector};
pub use content::{ClusterText, FileStart};
use draft::InputDraft;
pub(crate) use edit::apply_changes;
use paste::TextContent;
use report::ReportFiles;
pub(crate) use rule::has_unread;
use stream::StreamContent;

/// An error in reading the input of a check.
#[derive(Debug, thiserror::Error)]
pub enum InputError {
    /// It cannot be read or unpacked.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// It is a damaged XML document.
    #[error(transparent)]
    Document(#[from] fencelab_cib::Error),
    /// It is an XML document, but not a CIB.
    #[error(
        "the XML's root element is <{0}>, so it is not a whole CIB; save the CIB with `pcs cluster cib FILE` or `cibadmin --query`"
    )]
    NotCib(String),
    /// It is an archive or folder without a CIB or a log.
    #[error("it contains no cib.xml and no cluster log; pass the files themselves, or a cluster report")]
    NoCib,
    /// It is a text without anything that the check reads.
    #[error(
        "the input contains no cluster configuration and no cluster log; pass the output of `pcs config`, \
         `crm configure show` or `cibadmin --query`"
    )]
    NotRecognised,
    /// It has more statements than the limit.
    #[error("the input has more than {} lines of configuration; pass the CIB as XML", paste::STATEMENTS_MAX)]
    TooLong,
    /// This machine has no CIB.
    #[error(
        "this machine has no CIB; run the check on a cluster node, or name files (`-` is standard input)"
    )]
    NoLocalCib,
    /// A file of a report or of this machine cannot be read.
    #[error("{}: {error}", path.display())]
    InReport {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        error: Box<InputError>,
    },
}

impl InputError {
    fn in_file(path: &Path, error: impl Into<Self>) -> Self {
        Self::InReport { path: path.to_owned(), error: Box::new(error.into()) }
    }
}

/// The input of a check: the configuration files of a cluster.
#[derive(Debug, Default)]
pub struct CheckInput {
    /// The CIB, unless there are only logs.
    pub cib: Option<Element>,
    /// Whether the CIB was made from a part of the configuration, so that what it lacks may still exist.
    pub is_fragment: bool,
    /// Whether it was read from the cluster node on which the check runs, so that the installed agents are the cluster's.
    pub is_of_this_node: bool,
    /// What the input does not show, and the lines that were not understood.
    pub gaps: InputGaps,
    /// The tool whose commands or output the input has.
    pub tool: Option<ClusterTool>,
    /// The variables of /etc/sysconfig/sbd.
    pub sbd_settings: Option<BTreeMap<String, String>>,
    /// The output of `sbd dump` for all disks.
    pub sbd_dump: Option<String>,
    /// The lines of logs.
    pub logs: LogCollector,
    /// The text of corosync.conf.
    pub corosync: Option<String>,
    /// Which files were used, which could not be, and what was assumed.
    pub remarks: Vec<String>,
    /// The findings that the plan must leave alone. [`CheckReport::accept`](crate::CheckReport::accept) marks them.
    pub accepted: Vec<Acceptance>,
}

impl CheckInput {
    /// Reads one file or folder. `-` is standard input.
    ///
    /// # Errors
    /// It holds nothing that can be checked.
    pub fn open(path: &Path) -> Result<Self, InputError> {
        let mut reader = InputReader::default();
        reader.add_path(path)?;
        reader.finish()
    }

    /// Reads a text or a tar file, which may be compressed.
    ///
    /// # Errors
    /// It holds nothing that can be checked.
    pub fn read(stream: impl Read) -> Result<Self, InputError> {
        let mut reader = InputReader::default();
        reader.add_stream("the input", stream)?;
        reader.finish()
    }
}

/// Makes one [`CheckInput`] of several files. Where they disagree, the later one counts.
#[derive(Default)]
pub struct InputReader {
    draft: InputDraft,
    has_content: bool,
    is_of_this_node: bool,
    corosync: Option<String>,
}

impl InputReader {
    /// Adds a file, or a folder that holds a report. `-` is standard input.
    ///
    /// # Errors
    /// It cannot be read, or is damaged.
    pub fn add_path(&mut self, path: &Path) -> Result<(), InputError> {
        if path == "-" {
            return self.add_stream("standard input", io::stdin());
        }
        if !path.is_dir() {
            return self.add_stream(&path.display().to_string(), File::open(path)?);
        }
        let mut files = ReportFiles::new(&mut self.draft);
        files.add_folder(path, Path::new(""))?;
        files.finish()?;
        self.has_content = true;
        Ok(())
    }

    /// Adds a text or a tar file, which may be compressed. `source` is its name in messages.
    ///
    /// # Errors
    /// It cannot be read, or is damaged.
    pub fn add_stream(&mut self, source: &str, stream: impl Read) -> Result<(), InputError> {
        let content = match stream::open(stream)? {
            StreamContent::Text(text) => paste::read_stream(&mut self.draft, source, text)?,
            StreamContent::Archive(archive) => {
                let mut files = ReportFiles::new(&mut self.draft);
                files.add_archive(archive, Path::new(""), 0)?;
                files.finish()?;
                TextContent::Used
            }
        };

        match content {
            TextContent::Used => self.has_content = true,
            TextContent::Harmless => {
                self.draft.remark(format!("The commands in {source} do not change fencing."))
            }
            TextContent::Unknown => {
                self.draft.skip(source, &"it contains no cluster configuration and no cluster log.")
            }
        }
        Ok(())
    }

    /// Adds the CIB, the settings and the logs of the cluster node on which this runs.
    ///
    /// # Errors
    /// This machine has no CIB, or it cannot be read.
    pub fn add_local_node(&mut self) -> Result<(), InputError> {
        local::read(&mut self.draft, Path::new("/"), &local::run)?;
        self.is_of_this_node = true;
        self.has_content = true;
        Ok(())
    }

    /// Sets the text of corosync.conf. It replaces any that the files hold.
    pub fn set_corosync(&mut self, text: String) {
        self.corosync = Some(text);
    }

    /// Returns all that was read.
    ///
    /// # Errors
    /// No file holds anything that can be checked.
    pub fn finish(mut self) -> Result<CheckInput, InputError> {
        if !self.has_content {
            return Err(InputError::NotRecognised);
        }
        if let Some(text) = self.corosync {
            self.draft.corosync.set_file(text, None);
        }
        Ok(CheckInput { is_of_this_node: self.is_of_this_node, ..self.draft.finish() })
    }
}
