//! Plans the file system of a sandbox. Empty folders cover what is hidden, and what a program needs is mounted into them.
//!
//! The covers are ordinary folders of this process, which therefore can fill and clear them from outside.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::os::unix::fs::{FileTypeExt, symlink};
use std::path::{Component, Path, PathBuf};

use super::mount_step::MountStep;
use crate::restriction::writable_folder;
use crate::sandbox::reach::{AUTHORITY_FILE, DEVICES, HOSTS_FILE};
use crate::sandbox::{Reach, SandboxError, SandboxLayout, channels};
use crate::trust;

/// The certificate of the lab's authority, as the agent sees it.
pub(in crate::sandbox) const AUTHORITY: &str = "/run/fencelab/authority.pem";
/// The folders that are always covered. In the sandbox the agent is root, whose home it finds in the password file.
const HIDDEN_FOLDERS: [&str; 6] = ["/dev", "/run", "/var/run", "/root", "/etc/openstack", SSH_SETTINGS];
/// The folders that a cluster node has from its start, and in which agents keep their locks.
const RUN_FOLDERS: [&str; 3] = ["/run/lock/subsys", "/run/cluster", "/run/heartbeat/rsctmp"];
/// ssh refuses these files if their owner is unknown, as the real root is in a sandbox.
const SSH_SETTINGS: &str = "/etc/ssh/ssh_config.d";
/// The files that are empty inside: credentials for all users, and the switch that restarts the machine.
const HIDDEN_FILES: [&str; 3] = ["/etc/boto.cfg", "/etc/ovh.conf", "/proc/sysrq-trigger"];
/// The usual links in `/dev`, with their targets.
const DEVICE_LINKS: [(&str, &str); 5] = [
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stdin", "/proc/self/fd/0"),
    ("/dev/stdout", "/proc/self/fd/1"),
    ("/dev/stderr", "/proc/self/fd/2"),
    ("/dev/ptmx", "pts/ptmx"),
];
/// The folder of pseudo-terminals.
const TERMINALS: &str = "/dev/pts";
/// The folders and links that agents expect below `/var`, which a restricted agent does not see.
const VAR_FOLDERS: [&str; 2] = ["/var/log", "/var/tmp"];
const VAR_LINKS: [(&str, &str); 2] = [("/var/lock", "/run/lock"), ("/var/run", "/run")];
/// The number of symbolic links that the kernel follows in one path.
const LINK_LIMIT: usize = 40;

/// The covers of one sandbox.
#[derive(Debug)]
pub(in crate::sandbox) struct MountPlan {
    /// The folder of the sandbox. Paths in `steps` are relative to it, because it may get covered itself.
    folder: PathBuf,
    /// Each hidden folder with its cover. One may lie inside another, in a folder that is shown there.
    covers: BTreeMap<PathBuf, PathBuf>,
    /// The paths that are mounted into the covers.
    shown: Vec<PathBuf>,
    /// What the covers hold before any case.
    kept: BTreeSet<PathBuf>,
    steps: Vec<MountStep>,
}

impl MountPlan {
    /// Plans the file system for a reach.
    pub(super) fn new(folder: &Path, reach: &Reach) -> Result<Self, SandboxError> {
        let secrets = reach.layout().map(SandboxLayout::secrets).unwrap_or_default();
        let mut plan = match reach.layout() {
            Some(layout) => Self::with_hidden_folders(folder, layout, &secrets)?,
            None => Self::with_covers(folder, [PathBuf::from("/dev")])?,
        };
        plan.add_devices()?;
        if !reach.bundles.is_empty() {
            plan.add_authority(reach)?;
        }
        if reach.has_own_hosts() {
            plan.steps
                .push(MountStep::Bind(HOSTS_FILE.into(), Path::new("/etc/hosts").canonicalize()?.into()));
        }

        // The covers are filled while the real folders can still be seen.
        let allowed = reach.allowed_paths();
        let mut visible = allowed.clone();
        if let Some(layout) = reach.layout() {
            plan.add_node_files(layout)?;
            visible.extend(layout.visible.iter().cloned());
        } else {
            plan.protect_kernel_files()?;
            visible.insert("/dev/shm".into());
        }
        plan.add_visible(&visible)?;
        for (file, place) in &reach.replacements {
            plan.bind(file, place)?;
        }
        plan.mount_covers()?;

        let channels = (!reach.has_all_sockets).then(channels::of_machine).into_iter().flatten();
        let closed = channels.filter(|channel| !allowed.iter().any(|path| channel.starts_with(path)));
        let hidden = secrets.iter().filter(|path| !path.is_dir()).chain(closed);
        plan.steps.extend(hidden.map(|path| MountStep::Hide(path.into())));
        Ok(plan)
    }

