//! Chooses the rules of Landlock that stand in for the mounts of a sandbox.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::restriction::writable_folder;
use crate::sandbox::kernel_rules::FileRules;
use crate::sandbox::reach::DEVICES;
use crate::sandbox::{FileReach, Reach, channels, secrets};

/// The folders through which the kernel switches pins and restarts the machine. They stay readable.
const KERNEL_FOLDERS: [&str; 2] = ["/proc", "/sys"];

pub(super) fn for_reach(reach: &Reach) -> io::Result<FileRules> {
    let mut rules = FileRules { may_signal: reach.may_signal(), ..FileRules::default() };
    let layout = reach.layout();
    let hidden = layout.map(|layout| layout.secrets()).unwrap_or_default();
    let visible = layout.iter().flat_map(|layout| layout.visible.iter().cloned());

    // The supervisor decides which of the terminals a program may open.
    rules.writable.extend(DEVICES.into_iter().chain(["/dev/ptmx", "/dev/pts"]).map(Into::into));
    rules.writable.extend(reach.allowed_paths().into_iter().map(Into::into));
    rules.writable.extend(reach.writable_paths().into_iter().map(Into::into));
    if layout.is_some_and(|layout| layout.is_restricted()) {
        for path in visible.chain(secrets::system_folders()).flat_map(fs::canonicalize) {
            if path.parent().is_some() {
                allow(&path, &hidden, (&mut rules.readable, &mut rules.listed));
            }
        }
        rules.writable.push(writable_folder()?.into());
        return Ok(rules);
    }

    rules.listed.push("/".into());
    rules.readable.extend(KERNEL_FOLDERS.map(Into::into));
    rules
        .readable
        .extend(visible.filter(|path| !hidden.iter().any(|it| it.starts_with(path))).map(Into::into));
    rules.writable.extend(channels::own_folder().map(Into::into).into_iter().chain(["/dev/shm".into()]));
    let granted =
        if matches!(reach.files, FileReach::Private) { &mut rules.readable } else { &mut rules.writable };
    for entry in fs::read_dir("/")?.flatten() {
        if !KERNEL_FOLDERS.into_iter().chain(["/dev"]).any(|name| entry.path() == Path::new(name)) {
            allow(&entry.path(), &hidden, (granted, &mut rules.listed));
        }
    }
    Ok(rules)
}

/// A rule holds for all that is below its path, so a folder with secrets is allowed entry by entry.
fn allow(
    path: &Path,
    hidden: &BTreeSet<PathBuf>,
    (granted, listed): (&mut Vec<OsString>, &mut Vec<OsString>),
) {
    if hidden.contains(path) || path.is_symlink() {
        return;
    }
    if !hidden.iter().any(|secret| secret.starts_with(path)) {
        return granted.push(path.into());
    }
    listed.push(path.into());
    for entry in fs::read_dir(path).into_iter().flatten().flatten() {
        allow(&entry.path(), hidden, (granted, listed));
    }
}
