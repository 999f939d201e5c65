//! Follows an observed command: leads its contacts with a device to the recorder, and notes all that the recorder does not see.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_common::terminal::{harmless, print_notice};
use fencelab_exec::observer::{Contact, ObserverPolicy, ProgramCall, Route, Transport, WatchedFiles};
use fencelab_recorder::link::{Admission, GateOwner};
use fencelab_recorder::proxy::{DeviceAddress, DeviceReach, EarlyConnections};
use nix::libc::ECONNREFUSED;
use tokio::sync::Notify;

use super::clients::{may_speak_ssh, may_speak_tls};
use super::login::LoginSearch;
use super::outcome::OtherTraffic;
use crate::allowed_host::AllowedHost;
use crate::ssh_wrapper::{KNOWN_HOSTS, SshWrapper, host_keys};

/// The ports of DNS, and those to which programs connect a socket only to learn their own address.
const UNREMARKABLE_UDP_PORTS: [u16; 4] = [0, 9, 53, 1025];
/// The number of hosts or programs that a message names.
const NAMED_MAX: usize = 8;

/// How far a job has got, which decides what becomes of a request that the recorder cannot read.
#[derive(Default)]
pub(super) struct JobProgress {
    /// Whether the command may have switched something.
    has_begun: AtomicBool,
    is_refused: AtomicBool,
    /// It is notified if the command is refused before its job has begun.
    pub(super) refusal: Notify,
}

impl GateOwner for JobProgress {
    fn note_request(&self) {
        self.has_begun.store(true, Ordering::SeqCst);
    }

    fn admit_unreadable(&self) -> Admission {
        if self.has_begun.load(Ordering::SeqCst) {
            return Admission::Unrecorded;
        }
        // If the command went on, it would take the device for dead, and might fall back to another.
        self.is_refused.store(true, Ordering::SeqCst);
        self.refusal.notify_one();
        Admission::HeldBack
    }
}

/// A device with its recorder.
pub(super) struct WatchedDevice {
    pub(super) address: DeviceAddress,
    pub(super) recorder: SocketAddr,
    /// It is `None` for a link that carries datagrams.
    pub(super) connections: Option<EarlyConnections>,
    pub(super) search: Option<Arc<LoginSearch>>,
}

impl WatchedDevice {
    fn has_port_of(&self, contact: &Contact<'_>) -> bool {
        let transport = if self.connections.is_some() { Transport::Tcp } else { Transport::Udp };
        contact.transport == transport && contact.peer.port() == self.address.socket.port()
    }

    fn has_address(&self, address: IpAddr) -> bool {
        self.address.socket.ip() == address || self.address.others.contains(&address)
    }

    fn is_named_by(&self, contact: &Contact<'_>) -> bool {
        self.address.name.as_ref().is_some_and(|name| contact.names.contains(&name.to_ascii_lowercase()))
    }

    fn is_mentioned_in(&self, argument: &str) -> bool {
        let address = self.address.socket.ip().to_string();
        let mut words = argument.split(|sign: char| !sign.is_alphanumeric() && !".-_".contains(sign));
        words.any(|word| word == address || self.address.name.as_deref() == Some(word))
    }
}

/// The policy for one recorded command.
#[derive(Default)]
pub(super) struct JobWatch {
    pub(super) devices: Vec<WatchedDevice>,
    /// Each host of `--allow-host`, with its addresses.
    pub(super) allowed: Vec<(AllowedHost, Vec<IpAddr>)>,
    /// The files that the command opens in the place of others, as pairs of the file and the place.
    pub(super) replacements: Vec<(PathBuf, PathBuf)>,
    pub(super) ssh: Option<SshWrapper>,
    pub(super) progress: Arc<JobProgress>,
    pub(super) seen: Arc<Mutex<Sightings>>,
}

/// What has happened besides the recorded traffic.
#[derive(Default)]
pub(super) struct Sightings {
    /// The other hosts on the port of a device, each of which may be a device too.
    possible_devices: BTreeSet<String>,
    other_hosts: BTreeSet<String>,
    unobserved: BTreeSet<String>,
    /// The programs that have reached a device past the recorder, or may have.
    bypassing: BTreeSet<String>,
    /// The processes that have seen the recorder's host key.
    recorder_clients: BTreeSet<u32>,
    /// The files into which the recorder's host key may have been copied.
    known_hosts: BTreeSet<PathBuf>,
}

