//! Applies the commands of pcs.

use fencelab_cib::Element;
use regex::regex;

use super::services::{apply_to_services, change_operations, remove_operations};
use crate::gaps::ConfigPart::{self, Constraints, Devices, Levels, NodeAttributes, Nodes, Properties};
use crate::input::cib::{child_mut, has_same_target, location, primitive, set_value};
use crate::input::commands::{CommandOutcome, is_device, remove, require_no_device, update};
use crate::input::draft::{InputDraft, Understood, UnreadSubject};
use crate::input::words::{is_computed, pair};
use crate::input::{harmless, rule};
use crate::level_nodes::LevelNodes;

/// The options that take the next word as their value.
const WITH_VALUE: [&str; 14] = [
    "-f",
    "-u",
    "-p",
    "--group",
    "--before",
    "--after",
    "--name",
    "--node",
    "--corosync_conf",
    "--request-timeout",
    "--output-format",
    "--token",
    "--transport",
    "--consensus",
];

/// The arguments of a call, divided into its plain words and its options.
struct PcsCall<'a> {
    words: Vec<&'a str>,
    options: Vec<(&'a str, &'a str)>,
}

impl<'a> PcsCall<'a> {
    fn parse(arguments: &[&'a str]) -> Self {
        let mut call = Self { words: Vec::new(), options: Vec::new() };
        let mut rest = arguments.iter().copied();
        while let Some(word) = rest.next() {
            match word {
                "--" => call.words.extend(&mut rest),
                _ if WITH_VALUE.contains(&word) => call.options.push((word, rest.next().unwrap_or_default())),
                _ if word.starts_with("--") => call.options.push(word.split_once('=').unwrap_or((word, ""))),
                _ => call.words.push(word),
            }
        }
        call
    }

    fn option(&self, name: &str) -> Option<&'a str> {
        self.options.iter().find(|(key, _)| *key == name).map(|(_, value)| *value)
    }
}

fn unread(part: ConfigPart) -> Understood {
    Err(UnreadSubject::Part(part))
}

/// Returns the pairs, if all words are pairs.
fn pairs<'a>(words: &[&'a str], part: ConfigPart) -> Result<Vec<(&'a str, &'a str)>, UnreadSubject> {
    words
        .iter()
        .map(|word| pair(word).filter(|(name, _)| !is_computed(name)).ok_or(UnreadSubject::Part(part)))
        .collect()
}

