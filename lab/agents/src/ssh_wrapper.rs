//! Stands in for ssh while a command is recorded or replayed, wherever in its scripts the command starts ssh.
//!
//! The recorder and a replay have a host key of their own, which ssh would refuse or remember as the device's. And with a
//! shared connection, ssh would get past them to the real device.

pub(crate) mod host_keys;
mod known_hosts;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Write};
use std::net::{SocketAddr, ToSocketAddrs};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use fencelab_common::scratch;
use fencelab_exec::programs::{find_program, is_program};
use fencelab_recorder::link::ClientTrust;
use fencelab_recorder::proxy::DeviceAddress;
use fencelab_serve::stand_in;
use fencelab_suites::shell_quote;
use nix::unistd::{User, geteuid};

/// The hidden verb that starts ssh. The folder, the real ssh and the arguments of ssh follow.
const VERB: &str = "run-ssh";
/// The file in the folder with a line for each port and name of a device. It exists only if ssh can also reach other
/// hosts, whose connections must stay as they are.
const TARGET: &str = "target";
pub(crate) const KNOWN_HOSTS: &str = "known_hosts";
/// The file in the folder that lists the files of the client's keys, for the recorder.
const KEY_LIST: &str = "keys";

/// ssh uses the first value that it gets for an option, so these override the command's and the user's.
const OPTIONS: [&str; 4] =
    ["-oControlPath=none", "-oGlobalKnownHostsFile=/dev/null", "-oCheckHostIP=no", "-oLogLevel=ERROR"];
/// This is given only to an ssh that has such a command, because older versions refuse the option.
const WITHOUT_HOSTS_COMMAND: &str = "-oKnownHostsCommand=none";
/// The further options in a replay, which has no real device to mistake for another.
const TRUSTING_OPTIONS: [&str; 2] = ["-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null"];
/// The options of ssh(1) that take a value.
const VALUE_OPTIONS: &str = "BbcDEeFIiJLlmOoPpQRSWw";

/// The folder of the wrappers for one command.
pub(crate) struct SshWrapper {
    folder: PathBuf,
    has_host_network: bool,
}

impl SshWrapper {
    pub(crate) fn new(has_host_network: bool) -> io::Result<Self> {
        Ok(Self { folder: scratch::program_folder_until_exit()?, has_host_network })
    }

    /// Prepares the files from which the recorder takes the keys for the device with this number. `named` are the files that the command names.
    pub(crate) fn start_recording(
        &self,
        number: usize,
        device: &DeviceAddress,
        named: impl Iterator<Item = PathBuf>,
    ) -> io::Result<ClientTrust> {
        let folder = host_keys::device_folder(&self.folder, number);
        fs::create_dir(&folder)?;
        let host_keys = Some(host_keys::note_device(&folder, device.name.as_deref(), device.socket)?);
        Ok(ClientTrust { key_list: Some(self.list_keys(named)?), host_keys, ..ClientTrust::default() })
    }

    /// Starts the list of the files that may hold the client's key, and returns its path. ssh adds those that it uses.
    fn list_keys(&self, named: impl Iterator<Item = PathBuf>) -> io::Result<PathBuf> {
        let usual = homes().into_iter().flat_map(|home| fs::read_dir(home.join(".ssh"))).flatten().flatten();
        let usual = usual.filter(|entry| entry.file_name().as_encoded_bytes().starts_with(b"id_"));
        let lines = named.chain(usual.map(|entry| entry.path())).map(|path| format!("{}\n", path.display()));
        fs::write(self.folder.join(KEY_LIST), String::from_iter(lines))?;
        Ok(self.folder.join(KEY_LIST))
    }

    /// Returns the words that take the place of ssh in an observed command.
    pub(crate) fn words(&self, real: &Path) -> io::Result<Vec<OsString>> {
        Ok(vec![std::env::current_exe()?.into(), VERB.into(), self.folder.clone().into(), real.into()])
    }

    /// Returns the file that another client than ssh opens in the place of a `known_hosts`, unless it can have that one. The
    /// client of a recorder writes to a copy, because it would add the recorder's key.
    pub(crate) fn known_hosts_for(&self, file: &Path, is_written: bool) -> io::Result<Option<PathBuf>> {
        let content = match host_keys::with_recorder_keys(&self.folder, file)? {
            None if is_written => fs::read(file).unwrap_or_default(),
            None => return Ok(None),
            Some(content) => content,
        };
        let copy = scratch::folder_until_exit()?.join(KNOWN_HOSTS);
        fs::write(&copy, content).map(|()| Some(copy))
    }

