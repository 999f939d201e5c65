//! The folder of the draft, with the notes from which a later call continues.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use fencelab_base::{atomic, fnv};
use fencelab_devices::{Power, PowerCommand};
use fencelab_hardware::WatchedOrders;
use fencelab_suites::draft_proof::PowerWitness;
use fencelab_transcript::Transcript;
use fencelab_transcript::call::CallTemplate;
use serde::{Deserialize, Serialize};

use crate::agent::RealAgent;
use crate::error::Error;
use crate::options::RecordingOptions;
use crate::plug::describe_plug;

const NOTES: &str = ".new.json";
const DESCRIPTION: &str = "device.toml";

/// The folder with the recordings and the draft.
pub struct DraftFolder {
    pub path: PathBuf,
    pub notes: Notes,
    lock: Option<File>,
}

/// What the recordings themselves do not show.
#[derive(Default, Deserialize, Serialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Notes {
    /// A checksum of the host and the agent's name.
    source: u64,
    /// The port of the last call. Behind another one, the same host may have another device.
    port: Option<u16>,
    /// The files of each round that has ended. A round that never reached the device has none.
    pub rounds: BTreeMap<String, BTreeSet<String>>,
    /// The first state of each plug that may have another one now. It is saved before any power command.
    pub unrestored: BTreeMap<String, Power>,
    /// The power commands for those plugs. Each is saved before it is sent.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub orders: BTreeMap<String, WatchedOrders>,
    /// The warning for each plug whose `off` has a request that may have moved another one.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub surplus: BTreeMap<String, String>,
    /// The plug for which the test calls the agent against the recordings of the switched one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub second_plug: Option<String>,
    /// The user's answer to the question whether the machine on a spare plug was really off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub witness: Option<PowerWitness>,
    /// A checksum of the description as it was learnt.
    learnt: Option<u64>,
    /// Whether something was recorded since then.
    pub is_stale: bool,
}

impl Notes {
    /// Reads the notes in the folder of this command, without starting its agent.
    pub fn of_earlier_call(options: &RecordingOptions) -> Option<Self> {
        let call = CallTemplate::parse(&options.command, "")?;
        serde_json::from_slice(&fs::read(path_for(options, call.agent_name()).join(NOTES)).ok()?).ok()
    }

    /// Returns a command that would take a plug out of its first state, and has not been seen to act.
    pub(crate) fn outstanding(&self, plug: &str) -> Option<PowerCommand> {
        self.orders.get(plug)?.outstanding_against(*self.unrestored.get(plug)?)
    }

    /// Says which plugs are not restored and what to do, if there are any.
    pub fn describe_unrestored(&self) -> Option<String> {
        let describe = |(plug, power): (&String, &Power)| {
            let advice = match self.outstanding(plug) {
                Some(command) => format!(
                    "The power command `{command}` is still pending: the device may still carry it out. WATCH THE PLUG. \
                     Once the plug has switched, run `fencelab new` again to restore it, or raise --settle to wait. If you \
                     know that the device will never carry the command out, add --forget."
                ),
                None => "CHECK IT, AND SWITCH IT BY HAND.".to_owned(),
            };
            format!("NOT RESTORED: {} was {power}. {advice}", describe_plug(plug))
        };
        (!self.unrestored.is_empty()).then(|| Vec::from_iter(self.unrestored.iter().map(describe)).join("\n"))
    }
}

fn path_for(options: &RecordingOptions, agent: &str) -> PathBuf {
    options.output.clone().unwrap_or_else(|| PathBuf::from("my").join(agent.trim_start_matches("fence_")))
}

