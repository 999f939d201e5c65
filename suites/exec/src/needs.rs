//! The table of what external agents need of the machine.

use std::sync::LazyLock;

use serde::Deserialize;

pub(crate) static NEEDS: LazyLock<NeedTable> = LazyLock::new(|| {
    toml::from_str(include_str!("testability/needs.toml")).expect("a test reads this table")
});

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct NeedTable {
    pub(crate) confined: ConfinedAgents,
    pub(crate) fixed_port: Vec<String>,
    pub(crate) module: Vec<ModuleNeed>,
    pub(crate) program: Vec<ProgramNeed>,
}

/// The agents that start only in a sandbox.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ConfinedAgents {
    pub(crate) names: Vec<String>,
    pub(crate) importing: Vec<String>,
    pub(crate) addresses: Vec<String>,
}

/// A Python module, which scripts need that import it or one of `for-importers-of`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct ModuleNeed {
    pub(crate) name: String,
    #[serde(default)]
    pub(crate) for_importers_of: Vec<String>,
    pub(crate) debian: Option<String>,
    pub(crate) pypi: Option<String>,
}

/// A program, which the agents of the library `fencing` need if their text holds `marker`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ProgramNeed {
    pub(crate) name: String,
    pub(crate) marker: String,
    pub(crate) debian: String,
}