    /// Returns the replacements for a sandbox: a wrapper for each installed ssh, and for other clients a `known_hosts`
    /// that has our keys for the device.
    pub(crate) fn replacements(&self) -> io::Result<Vec<(PathBuf, PathBuf)>> {
        let mut replacements = Vec::new();
        for (number, installed) in
            BTreeSet::from_iter(installed().flat_map(fs::canonicalize)).into_iter().enumerate()
        {
            let (name, real) = (format!("ssh-{number}"), self.folder.join(format!("real-{number}")));
            fs::write(&real, "")?;
            stand_in::write_script(
                &self.folder,
                &name,
                &[VERB, &self.folder.to_string_lossy(), &real.to_string_lossy()],
            )?;
            replacements.extend([(installed.clone(), real), (self.folder.join(name), installed)]);
        }

        if self.has_host_network {
            return Ok(replacements);
        }
        replacements.extend(self.replace_keygen()?);

        let known_hosts = self.folder.join(KNOWN_HOSTS);
        fs::write(&known_hosts, "")?;
        let places = homes().into_iter().flat_map(|home| home.join(".ssh/known_hosts").canonicalize());
        replacements.extend(places.filter(|place| place.is_file()).map(|place| (known_hosts.clone(), place)));
        Ok(replacements)
    }

    /// `ssh-keygen -R` forgets the key of a host, which many scripts do before they log in. It cannot replace the mounted
    /// `known_hosts`, so the wrapper empties that file.
    fn replace_keygen(&self) -> io::Result<Vec<(PathBuf, PathBuf)>> {
        let Some(installed) = find_program("ssh-keygen").and_then(|path| path.canonicalize().ok()) else {
            return Ok(Vec::new());
        };
        let (wrapper, real) = (self.folder.join("keygen"), self.folder.join("real-keygen"));
        let quoted = shell_quote(&real.to_string_lossy());
        let folder = shell_quote(&self.folder.to_string_lossy());
        let forget = format!(
            "for file in {folder}/{KNOWN_HOSTS} {folder}/*/{}; do true >\"$file\"; done",
            host_keys::DEVICE_KEYS
        );
        fs::write(&real, "")?;
        fs::write(
            &wrapper,
            format!(
                "#!/bin/sh\nfor word; do [ \"${{word#-R}}\" = \"$word\" ] || {{ {forget}; exit 0; }} 2>/dev/null; done\nexec {quoted} \"$@\"\n"
            ),
        )?;
        fs::set_permissions(&wrapper, fs::Permissions::from_mode(0o755))?;
        Ok(vec![(installed.clone(), real), (wrapper, installed)])
    }

    /// Tells the wrappers which connections are for a device. All others stay as they are.
    pub(crate) fn name_targets(&self, devices: &[(Option<&str>, SocketAddr)]) -> io::Result<()> {
        let mut targets = String::new();
        for (name, address) in devices {
            let port = address.port();
            targets += &format!("{port} {}\n", address.ip());
            targets.extend(name.map(|name| format!("{port} {name}\n")));
        }
        fs::write(self.folder.join(TARGET), targets)
    }

    /// Tells the wrappers in a sandbox by which name and at which address the command finds each device.
    pub(crate) fn aim_at(&self, devices: &[(Option<&str>, SocketAddr)]) -> io::Result<()> {
        let mut known_hosts = String::new();
        for (number, (name, address)) in devices.iter().enumerate() {
            let folder = host_keys::device_folder(&self.folder, number);
            known_hosts += &host_keys::stand_in(&folder, own_host_keys(*name, *address)?);
        }
        if self.has_host_network {
            self.name_targets(devices)?;
        }
        fs::write(self.folder.join(KNOWN_HOSTS), known_hosts)
    }
}

