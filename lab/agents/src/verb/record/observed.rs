//! The surroundings of a command that runs as it does without fencelab.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::{fs, io};

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_exec::agent_sandbox::bundles_of;
use fencelab_exec::observer::Observer;
use fencelab_exec::testability::named_programs;
use fencelab_recorder::proxy::DeviceAddress;
use fencelab_recorder::run::{CommandResult, RecordedCommand};
use fencelab_recorder::{ListenLocation, RecordingProxy};
use tokio::runtime::Runtime;

use super::RecordArgs;
use super::command::run_observed;
use super::job::{JobProgress, JobWatch, WatchedDevice};
use super::login::LoginSearch;
use super::real_device::RecordedDevice;
use super::surroundings::{DeviceSurroundings, names_proxy, needs_authorities, wrap_ssh};
use super::trust::{AuthorityFiles, OPENSSL_VARIABLE};
use crate::network::avoid_proxies;
use crate::protocol::LinkName;

/// A command that is not started yet.
pub(super) struct ObservedSurroundings {
    pub(super) observer: Observer,
    pub(super) keeper: Command,
    pub(super) watch: JobWatch,
    pub(super) devices: Vec<DeviceSurroundings>,
    /// The serial port that the command opens by itself, and that the recorder's terminal is to replace.
    serial_port: Option<PathBuf>,
    /// The names and addresses by which ssh reaches a recorder.
    ssh_targets: Vec<(Option<String>, SocketAddr)>,
}

impl ObservedSurroundings {
    /// Returns those of a command that has no device on the network or on a serial port.
    pub(super) fn without_devices(args: &RecordArgs, progress: &Arc<JobProgress>) -> io::Result<Self> {
        let (observer, keeper) = (Observer::new()?, Command::new(std::env::current_exe()?));
        let allowed = args.allow_host.iter().map(|host| (host.clone(), host.resolve())).collect();
        let watch = JobWatch { allowed, progress: Arc::clone(progress), ..JobWatch::default() };
        Ok(Self { observer, keeper, watch, devices: Vec::new(), serial_port: None, ssh_targets: Vec::new() })
    }

    /// `all` has the options for each device.
    pub(super) fn new(
        all: &[RecordArgs],
        devices: &[&RecordedDevice],
        command: &RecordedCommand,
        progress: &Arc<JobProgress>,
    ) -> Result<Self, VerbError> {
        let mut this = Self::without_devices(&all[0], progress).map_err(|error| {
            VerbError::new(ExitKind::System, format!("the command was not started: {error}"))
        })?;
        if needs_authorities(all) {
            this.add_authorities(&all[0], command).or_exit(ExitKind::System)?;
        }
        for (args, device) in all.iter().zip(devices) {
            let device = match device {
                RecordedDevice::At(address) => {
                    this.add_device(args, address, command).or_exit(ExitKind::System)?
                }
                RecordedDevice::Port(port, _) => {
                    this.serial_port =
                        port.canonicalize().ok().filter(|_| !command.has_placeholder("{path}"));
                    DeviceSurroundings::of_serial_port(port)
                }
            };
            this.devices.push(device);
        }

        // A proxy would take the connection to the device past the recorder.
        if !names_proxy(&all[0]) {
            let hosts = Vec::from_iter(devices.iter().flat_map(|device| device.hosts()));
            let recorder = command.has_placeholder("{port}").then(|| all[0].listen.ip().to_string());
            avoid_proxies(
                &mut this.keeper,
                &Vec::from_iter(hosts.into_iter().chain(recorder)).join(","),
                true,
            );
        }
        Ok(this)
    }

    /// Lets the command find an authority of the recorder in each of its lists.
    fn add_authorities(&mut self, args: &RecordArgs, command: &RecordedCommand) -> io::Result<()> {
        let files = AuthorityFiles::find(args, Some(command));
        let for_openssl =
            self.observer.add_public_file("authorities.pem", &fs::read(files.file_for_openssl()?)?)?;
        self.keeper.env(OPENSSL_VARIABLE, for_openssl);

        let replacements = files.replacements(&bundles_of(&named_programs(&args.command)))?;
        for (number, (file, place)) in replacements.into_iter().enumerate() {
            let copy =
                self.observer.add_public_file(&format!("authorities-{number}.pem"), &fs::read(file)?)?;
            self.watch.replacements.push((copy, place));
        }
        Ok(())
    }

    fn add_device(
        &mut self,
        args: &RecordArgs,
        address: &DeviceAddress,
        command: &RecordedCommand,
    ) -> io::Result<DeviceSurroundings> {
        let mut device = DeviceSurroundings::of_address(args, address, command, address.is_redirected);
        if args.link == LinkName::Ssh {
            device.trust = wrap_ssh(&mut self.watch.ssh, &self.devices, (command, address), true)?;
            device.is_ssh = true;
        }
        Ok(device)
    }

    /// Leads the command to the recorder of a device. `local` is where that recorder listens.
    pub(super) fn add_recorder(
        &mut self,
        (args, device): (&RecordArgs, &RecordedDevice),
        (proxy, local): (&RecordingProxy, Option<SocketAddr>),
        search: Option<Arc<LoginSearch>>,
    ) {
        if let ListenLocation::Path(terminal) = proxy.location() {
            self.watch.replacements.extend(self.serial_port.clone().map(|port| (terminal.clone(), port)));
        }
        let (RecordedDevice::At(address), Some(mut recorder)) = (device, local) else { return };
        if recorder.ip().is_unspecified() {
            recorder.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        if args.link == LinkName::Ssh {
            let others = address.others.iter().map(|other| SocketAddr::new(*other, address.socket.port()));
            self.ssh_targets.push((address.name.clone(), address.socket));
            self.ssh_targets.extend(others.chain([recorder]).map(|address| (None, address)));
        }
        let connections = proxy.early_connections().cloned();
        self.watch.devices.push(WatchedDevice { address: address.clone(), recorder, connections, search });
    }

    /// Runs a command whose other traffic does not matter.
    pub(super) fn run(self, words: &[String], stdin: Stdio, runtime: &Runtime) -> CommandResult {
        run_observed(words, stdin, (self.observer, self.keeper), &Arc::new(self.watch), runtime)
    }

    /// Tells the wrapper of ssh which connections are those to a recorder.
    pub(super) fn aim_ssh(&self) -> io::Result<()> {
        let targets =
            Vec::from_iter(self.ssh_targets.iter().map(|(name, address)| (name.as_deref(), *address)));
        self.watch.ssh.iter().try_for_each(|ssh| ssh.name_targets(&targets))
    }
}
