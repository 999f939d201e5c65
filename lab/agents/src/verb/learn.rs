//! `fencelab learn TRANSCRIPT... -o FOLDER`: makes an emulated device from recordings.

mod report;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::anyhow;
use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::scratch::ScratchFolder;
use fencelab_common::signals;
use fencelab_common::terminal::print_notice;
use fencelab_devices::ConsoleCarrier;
use fencelab_devices::spec::PLUG_LIMIT;
use fencelab_learn::{self as learn, LearnError, LearnOptions, MAY_SWITCH_OTHERS, NamedTranscript};
use fencelab_suites::AgentVariables;
use fencelab_suites::draft_choice::{
    ChosenDraft, DraftClient, DraftKind, NoDraft, TemplateFlaw, choose_draft,
};
use fencelab_transcript::actions::{ActionKind, MarkedPower};
use fencelab_transcript::values::check_answered;

use self::report::{report, report_ready, report_refuted};
use crate::network::NetworkArgs;
use crate::progress::with_elapsed_time;
use crate::transcript_file;

const EXAMPLES: &str = "\
Examples:
  fencelab learn off.jsonl on.jsonl -o my/bmc
  fencelab learn *.jsonl --vendor APC --model AP7953 -o my/pdu
  fencelab emulate my/pdu

What to record first, and how to read the result: docs/devices/learning.md";

/// Options of `learn`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct LearnArgs {
    /// Recordings of one device, made by `fencelab record` or marked by `fencelab import --action`: at least an off and an on of one plug. For SNMP, you can add walks of the
    /// device in the format of snmpwalk or snmpsim. The files are sorted by the time of their recording.
    #[arg(required = true, value_name = "TRANSCRIPT")]
    files: Vec<PathBuf>,
    /// The folder in which to save the device's description (device.toml) and the recordings. It is created if it does not exist.
    #[arg(short, long, value_name = "FOLDER")]
    output: PathBuf,
    /// Replace the device that is already in the folder.
    #[arg(long)]
    force: bool,
    /// The vendor of the device. By default it is taken from the recordings.
    #[arg(long, value_name = "NAME")]
    vendor: Option<String>,
    /// The model of the device. By default it is taken from the recordings.
    #[arg(long, value_name = "NAME")]
    model: Option<String>,
    /// The firmware version of the device. By default it is taken from the recordings.
    #[arg(long, value_name = "VERSION")]
    firmware: Option<String>,
    /// The device's plugs, if the recordings of a console or a web server do not list them. Give names or ranges, such as `1-8` or `a,b`.
    #[arg(long, value_name = "PLUGS", value_delimiter = ',', value_parser = plug_range)]
    plugs: Vec<PlugNames>,
    /// The path of the recorded agent. fencelab runs the agent on the draft to find out where it reads the power
    /// state. If the agent does not work on the learned template, the draft replays the recordings instead.
    #[arg(long, value_name = "PATH")]
    agent: Option<PathBuf>,
    /// With --agent, also show differences that cannot mislead an agent, such as a different uptime.
    #[arg(long, requires = "agent")]
    verbose: bool,
    /// Pass this environment variable to the agent, for example `PYTHONPATH`.
    #[arg(long, hide = true, value_name = "NAME")]
    keep_variable: Vec<String>,
    /// The agent is suspected of switching another plug, even if the recordings do not say so.
    #[arg(long, hide = true)]
    may_switch_others: bool,
    /// Exit when the parent process with this id exits.
    #[arg(long, hide = true, value_name = "PID")]
    parent: Option<u32>,
    #[command(flatten)]
    network: NetworkArgs,
}

/// The names that one part of `--plugs` stands for.
#[derive(Clone, Debug)]
struct PlugNames(Vec<String>);

fn plug_range(text: &str) -> Result<PlugNames, String> {
    let ends = text
        .split_once('-')
        .and_then(|(first, last)| first.parse::<usize>().ok().zip(last.parse::<usize>().ok()));
    match ends {
        Some((first, last)) if last.checked_sub(first).is_none_or(|more| more >= PLUG_LIMIT) => {
            Err(format!("a range must be ascending, such as 1-8, and have at most {PLUG_LIMIT} plugs"))
        }
        Some((first, last)) => Ok(PlugNames((first..=last).map(|number| number.to_string()).collect())),
        None if text.is_empty() => Err("the name of a plug is empty".to_owned()),
        None => Ok(PlugNames(vec![text.to_owned()])),
    }
}

