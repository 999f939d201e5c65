//! Formats text for a terminal: colours, and lines that fit its width.

use std::borrow::Cow;
use std::fmt;
use std::io::IsTerminal;
use std::path::Path;
use std::sync::Mutex;

use comfy_table::{ContentArrangement, Table, presets};
use fencelab_base::sync::lock;
pub use fencelab_base::terminal::{harmless, harmless_lines};

/// Whether to colour.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq, clap::ValueEnum)]
pub enum ColorChoice {
    /// On a terminal, unless NO_COLOR is set.
    #[default]
    Auto,
    /// Always.
    Always,
    /// Never.
    Never,
}

/// A painter that adds colour codes to text, if colours are enabled.
#[derive(Clone, Copy, Debug)]
pub struct TermPainter {
    colours: bool,
}

/// The role of a piece of text, which decides its colour.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum TextRole {
    /// A message of the agent.
    Agent,
    /// A message of the device.
    Device,
    /// A detail such as a session, a mark or a time.
    Faint,
    /// A good result.
    Good,
    /// A bad result.
    Bad,
    /// A warning, or an expected finding.
    Odd,
    /// A heading, or other emphasis.
    Strong,
}

impl TermPainter {
    /// Returns the painter for standard output.
    pub fn stdout(choice: ColorChoice) -> Self {
        Self::for_stream(choice, &std::io::stdout())
    }

    /// Returns the painter for standard error.
    pub fn stderr(choice: ColorChoice) -> Self {
        Self::for_stream(choice, &std::io::stderr())
    }

    fn for_stream(choice: ColorChoice, stream: &impl IsTerminal) -> Self {
        let is_wanted = stream.is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|v| v.is_empty());
        Self { colours: choice == ColorChoice::Always || choice == ColorChoice::Auto && is_wanted }
    }

    /// Returns a painter without colours.
    pub fn plain() -> Self {
        Self { colours: false }
    }

    /// Returns the text in the colour for its role.
    pub fn paint(self, role: TextRole, text: impl fmt::Display) -> String {
        if !self.colours {
            return text.to_string();
        }
        let code = match role {
            TextRole::Agent => "36",
            TextRole::Device => "33",
            TextRole::Faint => "2",
            TextRole::Good => "32",
            TextRole::Bad => "1;31",
            TextRole::Odd => "35",
            TextRole::Strong => "1",
        };
        format!("\x1b[{code}m{text}\x1b[0m")
    }
}

/// Returns the width of standard output: COLUMNS, or else the width of the terminal. Returns `None` for a
/// file or a pipe, where lines stay whole.
pub fn width() -> Option<u16> {
    let wanted = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    let real = || {
        let size = rustix::termios::tcgetwinsize(std::io::stdout()).ok()?;
        Some(size.ws_col)
    };
    wanted.or_else(real).filter(|columns| *columns > 0)
}

/// Returns an empty table with these titles. Its cells wrap if it would be wider than `width`.
pub fn table<T: Into<comfy_table::Cell>>(titles: impl IntoIterator<Item = T>, width: Option<u16>) -> Table {
    let mut table = Table::new();
    table.load_style(presets::UTF8_BORDERS_ONLY);
    table.set_header(titles.into_iter().map(Into::into).collect::<Vec<comfy_table::Cell>>());
    if let Some(width) = width {
        table.set_content_arrangement(ContentArrangement::Dynamic).set_width(width);
    }
    table
}

/// Wraps prose that follows a label of width `indent`, and indents the further lines as much. A word that is
/// longer than a line stays whole, so that it can be copied.
pub fn wrap_text(text: &str, indent: usize, width: Option<u16>) -> String {
    /// A narrower column than this is harder to read than lines that the terminal breaks.
    const NARROWEST: usize = 20;
    let available = width.map_or(0, |width| usize::from(width).saturating_sub(indent));
    if available < NARROWEST {
        return text.to_owned();
    }
    wrap_words(text, available).join(&format!("\n{}", " ".repeat(indent)))
}

/// Breaks a text into lines of this width, and only at its spaces.
pub fn wrap_words(text: &str, width: usize) -> Vec<Cow<'_, str>> {
    let options = textwrap::Options::new(width).break_words(false);
    textwrap::wrap(text, options.word_splitter(textwrap::WordSplitter::NoHyphenation))
}

/// Like [`wrap_text`], but for untrusted text such as an agent's output. It escapes control characters and
/// keeps the text's own line breaks.
pub fn wrap_untrusted(text: &str, indent: usize, width: Option<u16>) -> String {
    let lines: Vec<String> = text.lines().map(|line| wrap_text(&harmless(line), indent, width)).collect();
    lines.join(&format!("\n{}", " ".repeat(indent)))
}

/// Prints a message on standard error. Control characters are escaped, because the message may quote names
/// and contents of files.
pub fn print_notice(words: impl fmt::Display) {
    eprintln!("fencelab: {}", harmless_lines(&with_given_paths(words.to_string())));
}

/// The temporary paths of unpacked files, each with the path that the user gave.
static GIVEN_PATHS: Mutex<Vec<[String; 2]>> = Mutex::new(Vec::new());

/// Makes all later messages name the user's file in place of its temporary copy.
pub fn show_path_as(temporary: &Path, given: &Path) {
    let paths = [temporary, given].map(|path| path.display().to_string());
    lock(&GIVEN_PATHS).push(paths);
}

/// Replaces the paths of temporary copies in a text.
pub fn with_given_paths(text: String) -> String {
    let paths = lock(&GIVEN_PATHS);
    paths.iter().fold(text, |text, [temporary, given]| text.replace(temporary, given))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_device_cannot_paint_the_terminal() {
        assert_eq!(harmless("login: \x1b[2J\r\n"), "login: \\u{1b}[2J\\r\\n");
    }

    #[test]
    fn text_cannot_look_like_another_one() {
        assert_eq!(harmless("off \u{202e}1 fo\u{2066}\u{2028}"), "off \\u{202e}1 fo\\u{2066}\\u{2028}");
        assert_eq!(harmless("Größe Ω 電源"), "Größe Ω 電源");
        assert_eq!(harmless_lines("a\x1b\nb"), "a\\u{1b}\nb");
    }

    #[test]
    fn prose_goes_on_below_its_beginning() {
        assert_eq!(wrap_text("one two three four five", 4, None), "one two three four five");
        assert_eq!(wrap_text("one two three four five", 4, Some(24)), "one two three four\n    five");
        let long = "a/path/that/is/longer/than/a/line";
        assert_eq!(wrap_text(&format!("in {long} it is"), 2, Some(24)), format!("in\n  {long}\n  it is"));
        assert_eq!(wrap_text("one two three four five", 4, Some(10)), "one two three four five");
    }

    #[test]
    fn what_an_agent_wrote_keeps_its_lines() {
        assert_eq!(wrap_untrusted("Traceback:\r\n  line 2\x07", 3, None), "Traceback:\n     line 2\\u{7}");
    }

    #[test]
    fn a_table_is_no_wider_than_asked() {
        let mut table = table(["device", "agents"], Some(40));
        table.add_row(["acme/pdu", "fence_one, fence_two, fence_three, fence_four, fence_five"]);
        assert!(table.lines().all(|line| line.chars().count() <= 40), "{table}");
    }

    #[test]
    fn colours_only_where_wanted() {
        assert_eq!(TermPainter { colours: false }.paint(TextRole::Bad, "on"), "on");
        assert_eq!(TermPainter { colours: true }.paint(TextRole::Bad, "on"), "\x1b[1;31mon\x1b[0m");
    }
}
