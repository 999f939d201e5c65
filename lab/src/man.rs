//! `fencelab man DIR`: writes the man pages.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use clap::{Args, Command};
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};

/// The name of the first page.
const PROGRAM: &str = "fencelab";

/// Options of `man`.
#[derive(Args, Debug)]
#[command(after_help = "\
The packages for Debian and Fedora install the man pages automatically.

Examples:
  fencelab man ~/.local/share/man/man1      # afterwards, `man fencelab` and `man fencelab-emulate` find them
  fencelab man /tmp/man && man -l /tmp/man/fencelab-hunt.1")]
pub(crate) struct ManArgs {
    /// The folder for fencelab.1 and one page for each command; it is created if necessary.
    dir: PathBuf,
}

/// Writes the pages for `root`, the command line of the whole program.
pub(crate) fn run(args: ManArgs, root: Command) -> Result<ExitKind, VerbError> {
    std::fs::create_dir_all(&args.dir)
        .map_err(|error| anyhow::anyhow!("cannot create the folder {}: {error}", args.dir.display()))
        .or_exit(ExitKind::System)?;
    let mut command = root.disable_help_subcommand(true);
    command.build();
    write_pages(&command, &args.dir)
        .map_err(|error| anyhow::anyhow!("cannot write man pages into {}: {error}", args.dir.display()))
        .or_exit(ExitKind::System)?;
    Ok(ExitKind::Success)
}

/// Writes the page of `command`, and those of its subcommands.
fn write_pages(command: &Command, dir: &Path) -> io::Result<()> {
    for verb in command.get_subcommands().filter(|verb| !verb.is_hide_set()) {
        write_pages(verb, dir)?;
    }
    // Without this, the synopsis would repeat every option.
    let usage = command.clone().render_usage().to_string();
    let usage = usage.trim_start_matches("Usage: ").to_owned();
    let man = Man::new(command.clone().override_usage(usage));
    let name = command.get_display_name().unwrap_or(PROGRAM);
    let version = env!("CARGO_PKG_VERSION");
    let mut page = Vec::new();
    // `Man` omits an empty date, which would shift the later fields, so the title line is written here.
    writeln!(page, ".TH {name} 1 \"\" \"{PROGRAM} {version}\" \"User Commands\"")?;
    man.render_name_section(&mut page)?;
    man.render_synopsis_section(&mut page)?;
    man.render_description_section(&mut page)?;
    man.render_options_section(&mut page)?;
    if command.has_subcommands() {
        man.render_subcommands_section(&mut page)?;
    }
    if let Some(text) = command.get_after_long_help().or_else(|| command.get_after_help()) {
        sections(&text.to_string()).to_writer(&mut page)?;
    }
    if name != PROGRAM {
        write!(page, ".SH SEE ALSO\n.BR {PROGRAM} (1)\n")?;
    }
    fencelab_base::atomic::write(&dir.join(man.get_filename()), &page)
}

/// Converts the text below the options of `--help` into sections of a man page.
///
/// A line such as `Examples:` starts a section. Indented lines keep their form, and others are filled.
fn sections(text: &str) -> Roff {
    // In roff, `SH` begins a section and `PP` a paragraph, and `EX` and `EE` enclose an example.
    let mut roff = Roff::new();
    let mut has_section = false;
    let mut is_indented = false;
    for line in text.lines() {
        if !line.starts_with(' ')
            && let Some(title) = line.strip_suffix(':')
        {
            if is_indented {
                roff.control("EE", []);
                is_indented = false;
            }
            has_section = true;
            roff.control("SH", [title.to_uppercase().as_str()]);
            continue;
        }
        // A change of the indentation begins or ends an example.
        if line.starts_with(' ') != is_indented && !line.is_empty() {
            is_indented = !is_indented;
            roff.control(if is_indented { "EX" } else { "EE" }, []);
            // What follows the examples is not about them, so it needs a new section. Text without a title gets the
            // section NOTES.
            has_section = is_indented;
        }
        if !has_section {
            has_section = true;
            roff.control("SH", ["NOTES"]);
        }
        if line.is_empty() {
            roff.control("PP", []);
        } else {
            roff.text([roman(line.strip_prefix("  ").unwrap_or(line))]);
        }
    }
    if is_indented {
        roff.control("EE", []);
    }
    roff
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn examples_keep_their_lines() {
        let page =
            sections("It reads only.\n\nExamples:\n  fencelab a   # one\n  fencelab b\n\nThe end.").render();
        let expected = ".SH NOTES\nIt reads only.\n.PP\n.SH EXAMPLES\n.EX\nfencelab a   # one\nfencelab b\n.PP\n\
                        .EE\n.SH NOTES\nThe end.\n";
        assert!(page.ends_with(expected), "{page}");
    }
}
