//! Packs the corpus of devices into the archive that the program carries.

use std::env;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use zip::write::{SimpleFileOptions, ZipWriter};

/// Relative to this crate, which is the working directory of a build script.
const CORPUS: &str = "../../transcripts/corpus";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed={CORPUS}");
    let mut files = Vec::new();
    find(Path::new(CORPUS), &mut files)?;
    // The same corpus makes the same program, whatever order the file system has.
    files.sort();
    let output = env::var_os("OUT_DIR").ok_or(io::ErrorKind::NotFound)?;
    let mut archive = ZipWriter::new(File::create(Path::new(&output).join("corpus.zip"))?);
    for file in files {
        let name = file.strip_prefix(CORPUS).map_err(io::Error::other)?;
        archive.start_file_from_path(name, SimpleFileOptions::default().compression_level(Some(9)))?;
        archive.write_all(&fs::read(&file)?)?;
    }
    archive.finish()?;
    Ok(())
}

/// Adds every file below a folder. Hidden files are those of editors.
fn find(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with('.') {
            continue;
        }
        if entry.file_type()?.is_dir() {
            find(&entry.path(), files)?;
        } else {
            files.push(entry.path());
        }
    }
    Ok(())
}
