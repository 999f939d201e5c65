//! Finds the devices that a node may use, and the levels, in Pacemaker's configuration.

use regex::Regex;

use crate::device::Device;
use crate::topology::Attributes;
use crate::{Configuration, Element};
use fencelab_cib::is_true;

const INFINITY: i64 = 1_000_000;

struct Reader<'a> {
    root: &'a Element,
    /// The attributes of this node.
    own: Attributes,
    is_symmetric: bool,
}

/// Reads the `configuration` element for one node.
#[must_use]
pub fn read(root: &Element, node: &str) -> Configuration {
    let (mut reader, mut configuration) =
        (Reader { root, own: Attributes::new(), is_symmetric: true }, Configuration::default());
    for known in root.named("nodes").flat_map(|nodes| &nodes.children) {
        let mut attributes = reader.pairs(known, "instance_attributes");
        attributes.extend(
            [("#uname", known.get("uname")), ("#id", known.get("id"))]
                .map(|(name, value)| (name.to_owned(), value.to_owned())),
        );
        configuration.attributes.insert(known.get("uname").to_owned(), attributes);
    }
    reader.own = configuration.attributes.get(node).cloned().unwrap_or_default();
    reader.own.extend(
        [("#uname", node), ("#kind", "cluster")].map(|(name, value)| (name.to_owned(), value.to_owned())),
    );
    let properties: Attributes =
        root.named("crm_config").flat_map(|it| reader.pairs(it, "cluster_property_set")).collect();
    reader.is_symmetric = properties.get("symmetric-cluster").is_none_or(|value| is_true(value));
    if properties.get("stonith-watchdog-timeout").is_some_and(|value| !value.starts_with('0')) {
        tracing::error!(
            "stonith-watchdog-timeout is set, but this daemon does not fence by watchdog; use Pacemaker's on this node"
        );
    }
    root.named("resources").for_each(|resources| reader.collect(&[resources], &mut configuration));
    for level in root.all("fencing-level") {
        configuration
            .topology
            .add(level)
            .unwrap_or_else(|why| tracing::error!("The level {} is ignored: {why}", level.get("id")));
    }
    configuration
}

fn score(element: &Element) -> i64 {
    element
        .get("score")
        .replace("INFINITY", &INFINITY.to_string())
        .parse()
        .unwrap_or(0)
        .clamp(-INFINITY, INFINITY)
}

