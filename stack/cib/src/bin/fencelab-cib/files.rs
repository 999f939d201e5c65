//! Input and output.

use std::fs::File;
use std::io::{ErrorKind, IsTerminal, Write};
use std::path::Path;

use anyhow::{Context, ensure};
use fencelab_cib::Element;
use fencelab_host::{file, terminal};

/// The scheduler stores its inputs like this.
fn is_compressed(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "bz2")
}

pub(crate) fn text(path: &Path) -> anyhow::Result<String> {
    if path == "-" {
        file::text_of(std::io::stdin()).context("cannot read standard input")
    } else if is_compressed(path) {
        let unpacked = File::open(path).map(bzip2::read::BzDecoder::new).map_err(Into::into);
        unpacked.and_then(file::text_of).with_context(|| format!("cannot read {}", path.display()))
    } else {
        file::text(path)
    }
}

pub(crate) fn read(path: &Path) -> anyhow::Result<Element> {
    Element::parse_document(&text(path)?).with_context(|| path.display().to_string())
}

pub(crate) fn write(path: &Path, cib: &Element) -> anyhow::Result<()> {
    ensure!(
        path != "-" && !is_compressed(path),
        "only a plain file can be changed; save the output of --query first"
    );
    file::replace(path, &format!("{cib:#}"))?;
    // Pacemaker does not start from a file that differs from its signature.
    let signature = path.with_added_extension("sig");
    if signature.exists() { file::replace(&signature, &cib.file_digest()) } else { Ok(()) }
}

pub(crate) fn print(what: impl std::fmt::Display) -> anyhow::Result<()> {
    let (mut out, text) = (std::io::stdout(), format!("{what:#}"));
    match out.write_all(if out.is_terminal() { terminal::harmless_lines(&text) } else { text }.as_bytes()) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        result => result.context("cannot write to standard output"),
    }
}
