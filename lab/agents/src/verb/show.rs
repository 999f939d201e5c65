//! `fencelab show`: prints a transcript as a readable dialogue, or a saved report or finding.

pub mod reports;
mod saved;

use std::fmt::Write;
use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::anyhow;
use clap::Args;
use fencelab_base::encoding;
use fencelab_base::input::InputKind;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::output;
use fencelab_common::report::envelope::{self, ReportHead};
use fencelab_common::terminal::{ColorChoice, TermPainter, TextRole, harmless};
use fencelab_recorder::fabric::Counter;
use fencelab_suites::SubjectKind;
use fencelab_transcript::{Side, TranscriptHeader, TranscriptReader};

use crate::dialogue::{self, DialogueLine};
use crate::progress::ProgressReader;
use crate::transcript_file;

/// The examples below the options in `--help`.
const EXAMPLES: &str = "\
Examples:
  fencelab show 64ea                         # a finding of a recent run
  fencelab show report.json 64ea988f         # a finding of this report
  fencelab show report.json
  fencelab show --color always off.jsonl | less -R
  fencelab show --statistics tuesday.jsonl   # of corosync or InfiniBand

fencelab keeps the reports of the last 20 runs in $XDG_STATE_HOME/fencelab/runs, which is ~/.local/state/fencelab/runs by default. `show` exits with 0 even if the report has findings.";

/// The number of bytes that are printed at once.
const PORTION: usize = 1 << 20;

/// Options of `show`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ShowArgs {
    /// The id of a finding, the JSON report of any command, or a transcript. Default: the last run.
    ///
    /// fencelab looks for an id in the recent runs, starting with the newest. The first characters of the id are enough.
    #[arg(value_name = "ID|FILE")]
    file: Option<PathBuf>,
    /// Print only this finding of the report. FILE may then also be a folder of saved findings.
    #[arg(conflicts_with = "statistics")]
    id: Option<String>,
    /// For a report, print one finding of each cause in full, and list the checks that passed.
    #[arg(long, short)]
    verbose: bool,
    /// Print counts and times instead of the dialogue, for a transcript of corosync, InfiniBand, RoCE or IP.
    #[arg(long, requires = "file")]
    statistics: bool,
    /// When to use colours.
    #[arg(long, value_enum, default_value_t)]
    color: ColorChoice,
}

/// Renders the report in a file, of which the head has been read. The flag is `--verbose`.
pub type ReportRenderer = fn(&Path, ReportHead, bool, TermPainter) -> Result<String, VerbError>;

pub fn run(args: &ShowArgs, render_report: ReportRenderer) -> Result<ExitKind, VerbError> {
    let pen = TermPainter::stdout(args.color);
    let text = match (args.file.as_deref(), &args.id) {
        (None, _) => saved::last_report(args.verbose, pen)?,
        (Some(file), Some(id)) => saved::finding_in(file, id, pen)?,
        (Some(file), None) if file.is_dir() && as_id(file).is_none() => {
            let words = format!(
                "{} is a folder; name a transcript or a report in it, or add the id of a finding",
                file.display()
            );
            return Err(VerbError::new(ExitKind::Input, words));
        }
        (Some(file), None) if args.statistics => statistics(file, pen)?,
        (Some(file), None) => match as_id(file) {
            Some(id) => saved::recent_finding(id, pen)?,
            None => return show_file(file, args.verbose, render_report, pen),
        },
    };
    output::to_stdout(text.as_bytes())?;
    Ok(ExitKind::Success)
}

/// Returns a word as the id of a finding, if it may be one and no file has this name.
fn as_id(word: &Path) -> Option<&str> {
    let text = word.to_str()?;
    let is_hexadecimal = !text.is_empty() && text.chars().all(|c| c.is_ascii_hexdigit());
    (is_hexadecimal && !word.is_file()).then_some(text)
}

/// Prints a transcript while it is read, or a report.
fn show_file(
    file: &Path,
    verbose: bool,
    render_report: ReportRenderer,
    pen: TermPainter,
) -> Result<ExitKind, VerbError> {
    let reader = match transcript_file::events(file) {
        Ok(reader) => reader,
        // Its first line has been read, and a pipe cannot be read again.
        Err(failure) if file.exists() && !file.is_file() => {
            let words = format!("{:#}. If this is a report, save it to a file first", failure.error);
            return Err(VerbError::new(failure.exit, words));
        }
        Err(failure) => {
            let head = report_head(file)?.ok_or(failure)?;
            output::to_stdout(render_report(file, head, verbose, pen)?.as_bytes())?;
            return Ok(ExitKind::Success);
        }
    };
    let mut text = header(pen, reader.header());
    let speaker = reader.header().speaker.as_ref();
    let subject = speaker.map_or(SubjectKind::Agent, |it| SubjectKind::from_program_name(&it.name));
    let mut describe = dialogue::describer();
    for event in reader {
        text += &render_line(pen, subject, &describe(&event.or_exit(ExitKind::Input)?));
        if text.len() > PORTION {
            output::to_stdout(std::mem::take(&mut text).as_bytes())?;
        }
    }
    output::to_stdout(text.as_bytes())?;
    Ok(ExitKind::Success)
}