pub fn run(args: LearnArgs) -> Result<ExitKind, VerbError> {
    if let Some(parent) = args.parent {
        signals::end_with_parent(parent)?;
    }
    if !args.force && learn::holds_device(&args.output) {
        let folder = args.output.display();
        let words = format!(
            "{folder} already contains a device; choose another folder, \
                or add --force to replace the device"
        );
        return Err(VerbError::new(ExitKind::Refused, words));
    }
    let mut named: Vec<NamedTranscript> =
        args.files.iter().map(|file| read(file)).collect::<Result<_, _>>()?;
    for hint in sort(&mut named) {
        print_notice(hint);
    }
    let vendor = args.vendor.clone();
    let model = args.model.clone();
    let firmware = args.firmware.clone();
    let mut known = BTreeSet::new();
    let plugs =
        args.plugs.iter().flat_map(|names| &names.0).filter(|plug| known.insert(*plug)).cloned().collect();
    let options = LearnOptions { vendor, model, firmware, plugs, ..LearnOptions::default() };

    args.network.apply();
    let evidence =
        if args.may_switch_others { Cow::Owned(with_suspicion(&named)) } else { Cow::Borrowed(&named) };
    let chosen = match &args.agent {
        Some(agent) => {
            let agent = find_agent(agent)?;
            let _scratch = ScratchFolder::start();
            with_elapsed_time("learning", describe_trials(&named), || {
                choose_draft(
                    &evidence,
                    &options,
                    DraftClient::Agent(&agent, agent_variables(&args.keep_variable)),
                )
            })
        }
        None => choose_draft(&evidence, &options, DraftClient::Unknown),
    };
    let ChosenDraft { learned, kind } =
        chosen.map_err(|error| VerbError::new(ExitKind::Input, describe_failure(&error, &named)))?;
    learned
        .replace(&args.output, &named)
        .map_err(|error| anyhow!("cannot write {}: {error}", args.output.display()))
        .or_exit(ExitKind::System)?;

    let is_brief = args.agent.is_some() && !args.verbose;
    match kind {
        DraftKind::Unproved => report(&args.output, &learned, is_brief),
        DraftKind::Refuted(flaw) => report_refuted(&args.output, &learned, &flaw, is_brief),
        DraftKind::Template | DraftKind::Replay | DraftKind::UnprovedReplay { .. } => {
            report_ready(&args.output, &learned, &kind, is_brief)
        }
    }
}

/// Returns copies with the mark that rules a replay out. The saved recordings do not get it, because a later recording
/// may clear the suspicion.
fn with_suspicion(recordings: &[NamedTranscript]) -> Vec<NamedTranscript> {
    let mut marked = recordings.to_vec();
    for recording in &mut marked {
        recording.transcript.header.extra.insert(MAY_SWITCH_OTHERS.to_owned(), true.into());
    }
    marked
}

pub(super) fn agent_variables(names: &[String]) -> AgentVariables {
    let mut variables = AgentVariables::default();
    for name in names.iter().map(String::as_str).chain(["PYTHONPATH"]) {
        if let Ok(value) = std::env::var(name) {
            variables.set_hidden(name, &value);
        }
    }
    variables
}

fn describe_trials(named: &[NamedTranscript]) -> &'static str {
    if named.iter().any(|named| named.transcript.header.link.protocol == ConsoleCarrier::Serial.name()) {
        return "trying the agent on the drafts, in real time because the device is on a serial line";
    }
    "trying the agent on the drafts"
}

pub(super) fn find_agent(path: &Path) -> Result<PathBuf, VerbError> {
    if !path.is_file() {
        return Err(VerbError::new(
            ExitKind::Input,
            format!("{} is not a file; give --agent the path of the agent", path.display()),
        ));
    }
    std::path::absolute(path).or_exit(ExitKind::Input)
}

/// Reads a transcript, or imports a walk in another format as one.
fn read(file: &Path) -> Result<NamedTranscript, VerbError> {
    let file = &crate::protocol::formats::unpack(file)?;
    let is_transcript = file.extension().is_some_and(|extension| extension == "jsonl")
        || file.is_file() && transcript_file::events(file).is_ok();
    let mut transcript = if is_transcript {
        transcript_file::read(file)?
    } else {
        crate::protocol::formats::import_for_learning(file)?
    };
    check_answered(&transcript)
        .map_err(|why| VerbError::new(ExitKind::Untested, format!("{}: {why}", file.display())))?;
    crate::wire_marks::complete(&mut transcript);
    Ok(NamedTranscript {
        name: format!("{}.jsonl", file.file_stem().unwrap_or_default().to_string_lossy()),
        transcript,
    })
}

/// Sorts recordings by their time: what a device shows depends on what was done before. Those without a time keep their
/// place, and a hint says so.
pub(super) fn sort(named: &mut [NamedTranscript]) -> Vec<String> {
    let time =
        |named: &NamedTranscript| named.transcript.header.captured.as_ref()?.parse::<jiff::Timestamp>().ok();
    let places: Vec<usize> =
        named.iter().enumerate().filter(|(_, named)| time(named).is_some()).map(|(place, _)| place).collect();
    let mut dated: Vec<NamedTranscript> =
        places.iter().filter_map(|place| named.get(*place).cloned()).collect();
    dated.sort_by_key(time);
    for (place, recording) in places.iter().zip(dated) {
        if let Some(slot) = named.get_mut(*place) {
            *slot = recording;
        }
    }
    if places.is_empty() || places.len() == named.len() {
        return Vec::new();
    }
    let undated = named.iter().enumerate().filter(|(_, named)| time(named).is_none());
    let hint = |(place, named): (usize, &NamedTranscript)| {
        format!(
            "{} does not say when it was recorded, so it is treated as recording number {}",
            named.name,
            place + 1
        )
    };
    undated.map(hint).collect()
}

