//! Passes the user's trust in a device on to the recorder, whose host key the recorded command sees.
//!
//! The command knows the recorder's key only if it knows a key for the device, and the recorder lets it through only if
//! the device has that key. If no key is known, the command decides as it always does: it asks, accepts or refuses.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::{fs, io};

use fencelab_recorder::link::ClientTrust;

use super::known_hosts::{USERS_LINE, command_lines, file_lines, host_name, is_trusting};
use super::{homes, values_of};

/// The file with the name of the device.
const DEVICE_NAME: &str = "device-name";
/// The file with its address and port.
const DEVICE_ADDRESS: &str = "device-address";
/// The file from which the recorder takes the device's keys.
pub(super) const DEVICE_KEYS: &str = "device-keys";
const SYSTEM_FILE: &str = "/etc/ssh/ssh_known_hosts";
/// The comment of the lines with the recorder's keys that a client finds before the user's own.
const OWN_LINE: &str = "fencelab-recorder";

/// Returns the folder for the notes about one of the devices of a wrapper.
pub(super) fn device_folder(wrapper: &Path, number: usize) -> PathBuf {
    wrapper.join(format!("device-{number}"))
}

fn device_folders(wrapper: &Path) -> impl Iterator<Item = PathBuf> {
    (0..).map(|number| device_folder(wrapper, number)).take_while(|folder| folder.is_dir())
}

/// Returns the folder of the device that a call of ssh is for. It is `None` in a replay.
fn folder_for(wrapper: &Path, host: &str, port: u16) -> io::Result<Option<PathBuf>> {
    let mut folders = Vec::from_iter(device_folders(wrapper));
    if folders.len() > 1 && !host.is_empty() {
        let addresses = Vec::from_iter((host, port).to_socket_addrs()?.map(|address| address.to_string()));
        folders.retain(|it| {
            fs::read_to_string(it.join(DEVICE_ADDRESS)).is_ok_and(|own| addresses.contains(&own))
        });
        if folders.is_empty() {
            return Err(io::Error::other(format!("no --device names {host}")));
        }
    }
    Ok(folders.into_iter().next())
}

/// Notes the keys that the usual files have for a device, and returns the path of that note.
pub(crate) fn note_device(folder: &Path, name: Option<&str>, address: SocketAddr) -> io::Result<PathBuf> {
    let ip = address.ip().to_string();
    let name = host_name(name.unwrap_or(&ip), address.port());
    fs::write(folder.join(DEVICE_NAME), &name)?;
    fs::write(folder.join(DEVICE_ADDRESS), address.to_string())?;

    let files = homes().into_iter().map(|home| home.join(".ssh/known_hosts")).chain([SYSTEM_FILE.into()]);
    let own_keys = own_keys()?;
    let mut lines = Vec::new();
    for file in files {
        lines.extend(file_lines(&file, &name, folder)?);
    }
    // An agent that has accepted the recorder's key may have stored it under the device's name.
    lines.retain(|line| !has_any(line, &own_keys));
    fs::write(folder.join(DEVICE_KEYS), lines.join("\n"))?;
    Ok(folder.join(DEVICE_KEYS))
}

/// Returns what stands in for the user's `known_hosts`. `own` are the lines with the recorder's keys.
pub(super) fn stand_in(folder: &Path, own: String) -> String {
    let Ok(lines) = fs::read_to_string(folder.join(DEVICE_KEYS)) else { return own };
    let mut text = if lines.lines().any(is_trusting) { own } else { String::new() };
    text.extend(lines.lines().map(|line| format!("{USERS_LINE}{line}\n")));
    text
}

/// Returns a copy of a `known_hosts` for another client than ssh, or `None` if the file knows none of the devices. The copy
/// begins with the recorder's keys for each device that the file knows, and the recorder checks that device instead.
pub(super) fn with_recorder_keys(wrapper: &Path, file: &Path) -> io::Result<Option<Vec<u8>>> {
    let mut text = String::new();
    for folder in device_folders(wrapper) {
        let name = fs::read_to_string(folder.join(DEVICE_NAME))?;
        let lines = file_lines(file, &name, &folder)?;
        if lines.iter().any(|line| is_trusting(line)) {
            fencelab_base::atomic::write(&folder.join(DEVICE_KEYS), lines.join("\n").as_bytes())?;
            text.extend(own_keys()?.iter().map(|key| format!("{name} {key} {OWN_LINE}\n")));
        }
    }
    if text.is_empty() {
        return Ok(None);
    }
    Ok(Some([text.into_bytes(), fs::read(file)?].concat()))
}

