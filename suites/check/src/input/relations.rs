//! Reads orders and colocations. They have no bearing on fencing, but a drill needs them.
//!
//! What is not understood here does not concern a check, and is only noted as skipped.

use fencelab_cib::Element;
use regex::regex;

use super::draft::InputDraft;
use super::words::pair;

const ROLES: [&str; 6] = ["Started", "Stopped", "Promoted", "Unpromoted", "Master", "Slave"];
const ACTIONS: [&str; 4] = ["start", "stop", "promote", "demote"];
const KINDS: [&str; 3] = ["Mandatory", "Optional", "Serialize"];
const OPTIONS: [&str; 12] = [
    "action",
    "id",
    "influence",
    "kind",
    "node-attribute",
    "require-all",
    "role",
    "rsc-role",
    "score",
    "sequential",
    "symmetrical",
    "with-rsc-role",
];

/// A kind of constraint between services.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Relation {
    Colocation,
    Order,
}

/// A resource in a constraint, with its role or action. That is empty for the default.
#[derive(Clone, Copy)]
struct Participant<'a> {
    id: &'a str,
    state: &'static str,
}

impl Relation {
    pub(super) fn from_keyword(keyword: &str) -> Option<Self> {
        match keyword {
            "colocation" | "collocation" => Some(Self::Colocation),
            "order" => Some(Self::Order),
            _ => None,
        }
    }

    /// Applies the words after `pcs constraint colocation` or `pcs constraint order`.
    pub(super) fn read_pcs(self, draft: &mut InputDraft, words: &[&str]) {
        let mut constraint = match words {
            [] | ["show" | "config", ..] => return,
            ["set", ..] => self.pcs_sets(words),
            ["add", rest @ ..] | rest => self.pcs_pair(rest),
        };
        // The command gives each action its own default, and Pacemaker would repeat the first.
        if let Some(order) = constraint.as_mut().filter(|it| it.attribute("then").is_some())
            && order.attribute("then-action").is_none()
        {
            order.set("then-action", "start");
        }
        add(draft, constraint);
    }

    /// Applies the words after the keyword of crmsh: `ID [SCORE:] RESOURCE[:STATE]… [NAME=VALUE]…`.
    pub(super) fn read_crm(self, draft: &mut InputDraft, words: &[&str]) {
        add(draft, self.crm_constraint(words));
    }

    /// Applies a line of `pcs constraint`, such as `start db then start web (kind:Mandatory)`.
    pub(super) fn read_listed(self, draft: &mut InputDraft, text: &str) {
        let text = text.replace("(non-symmetrical)", "symmetrical=false").replace("resource '", "");
        let text = regex!(r"\(([\w-]+)[:=] ?([^)]*)\)").replace_all(&text, "$1=$2").replace('\'', "");
        let words = Vec::from_iter(text.split_whitespace());
        match words[..] {
            ["Resource", "Sets:"] => return,
            ["set", ..] => return add(draft, self.pcs_sets(&words)),
            _ if !words.iter().all(|word| pair(word).is_some()) => return add(draft, self.pcs_pair(&words)),
            _ => {}
        }

        // Newer versions print the options below their constraint.
        let constraints = &mut draft.cib.section_mut("constraints").children;
        let last = constraints.pop_if(|last| last.name == self.element().name);
        add(draft, last.and_then(|last| with_options(last, &words)));
    }

    fn element(self) -> Element {
        match self {
            Self::Colocation => Element::new("rsc_colocation").with("score", "INFINITY"),
            Self::Order => Element::new("rsc_order"),
        }
    }

