//! Lays pages out in headless Chromium, and returns the faults that `layout.js` finds in them.

use std::collections::BTreeMap;
use std::process::Command;

use crate::process::succeed;

/// The widths of a laptop and of a phone, in pixels.
const WIDTHS: [u32; 2] = [1280, 390];

/// The browser needs no network, because the pages need none.
const OPTIONS: [&str; 9] = [
    "--headless",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--hide-scrollbars",
    "--dump-dom",
];

/// Takes the HTML of pages by name, and returns the faults of each. One start of the browser serves all.
pub(super) fn find_faults(pages: &BTreeMap<&str, String>) -> BTreeMap<String, Vec<String>> {
    let folder = tempfile::tempdir().unwrap();
    let harness = folder.path().join("harness.html");
    let script = include_str!("layout.js");
    let literal = serde_json::to_string(pages).unwrap().replace('<', "\\u003c");
    let html = format!(
        "<!DOCTYPE html><meta charset=utf-8><body><script>{script}\ninspect({literal}, {WIDTHS:?})</script>"
    );
    std::fs::write(&harness, html).unwrap();

    let mut chromium = Command::new("chromium");
    chromium.args(OPTIONS).arg(format!("--user-data-dir={}", folder.path().join("profile").display()));
    // Chromium refuses to start its sandbox as root.
    chromium.args(nix::unistd::geteuid().is_root().then_some("--no-sandbox"));
    let document = succeed(chromium.arg(format!("file://{}", harness.display())));
    let result = document.split_once("<body>").and_then(|(_, rest)| rest.split_once("</body>"));
    let faults: BTreeMap<String, Vec<String>> =
        serde_json::from_str(result.unwrap().0).expect("layout.js must run to its end");
    assert!(faults.keys().eq(pages.keys()), "each page must be inspected");
    faults
}
