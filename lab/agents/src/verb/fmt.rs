//! `fencelab fmt FILE...`: rewrites transcripts in their canonical form, sets fields of their headers, and answers their masks.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::{Path, PathBuf};

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use fencelab_base::encoding::to_utf8;
use fencelab_base::input::InputKind;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::{input, output};
use fencelab_transcript::fmt::canonical;
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::values::{ValueAnswer, answer, open_questions};
use fencelab_transcript::{TranscriptFile, TranscriptHeader, Writer};

use crate::identity::CONTRIBUTOR;
use crate::transcript_file;
use crate::unknown_values::print_unanswered;

/// The examples below the options in `--help`.
const EXAMPLES: &str = "\
Examples:
  fencelab fmt off.jsonl
  fencelab fmt --vendor ACME --model P8 --licence CC0-1.0 *.jsonl
  fencelab fmt off.jsonl --secret 1 --keep 2=Web01Prod
  fencelab fmt --check transcripts/corpus/acme/pdu8/*.jsonl      # in CI";

/// Options of `fmt`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct FmtArgs {
    /// The transcripts (*.jsonl). A file is rewritten only if it is not in canonical form, or if you change its
    /// header.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Change no file. Print the files that would change, and exit with 1 if there are any.
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    header: HeaderArgs,
    #[command(flatten)]
    answers: AnswerArgs,
}

// `record`, `new` and `import` write a mask such as `**?1**` for each value about which they have got no answer.
#[derive(Args, Debug)]
#[command(next_help_heading = "Answering a numbered mask, such as **?1**")]
#[group(conflicts_with = "check")]
struct AnswerArgs {
    /// The masked values with these numbers are secrets. A replay then accepts any value in their places.
    #[arg(long, value_name = "NUMBER", value_delimiter = ',')]
    secret: Vec<u32>,
    /// The masked value with this number is harmless, so put it back. Give it as the client sends it. May be repeated.
    #[arg(long, value_name = "NUMBER=VALUE", value_parser = parse_kept_value)]
    keep: Vec<(u32, String)>,
}

fn parse_kept_value(text: &str) -> Result<(u32, String), &'static str> {
    let (number, value) = text.split_once('=').filter(|(_, value)| !value.is_empty()).unwrap_or_default();
    let number =
        number.parse().map_err(|_| "give the number of the mask and its value, as in 1=Web01Prod")?;
    Ok((number, value.to_owned()))
}

impl AnswerArgs {
    fn all(&self) -> impl Iterator<Item = (u32, ValueAnswer<'_>)> {
        let secrets = self.secret.iter().map(|number| (*number, ValueAnswer::Secret));
        secrets.chain(self.keep.iter().map(|(number, value)| (*number, ValueAnswer::Harmless(value))))
    }

    /// Replaces the masks in these files, which may have been recorded together. No file changes if a number is in none.
    fn apply(&self, files: &[PathBuf]) -> Result<(), VerbError> {
        let transcripts: Vec<_> =
            files.iter().map(|path| transcript_file::read(path)).collect::<Result<_, _>>()?;
        let questions = transcripts.iter().flat_map(|transcript| open_questions(&transcript.events));
        let mut open = BTreeSet::from_iter(questions.map(|question| question.number));
        if let Some((number, _)) = self.all().find(|(number, _)| !open.remove(number)) {
            let words =
                format!("there is no mask **?{number}** without an answer; `fencelab lint` lists the masks");
            return Err(VerbError::new(ExitKind::Usage, words));
        }

        for (path, mut transcript) in files.iter().zip(transcripts) {
            self.all().for_each(|(number, given)| answer(&mut transcript.events, number, given));
            transcript_file::check_saved(transcript.save(path))?;
            print_unanswered(&path.display().to_string(), &open_questions(&transcript.events));
        }
        Ok(())
    }
}

// These options of `fmt` change the header of each file.
#[derive(Args, Debug)]
#[command(next_help_heading = "Setting the header")]
#[group(conflicts_with = "check")]
struct HeaderArgs {
    /// The device's vendor, in the vendor's own spelling.
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    vendor: Option<String>,
    /// The model, as the vendor spells it.
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    model: Option<String>,
    /// The device's firmware version.
    #[arg(long, value_name = "VERSION", value_parser = NonEmptyStringValueParser::new())]
    firmware: Option<String>,
    /// The licence of the recording as an SPDX expression. fencelab's device corpus accepts CC0-1.0.
    #[arg(long, value_name = "SPDX", value_parser = NonEmptyStringValueParser::new())]
    licence: Option<String>,
    /// The person or company that contributes the recording.
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    contributor: Option<String>,
    /// Where the recording comes from, in a few words.
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    provenance: Option<String>,
    /// The time at which the recording began, such as 2026-11-22T13:10:04Z.
    #[arg(long, value_name = "TIME")]
    captured: Option<jiff::Timestamp>,
}

impl HeaderArgs {
    fn is_empty(&self) -> bool {
        let texts =
            [&self.vendor, &self.model, &self.firmware, &self.licence, &self.contributor, &self.provenance];
        texts.into_iter().all(Option::is_none) && self.captured.is_none()
    }

    fn applied_to(&self, header: &TranscriptHeader) -> TranscriptHeader {
        let mut header = header.clone();
        header.device.vendor = self.vendor.clone().unwrap_or(header.device.vendor);
        header.device.model = self.model.clone().unwrap_or(header.device.model);
        header.device.firmware = self.firmware.clone().or(header.device.firmware);
        header.licence = self.licence.clone().or(header.licence);
        header.provenance = self.provenance.clone().or(header.provenance);
        header.captured = self.captured.map(|time| time.to_string()).or(header.captured);
        if let Some(name) = &self.contributor {
            header.extra.insert(CONTRIBUTOR.to_owned(), name.clone().into());
        }
        header
    }
}

pub fn run(args: FmtArgs) -> Result<ExitKind, VerbError> {
    if args.answers.all().next().is_some() {
        args.answers.apply(&args.files)?;
    }
    let mut exit = ExitKind::Success;
    for path in &args.files {
        let name = path.display().to_string();
        if args.header.is_empty() && is_canonical(path)? {
            continue;
        }
        if args.check {
            output::line(format_args!("{name} is not in canonical form; run `fencelab fmt {name}`"))?;
            exit = ExitKind::Findings;
        } else {
            rewrite(path, &args.header)?;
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
    let mut reader = transcript_file::events(path)?;
    let file = BufReader::new(File::open(path).map_err(|error| input::unreadable(path, error))?);
    let mut writer =
        Writer::new(ComparingWriter { file, is_equal: true }, reader.header()).or_exit(ExitKind::Input)?;
    reader.try_for_each(|event| writer.add(&event?)).or_exit(ExitKind::Input)?;
    let ComparingWriter { file, is_equal } = writer.into_inner();
    Ok(is_equal && file.bytes().next().is_none())
}

/// Replaces the file, or the target of a link, as a whole. Its permissions stay.
fn rewrite(path: &Path, changes: &HeaderArgs) -> Result<(), VerbError> {
    let reader = transcript_file::events(path)?;
    let mut saver = transcript_file::check_saved(TranscriptFile::new(
        path,
        &changes.applied_to(reader.header()),
        SecretScan::new(),
    ))?;
    for event in reader {
        transcript_file::check_saved(saver.write(&event.or_exit(ExitKind::Input)?))?;
    }
    transcript_file::check_saved(saver.finish())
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
