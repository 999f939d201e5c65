//! Variables of the environment that a person gives to external agents, whose environment is empty otherwise.

use std::collections::BTreeMap;
use std::fmt;

/// Variables for external agents, by name.
#[derive(Clone, Default, Eq, PartialEq)]
pub struct Environment(BTreeMap<String, Variable>);

#[derive(Clone, Eq, PartialEq)]
struct Variable {
    value: String,
    /// Whether reports may show the value.
    is_open: bool,
}

impl Environment {
    /// Sets a variable to a value that reports may show: somebody typed it on a command line.
    pub fn set(&mut self, name: &str, value: &str) {
        self.0.insert(name.to_owned(), Variable { value: value.to_owned(), is_open: true });
    }

    /// Sets a variable whose value may be a secret. Reports show its name only.
    pub fn set_hidden(&mut self, name: &str, value: &str) {
        self.0.insert(name.to_owned(), Variable { value: value.to_owned(), is_open: false });
    }

    /// Whether there is no variable.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Each variable as `--env` takes it: `NAME=VALUE`, or `NAME` where the value is hidden.
    pub fn arguments(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(name, variable)| match variable.is_open {
            true => format!("{name}={}", variable.value),
            false => name.clone(),
        })
    }

    /// What an agent gets.
    pub(crate) fn values(&self) -> BTreeMap<String, String> {
        self.0.iter().map(|(name, variable)| (name.clone(), variable.value.clone())).collect()
    }

    /// What a report shows of it: `<NAME>` in place of a hidden value.
    pub(crate) fn shown(&self) -> BTreeMap<String, String> {
        let show = |(name, variable): (&String, &Variable)| {
            let value = if variable.is_open { variable.value.clone() } else { format!("<{name}>") };
            (name.clone(), value)
        };
        self.0.iter().map(show).collect()
    }
}

impl fmt::Debug for Environment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.arguments()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hidden_value_reaches_the_agent_only() {
        let mut environment = Environment::default();
        environment.set("PYTHONPATH", "/opt/lib");
        environment.set_hidden("TOKEN", "geheim");
        assert_eq!(environment.arguments().collect::<Vec<_>>(), ["PYTHONPATH=/opt/lib", "TOKEN"]);
        assert_eq!(environment.values()["TOKEN"], "geheim");
        assert_eq!(environment.shown()["TOKEN"], "<TOKEN>");
        assert!(!format!("{environment:?}").contains("geheim"));
    }
}