impl ObserverPolicy for JobWatch {
    fn route(&self, contact: &Contact<'_>) -> Route {
        if self.progress.is_refused.load(Ordering::SeqCst) {
            return Route::Refused(ECONNREFUSED);
        }
        if let Some(device) = self.devices.iter().find(|device| device.recorder == contact.peer) {
            self.note_client(device, contact);
            return Route::Direct;
        }

        let mut on_port = self.devices.iter().filter(|device| device.has_port_of(contact));
        let by_address = on_port.clone().find(|device| device.has_address(contact.peer.ip()));
        match by_address.or_else(|| on_port.find(|device| device.is_named_by(contact))) {
            // It cannot log in, and the script is to store the device's own key.
            Some(_) if contact.call.name() == "ssh-keyscan" => Route::Direct,
            Some(device) => self.lead_to_recorder(device, contact),
            None => {
                self.note_other_host(contact);
                Route::Direct
            }
        }
    }

    fn wrapper(&self, program: &Path) -> Option<Vec<OsString>> {
        self.ssh.as_ref().filter(|_| program.ends_with("ssh"))?.words(program).ok()
    }

    fn watched_files(&self) -> WatchedFiles {
        let files = self.replacements.iter().map(|(_, place)| place.clone()).collect();
        WatchedFiles { files, name_part: self.ssh.as_ref().map(|_| KNOWN_HOSTS) }
    }

    fn replace_file(&self, call: &ProgramCall, path: &Path, is_written: bool) -> Option<PathBuf> {
        if let Some(ssh) = self.ssh.as_ref().filter(|_| path.to_string_lossy().contains(KNOWN_HOSTS)) {
            return self.replace_known_hosts(ssh, call, path, is_written);
        }
        let path = path.canonicalize().ok()?;
        // A serial port is opened for writing too, but a script that renews its list of authorities writes the real one.
        let (file, _) = self.replacements.iter().find(|(_, place)| *place == path)?;
        (!path.is_file() || !is_written && may_speak_tls(call)).then(|| file.clone())
    }

    fn note_unobserved(&self, program: &Path, arguments: &[OsString]) {
        let name = program.file_name().unwrap_or_default().to_string_lossy().into_owned();
        // It has its privileges only to send pings.
        if name.starts_with("ping") {
            return;
        }
        self.progress.note_request();
        let mut arguments = arguments.iter().map(|argument| argument.to_string_lossy());
        let names_device = arguments.any(|it| self.devices.iter().any(|device| device.is_mentioned_in(&it)));
        // A script that uses {host} and {port} leads even such a program to the recorder.
        let is_redirected = self.devices.iter().any(|device| device.address.is_redirected);
        let mut seen = lock(&self.seen);
        if names_device && is_redirected { &mut seen.bypassing } else { &mut seen.unobserved }.insert(name);
    }
}

impl JobWatch {
    fn note_client(&self, device: &WatchedDevice, contact: &Contact<'_>) {
        let has_begun = self.progress.has_begun.load(Ordering::SeqCst);
        device.search.iter().for_each(|search| search.note_call(contact.call, !has_begun));
        if contact.transport == Transport::Tcp {
            self.progress.note_request();
            lock(&self.seen).recorder_clients.insert(contact.call.process);
        }
    }

    fn lead_to_recorder(&self, device: &WatchedDevice, contact: &Contact<'_>) -> Route {
        if !contact.can_redirect {
            self.progress.note_request();
            lock(&self.seen).bypassing.insert(contact.call.name());
            return Route::Direct;
        }
        self.note_client(device, contact);

        match device.connections.as_ref().map(EarlyConnections::connect) {
            None | Some(DeviceReach::Accepted) => Route::Redirected(device.recorder),
            Some(DeviceReach::Failed(error)) => Route::Refused(error.raw_os_error().unwrap_or(ECONNREFUSED)),
            // The client has to meet the silence by itself, and with its own timeout.
            Some(DeviceReach::Silent(attempt)) => {
                let (seen, name) = (Arc::clone(&self.seen), contact.call.name());
                std::thread::spawn(move || attempt.accepts_later() && lock(&seen).bypassing.insert(name));
                Route::Direct
            }
        }
    }

