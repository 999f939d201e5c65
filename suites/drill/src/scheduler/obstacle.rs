//! The things in a CIB that can keep a service from running, and the search for those that do.

use std::collections::BTreeSet;

use fencelab_base::shell::shell_quote;
use fencelab_check::ClusterTool;
use fencelab_cib::{Element, is_true};

use super::document::{attribute, remove_attributes, set_attribute, status_attributes};
use crate::cib_parts::entries;
use crate::service::{PROMOTION_SCORE, Service};

const BLOCKING_ATTRIBUTES: [&str; 2] = ["maintenance", "standby"];
const BLOCKING_META_ATTRIBUTES: [&str; 4] = ["clone-max", "is-managed", "maintenance", "target-role"];
/// DRBD makes such a constraint while the data of the other nodes is outdated.
const DRBD_FENCE: &str = "drbd-fence-by-handler";
const BLOCKING_PROPERTIES: [&str; 4] =
    ["maintenance-mode", "placement-strategy", "stop-all-resources", "symmetric-cluster"];

/// Something that may keep a service from running. What is most often left behind by mistake comes first.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Obstacle {
    /// A constraint that a command to move or ban a service has made.
    Leftover(String),
    Failure {
        service: String,
        node: String,
    },
    /// A promotion score that is negative or missing.
    Score {
        service: String,
        node: String,
    },
    StatusAttribute {
        name: String,
        node: String,
    },
    NodeAttribute {
        name: String,
        node: String,
    },
    /// A ticket that is not granted.
    Ticket(String),
    MetaAttribute {
        name: String,
        resource: String,
    },
    Location(String),
    /// A colocation or an order.
    Relation(String),
    Property(String),
    /// The other nodes have no quorum without the lost one.
    Quorum,
}

impl Obstacle {
    /// Returns all that a CIB has. Removing one of them never stops a service.
    pub(super) fn candidates(cib: &Element, services: &[&Service], lost: Option<&str>) -> Vec<Self> {
        // A ban from the lost node only changes where things ran before.
        let mut constraints = entries(cib, "constraints");
        constraints.retain(|constraint| lost.is_none() || constraint.attribute("node") != lost);
        let mut found = BTreeSet::from_iter(constraints.iter().filter_map(of_constraint));
        for state in cib.all("node_state") {
            found.extend(services.iter().flat_map(|service| of_status(cib, state, service)));
            let node = state.get("uname");
            // A value in the status may hide the favourable one that the drill has given the node.
            let entry = entries(cib, "nodes")
                .into_iter()
                .find(|entry| entry.get("uname") == node)
                .unwrap_or_default();
            let hides_another = |name: &str| entry.all("nvpair").iter().any(|pair| pair.get("name") == name);
            let names = status_attributes(state)
                .filter(|(name, value)| is_blocking(name, value) || hides_another(name));
            found.extend(
                names.map(|(name, _)| Self::StatusAttribute { name: name.into(), node: node.into() }),
            );
        }

        for node in entries(cib, "nodes") {
            let pairs =
                node.all("nvpair").into_iter().filter(|it| is_blocking(it.get("name"), it.get("value")));
            found.extend(pairs.map(|it| Self::NodeAttribute {
                name: it.get("name").into(),
                node: node.get("uname").into(),
            }));
        }
        for resource in ["bundle", "clone", "group", "primitive"].into_iter().flat_map(|kind| cib.all(kind)) {
            let names = names_in(resource, "meta_attributes", &BLOCKING_META_ATTRIBUTES);
            found.extend(names.map(|name| Self::MetaAttribute { name, resource: resource.get("id").into() }));
        }
        for section in cib.all("crm_config") {
            found.extend(names_in(section, "cluster_property_set", &BLOCKING_PROPERTIES).map(Self::Property));
        }
        found.into_iter().collect()
    }

    pub(super) fn remove_from(&self, cib: &mut Element) {
        match self {
            Self::Leftover(id) | Self::Location(id) | Self::Relation(id) => {
                remove_children(cib, |it| it.name == "constraints", |it| it.get("id") == id);
            }
            Self::Ticket(name) => {
                remove_children(cib, |it| it.name == "constraints", |it| it.get("ticket") == name);
            }
            Self::Failure { service, node } => {
                remove_attributes(cib, node, |name| counts_failures(name, service));
                remove_children(
                    cib,
                    |it| it.name == "node_state" && it.get("uname") == node,
                    |it| is_history(it, service),
                );
            }
            Self::Score { service, node } => {
                set_attribute(
                    cib,
                    node,
                    &Service::single(service).score_attribute(),
                    &PROMOTION_SCORE.to_string(),
                );
            }
            Self::StatusAttribute { name, node } => remove_attributes(cib, node, |other| other == name),
            Self::NodeAttribute { name, node } => {
                remove_children(
                    cib,
                    |it| it.name == "node" && it.get("uname") == node,
                    |it| is_pair(it, name),
                );
            }
            Self::MetaAttribute { name, resource } => {
                remove_children(cib, |it| it.get("id") == resource, |it| is_pair(it, name));
            }
            Self::Property(name) => {
                remove_children(cib, |it| it.name == "crm_config", |it| is_pair(it, name))
            }
            Self::Quorum => {}
        }
    }

