//! Finds the transcripts in a folder, among whatever else it holds.

use std::collections::BTreeSet;
use std::io::{self, BufRead, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::input;
use fencelab_devices::DeviceSpec;
use fencelab_suites::replay::TRIAL;
use fencelab_transcript::{Map, Transcript};

use crate::rack::RackPlace;
use crate::transcript_file;
use crate::wire_marks;

/// The transcripts in these folders are dialogues under injected faults.
const FINDING_FOLDERS: [&str; 2] = ["fencelab-findings", "fencelab-report"];
/// The number of bytes by which a file is recognised.
const HEADER_LIMIT: u64 = 1 << 16;

/// A transcript of a device.
pub(super) struct FoundTranscript {
    /// Its path from the folder.
    pub(super) name: String,
    pub(super) transcript: Transcript,
    /// The device that has it as evidence.
    pub(super) device: Option<Arc<DeviceSpec>>,
}

impl FoundTranscript {
    pub(super) fn place(&self) -> Option<RackPlace> {
        RackPlace::of(&self.transcript.header)
    }

    /// Returns whether both are the same transcript, or were written by one `record` into one folder.
    pub(super) fn is_recorded_with(&self, other: &Self) -> bool {
        let [own_run, other_run] =
            [self, other].map(|it| Some((it.place()?.run, Path::new(&it.name).parent())));
        self.name == other.name || own_run.is_some() && own_run == other_run
    }
}

/// What a folder holds, in the order of the paths.
#[derive(Default)]
pub(super) struct FolderContents {
    pub(super) transcripts: Vec<FoundTranscript>,
    /// The names of the files that cannot be replayed, each with its reason.
    pub(super) unusable: Vec<(String, String)>,
    /// The names of the files that are not meant to be replayed, each with its reason.
    pub(super) skipped: Vec<(String, &'static str)>,
}

/// Reads a folder and those below it, or one file.
pub(super) fn read(root: &Path, excluded: &[PathBuf]) -> FolderContents {
    let excluded = excluded.iter().flat_map(|path| [root.join(path), path.clone()]).collect();
    let mut walk = FolderWalk { root, excluded, seen: BTreeSet::new(), found: FolderContents::default() };

    let device = root.parent().filter(|_| !root.is_dir()).and_then(|folder| walk.load_device(folder));
    walk.visit(root, device.as_ref());
    walk.found
}

/// Reads the transcript of a device that the user has named, also from a pipe.
pub(super) fn read_one(path: &Path) -> Result<Transcript, VerbError> {
    let mut transcript = transcript_file::read(path)?;
    wire_marks::complete(&mut transcript);
    if fencelab_recorder::fabric::Counter::new(&transcript.header).is_some() {
        let words = "this is a recording of cluster traffic, not of a device; choose the transports to replay it \
             over, for example `--transport udp,rc`";
        return Err(VerbError::new(ExitKind::Usage, format!("{}: {words}", path.display())));
    }
    Ok(transcript)
}

struct FolderWalk<'a> {
    root: &'a Path,
    excluded: Vec<PathBuf>,
    /// The folders that were entered, because links can form a circle.
    seen: BTreeSet<PathBuf>,
    found: FolderContents,
}

impl FolderWalk<'_> {
    fn visit(&mut self, path: &Path, device: Option<&Arc<DeviceSpec>>) {
        let name = self.name(path);
        if self.excluded.iter().any(|excluded| excluded == path) {
            self.found.skipped.push((name, "it is excluded by --exclude"));
            return;
        }

        let visited = if path.is_dir() {
            self.visit_folder(path, device).map_err(|error| format!("cannot read it: {error}"))
        } else {
            self.visit_file(path, device)
        };
        if let Err(why) = visited {
            self.found.unusable.push((name, why));
        }
    }

    fn visit_folder(&mut self, folder: &Path, outer: Option<&Arc<DeviceSpec>>) -> io::Result<()> {
        if !self.seen.insert(folder.canonicalize()?) {
            return Ok(());
        }
        let device = self.load_device(folder);
        let names = folder.read_dir()?.map(|entry| Ok(entry?.file_name()));

        for name in names.collect::<io::Result<BTreeSet<_>>>()? {
            let path = folder.join(&name);
            if FINDING_FOLDERS.iter().any(|findings| name == *findings) {
                self.found.skipped.push((self.name(&path), "it contains the findings of a test"));
            } else if !name.as_encoded_bytes().starts_with(b".") {
                self.visit(&path, device.as_ref().or(outer));
            }
        }
        Ok(())
    }

    fn visit_file(&mut self, path: &Path, device: Option<&Arc<DeviceSpec>>) -> Result<(), String> {
        let name = self.name(path);
        let is_expected = path == self.root
            || path.file_name().is_some_and(|name| name.to_string_lossy().contains(".jsonl"));
        match first_object(path) {
            Some(header) if header.contains_key("transcript") => {}
            _ if !is_expected => return Ok(()),
            // A transcript that has lost its header begins with an event.
            Some(object) if !(object.contains_key("t") && object.contains_key("s")) => {
                self.found.skipped.push((name, "it is not a transcript"));
                return Ok(());
            }
            _ if !path.is_file() => {
                return Err("it is not a regular file, or it is a broken symbolic link".to_owned());
            }
            _ => {}
        }

        let mut transcript = transcript_file::read(path).map_err(|failure| format!("{:#}", failure.error))?;
        wire_marks::complete(&mut transcript);
        if fencelab_recorder::fabric::Counter::new(&transcript.header).is_some() {
            return Err(
                "it is a recording of cluster traffic; replay it separately with --transport".to_owned()
            );
        }
        if transcript.header.extra.contains_key(TRIAL) {
            self.found.skipped.push((name, "it was recorded with a deliberately wrong login or plug"));
            return Ok(());
        }

        let device = device.filter(|it| it.evidence.iter().any(|file| it.folder.path.join(file) == path));
        self.found.transcripts.push(FoundTranscript { name, transcript, device: device.cloned() });
        Ok(())
    }

    fn load_device(&mut self, folder: &Path) -> Option<Arc<DeviceSpec>> {
        let file = folder.join("device.toml");
        if !file.is_file() || self.excluded.contains(&file) {
            return None;
        }
        let name = self.name(&file);
        DeviceSpec::load(folder).map_err(|error| self.found.unusable.push((name, error.to_string()))).ok()
    }

    fn name(&self, path: &Path) -> String {
        let below = path.strip_prefix(self.root).ok().filter(|_| path != self.root);
        below.or(path.file_name().map(Path::new)).unwrap_or(path).display().to_string()
    }
}

/// Returns the first line of a file if it is a JSON object. A pipe is not opened, since that could block.
fn first_object(path: &Path) -> Option<Map> {
    if !path.is_file() {
        return None;
    }
    let line = input::text(path).ok()?.take(HEADER_LIMIT).lines().next()?.ok()?;
    serde_json::from_str(&line).ok()
}
