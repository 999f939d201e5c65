//! Finds which arcs of an object's identifier depend on the plug, and with what offset.
//!
//! An arc is one number of an identifier. For the plugs `1` and `2` with objects that end in `.4.22` and
//! `.4.23`, the template ends in `.4.{1+21}`: the first number of the plug's name, plus 21.

use std::fmt::Write as _;

use crate::snmp::table::{ENTERPRISE, ObservedObjects};

/// The number of arcs at the end of an identifier among which the number of a plug is looked for.
const INDEX_ARCS_MAX: usize = 6;

/// One arc of an identifier's template: a constant, or a number of the plug's name.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum TemplateArc {
    Fixed(u32),
    /// One of the numbers in the plug's name, plus an offset.
    Number {
        number_index: usize,
        offset: i64,
    },
}

/// An object identifier with placeholders for the numbers of a plug.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct OidTemplate {
    pub(crate) arcs: Vec<TemplateArc>,
}

/// A template that fits the recordings, with the doubts about it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct TemplateFit {
    pub(crate) template: OidTemplate,
    /// Whether several plugs confirm it, so that nothing is assumed.
    pub(crate) certain: bool,
    pub(crate) doubts: Vec<String>,
}

/// A sentence that says why no template fits.
pub(crate) type NoFit = String;

/// A plug's name, split into its numbers and the text around them.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct PlugName {
    pub(crate) numbers: Vec<u32>,
    /// The texts around the numbers, of which there is one more than numbers.
    pub(crate) around: Vec<String>,
    /// The minimum number of digits of each number.
    widths: Vec<usize>,
}

impl PlugName {
    /// Splits a name as the placeholders of `device.toml` do: every run of digits is a number.
    pub(crate) fn parse(name: &str) -> Self {
        let mut numbers = Vec::new();
        let mut around = vec![String::new()];
        let mut widths = Vec::new();
        let mut digits = String::new();
        for c in name.chars().map(Some).chain([None]) {
            if let Some(digit) = c.filter(char::is_ascii_digit) {
                digits.push(digit);
                continue;
            }
            if !digits.is_empty() {
                numbers.push(digits.parse().unwrap_or(u32::MAX));
                widths.push(if digits.starts_with('0') { digits.len() } else { 1 });
                around.push(String::new());
                digits.clear();
            }
            if let (Some(text), Some(c)) = (around.last_mut(), c) {
                text.push(c);
            }
        }
        Self { numbers, around, widths }
    }

    /// Returns whether the name has only numbers and separators, so that it is an index itself.
    pub(crate) fn is_plain(&self) -> bool {
        !self.numbers.is_empty() && self.around.iter().all(|text| !text.chars().any(char::is_alphanumeric))
    }

    /// Returns the same name with other numbers.
    pub(crate) fn with(&self, numbers: &[u32]) -> String {
        let mut name = self.around.first().cloned().unwrap_or_default();
        for ((number, text), width) in numbers.iter().zip(self.around.iter().skip(1)).zip(&self.widths) {
            let _ = write!(name, "{number:0width$}{text}");
        }
        name
    }
}

impl OidTemplate {
    /// Returns the identifier for the plug with these numbers.
    pub(crate) fn instance(&self, numbers: &[u32]) -> Option<Vec<u32>> {
        self.arcs.iter().map(|arc| arc.evaluate(numbers)).collect()
    }

    /// Returns the plug's numbers in an identifier. Those without an arc are `None`.
    pub(crate) fn read(&self, arcs: &[u32], count: usize) -> Option<Vec<Option<u32>>> {
        if arcs.len() != self.arcs.len() {
            return None;
        }
        let mut numbers = vec![None; count];
        for (arc, found) in self.arcs.iter().zip(arcs) {
            match *arc {
                TemplateArc::Fixed(number) if number != *found => return None,
                TemplateArc::Fixed(_) => {}
                TemplateArc::Number { number_index, offset } => {
                    let number = u32::try_from(i64::from(*found) - offset).ok()?;
                    let place = numbers.get_mut(number_index)?;
                    if place.is_some_and(|other| other != number) {
                        return None;
                    }
                    *place = Some(number);
                }
            }
        }
        Some(numbers)
    }

