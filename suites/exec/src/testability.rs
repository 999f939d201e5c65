//! Says whether an agent can be tested on this machine, and if not, what to do. `testability/needs.toml` has the facts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use fencelab_base::sync::lock;
use fencelab_devices::DeviceSpec;
use fencelab_devices::spec::SandboxSpec;

use crate::agent::Agent;
use crate::agent_sandbox;
use crate::environment::AgentVariables;
use crate::exit::AgentExit;
use crate::needs::{ModuleNeed, NEEDS, ProgramNeed};
use crate::programs::{find_program, is_program};
use crate::sandbox::SandboxError;
use crate::script::{ModuleTree, ScriptText};
use crate::{confinement, interpreter, observed, plugin, process, shebang};
use fencelab_base::shell::shell_quote;

/// Prints the modules among its further arguments that it cannot find. Its first argument lists more folders to search.
const FIND_MODULES: &str = include_str!("testability/find_modules.py");

/// Returns the modules of `needs.toml` that a script needs.
pub(crate) fn modules_of(script: &ScriptText) -> Vec<&'static ModuleNeed> {
    let is_needed = |module: &&ModuleNeed| {
        module.for_importers_of.iter().chain([&module.name]).any(|name| script.imports(name))
    };
    NEEDS.module.iter().filter(is_needed).collect()
}

/// Returns whether a program is known to look for a cloud and its credentials, by itself or through the files that it uses. It
/// must start only in a sandbox, which hides them.
#[must_use]
pub fn is_confined(program: &Path) -> bool {
    if observed::imports_of(program).has_cloud_library {
        return true;
    }

    // An unknown interpreter is the worst case. If even that is harmless, none has to be started and asked.
    let files = vec![program.to_owned()];
    confinement::is_any_confined(files.clone(), &|_| shebang::InterpreterKind::Other)
        && confinement::is_any_confined(files, &|script| {
            interpreter::kind(script, &AgentVariables::default())
        })
}

/// Returns the sandbox that a program needs on a device which describes none.
#[must_use]
pub fn sandbox_of_program(program: &Path) -> Option<SandboxSpec> {
    let script = ScriptText::read(program);
    // Few plugins have an option for the port.
    let has_fixed_port =
        NEEDS.fixed_port.iter().any(|text| script.code.contains(text)) || plugin::is_plugin(program);
    (has_fixed_port || is_confined(program)).then(|| SandboxSpec { has_fixed_port, ..SandboxSpec::default() })
}

/// Returns the sandbox in which a program is asked for its metadata. Only a confined program needs namespaces for that.
#[must_use]
pub fn sandbox_for_metadata(program: &Path) -> SandboxSpec {
    SandboxSpec { has_fixed_port: !is_confined(program), ..SandboxSpec::default() }
}

/// Returns the interpreter that a script names, if this machine lacks it.
#[must_use]
pub fn missing_interpreter(program: &Path) -> Option<String> {
    let command = shebang::command(program)?;
    let name = shebang::name(&command)?;
    let is_installed =
        if name.contains('/') { Path::new(name).exists() } else { find_program(name).is_some() };
    (!is_installed).then(|| name.to_owned())
}

/// Returns the files that a command may start: its words, and the words of a script such as that of `sh -c`.
#[must_use]
pub fn named_programs(words: &[String]) -> Vec<PathBuf> {
    let parts = words.iter().flat_map(|word| word.split(|letter| " \t\n|;&()'\"".contains(letter)));
    let find = |name: &str| {
        if name.contains('/') { None } else { find_program(name) }.unwrap_or_else(|| name.into())
    };
    words.iter().map(String::as_str).chain(parts).map(find).filter(|path| path.is_file()).collect()
}

