//! Reads the commands on the pages of `docs/findings`, and names their tests.

use std::collections::BTreeMap;

use crate::process::workspace;

/// The first of these options that has a value tells apart the commands for one agent and action.
const DETAILS: [&str; 7] = ["--fault", "--shape", "--call", "--login", "--option", "--plug", "--property"];

/// Returns the commands of all pages in a folder, by names such as `http::fence_pve_list`.
pub(super) fn commands_in(folder: &str) -> BTreeMap<String, String> {
    let mut all = BTreeMap::new();
    for entry in std::fs::read_dir(workspace().join(folder)).unwrap() {
        let path = entry.unwrap().path();
        let Some(stem) = path.file_name().unwrap().to_str().unwrap().strip_suffix(".md") else { continue };
        let page = std::fs::read_to_string(&path).unwrap();
        assert_eq!(commands(&page).count(), page.matches("fencelab test ").count(), "{}", path.display());

        for command in commands(&page) {
            let name = format!("{}::{}", identifier(stem), test_name(command));
            assert_eq!(all.insert(name, command.to_owned()), None, "it has the same name as: {command}");
        }
    }
    assert!(!all.is_empty(), "{folder} has no commands");
    all
}

/// Returns the commands of a page, which stand on lines of their own or in backticks.
fn commands(page: &str) -> impl Iterator<Item = &str> {
    let parts =
        page.lines().flat_map(|line| line.split('`')).map(|part| part.trim().trim_start_matches("$ "));
    parts.filter(|part| part.starts_with("fencelab test "))
}

fn test_name(command: &str) -> String {
    let agent = value(command, "--agent").expect(command).trim_start_matches("/usr/sbin/");
    let action = value(command, "--action").expect(command);
    let detail = DETAILS.iter().find_map(|option| value(command, option)).unwrap_or_default();
    identifier(&format!("{agent} {action} {detail}"))
}

fn value<'a>(command: &'a str, option: &str) -> Option<&'a str> {
    command.split(' ').skip_while(|word| *word != option).nth(1).filter(|value| *value != "''")
}

fn identifier(text: &str) -> String {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join("_").to_lowercase()
}
