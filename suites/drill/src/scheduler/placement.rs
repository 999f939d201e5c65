//! Where the scheduler has put the services.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_cib::Element;

use crate::service::Service;

/// The agents that run the containers of bundles.
const CONTAINERS: [&str; 3] = [":docker", ":podman", ":rkt"];

/// Where the active resources run.
#[derive(Debug, Default, Eq, PartialEq)]
pub(super) struct Placement {
    /// The nodes of each resource, each with whether it is promoted there.
    instances: BTreeMap<String, Vec<(String, bool)>>,
    /// The node that runs each guest node, such as the container of a bundle.
    hosts: BTreeMap<String, String>,
}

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
        for guest in status.named("nodes").flat_map(|nodes| nodes.named("node")) {
            let instances = placement.instances.get(guest.get("id_as_resource"));
            if let Some((host, _)) = instances.and_then(|instances| instances.first()) {
                placement.hosts.insert(guest.get("name").to_owned(), host.clone());
            }
        }
        placement
    }

    /// Removes what Pacemaker still lists on a lost node, because it may not recover it.
    pub(super) fn remove_node(&mut self, lost: &str) {
        for instances in self.instances.values_mut() {
            instances.retain(|(node, _)| self.hosts.get(node).unwrap_or(node) != lost);
        }
    }

    pub(super) fn remove_instance(&mut self, resource: &str, node: &str) {
        if let Some(instances) = self.instances.get_mut(resource) {
            instances.retain(|(other, _)| other != node);
        }
    }

    /// Returns the machine on which a node runs, which is the node itself unless that is a guest.
    pub(super) fn host<'a>(&'a self, node: &'a str) -> &'a str {
        self.hosts.get(node).map_or(node, String::as_str)
    }

    /// Returns the sorted machines on which a service is available.
    pub(super) fn places(&self, service: &Service) -> Vec<String> {
        let active =
            self.instances(service).filter(|(_, is_promoted)| *is_promoted || service.promoted_max.is_none());
        Vec::from_iter(BTreeSet::from_iter(active.map(|(node, _)| self.host(node).to_owned())))
    }

    fn add(&mut self, id: &str, resource: &Element) {
        // A resource that is blocked after a failure still has its node.
        if !resource.is("active") || resource.is("failed") {
            return;
        }
        let is_promoted = ["Master", "Promoted"].contains(&resource.get("role"));
        let nodes = resource.named("node").map(|node| (node.get("name").to_owned(), is_promoted));
        self.instances.entry(id.to_owned()).or_default().extend(nodes);
    }

    /// Returns the nodes of a service, each with whether it is promoted there.
    pub(super) fn instances(&self, service: &Service) -> impl Iterator<Item = (&str, bool)> {
        self.instances
            .get(&service.id)
            .into_iter()
            .flatten()
            .map(|(node, is_promoted)| (node.as_str(), *is_promoted))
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

    /// Returns whether a service ran on the lost node, and still runs wherever else it did.
    pub(super) fn has_lost_only(&self, service: &Service, lost: &str, after: &Self) -> bool {
        let (before, after) = (self.places(service), after.places(service));
        before.iter().any(|node| node == lost)
            && before.iter().all(|node| node == lost || after.contains(node))
    }

    pub(super) fn runs_on_any(&self, service: &Service, nodes: &[&str]) -> bool {
        self.instances(service).any(|(node, _)| nodes.contains(&node))
    }
}
