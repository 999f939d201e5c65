//! Adds the answers of Pacemaker's scheduler to a setup.

use std::path::Path;

use fencelab_suites::StopHandle;

use super::DrillSetup;
use crate::difference::Difference;
use crate::wording::{join_with_and, name_some};
use crate::{DrillError, scheduler};

impl DrillSetup {
    /// Returns the same setup with the answers of the scheduler.
    pub(crate) fn with_forecast(&self, logs: &Path, stop: &StopHandle) -> Result<Self, DrillError> {
        let mut setup = self.clone();
        let services = Vec::from_iter(self.services.iter().chain(&self.simulated));
        match scheduler::ask(&self.blueprint, &self.given, &services, logs, stop) {
            Ok(forecast) => setup.forecast = forecast,
            Err(DrillError::Unsupported(reason)) => setup.differences.push(Difference::new(format!(
                "Pacemaker's scheduler has not said what the loss of a node strands ({reason})."
            ))),
            Err(error) => return Err(error),
        }

        let elsewhere = setup.services.extract_if(.., |it| setup.forecast.on_other_nodes.contains(&it.id));
        setup.simulated.extend(elsewhere);
        setup.describe_forecast();
        Ok(setup)
    }

    fn describe_forecast(&mut self) {
        let offline = self.given.offline_nodes(self.node_names());
        if !offline.is_empty() {
            let what = format!(
                "The status shows {} as offline, and the drill boots all nodes.",
                join_with_and(offline)
            );
            self.differences.push(Difference::in_input(what));
        }
        self.differences.extend(self.given.maintenance(self.node_names()));
        if let Some(stranding) = &self.forecast.never_started {
            let what = format!("Pacemaker would not start {}.{}", stranding.names(), stranding.cause());
            self.differences.push(Difference { what, advice: stranding.advice() });
        }

        if !self.simulated.is_empty() {
            let ids = Vec::from_iter(self.simulated.iter().map(|service| service.id.as_str()));
            self.remarks.push(format!(
                "Bundles and guests are not booted, so only Pacemaker's scheduler has answered for {}.",
                name_some(&ids)
            ));
        }
        let mut services = self.services.iter().chain(&self.simulated);
        if services.any(|it| it.promoted_max.is_some() || it.attributes.are_of_replication) {
            self.remarks
                .push("Replication counts as healthy, unless a promotion score says otherwise.".to_owned());
        }
    }
}
