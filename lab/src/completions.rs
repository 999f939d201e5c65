//! `fencelab completions SHELL`: prints the completion script for a shell.

use clap::{Args, Command};
use fencelab_common::exit::{ExitKind, VerbError};

/// Options of `completions`.
#[derive(Args, Debug)]
#[command(after_help = "\
The packages for Debian and Fedora install the completions automatically. They take effect in a new shell.

Examples:
  fencelab completions bash > ~/.local/share/bash-completion/completions/fencelab
  fencelab completions fish > ~/.config/fish/completions/fencelab.fish
  fencelab completions zsh > ~/.zfunc/_fencelab      # with `fpath+=~/.zfunc` before `compinit` in ~/.zshrc")]
pub(crate) struct CompletionsArgs {
    /// The shell to write the script for.
    shell: clap_complete::Shell,
}

/// Prints the script for `root`, the command line of the whole program.
pub(crate) fn run(args: CompletionsArgs, root: &Command) -> Result<ExitKind, VerbError> {
    let mut text = Vec::new();
    clap_complete::generate(args.shell, &mut without_hidden_verbs(root), "fencelab", &mut text);
    fencelab_common::output::to_stdout(&text)?;
    Ok(ExitKind::Success)
}

/// Returns a copy of the command line without its hidden verbs. clap_complete would offer them too, and clap
/// cannot remove a subcommand.
pub(crate) fn without_hidden_verbs(root: &Command) -> Command {
    Command::new("fencelab")
        .version(env!("CARGO_PKG_VERSION"))
        .propagate_version(true)
        .args(root.get_arguments().cloned())
        .subcommands(root.get_subcommands().filter(|verb| !verb.is_hide_set()).cloned())
}
