//! `fencelab export --to FORMAT FILE`: converts a transcript into the format of another tool.

use std::io::IsTerminal;
use std::path::PathBuf;

use clap::Args;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_common::output::OutputArgs;

use crate::protocol::formats::ExportFormat;
use crate::transcript_file;

/// The examples below the options in `--help`.
const EXAMPLES: &str = "\
Examples:
  fencelab export --to pcapng off.jsonl -o off.pcapng         # for Wireshark
  fencelab export --to snmprec walk.jsonl -o pdu.snmprec      # for snmpsim";

/// Options of `export`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ExportArgs {
    /// The format to write.
    #[arg(long, value_enum)]
    to: ExportFormat,
    /// The transcript (*.jsonl).
    file: PathBuf,
    #[command(flatten)]
    output: OutputArgs,
}

pub fn run(args: ExportArgs) -> Result<ExitKind, VerbError> {
    args.output.check()?;
    if matches!(args.to, ExportFormat::Pcapng)
        && args.output.output.is_none()
        && std::io::stdout().is_terminal()
    {
        let words = "a packet capture is not text, so it is not printed on a terminal; give a file with -o";
        return Err(VerbError::new(ExitKind::Refused, words));
    }
    let transcript = transcript_file::read(&args.file)?;
    let bytes = args.to.write(&transcript)?;
    match &args.output.output {
        Some(path) => output::to_file(path, &bytes)?,
        None => output::to_stdout(&bytes)?,
    }
    Ok(ExitKind::Success)
}
