//! The options that `new` passes on to `test`, which defines them.

use std::ffi::OsString;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use fencelab_suites::AgentVariables;

use crate::network::NetworkArgs;
use crate::verb::suite_run::FINDINGS_FOLDER;
use crate::verb::test::TestArgs;

const PASSED_ON: &str = "action budget cases color env expected fail-on findings first html jobs \
                         json junit lcov markdown no-expected property real-time sarif seed suite verbose";

/// The options for the test, as they were typed.
#[derive(Debug, Default)]
pub(super) struct TestOptions {
    pub(super) words: Vec<OsString>,
    /// The ways out of the sandbox, which the agent also has while it is recorded. They are not among the words.
    pub(super) network: NetworkArgs,
}

impl TestOptions {
    pub(super) fn findings_folder(&self) -> &str {
        let mut given = self.words.iter().filter_map(|word| word.to_str()?.strip_prefix("--findings="));
        given.next_back().unwrap_or(FINDINGS_FOLDER)
    }

    /// Returns the variables of `--env`, and `PYTHONPATH`, without which many agents do not start.
    pub(super) fn variables(&self) -> Vec<(String, String)> {
        let given = self.words.iter().filter_map(|word| word.to_str()?.strip_prefix("--env="));
        let variables =
            ["PYTHONPATH"].into_iter().chain(given).filter_map(|word| match word.split_once('=') {
                Some((name, value)) => Some((name.to_owned(), value.to_owned())),
                None => Some((word.to_owned(), std::env::var(word).ok()?)),
            });
        variables.collect()
    }

    /// Returns the same for an agent that this process starts.
    pub(super) fn agent_variables(&self) -> AgentVariables {
        let mut variables = AgentVariables::default();
        for (name, value) in self.variables() {
            variables.set_hidden(&name, &value);
        }
        variables
    }
}

fn definitions() -> Vec<Arg> {
    let test = TestArgs::augment_args(Command::new("test"));
    let passed =
        test.get_arguments().filter(|arg| PASSED_ON.split(' ').any(|name| arg.get_long() == Some(name)));
    passed.map(|arg| arg.clone().help_heading("Options of the test")).collect()
}

impl Args for TestOptions {
    fn augment_args(command: Command) -> Command {
        NetworkArgs::augment_args(command).args(definitions())
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for TestOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut options = Self::default();
        options.update_from_arg_matches(matches)?;
        Ok(options)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.network = NetworkArgs::from_arg_matches(matches)?;
        for arg in definitions() {
            let id = arg.get_id().as_str();
            if matches.value_source(id) != Some(ValueSource::CommandLine) {
                continue;
            }

            for value in matches.get_raw(id).into_iter().flatten() {
                let mut word = OsString::from(format!("--{}", arg.get_long().unwrap_or_default()));
                if arg.get_action().takes_values() {
                    word.push("=");
                    word.push(value);
                }
                self.words.push(word);
            }
        }
        Ok(())
    }
}
