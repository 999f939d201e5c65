//! The raw form of states and rules, for all protocols.

use serde::Deserialize;
use toml::Spanned;

use crate::plant::Power;
use crate::rule::StateMeaning;
use crate::spec::raw::SpannedText;
use crate::spec::text::WordOr;

/// A `[[face.….state]]` entry. `S` is the protocol's form of one item of `seen`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawState<S> {
    pub(crate) name: SpannedText,
    pub(crate) means: StateMeaning,
    #[serde(default = "Vec::new")]
    pub(crate) seen: Vec<S>,
    pub(crate) source: SpannedText,
    #[serde(default, rename = "ended-by")]
    pub(crate) ended_by: Vec<crate::plant::Power>,
}

/// A `[[face.….rule]]` entry. `O` and `A` are the protocol's tables `on` and `answer`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawRule<O, A> {
    pub(crate) on: Spanned<O>,
    pub(crate) answer: Option<Spanned<WordOr<A>>>,
    pub(crate) done: Option<bool>,
    pub(crate) done_after: Option<SpannedText>,
    pub(crate) moves: Option<SpannedText>,
    pub(crate) resets: Option<SpannedText>,
    pub(crate) reset_time: Option<SpannedText>,
    pub(crate) source: SpannedText,
}

/// The keys of `on` that say when a rule applies, which all protocols share.
pub(crate) struct RawRuleTiming<'a> {
    pub(crate) while_power: Option<Power>,
    pub(crate) after: Option<&'a SpannedText>,
    pub(crate) window: Option<&'a SpannedText>,
    pub(crate) first: Option<&'a Spanned<u32>>,
    pub(crate) nth: Option<&'a Spanned<u32>>,
    pub(crate) every: Option<&'a Spanned<u32>>,
}

/// An `on` table, which has the shared keys.
pub(crate) trait HasRuleTiming {
    fn timing(&self) -> RawRuleTiming<'_>;
}

/// Defines an `on` table with the protocol's own keys and those of [`RawRuleTiming`]. A macro is needed because
/// serde cannot flatten one struct into another and still refuse unknown keys.
macro_rules! on_table {
    ($(#[$doc:meta])* $name:ident { $($key:ident: $kind:ty,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, Deserialize)]
        #[serde(deny_unknown_fields, rename_all = "kebab-case")]
        pub(crate) struct $name {
            $(pub(crate) $key: $kind,)*
            while_power: Option<crate::plant::Power>,
            after: Option<SpannedText>,
            #[serde(rename = "for")]
            window: Option<SpannedText>,
            first: Option<Spanned<u32>>,
            nth: Option<Spanned<u32>>,
            every: Option<Spanned<u32>>,
        }

        impl $crate::spec::raw::rule::HasRuleTiming for $name {
            fn timing(&self) -> $crate::spec::raw::rule::RawRuleTiming<'_> {
                $crate::spec::raw::rule::RawRuleTiming {
                    while_power: self.while_power,
                    after: self.after.as_ref(),
                    window: self.window.as_ref(),
                    first: self.first.as_ref(),
                    nth: self.nth.as_ref(),
                    every: self.every.as_ref(),
                }
            }
        }
    };
}
pub(crate) use on_table;