    /// Returns the role or the action that a word names.
    fn state(self, word: &str) -> Option<&'static str> {
        let states = if self == Self::Colocation { &ROLES[..] } else { &ACTIONS[..] };
        states.iter().copied().find(|state| state.eq_ignore_ascii_case(word))
    }

    /// Returns the constraint between two resources, with the id that pcs would give it.
    fn between(self, first: Participant<'_>, second: Participant<'_>) -> Element {
        let (names, id) = match self {
            Self::Colocation => (
                ["rsc", "rsc-role", "with-rsc", "with-rsc-role"],
                format!("colocation-{}-{}-INFINITY", first.id, second.id),
            ),
            Self::Order => (
                ["first", "first-action", "then", "then-action"],
                format!("order-{}-{}-mandatory", first.id, second.id),
            ),
        };
        let attributes = names.into_iter().zip([first.id, first.state, second.id, second.state]);
        attributes.fold(self.element().with("id", id), |element, (name, value)| element.with(name, value))
    }

    /// Reads `[STATE] ID with|then [STATE] ID [SCORE] [NAME=VALUE]…`.
    fn pcs_pair(self, words: &[&str]) -> Option<Element> {
        let (first, rest) = self.pcs_participant(words)?;
        let (second, options) = match rest {
            ["with" | "then", rest @ ..] => self.pcs_participant(rest)?,
            _ => return None,
        };

        with_options(self.between(first, second), options)
    }

    fn pcs_participant<'a>(self, words: &'a [&'a str]) -> Option<(Participant<'a>, &'a [&'a str])> {
        let (state, rest) = match words.first().and_then(|word| self.state(word)) {
            Some(state) => (state, &words[1..]),
            None => ("", words),
        };
        let (id, rest) = rest.split_first()?;
        fencelab_cib::is_name(id).then_some((Participant { id, state }, rest))
    }

    /// Reads `set ID… [NAME=VALUE]… [set …]… [setoptions NAME=VALUE…]`.
    fn pcs_sets(self, words: &[&str]) -> Option<Element> {
        let mut parts = words.splitn(2, |word| *word == "setoptions");
        let mut constraint = self.element();
        for set in parts.next()?.split(|word| *word == "set").skip(1) {
            let (ids, options) = set.split_at(set.iter().take_while(|word| pair(word).is_none()).count());
            let members = ids.iter().map(|id| Element::new("resource_ref").with("id", id));
            constraint
                .children
                .push(with_options(Element::new("resource_set").with_children(members), options)?);
        }
        with_options(constraint, parts.next().unwrap_or(&[]))
    }

    fn crm_constraint(self, words: &[&str]) -> Option<Element> {
        let (id, rest) = words.split_first()?;
        let score = rest.first().and_then(|word| word.strip_suffix(':'));
        let (options, resources): (Vec<&str>, Vec<&str>) =
            rest[usize::from(score.is_some())..].iter().partition(|word| pair(word).is_some());

        let is_of_set = |word: &&str| word.starts_with("sequential=") || word.starts_with("require-all=");
        let (set_options, options): (Vec<&str>, Vec<&str>) = options.into_iter().partition(is_of_set);

        let constraint = match resources[..] {
            [] | [_] => return None,
            [first, second] if first != "_rsc_set_" && self.is_pair(&set_options) => {
                self.between(self.crm_participant(first)?, self.crm_participant(second)?)
            }
            _ => {
                // With several sets, the place of an option would decide which one it is for.
                let mut sets = self.crm_sets(&resources)?;
                let last = sets.pop().filter(|_| sets.is_empty() || set_options.is_empty())?;
                self.element().with_children(sets).with_children([with_options(last, &set_options)?])
            }
        };
        let constraint = with_options(constraint.with("id", id), &Vec::from_iter(score))?;
        with_options(constraint, &options)
    }

    /// Returns whether two resources with these options mean the same as without a set. In a set, a colocation has the
    /// opposite direction.
    fn is_pair(self, set_options: &[&str]) -> bool {
        set_options.iter().all(|option| self == Self::Order && *option == "sequential=true")
    }

    fn crm_participant(self, word: &str) -> Option<Participant<'_>> {
        let (id, state) = match word.split_once(':') {
            Some((id, state)) => (id, self.state(state)?),
            None => (word, ""),
        };
        fencelab_cib::is_name(id).then_some(Participant { id, state })
    }

    /// Reads `A B ( C D ) [ E F ]`. A bracket or another state begins a new set.
    fn crm_sets(self, words: &[&str]) -> Option<Vec<Element>> {
        let state_name = if self == Self::Colocation { "role" } else { "action" };
        let mut sets = Vec::<Element>::new();
        let mut kind = Element::new("resource_set");
        let mut is_open = false;
        for word in words {
            // crmsh prints `_rsc_set_` before a set of two resources.
            if ["(", "[", ")", "]", "_rsc_set_"].contains(word) {
                kind = Element::new("resource_set")
                    .with("sequential", if ["(", "["].contains(word) { "false" } else { "" })
                    .with("require-all", if *word == "[" { "false" } else { "" });
                is_open = false;
                continue;
            }

            let Participant { id, state } = self.crm_participant(word)?;
            if !is_open || sets.last()?.get(state_name) != state {
                sets.push(kind.clone().with(state_name, state));
                is_open = true;
            }
            sets.last_mut()?.children.push(Element::new("resource_ref").with("id", id));
        }
        Some(sets)
    }
}

/// Adds a constraint, or notes that one was skipped.
fn add(draft: &mut InputDraft, constraint: Option<Element>) {
    let Some(constraint) = constraint else { return draft.note_skipped_placement() };
    draft.cib.section_mut("constraints").children.push(constraint);
}

