//! Primitives with their groups, clones, templates and defaults.

use super::document::CibDocument;
use super::options::parse_boolean;
use super::rules::RuleScope;
use super::values::AttributeValues;
use crate::{ConfigError, ConfigProblem, Element};

pub(super) const KINDS: [&str; 5] = ["primitive", "group", "clone", "master", "bundle"];

/// A resource with the resources that contain it.
#[derive(Clone)]
pub(super) struct CibResource<'a> {
    pub(super) element: &'a Element,
    /// The resources that contain it, the outermost first.
    parents: Vec<&'a Element>,
    template: Option<&'a Element>,
}

/// Returns all primitives in the order of the document.
pub(super) fn primitives<'a>(document: &CibDocument<'a>) -> Vec<CibResource<'a>> {
    fn collect<'a>(
        document: &CibDocument<'a>,
        owner: &'a Element,
        parents: &[&'a Element],
    ) -> Vec<CibResource<'a>> {
        let mut primitives = Vec::new();
        for element in owner.children.iter().filter(|child| KINDS.contains(&child.name.as_str())) {
            if element.name == "primitive" {
                let template = element.attribute("template").and_then(|id| document.find("template", id));
                primitives.push(CibResource { element, parents: parents.to_vec(), template });
            } else {
                primitives.extend(collect(document, element, &[parents, &[element]].concat()));
            }
        }
        primitives
    }
    document.section("resources").map_or_else(Vec::new, |section| collect(document, section, &[]))
}

impl<'a> CibResource<'a> {
    /// Returns the element that has the class and the type.
    pub(super) fn agent(&self) -> Result<&'a Element, ConfigError> {
        match (self.template, self.element.attribute("template")) {
            (None, Some(id)) => Err(ConfigProblem::BrokenReference(id.to_owned()).in_element(self.element)),
            (template, _) => Ok(template.unwrap_or(self.element)),
        }
    }

    /// Returns the resources that contain this one, from the outermost, and then this one.
    pub(super) fn lineage(&self) -> Vec<Self> {
        let parent = |(depth, element): (usize, &&'a Element)| Self {
            element,
            parents: self.parents[..depth].to_vec(),
            template: None,
        };
        self.parents.iter().enumerate().map(parent).chain([self.clone()]).collect()
    }

    /// Adds the sets of this resource and its template, then those of its parents, and then the defaults.
    fn inherit(
        &self,
        document: &CibDocument<'a>,
        kind: &'static str,
        scope: &RuleScope<'_>,
        values: &mut AttributeValues,
    ) {
        let own_sets = self.template.into_iter().chain([self.element]).flat_map(|owner| owner.named(kind));
        values.add_sets(document, own_sets, scope);
        for owner in self.parents.iter().rev().copied().chain(document.section("rsc_defaults")) {
            values.add_sets(document, owner.named(kind), scope);
        }
    }

    pub(super) fn parameters(
        &self,
        document: &CibDocument<'a>,
        node: Option<&AttributeValues>,
    ) -> AttributeValues {
        let mut values = AttributeValues::default();
        self.inherit(
            document,
            "instance_attributes",
            &RuleScope { node, ..RuleScope::default() },
            &mut values,
        );
        values
    }

    /// Returns the meta attributes. Pacemaker reads them without a node first, so rules about nodes can only add names.
    pub(super) fn meta(&self, document: &CibDocument<'a>, node: Option<&AttributeValues>) -> AttributeValues {
        let agent = self.template.unwrap_or(self.element);
        let mut values = AttributeValues::default();
        values.fill("id", Ok(self.element.attribute("id")));
        for (name, value) in &agent.attributes {
            values.fill(name, Ok(Some(value)));
        }
        let scope = RuleScope { agent: Some(agent), ..RuleScope::default() };
        self.inherit(document, "meta_attributes", &scope, &mut values);
        if node.is_some() {
            self.inherit(document, "meta_attributes", &RuleScope { node, ..scope }, &mut values);
        }
        values
    }

    /// Returns a meta attribute that is true or false.
    pub(super) fn flag(
        &self,
        document: &CibDocument<'a>,
        name: &str,
        default: bool,
    ) -> Result<bool, ConfigError> {
        let value = self.meta(document, None).get(name)?.map_or(Some(default), parse_boolean);
        value.ok_or_else(|| ConfigProblem::invalid(name, "true or false").in_element(self.element))
    }

    /// Returns whether the `target-role` keeps the resource from running.
    pub(super) fn is_disabled(&self, document: &CibDocument<'a>) -> Result<bool, ConfigError> {
        let meta = self.meta(document, None);
        let Some(role) = meta.get("target-role")? else { return Ok(false) };
        match ResourceRole::parse(role) {
            Some(ResourceRole::Started | ResourceRole::Promoted) => Ok(false),
            Some(ResourceRole::Stopped) => Ok(true),
            // This role counts as disabled only within a promotable clone.
            Some(ResourceRole::Unpromoted) => {
                let top = &self.lineage()[0];
                Ok(top.element.name == "master"
                    || top.element.name == "clone" && top.flag(document, "promotable", false)?)
            }
            None => {
                Err(ConfigProblem::invalid("target-role", ResourceRole::EXPECTED).in_element(self.element))
            }
        }
    }
}

/// The role of a resource.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum ResourceRole {
    Stopped,
    Started,
    Unpromoted,
    Promoted,
}

impl ResourceRole {
    pub(super) const EXPECTED: &str = "Started, Stopped, Promoted or Unpromoted";

    pub(super) fn parse(text: &str) -> Option<Self> {
        match text.to_lowercase().as_str() {
            "stopped" => Some(Self::Stopped),
            "started" | "default" => Some(Self::Started),
            "unpromoted" | "slave" => Some(Self::Unpromoted),
            "promoted" | "master" => Some(Self::Promoted),
            _ => None,
        }
    }
}
