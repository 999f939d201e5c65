//! Decides which files a restricted agent must not see.
//!
//! Outside of the folders of the system, the agent sees only what it needs. Within that, a file counts as a secret if its
//! name begins with a dot or if it was made unreadable for other users.

use std::collections::BTreeSet;
use std::fs::{self, Metadata};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use nix::unistd::{User, geteuid};

use super::channels::is_channel;
use super::walk::walk;

/// The folders at the top of the file system that stay visible.
const SYSTEM_FOLDERS: [&str; 14] = [
    "bin", "etc", "gnu", "lib", "lib32", "lib64", "libx32", "nix", "opt", "proc", "sbin", "snap", "sys",
    "usr",
];
/// The folders among them that hold settings, and so perhaps keys.
const SETTINGS: [&str; 2] = ["/etc", "/usr/local/etc"];
/// The number of folders that are searched for secrets below each visible path.
const FOLDER_LIMIT: usize = 2000;

/// The permissions to read that the user's new files have for the group and for others.
static USUAL_READERS: LazyLock<u32> = LazyLock::new(|| {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask =
        status.lines().find_map(|line| u32::from_str_radix(line.strip_prefix("Umask:")?.trim(), 8).ok());
    0o044 & !mask.unwrap_or_default()
});

/// Returns the real paths of the user's homes. A system account has a folder of the system as its home, which must stay.
pub(crate) fn homes() -> Vec<PathBuf> {
    let account = User::from_uid(geteuid()).ok().flatten().map(|user| user.dir);
    let homes = std::env::var_os("HOME").map(PathBuf::from).into_iter().chain(account);
    let is_of_system =
        |home: &PathBuf| ["/", "/bin", "/usr/bin", "/usr/sbin"].map(Path::new).contains(&&**home);
    homes.filter_map(|home| home.canonicalize().ok()).filter(|home| !is_of_system(home)).collect()
}

/// Returns the folders at the top of the file system that belong to the system.
pub(super) fn system_folders() -> impl Iterator<Item = PathBuf> {
    SYSTEM_FOLDERS.into_iter().map(|name| Path::new("/").join(name))
}

/// Returns the real paths of what must be hidden from an agent that sees `visible`, and has `searched` as its own paths.
pub(super) fn find(searched: &BTreeSet<PathBuf>, visible: &BTreeSet<PathBuf>) -> BTreeSet<PathBuf> {
    let visible = BTreeSet::from_iter(visible.iter().flat_map(fs::canonicalize));
    let homes = homes();
    let mut hidden = BTreeSet::new();
    let mut search = |root: &Path, is_secret: &dyn Fn(&Path, &Metadata) -> bool| {
        walk(root, FOLDER_LIMIT, |entry| {
            let (path, Ok(metadata)) = (entry.path(), entry.metadata()) else { return false };
            if visible.contains(&path) || homes.contains(&path) || metadata.is_symlink() {
                return false;
            }
            let is_hidden = is_channel(metadata.file_type()) || is_secret(&path, &metadata);
            hidden.extend(is_hidden.then_some(path));
            !is_hidden
        });
    };

    for root in SETTINGS {
        search(Path::new(root), &|_, metadata| metadata.permissions().mode() & 0o004 == 0);
    }
    for root in searched.iter().flat_map(fs::canonicalize) {
        let is_of_system = root.parent().is_none() || system_folders().any(|folder| root.starts_with(folder));
        if (!is_of_system || root.starts_with("/opt")) && !homes.contains(&root) {
            search(&root, &is_users_secret);
        }
    }

    let top = fs::read_dir("/").into_iter().flatten().flatten();
    for path in top.filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink())).map(|it| it.path())
    {
        if !visible.contains(&path) && !system_folders().any(|folder| folder == path) {
            hidden.insert(path);
        }
    }
    hidden.extend(homes);
    hidden
}

/// Returns whether a path in a stored call may be shown. `own_folders` are those in which the user keeps the agent and
/// its device. A file of settings there may be private, because the agent was recorded with it.
pub(crate) fn may_show(path: &Path, own_folders: &[PathBuf], homes: &[PathBuf]) -> bool {
    let Ok(path) = path.canonicalize() else { return false };
    let is_regular = path.is_file() || path.is_dir();
    if !is_regular || homes.contains(&path) || ["/dev", "/run"].iter().any(|folder| path.starts_with(folder))
    {
        return false;
    }
    if path.ends_with("site-packages") || own_folders.contains(&path) {
        return true;
    }

    // The innermost of the folders around the path decides.
    let mut parts = Vec::new();
    for part in path.ancestors() {
        if homes.iter().any(|home| home == part) {
            return !parts.into_iter().any(is_secret_path);
        }
        if part.parent().is_some() && own_folders.iter().any(|own| own == part) {
            return !parts.into_iter().any(has_dot);
        }
        parts.push(part);
    }
    let is_at_top = path.parent().is_none_or(|parent| parent.parent().is_none());
    !is_at_top
        && !is_secret_path(&path)
        && path.metadata().is_ok_and(|it| it.permissions().mode() & 0o004 != 0)
}

pub(crate) fn is_secret_path(path: &Path) -> bool {
    path.metadata().is_ok_and(|metadata| is_users_secret(path, &metadata))
}

fn is_users_secret(path: &Path, metadata: &Metadata) -> bool {
    let mode = metadata.permissions().mode();
    let is_program = metadata.is_file() && mode & 0o100 != 0;
    has_dot(path) || !is_program && *USUAL_READERS != 0 && mode & *USUAL_READERS == 0
}

fn has_dot(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_call_cannot_name_the_users_secrets() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().canonicalize().unwrap().join(name);
        for name in ["home/.ssh", "home/lib", "home/project/.git", "home/project/lib"] {
            fs::create_dir_all(path(name)).unwrap();
        }
        for name in ["home/.ssh/key", "home/project/pdu.conf"] {
            fs::write(path(name), "").unwrap();
            fs::set_permissions(path(name), fs::Permissions::from_mode(0o600)).unwrap();
        }
        std::os::unix::fs::symlink(path("home/.ssh"), path("home/project/link")).unwrap();
        let may_show = |name: &str| may_show(&path(name), &[path("home/project")], &[path("home")]);

        for name in ["home/lib", "home/project", "home/project/lib", "home/project/pdu.conf"] {
            assert!(may_show(name), "{name}");
        }
        for name in
            ["home", "home/.ssh", "home/.ssh/key", "home/project/.git", "home/project/link", "/dev/null", "/"]
        {
            assert!(!may_show(name), "{name}");
        }
    }
}
