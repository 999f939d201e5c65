//! The folder of a device: a directory, or a folder in an archive embedded in the program.

mod search;

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_base::input::InputKind;
use fencelab_transcript::{self as transcript, Transcript};

pub use search::Corpus;

/// The folder that holds a device's description and recordings. Files are read on demand.
#[derive(Clone, Debug, Default)]
pub struct DeviceFolder {
    /// `vendor/model`: the last two parts of the path.
    pub id: String,
    /// The path of the directory as it was given, or the path inside the archive.
    pub path: PathBuf,
    pub(crate) place: FolderStorage,
    /// Whether it was named by its path, not by its id.
    pub(crate) by_path: bool,
    /// The corpus in which it was looked up.
    pub(crate) corpus: Option<Corpus>,
}

/// The storage that holds the files of a device folder.
#[derive(Clone, Debug, Default)]
pub(crate) enum FolderStorage {
    /// There is no folder, because the device was made from a single transcript.
    #[default]
    Nowhere,
    Directory,
    Archive(CorpusArchive),
    /// The files have not been written yet.
    Memory(Arc<BTreeMap<String, Vec<u8>>>),
}

impl DeviceFolder {
    /// Returns the folder that `path` would be with these files, so that a device can be checked before it is written.
    #[must_use]
    pub fn in_memory(path: &Path, files: &[(&str, &[u8])]) -> Self {
        let files = files.iter().map(|(name, bytes)| ((*name).to_owned(), bytes.to_vec())).collect();
        Self { place: FolderStorage::Memory(Arc::new(files)), ..Self::from(path) }
    }

    /// Reads a whole file.
    ///
    /// # Errors
    /// There is no such file, or it cannot be read.
    pub fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        match &self.place {
            FolderStorage::Nowhere => Err(io::ErrorKind::NotFound.into()),
            FolderStorage::Directory => InputKind::Recording.read(&self.path.join(name)),
            FolderStorage::Archive(archive) => archive.read(&self.path.join(name)),
            FolderStorage::Memory(files) => Ok(files.get(name).ok_or(io::ErrorKind::NotFound)?.clone()),
        }
    }

    /// Reads a transcript.
    ///
    /// # Errors
    /// The file cannot be read, or a line of it is not what the format asks for.
    pub fn transcript(&self, name: &str) -> Result<Transcript, transcript::Error> {
        let path = self.path.join(name);
        let unreadable = |source| transcript::Error::Io { doing: "read", path: path.clone(), source };
        let bytes = self.read(name).map_err(unreadable)?;
        Transcript::read(path.display().to_string(), &*fencelab_base::encoding::to_utf8(&bytes))
    }

    /// Returns whether it is one of the devices inside the program, which fencelab trusts.
    #[must_use]
    pub fn is_built_in(&self) -> bool {
        matches!(self.place, FolderStorage::Archive(_))
    }

    /// Returns its path, unless it is inside the program.
    #[must_use]
    pub fn directory(&self) -> Option<&Path> {
        matches!(self.place, FolderStorage::Directory).then_some(&self.path)
    }

    /// Returns the contents of `device.toml` and of the files that it names, such as walks and resources.
    #[must_use]
    pub fn description(&self) -> Vec<Vec<u8>> {
        fn texts(value: toml::Value) -> Vec<String> {
            match value {
                toml::Value::String(text) => vec![text],
                toml::Value::Array(values) => values.into_iter().flat_map(texts).collect(),
                toml::Value::Table(table) => table.into_iter().flat_map(|(_, value)| texts(value)).collect(),
                _ => Vec::new(),
            }
        }
        let main = self.read("device.toml").unwrap_or_default();
        let table = fencelab_base::encoding::decode(&main).parse().unwrap_or_default();
        // Texts such as "/dev/null" or "." are no files of the folder.
        let is_file = |name: &String| match self.directory() {
            Some(folder) => Path::new(name).is_relative() && folder.join(name).is_file(),
            None => self.size(name).is_ok(),
        };
        let names = texts(toml::Value::Table(table)).into_iter().filter(is_file);
        std::iter::once(main).chain(names.filter_map(|name| self.read(&name).ok())).collect()
    }

    /// Returns the second part of the id.
    pub(crate) fn model(&self) -> &str {
        self.id.split_once('/').map_or(&self.id, |(_, model)| model)
    }

    /// Returns the size of a file in bytes.
    pub(crate) fn size(&self, name: &str) -> io::Result<u64> {
        match &self.place {
            FolderStorage::Nowhere => Err(io::ErrorKind::NotFound.into()),
            FolderStorage::Directory => Ok(std::fs::metadata(self.path.join(name))?.len()),
            FolderStorage::Archive(archive) => archive.size(&self.path.join(name)),
            FolderStorage::Memory(files) => Ok(files.get(name).ok_or(io::ErrorKind::NotFound)?.len() as u64),
        }
    }

    /// Returns the names of its files.
    #[must_use]
    pub fn names(&self) -> Vec<String> {
        match &self.place {
            FolderStorage::Nowhere => Vec::new(),
            FolderStorage::Memory(files) => files.keys().cloned().collect(),
            FolderStorage::Directory => {
                let entries = std::fs::read_dir(&self.path).into_iter().flatten().flatten();
                let files = entries.filter(|entry| entry.path().is_file());
                files.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
            }
            FolderStorage::Archive(archive) => {
                let in_folder = archive.files().filter(|file| file.parent() == Some(&self.path));
                in_folder.filter_map(|file| Some(file.file_name()?.to_string_lossy().into_owned())).collect()
            }
        }
    }

    /// Returns the corpus that the folder belongs to. For a directory that was named by its path, these are
    /// the devices around it.
    #[must_use]
    pub fn neighbours(&self) -> Option<Corpus> {
        match &self.corpus {
            Some(corpus) if !self.by_path => Some(corpus.clone()),
            _ if matches!(self.place, FolderStorage::Directory) => {
                Some(Corpus::default().and_directory(self.path.parent()?.parent()?))
            }
            _ => None,
        }
    }

    /// Finds another device by name, first among the neighbours and then in the corpus in which this one was
    /// looked up.
    #[must_use]
    pub fn other(&self, name: &str) -> Option<DeviceFolder> {
        let near = self.neighbours().and_then(|corpus| corpus.folder(name).ok());
        near.or_else(|| self.corpus.as_ref()?.folder(name).ok())
    }
}