/// Says why no draft was learned. Advice to record an off and an on is given only if those are missing.
pub(super) fn describe_failure(NoDraft { template, replay }: &NoDraft, named: &[NamedTranscript]) -> String {
    let kinds = named.iter().flat_map(|named| named.transcript.actions()).map(|action| action.kind());
    let kinds = Vec::from_iter(kinds);
    let has_both =
        [MarkedPower::Off, MarkedPower::On].iter().all(|it| kinds.contains(&ActionKind::Switch(*it)));
    match (template, replay) {
        (_, Some(why)) if has_both => format!(
            "no template fits the recordings: {template}\nA replay of them does not work either: {why}\n\
             `fencelab replay` shows where the agent departs from a recording, and `fencelab show` prints a recording."
        ),
        (TemplateFlaw::Unlearned(error), _) => with_commands(error, named),
        _ => template.to_string(),
    }
}

/// Describes an error, and adds the commands that make the missing recordings.
pub(super) fn with_commands(error: &LearnError, named: &[NamedTranscript]) -> String {
    let lacks_recordings = matches!(
        error,
        LearnError::NoMarks
            | LearnError::NothingDone { .. }
            | LearnError::NoStatus { .. }
            | LearnError::NoOrder { .. }
    );
    let header = match named.first() {
        Some(first) if lacks_recordings => &first.transcript.header,
        _ => return error.to_string(),
    };
    let client = header.speaker.as_ref().map_or("YOUR-COMMAND", |speaker| speaker.name.as_str());
    let protocol = if header.link.protocol == "tls" { "ribcl" } else { &header.link.protocol };
    let command = |action: &str| {
        format!(
            "\n  fencelab record --link {protocol} --device ADDRESS --action {action} --plug 3 -o {action}.jsonl -- \
             {client} …"
        )
    };
    format!(
        "{error}:{}{}\nIf you already have such a log, capture or transcript, mark it \
         with its action and plug:\n  fencelab import FILE --action off --plug 3 -o \
         off.jsonl\nThen learn from all files together.",
        command("off"),
        command("on")
    )
}

#[cfg(test)]
mod tests {
    use fencelab_transcript::{DeviceIdentity, LinkInfo, TranscriptHeader};

    use super::*;

    fn recording(name: &str, captured: Option<&str>) -> NamedTranscript {
        let mut header = TranscriptHeader::new(
            DeviceIdentity::new("unknown", "unknown"),
            LinkInfo::new("snmp", "udp", 161),
        );
        header.captured = captured.map(str::to_owned);
        NamedTranscript {
            name: name.to_owned(),
            transcript: fencelab_transcript::Transcript { header, events: Vec::new() },
        }
    }

    fn sorted(recordings: &[(&str, Option<&str>)]) -> (Vec<String>, usize) {
        let mut named: Vec<NamedTranscript> =
            recordings.iter().map(|(name, at)| recording(name, *at)).collect();
        let hints = sort(&mut named).len();
        (named.into_iter().map(|named| named.name).collect(), hints)
    }

    #[test]
    fn recordings_are_taken_in_the_order_of_their_time() {
        let second = Some("2026-12-18T21:33:10.5Z");
        let third = Some("2026-12-18T21:33:10.59894Z");
        // The same day in another zone.
        let first = Some("2026-12-18T22:33:10+01:00");
        assert_eq!(sorted(&[("10", third), ("1", first), ("2", second)]).0, ["1", "2", "10"]);
        let mixed = sorted(&[("10", third), ("walk", None), ("1", first)]);
        assert_eq!(mixed, (vec!["1".to_owned(), "walk".to_owned(), "10".to_owned()], 1));
        assert_eq!(sorted(&[("b", None), ("a", None)]), (vec!["b".to_owned(), "a".to_owned()], 0));
    }

    #[test]
    fn an_error_names_the_commands_for_the_missing_recordings() {
        let text = with_commands(&LearnError::NoMarks, &[recording("a", None)]);
        assert!(
            text.contains("fencelab record --link snmp --device ADDRESS --action off --plug 3 -o off.jsonl"),
            "{text}"
        );
        assert!(text.contains("fencelab import FILE --action off --plug 3"), "{text}");
        assert_eq!(with_commands(&LearnError::Nothing, &[]), LearnError::Nothing.to_string());
    }
}