    /// Returns the index of the first arc that depends on the plug.
    pub(crate) fn first_place(&self) -> Option<usize> {
        self.arcs.iter().position(|arc| matches!(arc, TemplateArc::Number { .. }))
    }

    /// Returns whether any arc depends on this number of the plug's name.
    pub(crate) fn places(&self, number_index: usize) -> bool {
        self.arcs.iter().any(
            |arc| matches!(arc, TemplateArc::Number { number_index: other, .. } if *other == number_index),
        )
    }

    /// Formats the template for `device.toml`. `plain` is set if the plug's name is one number.
    pub(crate) fn text(&self, plain: bool) -> String {
        let arcs = self.arcs.iter().map(|arc| match *arc {
            TemplateArc::Fixed(number) => number.to_string(),
            TemplateArc::Number { offset: 0, .. } if plain => "{plug}".to_owned(),
            TemplateArc::Number { number_index, offset: 0 } => format!("{{{}}}", number_index + 1),
            TemplateArc::Number { number_index, offset } => format!("{{{}{offset:+}}}", number_index + 1),
        });
        arcs.collect::<Vec<_>>().join(".")
    }

    /// Formats the template for a sentence.
    pub(crate) fn describe(&self) -> String {
        self.text(!self.places(1) && !self.places(2))
    }
}

impl TemplateArc {
    /// Returns the value of the arc, if it does not depend on the plug.
    pub(crate) fn fixed(&self) -> Option<u32> {
        match self {
            Self::Fixed(number) => Some(*number),
            Self::Number { .. } => None,
        }
    }

    /// Formats arcs for `device.toml`.
    pub(crate) fn format_arcs(arcs: &[Self]) -> String {
        OidTemplate { arcs: arcs.to_vec() }.text(false)
    }

    fn evaluate(self, numbers: &[u32]) -> Option<u32> {
        match self {
            Self::Fixed(number) => Some(number),
            Self::Number { number_index, offset } => {
                u32::try_from(i64::from(*numbers.get(number_index)?) + offset).ok()
            }
        }
    }
}

/// Finds the template that fits all pairs of a plug's numbers and an identifier. `last_arc_varies` is set if the
/// last arc is known to depend on the plug, as the position in a string does.
pub(crate) fn fit(
    pairs: &[(Vec<u32>, Vec<u32>)],
    table: &ObservedObjects,
    last_arc_varies: bool,
) -> Result<TemplateFit, NoFit> {
    let Some((numbers, arcs)) = pairs.first() else {
        return Err("no recorded object belongs to a plug".to_owned());
    };
    if pairs.iter().any(|(other_numbers, other_arcs)| {
        other_numbers.len() != numbers.len() || other_arcs.len() != arcs.len()
    }) {
        return Err("the plugs' names or OIDs do not follow one pattern".to_owned());
    }
    let template = OidTemplate { arcs: arcs.iter().copied().map(TemplateArc::Fixed).collect() };
    let mut search = TemplateSearch {
        pairs,
        arcs,
        table,
        last_arc_varies,
        fit: TemplateFit { template, certain: pairs.len() > 1, doubts: vec![] },
    };
    search.varying()?;
    for (number_index, &number) in numbers.iter().enumerate().rev() {
        if search.fit.template.places(number_index) {
            continue;
        }

        if pairs.iter().any(|(numbers, _)| numbers.get(number_index) != Some(&number)) {
            return Err(format!(
                "plugs that differ in their {} number have the same object",
                nth(number_index)
            ));
        }
        search.constant(number_index, number)?;
    }
    if search.fit.template.first_place().is_none() {
        return Err("the OID contains no number from the plug's name".to_owned());
    }
    Ok(search.fit)
}

/// The state of the search for a template.
struct TemplateSearch<'a> {
    pairs: &'a [(Vec<u32>, Vec<u32>)],
    /// The identifier of the first pair.
    arcs: &'a [u32],
    table: &'a ObservedObjects,
    last_arc_varies: bool,
    fit: TemplateFit,
}

