//! `fencelab demo`: records, learns and tests by running the commands that it prints.

mod commands;
mod excerpt;
mod folder;

use std::path::{Path, PathBuf};

use clap::Args;
use fencelab_devices::Power;
use fencelab_suites::{Action, BreachClass, Finding, Property, shell_quote};

use self::commands::{CommandRunner, RunningEmulator};
use self::excerpt::Excerpt;
use self::folder::DemoFolder;
use crate::exit::{ExitKind, VerbError};
use crate::outcome::RunOutcome;
use crate::output;
use crate::report;
use crate::signals::runtime;
use crate::terminal::{ColorChoice, TermPainter, TextRole, wrap_text};

/// The device of the corpus that the sample agent speaks to.
const DEVICE: &str = "apc/rpdu-cli";

/// The actions that are recorded. The learner needs `status` to tell a question from a command.
const RECORDED: [&str; 4] = ["monitor", "status", "off", "on"];

/// The complete set would first meet a silent device, and the demo would wait for the timeout of the agent to confirm that.
const TEST: &str = "test ./fence_mine my/pdu --action off --property no-false-off \
                    --power on --fault state-unknown --html report.html --json report.json";

const STEPS: usize = 4;

/// Options of `demo`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  fencelab demo\n  fencelab demo --keep demo\n\n\
                        The exit code is 0 only if the bug was found. docs/start/demo.md describes the files.")]
pub(crate) struct DemoArgs {
    /// Work in this new or empty folder, and leave all files there, among them the sample agents.
    ///
    /// Without it, the demo works in a temporary folder and leaves only the HTML report.
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
}

pub(crate) fn run(args: &DemoArgs) -> Result<ExitKind, VerbError> {
    runtime()?.block_on(async {
        // The runner catches signals from here on, so that the folder is always cleaned up.
        let runner = CommandRunner::new()?;
        let folder = DemoFolder::create(args.keep.as_deref())?;
        DemoRun { runner, folder, pen: TermPainter::stdout(ColorChoice::Auto) }.run().await
    })
}

/// A running demo, with its folder and the runner of its commands.
struct DemoRun {
    runner: CommandRunner,
    folder: DemoFolder,
    pen: TermPainter,
}

impl DemoRun {
    async fn run(mut self) -> Result<ExitKind, VerbError> {
        let result = self.steps().await;
        if result.is_err() && self.folder.report().exists() {
            output::line(format_args!("\nReport: {}", self.folder.report().display()))?;
        }
        result.map(|()| ExitKind::Success)
    }

    async fn steps(&mut self) -> Result<(), VerbError> {
        self.introduce()?;
        let folder = self.folder.path().to_owned();

        self.title(1, "Emulate a power distribution unit (PDU). It stands in for your hardware.")?;
        let emulator = self.runner.emulate(&folder, DEVICE).await?;

        self.title(2, "Record what the agent and the PDU say to each other.")?;
        let recorded = self.record(&emulator).await;
        emulator.stop().await;
        recorded?;

        self.title(3, "Learn a device from the recordings. The PDU is no longer needed.")?;
        let recordings = RECORDED.map(|action| format!("{action}.jsonl")).join(" ");
        let learn = format!("learn {recordings} --vendor my --model pdu -o my/pdu --force");
        self.runner.run(&folder, &learn, &[ExitKind::Success], Excerpt::Lines(&["my/pdu is ready"])).await?;

        self.title(4, "Test the \"off\" of the agent, with a fault in the learned device.")?;
        self.runner.run(&folder, TEST, &[ExitKind::Success, ExitKind::Findings], Excerpt::Verdict).await?;
        let outcome = report::json::load(&folder.join("report.json"))?;
        let finding = planted_bug(&outcome).ok_or_else(|| {
            let words = "the test did not find the bug of the sample agent; please report this, with the output above";
            VerbError::new(ExitKind::Findings, words)
        })?;
        self.conclude(finding)
    }

    async fn record(&mut self, emulator: &RunningEmulator) -> Result<(), VerbError> {
        let record = format!(
            "record --link telnet --device 127.0.0.1:{} --credentials login.txt -o $action.jsonl --force -- \
             ./fence_mine --ip={{host}} --ipport={{port}} --username=lab --password-script=./pw --plug=3 \
             --action=$action",
            emulator.port
        );
        self.runner
            .run_for_each_action(
                self.folder.path(),
                &RECORDED,
                &record,
                Excerpt::Lines(&["Status", "Success", "fencelab: monitor.jsonl"]),
            )
            .await
    }

    fn introduce(&self) -> Result<(), VerbError> {
        paragraph(
            "A fence agent switches a cluster node off. The sample agent ./fence_mine has one bug, and this demo \
             finds it by running the commands below. It shows the main lines of their output.",
        )?;
        if !self.folder.is_kept() {
            return Ok(());
        }
        output::line("")?;
        self.runner.print_command(&format!("cd {}", shell_word(self.folder.path())))?;
        match self.runner.folder_missing_from_path() {
            Some(folder) => {
                self.runner.print_command(&format!("export PATH={}:\"$PATH\"", shell_word(folder)))
            }
            None => Ok(()),
        }
    }

    fn title(&self, step: usize, text: &str) -> Result<(), VerbError> {
        let text = wrap_text(text, "[1/4] ".len(), Some(commands::width()));
        output::line(format_args!(
            "\n{}",
            self.pen.paint(TextRole::Strong, format_args!("[{step}/{STEPS}] {text}"))
        ))
    }

    fn conclude(&self, finding: &Finding) -> Result<(), VerbError> {
        output::line(format_args!("\n{}", self.pen.paint(TextRole::Good, "The bug was found.")))?;
        paragraph(&format!(
            "The agent reported plug {} as off, although the PDU had never said so. The plug was on all the time, \
             so a cluster would take over the disks of a node that still writes to them.",
            finding.plugs.join(", ")
        ))?;
        output::line(format_args!("\nReport: {}", self.folder.report().display()))?;
        paragraph("Yours:  `fencelab new` does steps 2 to 4 with your own device and agent.")?;
        paragraph(if self.folder.is_kept() {
            "Next:   fix the line marked BUG in ./fence_mine, and repeat step 4. For an agent in Python, see docs/tutorials/agent.md."
        } else {
            "Next:   run the demo with `--keep DIR` to get the agent and all other files."
        })
    }
}

/// Returns a finding in which `off` succeeded although the device had never reported "off".
fn planted_bug(outcome: &RunOutcome) -> Option<&Finding> {
    outcome.unexpected().flat_map(|(_, findings)| findings).find(|finding| {
        finding.check == Property::NoFalseOff.name()
            && finding.class == BreachClass::Lie
            && finding.action == Action::Off
            && finding.told.iter().all(|state| state.power != Some(Power::Off))
    })
}

fn paragraph(text: &str) -> Result<(), VerbError> {
    output::line(wrap_text(text, 0, Some(commands::width())))
}

fn shell_word(path: &Path) -> String {
    shell_quote(&path.display().to_string())
}
