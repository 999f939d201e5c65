//! One file a verb.

pub(crate) mod beat;
pub(crate) mod bench;
pub(crate) mod blackbox;
pub(crate) mod check;
pub(crate) mod compare;
pub(crate) mod completions;
pub(crate) mod demo;
pub(crate) mod emulate;
pub(crate) mod export;
pub(crate) mod fmt;
pub(crate) mod hunt;
pub(crate) mod import;
mod keep_machine;
pub(crate) mod lab;
pub(crate) mod learn;
pub(crate) mod lint;
pub(crate) mod list;
pub(crate) mod man;
pub(crate) mod merge;
pub(crate) mod ocf;
pub(crate) mod quorum;
pub(crate) mod record;
pub(crate) mod replay;
mod shard;
pub(crate) mod show;
pub(crate) mod stack;
mod suite_args;
mod suite_run;
mod targets;
pub(crate) mod test;
mod trial;

use crate::cli::Verb;
use crate::exit::{Exit, Failure};

/// Does what was asked.
pub(crate) fn run(verb: Verb) -> Result<Exit, Failure> {
    match verb {
        Verb::Demo(args) => demo::run(&args),
        Verb::Emulate(args) => emulate::run(args),
        Verb::Record(args) => record::run(args),
        Verb::Import(args) => import::run(args),
        Verb::Learn(args) => learn::run(args),
        Verb::Export(args) => export::run(args),
        Verb::Show(args) => show::run(args),
        Verb::Fmt(args) => fmt::run(args),
        Verb::Lint(args) => lint::run(args),
        Verb::Replay(args) => replay::run(args),
        Verb::Hunt(args) => hunt::run(*args),
        Verb::Test(args) => test::run(*args),
        Verb::Lab(args) => lab::run(args),
        Verb::Beat(args) => beat::run(args),
        Verb::Bench(args) => bench::run(args),
        Verb::Ocf(args) => ocf::run(&args),
        Verb::Check(args) => check::run(&args),
        Verb::Quorum(args) => quorum::run(&args),
        Verb::Stack(args) => stack::run(args),
        Verb::Blackbox(args) => blackbox::run(&args),
        Verb::Compare(args) => compare::run(args),
        Verb::Merge(args) => merge::run(args),
        Verb::List(args) => list::run(args),
        Verb::Completions(args) => completions::run(args),
        Verb::Man(args) => man::run(args),
        Verb::CleanUp => crate::scratch::own(),
        Verb::KeepMachine { command } => keep_machine::run(&command),
    }
}
