//! The campaigns, with their parts and when they are due.

use clap::ValueEnum;

use super::part::CampaignPart::{self, *};

/// When a campaign must run.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
pub(super) enum Due {
    /// Every week.
    Weekly,
    /// Before a release.
    Release,
    /// When the code that it tests has changed.
    Change,
}

/// Long checks of one subject, which are due together.
pub(super) struct Campaign {
    /// Only a campaign with a single part may have the name of a part.
    pub(super) name: &'static str,
    pub(super) due: Due,
    pub(super) parts: &'static [CampaignPart],
}

pub(super) const CAMPAIGNS: &[Campaign] = &[
    Campaign { name: "matrix", due: Due::Weekly, parts: &[Matrix] },
    Campaign { name: "agreement", due: Due::Weekly, parts: &[Agreement] },
    Campaign { name: "fuzz", due: Due::Weekly, parts: &[Fuzz] },
    Campaign { name: "hunts", due: Due::Weekly, parts: &[Hunts] },
    Campaign { name: "known-bugs", due: Due::Weekly, parts: &[KnownBugs] },
    Campaign { name: "survey", due: Due::Release, parts: &[Survey] },
    Campaign { name: "upstream", due: Due::Release, parts: &[Agents, Variants, Signatures, Checkouts] },
    Campaign { name: "virtual-time", due: Due::Release, parts: &[Clocks, Platforms] },
    Campaign { name: "clusters", due: Due::Release, parts: &[Check, Logs, Drill] },
    Campaign { name: "comparisons", due: Due::Release, parts: &[History, Slips] },
    // Some benches run in the guests that the first part tests.
    Campaign { name: "measurements", due: Due::Release, parts: &[UserMode, Benches] },
    Campaign { name: "long", due: Due::Change, parts: &[Long] },
    Campaign { name: "devices", due: Due::Change, parts: &[Recordings, Servers, Clouds, Storage] },
    Campaign { name: "daemons", due: Due::Change, parts: &[Cts, Fencing, Quorum, Tickets] },
];

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::step::workspace_root;

    fn read(file: &str) -> String {
        std::fs::read_to_string(workspace_root().join(file)).unwrap()
    }

    fn names_due(due: Due) -> Vec<&'static str> {
        CAMPAIGNS.iter().filter(|campaign| campaign.due == due).map(|campaign| campaign.name).collect()
    }

    #[test]
    fn each_part_is_in_exactly_one_campaign() {
        let mut parts = Vec::from_iter(CAMPAIGNS.iter().flat_map(|campaign| campaign.parts).copied());
        parts.sort();

        assert_eq!(parts, CampaignPart::value_variants());
    }

    #[test]
    fn no_campaign_hides_a_part_by_its_name() {
        for campaign in CAMPAIGNS {
            if let Ok(part) = CampaignPart::from_str(campaign.name, false) {
                assert_eq!(campaign.parts, [part]);
            }
        }
    }

    #[test]
    fn the_manual_has_each_campaign_with_its_parts() {
        let page = read("xtask/README.md");
        let rows = page.lines().filter(|line| line.starts_with("| `") || line.starts_with("| **`"));
        let documented = Vec::from_iter(rows.map(|row| row.split('`').nth(1)));

        let mut expected = Vec::new();
        for campaign in CAMPAIGNS {
            expected.push(campaign.name.to_owned());
            if campaign.parts.len() > 1 {
                expected.extend(campaign.parts.iter().map(CampaignPart::to_string));
            }
        }
        assert_eq!(documented, Vec::from_iter(expected.iter().map(|name| Some(name.as_str()))));
    }

    #[test]
    fn the_workflow_runs_each_campaign_when_it_is_due() {
        let workflow = read(".github/workflows/campaigns.yml");
        let choices = workflow.split_once("fromJSON('").unwrap().1.split_once("')").unwrap().0;

        let mut expected = json!({"weekly": names_due(Due::Weekly), "release": names_due(Due::Release)});
        for name in names_due(Due::Change) {
            expected[name] = json!([name]);
        }
        assert_eq!(serde_json::from_str::<Value>(choices).unwrap(), expected);
    }
}
