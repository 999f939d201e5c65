//! Tables for a terminal. They wrap between words and drop columns, but they never split a word.

use textwrap::core::display_width;

use crate::terminal::{wrap_text, wrap_words};

/// The space between two columns.
const GAP: usize = 3;

/// The width of the left and the right border with their padding.
const BORDERS: usize = 4;

/// The width of a list in a pipe.
const PIPE_WIDTH: u16 = 160;

/// A table of plain text. The caller makes text from outside harmless first.
///
/// A cell breaks at its line ends and, if necessary, at ordinary spaces. U+00A0 keeps two words together.
#[derive(Debug)]
pub struct TextTable {
    titles: Vec<String>,
    rows: Vec<Vec<String>>,
    /// The indexes of the columns that may be left out, the least important first.
    droppable: Vec<usize>,
    right_aligned: Vec<usize>,
}

/// The index and the width of a column that is printed.
struct ColumnLayout {
    index: usize,
    width: usize,
}

impl TextTable {
    /// Creates a table without rows.
    pub fn new(titles: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self {
            titles: titles.into_iter().map(Into::into).collect(),
            rows: Vec::new(),
            droppable: Vec::new(),
            right_aligned: Vec::new(),
        }
    }

    /// Names the columns that may be left out, the least important first.
    pub fn may_drop(self, titles: &[&str]) -> Self {
        Self { droppable: self.indexes(titles), ..self }
    }

    /// Names the columns that are aligned to the right.
    pub fn align_right(self, titles: &[&str]) -> Self {
        Self { right_aligned: self.indexes(titles), ..self }
    }

    /// Adds a row. Cells that are missing at its end are empty.
    pub fn add_row(&mut self, cells: impl IntoIterator<Item = impl Into<String>>) {
        let mut row: Vec<String> = cells.into_iter().map(Into::into).collect();
        debug_assert!(row.len() <= self.titles.len(), "a row has more cells than the table has titles");
        row.resize(self.titles.len(), String::new());
        self.rows.push(row);
    }

    /// Returns whether the table has no rows.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Returns whether all columns fit into `width`, if their cells are wrapped.
    pub fn fits(&self, width: Option<u16>) -> bool {
        width.is_none_or(|width| table_width(&self.measure(&[' ', '\n'])) <= usize::from(width))
    }

    /// Draws the table. Each line ends with a newline. Without a width, nothing is wrapped or dropped.
    ///
    /// If the columns that must stay do not fit, the table is wider than `width`.
    pub fn render(&self, width: Option<u16>) -> String {
        self.render_with(width, false)
    }

    /// Draws a table whose rows are named by their first cells. In a pipe it wraps too, so that one long cell does not
    /// widen all rows. Each line then has the name of its row, for grep.
    pub fn render_list(self, width: Option<u16>) -> String {
        if width.is_some() {
            return self.render(width);
        }
        self.may_drop(&[]).render_with(Some(PIPE_WIDTH), true)
    }

    fn render_with(&self, width: Option<u16>, repeats_names: bool) -> String {
        let (columns, dropped) = self.arrange(width);
        let rule = |left: char, line: &str, right: char| {
            format!("{left}{}{right}\n", line.repeat(table_width(&columns) - 2))
        };
        let draw = |row: &[String]| self.draw(row, &columns, repeats_names);
        let mut text = rule('┌', "─", '┐') + &draw(&self.titles) + &rule('╞', "═", '╡');
        text.extend(self.rows.iter().map(|row| draw(row)));
        text += &rule('└', "─", '┘');
        if !dropped.is_empty() {
            let note = format!("A wider terminal also shows: {}.", dropped.join(", "));
            text += &(wrap_text(&note, 0, width) + "\n");
        }
        text
    }

    fn indexes(&self, titles: &[&str]) -> Vec<usize> {
        titles.iter().filter_map(|title| self.titles.iter().position(|known| known == title)).collect()
    }

    /// Returns all columns, each as wide as its longest piece between two of `breaks`.
    fn measure(&self, breaks: &[char]) -> Vec<ColumnLayout> {
        let column = |index: usize| {
            let cells = self.rows.iter().chain([&self.titles]).map(|row| &row[index]);
            let width = cells.flat_map(|cell| cell.split(breaks)).map(display_width).max().unwrap_or(0);
            ColumnLayout { index, width }
        };
        (0..self.titles.len()).map(column).collect()
    }

    /// Returns the columns that are printed, and the titles of the others.
    fn arrange(&self, width: Option<u16>) -> (Vec<ColumnLayout>, Vec<&str>) {
        let unwrapped = self.measure(&['\n']);
        let Some(width) = width.map(usize::from) else { return (unwrapped, Vec::new()) };
        let mut columns = self.measure(&[' ', '\n']);
        let mut dropped = Vec::new();
        for &index in &self.droppable {
            if table_width(&columns) > width && columns.len() > 1 {
                columns.retain(|column| column.index != index);
                dropped.push(self.titles[index].as_str());
            }
        }
        // The narrowest column grows first, so that short cells stay on one line.
        for _ in table_width(&columns)..width {
            let wrapping = columns.iter_mut().filter(|column| column.width < unwrapped[column.index].width);
            let Some(narrowest) = wrapping.min_by_key(|column| column.width) else { break };
            narrowest.width += 1;
        }
        (columns, dropped)
    }