    fn note_other_host(&self, contact: &Contact<'_>) {
        let Contact { peer, names, transport, .. } = *contact;
        let is_on_device_port = self.devices.iter().any(|device| device.has_port_of(contact));
        let is_unremarkable = peer.ip().is_loopback()
            || peer.ip().is_unspecified()
            || transport == Transport::Udp && UNREMARKABLE_UDP_PORTS.contains(&peer.port());
        if is_unremarkable && !is_on_device_port {
            return;
        }

        let is_allowed = self.allowed.iter().any(|(host, addresses)| host.matches(addresses, peer, names));
        if !is_allowed {
            self.progress.note_request();
        }
        let name = names.first().map_or_else(|| peer.to_string(), |name| format!("{name}:{}", peer.port()));
        let mut seen = lock(&self.seen);
        if is_on_device_port && !is_allowed { &mut seen.possible_devices } else { &mut seen.other_hosts }
            .insert(name);
    }

    fn replace_known_hosts(
        &self,
        ssh: &SshWrapper,
        call: &ProgramCall,
        path: &Path,
        is_written: bool,
    ) -> Option<PathBuf> {
        // The wrapper sees to ssh, and the other tools of OpenSSH never talk to the recorder.
        let is_ours = std::env::current_exe().is_ok_and(|own| own == call.program);
        let has_seen_recorder = lock(&self.seen).recorder_clients.contains(&call.process);
        let will_connect = || !is_written && !call.name().starts_with("ssh") && may_speak_ssh(call);
        if is_ours || !has_seen_recorder && !will_connect() {
            return None;
        }
        let copy = ssh.known_hosts_for(path, is_written).unwrap_or_else(|error| {
            print_notice(format!("cannot check the device's host key in {}: {error}", path.display()));
            is_written.then(|| "/dev/null".into())
        })?;
        lock(&self.seen).known_hosts.insert(path.to_owned());
        Some(copy)
    }

    /// Says what the recorder has not seen, and returns it.
    pub(super) fn finish(&self) -> OtherTraffic {
        let seen = lock(&self.seen);
        for file in &seen.known_hosts {
            if let Err(error) = host_keys::remove_recorder_keys(file) {
                print_notice(format!(
                    "cannot remove the recorder's host key from {}: {error}",
                    file.display()
                ));
            }
        }
        if !seen.other_hosts.is_empty() {
            print_notice(format!(
                "the command also reached {}, which was not recorded",
                list(&seen.other_hosts)
            ));
        }
        if !seen.unobserved.is_empty() {
            print_notice(format!(
                "fencelab could not observe {}, so the recording lacks any traffic from there",
                list(&seen.unobserved)
            ));
        }

        let mut gaps = Vec::new();
        if let Some(first) = seen.possible_devices.first() {
            gaps.push(format!(
                "the command also reached {}, on the port of a recorded device. If that is a further device, record \
                 again with a --device for it. If it is no device, add --allow-host {}",
                list(&seen.possible_devices),
                harmless(first)
            ));
        }
        if !seen.bypassing.is_empty() {
            gaps.push(format!(
                "{} may have reached the device past the recorder, so check the power state. To record such a \
                 program, give it {{host}} and {{port}} in place of the device's address",
                list(&seen.bypassing)
            ));
        }
        let hosts = seen.possible_devices.iter().chain(&seen.other_hosts).take(NAMED_MAX);
        OtherTraffic {
            is_isolated: false,
            hosts: hosts.map(|host| harmless(host).to_string()).collect(),
            gaps,
        }
    }
}

fn list(names: &BTreeSet<String>) -> String {
    let shown =
        Vec::from_iter(names.iter().take(NAMED_MAX).map(|name| harmless(name).to_string())).join(", ");
    match names.len().saturating_sub(NAMED_MAX) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}
