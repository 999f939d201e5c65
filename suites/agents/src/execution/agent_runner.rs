//! Calls agents at any address: programs as processes, on a real or a virtual clock, and the built-in agents in this process.

mod files;
mod placeholders;
mod watched;
mod world;

use std::collections::BTreeMap;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Once};
use std::time::{Duration, Instant};

use fencelab_agents::Invocation;
use fencelab_base::process::program_folder;
use fencelab_clock::{Clock, VirtualTime};
use fencelab_devices::DeviceSpec;
use fencelab_serve::DeviceHandle;
use fencelab_transcript::call::SecretFile;
use fencelab_transcript::scan::given;

use self::files::RunFolder;
use self::watched::EndedProcess;
use crate::execution::arguments::{AgentInput, TargetAddress};
use crate::execution::connection::{self, AuthorityFile};
use crate::execution::discovery::AgentUnderTest;
use crate::execution::emulation;
use crate::execution::stand_ins::StandIns;
use crate::execution::stop::{CaseCutoff, StopHandle};
use crate::model::account::Account;
use crate::model::agent::Agent;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Case, DEBUG_FILE};
use crate::model::conduct::ProcessNotes;
use crate::model::connection::ConnectionDetails;
use crate::model::deadline::ActionDeadline;
use crate::model::protocol;
use crate::model::run::{AgentExit, AgentResult};
use crate::model::time_limits::TimeLimits;
use crate::model::value_form::ValueForm;
use fencelab_exec::agent_sandbox::{self, CaseSandbox, SandboxPool, SandboxedCall};
use fencelab_exec::home::{HomeLibrary, PRELOAD_VARIABLE};
use fencelab_exec::process::{self, ProcessOutput, ProgramCall};
use fencelab_exec::sandbox::{Sandbox, agents};
use fencelab_exec::trust::CA_VARIABLES;
use fencelab_exec::warm::WarmAgents;
use fencelab_exec::{proxies, testability};

/// The environment variable whose value the password script prints.
const PASSWORD_VARIABLE: &str = "FENCELAB_PASSWORD";

/// A runner of agents. It holds what all calls share: a runtime for sockets and processes, and a
/// folder for scripts.
pub struct AgentRunner {
    /// The runtime for the agents' processes. Devices and guards may be served on it, too.
    pub runtime: tokio::runtime::Runtime,
    folder: PathBuf,
    _owner: Option<tempfile::TempDir>,
    script: PathBuf,
    /// The certificate of the authority that signed the devices' certificates, for agents that verify them.
    authority: PathBuf,
    home_library: Option<HomeLibrary>,
    warm: Option<WarmAgents>,
    sandboxes: SandboxPool,
}

/// One call of an agent.
pub struct AgentJob<'a> {
    /// The agent.
    pub subject: &'a AgentUnderTest,
    /// The description of the device.
    pub spec: &'a DeviceSpec,
    /// What the agent is asked to do.
    pub case: &'a Case,
    /// The address of the device.
    pub place: TargetAddress,
    /// The right login, which the case may turn into a wrong one.
    pub account: Account,
    /// Options with further secrets. They are given on standard input only.
    pub secret_options: Vec<(String, String)>,
    /// Whether to note the arguments of the programs that the agent starts.
    pub watches_tools: bool,
    /// The certificate of the authority that the agent is to trust, if the case tells it to verify.
    pub authority: Option<&'a Path>,
    /// The device, if it is emulated. Only then may the case have the agent ended by a signal.
    pub device: Option<DeviceHandle>,
    /// The sandbox in which the device is served. A confined agent is not started without one.
    pub sandbox: Option<&'a CaseSandbox>,
}

/// A run that is killed this long after its deadline has clearly missed it.
const PAST_DEADLINE: Duration = Duration::from_secs(1);

/// The way in which an agent's process is started.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum StartMode {
    /// As a fork of an interpreter that has imported its libraries, if the agent is a script that allows
    /// this.
    Warm,
    /// As a new process, the way a cluster starts it.
    Cold,
    /// Cold, and killed as soon as it is late. That is all that is needed to confirm a hang.
    UntilLate,
    /// The same for an agent that has missed the time limit which Pacemaker gives its action.
    UntilDeadline,
    /// Cold, and with a tracer that notes the programs that it starts.
    Traced,
    /// Cold, and with a look at the programs that it leaves running.
    Watched,
}

/// The clock of a case, with the runtime for its sockets and processes.
pub(crate) enum CaseClock {
    Real(Clock, tokio::runtime::Handle),
    Virtual(VirtualTime),
}

