//! Finds the folder of a device by its name, in directories and archives.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use crate::error::{Error, nearest};
use crate::folder::{CorpusArchive, DeviceFolder, FolderStorage};

/// A collection of device folders from several sources. If two sources have the same device id or file, the
/// first wins.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Corpus {
    sources: Vec<CorpusSource>,
}

/// One source of device folders: a directory or an embedded archive.
#[derive(Clone, Debug, PartialEq)]
enum CorpusSource {
    Directory(PathBuf),
    Archive(CorpusArchive),
}

impl Corpus {
    /// Adds the devices of a directory.
    #[must_use]
    pub fn and_directory(self, path: &Path) -> Self {
        self.with_source(CorpusSource::Directory(path.to_owned()))
    }

    /// Adds the devices of a ZIP archive.
    ///
    /// # Errors
    /// The bytes are not a ZIP archive.
    pub fn and_archive(self, bytes: &'static [u8]) -> io::Result<Self> {
        Ok(self.with_source(CorpusSource::Archive(CorpusArchive::new(bytes)?)))
    }

    fn with_source(mut self, source: CorpusSource) -> Self {
        self.sources.push(source);
        self
    }

    /// Returns all device folders, sorted by id.
    ///
    /// # Errors
    /// A directory cannot be read.
    pub fn folders(&self) -> Result<Vec<DeviceFolder>, Error> {
        let mut found = BTreeMap::new();
        for source in &self.sources {
            for mut folder in source.folders()? {
                folder.corpus = Some(self.clone());
                found.entry(folder.id.clone()).or_insert(folder);
            }
        }
        Ok(found.into_values().collect())
    }

    /// Returns the folder that [`find`](Self::find) loads.
    ///
    /// # Errors
    /// There is no such device. The error suggests similar ids.
    pub fn folder(&self, name: &str) -> Result<DeviceFolder, Error> {
        let as_path = Path::new(name);
        if as_path.join("device.toml").is_file() {
            return Ok(DeviceFolder { corpus: Some(self.clone()), ..DeviceFolder::from(as_path) });
        }
        let mut folders = self.folders()?;
        let wanted = name.trim_matches('/').to_lowercase();
        // Two folders may differ in their capital letters only.
        let index = folders
            .iter()
            .position(|folder| folder.id == name.trim_matches('/'))
            .or_else(|| folders.iter().position(|folder| folder.id.to_lowercase() == wanted))
            .or_else(|| only_with_model(&folders, &wanted));
        match index {
            Some(index) => Ok(folders.swap_remove(index)),
            None => {
                let ids: Vec<&str> = folders.iter().map(|folder| folder.id.as_str()).collect();
                Err(Error::in_file(
                    Path::new(""),
                    format!("there is no device `{name}`"),
                    suggest_devices(&wanted, &ids),
                ))
            }
        }
    }

