//! Calls the agent once on the real device, through `fencelab record`.
//!
//! `record` must be a process of its own. It ends its agent at the first signal, so it needs a process group that Ctrl-C does
//! not reach in the middle of a power command. If it hangs or crashes, this process must remain to restore the plug.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use fencelab_base::process::{GroupId, Signal};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::signals;
use fencelab_common::signals::ShutdownSignals;
use fencelab_new::agent::RealAgent;
use fencelab_new::call::{AgentCaller, RecordedCall, Request};
use fencelab_new::plug::ONLY_PLUG;
use fencelab_transcript::Transcript;
use rustix::fs::{MemfdFlags, memfd_create};

use super::args::NewArgs;
use super::certificate::AUTHORITY;
use super::login::{Login, WRONG_PASSWORD};
use super::route::Route;
use crate::protocol::LinkName;

/// The time that `record` gets to end its agent.
const GRACE: Duration = Duration::from_secs(10);
/// The number of last lines of output that an error quotes.
const QUOTED_LINES: usize = 6;

fn unsent_marker(transcript: &Path) -> PathBuf {
    transcript.with_extension("unsent")
}

/// The caller of the agent. From its creation on, signals are only counted.
pub(super) struct Recorder<'a> {
    pub(super) args: &'a NewArgs,
    pub(super) agent: &'a RealAgent,
    pub(super) login: &'a Login,
    signals: Arc<AtomicUsize>,
    scratch: tempfile::TempDir,
    /// The file in memory that gets each transcript, whose unknown values must not reach the disk.
    memory: File,
    /// The path by which `record` opens that file.
    handed_over: PathBuf,
}

impl<'a> Recorder<'a> {
    pub(super) fn new(args: &'a NewArgs, agent: &'a RealAgent, login: &'a Login) -> Result<Self, VerbError> {
        let runtime = signals::runtime()?;
        let mut listener = runtime.block_on(async { ShutdownSignals::catch() })?;
        let signals = Arc::new(AtomicUsize::new(0));
        let counter = Arc::downgrade(&signals);
        std::thread::spawn(move || {
            loop {
                runtime.block_on(listener.wait());
                // Once the recorder is gone, there is nothing left to restore.
                let Some(counter) = counter.upgrade() else { std::process::exit(signals::INTERRUPTED) };
                if counter.fetch_add(1, Ordering::SeqCst) == 0 {
                    eprintln!(
                        "fencelab: interrupted; the plugs are restored when this call of the agent has ended \
                         (interrupt again to kill the agent)"
                    );
                }
            }
        });
        let memory = File::from(memfd_create("transcript", MemfdFlags::CLOEXEC).or_exit(ExitKind::System)?);
        let descriptors = Path::new("/proc/self/fd").canonicalize().or_exit(ExitKind::System)?;
        let handed_over = descriptors.join(memory.as_raw_fd().to_string());
        Ok(Self {
            args,
            agent,
            login,
            signals,
            scratch: tempfile::tempdir().or_exit(ExitKind::System)?,
            memory,
            handed_over,
        })
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.signals.load(Ordering::SeqCst) > 0
    }

    /// Calls the agent. No signal ends a call that `is_restoring`.
    pub(super) fn call(&self, route: &Route, request: Request<'_>, is_restoring: bool) -> RecordedCall {
        let file = self.scratch.path().join("call.jsonl");
        let output = self.command(route, request, &file).and_then(|command| self.wait(command, is_restoring));
        let (stdout, stderr) = match output {
            Ok(Output { stdout, stderr, .. }) => {
                (String::from_utf8_lossy(&stdout).into_owned(), String::from_utf8_lossy(&stderr).into_owned())
            }
            Err(error) => (String::new(), error.to_string()),
        };

        // A recorder that was killed has left only its file.
        let transcript = Transcript::load(&self.handed_over).or_else(|_| Transcript::load(&file));
        let transcript = transcript.ok().map(with_true_protocol);
        let _ = self.memory.set_len(0);
        // There is no file if the device did not answer.
        let _ = std::fs::remove_file(&file);
        let is_unsent = std::fs::remove_file(unsent_marker(&file)).is_ok();

        let quotation = self.quote(&format!("{stdout}\n{stderr}"), transcript.is_some());
        let mut call =
            RecordedCall { action: request.action, transcript, exit: None, is_unsent, stdout, quotation };
        let exit = call.marks().find_map(|mark| mark.exit);
        if request.is_for_all_plugs() {
            call.marks().for_each(|mark| mark.plug = None);
        }
        RecordedCall { exit, ..call }
    }

