//! `fencelab quorum`: who stays quorate, step by step.

mod steps;

use std::path::PathBuf;

use anyhow::Context;
use fencelab_quorum::cluster::{Cluster, Step};
use fencelab_quorum::conf::Section;
use fencelab_quorum::rules::Rules;
use fencelab_suites::Stop;
use indicatif::{ProgressBar, ProgressIterator};

use crate::exit::{Exit, Failure, OrExit};
use crate::report::quorum as report;
use crate::terminal::tell;
use crate::{output, signals};

const SEQUENCES: u64 = 3000;

/// Options of `quorum`.
#[derive(clap::Args, Debug)]
#[command(after_help = "Examples:\n  fencelab quorum corosync.conf --split 1,2/3\n  \
    fencelab quorum corosync.conf --down 4 --wait --down 3 --up 3,4 --svg steps.svg\n  fencelab quorum corosync.conf --search\n\n\
    The exit code is 1 if two partitions are quorate at the same time.")]
pub(crate) struct QuorumArgs {
    /// The corosync.conf.
    file: PathBuf,
    /// Start with all nodes down, instead of all running together.
    #[arg(long)]
    cold: bool,
    /// Search for further steps that leave two partitions quorate.
    #[arg(long)]
    search: bool,
    /// Draw the steps into this file.
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
    /// Print one line of JSON for each step.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    steps: steps::Steps,
}

pub(crate) fn run(args: &QuorumArgs) -> Result<Exit, Failure> {
    let text = fencelab_host::file::text(&args.file).or_exit(Exit::Input)?;
    let rules = Section::parse(&text)
        .and_then(|file| Rules::of(&file))
        .with_context(|| args.file.display().to_string())
        .or_exit(Exit::Input)?;
    rules.warnings.iter().for_each(tell);
    let mut cluster = if args.cold { Cluster::cold(&rules) } else { Cluster::whole(&rules) };
    let mut stages = vec![("start".to_owned(), cluster.clone())];
    let mut take = |steps: Vec<Step>| -> Result<Cluster<'_>, Failure> {
        for step in steps {
            cluster.take(&step).with_context(|| step.to_string()).or_exit(Exit::Usage)?;
            stages.push((step.to_string(), cluster.clone()));
        }
        Ok(cluster.clone())
    };
    let (reached, stop) = (take(args.steps.read(&rules).or_exit(Exit::Usage)?)?, Stop::default());
    if args.search {
        signals::ask_to_stop(stop.clone())?;
        let seeds =
            (0..SEQUENCES).take_while(|_| !stop.is_asked()).progress_with(ProgressBar::new(SEQUENCES));
        match seeds
            .filter_map(|seed| fencelab_splits::steps::split_brain(&rules, &reached, seed))
            .take(50)
            .min_by_key(Vec::len)
        {
            Some(steps) => drop(take(steps)?),
            None if stop.is_asked() => return Ok(Exit::Untested),
            None => tell(format!("none of {SEQUENCES} random sequences leaves two partitions quorate")),
        }
    }
    if let Some(path) = &args.svg {
        output::to_file(path, report::picture(&rules, &stages).as_bytes())?;
    }
    for (step, cluster) in &stages {
        output::line(if args.json {
            report::json(step, cluster)
        } else {
            report::text(&rules, step, cluster)
        })?;
    }
    Ok(if stages.iter().any(|(_, cluster)| cluster.has_split_brain()) {
        Exit::Findings
    } else {
        Exit::Success
    })
}
