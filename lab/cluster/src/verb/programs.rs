//! Finds the stack's programs. In a checkout, it refuses those that are older than their sources.

use std::path::{Path, PathBuf};

use fencelab_common::exit::{ExitKind, OrExit, VerbError};

/// Returns the path of another of our programs, which is installed beside this one.
pub(super) fn own_program(name: &str) -> Result<PathBuf, VerbError> {
    let path = this_program()?.with_file_name(name);
    if !is_in_checkout() {
        if path.is_file() {
            return Ok(path);
        }
        let words = format!("{} is missing; stack/agents/README.md says what to install", path.display());
        return Err(VerbError::new(ExitKind::Untested, words));
    }

    let sources = sources(&path).filter(|_| path.is_file());
    let sources = sources.ok_or_else(|| refusal(&path, "has not been built from this checkout"))?;
    require_newer(&path, sources.iter())?;
    Ok(path)
}

/// Refuses to go on if the stack has changed since this program was built.
pub(super) fn require_fresh_stack() -> Result<(), VerbError> {
    let program = this_program()?;
    let sources = sources(&program).unwrap_or_default();
    require_newer(&program, sources.iter().filter(|path| path.to_string_lossy().contains("/stack/cluster/")))
}

/// Returns whether this program is where cargo has built it.
pub(super) fn is_in_checkout() -> bool {
    this_program().is_ok_and(|program| sources(&program).is_some())
}

fn this_program() -> Result<PathBuf, VerbError> {
    std::env::current_exe().or_exit(ExitKind::System)
}

/// Returns the files of which a program was built, from the rule for make that cargo writes beside it.
fn sources(program: &Path) -> Option<Vec<PathBuf>> {
    let rule = std::fs::read_to_string(program.with_extension("d")).ok()?;
    // A blank in a path has a backslash before it.
    let files = rule.lines().next()?.split_once(": ")?.1.replace("\\ ", "\0");
    Some(files.split(' ').map(|file| file.replace('\0', " ").into()).collect())
}

fn require_newer<'a>(
    program: &Path,
    mut sources: impl Iterator<Item = &'a PathBuf>,
) -> Result<(), VerbError> {
    let modified = |path: &Path| path.metadata().and_then(|file| file.modified()).ok();
    let built = modified(program);
    match sources.find(|source| source.is_file() && modified(source) > built) {
        Some(source) => Err(refusal(program, &format!("is older than {}", source.display()))),
        None => Ok(()),
    }
}

fn refusal(program: &Path, problem: &str) -> VerbError {
    let name = program.file_name().unwrap_or_default().display();
    let profile = match program.parent().and_then(Path::file_name).and_then(|folder| folder.to_str()) {
        None | Some("debug") => String::new(),
        Some(profile) => format!(" --profile {profile}"),
    };
    let words =
        format!("{} {problem}; run `cargo build --workspace --bin {name}{profile}`", program.display());
    VerbError::new(ExitKind::Untested, words)
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::time::{Duration, SystemTime};

    use super::*;

    #[test]
    fn a_program_is_refused_once_a_source_is_newer() {
        let folder = tempfile::tempdir().unwrap();
        let [program, source] = ["fencelab-fenced", "my task.rs"].map(|name| folder.path().join(name));
        let built = SystemTime::now();
        File::create(&program).unwrap().set_modified(built).unwrap();
        let rule = format!("{}: /gone.rs {}/my\\ task.rs\n", program.display(), folder.path().display());
        fs::write(program.with_extension("d"), rule).unwrap();

        for (edited, is_fresh) in [(built, true), (built + Duration::from_secs(1), false)] {
            File::create(&source).unwrap().set_modified(edited).unwrap();

            assert_eq!(require_newer(&program, sources(&program).unwrap().iter()).is_ok(), is_fresh);
        }
    }
}