impl TemplateSearch<'_> {
    /// Explains each arc that differs between plugs by a number of the name.
    fn varying(&mut self) -> Result<(), NoFit> {
        for (at, first) in self.arcs.iter().enumerate() {
            if self.pairs.iter().all(|(_, arcs)| arcs.get(at) == Some(first)) {
                continue;
            }
            let count = self.pairs.first().map_or(0, |(numbers, _)| numbers.len());
            let mut fitting: Vec<(usize, i64)> = (0..count)
                .filter_map(|number_index| Some((number_index, self.offset(at, number_index)?)))
                .collect();
            // Prefer a number that has no arc yet, then one without an offset, and then the order in the
            // name.
            fitting.sort_by_key(|(number_index, offset)| {
                (self.fit.template.places(*number_index), *offset != 0)
            });
            let Some((number_index, offset)) = fitting.first().copied() else {
                return Err(format!(
                    "arc {} of the OID differs from plug to plug, but not by \
                    a fixed offset from the plug number",
                    at + 1
                ));
            };
            let plain = fitting.iter().filter(|(_, offset)| *offset == 0).count();
            if fitting.len() > 1 && plain != 1 {
                self.fit.certain = false;
                self.add_doubt(format!(
                    "arc {} of the OID could also be a different number from the plug's name",
                    at + 1
                ));
            }
            self.set(at, number_index, offset);
        }
        Ok(())
    }

    /// Finds the arc for a number that is the same in all recorded plugs. Only the other rows of the table
    /// can show it.
    fn constant(&mut self, number_index: usize, number: u32) -> Result<(), NoFit> {
        let last = self.arcs.len().saturating_sub(1);
        // The position in a text is known to depend on the plug, with whatever offset.
        if self.last_arc_varies && matches!(self.fit.template.arcs.last(), Some(TemplateArc::Fixed(_))) {
            self.set(
                last,
                number_index,
                i64::from(self.arcs.last().copied().unwrap_or_default()) - i64::from(number),
            );
            self.fit.certain = false;
            return Ok(());
        }
        let is_fixed = |at: &usize| matches!(self.fit.template.arcs.get(*at), Some(TemplateArc::Fixed(_)));
        // An index has few arcs, and those up to the enterprise number are not among them.
        let places: Vec<usize> = (self.arcs.len().saturating_sub(INDEX_ARCS_MAX).max(ENTERPRISE)
            ..self.arcs.len())
            .rev()
            .filter(is_fixed)
            .collect();
        let row_count = |at: usize| self.table.siblings(self.arcs, at).len();
        let equal: Vec<usize> =
            places.iter().copied().filter(|at| self.arcs.get(*at) == Some(&number)).collect();
        let has_place = self.fit.template.first_place().is_some();
        if has_place {
            // This may be a bank: it is the same in all recorded plugs, but the table has others.
            match equal.iter().copied().filter(|at| row_count(*at) > 1).collect::<Vec<_>>().as_slice() {
                [at, ..] => {
                    self.set(*at, number_index, 0);
                    self.fit.certain = false;
                }
                [] => self.add_doubt(format!(
                    "the {} number in the plug's name is {number} in every \
                     recording, so its position in the OID is unknown",
                    nth(number_index)
                )),
            }
            return Ok(());
        }
        // No arc depends on the plug yet, as when only one plug was recorded. Take the last arc that equals
        // the number and has other rows, or else the end of the identifier if it equals the number.
        let best = equal.iter().copied().find(|at| row_count(*at) > 1);
        let Some(at) = best.or_else(|| equal.iter().copied().find(|at| self.is_end(*at))) else {
            return Err(format!(
                "no arc of the OID equals the plug number {number}, and one \
                 plug is not enough to work out an offset"
            ));
        };
        // An arc further right that varies would be the table's index, with an offset. Then two arcs fit.
        if let Some(right) = places.iter().copied().find(|right| *right > at && row_count(*right) > 1) {
            return Err(format!(
                "only one plug was recorded, and two arcs of the OID could identify it: arc {} \
                 equals the plug number, and arc {} is the table's index",
                at + 1,
                right + 1
            ));
        }
        if equal.len() > 1 {
            self.add_doubt(format!(
                "{} arcs of the OID equal the plug number, so the draft uses the last of them",
                equal.len()
            ));
        }
        if row_count(at) < 2 {
            self.add_doubt("no other row of the table was recorded".to_owned());
        }
        self.set(at, number_index, 0);
        Ok(())
    }

    /// Returns whether an arc is the last one, apart from the 0 of a scalar.
    fn is_end(&self, at: usize) -> bool {
        self.arcs.get(at + 1..).is_some_and(|rest| rest.iter().all(|arc| *arc == 0) && rest.len() < 2)
    }

    /// Returns the offset from number `number_index` to the arc, if it is the same in all pairs.
    fn offset(&self, at: usize, number_index: usize) -> Option<i64> {
        let offset = |(numbers, arcs): &(Vec<u32>, Vec<u32>)| {
            Some(i64::from(*arcs.get(at)?) - i64::from(*numbers.get(number_index)?))
        };
        let first = self.pairs.first().and_then(offset)?;
        self.pairs.iter().all(|pair| offset(pair) == Some(first)).then_some(first)
    }

    fn set(&mut self, at: usize, number_index: usize, offset: i64) {
        if let Some(arc) = self.fit.template.arcs.get_mut(at) {
            *arc = TemplateArc::Number { number_index, offset };
        }
    }

    fn add_doubt(&mut self, doubt: String) {
        self.fit.doubts.push(doubt);
    }
}