    /// Makes an empty cover in `folder` for each hidden folder.
    fn with_covers(folder: &Path, hidden: impl IntoIterator<Item = PathBuf>) -> io::Result<Self> {
        let covers =
            BTreeMap::from_iter(hidden.into_iter().zip((0..).map(|it| format!("cover-{it}").into())));
        covers.values().try_for_each(|cover| fs::create_dir(folder.join(cover)))?;
        Ok(Self {
            folder: folder.to_owned(),
            covers,
            shown: Vec::new(),
            kept: BTreeSet::new(),
            steps: Vec::new(),
        })
    }

    fn with_hidden_folders(
        folder: &Path,
        layout: &SandboxLayout,
        secrets: &BTreeSet<PathBuf>,
    ) -> io::Result<Self> {
        let usual = HIDDEN_FOLDERS.into_iter().chain(layout.has_own_disks.then_some("/sys/block"));
        let hidden = usual.flat_map(fs::canonicalize).chain(secrets.iter().cloned());
        let mut plan = Self::with_covers(folder, BTreeSet::from_iter(hidden.filter(|path| path.is_dir())))?;

        if layout.is_restricted() {
            // A later mount inherits from its source whether it is writable.
            plan.protect_kernel_files()?;
            plan.steps.push(MountStep::ReadOnly("/".into()));
            let writable = plan.covers.values().cloned().chain([writable_folder()?.to_owned()]);
            plan.steps.extend(Vec::from_iter(writable.map(|path| MountStep::Writable(path.into()))));
        }
        for file in HIDDEN_FILES.map(Path::new).into_iter().filter(|file| file.is_file()) {
            plan.bind(Path::new("/dev/null"), file)?;
        }
        Ok(plan)
    }

    /// Fills the covers with the folders and disks that an agent expects on a cluster node.
    fn add_node_files(&mut self, layout: &SandboxLayout) -> Result<(), SandboxError> {
        let has_own_var = self.covers.contains_key(Path::new("/var"));
        let in_var = VAR_FOLDERS.into_iter().filter(|_| has_own_var);
        for folder in RUN_FOLDERS.into_iter().chain(["/dev/shm"]).chain(in_var) {
            self.add_entry(Path::new(folder), |path| fs::create_dir(path))?;
        }
        for (link, target) in VAR_LINKS.into_iter().filter(|_| has_own_var) {
            self.add_entry(Path::new(link), |path| symlink(target, path))?;
        }
        for path in &layout.block_devices {
            // Only the real root can make a node. On a mount with `nodev`, one of the machine leads nowhere.
            let node = self.bind(&any_block_device()?, Path::new(path))?;
            self.steps.push(MountStep::Unusable(node.into()));
        }
        Ok(())
    }

    /// Mounts each cover over its folder, the outer ones first.
    fn mount_covers(&mut self) -> io::Result<()> {
        for (hidden, cover) in self.covers.clone() {
            if let Some(outer) = hidden.parent().filter(|outer| self.is_covered(outer)) {
                let place = self.in_cover(outer)?.join(hidden.file_name().unwrap_or_default());
                fs::create_dir_all(self.folder.join(&place))?;
                self.kept.extend(place.ancestors().map(Path::to_owned));
            }
            self.steps.push(MountStep::Bind(cover.into(), hidden.into()));
        }
        Ok(())
    }

    /// Makes the files read-only through which the kernel switches pins, restarts the machine or starts programs.
    fn protect_kernel_files(&mut self) -> io::Result<()> {
        let parts =
            ["/proc/acpi", "/proc/bus", "/proc/irq", "/proc/scsi", "/proc/sys", "/proc/sysrq-trigger"];
        for path in parts.map(Path::new).into_iter().filter(|path| path.exists()) {
            self.bind(path, path)?;
        }
        self.steps.extend(["/proc", "/sys"].map(|path| MountStep::ReadOnly(path.into())));
        Ok(())
    }

