//! What an agent needs to run.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use serde::{Deserialize, Serialize};

/// An agent with its parameters. The commands run in the sandbox.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct Recipe {
    /// The agent.
    pub path: PathBuf,
    /// Whether it is an init script.
    pub lsb: bool,
    /// Its parameters.
    pub parameters: BTreeMap<String, String>,
    /// A command that sets up what the service needs.
    pub prepare: String,
    /// A command that succeeds while the service runs. Without it, the service is what `start` adds to the sandbox.
    pub alive: Option<String>,
    /// A command that destroys the service.
    pub crash: Option<String>,
    /// The timeout that its actions need at least.
    pub seconds: u16,
    /// What the agent needs that a sandbox does not have.
    pub needs: Option<String>,
}

pub(crate) fn ocf_root() -> PathBuf {
    std::env::var_os("OCF_ROOT")
        .and_then(|root| std::path::absolute(root).ok())
        .unwrap_or("/usr/lib/ocf".into())
}

impl Recipe {
    /// Returns the recipes for a path, a folder, `NAME`, `ocf:PROVIDER`, `ocf:PROVIDER:NAME` or `lsb:NAME`. They come from `file` if
    /// it has them, or else from those for known agents.
    ///
    /// # Errors
    /// There is no such agent, or the file is wrong.
    pub fn find(agent: &str, file: Option<&Path>) -> anyhow::Result<Vec<Self>> {
        let mut tables: Vec<BTreeMap<String, Self>> = vec![toml::from_str(include_str!("../recipes.toml"))?];
        if let Some(path) = file {
            tables.insert(0, fencelab_host::file::settings(path)?);
        }
        let path = match agent.split_once(':') {
            Some(("lsb", name)) if !name.contains('/') => Path::new("/etc/init.d").join(name),
            Some(("lsb", path)) => std::path::absolute(path)?,
            Some(("ocf", rest)) => ocf_root().join("resource.d").join(rest.replace(':', "/")),
            _ if agent.contains('/') => std::path::absolute(agent)?,
            _ => ocf_root().join("resource.d/heartbeat").join(agent),
        };
        path.metadata().with_context(|| {
            format!("there is no agent {}; name a file of your own like ./NAME", path.display())
        })?;
        let mut paths = path.read_dir().map_or_else(
            |_| vec![path.clone()],
            |entries| entries.flatten().map(|entry| entry.path()).collect(),
        );
        paths.retain(|path| path.metadata().is_ok_and(|file| file.is_file() && file.mode() & 0o111 != 0));
        ensure!(!paths.is_empty(), "nothing at {} is executable; use chmod +x", path.display());
        paths.sort();
        let recipe = |path: PathBuf| {
            let lsb = agent.starts_with("lsb:") || path.with_file_name("").ends_with("init.d");
            let usable = tables[..tables.len() - usize::from(lsb)].iter().flatten();
            let known = usable
                .into_iter()
                .find(|(names, _)| names.split_whitespace().any(|name| path.ends_with(name)))
                .map(|(_, recipe)| recipe.clone())
                .unwrap_or_default();
            Self { lsb: lsb || known.lsb, path, ..known }
        };
        Ok(paths.into_iter().map(recipe).collect())
    }

    /// Returns the name of the agent's file.
    #[must_use]
    pub fn name(&self) -> String {
        self.path.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Some agents have roles only in some configurations, and a cluster does not promote the others.
    pub(crate) fn may_be_promoted(&self) -> bool {
        self.parameters.get("CRM_meta_promotable").is_none_or(|value| value != "false")
    }

    pub(crate) fn variables(&self) -> impl Iterator<Item = (String, &String)> {
        self.parameters.iter().map(|(name, value)| (format!("OCF_RESKEY_{name}"), value))
    }

    /// Returns the line of an agent's output that explains most, without secrets.
    pub(crate) fn reason(&self, output: &str) -> String {
        let line = output
            .lines()
            .find_map(|line| line.strip_prefix("ocf-exit-reason:"))
            .or(output.trim().lines().last())
            .unwrap_or_default();
        let secrets =
            self.parameters.iter().filter(|(name, value)| fencelab_cib::is_secret(name) && !value.is_empty());
        secrets
            .fold(line.to_owned(), |line, (_, secret)| line.replace(secret, "****"))
            .chars()
            .take(200)
            .collect()
    }
}