/// Returns the programs that are called ssh, in the order of `PATH`. scp and sftp start the one in `/usr/bin`.
fn installed() -> impl Iterator<Item = PathBuf> {
    let folders = Vec::from_iter(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
    folders
        .into_iter()
        .chain(["/usr/bin".into()])
        .map(|folder| folder.join("ssh"))
        .filter(|path| is_program(path))
}

/// ssh takes the home from the password file, and libraries take it from `HOME`.
fn homes() -> BTreeSet<PathBuf> {
    let account = User::from_uid(geteuid()).ok().flatten().map(|user| user.dir);
    std::env::home_dir().into_iter().chain(account).collect()
}

/// Returns lines in the format of `known_hosts` (sshd(8)).
fn own_host_keys(name: Option<&str>, address: SocketAddr) -> io::Result<String> {
    let hosts = name.map(str::to_owned).into_iter().chain([address.ip().to_string()]);
    let patterns = Vec::from_iter(hosts.map(|host| format!("{host},[{host}]:{}", address.port()))).join(",");
    let mut text = String::new();
    for key in fencelab_link::ssh::keys() {
        text += &format!("{patterns} {}\n", key.public_key().to_openssh().map_err(io::Error::other)?);
    }
    Ok(text)
}

/// Becomes ssh if this program was started as its wrapper.
pub(crate) fn run_if_asked() -> Option<ExitCode> {
    let mut words = std::env::args_os().skip(1);
    words.next().filter(|verb| verb == VERB)?;
    let (folder, real) = (PathBuf::from(words.next()?), words.next()?);
    let mut arguments = Vec::from_iter(words);

    let key_list = File::options().append(true).open(folder.join(KEY_LIST)).ok();
    let target = fs::read_to_string(folder.join(TARGET)).ok();
    let settings =
        if key_list.is_some() || target.is_some() { settings(&real, &arguments) } else { String::new() };
    let mut ssh = Command::new(&real);
    if target.is_none_or(|target| is_for_target(&settings, &target)) {
        if let Some(list) = key_list {
            // Without the list, the recorder refuses the key and says what to do.
            let _ = add_keys(list, &settings);
        }
        let letters = make_control_sockets_private(&mut arguments, &folder);
        if letters.contains(&'O') && !letters.contains(&'S') {
            // `-O exit` is for a shared connection, and ssh has opened none.
            return Some(ExitCode::SUCCESS);
        }
        match host_keys::pass_on(&folder, &settings) {
            Ok(Some(file)) => ssh.arg(format!("-oUserKnownHostsFile=\"{}\"", file.display())),
            Ok(None) => ssh.args(TRUSTING_OPTIONS),
            Err(error) => {
                eprintln!(
                    "fencelab: ssh was not started, because the device's host key cannot be checked: {error}"
                );
                return Some(ExitCode::from(u8::MAX));
            }
        };
        ssh.args(OPTIONS)
            .args(values_of(&settings, "knownhostscommand").next().map(|_| WITHOUT_HOSTS_COMMAND));
    }
    eprintln!("fencelab: cannot run ssh: {}", ssh.arg0("ssh").args(arguments).exec());
    Some(ExitCode::from(u8::MAX))
}

/// Returns whether ssh itself connects to a device, by any of its names.
fn is_for_target(settings: &str, targets: &str) -> bool {
    let [port, host] = ["port", "hostname"].map(|name| values_of(settings, name).next().unwrap_or_default());
    let is_target = |host: &str| targets.lines().any(|it| it.eq_ignore_ascii_case(&format!("{port} {host}")));
    if values_of(settings, "proxyjump").next().is_some() {
        return false;
    }
    is_target(host)
        || (host, 0).to_socket_addrs().into_iter().flatten().any(|it| is_target(&it.ip().to_string()))
}

/// Asks ssh which settings result from its arguments and its files.
fn settings(real: &OsString, arguments: &[OsString]) -> String {
    let output = Command::new(real).arg("-G").args(arguments).stdin(Stdio::null()).output();
    output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default()
}

fn values_of<'a>(settings: &'a str, name: &'a str) -> impl Iterator<Item = &'a str> {
    settings.lines().filter_map(move |line| line.strip_prefix(name)?.strip_prefix(' '))
}

fn add_keys(mut list: File, settings: &str) -> io::Result<()> {
    let mut lines = String::new();
    for file in values_of(settings, "identityfile") {
        let paths = match file.strip_prefix("~/").or(file.strip_prefix("%d/")) {
            Some(rest) => Vec::from_iter(homes().into_iter().map(|home| home.join(rest))),
            None => vec![std::path::absolute(file)?],
        };
        lines.extend(paths.iter().map(|path| format!("{}\n", path.display())));
    }
    list.write_all(lines.as_bytes())
}

/// `-S PATH` overrides every option. Its socket moves into our folder, so that a script can still share the connections
/// that it opens itself, but no other. Returns the letters of all options that have a value.
fn make_control_sockets_private(arguments: &mut [OsString], folder: &Path) -> BTreeSet<char> {
    let private = |path: &str| {
        let mut hasher = DefaultHasher::new();
        path.hash(&mut hasher);
        if path == "none" {
            path.to_owned()
        } else {
            format!("{}/{:08x}", folder.display(), hasher.finish() as u32)
        }
    };

    let mut seen = BTreeSet::new();
    let mut has_destination = false;
    let mut words = arguments.iter_mut();
    while let Some(word) = words.next() {
        let text = word.to_string_lossy().into_owned();
        if text == "--" || has_destination && !text.starts_with('-') {
            // The remote command follows.
            break;
        }
        has_destination |= !text.starts_with('-');
        let Some(at) = text.find(|letter| VALUE_OPTIONS.contains(letter)).filter(|_| text.starts_with('-'))
        else {
            continue;
        };
        let (letters, attached) = text.split_at(at + 1);
        seen.extend(letters.chars().next_back());
        let next = if attached.is_empty() { words.next() } else { None };
        match next {
            _ if !letters.ends_with('S') => {}
            Some(value) => *value = private(&value.to_string_lossy()).into(),
            None => *word = format!("{letters}{}", private(attached)).into(),
        }
    }
    seen
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the positions of the words that are changed.
    fn changed(line: &str) -> Vec<usize> {
        let before = Vec::from_iter(line.split(' ').map(OsString::from));
        let mut after = before.clone();
        make_control_sockets_private(&mut after, Path::new("/private"));
        (0..before.len()).filter(|at| before[*at] != after[*at]).collect()
    }

    #[test]
    fn a_control_socket_is_moved_in_each_spelling() {
        assert_eq!(changed("-i key -S shared pdu off 3"), [3]);
        assert_eq!(changed("-qSshared pdu off 3"), [0]);
        assert_eq!(changed("pdu -MS shared off 3"), [2]);
    }

    #[test]
    fn values_and_the_remote_command_stay() {
        assert_eq!(changed("-l -S -oSendEnv=X -S none pdu power -S 3"), [0; 0]);
    }
}
