//! Says in a few sentences how much of the agents' source has run.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_suites::{Report, SourceCoverage};

use super::agent_label;

/// How many agents are named for one reason, and how many reasons are given.
const NAMED: usize = 3;

/// A file with fewer statements than this leaves its work to another program, so a percentage would mislead.
const FEWEST_STATEMENTS: usize = 3;

/// A number of statements or branches, and how many of them were reached.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct ReachedPart {
    pub(super) reached: usize,
    pub(super) all: usize,
}

impl ReachedPart {
    fn count(&mut self, is_reached: bool) {
        self.reached += usize::from(is_reached);
        self.all += 1;
    }

    /// Returns the share, or `None` if there is nothing to reach. It is rounded down, so that 100 means all.
    fn percent(self) -> Option<usize> {
        (self.reached * 100).checked_div(self.all)
    }

    /// Returns a text such as `61 % of 44 branches`, or `None` if there is nothing to reach.
    fn describe(self, singular: &str, plural: &str) -> Option<String> {
        let noun = if self.all == 1 { singular } else { plural };
        Some(format!("{} % of {} {noun}", self.percent()?, self.all))
    }
}

/// What has run of some files.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct SourceShare {
    pub(super) statements: ReachedPart,
    pub(super) branches: ReachedPart,
}

impl SourceShare {
    /// Counts what is in functions, because imports and definitions run in every case. A script that does most of its
    /// work outside of functions counts as a whole.
    pub(super) fn of<'a>(files: impl IntoIterator<Item = &'a SourceCoverage>) -> Self {
        let mut share = Self::default();
        for file in files {
            let in_functions = file.statements.iter().filter(|it| it.function.is_some()).count();
            let counts_all = in_functions * 2 < file.statements.len();
            for statement in file.statements.iter().filter(|it| counts_all || it.function.is_some()) {
                share.statements.count(statement.ran);
                statement.branches.iter().for_each(|taken| share.branches.count(*taken));
            }
        }
        share
    }

    /// Returns the share of the statements that ran, or `None` if there are too few to measure.
    pub(super) fn percent(self) -> Option<usize> {
        self.statements.percent().filter(|_| self.statements.all >= FEWEST_STATEMENTS)
    }

    /// Returns a text such as `80 % of 120 statements and 61 % of 44 branches`, or `None` if there are too few statements.
    pub(super) fn describe(self) -> Option<String> {
        self.percent()?;
        let statements = self.statements.describe("statement", "statements")?;
        match self.branches.describe("branch", "branches") {
            Some(branches) => Some(format!("{statements} and {branches}")),
            None => Some(statements),
        }
    }
}

/// Returns the sentences on the share and on agents whose coverage is unknown, or `None` if the report has neither.
pub(super) fn sentences(report: &Report) -> Option<String> {
    let mut sentences = Vec::new();
    if let Some(sentence) = describe_agents(report) {
        sentences.push(sentence);
    }
    let library_files = report.sources.iter().filter(|file| file.library);
    if let Some(share) = SourceShare::of(library_files).describe() {
        sentences.push(format!("Coverage of the shared library: {share}."));
    }
    if !report.unknown_coverage.is_empty() {
        sentences.push(describe_unknown(report));
    }
    if sentences.is_empty() { None } else { Some(sentences.join(" ")) }
}

/// Returns the sentence on the agents' own files, which names the agent with the lowest coverage.
fn describe_agents(report: &Report) -> Option<String> {
    let agent_files: Vec<&SourceCoverage> = report.sources.iter().filter(|file| !file.library).collect();
    let Some(share) = SourceShare::of(agent_files.iter().copied()).describe() else {
        let file = agent_label(&agent_files.first()?.path).0;
        return Some(format!(
            "Coverage was not measured, because {file} has almost no statements that can be traced."
        ));
    };

    let mut files_by_agent: BTreeMap<&str, Vec<&SourceCoverage>> = BTreeMap::new();
    for file in agent_files {
        for agent in &file.agents {
            files_by_agent.entry(agent).or_default().push(file);
        }
    }
    let mut percent_and_name = Vec::new();
    for (agent, files) in files_by_agent {
        if let Some(percent) = SourceShare::of(files).percent() {
            let (name, _) = agent_label(agent);
            percent_and_name.push((percent, name));
        }
    }

    let agents = percent_and_name.len();
    Some(match percent_and_name.iter().min() {
        None => format!("Coverage: {share}."),
        Some((_, name)) if agents == 1 => format!("Coverage of {name}: {share}."),
        Some((lowest, name)) => {
            format!("Coverage of {agents} agents: {share}; the lowest is {name} with {lowest} %.")
        }
    })
}

