//! The slips that an administrator can make in a configuration, as commands of pcs.

use fencelab_cib::Element;

const PROPERTIES: [&str; 8] = [
    "stonith-enabled=false",
    "stonith-timeout=15s",
    "stonith-watchdog-timeout=3",
    "symmetric-cluster=false",
    "no-quorum-policy=ignore",
    "startup-fencing=false",
    "dc-version=2.0.3",
    "dc-version=3.0.2",
];

/// Returns the names and values of a device's options.
pub(crate) fn options(device: &Element) -> Vec<(&str, &str)> {
    let pairs = device.named("instance_attributes").flat_map(|set| &set.children);
    pairs.map(|pair| (pair.get("name"), pair.get("value"))).collect()
}

/// Returns all single slips. Each is a list of commands.
pub(crate) fn slips(cib: &Element) -> Vec<Vec<String>> {
    let nodes: Vec<_> = cib.all("node").into_iter().map(|it| it.get("uname")).collect();
    let devices = Vec::from_iter(cib.all("primitive").into_iter().filter(|it| it.get("class") == "stonith"));
    let mut commands = Vec::from(PROPERTIES.map(|pair| format!("property set {pair}")));
    commands.extend((!nodes.contains(&"yew")).then(|| "cluster node add yew".to_owned()));
    commands.extend(cib.all("rsc_location").iter().map(|it| format!("constraint delete {}", it.get("id"))));
    for device in &devices {
        let id = device.get("id");
        commands.push(format!("stonith disable {id}"));
        commands.push(format!("stonith update {id} meta provides="));
        commands.extend(nodes.iter().map(|node| format!("constraint location {id} avoids {node}")));
        let added = [
            "delay=1000",
            "delay=5s",
            "method=cycle",
            "pcmk_off_action=on",
            "pcmk_host_check=none",
            "colour=red",
        ];
        commands.extend(added.map(|pair| format!("stonith update {id} {pair}")));
        for (name, value) in options(device) {
            let copied = devices.iter().flat_map(|it| options(it)).filter(|it| it.0 == name && it.1 != value);
            let values =
                copied.map(|it| it.1.to_owned()).chain(wrong_names(value, &nodes)).chain([String::new()]);
            commands.extend(values.map(|value| format!("stonith update {id} '{name}={value}'")));
        }
    }
    let mut slips: Vec<_> = commands.into_iter().map(|it| vec![format!("pcs {it}")]).collect();
    for level in cib.all("fencing-level") {
        let [index, target, ids] = ["index", "target", "devices"].map(|name| level.get(name));
        let delete = format!("pcs stonith level delete {index} target {target}");
        let others = devices.iter().map(|it| it.get("id").to_owned()).chain([format!("{ids}x")]);
        let added = others.map(|ids| format!("{target} {ids}")).chain([format!("{target}.lan {ids}")]);
        slips.extend(added.map(|it| vec![delete.clone(), format!("pcs stonith level add {index} {it}")]));
        slips.push(vec![delete]);
    }
    slips
}

/// Returns the ways to get the nodes and plugs in the value of an option wrong.
fn wrong_names(value: &str, nodes: &[&str]) -> Vec<String> {
    let mut values = Vec::new();
    for node in nodes.iter().filter(|node| value.split([' ', ';', ':', '=', ',']).any(|it| it == **node)) {
        let others = nodes.iter().filter(|it| *it != node).map(|it| (*it).to_owned());
        let names = others.chain([format!("{node}.lan"), format!("x{node}"), "gone".to_owned()]);
        values.extend(names.map(|name| value.replacen(node, &name, 1)));
    }
    let entries: Vec<_> = value.split(';').filter_map(|it| it.split_once(':')).collect();
    if let [(first, first_plug), .., (last, last_plug)] = entries[..] {
        let rest = value.split_once(';').unwrap().1;
        values.push(rest.to_owned());
        values.push(format!("{first}:{last_plug};{rest}"));
        values.push(format!("{first}:{first_plug},77;{rest}"));
        values.push(format!("{last}:77;{value}"));
    }
    values
}
