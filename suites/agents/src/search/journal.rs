//! The journal of a hunt: one line for each case that was played, so that an interrupted hunt goes on where it stopped.
//!
//! A case is stored as text ([`mod@format`]), so a journal stays true when the device or the order of the search changes.

mod file;
mod format;
mod history;
mod identity;
mod version1;

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use fencelab_base::sync::lock;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::sequence::CaseSequence;
use crate::search::pair::TestPair;
use crate::search::plan::Plan;
use file::JournalLines;
use format::{DevicesChanged, JournalHead, StoredDevices, VERSION};
use identity::HuntMismatch;

pub(crate) use format::{CaseResult, JournalEntry, StoredCase};
pub(crate) use history::{CaseHistory, HistoryMatch, RecheckReason};

/// How the first line of every version begins.
const MAGIC: &[u8] = b"{\"fencelab";

/// The reason why a journal cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum JournalError {
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("this file is not the journal of a hunt; name another file")]
    NoJournal,
    #[error(
        "the file has format version {0}, and this fencelab reads up to {VERSION}; use a newer fencelab, or name another file"
    )]
    Newer(u64),
    #[error("the file belongs to another hunt: {0}; name another file, or remove this one to start again")]
    OtherHunt(#[from] HuntMismatch),
    #[error("line {line} is damaged: {why}; remove that line, or the file")]
    Damaged { line: u64, why: String },
    #[error(
        "the file cannot be converted to the current format, and is unchanged: {0}; its folder must be writable and have room"
    )]
    Conversion(io::Error),
    #[error("it needs a checksum of the agent {path}, which cannot be read: {1}; make the agent readable", path = .0.display())]
    Agent(PathBuf, io::Error),
}

/// One agent on one device, as far as a journal needs to know it.
pub(crate) trait JournalTarget {
    /// Returns `AGENT on DEVICE`.
    fn name(&self) -> &str;

    /// Returns the label of the agent.
    fn agent(&self) -> String;

    /// Returns the id of the device.
    fn device(&self) -> &str;

    /// Returns a new sequence of cases, like that of a search that is limited by time.
    fn new_sequence(&self) -> Option<CaseSequence>;

    /// Takes over what earlier sessions played. Returns how many cases with findings the device no longer allows.
    fn resume(&self, history: CaseHistory) -> usize;

    /// Returns the line of the journal for a case.
    fn entry(&self, case: StoredCase, result: CaseResult) -> JournalEntry {
        JournalEntry { agent: self.agent(), device: self.device().to_owned(), case, result }
    }
}

/// A journal that is open for writing.
pub(crate) struct Journal {
    /// The file, or the error after a write has failed. A failed write may cut a line off, and only
    /// the last line may be incomplete.
    file: Mutex<io::Result<File>>,
    path: PathBuf,
}

/// The contents of a journal that has been read.
#[derive(Default)]
struct JournalContents {
    /// The devices as the last session saw them.
    devices: StoredDevices,
    /// The cases of earlier sessions, by device and agent.
    histories: BTreeMap<(String, String), CaseHistory>,
}

