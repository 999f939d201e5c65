//! `cargo xtask book`: builds the manual in `docs` as a site with a search.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use clap::Args;

use crate::needs::Prerequisites;
use crate::python::{self, MKDOCS};
use crate::step::{cargo, run, workspace_root};
use crate::{newest, survey, tools};

/// The variable that names the folder of the generated pages, for the test that writes them and for MkDocs.
const GENERATED_PAGES: &str = "FENCELAB_GENERATED_PAGES";

const REPORTS: &str = "reports.md";

/// Build the manual as a site in target/book. A link that leads nowhere fails the build.
#[derive(Args)]
pub(crate) struct BookArgs {
    /// Serve it at http://127.0.0.1:8000/ instead, and follow changes of the pages. It then lacks the reports for upstream.
    #[arg(long)]
    serve: bool,
    /// Leave out the reports for upstream, which need the newest fence-agents and an optimized build.
    #[arg(long)]
    without_reports: bool,
}

impl BookArgs {
    pub(crate) fn run(&self) -> anyhow::Result<()> {
        let needs = Prerequisites {
            programs: python::PACKAGES.to_vec(),
            downloads: vec![&python::GET_MKDOCS],
            ..Prerequisites::default()
        };
        needs.install()?;
        generate_reference("reference", cargo())?;
        if !self.serve && !self.without_reports {
            newest::needs().install()?;
            fs::write(generated_pages().join(REPORTS), survey::tracker_reports()?)?;
        }

        if self.serve { run("book", &mut mkdocs("serve")) } else { build() }
    }
}

/// Writes the commands and the catalogue. A unit test of the program does that, so it needs only the build of `cargo test`.
pub(crate) fn generate_reference(name: &str, mut cargo: Command) -> anyhow::Result<()> {
    // The pages of an earlier run must not stand in for missing ones.
    let folder = generated_pages();
    if folder.exists() {
        fs::remove_dir_all(&folder)?;
    }
    fs::create_dir_all(&folder)?;
    fs::write(
        folder.join(REPORTS),
        "This build of the book has no reports. `cargo xtask book` makes them.\n",
    )?;

    cargo.args(["test", "--locked", "--quiet", "--bin=fencelab"]);
    cargo.args(["--", "--ignored", "--exact", "reference::write_pages_of_the_book"]);
    run(name, cargo.env(GENERATED_PAGES, folder))
}

fn generated_pages() -> PathBuf {
    tools::target().join("generated-pages")
}

/// Builds the site, after [`generate_reference`].
pub(crate) fn build() -> anyhow::Result<()> {
    run("book", mkdocs("build").args(["--strict", "--site-dir"]).arg(tools::target().join("book")))
}

fn mkdocs(verb: &str) -> Command {
    let mut command = MKDOCS.command("mkdocs");
    command.current_dir(workspace_root()).args([verb, "--config-file=xtask/book/mkdocs.yml"]);
    // The theme would otherwise warn of a later MkDocs, which the pinned version keeps out.
    command.env("NO_MKDOCS_2_WARNING", "1").env("PYTHONDONTWRITEBYTECODE", "1");
    command.env(GENERATED_PAGES, generated_pages());
    command
}
