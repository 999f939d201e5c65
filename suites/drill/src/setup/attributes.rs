//! Works out the node attributes that a dummy service sets in place of the real agent.
//!
//! Only the attributes of known agents are set. A rule on any other, such as a misspelt one, acts as in the cluster.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_cib::Element;

use super::resources::value;
use crate::service::ServiceAttributes;

/// The parts of the values by which agents show that an instance is promoted, and that it is not.
const PROMOTED_MARKS: [&str; 3] = [":P:", "PRI", "PROMOTED"];
const UNPROMOTED_MARKS: [&str; 4] = [":S:", "DEMOTED", "HS:", "SOK"];
/// The value of an attribute for which no rule names a wanted one. Such rules ask for a number above a limit.
const HIGH_VALUE: &str = "10000";

/// Returns the attributes of a primitive of the CIB `given`, whose agent has the type `agent`.
pub(super) fn of_service(given: &Element, primitive: &Element, agent: &str) -> ServiceAttributes {
    let option = |name| value(primitive, "instance_attributes", name);
    let prefix = match agent {
        "ping" | "pingd" => {
            let multiplier: usize = option("multiplier").and_then(|text| text.parse().ok()).unwrap_or(1);
            let hosts = option("host_list").unwrap_or_default().split_whitespace().count();
            return of_monitor(option("name").unwrap_or("pingd"), multiplier.saturating_mul(hosts));
        }
        "ethmonitor" => {
            let usual = format!("ethmonitor-{}", option("interface").unwrap_or_default());
            return of_monitor(option("name").unwrap_or(&usual), 1);
        }
        "attribute" => {
            let name = option("name").map_or_else(|| format!("opa-{}", primitive.get("id")), str::to_owned);
            let [started, stopped] =
                [option("active_value").unwrap_or("1"), option("inactive_value").unwrap_or("0")]
                    .map(|value| BTreeMap::from([(name.clone(), value.to_owned())]));
            return ServiceAttributes { started, stopped, ..ServiceAttributes::default() };
        }
        "SAPHana" | "SAPHanaController" => {
            format!("hana_{}", option("SID").unwrap_or_default().to_lowercase())
        }
        "drbd-attr" => option("attr_name_prefix").unwrap_or("drbd-promotion-score").to_owned(),
        "mariadb" | "mysql" => option("reader_attribute").unwrap_or("readable").to_owned(),
        "pgsql" => format!("{}-", primitive.get("id")),
        _ => return ServiceAttributes::default(),
    };
    of_replication(given, &prefix)
}

/// Returns the attribute of an agent that watches the network.
fn of_monitor(name: &str, healthy: usize) -> ServiceAttributes {
    let started = BTreeMap::from([(name.to_owned(), healthy.to_string())]);
    ServiceAttributes { started, ..ServiceAttributes::default() }
}

/// Gives each attribute that begins with `prefix` the values with which the rules allow a service to run.
fn of_replication(given: &Element, prefix: &str) -> ServiceAttributes {
    let nodes = given.all("nodes").into_iter().flat_map(|nodes| nodes.all("nvpair"));
    let permanent = BTreeSet::from_iter(nodes.map(|pair| pair.get("name")));
    let mut wanted = BTreeMap::new();
    for rule in given.all("rsc_location").into_iter().flat_map(|location| location.named("rule")) {
        add_wanted_values(rule, &mut wanted);
    }
    wanted.retain(|name, _| name.starts_with(prefix) && !permanent.contains(name));

    let values_for = |own: &[&str], other: &[&str]| {
        let pairs = wanted.iter().map(|(name, values)| ((*name).to_owned(), choose(values, own, other)));
        pairs.collect()
    };
    ServiceAttributes {
        started: values_for(&UNPROMOTED_MARKS, &PROMOTED_MARKS),
        promoted: values_for(&PROMOTED_MARKS, &UNPROMOTED_MARKS),
        stopped: BTreeMap::new(),
        are_of_replication: !wanted.is_empty(),
    }
}

/// Adds the attributes of a rule, each with the values that the rule favours.
fn add_wanted_values<'a>(rule: &'a Element, wanted: &mut BTreeMap<&'a str, Vec<&'a str>>) {
    if let Some(name) = rule.attribute("score-attribute") {
        wanted.entry(name).or_default();
    }

    let favouring = if rule.get("score").starts_with('-') { "ne" } else { "eq" };
    for expression in rule.all("expression") {
        let values = wanted.entry(expression.get("attribute")).or_default();
        values.extend((expression.get("operation") == favouring).then(|| expression.get("value")));
    }
}

/// Returns the value that has a mark of a role, or else one that has no mark of the other role.
fn choose(values: &[&str], own: &[&str], other: &[&str]) -> String {
    let has_mark = |value: &str, marks: &[&str]| marks.iter().any(|mark| value.contains(mark));
    let marked = values.iter().find(|value| has_mark(value, own));
    let chosen = marked.or_else(|| values.iter().find(|value| !has_mark(value, other)));
    (*chosen.unwrap_or(&HIGH_VALUE)).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_role_gets_the_values_that_the_rules_want_of_it() {
        let given = Element::parse(
            r#"<cib><nodes><node><nvpair name="hana_ab1_site"/></node></nodes><rsc_location><rule score="-INFINITY">
            <expression attribute="hana_ab1_roles" operation="ne" value="4:P:master"/>
            <expression attribute="hana_ab1_roles" operation="ne" value="4:S:master"/>
            <expression attribute="hana_ab1_sync_state" operation="ne" value="SOK"/>
            <expression attribute="hana_ab1_site" operation="ne" value="north"/>
            <expression attribute="hana_xy2_roles" operation="ne" value="4:S:master"/>
            </rule></rsc_location></cib>"#,
        )
        .unwrap();
        let primitive = Element::parse(
            r#"<primitive><instance_attributes><nvpair name="SID" value="AB1"/></instance_attributes></primitive>"#,
        )
        .unwrap();

        let attributes = of_service(&given, &primitive, "SAPHana");
        assert_eq!(Vec::from_iter(attributes.started.values()), ["4:S:master", "SOK"]);
        assert_eq!(Vec::from_iter(attributes.promoted.values()), ["4:P:master", HIGH_VALUE]);
        assert_eq!(of_service(&given, &primitive, "Filesystem"), ServiceAttributes::default());
    }
}
