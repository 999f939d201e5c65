//! What a client of SSH gives to the shell that it starts.

/// The assignments before the name of a shell, such as `PS1=$` and `LANG=C`.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct ShellVariables(pub Vec<String>);

impl ShellVariables {
    /// Returns the prompt that the shell is given.
    #[must_use]
    pub fn prompt(&self) -> Option<&str> {
        self.0.iter().find_map(|word| word.strip_prefix("PS1="))
    }
}
