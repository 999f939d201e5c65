//! What `cargo test`, `cargo xtask ci` and the benches build.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::workspace::{cargo, metadata};

/// Returns the crates that are linked, each with its version and its features.
fn linked(selection: &[&str]) -> BTreeSet<String> {
    let tree = cargo(&[&["tree", "--prefix=none", "--format={p} {f}"], selection].concat());
    tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

/// cargo gives a library the features that any selected crate asks for. If they differed, tests and benches would not check the
/// program that users get, and `cargo test` would build everything again after `cargo run`.
#[test]
fn tests_and_benches_get_the_libraries_that_cargo_install_builds() {
    let installed = linked(&["--package=fencelab", "--edges=normal,no-proc-macro"]);
    assert!(installed.iter().any(|line| line.starts_with("regex v")), "{installed:?}");
    let tested = linked(&["--edges=normal,dev,no-proc-macro"]);
    let different: Vec<_> = installed.difference(&tested).collect();
    assert!(
        different.is_empty(),
        "these get more features in `cargo test`; add them in Cargo.toml: {different:#?}"
    );
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

#[test]
fn every_test_target_is_run_by_cargo_test_or_by_ci_or_by_a_campaign() {
    let metadata = metadata();
    for package in list(&metadata["packages"]) {
        let is_default = list(&metadata["workspace_default_members"]).contains(&package["id"]);
        assert!(
            is_default || package["name"] == "fencelab-microbenches",
            "add {} to default-members",
            package["name"]
        );
        for target in list(&package["targets"]).iter().filter(|target| target["kind"][0] == "test") {
            let what = format!("the test {} of {}", target["name"], package["name"]);
            let name = target["name"].as_str().expect("a name");
            let is_of_campaign = ["sbd", "reservations"].contains(&name);
            let is_of_ci = include_str!("../../src/ci/part.rs").contains(&format!("\"{name}\""));
            if is_of_campaign || is_of_ci {
                assert_eq!(target["test"], false, "{what} needs `test = false`");
            } else {
                assert!(is_default && target["test"] == true, "nothing runs {what}");
                assert!(target["required-features"].is_null(), "`cargo test` silently skips {what}");
            }
        }
    }
}
