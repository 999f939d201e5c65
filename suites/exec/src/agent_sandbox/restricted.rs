//! Prepares the [restriction](crate::restriction) of an agent whose call comes from a file.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use fencelab_base::sync::lock;
use fencelab_devices::spec::SandboxSpec;

use crate::agent::Agent;
use crate::environment::AgentVariables;
use crate::fingerprint::AgentFingerprint;
use crate::restriction::{Restriction, writable_folder};
use crate::sandbox::{
    FileReach, NetworkReach, Reach, Sandbox, SandboxError, SandboxLayout, agents, has_helper, secrets,
};

/// The sandboxes that have been made, with their entries as a restriction carries them. Most agents of a run share one.
static SANDBOXES: Mutex<Vec<(SandboxLayout, String, Sandbox)>> = Mutex::new(Vec::new());

/// The parts of a call that come from a file, and that the user has not confirmed.
#[derive(Clone, Debug, Default)]
pub struct StoredParts {
    /// The names of its variables.
    pub variables: BTreeSet<String>,
    /// Its values. The files that they name stay readable, unless those are secrets.
    pub values: Vec<String>,
    /// The folder from which it was read.
    pub folder: Option<PathBuf>,
}

/// Restricts all programs that are started with `environment`: they can write only to private temporary folders, and
/// see neither the user's secrets nor the sockets and devices of the machine. An earlier restriction is extended.
///
/// A program without a [helper](crate::sandbox::run_helper) starts no agent outside of our own tests, so this does nothing there.
///
/// # Errors
/// This machine has neither user namespaces nor Landlock.
pub fn restrict(
    agent: &Agent,
    environment: &mut AgentVariables,
    stored: &StoredParts,
) -> Result<(), SandboxError> {
    let Some(program) = agent.program().filter(|_| has_helper()) else { return Ok(()) };
    agents::sandbox()?;
    let mut restriction = environment.restriction.clone().unwrap_or_default();
    restriction.variables.extend(stored.variables.iter().cloned());
    restriction.paths.extend(own_files(agent, &environment.without_stored()));
    restriction.paths.extend(named_paths(program, stored));
    // The restriction is passed on as text.
    restriction.paths.retain(|path| path.to_str().is_some());
    writable_folder()?;

    let mut restricted = environment.clone();
    restricted.restriction = Some(restriction.clone());
    let layout = SandboxLayout::new(&[program], &restricted.values(), &SandboxSpec::default());
    let sandbox = sandbox_for(SandboxLayout { needs_namespaces: false, ..layout })?;
    environment.restriction = Some(Restriction { sandbox, ..restriction });
    Ok(())
}

/// Returns the files that the agent consists of, and the folders of its checkout.
fn own_files(agent: &Agent, environment: &AgentVariables) -> Vec<PathBuf> {
    let fingerprint = AgentFingerprint::of(agent, environment);
    let folders = agent.origin().and_then(|origin| origin.python_path.as_ref());
    let files = fingerprint.files().map(|(path, _)| path.to_owned());
    files.chain(folders.into_iter().flat_map(std::env::split_paths)).collect()
}

/// Returns the files and folders that the values of a call name, alone or in a list such as that of `PYTHONPATH`.
fn named_paths(program: &Path, stored: &StoredParts) -> Vec<PathBuf> {
    let folders = [std::env::current_dir().ok(), program.parent().map(Path::to_owned), stored.folder.clone()];
    let own_folders = Vec::from_iter(folders.into_iter().flatten().flat_map(fs::canonicalize));
    let homes = secrets::homes();

    let parts =
        stored.values.iter().flat_map(|value| value.split([':', ' ', '=', ',']).chain([value.as_str()]));
    let paths = parts.filter(|part| !part.is_empty()).flat_map(std::path::absolute);
    let shown = paths.filter(|path| path.parent().is_some() && secrets::may_show(path, &own_folders, &homes));
    // A variable can load foreign code, which could print a private file.
    shown
        .filter(|path| stored.variables.is_empty() || !(path.is_file() && secrets::is_secret_path(path)))
        .collect()
}

/// Returns the entry of the sandbox for a layout. It keeps the machine's certificates.
fn sandbox_for(layout: SandboxLayout) -> Result<String, SandboxError> {
    let mut sandboxes = lock(&SANDBOXES);
    if let Some((_, entry, _)) = sandboxes.iter().find(|(known, ..)| *known == layout) {
        return Ok(entry.clone());
    }

    let files = FileReach::Hidden(Box::new(layout.clone()));
    let sandbox = Sandbox::start(&Reach { network: NetworkReach::Agents, files, ..agents::reach() })?;
    let entry = serde_json::to_string(&sandbox.entry()).map_err(std::io::Error::from)?;
    sandboxes.push((layout, entry.clone(), sandbox));
    Ok(entry)
}
