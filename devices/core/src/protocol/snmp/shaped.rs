//! Applies a shape to an SNMP endpoint: another number of plugs, other plug names, or a banner.

use std::collections::{HashMap, HashSet};

use toml::Spanned;

use super::written::{RawSnmpFace, RawSnmpObject};
use crate::shape::{BannerKind, NamingScheme, is_word};
use crate::spec::pattern::{PatternInput, PlugPattern};
use crate::spec::text::WordOrNumber;

/// The endings of the names of objects that describe the device, for any vendor.
const DESCRIBING: [&str; 6] = ["Descr", "Description", "Name", "Location", "Contact", "Label"];

/// Adapts the objects to another set of plugs.
pub(super) fn resize(
    snmp: &mut RawSnmpFace,
    before: &[Vec<String>],
    after: &[Vec<String>],
) -> Result<(), String> {
    if !snmp.answers.is_empty() {
        return Err(
            "it has recorded answers, which are about the plugs that the recorded device had".to_owned()
        );
    }
    snmp.is_resized = true;
    for (before, after) in before.iter().zip(after) {
        extend(&mut snmp.object, before, after)?;
    }
    let remaining: HashSet<&str> = after.iter().flatten().map(String::as_str).collect();
    for object in &mut snmp.object {
        if let Some(plugs) = &mut object.get_mut().plugs {
            plugs.retain(|plug| remaining.contains(plug.get_ref().as_str()));
        }
    }
    // An object is removed if all its plugs are gone.
    snmp.object.retain(|object| object.get_ref().plugs.as_ref().is_none_or(|plugs| !plugs.is_empty()));
    Ok(())
}

/// Adds the new plugs of a range. If the objects with one identifier together cover the range, the one with
/// the last plug gets them, so that the last bank grows.
fn extend(objects: &mut [Spanned<RawSnmpObject>], before: &[String], after: &[String]) -> Result<(), String> {
    let Some(added) = after.get(before.len()..).filter(|added| !added.is_empty()) else { return Ok(()) };
    let range: HashSet<&str> = before.iter().map(String::as_str).collect();
    // For each identifier, this collects the plugs of the range that its objects list, and the object that
    // lists the last one. An object without a list has all plugs anyway.
    let mut found: HashMap<String, (HashSet<String>, Option<usize>)> = HashMap::new();
    for (index, object) in objects.iter().enumerate() {
        let object = object.get_ref();
        for plug in object.plugs.iter().flatten().map(Spanned::get_ref) {
            if !range.contains(plug.as_str()) {
                continue;
            }
            let (plugs, last) = found.entry(object.oid.get_ref().clone()).or_default();
            plugs.insert(plug.clone());
            if before.last() == Some(plug) {
                *last = Some(index);
            }
        }
    }
    for (oid, (plugs, last)) in found {
        let last =
            if plugs.len() == range.len() { last.and_then(|index| objects.get_mut(index)) } else { None };
        let Some(last) = last else {
            return Err(format!("{oid} is only of some plugs; what the new ones have is not described"));
        };
        let last_plugs = last.get_mut().plugs.get_or_insert_default();
        // A new name gets the position of the list, for errors.
        let span = last_plugs.first().map_or(0..0, Spanned::span);
        last_plugs.extend(added.iter().map(|name| Spanned::new(span.clone(), name.clone())));
    }
    Ok(())
}

