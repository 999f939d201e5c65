//! Reads and writes the program's files, with backups and signatures as Pacemaker keeps them.

use std::fs::{self, File};
use std::io::{ErrorKind, IsTerminal, Write};
use std::path::Path;

use anyhow::{Context, ensure};
use fencelab_base::terminal;
use fencelab_cib::{Element, decode_xml, load};
use fencelab_host::file;

use crate::transaction::FileTransaction;

/// The number of backups, which is the same as Pacemaker's.
const BACKUPS: u32 = 100;

fn bytes(path: &Path) -> anyhow::Result<Vec<u8>> {
    if path == "-" {
        return load::bytes(std::io::stdin()).context("cannot read standard input");
    }
    let read = || anyhow::Ok(load::bytes(File::open(path)?)?);
    read().with_context(|| format!("cannot read {}", path.display()))
}

pub(crate) fn text(path: &Path) -> anyhow::Result<String> {
    file::read_text(&bytes(path)?[..]).with_context(|| format!("cannot read {}", path.display()))
}

pub(crate) fn read(path: &Path) -> anyhow::Result<Element> {
    let document = decode_xml(&bytes(path)?).and_then(|text| Element::parse_document(&text));
    document.with_context(|| path.display().to_string())
}

/// Replaces a CIB and its signature together.
pub(crate) fn write(path: &Path, cib: &Element) -> anyhow::Result<()> {
    ensure!(
        path != "-" && path.extension().is_none_or(|extension| extension != "bz2"),
        "only a plain file can be changed; save the output of --query first"
    );
    let mut transaction = FileTransaction::default();
    let signature = path.with_added_extension("sig");
    if path.ends_with("cib.xml") {
        back_up(path, &mut transaction)?;
    }
    transaction.write(path, &format!("{cib:#}"), None)?;
    // Pacemaker does not start from a file that differs from its signature. After a crash between the two, it takes the backup.
    if signature.exists() {
        transaction.write(&signature, &cib.file_digest(), None)?;
    }
    transaction.commit()
}

/// Keeps a CIB as `cib-N.raw`, as Pacemaker does. `cib.last` holds the next number.
fn back_up(path: &Path, transaction: &mut FileTransaction) -> anyhow::Result<()> {
    let counter = path.with_file_name("cib.last");
    let owner = fs::metadata(path)?;
    let backup = |number: u32| path.with_file_name(format!("cib-{number}.raw"));
    let first_free = || (0..BACKUPS).find(|number| !backup(*number).exists());
    let number = read_counter(&counter).or_else(first_free).unwrap_or(0);
    let [signature, kept_signature] = [path, &backup(number)].map(|path| path.with_added_extension("sig"));
    transaction.copy(path, &backup(number))?;
    if signature.exists() {
        transaction.copy(&signature, &kept_signature)?;
    } else if kept_signature.exists() {
        transaction.write(&kept_signature, &read(path)?.file_digest(), None)?;
    }
    transaction.write(&counter, &(number.saturating_add(1) % BACKUPS).to_string(), Some(&owner))
}

fn read_counter(path: &Path) -> Option<u32> {
    if !path.is_file() {
        return None;
    }
    file::text(path).ok()?.trim().parse().ok()
}

pub(crate) fn print(what: impl std::fmt::Display) -> anyhow::Result<()> {
    let mut out = std::io::stdout();
    let text = format!("{what:#}");
    let text = if out.is_terminal() { terminal::harmless_lines(&text) } else { text };
    match out.write_all(text.as_bytes()) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        result => result.context("cannot write to standard output"),
    }
}
