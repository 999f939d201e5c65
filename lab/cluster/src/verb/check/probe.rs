//! Runs the agents for `fencelab check --probe`. It reaches real devices.

use std::cell::{LazyCell, OnceCell};
use std::io;
use std::net::{IpAddr, ToSocketAddrs};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use fencelab_base::stop::StopHandle;
use fencelab_base::terminal::harmless_lines;
use fencelab_check::{
    AgentAnswer, AgentRequest, ContactError, DeviceAnswer, ProbeHost, Transport, WatchedAnswer, WebServer,
};
use fencelab_common::scratch::ScratchFolder;
use fencelab_host::command;

use super::watch::WireWatcher;
use super::{built_in, contact};

/// The time limit of the whole probe.
const PROBE_TIME: Duration = Duration::from_secs(15 * 60);
/// The variable by which agents know that Pacemaker runs them, and lift their own timeouts.
pub(super) const UNDER_PACEMAKER: (&str, &str) = ("PCMK_service", "pacemaker-fenced");

/// This machine, as the place from which devices are asked.
pub(super) struct ThisMachine<'a> {
    stop: StopHandle,
    deadline: OnceCell<Instant>,
    /// Its owner ends the agents if this program is killed.
    scratch: &'a LazyCell<ScratchFolder>,
}

impl<'a> ThisMachine<'a> {
    pub(super) fn new(stop: StopHandle, scratch: &'a LazyCell<ScratchFolder>) -> Self {
        Self { stop, deadline: OnceCell::new(), scratch }
    }

    /// Fails with the reason if the probe must end.
    pub(super) fn check_time(&self) -> Result<(), String> {
        if self.stop.is_requested() {
            return Err("the probe was interrupted".to_owned());
        }
        if Instant::now() >= *self.deadline.get_or_init(|| Instant::now() + PROBE_TIME) {
            return Err(format!("the probe has reached its limit of {} minutes", PROBE_TIME.as_secs() / 60));
        }
        Ok(())
    }

    /// Runs a command in the environment that Pacemaker gives an agent, with at most one more variable.
    pub(super) fn run(
        &self,
        mut program: Command,
        input: &str,
        limit: Duration,
        variable: Option<(&str, String)>,
    ) -> Result<AgentAnswer, String> {
        self.check_time()?;
        program
            .env_clear()
            .env("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
            .envs([UNDER_PACEMAKER])
            .envs(std::env::var_os("HOME").map(|home| ("HOME", home)))
            .envs(variable)
            .current_dir("/");
        self.scratch.mark(&mut program);

        let started = Instant::now();
        let running = command::start(&mut program, input.as_bytes()).map_err(|error| format!("{error:#}"))?;
        let ended = running.end_when(|elapsed| elapsed >= limit || self.check_time().is_err());
        if ended.code.is_none() {
            self.check_time()?;
        }
        Ok(AgentAnswer {
            code: ended.code,
            output: String::from_utf8_lossy(&ended.output).into_owned(),
            errors: ended.errors,
            took: started.elapsed(),
        })
    }
}

fn installed_agent(request: &AgentRequest) -> Result<Command, String> {
    let program = super::rehearsal::installed(&request.agent).ok_or("its agent is not installed here")?;
    Ok(Command::new(program))
}

impl ProbeHost for ThisMachine<'_> {
    fn name(&self) -> String {
        nix::sys::utsname::uname()
            .map_or("this machine".into(), |it| it.nodename().to_string_lossy().into_owned())
    }

    fn announce(&self, text: &str) {
        eprintln!("{}", harmless_lines(text));
    }

    fn run_agent(&self, request: &AgentRequest) -> Result<AgentAnswer, String> {
        self.run(installed_agent(request)?, &request.input, request.limit, None)
    }

    fn watch_agent(
        &self,
        request: &AgentRequest,
        server: &WebServer,
    ) -> Result<Option<WatchedAnswer>, String> {
        let program = installed_agent(request)?;
        let Some(watcher) = WireWatcher::start(server) else { return Ok(None) };
        let answer = self.run(program, &request.input, request.limit, Some(watcher.proxy_variable()))?;
        Ok(Some(watcher.finish(answer)))
    }

    fn ask_device(&self, request: &AgentRequest, wants_list: bool) -> Result<Option<DeviceAnswer>, String> {
        self.check_time()?;
        let answer = built_in::ask(self, request, wants_list);
        // An agent that was stopped looks like one whose device is silent.
        self.check_time().map(|()| answer)
    }

    fn run_program(&self, words: &[String], limit: Duration) -> Result<AgentAnswer, String> {
        let (name, arguments) = words.split_first().ok_or("the name of a program is empty")?;
        let mut program = Command::new(name);
        program.args(arguments);
        self.run(program, "", limit, None)
    }

    fn file_mode(&self, path: &str) -> Option<u32> {
        match std::fs::metadata(path) {
            Ok(file) => Some(file.mode()),
            // A file that we may not look at can still be right for Pacemaker.
            Err(error) => (error.kind() == io::ErrorKind::PermissionDenied).then_some(0o700),
        }
    }

    fn read_file(&self, path: &Path) -> io::Result<String> {
        std::fs::read_to_string(path)
    }

    fn resolve(&self, host: &str) -> Option<IpAddr> {
        (host, 0).to_socket_addrs().ok()?.map(|address| address.ip()).min()
    }

    fn contact(&self, host: &str, port: u16, transport: Transport) -> Result<(), ContactError> {
        contact::contact(host, port, transport)
    }
}
