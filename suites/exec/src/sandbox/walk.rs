//! Looks through folders with a limited effort.

use std::collections::VecDeque;
use std::fs::{self, DirEntry};
use std::path::Path;

/// Calls `visit` for the entries below `root`, the nearest first. It returns whether a folder is to be entered.
/// Symbolic links are not followed, and at most `folder_limit` folders are read.
pub(super) fn walk(root: &Path, folder_limit: usize, mut visit: impl FnMut(&DirEntry) -> bool) {
    let mut waiting = VecDeque::from([root.to_owned()]);
    for _ in 0..folder_limit {
        let Some(folder) = waiting.pop_front() else { return };
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            if visit(&entry) && entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                waiting.push_back(entry.path());
            }
        }
    }
}
