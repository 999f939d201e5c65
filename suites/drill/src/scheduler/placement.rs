//! Where the scheduler has put the services.

use std::collections::BTreeMap;

use fencelab_cib::Element;

use crate::service::Service;

/// The agents that run the containers of bundles.
const CONTAINERS: [&str; 3] = [":docker", ":podman", ":rkt"];

/// The nodes of each active resource, each with whether it is promoted there.
#[derive(Debug, Default, Eq, PartialEq)]
pub(super) struct Placement(BTreeMap<String, Vec<(String, bool)>>);

impl Placement {
    /// Reads the XML of `crm_mon`. A bundle counts as a resource that runs where its containers do.
    pub(super) fn read(status: &Element) -> Self {
        let mut placement = Self::default();
        for resource in status.all("resource") {
            // The instances of a unique clone have numbers.
            let id = resource.get("id").split(':').next().unwrap_or_default();
            placement.add(id, resource);
        }
        for bundle in status.all("bundle") {
            let is_container =
                |it: &&Element| CONTAINERS.iter().any(|end| it.get("resource_agent").ends_with(end));
            bundle
                .all("resource")
                .into_iter()
                .filter(is_container)
                .for_each(|it| placement.add(bundle.get("id"), it));
        }
        placement
    }

    fn add(&mut self, id: &str, resource: &Element) {
        // A resource that is blocked after a failure still has its node.
        if !resource.is("active") || resource.is("failed") {
            return;
        }
        let is_promoted = ["Master", "Promoted"].contains(&resource.get("role"));
        let nodes = resource.named("node").map(|node| (node.get("name").to_owned(), is_promoted));
        self.0.entry(id.to_owned()).or_default().extend(nodes);
    }

    /// Returns the nodes of a service, each with whether it is promoted there.
    pub(super) fn instances(&self, service: &Service) -> impl Iterator<Item = (&str, bool)> {
        self.0.get(&service.id).into_iter().flatten().map(|(node, is_promoted)| (node.as_str(), *is_promoted))
    }

    /// Returns whether a service runs. For a promotable one, only its promoted role counts.
    pub(super) fn is_available(&self, service: &Service) -> bool {
        self.instances(service).any(|(_, is_promoted)| is_promoted || service.promoted_max.is_none())
    }

    /// Returns whether a service is available. No instance of a unique clone can stand in for another.
    pub(super) fn keeps(&self, service: &Service, before: &Self) -> bool {
        let has_lost_instance = self.instances(service).count() < before.instances(service).count();
        self.is_available(service) && !(service.is_unique && has_lost_instance)
    }

    pub(super) fn runs_on_any(&self, service: &Service, nodes: &[&str]) -> bool {
        self.instances(service).any(|(node, _)| nodes.contains(&node))
    }
}