impl<'a> Reader<'a> {
    fn find(&self, kind: &str, id: &str) -> Option<&'a Element> {
        (!id.is_empty()).then(|| self.root.all(kind).into_iter().find(|element| element.get("id") == id))?
    }

    fn resolved(&self, element: &'a Element) -> &'a Element {
        self.find(&element.name, element.get("id-ref")).unwrap_or(element)
    }

    /// Returns the values of the sets whose rules hold. The highest score wins, and then the first set.
    fn pairs(&self, owner: &'a Element, kind: &'a str) -> Attributes {
        let mut sets: Vec<_> = owner
            .named(kind)
            .map(|set| self.resolved(set))
            .filter(|set| set.named("rule").all(|rule| self.holds(self.resolved(rule))))
            .collect();
        sets.sort_by_key(|set| -score(set));
        let pair = |pair: &'a Element| {
            let source = self.resolved(pair);
            (
                if pair.get("name").is_empty() { source } else { pair }.get("name").to_owned(),
                source.get("value").to_owned(),
            )
        };
        sets.into_iter().rev().flat_map(|set| set.named("nvpair")).map(pair).collect()
    }

    fn holds(&self, rule: &Element) -> bool {
        if rule.name == "rule" {
            let mut parts = rule.children.iter().map(|part| self.holds(part));
            return if rule.get("boolean-op") == "or" {
                parts.any(|holds| holds)
            } else {
                parts.all(|holds| holds)
            };
        }
        let (value, wanted) = (self.own.get(rule.get("attribute")), rule.get("value"));
        let order = value.map(|value| match (value.parse::<f64>(), wanted.parse()) {
            (Ok(value), Ok(wanted)) => value.total_cmp(&wanted),
            _ => value.to_lowercase().cmp(&wanted.to_lowercase()),
        });
        match (rule.get("operation"), order) {
            ("defined", Some(_)) | ("not_defined" | "ne", None) => true,
            ("eq", Some(order)) => order.is_eq(),
            ("ne", Some(order)) => order.is_ne(),
            ("lt", Some(order)) => order.is_lt(),
            ("lte", Some(order)) => order.is_le(),
            ("gt", Some(order)) => order.is_gt(),
            ("gte", Some(order)) => order.is_ge(),
            _ => false,
        }
    }

    /// Returns whether location constraints allow a resource here. `path` has its groups and clones, and the resource itself.
    fn is_allowed(&self, path: &[&Element]) -> bool {
        let is_about = |location: &Element, id: &str| {
            let pattern = location.get("rsc-pattern");
            location.get("rsc") == id
                || location.all("resource_ref").iter().any(|member| member.get("id") == id)
                || !pattern.is_empty()
                    && Regex::new(pattern.trim_start_matches('!'))
                        .is_ok_and(|it| it.is_match(id) != pattern.starts_with('!'))
        };
        let mut scores = Vec::new();
        for location in self
            .root
            .all("rsc_location")
            .into_iter()
            .filter(|location| path.iter().any(|it| is_about(location, it.get("id"))))
        {
            scores.extend(
                location.get("node").eq_ignore_ascii_case(&self.own["#uname"]).then(|| score(location)),
            );
            scores.extend(
                location
                    .named("rule")
                    .map(|rule| self.resolved(rule))
                    .filter(|rule| self.holds(rule))
                    .map(score),
            );
        }
        (self.is_symmetric || !scores.is_empty())
            && !scores.contains(&-INFINITY)
            && scores.iter().sum::<i64>() >= 0
    }

    fn collect(&self, parents: &[&'a Element], configuration: &mut Configuration) {
        for resource in parents.last().into_iter().flat_map(|parent| &parent.children) {
            let (path, template) = (
                [parents, &[resource]].concat(),
                self.find("template", resource.get("template")).unwrap_or(resource),
            );
            if resource.name != "primitive" || template.get("class") != "stonith" {
                self.collect(&path, configuration);
                continue;
            }
            let inherited = |kind| {
                parents
                    .iter()
                    .chain([&template, &resource])
                    .flat_map(|owner| self.pairs(owner, kind))
                    .collect::<Attributes>()
            };
            let (meta, mut options, mut agent) =
                (inherited("meta_attributes"), inherited("instance_attributes"), template.get("type"));
            let has =
                |name: &str, value: &str| meta.get(name).is_some_and(|own| own.eq_ignore_ascii_case(value));
            if !agent.starts_with("fence_") {
                options.insert("plugin".to_owned(), std::mem::replace(&mut agent, "fence_legacy").to_owned());
            }
            if !has("target-role", "stopped") && self.is_allowed(&path[1..]) {
                configuration.devices.insert(
                    resource.get("id").to_owned(),
                    Device {
                        agent: agent.to_owned(),
                        options,
                        provides_unfencing: has("provides", "unfencing"),
                    },
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<configuration>
        <nodes><node id='1' uname='n1'><instance_attributes><nvpair name='rack' value='7'/></instance_attributes></node></nodes>
        <resources>
          <template id='t' class='stonith' type='fence_x'><instance_attributes><nvpair name='ip' value='far'/></instance_attributes></template>
          <primitive id='all' template='t'><instance_attributes>
            <rule><expression attribute='rack' operation='lt' value='10'/></rule><nvpair name='ip' value='near'/>
          </instance_attributes></primitive>
          <clone id='clone'><primitive id='banned' template='t'/></clone>
          <primitive id='ruled' template='t'/>
          <group id='g'><meta_attributes><nvpair name='target-role' value='Stopped'/></meta_attributes><primitive id='stopped' template='t'/></group>
          <primitive id='service' class='ocf' type='Dummy'/>
        </resources>
        <constraints>
          <rsc_location rsc='clone' node='n1' score='-INFINITY'/><rsc_location rsc='banned' node='n1' score='INFINITY'/>
          <rsc_location rsc-pattern='^rul'><rule score='-INFINITY'><expression attribute='#uname' operation='ne' value='n1'/></rule></rsc_location>
        </constraints>
        <fencing-topology><fencing-level index='1' target-attribute='rack' target-value='7' devices='all,ruled'/></fencing-topology>
      </configuration>";

    #[test]
    fn each_node_gets_the_devices_that_it_may_use() {
        for (node, devices, ip, levels) in
            [("n1", ["all", "ruled"], "near", 1), ("n2", ["all", "banned"], "far", 0)]
        {
            let read = read(&Element::parse(CIB).unwrap(), node);
            assert_eq!(read.devices.keys().collect::<Vec<_>>(), devices);
            assert_eq!(read.devices["all"].options["ip"], ip);
            assert_eq!(read.topology.levels(node, read.attributes.get(node)).len(), levels);
        }
    }
}
