//! Fits a setup to the answers of Pacemaker's scheduler.

use super::delays::WorstRace;
use super::{DrillSetup, GivenCluster};
use crate::harness::{ClusterBlueprint, pacemaker};
use crate::wording::name_some;

impl DrillSetup {
    /// Returns the setup that judges only the services which run, and that has no random delays.
    pub(crate) fn with_forecast(&self, given: &GivenCluster) -> Self {
        let forecast = &given.forecast;
        let mut setup = Self { forecast: forecast.clone(), ..self.clone() };
        setup
            .services
            .iter_mut()
            .for_each(|service| service.is_node_local = given.is_node_local(&service.id));
        setup.idle = setup.services.extract_if(.., |service| !forecast.runs(&service.id)).collect();
        let elsewhere = setup.services.extract_if(.., |it| forecast.on_other_nodes.contains(&it.id));
        setup.simulated.extend(elsewhere);

        if !setup.simulated.is_empty() {
            let ids = Vec::from_iter(setup.simulated.iter().map(|service| service.id.as_str()));
            setup.remarks.push(format!(
                "The drill does not boot bundles or guest nodes, so the result for {} \
                 is only a prediction by Pacemaker's scheduler.",
                name_some(&ids)
            ));
        }

        setup.worst_race =
            self.race.as_ref().and_then(|race| WorstRace::new(&race.racers, &forecast.priority_delays));
        setup.race_blueprint = setup.worst_race.as_ref().map(|race| self.with_fixed_delays(Some(race)));
        setup.blueprint = self.with_fixed_delays(None);
        setup.remarks.extend(self.random_delays.remark());
        setup
    }

    /// Returns the cluster that a run boots.
    pub(crate) fn blueprint_for(&self, is_split: bool) -> &ClusterBlueprint {
        self.race_blueprint.as_ref().filter(|_| is_split).unwrap_or(&self.blueprint)
    }

    fn with_fixed_delays(&self, race: Option<&WorstRace>) -> ClusterBlueprint {
        let mut blueprint = self.blueprint.clone();
        let files = pacemaker::cib_files(&self.random_delays.pin(&self.cib, race));
        blueprint.files.retain(|(path, _)| files.iter().all(|(new, _)| new != path));
        blueprint.files.extend(files);
        blueprint
    }
}
