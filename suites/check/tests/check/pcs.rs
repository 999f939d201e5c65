//! A model of the commands of pcs that fixes and planted mistakes use. The example `apply_fixes` runs the real
//! program, which is too slow for a property test.

use fencelab_cib::Element;

/// Splits a command as a shell does, if it has only single quotes.
pub(crate) fn words(command: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut is_quoted = false;
    let mut characters = command.chars();
    while let Some(character) = characters.next() {
        match character {
            '\\' if !is_quoted => words.last_mut().unwrap().extend(characters.next()),
            '\'' => is_quoted = !is_quoted,
            ' ' if !is_quoted => words.push(String::new()),
            _ => words.last_mut().unwrap().push(character),
        }
    }
    words
}

/// Applies a command, and panics if pcs would refuse it.
pub(crate) fn apply(cib: &mut Element, words: &[String]) {
    let words: Vec<_> = words.iter().map(String::as_str).collect();
    let configuration = child(cib, "configuration");
    match words[1..] {
        ["property", "set", ref pairs @ ..] => {
            set(child(child(configuration, "crm_config"), "cluster_property_set"), pairs);
        }
        ["stonith", "create", id, agent, ref pairs @ ..] => {
            assert!(configuration.all("primitive").iter().all(|it| it.get("id") != id), "{words:?}");
            let new = Element::new("primitive").with("id", id).with("class", "stonith").with("type", agent);
            child(configuration, "resources").children.push(new);
            update(device(configuration, id), pairs);
        }
        ["stonith", "update", id, ref pairs @ ..] => update(device(configuration, id), pairs),
        ["stonith", "enable", id] => update(device(configuration, id), &["meta", "target-role="]),
        ["stonith", "disable", id] => update(device(configuration, id), &["meta", "target-role=Stopped"]),
        ["stonith", "level", "add", index, target, ref devices @ ..] => {
            let level = Element::new("fencing-level").with("id", format!("{target}-{index}"));
            let level = level.with("target", target).with("index", index).with("devices", devices.join(","));
            child(configuration, "fencing-topology").children.push(level);
        }
        ["stonith", "level", "delete", index, "target", target] => {
            remove(child(configuration, "fencing-topology"), |it| {
                let pattern = target.strip_prefix("regexp%");
                it.get("index") == index
                    && (it.get("target") == target
                        || it.attribute("target-pattern") == pattern && pattern.is_some())
            });
        }
        ["constraint", "delete", id] => remove(child(configuration, "constraints"), |it| it.get("id") == id),
        ["constraint", "location", id, verb, node] => {
            let (node, score) = node.split_once('=').unwrap_or((node, "-INFINITY"));
            let location = Element::new("rsc_location").with("id", format!("{id}-{verb}-{node}"));
            let location = location.with("rsc", id).with("node", node).with("score", score);
            let constraints = &mut child(configuration, "constraints").children;
            constraints.retain(|it| it.get("id") != location.get("id"));
            constraints.push(location);
        }
        ["cluster", "node", "add", name] => {
            child(configuration, "nodes")
                .children
                .push(Element::new("node").with("id", 9).with("uname", name));
        }
        _ => panic!("the model of pcs lacks {words:?}"),
    }
}

/// Returns the first child of this name, and creates it if there is none.
fn child<'a>(parent: &'a mut Element, name: &str) -> &'a mut Element {
    if parent.named(name).next().is_none() {
        let id = format!("{}-{name}", parent.get("id"));
        parent.children.push(Element::new(name).with("id", id));
    }
    parent.children.iter_mut().find(|it| it.name == name).unwrap()
}

fn device<'a>(configuration: &'a mut Element, id: &str) -> &'a mut Element {
    child(configuration, "resources").children.iter_mut().find(|it| it.get("id") == id).unwrap()
}

fn remove(parent: &mut Element, is_meant: impl Fn(&Element) -> bool) {
    assert!(parent.children.iter().any(&is_meant), "there is no such element in {parent}");
    parent.children.retain(|it| !is_meant(it));
}

fn update(device: &mut Element, words: &[&str]) {
    for (pairs, name) in words.split(|it| *it == "meta").zip(["instance_attributes", "meta_attributes"]) {
        set(child(device, name), pairs);
    }
}

/// Sets the values of a set. An empty value removes its name.
fn set(set: &mut Element, pairs: &[&str]) {
    for (name, value) in pairs.iter().map(|pair| pair.split_once('=').unwrap()) {
        let pair = Element::new("nvpair").with("id", format!("{}-{name}", set.get("id")));
        set.children.retain(|it| it.get("name") != name);
        set.children.extend((!value.is_empty()).then(|| pair.with("name", name).with("value", value)));
    }
}
