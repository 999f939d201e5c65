//! The top of the command line: the list of verbs, and the dispatch to their modules.

use clap::{CommandFactory, Parser, Subcommand};
use fencelab_agent_verbs::verb::{
    beat, compare, contribute, demo, emulate, export, fmt, import, keep_machine, lab, learn, lint, list,
    merge, new, record, reproduce, show, test, verify,
};
use fencelab_cluster_verbs::verb::{blackbox, check, drill, ocf, quorum, stack};
use fencelab_common::exit::{ExitKind, VerbError};

use crate::{bench, completions, man, shared_verbs};

/// The text below the options of `fencelab --help`.
const NOTES: &str = "\
Examples:
  fencelab demo                                      # record, learn and test
  fencelab test ./fence_mine apc/rpdu-cli            # find your agent's bugs
  fencelab emulate dell/idrac9 --port 6230           # a BMC for any client
  fencelab help test                                 # all options of `test`

Other programs:
  fence-agents        Native fence agents in one program
  fencelab-fenced     A fencing daemon that can replace pacemaker-fenced
  fencelab-kdump      Fencing that waits for crash dumps
  fencelab-arbiter    An arbiter that decides which partition keeps quorum
  fencelab-qdevice    The quorum device that connects a node to the arbiter
  fencelab-ticket     Tickets between sites, using the booth protocol
  fencelab-cib        Read, edit and convert Pacemaker's configuration
  fencelab-report     Collect logs and state from all nodes of a cluster
  fencelab-resources  Resource agents for routed addresses, DNS and Samba
  fencelab-beat       `fencelab beat` as a small program for hardware lab nodes

Some of these programs are packaged separately (docs/start/install.md).

docs/README.md says which command answers which question.

Exit codes: 0 success, 1 findings. For other codes, see `fencelab help COMMAND` and docs/reference/exit-codes.md.";

/// Test fence agents and clusters against the true power state of the devices.
///
/// Give passwords to fencelab in a file or in environment variables. `record` and `replay` also read the password
/// from the command that they run, for example from ipmitool's -P.
///
/// FENCELAB_LOG sets what is logged to standard error, for example "debug" or "fencelab_recorder=trace".
#[derive(Debug, Parser)]
#[command(name = "fencelab", version, propagate_version = true, after_help = NOTES)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) verb: Verb,
}

/// What to do. Each verb that is not hidden also needs a group in `help.rs`.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Record a sample device, learn it, and test a sample agent on it.
    Demo(demo::DemoArgs),
    /// Record your own device, learn it, and test your agent on it.
    New(Box<new::NewArgs>),
    /// Emulate fencing devices on real sockets, for any client.
    Emulate(emulate::EmulateArgs),
    /// Record the traffic between any client and a real device.
    Record(record::RecordArgs),
    /// Convert a packet capture, walk or console log into a transcript.
    Import(import::ImportArgs),
    /// Make an emulated device from recordings.
    Learn(learn::LearnArgs),
    /// Compare an emulated device with hardware recordings, or find devices that match them.
    Verify(verify::VerifyArgs),
    /// Turn recordings into a device folder for a pull request, with private data removed.
    Contribute(Box<contribute::ContributeArgs>),
    /// Convert a transcript into the format of another tool.
    Export(export::ExportArgs),
    /// Print a finding by its id, a saved report, or a transcript.
    Show(show::ShowArgs),
    /// Format transcripts.
    Fmt(fmt::FmtArgs),
    /// Find errors and secrets in transcripts and device files.
    Lint(lint::LintArgs),
    /// Replay recordings to check a client, or replay a cluster's traffic.
    Replay(shared_verbs::AnyReplayArgs),
    /// Run the same cases as `test`, and then keep searching for findings.
    #[command(after_help = test::HUNT_NOTES)]
    Hunt(Box<test::TestArgs>),
    /// Test whether an agent fences safely, or whether a change makes it worse.
    #[command(after_help = test::TEST_NOTES)]
    Test(Box<test::TestArgs>),
    /// Manage a lab of real hardware: check it, plan tests, restore nodes.
    Lab(lab::LabArgs),
    /// Send heartbeats from a node, so that fencelab can see that the node is alive.
    Beat(beat::BeatArgs),
    /// Measure how long fencing takes, or compare RDMA with IP on an interconnect.
    Bench(bench::BenchArgs),
    /// Test OCF and LSB resource agents in sandboxes, against the true state of their service. This needs root.
    Ocf(Box<ocf::OcfArgs>),
    /// Check the fencing of a Pacemaker cluster: its configuration, logs and devices.
    Check(check::CheckArgs),
    /// Run a Pacemaker cluster from its files, break it, and show whether it survives.
    Drill(Box<drill::DrillArgs>),
    /// Show which nodes of a corosync.conf stay quorate after splits and failures.
    Quorum(quorum::QuorumArgs),
    /// Test the cluster stack: fencing, quorum, tickets, agents under Pacemaker, and init scripts.
    Stack(stack::StackArgs),
    /// Print the flight recorders (blackboxes) of fencelab, corosync and Pacemaker.
    Blackbox(blackbox::BlackboxArgs),
    /// Compare the JSON reports of two runs, and list new and fixed findings.
    Compare(compare::CompareArgs),
    /// Turn a finding into a Python script that reproduces it without fencelab.
    Reproduce(reproduce::ReproduceArgs),
    /// Merge the JSON reports of several machines or runs into one report.
    Merge(merge::MergeArgs),
    /// List the devices, the agents that can be tested, or the faults.
    List(list::ListArgs),
    /// Print a shell completion script.
    Completions(completions::CompletionsArgs),
    /// Write the man pages into a folder.
    Man(man::ManArgs),
    /// Own the temporary folder of a run, and clean up when standard input ends.
    #[command(hide = true)]
    CleanUp,
    /// Run the command of a machine, and kill all that it has started when standard input ends.
    #[command(hide = true)]
    KeepMachine {
        /// A command for the shell.
        command: String,
    },
}

