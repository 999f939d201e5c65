//! Stands in for the agents that set node attributes. The dummies run none of them, and the drill knows none by name.
//!
//! An attribute that a constraint reads, and that the input does not define, gets the value that the constraints favour.
//! If that value names a role, the dummy of a promotable service sets it. Otherwise all nodes have it from the start.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_base::spelling;
use fencelab_cib::{Element, is_true};

use super::resources::{agent_of, value};
use crate::service::ServiceAttributes;

/// The parts of the values by which agents show that an instance is promoted, and that it is not.
const PROMOTED_MARKS: [&str; 3] = [":P:", "PRI", "PROMOTED"];
const UNPROMOTED_MARKS: [&str; 4] = [":S:", "DEMOTED", "HS:", "SOK"];
/// A value above the limits that rules usually set.
const HIGH_VALUE: &str = "10000";

/// An attribute that the input lacks, and to which the drill has given a favourable value.
pub(super) struct AssumedAttribute {
    pub(super) name: String,
    /// The reason to think that the real cluster lacks it too, as the words after "but".
    pub(super) doubt: Option<String>,
}

/// One expression of a location rule.
struct AttributeTest<'a> {
    operation: &'a str,
    value: &'a str,
    /// Whether a node for which it holds is worse off.
    is_against: bool,
}

impl AttributeTest<'_> {
    /// Returns whether a node with this value is better off. Pacemaker takes a missing value for less than any other.
    fn favours(&self, actual: Option<&str>) -> bool {
        let order = actual.map_or(std::cmp::Ordering::Less, |actual| {
            match (actual.parse::<f64>(), self.value.parse()) {
                (Ok(left), Ok(right)) => left.total_cmp(&right),
                _ => actual.to_lowercase().cmp(&self.value.to_lowercase()),
            }
        });
        let holds = match self.operation {
            "defined" => actual.is_some(),
            "not_defined" => actual.is_none(),
            "eq" => order.is_eq(),
            "ne" => order.is_ne(),
            "lt" => order.is_lt(),
            "lte" => order.is_le(),
            "gt" => order.is_gt(),
            _ => order.is_ge(),
        };
        holds != self.is_against
    }
}

/// Gives the nodes the favourable values that do not depend on a role, and returns what that assumes.
pub(super) fn add_favourable(given: &mut Element) -> Vec<AssumedAttribute> {
    let original = given.clone();
    let of_services = BTreeSet::from_iter(original.all("primitive").into_iter().flat_map(|primitive| {
        of_service(&original, primitive, agent_of(&original, primitive).get("type")).started.into_keys()
    }));
    let mut properties = original.all("cluster_property_set").into_iter().flat_map(|set| set.named("nvpair"));
    let is_opt_in = properties.any(|pair| pair.get("name") == "symmetric-cluster" && !pair.is("value"));

    let mut assumed = Vec::new();
    for (name, mut tests) in tests_by_attribute(&original) {
        // A service runs without a mere preference, unless each node must opt in.
        tests.retain(|test| test.is_against || is_opt_in);
        let Some(favourable) = favourable_value(&tests).filter(|_| !of_services.contains(name)) else {
            continue;
        };
        if add_to_nodes(given, &original, name, &favourable) {
            assumed.push(AssumedAttribute { name: name.to_owned(), doubt: find_doubt(&original, name) });
        }
    }
    assumed
}

/// Adds a permanent value, which a value in the status overrides. Returns whether any node depends on the new value.
fn add_to_nodes(given: &mut Element, original: &Element, name: &str, favourable: &str) -> bool {
    let states = original.all("node_state");
    let is_in_status = states.iter().any(|state| status_names(state).contains(name));
    let mut is_needed = false;
    given.visit(&mut |node| {
        if node.name != "node" {
            return;
        }
        let state = states.iter().find(|state| state.get("uname") == node.get("uname"));
        let own = state.map(|state| status_names(state)).unwrap_or_default();
        // The status shows that this node lacks what another one has.
        if is_in_status && !own.is_empty() && !own.contains(name) {
            return;
        }

        is_needed |= !own.contains(name);
        let id = format!("assumed-{}-{}", node.get("uname"), node.children.len());
        let pair = Element::new("nvpair")
            .with("id", format!("{id}-value"))
            .with("name", name)
            .with("value", favourable);
        node.children.push(Element::new("instance_attributes").with("id", id).with_children([pair]));
    });
    is_needed
}

fn status_names(state: &Element) -> BTreeSet<&str> {
    let pairs = state.named("transient_attributes").flat_map(|sets| sets.all("nvpair"));
    pairs.map(|pair| pair.get("name")).collect()
}

