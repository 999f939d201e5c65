//! `fencelab stack`: tests of the cluster stack.

mod init;
mod pacemaker;
mod search;
mod vqsim;

use clap::{Args, Subcommand};
use fencelab_common::exit::{ExitKind, VerbError};

use super::programs;

/// Options of `stack`.
#[derive(Args, Debug)]
pub struct StackArgs {
    #[command(subcommand)]
    what: StackCommand,
}

// The subcommands of `stack`.
#[derive(Debug, Subcommand)]
enum StackCommand {
    /// Search fencing, quorum or tickets for faults under splits, loss and restarts, in virtual time.
    #[command(
        after_help = "Examples:\n  fencelab stack search --scenarios 100000\n  fencelab stack search tickets --seed 4711 --scenarios 1"
    )]
    Search(search::StackSearchArgs),
    /// Compare the engine of `fencelab quorum` with the installed corosync-vqsim on random sequences.
    #[command(after_help = "Examples:\n  fencelab stack vqsim --scenarios 500")]
    Vqsim(vqsim::VqsimArgs),
    /// Fence the nodes of a real Pacemaker cluster in namespaces, through emulated devices. It needs root.
    #[command(
        after_help = "Examples:\n  fencelab stack pacemaker\n  fencelab stack pacemaker --installed-agents\n  fencelab stack pacemaker --our-fencer n1 --keep logs"
    )]
    Pacemaker(pacemaker::PacemakerArgs),
    /// Check the exit codes of an init script against LSB. It starts, kills and stops the service.
    #[command(
        after_help = "Examples:\n  fencelab stack init /etc/init.d/fencelab-kdump --pidfile /run/fencelab-kdump.pid"
    )]
    Init(init::InitArgs),
}

pub fn run(args: StackArgs) -> Result<ExitKind, VerbError> {
    // The searches test the code that is in this very program.
    if matches!(args.what, StackCommand::Search(_) | StackCommand::Vqsim(_)) {
        programs::require_fresh_stack()?;
    }
    match args.what {
        StackCommand::Search(args) => search::run(&args),
        StackCommand::Pacemaker(args) => pacemaker::run(&args),
        StackCommand::Vqsim(args) => vqsim::run(&args),
        StackCommand::Init(args) => init::run(&args),
    }
}