/// Applies a naming scheme to the texts that name plugs. Returns the plugs' own new names, if those change
/// too.
pub(super) fn rename(
    snmp: &mut RawSnmpFace,
    kind: NamingScheme,
    plugs: &[String],
) -> Result<Option<Vec<String>>, String> {
    let indexes: PlugIndexes<'_> =
        plugs.iter().enumerate().map(|(index, plug)| (plug.as_str(), index)).collect();
    let names = kind.generate(plugs);
    let objects = || snmp.object.iter().map(Spanned::get_ref);
    // A plug that is identified by a word can be renamed only if the device reports that word. Otherwise no
    // client could find it.
    let is_identity =
        |object: &RawSnmpObject| template(object).is_some_and(|pattern| is_only_plug_name(&pattern));
    let renames_plugs =
        kind.is_distinct() && plugs.iter().all(|plug| is_word(plug)) && objects().any(is_identity);
    // The columns of a family take their names from `outlet_names`.
    let mut changed = snmp.family.is_some();
    snmp.outlet_names.clone_from(&names);
    for object in &mut snmp.object {
        let object = object.get_mut();
        let is_name = is_name(object, plugs, &indexes) || (renames_plugs && is_identity(object));
        if !is_name {
            continue;
        }
        let chosen = object_plugs(object, &indexes).into_iter().filter_map(|index| names.get(index).cloned());
        object.names = Some(Spanned::new(object.oid.span(), chosen.collect()));
        object.value = None;
        changed = true;
    }
    if !changed {
        return Err("none of its objects holds the names of plugs".to_owned());
    }
    Ok(renames_plugs.then_some(names))
}

/// The index of each plug, by name.
type PlugIndexes<'a> = HashMap<&'a str, usize>;

/// Returns the indexes of an object's plugs, in the object's order.
fn object_plugs(object: &RawSnmpObject, indexes: &PlugIndexes<'_>) -> Vec<usize> {
    match &object.plugs {
        Some(list) => list.iter().filter_map(|plug| indexes.get(plug.get_ref().as_str()).copied()).collect(),
        None => (0..indexes.len()).collect(),
    }
}

/// Returns the pattern of a text that each plug has.
fn template(object: &RawSnmpObject) -> Option<PlugPattern> {
    let is_text = object.kind.as_ref().is_none_or(|kind| kind.get_ref() == "string");
    let is_per_plug = PlugPattern::parse(object.oid.get_ref()).is_ok_and(|oid| !oid.is_constant());
    match object.value.as_ref().map(Spanned::get_ref) {
        Some(WordOrNumber::Word(text)) if is_text && is_per_plug => PlugPattern::parse(text).ok(),
        _ => None,
    }
}

/// Returns whether a pattern is the plug's name and nothing else.
fn is_only_plug_name(pattern: &PlugPattern) -> bool {
    pattern.names_plug() && pattern.texts().next().is_none()
}

/// Returns whether an object holds names: a list of them, or a pattern with a word that gives each plug a
/// different text. A text with a comma is a record of several fields instead.
fn is_name(object: &RawSnmpObject, plugs: &[String], indexes: &PlugIndexes<'_>) -> bool {
    if object.names.is_some() {
        return true;
    }
    let Some(pattern) = template(object) else { return false };
    let has = |wanted: fn(char) -> bool| pattern.texts().any(|text| text.contains(wanted));
    if pattern.is_constant() || !has(char::is_alphabetic) || has(|c| c == ',') {
        return false;
    }
    let mut known = HashSet::new();
    object_plugs(object, indexes).into_iter().all(|index| {
        let plug = plugs.get(index).map_or("", String::as_str);
        let text = pattern.expand(PatternInput { plug, place: index + 1, count: plugs.len() });
        text.is_ok_and(|text| known.insert(text))
    })
}

/// Adds a banner to the texts that describe the device.
pub(super) fn add_banner(snmp: &mut RawSnmpFace, kind: BannerKind) -> Result<(), String> {
    let mut changed = false;
    for object in &mut snmp.object {
        let object = object.get_mut();
        if !is_describing(object) {
            continue;
        }
        if let Some(WordOrNumber::Word(text)) = object.value.as_mut().map(Spanned::get_mut) {
            *text = kind.apply_to(text);
            changed = true;
        }
    }
    if changed { Ok(()) } else { Err("none of its objects describes the device".to_owned()) }
}

/// Returns whether an object is a fixed text whose name says that it describes the device.
fn is_describing(object: &RawSnmpObject) -> bool {
    let is_text = object.kind.as_ref().is_none_or(|kind| kind.get_ref() == "string");
    let is_scalar = PlugPattern::parse(object.oid.get_ref()).is_ok_and(|oid| oid.is_constant());
    let name = object.name.as_ref().map_or("", |name| name.get_ref());
    is_text && is_scalar && object.plugs.is_none() && DESCRIBING.iter().any(|end| name.ends_with(end))
}