impl CaseClock {
    pub(crate) fn clock(&self) -> &Clock {
        match self {
            CaseClock::Real(clock, _) | CaseClock::Virtual(VirtualTime { clock, .. }) => clock,
        }
    }

    pub(crate) fn block_on<T>(&self, work: impl Future<Output = T>) -> T {
        match self {
            CaseClock::Real(_, runtime) => runtime.block_on(work),
            CaseClock::Virtual(time) => time.runtime.block_on(work),
        }
    }
}

impl AgentRunner {
    /// Creates a runner with a temporary folder. `warm` says whether scripts may start warm.
    ///
    /// # Errors
    /// The system refuses threads or a temporary folder.
    pub fn new(warm: bool) -> io::Result<Self> {
        let owner = tempfile::Builder::new().prefix("fencelab-").tempdir_in(program_folder::temp_dir())?;
        let mut caller = Self::in_folder(owner.path())?;
        write_program(&caller.script, &format!("#!/bin/sh\nprintf '%s\\n' \"${PASSWORD_VARIABLE}\"\n"))?;
        std::fs::write(&caller.authority, fencelab_serve::authority_certificate()?)?;
        connection::write_files(owner.path())?;
        caller.home_library = HomeLibrary::install(owner.path())?;
        caller._owner = Some(owner);
        caller.warm = warm.then(WarmAgents::default);
        Ok(caller)
    }

    /// Creates a runner that writes no files. It can run only built-in agents.
    ///
    /// # Errors
    /// The system refuses threads.
    pub fn for_builtin_agents() -> io::Result<Self> {
        // Nothing can exist below this path.
        Self::in_folder(Path::new("/dev/null"))
    }

    fn in_folder(folder: &Path) -> io::Result<Self> {
        Ok(Self {
            runtime: tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?,
            folder: folder.to_owned(),
            _owner: None,
            script: folder.join("password"),
            authority: folder.join("authority.pem"),
            home_library: None,
            warm: None,
            sandboxes: SandboxPool::default(),
        })
    }

    /// Writes a copy of the certificate of the lab's authority for one run.
    pub(crate) fn copy_authority(&self) -> io::Result<AuthorityFile> {
        AuthorityFile::create(&self.folder)
    }

    /// Creates a private folder for several calls, which lasts until it is dropped. `writable` is the folder of a
    /// restricted agent.
    pub(super) fn create_home(&self, writable: Option<&Path>) -> io::Result<tempfile::TempDir> {
        let private = std::fs::Permissions::from_mode(0o700);
        let parent = self.parent_of_runs(writable);
        tempfile::Builder::new()
            .prefix(&next_run_name())
            .rand_bytes(0)
            .permissions(private)
            .tempdir_in(parent)
    }

    /// Returns the folder that holds the folders of runs, and the keys that those share.
    fn parent_of_runs<'a>(&'a self, writable: Option<&'a Path>) -> &'a Path {
        static KEYS: Once = Once::new();
        let Some(folder) = writable else { return &self.folder };
        KEYS.call_once(|| {
            if let Err(error) = connection::write_files(folder) {
                tracing::warn!(%error, "no keys for restricted agents");
            }
        });
        folder
    }

    /// Returns a sandbox for one case of an agent that is set up for this device, if they need one or the
    /// case requires it.
    pub(crate) fn lease_sandbox(
        &self,
        subject: &AgentUnderTest,
        spec: &DeviceSpec,
        is_required: bool,
    ) -> io::Result<Option<CaseSandbox>> {
        let usual = testability::sandbox_for(&subject.agent, spec);
        let Some(sandbox_spec) =
            usual.or_else(|| is_required.then(fencelab_exec::agent_sandbox::without_network))
        else {
            return Ok(None);
        };
        let Some(program) = subject.agent.program() else { return Ok(None) };
        let sandbox = self.sandboxes.lease(sandbox_spec, &[program], &subject.environment.values());
        sandbox.map(Some).map_err(io::Error::other)
    }

    /// Runs an agent, and returns how and when it ended, or `None` if it was stopped.
    pub fn call(&self, job: &AgentJob<'_>, stop: &StopHandle) -> Option<(AgentResult, Instant)> {
        let (time, start) = (self.real_clock(), Instant::now());
        let (result, ended) = self.call_with(job, StartMode::Cold, &time, &CaseCutoff::new(None, stop))?;
        Some((result, start + ended))
    }

    /// Starts a real clock.
    pub(crate) fn real_clock(&self) -> CaseClock {
        CaseClock::Real(Clock::real(), self.runtime.handle().clone())
    }

