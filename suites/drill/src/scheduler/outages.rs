//! Sorts the services that stay down by whether that is meant to be, for `fencelab check`.

use fencelab_check::{ClusterTool, OutageIntent, ServiceOutage};

use super::{Forecast, Obstacle, Scheduler, Stranding};
use crate::DrillError;
use crate::service::Service;

impl Scheduler<'_> {
    /// Returns the outages of a forecast. Losses with the same result share one.
    pub(super) fn outages(
        &mut self,
        forecast: &mut Forecast,
        members: &[&str],
        tool: ClusterTool,
    ) -> Result<Vec<ServiceOutage>, DrillError> {
        let idle = self.never_started(forecast)?;
        let mut outages = Vec::new();
        for (intent, stranding) in self.sort_by_intent(None, idle)? {
            let statement = format!(
                "Pacemaker does not start or promote {} on any node{}.",
                stranding.names(),
                stranding.cause()
            );
            // Only a ticket is meant to keep an enabled service from running at all.
            let is_doubtful =
                intent == OutageIntent::Intended && !stranding.obstacles.iter().any(Obstacle::is_ticket);
            let intent = if is_doubtful { OutageIntent::Unknown } else { intent };
            outages.push(ServiceOutage {
                intent,
                lost: Vec::new(),
                statement,
                advice: advice(intent, &stranding, tool),
            });
        }

        // The loss of quorum is a finding of its own.
        let mut groups = Vec::<(Vec<String>, OutageIntent, Stranding)>::new();
        for node in members.iter().filter(|node| !self.quorum_holders.contains(node)) {
            let down = self.down_after_loss(forecast, node);
            for (intent, stranding) in self.sort_by_intent(Some(node), down)? {
                match groups.iter_mut().find(|(.., other)| *other == stranding) {
                    Some((nodes, ..)) => nodes.push((*node).to_owned()),
                    None => groups.push((vec![(*node).to_owned()], intent, stranding)),
                }
            }
        }
        for (lost, intent, stranding) in groups {
            let statement =
                format!("If {} is lost, {}{}.", lost.join(" or "), stranding.stays_down(), stranding.cause());
            outages.push(ServiceOutage { intent, lost, statement, advice: advice(intent, &stranding, tool) });
        }
        Ok(outages)
    }

    /// Blames first what is meant to pass. The permanent constraints answer only for the services that are still down.
    fn sort_by_intent(
        &mut self,
        lost: Option<&str>,
        mut down: Vec<&Service>,
    ) -> Result<Vec<(OutageIntent, Stranding)>, DrillError> {
        let all = Obstacle::candidates(&self.given, &self.simulator.services, lost);
        let passing = Vec::from_iter(all.iter().filter(|it| !it.can_pin() && !it.is_ticket()).cloned());

        let mut sorted = Vec::new();
        for (intent, candidates) in [(OutageIntent::Unintended, passing), (OutageIntent::Intended, all)] {
            if down.is_empty() || candidates.is_empty() {
                continue;
            }
            let stranding = self.explain_by(&candidates, lost, &down)?;
            down.retain(|service| !stranding.explained.contains(&service.id));
            if !stranding.explained.is_empty() {
                sorted.push((intent, Stranding { services: stranding.explained.clone(), ..stranding }));
            }
        }
        if !down.is_empty() {
            let services = down.iter().map(|service| service.id.clone()).collect();
            sorted.push((OutageIntent::Unknown, Stranding { services, ..Stranding::default() }));
        }
        Ok(sorted)
    }
}

fn advice(intent: OutageIntent, stranding: &Stranding, tool: ClusterTool) -> String {
    if intent == OutageIntent::Intended {
        return "No action is needed if that is intended.".to_owned();
    }
    let Some(lines) = stranding.advice(tool) else {
        return "fencelab did not find the reason. `crm_simulate --live-check --show-scores` shows how Pacemaker rates each node.".to_owned();
    };

    // A line is either a sentence or a command.
    let sentences = lines.lines().map(|line| {
        if line.ends_with('.') { line.to_owned() } else { format!("Run `{line}` when a service may move.") }
    });
    Vec::from_iter(sentences).join(" ")
}