    pub(super) fn take_steps(&mut self) -> Vec<MountStep> {
        std::mem::take(&mut self.steps)
    }

    /// Returns where this process finds a path that is covered inside.
    pub(in crate::sandbox) fn outer_path(&self, inner: &Path) -> io::Result<PathBuf> {
        Ok(self.folder.join(self.in_cover(inner)?))
    }

    /// Removes all that was written into the covers.
    pub(super) fn clear(&self) -> io::Result<()> {
        let mut folders: Vec<PathBuf> = self.covers.values().cloned().collect();
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(self.folder.join(&folder))? {
                let entry = entry?;
                let path = folder.join(entry.file_name());
                let is_folder = entry.file_type()?.is_dir();
                if self.kept.contains(&path) {
                    if is_folder {
                        folders.push(path);
                    }
                } else if is_folder {
                    fs::remove_dir_all(entry.path())?;
                } else {
                    fs::remove_file(entry.path())?;
                }
            }
        }
        Ok(())
    }

    /// Returns the place of a hidden path in the innermost cover around it, relative to the folder of the sandbox.
    fn in_cover(&self, inner: &Path) -> io::Result<PathBuf> {
        let mut covers = self.covers.iter().rev();
        let found = covers.find_map(|(hidden, cover)| Some(cover.join(inner.strip_prefix(hidden).ok()?)));
        found.ok_or_else(|| io::Error::other(format!("this machine lacks the folder of {}", inner.display())))
    }

    /// Returns whether a cover hides a path. The innermost of the covers and the shown folders around it decides.
    fn is_covered(&self, path: &Path) -> bool {
        let is_shown = |folder: &Path| self.shown.iter().any(|shown| shown == folder);
        let nearest = path.ancestors().find(|folder| is_shown(folder) || self.covers.contains_key(*folder));
        nearest.is_some_and(|folder| !is_shown(folder))
    }

    /// Makes an entry in a cover, by calling `make` with its outer path. Returns its path for a step.
    fn add_entry(&mut self, inner: &Path, make: impl FnOnce(&Path) -> io::Result<()>) -> io::Result<PathBuf> {
        let path = self.in_cover(inner)?;
        let outer = self.folder.join(&path);
        outer.parent().map_or(Ok(()), fs::create_dir_all)?;
        if !self.kept.contains(&path) {
            make(&outer)?;
        }
        self.kept.extend(path.ancestors().map(Path::to_owned));
        Ok(path)
    }

    /// Makes `source` appear at the path `inner`, which must exist unless it is covered. Returns the mount point.
    fn bind(&mut self, source: &Path, inner: &Path) -> io::Result<PathBuf> {
        if !self.is_covered(inner) {
            self.steps.push(MountStep::Bind(source.into(), inner.into()));
            return Ok(inner.to_owned());
        }
        if let Some(number) = inner.strip_prefix(TERMINALS).ok().and_then(|name| name.to_str()?.parse().ok())
        {
            let set = self.in_cover(Path::new(TERMINALS))?.into();
            self.steps.push(MountStep::ShowTerminal { source: source.into(), set, number });
            return self.in_cover(inner);
        }

        let make = |path: &Path| if source.is_dir() { fs::create_dir(path) } else { fs::write(path, "") };
        let target = self.add_entry(inner, make)?;
        self.steps.push(MountStep::Bind(source.into(), target.clone().into()));
        Ok(target)
    }

    /// Puts the lab's authority in the place of those that the system trusts.
    fn add_authority(&mut self, reach: &Reach) -> io::Result<()> {
        for bundle in BTreeSet::from_iter(reach.bundles.iter().flat_map(fs::canonicalize)) {
            self.steps.push(MountStep::Bind(AUTHORITY_FILE.into(), bundle.into()));
        }
        if reach.layout().is_some() {
            self.bind(&self.folder.join(AUTHORITY_FILE), Path::new(AUTHORITY))?;
        }

        let certificate = fencelab_serve::authority_certificate()?;
        let trusted = self.folder.join("trusted");
        fs::create_dir(&trusted)?;
        for name in trust::file_names(trust::AUTHORITY_NAME) {
            fs::write(trusted.join(name), &certificate)?;
        }
        for store in BTreeSet::from_iter(trust::FOLDERS.iter().flat_map(fs::canonicalize)) {
            self.steps.push(MountStep::Bind("trusted".into(), store.into()));
        }
        Ok(())
    }

    /// Fills the cover of `/dev` with the devices that lead nowhere, and with pseudo-terminals of its own.
    fn add_devices(&mut self) -> io::Result<()> {
        for device in DEVICES.map(Path::new).into_iter().filter(|device| device.exists()) {
            self.bind(device, device)?;
        }
        for (link, target) in DEVICE_LINKS {
            self.add_entry(Path::new(link), |path| symlink(target, path))?;
        }
        let terminals = self.add_entry(Path::new(TERMINALS), |path| fs::create_dir(path))?;
        self.steps.push(MountStep::Terminals(terminals.into()));
        Ok(())
    }

    /// Mounts the covered ones of these paths into the covers, and recreates the symbolic links that lead to them.
    fn add_visible(&mut self, paths: &BTreeSet<PathBuf>) -> io::Result<()> {
        let mut links = BTreeMap::new();
        for target in BTreeSet::from_iter(paths.iter().filter_map(|path| resolve(path, &mut links))) {
            // Showing a hidden folder itself would uncover all that it holds.
            if self.is_covered(&target) && !self.covers.contains_key(&target) {
                self.bind(&target, &target)?;
                self.shown.push(target);
            }
        }
        for (link, target) in links {
            if self.is_covered(&link) {
                self.add_entry(&link, |path| symlink(target, path))?;
            }
        }

        // A path with `..` works only if the folder before that exists. It may be empty.
        let steps_up = paths.iter().flat_map(|path| path.ancestors()).filter(|path| path.ends_with(".."));
        for folder in steps_up.filter_map(|path| path.parent()?.canonicalize().ok()) {
            if self.is_covered(&folder) {
                self.add_entry(&folder, |path| fs::create_dir_all(path))?;
            }
        }
        Ok(())
    }
}

