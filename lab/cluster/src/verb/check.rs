//! `fencelab check`: whether the fencing of a Pacemaker cluster is set up right.

mod built_in;
mod contact;
mod probe;
mod rehearsal;
mod result;
mod watch;

use std::cell::LazyCell;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use anyhow::Context;
use fencelab_base::stop::StopHandle;
use fencelab_base::terminal::harmless;
use fencelab_check::{CheckInput, CheckPeers, InputReader, ProbeHost, Rehearser};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::report::publish::ReportOptions;
use fencelab_common::scratch::ScratchFolder;
use fencelab_common::signals;
use fencelab_common::terminal::{ColorChoice, TermPainter};
use fencelab_corpus::CorpusArgs;
use fencelab_drill::InstalledScheduler;
use fencelab_exec::library;

pub(super) use self::rehearsal::{find_models, rehearse};
use self::result::CheckResult;
use crate::report::check::text::CheckFile;

/// Unpacking a file of this size takes some seconds, so the user is told.
const LARGE_FILE_BYTES: u64 = 16 << 20;

/// Options of `check`.
#[derive(clap::Args, Debug)]
#[command(
    after_help = "Examples:\n  fencelab check\n  fencelab check --probe\n  pcs config | fencelab check -\n  \
    fencelab check crm.txt corosync.conf sbd messages\n  fencelab check report.tar.bz2 --html check.html\n\n\
    fencelab exits with 1 if it finds an error or a warning. Otherwise, it exits with 8 if something could not be evaluated."
)]
pub struct CheckArgs {
    /// A CIB, the output or commands of pcs or crmsh, corosync.conf, the settings of sbd, a log, any of these
    /// pasted together, or a cluster report. `-` is standard input. Without a file, this cluster node is read.
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// The cluster's corosync.conf, which shows whether two nodes can fence each other. It replaces any corosync.conf in the other files.
    #[arg(long, value_name = "FILE")]
    corosync: Option<PathBuf>,
    /// Show the findings of this kind, but do not count them for the exit code. A node or device after the
    /// colon accepts only the findings about that node or device, as in `fence-race:n1`. The option can be repeated.
    #[arg(long, value_name = "KIND[:NAME]")]
    accept: Vec<fencelab_check::Acceptance>,
    #[command(flatten)]
    reports: ReportOptions,
    /// Ask the real devices for the state of each node, with the configured agents. Nothing is switched.
    ///
    /// The probe runs the programs and contacts the hosts that the configuration names, so use it only with a configuration that you trust.
    #[arg(long)]
    probe: bool,
    /// Do not run the installed agents against emulated devices.
    #[arg(long)]
    no_rehearsal: bool,
    /// Print the whole report, even if it does not fit one screen.
    #[arg(long, short)]
    verbose: bool,
    #[command(flatten)]
    corpus: CorpusArgs,
}

pub fn run(args: &CheckArgs) -> Result<ExitKind, VerbError> {
    args.reports.check()?;
    let source = source_of(&args.files);
    let mut input = read_files(&args.files, args.corosync.as_deref(), &source).or_exit(ExitKind::Input)?;
    input.accepted.clone_from(&args.accept);
    let tool = input.likely_tool();
    let corpus = args.corpus.all()?;
    let stop = StopHandle::default();
    // A program can have only one such folder, so all runs of agents share it.
    let scratch: LazyCell<ScratchFolder> = LazyCell::new(ScratchFolder::start);
    let machine = probe::ThisMachine::new(stop.clone(), &scratch);
    signals::ask_to_stop(stop.clone())?;
    let probe = args.probe.then_some(&machine as &dyn ProbeHost);
    let rehearse: &Rehearser<'_> = &|calls| rehearsal::rehearse(&corpus, calls, &stop);
    let rehearse = (!args.no_rehearsal).then_some(rehearse);
    // Agents run there for their metadata, and the scheduler's copies of the CIB must go even if this program is killed.
    if input.cib.is_some() {
        LazyCell::force(&scratch);
    }
    let peers = CheckPeers { rehearse, probe, scheduler: Some(&InstalledScheduler { stop: &stop }) };
    let mut report = fencelab_check::check_with(input, &describe_agent, peers, &jiff::ZonedDateTime::now())
        .with_context(|| format!("cannot check {source}"))
        .or_exit(ExitKind::Input)?;
    for acceptance in &args.accept {
        report.accept(acceptance).context("cannot accept the finding").or_exit(ExitKind::Usage)?;
    }

    let result = CheckResult { args, source: &source, file: CheckFile::new(report), tool };
    args.reports.publish(&result, TermPainter::stdout(ColorChoice::default()))
}

/// Returns the name of all input in messages.
pub(super) fn source_of(files: &[PathBuf]) -> String {
    let names: Vec<_> = files.iter().map(|path| source_name(path)).collect();
    if names.is_empty() { "this node".to_owned() } else { names.join(", ") }
}

fn source_name(path: &Path) -> String {
    if path == "-" { "standard input".to_owned() } else { path.display().to_string() }
}

/// Reads the files, or this cluster node if there are none.
pub(super) fn read_files(
    files: &[PathBuf],
    corosync: Option<&Path>,
    source: &str,
) -> anyhow::Result<CheckInput> {
    let mut reader = InputReader::default();
    for path in files {
        let size = path.metadata().map_or(0, |file| file.len());
        if size >= LARGE_FILE_BYTES && std::io::stderr().is_terminal() {
            eprintln!("Reading {} ({} MiB)", harmless(&source_name(path)), size >> 20);
        }
        reader.add_path(path).with_context(|| format!("cannot read {}", source_name(path)))?;
    }
    if files.is_empty() {
        reader.add_local_node().context("cannot read this node")?;
    }
    if let Some(path) = corosync {
        reader.set_corosync(fencelab_host::file::text(path)?);
    }
    reader.finish().with_context(|| format!("cannot read {source}"))
}

/// Returns the metadata of an agent. The installed one is asked in a sandbox, or not at all.
pub(super) fn describe_agent(name: &str) -> Option<fencelab_check::DescribedAgent> {
    let program = fencelab_check::agent_program(fencelab_check::AGENT_FOLDER.as_ref(), name);
    match program.as_deref().and_then(library::confined_metadata) {
        Some(printed) => fencelab_check::printed_or_known(name, &printed),
        None => fencelab_check::known_agent(name),
    }
}
