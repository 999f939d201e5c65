//! Says in a few sentences how much of the agents' source has run.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_suites::{Report, SourceCoverage};

use super::agent_label;

/// How many agents are named for one reason, and how many reasons are given.
const NAMED: usize = 3;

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
    pub(super) fn percent(self) -> Option<usize> {
        (self.reached * 100).checked_div(self.all)
    }
}

/// What has run of some files.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct SourceShare {
    pub(super) statements: ReachedPart,
    pub(super) branches: ReachedPart,
}

impl SourceShare {
    /// Counts what is in functions, because imports and definitions run in every case. A script without functions counts as a whole.
    pub(super) fn of<'a>(files: impl IntoIterator<Item = &'a SourceCoverage>) -> Self {
        let mut share = Self::default();
        for file in files {
            let has_functions = file.statements.iter().any(|it| it.function.is_some());
            for statement in file.statements.iter().filter(|it| it.function.is_some() || !has_functions) {
                share.statements.count(statement.ran);
                statement.branches.iter().for_each(|taken| share.branches.count(*taken));
            }
        }
        share
    }

    /// Returns a text such as `80 % of 120 statements and 61 % of 44 branches`, or `None` without statements.
    pub(super) fn describe(self) -> Option<String> {
        let part = |part: ReachedPart, one: &str, many: &str| {
            Some(format!("{} % of {} {}", part.percent()?, part.all, if part.all == 1 { one } else { many }))
        };
        let branches = part(self.branches, "branch", "branches").map(|words| format!(" and {words}"));
        Some(part(self.statements, "statement", "statements")? + &branches.unwrap_or_default())
    }
}

/// Returns the sentences on the share and on agents whose coverage is unknown, or `None` if the report has neither.
pub(super) fn sentences(report: &Report) -> Option<String> {
    let library = SourceShare::of(report.sources.iter().filter(|file| file.library)).describe();
    let library = library.map(|share| format!("Coverage of the shared library: {share}."));
    let all: Vec<String> = own_files(report).into_iter().chain(library).chain(unknown(report)).collect();
    (!all.is_empty()).then(|| all.join(" "))
}

fn own_files(report: &Report) -> Option<String> {
    let own = || report.sources.iter().filter(|file| !file.library);
    let share = SourceShare::of(own()).describe()?;
    let mut by_agent: BTreeMap<&str, Vec<&SourceCoverage>> = BTreeMap::new();
    for file in own() {
        file.agents.iter().for_each(|agent| by_agent.entry(agent).or_default().push(file));
    }
    let percents = by_agent.into_iter().filter_map(|(agent, files)| {
        Some((SourceShare::of(files).statements.percent()?, agent_label(agent).0))
    });
    let percents: Vec<(usize, String)> = percents.collect();
    Some(match (percents.iter().min(), percents.len()) {
        (None, _) => format!("Coverage: {share}."),
        (Some((_, name)), 1) => format!("Coverage of {name}: {share}."),
        (Some((lowest, name)), agents) => {
            format!("Coverage of {agents} agents: {share}; {name} has the least, {lowest} %.")
        }
    })
}

fn unknown(report: &Report) -> Option<String> {
    let mut by_reason: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for unknown in &report.unknown_coverage {
        by_reason.entry(&unknown.reason).or_default().insert(agent_label(&unknown.agent).0);
    }
    let describe = |(reason, agents): (&&str, &BTreeSet<String>)| {
        let names: Vec<&str> = agents.iter().take(NAMED).map(String::as_str).collect();
        let more = Some(agents.len() - names.len()).filter(|more| *more > 0);
        let more = more.map(|more| format!(" and {more} more")).unwrap_or_default();
        format!("{}{more} ({reason})", names.join(", "))
    };
    let mut parts: Vec<String> = by_reason.iter().take(NAMED).map(describe).collect();
    let left: usize = by_reason.values().skip(NAMED).map(BTreeSet::len).sum();
    parts.extend((left > 0).then(|| format!("{left} more, which --json lists")));
    (!parts.is_empty()).then(|| format!("Coverage is unknown for {}.", parts.join("; for ")))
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
        library.statements.retain(|statement| statement.branches.is_empty());
        report.sources = vec![sample::source(), library];
        assert_eq!(
            sentences(&report).unwrap(),
            "Coverage of fence_mine: 66 % of 3 statements and 50 % of 2 branches. \
             Coverage of the shared library: 50 % of 2 statements."
        );
    }

    #[test]
    fn a_script_without_functions_counts_as_a_whole() {
        let mut script = sample::source();
        script.statements.iter_mut().for_each(|statement| statement.function = None);
        assert_eq!(SourceShare::of([&script]).statements, ReachedPart { reached: 3, all: 4 });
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
            "Coverage of 40 agents: 99 % of 120 statements and 50 % of 80 branches; fence_7 has the least, 66 %. \
             Coverage is unknown for c00, c01, c02 and 37 more (it is neither Python nor bash)."
        );
    }
}
