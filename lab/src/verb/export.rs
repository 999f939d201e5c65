//! `fencelab export --to FORMAT FILE`.

use std::io::IsTerminal;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use fencelab_recorder::export::{pcapng, snmprec};

use crate::cli::OutputArgs;
use crate::exit::{Exit, Failure, OrExit};
use crate::input;
use crate::output;
use crate::terminal::tell;

/// Examples of real use.
const EXAMPLES: &str = "\
Examples:
  fencelab export --to pcapng off.jsonl -o off.pcapng         # for Wireshark
  fencelab export --to snmprec walk.jsonl -o pdu.snmprec      # for snmpsim";

/// Options of `export`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ExportArgs {
    /// The format to write.
    #[arg(long, value_enum)]
    to: Format,
    /// The transcript (*.jsonl).
    file: PathBuf,
    #[command(flatten)]
    output: OutputArgs,
}

/// The formats that can be written.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Format {
    /// A packet capture with the decrypted messages, for Wireshark and `tshark -o ipmi.dissect_bus_commands:TRUE -r FILE`.
    Pcapng,
    /// The last value of each SNMP object, for snmpsim and for device folders.
    Snmprec,
}

pub(crate) fn run(args: ExportArgs) -> Result<Exit, Failure> {
    args.output.check()?;
    if matches!(args.to, Format::Pcapng) && args.output.output.is_none() && std::io::stdout().is_terminal() {
        let words = "a packet capture is not text, so it is not printed on a terminal; give a file with -o";
        return Err(Failure::new(Exit::Refused, words));
    }
    let transcript = input::transcript(&args.file)?;
    let mut bytes = Vec::new();
    let warnings = match args.to {
        Format::Pcapng => pcapng::export(&transcript, &mut bytes).or_exit(Exit::Input)?.warnings,
        Format::Snmprec => {
            let exported = snmprec::export(&transcript).or_exit(Exit::Input)?;
            bytes = exported.text.into_bytes();
            exported.warnings
        }
    };
    for warning in &warnings {
        tell(warning);
    }
    match &args.output.output {
        Some(path) => output::to_file(path, &bytes)?,
        None => output::to_stdout(&bytes)?,
    }
    Ok(Exit::Success)
}
