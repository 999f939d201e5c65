//! The environment variables that the user gives to external agents, which inherit no others, and the secrets among the options.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use fencelab_transcript::call::SecretFile;
use fencelab_transcript::scan::{SHORTEST, SecretScan, given};

use crate::restriction::{self, Restriction};

/// The environment variables for external agents, and the values of the options that are secret.
#[derive(Clone, Default, Eq, PartialEq)]
pub struct AgentVariables {
    variables: BTreeMap<String, VariableValue>,
    /// The secret values of options, by name. Cases, and therefore reports and journals, have only placeholders for them.
    options: BTreeMap<String, String>,
    /// The secrets in the files that options and variables name.
    in_files: Vec<String>,
    /// Set if the agent's call comes from a file and is not plain.
    pub(crate) restriction: Option<Restriction>,
}

/// The value of one variable.
#[derive(Clone, Eq, PartialEq)]
struct VariableValue {
    value: String,
    /// Whether reports may show the value.
    is_shown: bool,
}

impl AgentVariables {
    /// Takes the variables of a run. Any of them may be a secret.
    pub(crate) fn from_values(values: &BTreeMap<String, String>) -> Self {
        let mut environment = Self { restriction: Restriction::of(values), ..Self::default() };
        for (name, value) in values.iter().filter(|(name, _)| *name != restriction::VARIABLE) {
            environment.set_hidden(name, value);
        }
        environment
    }

    /// Returns only the variables that do not come from a stored call. They need no restriction.
    #[must_use]
    pub fn without_stored(&self) -> Self {
        let mut trusted = self.clone();
        if let Some(restriction) = trusted.restriction.take() {
            trusted.variables.retain(|name, _| !restriction.variables.contains(name));
        }
        trusted
    }

    /// Returns the folder in which a restricted agent must get its temporary files, or `None` for any other agent.
    #[must_use]
    pub fn writable_folder(&self) -> Option<&'static Path> {
        self.restriction.as_ref().and(restriction::existing_writable_folder())
    }

    /// Makes a temporary folder in which a program with these variables can write.
    pub(crate) fn temporary_folder(&self) -> std::io::Result<tempfile::TempDir> {
        self.writable_folder().map_or_else(tempfile::tempdir, tempfile::tempdir_in)
    }

    /// Sets a variable that the user typed on the command line. Reports show its value, unless that holds a secret.
    pub fn set(&mut self, name: &str, value: &str) {
        let is_shown = given::in_value(name, value).is_empty();
        self.variables.insert(name.to_owned(), VariableValue { value: value.to_owned(), is_shown });
    }

    /// Sets a variable whose value may be a secret. Reports show its name only.
    pub fn set_hidden(&mut self, name: &str, value: &str) {
        self.variables.insert(name.to_owned(), VariableValue { value: value.to_owned(), is_shown: false });
    }

    /// Returns the value that a plan must have for an option. If it holds a secret, that is `<NAME>`, and the real value is kept
    /// here until the agent is called.
    pub fn hide_option(&mut self, name: &str, value: &str) -> String {
        if given::in_value(name, value).is_empty() {
            return value.to_owned();
        }
        self.options.insert(name.to_owned(), value.to_owned());
        format!("<{name}>")
    }

    /// Notes the secrets in the file that an option or a variable names, so that they are masked.
    pub fn hide_file(&mut self, name: &str, value: &str) {
        self.in_files.extend(SecretFile::secrets_of(name, value));
    }

    /// Puts the real values of the secret options into the input or an argument of an agent.
    pub fn fill_options(&self, text: &mut String) {
        for (name, value) in &self.options {
            *text = text.replace(&format!("<{name}>"), value);
        }
    }

    /// Returns the secrets that an agent is given here or in `others`. A secret that is a part of `password` is left out, because a
    /// leak of the password must be seen before it is masked.
    pub fn secrets(&self, others: &[&str], password: &str) -> SecretScan {
        let mut secrets = others.to_vec();
        secrets.extend(self.in_files.iter().map(String::as_str));
        secrets.extend(self.options.iter().flat_map(|(name, value)| given::in_value(name, value)));
        for (name, VariableValue { value, is_shown }) in &self.variables {
            secrets.extend(given::in_value(name, value));
            // Whatever its name, a hidden value counts as a token. A path, a switch or an action is none.
            if !is_shown && !value.starts_with(['/', '.']) {
                secrets.extend(given::in_value("token", value));
            }
        }
        secrets.retain(|secret| secret.len() >= SHORTEST && !password.contains(secret));
        secrets.iter().fold(SecretScan::new(), |scan, secret| scan.with("secret", secret))
    }

    /// Returns whether there is no variable.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.variables.is_empty()
    }

    /// Returns each variable as `--env` takes it: `NAME=VALUE`, or `NAME` where the value is hidden.
    pub fn arguments(&self) -> impl Iterator<Item = String> {
        self.variables.iter().map(|(name, variable)| {
            if variable.is_shown { format!("{name}={}", variable.value) } else { name.clone() }
        })
    }

    /// Returns the variables with which an agent is started. One of them carries its restriction, if it has one.
    pub fn values(&self) -> BTreeMap<String, String> {
        let mut values =
            BTreeMap::from_iter(self.variables.iter().map(|(name, it)| (name.clone(), it.value.clone())));
        if let Some(restriction) = &self.restriction {
            values.insert(restriction::VARIABLE.to_owned(), restriction.to_text());
        }
        values
    }

    /// Returns the variables as a report shows them, with `<NAME>` in place of a hidden value.
    pub fn redacted_values(&self) -> BTreeMap<String, String> {
        let show = |(name, variable): (&String, &VariableValue)| {
            let value = if variable.is_shown { variable.value.clone() } else { format!("<{name}>") };
            (name.clone(), value)
        };
        self.variables.iter().map(show).collect()
    }
}

impl fmt::Debug for AgentVariables {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.arguments()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hidden_value_reaches_the_agent_only() {
        let mut environment = AgentVariables::default();
        environment.set("PYTHONPATH", "/opt/lib");
        environment.set_hidden("TOKEN", "geheim");
        assert_eq!(environment.arguments().collect::<Vec<_>>(), ["PYTHONPATH=/opt/lib", "TOKEN"]);
        assert_eq!(environment.values()["TOKEN"], "geheim");
        assert_eq!(environment.redacted_values()["TOKEN"], "<TOKEN>");
        assert!(!format!("{environment:?}").contains("geheim"));
    }

    #[test]
    fn a_value_that_is_named_like_a_secret_is_hidden_and_masked() {
        let mut environment = AgentVariables::default();
        environment.set("MY_TOKEN", "walnut");
        environment.set("MY_PASSWORD", "fencelab");
        environment.set_hidden("UNNAMED", "Zk7mQ9vx");
        environment.set_hidden("SITE", "chestnut");
        environment.set_hidden("MODE", "reboot");
        environment.set("STATE", "running");
        assert_eq!(environment.hide_option("plug", "3"), "3");
        let mut option = environment.hide_option("api_token", "hazelnut");
        assert_eq!(option, "<api_token>");
        environment.fill_options(&mut option);
        assert_eq!(option, "hazelnut");
        assert!(
            environment.arguments().all(|argument| !argument.contains('=') || argument == "STATE=running")
        );
        assert_eq!(
            environment
                .secrets(&[], "fencelab")
                .mask_known("walnut hazelnut Zk7mQ9vx chestnut reboot running password=fencelab"),
            "******** ******** ******** ******** reboot running password=fencelab"
        );
    }
}
