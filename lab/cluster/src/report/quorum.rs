//! Renders the steps of `fencelab quorum` in the form of each report, and as an SVG picture.

use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::exit::VerbError;
use fencelab_common::report::envelope::{Envelope, ReportKind};
use fencelab_common::report::junit_file;
use fencelab_common::report::publish::VerbResult;
use fencelab_common::terminal::{TermPainter, harmless};
use fencelab_quorum::cluster::QuorumCluster;
use fencelab_quorum::rules::QuorumRules;
use fencelab_quorum::simulation::ClusterState;
use fencelab_quorum::{NodeSet, format_nodes};
use maud::html;
use quick_junit::TestSuite;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

const WARNING: &str = "SPLIT BRAIN: more than one partition is quorate";
/// The size of a cell of the picture, in pixels.
const CELL: usize = 32;

const RED: &str = "#c1272d";
const GREEN: &str = "#0b7a55";
const AMBER: &str = "#8a5a00";
const GREY: &str = "#5d6b7c";

/// The result of `fencelab quorum`.
pub(crate) struct QuorumResult<'a> {
    pub(crate) rules: &'a QuorumRules,
    pub(crate) stages: &'a [QuorumStage<'a>],
    pub(crate) search: QuorumSearch,
}

/// How the search for further steps has gone.
#[derive(Clone, Copy, Debug)]
pub(crate) enum QuorumSearch {
    NotAsked,
    Interrupted,
    /// It has had this many random sequences to try.
    Finished(u64),
}

/// The body of the JSON report.
#[derive(Deserialize, Serialize)]
pub(crate) struct QuorumFile {
    steps: Vec<Value>,
    /// The steps as the terminal shows them.
    pub(crate) text: String,
}

impl VerbResult for QuorumResult<'_> {
    fn verb(&self) -> &str {
        "quorum"
    }

    fn conclusion(&self) -> Conclusion {
        if let Some(stage) = self.stages.iter().find(|stage| stage.has_split_brain()) {
            let sentence = format!("Two partitions can be quorate after the step `{}`.", stage.step);
            return Conclusion::labelled(Answer::Failed, &sentence);
        }
        match self.search {
            QuorumSearch::Interrupted => {
                Conclusion::labelled(Answer::Undecided, "The search was interrupted.")
            }
            QuorumSearch::Finished(count) => {
                let sentence = format!("None of {count} random sequences leaves two partitions quorate.");
                Conclusion::labelled(Answer::Passed, &sentence)
            }
            // The first stage is the start.
            QuorumSearch::NotAsked if self.stages.len() == 1 => {
                Conclusion::labelled(Answer::Undecided, "No step was given, so no split was tried.")
                    .with_next(Some(
                        "To look for a split brain, add --search or steps such as --split".to_owned(),
                    ))
            }
            QuorumSearch::NotAsked => {
                Conclusion::labelled(Answer::Passed, "None of these steps leaves two partitions quorate.")
            }
        }
    }

    fn details(&self, _: TermPainter) -> String {
        self.stages.iter().map(|stage| text(self.rules, stage) + "\n").collect()
    }

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError> {
        let body = QuorumFile {
            steps: self.stages.iter().map(json).collect(),
            text: self.details(TermPainter::plain()),
        };
        Envelope::new(ReportKind::Quorum, conclusion, &body).render()
    }

    fn junit(&self) -> Vec<TestSuite> {
        let mut suite = TestSuite::new("steps");
        for stage in self.stages {
            let status =
                junit_file::status(if stage.has_split_brain() { Answer::Failed } else { Answer::Passed });
            suite.add_test_case(junit_file::case("quorum", &stage.step, status, &text(self.rules, stage)));
        }
        vec![suite]
    }
}

/// A step, and the states that the cluster can be in after it.
pub(crate) struct QuorumStage<'a> {
    step: String,
    /// There is at least one, and no two look alike.
    clusters: Vec<QuorumCluster<'a>>,
}

impl<'a> QuorumStage<'a> {
    pub(crate) fn new(step: String, outcomes: &[ClusterState<'a>]) -> Self {
        let decisions = |cluster: &QuorumCluster<'_>| {
            cluster.voters.values().map(|voter| voter.decision()).collect::<Vec<_>>()
        };
        let mut clusters: Vec<QuorumCluster<'a>> = Vec::new();
        for ClusterState { cluster, .. } in outcomes {
            if !clusters.iter().any(|known| decisions(known) == decisions(cluster)) {
                clusters.push(cluster.clone());
            }
        }
        Self { step, clusters }
    }

    fn has_split_brain(&self) -> bool {
        self.clusters.iter().any(QuorumCluster::has_split_brain)
    }

    /// Returns each state with its heading.
    fn alternatives(&self) -> impl Iterator<Item = (String, &QuorumCluster<'a>)> {
        (1..).zip(&self.clusters).map(|(number, cluster)| match self.clusters.len() {
            1 => (self.step.clone(), cluster),
            count => (
                format!("{} (outcome {number} of {count}; the order of messages decides)", self.step),
                cluster,
            ),
        })
    }
}

