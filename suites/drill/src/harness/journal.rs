//! Collects the timeline of a cluster.
//!
//! The dummy services of all nodes append to one file, so the order of their lines is exact however late they are read.
//! That file is in memory, because each verdict rests on it and the disk of the logs may be full.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::time::Instant;

use crate::{NodeChange, TimelineEntry};

pub(super) struct Journal {
    file: File,
    /// The beginning of a line that is still being written.
    unread: Vec<u8>,
    started: Instant,
    pub(super) entries: Vec<TimelineEntry>,
}

impl Journal {
    pub(super) fn create(path: &Path) -> io::Result<Self> {
        File::create(path)?;
        Ok(Self { file: File::open(path)?, unread: Vec::new(), started: Instant::now(), entries: Vec::new() })
    }

    /// Returns the seconds since the cluster was made.
    pub(super) fn now(&self) -> f64 {
        self.started.elapsed().as_secs_f64()
    }

    /// Adds the lines that the nodes have written.
    pub(super) fn read(&mut self) -> io::Result<()> {
        self.file.read_to_end(&mut self.unread)?;
        let Some(end) = self.unread.iter().rposition(|byte| *byte == b'\n') else { return Ok(()) };

        let now = self.now();
        let bytes = Vec::from_iter(self.unread.drain(..=end));
        self.entries.extend(
            String::from_utf8_lossy(&bytes).lines().filter_map(|line| TimelineEntry::parse(now, line)),
        );
        Ok(())
    }

    /// Adds a change that the harness has made, after all that the nodes have written before it.
    pub(super) fn record(&mut self, node: &str, change: NodeChange, subject: &str) -> io::Result<()> {
        self.read()?;
        let entry =
            TimelineEntry { seconds: self.now(), node: node.to_owned(), change, subject: subject.to_owned() };
        self.entries.push(entry);
        Ok(())
    }
}