    pub(super) fn is_constraint(&self) -> bool {
        matches!(self, Self::Leftover(_) | Self::Location(_) | Self::Relation(_))
    }

    /// Returns whether it is a way in which administrators tie a service to one node.
    pub(super) fn can_pin(&self) -> bool {
        match self {
            Self::Location(id) => !id.starts_with(DRBD_FENCE),
            Self::Relation(_) => true,
            Self::Property(name) => name == "symmetric-cluster",
            _ => false,
        }
    }

    pub(super) fn is_ticket(&self) -> bool {
        matches!(self, Self::Ticket(_))
    }

    /// Returns whether it is the meta attribute with which a resource is disabled.
    pub(super) fn is_target_role(&self) -> bool {
        matches!(self, Self::MetaAttribute { name, .. } if name == "target-role")
    }

    /// Returns what it is, as a part of a sentence.
    pub(super) fn name(&self) -> String {
        match self {
            Self::Leftover(id) | Self::Location(id) | Self::Relation(id) => format!("the constraint {id}"),
            Self::Failure { service, node } => format!("the fail count of {service} on {node}"),
            Self::Score { service, node } => format!("the promotion score of {service} on {node}"),
            Self::StatusAttribute { name, node } | Self::NodeAttribute { name, node } => {
                format!("the attribute {name} of {node}")
            }
            Self::MetaAttribute { name, resource } => format!("the meta attribute {name} of {resource}"),
            Self::Ticket(name) => format!("the ticket {name}"),
            Self::Property(name) => format!("the property {name}"),
            Self::Quorum => "the loss of quorum".to_owned(),
        }
    }

    /// Returns what to do. It is a command only for what is left behind, because all else may protect data.
    pub(super) fn remedy(&self, tool: ClusterTool) -> String {
        let is_pcs = tool == ClusterTool::Pcs;
        match self {
            Self::Leftover(id) => {
                command(if is_pcs { "pcs constraint delete" } else { "crm configure delete" }, &[id])
            }
            // The plan of `check` says how to keep it.
            Self::Quorum => String::new(),
            Self::Failure { service, node } if is_pcs => {
                command("pcs resource cleanup", &[service, &format!("node={node}")])
            }
            Self::Failure { service, node } => command("crm resource cleanup", &[service, node]),
            Self::Score { service, node } => {
                format!(
                    "Repair the replication of {service} to {node}, so that its agent allows a promotion."
                )
            }
            Self::StatusAttribute { name, node } | Self::NodeAttribute { name, node } => {
                let start = match (name.as_str(), tool) {
                    ("maintenance", ClusterTool::Pcs) => "pcs node unmaintenance",
                    ("maintenance", ClusterTool::Crmsh) => "crm node ready",
                    ("standby", ClusterTool::Pcs) => "pcs node unstandby",
                    ("standby", ClusterTool::Crmsh) => "crm node online",
                    _ => {
                        return format!(
                            "Find out why the agent that sets {name} reports a problem on {node}."
                        );
                    }
                };
                format!("When {node} is ready, run `{}`.", command(start, &[node]))
            }
            Self::Ticket(name) => format!("Drill the site that holds the ticket {name}."),
            Self::MetaAttribute { name, resource } => {
                format!("Find out why {name} is set on {resource} before you change it.")
            }
            Self::Location(id) if id.starts_with(DRBD_FENCE) => {
                "Repair the replication. DRBD removes this constraint when the data is current.".to_owned()
            }
            Self::Location(id) => {
                format!("If the service should fail over, it needs a second node that {id} allows.")
            }
            Self::Relation(id) => {
                format!(
                    "If {id} is intended, the service needs another node that satisfies \
                     this constraint. Otherwise, correct the constraint."
                )
            }
            Self::Property(name) => match name.as_str() {
                "symmetric-cluster" => {
                    "Allow the service on a second node, with a location constraint.".to_owned()
                }
                "placement-strategy" => "Give another node enough capacity for the service.".to_owned(),
                _ if is_pcs => format!("When the cluster is ready, run `pcs property unset {name}`."),
                _ => format!("When the cluster is ready, run `crm configure property {name}=false`."),
            },
        }
    }
}

fn command(start: &str, arguments: &[&str]) -> String {
    arguments.iter().fold(start.to_owned(), |line, word| format!("{line} {}", shell_quote(word)))
}

