//! Gives an agent stand-ins in place of the programs through which it would reach a real device.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use fencelab_devices::DeviceSpec;
use fencelab_devices::spec::StandInProgram;
use fencelab_serve::stand_in;

use crate::execution::arguments::TargetAddress;
use crate::model::metadata::AgentMetadata;
use fencelab_exec::process;

/// The option of ClusterLabs' library for the one program that an agent runs.
const EXEC: &str = "exec";

/// The stand-in that every folder has.
const SUDO: &str = "sudo";

/// The stand-ins of one run.
pub(crate) struct StandIns {
    folder: PathBuf,
    programs: Vec<StandInProgram>,
}

impl StandIns {
    /// Writes the stand-ins of a device below the folder of a run, or returns `None` if it has no programs.
    pub(crate) fn write(spec: &DeviceSpec, run: &Path, place: &TargetAddress) -> io::Result<Option<Self>> {
        let programs = spec.faces.first().map(|face| face.programs()).unwrap_or_default();
        if programs.is_empty() {
            return Ok(None);
        }
        let folder = run.join("stand-ins");
        // A second call has the folder of the first.
        if folder.exists() {
            std::fs::remove_dir_all(&folder)?;
        }
        stand_in::write_folder(&folder, &programs, &place.host, place.port)?;
        Ok(Some(Self { folder, programs }))
    }

    /// Returns the folder that holds them.
    pub(crate) fn folder(&self) -> String {
        self.folder.display().to_string()
    }

    /// Sets each option of the agent that takes the path of a program. No case can change these, so that none runs the real program.
    pub(crate) fn set_options(&self, metadata: &AgentMetadata, options: &mut BTreeMap<String, String>) {
        for (name, parameter) in &metadata.parameters {
            let Some(program) = program_of(name, metadata, &self.programs) else { continue };
            // An old name of the option would override the new one.
            if parameter.deprecated
                && metadata.parameters.values().any(|other| other.obsoletes.as_ref() == Some(name))
            {
                options.remove(name);
            } else {
                options.insert(name.clone(), format!("{}/{program}", self.folder()));
            }
        }
    }

    /// Puts the stand-ins before all other programs that the agent finds by name.
    pub(crate) fn set_path(&self, variables: &mut BTreeMap<String, String>) {
        let others = variables.remove("PATH").unwrap_or_else(process::usual_path);
        variables.insert("PATH".to_owned(), format!("{}:{others}", self.folder()));
    }
}

/// Returns the stand-in whose path an option of the agent takes.
///
/// An option belongs to a program if the description of the device says so, if its default is a path of that program, or if it
/// is called `PROGRAM_path`. The option `exec` belongs to the only program of a device.
fn program_of<'a>(option: &str, metadata: &AgentMetadata, programs: &'a [StandInProgram]) -> Option<&'a str> {
    let default = metadata.parameters.get(option)?.default.as_deref().and_then(|path| path.rsplit_once('/'));
    let is_named = |program: &str| {
        default.is_some_and(|(_, file)| file == program)
            || option.replace('-', "_") == format!("{}_path", program.replace('-', "_"))
    };
    let takes = |program: &&StandInProgram| {
        program.option.as_deref() == Some(option)
            || is_named(&program.name)
            || option == EXEC && programs.len() == 1
    };
    programs
        .iter()
        .find(takes)
        .map(|program| program.name.as_str())
        .or_else(|| is_named(SUDO).then_some(SUDO))
}

/// Checks that each program for which an agent has an option gets a stand-in. Without an address, nothing else keeps the
/// agent from a real device.
pub(crate) fn check_all_replaced(
    metadata: &AgentMetadata,
    programs: &[StandInProgram],
) -> Result<(), String> {
    let lacks_stand_in = |name: &&String| {
        (name.ends_with("_path") || *name == EXEC) && program_of(name, metadata, programs).is_none()
    };
    let Some(name) = metadata.parameters.keys().find(lacks_stand_in) else { return Ok(()) };
    Err(format!(
        "the agent was not started, because it could run the real program that its option `{name}` names. The agent takes no address \
         and port, and this device does not emulate that program. Choose a device that does, or add a [sandbox] table to this \
         device (docs/devices/programs.md)"
    ))
}
