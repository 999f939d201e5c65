//! `fencelab lab restore`, and the supervisor of a test.
//!
//! A run that has not restored its node leaves a journal in the state folder. The supervisor is a second process, which
//! restores the node if the test dies.

use std::io;
use std::path::PathBuf;
use std::process::Command;

use anyhow::Context;
use fencelab_hardware::inventory::{LabInventory, LabNode};
use fencelab_hardware::{LabSources, StateStore, UnfinishedRun};

use super::{LabNodeArgs, stopped_test};
use crate::corpus::CorpusArgs;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::terminal::{harmless, print_notice};
use crate::{output, signals};

/// Restores the unfinished runs of the named nodes, or of all nodes of the lab. With `forgets`, it only releases the
/// nodes.
pub(super) fn run(args: &LabNodeArgs, forgets: bool) -> Result<ExitKind, VerbError> {
    let corpus = args.corpus.all()?;
    let lab = LabInventory::load(&args.files.path(), &corpus);
    let store = StateStore::open_for_restoring(&args.files.state)?;
    let (runs, unreadable) = UnfinishedRun::all(&store);
    let current_nodes = lab.as_ref().map_or(&[][..], |lab| &lab.nodes);
    let file = real_path(args.files.path());
    // Without any lab file, all runs in the journals are restored.
    let takes_all = args.files.lab.is_none() && !file.exists();
    let is_of_this_lab = |run: &UnfinishedRun| {
        takes_all || run.lab == file || current_nodes.iter().any(|node| run.concerns(node))
    };
    let (runs, other_labs_runs): (Vec<_>, Vec<_>) = runs.into_iter().partition(is_of_this_lab);

    // A node may have been renamed since its run, so both its old and its current name select the run.
    let has_name = |run: &UnfinishedRun, name: &String| {
        run.node == *name || current_nodes.iter().any(|node| node.name == *name && run.concerns(node))
    };
    let all_names: Vec<String> = current_nodes.iter().map(|node| node.name.clone()).collect();
    let names = if args.names.is_empty() { &all_names } else { &args.names };
    // These names have no unfinished run.
    let idle: Vec<_> = names.iter().filter(|name| !runs.iter().any(|run| has_name(run, name))).collect();
    let wanted = |run: &&UnfinishedRun| args.names.is_empty() || names.iter().any(|name| has_name(run, name));
    // A name without a run must be that of a node. The runs themselves can be restored without the lab's file.
    match &lab {
        Ok(lab) => idle.iter().try_for_each(|name| lab.node(name).map(drop))?,
        Err(error) if runs.is_empty() || !idle.is_empty() => return Err(error.clone().into()),
        Err(_) => {}
    }

    let sources = LabSources { lab: lab.as_ref().ok(), corpus: &corpus };
    let notify = |words: &str| eprintln!("{}", harmless(words));
    let results = runs.iter().filter(wanted).map(|run| {
        if forgets {
            run.forget(sources, &store, &notify)
        } else {
            run.restore(sources, &store, true, &notify)
        }
    });
    let mut exit = ExitKind::Success;
    let are_all_read = unreadable.is_empty();
    // One broken node must not keep the others off.
    for failure in results.filter_map(Result::err).chain(unreadable).map(VerbError::from) {
        print_notice(failure.error);
        exit = failure.exit;
    }
    if are_all_read {
        for name in &idle {
            output::line(format!("{} has nothing to restore.", harmless(name)))?;
        }
    }
    if args.names.is_empty() {
        for run in &other_labs_runs {
            print_notice(format!(
                "a run on {} that used another lab file has not finished: {}",
                run.node,
                run.lab.display()
            ));
        }
    }
    Ok(exit)
}

/// Returns a path as journals have it, also if the file is gone.
fn real_path(path: PathBuf) -> PathBuf {
    let absolute = std::path::absolute(&path).unwrap_or(path);
    let by_folder = || Some(absolute.parent()?.canonicalize().ok()?.join(absolute.file_name()?));
    absolute.canonicalize().ok().or_else(by_folder).unwrap_or(absolute)
}

/// Restores what earlier runs have left of a node, unless it is broken. Their plans have allowed that, so it needs no new one.
pub(super) fn resume(
    node: &LabNode,
    sources: LabSources<'_>,
    store: &StateStore,
    notify: &dyn Fn(&str),
) -> Result<(), VerbError> {
    // Reserving the node reports those of its journals that cannot be read.
    let (runs, _) = UnfinishedRun::all(store);
    let mut runs_of_node = runs.iter().filter(|run| run.concerns(node) && run.node == node.name);
    Ok(runs_of_node.try_for_each(|run| run.restore(sources, store, false, notify))?)
}

/// Returns the command that starts [`supervise`].
pub(super) fn supervisor() -> Command {
    // This path stays valid when the program is replaced by a new release.
    let mut command = Command::new("/proc/self/exe");
    std::os::unix::process::CommandExt::arg0(&mut command, "fencelab").args(["lab", "supervise"]);
    command.args(crate::network::NetworkArgs::of_agents().words());
    command
}

/// Becomes a process that outlives the test, and restores its node.
pub(super) fn supervise(corpus: &CorpusArgs) -> Result<ExitKind, VerbError> {
    // A session of its own gets no signals from the terminal, and none that are meant for the test's process group.
    nix::unistd::setsid().context("cannot start a session").or_exit(ExitKind::System)?;
    // The supervisor takes another name, so that `killall -9 fencelab` does not end it.
    let _ = nix::sys::prctl::set_name(c"lab-supervisor");
    signals::ignore_all()?;
    stopped_test::interrupt_when_stopped();
    fencelab_hardware::supervise(io::stdin().lock(), io::stdout(), &corpus.all()?)?;
    Ok(ExitKind::Success)
}