fn nth(number_index: usize) -> &'static str {
    ["first", "second", "third", "fourth"].get(number_index).copied().unwrap_or("last")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(objects: &[&str]) -> ObservedObjects {
        let seen = |line| crate::snmp::table::ObservedObject {
            first: fencelab_wire::snmp::Value::Integer(1),
            place: crate::story::EvidenceLine { file: "a".into(), line },
            changed: false,
            restless: false,
            drifted: false,
        };
        let objects = objects.iter().enumerate().map(|(line, text)| (text.parse().unwrap(), seen(line)));
        ObservedObjects { objects: objects.collect() }
    }

    fn arcs(text: &str) -> Vec<u32> {
        text.split('.').map(|arc| arc.parse().unwrap()).collect()
    }

    fn fitted(pairs: &[(&str, &str)], table: &ObservedObjects) -> Result<TemplateFit, NoFit> {
        let pairs: Vec<_> =
            pairs.iter().map(|(name, object)| (PlugName::parse(name).numbers, arcs(object))).collect();
        fit(&pairs, table, false)
    }

    #[test]
    fn names_and_their_numbers() {
        for (name, numbers, plain) in [
            ("3", vec![3], true),
            ("1:12", vec![1, 12], true),
            ("1.2.3", vec![1, 2, 3], true),
            ("fc1/3", vec![1, 3], false),
            ("GigabitEthernet1/0/3", vec![1, 0, 3], false),
            ("db01", vec![1], false),
            ("web", vec![], false),
            ("", vec![], false),
        ] {
            let parsed = PlugName::parse(name);
            assert_eq!((parsed.numbers.clone(), parsed.is_plain()), (numbers.clone(), plain), "{name}");
            assert_eq!(parsed.with(&numbers), name);
        }
        assert_eq!(PlugName::parse("fc1/3").with(&[2, 4]), "fc2/4");
    }

    #[test]
    fn two_plugs_tell_place_and_arithmetic() {
        let none = table(&[]);
        for (pairs, text) in [
            (vec![("3", "1.3.6.1.4.1.9.4.3"), ("5", "1.3.6.1.4.1.9.4.5")], "1.3.6.1.4.1.9.4.{1}"),
            (vec![("3", "1.3.6.1.4.1.9.3.2"), ("5", "1.3.6.1.4.1.9.3.4")], "1.3.6.1.4.1.9.3.{1-1}"),
            (vec![("1", "1.3.6.1.4.1.9.2.0"), ("2", "1.3.6.1.4.1.9.3.0")], "1.3.6.1.4.1.9.{1+1}.0"),
            (
                vec![("fc1/3", "1.3.6.1.2.1.75.1.22.2"), ("fc2/1", "1.3.6.1.2.1.75.1.23.0")],
                "1.3.6.1.2.1.75.1.{1+21}.{2-1}",
            ),
            (
                vec![("1:3", "1.3.6.1.4.1.9.5.1.1.3"), ("2:4", "1.3.6.1.4.1.9.5.2.1.4")],
                "1.3.6.1.4.1.9.5.{1}.1.{2}",
            ),
        ] {
            let fit = fitted(&pairs, &none).unwrap();
            assert_eq!(fit.template.text(false), text);
            assert!(fit.certain && fit.doubts.is_empty(), "{fit:?}");
            for (name, object) in pairs {
                let numbers = PlugName::parse(name).numbers;
                assert_eq!(fit.template.instance(&numbers), Some(arcs(object)));
                let read = fit.template.read(&arcs(object), numbers.len()).unwrap();
                assert_eq!(read.into_iter().flatten().collect::<Vec<_>>(), numbers);
            }
        }
    }

    #[test]
    fn no_arithmetic_is_no_template() {
        let none = table(&[]);
        assert!(
            fitted(&[("1", "1.3.6.1.4.1.9.7"), ("2", "1.3.6.1.4.1.9.9"), ("3", "1.3.6.1.4.1.9.8")], &none)
                .is_err()
        );
        assert!(fitted(&[("1", "1.3.6.1.4.1.9.7"), ("2", "1.3.6.1.4.1.9.7")], &none).is_err());
    }

    #[test]
    fn one_plug_needs_the_table() {
        let rows = ["1.3.6.1.4.1.9.2.1", "1.3.6.1.4.1.9.2.2", "1.3.6.1.4.1.9.2.3", "1.3.6.1.4.1.9.2.4"];
        let fit = fitted(&[("4", "1.3.6.1.4.1.9.4.4")], &table(&rows)).unwrap();
        assert_eq!((fit.template.text(true), fit.certain), ("1.3.6.1.4.1.9.4.{plug}".to_owned(), false));
        assert_eq!(fit.doubts.len(), 1, "two arcs are a 4: {fit:?}");
        // Rows from 0: arc 8 is the plug's number, arc 9 the index.
        let rows = ["1.3.6.1.4.1.9.1.2", "1.3.6.1.4.1.9.3.0", "1.3.6.1.4.1.9.3.1", "1.3.6.1.4.1.9.3.2"];
        let error = fitted(&[("3", "1.3.6.1.4.1.9.3.2")], &table(&rows)).unwrap_err();
        assert!(error.contains("two arcs of the OID could identify it"), "{error}");
        // Nothing else was recorded, so the last arc is taken, with a doubt.
        let fit = fitted(&[("3", "1.3.6.1.4.1.9.2.3")], &table(&[])).unwrap();
        assert_eq!((fit.template.text(true), fit.doubts.len()), ("1.3.6.1.4.1.9.2.{plug}".to_owned(), 1));
        assert!(fitted(&[("3", "1.3.6.1.4.1.9.2.7")], &table(&[])).is_err());
    }

    #[test]
    fn a_bank_that_was_never_changed_is_found_in_the_table() {
        let rows = [
            "1.3.6.1.4.1.9.4.1.1.1",
            "1.3.6.1.4.1.9.4.1.1.2",
            "1.3.6.1.4.1.9.4.2.1.1",
            "1.3.6.1.4.1.9.4.2.1.2",
        ];
        let pairs = [("1:1", "1.3.6.1.4.1.9.5.1.1.1"), ("1:2", "1.3.6.1.4.1.9.5.1.1.2")];
        let fit = fitted(&pairs, &table(&rows)).unwrap();
        assert_eq!((fit.template.text(false), fit.certain), ("1.3.6.1.4.1.9.5.{1}.1.{2}".to_owned(), false));
        let fit = fitted(&pairs, &table(&rows[..2])).unwrap();
        assert_eq!(fit.template.text(false), "1.3.6.1.4.1.9.5.1.1.{2}");
        assert_eq!(fit.doubts.len(), 1);
    }
}
