//! `fencelab drill`: runs a cluster from its files, breaks it, and judges it by the true state.

mod progress;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use fencelab_base::stop::StopHandle;
use fencelab_base::terminal::harmless;
use fencelab_check::{CheckInput, CheckPeers, CheckReport, ClusterWiring, Rehearser};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::report::publish::ReportOptions;
use fencelab_common::scratch::ScratchFolder;
use fencelab_common::signals;
use fencelab_common::terminal::{ColorChoice, TermPainter};
use fencelab_corpus::CorpusArgs;
use fencelab_devices::fault::Fault;
use fencelab_drill::{
    Cable, Drill, DrillError, DrillReport, DrillRequest, DrillVerdict, EventKind, InstalledScheduler,
    ModelChoice, ScenarioChoice, SetupOptions,
};

use self::progress::DrillProgressBar;
use super::check;
use super::programs::own_program;
use crate::report::drill as pages;
use crate::report::drill::result::{DrillResult, is_complete};

/// The folder in which each drill gets a folder for its logs.
const LOGS: &str = "drill-logs";
/// No device lists this plugin of cluster-glue. It runs ipmitool, so it works with those that list the agent.
const IPMI_PLUGIN: &str = "external/ipmi";
const IPMI_AGENT: &str = "fence_ipmilan";

/// Options of `drill`.
#[derive(clap::Args, Debug)]
#[command(
    after_help = "Examples:\n  fencelab drill cib.xml corosync.conf --html drill.html\n  fencelab drill cib.xml \
    corosync.conf --event split --runs 10\n  fencelab drill cib.xml corosync.conf --baseline \
    before.json\n\nThe drill needs corosync, Pacemaker and the fence agents, but not root. It contacts \
    no real device and runs no real service.\nThe exit code is 1 if the cluster fails, and 8 if the \
    result is undecided or the drill could not run (docs/cluster/drill.md)."
)]
pub struct DrillArgs {
    /// The configuration, in any form that `check` reads. The default is the configuration of the cluster node that you run this on.
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Run only these events: split, hang, power-loss, stop-fails, dead-device or disk-loss. The cluster must survive each.
    #[arg(long, value_name = "EVENT", value_delimiter = ',')]
    event: Vec<EventKind>,
    /// Apply the events to these nodes. By default, the drill chooses the nodes.
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    node: Vec<String>,
    /// Run each scenario N times. By default, a split of two nodes runs 4 times and every other scenario once. With 0, only show the scheduler's prediction.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(0..=1000))]
    runs: Option<u16>,
    /// Declare that these services, groups or clones belong to their node, such as a local mount. They may stay down when that node is lost.
    #[arg(long, value_name = "SERVICE", value_delimiter = ',')]
    node_local: Vec<String>,
    /// Inject a fault into one fence device or all of them when the event starts, for example 'bmc1=not-done@off'.
    #[arg(long, value_name = "[RESOURCE=]EXPR")]
    fault: Vec<String>,
    /// Emulate a fence device with this model, or with a folder that `fencelab new` created.
    #[arg(long, value_name = "[RESOURCE=]DEVICE")]
    device: Vec<String>,
    /// Say which node a plug really powers, if the configuration is wrong about it.
    #[arg(long, value_name = "RESOURCE[:PLUG]=NODE")]
    cable: Vec<Cable>,
    /// The boot time of a node, from power-on until corosync starts.
    #[arg(long, value_name = "SECONDS", default_value_t = 30)]
    boot: u16,
    /// Run the cluster software from the root file system in this folder, for example to try another version of Pacemaker.
    #[arg(long, value_name = "DIR")]
    system: Option<PathBuf>,
    /// Run fencelab's built-in fence agents instead of the installed ones.
    #[arg(long)]
    our_agents: bool,
    /// Run fencelab's fencing daemon instead of Pacemaker's on these nodes.
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    our_fencer: Vec<String>,
    /// The number of clusters that run at the same time.
    #[arg(long, short, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
    /// Fail only if an outcome is worse than in this JSON report, or a recovery is clearly slower.
    #[arg(long, value_name = "FILE")]
    baseline: Option<PathBuf>,
    /// Keep the logs of the nodes in this new folder. The default is a new folder in drill-logs.
    #[arg(long, value_name = "DIR")]
    logs: Option<PathBuf>,
    #[command(flatten)]
    reports: ReportOptions,
    #[command(flatten)]
    corpus: CorpusArgs,
}