impl Journal {
    /// Opens or creates the journal of a hunt, and gives each target its history. For an existing journal, it
    /// also returns a summary for the user.
    ///
    /// # Errors
    /// The file cannot be read or written, is damaged, or belongs to another hunt. It is then left as it is.
    pub(crate) fn open(
        path: &Path,
        plan: &Plan,
        pairs: &[TestPair],
        targets: &[impl JournalTarget],
    ) -> Result<(Self, Option<String>), JournalError> {
        let head = identity::head(plan, pairs)?;
        let journal = |file| Journal { file: Mutex::new(Ok(file)), path: path.to_owned() };
        let mut notes = Vec::new();
        let Some((mut first, mut lines)) = first_line(path)? else {
            let mut file = file::open_after(path, 0)?;
            file::write_line(&mut file, &head)?;
            return Ok((journal(file), None));
        };

        // Only the first line of version 1 has this key.
        if first.get("fencelab_hunt").is_some() {
            let old = serde_json::from_value(first).map_err(|error| damaged(1, &error))?;
            let import = version1::import(&old, read_all(&mut lines)?, plan, pairs.len(), targets);
            notes = convert(path, &head, &import?)?;
            (first, lines) = first_line(path)?.ok_or(JournalError::NoJournal)?;
        }
        let mut contents = JournalContents::read(first, &mut lines, &head)?;
        let changed = identity::changed_devices(&contents.devices, &head.devices)?;
        let mut file = file::open_after(path, lines.size)?;

        // Note the devices that are new or have changed since the last session.
        let (mut cases, mut broken) = (0, 0);
        for (history_cases, history_broken) in contents.histories.values().map(CaseHistory::counts) {
            cases += history_cases;
            broken += history_broken;
        }
        let added = head.devices.keys().filter(|id| !contents.devices.contains_key(*id)).count();
        let has_other_properties = contents.devices.iter().any(|(id, stored)| {
            head.devices.get(id).is_some_and(|device| device.properties != stored.properties)
        });
        let unproved = Vec::from_iter(identity::agents_with_other_files(&contents.devices, &head.devices));
        if contents.devices != head.devices {
            file::write_line(&mut file, &DevicesChanged { devices: head.devices.clone() })?;
            contents.change_to(head.devices.clone());
        }
        if added > 0 {
            notes.push(format!("the journal has no cases yet for {added} of the devices"));
        }
        if has_other_properties {
            notes.push(
                "this version of fencelab checks different properties, so the cases that passed do not count"
                    .to_owned(),
            );
        }
        if !unproved.is_empty() {
            notes.push(format!(
                "the journal does not show whether the files of {} have changed, so the cases that passed do not count",
                unproved.join(", ")
            ));
        }
        if !changed.is_empty() {
            let verb = if changed.len() == 1 { "has" } else { "have" };
            notes.push(format!(
                "{} {verb} changed since the journal was written, so the cases that passed there do not count",
                changed.join(", ")
            ));
        }

        // Give each target its history.
        let mut impossible = 0;
        for target in targets {
            let history = contents.histories.remove(&(target.device().to_owned(), target.agent()));
            impossible += history.map_or(0, |history| target.resume(history));
        }
        if impossible > 0 {
            notes.push(format!(
                "the device no longer allows {impossible} of the cases that were to be checked again"
            ));
        }
        let notes: String = notes.iter().flat_map(|part| ["; ", part]).collect();
        let plural_ending = if cases == 1 { "" } else { "s" };
        let summary = format!(
            "Resuming {} ({cases} case{plural_ending}, {broken} to check again){notes}. The findings are run again, and the search goes on.",
            path.display()
        );
        Ok((journal(file), Some(summary)))
    }

    /// Appends a case.
    pub(crate) fn append(&self, entry: &JournalEntry) {
        let mut file = lock(&self.file);
        let Ok(open_file) = file.as_mut() else { return };
        if let Err(error) = file::write_line(open_file, entry) {
            let path = self.path.display();
            tracing::warn!("cannot write the journal {path}: {error}; the hunt goes on");
            *file = Err(error);
        }
    }

    /// Returns why cases could not be written, if that happened.
    pub(crate) fn failure(&self) -> Option<String> {
        let Err(error) = &*lock(&self.file) else { return None };
        let path = self.path.display();
        Some(format!(
            "the journal {path} lacks the later cases of this run, because it cannot be written: {error}"
        ))
    }
}