impl DraftFolder {
    /// Reads the folder if it exists. Nothing is written yet. `parse` gets the path and the bytes of the notes.
    pub fn open(
        options: &RecordingOptions,
        agent: &RealAgent,
        parse: fn(&Path, &[u8]) -> Result<Notes, Error>,
    ) -> Result<Self, Error> {
        let path = path_for(options, agent.name());
        let source = fnv::hash_words([agent.host.as_str(), agent.name()]);
        let mut folder =
            Self { path, notes: Notes { source, port: agent.port, ..Notes::default() }, lock: None };
        if !fs::read_dir(&folder.path).is_ok_and(|mut entries| entries.next().is_some()) {
            return Ok(folder);
        }

        folder.reserve()?;
        let file = folder.path.join(NOTES);
        let bytes = fs::read(&file).map_err(|_| folder.refuse("was not made by `fencelab new`"))?;
        folder.notes = parse(&file, &bytes)?;
        if folder.notes.source != source {
            return Err(folder.refuse("belongs to another device or agent"));
        }
        if folder.notes.port != agent.port && !folder.notes.unrestored.is_empty() {
            let port = folder.notes.port.map_or("the usual port".to_owned(), |port| format!("port {port}"));
            let words =
                format!("an earlier run did not restore a plug of the device at {port}; repeat that command");
            return Err(Error::Refused(words));
        }
        folder.notes.port = agent.port;
        if options.forget {
            folder.notes.orders.clear();
        }
        Ok(folder)
    }

    /// Makes the folder, and keeps other calls out. They would take a switched plug for its first state.
    pub fn reserve(&mut self) -> Result<(), Error> {
        if self.lock.is_some() {
            return Ok(());
        }

        let lock = fs::create_dir_all(&self.path)
            .and_then(|()| File::open(&self.path))
            .map_err(|error| Error::System(format!("cannot make {}: {error}", self.path.display())))?;
        if matches!(lock.try_lock(), Err(fs::TryLockError::WouldBlock)) {
            let words = format!("another `fencelab new` is using {}; wait for it", self.path.display());
            return Err(Error::Refused(words));
        }
        self.lock = Some(lock);
        Ok(())
    }

    fn refuse(&self, why: &str) -> Error {
        Error::Refused(format!("{} {why}; give another folder with -o", self.path.display()))
    }

    pub(crate) fn save_notes(&self) -> Result<(), Error> {
        let file = self.path.join(NOTES);
        let text =
            serde_json::to_string_pretty(&self.notes).map_err(|error| Error::System(error.to_string()))?;
        atomic::write(&file, (text + "\n").as_bytes())
            .map_err(|error| Error::System(format!("cannot write {}: {error}", file.display())))
    }

    pub(crate) fn has_round(&self, round: &str) -> bool {
        self.notes
            .rounds
            .get(round)
            .is_some_and(|files| files.iter().all(|file| self.path.join(file).exists()))
    }

    /// Replaces the recordings of a round.
    pub(crate) fn save_round(
        &mut self,
        round: &str,
        recordings: &[(String, Transcript)],
    ) -> Result<(), Error> {
        let earlier = self.notes.rounds.remove(round);
        self.notes.is_stale = true;
        self.save_notes()?;
        for file in earlier.iter().flatten().filter(|file| !file.contains('/')) {
            // The user may have removed it, to have it recorded again.
            let _ = fs::remove_file(self.path.join(file));
        }

        let mut files = BTreeSet::new();
        for (number, (action, transcript)) in (1..).zip(recordings) {
            let step = if recordings.len() > 1 { format!("-{number}-{action}") } else { String::new() };
            let file = format!("{round}{step}.jsonl");
            transcript.save(&self.path.join(&file))?;
            files.insert(file);
        }
        self.notes.rounds.insert(round.to_owned(), files);
        self.save_notes()
    }

    /// Returns all transcripts, also those that the user has added.
    pub fn recordings(&self) -> Result<BTreeSet<PathBuf>, Error> {
        let entries = fs::read_dir(&self.path)
            .map_err(|error| Error::Input(format!("cannot read {}: {error}", self.path.display())))?;
        let paths = entries.flatten().map(|entry| entry.path());
        Ok(paths.filter(|path| path.extension().is_some_and(|extension| extension == "jsonl")).collect())
    }

    pub fn description(&self) -> PathBuf {
        self.path.join(DESCRIPTION)
    }

    fn checksum(&self) -> Option<u64> {
        Some(fnv::extend(0, &fs::read(self.description()).ok()?))
    }

    pub fn is_edited(&self) -> bool {
        self.checksum().is_some_and(|checksum| Some(checksum) != self.notes.learnt)
    }

    pub fn note_learnt(&mut self) -> Result<(), Error> {
        self.notes.learnt = self.checksum();
        self.notes.is_stale = false;
        self.save_notes()
    }
}
