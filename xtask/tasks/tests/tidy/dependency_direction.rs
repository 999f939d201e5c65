//! Who may use whom, as the design says: a crate that reaches the wrong way fails here, with both names.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::workspace::{files, metadata, read};

/// Each folder of crates, with the folders whose crates they may use in a normal build. The first row that fits counts.
///
/// No crate for agents and devices may use the cluster or the fabric, and no product's verbs may use those of another.
/// `devices` and `stack/agents` must not use each other, so that they meet only through bytes.
const ALLOWED: &[(&str, &[&str])] = &[
    ("stack/lib", &["stack/lib"]),
    ("stack/agents", &["stack/lib"]),
    ("stack/cluster", &["stack/lib", "stack/cluster"]),
    ("stack/fabric", &["stack/lib"]),
    ("transcripts", &["stack/lib"]),
    ("recorder", &["stack/lib", "transcripts"]),
    ("devices", &["stack/lib", "transcripts", "devices"]),
    ("suites/check", &["stack/lib", "stack/cluster"]),
    ("suites/cluster", &["stack/lib", "stack/cluster"]),
    ("suites/exec", &["stack/lib", "transcripts", "devices"]),
    ("suites/agents", &["stack/lib", "transcripts", "devices", "stack/agents", "suites/exec"]),
    ("suites/compare", &["stack/lib", "transcripts", "devices", "suites/agents"]),
    ("suites/reproduce", &["stack/lib", "transcripts", "devices", "suites/agents", "suites/exec"]),
    ("suites/hardware", &["stack/lib", "transcripts", "devices", "suites/agents"]),
    (
        "suites/new",
        &[
            "stack/lib",
            "transcripts",
            "recorder",
            "devices",
            "suites/agents",
            "suites/exec",
            "suites/hardware",
        ],
    ),
    (
        "suites/drill",
        &["stack/lib", "stack/cluster", "devices", "suites/agents", "suites/check", "suites/exec"],
    ),
    ("lab/common", &["stack/lib"]),
    ("lab/corpus", &["stack/lib", "recorder", "devices", "suites/agents", "lab/common"]),
    (
        "lab/agents",
        &[
            "stack/lib",
            "transcripts",
            "recorder",
            "devices",
            "suites/agents",
            "suites/compare",
            "suites/exec",
            "suites/hardware",
            "suites/new",
            "suites/reproduce",
            "lab/common",
            "lab/corpus",
        ],
    ),
    (
        "lab/cluster",
        &[
            "stack/lib",
            "stack/agents",
            "stack/cluster",
            "transcripts",
            "recorder",
            "devices",
            "suites/agents",
            "suites/check",
            "suites/cluster",
            "suites/drill",
            "suites/exec",
            "lab/common",
            "lab/corpus",
        ],
    ),
    ("lab/fabric", &["stack/lib", "stack/fabric", "transcripts", "recorder", "lab/common"]),
    ("lab", &["stack", "transcripts", "recorder", "devices", "suites", "lab"]),
    ("benches", &["stack", "transcripts", "recorder", "devices", "suites", "benches", "xtask"]),
    ("xtask/survey", &["stack/lib", "suites/agents"]),
    ("xtask", &["stack/lib", "xtask"]),
];

/// Returns the folder of each crate, with the folders of our crates that its normal build uses.
fn crate_folders(metadata: &Value) -> BTreeMap<PathBuf, Vec<PathBuf>> {
    let root = metadata["workspace_root"].as_str().expect("a root");
    let relative = |path: &str| Path::new(path).strip_prefix(root).expect("a path below the root").to_owned();
    let mut folders = BTreeMap::new();
    for package in metadata["packages"].as_array().expect("packages") {
        let mut folder = relative(package["manifest_path"].as_str().expect("a manifest"));
        folder.pop();
        let dependencies = package["dependencies"].as_array().expect("dependencies").iter();
        let normal = dependencies.filter(|dependency| dependency["kind"] != "dev");
        let used = normal.filter_map(|dependency| dependency["path"].as_str()).map(relative);
        folders.insert(folder, used.collect());
    }
    folders
}

#[test]
fn no_crate_uses_one_that_the_design_does_not_allow() {
    for (folder, uses) in crate_folders(&metadata()) {
        let Some((_, allowed)) = ALLOWED.iter().find(|(group, _)| folder.starts_with(group)) else {
            panic!("{folder:?} is new: give it its place in the design and in this test");
        };
        for used in uses {
            let is_allowed = allowed.iter().any(|group| used.starts_with(group));
            assert!(is_allowed, "{folder:?} uses {used:?}, which the design does not allow");
        }
    }
}

/// The exception is the program, which stands above its products so that `cargo install --path lab` finds it.
#[test]
fn no_crate_lies_inside_another() {
    let mut folders = crate_folders(&metadata());
    folders.remove(Path::new("lab"));
    for inner in folders.keys() {
        let outer = inner.ancestors().skip(1).find(|outer| folders.contains_key(*outer));
        assert_eq!(outer, None, "{inner:?} lies inside another crate");
    }
}

/// A clock or a socket in these crates would make seeded reports differ between runs, which other tests would notice only by chance.
#[test]
fn sans_io_crates_name_no_clock_and_no_socket() {
    let folders = [
        "stack/lib/secrets/src",
        "stack/lib/wire/src",
        "stack/lib/mibs/src",
        "devices/core/src",
        "devices/learn/src",
        "devices/player/src",
        "devices/verify/src",
        "transcripts/src",
    ];
    for file in folders.iter().flat_map(|folder| files(folder, ".rs")) {
        let text = read(&file);
        for banned in ["Instant::now", "SystemTime::now", "UdpSocket", "TcpStream", "TcpListener"] {
            assert!(!text.contains(banned), "{file} names {banned}: move that to a crate that does I/O");
        }
    }
}
