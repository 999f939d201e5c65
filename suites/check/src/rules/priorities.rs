//! Finds out whether two nodes can have the same priority. `priority-fencing-delay` then delays neither.
//!
//! The check does not predict where resources run. It asks only whether any placement gives equal sums.

use std::collections::BTreeSet;

use fencelab_cib::{Element, is_true};

use super::dependencies::meta_attribute;

/// With more sums than this, the search for a tie gives up and assumes one.
const SUMS_MAX: usize = 100_000;

/// Resources that always run on the same node.
struct Unit<'a> {
    ids: Vec<&'a str>,
    /// What they add to the priority of that node, and not to that of the other.
    priority: i64,
}

/// Returns whether the resources can be divided between two nodes so that both have the same priority.
///
/// Only an input with the services can show that.
pub(super) fn can_tie(root: &Element) -> bool {
    let has_service = root.all("primitive").iter().any(|primitive| primitive.get("class") != "stonith");
    if !has_service {
        return false;
    }

    let default = root.all("rsc_defaults").into_iter().find_map(priority).unwrap_or(0);
    let resources = root.all("resources").into_iter().flat_map(|resources| &resources.children);
    let mut units = Vec::from_iter(resources.map(|resource| unit(resource, default)));
    for ids in root.all("rsc_colocation").into_iter().filter_map(colocated) {
        let (together, others): (Vec<_>, Vec<_>) =
            units.into_iter().partition(|unit| unit.ids.iter().any(|id| ids.contains(id)));
        units = others;
        units.push(Unit {
            priority: together.iter().map(|unit| unit.priority).sum(),
            ids: together.into_iter().flat_map(|unit| unit.ids).collect(),
        });
    }

    let mut differences = BTreeSet::from([0_i64]);
    for unit in units {
        let placed = |difference: &i64| [difference + unit.priority, (difference - unit.priority).abs()];
        differences = differences.iter().flat_map(placed).collect();
        if differences.len() > SUMS_MAX {
            return true;
        }
    }
    differences.contains(&0)
}

fn unit(resource: &Element, default: i64) -> Unit<'_> {
    let total = total_priority(resource, default);
    let is_promotable =
        resource.name == "master" || meta_attribute(resource, "promotable").is_some_and(is_true);
    let runs_on_both = resource.name == "clone" && meta_attribute(resource, "clone-max") != Some("1");

    let members = || ["group", "primitive"].into_iter().flat_map(|name| resource.all(name));
    let ids = Vec::from_iter([resource].into_iter().chain(members()).map(|member| member.get("id")));
    match (is_promotable, runs_on_both) {
        // A promoted instance counts one more than the other, if it has a priority at all.
        (true, _) => Unit { ids, priority: i64::from(total != 0) },
        // Such a clone ties nothing to one node.
        (false, true) => Unit { ids: Vec::new(), priority: 0 },
        (false, false) => Unit { ids, priority: total },
    }
}

/// Returns the sum of the priorities of the primitives in a resource. Each inherits that of its parent.
fn total_priority(resource: &Element, inherited: i64) -> i64 {
    let role = meta_attribute(resource, "target-role");
    if role.is_some_and(|role| role.eq_ignore_ascii_case("stopped")) {
        return 0;
    }

    let own = priority(resource).unwrap_or(inherited);
    if resource.name == "primitive" {
        return own;
    }
    let members = resource.children.iter().filter(|child| child.name == "group" || child.name == "primitive");
    members.map(|member| total_priority(member, own)).sum()
}

/// Returns the resources that a constraint keeps on one node.
fn colocated(constraint: &Element) -> Option<Vec<&str>> {
    let is_mandatory = ["INFINITY", "+INFINITY", "1000000"].contains(&constraint.get("score"));
    let of_sets = constraint.all("resource_ref").into_iter().map(|reference| reference.get("id"));
    is_mandatory.then(|| of_sets.chain([constraint.get("rsc"), constraint.get("with-rsc")]).collect())
}

fn priority(element: &Element) -> Option<i64> {
    match meta_attribute(element, "priority")? {
        "INFINITY" => Some(1_000_000),
        number => number.parse::<i32>().ok().map(i64::from),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROMOTABLE: &str = "<meta_attributes><nvpair name='promotable' value='true'/></meta_attributes>";

    fn can_tie_with(resources: &str, constraints: &str) -> bool {
        let defaults = "<meta_attributes><nvpair name='priority' value='1'/></meta_attributes>";
        let cib = format!(
            "<cib validate-with='pacemaker-3.9'><resources>{resources}</resources>{constraints}<rsc_defaults>{defaults}</rsc_defaults></cib>"
        );
        can_tie(&Element::parse(&cib).unwrap())
    }

    #[test]
    fn two_equal_resources_tie_unless_they_stay_together() {
        let two = "<primitive id='a'/><primitive id='b'/>";

        assert!(can_tie_with(two, ""));
        assert!(!can_tie_with(&format!("<group id='g'>{two}</group>"), ""));
        assert!(!can_tie_with(two, "<rsc_colocation rsc='a' with-rsc='b' score='INFINITY'/>"));
        assert!(can_tie_with(two, "<rsc_colocation rsc='a' with-rsc='b' score='100'/>"));
    }

    #[test]
    fn a_clone_ties_unless_one_instance_is_promoted() {
        assert!(can_tie_with("<clone id='c'><primitive id='a'/></clone>", ""));
        assert!(!can_tie_with(&format!("<clone id='c'>{PROMOTABLE}<primitive id='a'/></clone>"), ""));
    }
}
