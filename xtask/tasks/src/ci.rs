//! `cargo xtask ci`: everything that must hold before a change lands, in parts that each run alone.

mod build;
mod part;
mod steps;
mod times;

use anyhow::bail;
use clap::{Args, ValueEnum};

pub(crate) use build::SharedBuild;
pub(crate) use part::CiPart;
use times::StepTimes;

/// Run what must hold before a change lands. Each part installs only what it needs, and asks first unless CI is set.
#[derive(Args)]
pub(crate) struct CiArgs {
    /// The parts to run. Without any, all of them run.
    #[arg(value_enum, value_name = "PART")]
    parts: Vec<CiPart>,
    /// Leave this part out.
    #[arg(long, value_enum, value_name = "PART", hide_possible_values = true)]
    without: Vec<CiPart>,
    /// Run only the step of this name, or those whose name contains this word. The steps before it must have run.
    #[arg(long, value_name = "STEP")]
    only: Option<String>,
    /// Install what is missing without asking.
    #[arg(long, short)]
    yes: bool,
    /// Print the steps and what would be installed, and do nothing.
    #[arg(long)]
    dry_run: bool,
}

impl CiArgs {
    /// Runs the steps.
    ///
    /// # Errors
    /// At the first step that fails, or when no step is selected.
    pub(crate) fn run(&self) -> anyhow::Result<()> {
        let parts = if self.parts.is_empty() { CiPart::value_variants() } else { &self.parts };
        let build = SharedBuild::new(parts.iter().copied().filter(|part| !self.without.contains(part)));
        let names = select(&steps::ALL.names(&build), self.only.as_deref())?;
        if self.dry_run {
            print!("Steps: {}\n{}", names.join(", "), build.needs().missing());
            return Ok(());
        }
        if names.contains(&"libraries") || names.contains(&"install") {
            build.needs().confirm(self.yes)?;
        }

        let times = StepTimes::default();
        let result = steps::ALL.run(&build, &names, &times);
        if result.is_ok() {
            eprintln!("=== passed: {}", names.join(", "));
        }
        eprint!("=== the time of each step; some run side by side\n{}", times.table());
        result
    }
}

/// Returns all names, or the one that is `only`, or those that contain it, each once.
///
/// # Errors
/// When none is left: a run that does nothing must not pass.
pub(crate) fn select(all: &[&'static str], only: Option<&str>) -> anyhow::Result<Vec<&'static str>> {
    let mut known = Vec::new();
    for name in all {
        if !known.contains(name) {
            known.push(*name);
        }
    }
    let Some(word) = only else {
        anyhow::ensure!(!known.is_empty(), "no part is left to run");
        return Ok(known);
    };
    let is_name = known.contains(&word);
    let fits = |name: &&str| if is_name { *name == word } else { name.contains(word) };
    let selected: Vec<_> = known.iter().copied().filter(fits).collect();
    if selected.is_empty() {
        bail!("no step is called {word:?}; there are: {}", known.join(", "));
    }
    Ok(selected)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_runs_only_its_own_steps() {
        let names = |part| select(&steps::ALL.names(&SharedBuild::new([part])), None).unwrap();
        assert_eq!(names(CiPart::Test), ["quick tests"]);
        assert_eq!(names(CiPart::Searches), ["libraries", "build", "install", "tests"]);
        assert_eq!(names(CiPart::Lab), ["libraries", "build", "install", "tests", "judges"]);
        assert_eq!(
            names(CiPart::Cluster),
            ["libraries", "build", "install", "kdump", "tests", "pacemaker", "scenarios"]
        );
        assert_eq!(names(CiPart::Packages), ["libraries", "package programs", "install", "packages"]);
    }

    #[test]
    fn a_name_selects_one_step_and_a_word_all_that_contain_it() {
        let all = ["quick tests", "tests", "docs"];
        assert_eq!(select(&all, Some("tests")).unwrap(), ["tests"]);
        assert_eq!(select(&all, Some("test")).unwrap(), ["quick tests", "tests"]);
    }

    #[test]
    fn a_run_without_steps_fails() {
        assert!(select(&["docs"], Some("dogs")).is_err());
        assert!(select(&[], None).is_err());
    }
}
