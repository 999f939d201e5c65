//! Follows the lines that an agent runs: statements and decisions of Python, and commands of bash.
//!
//! A Python file is compiled once, by the agent's own interpreter, with a call before each statement. That needs no package, and
//! other people's libraries run at their full speed. bash reports its commands through a trap.

mod bash;
mod caught;

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

use fencelab_base::sync::lock;
use tempfile::TempDir;

use crate::agent::Agent;
use crate::environment::AgentVariables;
use crate::interpreter;
use crate::process::{self, ProgramCall};
use crate::shebang::{self, InterpreterKind};
use crate::source::{AgentSources, Point, RunTrace, SourceFile, Statement};
use crate::source_change::SourceChange;

const INSTRUMENT: &str = include_str!("lines/instrument.py");
/// The Python side of a run. A warm interpreter has it, too.
const FOLLOW: &str = include_str!("lines/follow.py");
/// Code that runs a script from [`FOLLOW`], which gets a namespace of its own.
const BOOT: &str = "(lambda argv, own: (exec(argv[1], own), own['run_cold'](argv[2], argv[3:])))\
                    (__import__('sys').argv, {'__name__': 'fencelab_lines'})";
/// The variable that names the files of compiled code.
pub(super) const SOURCES_VARIABLE: &str = "FENCELAB_SOURCES";
/// The file in the folder of a run that gets its points.
const TRACE_FILE: &str = ".fencelab-lines";

/// The sources of an agent whose lines are followed.
#[derive(Clone, Debug)]
pub struct FollowedAgent {
    /// Its script and its libraries.
    pub sources: AgentSources,
    /// How it differs from its earlier version, if it has one whose lines are followed, too.
    pub change: Option<SourceChange>,
    /// Whether these files are all that can differ between two versions.
    pub is_whole: bool,
    language: Language,
    /// The path under which the agent finds each of its files.
    paths: Vec<PathBuf>,
    _folder: Arc<TempDir>,
}

#[derive(Clone, Debug)]
enum Language {
    Python {
        /// The interpreter and its flags.
        command: Vec<String>,
        /// The files of compiled code.
        code_files: Vec<PathBuf>,
    },
    Bash,
}

/// The number of a file, and the file once it has been read, or the reason why it cannot be followed.
type FileSlot = (usize, Arc<OnceLock<Result<Arc<SourceFile>, String>>>);

/// The source files of all agents of a run. Each is read once.
pub struct SourceStore {
    folder: Arc<TempDir>,
    /// The files, by their interpreter and their path.
    files: Mutex<BTreeMap<(Option<String>, PathBuf), FileSlot>>,
}

impl SourceStore {
    /// Creates an empty store, with a temporary folder.
    pub fn new() -> io::Result<Self> {
        let folder = tempfile::Builder::new().prefix("fencelab-lines-").tempdir()?;
        Ok(SourceStore { folder: Arc::new(folder), files: Mutex::default() })
    }

    /// Reads the files of an agent, which is not started. `loaded` are the libraries that it is known to load.
    ///
    /// # Errors
    /// Its lines cannot be followed. The text says why.
    pub fn follow(
        &self,
        agent: &Agent,
        loaded: &[PathBuf],
        environment: &AgentVariables,
    ) -> Result<FollowedAgent, String> {
        let script = std::path::absolute(agent.program().ok_or("it is built in")?)
            .map_err(|error| error.to_string())?;
        // This is the command of the interpreter, or `None` for bash.
        let python = language_of(&script, environment)?;
        let mut libraries = if python.is_some() { loaded.to_vec() } else { bash::libraries(&script) };
        let templates = agent.origin().and_then(|origin| origin.templates.as_ref());
        let is_of_language = |file: &&PathBuf| is_python_file(file) == python.is_some();
        libraries.extend(templates.into_iter().flatten().filter(is_of_language).cloned());
        libraries.sort();
        libraries.dedup();
        let is_whole = templates.is_some_and(|all| all.iter().all(|file| libraries.contains(file)));
        // A compiled extension has no lines.
        libraries.retain(|file| python.is_none() || is_python_file(file));

        let paths: Vec<PathBuf> = [script].into_iter().chain(libraries).collect();
        let read = |path: &PathBuf| self.read(agent, python.as_deref(), path, environment);
        let (numbers, mut files): (Vec<usize>, Vec<_>) = paths.iter().map(read).collect::<Result<_, _>>()?;
        let code_files = numbers.into_iter().map(|number| self.code_file(number)).collect();
        Ok(FollowedAgent {
            sources: AgentSources { script: files.remove(0), libraries: files },
            change: None,
            is_whole,
            language: python.map_or(Language::Bash, |command| Language::Python { command, code_files }),
            paths,
            _folder: Arc::clone(&self.folder),
        })
    }

