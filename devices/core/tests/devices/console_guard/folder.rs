//! The consoles of the corpus as plain TOML, so that the tests share no reading of them with the guard.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_devices::{DeviceSpec, ParsedDescription};
use toml::{Table, Value};

const CORPUS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../transcripts/corpus");

/// The `device.toml` of a console.
#[derive(Clone, PartialEq)]
pub(super) struct ConsoleFolder {
    pub(super) path: PathBuf,
    file: Table,
}

fn tables(value: Option<&mut Value>) -> impl Iterator<Item = &mut Table> {
    value.and_then(Value::as_array_mut).into_iter().flatten().filter_map(Value::as_table_mut)
}

pub(super) fn text<'a>(table: &'a Value, key: &str) -> Option<&'a str> {
    table.get(key)?.as_str()
}

pub(super) fn commands(mode: &Value) -> &[Value] {
    mode.get("command").and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

impl ConsoleFolder {
    pub(super) fn named(id: &str) -> Self {
        Self::read(Path::new(CORPUS).join(id)).unwrap()
    }

    fn read(path: PathBuf) -> Option<Self> {
        let file: Table = std::fs::read_to_string(path.join("device.toml")).ok()?.parse().unwrap();
        file["face"].get("console").is_some().then_some(Self { path, file })
    }

    pub(super) fn all() -> Vec<Self> {
        let inside = |path: PathBuf| path.read_dir().into_iter().flatten().map(|entry| entry.unwrap().path());
        let mut all: Vec<_> = inside(CORPUS.into()).flat_map(inside).filter_map(Self::read).collect();
        assert!(!all.is_empty(), "{CORPUS} has no console");
        all.sort_by(|one, other| one.path.cmp(&other.path));
        all
    }

    pub(super) fn modes(&self) -> &[Value] {
        self.file["face"]["console"]["mode"].as_array().unwrap()
    }

    pub(super) fn mode(&self, name: &str) -> &Value {
        self.modes().iter().find(|mode| text(mode, "name") == Some(name)).unwrap()
    }

    /// Returns the folder with each of its commands changed.
    pub(super) fn edited(&self, mut edit: impl FnMut(&mut Table)) -> Self {
        let mut edited = self.clone();
        for mode in tables(edited.file["face"]["console"].get_mut("mode")) {
            tables(mode.get_mut("command")).for_each(&mut edit);
        }
        edited
    }

    /// Returns the device with its confirmations switched off: a line that would lead to a question acts like the answer "yes".
    pub(super) fn without_confirmation(&self) -> Self {
        let is_yes = |answer: &&Value| {
            let pattern = regex::Regex::new(&format!("^(?:{})$", text(answer, "match").unwrap_or("")));
            answer.get("orders").is_some()
                && pattern.is_ok_and(|yes| yes.is_match("YES") || yes.is_match("y"))
        };
        self.edited(|command| {
            let target = command.get("go").and_then(Value::as_str).map(|name| self.mode(name));
            if let Some(yes) = target.and_then(|mode| commands(mode).iter().find(is_yes)) {
                let keys = ["orders", "all", "go", "say"].into_iter();
                command.extend(keys.filter_map(|key| Some((key.to_owned(), yes.get(key)?.clone()))));
            }
        })
    }

    pub(super) fn text(&self) -> String {
        self.file.to_string()
    }

    pub(super) fn description(&self) -> ParsedDescription {
        ParsedDescription::parse(&self.path.join("device.toml"), self.text(), self.path.as_path()).unwrap()
    }

    pub(super) fn spec(&self) -> Arc<DeviceSpec> {
        self.description().shaped(&fencelab_devices::SiteVariation::default()).unwrap()
    }
}
