//! How a real machine is started and stopped.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use fencelab_devices::Power;
use fencelab_process::{ProcessGroup, Signal};

/// How long a command may take.
const PATIENCE: Duration = Duration::from_secs(120);
/// The exit status of a status command for a machine that is off, as for a service (LSB).
const NOT_RUNNING: i32 = 3;
/// Runs `$1`, and kills its process group when standard input ends, which also happens if this program is killed.
const TETHERED: &str =
    r#"exec 3<&0 </dev/null; (trap '' TERM; read -r _ <&3; kill -s KILL 0) & exec sh -c "$1" 3<&-"#;

/// Commands for a shell, in which `$1` is the name of the machine.
#[derive(Debug, Default)]
pub(super) struct Backend {
    name: String,
    on: String,
    /// Without it, `on` is the machine itself and is killed.
    off: Option<String>,
    pub(super) status: Option<String>,
    shutdown: Option<String>,
    interrupt: Option<String>,
    process: Option<ProcessGroup>,
    is_domain: bool,
    /// When it was last switched.
    switched: Option<Instant>,
}

impl std::str::FromStr for Backend {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let status = |ask: String, off: &str| {
            Some(format!(
                r#"state=$(LC_ALL=C {ask} "$1") || exit 1; [ "$state" != '{off}' ] || exit {NOT_RUNNING}"#
            ))
        };
        let mut backend = Self::default();
        match text.split_once(':') {
            Some(("libvirt", name)) => {
                backend.is_domain = true;
                let virsh = |verb| format!(r#"virsh -q {verb} --domain "$1""#);
                (backend.name, backend.on, backend.status) = (
                    name.to_owned(),
                    virsh("start"),
                    status("virsh -q domstate --domain".to_owned(), "shut off"),
                );
                [backend.off, backend.shutdown, backend.interrupt] =
                    ["destroy", "shutdown", "inject-nmi"].map(|verb| Some(virsh(verb)));
            }
            Some((engine @ ("docker" | "podman"), name)) => {
                let container = |verb| format!(r#"{engine} container {verb} -- "$1""#);
                (backend.name, backend.on) = (name.to_owned(), container("start"));
                // A paused container has its process, too.
                backend.status =
                    status(format!("{engine} container inspect -f '{{{{.State.Pid}}}}' --"), "0");
                [backend.off, backend.shutdown] = ["kill", "stop"].map(|verb| Some(container(verb)));
            }
            Some(("run", command)) => command.clone_into(&mut backend.on),
            _ => {
                let [on, off] = [true, false].map(|is_on| choose(text, is_on));
                if on == off {
                    return Err("write libvirt:DOMAIN, docker:NAME, podman:NAME, run:COMMAND, or a command with {on|off} in it".to_owned());
                }
                (backend.on, backend.off) = (on, Some(off));
            }
        }
        Ok(backend)
    }
}

/// Replaces each `{A|B}` by A or by B.
fn choose(text: &str, is_first: bool) -> String {
    let part = |part: &str| {
        let (before, inner) = part.strip_suffix('}')?.rsplit_once('{')?;
        inner
            .split_once('|')
            .map(|(first, second)| format!("{before}{}", if is_first { first } else { second }))
    };
    text.split_inclusive('}').map(|whole| part(whole).unwrap_or_else(|| whole.to_owned())).collect()
}

impl Backend {
    /// Replaces the command that asks for the state.
    pub(super) fn ask_with(&mut self, status: &str) {
        (self.status, self.is_domain) = (Some(status.to_owned()), false);
    }

    /// Returns what [`Self::power`] does, but cheaper and up to half a second late.
    pub(super) fn poll(&mut self) -> Result<Option<Power>, String> {
        match self.is_domain.then(|| super::domains::power(&self.name, self.switched)).flatten() {
            None => self.power(),
            listed => Ok(listed),
        }
    }

    /// Returns the state of the machine, or `None` if there is no way to ask.
    pub(super) fn power(&mut self) -> Result<Option<Power>, String> {
        if self.off.is_none() {
            if self.process.as_mut().is_some_and(|process| matches!(process.try_wait(), Ok(Some(_)))) {
                // This ends the tether, and with it whatever the process has left.
                self.process = None;
            }
            return Ok(Some(if self.process.is_some() { Power::On } else { Power::Off }));
        }
        match self.status.as_ref().map(|command| self.run(command)).transpose()? {
            None => Ok(None),
            Some(0) => Ok(Some(Power::On)),
            Some(NOT_RUNNING) => Ok(Some(Power::Off)),
            Some(code) => Err(format!("its status command ended with exit {code}")),
        }
    }

    /// Returns only when the machine has this state.
    pub(super) fn set(&mut self, power: Power) -> Result<(), String> {
        let code = match (&self.off, power) {
            (Some(off), _) => self.run(if power == Power::On { &self.on } else { off })?,
            (None, Power::Off) => {
                return self.process.take().map_or(Ok(()), |mut process| kill(&mut process));
            }
            (None, Power::On) => {
                self.process =
                    Some(self.process.take().map_or_else(|| spawn(TETHERED, &self.on, Stdio::piped()), Ok)?);
                return Ok(());
            }
        };
        self.switched = Some(Instant::now());
        if self.is_domain && code == 0 {
            // libvirt answers only when it is done, and asking again would only ask libvirt.
            return Ok(());
        }
        match self.power()? {
            Some(now) if now == power => Ok(()),
            None if code == 0 => Ok(()),
            _ => Err(format!("it is not {power} after the command, which ended with exit {code}")),
        }
    }

    /// Asks the machine to shut down, and returns whether there is a way to ask.
    pub(super) fn shut_down(&mut self) -> Result<bool, String> {
        match &self.process {
            Some(process) => signal(process, Signal::SIGTERM).map(|()| true),
            None => self.shutdown.as_ref().map_or(Ok(false), |command| self.run(command).map(|_| true)),
        }
    }

    pub(super) fn interrupt(&self) -> Result<(), String> {
        self.interrupt.iter().try_for_each(|command| self.run(command).map(drop))
    }

    fn run(&self, command: &str) -> Result<i32, String> {
        let (mut child, start) = (spawn(command, &self.name, Stdio::null())?, Instant::now());
        while start.elapsed() < PATIENCE {
            if let Some(status) = child.try_wait().map_err(|error| error.to_string())? {
                return status.code().ok_or_else(|| format!("its command ended with {status}"));
            }
            std::thread::sleep(
                (start.elapsed() / 64).clamp(Duration::from_millis(1), Duration::from_millis(50)),
            );
        }
        kill(&mut child).and(Err(format!("its command was killed after {} s", PATIENCE.as_secs())))
    }
}

fn spawn(script: &str, argument: &str, input: Stdio) -> Result<ProcessGroup, String> {
    // Our standard output is for the lines that say what is ready.
    let mut command = Command::new("sh");
    command.args(["-c", script, "sh", argument]).stdin(input).stdout(std::io::stderr());
    ProcessGroup::spawn(command).map_err(|error| format!("cannot run sh: {error}"))
}

fn signal(child: &ProcessGroup, signal: Signal) -> Result<(), String> {
    child.signal(signal).map_err(|error| format!("cannot send {signal}: {error}"))
}

fn kill(child: &mut ProcessGroup) -> Result<(), String> {
    child.kill().map(drop).map_err(|error| format!("cannot kill its command: {error}"))
}