/// Looks for a sign that nothing sets an attribute in the real cluster either, as with a misspelled name.
fn find_doubt(given: &Element, name: &str) -> Option<String> {
    let in_status = BTreeSet::from_iter(given.all("node_state").into_iter().flat_map(status_names));
    let options = given.all("primitive").into_iter().flat_map(|primitive| primitive.all("nvpair"));
    let named =
        BTreeSet::from_iter(options.filter(|it| it.get("name").ends_with("name")).map(|it| it.get("value")));
    if in_status.contains(name) {
        return None;
    }

    let has_history = given.all("lrm_rsc_op").iter().any(|it| it.attribute("transition-key").is_some());
    if has_history && !in_status.is_empty() {
        return Some("the status shows it on no node".to_owned());
    }
    if named.contains(name) {
        return None;
    }
    if spelling::nearest(name, named.into_iter().chain(in_status), 2).is_some() {
        return Some("the input has a similar name, so it may be misspelled".to_owned());
    }
    given
        .all("clone")
        .is_empty()
        .then(|| "the cluster has no clone that could set it on each node".to_owned())
}

/// Returns the tests of the location rules, apart from those of Pacemaker's own attributes and of permanent ones.
fn tests_by_attribute(given: &Element) -> BTreeMap<&str, Vec<AttributeTest<'_>>> {
    let mut tests = BTreeMap::<_, Vec<_>>::new();
    for rule in given.all("rsc_location").into_iter().flat_map(|location| location.named("rule")) {
        let is_against = rule.get("score").starts_with('-');
        for expression in rule.all("expression") {
            let test = AttributeTest {
                operation: expression.get("operation"),
                value: expression.get("value"),
                is_against,
            };
            tests.entry(expression.get("attribute")).or_default().push(test);
        }
    }

    let permanent = given.all("nodes").into_iter().flat_map(|nodes| nodes.all("nvpair"));
    let permanent = BTreeSet::from_iter(permanent.map(|pair| pair.get("name")));
    tests.retain(|name, _| {
        (!name.starts_with('#') || name.starts_with("#health")) && !permanent.contains(name)
    });
    tests
}

/// Returns the value that most tests favour, or `None` if no value is better than none.
fn favourable_value(tests: &[AttributeTest<'_>]) -> Option<String> {
    let compared = tests.iter().map(|test| test.value).filter(|value| !value.is_empty());
    let numbers = compared.clone().filter_map(|value| value.parse::<i64>().ok());
    let neighbours = numbers.flat_map(|number| [number.saturating_add(1), number.saturating_sub(1)]);
    let values = compared.chain([HIGH_VALUE]).map(str::to_owned).chain(neighbours.map(|it| it.to_string()));

    let objections =
        |value: &Option<String>| tests.iter().filter(|test| !test.favours(value.as_deref())).count();
    [None].into_iter().chain(values.map(Some)).min_by_key(objections).flatten()
}

/// Returns the attributes that the dummy of a primitive of the CIB `given` sets. Its agent has the type `agent`.
pub(super) fn of_service(given: &Element, primitive: &Element, agent: &str) -> ServiceAttributes {
    // This agent of Pacemaker does nothing else, so its options define the attribute.
    if agent == "attribute" {
        let option = |name| value(primitive, "instance_attributes", name);
        let name = option("name").map_or_else(|| format!("opa-{}", primitive.get("id")), str::to_owned);
        let [started, stopped] =
            [option("active_value").unwrap_or("1"), option("inactive_value").unwrap_or("0")]
                .map(|value| BTreeMap::from([(name.clone(), value.to_owned())]));
        return ServiceAttributes { started, stopped, ..ServiceAttributes::default() };
    }

    let mut attributes = ServiceAttributes::default();
    for (name, tests) in tests_by_attribute(given) {
        let wanted = tests.iter().filter(|test| test.operation == if test.is_against { "ne" } else { "eq" });
        let wanted = Vec::from_iter(wanted.map(|test| test.value));
        let names_role =
            wanted.iter().any(|it| has_mark(it, &PROMOTED_MARKS) || has_mark(it, &UNPROMOTED_MARKS));
        if names_role && role_owner(given, name) == Some(primitive.get("id")) {
            attributes.started.insert(name.to_owned(), choose(&wanted, &UNPROMOTED_MARKS, &PROMOTED_MARKS));
            attributes.promoted.insert(name.to_owned(), choose(&wanted, &PROMOTED_MARKS, &UNPROMOTED_MARKS));
        }
    }
    attributes
}

/// Returns the promotable primitive whose role an attribute shows: that with the longest id or option in its name.
fn role_owner<'a>(given: &'a Element, attribute: &str) -> Option<&'a str> {
    let attribute = attribute.to_lowercase();
    let likeness = |primitive: &&Element| {
        let options = primitive.named("instance_attributes").flat_map(|set| set.named("nvpair"));
        let words = options.map(|pair| pair.get("value")).chain([primitive.get("id")]);
        words.filter(|word| attribute.contains(&word.to_lowercase())).map(str::len).sum::<usize>()
    };

    let clones = given.all("clone").into_iter();
    let promotable =
        clones.filter(|clone| value(clone, "meta_attributes", "promotable").is_some_and(is_true));
    Some(promotable.flat_map(|clone| clone.all("primitive")).max_by_key(likeness)?.get("id"))
}

