//! `fencelab lab`: imports, checks, plans for, restores and watches a lab of real hardware.

mod printer;
mod restore;
pub(super) mod suites;

use std::path::PathBuf;
use std::sync::Arc;

use clap::{Arg, Args, Subcommand};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::output::OutputArgs;
use fencelab_common::signals::ShutdownSignals;
use fencelab_common::terminal::harmless;
use fencelab_common::{address, output, signals};
use fencelab_corpus::CorpusArgs;
use fencelab_hardware::access::DeviceAccess;
use fencelab_hardware::inventory::{LabInventory, LabNode};
use fencelab_hardware::{FaultyLab, NodeStatus, StateStore};
use fencelab_suites::StopHandle;

use super::test::TestArgs;
use crate::control::{self, ControlState};
use crate::lab_error::lab_failure;
use crate::network::NetworkArgs;
use crate::report::live::state_name;

/// Options of `lab`.
#[derive(Args, Debug)]
pub struct LabArgs {
    #[command(subcommand)]
    what: LabCommand,
}

// The subcommands of `lab`.
#[derive(Debug, Subcommand)]
enum LabCommand {
    /// Draft a lab file from labgrid's exporter YAML or SONiC's PDU links.
    #[command(
        after_help = "Examples:\n  fencelab lab import exporter.yaml -o lab.toml\n  fencelab lab import sonic_lab_pdu_links.csv"
    )]
    Import {
        /// The YAML or CSV file.
        file: PathBuf,
        #[command(flatten)]
        output: OutputArgs,
    },
    /// Read the identities, outlets and witnesses of nodes. Nothing is switched.
    #[command(after_help = "Examples:\n  fencelab lab check\n  fencelab lab check node1 --lab rack2.toml")]
    Check(LabNodeArgs),
    /// Show what `fencelab test NODE --lab FILE` would do with the same options, and print the id to pass to
    /// --plan.
    #[command(
        mut_args = describe_for_plan,
        override_usage = "fencelab lab plan [OPTIONS] --agent <AGENT> <NODE>",
        after_help = "Examples:\n  fencelab lab plan node1 --agent fence_mine\n  fencelab test node1 --lab lab.toml --agent fence_mine --plan ID"
    )]
    Plan(Box<TestArgs>),
    /// Restore the nodes of an interrupted run to the state in the run's journal.
    #[command(after_help = "Examples:\n  fencelab lab restore\n  fencelab lab restore node1 --forget")]
    Restore {
        #[command(flatten)]
        nodes: LabNodeArgs,
        /// Release the nodes without switching anything. Use this if you have restored the nodes yourself, or know
        /// that a pending power command will never be carried out.
        #[arg(long, requires = "names")]
        forget: bool,
    },
    /// Restore the node of a test when standard input ends.
    #[command(hide = true)]
    Supervise {
        #[command(flatten)]
        corpus: CorpusArgs,
        #[command(flatten)]
        network: NetworkArgs,
    },
    /// Serve a live web page of the hardware lab. Nothing is switched.
    #[command(after_help = "Examples:\n  fencelab lab serve --control 8080")]
    Serve {
        #[command(flatten)]
        nodes: LabNodeArgs,
        /// The port of the page. The default address is 127.0.0.1.
        #[arg(long, value_name = "[ADDR:]PORT", default_value = "8080")]
        control: control::ControlAddress,
        /// Allow an address that other machines can reach.
        #[arg(long)]
        expose: bool,
    },
}

/// Adjusts the help of an argument of `test` for `lab plan`, which takes exactly one node and one agent.
fn describe_for_plan(arg: Arg) -> Arg {
    if arg.is_positional() {
        arg.value_name("NODE").help("One node from the lab file").long_help(None)
    } else if arg.get_long() == Some("agent") {
        arg.help("The agent to test: a PATH, a NAME or builtin:NAME").long_help(None)
    } else if matches!(arg.get_long(), Some("device" | "baseline" | "shard" | "journal")) {
        arg.hide(true)
    } else {
        arg
    }
}

/// Where a lab is described, and where its state is kept.
#[derive(Args, Debug)]
pub(super) struct LabFileArgs {
    /// The lab file (docs/reference/lab.md). For `fencelab lab`, the default is ./lab.toml.
    #[arg(long, value_name = "FILE")]
    pub(super) lab: Option<PathBuf>,
    /// The folder for locks, journals and plans. All users of a lab on this machine must use the same one.
    #[arg(long, value_name = "DIR", env = "FENCELAB_STATE", default_value = STATE)]
    state: PathBuf,
}

const STATE: &str = "/var/lib/fencelab";

impl LabFileArgs {
    fn path(&self) -> PathBuf {
        self.lab.clone().unwrap_or_else(|| "lab.toml".into())
    }

    fn open(&self, corpus: &CorpusArgs) -> Result<(LabInventory, StateStore), VerbError> {
        Ok((
            LabInventory::load(&self.path(), &corpus.all()?).map_err(lab_failure)?,
            StateStore::open(&self.state).map_err(lab_failure)?,
        ))
    }
}

// The options that select nodes of a lab.
#[derive(Args, Debug)]
struct LabNodeArgs {
    /// Nodes from the lab file. The default is all nodes.
    #[arg(value_name = "NODE")]
    names: Vec<String>,
    #[command(flatten)]
    files: LabFileArgs,
    #[command(flatten)]
    corpus: CorpusArgs,
    #[command(flatten)]
    network: NetworkArgs,
}

