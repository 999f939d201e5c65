//! Reads the JSON files of a mockup from a folder, a ZIP archive or one file, within fixed limits. Nothing is unpacked to the disk.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use fencelab_base::encoding::decode;
use fencelab_base::text::JsonLines;

use super::MockupError;
use crate::import::har;

/// The most entries of an archive, and the most JSON files of a folder.
const FILES_MAX: usize = 200_000;
/// The largest size of one file after unpacking.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// The largest size of all JSON files together after unpacking.
const TOTAL_BYTES_MAX: u64 = 64 << 20;
/// The most JSON values of all files together. A value of two bytes takes about a hundred in memory.
const VALUES_MAX: usize = 2_000_000;

/// How much of a file is read to see whether it begins like JSON.
const START_BYTES: u64 = 512;
/// How much of a single file is searched for a resource.
const SEARCHED_BYTES: u64 = 1 << 20;
/// The first bytes of a ZIP archive.
const ZIP_MAGIC: &[u8] = b"PK\x03\x04";

/// Returns whether a path may be a mockup: a folder, a ZIP archive, or a file with resources that is no other recording.
#[must_use]
pub fn recognise(path: &Path) -> bool {
    if path.is_dir() {
        return true;
    }
    // Reading from a pipe would take the bytes away from the importer that needs them.
    if !path.is_file() {
        return false;
    }
    let Ok(start) = File::open(path).and_then(|file| start_of(file, SEARCHED_BYTES)) else { return false };
    start.starts_with(ZIP_MAGIC) || has_resources(&start)
}

/// Returns whether the start of a file has resources, and is not that of another recording.
fn has_resources(start: &[u8]) -> bool {
    let text = decode(start);
    if !text.contains("\"@odata.id\"") {
        return false;
    }
    let is_transcript = text.lines().next().is_some_and(|line| line.contains("\"transcript\""));
    if begins_like_json(start) {
        return !is_transcript && !har::is_archive(start);
    }
    crate::import::recognise(start).is_err()
}

/// Calls `add` with the name and the content of each JSON file.
pub(super) fn read(path: &Path, add: &mut dyn FnMut(&str, &[u8])) -> Result<(), MockupError> {
    if path.is_dir() {
        return read_folder(path, add);
    }
    let start = start_of(File::open(path)?, SEARCHED_BYTES)?;
    if start.starts_with(ZIP_MAGIC) || !begins_like_json(&start) && !has_resources(&start) {
        return read_archive(path, add);
    }
    let bytes = start_of(File::open(path)?, TOTAL_BYTES_MAX + 1)?;
    if bytes.len() as u64 > TOTAL_BYTES_MAX {
        return Err(MockupError::TooLarge(format!("it is larger than {} MiB", TOTAL_BYTES_MAX >> 20)));
    }
    LimitUsage::default().add_values(&bytes)?;
    add(&path.file_name().unwrap_or_default().to_string_lossy(), &bytes);
    Ok(())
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
            if is_foreign(&name) {
                continue;
            }
            if kind.is_dir() {
                folders.push(path);
            } else if kind.is_file()
                && (is_json(&name) || begins_like_json(&start_of(File::open(&path)?, START_BYTES)?))
            {
                announced.add_size(&name, entry.metadata()?.len())?;
                files.push((name, path));
                check_count(files.len())?;
            }
        }
    }
    files.sort();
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
        let size = file.size();
        let is_wanted = file.is_file() && !is_foreign(&name);
        drop(file);
        if is_wanted
            && (is_json(&name) || begins_like_json(&start_of(archive.by_index(index)?, START_BYTES)?))
        {
            announced.add_size(&name, size)?;
            files.push((name, index));
        }
    }
    files.sort();
    let mut usage = LimitUsage::default();
    for (name, index) in files {
        add(&name, &usage.read(&name, archive.by_index(index)?)?);
    }
    Ok(())
}

fn is_json(name: &str) -> bool {
    name.to_ascii_lowercase().ends_with(".json")
}

/// Returns whether a file belongs to Git or to the archiver of macOS.
fn is_foreign(name: &str) -> bool {
    name.split('/').any(|part| matches!(part, ".git" | "__MACOSX") || part.starts_with("._"))
}

fn start_of(file: impl Read, bytes: u64) -> std::io::Result<Vec<u8>> {
    let mut start = Vec::new();
    file.take(bytes).read_to_end(&mut start)?;
    Ok(start)
}

/// Returns whether a file begins with JSON, with the head of an HTTP response, or with a section of a Checkmk agent.
fn begins_like_json(start: &[u8]) -> bool {
    let (text, _) = JsonLines::read(start);
    let text = String::from_utf8_lossy(&text);
    let text = text.trim_start();
    let in_list = text.strip_prefix('[').map_or(text, str::trim_start);
    in_list.starts_with('{') || text.starts_with("HTTP/") || text.starts_with("<<<")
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
            format!("its JSON files contain more than {} MiB", TOTAL_BYTES_MAX >> 20)
        } else {
            return Ok(());
        };
        Err(MockupError::TooLarge(excess))
    }

    fn read(&mut self, name: &str, file: impl Read) -> Result<Vec<u8>, MockupError> {
        let mut bytes = Vec::new();
        file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)?;
        self.add_size(name, bytes.len() as u64)?;
        self.add_values(&bytes)?;
        Ok(bytes)
    }

    fn add_values(&mut self, json: &[u8]) -> Result<(), MockupError> {
        self.values += count_values(json);
        if self.values > VALUES_MAX {
            return Err(MockupError::TooLarge(format!("it has more than {VALUES_MAX} JSON values")));
        }
        Ok(())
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