    fn command(&self, route: &Route, request: Request<'_>, file: &Path) -> io::Result<Command> {
        let login = self.login;
        let password = if request.has_wrong_password { WRONG_PASSWORD } else { &login.password };
        // An agent outside the standard keeps its plug, because it might take none for all.
        let omits_plug = request.is_for_all_plugs() && self.agent.plug_option().is_some();
        let mut call = if omits_plug { self.agent.without_plug(&route.call) } else { route.call.clone() };
        if let Some(method) = request.method {
            call.set("method", method);
        }
        let action = request.action.name();
        let authority = self.scratch.path().join("authority.pem").display().to_string();
        let text = call.fill(&[
            ("authority", &authority),
            ("action", action),
            ("plug", request.plug),
            ("user", &login.user),
            ("password", password),
        ]);

        let mut command = Command::new(std::env::current_exe()?);
        command.args(["record", "--link", &route.link_name(), "--device", &route.device, "--action", action]);
        if request.plug != ONLY_PLUG && !omits_plug {
            command.args(["--plug", request.plug]);
        }
        if let Some(credentials) = self.args.credentials.as_ref().filter(|_| !request.has_wrong_password) {
            command.arg("--credentials").arg(credentials);
        }
        command.args(self.args.test.network.words());
        if call.holds(AUTHORITY) {
            command.args(["--ca", &authority]);
        }
        command.args(login.authorities.iter().map(|file| format!("--trust={file}")));
        command.args(self.args.keep.iter().map(|value| format!("--keep={value}")));
        command.arg("--unsent-marker").arg(unsent_marker(file)).arg("--hand-over").arg(&self.handed_over);
        command.arg("-o").arg(file).arg("--").args(call.command(&text));
        command.envs(self.args.test.variables()).envs(login.variables(&call, password));

        let (reader, mut writer) = io::pipe()?;
        // The input is complete before `record` looks at it. Options that overfill the pipe must not block.
        rustix::io::ioctl_fionbio(&writer, true)?;
        for line in &text.input {
            writeln!(writer, "{line}")?;
        }
        // In a group of its own, the agent is not hit by Ctrl-C in the middle of a power command.
        command.stdin(reader).stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0);
        Ok(command)
    }

    fn wait(&self, mut command: Command, is_restoring: bool) -> io::Result<Output> {
        let tolerated_signals = self.signals.load(Ordering::SeqCst).max(1);
        let child = command.spawn()?;
        let group = GroupId::from_leader(child.id());
        let (sender, receiver) = std::sync::mpsc::channel();
        std::thread::spawn(move || drop(sender.send(child.wait_with_output())));

        let started = Instant::now();
        let why = loop {
            if let Ok(output) = receiver.recv_timeout(Duration::from_millis(50)) {
                return output;
            }
            if started.elapsed() > self.args.timeout {
                break "the agent was killed, because it ran longer than --timeout";
            }
            if !is_restoring && self.signals.load(Ordering::SeqCst) > tolerated_signals {
                break "the agent was interrupted";
            }
        };

        if group.signal(Signal::SIGTERM).is_ok() && receiver.recv_timeout(GRACE).is_err() {
            group.kill();
        }
        Err(io::Error::other(why))
    }

    fn quote(&self, output: &str, is_recorded: bool) -> String {
        let masked = self.login.secrets.mask(output);
        let mut lines = Vec::from_iter(masked.lines().filter(|line| !line.trim().is_empty()));
        // What the recorder says of a recording is about a temporary file.
        lines.retain(|line| !is_recorded || !line.starts_with("fencelab: "));
        let last = &lines[lines.len().saturating_sub(QUOTED_LINES)..];
        last.iter().flat_map(|line| ["\n  | ", line]).collect()
    }
}

/// The recorder, once its route is known.
pub(super) struct RoutedRecorder<'a> {
    pub(super) recorder: &'a Recorder<'a>,
    pub(super) route: Route,
}

impl AgentCaller for RoutedRecorder<'_> {
    fn call(&self, request: Request<'_>, is_restoring: bool) -> RecordedCall {
        self.recorder.call(&self.route, request, is_restoring)
    }

    fn is_interrupted(&self) -> bool {
        self.recorder.is_interrupted()
    }

    fn speaks_to_bmc(&self) -> bool {
        matches!(self.route.link, LinkName::Ipmi | LinkName::Ribcl)
    }
}

/// Corrects the protocol of an iLO, whose generations take RIBCL with or without HTTP on the same port.
fn with_true_protocol(mut transcript: Transcript) -> Transcript {
    if let Some(protocol) = fencelab_learn::ribcl_carrier(&transcript) {
        protocol.clone_into(&mut transcript.header.link.protocol);
    }
    transcript
}
