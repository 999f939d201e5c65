//! Each fence method becomes a level, and each use of a device a resource.

use std::collections::BTreeMap;

use super::{Output, Source, monitor};

/// One use of a device: the options of the device, overridden by those of the node.
struct Use<'a> {
    source: &'a Source<'a>,
    device: &'a Source<'a>,
    action: String,
    options: BTreeMap<&'a str, &'a str>,
}

fn uses<'a>(cluster: &'a Source<'a>, sources: Vec<&'a Source<'a>>) -> anyhow::Result<Vec<Use<'a>>> {
    let read = |source: &'a Source<'a>| {
        let device = cluster.lookup("fencedevices/fencedevice", source.require("name")?, source)?;
        let all = [device, source].into_iter().flat_map(|it| {
            it.element.attributes.iter().filter_map(|(name, _)| Some((name.as_str(), it.take(name)?)))
        });
        let mut options: BTreeMap<_, _> = all.collect();
        let action = options.remove("action").or(options.remove("option")).unwrap_or_default().to_lowercase();
        Ok(Use { source, device, action, options })
    };
    sources.into_iter().map(read).collect()
}

/// Returns whether any node can be fenced.
pub(super) fn convert<'a>(cluster: &'a Source<'a>, output: &mut Output) -> anyhow::Result<bool> {
    let (nodes, mut unfenced): (_, Vec<&&Source<'_>>) =
        (cluster.below("clusternodes/clusternode"), Vec::new());
    for node in &nodes {
        let (name, unfencing, mut index) =
            (node.require("name")?, uses(cluster, node.below("unfence/device"))?, 0);
        for method in node.below("fence/method") {
            method.take("name");
            let (on, off): (Vec<_>, Vec<_>) =
                uses(cluster, method.below("device"))?.into_iter().partition(|it| it.action == "on");
            let ids: Vec<_> = off
                .iter()
                .filter_map(|it| resource(it, name, &on, &unfencing, output).transpose())
                .collect::<anyhow::Result<_>>()?;
            note_unpaired(&on, &off);
            // A level without one of its devices would report success too early.
            if ids.is_empty() || ids.len() < off.len() || index == 9 {
                method.loses("the method, which is empty, manual, or beyond the ninth");
                continue;
            }
            index += 1;
            let level = output.element("fencing-level", &format!("fence-{name}-{index}"));
            output.add(
                "fencing-topology",
                level.with("target", name).with("index", index).with("devices", ids.join(",")),
            );
            method.becomes(format!("fencing level {index} of {name}"));
        }
        note_unpaired(&unfencing, &uses(cluster, node.below("fence/method/device"))?);
        unfenced.extend((index == 0).then_some(node));
    }
    let fences = unfenced.len() < nodes.len();
    let consequence = if fences { "a failure of it blocks the cluster" } else { "stonith-enabled is false" };
    unfenced
        .iter()
        .for_each(|node| node.loses(format!("fencing: the node has no automatic method, so {consequence}")));
    Ok(fences)
}

fn note_unpaired(on: &[Use<'_>], off: &[Use<'_>]) {
    let unpaired = on.iter().filter(|on| off.iter().all(|off| !off.is_undone_by(on)));
    unpaired.for_each(|on| on.source.loses("switching on what no method switches off"));
}

impl Use<'_> {
    fn is_undone_by(&self, on: &Use<'_>) -> bool {
        ["name", "port", "plug", "switch"].iter().all(|key| self.options.get(key) == on.options.get(key))
    }
}

fn resource<'a>(
    it: &Use<'a>,
    node: &str,
    on: &[Use<'a>],
    unfencing: &[Use<'a>],
    output: &mut Output,
) -> anyhow::Result<Option<String>> {
    let agent = it.device.require("agent")?.rsplit('/').next().unwrap_or_default();
    if agent == "fence_manual" {
        [it.source, it.device]
            .iter()
            .for_each(|source| source.loses("manual fencing (use stonith_admin --confirm)"));
        return Ok(None);
    }
    let own = it.options.iter().filter(|(name, _)| !["name", "agent"].contains(name));
    let mut parameters: Vec<_> = own
        .map(|(name, value)| (*name, (*value).to_owned()))
        .chain([("pcmk_host_list", node.to_owned())])
        .collect();
    if it.options.contains_key("port") || it.options.contains_key("plug") {
        // Otherwise Pacemaker would also pass the name of the node as the plug.
        parameters.push(("pcmk_host_argument", "none".to_owned()));
    }
    let [on, unfence] = [on, unfencing].map(|all| all.iter().find(|on| it.is_undone_by(on)));
    if it.action == "off" && on.is_none() {
        parameters.push(("pcmk_reboot_action", "off".to_owned()));
    }
    let meta = unfence.iter().map(|_| ("provides", "unfencing".to_owned())).collect();
    let resource = output.primitive(
        &format!("{}-{node}", it.options["name"]),
        &format!("stonith:{agent}"),
        parameters,
        meta,
        vec![monitor()],
    );
    let id = resource.get("id").to_owned();
    output.add("resources", resource);
    [it.source, it.device].iter().for_each(|source| source.becomes(format!("the fence device {id}")));
    on.iter().for_each(|on| on.source.becomes(format!("part of a reboot by {id}")));
    unfence.iter().for_each(|on| on.source.becomes(format!("unfencing by {id}")));
    Ok(Some(id))
}