/// Refuses a command that may start a confined agent.
///
/// # Errors
/// It is such a command. The text says why, and what to do.
pub fn refuse_confined(words: &[String]) -> Result<(), String> {
    // The words after an agent are its options. A script among them, which may get a password from a cloud, is the user's choice.
    let is_agent = |word: &String| {
        let path = Path::new(word);
        path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"fence_"))
            && (is_program(path) || find_program(word).is_some())
    };
    // So only the words up to the first agent are examined, and any further agents.
    let mut programs = words.split_inclusive(is_agent).next().unwrap_or_default().to_vec();
    programs.extend(words.iter().filter(|word| is_agent(word)).cloned());
    let Some(agent) = named_programs(&programs).into_iter().find(|path| is_confined(path)) else {
        return Ok(());
    };
    Err(format!(
        "{} sends packets to addresses other than the one it is given, so it may run only in a sandbox; \
         use `fencelab test`, or `fencelab emulate DEVICE -- COMMAND` (docs/reference/sandbox.md)",
        agent.display()
    ))
}

/// Returns the names of the Python modules of the table that a script needs.
pub(crate) fn needed_modules(program: &Path) -> Vec<&'static str> {
    modules_of(&ScriptText::read(program)).into_iter().map(|module| module.name.as_str()).collect()
}

/// Returns the sandbox in which an agent runs against a device, if it needs one.
pub fn sandbox_for(agent: &Agent, spec: &DeviceSpec) -> Option<SandboxSpec> {
    let program = agent.program()?;
    spec.sandbox.clone().or_else(|| sandbox_of_program(program))
}

/// Checks that the sandbox can be made which an agent needs for a device.
pub fn check_sandbox(agent: &Agent, spec: &DeviceSpec) -> Result<(), SandboxError> {
    sandbox_for(agent, spec).map_or(Ok(()), |spec| agent_sandbox::check_support(&spec))
}

/// A module or a program that an agent needs and this machine lacks.
#[derive(Clone, Debug, Eq, PartialEq, serde::Serialize)]
pub struct MissingNeed {
    /// The name of the module or the program.
    pub name: String,
    /// The interpreter that lacks it, if it is a module.
    pub python: Option<String>,
    /// The package of Debian that has it.
    pub debian: Option<String>,
    /// The project on PyPI that has it.
    pub pypi: Option<String>,
}

impl MissingNeed {
    /// Says what is missing and what to install.
    #[must_use]
    pub fn describe(all: &[Self]) -> String {
        let join_sorted =
            |names: Vec<&str>, separator| Vec::from_iter(BTreeSet::from_iter(names)).join(separator);
        let (modules, programs): (Vec<_>, Vec<_>) = all.iter().partition(|need| need.python.is_some());
        let mut sentences = Vec::new();
        for needs in [modules, programs] {
            let Some(first) = needs.first() else { continue };
            let names = join_sorted(needs.iter().map(|need| &*need.name).collect(), ", ");
            let debian: Option<Vec<&str>> = needs.iter().map(|need| need.debian.as_deref()).collect();
            let pypi: Option<Vec<String>> =
                needs.iter().map(|need| need.pypi.as_deref().map(shell_quote)).collect();
            let commands = [
                debian.map(|names| format!("apt install {}", join_sorted(names, " "))),
                pypi.map(|names| {
                    format!("pip install {}", join_sorted(names.iter().map(String::as_str).collect(), " "))
                }),
            ];
            let commands = Vec::from_iter(commands.into_iter().flatten()).join(", or ");
            let fix = if commands.is_empty() { "build it from its source" } else { &commands };
            sentences
                .push(format!("{} lacks {names} ({fix})", first.python.as_deref().unwrap_or("this machine")));
        }
        sentences.join("; ")
    }
}

