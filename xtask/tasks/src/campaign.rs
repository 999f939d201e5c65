//! `cargo xtask campaign`: the checks that take too long for CI.

mod part;
mod table;

use anyhow::ensure;
use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::{Args, ValueEnum};

use self::part::{CampaignPart, all_of};
use self::table::{CAMPAIGNS, Due};
use crate::benches;
use crate::campaign_size::CampaignSize;
use crate::fuzz::FuzzArgs;
use crate::needs::Prerequisites;
use crate::survey::SurveyArgs;

/// Run the checks that take too long for CI. All of them together take hours.
#[derive(Args)]
pub(crate) struct CampaignArgs {
    /// The campaigns to run, or single parts of them. Without any, all of them run.
    #[arg(value_name = "NAME", value_parser = known_names())]
    names: Vec<String>,
    /// Run the campaigns that are due at this time.
    #[arg(long, value_enum, value_name = "WHEN", conflicts_with = "names")]
    due: Option<Due>,
    /// Run only a small sample of each part, to see that it works. A part that has no sample is left out.
    #[arg(long, conflicts_with = "write")]
    sample: bool,
    /// Of the benches, run only the one of this name, or those whose name contains this word.
    #[arg(long, value_name = "BENCH")]
    only: Option<String>,
    /// Put the tables of the benches into benches/README.md.
    #[arg(long)]
    write: bool,
    /// Install what is missing without asking.
    #[arg(long, short)]
    yes: bool,
    /// Print the parts and what would be installed, and do nothing.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    fuzz: FuzzArgs,
    #[command(flatten)]
    survey: SurveyArgs,
}

impl CampaignArgs {
    /// Runs each part, also after one has failed.
    ///
    /// # Errors
    /// When one of them has failed.
    pub(crate) fn run(&self) -> anyhow::Result<()> {
        let mut parts = Vec::new();
        let mut left_out = String::new();
        for part in select(&self.names, self.due) {
            match self.reason_to_leave_out(part) {
                Some(reason) => left_out += &format!("=== left out: {part}, because {reason}\n"),
                None => parts.push(part),
            }
        }
        eprint!("{left_out}");

        ensure!(!parts.is_empty(), "no part is left to run");

        let benches = benches::select(self.only.as_deref().or(self.size().choose(None, Some("sessions"))))?;
        let needs =
            parts.iter().map(|part| part.needs(&benches)).fold(Prerequisites::default(), Prerequisites::and);
        if self.dry_run {
            print!("Parts: {}\n{}", list(&parts), needs.missing());
            return Ok(());
        }

        needs.confirm(self.yes)?;
        needs.install()?;
        all_of(parts.iter().map(|part| part.run(&benches, self)))?;
        eprint!("=== {}: {}\n{left_out}", self.size().choose("passed", "the samples passed"), list(&parts));
        Ok(())
    }

    fn size(&self) -> CampaignSize {
        if self.sample { CampaignSize::Sample } else { CampaignSize::Whole }
    }

    fn reason_to_leave_out(&self, part: CampaignPart) -> Option<String> {
        if self.sample && !part.has_sample() {
            return Some("it has no sample".to_owned());
        }

        // A part that was asked for by its own name fails without its files.
        let variable = part.outside_files()?;
        if std::env::var_os(variable).is_some() || self.names.contains(&part.to_string()) {
            return None;
        }
        Some(format!("{variable} is not set"))
    }
}

/// Returns the parts that the names or the time choose, each once and in the order of the campaigns.
fn select(names: &[String], due: Option<Due>) -> Vec<CampaignPart> {
    let mut parts = Vec::new();
    for campaign in CAMPAIGNS {
        let is_chosen = match due {
            Some(due) => campaign.due == due,
            None => names.is_empty() || names.iter().any(|name| name == campaign.name),
        };
        parts.extend(campaign.parts.iter().filter(|part| is_chosen || names.contains(&part.to_string())));
    }
    parts
}

/// Accepts the names of the campaigns and of their parts.
fn known_names() -> PossibleValuesParser {
    let mut values = Vec::new();
    for campaign in CAMPAIGNS {
        if let [part] = campaign.parts {
            values.extend(part.to_possible_value());
            continue;
        }

        values.push(PossibleValue::new(campaign.name).help(format!("The parts {}", list(campaign.parts))));
        values.extend(campaign.parts.iter().filter_map(ValueEnum::to_possible_value));
    }
    PossibleValuesParser::new(values)
}

fn list(parts: &[CampaignPart]) -> String {
    Vec::from_iter(parts.iter().map(CampaignPart::to_string)).join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(names: &[&str], due: Option<Due>) -> String {
        list(&select(&Vec::from_iter(names.iter().copied().map(String::from)), due))
    }

    #[test]
    fn a_name_selects_a_campaign_or_one_part() {
        assert_eq!(selected(&["clusters"], None), "check, logs, drill");
        assert_eq!(selected(&["logs"], None), "logs");
    }

    #[test]
    fn a_part_runs_once_even_if_two_names_select_it() {
        assert_eq!(selected(&["logs", "clusters"], None), "check, logs, drill");
    }

    #[test]
    fn a_sample_leaves_out_a_part_that_would_run_whole() {
        let command = CampaignArgs::augment_args(clap::Command::new("campaign"));
        let matches = command.get_matches_from(["campaign", "measurements", "--sample"]);
        let args = <CampaignArgs as clap::FromArgMatches>::from_arg_matches(&matches).unwrap();

        assert_eq!(args.reason_to_leave_out(CampaignPart::UserMode).unwrap(), "it has no sample");
        assert_eq!(args.reason_to_leave_out(CampaignPart::Benches), None);
    }

    #[test]
    fn a_time_selects_only_what_is_due_then() {
        assert_eq!(selected(&[], Some(Due::Weekly)), "matrix, agreement, fuzz, hunts, known-bugs");
    }
}