/// Applies one call of pcs.
pub(in crate::input) fn run(draft: &mut InputDraft, arguments: &[&str]) -> CommandOutcome {
    let call = PcsCall::parse(arguments);
    if call.option("--help").is_some() || call.words.contains(&"-h") {
        return CommandOutcome::printed(&[]);
    }
    draft.cib_copies.extend(call.option("-f").map(str::to_owned));
    // These options choose the place of a resource in its group, or the old kind of promotable clone.
    if ["--before", "--after", "--master"].iter().any(|name| call.option(name).is_some()) {
        draft.note_skipped_placement();
    }
    let is_full = call.option("--full").is_some();
    // A command that prints a part of the configuration returns at once, so that the lines after it are read as its
    // output. The other arms change the draft, and yield whether they were understood.
    let result = match call.words[..] {
        ["stonith", "config"] => return CommandOutcome::printed(&[Devices, Levels]),
        ["stonith"] | ["stonith", "show"] if is_full => return CommandOutcome::printed(&[Devices, Levels]),
        ["stonith", "level"] | ["stonith", "level", "config"] => {
            // It prints nothing if there are no levels.
            draft.show(&[Levels]);
            return CommandOutcome::printed(&[Levels]);
        }
        ["node", "attribute"] if call.options.is_empty() => {
            draft.show(&[NodeAttributes]);
            draft.pcs_nodes.has_attributes = true;
            return CommandOutcome::printed(&[]);
        }
        ["property", "show" | "list" | "config", _, ..] | ["property", "defaults" | "describe", ..] => {
            return CommandOutcome::selected();
        }
        ["constraint", "location", "show" | "config", _, ..] => return CommandOutcome::selected(),
        ["cluster", "cib", file, ..] => {
            draft.cib_copies.insert(file.to_owned());
            return CommandOutcome::printed(&[]);
        }
        // The commands for a copy have been applied already.
        ["cluster", "cib-push", ref rest @ ..] => {
            let file = rest.iter().find(|word| !word.contains('='));
            return CommandOutcome::unread_unless(file.is_some_and(|file| draft.cib_copies.contains(*file)));
        }
        ["cluster", "destroy"] if draft.cib.is_empty() => Ok(()),
        ["stonith" | "resource", "op", ref rest @ ..] => {
            change_operations(draft, rest);
            return CommandOutcome::printed(&[]);
        }
        _ if harmless::is_call("pcs", &call.words) => {
            apply_to_services(draft, &call.words);
            return CommandOutcome::printed(&[]);
        }
        ["property", "unset", ..]
        | ["cluster", "node", ..]
        | ["constraint", "delete" | "remove", ..]
        | ["stonith", "level", "clear" | "delete" | "remove", ..]
            if call.words.iter().any(|word| is_computed(word) && !word.contains(['%', '='])) =>
        {
            Err(UnreadSubject::Other)
        }
        [noun @ ("stonith" | "resource"), "create", id, agent, ref rest @ ..] => {
            let agent =
                if noun == "stonith" && !agent.contains(':') { &format!("stonith:{agent}") } else { agent };
            let result = create(draft, &call, primitive(id, agent), rest);
            let subject = is_device(draft, id).then(|| UnreadSubject::Device(id.to_owned()));
            return CommandOutcome { subject, ..CommandOutcome::changed(result) };
        }
        ["stonith", "level", ref rest @ ..] => change_level(draft, rest),
        ["stonith", "sbd", verb @ ("enable" | "disable" | "device"), ref rest @ ..] => {
            change_sbd(draft, &call, verb, rest)
        }
        ["stonith", "update" | "enable" | "disable" | "meta", id, ..] if draft.cib.resource(id).is_none() => {
            unread(Devices)
        }
        ["stonith", "delete" | "remove", ref ids @ ..]
            if ids.iter().any(|id| draft.cib.resource(id).is_none()) =>
        {
            Err(UnreadSubject::Other)
        }
        ["stonith" | "resource", verb, ref rest @ ..] => change_resource(draft, verb, rest),
        ["property", "set", ref rest @ ..] => {
            let result = set_properties(draft, call.option("--node"), rest);
            return CommandOutcome {
                subject: Some(UnreadSubject::Part(Properties)),
                ..CommandOutcome::changed(result)
            };
        }
        ["property", "unset", ref names @ ..] => {
            names.iter().for_each(|name| draft.cib.set_property(name, ""));
            Ok(())
        }
        ["property", ref rest @ ..] if rest.iter().any(|word| word.contains('=')) => unread(Properties),
        ["node", "attribute", node, ref rest @ ..] if !rest.is_empty() => {
            set_properties(draft, Some(node), rest)
        }
        ["constraint", "delete" | "remove", ref ids @ ..]
        | ["constraint", "location", "delete" | "remove", ref ids @ ..] => {
            // Only a CIB has the true ids. pcs refuses one that does not exist.
            let has_ids = draft.is_document();
            let constraints = &mut draft.cib.section_mut("constraints").children;
            let exists = |id: &&str| constraints.iter().any(|constraint| constraint.get("id") == *id);
            let are_known = ids.iter().all(exists);
            if has_ids && !are_known {
                unread(Constraints)
            } else {
                constraints.retain(|constraint| !ids.contains(&constraint.get("id")));
                if !are_known {
                    draft.note_skipped_placement();
                }
                Ok(())
            }
        }
        ["constraint", "location", ref rest @ ..] if rest.len() > 1 => add_location(draft, rest),
        ["constraint", "rule", ..] => unread(Constraints),
        ["tag", "create", id, ref members @ ..] => {
            let members = members.iter().map(|id| Element::new("obj_ref").with("id", id));
            draft.cib.put("tags", Element::new("tag").with("id", id).with_children(members));
            Ok(())
        }
        ["tag", "update", ..] => unread(Constraints),
        ["cluster", "setup", ref rest @ ..] => set_up_cluster(draft, &call, rest),
        ["cluster", "node", verb, ref rest @ ..] => change_node(draft, verb, rest),
        ["quorum", "update" | "device", ..] => change_quorum(draft, &call.words[1..]),
        // The timeouts of the ring decide when a node is lost, but not whether it can be fenced.
        ["cluster", "config", "update", "totem", ..] if draft.sbd.is_empty() => {
            draft.note_skipped_placement();
            Ok(())
        }
        _ => Err(UnreadSubject::Other),
    };
    CommandOutcome::changed(result)
}

