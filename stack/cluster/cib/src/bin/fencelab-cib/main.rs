//! The program `fencelab-cib`, which queries, changes and converts files of Pacemaker's configuration.

mod admin;
mod files;
mod schema;
mod transaction;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, bail, ensure};
use clap::Parser;
use fencelab_base::terminal::{harmless, harmless_lines};
use fencelab_cib::agent::AgentMetadata;
use fencelab_cib::{COUNTERS, CibErrorKind, Error, cman, ldap, load, patch};

use files::{print, read};
use transaction::FileTransaction;

/// Query, change and convert files of Pacemaker's configuration. `-` is standard input. A link named cibadmin runs `admin`.
#[derive(Parser)]
#[command(
    name = "fencelab-cib",
    version,
    propagate_version = true,
    args_override_self = true,
    infer_long_args = true
)]
enum CibCommand {
    /// Do what cibadmin does, to the file that CIB_file or CIB_shadow names.
    #[command(
        after_help = "Example:\n  CIB_file=cib.xml fencelab-cib admin --query --xpath \"//primitive[@type='IPaddr2']\""
    )]
    Admin(Box<admin::AdminArgs>),
    /// Print the patch from one file to another. The exit code is 1 if they differ.
    Diff {
        /// The original.
        old: PathBuf,
        /// The changed file.
        new: PathBuf,
        /// Leave out the versions and the digest, so that the patch applies to a CIB that has changed elsewhere.
        #[arg(long)]
        no_version: bool,
    },
    /// Print a file with a patch applied, whatever its version and schema.
    Patch {
        /// The original.
        file: PathBuf,
        /// The output of `diff` or crm_diff.
        patch: PathBuf,
    },
    /// Make cib.xml and corosync.conf from a cluster.conf, and say what became of each line. The exit code is 1 if something is lost.
    Convert {
        /// The cluster.conf.
        file: PathBuf,
        /// The folder to write into.
        #[arg(short, long, value_name = "DIR")]
        output: PathBuf,
        /// Use agents that do nothing, and no fencing, to try out where the services run.
        #[arg(long)]
        dummies: bool,
        /// Overwrite the two files.
        #[arg(long)]
        force: bool,
    },
    /// Print a CIB or cluster.conf as input for ldapadd. It includes the passwords.
    ToLdif {
        /// The CIB or cluster.conf.
        file: PathBuf,
        /// The entry that cn=cluster is put below.
        #[arg(long, value_name = "DN")]
        base: String,
    },
    /// Print the CIB or cluster.conf that is in the output of ldapsearch.
    FromLdif {
        /// The LDIF.
        #[arg(default_value = "-")]
        file: PathBuf,
    },
}

fn main() -> ExitCode {
    let mut words: Vec<OsString> = std::env::args_os().collect();
    if words.first().is_some_and(|program| Path::new(program).ends_with("cibadmin")) {
        words.insert(1, "admin".into());
    }
    match CibCommand::try_parse_from(words).map(run) {
        Ok(Ok(differs)) => u8::from(differs).into(),
        Ok(Err(error)) => {
            eprintln!("fencelab-cib: {}", harmless_lines(&format!("{error:#}")));
            (error.downcast_ref::<Error>().map_or(CibErrorKind::Invalid, |error| error.kind) as u8).into()
        }
        Err(usage) => {
            let _ = usage.print();
            if usage.use_stderr() { (CibErrorKind::Usage as u8).into() } else { ExitCode::SUCCESS }
        }
    }
}

/// Runs a verb, and returns whether it found a difference or a loss.
fn run(verb: CibCommand) -> anyhow::Result<bool> {
    match verb {
        CibCommand::Admin(options) => print(options.run()?)?,
        CibCommand::Diff { old, new, no_version } => {
            let old = read(&old)?;
            let new = read(&new)?;
            ensure!(old.path(&[]) == new.path(&[]), "the two files have different roots");
            let new = if no_version { new.with_attributes_from(&old, &COUNTERS) } else { new };
            let Some(mut patch) = patch::diff(&old, &new) else { return Ok(false) };
            if no_version {
                patch = patch.with("digest", "");
                // The first child is the element `version`.
                patch.children.remove(0);
            }
            return print(patch).map(|()| true);
        }
        CibCommand::Patch { file, patch } => print(patch::apply(&read(&file)?, &read(&patch)?)?)?,
        CibCommand::Convert { file, output, dummies, force } => {
            return convert(&file, &output, dummies, force);
        }
        CibCommand::ToLdif { file, base } => print(ldap::export(&read(&file)?, &base))?,
        CibCommand::FromLdif { file } => {
            print(ldap::import(&files::text(&file)?).with_context(|| file.display().to_string())?)?
        }
    }
    Ok(false)
}

/// Returns the line that says what became of one element of a `cluster.conf`.
fn describe(report: &cman::ElementReport) -> String {
    let mut parts = Vec::new();
    if !report.results.is_empty() {
        parts.push(format!("becomes {}", report.results.join(", ")));
    }
    if !report.losses.is_empty() {
        parts.push(format!("LOSES {}", report.losses.join(", ")));
    }
    if parts.is_empty() {
        parts.push("has no settings of its own".to_owned());
    }
    format!("{:4}  <{}> {}", report.line, report.element, parts.join("; "))
}

/// Converts a `cluster.conf` into files in a folder, and returns whether something is lost.
fn convert(source: &Path, folder: &Path, with_dummies: bool, force: bool) -> anyhow::Result<bool> {
    let metadata = |agent: &str| {
        let installed = load::installed_agent(load::AGENT_FOLDER.as_ref(), agent);
        installed.ok().flatten().or_else(|| AgentMetadata::known(agent))
    };
    let converted = cman::convert(&read(source)?, with_dummies, &metadata)
        .with_context(|| source.display().to_string())?;
    let files = [
        (folder.join("cib.xml"), format!("{:#}", converted.cib)),
        (folder.join("corosync.conf"), converted.corosync),
    ];
    if !force && let Some((path, _)) = files.iter().find(|(path, _)| path.exists()) {
        bail!(CibErrorKind::Unsafe.because(format!("{} exists; --force overwrites it", path.display())));
    }
    std::fs::create_dir_all(folder).with_context(|| format!("cannot make {}", folder.display()))?;
    let mut transaction = FileTransaction::default();
    files.iter().try_for_each(|(path, content)| transaction.write(path, content, None))?;
    transaction.commit()?;
    for report in &converted.fates {
        print(harmless(&describe(report)) + "\n")?;
    }
    let losses = converted.fates.iter().filter(|report| !report.losses.is_empty()).count();
    print(format!(
        "Wrote cib.xml and corosync.conf into {}. Lines that lose something: {losses}.\n",
        folder.display()
    ))?;
    Ok(losses > 0)
}
