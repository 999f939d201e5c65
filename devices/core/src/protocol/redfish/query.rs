//! The query parameters `$select`, `$expand` and `only` (DMTF DSP0266, 7.3), as far as a service announces them.

use percent_encoding::percent_decode_str;
use serde_json::{Map, Value};

use super::actions::POWER_STATE;
use super::address::{self, ROOT, ResourceTree};

const FEATURES: &str = "ProtocolFeaturesSupported";
/// The deepest expansion. Resources link to each other, so an answer grows with each level.
const LEVELS_MAX: u64 = 3;

/// What a client has asked for.
#[derive(Debug, Default)]
pub(super) struct Query {
    /// The paths of the wanted properties, such as `Boot/BootOrder`.
    select: Option<Vec<String>>,
    expand: Option<Expansion>,
}

/// The links that are replaced by their resources.
#[derive(Clone, Copy, Debug)]
struct Expansion {
    inside_links: bool,
    outside_links: bool,
    levels: u64,
}

fn parameters(target: &str) -> impl Iterator<Item = (String, String)> {
    let query = target.split_once('?').map_or("", |(_, query)| query);
    query.split('&').map(|parameter| {
        let (name, value) = parameter.split_once('=').unwrap_or((parameter, ""));
        [name, value].map(|text| percent_decode_str(text).decode_utf8_lossy().into_owned()).into()
    })
}

fn features(tree: &ResourceTree) -> &Value {
    tree.get(ROOT).map_or(&Value::Null, |root| &root[FEATURES])
}

/// Makes a recorded root announce only what the emulator does.
pub(super) fn limit_features(root: &mut Value) {
    let Some(Value::Object(features)) = root.get_mut(FEATURES) else { return };
    features.retain(|name, _| ["SelectQuery", "ExpandQuery", "OnlyMemberQuery"].contains(&name.as_str()));
    if let Some(levels) = features.get_mut("ExpandQuery").and_then(|expand| expand.get_mut("MaxLevels")) {
        *levels = levels.as_u64().unwrap_or(1).min(LEVELS_MAX).into();
    }
}

/// Returns the only member of the collection at `path`, if the target asks for that member.
pub(super) fn only_member(tree: &ResourceTree, target: &str, path: &str) -> Option<String> {
    if !target.ends_with("?only") || features(tree)["OnlyMemberQuery"] != true {
        return None;
    }
    let [member] = address::linked(tree.get(path)?, "/Members").try_into().ok()?;
    Some(member)
}

/// Returns whether a target selects only properties other than the power.
pub(super) fn leaves_out_power(target: &str) -> bool {
    parameters(target).any(|(name, value)| {
        name == "$select" && value.split(',').all(|it| ![POWER_STATE, "*"].contains(&it.trim()))
    })
}

impl Query {
    /// Parses the query of a target. The error is the status with which the service refuses it.
    pub(super) fn parse(target: &str, is_read: bool, tree: &ResourceTree) -> Result<Self, u16> {
        let features = features(tree);
        let mut query = Self::default();
        for (name, value) in parameters(target) {
            match name.as_str() {
                "only" | "excerpt" if !value.is_empty() || !is_read => return Err(400),
                "$select" if features["SelectQuery"] == true => {
                    if value.is_empty() || !is_read {
                        return Err(400);
                    }
                    query.select = Some(value.split(',').map(|path| path.trim().to_owned()).collect());
                }
                "$expand" if features["ExpandQuery"].is_object() => {
                    let expansion = Expansion::parse(&value, &features["ExpandQuery"]).filter(|_| is_read);
                    query.expand = Some(expansion.ok_or(400_u16)?);
                }
                _ if name.starts_with('$') => return Err(501),
                _ => {}
            }
        }
        Ok(query)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.select.is_none() && self.expand.is_none()
    }

    pub(super) fn expands(&self) -> bool {
        self.expand.is_some()
    }

    /// Expands and reduces a resource. `find` returns the resource at an address.
    pub(super) fn apply(&self, resource: &mut Value, find: &dyn Fn(&str) -> Option<Value>) {
        if let Some(expansion) = self.expand {
            expansion.apply(resource, false, find);
        }
        if let Some(paths) = &self.select {
            select(resource, &Vec::from_iter(paths.iter().map(String::as_str)));
        }
    }
}

impl Expansion {
    /// Parses a value such as `*($levels=1)`, unless the service does not announce it.
    fn parse(text: &str, announced: &Value) -> Option<Self> {
        let (kind, levels) = match text.split_once("($levels=") {
            Some((kind, rest)) if announced["Levels"] == true => {
                (kind, rest.strip_suffix(')')?.parse().ok()?)
            }
            _ => (text, 1),
        };
        let (feature, inside_links, outside_links) = match kind {
            "*" => ("ExpandAll", true, true),
            "~" => ("Links", true, false),
            "." => ("NoLinks", false, true),
            _ => return None,
        };
        let most = announced["MaxLevels"].as_u64().unwrap_or(1).min(LEVELS_MAX);
        (announced[feature] == true && (1..=most).contains(&levels)).then_some(Self {
            inside_links,
            outside_links,
            levels,
        })
    }

    fn apply(self, value: &mut Value, is_in_links: bool, find: &dyn Fn(&str) -> Option<Value>) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| self.apply(item, is_in_links, find)),
            Value::Object(members) => match link_target(members) {
                Some(target) => {
                    let is_wanted = if is_in_links { self.inside_links } else { self.outside_links };
                    let Some(mut resource) = is_wanted.then(|| find(&target)).flatten() else { return };
                    if self.levels > 1 {
                        Self { levels: self.levels - 1, ..self }.apply(&mut resource, false, find);
                    }
                    *value = resource;
                }
                // The links in annotations, such as `@Redfish.Settings`, stay as they are.
                None => {
                    for (name, member) in members.iter_mut().filter(|(name, _)| !name.contains('@')) {
                        self.apply(member, is_in_links || name == "Links", find);
                    }
                }
            },
            _ => {}
        }
    }
}

/// Returns the address that an object links to, if it is nothing but a link to a whole resource.
fn link_target(object: &Map<String, Value>) -> Option<String> {
    let reference = object.get("@odata.id")?.as_str()?;
    (object.len() == 1 && !reference.contains('#')).then(|| address::from_reference(reference))
}

/// Keeps the properties at these paths, their annotations, and what identifies the resource.
fn select(value: &mut Value, paths: &[&str]) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| select(item, paths)),
        Value::Object(members) if !paths.contains(&"*") => members.retain(|name, member| {
            let property = name.split('@').next().unwrap_or_default();
            if name.starts_with("@odata.") || paths.contains(&property) || paths.contains(&name.as_str()) {
                return true;
            }
            let inner = Vec::from_iter(paths.iter().filter_map(|path| address::below(path, name)));
            select(member, &inner);
            !inner.is_empty()
        }),
        _ => {}
    }
}
