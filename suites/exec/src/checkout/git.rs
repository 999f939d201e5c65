//! Reads revisions and changes with the user's `git`. It changes neither the work tree nor the index.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::CheckoutError;

const UNSHALLOW: &str = "run `git fetch --unshallow`, or give actions/checkout `fetch-depth: 0`";

/// A git repository with a work tree.
pub(super) struct GitRepository {
    top: PathBuf,
}

impl GitRepository {
    /// Finds the repository that has this folder in its work tree.
    pub(super) fn containing(folder: &Path) -> Result<Self, CheckoutError> {
        let output = run(git(folder).args(["rev-parse", "--show-toplevel"])).map_err(|why| {
            CheckoutError::Git(format!(
                "a git revision can be used only in a git clone, but for {} {why}",
                folder.display()
            ))
        })?;
        let top = Path::new(OsStr::from_bytes(output.strip_suffix(b"\n").unwrap_or(&output)));
        Ok(GitRepository { top: top.canonicalize().map_err(CheckoutError::at(top))? })
    }

    /// Returns the top folder of the work tree.
    pub(super) fn top(&self) -> &Path {
        &self.top
    }

    /// Returns the id of the commit that a revision names. Only such ids are passed to other commands.
    pub(super) fn commit(&self, revision: &str) -> Result<String, CheckoutError> {
        let resolve = |name: &str| self.object_id(&["rev-parse", "--verify", "--quiet", name]);
        // Git would take a leading dash for an option. A suffix would become part of a revision such as `:/text`.
        let object = if revision.starts_with('-') { None } else { resolve(revision) };
        object.and_then(|object| resolve(&format!("{object}^{{commit}}"))).ok_or_else(|| {
            let advice = if self.is_shallow() {
                format!("the clone is shallow, so {UNSHALLOW}")
            } else {
                String::from("check the name, or run `git fetch`")
            };
            CheckoutError::Git(format!(
                "git cannot find the commit {revision:?} in {}; {advice}",
                self.top.display()
            ))
        })
    }

    /// Returns the id of the last commit that `HEAD` and a revision have in common.
    pub(super) fn merge_base(&self, revision: &str) -> Result<String, CheckoutError> {
        self.object_id(&["merge-base", &self.commit(revision)?, "HEAD"]).ok_or_else(|| {
            let advice = if self.is_shallow() {
                format!("the clone is shallow, so {UNSHALLOW}")
            } else {
                String::from("name the branch from which the current branch was created")
            };
            let top = self.top.display();
            CheckoutError::Git(format!("HEAD and {revision:?} have no commit in common in {top}; {advice}"))
        })
    }

    /// Returns the files below `folder`, relative to it, that differ between a commit and the work tree, or are untracked.
    pub(super) fn changed_files(&self, commit: &str, folder: &Path) -> Result<Vec<PathBuf>, CheckoutError> {
        let diff = ["diff", "--name-only", "--no-renames", "--relative", "-z", commit, "--"];
        let mut names = run(git(folder).args(diff)).map_err(CheckoutError::Git)?;
        let untracked = ["ls-files", "--others", "--exclude-standard", "-z"];
        names.extend(run(git(folder).args(untracked)).map_err(CheckoutError::Git)?);
        let names = names.split(|byte| *byte == 0).filter(|name| !name.is_empty());
        Ok(names.map(|name| PathBuf::from(OsStr::from_bytes(name))).collect())
    }

    /// Writes the files that `folder` had in a commit to `target`, and nothing if it did not exist.
    ///
    /// It uses an index of its own at `index`. `git archive` would leave out or rewrite files that have `export-`
    /// attributes.
    pub(super) fn export(
        &self,
        commit: &str,
        folder: &Path,
        target: &Path,
        index: &Path,
    ) -> Result<(), CheckoutError> {
        let mut tree = OsString::from(format!("{commit}:"));
        tree.push(folder.strip_prefix(&self.top).unwrap_or(Path::new("")));
        if run(git(&self.top).args(["rev-parse", "--verify", "--quiet"]).arg(&tree)).is_err() {
            return Ok(());
        }
        let with_index = || {
            let mut command = git(&self.top);
            command.env("GIT_INDEX_FILE", index);
            command.args(["-c", "core.splitIndex=false", "-c", "core.sparseCheckout=false"]);
            command
        };
        let mut prefix = OsString::from("--prefix=");
        prefix.push(target.join(""));
        run(with_index().arg("read-tree").arg(&tree)).map_err(CheckoutError::Git)?;
        run(with_index().args(["checkout-index", "--all"]).arg(prefix)).map_err(CheckoutError::Git)?;
        Ok(())
    }

    fn object_id(&self, args: &[&str]) -> Option<String> {
        let id = String::from_utf8(run(git(&self.top).args(args)).ok()?).ok()?.trim().to_owned();
        (!id.is_empty() && id.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(id)
    }

    fn is_shallow(&self) -> bool {
        run(git(&self.top).args(["rev-parse", "--is-shallow-repository"]))
            .is_ok_and(|output| output.starts_with(b"true"))
    }
}

fn git(folder: &Path) -> Command {
    let mut command = Command::new("git");
    command.arg("--no-optional-locks").arg("-C").arg(folder).stdin(Stdio::null());
    // A git hook has these for its own repository, which need not be this one.
    for name in ["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"] {
        command.env_remove(name);
    }
    command
}

/// Returns the standard output of a command of git, or what went wrong.
fn run(command: &mut Command) -> Result<Vec<u8>, String> {
    let output = command.output().map_err(|error| format!("git cannot be started: {error}; install it"))?;
    if output.status.success() {
        return Ok(output.stdout);
    }
    Err(format!("git reported: {}", String::from_utf8_lossy(&output.stderr).trim()))
}
