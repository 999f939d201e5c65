//! Each kind of page can be read in a real browser, in a wide and in a narrow window.
//!
//! The pages stay in `target/tmp/pages`, where you can look at them.

mod browser;
mod samples;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The number of faults of a page that a failure shows.
const SHOWN: usize = 12;

#[test]
fn no_page_has_text_that_cannot_be_read() {
    let kinds = [
        samples::reports,
        samples::clusters,
        samples::benchmarks,
        samples::resource_agents,
        samples::control_pages,
    ];
    let pages: BTreeMap<&str, String> =
        kinds.map(std::thread::spawn).into_iter().flat_map(|it| it.join().unwrap()).collect();
    let kept = Path::new(env!("CARGO_TARGET_TMPDIR")).join("pages");
    std::fs::create_dir_all(&kept).unwrap();
    for (name, page) in &pages {
        std::fs::write(kept.join(name.replace(' ', "-") + ".html"), page).unwrap();
    }

    let mut faults = browser::find_faults(&pages);
    faults.retain(|_, faults| !faults.is_empty());
    faults.values_mut().for_each(|faults| faults.truncate(SHOWN));
    assert!(faults.is_empty(), "the pages are in {}: {faults:#?}", kept.display());
}

#[test]
fn each_planted_fault_is_found() {
    let planted = [
        (
            "sound",
            "<p>Some text</p><div style='overflow: auto'><p style='width: 2000px; text-align: right'>scrolled</p></div>",
            "",
        ),
        ("overlap", "<p>below</p><p style='margin-top: -32px'>above</p>", "overlap"),
        (
            "overlap in a drawing",
            "<svg><text y='20'>below</text><text x='9' y='24'>above</text></svg>",
            "overlap",
        ),
        (
            "overlap out of sight",
            "<div style='height: 50px; overflow: auto'>top<p style='margin-top: 200px'>below</p><p style='margin-top: -32px'>above</p></div>",
            "overlap",
        ),
        ("cut", "<p style='width: 40px; overflow: hidden; white-space: nowrap'>a long line</p>", "cut"),
        ("cut below", "<p style='height: 8px; overflow: hidden'>a line</p>", "cut"),
        ("cut in a drawing", "<svg width='40'><text y='20'>a long label</text></svg>", "cut"),
        (
            "cut in a folded part",
            "<details><summary>more</summary><p style='width: 40px'>unbreakable</p></details>",
            "cut",
        ),
        (
            "column without room",
            "<table style='table-layout: fixed; width: 100%; overflow-wrap: anywhere'><tr><td>dell/idrac9<td style='width: 100%'></table>",
            "zero-width",
        ),
        ("shrunk drawing", "<svg viewBox='0 0 1100 40' width='100%'><text y='20'>label</text></svg>", "tiny"),
        ("too wide for a phone", "<p style='width: 600px'>text</p>", "sideways"),
        ("no text", "", "empty"),
    ];
    let pages = planted.map(|(name, body, _)| (name, format!("<!DOCTYPE html><body>{body}")));
    let faults = browser::find_faults(&pages.into());
    for (name, _, kind) in planted {
        let kinds: BTreeSet<&str> =
            faults[name].iter().map(|fault| fault.split(':').next().unwrap()).collect();
        assert!(
            if kind.is_empty() { kinds.is_empty() } else { kinds.contains(kind) },
            "{name}: {:?}",
            faults[name]
        );
    }
}