/// Adds a new resource. `words` are its options, which a container such as `clone` or `group ID` may follow.
fn create(draft: &mut InputDraft, call: &PcsCall<'_>, mut resource: Element, words: &[&str]) -> Understood {
    let id = resource.get("id").to_owned();
    let is_device = draft.cib.is_device(&resource);
    // A sentence such as "pcs stonith create fails with ..." defines nothing.
    let is_sentence = is_device && !words.is_empty() && !words.iter().any(|word| word.contains('='));
    // A real call is told from it by the agent's name, such as `fence_xvm`, or its path.
    let names_agent = resource.get("type").contains(['_', '/']);
    if !fencelab_cib::is_name(&id) || (is_sentence && !names_agent) {
        draft.note_skipped_placement();
        return if is_device { unread(Devices) } else { Ok(()) };
    }
    let is_container = |word: &&str| ["clone", "promotable", "master", "group", "bundle"].contains(word);
    let (options, containers) = words.split_at(words.iter().position(is_container).unwrap_or(words.len()));
    let mut is_read = add_options(&mut resource, options, "instance_attributes");
    // pcs adds this for the agents whose metadata asks for unfencing.
    let metadata = fencelab_cib::agent::AgentMetadata::known(resource.get("type"));
    if is_device
        && metadata.is_some_and(|metadata| metadata.actions.values().any(|action| action.is_automatic))
    {
        set_value(&mut resource, "meta_attributes", "provides", "unfencing");
    }
    if call.option("--disabled").is_some() {
        set_value(&mut resource, "meta_attributes", "target-role", "Stopped");
    }
    draft.put_resource(resource);
    match (containers, call.option("--group")) {
        (&["group", group, ..], _) | (&[], Some(group)) => _ = draft.cib.wrap("group", group, &[&id]),
        (["bundle", bundle, ..], _) => _ = draft.cib.wrap("bundle", bundle, &[&id]),
        ([verb, rest @ ..], _) => is_read &= clone(draft, verb, &id, rest),
        ([], None) if call.option("--clone").is_some() => is_read &= clone(draft, "clone", &id, &[]),
        ([], None) => {}
    }
    if !is_read {
        draft.note_skipped_placement();
    }
    if is_read || !is_device { Ok(()) } else { Err(UnreadSubject::Device(id)) }
}

/// Applies `NAME=VALUE… [op NAME …]… [meta …]`, and returns whether all words were understood.
pub(super) fn add_options(resource: &mut Element, words: &[&str], first_kind: &str) -> bool {
    let mut kind = first_kind;
    let mut is_read = true;
    for word in words {
        match (pair(word), *word) {
            (None, "op") => kind = "operations",
            (None, "meta") => kind = "meta_attributes",
            (None, name) if kind == "operations" => {
                child_mut(resource, kind).children.push(Element::new("op").with("name", name));
            }
            (Some((name, value)), _) if kind == "operations" => {
                let last = child_mut(resource, kind).children.last_mut();
                // pcs refuses an option of the device after `op`, so the writer has meant something else.
                is_read &= !name.starts_with("pcmk_");
                if let Some(operation) = last {
                    operation.set(name, value);
                }
            }
            (Some((name, value)), _) => set_value(resource, kind, name, value),
            (None, _) => is_read = false,
        }
    }
    is_read
}

