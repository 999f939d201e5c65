//! Files that are read or written as a whole.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::Path;

use anyhow::{Context, bail};
use fencelab_transcript::{encoding, whole};

const MIB_MAX: u64 = 64;

/// Reads a text in any usual encoding, and ends its lines with line feeds.
///
/// # Errors
/// The file cannot be read, is compressed, or is larger than 64 MiB.
pub fn text(path: &Path) -> anyhow::Result<String> {
    File::open(path)
        .map_err(Into::into)
        .and_then(text_of)
        .with_context(|| format!("cannot read {}", path.display()))
}

/// Does what [`text`] does for a stream.
///
/// # Errors
/// See [`text`].
pub fn text_of(stream: impl Read) -> anyhow::Result<String> {
    let mut bytes = Vec::new();
    if stream.take((MIB_MAX << 20) + 1).read_to_end(&mut bytes)? as u64 > MIB_MAX << 20 {
        bail!("it is larger than the limit of {MIB_MAX} MiB");
    }
    if let Some(reason) = whole::packed(&bytes) {
        bail!(reason);
    }
    Ok(encoding::decode(&bytes).text.replace("\r\n", "\n").replace('\r', "\n"))
}

/// Writes a file so that a crash leaves the old or the new content. It keeps its owner and mode; a new one is private.
///
/// # Errors
/// The file or its folder cannot be written.
pub fn replace(path: &Path, content: &str) -> anyhow::Result<()> {
    let write = || -> io::Result<()> {
        let path = fs::canonicalize(path).or_else(|_| std::path::absolute(path))?;
        let old = fs::metadata(&path).ok();
        if old.as_ref().is_some_and(|old| !old.is_file()) {
            return fs::write(path, content);
        }
        let new = path.with_added_extension(format!("{}.new", std::process::id()));
        let _ = fs::remove_file(&new);
        let mut file = File::options().write(true).create_new(true).mode(0o600).open(&new)?;
        if let Some(old) = old {
            // Only root may give a file away.
            let _ = fchown(&file, Some(old.uid()), Some(old.gid()));
            file.set_permissions(old.permissions())?;
        }
        file.write_all(content.as_bytes())?;
        file.sync_all()?;
        fs::rename(new, &path)?;
        File::open(path.with_file_name(""))?.sync_all()
    };
    write().with_context(|| format!("cannot write {}", path.display()))
}
