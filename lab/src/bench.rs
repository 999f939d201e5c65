//! `fencelab bench`: how long fencing takes, and what an interconnect gives a cluster.

use clap::{Args, Subcommand};
use fencelab_agent_verbs::verb::bench_agent as agent;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_fabric_verbs::verb::{fabric, node};

/// Options of `bench`.
#[derive(Args, Debug)]
pub(crate) struct BenchArgs {
    #[command(subcommand)]
    what: BenchCommand,
}

// The subcommands of `bench`.
#[derive(Debug, Subcommand)]
enum BenchCommand {
    /// Measure how long an agent takes to fence, and compare it with another agent or with an earlier run.
    #[command(after_help = agent::EXAMPLES)]
    Agent(Box<agent::AgentBenchArgs>),
    /// Compare transports for a cluster's interconnect: which token timeouts are stable under load, and how soon a failed node is detected.
    #[command(after_help = fabric::EXAMPLES)]
    Fabric(Box<fabric::FabricArgs>),
    /// Run one node for a `bench fabric` that is started on another machine.
    #[command(after_help = node::EXAMPLES)]
    Node(node::BenchNodeArgs),
    /// Run the worker process of one node, which reads commands on standard input and answers on standard output.
    #[command(hide = true)]
    Worker(node::WorkerArgs),
}

pub(crate) fn run(args: BenchArgs) -> Result<ExitKind, VerbError> {
    match args.what {
        BenchCommand::Agent(args) => agent::run(&args),
        BenchCommand::Fabric(args) => fabric::run(&args),
        BenchCommand::Node(args) => node::serve(&args),
        BenchCommand::Worker(args) => node::work(&args),
    }
}
