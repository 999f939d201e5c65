//! Reads and writes tar files. They are only read into memory, so no name in one can reach the file system.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Cursor, Read, Write};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};
use fencelab_host::command;
use flate2::Compression;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::files::{CLOCK, Files, PROBLEMS};
use crate::timeline::format_blackbox;

/// The greatest size of all files in an archive together, in bytes.
const SIZE_MAX: u64 = 1 << 30;
/// The greatest number of links that are replaced by copies of their targets.
const LINKS_MAX: usize = 256;
/// The size in bytes from which the target of a link is not copied.
const LINK_TARGET_SIZE_MAX: usize = 8 << 20;

pub(crate) fn write(out: impl Write, folder: &str, files: &Files) -> anyhow::Result<()> {
    let mut tar = tar::Builder::new(flate2::write::GzEncoder::new(out, Compression::fast()));
    for (path, text) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        header.set_mode(0o600);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(Timestamp::now().as_second().unsigned_abs());
        tar.append_data(&mut header, format!("{folder}{path}"), text.as_bytes())?;
    }
    Ok(tar.into_inner()?.finish()?.flush()?)
}

/// Returns a reader that decompresses a stream if it is compressed.
pub(crate) fn decompress<'a>(stream: impl Read + 'a) -> anyhow::Result<Box<dyn Read + 'a>> {
    let mut stream = BufReader::new(stream);
    Ok(match stream.fill_buf()? {
        [0x1f, 0x8b, ..] => Box::new(flate2::read::MultiGzDecoder::new(stream)),
        [b'B', b'Z', b'h', ..] => Box::new(bzip2::read::MultiBzDecoder::new(stream)),
        [0xfd, b'7', b'z', ..] => {
            let mut bytes = Vec::new();
            stream.take(SIZE_MAX).read_to_end(&mut bytes)?;
            let ended = command::start(Command::new("xz").arg("-dc"), &bytes)?.end(Duration::from_secs(60));
            ensure!(ended.code == Some(0), "it is damaged or too large; unpack it with xz first");
            Box::new(Cursor::new(ended.output))
        }
        _ => Box::new(stream),
    })
}

/// Adds the files of an archive until it ends or breaks off, and returns the time of the newest.
pub(crate) fn read(stream: impl Read, files: &mut Files) -> anyhow::Result<Timestamp> {
    let mut newest = 0;
    let mut size = 0_u64;
    let mut links = Vec::new();
    for entry in tar::Archive::new(decompress(stream)?.take(2 * SIZE_MAX)).entries()? {
        let mut entry = entry.ok().context("it is no tar file, or it is damaged")?;
        let mut bytes = Vec::new();
        size = size.saturating_add(entry.size());
        ensure!(size <= SIZE_MAX, "it holds more than the limit of 1 GiB");
        newest = newest.max(entry.header().mtime().unwrap_or(0));
        let path = entry.path()?.into_owned();
        if let Some(target) = entry.link_name()? {
            links.push((normalize_path(&path), normalize_path(&path.with_file_name("").join(target))));
        } else if entry.header().entry_type().is_file() {
            entry.read_to_end(&mut bytes).context("it is cut short")?;
            files.insert(normalize_path(&path), into_text(bytes));
        }
    }
    // crm_report keeps one copy of a configuration that all nodes share.
    links.retain(|(path, _)| path.ends_with(".xml") || path.ends_with(".conf"));
    for (path, target) in links.into_iter().take(LINKS_MAX) {
        if let Some(text) = files.get(&target)
            && text.len() < LINK_TARGET_SIZE_MAX
        {
            let copy = text.clone();
            files.insert(path, copy);
        }
    }
    Ok(Timestamp::from_second(newest.cast_signed()).unwrap_or_default())
}

/// Returns the content of a file as text. The dump of a flight recorder becomes log lines.
fn into_text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).unwrap_or_else(|error| match fencelab_blackbox::parse(error.as_bytes()) {
        Some(dump) => format_blackbox(&dump),
        None => String::from_utf8_lossy(error.as_bytes()).into_owned(),
    })
}

fn normalize_path(path: &Path) -> String {
    let text = path.to_string_lossy();
    let mut parts = Vec::new();
    for part in text.split('/') {
        match part {
            "" | "." => {}
            ".." => _ = parts.pop(),
            _ => parts.push(part),
        }
    }
    parts.join("/")
}

/// Returns the files of each node in a report.
pub(crate) fn open(path: &Path) -> anyhow::Result<BTreeMap<String, Files>> {
    let mut files = Files::new();
    let mut nodes = BTreeMap::<String, Files>::new();
    let written = read(std::fs::File::open(path)?, &mut files)?.to_zoned_datetime(TimeZone::system());
    for (path, text) in files {
        // A path is `REPORT/NODE/FILE`.
        if let [_, node, name] = path.splitn(3, '/').collect::<Vec<_>>()[..] {
            nodes.entry(node.to_owned()).or_default().insert(name.to_owned(), text);
        }
    }
    ensure!(!nodes.is_empty(), "it has no folders of nodes, so it is no report");
    // A node without a list of problems comes from crm_report, which does not note the time zone.
    for files in nodes.values_mut() {
        if !files.contains_key(PROBLEMS) {
            files.insert(CLOCK.to_owned(), written.to_string());
        }
    }
    Ok(nodes)
}
