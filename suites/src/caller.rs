//! Calls agents in real time, at any address: programs as processes, and the built-in agents in this process.

mod world;

use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use fencelab_agents::Invocation;
use fencelab_devices::DeviceSpec;

use crate::agent::{Agent, Subject};
use crate::case::Case;
use crate::hunt::DEBUG_FILE;
use crate::link;
use crate::options::{Account, Place, Words};
use crate::process::{self, Finished, Program};
use crate::promise::Timing;
use crate::run::Exit;
use crate::stage::{self, AgentEnd};
use crate::stop::{Cut, Stop};
use crate::warm::WarmAgents;

/// The environment variable from which the password script prints.
const PASSWORD_VARIABLE: &str = "FENCELAB_PASSWORD";
/// Where programs look for the authorities that they trust: OpenSSL, Python's requests, and curl.
const TRUSTED: [&str; 3] = ["SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"];

/// What all calls share: a runtime for sockets and processes, and a folder for scripts.
pub struct Caller {
    /// Devices and guards may be served on it, too.
    pub runtime: tokio::runtime::Runtime,
    folder: tempfile::TempDir,
    script: PathBuf,
    /// The certificate of the authority that has signed those of the devices, for agents that check them.
    authority: PathBuf,
    next_run: AtomicU32,
    warm: Option<WarmAgents>,
}

/// One call of an agent.
pub struct Job<'a> {
    /// The agent.
    pub subject: &'a Subject,
    /// The description of the device.
    pub spec: &'a DeviceSpec,
    /// What the agent is asked to do.
    pub case: &'a Case,
    /// Where it finds the device.
    pub place: Place,
    /// The right login, which the case may turn into a wrong one.
    pub account: Account,
    /// Options with further secrets. They are given on standard input only.
    pub secret_options: Vec<(String, String)>,
    /// Whether to note the arguments of the tools that the agent runs.
    pub watches_tools: bool,
}

/// How an agent's process begins.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Start {
    /// As a fork of an interpreter that has its libraries, where it is a script that can be run so.
    Warm,
    /// As everybody else runs it.
    Cold,
}

impl Caller {
    /// `warm`: whether scripts may start warm.
    ///
    /// # Errors
    /// The system refuses threads or a temporary folder.
    pub fn new(warm: bool) -> io::Result<Self> {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
        let folder = tempfile::Builder::new().prefix("fencelab-").tempdir()?;
        let script = folder.path().join("password");
        write_program(&script, &format!("#!/bin/sh\nprintf '%s\\n' \"${PASSWORD_VARIABLE}\"\n"))?;
        let authority = folder.path().join("authority.pem");
        std::fs::write(&authority, fencelab_serve::authority_certificate()?)?;
        Ok(Self {
            runtime,
            folder,
            script,
            authority,
            next_run: AtomicU32::new(0),
            warm: warm.then(WarmAgents::default),
        })
    }

    /// Runs an agent, and returns how and when it ended, or `None` if it was stopped.
    pub fn call(&self, job: &Job<'_>, stop: &Stop) -> Option<(AgentEnd, Instant)> {
        self.call_by(job, Start::Cold, &Cut::new(None, stop))
    }

    pub(crate) fn call_by(&self, job: &Job<'_>, how: Start, cut: &Cut) -> Option<(AgentEnd, Instant)> {
        let folder =
            self.folder.path().join(format!("run-{}", self.next_run.fetch_add(1, Ordering::Relaxed)));
        // The folder may get a real key, and what the agent gave to its tools.
        let made = std::fs::create_dir(&folder)
            .and_then(|()| std::fs::set_permissions(&folder, std::fs::Permissions::from_mode(0o700)));
        let ended = made.and_then(|()| self.call_in(&folder, job, how, cut));
        let _ = std::fs::remove_dir_all(&folder);
        ended.inspect_err(|error| tracing::warn!(%error, "no files for a run")).ok()?
    }

