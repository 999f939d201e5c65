//! `docs/devices.md` lists the devices of the corpus.

use std::collections::BTreeSet;
use std::path::Path;

use fencelab_devices::quirk::{Duty, Quirk};

#[test]
fn the_documented_table_has_every_device_with_its_agents() {
    let page = include_str!("../../../docs/devices.md");
    let rows: Vec<(String, String)> = page
        .lines()
        .filter_map(|line| {
            let cells: Vec<&str> = line.strip_prefix("| [")?.split(" | ").collect();
            Some((cells.first()?.split_once(']')?.0.to_owned(), (*cells.get(4)?).to_owned()))
        })
        .collect();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../transcripts/corpus");
    let corpus: Vec<(String, String)> = fencelab_devices::corpus::load_all(&root)
        .unwrap()
        .into_iter()
        .map(|(_, spec)| {
            let spec = spec.unwrap();
            let agents: Vec<&str> =
                spec.agents.iter().map(|name| name.trim_start_matches("fence_")).collect();
            (spec.id.clone(), agents.join(", "))
        })
        .collect();
    assert_eq!(rows, corpus);
}

/// What Debian's package brings either has a device, or there is a reason.
#[test]
fn each_agent_of_the_field_has_a_device_or_a_reason() {
    let page = include_str!("../../../docs/devices.md");
    let reasons = page.split("## Agents without a device").nth(1).unwrap().split("\n## ").next().unwrap();
    let named = reasons.lines().filter_map(|line| line.strip_prefix("| ")?.split(" | ").next());
    let mut known: BTreeSet<String> = named.flat_map(|names| names.split(", ").map(str::to_owned)).collect();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../transcripts/corpus");
    for (_, spec) in fencelab_devices::corpus::load_all(&root).unwrap() {
        known.extend(spec.unwrap().agents.iter().map(|name| name.trim_start_matches("fence_").to_owned()));
    }
    let installed = std::fs::read_dir("/usr/sbin").unwrap().filter_map(Result::ok);
    let names: Vec<String> = installed
        .filter_map(|file| file.file_name().to_str()?.strip_prefix("fence_").map(str::to_owned))
        .collect();
    assert!(!names.is_empty(), "`cargo xtask ci --only peers` installs them");
    let unknown: Vec<&String> = names.iter().filter(|name| !known.contains(*name)).collect();
    assert!(unknown.is_empty(), "{unknown:?}");
}

#[test]
fn the_documented_table_has_every_quirk() {
    let rows: Vec<&str> =
        include_str!("../../../docs/quirks.md").lines().filter(|line| line.starts_with("| `")).collect();
    let row = |Quirk { name, face, what, agent, source, .. }: &Quirk| {
        let duty = match agent {
            Duty::Succeeds => "succeeds",
            Duty::MayFail => "may-fail",
            Duty::Orders => "orders",
        };
        format!("| `{name}` | {face} | {what} | {duty} | {source} |")
    };
    assert_eq!(rows, Quirk::all().iter().map(row).collect::<Vec<_>>());
}
