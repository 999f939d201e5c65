//! Services that no node may run, with the cause that the scheduler has shown.

use fencelab_check::ClusterTool;

use super::Obstacle;
use crate::wording::{join_with_and, name_some};

/// Services that no node may run.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Stranding {
    pub(crate) services: Vec<String>,
    /// Those of the services that run when the obstacles are removed.
    pub(super) explained: Vec<String>,
    /// The fewest things whose removal lets those run. It is empty if none were found.
    pub(super) obstacles: Vec<Obstacle>,
    /// The other services that would stop, or lose their node, if the obstacles were removed.
    pub(super) displaced: Vec<String>,
}

fn names(ids: &[String]) -> String {
    name_some(&Vec::from_iter(ids.iter().map(String::as_str)))
}

impl Stranding {
    pub(crate) fn names(&self) -> String {
        names(&self.services)
    }

    /// Returns words such as `db stays down`.
    pub(crate) fn stays_down(&self) -> String {
        format!("{} {} down", self.names(), if self.services.len() == 1 { "stays" } else { "stay" })
    }

    /// Returns the end of a sentence about the obstacles, such as `, because of the constraint apart`, or nothing.
    pub(crate) fn cause(&self) -> String {
        let obstacles = names(&Vec::from_iter(self.obstacles.iter().map(Obstacle::name)));
        if obstacles.is_empty() {
            String::new()
        } else if self.explained == self.services {
            format!(", because of {obstacles}")
        } else {
            format!(", in the case of {} because of {obstacles}", names(&self.explained))
        }
    }

    /// Returns whether the services may be meant to stay down, because only deliberate settings are known to hold them.
    pub(crate) fn may_be_intended(&self) -> bool {
        self.obstacles.iter().all(Obstacle::can_pin)
    }

    /// Returns what to do about the obstacles, in a line for each.
    pub(crate) fn advice(&self, tool: ClusterTool) -> Option<String> {
        let (constraints, others): (Vec<_>, Vec<_>) =
            self.obstacles.iter().partition(|it| it.is_constraint());
        let relations = Vec::from_iter(constraints.iter().filter(|it| matches!(it, Obstacle::Relation(_))));

        let mut lines = Vec::new();
        if !self.displaced.is_empty() {
            lines.push(format!(
                "Keep {}, because {} would otherwise displace {}.",
                join_with_and(constraints.iter().map(|it| it.name())),
                names(&self.explained),
                names(&self.displaced)
            ));
        } else if !relations.is_empty() {
            // While a colocation or an order stays, deleting a ban would help nothing and may take a protection away.
            lines.extend(relations.iter().map(|relation| relation.remedy(tool)));
        } else {
            lines.extend(constraints.iter().map(|constraint| constraint.remedy(tool)));
        }
        lines.extend(others.iter().map(|obstacle| obstacle.remedy(tool)));
        lines.retain(|line| !line.is_empty());
        lines.dedup();
        (!lines.is_empty()).then(|| lines.join("\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn banned() -> Stranding {
        Stranding {
            services: vec!["test".to_owned()],
            explained: vec!["test".to_owned()],
            obstacles: vec![Obstacle::Leftover("cli-ban".to_owned())],
            displaced: Vec::new(),
        }
    }

    #[test]
    fn the_advice_is_for_the_tool_of_the_cluster() {
        assert_eq!(banned().advice(ClusterTool::Pcs).unwrap(), "pcs constraint delete cli-ban");
        assert_eq!(banned().advice(ClusterTool::Crmsh).unwrap(), "crm configure delete cli-ban");
    }

    #[test]
    fn a_constraint_that_somebody_wrote_is_not_deleted() {
        let stranding = Stranding { obstacles: vec![Obstacle::Location("health".to_owned())], ..banned() };

        assert!(!stranding.advice(ClusterTool::Pcs).unwrap().contains("delete"));
        assert!(stranding.may_be_intended() && !banned().may_be_intended());
    }

    #[test]
    fn a_constraint_that_protects_another_service_is_not_deleted() {
        let displacing = Stranding { displaced: vec!["db".to_owned()], ..banned() };
        let mut kept_apart = banned();
        kept_apart.obstacles.push(Obstacle::Relation("apart".to_owned()));

        for stranding in [displacing, kept_apart] {
            assert!(!stranding.advice(ClusterTool::Pcs).unwrap().contains("delete"));
        }
    }
}