/// Puts a resource into a clone, and returns whether the words `[ID] [meta] NAME=VALUE…` were understood.
fn clone(draft: &mut InputDraft, verb: &str, member: &str, words: &[&str]) -> bool {
    let explicit_id = words.first().filter(|word| !word.contains('=') && **word != "meta");
    let id = explicit_id.map_or(format!("{member}-clone"), |id| (*id).to_owned());
    let container = draft.wrap("clone", &id, &[member]);
    if verb != "clone" {
        set_value(container, "meta_attributes", "promotable", "true");
    }
    add_options(container, &words[usize::from(explicit_id.is_some())..], "meta_attributes")
}

/// Applies a verb of `pcs stonith` or `pcs resource`.
fn change_resource(draft: &mut InputDraft, verb: &str, words: &[&str]) -> Understood {
    match (verb, words) {
        ("update" | "meta", [id, rest @ ..]) => {
            let kind = if verb == "meta" { "meta_attributes" } else { "instance_attributes" };
            let Some(resource) = draft.cib.resource_mut(id) else {
                draft.note_skipped_placement();
                return require_no_device(draft, &[id]);
            };
            // An operation replaces the one that has its name.
            let operations = Vec::from_iter(rest.iter().skip_while(|word| **word != "op").copied());
            remove_operations(resource, &operations);
            let is_read = add_options(resource, rest, kind);
            if !is_read && is_device(draft, id) {
                return Err(UnreadSubject::Device((*id).to_owned()));
            }
            if !is_read {
                draft.note_skipped_placement();
            }
        }
        ("enable" | "disable", ids) => {
            let role = [("target-role", if verb == "disable" { "Stopped" } else { "" })];
            return ids.iter().try_for_each(|id| update(draft, id, "meta_attributes", &role));
        }
        ("delete" | "remove", ids) => return remove(draft, ids),
        ("clone" | "promotable", [id, rest @ ..]) => {
            if !clone(draft, verb, id, rest) {
                draft.note_skipped_placement();
            }
        }
        ("group", ["add", id, members @ ..]) => _ = draft.wrap("group", id, members),
        ("defaults", rest) if !rest.contains(&"rule") && rest.iter().any(|word| word.contains('=')) => {
            for (name, value) in rest.iter().filter_map(|word| pair(word)).filter(|(name, _)| *name != "id") {
                set_value(draft.cib.section_mut("rsc_defaults"), "meta_attributes", name, value);
            }
        }
        ("defaults", rest) if !rest.iter().any(|word| word.starts_with("target-role=")) => {
            if rest.contains(&"rule") {
                draft.note_skipped_placement();
            }
        }
        ("ban", [id, node]) if !is_computed(id) && !is_computed(node) => {
            let ban = location(id, false, Some((node, "-INFINITY"))).with("role", "Started");
            draft.cib.put_location(ban.with("id", format!("cli-ban-{id}-on-{node}")));
        }
        ("clear", [id]) => {
            let is_from_ban_or_move = |constraint: &Element| {
                constraint.get("rsc") == *id && constraint.get("id").starts_with("cli-")
            };
            draft
                .cib
                .section_mut("constraints")
                .children
                .retain(|constraint| !is_from_ban_or_move(constraint));
        }
        ("master", [id, member, rest @ ..])
            if draft.cib.resource(member).is_some() && !is_device(draft, member) =>
        {
            if !add_options(draft.cib.wrap("master", id, &[member]), rest, "meta_attributes") {
                draft.note_skipped_placement();
            }
        }
        ("update-scsi-devices", [id, ..]) => return Err(UnreadSubject::Device((*id).to_owned())),
        (
            "ban" | "move" | "move-with-constraint" | "clear" | "unclone" | "ungroup" | "group" | "master",
            ids,
        ) => {
            draft.note_skipped_placement();
            return require_no_device(draft, ids);
        }
        _ => return Err(UnreadSubject::Other),
    }
    Ok(())
}