fn has_mark(value: &str, marks: &[&str]) -> bool {
    marks.iter().any(|mark| value.contains(mark))
}

/// Returns the value that has a mark of a role, or else one that has no mark of the other role.
fn choose(values: &[&str], own: &[&str], other: &[&str]) -> String {
    let marked = values.iter().find(|value| has_mark(value, own));
    let chosen = marked.or_else(|| values.iter().find(|value| !has_mark(value, other)));
    (*chosen.unwrap_or(&HIGH_VALUE)).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLONE: &str = r#"<clone id="watchers"><primitive id="watcher"/></clone>"#;

    /// Returns a CIB with the node `a`, and a rule with tests such as `pingd lte 0`.
    fn cib(resources: &str, score: &str, tests: &[&str], status: &str) -> Element {
        let mut rule = String::new();
        for test in tests {
            let words = Vec::from_iter(test.split(' ').chain([""]));
            rule += &format!(
                r#"<expression attribute="{}" operation="{}" value="{}"/>"#,
                words[0], words[1], words[2]
            );
        }
        Element::parse(&format!(
            r#"<cib><nodes><node uname="a"/></nodes>{resources}<rsc_location><rule score="{score}">{rule}</rule></rsc_location>{status}</cib>"#
        ))
        .unwrap()
    }

    #[test]
    fn an_undefined_attribute_gets_a_value_only_if_a_ban_needs_one() {
        for (score, tests, expected) in [
            ("-INFINITY", &["up lte 0", "up not_defined"][..], Some(HIGH_VALUE)),
            ("-INFINITY", &["state ne ok"], Some("ok")),
            ("-INFINITY", &["load gt 5", "load not_defined"], Some("5")),
            ("-INFINITY", &["broken eq yes"], None),
            ("-INFINITY", &["#uname ne b"], None),
            ("100", &["site eq north"], None),
        ] {
            let mut given = cib(CLONE, score, tests, "");
            let assumed = add_favourable(&mut given);

            assert_eq!(given.all("nvpair").first().map(|pair| pair.get("value")), expected, "{tests:?}");
            assert_eq!(assumed.len(), usize::from(expected.is_some()), "{tests:?}");
        }
    }

    #[test]
    fn an_attribute_that_nothing_seems_to_set_is_in_doubt() {
        let ping = r#"<clone><primitive><nvpair name="name" value="uplink"/></primitive></clone>"#;
        let live = r#"<node_state uname="a"><transient_attributes><nvpair name="other"/></transient_attributes>
            <lrm_rsc_op transition-key="1"/></node_state>"#;
        for (resources, test, status, is_in_doubt) in [
            (CLONE, "uplink lt 1", "", false),
            (ping, "uplink lt 1", "", false),
            (ping, "uplnik lt 1", "", true),
            ("", "uplink lt 1", "", true),
            (ping, "uplink lt 1", live, true),
        ] {
            let assumed = add_favourable(&mut cib(resources, "-INFINITY", &[test], status));
            assert_eq!(assumed[0].doubt.is_some(), is_in_doubt, "{resources} {test} {status}");
        }
    }

    #[test]
    fn each_role_gets_the_values_that_the_rules_want_of_it() {
        let database = |sid: &str| {
            format!(
                r#"<clone><meta_attributes><nvpair name="promotable" value="true"/></meta_attributes><primitive id="db-{sid}">
                <instance_attributes><nvpair name="SID" value="{sid}"/></instance_attributes></primitive></clone>"#
            )
        };
        let tests = [
            "hana_ab1_roles ne 4:P:master",
            "hana_ab1_roles ne 4:S:master",
            "hana_ab1_sync_state ne SOK",
            "hana_xy2_roles ne 4:S:master",
        ];
        let given =
            cib(&[database("AB1"), database("XY2"), CLONE.to_owned()].concat(), "-INFINITY", &tests, "");
        let primitives = given.all("primitive");

        let attributes = of_service(&given, primitives[0], "SAPHana");
        assert_eq!(Vec::from_iter(attributes.started.values()), ["4:S:master", "SOK"]);
        assert_eq!(Vec::from_iter(attributes.promoted.values()), ["4:P:master", HIGH_VALUE]);
        assert_eq!(of_service(&given, primitives[2], "Filesystem"), ServiceAttributes::default());
    }
}
