//! The elements of `cluster.conf`. Each notes which attributes were used, so that nothing is lost silently.

use std::cell::RefCell;

use anyhow::Context;

use super::Pairs;
use crate::Element;

/// What to do about elements and attributes that have no counterpart.
const ADVICE: [(&str, &str); 9] = [
    ("quorumd", "use a quorum device instead of a quorum disk"),
    ("heuristic", "give it to a quorum device"),
    ("multicast", "knet needs no multicast"),
    ("dlm", "add a clone of ocf:pacemaker:controld"),
    ("fence_xvmd", "use fence_virtd"),
    ("post_join_delay", "see the option dc-deadtime"),
    ("self_fence", "Pacemaker fences after every failed stop"),
    ("__independent_subtree", "a failure restarts the later members of the group, too"),
    ("path", "set the parameter config to the XML file of the machine"),
];

/// What became of one element.
#[derive(Debug)]
pub struct Fate {
    /// The line on which it starts.
    pub line: usize,
    /// Its name.
    pub element: String,
    /// What it became.
    pub results: Vec<String>,
    /// What was not converted. This names no values, because they may be secret.
    pub losses: Vec<String>,
}

pub(super) struct Source<'a> {
    pub(super) element: &'a Element,
    pub(super) children: Vec<Source<'a>>,
    unused: RefCell<Vec<&'a str>>,
    results: RefCell<Vec<String>>,
    losses: RefCell<Vec<String>>,
}

impl<'a> Source<'a> {
    pub(super) fn new(element: &'a Element) -> Self {
        let unused = RefCell::new(
            element
                .attributes
                .iter()
                .filter(|(_, value)| !value.is_empty())
                .map(|(name, _)| name.as_str())
                .collect(),
        );
        Self {
            element,
            children: element.children.iter().map(Self::new).collect(),
            unused,
            results: RefCell::default(),
            losses: RefCell::default(),
        }
    }

    pub(super) fn tag(&self) -> &'a str {
        &self.element.name
    }

    /// Returns the elements at a path such as `fence/method`.
    pub(super) fn below(&self, path: &str) -> Vec<&Self> {
        path.split('/').fold(vec![self], |found, tag| {
            found.into_iter().flat_map(|it| &it.children).filter(|it| it.tag() == tag).collect()
        })
    }

    /// Returns the element at a path that `user` refers to by name.
    pub(super) fn lookup(&self, path: &str, name: &str, user: &Self) -> anyhow::Result<&Self> {
        let is_named = |it: &&Self| {
            ["name", "address"].into_iter().any(|key| it.element.get(key) == name && it.take(key).is_some())
        };
        self.below(path)
            .into_iter()
            .find(is_named)
            .with_context(|| format!("line {}: there is no {path} named {name:?}", user.element.line))
    }

    pub(super) fn take(&self, name: &str) -> Option<&'a str> {
        self.unused.borrow_mut().retain(|own| *own != name);
        self.element.attribute(name).filter(|value| !value.is_empty())
    }

    pub(super) fn require(&self, name: &str) -> anyhow::Result<&'a str> {
        self.take(name).with_context(|| {
            format!("line {}: <{}> needs the attribute {name}", self.element.line, self.tag())
        })
    }

    pub(super) fn is(&self, name: &str) -> bool {
        self.take(name).is_some_and(crate::is_true)
    }

    /// Takes the attributes of a list such as `device mountpoint:directory`, under their new names.
    pub(super) fn renamed(&self, names: &'a str) -> Pairs<'a> {
        let names = names.split_whitespace().map(|name| name.split_once(':').unwrap_or((name, name)));
        names.filter_map(|(old, new)| Some((new, self.take(old)?.to_owned()))).collect()
    }

    pub(super) fn becomes(&self, what: impl ToString) {
        add_once(&self.results, what.to_string());
    }

    pub(super) fn loses(&self, what: impl ToString) {
        add_once(&self.losses, what.to_string());
    }

    pub(super) fn fates(&self) -> Vec<Fate> {
        let advised = |name: &str, what: &str| {
            ADVICE
                .iter()
                .find(|advice| advice.0 == name)
                .map_or(what.to_owned(), |advice| format!("{what} ({})", advice.1))
        };
        let (mut results, mut losses, unused) = (self.results.take(), self.losses.take(), self.unused.take());
        let below: Vec<_> = self.children.iter().flat_map(Self::fates).collect();
        if self.element.is_comment() {
            results.push("nothing, because it is a comment".to_owned());
        } else if !results.is_empty()
            || below.iter().any(|fate| !fate.results.is_empty())
            || unused.is_empty()
        {
            losses.extend(unused.iter().map(|name| advised(name, name)));
        } else if losses.is_empty() {
            losses.push(advised(self.tag(), "the whole element"));
        }
        std::iter::once(Fate { line: self.element.line, element: self.tag().to_owned(), results, losses })
            .chain(below)
            .collect()
    }
}

fn add_once(list: &RefCell<Vec<String>>, text: String) {
    if !list.borrow().contains(&text) {
        list.borrow_mut().push(text);
    }
}
