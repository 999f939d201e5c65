//! Passes the user's trust in a device on to the recorder, whose host key the recorded command sees.
//!
//! The command knows the recorder's key only if it knows a key for the device, and the recorder lets it through only if
//! the device has that key. If no key is known, the command decides as it always does: it asks, accepts or refuses.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::{fs, io};

use fencelab_recorder::known_hosts::{host_name, lines_about};
use fencelab_recorder::link::ClientTrust;

use super::{homes, values_of};

/// The file with the name of the device.
const DEVICE_NAME: &str = "device-name";
/// The file with its address and port.
const DEVICE_ADDRESS: &str = "device-address";
/// The file from which the recorder takes the device's keys.
pub(super) const DEVICE_KEYS: &str = "device-keys";
/// In a `known_hosts` that stands in for the user's, this precedes the user's own lines.
const USERS_LINE: &str = "#device ";
const SYSTEM_FILE: &str = "/etc/ssh/ssh_known_hosts";

/// Returns the folder for the notes about one of the devices of a wrapper.
pub(super) fn device_folder(wrapper: &Path, number: usize) -> PathBuf {
    wrapper.join(format!("device-{number}"))
}

/// Returns the folder of the device that a call of ssh is for. It is `None` in a replay.
fn folder_for(wrapper: &Path, host: &str, port: u16) -> io::Result<Option<PathBuf>> {
    let mut folders =
        Vec::from_iter((0..).map(|number| device_folder(wrapper, number)).take_while(|it| it.is_dir()));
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
    let names = [host_name(name.unwrap_or(&ip), address.port())];
    fs::write(folder.join(DEVICE_NAME), &names[0])?;
    fs::write(folder.join(DEVICE_ADDRESS), address.to_string())?;

    let files = homes().into_iter().map(|home| home.join(".ssh/known_hosts")).chain([SYSTEM_FILE.into()]);
    let own_keys = own_keys()?;
    // An agent that has accepted the recorder's key may have stored it under the device's name.
    let lines = files.flat_map(|file| read(&file, &names)).filter(|line| !has_any(line, &own_keys));
    fs::write(folder.join(DEVICE_KEYS), Vec::from_iter(lines).join("\n"))?;
    Ok(folder.join(DEVICE_KEYS))
}

/// Returns what stands in for the user's `known_hosts`. `own` are the lines with the recorder's keys.
pub(super) fn stand_in(folder: &Path, own: String) -> String {
    let Ok(lines) = fs::read_to_string(folder.join(DEVICE_KEYS)) else { return own };
    let mut text = if lines.lines().any(is_trusting) { own } else { String::new() };
    text.extend(lines.lines().map(|line| format!("{USERS_LINE}{line}\n")));
    text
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
    let names = match value("hostkeyalias") {
        Some(alias) => vec![alias.to_lowercase()],
        // This is `{host}`.
        None if host.parse().is_ok_and(|address: IpAddr| address.is_loopback()) => vec![device_name],
        None => vec![host_name(host, port)],
    };

    let own_keys = own_keys()?;
    let started = folder.join(DEVICE_NAME).metadata()?.modified()?;
    let (mut lines, mut is_known) = (Vec::new(), false);
    for file in ["userknownhostsfile", "globalknownhostsfile"].into_iter().flat_map(value).flat_map(paths) {
        let found = read(&file, &names);
        is_known |= found.iter().any(|line| is_trusting(line));
        // A script may have just fetched the recorder's key with ssh-keyscan.
        let is_new = file.metadata().and_then(|it| it.modified()).is_ok_and(|time| time >= started);
        lines.extend(found.into_iter().filter(|line| !(is_new && has_any(line, &own_keys))));
    }
    if matches!(value("stricthostkeychecking"), Some("false" | "no" | "off")) {
        lines.push(ClientTrust::LENIENT.to_owned());
    }

    // The recorder may be reading the file for a parallel call.
    let own_file = folder.join(format!("known-hosts-{}", std::process::id()));
    fs::write(&own_file, lines.join("\n"))?;
    fs::rename(&own_file, folder.join(DEVICE_KEYS))?;
    let trusted = own_keys.iter().filter(|_| is_known);
    fs::write(&own_file, String::from_iter(trusted.map(|key| format!("* {key}\n"))))?;
    Ok(Some(own_file))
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

fn read(file: &Path, names: &[String]) -> Vec<String> {
    let text = String::from_utf8_lossy(&fs::read(file).unwrap_or_default()).replace(USERS_LINE, "");
    lines_about(&text, names).map(str::to_owned).collect()
}

fn is_trusting(line: &str) -> bool {
    !line.starts_with("@revoked")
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
