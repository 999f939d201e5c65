//! Applies the statements of `crm configure`.

use fencelab_cib::Element;
use regex::regex;

use crate::gaps::ConfigPart;
use crate::input::cib::{child_mut, location, nvpair, primitive, set_pair, set_value};
use crate::input::draft::{InputDraft, Understood, UnreadSubject};
use crate::input::relations::Relation;
use crate::input::words::{file_name, pair};
use crate::input::{commands, harmless, rule};
use crate::level_nodes::LevelNodes;

/// Applies a statement. Those that have no bearing on fencing or services, such as alerts, are skipped.
pub(super) fn read(draft: &mut InputDraft, words: &[&str]) -> Understood {
    if let Some(relation) = words.first().and_then(|keyword| Relation::from_keyword(keyword)) {
        // A statement replaces an earlier one with its id.
        draft.cib.section_mut("constraints").children.retain(|old| Some(&old.get("id")) != words.get(1));
        relation.read_crm(draft, &words[1..]);
        return Ok(());
    }

    match *words {
        [kind @ ("primitive" | "rsc_template"), id, agent, ref rest @ ..] => {
            let mut resource = match agent.strip_prefix('@') {
                Some(template) => Element::new("primitive").with("id", id).with("template", template),
                None => primitive(id, agent),
            };
            if kind == "rsc_template" {
                "template".clone_into(&mut resource.name);
            }
            let (is_read, is_device) = (add_sets(&mut resource, rest), draft.cib.is_device(&resource));
            draft.put_resource(resource);
            if !is_read && is_device {
                return Err(UnreadSubject::Device(id.to_owned()));
            }
            if !is_read {
                draft.note_skipped_placement();
            }
        }
        ["primitive", ..] => return Err(UnreadSubject::Part(ConfigPart::Devices)),
        [kind @ ("group" | "clone" | "ms" | "master"), id, ref rest @ ..] => {
            let (members, sets) = rest.split_at(rest.iter().take_while(|word| !begins_set(word)).count());
            let kind = if kind == "ms" { "master" } else { kind };
            if !add_sets(draft.wrap(kind, id, members), sets) {
                draft.note_skipped_placement();
            }
        }
        ["node", ref rest @ ..] => return read_node(draft, rest),
        ["property", ref rest @ ..] => return read_properties(draft, rest),
        [section @ ("rsc_defaults" | "op_defaults"), ref rest @ ..] if !rest.contains(&"rule") => {
            read_defaults(draft, section, rest);
        }
        ["location", id, ref rest @ ..] => {
            let constraint = read_location(rest).ok_or(UnreadSubject::Part(ConfigPart::Constraints))?;
            draft.put_location(constraint.with("id", id));
        }
        ["fencing_topology", ref rest @ ..] => read_topology(draft, rest),
        ["tag", id, ref members @ ..] => {
            let members = members.iter().map(|id| Element::new("obj_ref").with("id", id));
            draft
                .cib
                .put("tags", Element::new("tag").with("id", id.trim_end_matches(':')).with_children(members));
        }
        ["delete", ref ids @ ..] => return commands::remove(draft, ids),
        ["set", path, value] => {
            let (id, name) = path.split_once('.').ok_or(UnreadSubject::Other)?;
            if !name.contains('.') {
                return commands::update(draft, id, "instance_attributes", &[(name, value)]);
            }
            draft.note_skipped_placement();
        }
        ["load", "update", file] if draft.shown_files.contains(file_name(file)) => {}
        ["rsc_defaults" | "op_defaults" | "rsc_ticket" | "bundle" | "monitor", ..] => {
            draft.note_skipped_placement();
        }
        [keyword, ..] if !harmless::is_statement(keyword) => return Err(UnreadSubject::Other),
        _ => {}
    }
    Ok(())
}

/// Reads `[ID: | $id=ID] NAME=VALUE…`. Without an id, the values replace those in any set.
fn read_defaults(draft: &mut InputDraft, section: &str, words: &[&str]) {
    // Guides often leave the colon after the id out.
    let first = words.first().copied().unwrap_or_default();
    let id = first
        .strip_prefix("$id=")
        .or(Some(first.trim_end_matches(':')).filter(|id| fencelab_cib::is_name(id)));
    for word in &words[usize::from(id.is_some())..] {
        match (pair(word).filter(|(name, _)| !name.starts_with('$')), id) {
            (Some((name, value)), Some(id)) => set_pair(draft.cib.defaults_mut(section, id), name, value),
            (Some((name, value)), None) => {
                set_value(draft.cib.section_mut(section), "meta_attributes", name, value)
            }
            (None, _) => draft.note_skipped_placement(),
        }
    }
}

