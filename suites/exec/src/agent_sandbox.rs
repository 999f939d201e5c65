//! The sandboxes of agents that need more than [the shared one](crate::sandbox::agents): a fixed port, a host name or a
//! disk, and a file system without the user's credentials.

mod case;
mod layout;
mod placeholders;
mod restricted;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use fencelab_devices::spec::SandboxSpec;

pub use self::case::{CaseSandbox, SandboxPool, SandboxedCall};
pub use self::placeholders::Placeholders;
pub use self::restricted::{StoredParts, restrict};
use crate::environment::AgentVariables;
use crate::restriction::Restriction;
use crate::sandbox::{
    self, FileReach, FixedDevice, HostWatch, NetworkReach, Reach, Sandbox, SandboxError, SandboxLayout,
    agents,
};

/// Makes a sandbox with a network of its own. `--host-network` has no effect on it.
fn start(layout: &SandboxLayout) -> Result<Sandbox, SandboxError> {
    Sandbox::start(&Reach {
        network: NetworkReach::Own(HostWatch::Nothing),
        devices: vec![FixedDevice::LOCAL],
        bundles: layout.bundles.clone(),
        files: FileReach::Hidden(Box::new(layout.clone())),
        ..agents::reach()
    })
}

/// Makes a sandbox without a device, for a program that would get one like `spec`.
pub(crate) fn for_metadata(
    program: &Path,
    environment: &AgentVariables,
    spec: &SandboxSpec,
) -> Result<Sandbox, SandboxError> {
    sandbox::prepare_temporary_folder();
    start(&SandboxLayout::new(&[program], &environment.values(), spec))
}

/// Makes the sandbox for one run of an agent on a serial line. The shared sandbox hides the terminal of that line.
///
/// # Errors
/// This machine cannot make it.
pub fn with_terminal(
    program: &Path,
    env: &BTreeMap<String, String>,
    terminal: &Path,
) -> Result<Sandbox, SandboxError> {
    let mut reach = agents::reach();
    reach.allowed.push(terminal.to_owned());
    if Restriction::of(env).is_some() {
        let layout = SandboxLayout {
            needs_namespaces: false,
            ..SandboxLayout::new(&[program], env, &SandboxSpec::default())
        };
        reach = Reach { network: NetworkReach::Agents, files: FileReach::Hidden(Box::new(layout)), ..reach };
    }
    Sandbox::start(&reach)
}

/// Checks that this machine can make a sandbox of this kind.
///
/// # Errors
/// It cannot.
pub fn check_support(spec: &SandboxSpec) -> Result<(), SandboxError> {
    static SUPPORT: [OnceLock<Result<(), SandboxError>>; 2] = [OnceLock::new(), OnceLock::new()];
    let needs_namespaces = layout::needs_namespaces(spec);
    let try_once = || start(&SandboxLayout { needs_namespaces, ..SandboxLayout::default() }).map(drop);
    SUPPORT[usize::from(needs_namespaces)].get_or_init(try_once).clone()?;
    if !spec.block_devices.is_empty() {
        sandbox::any_block_device()?;
    }
    Ok(())
}

/// Returns the sandbox for a case that only has to be cut off from the machine's network. One with a fixed port needs
/// no namespaces.
#[must_use]
pub fn without_network() -> SandboxSpec {
    SandboxSpec { has_fixed_port: check_support(&SandboxSpec::default()).is_err(), ..SandboxSpec::default() }
}

/// Returns the files of trusted certificates that these programs may read.
#[must_use]
pub fn bundles_of(programs: &[PathBuf]) -> BTreeSet<PathBuf> {
    let programs = Vec::from_iter(programs.iter().map(PathBuf::as_path));
    SandboxLayout::new(&programs, &BTreeMap::new(), &SandboxSpec::default()).bundles
}
