//! Starts and stops a real machine, and reads its state.

use std::io::Write;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use fencelab_base::process::ProcessGroup;
use fencelab_devices::{BootDevice, BootOverride, MediaImage, Power};

use super::process::MachineProcess;
use super::{boot_order, cd_drive};

/// How long a command may take.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(120);
/// The exit status of a status command for a machine that is off, as for a service (LSB).
const NOT_RUNNING: i32 = 3;
/// Replaces the name in `$1` by the UUID of its domain. virsh would take a number for the id of another domain.
const BY_UUID: &str = r#"uuid=$(virsh -q list --all --uuid --name | while read -r uuid name; do [ "$name" != "$1" ] || echo "$uuid"; done)
[ -n "$uuid" ] || { echo "libvirt has no domain with the name $1" >&2; exit 1; }; set -- "$uuid"; "#;
/// Succeeds if the domain has a managed save, from which `virsh start` would resume it with its old memory.
const IS_SAVED: &str = r#"info=$(LC_ALL=C virsh -q dominfo --domain "$1") || exit 1; echo "$info" | grep -q '^Managed save: *yes'"#;

/// The shell commands that control one machine. In them, `$1` is the name of the machine.
#[derive(Debug, Default)]
pub(super) struct MachineBackend {
    name: String,
    on: String,
    /// The command that switches the machine off. Without one, the process of `on` is the machine, and is
    /// killed.
    off: Option<String>,
    pub(super) status: Option<String>,
    shutdown: Option<String>,
    interrupt: Option<String>,
    /// The command that boots the machine afresh if it counts as on only because of its saved memory.
    wake: Option<String>,
    /// For a domain, the commands that write its description to `$file`, and that start it from there.
    start_from_file: Option<[String; 2]>,
    /// The override for the next start.
    pub(super) boot: Option<BootOverride>,
    /// The image for the next start.
    pub(super) image: Option<MediaImage>,
    is_container: bool,
    process: Option<MachineProcess>,
    is_domain: bool,
    /// When it was last switched.
    switched_at: Option<Instant>,
}

impl std::str::FromStr for MachineBackend {
    type Err = String;

