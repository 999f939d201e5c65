//! Makes the other parts of a web page follow the states: colours, links, and a number with a bit for each plug.

use std::collections::BTreeMap;
use std::ops::Range;

use fencelab_devices::Power;

use super::answer::for_plug;
use super::plugs::HttpStep;
use super::rows::PlugRow;
use crate::dialogue::words;
use crate::escape::literal;

const BITS_PER_DIGIT: usize = 4;

/// The cells of one row while its plug is on, and while it is off.
type RowForms<'a> = [Vec<&'a str>; 2];

/// Returns the places of a page that depend on these plugs, each with its template.
pub(super) fn templates(
    step: &HttpStep<'_>,
    steps: &[HttpStep<'_>],
    plugs: &[String],
) -> Vec<(Range<usize>, String)> {
    if step.rows.iter().all(|row| row.cells.is_empty()) {
        return Vec::new();
    }
    let pages: Vec<&HttpStep<'_>> =
        steps.iter().filter(|other| other.rows.len() == step.rows.len()).collect();
    let forms = recorded_forms(&pages);

    let mut templates = Vec::new();
    for row in step.rows.iter().filter(|row| plugs.contains(&row.plug)) {
        // A row that was seen in only one state changes as another row did.
        if let Some((model, forms)) = forms.get_key_value(row.plug.as_str()).or(forms.first_key_value()) {
            templates.extend(row_templates(step.answer(), row, model, forms));
        }
    }
    if step.rows.iter().all(|row| plugs.contains(&row.plug)) {
        templates.extend(bit_mask(step, &pages));
    }
    templates
}

/// Returns the rows that were recorded in both states, by their plug.
fn recorded_forms<'s>(pages: &[&'s HttpStep<'_>]) -> BTreeMap<&'s str, RowForms<'s>> {
    let mut forms: BTreeMap<&str, RowForms<'_>> = BTreeMap::new();
    for page in pages {
        for row in &page.rows {
            let cells = row.cells.iter().map(|cell| &page.answer()[cell.clone()]).collect();
            forms.entry(&row.plug).or_default()[form_index(row)] = cells;
        }
    }
    forms.retain(|_, [on, off]| !on.is_empty() && !off.is_empty());
    forms
}

fn form_index(row: &PlugRow<'_>) -> usize {
    usize::from(row.power() == Some(Power::Off))
}

fn row_templates(
    page: &str,
    row: &PlugRow<'_>,
    model: &str,
    [on, off]: &RowForms<'_>,
) -> Vec<(Range<usize>, String)> {
    let mut templates = Vec::new();
    for (cell, (on, off)) in row.cells.iter().zip(on.iter().zip(off)).filter(|(_, (on, off))| on != off) {
        let text = &page[cell.clone()];
        let candidates = [difference(on, off), [*on, *off]].into_iter();
        let mut candidates = candidates.map(|pair| pair.map(|form| replace_name(form, model, &row.plug)));
        let Some(pair) = candidates.find(|pair| text.matches(&pair[form_index(row)]).count() == 1) else {
            continue;
        };

        let shown = &pair[form_index(row)];
        let start = cell.start + text.find(shown).unwrap_or_default();
        let [on, off] = pair.each_ref().map(|form| literal(form));
        let choice = format!("{{%+ if p.power == 'off' +%}}{off}{{%+ else +%}}{on}{{%+ endif +%}}");
        templates.push((start..start + shown.len(), for_plug(&row.plug, &choice)));
    }
    templates
}

/// Returns two texts without the words with which both begin and end.
fn difference<'t>(left: &'t str, right: &'t str) -> [&'t str; 2] {
    let start = common_length(pieces(left).zip(pieces(right)));
    let [left, right] = [&left[start..], &right[start..]];
    let end = common_length(pieces(left).rev().zip(pieces(right).rev()));
    [left, right].map(|text| &text[..text.len() - end])
}

fn pieces(text: &str) -> impl DoubleEndedIterator<Item = &str> {
    text.split_inclusive(|c: char| !c.is_alphanumeric())
}

fn common_length<'t>(pairs: impl Iterator<Item = (&'t str, &'t str)>) -> usize {
    pairs.take_while(|(left, right)| left == right).map(|(piece, _)| piece.len()).sum()
}

/// Replaces a name wherever it does not touch a letter or a digit.
pub(super) fn replace_name(text: &str, name: &str, other: &str) -> String {
    let mut replaced = text.to_owned();
    for place in Vec::from_iter(words::places(text, name)).into_iter().rev() {
        replaced.replace_range(place, other);
    }
    replaced
}

/// Finds a number in hex that has the states of all rows in every page, as in `state=f6`.
fn bit_mask(step: &HttpStep<'_>, pages: &[&HttpStep<'_>]) -> Option<(Range<usize>, String)> {
    let own = hex_states(step);
    let same_request = pages.iter().filter(|page| page.key == step.key);
    let masks: Vec<_> = same_request.map(|page| (&page.words, hex_states(page))).collect();
    if masks.iter().all(|(_, mask)| *mask == own) {
        return None;
    }
    let word = step.words.iter().find(|word| {
        masks.iter().all(|(words, mask)| {
            words::index_at(words, word.position).is_some_and(|at| words[at].text.eq_ignore_ascii_case(mask))
        })
    })?;

    let mut template = String::new();
    for rows in step.rows.chunks(BITS_PER_DIGIT).rev() {
        let bits = rows.iter().enumerate().map(|(bit, row)| {
            let name = serde_json::Value::from(row.plug.as_str());
            format!(
                "{} * (plugs|selectattr('id', 'eq', {name})|selectattr('power', 'ne', 'off')|list|length)",
                1 << bit
            )
        });
        template += &format!("{{{{ '0123456789abcdef'[{}] }}}}", Vec::from_iter(bits).join(" + "));
    }
    Some((word.range.clone(), template))
}

fn hex_states(page: &HttpStep<'_>) -> String {
    let digits = page.rows.chunks(BITS_PER_DIGIT).rev().map(|rows| {
        rows.iter().rev().fold(0, |digit, row| 2 * digit + u32::from(row.power() == Some(Power::On)))
    });
    digits.filter_map(|digit| char::from_digit(digit, 16)).collect()
}
