//! Finds the plugs in a web page, whose rows may change their colours and links with the state.
//!
//! The row of the known plug shows in which cells the name and the state stand.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::rows::{PlugRow, RowState};
use crate::dialogue::signs::PowerSign;
use crate::dialogue::words::{self, AnswerWord};

/// The elements that may be the row of a plug.
const ROW_TAGS: [&str; 5] = ["tr", "li", "form", "p", "div"];

/// A place in a row: the index of a cell, and which of its texts or state words is meant.
#[derive(Clone, Copy)]
struct CellPlace {
    cell: usize,
    index: usize,
}

/// Where the rows of a page have their names and states.
pub(super) struct PageLayout<'s, 'a> {
    sign: &'s PowerSign<'a>,
    tag: &'static str,
    name: CellPlace,
    state: CellPlace,
}

impl<'s, 'a> PageLayout<'s, 'a> {
    /// Reads the layout from a page that has the sign at this offset.
    pub(super) fn new(sign: &'s PowerSign<'a>, page: &str, offset: usize) -> Option<Self> {
        ROW_TAGS.into_iter().find_map(|tag| {
            let cells =
                rows(page, tag).into_iter().find(|cells| cells.iter().any(|cell| cell.contains(&offset)))?;
            let cell = cells.iter().position(|cell| cell.contains(&offset))?;
            let start = offset - cells[cell].start;
            let index =
                states(sign, &page[cells[cell].clone()]).iter().position(|word| word.range.start == start)?;
            let state = CellPlace { cell, index };

            let names = cells.iter().enumerate().filter_map(|(cell, range)| {
                let index = texts(&page[range.clone()]).position(|text| words::names(text, sign.plug))?;
                Some(CellPlace { cell, index })
            });
            names.map(|name| Self { sign, tag, name, state }).find(|layout| !layout.rows(page).is_empty())
        })
    }

    /// Returns the plugs of a page, if it lists several.
    pub(super) fn rows(&self, page: &str) -> Vec<PlugRow<'a>> {
        let found: Vec<PlugRow<'a>> =
            rows(page, self.tag).into_iter().filter_map(|cells| self.row(page, cells)).collect();
        let names: BTreeSet<&str> = found.iter().map(|row| row.plug.as_str()).collect();
        if names.len() > 1 && names.len() == found.len() { found } else { Vec::new() }
    }

    fn row(&self, page: &str, mut cells: Vec<Range<usize>>) -> Option<PlugRow<'a>> {
        let sign = self.sign;
        let name = texts(&page[cells.get(self.name.cell)?.clone()]).nth(self.name.index)?;
        let plug = match sign.plug.parse::<u32>() {
            Ok(_) => words::numbered_like(sign.plug, words::number_in(name)?),
            Err(_) => name.to_owned(),
        };

        let cell = cells.get(self.state.cell)?.clone();
        let word = states(sign, &page[cell.clone()]).into_iter().nth(self.state.index)?;
        let range = cell.start + word.range.start..cell.start + word.range.end;
        cells.splice(self.state.cell..=self.state.cell, [cell.start..range.start, range.end..cell.end]);

        let state =
            RowState { range, power: sign.meaning(word.text), words: [sign.on, sign.off].map(str::to_owned) };
        Some(PlugRow { plug, state: Some(state), fields: BTreeMap::new(), cells })
    }
}

/// Returns the offsets of the tags with one of these names.
fn tags(page: &str, names: &[&str]) -> Vec<usize> {
    let mut starts: Vec<usize> = page.match_indices('<').map(|(at, _)| at).collect();
    starts.retain(|at| {
        let name =
            page[at + 1..].split(|c: char| c != '/' && !c.is_ascii_alphanumeric()).next().unwrap_or_default();
        names.iter().any(|wanted| wanted.eq_ignore_ascii_case(name))
    });
    starts
}

/// Returns the cells of each element with this tag. What stands before its first cell counts as one.
fn rows(page: &str, tag: &str) -> Vec<Vec<Range<usize>>> {
    let mut borders = tags(page, &[tag, &format!("/{tag}")]);
    borders.push(page.len());

    let mut rows = Vec::new();
    for row in borders.windows(2).filter(|row| !page[row[0]..].starts_with("</")) {
        let mut starts = vec![row[0]];
        starts.extend(tags(&page[row[0]..row[1]], &["td", "th"]).iter().map(|at| row[0] + at));
        starts.push(row[1]);
        rows.push(starts.windows(2).map(|cell| cell[0]..cell[1]).collect());
    }
    rows
}

/// Returns the texts between the tags of a cell.
fn texts(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('<').filter_map(|part| Some(part.split_once('>')?.1.trim())).filter(|text| !text.is_empty())
}

fn states<'c>(sign: &PowerSign<'_>, cell: &'c str) -> Vec<AnswerWord<'c>> {
    words::split(cell).into_iter().filter(|word| sign.meaning(word.text).is_some()).collect()
}
