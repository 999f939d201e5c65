//! Packs the corpus of devices into the archive that the program carries, and chooses how the program is linked.

use std::env;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use zip::write::{SimpleFileOptions, ZipWriter};

/// Relative to this crate, which is the working directory of a build script.
const CORPUS: &str = "../transcripts/corpus";

fn main() -> io::Result<()> {
    link_at_fixed_address();
    pack_corpus()
}

/// Saves an unoptimized program from relocating 400,000 pointers at each start.
///
/// The program starts itself for each agent and for each stand-in of a tool, which is more than a hundred times in some
/// tests. Release builds and the programs of packages keep their random addresses.
fn link_at_fixed_address() {
    println!("cargo::rerun-if-env-changed=FENCELAB_PACKAGING");
    let variable = |name| env::var(name).unwrap_or_default();
    let is_for_development = variable("PROFILE") == "debug" && variable("FENCELAB_PACKAGING").is_empty();
    // A static program is linked with `-static-pie`, which contradicts this option.
    let is_dynamic = variable("CARGO_CFG_TARGET_ENV") == "gnu"
        && !variable("CARGO_CFG_TARGET_FEATURE").contains("crt-static");

    if is_for_development && is_dynamic {
        println!("cargo::rustc-link-arg=-no-pie");
    }
}

fn pack_corpus() -> io::Result<()> {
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