impl LabNodeArgs {
    fn open(&self) -> Result<(Vec<Arc<LabNode>>, StateStore), VerbError> {
        let (lab, store) = self.files.open(&self.corpus)?;
        Ok((self.select(lab)?, store))
    }

    fn select(&self, lab: LabInventory) -> Result<Vec<Arc<LabNode>>, VerbError> {
        let named = self
            .names
            .iter()
            .map(|name| lab.node(name).cloned())
            .collect::<Result<Vec<_>, _>>()
            .map_err(lab_failure)?;
        Ok(if named.is_empty() { lab.nodes } else { named })
    }
}

pub fn run(args: LabArgs) -> Result<ExitKind, VerbError> {
    match &args.what {
        LabCommand::Import { .. } => {}
        LabCommand::Check(nodes) | LabCommand::Restore { nodes, .. } | LabCommand::Serve { nodes, .. } => {
            nodes.network.apply();
        }
        LabCommand::Plan(args) => args.search.given.network.apply(),
        LabCommand::Supervise { network, .. } => network.apply(),
    }

    match args.what {
        LabCommand::Import { file, output } => {
            output.check()?;
            let draft = fencelab_hardware::import::draft(&file).map_err(lab_failure)?;
            match output.output {
                Some(path) => output::to_file(&path, draft.as_bytes())?,
                None => output::to_stdout(draft.as_bytes())?,
            }
            Ok(ExitKind::Success)
        }
        LabCommand::Check(nodes) => check(&nodes),
        LabCommand::Plan(args) => suites::plan(&args),
        LabCommand::Restore { nodes, forget } => restore::run(&nodes, forget),
        LabCommand::Supervise { corpus, .. } => restore::supervise(&corpus),
        LabCommand::Serve { nodes, control, expose } => {
            address::check_listen_address(control.socket.ip(), expose)?;
            serve(&nodes, control)
        }
    }
}

fn check(args: &LabNodeArgs) -> Result<ExitKind, VerbError> {
    let access = DeviceAccess::new().map_err(lab_failure)?;
    let nodes = match LabInventory::examine(&args.files.path(), &args.corpus.all()?) {
        Ok(lab) => args.select(lab)?,
        Err(faulty) => return Err(all_mistakes(faulty, args, &access)),
    };
    let store = StateStore::open(&args.files.state).map_err(lab_failure)?;
    let mut exit = ExitKind::Success;
    for node in &nodes {
        let status = fencelab_hardware::check(node, &access, &store).map_err(lab_failure)?;
        lines(&status).iter().try_for_each(|line| output::line(harmless(line)))?;
        if !status.problems.is_empty() {
            exit = ExitKind::Findings;
        }
    }
    Ok(exit)
}

/// Returns the mistakes of a lab's file with all else that the next run would stop at.
fn all_mistakes(mut lab: FaultyLab, args: &LabNodeArgs, access: &DeviceAccess) -> VerbError {
    if args.files.path().exists() {
        let store = StateStore::open(&args.files.state);
        lab.ask_devices(&args.names, access, store.as_ref().ok());
        lab.mistakes.extend(store.err().map(|error| error.to_string()));
    }
    lab_failure(lab.into())
}

fn lines(status: &NodeStatus) -> Vec<String> {
    let mut lines = vec![format!("{}: {} ({})", status.node, state_name(status.power), status.allowed)];
    if let Some(holder) = &status.holder {
        lines.push(format!("  reserved by {holder}"));
    }
    for plug in &status.plugs {
        let load = plug.watts.map(|watts| format!(", {watts:.0} W")).unwrap_or_default();
        lines.push(format!("  {}: {}{load}", plug.plug, state_name(plug.power)));
    }
    // The log `together` is no witness of its own. It has what follows from all the others.
    for witness in status.witnesses.iter().filter(|witness| witness.name != "together") {
        lines.push(format!(
            "  witness {}: {}",
            witness.name,
            state_name(witness.states.last().and_then(|(_, power)| *power))
        ));
    }
    lines.extend(status.problems.iter().map(|problem| format!("  problem: {problem}")));
    lines
}

fn serve(args: &LabNodeArgs, address: control::ControlAddress) -> Result<ExitKind, VerbError> {
    let (nodes, store) = args.open()?;
    let access = DeviceAccess::new().map_err(lab_failure)?;
    let stop = StopHandle::default();
    // The runtime of `access` must not end inside another runtime, so `access` outlives this one.
    signals::runtime()?.block_on(async {
        let mut signals = ShutdownSignals::catch()?;
        let state = ControlState { lab: Some((nodes.clone(), store.clone())), ..ControlState::default() };
        let bound = control::serve(address, Arc::new(state)).await?;
        output::line(serde_json::json!({"control": format!("http://{bound}")}))?;
        let mut watchers = tokio::task::JoinSet::new();
        for node in nodes {
            let access = Arc::clone(&access);
            let store = store.clone();
            let stop = stop.clone();
            watchers.spawn_blocking(move || fencelab_hardware::keep_watching(&node, &access, &store, &stop));
        }
        let ended = tokio::select! {
            () = signals.wait() => Ok(Ok(())),
            Some(ended) = watchers.join_next() => ended,
        };
        stop.request();
        ended.or_exit(ExitKind::System)?.map_err(lab_failure)?;
        Ok(ExitKind::Success)
    })
}
