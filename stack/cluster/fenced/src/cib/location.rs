//! Location constraints, which decide whether a node may use a device.
//!
//! Each constraint gives a score to a device, or to a group or clone that contains it. A negative sum
//! bans the node. So does the lack of a score in an opt-in cluster, or exclusive discovery on other nodes.

use std::collections::BTreeMap;

use super::document::CibDocument;
use super::nodes::CibNode;
use super::options::ClusterOptions;
use super::resources::{CibResource, KINDS, ResourceRole};
use super::rules::{self, LocationScope, PatternGroups, RuleScope};
use super::score::Score;
use crate::pattern::PosixPattern;
use crate::{ConfigError, ConfigProblem, Element};

/// A location constraint as it applies to one resource.
#[derive(Clone)]
struct LocationConstraint<'a> {
    /// Its position among all constraints.
    position: usize,
    element: &'a Element,
    /// The set that names the resource. Its score and role replace those of the constraint.
    set: Option<&'a Element>,
    groups: PatternGroups,
    /// The error that leaves it uncertain whether the constraint applies to the resource.
    uncertainty: Option<ConfigError>,
}

/// The location constraints by the ids of their resources.
pub(super) struct LocationIndex<'a>(BTreeMap<&'a str, Vec<LocationConstraint<'a>>>);

/// The decision of the constraints on whether a node may use a device.
pub(super) enum LocationVerdict {
    Allowed,
    /// The ids of the constraints with negative scores.
    Banned(Vec<String>),
    NotOptedIn,
}

/// The score that one constraint, or the health of the node, gives to a device or to a resource that contains
/// it.
struct LocationScore<'a> {
    /// The position of the constraint, counted from 1. The health of the node has 0.
    position: usize,
    /// The id of the constraint, or the name of the option for the health.
    source: &'a str,
    /// The position of that resource in the device's lineage, where 0 is the outermost.
    depth: usize,
    score: Score,
    is_exclusive: bool,
}