/// Returns what a file says about itself, if it is a report.
fn report_head(path: &Path) -> Result<Option<ReportHead>, VerbError> {
    // A pipe cannot be read a second time.
    if !path.is_file() {
        return Ok(None);
    }
    let Ok(bytes) = output::read(path, InputKind::Report) else { return Ok(None) };
    envelope::recognise(&encoding::to_utf8(&bytes), &path.display().to_string()).or_exit(ExitKind::Input)
}

/// Returns the statistics of a transcript. It reads event by event, because that of a cluster may be larger
/// than the memory.
fn statistics(file: &Path, pen: TermPainter) -> Result<String, VerbError> {
    let name = file.display();
    let text =
        File::open(file).and_then(|file| encoding::read(ProgressReader::new(file, &name.to_string())?));
    let text = text.map_err(|error| anyhow!("cannot read {name}: {error}")).or_exit(ExitKind::Input)?;
    let reader = match TranscriptReader::new(name.to_string(), text) {
        Err(_) if report_head(file)?.is_some() => {
            let words = format!("{name} is a report, not a transcript; leave out --statistics");
            return Err(VerbError::new(ExitKind::Input, words));
        }
        reader => reader.or_exit(ExitKind::Input)?,
    };
    let mut shown = header(pen, reader.header());
    let Some(mut counter) = Counter::new(reader.header()) else {
        let protocol = &reader.header().link.protocol;
        let words = format!(
            "{name} is a transcript of {protocol}; --statistics needs one of corosync, infiniband or ip"
        );
        return Err(VerbError::new(ExitKind::Usage, words));
    };
    for event in reader {
        counter.take(&event.or_exit(ExitKind::Input)?);
    }
    for line in counter.end().to_string().lines() {
        shown += &format!("{}\n", harmless(line));
    }
    Ok(shown)
}

fn header(pen: TermPainter, header: &TranscriptHeader) -> String {
    let device = &header.device;
    let mut text = String::new();
    let mut print_line = |line: String| {
        let _ = writeln!(text, "{}", harmless(&line));
    };
    let firmware =
        device.firmware.as_ref().map(|version| format!(" (firmware {version})")).unwrap_or_default();
    let title = match (device.vendor.as_str(), device.model.as_str()) {
        ("unknown", "unknown") => format!("unknown device{firmware}"),
        (vendor, model) => format!("{vendor} {model}{firmware}"),
    };
    let port = header.link.port.map(|port| format!(", port {port}")).unwrap_or_default();
    let speaker = header.speaker.as_ref().map(|speaker| {
        let version = speaker.version.as_ref().map(|version| format!(" {version}")).unwrap_or_default();
        format!(", client: {}{version}", speaker.name)
    });
    print_line(format!(
        "{} over {}{port}{}",
        header.link.protocol,
        header.link.transport,
        speaker.unwrap_or_default()
    ));
    let details = [
        ("captured", &header.captured),
        ("by", &header.by),
        ("licence", &header.licence),
        ("provenance", &header.provenance),
    ];
    let details: Vec<String> = details
        .iter()
        .filter_map(|(name, value)| value.as_ref().map(|value| format!("{name}: {value}")))
        .collect();
    if !details.is_empty() {
        print_line(details.join("; "));
    }
    if !header.redacted.is_empty() {
        print_line(format!("redacted: {}", header.redacted.join(", ")));
    }
    format!(
        "{}\n{}\n",
        pen.paint(TextRole::Strong, harmless(&title)),
        pen.paint(TextRole::Faint, text.trim_end())
    )
}

/// Renders one line of a dialogue, with its line end.
pub(crate) fn render_line(pen: TermPainter, subject: SubjectKind, line: &DialogueLine) -> String {
    let session = if line.session == 0 { String::from("  ") } else { format!("{:>2}", line.session) };
    let head = pen.paint(TextRole::Faint, format_args!("{:>10.6} {session}", line.at.as_secs_f64()));
    // The lines of a screen stand below each other.
    let text =
        line.screen.as_ref().map_or_else(|| line.text.clone(), |rows| rows.join(&format!("\n{:23}", "")));
    let sender = dialogue::sender(line.side, subject);
    let body = match line.side {
        Some(Side::Agent) => pen.paint(TextRole::Agent, format_args!("{sender} {text}")),
        Some(Side::Device) => pen.paint(TextRole::Device, format_args!("{sender} {text}")),
        None => pen.paint(TextRole::Faint, format_args!("{sender} {}", line.text)),
    };
    let power = line
        .power
        .as_ref()
        .map(|power| format!("  {}", pen.paint(TextRole::Strong, format_args!("[{power}]"))));
    format!("{head} {body}{}\n", power.unwrap_or_default())
}
