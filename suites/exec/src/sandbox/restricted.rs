//! Prepares the [restriction](crate::restriction) of an agent whose call comes from a file.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use fencelab_base::sync::lock;
use fencelab_devices::spec::SandboxSpec;

use super::kernel_rules::FileRules;
use super::mounts::{DEVICES, MountPlan};
use super::plan::SandboxPlan;
use super::{SandboxError, SandboxLayout, check_support, secrets};
use crate::agent::Agent;
use crate::environment::AgentVariables;
use crate::fingerprint::AgentFingerprint;
use crate::restriction::{Restriction, writable_folder};
use crate::sandbox_entry::HELPER;

/// The folders of the plans that have been written. Most agents of a run share one.
static PLANS: Mutex<Vec<(SandboxLayout, PathBuf)>> = Mutex::new(Vec::new());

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
/// A program without a [helper](super::run_helper) isolates no agent, so this does nothing there.
///
/// # Errors
/// This machine has neither user namespaces nor Landlock.
pub fn restrict(
    agent: &Agent,
    environment: &mut AgentVariables,
    stored: &StoredParts,
) -> Result<(), SandboxError> {
    let (Some(program), Some(_)) = (agent.program(), HELPER.get()) else { return Ok(()) };
    let mut restriction = environment.restriction.clone().unwrap_or_default();
    restriction.variables.extend(stored.variables.iter().cloned());
    restriction.paths.extend(own_files(agent, &environment.without_stored()));
    restriction.paths.extend(named_paths(program, stored));
    // The restriction is passed on as text.
    restriction.paths.retain(|path| path.to_str().is_some());
    writable_folder()?;

    let mut restricted = environment.clone();
    restricted.restriction = Some(restriction.clone());
    let plan = plan_for(SandboxLayout::new(&[program], &restricted.values(), &SandboxSpec::default()))?;
    environment.restriction = Some(Restriction { plan, ..restriction });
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

/// Returns the folder of the plan for a layout.
fn plan_for(layout: SandboxLayout) -> Result<PathBuf, SandboxError> {
    let mut plans = lock(&PLANS);
    if let Some((_, folder)) = plans.iter().find(|(known, _)| *known == layout) {
        return Ok(folder.clone());
    }

    let folder = tempfile::Builder::new().prefix("restriction-").tempdir()?;
    let plan = match check_support(&SandboxSpec::default()) {
        Ok(()) => SandboxPlan {
            mounts: MountPlan::for_restriction(folder.path(), &layout)?.take_steps(),
            ..Default::default()
        },
        Err(_) if FileRules::are_supported() => {
            SandboxPlan { file_rules: Some(file_rules(&layout)?), ..Default::default() }
        }
        Err(error) => return Err(error),
    };
    plan.save(folder.path())?;
    let folder = folder.keep();
    plans.push((layout, folder.clone()));
    Ok(folder)
}

/// Returns the rules that stand in for the mounts on a machine without user namespaces.
fn file_rules(layout: &SandboxLayout) -> std::io::Result<FileRules> {
    let hidden = layout.secrets();
    let visible = layout.visible.iter().cloned().chain(secrets::system_folders());

    let mut rules = FileRules::default();
    for path in visible.flat_map(fs::canonicalize).filter(|path| path.parent().is_some()) {
        allow_reading(&path, &hidden, &mut rules);
    }
    rules.writable.extend(DEVICES.into_iter().chain(["/dev/ptmx", "/dev/pts"]).map(Into::into));
    rules.writable.push(writable_folder()?.into());
    Ok(rules)
}

/// A rule holds for all that is below its path, so a folder with secrets is allowed entry by entry.
fn allow_reading(path: &Path, hidden: &BTreeSet<PathBuf>, rules: &mut FileRules) {
    if hidden.contains(path) || path.is_symlink() {
        return;
    }
    if !hidden.iter().any(|secret| secret.starts_with(path)) {
        return rules.readable.push(path.into());
    }
    rules.listed.push(path.into());
    for entry in fs::read_dir(path).into_iter().flatten().flatten() {
        allow_reading(&entry.path(), hidden, rules);
    }
}
