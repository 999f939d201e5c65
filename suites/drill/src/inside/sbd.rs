//! Prepares a node for sbd, which resets the machine that it runs on.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::thread;

/// The library of `preload/sbd.rs`. It is empty on a system for which that is not written.
pub(crate) const SBD_LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/sbd.so"));
const LIBRARY_PATH: &str = "/run/drill/sbd.so";
const SYSLOG: &str = "/var/log/messages";

/// Installs the stand-ins for sbd's hardware in the present root. It fails if any real hardware is in sight.
pub(super) fn prepare(node: &str) -> io::Result<()> {
    if let Some(path) = find_real_hardware(Path::new("/"))? {
        return Err(io::Error::other(format!("sbd is not started, because the node has {}", path.display())));
    }
    fs::write(LIBRARY_PATH, SBD_LIBRARY)?;
    fs::write("/etc/ld.so.preload", LIBRARY_PATH)?;

    // sbd has no other log.
    let socket = UnixDatagram::bind("/dev/log")?;
    let log = File::options().create(true).append(true).open(SYSLOG)?;
    let node = node.to_owned();
    thread::spawn(move || copy_syslog(&socket, log, &node));
    Ok(())
}

/// Returns a path through which a program could reach a real disk, watchdog or SysRq. It only looks.
fn find_real_hardware(root: &Path) -> io::Result<Option<PathBuf>> {
    if let Some(entry) = fs::read_dir(root.join("sys"))?.next() {
        return Ok(Some(entry?.path()));
    }

    let trigger = root.join("proc/sysrq-trigger");
    if trigger.try_exists()? && fs::metadata(&trigger)?.rdev() != fs::metadata("/dev/null")?.rdev() {
        return Ok(Some(trigger));
    }
    find_device(&root.join("dev"))
}

fn find_device(folder: &Path) -> io::Result<Option<PathBuf>> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        // The entry of a folder does not show what is mounted on it.
        let kind = fs::symlink_metadata(&path)?.file_type();
        let is_watchdog = path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("watchdog"));
        if kind.is_block_device() || is_watchdog {
            return Ok(Some(path));
        }
        if kind.is_dir()
            && let Some(found) = find_device(&path)?
        {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

/// Writes each message as a syslog daemon would: without its priority, and with the host after its time.
fn copy_syslog(socket: &UnixDatagram, mut log: File, node: &str) {
    const TIME_LENGTH: usize = "Jan  1 00:00:00 ".len();
    let mut buffer = [0; 4096];
    while let Ok(size) = socket.recv(&mut buffer) {
        let message = String::from_utf8_lossy(&buffer[..size]);
        let message = message.split_once('>').map_or(&*message, |(_, rest)| rest);
        let (time, text) = message.split_at_checked(TIME_LENGTH).unwrap_or(("", message));
        // sbd would hang if a full disk made us stop reading.
        let _ = writeln!(log, "{time}{node} {}", text.trim_end());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_watchdog_a_sysrq_file_and_anything_in_sys_are_seen() {
        for file in ["dev/watchdog0", "dev/misc/watchdog", "proc/sysrq-trigger", "sys/power"] {
            let root = tempfile::tempdir().unwrap();
            for folder in ["dev/misc", "proc", "sys"] {
                fs::create_dir_all(root.path().join(folder)).unwrap();
            }
            assert_eq!(find_real_hardware(root.path()).unwrap(), None);

            fs::write(root.path().join(file), "").unwrap();
            assert_eq!(find_real_hardware(root.path()).unwrap(), Some(root.path().join(file)));
        }
    }
}