    /// Reads one file of an agent, as if it were all of it.
    ///
    /// # Errors
    /// As for [`follow`](Self::follow).
    pub(crate) fn read_one(
        &self,
        agent: &Agent,
        path: &Path,
        environment: &AgentVariables,
    ) -> Result<AgentSources, String> {
        let python = language_of(agent.program().unwrap_or(path), environment)?;
        let (_, script) = self.read(agent, python.as_deref(), path, environment)?;
        Ok(AgentSources { script, libraries: Vec::new() })
    }

    fn code_file(&self, number: usize) -> PathBuf {
        self.folder.path().join(format!("{number}.code"))
    }

    /// Returns the number and the content of a file, which is read only the first time.
    fn read(
        &self,
        agent: &Agent,
        python: Option<&[String]>,
        path: &Path,
        environment: &AgentVariables,
    ) -> Result<(usize, Arc<SourceFile>), String> {
        // Each file has a cell of its own, so the store is not locked while the file is compiled.
        let (number, cell) = {
            let mut files = lock(&self.files);
            let next = (files.len() + 1, Arc::default());
            let interpreter = python.map(|words| {
                let words = words.iter().flat_map(|part| part.split_whitespace());
                words.filter(|word| !word.starts_with('-')).collect()
            });
            files.entry((interpreter, path.to_owned())).or_insert(next).clone()
        };
        let file = cell.get_or_init(|| self.read_new_file(agent, python, path, number, environment));
        Ok((number, file.clone()?))
    }

    /// Reads a file and finds its statements.
    fn read_new_file(
        &self,
        agent: &Agent,
        python: Option<&[String]>,
        path: &Path,
        number: usize,
        environment: &AgentVariables,
    ) -> Result<Arc<SourceFile>, String> {
        let shown = agent.with_source_paths(path.display().to_string());
        let fail = |why: &dyn std::fmt::Display| format!("{shown} cannot be read: {why}");
        let mut text =
            String::from_utf8_lossy(&std::fs::read(path).map_err(|error| fail(&error))?).into_owned();
        let volatile = agent.origin().map_or(&[][..], |origin| &origin.volatile);
        // The texts that differ between two copies of one version are blanked, so that they count as no change.
        let statements = match python {
            Some(python) => {
                self.compile(python, path, number, volatile, environment).map_err(|why| fail(&why))?
            }
            None => {
                bash::statements(&volatile.iter().fold(text.clone(), |text, part| text.replace(part, "\0")))
            }
        };
        // Readers know the template, and not the temporary copy in which its placeholders are filled in.
        if agent.origin().is_some()
            && let Ok(template) = std::fs::read_to_string(&shown)
            && template.lines().count() == text.lines().count()
        {
            text = template;
        }
        let text = crate::source_mask::mask(&text, python.is_none(), environment);
        let number = u16::try_from(number).map_err(|_| fail(&"the run has too many files"))?;
        Ok(Arc::new(SourceFile::new(number, shown.clone(), text, statements)))
    }

    /// Runs `instrument.py` on a Python file. That writes the compiled code to [`Self::code_file`], and a description of the
    /// statements beside it, which is returned.
    fn compile(
        &self,
        python: &[String],
        path: &Path,
        number: usize,
        volatile: &[String],
        environment: &AgentVariables,
    ) -> Result<Vec<Statement>, String> {
        let (interpreter, flags) = python.split_first().ok_or("its first line names no interpreter")?;
        let description = self.code_file(number).with_extension("json");
        let [path, code, result] =
            [path, &self.code_file(number), &description].map(|file| file.display().to_string());
        let instrument_args =
            ["-c".to_owned(), INSTRUMENT.to_owned(), path, number.to_string(), code, result];
        let args = flags.iter().cloned().chain(instrument_args).chain(volatile.iter().cloned()).collect();
        // This runs only our own code, which has to write into the store.
        let output =
            process::query_metadata_with(Path::new(interpreter), args, &environment.without_stored(), None)?;
        if !output.exit.is_success() {
            return Err(output.stderr.lines().last().map_or_else(|| output.exit.to_string(), str::to_owned));
        }
        let description = std::fs::read(description).map_err(|error| error.to_string())?;
        serde_json::from_slice(&description).map_err(|error| error.to_string())
    }
}