/// Returns the sentence on the agents whose coverage is unknown, grouped by the reason.
fn describe_unknown(report: &Report) -> String {
    let mut agents_by_reason: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for unknown in &report.unknown_coverage {
        let (name, _) = agent_label(&unknown.agent);
        agents_by_reason.entry(&unknown.reason).or_default().insert(name);
    }

    let mut parts = Vec::new();
    for (reason, agents) in agents_by_reason.iter().take(NAMED) {
        let mut names = agents.iter().take(NAMED).map(String::as_str).collect::<Vec<_>>().join(", ");
        if agents.len() > NAMED {
            names += &format!(" and {} more", agents.len() - NAMED);
        }
        parts.push(format!("{names} ({reason})"));
    }
    let omitted: usize = agents_by_reason.values().skip(NAMED).map(BTreeSet::len).sum();
    if omitted > 0 {
        parts.push(format!("{omitted} more, which --json lists"));
    }
    format!("Coverage is unknown for {}.", parts.join("; for "))
}

#[cfg(test)]
mod tests {
    use fencelab_suites::UnknownCoverage;

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn the_share_is_that_of_functions_and_the_library_counts_apart() {
        let mut report = sample::report();
        assert_eq!(sentences(&report), None);
        let mut library = SourceCoverage { library: true, ..sample::source() };
        library.statements.iter_mut().for_each(|statement| statement.branches.clear());
        report.sources = vec![sample::source(), library];
        assert_eq!(
            sentences(&report).unwrap(),
            "Coverage of fence_mine: 66 % of 3 statements and 50 % of 2 branches. \
             Coverage of the shared library: 66 % of 3 statements."
        );
    }

    #[test]
    fn a_script_without_functions_counts_as_a_whole() {
        let mut script = sample::source();
        script.statements.iter_mut().for_each(|statement| statement.function = None);
        assert_eq!(SourceShare::of([&script]).statements, ReachedPart { reached: 3, all: 4 });
    }

    #[test]
    fn a_script_with_one_small_function_counts_as_a_whole() {
        let mut script = sample::source();
        script.statements[..3].iter_mut().for_each(|statement| statement.function = None);
        assert_eq!(
            SourceShare::of([&script]).describe().unwrap(),
            "75 % of 4 statements and 50 % of 2 branches"
        );
    }

    #[test]
    fn a_wrapper_of_one_statement_gets_no_percentage() {
        let mut report = sample::report();
        report.sources = vec![sample::source()];
        report.sources[0].statements.truncate(1);

        assert_eq!(
            sentences(&report).unwrap(),
            "Coverage was not measured, because fence_mine has almost no statements that can be traced."
        );
    }

    #[test]
    fn many_agents_take_no_more_room_than_one() {
        let mut report = sample::report();
        for number in 0..40 {
            let mut file =
                SourceCoverage { agents: vec![format!("/opt/fence_{number}")], ..sample::source() };
            file.statements[2].ran = number != 7;
            report.sources.push(file);
            let reason = "it is neither Python nor bash".to_owned();
            report.unknown_coverage.push(UnknownCoverage { agent: format!("/opt/c{number:02}"), reason });
        }
        assert_eq!(
            sentences(&report).unwrap(),
            "Coverage of 40 agents: 99 % of 120 statements and 50 % of 80 branches; the lowest is fence_7 \
             with 66 %. \
             Coverage is unknown for c00, c01, c02 and 37 more (it is neither Python nor bash)."
        );
    }
}