/// Removes the lines of [`with_recorder_keys`] from a file, into which a tool such as `sed -i` may have copied them.
pub(crate) fn remove_recorder_keys(file: &Path) -> io::Result<()> {
    let Ok(text) = fs::read(file) else { return Ok(()) };
    let lines = text.split_inclusive(|byte| *byte == b'\n');
    let kept =
        Vec::from_iter(lines.filter(|line| !line.trim_ascii_end().ends_with(OWN_LINE.as_bytes()))).concat();
    if kept == text { Ok(()) } else { fencelab_base::atomic::write(file, &kept) }
}

/// Tells the recorder which keys one call of ssh knows for the device. `settings` are the output of `ssh -G`.
///
/// Returns the file in which that call is to look the recorder up, or `None` in a replay.
pub(super) fn pass_on(wrapper: &Path, settings: &str) -> io::Result<Option<PathBuf>> {
    let value = |name| values_of(settings, name).next();
    // Without settings, as for `ssh -V`, the call knows no host.
    let host = value("hostname").unwrap_or_default();
    let port = value("port").and_then(|port| port.parse().ok()).unwrap_or(22);
    let Some(folder) = folder_for(wrapper, host, port)? else { return Ok(None) };
    let device_name = fs::read_to_string(folder.join(DEVICE_NAME))?;
    let name = match value("hostkeyalias") {
        Some(alias) => alias.to_lowercase(),
        // This is `{host}`.
        None if host.parse().is_ok_and(|address: IpAddr| address.is_loopback()) => device_name,
        None => host_name(host, port),
    };

    let own_keys = own_keys()?;
    let started = folder.join(DEVICE_NAME).metadata()?.modified()?;
    let mut lines = command_lines(settings, &name, &folder)?;
    let mut is_known = lines.iter().any(|line| is_trusting(line));
    for file in ["userknownhostsfile", "globalknownhostsfile"].into_iter().flat_map(value).flat_map(paths) {
        let found = file_lines(&file, &name, &folder)?;
        is_known |= found.iter().any(|line| is_trusting(line));
        // A script may have just fetched the recorder's key with ssh-keyscan.
        let is_new = file.metadata().and_then(|it| it.modified()).is_ok_and(|time| time >= started);
        lines.extend(found.into_iter().filter(|line| !(is_new && has_any(line, &own_keys))));
    }
    if matches!(value("stricthostkeychecking"), Some("false" | "no" | "off")) {
        lines.push(ClientTrust::LENIENT.to_owned());
    }

    let users_files = value("userknownhostsfile").unwrap_or_default();
    let prefix =
        format!("known-hosts-{:x}-", BuildHasherDefault::<DefaultHasher>::new().hash_one(users_files));
    is_known |= users_files != "/dev/null" && has_accepted_recorder(&folder, &prefix)?;
    let own_file = folder.join(format!("{prefix}{}", std::process::id()));
    // The recorder may be reading the file for a parallel call.
    fs::write(&own_file, lines.join("\n"))?;
    fs::rename(&own_file, folder.join(DEVICE_KEYS))?;
    let trusted = own_keys.iter().filter(|_| is_known);
    fs::write(&own_file, String::from_iter(trusted.map(|key| format!("* {key}\n"))))?;
    Ok(Some(own_file))
}

/// Returns whether an earlier call with the same `known_hosts` has accepted the recorder's key, as `accept-new` does.
fn has_accepted_recorder(folder: &Path, prefix: &str) -> io::Result<bool> {
    let own_keys = own_keys()?;
    let files =
        fs::read_dir(folder)?.flatten().filter(|it| it.file_name().to_string_lossy().starts_with(prefix));
    Ok(files
        .flat_map(|file| fs::read_to_string(file.path()))
        .any(|text| text.lines().any(|line| !line.starts_with("* ") && has_any(line, &own_keys))))
}

/// Returns the files of a setting. ssh prints them without quotes, so the whole text may be one path too.
fn paths(list: &str) -> Vec<PathBuf> {
    let words = list.split(' ').chain(list.contains(' ').then_some(list));
    let expand = |word: &str| match word.strip_prefix("~/") {
        Some(rest) => Vec::from_iter(homes().into_iter().map(|home| home.join(rest))),
        None => vec![word.into()],
    };
    words.flat_map(expand).collect()
}

/// Returns the recorder's keys, each as its type and its base64.
fn own_keys() -> io::Result<Vec<String>> {
    let texts = fencelab_link::ssh::keys().into_iter().map(|key| key.public_key().to_openssh());
    texts
        .map(|text| Ok(Vec::from_iter(text.map_err(io::Error::other)?.split(' ').take(2)).join(" ")))
        .collect()
}

fn has_any(line: &str, keys: &[String]) -> bool {
    keys.iter().any(|key| line.contains(key))
}
