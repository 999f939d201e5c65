//! `cargo xtask ci` and friends: what CI runs is what everybody runs.

mod apt;
mod ci;
mod guest;
mod judges;
mod package;
mod peers;
mod stack;
mod step;
mod tools;

use clap::{Parser, Subcommand};

/// Chores of the fencelab workspace.
#[derive(Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
struct Cli {
    #[command(subcommand)]
    chore: Chore,
}

#[derive(Subcommand)]
enum Chore {
    /// Everything that must hold before a change lands: peers, fmt, clippy, tests, docs, deny.
    Ci {
        /// Run only the steps whose name contains this word.
        #[arg(long)]
        only: Option<String>,
    },
    /// Install the real peers that the tests talk to (Debian, apt-get), and make the guests' image.
    Peers,
    /// Run Pacemaker's own tests of its fencing daemon against ours. It needs root.
    Cts {
        /// Options for cts-fencing, such as `--run-only-pattern remap`.
        #[arg(allow_hyphen_values = true)]
        options: Vec<String>,
    },
    /// Run Pacemaker's own tests of cibadmin against ours, and exchange patches with crm_diff.
    CtsCli,
    Guest(guest::Guest),
    Package(package::Package),
}

fn main() -> anyhow::Result<()> {
    match Cli::parse().chore {
        Chore::Ci { only } => ci::run_steps(only.as_deref()),
        Chore::Peers => peers::install(),
        Chore::Cts { options } => stack::cts(&options),
        Chore::CtsCli => stack::cts_cli(),
        Chore::Guest(guest) => guest.run(),
        Chore::Package(package) => package.run(),
    }
}
