//! `fencelab import FILE`: converts a capture, a walk or a log into a transcript or a device folder.

use std::path::{Path, PathBuf};

use clap::Args;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output::OutputArgs;
use fencelab_common::terminal::print_notice;
use fencelab_common::{output, signals};
use fencelab_transcript::TranscriptFile;

pub use crate::protocol::formats::MeasurementFormat;
use crate::protocol::formats::{ImportSourceArgs, ImportedTranscript, MarkArgs, import_measurements};

/// The examples below the options in `--help`.
const EXAMPLES: &str = "\
Examples:
  A packet capture of a fence agent and a BMC, decrypted with the password in bmc.txt:
    fencelab import off.pcap --link ipmi --credentials bmc.txt -o off.jsonl

  The output of `snmpwalk -On`, as a device that `fencelab emulate my/pdu` serves:
    fencelab import walk.txt --vendor APC --model AP7953 --folder my/pdu

  A mockup of a Redfish service, as a device whose power works:
    fencelab import rackmount1/ --folder my/server

  The log that a fence agent wrote with --verbose --debug-file=agent.log:
    fencelab import agent.log -o off.jsonl

  A browser's HAR file in which outlet 3 was switched off, marked for `fencelab learn`:
    fencelab import off.har --action off --plug 3 -o off.jsonl

  A capture of encrypted corosync, as a load for `fencelab replay --transport`:
    fencelab import ring.pcap --authkey /etc/corosync/authkey -o ring.jsonl

  The output of perftest or qperf, as figures for `fencelab bench fabric --baseline`:
    fencelab import write_bw.txt -o write_bw.json

docs/devices/importing.md describes what each format contains.";

/// Options of `import`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ImportArgs {
    #[command(flatten)]
    source: ImportSourceArgs,
    #[command(flatten)]
    marks: MarkArgs,
    #[command(flatten)]
    output: OutputArgs,
}

pub fn run(mut args: ImportArgs, tools: MeasurementFormat) -> Result<ExitKind, VerbError> {
    args.source.is_printed = args.output.output.is_none();
    args.source.force = args.output.force;
    args.output.check()?;
    if let Some(json) = import_measurements(&args.source, tools)? {
        match &args.output.output {
            Some(path) => output::to_file(path, json.as_bytes())?,
            None => output::to_stdout(json.as_bytes())?,
        }
        return Ok(ExitKind::Success);
    }
    let Some(imported) = args.marks.import(&args.source)? else { return Ok(ExitKind::Success) };
    if let Some(first) = imported.first() {
        first.secrets.warnings().for_each(print_notice);
    }
    let Some(output) = &args.output.output else {
        return print(&args, imported);
    };
    let paths: Vec<PathBuf> = (0..imported.len()).map(|index| numbered(output, index)).collect();
    signals::remove_when_interrupted(
        paths.iter().map(|path| TranscriptFile::temporary_path(path)).collect(),
    )?;
    paths.iter().try_for_each(|path| output::check_writable(path, args.output.force))?;
    for (transcript, path) in imported.into_iter().zip(&paths) {
        let subject = transcript.subject.clone();
        let (events, review) = transcript.save(path)?;
        eprintln!("fencelab: {}: {events} events of {subject}", path.display());
        review.lines().iter().for_each(print_notice);
    }
    Ok(ExitKind::Success)
}

/// Prints the transcript. Several transcripts are an error, because they need files.
fn print(args: &ImportArgs, imported: Vec<ImportedTranscript>) -> Result<ExitKind, VerbError> {
    let [transcript] = <[ImportedTranscript; 1]>::try_from(imported).map_err(|several| {
        let devices: Vec<&str> = several.iter().map(|transcript| transcript.subject.as_str()).collect();
        let words = format!(
            "{} contains dialogues of {} devices ({}); name the first output file with -o, and the others get the same name with a number",
            args.source.file.display(),
            devices.len(),
            devices.join(", ")
        );
        VerbError::new(ExitKind::Usage, words)
    })?;
    transcript.print()?.lines().iter().for_each(print_notice);
    Ok(ExitKind::Success)
}

/// Returns the path for the transcript with this index: `out.jsonl`, `out-2.jsonl` and so on.
fn numbered(path: &Path, index: usize) -> PathBuf {
    if index == 0 {
        return path.to_owned();
    }
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let extension =
        path.extension().map(|extension| format!(".{}", extension.to_string_lossy())).unwrap_or_default();
    path.with_file_name(format!("{stem}-{}{extension}", index + 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_second_device_gets_a_number() {
        assert_eq!(numbered(Path::new("a/out.jsonl"), 0), Path::new("a/out.jsonl"));
        assert_eq!(numbered(Path::new("a/out.jsonl"), 1), Path::new("a/out-2.jsonl"));
        assert_eq!(numbered(Path::new("out"), 2), Path::new("out-3"));
    }
}
