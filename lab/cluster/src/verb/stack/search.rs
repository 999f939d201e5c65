//! `fencelab stack search`: searches fencing, quorum or tickets for faults, in virtual time.

use std::collections::BTreeSet;

use fencelab_base::stop::StopHandle;
use fencelab_cluster_suites::fencing::{RequestTally, play};
use fencelab_cluster_suites::splits::SearchSubject;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::{output, signals};
use indicatif::ProgressBar;

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum SearchedPart {
    /// fencelab's fencing daemon.
    Fencing,
    /// The rules of votequorum, with fencelab's quorum device and arbiter.
    Quorum,
    /// fencelab's ticket daemon.
    Tickets,
    /// A model of booth.
    Booth,
}

#[derive(clap::Args, Debug)]
pub(super) struct StackSearchArgs {
    /// The part of the stack to search.
    #[arg(value_enum, default_value = "fencing")]
    part: SearchedPart,
    #[command(flatten)]
    seeds: SeedArgs,
}

#[derive(clap::Args, Debug)]
pub(super) struct SeedArgs {
    /// The number of scenarios.
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..))]
    scenarios: u64,
    /// The seed of the first scenario.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
}

impl SeedArgs {
    /// Returns the seeds, which end at Ctrl-C, and the bar that counts them.
    pub(super) fn start(
        &self,
        stop: &StopHandle,
    ) -> Result<(impl Iterator<Item = u64>, ProgressBar), VerbError> {
        signals::ask_to_stop(stop.clone())?;
        let bar = ProgressBar::new(self.scenarios);
        let counter = bar.clone();
        Ok((
            (0..self.scenarios)
                .take_while(|_| !stop.is_requested())
                .inspect(move |_| counter.inc(1))
                .map(|number| self.seed.wrapping_add(number)),
            bar,
        ))
    }
}

pub(super) fn run(args: &StackSearchArgs) -> Result<ExitKind, VerbError> {
    let stop = StopHandle::default();
    let mut requests_seen = RequestTally::default();
    let mut gains = 0;
    let mut broken = BTreeSet::new();
    let (seeds, bar) = args.seeds.start(&stop)?;
    let name = format!("{:?}", args.part).to_lowercase();
    // The daemons warn of the trouble that the scenarios make.
    let _quiet = std::env::var_os("FENCELAB_LOG")
        .is_none()
        .then(|| tracing::dispatcher::set_default(&tracing::Dispatch::none()));
    for seed in seeds {
        let result = match args.part {
            SearchedPart::Fencing => play(seed, &mut requests_seen).map(|()| 0),
            SearchedPart::Quorum => SearchSubject::Quorum.play(seed),
            SearchedPart::Tickets => SearchSubject::Tickets.play(seed),
            SearchedPart::Booth => SearchSubject::Booth.play(seed),
        };
        gains += result.as_ref().unwrap_or(&0);
        // Only the first finding of each property is printed.
        if let Err(finding) = result
            && broken.insert(finding.property)
        {
            let command = format!("fencelab stack search {name} --seed {seed} --scenarios 1");
            bar.suspend(|| output::line(format!("{finding}again: {command}\n")))?;
        }
    }
    let played = bar.position();
    bar.finish_and_clear();
    if !broken.is_empty() {
        return Ok(ExitKind::Findings);
    }
    let RequestTally { requests, successes, deceived } = requests_seen;
    let figures = match args.part {
        SearchedPart::Fencing => format!(
            "Of {requests} requests to fencelab-fenced, {successes} succeeded, {deceived} of them because an agent lied."
        ),
        SearchedPart::Quorum => format!("A partition became quorate {gains} times."),
        SearchedPart::Tickets | SearchedPart::Booth => format!("The ticket was granted {gains} times."),
    };
    output::line(format!("All checks passed in {played} scenarios. {figures}"))?;
    Ok(if stop.is_requested() { ExitKind::Untested } else { ExitKind::Success })
}