impl<'a> LocationIndex<'a> {
    /// Reads all location constraints, and files each under the resources that it names directly or by a tag,
    /// template, set or pattern.
    pub(super) fn from_document(document: &CibDocument<'a>, primitives: &[CibResource<'a>]) -> Self {
        let by_template = primitives_by_template(primitives);
        let mut locations = Self(BTreeMap::new());
        for (position, element) in document.entries("constraints", "rsc_location").into_iter().enumerate() {
            let is_in_force = match element.named("lifetime").next() {
                Some(lifetime) => rules::apply(document, lifetime, &RuleScope::default()),
                None => Ok(true),
            };
            if is_in_force == Ok(false) {
                continue;
            }
            let base = LocationConstraint {
                position,
                element,
                set: None,
                groups: PatternGroups::Literal,
                uncertainty: is_in_force.err(),
            };
            locations.add_members(document, &by_template, &base);
            if let Some(pattern) = element.attribute("rsc-pattern") {
                locations.add_pattern(outermost_ids(document).into_iter(), &base, pattern);
            }
        }
        locations
    }

    /// Adds a constraint to the resources that it names in its attribute `rsc` or in its sets.
    fn add_members(
        &mut self,
        document: &CibDocument<'a>,
        by_template: &BTreeMap<&'a str, Vec<&'a str>>,
        base: &LocationConstraint<'a>,
    ) {
        let element = base.element;
        // The id of each resource, with the set that names it.
        let mut members = Vec::new();
        if let Some(reference) = element.attribute("rsc") {
            members
                .extend(expand_reference(document, by_template, reference).into_iter().map(|id| (id, None)));
        }
        for set in element.named("resource_set") {
            match document.resolve(set) {
                Ok(set) => {
                    for reference in ids(set.named("resource_ref")) {
                        let resources = expand_reference(document, by_template, reference);
                        members.extend(resources.into_iter().map(|id| (id, Some(set))));
                    }
                }
                Err(error) => self.add_uncertain(outermost_ids(document).into_iter(), base, &error),
            }
        }

        // Pacemaker drops the rest of a constraint at a member that is no resource.
        let mut uncertainty = base.uncertainty.clone();
        for (id, set) in members {
            if uncertainty.is_none() && KINDS.iter().all(|kind| document.find(kind, id).is_none()) {
                uncertainty = Some(ConfigProblem::BrokenReference(id.to_owned()).in_element(element));
            }
            self.add(id, LocationConstraint { set, uncertainty: uncertainty.clone(), ..base.clone() });
        }
    }

    fn add(&mut self, id: &'a str, constraint: LocationConstraint<'a>) {
        self.0.entry(id).or_default().push(constraint);
    }

    /// Adds a constraint that could not be read to all resources that it might apply to.
    fn add_uncertain(
        &mut self,
        ids: impl Iterator<Item = &'a str>,
        base: &LocationConstraint<'a>,
        error: &ConfigError,
    ) {
        ids.for_each(|id| {
            self.add(id, LocationConstraint { uncertainty: Some(error.clone()), ..base.clone() })
        });
    }

    fn add_pattern(&mut self, ids: impl Iterator<Item = &'a str>, base: &LocationConstraint<'a>, text: &str) {
        let negated = text.strip_prefix('!');
        let pattern = match PosixPattern::new(negated.unwrap_or(text)) {
            Ok(pattern) => pattern,
            Err(error) => {
                return self.add_uncertain(ids, base, &ConfigProblem::from(error).in_element(base.element));
            }
        };
        for id in ids.filter(|id| pattern.is_match(id) == negated.is_none()) {
            let groups = match negated {
                Some(_) => PatternGroups::Literal,
                None => pattern.groups(id).map_or(PatternGroups::Ambiguous, PatternGroups::Matched),
            };
            self.add(id, LocationConstraint { groups, ..base.clone() });
        }
    }

    fn constraints_for(&self, resource: &CibResource<'a>) -> &[LocationConstraint<'a>] {
        resource.element.attribute("id").and_then(|id| self.0.get(id)).map_or(&[], Vec::as_slice)
    }

    /// Returns whether a node may use a device.
    ///
    /// The lineage is the chain from the outermost container to the device, such as clone, group, device.
    /// Neither the device nor its group may have a negative total. If the outermost resource has constraints
    /// with `resource-discovery=exclusive`, one of them must also give this node a score.
    pub(super) fn permission(
        &self,
        document: &CibDocument<'a>,
        options: &ClusterOptions,
        device: &CibResource<'a>,
        node: &CibNode,
    ) -> Result<LocationVerdict, ConfigError> {
        let lineage = device.lineage();
        let scores = self.node_scores(document, options, &lineage, node)?;
        let start = if options.is_symmetric()? { Some(node.score.clone()?) } else { None };
        // The total for the resource at one depth. It is `None` if the cluster is not symmetric and nothing
        // gives a score.
        let total = |depth: usize| -> Result<Option<Score>, ConfigError> {
            let mut total = start;
            for entry in scores.iter().filter(|entry| entry.depth <= depth) {
                let counts = passes_scores(document, &lineage[entry.depth..=depth])?;
                total = Some(total.unwrap_or(Score::ZERO) + if counts { entry.score } else { Score::ZERO });
            }
            Ok(total)
        };
        let depth = lineage.len() - 1;
        let Some(device_score) = total(depth)? else { return Ok(LocationVerdict::NotOptedIn) };
        let is_in_group = depth > 0 && lineage[depth - 1].element.name == "group";
        let group_score = if is_in_group { total(depth - 1)? } else { None };
        if device_score < Score::ZERO || group_score.is_some_and(|score| score < Score::ZERO) {
            let negative = scores.iter().filter(|entry| entry.score < Score::ZERO);
            return Ok(LocationVerdict::Banned(negative.map(|entry| entry.source.to_owned()).collect()));
        }
        // A resource that is probed only on some nodes runs only there.
        let exclusive: Vec<_> =
            self.constraints_for(&lineage[0]).iter().filter(|constraint| constraint.is_exclusive()).collect();
        if exclusive.is_empty() || scores.iter().any(|entry| entry.is_exclusive && entry.depth == 0) {
            return Ok(LocationVerdict::Allowed);
        }
        match exclusive.iter().find_map(|constraint| constraint.uncertainty.clone()) {
            Some(error) => Err(error),
            None => Ok(LocationVerdict::Banned(
                exclusive.iter().map(|constraint| constraint.id().to_owned()).collect(),
            )),
        }
    }

    /// Returns the scores in the order in which Pacemaker adds them up, which matters once a sum is infinite.
    fn node_scores(
        &self,
        document: &CibDocument<'a>,
        options: &ClusterOptions,
        lineage: &[CibResource<'a>],
        node: &CibNode,
    ) -> Result<Vec<LocationScore<'a>>, ConfigError> {
        let mut scores = Vec::new();
        let health = options.health(&node.name, &node.attributes)?;
        if health > Score::ZERO
            || health < Score::ZERO && !lineage[0].flag(document, "allow-unhealthy-nodes", false)?
        {
            let source = "node-health-strategy";
            scores.push(LocationScore { position: 0, source, depth: 0, score: health, is_exclusive: false });
        }
        for (depth, resource) in lineage.iter().enumerate() {
            for constraint in self.constraints_for(resource) {
                let constraint_scores = constraint.scores(document, options, resource, node)?;
                if !constraint_scores.is_empty()
                    && let Some(error) = &constraint.uncertainty
                {
                    return Err(error.clone());
                }
                scores.extend(constraint_scores.into_iter().map(|score| LocationScore {
                    position: constraint.position + 1,
                    source: constraint.id(),
                    depth,
                    score,
                    is_exclusive: constraint.is_exclusive(),
                }));
            }
        }
        scores.sort_by_key(|entry| entry.position);
        scores.reverse();
        Ok(scores)
    }
}

/// Returns the ids of the primitives that use each template.
fn primitives_by_template<'a>(primitives: &[CibResource<'a>]) -> BTreeMap<&'a str, Vec<&'a str>> {
    let mut by_template: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for primitive in primitives {
        let element = primitive.element;
        if let (Some(template), Some(id)) = (element.attribute("template"), element.attribute("id")) {
            by_template.entry(template).or_default().push(id);
        }
    }
    by_template
}