/// Returns the real path of an absolute path, and notes each symbolic link on the way with its target.
fn resolve(path: &Path, links: &mut BTreeMap<PathBuf, PathBuf>) -> Option<PathBuf> {
    let mut path = path.to_owned();
    'follow: for _ in 0..LINK_LIMIT {
        let mut real = PathBuf::new();
        let mut parts = path.components();
        while let Some(part) = parts.next() {
            if part == Component::ParentDir {
                real.pop();
                continue;
            }
            let next = real.join(part);
            if let Ok(target) = fs::read_link(&next) {
                path = real.join(&target).join(parts.as_path());
                links.insert(next, target);
                continue 'follow;
            }
            real = next;
        }
        return real.exists().then_some(real);
    }
    None
}

/// Returns a block device of this machine, and prefers a loop device.
pub(crate) fn any_block_device() -> Result<PathBuf, SandboxError> {
    let entries = fs::read_dir("/dev")?.flatten();
    // The entry of a node that a container has mounted does not tell its type.
    let is_block =
        |path: &PathBuf| path.symlink_metadata().is_ok_and(|metadata| metadata.file_type().is_block_device());
    let nodes = entries.map(|entry| entry.path()).filter(is_block);
    nodes
        .max_by_key(|node| node.to_string_lossy().starts_with("/dev/loop"))
        .ok_or(SandboxError::NoBlockDevice)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_link_on_the_way_is_noted() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        fs::create_dir_all(root.join("real/bin")).unwrap();
        fs::write(root.join("real/python"), "").unwrap();
        symlink("../python", root.join("real/bin/python3")).unwrap();
        symlink(root.join("real"), root.join("latest")).unwrap();
        symlink("circle", root.join("circle")).unwrap();
        let mut links = BTreeMap::new();
        assert_eq!(resolve(&root.join("latest/bin/python3"), &mut links), Some(root.join("real/python")));
        assert_eq!(Vec::from_iter(links.keys()), [&root.join("latest"), &root.join("real/bin/python3")]);
        assert_eq!(resolve(&root.join("circle"), &mut links), None);
        assert_eq!(resolve(&root.join("missing"), &mut links), None);
    }
}
