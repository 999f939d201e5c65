//! The licences of the libraries in the programs. Most ask for their notices to go with each copy.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::fs;
use std::path::Path;

use anyhow::Context;
use serde_json::Value;

use crate::step::{cargo, output};

/// The crates of the programs, as options of cargo.
const CRATES: [&str; 8] = [
    "--workspace",
    "--exclude=xtask",
    "--exclude=fencelab-benches",
    "--exclude=fencelab-microbenches",
    "--exclude=fencelab-guest",
    "--exclude=fencelab-survey",
    "--exclude=fencelab-peers",
    super::FEATURES,
];

/// Files with such names hold licences and notices.
const NAMES: [&str; 5] = ["LICENSE", "LICENCE", "COPYING", "COPYRIGHT", "NOTICE"];

/// Returns a text that lists each library with its licence, and then each notice with the libraries that have
/// it.
///
/// # Errors
/// If cargo can't list the libraries.
pub(super) fn collect() -> anyhow::Result<String> {
    let tree = ["tree", "--locked", "-e", "normal,no-proc-macro"].into_iter().chain(CRATES);
    let tree = output(cargo().args(tree).args(["--prefix", "none", "--format", "{p}"]))?;
    let tree = String::from_utf8(tree)?;
    // A library's line is like `serde v1.0.229`. The lines of our crates and of repeated ones have more
    // words.
    let used: BTreeSet<(&str, &str)> =
        tree.lines().filter_map(|line| line.trim_end_matches(" (*)").split_once(" v")).collect();
    let metadata = output(cargo().args(["metadata", "--locked", "--format-version=1", super::FEATURES]))?;
    let metadata: Value = serde_json::from_slice(&metadata)?;
    let packages = metadata["packages"].as_array().context("cargo metadata lists no packages")?;
    let mut list = String::new();
    let mut texts = BTreeMap::<String, Vec<String>>::new();
    for package in packages {
        let field = |name: &str| package[name].as_str().unwrap_or_default();
        if !used.contains(&(field("name"), field("version"))) {
            continue;
        }
        let name = format!("{} {}", field("name"), field("version"));
        writeln!(list, "{name}: {}", field("license"))?;
        let folder = Path::new(field("manifest_path")).parent().context("a package without a folder")?;
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            let file = path.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
            if path.is_file() && NAMES.iter().any(|start| file.starts_with(start)) {
                let text = String::from_utf8_lossy(&fs::read(&path)?).trim().to_owned();
                texts.entry(text).or_default().push(name.clone());
            }
        }
    }
    for (text, names) in texts {
        write!(list, "\n{}\n{}:\n\n{text}\n", "-".repeat(72), names.join(", "))?;
    }
    Ok(list)
}
