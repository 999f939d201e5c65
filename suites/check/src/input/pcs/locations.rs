//! Reads location constraints as pcs prints them: grouped by resource up to 0.11.5, and as sentences since.
//!
//! ```text
//! Resource: bmc
//!   Disabled on: n2 (score:-INFINITY) (id:not-n2)
//!   Constraint: away
//!     Rule: score=-INFINITY (id:away-rule)
//!       Expression: #uname eq n1 (id:away-name)
//!
//! resource 'bmc' avoids node 'n2' with score INFINITY (id: not-n2)
//! ```

use fencelab_cib::Element;
use regex::regex;

use crate::input::cib::location;
use crate::input::draft::{InputDraft, Understood};
use crate::input::{rule, words};

/// Rules are not nested deeper than this.
const DEPTH_MAX: usize = 8;

/// The state between the lines of a list of constraints.
#[derive(Default)]
pub(super) struct LocationListing {
    /// The resource of the following constraints, and whether it is a pattern.
    resource: Option<(String, bool)>,
    constraint: Option<Element>,
    /// The rules that further lines may belong to, from the outermost, each with its indentation.
    rules: Vec<(usize, Element)>,
}

impl LocationListing {
    pub(super) fn finish(mut self, draft: &mut InputDraft) {
        self.begin(draft, None);
    }

    /// Ends the constraint, and begins the next.
    fn begin(&mut self, draft: &mut InputDraft, next: Option<Element>) {
        while !self.rules.is_empty() {
            self.close_rule();
        }
        if let Some(constraint) = std::mem::replace(&mut self.constraint, next) {
            draft.cib.put_location(constraint);
        }
    }

    fn close_rule(&mut self) {
        let Some((_, rule)) = self.rules.pop() else { return };
        if let Some(owner) = self.rules.last_mut().map(|(_, outer)| outer).or(self.constraint.as_mut()) {
            owner.children.push(rule);
        }
    }

    pub(super) fn read_line(
        &mut self,
        draft: &mut InputDraft,
        indent: usize,
        text: &str,
    ) -> Option<Understood> {
        let sentence = regex!(
            r"^(?:(?<role>\w+) )?resource (?<pattern>pattern )?'(?<id>.+?)'(?: (?<verb>prefers|avoids) node '(?<node>.+?)' with score (?<score>\S+))?(?: \(|$)"
        );
        let on_node = regex!(r"^(?:(?:En|Dis)abled on|Node): (\S+) \(score: ?([^)]+)\)");
        if let Some(found) = sentence.captures(text) {
            let sign =
                if found.name("verb").is_some_and(|verb| verb.as_str() == "avoids") { "-" } else { "" };
            let score = found.name("score").map(|score| format!("{sign}{}", score.as_str()));
            let node = found.name("node").map(|node| node.as_str()).zip(score.as_deref());
            let constraint = location(&found["id"], found.name("pattern").is_some(), node);
            let role = found.name("role").map_or("", |role| role.as_str());
            self.begin(draft, Some(with_notes(constraint.with("role", role), text)));
        } else if let Some(found) = regex!(r"^Resource( pattern)?:(?: (\S+))?$").captures(text) {
            self.begin(draft, None);
            // For a constraint on a set, the resources are not printed.
            self.resource = found.get(2).map(|id| (id.as_str().to_owned(), found.get(1).is_some()));
        } else if let Some(found) = on_node.captures(text) {
            let (id, is_pattern) = self.resource.as_ref()?;
            let constraint = location(id, *is_pattern, Some((&found[1], &found[2])));
            self.begin(draft, Some(with_notes(constraint, text)));
        } else if let Some(found) = regex!(r"^Constraint: (\S+)").captures(text) {
            let (id, is_pattern) = self.resource.as_ref()?;
            let constraint = location(id, *is_pattern, None).with("id", &found[1]);
            self.begin(draft, Some(with_notes(constraint, text)));
        } else if let Some(value) = text.strip_prefix("resource-discovery=") {
            self.constraint.as_mut()?.set("resource-discovery", value);
        } else if !["Enabled on:", "Disabled on:", "Rules:"].contains(&text) {
            self.read_rule(indent, text)?;
            let last = self.rules.last().and_then(|(_, rule)| rule.children.last());
            // pcs does not print the ids of the nodes.
            if last.is_some_and(|it| rule::has_unread(it) || it.get("attribute") == "#id") {
                draft.note_skipped_placement();
            }
        }
        Some(Ok(()))
    }

    fn read_rule(&mut self, indent: usize, text: &str) -> Option<()> {
        let line = regex!(r"^(Rule|Expression|Date Spec|Duration): *(.*?) *(?:\(id: ?[^)]*\))?$");
        let (_, [label, rest]) = line.captures(text)?.extract();
        self.constraint.as_ref()?;
        // The rules that are indented at least as far as this line end here. But the outermost one stays open
        // for an expression, so that this still finds its rule if the indentation is lost.
        let kept = usize::from(label != "Rule");
        while self.rules.len() > kept
            && self.rules.last().is_some_and(|(rule_indent, _)| *rule_indent >= indent)
        {
            self.close_rule();
        }
        if label == "Rule" {
            let options = rest.split(' ').filter_map(words::pair);
            let rule = options.fold(Element::new("rule"), |rule, (name, value)| rule.with(name, value));
            if self.rules.len() >= DEPTH_MAX {
                return None;
            }
            self.rules.push((indent, rule));
        } else {
            // Without words, a date or a duration becomes an expression that is not understood.
            let words =
                if label == "Expression" { words::split(rest).unwrap_or_default() } else { Vec::new() };
            let words: Vec<_> = words.iter().map(String::as_str).collect();
            let (_, innermost) = self.rules.last_mut()?;
            innermost.children.push(rule::expression(&words));
        }
        Some(())
    }
}

/// Adds the attributes that a line has in parentheses.
fn with_notes(constraint: Element, text: &str) -> Element {
    let notes = regex!(r"\((id|role|resource-discovery)[:=] ?([^)]+)\)").captures_iter(text);
    notes.fold(constraint, |constraint, note| constraint.with(&note[1], &note[2]))
}
