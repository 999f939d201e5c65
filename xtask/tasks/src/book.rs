//! `cargo xtask book`: builds the manual in `docs` as a site with a search.

use std::process::Command;

use clap::Args;

use crate::needs::Prerequisites;
use crate::python::{self, MKDOCS};
use crate::step::{run, workspace_root};
use crate::tools;

/// Build the manual as a site in target/book. A link that leads nowhere fails the build.
#[derive(Args)]
pub(crate) struct BookArgs {
    /// Serve it at http://127.0.0.1:8000/ instead, and follow changes of the pages.
    #[arg(long)]
    serve: bool,
}

impl BookArgs {
    pub(crate) fn run(&self) -> anyhow::Result<()> {
        let needs = Prerequisites {
            programs: python::PACKAGES.to_vec(),
            downloads: vec![&python::GET_MKDOCS],
            ..Prerequisites::default()
        };
        needs.install()?;

        if self.serve { run("book", &mut mkdocs("serve")) } else { build() }
    }
}

pub(crate) fn build() -> anyhow::Result<()> {
    run("book", mkdocs("build").args(["--strict", "--site-dir"]).arg(tools::target().join("book")))
}

fn mkdocs(verb: &str) -> Command {
    let mut command = MKDOCS.command("mkdocs");
    command.current_dir(workspace_root()).args([verb, "--config-file=xtask/book/mkdocs.yml"]);
    // The theme would otherwise warn of a later MkDocs, which the pinned version keeps out.
    command.env("NO_MKDOCS_2_WARNING", "1").env("PYTHONDONTWRITEBYTECODE", "1");
    command
}
