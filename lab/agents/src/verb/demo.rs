//! `fencelab demo`: records, learns and tests by running the commands that it prints.

mod commands;
mod excerpt;
mod folder;

use std::path::{Path, PathBuf};

use clap::Args;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_common::signals::runtime;
use fencelab_common::terminal::{ColorChoice, TermPainter, TextRole, wrap_text};
use fencelab_devices::Power;
use fencelab_suites::{Action, BreachClass, Finding, Property, SafetyRating, shell_quote};

use self::commands::{CommandRunner, RunningEmulator};
use self::excerpt::Excerpt;
use self::folder::DemoFolder;
use crate::outcome::RunOutcome;
use crate::report;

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
                        The demo exits with 0 only if it finds the bug in the sample agent. docs/README.md describes the files.")]
pub struct DemoArgs {
    /// Work in this new or empty folder, and keep all files there, including the sample agents.
    ///
    /// By default, the demo works in a temporary folder and keeps only the HTML report.
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
}

pub fn run(args: &DemoArgs) -> Result<ExitKind, VerbError> {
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

        self.title(3, "Build an emulated copy from the recordings. The PDU is no longer needed.")?;
        let recordings = RECORDED.map(|action| format!("{action}.jsonl")).join(" ");
        let learn = format!("learn {recordings} --vendor my --model pdu -o my/pdu --force");
        self.runner
            .run(&folder, &learn, &[ExitKind::Success], Excerpt::Containing(&["fencelab emulate my/pdu"]))
            .await?;

        self.title(4, "Test the agent's `off` action while the copy reports an unknown state.")?;
        self.runner.run(&folder, TEST, &[ExitKind::Success, ExitKind::Findings], Excerpt::Nothing).await?;
        let outcome = report::json::load(&folder.join("report.json"))?;
        let verdicts = outcome.report.verdicts();
        let Some((finding, verdict)) = planted_bug(&outcome).zip(verdicts.first()) else {
            let words = format!(
                "the test missed the bug in the sample agent; please report this, and attach {}",
                self.folder.report().display()
            );
            return Err(VerbError::new(ExitKind::Findings, words));
        };

        // The printed commands run in the demo's folder, where the agent has this short path.
        let mut finding = finding.clone();
        if let Some(place) = &mut finding.place {
            place.path = place.file_name().to_owned();
        }

        let width = Some(commands::output_width());
        let answer = report::answer::conclusion(&outcome).for_terminal(width, self.pen);
        let evidence = report::finding_text::render_main_lines(&finding, width, self.pen);
        format!("{answer}\n{evidence}").lines().try_for_each(commands::print_line)?;
        self.conclude(&finding, verdict.rating)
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
                Excerpt::Containing(&["Status: ", "Success: ", "monitor.jsonl"]),
            )
            .await
    }

    fn introduce(&self) -> Result<(), VerbError> {
        paragraph(
            "A fence agent switches a cluster node off. This demo checks whether the sample agent \
             ./fence_mine does that safely. It runs the commands below, and shows the main lines of their \
             output.",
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

    fn conclude(&self, finding: &Finding, rating: SafetyRating) -> Result<(), VerbError> {
        let result = format!("Result: the sample agent is {}.", rating.label());
        output::line(format_args!("\n{}", self.pen.paint(TextRole::Strong, result)))?;
        paragraph(&format!(
            "The PDU answered \"Unknown\", and the agent reported plug {} as off. The plug was on all the time, so \
             a cluster would take over the disks of a node that still writes to them. The verdict says \"possibly\" \
             because no real PDU of this model is known to give that answer.",
            finding.plugs.join(", ")
        ))?;

        output::line(format_args!("\nReport: {}", self.folder.report().display()))?;
        paragraph(if self.folder.is_kept() {
            "Next, fix the line marked BUG in ./fence_mine, and repeat step 4. To write an agent in Python, see \
             docs/tutorials/agent.md."
        } else {
            "To keep the sample agent and all other files, run the demo with `--keep DIR`."
        })?;
        paragraph("To run steps 2 to 4 with your own device and agent, use `fencelab new`.")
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