fn is_python_file(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "py")
}

/// Returns the command of the interpreter for a Python script, and `None` for a bash script.
fn language_of(script: &Path, environment: &AgentVariables) -> Result<Option<Vec<String>>, String> {
    match interpreter::kind(script, environment) {
        InterpreterKind::Python => Ok(shebang::command(script)),
        InterpreterKind::Bash => Ok(None),
        InterpreterKind::Confined | InterpreterKind::Other => {
            Err("it is written in neither Python nor bash".to_owned())
        }
    }
}

/// Reads the next point from the trace of a Python script.
fn read_point(trace: &mut impl Read) -> Option<Point> {
    let mut bytes = [0; 4];
    trace.read_exact(&mut bytes).ok()?;
    match u32::from_ne_bytes(bytes) {
        // The rest of the file is empty.
        0 => None,
        number => Some(Point(number)),
    }
}

impl FollowedAgent {
    /// Returns whether two agents are started by the same command. The line that names it is no statement.
    pub fn has_same_interpreter(&self, other: &FollowedAgent) -> bool {
        let command = |agent: &FollowedAgent| agent.paths.first().and_then(|script| shebang::command(script));
        command(self) == command(other)
    }

    /// Creates the files for a run in its folder, and adds the variables that lead the agent to them.
    /// `forced` is an outcome that its decision must have in this run.
    pub fn prepare(
        &self,
        folder: &Path,
        env: &mut BTreeMap<String, String>,
        forced: Option<Point>,
    ) -> io::Result<()> {
        let trace = folder.join(TRACE_FILE);
        match &self.language {
            Language::Python { code_files, .. } => {
                let paths = Vec::from_iter(code_files.iter().map(|file| file.display().to_string()));
                env.insert(SOURCES_VARIABLE.to_owned(), paths.join("\n"));
                std::fs::write(trace, forced.map(|point| point.0.to_ne_bytes().to_vec()).unwrap_or_default())
            }
            Language::Bash => {
                std::fs::write(&trace, "")?;
                let forcing = forced.and_then(|point| bash::forcing_code(point, &self.paths, &self.sources));
                bash::prepare(folder, &trace, forcing, env)
            }
        }
    }

    /// Like [`prepare`](Self::prepare), for a script that runs in another folder.
    ///
    /// # Errors
    /// The files cannot be written.
    pub fn prepare_elsewhere(
        &self,
        folder: &Path,
        forced: Option<Point>,
    ) -> io::Result<BTreeMap<String, String>> {
        let mut env =
            BTreeMap::from_iter(std::env::var("BASH_ENV").map(|file| ("BASH_ENV".to_owned(), file)));
        env.insert("FENCELAB_TRACE".to_owned(), folder.join(TRACE_FILE).display().to_string());
        self.prepare(folder, &mut env, forced).map(|()| env)
    }

    /// Returns the words that start the script so that its lines are followed. A script of bash needs none.
    #[must_use]
    pub fn launcher(&self) -> Vec<String> {
        let Language::Python { command, .. } = &self.language else { return Vec::new() };
        let boot_args = ["-c", BOOT, FOLLOW, &self.paths[0].display().to_string()].map(str::to_owned);
        command.iter().cloned().chain(boot_args).collect()
    }

    /// Returns the call that follows the lines of the agent in a new process.
    pub fn cold_call(&self, program: &ProgramCall) -> ProgramCall {
        let mut words = self.launcher().into_iter();
        let Some(interpreter) = words.next() else { return program.clone() };
        let args = words.chain(program.args.iter().cloned()).collect();
        ProgramCall { path: interpreter.into(), args, ..program.clone() }
    }

    /// Reads the points that a run has reached, and notes them. Returns `None` if it has left none.
    pub fn read_trace(&self, folder: &Path) -> Option<RunTrace> {
        let mut file = io::BufReader::new(std::fs::File::open(folder.join(TRACE_FILE)).ok()?);
        let trace: RunTrace = match self.language {
            Language::Python { .. } => {
                let mut points = file.by_ref().take(caught::POINT_BYTES);
                let mut trace: RunTrace = std::iter::from_fn(|| read_point(&mut points)).collect();
                if self.change.is_some() {
                    trace.caught = self.read_caught(file).unwrap_or_default();
                }
                trace
            }
            Language::Bash => bash::points(file, &self.paths, &self.sources).collect(),
        };
        self.sources.note(&trace);
        trace.last.is_some().then_some(trace)
    }
}
