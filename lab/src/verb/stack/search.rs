//! `fencelab stack search`.

use fencelab_fenced::search::{Tally, play};
use fencelab_suites::Stop;
use indicatif::ProgressBar;

use crate::exit::{Exit, Failure};
use crate::{output, signals};

#[derive(clap::Args, Debug)]
pub(super) struct SearchArgs {
    /// The number of scenarios.
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..))]
    scenarios: u64,
    /// The seed of the first one.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
}

pub(super) fn run(args: &SearchArgs) -> Result<Exit, Failure> {
    let (stop, bar, mut tally) = (Stop::default(), ProgressBar::new(args.scenarios), Tally::default());
    signals::ask_to_stop(stop.clone())?;
    // The daemons warn of the trouble that the scenarios make.
    let _quiet = std::env::var_os("FENCELAB_LOG")
        .is_none()
        .then(|| tracing::dispatcher::set_default(&tracing::Dispatch::none()));
    let mut seeds = (0..args.scenarios)
        .take_while(|_| !stop.is_asked())
        .inspect(|_| bar.inc(1))
        .map(|number| args.seed.wrapping_add(number));
    let (found, played) =
        (seeds.find_map(|seed| Some((seed, play(seed, &mut tally).err()?))), bar.position());
    bar.finish_and_clear();
    if let Some((seed, finding)) = found {
        let story: String =
            finding.story.iter().map(|(at, what)| format!("{:9.3} s  {what}\n", at.as_secs_f64())).collect();
        output::line(format!(
            "{} is broken in {}\n{story}again: fencelab stack search --seed {seed} --scenarios 1",
            finding.property, finding.scenario
        ))?;
        return Ok(Exit::Findings);
    }
    let Tally { requests, successes, deceived } = tally;
    output::line(format!(
        "All holds in {played} scenarios. Of {requests} requests, {successes} succeeded, {deceived} of them because an agent lied."
    ))?;
    Ok(if stop.is_asked() { Exit::Untested } else { Exit::Success })
}
