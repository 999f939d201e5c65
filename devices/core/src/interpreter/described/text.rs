//! The texts of a console, which are Jinja templates that can show the plugs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use data_encoding::{BASE64, BASE64URL_NOPAD};
use minijinja::syntax::SyntaxConfig;
use minijinja::{Environment, Error, ErrorKind, UndefinedBehavior, Value};
use regex::regex;

use crate::spec::pattern::{PatternInput, PlugPattern};

/// The limit on the work of rendering one text. A table of a thousand plugs needs a fifth of it.
const FUEL: u64 = 500_000;

/// A text of a console: a constant, or a reference to one of the console's templates.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ConsoleText {
    /// A constant text.
    Plain(String),
    /// A template, which is rendered each time.
    Made {
        /// The template's name.
        name: String,
        /// The plugs whose power it shows.
        reported: ReportedPlugs,
        /// Whether it reads the power of a plug. If not, a list of plugs shows only their names.
        reads_power: bool,
    },
}

/// The plugs whose power a text shows.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ReportedPlugs {
    /// No plug.
    Nothing,
    /// The chosen plug.
    Chosen,
    /// All plugs.
    All,
}

impl ConsoleText {
    /// Returns whether the text shows the power of any plug.
    #[must_use]
    pub fn shows_power(&self) -> bool {
        matches!(self, Self::Made { reported: ReportedPlugs::Chosen | ReportedPlugs::All, .. })
    }
}

/// The compiled templates of a console.
#[derive(Clone, Debug)]
pub struct TemplateSet {
    environment: Arc<Environment<'static>>,
}

/// An error in a template.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("{what}")]
pub struct TextError {
    /// The message of the template engine.
    pub what: String,
    /// The line within the text, from 1.
    pub line: Option<usize>,
}

/// The fields of a plug that a template can use.
#[derive(Clone, Debug)]
pub struct PlugView {
    /// Its name in `[plant]`.
    pub id: String,
    /// Its position, from 1.
    pub place: usize,
    /// The word for its power.
    pub shows: String,
    /// `on` or `off`, as the device reports it.
    pub power: String,
    /// Its load.
    pub watts: u32,
    /// Further columns.
    pub columns: BTreeMap<String, String>,
}

impl PlugView {
    fn value(&self) -> Value {
        let built_in = [
            ("id", Value::from(self.id.as_str())),
            ("place", Value::from(self.place)),
            ("shows", Value::from(self.shows.as_str())),
            ("power", Value::from(self.power.as_str())),
        ];
        let columns = self.columns.iter().map(|(name, text)| (name.as_str(), Value::from(text.as_str())));
        // Later entries win, so a description can replace `watts` with a column of its own, but not the other
        // fields.
        table([("watts", Value::from(self.watts))].into_iter().chain(columns).chain(built_in))
    }
}

/// Returns a template value with named fields.
pub(crate) fn table<'a>(entries: impl Iterator<Item = (&'a str, Value)>) -> Value {
    Value::from(entries.map(|(name, value)| (name.to_owned(), value)).collect::<BTreeMap<String, Value>>())
}

/// The variables with which a template is rendered.
#[derive(Clone, Debug, Default)]
pub struct TemplateInput {
    /// Every plug that the device has.
    pub plugs: Vec<PlugView>,
    /// The chosen one.
    pub plug: Option<PlugView>,
    /// All that have the name of the chosen one.
    pub named: Vec<PlugView>,
    /// The input that patterns have captured, by the names of their groups.
    pub typed: BTreeMap<String, String>,
    /// The variables of the protocol, which hide groups of the same name.
    pub variables: BTreeMap<&'static str, Value>,
    /// Vendor, model, firmware.
    pub device: BTreeMap<&'static str, String>,
}

/// The variables that a text may use besides the captured input.
pub(crate) const NAMES: [&str; 7] = ["plugs", "plug", "named", "input", "user", "device", "loop"];

/// A builder that compiles the templates of a console.
#[derive(Debug)]
pub(crate) struct TemplateBuilder {
    environment: Environment<'static>,
    count: usize,
}

impl TemplateBuilder {
    pub(crate) fn new() -> Self {
        let mut environment = Environment::new();
        // A tag on a line of its own leaves no empty line. The delimiters are the default ones, so this
        // cannot fail.
        if let Ok(syntax) =
            SyntaxConfig::builder().trim_blocks(true).lstrip_blocks(true).keep_trailing_newline(true).build()
        {
            environment.set_syntax(syntax);
        }
        environment.set_auto_escape_callback(|_| minijinja::AutoEscape::None);
        environment.set_undefined_behavior(UndefinedBehavior::Lenient);
        environment.set_fuel(Some(FUEL));
        environment.add_filter("left", left);
        environment.add_filter("right", right);
        environment.add_filter("centre", centre);
        environment.add_filter("cut", cut);
        environment.add_filter("json", json);
        environment.add_filter("xml", xml);
        environment.add_filter("url", url);
        environment.add_filter("base64", |text: &str| BASE64.encode(text.as_bytes()));
        environment.add_filter("base64url", |text: &str| BASE64URL_NOPAD.encode(text.as_bytes()));
        environment.add_filter("date", date);
        Self { environment, count: 0 }
    }

