//! Finds out which library an agent loads, by running it in its own interpreter.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use crate::agent_sandbox;
use crate::environment::AgentVariables;
use crate::exit::AgentExit;
use crate::interpreter::python_command;
use crate::needs::NEEDS;
use crate::observed::{self, ObservedImports};
use crate::origin::OwnLibrary;
use crate::plugin;
use crate::process::{self, ProcessOutput};
use crate::sandbox::SandboxEntry;
use crate::shebang;
use crate::testability::is_confined;

const PROBE: &str = include_str!("library/probe.py");
/// Code that runs the probe in a namespace of its own, so that `__main__` is left to the script.
const BOOT: &str = "exec(__import__('sys').argv[1], {'__name__': 'fencelab_probe'})";

/// How often an agent is asked at most. Each answer may reveal a further folder that its sandbox must show.
const ATTEMPT_LIMIT: usize = 8;

/// Asks a program for its metadata, in a sandbox if `wants_sandbox` is set or the program is confined. Also
/// returns the files of the library that it loaded, which can be seen only of a Python script.
pub fn query(
    path: &Path,
    environment: &AgentVariables,
    wants_sandbox: bool,
) -> Result<(ProcessOutput, Vec<PathBuf>), String> {
    if plugin::is_plugin(path) {
        return Ok((plugin::query(path, environment)?, Vec::new()));
    }

    for _ in 0..ATTEMPT_LIMIT {
        let folders = observed::library_folders(path);
        let sandbox = (wants_sandbox || is_confined(path))
            .then(|| agent_sandbox::for_metadata(path, environment, &Default::default()));
        let sandbox = sandbox.transpose().map_err(|error| format!("not tested: {error}"))?;
        let id = sandbox.as_ref().and_then(|sandbox| sandbox.entry().cloned());
        let answer = probe(path, environment, id.clone());

        let needs_other_sandbox = match &sandbox {
            Some(sandbox) => {
                observed::library_folders(path).difference(&folders).any(|new| sandbox.hides(new))
            }
            None => is_confined(path),
        };
        if needs_other_sandbox {
            continue;
        }
        return match answer {
            Some(answer) => Ok(answer),
            // An ordinary start also gives the error that the user would see.
            None => Ok((process::query_metadata(path, environment, id)?, Vec::new())),
        };
    }
    Err("not tested: the agent keeps adding folders to its module path that the sandbox hides; list them \
         with --env PYTHONPATH=…"
        .to_owned())
}

/// Asks a program for its metadata in a sandbox. Returns `None` if it is missing, it fails, or there is no
/// sandbox.
#[must_use]
pub fn confined_metadata(program: &Path) -> Option<String> {
    if !program.is_file() {
        return None;
    }
    let (output, _) = query(program, &AgentVariables::default(), true).ok()?;
    (output.exit == AgentExit::Code(0)).then_some(output.stdout)
}

/// Runs a program with this input in a sandbox without a device. Returns `None` if there is no sandbox.
#[must_use]
pub fn confined_call(program: &Path, input: &str) -> Option<ProcessOutput> {
    let environment = AgentVariables::default();
    let sandbox = agent_sandbox::for_metadata(program, &environment, &Default::default()).ok()?;
    process::query(program, Vec::new(), input, &environment, sandbox.entry().cloned()).ok()
}

/// Asks a Python script for its metadata through `probe.py`, and notes its imports. Returns `None` for any
/// other program, and if the script fails.
fn probe(
    path: &Path,
    environment: &AgentVariables,
    sandbox: Option<SandboxEntry>,
) -> Option<(ProcessOutput, Vec<PathBuf>)> {
    let mut args = python_command(path, environment)?.into_iter();
    let interpreter = PathBuf::from(args.next()?);
    let script = std::path::absolute(path).ok()?;
    crate::sandbox::prepare_temporary_folder();
    let folder = environment.temporary_folder().ok()?;
    let result = folder.path().join("modules");
    let forbidden = if sandbox.is_some() { String::new() } else { NEEDS.confined.importing.join(" ") };
    let probe_args = ["-c", BOOT, PROBE, script.to_str()?, result.to_str()?, &forbidden].map(str::to_owned);
    let output =
        process::query_metadata_with(&interpreter, args.chain(probe_args).collect(), environment, sandbox)
            .ok()?;

    let (imports, library) = parse_notes(&std::fs::read(result).ok()?);
    observed::note(path, imports);
    (output.exit == AgentExit::Code(0)).then_some((output, library))
}

/// Returns the imports and the files of the library that `probe.py` has noted.
fn parse_notes(notes: &[u8]) -> (ObservedImports, Vec<PathBuf>) {
    let mut imports = ObservedImports::default();
    let mut library = Vec::new();
    let mut fields = notes.split(|byte| *byte == 0);
    while let (Some(kind), Some(value)) = (fields.next(), fields.next().map(OsStr::from_bytes)) {
        match kind {
            b"forbidden" => imports.has_cloud_library = true,
            b"folder" if Path::new(value).exists() => _ = imports.folders.insert(value.into()),
            b"module" => {
                let need = NEEDS.module.iter().find(|need| value == need.name.as_str());
                imports.modules.extend(need.map(|need| need.name.clone()));
            }
            b"file" => _ = imports.files.insert(value.into()),
            b"library" => library.push(value.into()),
            _ => {}
        }
    }
    (imports, library)
}

/// Checks that an agent of a checkout has loaded no other copy of the checkout's library.
pub fn check_own(library: &OwnLibrary, loaded: &[PathBuf]) -> Result<(), String> {
    let is_foreign = |file: &&PathBuf| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let folder = file.parent().and_then(|folder| folder.canonicalize().ok());
        (library.files.contains(&*name) || name.starts_with("fencing"))
            && folder.as_ref() != Some(&library.folder)
    };
    match loaded.iter().find(is_foreign) {
        Some(file) => Err(format!(
            "the agent loads the library {} instead of the one in its checkout; remove that folder from \
             the agent's sys.path",
            file.display()
        )),
        None => Ok(()),
    }
}

/// Returns the Python package for lack of which a program has failed.
pub(crate) fn missing_module_name(output: &ProcessOutput) -> Option<&str> {
    let (_, rest) = output.stderr.rsplit_once("ModuleNotFoundError: No module named '")?;
    rest.split(['\'', '.']).next()
}

/// Says what to install if a program has failed because a Python module is missing.
pub fn missing_module(path: &Path, output: &ProcessOutput) -> Option<String> {
    let module = missing_module_name(output)?;
    let command = shebang::command(path)?;
    let python = shebang::name(&command)?;
    Some(format!(
        "not tested: {python} lacks the module `{module}`; install it (the package is usually python3-{}), \
         or choose another Python with --env PYTHON=PATH",
        module.to_lowercase().replace('_', "-")
    ))
}
