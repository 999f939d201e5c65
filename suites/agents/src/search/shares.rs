//! How the time and the cases of a hunt are divided among agents, devices and shards.

use std::time::Duration;

use super::space;
use crate::search::pair::TestPair;
use crate::search::plan::Plan;

/// Returns how long a hunt goes on after the complete set by default: 10 s for each external agent on each device, 2 s for each built-in
/// one, and at least 40 s in all. Only the plan's shard counts, and a program with several names counts once.
pub(crate) fn default_budget(plan: &Plan, pairs: &[TestPair]) -> Duration {
    const MINIMUM: Duration = Duration::from_secs(40);
    const EXTERNAL: Duration = Duration::from_secs(10);
    const BUILTIN: Duration = Duration::from_secs(2);
    let tried = in_shard(plan, pairs).map(|(pair, _)| pair).filter(|pair| pair.extent.alias_of().is_none());
    let total: Duration =
        tried.map(|pair| if pair.subject.agent.is_builtin() { BUILTIN } else { EXTERNAL }).sum();
    total.max(MINIMUM)
}

/// Returns part number `at`, from 0, when `cases` are divided into `parts` parts. The first parts get the remainder.
pub(crate) fn share(cases: u64, at: usize, parts: usize) -> u64 {
    let parts = (parts as u64).max(1);
    cases / parts + u64::from((at as u64) < cases % parts)
}

/// Returns the pairs of this shard, each with its number of cases if the plan has one. A program that is
/// tested under another name goes to the same shard as that name.
///
/// The cases are divided among the pairs of all shards, so that the shards together play what one machine would play.
pub(crate) fn in_shard<'a>(
    plan: &Plan,
    pairs: &'a [TestPair],
) -> impl Iterator<Item = (&'a TestPair, Option<u64>)> {
    let (shard, shard_count) = plan.shard;
    let plays = |pair: &TestPair| {
        pair.extent.alias_of().is_none() && space::starts(&pair.spec, &pair.subject, plan).is_ok()
    };
    let parts = pairs.iter().filter(|pair| plays(pair)).count();
    // The pairs are numbered from 1 and dealt to the shards in turn. An alias keeps the number of the pair before it.
    let mut pair_number = 0;
    // Only a pair that has something to play takes a part of the cases.
    let mut part = 0;
    pairs.iter().filter_map(move |pair| {
        pair_number += u32::from(pair.extent.alias_of().is_none());
        let plays = plays(pair);
        let cases = plan.cases.map(|total| if plays { share(total, part, parts) } else { 0 });
        part += usize::from(plays);
        (pair_number % shard_count.max(1) == shard % shard_count.max(1)).then_some((pair, cases))
    })
}

/// Converts a count, and saturates at the largest `u32`.
pub(crate) fn saturating_u32(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::sync::Arc;

    use super::*;
    use crate::execution::discovery::AgentUnderTest;
    use crate::model::agent::Agent;
    use crate::model::case::Action;
    use crate::model::metadata::AgentMetadata;
    use crate::search::pair::TestExtent;

    fn pairs() -> Vec<TestPair> {
        let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../../transcripts/corpus/generic/ipmi-2.0");
        let spec = fencelab_devices::DeviceSpec::load(&folder).unwrap();
        let subject = |agent| {
            let metadata = AgentMetadata { actions: vec![Action::Off], ..AgentMetadata::default() };
            let environment = crate::model::environment::AgentVariables::default();
            Arc::new(AgentUnderTest {
                agent,
                metadata,
                run: fencelab_agents::run,
                environment,
                library: Vec::new(),
                fingerprint: fencelab_exec::fingerprint::AgentFingerprint::default(),
                earlier: None,
                lines: None,
                command: None,
            })
        };
        let external = |name: &str| subject(Agent::External(PathBuf::from(name)));
        let pair = |subject: &Arc<AgentUnderTest>, extent| TestPair {
            spec: Arc::clone(&spec),
            subject: Arc::clone(subject),
            extent,
            is_far: false,
            is_twin: false,
            ends_run_if_worse: false,
        };
        let mut pairs = vec![
            pair(&external("a"), TestExtent::Full),
            pair(&external("b"), TestExtent::Alias("a".to_owned())),
            pair(&external("c"), TestExtent::Again("v/m".to_owned())),
        ];
        pairs.extend((0..5).map(|_| pair(&subject(Agent::Builtin("ours".to_owned())), TestExtent::Full)));
        pairs
    }

    #[test]
    fn each_pair_is_in_one_shard_and_has_its_time() {
        let pairs = pairs();
        let mut plan = Plan::new(Vec::new());
        let mut seen = 0;
        for shard in 1..=3 {
            plan.shard = (shard, 3);
            seen += in_shard(&plan, &pairs).count();
            assert!(default_budget(&plan, &pairs) >= Duration::from_secs(40));
        }
        assert_eq!(seen, pairs.len());
        plan.shard = (1, 1);
        assert_eq!(default_budget(&plan, &[pairs.clone(), pairs].concat()), Duration::from_secs(60));
    }

    #[test]
    fn the_shards_together_have_the_cases_of_the_whole() {
        let pairs = pairs();
        let mut plan = Plan::new(Vec::new());
        plan.cases = Some(100);
        let shares =
            |plan: &Plan| in_shard(plan, &pairs).map(|(_, cases)| cases.unwrap()).collect::<Vec<_>>();
        assert_eq!(shares(&plan), [15, 0, 15, 14, 14, 14, 14, 14]);
        plan.shard = (1, 2);
        assert_eq!(shares(&plan), [15, 0, 14, 14, 14]);
        plan.shard = (2, 2);
        assert_eq!(shares(&plan), [15, 14, 14]);
    }
}