    /// Runs an agent in a private folder that is removed afterwards. Returns `None` if `cutoff` came first or
    /// files could not be made.
    pub(crate) fn call_with(
        &self,
        job: &AgentJob<'_>,
        start_mode: StartMode,
        time: &CaseClock,
        cutoff: &CaseCutoff,
    ) -> Option<(AgentResult, Duration)> {
        let folder = self.parent_of_runs(job.subject.environment.writable_folder()).join(next_run_name());
        // The folder may hold a real key, and files that the agent writes for its tools.
        let private = || std::fs::Permissions::from_mode(0o700);
        // Real power is restored by these calls, so they must work on a full disk. A built-in agent needs no files at all.
        let ended = if matches!(job.subject.agent, Agent::Builtin(_)) {
            self.call_in(&folder, job, start_mode, time, cutoff)
        } else if std::fs::create_dir(&folder).is_ok() {
            let ended = std::fs::set_permissions(&folder, private())
                .and_then(|()| self.call_in(&folder, job, start_mode, time, cutoff));
            let _ = std::fs::remove_dir_all(&folder);
            ended
        } else {
            let in_memory =
                tempfile::Builder::new().prefix("fencelab-").permissions(private()).tempdir_in("/dev/shm");
            in_memory.and_then(|folder| self.call_in(folder.path(), job, StartMode::Cold, time, cutoff))
        };
        ended.inspect_err(|error| tracing::warn!(%error, "no files for a run")).ok()?
    }

