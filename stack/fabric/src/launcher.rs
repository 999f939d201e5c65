//! Starts a node on another host through `ssh` or `srun`.
//!
//! Orders and answers travel on the standard streams of that program. So the node listens on no port for
//! orders, only the benchmark that started it can lead it, and it ends when its input does.

use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::process::{ChildStdin, ChildStdout, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use fencelab_base::process::ProcessGroup;
use fencelab_base::shell::shell_quote;
use fencelab_base::sync::lock;

use crate::namespaces::command;
use crate::order::NodeAnswer;
use crate::stop::BenchStop;
use crate::supervisor::{GREETING, HEARTBEAT, VERSION};
use crate::transport::Error;

/// How long a login and the start of the node may take.
const START_LIMIT: Duration = Duration::from_secs(90);
/// How long a node may take to end after its input has.
const END_LIMIT: Duration = Duration::from_secs(5);
/// The interval at which a wait checks whether it is over.
const CHECK_EVERY: Duration = Duration::from_millis(20);
/// The number of last lines of standard error that explain a failure.
const ERROR_LINES: usize = 5;
/// The longest line of standard error that is kept in one piece.
const ERROR_LINE_BYTES: u64 = 1024;

/// The options of ssh(1). It cannot ask for a password, because it does not run in the foreground. It notices a
/// lost host after 20 seconds.
const SSH_OPTIONS: &str =
    "-T -o BatchMode=yes -o ConnectTimeout=30 -o ServerAliveInterval=5 -o ServerAliveCountMax=3";
/// The options of srun(1) for one task that shares the allocation with other steps, and may use all its
/// processors on the host.
const SRUN_OPTIONS: &str = "--nodes=1 --ntasks=1 --overlap --cpu-bind=none --unbuffered --quiet";
/// The variables with which srun(1) would label the lines of a node, or send them elsewhere.
const SRUN_STREAM_VARIABLES: [&str; 7] = [
    "SLURM_LABELIO",
    "SLURM_STDINMODE",
    "SLURM_STDOUTMODE",
    "SLURM_STDERRMODE",
    "SRUN_INPUT",
    "SRUN_OUTPUT",
    "SRUN_ERROR",
];

/// The program that runs a command on another host.
#[derive(Clone, Debug)]
pub enum HostLauncher {
    /// `ssh`, as these words start it.
    Ssh(Vec<OsString>),
    /// Slurm's `srun`, inside an allocation.
    Srun,
}

impl HostLauncher {
    /// Returns the command that runs a shell script on a host.
    fn command(&self, host: &str, script: &str) -> Vec<OsString> {
        let words = |text: &'static str| text.split(' ').map(OsString::from);
        match self {
            Self::Ssh(ssh) => {
                // The login shell parses the command once more, and need not be a POSIX shell.
                let remote = ["--".into(), host.into(), format!("exec sh -c {}", shell_quote(script)).into()];
                ssh.iter().cloned().chain(words(SSH_OPTIONS)).chain(remote).collect()
            }
            Self::Srun => {
                let remote = [format!("--nodelist={host}").into(), "sh".into(), "-c".into(), script.into()];
                words("srun").chain(words(SRUN_OPTIONS)).chain(remote).collect()
            }
        }
    }
}

/// A node on another host, which ends when this is dropped.
pub(crate) struct LaunchedNode {
    host: String,
    orders: Option<Sender<String>>,
    /// Yields once, when the node has started or cannot.
    started: Receiver<Result<(), String>>,
    launcher: ProcessGroup,
}

impl LaunchedNode {
    /// Starts the launcher without waiting for the node. `on_line` gets its answers, and a failure when the
    /// connection ends.
    pub(crate) fn spawn(
        launcher: &HostLauncher,
        host: &str,
        script: &str,
        on_line: impl Fn(String) + Send + 'static,
    ) -> Result<Self, Error> {
        let words = launcher.command(host, script);
        let program = words.first().map(|word| word.to_string_lossy().into_owned()).unwrap_or_default();
        let LauncherProcess { input, output, errors, group: launcher } = LauncherProcess::spawn(&words)
            .map_err(Error::system(format!("cannot run `{program}` to reach {host}")))?;
        let (orders, queued) = channel();
        std::thread::spawn(move || write_orders(&queued, input));
        let (report_start, started) = channel();
        let errors = ErrorLines::collect(errors);
        let name = host.to_owned();
        // This thread waits for the node's greeting and reports it on `started`. Then it passes the answers on.
        std::thread::spawn(move || {
            // A login script may print anything before the node starts.
            let mut lines = BufReader::new(output)
                .split(b'\n')
                .map_while(Result::ok)
                .map(|line| String::from_utf8_lossy(&line).into_owned());
            let version =
                lines.find_map(|line| line.split_once(GREETING).map(|(_, version)| version.to_owned()));
            // The receiver is gone if the benchmark has ended.
            let _ = report_start.send(match version {
                Some(version) if version == VERSION => Ok(()),
                Some(version) => Err(format!(
                    "the host has fencelab {version}, but this machine has \
                    {VERSION}; install the same version on both"
                )),
                None => Err(format!(
                    "{}; `{program}` must reach the host without prompting, and fencelab \
                     {VERSION} must be installed there (see --remote-command)",
                    errors.last()
                )),
            });
            // The banner of the login does not explain a later failure.
            errors.forget();
            lines.for_each(&on_line);
            let lost = NodeAnswer::Failed(format!("the connection to {name} was closed: {}", errors.last()));
            on_line(serde_json::to_string(&lost).unwrap_or_default());
        });
        Ok(Self { host: host.to_owned(), orders: Some(orders), started, launcher })
    }

    pub(crate) fn host(&self) -> &str {
        &self.host
    }

    /// Waits until the node has started.
    pub(crate) fn wait_until_started(&self, stop: &BenchStop) -> Result<(), Error> {
        let deadline = Instant::now() + START_LIMIT;
        let why = loop {
            match self.started.recv_timeout(CHECK_EVERY) {
                Ok(Ok(())) => return Ok(()),
                Ok(Err(why)) => break why,
                Err(_) if stop.is_asked() => return Err(Error::Stopped),
                Err(RecvTimeoutError::Timeout) if Instant::now() < deadline => {}
                Err(_) => break format!("no answer for {START_LIMIT:?}"),
            }
        };
        Err(Error::system(format!("cannot start a node on {}", self.host))(io::Error::other(why)))
    }

    /// Sends a line. If the connection has ended, the reader of the answers reports that.
    pub(crate) fn send(&self, line: String) {
        if let Some(orders) = &self.orders {
            let _ = orders.send(line);
        }
    }

    /// Closes the node's input, which makes it end.
    pub(crate) fn close(&mut self) {
        self.orders = None;
    }
}

impl Drop for LaunchedNode {
    /// Waits for the launcher, which ends after the node. A launcher that hangs is killed.
    fn drop(&mut self) {
        self.close();
        let deadline = Instant::now() + END_LIMIT;
        while matches!(self.launcher.try_wait(), Ok(None)) && Instant::now() < deadline {
            std::thread::sleep(CHECK_EVERY);
        }
    }
}

/// A running `ssh` or `srun`, with its standard streams.
struct LauncherProcess {
    input: ChildStdin,
    output: ChildStdout,
    errors: io::PipeReader,
    group: ProcessGroup,
}

impl LauncherProcess {
    fn spawn(words: &[OsString]) -> io::Result<Self> {
        let (errors, stderr) = io::pipe()?;
        let mut command = command(words);
        for name in SRUN_STREAM_VARIABLES {
            command.env_remove(name);
        }
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(stderr);
        let mut group = ProcessGroup::spawn(command)?;
        Ok(Self { input: group.take_stdin()?, output: group.take_stdout()?, errors, group })
    }
}

/// Writes each order. Whenever there has been none for a while, it writes an empty line, because a node ends when
/// its input stays silent.
fn write_orders(orders: &Receiver<String>, mut input: ChildStdin) {
    loop {
        let line = match orders.recv_timeout(HEARTBEAT) {
            Ok(line) => line,
            Err(RecvTimeoutError::Timeout) => String::new(),
            Err(RecvTimeoutError::Disconnected) => return,
        };
        if input.write_all(format!("{line}\n").as_bytes()).is_err() {
            return;
        }
    }
}

/// The last lines of a launcher's standard error, which is read in the background.
struct ErrorLines {
    lines: Arc<Mutex<Vec<String>>>,
    /// Is disconnected when the stream has ended.
    ended: Receiver<()>,
}

impl ErrorLines {
    fn collect(errors: io::PipeReader) -> Self {
        let (is_reading, ended) = channel();
        let lines = Arc::new(Mutex::new(Vec::new()));
        let shared = Arc::clone(&lines);
        std::thread::spawn(move || {
            let mut errors = BufReader::new(errors);
            let mut line = Vec::new();
            while errors
                .by_ref()
                .take(ERROR_LINE_BYTES)
                .read_until(b'\n', &mut line)
                .is_ok_and(|read| read > 0)
            {
                let mut lines = lock(&shared);
                if lines.len() == ERROR_LINES {
                    lines.remove(0);
                }
                lines.push(String::from_utf8_lossy(&line).replace(char::is_control, " ").trim().to_owned());
                line.clear();
            }
            drop(is_reading);
        });
        Self { lines, ended }
    }

    fn forget(&self) {
        lock(&self.lines).clear();
    }

    /// Waits for the end of the stream, and returns the lines as one.
    fn last(&self) -> String {
        // A master process of ssh may keep the stream open.
        let _ = self.ended.recv_timeout(Duration::from_secs(2));
        let text = lock(&self.lines).join(" ");
        if text.trim().is_empty() { String::from("no reason was given") } else { text }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_explained_by_the_last_lines_since_the_start() {
        let (reader, mut writer) = io::pipe().unwrap();
        let errors = ErrorLines::collect(reader);
        writer.write_all(b"1\n2\n3\n4\n5\n6\x1b\n").unwrap();
        drop(writer);
        assert_eq!(errors.last(), "2 3 4 5 6");
        errors.forget();
        assert_eq!(errors.last(), "no reason was given");
    }
}
