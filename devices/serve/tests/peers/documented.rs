//! Checks that `docs/devices/README.md` names every agent that Debian installs.

use std::collections::BTreeSet;
use std::path::Path;

/// Each agent of Debian's package has a device, or a documented reason why not.
#[test]
fn each_agent_of_the_field_has_a_device_or_a_reason() {
    let page = include_str!("../../../../docs/devices/README.md");
    let reasons = page.split("## Agents without a device").nth(1).unwrap().split("\n## ").next().unwrap();
    let named = reasons.lines().filter_map(|line| line.strip_prefix("| ")?.split(" | ").next());
    let mut known: BTreeSet<String> = named.flat_map(|names| names.split(", ").map(str::to_owned)).collect();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
    for (_, spec) in fencelab_devices::corpus::load_all(&root).unwrap() {
        known.extend(spec.unwrap().agents.iter().map(|name| name.trim_start_matches("fence_").to_owned()));
    }
    let installed = std::fs::read_dir("/usr/sbin").unwrap().filter_map(Result::ok);
    let names: Vec<String> = installed
        .filter_map(|file| file.file_name().to_str()?.strip_prefix("fence_").map(str::to_owned))
        .collect();
    assert!(!names.is_empty(), "`cargo xtask peers lab` installs them");
    let unknown: Vec<&String> = names.iter().filter(|name| !known.contains(*name)).collect();
    assert!(unknown.is_empty(), "{unknown:?}");
}