    /// Runs an agent with `folder` as its working folder. Returns `None` if `cutoff` came first.
    pub(super) fn call_in(
        &self,
        folder: &Path,
        job: &AgentJob<'_>,
        start_mode: StartMode,
        time: &CaseClock,
        cutoff: &CaseCutoff,
    ) -> io::Result<Option<(AgentResult, Duration)>> {
        let AgentJob { subject, spec, .. } = *job;
        let mut case = emulation::with_plug_names(spec, job.case);
        let mut env = subject.environment.values();
        avoid_proxies(&mut env, &job.place.host);

        // Prepare the surroundings of the agent: its sandbox, and the stand-ins for its programs.
        let mut sandbox_values = None;
        if let Some(sandbox) = job.sandbox {
            let account = &job.account.for_login(case.login);
            let call = SandboxedCall {
                host: &job.place.host,
                port: job.place.port,
                user: &account.user,
                password: &account.password,
                home: folder,
                authority: job.authority,
            };
            let values = sandbox.prepare(&call, &mut env)?;
            for value in case.to_mut().options.values_mut() {
                *value = values.fill(value);
            }
            sandbox_values = Some(values);
        } else if subject.agent.program().is_some_and(testability::is_confined) {
            return Err(io::Error::other(format!("{} starts only in a sandbox", subject.agent)));
        }
        let stand_ins =
            if subject.agent.is_builtin() { None } else { StandIns::write(spec, folder, &job.place)? };
        if let Some(stand_ins) = &stand_ins {
            stand_ins.set_options(&subject.metadata, &mut case.to_mut().options);
        }
        // A real device may be reachable only with the user's settings.
        let ignores_settings = job.device.is_some() && !subject.agent.is_builtin();
        if ignores_settings {
            connection::ignore_ssh_settings(&mut case.to_mut().options);
            self.replace_home(job, &mut env);
        }

        // Build the input, and the form of it without secrets that a report shows.
        let protocol = protocol::for_device(spec);
        // Agents run the password script in a shell, and TMPDIR may contain a blank.
        let script = crate::model::shell::shell_quote(&self.script.display().to_string());
        let mut call =
            AgentInput::new(&case, &subject.metadata, &*protocol, &job.place, &job.account, &script);
        if ignores_settings {
            connection::ignore_recorded_ssh_settings(&mut call);
        }
        let secret = job.account.for_login(case.login).password;
        let mut hidden = vec![secret.as_str(), &script];
        let form = case.details.value_form();
        let encoded = form.filter(|form| form.is_encoded()).map(|form| form.apply(&secret));
        hidden.extend(encoded.as_deref());
        // The folder differs from run to run, so a report names only the options that lead there.
        let stand_in_folder = stand_ins.as_ref().map(StandIns::folder);
        if let Some(stand_in_folder) = &stand_in_folder {
            hidden.push(stand_in_folder);
        }
        for (name, value) in &job.secret_options {
            call.stdin += &format!("{name}={value}\n");
            hidden.push(value);
        }
        // The options for a real device come from the lab's file. Those for an emulated one are made up.
        let real_options = case.options.iter().filter(|_| job.device.is_none());
        let in_files = Vec::from_iter(
            real_options.clone().flat_map(|(name, value)| SecretFile::secrets_of(name, value)),
        );
        let mut real_secrets =
            Vec::from_iter(real_options.flat_map(|(name, value)| given::in_value(name, value)));
        real_secrets.extend(in_files.iter().map(String::as_str));
        let other_secrets = subject.environment.secrets(&real_secrets, &secret);
        hidden.extend(real_secrets);
        let mut shown_env = call.variables.clone();
        shown_env.extend(subject.environment.redacted_values());
        shown_env.extend(AgentInput::environment(&case));
        shown_env.extend(protocol.variables(&case));
        let mut shown = call.to_redacted_call(&subject.agent.argument(), &shown_env, &hidden);
        call.fill_secrets(&subject.environment);
        let terminal =
            self.fill_recorded_call(job, folder, time, sandbox_values.as_ref(), &mut call, &mut env)?;
        if job.sandbox.is_some() {
            // A reader may paste the command, which must not start the agent outside a sandbox.
            shown.command.splice(..0, ["fencelab", "emulate", &spec.id, "--"].map(str::to_owned));
        }

        // Decide when the agent is killed, and complete its environment.
        let limits = TimeLimits::new(
            &case,
            &subject.metadata.defaults(),
            protocol.exchange_counts(spec, case.by_name),
        );
        let late = match start_mode {
            StartMode::UntilLate => limits.allowed_time(case.action),
            StartMode::UntilDeadline => {
                ActionDeadline::new(&subject.metadata, case.action).map(|it| it.limit + PAST_DEADLINE)
            }
            StartMode::Warm | StartMode::Cold | StartMode::Traced | StartMode::Watched => None,
        };
        let bound = late.unwrap_or(Duration::MAX).min(limits.kill_time(case.action));
        env.extend(AgentInput::environment(&case));
        env.extend(protocol.variables(&case));
        if let Some(stand_ins) = &stand_ins {
            stand_ins.set_path(&mut env);
        }

        let mut process = None;
        let mut ended_at = None;
        let finished = match &subject.agent {
            Agent::Builtin(name) => {
                let stdin = call.args.is_empty().then_some(call.stdin);
                let invocation = Invocation { program: name.clone(), args: call.args, stdin, env };
                let outcome =
                    (subject.run)(&invocation, &mut world::RealTimeWorld::new(&secret, bound, cutoff));
                let stdout = outcome.stdout;
                let stderr = outcome.stderr;
                // A built-in agent starts no programs.
                let finished = ProcessOutput {
                    exit: AgentExit::Code(outcome.exit),
                    stdout,
                    stderr,
                    children: Some(Vec::new()),
                };
                (!cutoff.is_over()).then_some(finished)
            }
            Agent::External(path) | Agent::Prepared { path, .. } => {
                if subject.metadata.call.is_some() {
                    // net-snmp would announce this folder as new, and some agents count its lines of output.
                    std::fs::create_dir_all(folder.join("cert_indexes"))?;
                }
                if let Some(name) = protocol.key_file() {
                    std::fs::write(folder.join(name), &secret)?;
                }
                if let Some((form, value)) = form.zip(call.plain_value) {
                    if let Some(content) = form.file_content(&value) {
                        std::fs::write(folder.join(ValueForm::FILE), content)?;
                    }
                    if form.uses_variable() {
                        env.insert(ValueForm::VARIABLE.to_owned(), value);
                    }
                }
                if case.uses_password_script() {
                    // The password script prints it; the agent and its children inherit it, as with any secret in an environment.
                    env.insert(PASSWORD_VARIABLE.to_owned(), secret.clone());
                }
                self.set_authority_variables(job, &mut env);
                time.clock().set_variables(&mut env);
                let followed = subject.followed();
                if let Some(agent) = followed {
                    agent.prepare(folder, &mut env, job.case.forced)?;
                }
                let for_terminal =
                    terminal.as_ref().map(|it| agent_sandbox::with_terminal(path, &env, &it.path));
                let for_terminal = for_terminal.transpose().map_err(io::Error::other)?;
                let entry = job
                    .sandbox
                    .map(|sandbox| &sandbox.entry)
                    .or(for_terminal.as_ref().and_then(Sandbox::entry));
                let program = ProgramCall {
                    path: path.clone(),
                    args: call.args,
                    env,
                    folder: folder.to_owned(),
                    sandbox: entry.cloned(),
                    clock: time.clock().clone(),
                };
                let start_mode = if job.watches_tools { StartMode::Traced } else { start_mode };
                let cold = followed.map_or_else(|| program.clone(), |agent| agent.cold_call(&program));
                let files = RunFolder::new(folder, &case);
                let run = async {
                    if start_mode == StartMode::Watched || case.details.iter().any(CallDetail::ends_the_agent)
                    {
                        return watched::run(job, &cold, &files, &call.stdin, bound).await;
                    }
                    let output = self.run(&program, &cold, &call.stdin, bound, start_mode).await;
                    EndedProcess { output, notes: ProcessNotes::default(), at: time.clock().now() }
                };
                let ended = time.block_on(async {
                    tokio::select! {
                        ended = run => Some(ended),
                        () = cutoff.wait() => None,
                    }
                });
                ended.map(|EndedProcess { output, notes, at }| {
                    // A forced run must not count as coverage.
                    let followed = followed.filter(|_| job.case.forced.is_none());
                    let trace = followed.and_then(|agent| agent.read_trace(folder)).map(Arc::new);
                    process = Some(ProcessNotes { files: files.new_files(), trace, ..notes });
                    ended_at = Some(at);
                    output
                })
            }
        };

        let at = ended_at.unwrap_or_else(|| time.clock().now());
        // A link could lead to a file that the agent itself may not read.
        let log_file = Some(folder.join(DEBUG_FILE)).filter(|file| !file.is_symlink());
        let log = log_file.and_then(|file| std::fs::read_to_string(file).ok()).unwrap_or_default();
        Ok(finished.map(|ProcessOutput { exit, stdout, stderr, children }| {
            let stderr = subject.agent.with_source_paths(stderr + &log);
            let result =
                AgentResult { call: shown, exit, stdout, stderr, children, process, secret, other_secrets };
            (result.masked(), at)
        }))
    }