fn set_properties(draft: &mut InputDraft, node: Option<&str>, words: &[&str]) -> Understood {
    for (name, value) in words.iter().filter_map(|word| pair(word)) {
        match node {
            Some(node) => set_value(draft.cib.node_mut(node), "instance_attributes", name, value),
            None => draft.cib.set_property(name, value),
        }
    }
    pairs(words, if node.is_some() { NodeAttributes } else { Properties }).map(drop)
}

/// Applies the words after `pcs stonith level`: `add INDEX TARGET DEVICE…`, or a form that removes levels.
fn change_level(draft: &mut InputDraft, words: &[&str]) -> Understood {
    let is_index = |word: &str| word.parse::<u32>().is_ok();
    // A form that removes levels yields their index and their target, where `None` matches any.
    let (index, target) = match *words {
        ["add", index, target, ref devices @ ..] if is_index(index) && !target.contains('$') => {
            let devices = devices.iter().filter(|word| !word.contains('=')).flat_map(|word| word.split(','));
            let devices: Vec<_> = devices.filter(|id| !id.is_empty()).collect();
            draft.cib.put_level(&LevelNodes::from_pcs(target), index, &devices.join(","));
            return Ok(());
        }
        ["clear"] => (None, None),
        ["clear", "target", target] => (None, Some(target)),
        ["clear", target] if !target.contains(',') && !is_device(draft, target) => (None, Some(target)),
        ["delete" | "remove", index] if is_index(index) => (Some(index), None),
        ["delete" | "remove", index, "target", target, ..] => (Some(index), Some(target)),
        ["delete" | "remove", index, target, ..] if target != "stonith" && !is_device(draft, target) => {
            (Some(index), Some(target))
        }
        _ => return unread(Levels),
    };
    let target = target.map(|word| LevelNodes::from_pcs(word).element());
    let is_removed = |level: &Element| {
        index.is_none_or(|index| level.get("index") == index)
            && target.as_ref().is_none_or(|target| has_same_target(level, target))
    };
    draft.cib.section_mut("fencing-topology").children.retain(|level| !is_removed(level));
    Ok(())
}

/// Applies the words after `pcs constraint location`. A resource may be written as `regexp%PATTERN`.
fn add_location(draft: &mut InputDraft, words: &[&str]) -> Understood {
    let new = |resource: &str, node| match resource.split_once('%') {
        Some((kind, resource)) => location(resource, kind == "regexp", node),
        None => location(resource, false, node),
    };
    if words.iter().any(|word| word.starts_with('$')) {
        return unread(Constraints);
    }
    match *words {
        ["add", id, resource, node, score, ref options @ ..] => {
            let constraint = new(resource, Some((node, score.trim_start_matches("score=")))).with("id", id);
            let options = pairs(options, Constraints)?;
            draft.cib.put_location(
                options.iter().fold(constraint, |constraint, (name, value)| constraint.with(name, value)),
            );
        }
        [resource, verb @ ("prefers" | "avoids"), ref nodes @ ..] => {
            for word in nodes {
                let (node, score) = word.split_once('=').unwrap_or((word, "INFINITY"));
                // `avoids` negates the score.
                let score = match (verb, score.strip_prefix('-')) {
                    ("prefers", _) => score.to_owned(),
                    (_, Some(positive)) => positive.to_owned(),
                    (_, None) => format!("-{}", score.trim_start_matches('+')),
                };
                let constraint = new(resource, Some((node, "0")));
                let is_replaced = |old: &Element| {
                    ["rsc", "rsc-pattern", "node"].iter().all(|name| old.get(name) == constraint.get(name))
                };
                draft.cib.section_mut("constraints").children.retain(|old| !is_replaced(old));
                // The id was made for the score 0, and gets the real score in its place.
                let id = format!("{}{score}", constraint.get("id").strip_suffix('0').unwrap_or_default());
                draft.cib.put_location(constraint.with("score", &score).with("id", id));
            }
        }
        [resource, "rule", ref rest @ ..] => {
            let (options, expression) =
                rest.split_at(rest.iter().take_while(|word| is_rule_option(word)).count());
            let expression: Vec<_> = expression.iter().map(|word| (*word).to_owned()).collect();
            let (mut constraint, mut rule) = (new(resource, None), rule::read(&expression));
            for (name, value) in pairs(options, Constraints)? {
                match name {
                    "constraint-id" => constraint.set("id", value),
                    "resource-discovery" => constraint.set(name, value),
                    _ => rule.set(name, value),
                }
            }
            if rule.attribute("score").or(rule.attribute("score-attribute")).is_none() {
                rule.set("score", "INFINITY");
            }
            draft.put_location(constraint.with_children([rule]));
        }
        _ => return unread(Constraints),
    }
    Ok(())
}

