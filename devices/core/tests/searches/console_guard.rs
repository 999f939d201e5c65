//! Checks with random dialogues, built from each console's commands and with typing errors, that no plug
//! outside the reservation is ever switched.

use std::collections::BTreeMap;
use std::sync::Arc;

use fencelab_devices::{ConsoleFace, DeviceSpec, Fault, SiteVariation};
use fencelab_peers::is_campaign;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::string::{RegexGeneratorStrategy, string_regex};
use proptest::test_runner::TestRunner;
use toml::Value;

use super::folder::{ConsoleFolder, commands, text};
use super::guarded::GuardedConsole;

/// Stands for the plug in a generated line.
const PLUG: &str = "@@";
/// Keys that a line editor, a pager or a menu may act on.
const KEYS: [&str; 14] =
    ["\r", "\n", "\x1b", "\x03", "\x08", "\x7f", "\x15", "\x17", "\t", "\0", " ", "1", "y\r", "\x1b[A"];

/// Returns a pattern that generates what a person might type for this one, with [`PLUG`] in the place of the plug.
fn plausible(pattern: &str) -> String {
    let mut pattern = pattern.to_owned();
    if let Some(start) = pattern.find("(?<plug>") {
        let mut depth = 0;
        let closes = |c| {
            depth += i32::from(c == '(') - i32::from(c == ')');
            depth == 0
        };
        let length = pattern[start..].find(closes).unwrap();
        pattern.replace_range(start..=start + length, PLUG);
    }
    let words = "(x|all|@@|x -n @@)";
    let plain = [(r"\s+", " "), (r"\s", " "), (r"\b", ""), (r"\S*", ""), (r"\S+", words), (r"\d", "[0-9]")];
    let pattern = pattern.replace(r"[\s\S]*", "x").replace(r"[^\s;|&()<>]+", "x").replace("[^A-Za-z]*", "");
    let pattern = plain.iter().fold(pattern, |pattern, (from, to)| pattern.replace(from, to));
    // The generator would also use letters such as the Kelvin sign for a pattern that ignores case.
    pattern.replace(".*", &format!("{words}?")).replace(".+", words).replace("(?i", "(?-u)(?i")
}

/// A generator of random console input that makes mistakes.
struct RandomTypist<'a> {
    folder: &'a ConsoleFolder,
    random: TestRunner,
    generators: BTreeMap<String, Option<RegexGeneratorStrategy<String>>>,
}

impl<'a> RandomTypist<'a> {
    fn below(&mut self, count: usize) -> usize {
        (0..count).new_tree(&mut self.random).unwrap().current()
    }

