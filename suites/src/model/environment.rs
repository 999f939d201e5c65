//! The environment variables that the user gives to external agents, which inherit no others.

use std::collections::BTreeMap;
use std::fmt;

/// The environment variables for external agents, by name.
#[derive(Clone, Default, Eq, PartialEq)]
pub struct AgentVariables(BTreeMap<String, VariableValue>);

/// The value of one variable.
#[derive(Clone, Eq, PartialEq)]
struct VariableValue {
    value: String,
    /// Whether reports may show the value.
    is_open: bool,
}

impl AgentVariables {
    /// Sets a variable whose value reports may show, because the user typed it on the command line.
    pub fn set(&mut self, name: &str, value: &str) {
        self.0.insert(name.to_owned(), VariableValue { value: value.to_owned(), is_open: true });
    }

    /// Sets a variable whose value may be a secret. Reports show its name only.
    pub fn set_hidden(&mut self, name: &str, value: &str) {
        self.0.insert(name.to_owned(), VariableValue { value: value.to_owned(), is_open: false });
    }

    /// Returns whether there is no variable.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns each variable as `--env` takes it: `NAME=VALUE`, or `NAME` where the value is hidden.
    pub fn arguments(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(name, variable)| match variable.is_open {
            true => format!("{name}={}", variable.value),
            false => name.clone(),
        })
    }

    /// Returns the variables as an agent gets them.
    pub(crate) fn values(&self) -> BTreeMap<String, String> {
        self.0.iter().map(|(name, variable)| (name.clone(), variable.value.clone())).collect()
    }

    /// Returns the variables as a report shows them, with `<NAME>` in place of a hidden value.
    pub(crate) fn redacted_values(&self) -> BTreeMap<String, String> {
        let show = |(name, variable): (&String, &VariableValue)| {
            let value = if variable.is_open { variable.value.clone() } else { format!("<{name}>") };
            (name.clone(), value)
        };
        self.0.iter().map(show).collect()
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
}
