//! Writes imported cables as the draft of a lab file.

use std::collections::BTreeMap;

use super::PowerCable;

/// labgrid's models whose outlets have the same numbers in a device of the corpus.
const MODELS: [(&str, &str); 2] = [("apc", "apc/rpdu"), ("shelly_gen2", "shelly/pro-4pm")];

/// Returns a text as a quoted TOML string. Control characters and those that reverse the direction of text
/// are escaped.
fn quoted(text: &str) -> String {
    let escaped = text.chars().map(|c| match c {
        '"' | '\\' => format!("\\{c}"),
        '\0'..='\x1f' | '\x7f'..='\u{9f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {
            format!("\\u{:04X}", u32::from(c))
        }
        c => c.to_string(),
    });
    format!("\"{}\"", escaped.collect::<String>())
}

/// Returns a text as a TOML key, which is quoted only if it has to be.
fn key(text: &str) -> String {
    if !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c)) {
        text.to_owned()
    } else {
        quoted(text)
    }
}

/// Returns the text of a lab's file with these cables.
pub(super) fn write(cables: &[PowerCable]) -> String {
    let mut text = String::from(
        "# Fill in each `like`, put the logins into lab.credentials, and run `fencelab lab check`: it shows serial numbers and names.\n# No node is switched before it has `allow` and witnesses (docs/agents/hardware.md).\n",
    );

    // Name each device, by its address and then its path. Further paths at one address get a number.
    let mut names: BTreeMap<&str, BTreeMap<&str, String>> = BTreeMap::new();
    for PowerCable { address, path, .. } in cables {
        let paths = names.entry(address).or_default();
        let name = if paths.is_empty() { address.clone() } else { format!("{address}/{}", paths.len() + 1) };
        paths.entry(path).or_insert(name);
    }
    let name = |cable: &PowerCable| names[&*cable.address][&*cable.path].as_str();

    // Write a table for each device.
    let devices: BTreeMap<&str, &PowerCable> = cables.iter().map(|cable| (name(cable), cable)).collect();
    for (device, PowerCable { address, model, .. }) in devices {
        if names[&**address].len() > 1 {
            text += "\n# Warning: this host has URLs with different paths, which may be different devices. Give each its own address, or merge them.";
        }
        let like = MODELS.iter().find(|(name, _)| *name == model).map_or("", |(_, like)| like);
        let note = if like.is_empty() && !model.is_empty() {
            format!("    # labgrid's model is {}", quoted(model))
        } else {
            String::new()
        };
        text += &format!(
            "\n[device.{}]\nlike    = \"{like}\"{note}\naddress = {}\nserial  = \"\"\n",
            key(device),
            quoted(address)
        );
    }

    // Write a table for each node, with its place and the lines of its feeds.
    let mut nodes: BTreeMap<&str, (Option<&str>, String)> = BTreeMap::new();
    for cable in cables {
        let (_, feeds) = nodes.entry(&cable.node).or_insert((cable.place.as_deref(), String::new()));
        *feeds += &format!(
            "  {{ device = {}, outlet = {}, name = \"\" }},\n",
            quoted(name(cable)),
            quoted(&cable.outlet)
        );
    }
    for (node, (place, feeds)) in nodes {
        let place = place
            .map(|place| format!("reserve = {}\n", quoted(&format!("labgrid:{place}"))))
            .unwrap_or_default();
        text += &format!("\n[node.{}]\n{place}feeds = [\n{feeds}]\n", key(node));
    }
    text
}
