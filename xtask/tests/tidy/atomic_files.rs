//! The product replaces files only through `fencelab_base::atomic`, so that a failed write loses nothing.

use crate::workspace::{files, read};

/// Calls that empty or replace an existing file. `create_new` and `append` do neither.
const REPLACING: [&str; 5] = ["fs::write(", "fs::copy(", "File::create(", ".truncate(true)", ".persist("];

/// The beginnings of paths that may use such calls, and why.
const EXCEPTIONS: &[(&str, &str)] = &[
    ("stack/base/src/atomic", "the mechanism itself"),
    ("benches/", "not a part of the product"),
    ("xtask/", "not a part of the product"),
    ("lab/build.rs", "a file of the build"),
    ("lab/src/verb/emulate/sandboxed.rs", "a file in a new temporary folder"),
    ("lab/hardware/src/store.rs", "renames its own files, which a group shares; locks are empty"),
    ("recorder/src/proxy/streams/ssh/fuzz.rs", "inputs of a fuzz target"),
    ("stack/cib/src/bin/fencelab-cib/transaction.rs", "a new temporary file"),
    ("stack/clock/build.rs", "a file of the build"),
    ("stack/clock/src/files.rs", "a file in a new temporary folder"),
    ("stack/fabric/src/corosync/daemon.rs", "files in a private /run"),
    ("stack/mibs/build.rs", "a file of the build"),
    ("stack/resources/src/agent.rs", "an empty lock"),
    ("stack/resources/src/dns.rs", "an empty marker"),
    ("suites/ocf/src/inside.rs", "a setting of the kernel"),
    ("suites/splits/src/vqsim/program.rs", "a new temporary file"),
    ("suites/src/exec/agent_runner.rs", "files in a new temporary folder"),
    ("suites/src/exec/checkout/prepare.rs", "files in a new temporary folder"),
    ("suites/src/exec/connection.rs", "files in a new temporary folder"),
    ("suites/src/exec/lines", "files in a new temporary folder"),
    (
        "suites/src/exec/sandbox",
        "settings of the kernel, and files in private mounts and new temporary folders",
    ),
    ("suites/src/exec/warm/tables.rs", "a file in a new temporary folder"),
    (
        "suites/src/search/journal/file.rs",
        "renames a journal together with a copy that must not replace anything",
    ),
];

#[test]
fn files_are_replaced_by_one_mechanism() {
    let mut found = Vec::new();
    for file in files("", ".rs") {
        let is_test = file.contains("/tests/") || file.contains("/examples/") || file.ends_with("tests.rs");
        if is_test || EXCEPTIONS.iter().any(|(start, _)| file.starts_with(start)) {
            continue;
        }
        let text = read(&file);
        let product = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        for (index, line) in product.lines().enumerate() {
            let line = line.replace("AtomicFile::create(", "");
            if !line.trim_start().starts_with("//") && REPLACING.iter().any(|call| line.contains(call)) {
                found.push(format!("{file}:{}", index + 1));
            }
        }
    }
    assert!(found.is_empty(), "use fencelab_base::atomic, or add an exception with its reason: {found:#?}");
}
