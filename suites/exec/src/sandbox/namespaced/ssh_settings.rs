//! Keeps the machine's settings for ssh usable in a user namespace.
//!
//! Root's files have an unknown owner there, and ssh refuses to include such a file. So each is covered by a copy
//! that belongs to the user.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use nix::mount::{MsFlags, mount};

const SETTINGS: &str = "/etc/ssh/ssh_config";

/// Covers the included files with copies from the current folder.
pub(super) fn take_over() -> io::Result<()> {
    for file in included_files(Path::new(SETTINGS)) {
        // The mount keeps the content after the copy has lost its name.
        let mut copy = tempfile::NamedTempFile::new_in(".")?;
        copy.write_all(&fs::read(&file)?)?;
        mount(Some(copy.path()), &file, None::<&str>, MsFlags::MS_BIND, None::<&str>)?;
    }
    Ok(())
}

/// Returns the readable files that these settings include, at any depth. A pattern stands for its whole folder.
fn included_files(settings: &Path) -> BTreeSet<PathBuf> {
    let mut found = BTreeSet::new();
    let mut texts = Vec::from_iter(fs::read_to_string(settings));
    while let Some(text) = texts.pop() {
        let paths = text.lines().flat_map(included_paths).map(|path| settings.with_file_name(path));
        for file in paths.flat_map(|path| expand(&path)) {
            if let Ok(text) = fs::read_to_string(&file)
                && found.insert(file)
            {
                texts.push(text);
            }
        }
    }
    found
}

fn included_paths(line: &str) -> Vec<&str> {
    let mut words = line.split([' ', '\t', '=', '"']).filter(|word| !word.is_empty());
    if words.next().is_some_and(|key| key.eq_ignore_ascii_case("include")) {
        words.collect()
    } else {
        Vec::new()
    }
}

fn expand(path: &Path) -> Vec<PathBuf> {
    match path.parent().filter(|_| path.to_string_lossy().contains(['*', '?'])) {
        Some(folder) => fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path()).collect(),
        None => vec![path.to_owned()],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn included_files_may_include_further_ones() {
        let folder = tempfile::tempdir().unwrap();
        let [settings, first, policy] =
            ["config", "d/50.conf", "policy"].map(|name| folder.path().join(name));
        fs::create_dir(folder.path().join("d")).unwrap();
        fs::write(&settings, "# Include config\nInclude d/*.conf missing\n").unwrap();
        fs::write(&first, format!("Match final all\n\tinclude \"{}\"\n", policy.display())).unwrap();
        fs::write(&policy, "Include d/50.conf\n").unwrap();

        assert_eq!(included_files(&settings), BTreeSet::from([first, policy]));
    }
}
