//! Lays out the named fields of a finding in two columns for the terminal.

use fencelab_common::terminal::{TermPainter, TextRole, harmless, wrap_text};
use fencelab_suites::SubjectKind;

use super::dialogue_text::cut;

/// A title with fields below it. A field without a value is left out.
pub(super) struct FieldList {
    text: String,
    name_width: usize,
    width: Option<u16>,
    pen: TermPainter,
}

impl FieldList {
    pub(super) fn new(subject: SubjectKind, width: Option<u16>, pen: TermPainter) -> Self {
        // The longest name is that of the advice.
        let name_width = subject.noun().len() + " should".len();
        Self { text: String::new(), name_width, width, pen }
    }

    /// Adds a title, which must be safe to print.
    pub(super) fn add_title(&mut self, role: TextRole, title: &str) {
        self.text += &format!("{}\n", self.pen.paint(role, title));
    }

    /// Adds a text that is wrapped.
    pub(super) fn add_prose(&mut self, name: &str, value: &str) {
        self.add(name, &wrap_text(&harmless(value), self.indent(), self.width));
    }

    /// Adds a command, which stays in one line so that it can be copied.
    pub(super) fn add_code(&mut self, name: &str, value: &str) {
        self.add(name, &harmless(value));
    }

    /// Adds a text that is cut at the edge of the terminal. It must be safe to print.
    pub(super) fn add_row(&mut self, name: &str, value: &str) {
        let room = self.width.map_or(usize::MAX, |width| usize::from(width).saturating_sub(self.indent()));
        self.add(name, &cut(value, room));
    }

    /// Adds lines that stand below each other. They must be safe to print.
    pub(super) fn add_rows(&mut self, name: &str, rows: &[String]) {
        self.add(name, &rows.join(&format!("\n{}", " ".repeat(self.indent()))));
    }

    pub(super) fn into_text(self) -> String {
        self.text
    }

    /// Returns the column at which the values begin.
    fn indent(&self) -> usize {
        self.name_width + 3
    }

    fn add(&mut self, name: &str, value: &str) {
        if value.is_empty() {
            return;
        }
        let name = format!("{name:<width$}", width = self.name_width);
        self.text += &format!("  {} {value}\n", self.pen.paint(TextRole::Faint, name));
    }
}
