//! What is known of a run before it starts.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::execution::discovery::agents_for;
use crate::model::agent::Agent;
use crate::model::suite::Suite;
use crate::search::pair::TestPair;
use crate::search::plan::Plan;
use crate::search::shares;
use fencelab_base::fnv;

/// The size and the limits of a run that is about to start.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct RunForecast {
    /// The number of built-in agents on devices.
    pub builtin: usize,
    /// The number of external agents on devices; a program of several names counts once.
    pub external: usize,
    /// The number of different agents.
    pub agents: usize,
    /// The number of devices.
    pub devices: usize,
    /// How long the search will take at most; `None` if no time limit ends it.
    pub takes: Option<Duration>,
    /// How long a search without any limit goes on after the complete set.
    pub further: Option<Duration>,
    /// The number of cases that the search is limited to. In a shard, it is that shard's part.
    pub cases: Option<u64>,
    /// Whether an agent prints no metadata.
    pub lacks_metadata: bool,
}

impl RunForecast {
    /// Describes a plan whose agents have not been loaded yet.
    pub(crate) fn from_choices(plan: &Plan) -> Self {
        let mut seen = BTreeSet::new();
        let mut agents = BTreeSet::new();
        let mut builtin = 0;
        let mut external = 0;
        for spec in &plan.devices {
            for agent in agents_for(spec, &plan.agents).unwrap_or_default() {
                agents.insert(agent.to_string());
                match agent {
                    Agent::Builtin(_) => builtin += 1,
                    Agent::External(path) | Agent::Prepared { path, .. } => {
                        let program = fnv::extend(0, &std::fs::read(path).unwrap_or_default());
                        external += usize::from(seen.insert((&spec.id, program)));
                    }
                }
            }
        }
        RunForecast { agents: agents.len(), ..Self::new(plan, builtin, external) }
    }

    /// Describes a plan whose agents have been loaded.
    pub(crate) fn from_pairs(plan: &Plan, pairs: &[TestPair]) -> Self {
        // The first shard also runs the other suites, with all agents.
        let run_pairs: Vec<&TestPair> = match plan.suites.as_slice() {
            [Suite::Properties] => shares::in_shard(plan, pairs).map(|(pair, _)| pair).collect(),
            _ => pairs.iter().collect(),
        };
        let tried = || run_pairs.iter().filter(|pair| pair.extent.alias_of().is_none());
        let builtin = tried().filter(|pair| pair.subject.agent.is_builtin()).count();
        let forecast = Self::new(plan, builtin, tried().count() - builtin);
        let is_unlimited = plan.budget.is_none() && plan.cases.is_none();
        RunForecast {
            agents: BTreeSet::from_iter(run_pairs.iter().map(|pair| &pair.subject.agent)).len(),
            devices: BTreeSet::from_iter(run_pairs.iter().map(|pair| &pair.spec.id)).len(),
            further: is_unlimited.then(|| shares::default_budget(plan, pairs)),
            cases: forecast.cases.map(|_| shares::in_shard(plan, pairs).filter_map(|(_, cases)| cases).sum()),
            lacks_metadata: run_pairs.iter().any(|pair| pair.subject.metadata.printed().actions.is_empty()),
            ..forecast
        }
    }

    fn new(plan: &Plan, builtin: usize, external: usize) -> Self {
        let searches = plan.suites.contains(&Suite::Properties);
        let is_limited_by_time = !plan.completes_basics || plan.cases.is_some();
        let takes = if searches && is_limited_by_time { plan.budget } else { None };
        let cases = if searches { plan.cases } else { None };
        RunForecast {
            builtin,
            external,
            agents: 0,
            devices: plan.devices.len(),
            takes,
            further: None,
            cases,
            lacks_metadata: false,
        }
    }
}
