//! Turns one agent of a checkout into a program that can run.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::imports::libraries_of;
use super::layout::{AgentSource, MAIN_LIBRARY, SourceKind};
use super::{Checkout, CheckoutError, python};
use crate::agent::Agent;
use crate::environment::AgentVariables;
use crate::fingerprint::AgentFingerprint;
use crate::origin::{AgentOrigin, OwnLibrary};

pub(super) const LIBRARY_FOLDER: &str = "FENCEAGENTSLIBDIR";
pub(super) const VERSION: &str = "RELEASE_VERSION";
const PYTHON: &str = "PYTHON";

/// Prepares the agent `name`, which may be an alias.
pub(super) fn prepare(checkout: &Checkout, name: &str, source: &AgentSource) -> Result<Agent, CheckoutError> {
    let layout = &checkout.layout;
    let mut origin = AgentOrigin { label: checkout.label.join(name), ..AgentOrigin::default() };
    let mut path = checkout.prepared.join(name);
    match source.kind {
        SourceKind::Compiled if layout.needs_build(source) => {
            origin.defect = Some(String::from(
                "the agent is written in C, and fencelab does not compile it; run make first",
            ));
            return Ok(Agent::Prepared { origin: Arc::new(origin), path });
        }
        // The link gives an alias its name.
        SourceKind::Compiled if path.is_symlink() => {}
        SourceKind::Compiled => {
            std::os::unix::fs::symlink(layout.root.join(&source.file), &path)
                .map_err(CheckoutError::at(&path))?;
        }
        SourceKind::Template => write_templates(checkout, &path, source, &mut origin)?,
        SourceKind::Program => {
            path = layout.root.join(&source.file);
            choose_library(checkout, &mut origin);
        }
    }
    origin.checksum = fingerprint(checkout, source, &path, &origin).checksum_without_name();
    if let Some((_, copy)) = &checkout.copied {
        origin.shown_paths.push(shown_as(&layout.root.components().collect::<PathBuf>(), &checkout.label));
        origin.shown_paths.push(shown_as(copy, &checkout.label_of_copy()));
    }
    Ok(Agent::Prepared { origin: Arc::new(origin), path })
}

/// Writes an agent and the whole library into one folder. Python looks beside a script first, so no other copy of the
/// library can take its place.
fn write_templates(
    checkout: &Checkout,
    path: &Path,
    source: &AgentSource,
    origin: &mut AgentOrigin,
) -> Result<(), CheckoutError> {
    let layout = &checkout.layout;
    let needed = libraries_of(layout, &source.file);
    origin.defect = write_filled(checkout, &source.file, path)?;
    origin.shown_paths.push(shown_as(path, &checkout.label.join(&source.file)));
    for (name, file) in &layout.libraries {
        let target = checkout.prepared.join(name);
        let defect = write_filled(checkout, file, &target)?;
        if origin.defect.is_none() && needed.contains(name.as_str()) {
            origin.defect = defect;
        }
        origin.shown_paths.push(shown_as(&target, &checkout.label.join(file)));
    }
    // One name may be the beginning of another, so the longest path is replaced first.
    origin.shown_paths.sort_by_key(|(temporary, _)| std::cmp::Reverse(temporary.len()));
    origin.shown_paths.push(shown_as(&checkout.prepared, &checkout.label));
    origin.templates = Some(needed.iter().map(|name| checkout.prepared.join(name)).collect());
    origin.volatile = vec![checkout.prepared.display().to_string(), checkout.placeholders.version.clone()];
    let files = layout.libraries.keys().cloned().collect();
    origin.library = Some(OwnLibrary { folder: checkout.prepared.clone(), files });
    Ok(())
}

