//! Scenarios with real Pacemaker on the harness of the drill. Our tests and campaigns run them; the README of this
//! crate says what each one proves.

mod calls;
mod causes;
mod fencers;
mod log_cluster;
mod support;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;

#[derive(Parser)]
enum Job {
    /// Record how Pacemaker calls fence agents, and compare that with our table.
    Calls {
        /// The root of the system whose Pacemaker runs.
        #[arg(default_value = "/")]
        system: PathBuf,
    },
    /// Play generated configurations against pacemaker-fenced and fencelab-fenced.
    Fencers {
        first_seed: u32,
        count: u32,
        /// The number of pairs of clusters that share the seeds.
        #[arg(default_value_t = 1)]
        pairs: usize,
    },
    /// Plant causes of a fencing and of its failure, and save the logs in FOLDER/SCENARIO.
    Causes {
        /// The root of the system whose Pacemaker runs.
        system: PathBuf,
        folder: PathBuf,
        /// Without any, all are played.
        scenarios: Vec<String>,
    },
}

fn main() -> ExitCode {
    if let Some(exit) = fencelab_drill::run_helper() {
        return exit;
    }

    let result = match Job::parse() {
        Job::Calls { system } => calls::compare(&system),
        Job::Fencers { first_seed, count, pairs } => fencers::compare(first_seed, count, pairs),
        Job::Causes { system, folder, scenarios } => causes::play_all(&system, &folder, &scenarios),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}