fn begins_set(word: &str) -> bool {
    ["params", "attributes", "meta", "utilization", "op", "operations"].contains(&word) || word.contains('=')
}

/// Adds the sets and operations of a resource or node, and returns whether all words were understood.
///
/// The words look like `params ip=192.0.2.1 op monitor interval=60s meta target-role=Stopped`.
fn add_sets(owner: &mut Element, words: &[&str]) -> bool {
    /// Where the following pairs belong.
    #[derive(Clone, Copy, Eq, PartialEq)]
    enum Place {
        Start,
        Set,
        Operation,
        /// In the set of this kind of the last operation.
        OperationSet(&'static str),
        /// On the list of operations itself.
        Operations,
    }
    let mut place = Place::Start;
    let mut is_read = true;
    let mut rest = words.iter().copied();
    while let Some(word) = rest.next() {
        match (word, pair(word), place) {
            ("params" | "attributes" | "meta" | "utilization", ..) => {
                owner.children.push(Element::new(match word {
                    "meta" => "meta_attributes",
                    "utilization" => word,
                    _ => "instance_attributes",
                }));
                place = Place::Set;
            }
            ("op", ..) => {
                let operation = Element::new("op").with("name", rest.next().unwrap_or_default());
                child_mut(owner, "operations").children.push(operation);
                place = Place::Operation;
            }
            ("operations", ..) => place = Place::Operations,
            ("op_params", ..) => place = Place::OperationSet("instance_attributes"),
            ("op_meta", ..) => place = Place::OperationSet("meta_attributes"),
            (_, Some(("description", _)), Place::Start) | (_, Some(("$id", _)), _) => {}
            (_, Some(("$id-ref", id)), Place::Operations) => child_mut(owner, "operations").set("id-ref", id),
            (_, Some((name, value)), Place::OperationSet(kind)) if !name.starts_with('$') => {
                match child_mut(owner, "operations").children.last_mut() {
                    Some(operation) => set_value(operation, kind, name, value),
                    None => is_read = false,
                }
            }
            (_, Some((name, value)), Place::Operation) => {
                // An option of the device is misplaced after `op`.
                is_read &= !name.starts_with("pcmk_");
                if let Some(operation) = child_mut(owner, "operations").children.last_mut() {
                    operation.set(name, value);
                }
            }
            (_, Some((name, value)), Place::Start | Place::Set) if !name.starts_with('$') => {
                // The keyword of the first set may be left out.
                if place == Place::Start {
                    owner.children.push(Element::new("instance_attributes"));
                }
                place = Place::Set;
                if let Some(set) = owner.children.last_mut() {
                    set.children.push(nvpair(name, value));
                }
            }
            (_, None, Place::Set) if score(word).is_some() => {
                if let (Some(set), Some(score)) = (owner.children.last_mut(), score(word)) {
                    set.set("score", score);
                }
            }
            _ => is_read = false,
        }
    }
    is_read
}

/// Reads a score with its colon, such as `-inf:`.
pub(in crate::input) fn score(word: &str) -> Option<String> {
    let (_, [sign, size]) = regex!(r"^([+-]?)(\d+|(?i:inf|infinity|mandatory)):$").captures(word)?.extract();
    let size = if size.starts_with(|first: char| first.is_ascii_digit()) { size } else { "INFINITY" };
    Some(format!("{}{size}", sign.trim_start_matches('+')))
}

/// Reads `[ID: | $id=ID] NAME[:remote] [attributes NAME=VALUE…]`.
fn read_node(draft: &mut InputDraft, words: &[&str]) -> Understood {
    let explicit_id = words.first().and_then(|word| word.strip_suffix(':').or(word.strip_prefix("$id=")));
    let [name, sets @ ..] = &words[usize::from(explicit_id.is_some())..] else {
        return Err(UnreadSubject::Part(ConfigPart::Nodes));
    };
    let (name, kind) = name.split_once(':').unwrap_or((name, ""));
    let node = draft.cib.node_mut(name);
    if let Some(id) = explicit_id {
        node.set("id", id);
    }
    if ["ping", "remote"].contains(&kind) {
        node.set("type", kind);
    }
    node.children.clear();
    if add_sets(node, sets) { Ok(()) } else { Err(UnreadSubject::Part(ConfigPart::NodeAttributes)) }
}

/// Reads `[ID: | $id=ID] NAME=VALUE…`. A set with a rule is not applied, and counts as unread.
fn read_properties(draft: &mut InputDraft, words: &[&str]) -> Understood {
    let explicit_id = words.first().and_then(|word| word.strip_prefix("$id=").or(word.strip_suffix(':')));
    let words = &words[usize::from(explicit_id.is_some())..];
    let is_plain = words.iter().all(|word| pair(word).is_some());
    if !words.contains(&"rule") {
        for (name, value) in words.iter().filter_map(|word| pair(word)) {
            draft.cib.set_property_in(explicit_id.unwrap_or_default(), name, value);
        }
    }
    if is_plain { Ok(()) } else { Err(UnreadSubject::Part(ConfigPart::Properties)) }
}

/// Reads what follows the id of a location constraint: the resources, any options, and then either
/// `SCORE: NODE` or rules that each begin with `rule`. The resources are `ID`, `/PATTERN/` or `{ ID… }`.
fn read_location(words: &[&str]) -> Option<Element> {
    let (mut constraint, rest) = match *words {
        ["{", ref rest @ ..] => {
            let (members, rest) = rest.split_at(rest.iter().position(|word| *word == "}")?);
            if members.iter().any(|id| id.contains([':', '=', '(', '['])) {
                return None;
            }
            let members = members.iter().map(|id| Element::new("resource_ref").with("id", id));
            (
                Element::new("rsc_location")
                    .with_children([Element::new("resource_set").with_children(members)]),
                &rest[1..],
            )
        }
        [resource, ref rest @ ..] => {
            match resource.strip_prefix('/').and_then(|inner| inner.strip_suffix('/')) {
                Some(pattern) => (location(pattern, true, None), rest),
                None => (location(resource, false, None), rest),
            }
        }
        [] => return None,
    };
    let mut parts = rest.split(|word| *word == "rule");
    let (options, head): (Vec<&str>, Vec<&str>) = parts.next()?.iter().partition(|word| word.contains('='));
    options.into_iter().filter_map(pair).for_each(|(name, value)| constraint.set(name, value));
    for part in parts {
        constraint.children.push(read_rule(part)?);
    }
    match head[..] {
        [first, node] => Some(constraint.with("score", score(first)?).with("node", node)),
        [] if constraint.named("rule").next().is_some() => Some(constraint),
        _ => None,
    }
}

/// Reads `[$id=ID] [$role=ROLE] [SCORE: | ATTRIBUTE:] EXPRESSION`.
fn read_rule(words: &[&str]) -> Option<Element> {
    let (options, rest) = words.split_at(words.iter().take_while(|word| word.starts_with('$')).count());
    let weight = rest.first().filter(|word| word.ends_with(':'));
    let expression: Vec<_> =
        rest[usize::from(weight.is_some())..].iter().map(|word| (*word).to_owned()).collect();
    let mut rule = rule::read(&expression);
    for option in options {
        let (name, value) = pair(option).filter(|(name, _)| ["$id", "$role"].contains(name))?;
        rule.set(&name[1..], value);
    }
    Some(match weight.map(|word| score(word).ok_or(word.trim_end_matches(':'))) {
        Some(Ok(score)) => rule.with("score", score),
        Some(Err(attribute)) => rule.with("score-attribute", attribute),
        None => rule.with("score", "INFINITY"),
    })
}

/// Replaces all levels by those of a statement such as `n1: bmc pdu1,pdu2 pattern:n[23] pdu1`.
///
/// A word with a colon names a target, and each word after it is the next level of that target. Levels before
/// the first target are for all nodes.
fn read_topology(draft: &mut InputDraft, words: &[&str]) {
    draft.cib.clear_levels();
    draft.show(&[ConfigPart::Levels]);
    let mut target = LevelNodes::All;
    let mut index = 0;
    for word in words {
        target = match word.split_once(':') {
            Some((name, "")) => LevelNodes::Name(name.to_owned()),
            Some(("pattern", pattern)) => LevelNodes::Pattern(pattern.trim_end_matches(':').to_owned()),
            Some(("attr", attribute)) => LevelNodes::Attribute(attribute.trim_end_matches(':').to_owned()),
            _ => {
                index += 1;
                draft.cib.put_level(&target, &index.to_string(), word);
                continue;
            }
        };
        index = 0;
    }
}