/// Returns what an agent needs and cannot find, when it gets these variables. The agent itself is not
/// started, so the folders that it computes count only after it has been asked for its metadata.
#[must_use]
pub fn missing_needs(program: &Path, environment: &AgentVariables) -> Vec<MissingNeed> {
    let script = ScriptText::read(program);
    let modules = modules_of(&script);
    let mut missing = Vec::new();
    if !modules.is_empty()
        && let Some(words) = interpreter::python_command(program, environment)
    {
        let loaded = observed::imports_of(program).modules;
        let mut absent = absent_modules(&words, observed::library_folders(program), environment);
        absent.retain(|module| !loaded.contains(module));
        let python = shebang::name(&words);
        missing.extend(modules.into_iter().filter(|module| absent.contains(&module.name)).map(|module| {
            MissingNeed {
                name: module.name.clone(),
                python: python.map(str::to_owned),
                debian: module.debian.clone(),
                pypi: module.pypi.clone(),
            }
        }));
    }
    let is_absent = |need: &&ProgramNeed| {
        let is_usual = Path::new("/usr/bin").join(&need.name).exists();
        script.code.contains(&need.marker)
            && script.imports("fencing")
            && !is_usual
            && find_program(&need.name).is_none()
    };
    missing.extend(NEEDS.program.iter().filter(is_absent).map(|need| MissingNeed {
        name: need.name.clone(),
        python: None,
        debian: Some(need.debian.clone()),
        pypi: None,
    }));
    missing
}

/// Returns whether a script or one of its modules may look for modules in a place that its text does not show.
#[must_use]
pub fn may_compute_folders(program: &Path) -> bool {
    const SIGNS: [&str; 6] =
        ["sys.path", "sys.meta_path", "from sys ", "import sys as", "addsitedir", "os.exec"];
    let adds_fixed_folder = |line: &str| {
        let parts = Vec::from_iter(line.trim().split(['"', '\'']));
        matches!(parts[..], ["sys.path.append(" | "sys.path.insert(0, ", folder, ")"] if folder.starts_with('/'))
    };
    let computes = |line: &str| SIGNS.iter().any(|sign| line.contains(sign)) && !adds_fixed_folder(line);
    ModuleTree::read(program).files.values().any(|script| script.code.lines().any(computes))
}

