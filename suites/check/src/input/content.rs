//! Says which input of a check a file holds, for callers that must not overwrite one.

use std::io::{self, Read};

use fencelab_base::encoding::to_utf8;
use regex::regex;

use super::InputError;
use super::draft::InputDraft;
use super::paste::{self, TextContent};
use super::stream::{self, StreamContent};

/// A file is judged by this much of its start, because a log may have any size.
const START_BYTES: u64 = 1 << 20;
/// The name of the text in remarks, which nobody reads here.
const SOURCE: &str = "the file";

/// The start of a file after decompression.
#[derive(Debug)]
pub enum FileStart {
    /// A tar file, such as a cluster report.
    Archive,
    /// The first bytes of any other file.
    Bytes(Vec<u8>),
}

impl FileStart {
    /// Reads the start of a file, which may be compressed.
    ///
    /// # Errors
    /// It cannot be read or unpacked.
    pub fn read(file: impl Read) -> io::Result<Self> {
        let StreamContent::Text(text) = stream::open(file)? else { return Ok(Self::Archive) };
        let mut bytes = Vec::new();
        text.take(START_BYTES).read_to_end(&mut bytes)?;
        Ok(Self::Bytes(bytes))
    }
}

/// A kind of text that a check reads.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ClusterText {
    /// A CIB, even a damaged one.
    Cib,
    /// Settings, a cluster.conf of cman, or the commands or the output of pcs and crmsh.
    Configuration,
    /// A log, even one without a line about fencing.
    Log,
}

impl ClusterText {
    /// Returns the kind of a text, if a check would read it.
    #[must_use]
    pub fn recognise(start: &[u8]) -> Option<Self> {
        let text = to_utf8(start);
        let text = String::from_utf8_lossy(&text);
        let root =
            regex!(r"^\s*(?:<\?[^>]*>\s*|<!--(?s:.*?)-->\s*|<![^>]*>\s*)*<(?:cib|configuration)[\s/>]");
        if root.is_match(&text) {
            return Some(Self::Cib);
        }

        if regex!(r"^\s*(?:<\?[^>]*>\s*|<!--(?s:.*?)-->\s*)*<cluster\s").is_match(&text) {
            return Some(Self::Configuration);
        }

        let mut draft = InputDraft::default();
        let lines = text.lines().filter(|line| !line.trim().is_empty());
        let (logged, others): (Vec<&str>, Vec<&str>) =
            lines.partition(|line| draft.offer_log_line(SOURCE, line) || is_timed_sentence(line));
        if logged.len() > others.len() {
            return Some(Self::Log);
        }

        match paste::read_stream(&mut InputDraft::default(), SOURCE, start) {
            Ok(TextContent::Used) if !logged.is_empty() && !has_configuration(&others) => Some(Self::Log),
            Ok(TextContent::Used | TextContent::Harmless) | Err(InputError::TooLong) => {
                Some(Self::Configuration)
            }
            Ok(TextContent::Unknown) | Err(_) => None,
        }
    }
}

/// Returns whether words follow a time. The rows of a table of measurements begin with a time, too.
fn is_timed_sentence(line: &str) -> bool {
    paste::has_time(line) && line.split_whitespace().count() > 2
}

fn has_configuration(lines: &[&str]) -> bool {
    let content = paste::read_stream(&mut InputDraft::default(), SOURCE, lines.join("\n").as_bytes());
    matches!(content, Ok(TextContent::Used))
}
