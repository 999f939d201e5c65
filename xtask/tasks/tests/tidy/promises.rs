//! Each public type that the README of a crate shows is in the test that keeps its members from changing.
//!
//! The rule reads source text, because the compiler does not read a README's prose. It covers some 80 types.

use std::collections::BTreeSet;
use std::path::Path;

use crate::workspace::{ROOT, files, read};

const PROMISES: &str = "lab/tests/program/promised_api";

/// Returns the code in the text of a README, and its blocks of Rust without comments and strings.
fn code(readme: &str) -> Vec<&str> {
    let mut code = Vec::new();
    for (index, part) in readme.split("```").enumerate() {
        if index % 2 == 0 {
            code.extend(part.split('`').skip(1).step_by(2));
        } else if let Some(block) = part.strip_prefix("rust") {
            let statements = block.lines().filter_map(|line| line.split("//").next());
            code.extend(statements.flat_map(|line| line.split('"').step_by(2)));
        }
    }
    code
}

/// Returns the paths that may name a type. Of `server::Config::default()`, that is `server::Config`.
fn shown_paths(readme: &str) -> BTreeSet<String> {
    let is_separator = |letter: char| !(letter.is_alphanumeric() || letter == '_' || letter == ':');
    let type_path = |word: &str| {
        let parts: Vec<_> = word.trim_matches(':').split("::").collect();
        let last = parts.iter().position(|part| part.starts_with(char::is_uppercase))?;
        Some(parts[..=last].join("::"))
    };
    code(readme).iter().flat_map(|code| code.split(is_separator)).filter_map(type_path).collect()
}

/// Returns the names of the public types of a crate, with those that an export gives them.
fn public_types(folder: &str) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for file in files(&format!("{folder}/src"), ".rs") {
        let text = read(&file);
        let declared = ["pub struct ", "pub enum ", "pub trait ", "pub type "]
            .into_iter()
            .flat_map(|start| text.split(start).skip(1));
        let exports = text.split("pub use ").skip(1).filter_map(|rest| rest.split(';').next());
        let renamed = exports.flat_map(|export| export.split(" as ").skip(1));
        let name =
            |rest: &str| rest.chars().take_while(|letter| letter.is_alphanumeric()).collect::<String>();
        names.extend(declared.chain(renamed).map(name));
    }
    names
}

fn promised_paths() -> Vec<String> {
    let text: String = files(PROMISES, ".rs").iter().map(|file| read(file)).collect();
    let starts =
        ["promise!(type ", "promise!(trait "].into_iter().flat_map(|start| text.split(start).skip(1));
    starts.filter_map(|rest| rest.split([' ', '<']).next()).map(str::to_owned).collect()
}

/// Returns the types in the README of a crate that no promised path ends with. `others` has the names of the types of all crates.
fn missing(folder: &str, readme: &str, others: &BTreeSet<String>, promised: &[String]) -> Vec<String> {
    let manifest: toml::Table = read(&format!("{folder}/Cargo.toml")).parse().expect("a manifest");
    let library = manifest["package"]["name"].as_str().expect("a name").replace('-', "_") + "::";
    let own = public_types(folder);
    let is_missing = |path: &String| {
        let name = path.rsplit("::").next().unwrap_or_default();
        let covers = |promise: &String| {
            format!("::{promise}").ends_with(&format!("::{path}"))
                && (!own.contains(name) || promise.starts_with(&library))
        };
        (own.contains(name) || others.contains(name)) && !promised.iter().any(covers)
    };
    shown_paths(readme).into_iter().filter(is_missing).collect()
}

#[test]
fn each_type_that_a_readme_shows_is_promised() {
    let libraries = files("", "lib.rs");
    let folders = libraries.iter().filter_map(|file| file.strip_suffix("/src/lib.rs"));
    let folders: Vec<_> =
        folders.filter(|folder| Path::new(ROOT).join(folder).join("README.md").exists()).collect();
    let all = folders.iter().flat_map(|folder| public_types(folder)).collect();
    let promised = promised_paths();
    let mut found = Vec::new();
    for folder in folders {
        let readme = format!("{folder}/README.md");
        found.extend(
            missing(folder, &read(&readme), &all, &promised).iter().map(|path| format!("{readme}: {path}")),
        );
    }
    assert!(found.is_empty(), "list the public members of these types in {PROMISES}: {found:#?}");
}

#[test]
fn a_type_that_is_not_promised_is_found() {
    let readme = "A `Plan`, a `Report::holds`, a `server::Config`, a `Vec` and a Finding.\n\
        ```rust\nlet suite = Suite::Conformance; // or an Action\n```\n";
    let promised = ["fencelab_suites::Plan", "fencelab_wire::Report", "fencelab_wire::client::Config"];
    let others = ["Config".to_owned()].into();
    let found = missing("suites/agents", readme, &others, &promised.map(str::to_owned));
    assert_eq!(found, ["Report", "Suite", "server::Config"]);
}
