//! The table of a benchmark's results, which is printed and, with `--write`, put into the README.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};

/// The columns that judge a run. The README has only the figures.
const VERDICT_COLUMNS: [&str; 2] = ["target", "aim"];

/// A table of results.
#[derive(Clone, Debug)]
pub struct ResultTable {
    name: &'static str,
    head: Vec<String>,
    rows: Vec<Vec<String>>,
    failed: Vec<String>,
}

impl ResultTable {
    /// Creates an empty table. `name` marks its place in the README.
    pub fn new<const N: usize>(name: &'static str, head: [&str; N]) -> Self {
        Self { name, head: head.map(str::to_owned).to_vec(), rows: Vec::new(), failed: Vec::new() }
    }

    /// Adds a row.
    pub fn row<const N: usize>(&mut self, cells: [String; N]) {
        self.rows.push(cells.to_vec());
    }

    /// Returns the cell for a target, which shows whether it is met. [`ResultTable::finish`] fails if it is not.
    pub fn target(&mut self, what: &str, met: bool) -> String {
        if !met {
            self.failed.push(what.to_owned());
        }
        Self::aim(what, met)
    }

    /// Returns the cell for an aim, which shows whether it is met. Unlike a target, a missed aim is no failure.
    pub fn aim(what: &str, met: bool) -> String {
        format!("{what} {}", if met { "✓" } else { "✗" })
    }

    /// Returns the table as Markdown, with aligned columns.
    pub fn markdown(&self) -> String {
        let width = |column: usize| {
            let cells = self.rows.iter().chain([&self.head]).filter_map(|row| row.get(column));
            cells.map(|cell| cell.chars().count()).max().unwrap_or(0)
        };
        let widths: Vec<_> = (0..self.head.len()).map(width).collect();
        let mut text = String::new();
        let mut line = |cells: &[String]| {
            for (cell, width) in cells.iter().zip(&widths) {
                let _ = write!(text, "| {cell:width$} ");
            }
            text.push_str("|\n");
        };
        line(&self.head);
        line(&widths.iter().map(|width| "-".repeat(*width)).collect::<Vec<_>>());
        self.rows.iter().for_each(|row| line(row));
        text
    }

    fn without_verdicts(&self) -> Self {
        let figures = |row: &Vec<String>| {
            let cells = row.iter().zip(&self.head);
            let kept = cells.filter(|(_, title)| !VERDICT_COLUMNS.contains(&title.as_str()));
            kept.map(|(cell, _)| cell.clone()).collect()
        };
        Self { head: figures(&self.head), rows: self.rows.iter().map(figures).collect(), ..self.clone() }
    }

    /// Prints the table; with `write` also puts its figures into `benches/README.md`.
    ///
    /// # Errors
    /// A target is missed, or the README cannot be written.
    pub fn finish(&self, write: bool) -> Result<()> {
        print!("{}", self.markdown());
        if write {
            let readme = Path::new(env!("CARGO_MANIFEST_DIR")).join("../README.md");
            let old = fs::read_to_string(&readme).context("failed to read benches/README.md")?;
            let begin = format!("<!-- {} -->\n", self.name);
            let end = format!("<!-- /{} -->", self.name);
            let (before, rest) =
                old.split_once(&begin).with_context(|| format!("no {begin:?} in benches/README.md"))?;
            let (_, after) =
                rest.split_once(&end).with_context(|| format!("no {end:?} in benches/README.md"))?;
            let figures = self.without_verdicts().markdown();
            let new = format!("{before}{begin}{figures}{}{end}{after}", processor_line());
            fs::write(&readme, new).context("failed to write benches/README.md")?;
        }
        ensure!(self.failed.is_empty(), "missed: {}", self.failed.join("; "));
        Ok(())
    }
}

/// Returns the paragraph that names this machine's processor, or nothing if the kernel does not report it.
fn processor_line() -> String {
    let Ok(info) = fs::read_to_string("/proc/cpuinfo") else { return String::new() };
    let mut fields = info.lines().filter_map(|line| line.split_once(':'));
    match fields.find(|(name, _)| name.trim() == "model name") {
        Some((_, model)) => format!("\nProcessor: {}.\n", model.trim()),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_readme_gets_the_figures_without_the_targets() {
        let mut table = ResultTable::new("sample", ["what", "target", "result"]);
        let target = table.target("< 2 s", true);
        table.row(["start".into(), target, "1 s".into()]);

        let expected = "| what  | result |\n| ----- | ------ |\n| start | 1 s    |\n";
        assert_eq!(table.without_verdicts().markdown(), expected);
    }
}