/// Returns the fewest candidates whose removal helps, and prefers the earlier ones. It is empty if not even all do.
pub(super) fn fewest<T: Clone, E>(
    mut candidates: &[T],
    mut helps: impl FnMut(&[T]) -> Result<bool, E>,
) -> Result<Vec<T>, E> {
    let mut needed = Vec::new();
    if candidates.is_empty() || !helps(candidates)? {
        return Ok(needed);
    }

    // Each round finds the shortest beginning of the list that is enough. Its last candidate is needed.
    while !candidates.is_empty() && (needed.is_empty() || !helps(&needed)?) {
        let (mut too_few, mut enough) = (0, candidates.len());
        while enough - too_few > 1 {
            let middle = too_few.midpoint(enough);
            if helps(&[&candidates[..middle], &needed].concat())? {
                enough = middle;
            } else {
                too_few = middle;
            }
        }
        needed.insert(0, candidates[too_few].clone());
        candidates = &candidates[..too_few];
    }
    Ok(needed)
}

fn of_constraint(constraint: &Element) -> Option<Obstacle> {
    let id = constraint.get("id").to_owned();
    if let Some(ticket) = constraint.attribute("ticket") {
        return Some(Obstacle::Ticket(ticket.to_owned()));
    }
    if constraint.name != "rsc_location" {
        return Some(Obstacle::Relation(id));
    }

    let mut scored = constraint.all("rule").into_iter().chain([constraint]);
    let can_forbid = scored
        .any(|it| it.get("score").starts_with('-') || it.attribute("score-attribute").is_some())
        || constraint.get("resource-discovery") == "exclusive";
    can_forbid.then(|| if id.starts_with("cli-") { Obstacle::Leftover(id) } else { Obstacle::Location(id) })
}

/// Returns what the status of one node has against a service.
fn of_status(cib: &Element, state: &Element, service: &Service) -> Vec<Obstacle> {
    let node = state.get("uname");
    let mut found = Vec::new();

    let mut histories = state.all("lrm_resource").into_iter().filter(|it| is_history(it, &service.id));
    let has_failed =
        histories.any(|it| it.children.iter().any(|op| op.get("id").ends_with("_last_failure_0")));
    if has_failed || status_attributes(state).any(|(name, _)| counts_failures(name, &service.id)) {
        found.push(Obstacle::Failure { service: service.id.clone(), node: node.into() });
    }

    let score = attribute(cib, node, &service.score_attribute());
    if service.promoted_max.is_some() && score.is_none_or(|score| score.starts_with('-')) {
        found.push(Obstacle::Score { service: service.id.clone(), node: node.into() });
    }
    // Without such an attribute, the agent would set its healthy value.
    let names = status_attributes(state).filter(|(name, _)| service.attributes.started.contains_key(*name));
    found.extend(names.map(|(name, _)| Obstacle::StatusAttribute { name: name.into(), node: node.into() }));
    found
}

fn is_blocking(name: &str, value: &str) -> bool {
    BLOCKING_ATTRIBUTES.contains(&name) && is_true(value) || name.starts_with("#health") && value != "green"
}

fn names_in<'a>(owner: &'a Element, kind: &'a str, wanted: &'a [&str]) -> impl Iterator<Item = String> {
    let names = owner.named(kind).flat_map(|set| set.named("nvpair")).map(|pair| pair.get("name"));
    names.filter(|name| wanted.contains(name)).map(str::to_owned)
}

pub(super) fn counts_failures(name: &str, service: &str) -> bool {
    name.strip_prefix("fail-count-").is_some_and(|rest| rest.split(['#', ':']).next() == Some(service))
}

fn is_history(element: &Element, service: &str) -> bool {
    element.name == "lrm_resource" && element.get("id").split(':').next() == Some(service)
}

fn is_pair(element: &Element, name: &str) -> bool {
    element.name == "nvpair" && element.get("name") == name
}

/// Removes elements at any depth below their owners.
fn remove_children(
    cib: &mut Element,
    is_owner: impl Fn(&Element) -> bool,
    is_removed: impl Fn(&Element) -> bool,
) {
    cib.visit(&mut |owner| {
        if is_owner(owner) {
            owner.visit(&mut |inner| inner.children.retain(|child| !is_removed(child)));
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the result for candidates from 0 to 99, of which all in one of the lists must go.
    fn search(solutions: &[&[usize]]) -> Vec<usize> {
        let helps = |removed: &[usize]| {
            Ok::<_, ()>(solutions.iter().any(|solution| solution.iter().all(|it| removed.contains(it))))
        };
        fewest(&Vec::from_iter(0..100), helps).unwrap()
    }

    #[test]
    fn the_search_finds_all_that_must_go_and_prefers_the_earlier() {
        assert_eq!(search(&[&[0]]), [0]);
        assert_eq!(search(&[&[99]]), [99]);
        assert_eq!(search(&[&[3, 4, 71]]), [3, 4, 71]);
        assert_eq!(search(&[&[80], &[17]]), [17]);
        assert_eq!(search(&[&[100]]), [0; 0]);
    }
}
