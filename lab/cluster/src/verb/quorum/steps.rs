//! Parses the options of `fencelab quorum` that are steps, and keeps their order.

use anyhow::Context;
use clap::{Arg, ArgAction, ArgMatches, Command};
use fencelab_quorum::rules::QuorumRules;
use fencelab_quorum::step::ClusterStep;
use fencelab_quorum::{NodeSet, format_nodes};

/// A function that parses the value of an option into a step.
type StepParser = fn(&QuorumRules, &str) -> anyhow::Result<ClusterStep>;

/// The name, value, help and meaning of each option.
const OPTIONS: [(&str, &str, &str, StepParser); 12] = [
    (
        "split",
        "NODES/NODES",
        "Make each group a partition, such as 1,2/3. Its nodes start if they are down",
        |rules, text| {
            Ok(ClusterStep::Split(
                text.split('/').map(|part| nodes(rules, part)).collect::<anyhow::Result<_>>()?,
            ))
        },
    ),
    ("heal", "", "Join all partitions", |_, _| Ok(ClusterStep::Heal)),
    ("down", "NODES", "Let these nodes fail at the same moment", |rules, text| {
        nodes(rules, text).map(ClusterStep::Down)
    }),
    ("leave", "NODES", "Shut these nodes down, which matters for allow_downscale", |rules, text| {
        nodes(rules, text).map(ClusterStep::Leave)
    }),
    ("up", "NODES", "Start these nodes in the largest partition", |rules, text| {
        nodes(rules, text).map(ClusterStep::Up)
    }),
    ("vote", "NODES", "Have the quorum device vote for these nodes only, or for `none`", |rules, text| {
        Ok(ClusterStep::Vote(if text == "none" { NodeSet::new() } else { nodes(rules, text)? }))
    }),
    ("lose-arbiter", "NODES", "Cut these nodes, or `all`, off from corosync-qnetd", |rules, text| {
        nodes_or_all(rules, text).map(ClusterStep::LoseArbiter)
    }),
    ("reach-arbiter", "NODES", "Let these nodes, or `all`, reach corosync-qnetd again", |rules, text| {
        nodes_or_all(rules, text).map(ClusterStep::ReachArbiter)
    }),
    ("fail-heuristics", "NODES", "Have the heuristics of these nodes, or `all`, fail", |rules, text| {
        nodes_or_all(rules, text).map(ClusterStep::FailHeuristics)
    }),
    (
        "pass-heuristics",
        "NODES",
        "Have the heuristics of these nodes, or `all`, pass again",
        |rules, text| nodes_or_all(rules, text).map(ClusterStep::PassHeuristics),
    ),
    ("wait", "", "Let the window of last_man_standing pass", |_, _| Ok(ClusterStep::Wait)),
    ("expect", "VOTES@NODE", "Set the expected votes at a node", |rules, text| {
        let (votes, at) = text.split_once('@').context("name the node too, as in 2@1")?;
        Ok(ClusterStep::Expect(votes.parse::<u32>()?.into(), node(rules, at)?))
    }),
];

fn node(rules: &QuorumRules, text: &str) -> anyhow::Result<u32> {
    let id = text.parse().ok().filter(|id| rules.votes.contains_key(id)).or(rules.names.get(text).copied());
    id.with_context(|| {
        format!(
            "there is no node {text:?}; the ids are {}",
            format_nodes(&rules.votes.keys().copied().collect())
        )
    })
}

fn nodes(rules: &QuorumRules, text: &str) -> anyhow::Result<NodeSet> {
    text.split(',').map(|text| node(rules, text.trim())).collect()
}

fn nodes_or_all(rules: &QuorumRules, text: &str) -> anyhow::Result<NodeSet> {
    if text == "all" { Ok(rules.votes.keys().copied().collect()) } else { nodes(rules, text) }
}

/// One step on the command line.
#[derive(Debug)]
struct GivenStep {
    /// Its position among the arguments.
    position: usize,
    /// Its index in `OPTIONS`.
    row: usize,
    value: String,
}

/// The steps on the command line, in their order.
#[derive(Debug)]
pub(super) struct StepArgs(Vec<GivenStep>);

impl StepArgs {
    pub(super) fn read(&self, rules: &QuorumRules) -> anyhow::Result<Vec<ClusterStep>> {
        let mut steps = Vec::new();
        for GivenStep { row, value, .. } in &self.0 {
            let (name, _, _, parse) = OPTIONS[*row];
            steps.push(parse(rules, value).with_context(|| format!("--{name} {value}"))?);
        }
        Ok(steps)
    }
}

impl clap::Args for StepArgs {
    fn augment_args(command: Command) -> Command {
        command.args(OPTIONS.map(|(name, value, help, _)| {
            let option = Arg::new(name)
                .long(name)
                .help(help)
                .help_heading("Steps (run in the order given; nodes are ids or names)")
                .action(ArgAction::Append);
            if value.is_empty() {
                option.num_args(0).default_missing_value("")
            } else {
                option.value_name(value)
            }
        }))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl clap::FromArgMatches for StepArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut steps: Vec<GivenStep> = Vec::new();
        for (row, (name, ..)) in OPTIONS.iter().enumerate() {
            let given = matches
                .indices_of(name)
                .into_iter()
                .flatten()
                .zip(matches.get_many::<String>(name).into_iter().flatten());
            steps.extend(given.map(|(position, text)| GivenStep { position, row, value: text.clone() }));
        }
        steps.sort_by_key(|step| step.position);
        Ok(Self(steps))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|steps| *self = steps)
    }
}