    /// Compiles a text. `known` returns whether it may use a variable.
    pub(crate) fn text(
        &mut self,
        source: &str,
        known: &dyn Fn(&str) -> bool,
    ) -> Result<ConsoleText, TextError> {
        if !source.contains("{{") && !source.contains("{%") && !source.contains("{#") {
            return Ok(ConsoleText::Plain(source.to_owned()));
        }
        self.count += 1;
        let name = self.count.to_string();
        self.environment
            .add_template_owned(name.clone(), source.to_owned())
            .map_err(|error| TextError::from_engine(&error))?;
        let template =
            self.environment.get_template(&name).map_err(|error| TextError::from_engine(&error))?;
        let mut used: BTreeSet<String> = template.undeclared_variables(false).into_iter().collect();
        used.extend(sliced_variables(source));
        if let Some(unknown) = used.iter().find(|name| !known(name)) {
            return Err(TextError { what: format!("there is no `{unknown}` in texts"), line: None });
        }
        // The source decides what the text reports. One that uses `plugs` is about all plugs, and one that
        // only has `{{ plug.shows }}` or `{{ plug.power }}` is about the chosen one.
        let is_about_power = source.contains("shows") || source.contains(".power");
        let reported = if used.contains("plugs") {
            ReportedPlugs::All
        } else if is_about_power {
            ReportedPlugs::Chosen
        } else {
            ReportedPlugs::Nothing
        };
        // A list can also read the power by the name of the field, as in `plugs | selectattr("power", …)`.
        let reads_power = is_about_power || ["\"power\"", "'power'"].iter().any(|key| source.contains(key));
        Ok(ConsoleText::Made { name, reported, reads_power })
    }

    pub(crate) fn build(self) -> TemplateSet {
        TemplateSet { environment: Arc::new(self.environment) }
    }
}

/// Returns the variables of a text that has slices, such as `plugs[:8]`. The template engine does not report what is
/// sliced, so it is asked about a copy with an index in place of each slice.
fn sliced_variables(source: &str) -> Vec<String> {
    let slice = regex!(r#"\[[^\[\]{}"':]*:[^\[\]{}"']*\]"#);
    if !slice.is_match(source) {
        return Vec::new();
    }
    let indexed = slice.replace_all(source, "[0]");
    let environment = Environment::new();
    let template = environment.template_from_str(&indexed);
    template.map(|template| template.undeclared_variables(false).into_iter().collect()).unwrap_or_default()
}

impl TextError {
    fn from_engine(error: &Error) -> Self {
        let what = error.detail().map_or_else(|| error.kind().to_string(), str::to_owned);
        Self { what, line: error.line() }
    }
}

impl TemplateSet {
    /// Returns the first line of a text, up to the first part that varies.
    pub(crate) fn beginning(&self, text: &ConsoleText) -> String {
        let source = match text {
            ConsoleText::Plain(text) => Ok(text.clone()),
            ConsoleText::Made { name, .. } => {
                self.environment.get_template(name).map(|text| text.source().to_owned())
            }
        };
        source
            .unwrap_or_default()
            .trim_start()
            .split(['\r', '\n', '{'])
            .next()
            .unwrap_or_default()
            .trim()
            .to_owned()
    }

    /// Renders a text, with `\n` at the end of its lines.
    ///
    /// # Errors
    /// The template engine fails.
    pub fn render(&self, text: &ConsoleText, input: &TemplateInput) -> Result<String, TextError> {
        let name = match text {
            ConsoleText::Plain(text) => return Ok(text.clone()),
            ConsoleText::Made { name, .. } => name,
        };
        let template = self.environment.get_template(name).map_err(|error| TextError::from_engine(&error))?;
        let mut variables: BTreeMap<&str, Value> = BTreeMap::new();
        for (name, typed) in &input.typed {
            variables.insert(name, Value::from(typed.as_str()));
        }
        variables.extend(input.variables.iter().map(|(name, value)| (*name, value.clone())));
        variables.insert("plugs", input.plugs.iter().map(PlugView::value).collect());
        if let Some(plug) = &input.plug {
            variables.insert("plug", plug.value());
            // A group of an older description may have this name.
            variables.entry("named").or_insert_with(|| input.named.iter().map(PlugView::value).collect());
        }
        variables.insert(
            "device",
            table(input.device.iter().map(|(key, text)| (*key, Value::from(text.as_str())))),
        );
        template.render(table(variables.into_iter())).map_err(|error| TextError::from_engine(&error))
    }
}

/// Pads a text with spaces on the right to this width.
fn left(text: String, width: usize) -> String {
    format!("{text:<width$}", width = width.min(WIDTH_MAX))
}

/// Pads a text with spaces on the left to this width.
fn right(text: String, width: usize) -> String {
    format!("{text:>width$}", width = width.min(WIDTH_MAX))
}

/// Pads a text with spaces on both sides to this width.
fn centre(text: String, width: usize) -> String {
    format!("{text:^width$}", width = width.min(WIDTH_MAX))
}

/// Truncates a text to this number of characters.
fn cut(text: String, width: usize) -> String {
    text.chars().take(width).collect()
}

/// Escapes a text for the inside of a JSON string.
fn json(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"")
}