    /// Reads a file that is next to the vendor folders. Returns its path, for messages, and its content, or
    /// `None` if there is no such file.
    ///
    /// # Errors
    /// It cannot be read.
    pub fn read(&self, name: &str) -> io::Result<Option<(PathBuf, Vec<u8>)>> {
        for source in &self.sources {
            let (path, read) = match source {
                CorpusSource::Directory(path) => (path.join(name), std::fs::read(path.join(name))),
                CorpusSource::Archive(archive) => (PathBuf::from(name), archive.read(Path::new(name))),
            };
            match read {
                Ok(bytes) => return Ok(Some((path, bytes))),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        Ok(None)
    }
}

impl CorpusSource {
    fn folders(&self) -> Result<Vec<DeviceFolder>, Error> {
        match self {
            Self::Directory(path) => {
                let mut found = Vec::new();
                for vendor in subfolders(path)? {
                    for model in subfolders(&vendor)? {
                        if model.join("device.toml").is_file() {
                            found.push(in_directory(&vendor, model));
                        }
                    }
                }
                Ok(found)
            }
            Self::Archive(archive) => {
                let descriptions = archive.files().filter(|file| file.ends_with("device.toml"));
                let folders = descriptions.filter_map(|file| Some(file.parent()?.to_owned()));
                Ok(folders.map(|path| in_archive(path, archive)).collect())
            }
        }
    }
}

/// Returns the index of the folder whose model has this name in small letters, unless several have it.
fn only_with_model(folders: &[DeviceFolder], model: &str) -> Option<usize> {
    let mut candidates =
        folders.iter().enumerate().filter(|(_, folder)| folder.model().to_lowercase() == model);
    let (index, _) = candidates.next()?;
    if candidates.next().is_none() { Some(index) } else { None }
}

fn in_directory(vendor: &Path, path: PathBuf) -> DeviceFolder {
    let name = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let id = format!("{}/{}", name(vendor), name(&path));
    DeviceFolder { id, path, place: FolderStorage::Directory, by_path: false, corpus: None }
}

fn in_archive(path: PathBuf, archive: &CorpusArchive) -> DeviceFolder {
    let id = path.display().to_string();
    DeviceFolder { id, path, place: FolderStorage::Archive(archive.clone()), by_path: false, corpus: None }
}

/// The number of devices that an error lists.
const LISTED_MAX: usize = 12;

/// Suggests devices for an unknown name: those whose id contains it, or else those with a similar vendor,
/// model or id.
fn suggest_devices(word: &str, ids: &[&str]) -> Option<String> {
    let parts = |id: &&str| -> Vec<String> { id.split('/').chain([*id]).map(str::to_owned).collect() };
    let mut close: Vec<&str> =
        ids.iter().copied().filter(|id| !word.is_empty() && id.to_lowercase().contains(word)).collect();
    if close.is_empty() {
        let names: Vec<String> = ids.iter().flat_map(parts).collect();
        let near = nearest(word, names.iter().map(String::as_str));
        close = ids
            .iter()
            .copied()
            .filter(|id| near.is_some_and(|near| parts(id).iter().any(|part| part == near)))
            .collect();
    }
    match close.as_slice() {
        [] if ids.is_empty() => None,
        [] if ids.len() > LISTED_MAX => Some("`fencelab list devices` shows all of them".to_owned()),
        [] => Some(format!("available: {}", ids.join(", "))),
        [one] => Some(format!("did you mean `{one}`?")),
        several => Some(format!("did you mean one of these? {}", several.join(", "))),
    }
}

fn subfolders(folder: &Path) -> Result<Vec<PathBuf>, Error> {
    let unreadable = |error: io::Error| Error::in_file(folder, format!("cannot be read: {error}"), None);
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        if path.is_dir() {
            found.push(path);
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn capital_letters_do_not_matter_in_a_name() {
        let root = std::env::temp_dir().join(format!("fencelab-corpus-{}", std::process::id()));
        for folder in ["ACME/PDU8", "acme/pdu8", "acme/Rack"] {
            std::fs::create_dir_all(root.join(folder)).unwrap();
            std::fs::write(root.join(folder).join("device.toml"), "").unwrap();
        }
        let corpus = Corpus::default().and_directory(&root);
        for (name, id) in [
            ("ACME/PDU8", "ACME/PDU8"),
            ("acme/pdu8", "acme/pdu8"),
            ("acme/rack", "acme/Rack"),
            ("ACME/RACK", "acme/Rack"),
            ("rack", "acme/Rack"),
        ] {
            assert_eq!(corpus.folder(name).unwrap().id, id, "{name}");
        }
        std::fs::remove_dir_all(&root).unwrap();
    }

    #[test]
    fn a_wrong_name_leads_to_the_devices_that_were_meant() {
        let ids = ["apc/rpdu", "apc/masterswitch", "hpe/ilo4", "hpe/ilo5", "wti/nps"];
        for (word, answer) in [
            ("apc", "did you mean one of these? apc/rpdu, apc/masterswitch"),
            ("acp", "did you mean one of these? apc/rpdu, apc/masterswitch"),
            ("switch", "did you mean `apc/masterswitch`?"),
            ("hpe/ilo44", "did you mean `hpe/ilo4`?"),
            ("ilo44", "did you mean `hpe/ilo4`?"),
            ("toaster", "available: apc/rpdu, apc/masterswitch, hpe/ilo4, hpe/ilo5, wti/nps"),
        ] {
            assert_eq!(suggest_devices(word, &ids).as_deref(), Some(answer), "{word}");
        }
        assert_eq!(suggest_devices("apc", &[]), None);
        assert!(suggest_devices("toaster", &ids.repeat(3)).unwrap().contains("`fencelab list devices`"));
    }
}