/// Returns the modules of the table that an interpreter cannot find. Each interpreter is asked once. One that does not run lacks
/// none, because starting the agent then gives a better message.
pub(crate) fn absent_modules(
    python: &[String],
    folders: BTreeSet<PathBuf>,
    environment: &AgentVariables,
) -> Vec<String> {
    type Question = (Vec<String>, BTreeMap<String, String>);
    static ANSWERS: Mutex<BTreeMap<Question, Vec<String>>> = Mutex::new(BTreeMap::new());
    let folders = std::env::join_paths(folders).unwrap_or_default().to_string_lossy().into_owned();
    let mut words = [python, &["-c".to_owned(), FIND_MODULES.to_owned(), folders]].concat();
    words.extend(NEEDS.module.iter().map(|module| module.name.clone()));
    let ask = |(words, _): &Question| {
        let (program, args) = words.split_first()?;
        let output =
            process::query_metadata_with(Path::new(program), args.to_vec(), environment, None).ok()?;
        (output.exit == AgentExit::Code(0)).then(|| output.stdout.lines().map(str::to_owned).collect())
    };
    lock(&ANSWERS)
        .entry((words, environment.values()))
        .or_insert_with_key(|question| ask(question).unwrap_or_default())
        .clone()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_is_confined_by_its_name_or_by_its_imports() {
        let folder = tempfile::tempdir().unwrap();
        for (name, text, expected) in [
            ("fence_gce", "#!/bin/sh\n", true),
            ("fence_gce.py", "", true),
            ("copy", "#!/usr/bin/python3\ntry:\n\timport sys, boto3\n", true),
            ("copy", "#!/usr/bin/python3\nfrom azure.identity import X\n", true),
            ("copy", "#!/usr/bin/python3\nfrom google import auth\n", true),
            ("copy", "#!/usr/bin/python3\nif True: import os; import boto3\n", true),
            ("copy", "#!/usr/bin/python3\nURL = 'https://iam.cloud.ibm.com/identity'\n", true),
            ("copy", "#!/no/libexec/platform-python -tt\nimport boto3\n", true),
            ("copy", "#!/bin/sh\nexec python3 - <<END\nimport boto3\nEND\n", true),
            ("helper.py", "import boto3\n", true),
            ("copy", "#!/usr/bin/python3\nfrom helper import client\n", true),
            ("wrapper", "#!/bin/sh\nexec \"$(dirname \"$0\")/copy\" \"$@\"\n", true),
            ("wrapper", "#!/bin/sh\nexec fence_aws\n", true),
            ("wrapper", "#!/bin/sh\n# Not fence_aws, and not 169.254.169.254.\nexec ./wrapper\n", false),
            ("other", "#!/usr/bin/python3\nimport boto30 # not boto3\nfrom a import boto3\n", false),
        ] {
            let path = folder.path().join(name);
            std::fs::write(&path, text).unwrap();
            assert_eq!(is_confined(&path), expected, "{name}: {text}");
            let words = ["sh", "-c", &format!("echo action=list|{} -v", path.display())].map(str::to_owned);
            assert_eq!(refuse_confined(&words).is_err(), expected, "{name}: {text}");
        }
        let link = folder.path().join("link");
        std::os::unix::fs::symlink("fence_gce", &link).unwrap();
        assert!(is_confined(&link));
    }

    #[test]
    fn only_a_folder_that_is_written_out_needs_no_start() {
        let folder = tempfile::tempdir().unwrap();
        let agent = folder.path().join("agent");
        std::fs::write(&agent, "#!/usr/bin/python3\nimport helper\n").unwrap();
        for (line, expected) in [
            ("sys.path.append('/usr/share/x')", false),
            ("sys.path.append('/usr/share/' + name)", true),
            ("sys.path.insert(0, os.path.dirname(__file__))", true),
            ("site.addsitedir('/opt/x')", true),
        ] {
            std::fs::write(folder.path().join("helper.py"), line).unwrap();
            assert_eq!(may_compute_folders(&agent), expected, "{line}");
        }
    }

    #[test]
    fn a_link_to_our_own_agents_is_not_confined() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("fence-agents"), "").unwrap();
        let link = folder.path().join("fence_xvm");
        std::os::unix::fs::symlink("fence-agents", &link).unwrap();
        assert!(!is_confined(&link));
    }

    #[test]
    fn the_options_of_an_agent_are_not_taken_for_programs() {
        let folder = tempfile::tempdir().unwrap();
        let [agent, script] =
            ["fence_mine", "password"].map(|name| folder.path().join(name).display().to_string());
        std::os::unix::fs::symlink("/bin/sh", &agent).unwrap();
        std::fs::write(&script, "#!/usr/bin/python3\nimport boto3\n").unwrap();
        let is_refused = |words: [&str; 3]| refuse_confined(&words.map(str::to_owned)).is_err();
        assert!(!is_refused([&agent, "-S", &script]));
        assert!(is_refused(["runuser", "fence_user", &script]));
    }

    #[test]
    fn only_a_script_that_ignores_its_port_gets_the_usual_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("fence_eaton_ssh");
        for (line, expected) in
            [("options[\"--ipport\"] = 22", Some(true)), ("import boto3", Some(false)), ("", None)]
        {
            std::fs::write(&path, format!("#!/usr/bin/python3\n{line}\n")).unwrap();
            assert_eq!(sandbox_of_program(&path).map(|it| it.has_fixed_port), expected, "{line}");
        }
    }

    #[test]
    fn an_interpreter_that_is_not_there_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("agent");
        for (line, expected) in [
            ("#!/no/python3 -tt\n", Some("/no/python3")),
            ("#!/usr/bin/env python0\n", Some("python0")),
            ("#!/usr/bin/env -S -u A B=1 no-such-snake -tt\n", Some("no-such-snake")),
            ("#!/bin/sh\n", None),
        ] {
            std::fs::write(&path, line).unwrap();
            assert_eq!(missing_interpreter(&path).as_deref(), expected);
        }
    }
}