/// Escapes a text for an element or an attribute of XML.
pub(crate) fn xml(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// Percent-encodes all but the unreserved characters of RFC 3986.
pub(crate) fn url(text: &str) -> String {
    let encode = |byte: u8| {
        let is_unreserved = byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
        if is_unreserved { char::from(byte).to_string() } else { format!("%{byte:02X}") }
    };
    text.bytes().map(encode).collect()
}

/// Writes seconds since 1970 as a time of RFC 3339.
fn date(seconds: i64) -> Result<String, Error> {
    let time = jiff::Timestamp::from_second(seconds);
    time.map(|time| time.to_string())
        .map_err(|error| Error::new(ErrorKind::InvalidOperation, error.to_string()))
}

/// The limit on the width to which a text is padded. No terminal is that wide.
const WIDTH_MAX: usize = 1000;

/// A further text that templates can show for each plug, such as its name.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum PlugColumn {
    /// One pattern for all plugs.
    Pattern(PlugPattern),
    /// One text for each plug.
    List(Vec<String>),
}

impl PlugColumn {
    /// Returns the text for the plug at this index.
    #[must_use]
    pub fn text_for(&self, index: usize, plug: &str, count: usize) -> String {
        match self {
            Self::Pattern(pattern) => {
                pattern.expand(PatternInput { plug, place: index + 1, count }).unwrap_or_default()
            }
            Self::List(list) => list.get(index).cloned().unwrap_or_default(),
        }
    }

    /// Returns the text for the namesake of the plug at this index. Namesakes have the numbers after those of all plugs.
    pub(crate) fn text_for_namesake(&self, index: usize, plug: &str, count: usize) -> String {
        self.text_for(count + index, plug, 2 * count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn render_sample(source: &str, plugs: usize) -> String {
        let mut builder = TemplateBuilder::new();
        let text = builder.text(source, &|name| NAMES.contains(&name)).unwrap();
        let plug = |place: usize| PlugView {
            id: place.to_string(),
            place,
            shows: "On".to_owned(),
            power: "on".to_owned(),
            watts: 96,
            columns: BTreeMap::from([("name".to_owned(), format!("Outlet {place}"))]),
        };
        let view = TemplateInput {
            plugs: (1..=plugs).map(plug).collect(),
            plug: Some(plug(3)),
            ..TemplateInput::default()
        };
        builder.build().render(&text, &view).unwrap()
    }

    #[test]
    fn a_variable_counts_as_used_if_it_is_only_sliced() {
        for (source, reported) in [
            ("{% for p in plugs[:2] %}{{ p.shows }}{% endfor %}", ReportedPlugs::All),
            ("{% for p in (plugs|list)[1:8:2] %}{{ p.shows }}{% endfor %}", ReportedPlugs::All),
            ("plugs[1:2] {{ plug.shows }}", ReportedPlugs::Chosen),
        ] {
            let text = TemplateBuilder::new().text(source, &|name| NAMES.contains(&name));
            assert_eq!(
                text,
                Ok(ConsoleText::Made { name: "1".to_owned(), reported, reads_power: true }),
                "{source}"
            );
        }
        let misspelt = TemplateBuilder::new().text("{{ plgs[:2] }}", &|name| NAMES.contains(&name));
        assert_eq!(misspelt.unwrap_err().what, "there is no `plgs` in texts");
    }

    #[test]
    fn tables_are_made_of_plugs() {
        assert_eq!(render_sample("{{ plug.name|left(10) }}|", 0), "Outlet 3  |");
        assert_eq!(
            render_sample(
                "a\n{% for p in plugs %}\n{{ p.place|right(2) }}: {{ p.name }}: {{ p.shows }}\n{% endfor %}\nb\n",
                2
            ),
            "a\n 1: Outlet 1: On\n 2: Outlet 2: On\nb\n"
        );
    }
}
