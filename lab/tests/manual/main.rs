//! The manual works as printed: every `console` block of a page is typed into one shell, in order, and prints what the page
//! shows.

mod page;
mod shell;

use std::path::Path;

use page::Command;
use shell::Shell;

/// What `cargo xtask ci` runs in steps of its own.
const STEPS_OF_CI: [&str; 3] = ["cargo install --path lab", "cargo xtask ci", "cargo xtask package"];

fn follow(name: &str) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let text = std::fs::read_to_string(root.join(name)).unwrap();
    let commands = page::commands(&text);
    assert!(!commands.is_empty(), "{name} has no `console` block");
    let mut shell = Shell::start();
    for Command { line, typed, shown } in commands {
        if STEPS_OF_CI.contains(&typed.split(" #").next().unwrap_or_default().trim_end()) {
            continue;
        }
        let (code, printed) = shell.run(&typed);
        assert!(code <= 1, "{name}:{line}: `{typed}` ended with {code}:\n{printed}");
        if let Some(missing) = page::missing(&shown, &printed) {
            panic!("{name}:{line}: `{typed}` does not print `{missing}`, but:\n{printed}");
        }
    }
}

macro_rules! pages {
    ($($name:ident: $page:literal,)*) => { $(#[test] fn $name() { follow($page); })* };
}

pages! {
    readme: "README.md",
    ci: "docs/ci.md",
    control: "docs/control.md",
    emulating: "docs/emulating.md",
    fabric_captures: "docs/fabric/captures.md",
    hunting: "docs/hunting.md",
    install: "docs/install.md",
    lab: "docs/lab.md",
    machines: "docs/machines.md",
    timing: "docs/timing.md",
    learning: "docs/learning.md",
    cib: "docs/stack/cib.md",
    quorum: "docs/stack/quorum.md",
    quirks: "docs/quirks.md",
    recording: "docs/recording.md",
    report: "docs/report.md",
}

/// A page with commands that nobody follows would go out of date unseen.
#[test]
fn every_page_with_commands_is_followed() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut pages = vec!["README.md".to_owned()];
    for folder in ["docs", "docs/fabric", "docs/stack"] {
        let entries = std::fs::read_dir(root.join(folder)).unwrap();
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        pages.extend(names.filter(|name| name.ends_with(".md")).map(|name| format!("{folder}/{name}")));
    }
    for page in pages {
        let text = std::fs::read_to_string(root.join(&page)).unwrap();
        let followed = include_str!("main.rs").contains(&format!(": \"{page}\","));
        // The test of `fencelab-guest` starts the guests of that page.
        let has_commands = !page::commands(&text).is_empty() && page != "docs/fabric/guests.md";
        assert_eq!(has_commands, followed, "{page}");
    }
}
