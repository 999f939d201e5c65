//! `cargo xtask`, which runs CI, the campaigns and other tasks in the same way for everybody.

mod apt;
mod benches;
mod book;
mod campaign;
mod campaign_size;
mod checkouts;
mod ci;
mod clouds;
mod comparisons;
mod feature;
mod fuzz;
mod guest;
mod host;
mod judges;
mod lint;
mod needs;
mod newest;
mod package;
mod peers;
mod platforms;
mod product;
mod python;
mod recordings;
mod signatures;
mod stack;
mod step;
mod survey;
mod tools;
mod variants;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

/// Chores of the fencelab workspace.
#[derive(Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
struct Cli {
    #[command(subcommand)]
    chore: XtaskCommand,
}

#[derive(Subcommand)]
enum XtaskCommand {
    Test(product::ProductArgs),
    Ci(ci::CiArgs),
    Campaign(campaign::CampaignArgs),
    /// Install the real peers that the tests talk to (Debian, apt-get), without running the tests.
    Peers {
        /// The parts of CI to install for.
        #[arg(value_enum, value_name = "PART", default_values = ["lab", "cluster", "fabric"])]
        parts: Vec<ci::CiPart>,
    },
    /// Run Pacemaker's own tests of its fencing daemon against ours. It needs root.
    Cts {
        /// Options for cts-fencing, such as `--run-only-pattern remap`.
        #[arg(allow_hyphen_values = true)]
        options: Vec<String>,
    },
    /// Run Pacemaker's own tests of cibadmin against ours, and exchange patches with crm_diff.
    CtsCli,
    Book(book::BookArgs),
    Guest(guest::GuestArgs),
    Package(package::PackageArgs),
}

fn main() -> ExitCode {
    match run(Cli::parse().chore) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(chore: XtaskCommand) -> anyhow::Result<()> {
    match chore {
        XtaskCommand::Test(product) => product.run(),
        XtaskCommand::Ci(ci) => ci.run(),
        XtaskCommand::Book(book) => book.run(),
        XtaskCommand::Campaign(campaigns) => campaigns.run(),
        XtaskCommand::Peers { parts } => ci::SharedBuild::new(parts).needs().install(),
        XtaskCommand::Cts { options } => stack::cts_needs().install().and_then(|()| stack::cts(&options)),
        XtaskCommand::CtsCli => stack::cts_needs().install().and_then(|()| stack::cts_cli()),
        XtaskCommand::Guest(guest) => guest.run(),
        XtaskCommand::Package(package) => package.run(),
    }
}
