//! `fencelab fmt FILE...`: rewrites transcripts in their canonical form.

use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::{Path, PathBuf};

use clap::Args;
use fencelab_base::encoding::to_utf8;
use fencelab_base::input::InputKind;
use fencelab_transcript::fmt::canonical;
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{TranscriptFile, Writer};

use crate::exit::{ExitKind, OrExit, VerbError};
use crate::{input, output};

/// The examples below the options in `--help`.
const EXAMPLES: &str = "\
Examples:
  fencelab fmt off.jsonl
  fencelab fmt --check transcripts/corpus/acme/pdu8/*.jsonl      # in CI";

/// Options of `fmt`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct FmtArgs {
    /// The transcripts (*.jsonl). A file is rewritten only if it is not in canonical form.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Change no file. Print the files that would change, and exit with 1 if there are any.
    #[arg(long)]
    check: bool,
}

pub(crate) fn run(args: FmtArgs) -> Result<ExitKind, VerbError> {
    let mut exit = ExitKind::Success;
    for path in &args.files {
        let name = path.display().to_string();
        if is_canonical(path)? {
            continue;
        }
        if args.check {
            output::line(format_args!("{name} is not in canonical form; run `fencelab fmt {name}`"))?;
            exit = ExitKind::Findings;
        } else {
            rewrite(path)?;
        }
    }
    Ok(exit)
}

fn is_canonical(path: &Path) -> Result<bool, VerbError> {
    if !path.is_file() {
        // A pipe can be read only once.
        let bytes = output::read(path, InputKind::Transcript)?;
        let text = canonical(&path.display().to_string(), &String::from_utf8_lossy(&to_utf8(&bytes)));
        return Ok(text.or_exit(ExitKind::Input)?.as_bytes() == bytes);
    }
    let mut reader = input::events(path)?;
    let file = BufReader::new(File::open(path).map_err(|error| input::unreadable(path, error))?);
    let mut writer =
        Writer::new(ComparingWriter { file, is_equal: true }, reader.header()).or_exit(ExitKind::Input)?;
    reader.try_for_each(|event| writer.add(&event?)).or_exit(ExitKind::Input)?;
    let ComparingWriter { file, is_equal } = writer.into_inner();
    Ok(is_equal && file.bytes().next().is_none())
}

/// Replaces the file, or the target of a link, as a whole. Its permissions stay.
fn rewrite(path: &Path) -> Result<(), VerbError> {
    let reader = input::events(path)?;
    let mut saver = output::check_saved(TranscriptFile::new(path, reader.header(), SecretScan::new()))?;
    for event in reader {
        output::check_saved(saver.write(&event.or_exit(ExitKind::Input)?))?;
    }
    output::check_saved(saver.finish())
}

/// A writer that compares its input with a file instead of writing it.
struct ComparingWriter {
    file: BufReader<File>,
    is_equal: bool,
}

impl Write for ComparingWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut saved = vec![0; bytes.len()];
        self.is_equal = self.is_equal && self.file.read_exact(&mut saved).is_ok() && saved == bytes;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