/// Returns the error for a cluster that cannot be drilled.
pub(crate) fn drill_failure(error: DrillError) -> VerbError {
    let exit = if matches!(error, DrillError::Usage(_)) { ExitKind::Usage } else { ExitKind::Untested };
    VerbError { exit, error: error.into() }
}

pub fn run(args: &DrillArgs) -> Result<ExitKind, VerbError> {
    args.reports.check()?;
    let baseline = args.baseline.as_deref().map(pages::read).transpose()?;
    let source = check::source_of(&args.files);
    let input = check::read_files(&args.files, None, &source).or_exit(ExitKind::Input)?;
    let (corpus, stop) = (args.corpus.all()?, StopHandle::default());
    signals::ask_to_stop(stop.clone())?;
    let _scratch = ScratchFolder::start();
    let rehearse: &Rehearser<'_> = &|calls| check::rehearse(&corpus, calls, &stop);
    let scheduler = InstalledScheduler { stop: &stop };
    let peers = CheckPeers { rehearse: Some(rehearse), probe: None, scheduler: Some(&scheduler) };
    let (wiring, check) = read_wiring(input, peers)
        .with_context(|| format!("cannot drill {source}"))
        .or_exit(ExitKind::Input)?;

    let options = setup_options(args, &wiring)?;
    let request = request(args, &wiring, baseline.as_ref())?;
    let mut report = play(&Drill::new(wiring, check, &options).map_err(drill_failure)?, &request, &stop)?;
    if report.verdict == DrillVerdict::Survives && !args.event.is_empty() {
        let events = Vec::from_iter(args.event.iter().map(|event| event.name())).join(", ");
        report.conditions.insert(0, format!("Only these events were run: {events}."));
    }
    report.regressions = baseline.map(|baseline| fencelab_drill::compare(&baseline, &report));

    publish(args, &report)
}

/// Checks a configuration, and finds out which outlet powers which node.
pub(crate) fn read_wiring(
    input: CheckInput,
    peers: CheckPeers<'_>,
) -> anyhow::Result<(ClusterWiring, CheckReport)> {
    Ok(fencelab_check::read_wiring(input, &check::describe_agent, peers, &jiff::ZonedDateTime::now())?)
}

/// Returns the options for a cluster on this machine, with our own programs where they are asked for.
pub(crate) fn local_options(
    corpus: &CorpusArgs,
    wiring: &ClusterWiring,
    uses_our_agents: bool,
    our_fencer: &[String],
) -> Result<SetupOptions, VerbError> {
    let agents = wiring.devices.iter().map(|device| device.agent.as_str());
    let mut models = check::find_models(&corpus.all()?, &BTreeSet::from_iter(agents.chain([IPMI_AGENT])));
    models.extend(models.get(IPMI_AGENT).cloned().map(|of_agent| (IPMI_PLUGIN, of_agent)));
    let fencer = (!our_fencer.is_empty()).then(|| own_program("fencelab-fenced")).transpose()?;
    Ok(SetupOptions {
        system: PathBuf::from("/"),
        models: models.into_iter().map(|(agent, models)| (agent.to_owned(), models)).collect(),
        chosen_models: Vec::new(),
        cables: Vec::new(),
        boot_time: Duration::ZERO,
        agents: uses_our_agents.then(|| own_program("fence-agents")).transpose()?,
        fencer: fencer.map(|program| (program, our_fencer.to_vec())),
    })
}