fn is_rule_option(word: &str) -> bool {
    regex!(r"^(?:id|constraint-id|role|score|score-attribute|resource-discovery)=").is_match(word)
}

/// Applies the words after `pcs cluster setup`: `NAME NODE [addr=…]… [transport …] [quorum NAME=VALUE…]`.
fn set_up_cluster(draft: &mut InputDraft, call: &PcsCall<'_>, words: &[&str]) -> Understood {
    // Up to 0.9, the name is an option.
    let (name, words) = match (call.option("--name"), words) {
        (Some(name), _) => (name, words),
        (None, [name, rest @ ..]) => (*name, rest),
        (None, []) => return Ok(()),
    };
    let is_section = |word: &str| ["transport", "totem", "quorum"].contains(&word);
    let nodes = words.iter().take_while(|word| !is_section(word)).filter(|word| !word.contains('='));
    let nodes: Vec<_> = nodes.filter_map(|word| word.split(',').next()).collect();
    if nodes.is_empty() || nodes.iter().any(|node| node.contains(['$', '<', '{'])) {
        return unread(Nodes);
    }
    draft.cib.set_property("cluster-name", name);
    if words.contains(&"totem") || ["--token", "--consensus"].iter().any(|name| call.option(name).is_some()) {
        draft.note_skipped_placement();
    }
    draft.corosync.add_links(words);
    for node in nodes {
        draft.cib.node_mut(node);
    }
    draft.show(&[Nodes]);
    draft.creates_cluster = true;
    let listed = words.iter().skip_while(|word| **word != "quorum").skip(1).map_while(|word| pair(word));
    let flags = call.options.iter().map(|(name, value)| (name.trim_start_matches('-'), *value));
    let flags =
        flags.filter(|(name, _)| ["wait_for_all", "auto_tie_breaker", "last_man_standing"].contains(name));
    let options = listed.chain(flags).map(|(name, value)| (name.to_owned(), value.to_owned()));
    draft.corosync.quorum_mut().options.extend(options);
    Ok(())
}

fn change_node(draft: &mut InputDraft, verb: &str, words: &[&str]) -> Understood {
    match (verb, words) {
        ("add", [name, ..]) => {
            draft.cib.node_mut(name.split(',').next().unwrap_or(name));
            draft.corosync.add_links(words);
        }
        ("add-remote", [name, ..]) => draft.put_resource(primitive(name, "ocf:pacemaker:remote")),
        ("add-guest", [name, id, ..]) => {
            return update(draft, id, "meta_attributes", &[("remote-node", name)]);
        }
        ("delete" | "remove" | "delete-remote" | "remove-remote", names) => {
            draft.cib.section_mut("nodes").children.retain(|node| !names.contains(&node.get("uname")));
            if verb.ends_with("remote") {
                for name in names {
                    draft.cib.remove(name);
                }
            }
        }
        _ => return unread(Nodes),
    }
    Ok(())
}

