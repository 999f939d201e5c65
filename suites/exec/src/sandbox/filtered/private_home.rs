//! Gives a command whose files are read-only a home in which its tools can keep their state, such as `~/.wget-hsts`.
//!
//! The private home begins as a folder of links to the entries of the real one. Just before the command changes a hidden
//! entry, a copy takes the place of the link. The other entries stay read-only, because a script may also know them by
//! their real paths, and would not find its changes there.
//!
//! The current folder gets such a copy too, in which all entries can be changed.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::unistd::{User, geteuid};
use rustix::fs::{CWD, RenameFlags, renameat_with};

/// The size up to which a file is copied. A larger one stays read-only.
const COPY_BYTES: u64 = 16 << 20;
/// The most entries of a folder on the way to the current one. Each run would have to link all of them.
const ENTRY_LIMIT: usize = 2000;
/// The number of folders above the current one that its copy shows, for paths such as `../lib.sh`.
const PARENTS: usize = 3;

#[derive(Clone, Debug)]
pub(super) struct PrivateHome {
    real: PathBuf,
    /// The folder that the command takes for its home.
    pub(super) view: PathBuf,
}

/// The two homes of a user, which usually are the same.
#[derive(Debug, Default)]
pub(super) struct PrivateHomes {
    pub(super) of_variable: Option<PrivateHome>,
    /// The one in the password file, which ssh uses.
    pub(super) of_account: Option<PrivateHome>,
    pub(super) of_current: Option<PrivateHome>,
    /// The real paths whose changes are kept, so that their links must stay.
    writable: Vec<PathBuf>,
}

impl PrivateHomes {
    /// Creates them in the folder of a sandbox.
    pub(super) fn create(folder: &Path, writable: Vec<PathBuf>) -> io::Result<Self> {
        let variable = std::env::var_os("HOME").map(PathBuf::from).filter(|home| home.is_absolute());
        let of_variable = variable.map(|real| PrivateHome::create(real, folder.join("home"))).transpose()?;
        let of_account = match User::from_uid(geteuid()).ok().flatten().map(|user| user.dir) {
            Some(real) if of_variable.as_ref().is_some_and(|home| home.real == real) => of_variable.clone(),
            Some(real) => Some(PrivateHome::create(real, folder.join("account"))?),
            None => None,
        };
        let current =
            std::env::current_dir().ok().filter(|it| !writable.iter().any(|path| it.starts_with(path)));
        let of_current = current.and_then(|real| PrivateHome::of_current(real, folder.join("current")));
        Ok(Self { of_variable, of_account, of_current, writable })
    }

    /// Returns the real path for a path in a private home, if that is neither hidden nor below a hidden folder.
    pub(super) fn read_only_original(&self, path: &Path) -> Option<PathBuf> {
        self.find_original(path).and_then(|(original, is_hidden)| (!is_hidden).then_some(original))
    }

    /// Replaces a link by a copy, if it leads to a hidden file or folder of the real home. The folders above `link` must
    /// have their real paths.
    pub(super) fn replace_link(&self, link: &Path) -> io::Result<()> {
        let Some((original, true)) = self.find_original(link) else { return Ok(()) };
        if fs::read_link(link)? != original || self.writable.iter().any(|path| original.starts_with(path)) {
            return Ok(());
        }

        let (metadata, copy) = (original.metadata()?, link.with_file_name(".fencelab-copy"));
        if metadata.is_dir() {
            link_entries(&original, &copy)?;
            fs::set_permissions(&copy, metadata.permissions())?;
        } else if metadata.is_file() && metadata.len() <= COPY_BYTES {
            fs::copy(&original, &copy)?;
        } else {
            return Ok(());
        }
        // Another process of the command may be looking at the entry.
        renameat_with(CWD, &copy, CWD, link, RenameFlags::EXCHANGE)?;
        fs::remove_file(copy)
    }

    /// Returns the real path for a path in a private home, and whether a copy may take its place.
    fn find_original(&self, path: &Path) -> Option<(PathBuf, bool)> {
        if let Some(current) = &self.of_current
            && let Ok(below) = path.strip_prefix(&current.view)
        {
            return Some((current.real.join(below), true));
        }
        self.of_variable.iter().chain(&self.of_account).find_map(|home| {
            let below = path.strip_prefix(&home.view).ok()?;
            Some((home.real.join(below), below.iter().next()?.as_encoded_bytes().starts_with(b".")))
        })
    }
}

impl PrivateHome {
    /// Returns `None` if the current folder is too large, or cannot be read. It then stays read-only.
    fn of_current(real: PathBuf, mut view: PathBuf) -> Option<Self> {
        let is_small =
            |folder: &&Path| fs::read_dir(folder).is_ok_and(|it| it.take(ENTRY_LIMIT).count() < ENTRY_LIMIT);
        let mut folders = Vec::from_iter(real.ancestors().take(PARENTS + 1).take_while(is_small));
        link_entries(folders.pop()?, &view).ok()?;
        for folder in folders.into_iter().rev() {
            view.push(folder.file_name()?);
            fs::remove_file(&view).and_then(|()| link_entries(folder, &view)).ok()?;
        }
        Some(Self { real, view })
    }

    fn create(real: PathBuf, view: PathBuf) -> io::Result<Self> {
        // An account such as `nobody` has no home, and a container may inherit one that is closed to its user.
        if fs::read_dir(&real).is_ok() { link_entries(&real, &view) } else { fs::create_dir(&view) }?;
        Ok(Self { real, view })
    }
}

/// Creates a folder with a link to each entry of another.
fn link_entries(original: &Path, copy: &Path) -> io::Result<()> {
    let entries = fs::read_dir(original)?.collect::<io::Result<Vec<_>>>()?;
    fs::create_dir(copy)?;
    entries.iter().try_for_each(|entry| symlink(entry.path(), copy.join(entry.file_name())))
}