/// Adds options. A word without a name is the score or the kind.
fn with_options(mut element: Element, words: &[&str]) -> Option<Element> {
    for word in words {
        let (name, value) = pair(word).unwrap_or(("score", word));
        element = match name {
            "score" | "kind" => with_strength(element, value)?,
            _ if OPTIONS.contains(&name) => element.with(name, value),
            _ => return None,
        };
    }
    Some(element)
}

/// Sets the score of a colocation, or the kind of an order. Older orders have a score in place of a kind.
fn with_strength(element: Element, word: &str) -> Option<Element> {
    if let Some(kind) = KINDS.into_iter().find(|kind| kind.eq_ignore_ascii_case(word))
        && element.name == "rsc_order"
    {
        return Some(element.with("kind", kind));
    }

    let score = super::crm::score(&format!("{word}:"))?;
    if element.name == "rsc_order" {
        return Some(element.with("kind", if score == "0" { "Optional" } else { "Mandatory" }));
    }
    let id = element.get("id").strip_suffix("-INFINITY").map(|start| format!("{start}-{score}"));
    let id = id.unwrap_or_else(|| element.get("id").to_owned());
    Some(element.with("score", score).with("id", id))
}

#[cfg(test)]
mod tests {
    use crate::InputReader;

    /// Returns the constraints of a text without their ids, and whether any statement was skipped.
    fn read(text: &str) -> (Vec<String>, bool) {
        let mut reader = InputReader::default();
        reader.add_stream("test", format!("pcs property set a=b\n{text}\n").as_bytes()).unwrap();
        let input = reader.finish().unwrap();

        let cib = input.cib.unwrap();
        let constraints = cib.all("constraints").into_iter().flat_map(|section| &section.children);
        let texts = constraints.map(|constraint| {
            let mut constraint = constraint.clone().with("id", "");
            constraint.attributes.sort();
            constraint.to_string()
        });
        (texts.collect(), !input.gaps.unapplied.is_empty())
    }

    #[test]
    fn all_tools_give_the_same_colocation() {
        let expected =
            r#"<rsc_colocation rsc="ip" score="-INFINITY" with-rsc="db" with-rsc-role="Promoted"/>"#;
        for text in [
            "pcs constraint colocation add ip with promoted db -INFINITY",
            "pcs constraint colocation add ip with db score=-INFINITY with-rsc-role=Promoted",
            "crm configure colocation apart -inf: ip db:Promoted",
            "colocation apart -inf: ip db:Promoted",
            "Colocation Constraints:\n  ip with db (score:-INFINITY) (with-rsc-role:Promoted) (id:apart)",
            "Colocation Constraints:\n  resource 'ip' with Promoted resource 'db' (id: apart)\n    score=-INFINITY",
        ] {
            assert_eq!(read(text), (vec![expected.to_owned()], false), "{text}");
        }
    }

    #[test]
    fn all_tools_give_the_same_order() {
        let expected =
            r#"<rsc_order first="db" first-action="promote" kind="Optional" then="ip" then-action="start"/>"#;
        for text in [
            "pcs constraint order promote db then ip kind=Optional",
            "crm configure order first 0: db:promote ip:start",
            "crm configure order first Optional: db:promote ip:start sequential=true",
            "Ordering Constraints:\n  promote db then start ip (kind:Optional) (id:first)",
        ] {
            assert_eq!(read(text), (vec![expected.to_owned()], false), "{text}");
        }
    }

    #[test]
    fn both_tools_give_the_same_sets() {
        let pcs = read("pcs constraint order set a b sequential=false set c setoptions kind=Mandatory");
        assert_eq!(pcs.0[0].matches("<resource_set").count(), 2);
        assert_eq!(read("crm configure order all Mandatory: ( a b ) c"), pcs);

        let pcs = read(
            "Colocation Constraints:\n  Resource Sets:\n    set a b setoptions score=INFINITY (id:both)",
        );
        assert_eq!((pcs.0[0].matches("<resource_ref").count(), pcs.1), (2, false));
        assert_eq!(read("colocation both inf: _rsc_set_ a b"), pcs);
    }

    #[test]
    fn what_moves_services_and_is_not_applied_is_noted() {
        for text in [
            "pcs constraint colocation remove ip db",
            "pcs constraint ticket add site db",
            "pcs node standby n1",
            "pcs resource unmanage db",
            "crm resource ban db n1",
            "crm configure rsc_ticket needs site: db",
            "Colocation Set Constraints:\n  Set Constraint: all\n    Resource Set: first",
        ] {
            assert_eq!(read(text), (Vec::new(), true), "{text}");
        }
    }
}