/// A row of the output: the nodes of one partition that decide alike, or the nodes that are down.
struct PartitionRow {
    nodes: NodeSet,
    text: String,
    colour: &'static str,
}

fn rows(rules: &QuorumRules, cluster: &QuorumCluster<'_>) -> Vec<PartitionRow> {
    let mut rows = Vec::new();
    let has_split_brain = cluster.has_split_brain();
    for ring in cluster.rings() {
        for (nodes, decision) in cluster.decisions(&ring) {
            let (verdict, colour) = match decision.is_quorate() {
                true => ("quorate", if has_split_brain { RED } else { GREEN }),
                false => ("not quorate", AMBER),
            };
            let within = if nodes == ring { String::new() } else { format!(" in {}", format_nodes(&ring)) };
            rows.push(PartitionRow { nodes, text: format!("{verdict}{within}: {decision}"), colour });
        }
    }
    let down: NodeSet = rules.votes.keys().filter(|id| !cluster.voters.contains_key(id)).copied().collect();
    if !down.is_empty() {
        rows.push(PartitionRow { nodes: down, text: "down".to_owned(), colour: GREY });
    }
    rows
}

fn text(rules: &QuorumRules, stage: &QuorumStage<'_>) -> String {
    let width = format_nodes(&rules.votes.keys().copied().collect()).len().min(24);
    let mut lines = Vec::new();
    for (heading, cluster) in stage.alternatives() {
        lines.push(heading);
        lines.extend(
            rows(rules, cluster)
                .iter()
                .map(|row| format!("  {:width$}  {}", format_nodes(&row.nodes), row.text)),
        );
        if cluster.has_split_brain() {
            lines.push(format!("  {WARNING}"));
        }
    }
    lines.join("\n")
}

fn nodes_json(cluster: &QuorumCluster<'_>) -> Vec<Value> {
    let nodes = cluster.voters.iter().map(|(id, voter)| {
        let decision = voter.decision();
        json!({"id": id, "partition": **voter.ring(), "quorate": decision.is_quorate(), "votes": decision.votes, "needed": decision.needed, "expected": decision.expected, "reason": decision.to_string()})
    });
    nodes.collect()
}

/// Renders a step as JSON. If there are several outcomes, `nodes` has null wherever they differ,
/// and `outcomes` lists them.
pub(crate) fn json(stage: &QuorumStage<'_>) -> Value {
    let all: Vec<_> = stage.clusters.iter().map(nodes_json).collect();
    let mut common = all[0].clone();
    for (position, node) in common.iter_mut().enumerate() {
        for (name, value) in node.as_object_mut().into_iter().flatten() {
            if all.iter().any(|nodes| nodes[position][name] != *value) {
                *value = Value::Null;
            }
        }
    }
    let mut line = json!({"step": stage.step, "split_brain": stage.has_split_brain(), "nodes": common});
    if all.len() > 1 {
        let outcomes = stage.clusters.iter().zip(all);
        line["outcomes"] = outcomes
            .map(|(cluster, nodes)| json!({"split_brain": cluster.has_split_brain(), "nodes": nodes}))
            .collect();
    }
    line
}

/// Draws a column for each node, and a line through the nodes of each partition.
pub(crate) fn picture(rules: &QuorumRules, stages: &[QuorumStage<'_>]) -> String {
    let column_width = CELL.max(16 + 9 * rules.votes.keys().last().map_or(0, |id| id.to_string().len()));
    // `None` stands for the column after the last node, in which the text begins.
    let x = |id: Option<&u32>| {
        column_width * (1 + rules.votes.keys().take_while(|other| Some(*other) != id).count())
    };
    let mut drawn = Vec::new();
    let mut y = 0;
    let width = x(None) + 640;
    for (step, cluster) in stages.iter().flat_map(QuorumStage::alternatives) {
        y += CELL;
        drawn.push(html! {
            path d={ "M0 " (y - 16) "H" (width) } stroke="#dde3ea" {}
            text x="16" y=(y + 5) font-weight="bold" { (step) @if cluster.has_split_brain() { tspan dx="24" fill=(RED) { (WARNING) } } }
        });
        for PartitionRow { nodes, text, colour } in rows(rules, cluster) {
            y += CELL;
            drawn.push(html! {
                @if text != "down" { path d={ "M" (x(nodes.first())) " " (y) "H" (x(nodes.last())) } stroke=(colour) stroke-width="4" {} }
                @for id in &nodes {
                    g {
                        @if let Some((name, _)) = rules.names.iter().find(|(_, named_id)| *named_id == id) { title { (harmless(name)) } }
                        ellipse cx=(x(Some(id))) cy=(y) rx=(column_width / 2 - 4) ry="12" fill=(colour) {}
                        text x=(x(Some(id))) y=(y + 5) fill="white" text-anchor="middle" { (id) }
                    }
                }
                text x=(x(None)) y=(y + 5) fill=(colour) { (text) }
            });
        }
        y += 8;
    }
    let picture = html! {
        svg xmlns="http://www.w3.org/2000/svg" width=(width) height=(y + CELL) font-family="sans-serif" font-size="14" {
            rect width="100%" height="100%" fill="white" {}
            @for part in drawn { (part) }
        }
    };
    picture.into_string()
}