    /// Parses `libvirt:DOMAIN`, `docker:NAME`, `podman:NAME`, `run:COMMAND`, or a command with alternatives
    /// for on and off, such as `systemctl {start|stop} node1`.
    fn from_str(text: &str) -> Result<Self, String> {
        let mut backend = Self::default();
        match text.split_once(':') {
            Some(("libvirt", name)) => {
                backend.is_domain = true;
                let lookup = if name.trim().parse::<i64>().is_ok() { BY_UUID } else { "" };
                let virsh = |verb| format!(r#"virsh -q {verb} --domain "$1""#);
                let [state, boot] = ["domstate", "start --force-boot"].map(virsh);
                let [destroy, discard] = ["destroy", "managedsave-remove"].map(virsh);
                backend.name = name.to_owned();
                backend.on = format!("{lookup}{boot}");
                backend.status = Some(format!(
                    r#"{lookup}state=$(LC_ALL=C {state}) || exit 1; [ "$state" = 'shut off' ] || exit 0; {IS_SAVED} || exit {NOT_RUNNING}"#
                ));
                // A domain that is created under the name of a defined one runs with that description until it stops.
                backend.start_from_file = Some([
                    format!(r#"{lookup}{} >"$file""#, virsh("dumpxml --inactive --security-info")),
                    format!(
                        r#"{lookup}if {IS_SAVED}; then {discard} || exit 1; fi; virsh -q create "$file""#
                    ),
                ]);
                backend.wake = Some(format!("{lookup}{IS_SAVED} || exit 0; {boot}"));
                // If `destroy` fails, any saved memory is discarded, and `set` then reads the state.
                backend.off = Some(format!("{lookup}{destroy} || {{ {discard}; exit 1; }}"));
                [backend.shutdown, backend.interrupt] =
                    ["shutdown", "inject-nmi"].map(|verb| Some(format!("{lookup}{}", virsh(verb))));
            }
            Some((engine @ ("docker" | "podman"), name)) => {
                backend.is_container = true;
                let container = |verb| format!(r#"{engine} container {verb} -- "$1""#);
                (backend.name, backend.on) = (name.to_owned(), container("start"));
                // A container that is paused, restarting or in a state that we do not know may still come back.
                backend.status = Some(format!(
                    "state=$({}) || exit 1; case $state in exited|stopped|created|configured|initialized|dead) exit {NOT_RUNNING}; esac",
                    container("inspect -f '{{.State.Status}}'")
                ));
                // Between two runs there is nothing to kill, and only `stop` ends the restarts.
                backend.off = Some(format!("{} || {}", container("kill"), container("stop -t 0")));
                backend.shutdown = Some(container("stop"));
            }
            Some(("run", command)) => command.clone_into(&mut backend.on),
            _ => {
                let [on, off] = [true, false].map(|is_on| expand_alternatives(text, is_on));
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
fn expand_alternatives(text: &str, is_first: bool) -> String {
    let expand = |part: &str| {
        let (before, inner) = part.strip_suffix('}')?.rsplit_once('{')?;
        inner
            .split_once('|')
            .map(|(first, second)| format!("{before}{}", if is_first { first } else { second }))
    };
    text.split_inclusive('}').map(|part| expand(part).unwrap_or_else(|| part.to_owned())).collect()
}

impl MachineBackend {
    /// Replaces the command that asks for the state.
    pub(super) fn set_status_command(&mut self, status: &str) {
        if self.off.is_none() {
            tracing::warn!("`status` has no effect beside `run:`, whose processes say whether it is on");
            return;
        }
        (self.status, self.is_domain) = (Some(status.to_owned()), false);
    }

    /// Returns the test for the images that can reach the machine.
    pub(super) fn image_filter(&self) -> fn(&MediaImage) -> bool {
        if self.is_container {
            |_| false
        } else if self.start_from_file.is_some() {
            |image| image.location().is_some_and(|location| cd_drive::can_read(&location))
        } else {
            |image| image.location().is_some()
        }
    }

    /// Like [`Self::power`], but cheaper, and up to half a second out of date.
    pub(super) fn poll(&mut self) -> Result<Option<Power>, String> {
        if self.is_domain
            && let Some(power) = super::domains::power(&self.name, self.switched_at)
        {
            return Ok(Some(power));
        }
        self.power()
    }

    /// Returns the state of the machine, or `None` if there is no way to ask.
    pub(super) fn power(&mut self) -> Result<Option<Power>, String> {
        if self.off.is_none() {
            if let Some(process) = &mut self.process
                && process.has_ended()?
            {
                self.process = None;
            }
            return Ok(Some(if self.process.is_some() { Power::On } else { Power::Off }));
        }
        let Some(command) = &self.status else { return Ok(None) };
        match self.run(command)? {
            0 => Ok(Some(Power::On)),
            NOT_RUNNING => Ok(Some(Power::Off)),
            code => Err(format!("its status command ended with exit {code}")),
        }
    }

    /// Switches the machine, and returns only when it has this state.
    pub(super) fn set(&mut self, power: Power) -> Result<(), String> {
        let code = match (&self.off, power) {
            (Some(_), Power::On) => self.start()?,
            (Some(off), Power::Off) => self.run(off)?,
            (None, Power::Off) => {
                if let Some(process) = &mut self.process {
                    process.kill()?;
                }
                self.process = None;
                return Ok(());
            }
            (None, Power::On) => {
                if self.power()? == Some(Power::Off) {
                    self.process = Some(MachineProcess::start(&self.on, &self.boot_variables())?);
                }
                return Ok(());
            }
        };
        self.switched_at = Some(Instant::now());
        if self.is_domain && code == 0 {
            // libvirt answers only when it is done, and asking again would only ask libvirt.
            return Ok(());
        }
        match self.power()? {
            Some(actual) if actual == power => Ok(()),
            None if code == 0 => Ok(()),
            _ => Err(format!("it is not {power} after the command, which ended with exit {code}")),
        }
    }

    /// Runs the command that switches the machine on, and returns its exit code.
    fn start(&self) -> Result<i32, String> {
        let Some([describe, create]) = &self.start_from_file else {
            return self.run_with(&self.on, &self.boot_variables());
        };
        let device = self.boot.map(|boot| boot.device);
        let first = device.and_then(boot_order::libvirt_name);
        if let (Some(device), None) = (device, first) {
            tracing::warn!("the domain {} has no {}, and starts as usual", self.name, device.name());
        }
        let image = self.image.as_ref().and_then(MediaImage::location);
        if first.is_none() && image.is_none() {
            return self.run(&self.on);
        }

        // The description may hold passwords, so only we may read the file.
        let no_file = |error| format!("cannot use a temporary file for its boot order: {error}");
        let file = tempfile::NamedTempFile::new().map_err(no_file)?;
        let variables = [("file", file.path().display().to_string())];
        match self.run_with(describe, &variables)? {
            0 => {}
            code => return Ok(code),
        }
        let mut changed = std::fs::read(file.path()).map_err(no_file)?;
        if let Some(first) = first {
            changed = boot_order::starting_from(&String::from_utf8_lossy(&changed), first)?;
        }
        if let Some(image) = image {
            changed =
                cd_drive::add(&String::from_utf8_lossy(&changed), &image, device == Some(BootDevice::Cd))?;
        }
        file.as_file().set_len(0).and_then(|()| file.as_file().write_all(&changed)).map_err(no_file)?;
        self.run_with(create, &variables)
    }

    /// Returns the variables that tell a command how to start. They are empty without an override or an image.
    fn boot_variables(&self) -> [(&'static str, String); 5] {
        let device = self.boot.map_or("", |boot| boot.device.name());
        let mode = self.boot.map_or("", |boot| if boot.is_uefi { "uefi" } else { "legacy" });
        let MediaImage { url, user, password } = self.image.clone().unwrap_or_default();
        [
            ("FENCELAB_BOOT_DEVICE", device.to_owned()),
            ("FENCELAB_BOOT_MODE", mode.to_owned()),
            ("FENCELAB_IMAGE", url),
            ("FENCELAB_IMAGE_USER", user),
            ("FENCELAB_IMAGE_PASSWORD", password),
        ]
    }

    /// Asks the machine to shut down, and returns whether there is a way to ask.
    pub(super) fn shut_down(&mut self) -> Result<bool, String> {
        match &mut self.process {
            Some(process) => {
                process.terminate();
                Ok(true)
            }
            None => self.shutdown.as_ref().map_or(Ok(false), |command| self.run(command).map(|_| true)),
        }
    }

    /// Carries out "on" for a machine that counts as on already.
    pub(super) fn wake(&self) -> Result<(), String> {
        if let Some(command) = &self.wake {
            self.run(command)?;
        }
        Ok(())
    }

    pub(super) fn interrupt(&self) -> Result<(), String> {
        if let Some(command) = &self.interrupt {
            self.run(command)?;
        }
        Ok(())
    }

    fn run(&self, command: &str) -> Result<i32, String> {
        self.run_with(command, &[])
    }

    fn run_with(&self, command: &str, variables: &[(&str, String)]) -> Result<i32, String> {
        let mut child = spawn(command, &self.name, variables)?;
        let start = Instant::now();
        while start.elapsed() < COMMAND_TIMEOUT {
            if let Some(status) = child.try_wait().map_err(|error| error.to_string())? {
                return status.code().ok_or_else(|| format!("its command ended with {status}"));
            }
            std::thread::sleep(
                (start.elapsed() / 64).clamp(Duration::from_millis(1), Duration::from_millis(50)),
            );
        }
        kill(&mut child)?;
        Err(format!("its command was killed after {} s", COMMAND_TIMEOUT.as_secs()))
    }
}

fn spawn(script: &str, argument: &str, variables: &[(&str, String)]) -> Result<ProcessGroup, String> {
    // Our standard output is reserved for the lines that announce ready endpoints.
    let mut command = Command::new("sh");
    command.args(["-c", script, "sh", argument]).stdin(Stdio::null()).stdout(std::io::stderr());
    command.envs(variables.iter().cloned());
    ProcessGroup::spawn(command).map_err(|error| format!("cannot run sh: {error}"))
}

fn kill(child: &mut ProcessGroup) -> Result<(), String> {
    child.kill().map(drop).map_err(|error| format!("cannot kill its command: {error}"))
}
