//! Finds the checkout that the agent of a finding, or a fixed one, comes from.

use std::path::Path;

use fencelab_exec::checkout::{BuildRecipe, Checkout};
use fencelab_suites::{Agent, AgentVariables, Finding};

/// One agent of a checkout.
pub(super) struct CheckoutAgent {
    checkout: Checkout,
    name: String,
}

impl CheckoutAgent {
    /// Returns `None` if the path stands for no agent of a checkout.
    pub(super) fn open(finding: &Finding, path: &Path) -> Option<Self> {
        if !Checkout::is_needed_for(path) {
            return None;
        }
        let mut environment = AgentVariables::default();
        if let Some(python) = shown_variable(finding, "PYTHON") {
            environment.set("PYTHON", python);
        }
        let checkout = Checkout::open(path, &environment).ok()?;
        let is_wanted = |name: &String| checkout.is_one_agent() || Path::new(&finding.agent).ends_with(name);
        let name = checkout.names().into_iter().find(is_wanted)?;
        Some(CheckoutAgent { checkout, name })
    }

    /// Returns the agent, whose program exists only as long as this value does.
    pub(super) fn prepare(&self) -> Option<Agent> {
        self.checkout.agent(&self.name).ok()
    }

    pub(super) fn recipe(&self) -> Option<BuildRecipe> {
        self.checkout.recipe(&self.name)
    }
}

/// Returns the value of a variable in the call of a finding, unless the report hides it.
pub(super) fn shown_variable<'a>(finding: &'a Finding, name: &str) -> Option<&'a str> {
    let value = finding.call.command.iter().find_map(|word| word.strip_prefix(name)?.strip_prefix('='));
    value.filter(|value| !value.starts_with('<'))
}