/// Runs a verb, and returns how the program should exit.
pub(crate) fn run(verb: Verb) -> Result<ExitKind, VerbError> {
    match verb {
        Verb::Demo(args) => demo::run(&args),
        Verb::New(args) => new::run(&args),
        Verb::Emulate(args) => emulate::run(args),
        Verb::Record(args) => record::run(args),
        Verb::Import(args) => shared_verbs::import(args),
        Verb::Learn(args) => learn::run(args),
        Verb::Verify(args) => verify::run(&args),
        Verb::Contribute(args) => contribute::run(&args),
        Verb::Export(args) => export::run(args),
        Verb::Show(args) => shared_verbs::show(&args),
        Verb::Fmt(args) => fmt::run(args),
        Verb::Lint(args) => lint::run(args),
        Verb::Replay(args) => shared_verbs::replay(args),
        Verb::Hunt(args) => test::run(test::TestVerb::Hunt, &args),
        Verb::Test(args) => test::run(test::TestVerb::Test, &args),
        Verb::Lab(args) => lab::run(args),
        Verb::Beat(args) => beat::run(args),
        Verb::Bench(args) => bench::run(args),
        Verb::Ocf(args) => ocf::run(&args),
        Verb::Check(args) => check::run(&args),
        Verb::Drill(args) => drill::run(&args),
        Verb::Quorum(args) => quorum::run(&args),
        Verb::Stack(args) => stack::run(args),
        Verb::Blackbox(args) => blackbox::run(&args),
        Verb::Compare(args) => compare::run(args),
        Verb::Reproduce(args) => reproduce::run(&args),
        Verb::Merge(args) => merge::run(args),
        Verb::List(args) => list::run(args),
        Verb::Completions(args) => completions::run(args, &Cli::command()),
        Verb::Man(args) => man::run(args, Cli::command()),
        Verb::CleanUp => fencelab_common::scratch::run_owner(),
        Verb::KeepMachine { command } => keep_machine::run(&command),
    }
}

#[cfg(test)]
mod tests {
    use clap::Command;

    use super::*;

    #[test]
    fn a_hidden_verb_is_not_offered() {
        let root =
            completions::without_hidden_verbs(&Cli::command().subcommand(Command::new("secret").hide(true)));
        assert!(root.find_subcommand("hunt").is_some() && root.find_subcommand("secret").is_none());
    }
}
