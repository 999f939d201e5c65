//! `fencelab beat`: sends the heartbeat of a node.

use clap::Args;
use fencelab_common::exit::{ExitKind, VerbError};

/// Options of `beat`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  fencelab beat --to 10.1.0.1:7700 --node node1")]
pub struct BeatArgs {
    /// The host and port of the `beats` witness on the controlling machine, or - for standard input and output.
    #[arg(long, value_name = "HOST:PORT")]
    to: String,
    /// The name of this node in the lab file.
    #[arg(long, value_name = "NAME")]
    node: String,
}

pub fn run(BeatArgs { to, node }: BeatArgs) -> Result<ExitKind, VerbError> {
    let failure = |error| VerbError::new(ExitKind::Network, format!("cannot send beats to {to}: {error}"));
    fencelab_hardware::beat::run(&to, &node).map(|()| ExitKind::Success).map_err(failure)
}
