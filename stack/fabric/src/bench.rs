//! The bench: what each transport gives, in the terms of a cluster.

mod compare;
mod cpgbench;
mod detection;
mod figures;
mod pairs;
mod report;
mod rings;
mod steps;
mod team;
mod timeout;
mod verdict;

use std::path::PathBuf;
use std::time::Duration;

use crate::crew::Nodes;
use crate::load::Offer;
use crate::stop::Stop;
use crate::transport::{Error, Kind, Waiting};

pub use compare::{Comparison, Interval, compare};
pub use figures::{FIGURES, Figure, figure};
pub use report::{Case, Detection, How, Load, Report, Run, SafeTimeout, Settings, Tested, median};

pub use verdict::{Difference, Estimate, Headline, headlines};

use steps::{Stage, Steps};
use team::Team;

/// What is to be measured.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Where the nodes are.
    pub nodes: Nodes,
    /// Over which transports.
    pub kinds: Vec<Kind>,
    /// How messages are awaited.
    pub waitings: Vec<Waiting>,
    /// The RDMA device.
    pub device: Option<String>,
    /// How it is measured.
    pub settings: Settings,
    /// What the nodes of the ring offer.
    pub offers: Vec<Offer>,
    /// Which parts.
    pub parts: Parts,
    /// corosync's cpgbench, which is run in turn with the rings of corosync.
    pub cpgbench: Option<PathBuf>,
    /// End with the first answer.
    pub quick: bool,
    /// What ends it early; all that was measured by then is in the report.
    pub stop: Stop,
}

/// Which parts of the bench are run.
#[derive(Clone, Copy, Debug)]
pub struct Parts {
    /// Ping-pong and streams between two nodes.
    pub pairs: bool,
    /// The ring under each load.
    pub rings: bool,
    /// The lowest safe token timeout.
    pub timeout: bool,
    /// How long a failure is not noticed.
    pub detection: bool,
}

/// Who follows a bench.
pub trait Watcher {
    /// What is done now, how much of the time is over (0 to 1), and how long the rest is likely to take.
    fn doing(&mut self, doing: &str, done: f64, left: Duration);

    /// The first answer is there: a token timeout for each transport. The rest makes it surer, and adds the other parts.
    fn first_answer(&mut self, report: &Report);
}

/// Measures. What a transport does not do is in the report, and so is why a bench ended early that had measured something.
///
/// # Errors
/// Nothing was measured: the plan cannot be followed, or a node cannot be started or reached.
pub fn run(plan: &Plan, watcher: &mut dyn Watcher) -> Result<Report, Error> {
    plan.check()?;
    let mut report = Report::new(plan.settings.clone());
    match measure(plan, &mut report, &mut Steps::new(plan, watcher)) {
        Err(Error::Stopped) => report.interrupt(),
        Err(error) if report.has_figures() => report.broken_off = Some(error.to_string()),
        ended => ended?,
    }
    report.label();
    Ok(report)
}

fn measure(plan: &Plan, report: &mut Report, steps: &mut Steps<'_>) -> Result<(), Error> {
    let parts = plan.parts;
    if parts.timeout {
        steps.enter(Stage::First);
        timeout::first(&mut Team::assemble(plan, plan.nodes.clone(), report, steps)?)?;
        if plan.is_quick() {
            return Ok(());
        }
        report.label();
        steps.watcher.first_answer(report);
    }
    if parts.pairs && plan.kinds.iter().any(|kind| !kind.is_corosync()) {
        steps.enter(Stage::Pairs);
        let mut team = Team::assemble(plan, plan.nodes.first(2), report, steps)?;
        pairs::measure(&mut team)?;
    }
    if !(parts.rings || parts.timeout || parts.detection) {
        return Ok(());
    }
    let mut team = Team::assemble(plan, plan.nodes.clone(), report, steps)?;
    if parts.rings {
        team.steps.enter(Stage::Rings);
        rings::measure(&mut team)?;
    }
    for (kind, waiting) in plan.transports() {
        if parts.timeout {
            team.steps.enter(Stage::Timeout);
            timeout::measure(&mut team, kind, waiting)?;
        }
        if parts.detection {
            team.steps.enter(Stage::Detection);
            detection::measure(&mut team, kind, waiting)?;
        }
    }
    Ok(())
}

impl Plan {
    /// # Errors
    /// A transport would refuse it in the middle of the bench.
    fn check(&self) -> Result<(), Error> {
        let settings = &self.settings;
        let tokens = [
            (self.parts.rings, "token", settings.token_ms),
            (self.parts.detection, "detection token", settings.detection_token_ms),
        ];
        for kind in &self.kinds {
            let least = kind.least_token().as_secs_f64() * 1e3;
            if let Some((_, name, token)) =
                tokens.into_iter().find(|(is_used, _, token)| *is_used && *token < least)
            {
                return Err(Error::Unfit(format!(
                    "{kind} takes token timeouts of {least} ms and more: give a longer one than {token} ms for the {name}"
                )));
            }
        }
        Ok(())
    }

    /// Whether the first answer is all.
    fn is_quick(&self) -> bool {
        self.quick && self.parts.timeout
    }

    /// Each transport in each way of waiting.
    fn transports(&self) -> impl Iterator<Item = (Kind, Waiting)> + '_ {
        self.kinds.iter().flat_map(|kind| self.waitings.iter().map(|waiting| (*kind, *waiting)))
    }
}

impl Nodes {
    /// Only the first of them.
    fn first(&self, wanted: usize) -> Self {
        match self {
            Self::Here { count, command, ip } => {
                Self::Here { count: wanted.min(*count), command: command.clone(), ip: *ip }
            }
            Self::Apart { count, command } => {
                Self::Apart { count: wanted.min(*count), command: command.clone() }
            }
            Self::There(addresses) => Self::There(addresses.iter().take(wanted).copied().collect()),
        }
    }
}
