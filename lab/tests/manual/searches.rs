//! The pages of the manual whose commands are searches. They are followed as in `tour.rs`.

pub(crate) mod page;
pub(crate) mod shell;

use shell::PageShell;

#[test]
fn several_machines() {
    PageShell::start(&[]).in_demo_folder().follow("docs/regressions/machines.md");
}

#[test]
fn hunting() {
    PageShell::start(&[]).in_demo_folder().follow("docs/agents/testing.md");
}

#[test]
fn baselines() {
    PageShell::start(&[]).in_demo_folder().follow("docs/regressions/README.md");
}