    fn call_in(
        &self,
        folder: &Path,
        job: &Job<'_>,
        how: Start,
        cut: &Cut,
    ) -> io::Result<Option<(AgentEnd, Instant)>> {
        let Job { subject, spec, .. } = *job;
        let mut case = stage::named(spec, job.case).into_owned();
        let witnesses =
            if job.watches_tools { set_witnesses(folder, subject, &mut case) } else { Vec::new() };
        // Agents run the password script in a shell, and TMPDIR may contain a blank.
        let (link, script) = (link::of(spec), crate::quoted(&self.script.display().to_string()));
        let mut call = Words::new(&case, &subject.advert, &*link, &job.place, &job.account, &script);
        let secret = job.account.as_told(case.login).password;
        let mut hidden = vec![secret.as_str(), &script];
        for (name, value) in &job.secret_options {
            call.stdin += &format!("{name}={value}\n");
            hidden.push(value);
        }
        let mut shown = subject.environment.shown();
        shown.extend(Words::environment(&case));
        let shown = call.shown(&subject.agent.argument(), &shown, &hidden);
        let bound = Timing::of(&case, &subject.advert.defaults(), link.effort(spec, case.by_name))
            .last_bound(case.action);
        let mut env = subject.environment.values();
        env.extend(Words::environment(&case));
        let finished = match &subject.agent {
            Agent::Builtin(name) => {
                let stdin = call.args.is_empty().then_some(call.stdin);
                let invocation = Invocation { program: name.clone(), args: call.args, stdin, env };
                let outcome = (subject.run)(&invocation, &mut world::Live::new(&secret, bound, cut));
                (!cut.is_over()).then_some(Finished {
                    exit: Exit::Code(outcome.exit),
                    stdout: outcome.stdout,
                    stderr: outcome.stderr,
                })
            }
            Agent::External(path) => {
                if let Some(name) = link.key_file() {
                    std::fs::write(folder.join(name), &secret)?;
                }
                if !call.args.is_empty() {
                    // The password script prints it; the agent and its children inherit it, as with any secret in an environment.
                    env.insert(PASSWORD_VARIABLE.to_owned(), secret.clone());
                }
                // Where they are set, some agents check certificates although they were told not to.
                let checks_always = !subject.advert.parameters.contains_key("ssl_insecure");
                for name in TRUSTED.into_iter().filter(|_| checks_always) {
                    env.entry(name.to_owned()).or_insert_with(|| self.authority.display().to_string());
                }
                let program = Program { path: path.clone(), args: call.args, env, folder: folder.to_owned() };
                self.runtime.block_on(async {
                    tokio::select! {
                        finished = self.run(&program, &call.stdin, bound, how) => Some(finished),
                        () = cut.over() => None,
                    }
                })
            }
        };
        let at = Instant::now();
        let log = std::fs::read_to_string(folder.join(DEBUG_FILE)).unwrap_or_default();
        let children = witnesses.iter().flat_map(|note| read_notes(note)).collect();
        Ok(finished.map(|Finished { exit, stdout, stderr }| {
            (AgentEnd { call: shown, exit, stdout, stderr: stderr + &log, children, secret }, at)
        }))
    }

    async fn run(&self, program: &Program, stdin: &str, bound: Duration, how: Start) -> Finished {
        if let (Start::Warm, Some(warm)) = (how, &self.warm)
            && let Some(finished) = warm.run(program, stdin, bound, self.folder.path()).await
        {
            return finished;
        }
        process::run(program, stdin, bound).await
    }
}

/// Puts a script in the place of each tool that the agent runs. It notes the arguments and becomes the tool.
fn set_witnesses(folder: &Path, subject: &Subject, case: &mut Case) -> Vec<PathBuf> {
    let mut notes = Vec::new();
    for (at, (parameter, tool)) in subject.advert.tools().enumerate() {
        let name = Path::new(tool).file_name().unwrap_or_default();
        let (place, note) = (folder.join(format!("tool-{at}")), folder.join(format!("note-{at}")));
        let script = place.join(name);
        let text = format!(
            "#!/bin/sh\nfor word in '{tool}' \"$@\"; do printf '%s\\n' \"$word\"; done >\"$(mktemp '{}.XXXXXX')\"\nexec '{tool}' \"$@\"\n",
            note.display()
        );
        if std::fs::create_dir(&place).and_then(|()| write_program(&script, &text)).is_ok() {
            case.options.insert(parameter.to_owned(), script.display().to_string());
            notes.push(note);
        }
    }
    notes
}

/// The arguments that a witness noted, one list for each time the tool was run.
fn read_notes(note: &Path) -> Vec<Vec<String>> {
    let (Some(folder), Some(stem)) = (note.parent(), note.file_name().and_then(|name| name.to_str())) else {
        return Vec::new();
    };
    let files = std::fs::read_dir(folder).into_iter().flatten().filter_map(Result::ok);
    files
        .filter(|file| {
            file.file_name().to_string_lossy().strip_prefix(stem).is_some_and(|rest| rest.starts_with('.'))
        })
        .filter_map(|file| std::fs::read_to_string(file.path()).ok())
        .map(|text| text.lines().map(str::to_owned).collect())
        .collect()
}

fn write_program(path: &Path, text: &str) -> io::Result<()> {
    std::fs::write(path, text)?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o700))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_witness_notes_arguments_and_becomes_the_tool() {
        let folder = tempfile::tempdir().unwrap();
        let mut subject = Subject {
            agent: Agent::External(PathBuf::from("/bin/true")),
            advert: crate::metadata::Advert::default(),
            run: fencelab_agents::run,
            environment: crate::Environment::default(),
        };
        let parameter =
            crate::metadata::Parameter { default: Some("/bin/echo".to_owned()), ..Default::default() };
        subject.advert.parameters.insert("echo_path".to_owned(), parameter);
        let mut case = Case::healthy("v/m", "a", crate::Action::Off, "1", fencelab_devices::Power::On);
        let notes = set_witnesses(folder.path(), &subject, &mut case);
        for words in [["-P", "a b"], ["-P", "c"]] {
            let output = std::process::Command::new(&case.options["echo_path"]).args(words).output().unwrap();
            assert_eq!(String::from_utf8_lossy(&output.stdout), format!("{}\n", words.join(" ")));
        }
        let mut seen: Vec<Vec<String>> = notes.iter().flat_map(|note| read_notes(note)).collect();
        seen.sort();
        assert_eq!(seen, [["/bin/echo", "-P", "a b"], ["/bin/echo", "-P", "c"]]);
    }
}
