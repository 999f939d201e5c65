//! The pages of the manual about clusters work as printed.

mod page;
mod shell;

use shell::PageShell;

#[test]
fn check() {
    PageShell::start(&[]).follow("docs/cluster/README.md");
    PageShell::start(&[]).follow("docs/cluster/input.md");
}

/// It needs the schemas of Pacemaker.
#[test]
fn cib() {
    PageShell::isolated().follow("stack/cluster/cib/README.md");
}

/// The rehearsal needs the installed agents.
#[test]
fn tutorial_cluster() {
    PageShell::isolated().follow("docs/tutorials/cluster.md");
}
