//! The manual works as printed: every `console` block of a page is typed into one shell, in order, and prints what the page
//! shows. `searches.rs` has the pages with searches, `peers.rs` those that need a foreign program, and
//! `cluster.rs` and `fabric.rs` the longer pages of those products.

pub(crate) mod page;
pub(crate) mod shell;

use page::{PageCommand, commands, matches, missing};
use shell::PageShell;

use crate::process::workspace;

fn shell() -> PageShell {
    PageShell::start(&[])
}

#[test]
fn calls() {
    shell().follow("docs/reference/calls.md");
}

#[test]
fn variants() {
    shell().follow("docs/reference/variants.md");
}

#[test]
fn verifying() {
    shell().follow("docs/devices/verifying.md");
}

#[test]
fn demo() {
    shell().follow("docs/README.md");
}

#[test]
fn install() {
    shell().follow("docs/start/install.md");
}

#[test]
fn quorum() {
    shell().follow("docs/cluster/quorum.md");
}

/// Returns the paths of the pages in a folder of the workspace, and in all folders below it.
fn pages_below(folder: &str) -> Vec<String> {
    let mut pages = Vec::new();
    for entry in std::fs::read_dir(workspace().join(folder)).unwrap().map(Result::unwrap) {
        let path = format!("{folder}/{}", entry.file_name().display());
        if entry.file_type().unwrap().is_dir() {
            pages.extend(pages_below(&path));
        } else if path.ends_with(".md") {
            pages.push(path);
        }
    }
    pages
}

/// A page whose commands no test runs would go out of date unnoticed.
#[test]
fn every_page_with_commands_is_followed() {
    let tests = [
        include_str!("tour.rs"),
        include_str!("searches.rs"),
        include_str!("peers.rs"),
        include_str!("cluster.rs"),
        include_str!("fabric.rs"),
    ]
    .concat();
    for page in [pages_below("docs"), vec!["README.md".to_owned()]].concat() {
        let text = std::fs::read_to_string(workspace().join(&page)).unwrap();
        let followed = tests.contains(&format!(".follow(\"{page}\")"));
        let has_commands = !commands(&text).is_empty();
        assert_eq!(has_commands, followed, "{page}");
    }
}

#[test]
fn blocks_are_read_with_what_they_show() {
    let page = "text\n```console\n$ one \\\n    two\nshown\n$ three\n```\n```sh\n$ not this\n```\n";
    let expected = [
        PageCommand { line: 3, typed: "one two".into(), shown: vec!["shown".into()] },
        PageCommand { line: 6, typed: "three".into(), shown: Vec::new() },
    ];
    assert_eq!(commands(page), expected);
}

#[test]
fn what_is_shown_must_be_printed_in_order() {
    let shown = ["plug … off at …".to_owned(), "end".to_owned()];
    assert_eq!(missing(&shown, "start\nplug 3: off at 1.2 s\nmore\nend\n"), None);
    assert_eq!(missing(&shown, "end\nplug 3: off at 1.2 s\n"), Some("end"));
    assert_eq!(missing(&shown, "plug 3: on\nend\n"), Some("plug … off at …"));
    assert!(!matches("end", "end of it") && !matches("…end", "end of it"));
}
