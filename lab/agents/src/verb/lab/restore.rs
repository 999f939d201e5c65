//! `fencelab lab restore`, and the supervisor of a test.
//!
//! A run that has not restored its node leaves a journal in the state folder. The supervisor is a second process, which
//! restores the node if the test dies.

use std::io;
use std::process::Command;

use anyhow::Context;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::terminal::{harmless, print_notice};
use fencelab_common::{output, signals};
use fencelab_corpus::CorpusArgs;
use fencelab_hardware::inventory::LabInventory;
use fencelab_hardware::{LabSources, RestoreChoice, StateStore, UnfinishedRun};

use super::LabNodeArgs;
use crate::lab_error::lab_failure;

/// Restores the unfinished runs of the named nodes, or of all nodes of the lab. With `forgets`, it only releases the
/// nodes.
pub(super) fn run(args: &LabNodeArgs, forgets: bool) -> Result<ExitKind, VerbError> {
    let corpus = args.corpus.all()?;
    let lab = LabInventory::load(&args.files.path(), &corpus);
    let store = StateStore::open_for_restoring(&args.files.state).map_err(lab_failure)?;
    let (runs, unreadable) = UnfinishedRun::all(&store);
    // Without any lab file, all runs in the journals are restored.
    let file = args.files.path();
    let file = (args.files.lab.is_some() || file.exists()).then_some(file);
    let choice = RestoreChoice::new(runs, lab.as_ref(), file, &args.names).map_err(lab_failure)?;

    let sources = LabSources { lab: lab.as_ref().ok(), corpus: &corpus };
    let notify = |words: &str| eprintln!("{}", harmless(words));
    let results = choice.runs.iter().map(|run| {
        if forgets {
            run.forget(sources, &store, &notify)
        } else {
            run.restore(sources, &store, true, &notify)
        }
    });
    let mut exit = ExitKind::Success;
    let are_all_read = unreadable.is_empty();
    // One broken node must not keep the others off.
    for failure in results.filter_map(Result::err).chain(unreadable).map(lab_failure) {
        print_notice(failure.error);
        exit = failure.exit;
    }
    if are_all_read {
        for name in &choice.idle {
            output::line(format!("{} has nothing to restore.", harmless(name)))?;
        }
    }
    if args.names.is_empty() {
        for run in &choice.of_other_labs {
            print_notice(format!(
                "a run on {} that used another lab file has not finished: {}",
                run.node,
                run.lab.display()
            ));
        }
    }
    Ok(exit)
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
    fencelab_hardware::interrupt_when_stopped();
    fencelab_hardware::supervise(io::stdin().lock(), io::stdout(), &corpus.all()?).map_err(lab_failure)?;
    Ok(ExitKind::Success)
}
