//! The pages of the manual that use foreign programs or fixed ports work as printed. `tour.rs` has the others.

mod page;
mod shell;

use shell::PageShell;

#[test]
fn readme() {
    PageShell::isolated().follow("README.md");
}

/// Other pages may leave lines out. Progress goes to standard error, and `…` stands for the time of the run.
#[test]
fn the_readme_shows_the_whole_output_of_its_first_example() {
    let readme = std::fs::read_to_string(crate::process::workspace().join("README.md")).unwrap();
    let example = page::commands(&readme).remove(0);

    let (code, printed) = PageShell::isolated().run(&format!("{} 2>/dev/null", example.typed));

    let printed = Vec::from_iter(printed.trim_end().lines());
    assert_eq!((code, printed.len()), (1, example.shown.len()), "{printed:#?}");
    for (shown, printed) in example.shown.iter().zip(printed) {
        let is_timed = shown.contains(" in … s,");
        assert!(if is_timed { page::matches(shown, printed) } else { shown == printed }, "{printed}");
    }
}

#[test]
fn sandbox() {
    PageShell::isolated().follow("docs/reference/sandbox.md");
}

#[test]
fn redfish() {
    PageShell::isolated().follow("docs/devices/redfish.md");
}

#[test]
fn control() {
    PageShell::isolated().follow("docs/devices/control.md");
}

/// The reader saves the first TOML block of the page as a device.
#[test]
fn http_device() {
    let page = crate::process::workspace().join("devices/HTTP.md");
    let first_block = "/^```/ { if (inside) exit; inside = /toml/; next } inside";
    let mut shell = PageShell::isolated();
    shell.succeed(&format!(
        "mkdir -p my/strip && awk '{first_block}' '{}' > my/strip/device.toml",
        page.display()
    ));
    shell.follow("devices/HTTP.md");
}

#[test]
fn emulating() {
    PageShell::isolated().follow("docs/devices/emulating.md");
}

#[test]
fn lab() {
    PageShell::isolated().in_demo_folder().follow("docs/agents/hardware.md");
}

#[test]
fn learning() {
    PageShell::isolated().follow("docs/devices/learning.md");
}

#[test]
fn machines() {
    PageShell::isolated().follow("docs/devices/machines.md");
}

#[test]
fn quirks() {
    PageShell::isolated().follow("docs/reference/quirks.md");
}

#[test]
fn variants() {
    PageShell::isolated().follow("docs/reference/variants.md");
}

#[test]
fn recording() {
    PageShell::isolated().follow("docs/devices/recording.md");
}

#[test]
fn timing() {
    PageShell::isolated().follow("docs/regressions/timing.md");
}

/// Its last run is the complete set with default options, so it also proves that the Python sample has only its one bug.
#[test]
fn tutorial_agent() {
    PageShell::isolated().follow("docs/tutorials/agent.md");
}

#[test]
fn tutorial_pull_request() {
    PageShell::isolated().follow("docs/tutorials/pull-request.md");
}