fn change_quorum(draft: &mut InputDraft, words: &[&str]) -> Understood {
    let options = words.iter().take_while(|word| **word != "heuristics").filter_map(|word| pair(word));
    let options = options.map(|(name, value)| (name.to_owned(), value.to_owned()));
    match words {
        ["update", ..] => draft.corosync.quorum_mut().options.extend(options),
        ["device", "add" | "update", ..] => {
            let quorum = draft.corosync.quorum_mut();
            quorum.options.remove("auto_tie_breaker");
            quorum.device.get_or_insert_default().extend(options);
        }
        ["device", "delete" | "remove"] => draft.corosync.quorum_mut().device = None,
        _ => return Err(UnreadSubject::Other),
    }
    Ok(())
}

/// Returns the disks in the options of `pcs stonith sbd`. `DISK@NODE` gives the path of a disk on one node.
/// The disks of the first such node stand for all.
fn sbd_disks<'a>(options: &[(&str, &'a str)]) -> Vec<&'a str> {
    let mut first_node = None;
    let mut disks = Vec::new();
    for &(_, value) in options.iter().filter(|(name, _)| *name == "device") {
        let (disk, node) = value.split_once('@').unwrap_or((value, ""));
        if node == *first_node.get_or_insert(node) {
            disks.push(disk);
        }
    }
    disks
}

/// Applies `pcs stonith sbd`. `device setup` writes the headers of disks, `enable` replaces all settings of
/// sbd, and `disable` removes them.
fn change_sbd(draft: &mut InputDraft, call: &PcsCall<'_>, verb: &str, words: &[&str]) -> Understood {
    let flags = call.options.iter().map(|(name, value)| (name.trim_start_matches('-'), *value));
    let options: Vec<_> = words.iter().filter_map(|word| pair(word)).chain(flags).collect();
    let value = |name: &str| options.iter().find(|(key, _)| *key == name).map(|(_, value)| *value);
    let disks = sbd_disks(&options);
    if verb == "device" {
        if words.first() == Some(&"setup") {
            for disk in &disks {
                draft.sbd.create(disk, value("watchdog-timeout"), value("msgwait-timeout"));
            }
        }
        return Ok(());
    }
    // `watchdog=PATH@NODE` gives one node its own watchdog, and only one value can be used.
    let paths =
        options.iter().filter(|(name, _)| *name == "watchdog").map(|(_, path)| path.starts_with("/dev/null"));
    if paths.clone().any(|is_off| is_off) && !paths.clone().all(|is_off| is_off) {
        return Err(UnreadSubject::Other);
    }
    draft.sbd.clear();
    draft.cib.set_property("have-watchdog", if verb == "enable" { "true" } else { "false" });
    if verb == "disable" {
        return Ok(());
    }
    let defaults = [
        ("SBD_DELAY_START", "no"),
        ("SBD_PACEMAKER", "yes"),
        ("SBD_STARTMODE", "always"),
        ("SBD_WATCHDOG_TIMEOUT", "5"),
    ];
    let defaults = defaults.into_iter().filter(|(name, _)| value(name).is_none());
    for (name, value) in defaults.chain(options.iter().copied().filter(|(name, _)| name.starts_with("SBD_")))
    {
        draft.sbd.set(name, value);
    }
    draft.sbd.set(
        "SBD_WATCHDOG_DEV",
        value("watchdog").and_then(|path| path.split('@').next()).unwrap_or("/dev/watchdog"),
    );
    if !disks.is_empty() {
        draft.sbd.set("SBD_DEVICE", &disks.join(";"));
    }
    // Without a disk or a quorum device, pcs gives an even number of nodes a tie breaker.
    let needs_tie_breaker = disks.is_empty() && draft.cib.members().count().is_multiple_of(2);
    if needs_tie_breaker
        && let Some(quorum) = &mut draft.corosync.quorum
        && quorum.device.is_none()
    {
        quorum.options.insert("auto_tie_breaker".to_owned(), "1".to_owned());
    }
    Ok(())
}