fn setup_options(args: &DrillArgs, wiring: &ClusterWiring) -> Result<SetupOptions, VerbError> {
    let mut options = local_options(&args.corpus, wiring, args.our_agents, &args.our_fencer)?;
    options.cables.clone_from(&args.cable);
    options.boot_time = Duration::from_secs(args.boot.into());
    if let Some(folder) = &args.system {
        let root =
            folder.canonicalize().with_context(|| format!("cannot use the system in {}", folder.display()));
        options.system = root.or_exit(ExitKind::Input)?;
    }

    for word in &args.device {
        let named = word.split_once('=').filter(|_| !Path::new(word).exists());
        let model = args.corpus.device(named.map_or(word.as_str(), |(_, device)| device))?;
        options.chosen_models.push(ModelChoice { resource: named.map(|(id, _)| id.to_owned()), model });
    }
    Ok(options)
}

fn request(
    args: &DrillArgs,
    wiring: &ClusterWiring,
    baseline: Option<&DrillReport>,
) -> Result<DrillRequest, VerbError> {
    let mut faults = Vec::new();
    for word in &args.fault {
        // An expression may have a `=` of its own.
        let named =
            word.split_once('=').filter(|(id, _)| wiring.devices.iter().any(|device| device.id == *id));
        let parsed = Fault::parse_all(named.map_or(word.as_str(), |(_, expression)| expression));
        faults
            .push((named.map(|(id, _)| id.to_owned()), parsed.context("--fault").or_exit(ExitKind::Usage)?));
    }

    let earlier = baseline.iter().flat_map(|baseline| &baseline.scenarios).map(|old| old.scenario.clone());
    let choice = ScenarioChoice {
        events: args.event.clone(),
        nodes: args.node.clone(),
        runs: args.runs.map(usize::from),
        earlier: earlier.collect(),
    };
    Ok(DrillRequest {
        choice,
        faults,
        node_local: args.node_local.clone(),
        jobs: args.jobs.map(usize::from),
        logs: log_folder(args.logs.as_deref())?,
    })
}

fn log_folder(named: Option<&Path>) -> Result<PathBuf, VerbError> {
    let Some(folder) = named else {
        let time = jiff::ZonedDateTime::now().strftime("%Y%m%d-%H%M%S").to_string();
        return Ok(Path::new(LOGS).join(format!("{time}-{}", std::process::id())));
    };
    if folder.read_dir().map_or(folder.exists(), |mut entries| entries.next().is_some()) {
        return Err(VerbError::new(
            ExitKind::Refused,
            format!("{} is not empty; give --logs a new folder", folder.display()),
        ));
    }
    Ok(folder.to_owned())
}

fn play(drill: &Drill, request: &DrillRequest, stop: &StopHandle) -> Result<DrillReport, VerbError> {
    signals::raise_file_limit();

    let bar = DrillProgressBar::start();
    let result = fencelab_drill::run_drill(drill, request, stop, &|progress| bar.show(progress));
    bar.finish();
    match result {
        Err(DrillError::Machine(reason)) => Err(VerbError::new(
            ExitKind::System,
            format!("cannot write the logs to {}: {reason}", request.logs.display()),
        )),
        other => other.map_err(drill_failure),
    }
}

/// Prints the report and writes its files. An incomplete drill does not replace its own baseline.
fn publish(args: &DrillArgs, report: &DrillReport) -> Result<ExitKind, VerbError> {
    let mut reports = args.reports.clone();
    if let Some(path) =
        args.reports.json_file().filter(|path| !is_complete(report) && is_baseline(args, path))
    {
        eprintln!(
            "The drill is incomplete, so the baseline {} was not overwritten.",
            harmless(&path.display().to_string())
        );
        reports.json = None;
    }
    reports.publish(&DrillResult(report), TermPainter::stdout(ColorChoice::default()))
}

fn is_baseline(args: &DrillArgs, path: &Path) -> bool {
    let baseline = args.baseline.as_ref().and_then(|baseline| baseline.canonicalize().ok());
    baseline.is_some() && baseline == path.canonicalize().ok()
}
