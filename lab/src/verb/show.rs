//! `fencelab show FILE`: prints a transcript as a readable dialogue.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::anyhow;
use clap::Args;
use fencelab_base::encoding;
use fencelab_recorder::fabric::Counter;
use fencelab_transcript::{Side, TranscriptHeader, TranscriptReader};
use serde::de::IgnoredAny;

use crate::dialogue::{self, DialogueLine};
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::progress::ProgressReader;
use crate::terminal::{ColorChoice, TermPainter, TextRole, harmless};
use crate::{input, output};

/// The examples below the options in `--help`.
const EXAMPLES: &str = "\
Examples:
  fencelab show off.jsonl
  fencelab show --color always off.jsonl | less -R
  fencelab show --statistics tuesday.jsonl        # of corosync or InfiniBand";

/// The number of bytes that are printed at once.
const PORTION: usize = 1 << 20;

/// The number of bytes that are read to find out whether a file is a report.
const REPORT_LIMIT: u64 = 1 << 30;

/// The JSON files that other verbs write: the fields by which each is recognized, what it is, and what reads it.
const REPORTS: [(&[&str], &str, &str); 4] = [
    (
        &["format", "findings", "table"],
        "`test` or `hunt`",
        "`fencelab merge FILE` prints it, and `fencelab compare OLD NEW` compares two",
    ),
    (&["format", "action", "rows"], "`bench agent`", "`fencelab bench agent --baseline FILE` reads it"),
    (&["fabric", "transports"], "`bench fabric`", "`fencelab bench fabric --baseline FILE` reads it"),
    (&["ocf_report"], "`ocf`", "no verb reads it, but `fencelab ocf --html FILE` writes a page"),
];

/// Options of `show`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ShowArgs {
    /// The transcript (*.jsonl).
    file: PathBuf,
    /// Print counts and times instead of the dialogue, for a transcript of corosync, InfiniBand or RoCE.
    #[arg(long)]
    statistics: bool,
    /// When to use colours.
    #[arg(long, value_enum, default_value_t)]
    color: ColorChoice,
}

pub(crate) fn run(args: ShowArgs) -> Result<ExitKind, VerbError> {
    let pen = TermPainter::stdout(args.color);
    if args.statistics {
        return statistics(&args, pen);
    }
    let reader =
        input::events(&args.file).map_err(|failure| explain_report(&args.file).unwrap_or(failure))?;
    let mut text = header(pen, reader.header());
    let mut describe = dialogue::describer();
    for event in reader {
        text += &render_line(pen, &describe(&event.or_exit(ExitKind::Input)?));
        if text.len() > PORTION {
            output::to_stdout(std::mem::take(&mut text).as_bytes())?;
        }
    }
    output::to_stdout(text.as_bytes())?;
    Ok(ExitKind::Success)
}

/// Returns a failure that says what the file is, if it is a report of another verb.
fn explain_report(path: &Path) -> Option<VerbError> {
    // A pipe cannot be read a second time.
    if !path.is_file() {
        return None;
    }
    let text = input::text(path).ok()?.take(REPORT_LIMIT);
    let fields: BTreeMap<String, IgnoredAny> = serde_json::from_reader(text).ok()?;
    let (_, verb, hint) =
        REPORTS.iter().find(|(names, ..)| names.iter().all(|name| fields.contains_key(*name)))?;
    let words = format!("{} is a report of {verb}, not a transcript; {hint}", path.display());
    Some(VerbError::new(ExitKind::Input, words))
}

/// Prints the statistics of a transcript. It reads event by event, because that of a cluster may be larger
/// than the memory.
fn statistics(args: &ShowArgs, pen: TermPainter) -> Result<ExitKind, VerbError> {
    let name = args.file.display();
    let text =
        File::open(&args.file).and_then(|file| encoding::read(ProgressReader::new(file, &name.to_string())?));
    let text = text.map_err(|error| anyhow!("cannot read {name}: {error}")).or_exit(ExitKind::Input)?;
    let reader = TranscriptReader::new(name.to_string(), text)
        .or_exit(ExitKind::Input)
        .map_err(|failure| explain_report(&args.file).unwrap_or(failure))?;
    let mut shown = header(pen, reader.header());
    let Some(mut counter) = Counter::new(reader.header()) else {
        let protocol = &reader.header().link.protocol;
        let words =
            format!("{name} is a transcript of {protocol}; --statistics needs one of corosync or infiniband");
        return Err(VerbError::new(ExitKind::Usage, words));
    };
    for event in reader {
        counter.take(&event.or_exit(ExitKind::Input)?);
    }
    for line in counter.end().to_string().lines() {
        shown += &format!("{}\n", harmless(line));
    }
    output::to_stdout(shown.as_bytes())?;
    Ok(ExitKind::Success)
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
    let details: Vec<String> =
        details.iter().filter_map(|(k, v)| v.as_ref().map(|v| format!("{k}: {v}"))).collect();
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
pub(crate) fn render_line(pen: TermPainter, line: &DialogueLine) -> String {
    let session = if line.session == 0 { String::from("  ") } else { format!("{:>2}", line.session) };
    let head = pen.paint(TextRole::Faint, format_args!("{:>10.6} {session}", line.at.as_secs_f64()));
    // The lines of a screen stand below each other.
    let text =
        line.screen.as_ref().map_or_else(|| line.text.clone(), |rows| rows.join(&format!("\n{:23}", "")));
    let body = match line.side {
        Some(Side::Agent) => pen.paint(TextRole::Agent, format_args!("agent  → {text}")),
        Some(Side::Device) => pen.paint(TextRole::Device, format_args!("device ← {text}")),
        None => pen.paint(TextRole::Faint, format_args!("       · {}", line.text)),
    };
    let power = line
        .power
        .as_ref()
        .map(|power| format!("  {}", pen.paint(TextRole::Strong, format_args!("[{power}]"))));
    format!("{head} {body}{}\n", power.unwrap_or_default())
}
