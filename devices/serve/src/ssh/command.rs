//! Decides whether `ssh HOST COMMAND` asks for a shell or for one command of the device.

use fencelab_devices::ShellVariables;

/// The programs that read commands interactively when they have no arguments.
const SHELLS: [&str; 8] = ["sh", "bash", "dash", "ash", "ksh", "zsh", "csh", "tcsh"];
/// The programs that run their arguments as a command.
const STARTERS: [&str; 5] = ["exec", "env", "sudo", "command", "nice"];
/// The maximum depth of nested shells.
const DEPTH: usize = 8;

/// The thing that an SSH client asks to run.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum ExecRequest {
    /// An interactive shell, with the variables that it is given.
    Shell(ShellVariables),
    /// This command.
    Command(String),
}

impl ExecRequest {
    /// Parses a command line as a shell would (POSIX.1, 2.2), as far as it matters here.
    ///
    /// `env PS1=x bash` is a shell with a prompt, and `virsh list` is a command. Of `sh -c 'virsh list'`, the
    /// argument is parsed again.
    pub(super) fn parse(line: &str) -> Self {
        let mut line = line.trim().to_owned();
        let mut variables = Vec::new();
        for _ in 0..DEPTH {
            let Some(words) = shlex::split(&line) else { break };
            variables.extend(
                words.iter().take_while(|word| is_prefix(word)).filter(|it| it.contains('=')).cloned(),
            );
            let mut rest = words.iter().skip_while(|word| is_prefix(word));
            let Some(program) = rest.next() else {
                return if line.is_empty() {
                    Self::Shell(ShellVariables::default())
                } else {
                    Self::Command(line)
                };
            };
            if !SHELLS.contains(&name(program)) {
                return Self::Command(line);
            }
            let mut options = rest.clone().take_while(|word| word.starts_with('-'));
            let has_option_c = options.any(|word| !word.starts_with("--") && word.ends_with('c'));
            if !has_option_c {
                // With a file name the shell would run that script, which no device has.
                let has_file = rest.any(|word| !word.starts_with('-'));
                return if has_file { Self::Command(line) } else { Self::Shell(ShellVariables(variables)) };
            }
            line = rest.find(|word| !word.starts_with('-')).cloned().unwrap_or_default();
        }
        Self::Command(line)
    }

    /// Returns the command, unless it is a shell.
    pub(super) fn command(&self) -> Option<String> {
        match self {
            Self::Shell(_) => None,
            Self::Command(line) => Some(line.clone()),
        }
    }

    /// Returns the variables that a shell is given.
    pub(super) fn variables(&self) -> ShellVariables {
        match self {
            Self::Shell(variables) => variables.clone(),
            Self::Command(_) => ShellVariables::default(),
        }
    }
}

/// Returns whether a word may precede the program, such as `NAME=value`, `env` or `exec`.
fn is_prefix(word: &str) -> bool {
    let is_name =
        |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    STARTERS.contains(&name(word)) || word.split_once('=').is_some_and(|(variable, _)| is_name(variable))
}

/// Returns the name of a program without its directory.
fn name(program: &str) -> &str {
    program.rsplit('/').next().unwrap_or(program)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shells_lead_to_the_console() {
        for line in [
            "",
            "bash",
            "/bin/sh -i",
            "exec /bin/bash --login",
            r#"/bin/bash -c "PS1=\\[EXPECT\\]#\  /bin/bash --noprofile --norc""#,
            r#"/bin/bash -c "PS1=\\[EXPECT\\]# HISTFILE=/dev/null /bin/bash --noprofile --norc""#,
            "env LC_ALL=C sh",
        ] {
            assert!(matches!(ExecRequest::parse(line), ExecRequest::Shell(_)), "{line}");
        }
    }

    #[test]
    fn a_shell_gets_the_prompt_without_its_quotes() {
        for (line, prompt) in [
            ("bash", None),
            (r#"sh -c "PS1=\\[a\\]#\  bash""#, Some("[a]# ")),
            (r#"sh -c "PS1=\\[a\\]# B=c bash""#, Some("[a]#")),
        ] {
            assert_eq!(ExecRequest::parse(line).variables().prompt(), prompt, "{line}");
        }
    }

    #[test]
    fn everything_else_is_a_command() {
        for (line, command) in [
            ("virsh destroy vm1", "virsh destroy vm1"),
            ("  power off ", "power off"),
            ("sh -c 'virsh domstate \"vm 1\"'", "virsh domstate \"vm 1\""),
            ("bash -lc 'exec virsh list'", "exec virsh list"),
            ("sh script.sh", "sh script.sh"),
            ("'unclosed", "'unclosed"),
            ("sh -c 'power off", "sh -c 'power off"),
            ("A=1", "A=1"),
        ] {
            assert_eq!(ExecRequest::parse(line), ExecRequest::Command(command.to_owned()), "{line}");
        }
    }
}
