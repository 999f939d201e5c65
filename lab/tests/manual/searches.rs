//! The pages of the manual whose commands are searches or rehearsals. They are followed as in `program.rs`.

pub(crate) mod page;
pub(crate) mod shell;

use shell::PageShell;

#[test]
fn ci() {
    PageShell::start(&[]).in_demo_folder().follow("docs/ci.md");
}

#[test]
fn fabric_captures() {
    PageShell::start(&[]).follow("docs/fabric/captures.md");
}

#[test]
fn hunting() {
    PageShell::start(&[]).in_demo_folder().follow("docs/hunting.md");
}

#[test]
fn report() {
    PageShell::start(&[]).in_demo_folder().follow("docs/report.md");
}

#[test]
fn check() {
    PageShell::start(&[]).follow("docs/check.md");
    PageShell::start(&[]).follow("docs/check-input.md");
}
