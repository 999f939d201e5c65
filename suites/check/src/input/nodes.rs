//! Infers the nodes of a fragment that does not list them.

use regex::regex;

use super::cib::{CibDraft, values};

/// More names than this cannot be checked anyway.
const NAMES_MAX: usize = 1025;

/// Adds the nodes that constraints, levels, host lists and host maps name, and returns the names of the new ones.
pub(super) fn add_mentioned(cib: &mut CibDraft) -> Vec<String> {
    let mut added = Vec::new();
    for name in mentioned(cib).into_iter().filter(|name| is_node_name(name)) {
        // A host map often has the short and the long name of one node.
        if added.len() < NAMES_MAX
            && !cib.node_names().any(|known| short(known).eq_ignore_ascii_case(short(&name)))
        {
            cib.node_mut(&name);
            added.push(name);
        }
    }
    added
}

/// Returns the names, first those that Pacemaker itself compares with the name of a node.
fn mentioned(cib: &CibDraft) -> Vec<String> {
    let mut names: Vec<&str> =
        cib.all("rsc_location").into_iter().map(|location| location.get("node")).collect();
    names.extend(cib.all("fencing-level").into_iter().map(|level| level.get("target")));
    let about_names =
        cib.all("expression").into_iter().filter(|expression| expression.get("attribute") == "#uname");
    names.extend(about_names.map(|expression| expression.get("value")));
    for (option, value) in cib.devices().flat_map(|device| values(device, "instance_attributes")) {
        // A forgotten quote can put a password into these options, so nothing after its name is a node.
        let entries = value.split([' ', ';']).take_while(|entry| !entry.split('=').any(is_secret_name));
        match option {
            "pcmk_host_list" | "hostlist" | "hostname" => {
                names.extend(entries.flat_map(|entry| entry.split(',')))
            }
            "pcmk_host_map" => {
                let pairs = entries.filter_map(|entry| entry.split_once([':', '=']));
                names.extend(pairs.map(|(name, _)| name).filter(|name| name.parse::<u32>().is_err()));
            }
            _ => {}
        }
    }
    names.into_iter().map(str::to_owned).collect()
}

fn is_secret_name(word: &str) -> bool {
    !word.contains(':') && fencelab_cib::is_secret(word)
}

fn is_node_name(name: &str) -> bool {
    regex!(r"^\w[\w.-]*$").is_match(name)
}

fn short(name: &str) -> &str {
    if name.starts_with(|first: char| first.is_ascii_digit()) {
        name
    } else {
        name.split('.').next().unwrap_or(name)
    }
}