    /// Draws the lines of one row.
    fn draw(&self, row: &[String], columns: &[ColumnLayout], repeats_name: bool) -> String {
        let cells = Vec::from_iter(columns.iter().map(|column| wrap_words(&row[column.index], column.width)));
        let mut text = String::new();
        for line in 0..cells.iter().map(Vec::len).max().unwrap_or(0) {
            let mut parts = Vec::new();
            for (column, cell) in columns.iter().zip(&cells) {
                let name = cell.first().filter(|_| repeats_name && column.index == 0);
                let words = cell.get(line).or(name).map_or("", AsRef::as_ref);
                let padding = " ".repeat(column.width.saturating_sub(display_width(words)));
                let is_right = self.right_aligned.contains(&column.index);
                parts.push(if is_right { padding + words } else { format!("{words}{padding}") });
            }
            text += &format!("│ {} │\n", parts.join(&" ".repeat(GAP)));
        }
        text
    }
}

/// Returns the width of a table with these columns.
fn table_width(columns: &[ColumnLayout]) -> usize {
    BORDERS + columns.iter().map(|column| column.width).sum::<usize>() + GAP * columns.len().saturating_sub(1)
}

#[cfg(test)]
mod tests {
    use chacha20::ChaCha8Rng;
    use chacha20::rand_core::{Rng, SeedableRng};

    use super::*;

    fn devices() -> TextTable {
        let mut table =
            TextTable::new(["device", "model", "agents", "n"]).may_drop(&["model", "n"]).align_right(&["n"]);
        table.add_row(["acme/pdu", "電源", "fence_one, fence_two", "7"]);
        table.add_row(["acme/bmc", "Baseboard", "none", "12"]);
        table
    }

    #[test]
    fn cells_wrap_before_a_column_is_dropped() {
        let expected = "\
┌────────────────────────────────────────┐
│ device     model       agents        n │
╞════════════════════════════════════════╡
│ acme/pdu   電源        fence_one,    7 │
│                        fence_two       │
│ acme/bmc   Baseboard   none         12 │
└────────────────────────────────────────┘
";
        assert_eq!(devices().render(Some(42)), expected);
        assert!(devices().fits(Some(42)) && !devices().fits(Some(41)));
    }

    #[test]
    fn the_least_important_column_is_dropped_first_and_named() {
        let text = devices().render(Some(41));
        assert!(text.contains("│ acme/pdu   fence_one, fence_two    7 │\n"), "{text}");
        assert!(text.ends_with("┘\nA wider terminal also shows: model.\n"), "{text}");
    }

    #[test]
    fn in_a_pipe_a_list_wraps_and_each_line_names_its_row() {
        let mut table = devices();
        table.add_row(["acme/rack", "Rack", &"fence_many, ".repeat(20), "1"]);
        let text = table.render_list(None);
        assert!(text.lines().all(|line| display_width(line) == usize::from(PIPE_WIDTH)), "{text}");
        let lines = Vec::from_iter(text.lines().filter(|line| line.contains("fence_many")));
        assert!(lines.len() > 1 && lines.iter().all(|line| line.starts_with("│ acme/rack ")), "{text}");
    }

    #[test]
    fn no_word_of_a_kept_column_is_split_or_lost() {
        const TITLES: [&str; 5] = ["A", "B", "C", "D", "E"];
        for seed in 0..500 {
            let mut random = ChaCha8Rng::seed_from_u64(seed);
            let mut below = |limit: usize| random.next_u32() as usize % limit;
            let titles = &TITLES[..1 + below(5)];
            let droppable = &titles[below(titles.len() + 1)..];
            let mut table = TextTable::new(titles.iter().copied()).may_drop(droppable).align_right(&["B"]);
            // Each word begins with the title of its column, by which it is found in the output.
            let mut words: Vec<Vec<String>> = titles.iter().map(|title| vec![(*title).to_owned()]).collect();
            for _ in 0..below(4) {
                let mut row = vec![String::new(); titles.len()];
                for _ in 0..below(20) {
                    let column = below(titles.len());
                    let tail = (0..below(16)).map(|_| ['x', '-', '/', 'ö', '電', '\u{a0}'][below(6)]);
                    let word = titles[column].to_owned() + &tail.collect::<String>();
                    row[column] += &format!("{word}{}", [" ", " ", "  ", "\n"][below(4)]);
                    words[column].push(word);
                }
                table.add_row(row);
            }
            let width = below(120);
            let text = table.render(Some(width as u16));
            let (drawn, note) = text.split_once("┘\n").unwrap();
            let mut kept = Vec::new();
            for (title, words) in titles.iter().zip(&words) {
                let shown: Vec<&str> = drawn.split([' ', '\n']).filter(|it| it.starts_with(title)).collect();
                if note.split_once(':').is_some_and(|(_, dropped)| dropped.contains(title)) {
                    assert!(shown.is_empty() && droppable.contains(title), "seed {seed}:\n{text}");
                } else {
                    assert_eq!(&shown, words, "seed {seed}:\n{text}");
                    kept.push(title);
                }
            }
            let drawn_width = display_width(text.lines().next().unwrap());
            let is_aligned = |line| display_width(line) == drawn_width;
            assert!(
                text.lines().filter(|line| line.starts_with('│')).all(is_aligned),
                "seed {seed}:\n{text}"
            );
            let could_drop = kept.len() > 1 && kept.iter().any(|title| droppable.contains(title));
            let could_fit = could_drop || table.fits(Some(width as u16));
            assert!(drawn_width <= width || !could_fit, "seed {seed}:\n{text}");
        }
    }
}