/// Fills in a template, unless that was done before. Returns the reason if it cannot be filled in.
fn write_filled(checkout: &Checkout, file: &Path, target: &Path) -> Result<Option<String>, CheckoutError> {
    if target.exists() {
        return Ok(None);
    }
    let value = |name: &str| placeholder_value(checkout, file, name);
    let text = match checkout.placeholders.fill(&read(checkout, file)?, &value) {
        Ok(text) => text,
        Err(why) => return Ok(Some(why)),
    };
    std::fs::write(target, text)
        .and_then(|()| std::fs::set_permissions(target, std::fs::Permissions::from_mode(0o700)))
        .map_err(CheckoutError::at(target))?;
    Ok(None)
}

/// Returns the value of a placeholder of the template `file`, or why it has none.
pub(super) fn placeholder_value(checkout: &Checkout, file: &Path, name: &str) -> Result<String, String> {
    match name {
        LIBRARY_FOLDER => Ok(checkout.prepared.display().to_string()),
        VERSION => Ok(checkout.placeholders.version.clone()),
        PYTHON => {
            checkout.python.get_or_init(|| python::choose(&checkout.layout, &checkout.environment)).clone()
        }
        _ => checkout.placeholders.get(name).ok_or_else(|| {
            format!(
                "{} contains the placeholder @{name}@, whose value is unknown; define it in configure.ac \
                 with AC_PATH_PROG or a plain assignment",
                file.display()
            )
        }),
    }
}

/// Points a plain program at the library of its own version: the one in its folder, or the one that the user's
/// `PYTHONPATH` names.
fn choose_library(checkout: &Checkout, origin: &mut AgentOrigin) {
    let layout = &checkout.layout;
    if let Some(given) = checkout.environment.values().get("PYTHONPATH") {
        // The user's path is right for the work tree. For an earlier version, each of its folders that the copy has
        // is replaced by the one in the copy.
        let Some((original, copy)) = &checkout.copied else { return };
        let in_copy = |folder: &str| {
            let copied = copy.join(Path::new(folder).canonicalize().ok()?.strip_prefix(original).ok()?);
            copied.is_dir().then(|| copied.display().to_string())
        };
        let folders = given.split(':').map(|folder| in_copy(folder).unwrap_or_else(|| folder.to_owned()));
        origin.python_path = Some(folders.collect::<Vec<_>>().join(":"));
    } else if let Some(file) = layout.libraries.get(MAIN_LIBRARY)
        && let Some(folder) = layout.root.join(file).parent().and_then(|folder| folder.canonicalize().ok())
    {
        origin.python_path = Some(folder.display().to_string());
        origin.library = Some(OwnLibrary { folder, files: BTreeSet::new() });
    }
}

/// Reads the files of the agent that has been prepared at `path`.
fn fingerprint(
    checkout: &Checkout,
    source: &AgentSource,
    path: &Path,
    origin: &AgentOrigin,
) -> AgentFingerprint {
    let Some(libraries) = &origin.templates else {
        return AgentFingerprint::read(path, Some(origin), &checkout.environment, BTreeSet::new());
    };

    // What the user's variables lead to is the same for all versions of a template.
    let variables = AgentVariables::default();
    if origin.defect.is_none() {
        return AgentFingerprint::read(path, Some(origin), &variables, libraries.iter().cloned().collect());
    }

    // A template that cannot be filled in here is known by its sources.
    let layout = &checkout.layout;
    let libraries = libraries_of(layout, &source.file).into_iter();
    let libraries = libraries.filter_map(|name| Some(layout.root.join(layout.libraries.get(name)?)));
    AgentFingerprint::read(&layout.root.join(&source.file), Some(origin), &variables, libraries.collect())
}

fn read(checkout: &Checkout, file: &Path) -> Result<Vec<u8>, CheckoutError> {
    let path = checkout.layout.root.join(file);
    let bytes =
        if path.is_file() { std::fs::read(&path) } else { Err(std::io::Error::other("it is not a file")) };
    bytes.map_err(CheckoutError::at(&checkout.label.join(file)))
}

fn shown_as(temporary: &Path, shown: &Path) -> (String, String) {
    (temporary.display().to_string(), shown.display().to_string())
}