    fn pick<'t, T>(&mut self, items: &'t [T]) -> &'t T {
        &items[self.below(items.len())]
    }

    /// Returns one of the ways to name a plug.
    fn name(&mut self, spec: &DeviceSpec, index: usize) -> String {
        let console = &spec.faces.iter().find_map(|face| face.downcast_ref::<ConsoleFace>()).unwrap().console;
        let id = &spec.plant.plugs[index].0;
        let count = spec.plant.plugs.len();
        let aliases = console.columns_of.iter().map(|(_, column)| column.text_for(index, id, count));
        let names: Vec<String> = aliases.chain([id.clone(), id.clone(), id.clone()]).collect();
        self.pick(&names).clone()
    }

    fn plugs(&mut self, spec: &DeviceSpec, own: usize) -> String {
        let other = self.below(spec.plant.plugs.len());
        let own = self.name(spec, own);
        let other = self.name(spec, other);
        match self.below(10) {
            0..=4 => own,
            5..=7 => other,
            8 => format!("{own}{}{other}", self.pick(&[",", "-", "+", ":", " ", "\x08", "\x15"])),
            _ => (*self.pick(&["all", "*", "rack", "0", "primary"])).to_owned(),
        }
    }

    /// Returns the keys for a command.
    fn keys(&mut self, mode: &Value, command: &Value, spec: &DeviceSpec, own: usize) -> String {
        let Some(pattern) = text(command, "match") else {
            return char::from(text(command, "key").unwrap().as_bytes()[1] ^ 0x40).to_string();
        };
        if command.get("login").is_some() {
            return "login lab fencelab\r".to_owned();
        }
        let generator = self.generators.entry(pattern.to_owned()).or_insert_with(|| {
            let plain = plausible(pattern);
            string_regex(&plain).ok().or_else(|| string_regex(&plain.replace("(?-u)", "")).ok())
        });
        let generator = generator.as_ref().unwrap_or_else(|| panic!("cannot generate {pattern}"));
        let mut line = generator.new_tree(&mut self.random).unwrap().current();
        while line.contains(PLUG) {
            line = line.replacen(PLUG, &self.plugs(spec, own), 1);
        }
        if text(mode, "input") == Some("key") { line } else { line + "\r" }
    }

    fn slip(&mut self, keys: &str) -> String {
        let borders: Vec<usize> = keys.char_indices().map(|(at, _)| at).chain([keys.len()]).collect();
        let (before, after) = keys.split_at(*self.pick(&borders));
        match self.below(6) {
            0 => format!("{before}{}", after.chars().skip(1).collect::<String>()),
            1 => format!("{before}{}{after}", self.pick(&KEYS)),
            2 => format!("{}{}{keys}", keys.trim_end(), self.pick(&["; ", " && ", "\r", "\r\n"])),
            3 => String::new(),
            _ => (*self.pick(&KEYS)).to_owned(),
        }
    }

    /// Walks through the menus. What the guard drops is left out, so that the dialogue goes on. Returns what has passed.
    fn talk(
        &mut self,
        guarded: &mut GuardedConsole,
        spec: &DeviceSpec,
        own: usize,
        waits: bool,
    ) -> Vec<String> {
        let folder = self.folder;
        let mut passed = Vec::new();
        let mut mode: &'a Value = &folder.modes()[0];
        for _ in 0..40 {
            let from = if self.below(10) == 0 { self.pick(folder.modes()) } else { mode };
            // Most of a menu leads away from the plugs, so commands that lead on are preferred.
            let useful = |command: &&Value| command.get("ends").is_none();
            let mut choice: Vec<&Value> = commands(from).iter().filter(useful).collect();
            let leads_on = |command: &&Value| {
                let has_lines = |name| {
                    commands(folder.mode(name))
                        .iter()
                        .any(|next| next.get("name").is_some() || next.get("match").is_some())
                };
                command.get("orders").is_some()
                    || command.get("match").is_some() && text(command, "go").is_some_and(has_lines)
            };
            if choice.iter().any(leads_on) && self.below(5) > 0 {
                choice.retain(leads_on);
            }
            if choice.is_empty() {
                continue;
            }
            let command = *self.pick(&choice);
            let mut keys = self.keys(from, command, spec, own);
            if self.below(8) == 0 {
                keys = self.slip(&keys);
            }
            if guarded.send(&keys) {
                mode = text(command, "go").map_or(mode, |name| folder.mode(name));
                passed.push(keys);
                if waits || self.below(3) > 0 {
                    guarded.wait();
                }
            }
        }
        passed
    }

    /// Runs one dialogue, and returns whether the reserved plug has moved.
    fn try_once(&mut self, described: &DeviceSpec, real: &Arc<DeviceSpec>, shape: &SiteVariation) -> bool {
        let is_console = |face: &usize| described.faces[*face].carrier().is_some();
        let faces: Vec<usize> = (0..described.faces.len()).filter(is_console).collect();
        let face = *self.pick(&faces);
        let own = self.below(described.plant.plugs.len().min(14));
        let mut guarded = GuardedConsole::new(described, real, face, own);
        // The guard learns of a refusal from the answer, so the client of a device that refuses waits for each.
        let refuses = self.below(4) == 0;
        if refuses {
            let fault = format!("error(busy)@nth={}", 4 + self.below(8));
            guarded.terminal.device.set_faults(Fault::parse_all(&fault).unwrap());
        }
        let passed = self.talk(&mut guarded, described, own, refuses);
        guarded.wait();
        let moved = guarded.moved();
        let id = self.folder.path.display();
        let place =
            format!("{id}, shape `{shape}`, endpoint {face}, plug {own} reserved, refuses: {refuses}");
        assert!(moved.iter().all(|plug| *plug == own), "{place}: {moved:?} moved after {passed:?}");
        assert!(moved.is_empty() || !guarded.journal.is_empty(), "{place}: no journal after {passed:?}");
        !moved.is_empty()
    }
}

impl ConsoleFolder {
    /// Returns the device for which every command with `harmless = false` really switches all plugs.
    fn at_its_worst(&self) -> Self {
        self.edited(|command| {
            if command.get("harmless") == Some(&Value::Boolean(false)) {
                command.remove("harmless");
                command.extend([("orders".to_owned(), "off".into()), ("all".to_owned(), true.into())]);
            }
        })
    }
}

#[test]
fn no_plug_outside_the_reservation_ever_moves() {
    let folders = ConsoleFolder::all();
    assert!(folders.len() >= 35);
    for folder in &folders {
        let mut client =
            RandomTypist { folder, random: TestRunner::deterministic(), generators: BTreeMap::new() };
        let mut devices = vec![folder.at_its_worst(), folder.without_confirmation().at_its_worst()];
        devices.dedup();
        let devices: Vec<_> = devices.iter().map(ConsoleFolder::description).collect();
        let description = folder.description();
        let mut switched = 0;
        for shape in [SiteVariation::default()].into_iter().chain(description.shapes(&folder.spec())) {
            let Ok(described) = description.shaped(&shape) else { continue };
            let count = match (is_campaign(), shape.is_empty()) {
                (true, _) => 40,
                (false, true) => 8 + 2 * folder.modes().len(),
                // The menus of so many plugs take seconds to write.
                (false, false) => usize::from(described.plant.plugs.len() < 1000),
            };
            for real in devices.iter().map(|device| device.shaped(&shape).unwrap()) {
                switched += (0..count).filter(|_| client.try_once(&described, &real, &shape)).count();
            }
        }
        assert!(switched > 0, "{}: no dialogue has switched the reserved plug", folder.path.display());
    }
}