/// Returns the ids of the resources that a reference to a template, a tag or a resource stands for.
fn expand_reference<'a>(
    document: &CibDocument<'a>,
    by_template: &BTreeMap<&'a str, Vec<&'a str>>,
    id: &'a str,
) -> Vec<&'a str> {
    if document.find("template", id).is_some() {
        by_template.get(id).cloned().unwrap_or_default()
    } else if let Some(tag) = document.find("tag", id) {
        ids(tag.named("obj_ref")).collect()
    } else {
        vec![id]
    }
}

/// Returns the ids of the resources that no other resource contains.
fn outermost_ids<'a>(document: &CibDocument<'a>) -> Vec<&'a str> {
    let Some(section) = document.section("resources") else { return Vec::new() };
    ids(section.children.iter()).collect()
}

fn ids<'a>(elements: impl Iterator<Item = &'a Element>) -> impl Iterator<Item = &'a str> {
    elements.filter_map(|element| element.attribute("id"))
}

/// Returns whether the scores of the first resource reach the last. A group gives them only to its first member.
fn passes_scores<'a>(document: &CibDocument<'a>, lineage: &[CibResource<'a>]) -> Result<bool, ConfigError> {
    for (parent, child) in lineage.iter().zip(&lineage[1..]) {
        let is_first =
            parent.element.named("primitive").next().is_some_and(|first| std::ptr::eq(first, child.element));
        if parent.element.name == "group" && !is_first && parent.flag(document, "collocated", true)? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn role(element: &Element) -> Result<Option<ResourceRole>, ConfigError> {
    let invalid = || ConfigProblem::invalid("role", ResourceRole::EXPECTED).in_element(element);
    element.attribute("role").map(|text| ResourceRole::parse(text).ok_or_else(invalid)).transpose()
}

fn fixed_score(element: &Element) -> Result<Option<Score>, ConfigError> {
    let invalid = || ConfigProblem::invalid("score", Score::EXPECTED).in_element(element);
    element.attribute("score").map(|text| Score::parse(text).ok_or_else(invalid)).transpose()
}

impl<'a> LocationConstraint<'a> {
    fn id(&self) -> &'a str {
        self.element.attribute("id").unwrap_or("rsc_location")
    }

    fn is_exclusive(&self) -> bool {
        self.element.attribute("resource-discovery") == Some("exclusive")
    }

    /// Returns the scores for a node: at most one, or one for each rule that holds.
    fn scores(
        &self,
        document: &CibDocument<'a>,
        options: &ClusterOptions,
        resource: &CibResource<'a>,
        node: &CibNode,
    ) -> Result<Vec<Score>, ConfigError> {
        if let Some(name) = self.element.attribute("node") {
            if !name.eq_ignore_ascii_case(&node.name) {
                return Ok(Vec::new());
            }
            let owner = |name| self.set.filter(|set| set.attribute(name).is_some()).unwrap_or(self.element);
            let score = fixed_score(owner("score"))?
                .ok_or_else(|| ConfigProblem::Missing("score").in_element(self.element))?;
            let applies =
                matches!(role(owner("role"))?, None | Some(ResourceRole::Started | ResourceRole::Unpromoted));
            return Ok(if applies { vec![score] } else { Vec::new() });
        }
        if self.element.named("rule").next().is_none() {
            return Err(ConfigProblem::Missing("a node or a rule").in_element(self.element));
        }
        let parameters = &resource.parameters(document, Some(&node.attributes));
        let location =
            LocationScope { parameters, meta: &resource.meta(document, None), groups: &self.groups };
        let scope =
            RuleScope { node: Some(&node.attributes), location: Some(&location), ..RuleScope::default() };
        let mut scores = Vec::new();
        for rule in self.element.named("rule") {
            let rule = document.resolve(rule)?;
            // Pacemaker 2.1.5 has assigned no role at this stage, so even a rule for the role Started does not count.
            if matches!(role(rule)?, None | Some(ResourceRole::Unpromoted))
                && rules::holds(document, rule, &scope)?
            {
                scores.push(self.rule_score(options, rule, node)?);
            }
        }
        Ok(scores)
    }

    fn rule_score(
        &self,
        options: &ClusterOptions,
        rule: &Element,
        node: &CibNode,
    ) -> Result<Score, ConfigError> {
        if let Some(score) = fixed_score(rule)? {
            return Ok(score);
        }
        let name = rule
            .attribute("score-attribute")
            .ok_or_else(|| ConfigProblem::Missing("score").in_element(rule))?;
        let name = self.groups.expand(name).map_err(|problem| problem.in_element(rule))?;
        let Some(value) = node.attributes.get(&name)? else { return Ok(Score::BAN) };
        let invalid =
            || ConfigProblem::invalid(&format!("the attribute {name:?} of {}", node.name), Score::EXPECTED);
        options.score(value)?.ok_or_else(|| invalid().in_element(rule))
    }
}