/// Makes a folder from a directory path. A missing directory is reported only when a file is read.
impl<P: AsRef<Path> + ?Sized> From<&P> for DeviceFolder {
    fn from(path: &P) -> Self {
        let path = path.as_ref();
        let whole = std::fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
        let mut parts: Vec<_> =
            whole.iter().rev().take(2).map(|part| part.to_string_lossy().into_owned()).collect();
        parts.reverse();
        Self {
            id: parts.join("/"),
            path: path.to_owned(),
            place: FolderStorage::Directory,
            by_path: true,
            corpus: None,
        }
    }
}

impl From<&DeviceFolder> for DeviceFolder {
    fn from(folder: &DeviceFolder) -> Self {
        folder.clone()
    }
}

/// The files of a corpus in a ZIP archive. Each is unpacked when it is read.
#[derive(Clone, Debug)]
pub(crate) struct CorpusArchive {
    bytes: &'static [u8],
    zip: zip::ZipArchive<Cursor<&'static [u8]>>,
}

impl CorpusArchive {
    pub(crate) fn new(bytes: &'static [u8]) -> io::Result<Self> {
        Ok(Self { bytes, zip: zip::ZipArchive::new(Cursor::new(bytes))? })
    }

    /// Returns the paths of all files.
    pub(crate) fn files(&self) -> impl Iterator<Item = PathBuf> {
        self.zip.file_names().flatten().map(|name| PathBuf::from(name.as_ref()))
    }

    pub(crate) fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        // Reading moves the cursor, and several threads may read at the same time. All copies share the list of files.
        let mut zip = self.zip.clone();
        let mut file = zip.by_path(path)?;
        let mut bytes = Vec::with_capacity(usize::try_from(file.size()).unwrap_or_default());
        file.read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    fn size(&self, path: &Path) -> io::Result<u64> {
        Ok(self.zip.clone().by_path(path)?.size())
    }
}

impl PartialEq for CorpusArchive {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self.bytes, other.bytes)
    }
}