    /// Keeps the tools of a program out of the user's home, unless a sandbox hides that anyway.
    fn replace_home(&self, job: &AgentJob<'_>, env: &mut BTreeMap<String, String>) {
        if let (Some(library), None) = (&self.home_library, job.sandbox) {
            let libraries = library.preload_after(env.get(PRELOAD_VARIABLE).map(String::as_str));
            env.insert(PRELOAD_VARIABLE.to_owned(), libraries);
        }
    }

    /// Sets the variables that name the certificate authority that a program is to trust.
    fn set_authority_variables(&self, job: &AgentJob<'_>, env: &mut BTreeMap<String, String>) {
        // If these variables are set, some agents verify certificates even when told not to.
        let always_verifies = !job.subject.metadata.parameters.contains_key("ssl_insecure");
        // `record` sets them, so a recorded call may depend on them.
        let is_as_recorded = job.subject.metadata.call.is_some()
            && ConnectionDetails::from_case(job.case).certificate_demand().is_none();
        if always_verifies || is_as_recorded {
            for name in CA_VARIABLES {
                env.entry(name.to_owned()).or_insert_with(|| self.authority.display().to_string());
            }
        }
        if let Some(authority) = job.authority {
            env.extend(CA_VARIABLES.map(|name| (name.to_owned(), authority.display().to_string())));
        }
    }

    /// Runs a program in this start mode. `cold` is the call that starts the same program as a new process.
    async fn run(
        &self,
        program: &ProgramCall,
        cold: &ProgramCall,
        stdin: &str,
        bound: Duration,
        start_mode: StartMode,
    ) -> ProcessOutput {
        if let (StartMode::Warm, Some(warm)) = (start_mode, &self.warm)
            && let Some(finished) = warm.run(program, stdin, bound, &self.folder).await
        {
            return finished;
        }
        if start_mode == StartMode::Traced {
            return process::run_traced(cold, stdin, bound).await;
        }
        process::run(cold, stdin, bound).await
    }
}

/// Returns a new name for the folder of a run. The restricted agents of all runners share one parent folder.
fn next_run_name() -> String {
    static NEXT_RUN: AtomicU32 = AtomicU32::new(0);
    format!("run-{}", NEXT_RUN.fetch_add(1, Ordering::Relaxed))
}

/// Changes the user's variables so that the traffic for the device goes to no proxy.
fn avoid_proxies(env: &mut BTreeMap<String, String>, host: &str) {
    let variables = Vec::from_iter(env.clone());
    for (name, value) in proxies::proxy_changes(&variables, host, agents::openings().has_host_network) {
        match value {
            Some(value) => env.insert(name, value),
            None => env.remove(&name),
        };
    }
}

fn write_program(path: &Path, text: &str) -> io::Result<()> {
    std::fs::write(path, text)?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o700))
}