impl JournalContents {
    /// Reads a journal of the current version whose first line is `first`, if it was written with the options of `now`.
    fn read(first: Value, lines: &mut JournalLines, now: &JournalHead) -> Result<Self, JournalError> {
        match first.get("fencelab-journal").and_then(Value::as_u64) {
            Some(VERSION) => {}
            Some(version) if version > VERSION => return Err(JournalError::Newer(version)),
            _ => return Err(JournalError::NoJournal),
        }
        let head: JournalHead = serde_json::from_value(first).map_err(|error| damaged(1, &error))?;
        identity::check_options(&head.hunt, &now.hunt)?;
        let mut contents = JournalContents { devices: head.devices, ..JournalContents::default() };
        while let Some(line) = lines.read()? {
            match serde_json::from_slice(line) {
                Ok(JournalEntry { agent, device, case, result }) => {
                    case.check()
                        .map_err(|why| JournalError::Damaged { line: lines.number, why: why.to_string() })?;
                    contents.histories.entry((device, agent)).or_default().add(case, result);
                }
                Err(error) => match serde_json::from_slice(line) {
                    Ok(DevicesChanged { devices }) => contents.change_to(devices),
                    Err(_) => return Err(damaged(lines.number, &error)),
                },
            }
        }
        Ok(contents)
    }

    /// Takes over new descriptions of the devices. It forgets the passed cases of each device or agent
    /// that has changed, and all cases of an agent or a device that is gone.
    fn change_to(&mut self, devices: StoredDevices) {
        self.histories.retain(|(id, agent), history| {
            if !self
                .devices
                .get(id)
                .zip(devices.get(id))
                .is_some_and(|(old, new)| old.is_same_for(agent, new))
            {
                history.forget_passed();
            }
            devices.get(id).is_some_and(|device| device.agents.contains_key(agent))
        });
        self.devices = devices;
    }
}

/// Returns the first line of a journal and a reader for the others; `None` if no journal has been begun there.
fn first_line(path: &Path) -> Result<Option<(Value, JournalLines)>, JournalError> {
    let mut lines = match File::open(path) {
        Ok(file) => JournalLines::new(file),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    if let Some(line) = lines.read()? {
        let unreadable =
            |error| if line.starts_with(MAGIC) { damaged(1, &error) } else { JournalError::NoJournal };
        let first = serde_json::from_slice(line).map_err(unreadable)?;
        return Ok(Some((first, lines)));
    }
    // Only the beginning of a first line of ours may be overwritten.
    let is_ours = lines.rest().iter().zip(MAGIC).all(|(found, ours)| found == ours);
    if is_ours { Ok(None) } else { Err(JournalError::NoJournal) }
}

fn read_all<T: DeserializeOwned>(lines: &mut JournalLines) -> Result<Vec<T>, JournalError> {
    let mut all = Vec::new();
    while let Some(line) = lines.read()? {
        all.push(serde_json::from_slice(line).map_err(|error| damaged(lines.number, &error))?);
    }
    Ok(all)
}

fn damaged(line: u64, error: &serde_json::Error) -> JournalError {
    // The parser sees one line at a time, so the line that it names is always the first.
    JournalError::Damaged { line, why: error.to_string().replace(" at line 1 column ", " at column ") }
}

/// Replaces a journal of version 1 by its cases in the current format, and returns messages about that for
/// the user.
fn convert(
    path: &Path,
    head: &JournalHead,
    import: &version1::ImportedCases,
) -> Result<Vec<String>, JournalError> {
    // Version 1 does not say which code was tested.
    let mut head = head.clone();
    head.devices.values_mut().for_each(|device| device.fingerprints.clear());
    let copy = file::replace(path, &|file| {
        file::write_line(file, &head)?;
        import.entries.iter().try_for_each(|entry| file::write_line(file, entry))
    });
    let copy = copy.map_err(JournalError::Conversion)?;
    let mut notes = vec![format!(
        "it was converted from the old format (kept as {}), which does not show whether a device or an agent has changed",
        copy.display()
    )];
    if import.left_out > 0 {
        notes.push(format!("{} more cases no longer fit the search and do not count", import.left_out));
    }
    Ok(notes)
}
