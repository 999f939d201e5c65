//! The pages of the manual whose commands are searches or rehearsals. They are followed as in `tour.rs`.

pub(crate) mod page;
pub(crate) mod shell;

use shell::PageShell;

#[test]
fn several_machines() {
    PageShell::start(&[]).in_demo_folder().follow("docs/regressions/machines.md");
}

#[test]
fn fabric_captures() {
    PageShell::start(&[]).follow("docs/fabric/captures.md");
}

#[test]
fn hunting() {
    PageShell::start(&[]).in_demo_folder().follow("docs/agents/testing.md");
}

#[test]
fn baselines() {
    PageShell::start(&[]).in_demo_folder().follow("docs/regressions/README.md");
}

#[test]
fn check() {
    PageShell::start(&[]).follow("docs/cluster/README.md");
    PageShell::start(&[]).follow("docs/cluster/input.md");
}
