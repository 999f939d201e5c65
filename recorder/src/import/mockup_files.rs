//! Reads the JSON files of a mockup from a folder or a ZIP archive, within fixed limits. Nothing is unpacked to the disk.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use super::mockup::MockupError;

/// The most entries of an archive, and the most JSON files of a folder.
const FILES_MAX: usize = 200_000;
/// The largest size of one file after unpacking.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// The largest size of all JSON files together after unpacking.
const TOTAL_BYTES_MAX: u64 = 64 << 20;
/// The most JSON values of all files together. A value of two bytes takes about a hundred in memory.
const VALUES_MAX: usize = 2_000_000;

/// Calls `add` with the name and the content of each JSON file.
pub(super) fn read(path: &Path, add: &mut dyn FnMut(&str, &[u8])) -> Result<(), MockupError> {
    if path.is_dir() { read_folder(path, add) } else { read_archive(path, add) }
}

fn read_folder(root: &Path, add: &mut dyn FnMut(&str, &[u8])) -> Result<(), MockupError> {
    let mut folders = vec![root.to_owned()];
    let mut files = Vec::new();
    let mut announced = LimitUsage::default();
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder)? {
            let entry = entry?;
            let path = entry.path();
            let kind = entry.file_type()?;
            let name = path.strip_prefix(root).unwrap_or(&path).to_string_lossy().into_owned();
            if kind.is_dir() {
                folders.push(path);
            } else if kind.is_file() && is_json(&name) {
                announced.add_size(&name, entry.metadata()?.len())?;
                files.push((name, path));
                check_count(files.len())?;
            }
        }
    }
    let mut usage = LimitUsage::default();
    for (name, path) in files {
        add(&name, &usage.read(&name, File::open(path)?)?);
    }
    Ok(())
}

fn read_archive(path: &Path, add: &mut dyn FnMut(&str, &[u8])) -> Result<(), MockupError> {
    let mut archive = zip::ZipArchive::new(File::open(path)?)?;
    check_count(archive.len())?;
    // The announced sizes allow a refusal before any work. They may be false, so the bytes are counted as well.
    let mut files = Vec::new();
    let mut announced = LimitUsage::default();
    for index in 0..archive.len() {
        let file = archive.by_index_raw(index)?;
        let name = file.name()?.replace('\\', "/");
        if file.is_file() && is_json(&name) {
            announced.add_size(&name, file.size())?;
            files.push((name, index));
        }
    }
    let mut usage = LimitUsage::default();
    for (name, index) in files {
        add(&name, &usage.read(&name, archive.by_index(index)?)?);
    }
    Ok(())
}

fn is_json(name: &str) -> bool {
    name.to_ascii_lowercase().ends_with(".json")
}

fn check_count(files: usize) -> Result<(), MockupError> {
    if files > FILES_MAX {
        return Err(MockupError::TooLarge(format!("it has more than {FILES_MAX} files")));
    }
    Ok(())
}

/// The amounts that the files read so far count against the limits.
#[derive(Default)]
struct LimitUsage {
    bytes: u64,
    values: usize,
}

impl LimitUsage {
    fn add_size(&mut self, name: &str, size: u64) -> Result<(), MockupError> {
        self.bytes = self.bytes.saturating_add(size);
        let excess = if size > FILE_BYTES_MAX {
            format!("{name:?} is larger than {} MiB", FILE_BYTES_MAX >> 20)
        } else if self.bytes > TOTAL_BYTES_MAX {
            format!("its JSON files hold more than {} MiB", TOTAL_BYTES_MAX >> 20)
        } else {
            return Ok(());
        };
        Err(MockupError::TooLarge(excess))
    }

    fn read(&mut self, name: &str, file: impl Read) -> Result<Vec<u8>, MockupError> {
        let mut bytes = Vec::new();
        file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)?;
        self.add_size(name, bytes.len() as u64)?;
        self.values += count_values(&bytes);
        if self.values > VALUES_MAX {
            return Err(MockupError::TooLarge(format!("it has more than {VALUES_MAX} JSON values")));
        }
        Ok(bytes)
    }
}

/// Returns an upper bound without parsing: every value inside a document follows one of these characters.
fn count_values(json: &[u8]) -> usize {
    json.iter().filter(|byte| matches!(byte, b',' | b'[' | b'{')).count()
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn refusal(path: &Path) -> String {
        read(path, &mut |name, _| panic!("{name} was parsed")).unwrap_err().to_string()
    }

    #[test]
    fn large_files_are_refused_before_any_is_read() {
        for (count, size, reason) in
            [(1, FILE_BYTES_MAX + 1, "than 16 MiB"), (5, FILE_BYTES_MAX, "than 64 MiB")]
        {
            let folder = tempfile::tempdir().unwrap();
            for index in 0..count {
                File::create(folder.path().join(format!("{index}.json"))).unwrap().set_len(size).unwrap();
            }
            assert!(refusal(folder.path()).contains(reason), "{reason}");
        }
    }

    #[test]
    fn a_small_archive_of_many_values_is_refused() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut archive = zip::ZipWriter::new(file.reopen().unwrap());
        archive.start_file("index.json", zip::write::SimpleFileOptions::default()).unwrap();
        archive.write_all(format!("[{}0]", "0,".repeat(VALUES_MAX)).as_bytes()).unwrap();
        archive.finish().unwrap();
        assert!(refusal(file.path()).contains("JSON values"));
    }

    #[test]
    fn a_file_that_is_longer_than_announced_is_refused() {
        let error = LimitUsage::default().read("a.json", std::io::repeat(b' ')).unwrap_err();
        assert!(error.to_string().contains("than 16 MiB"), "{error}");
    }
}
