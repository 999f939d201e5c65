//! The suites on a real node: `fencelab lab plan`, and `fencelab test --lab`.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::scratch::ScratchFolder;
use fencelab_common::terminal::{harmless, harmless_lines};
use fencelab_common::{output, signals};
use fencelab_devices::Fault;
use fencelab_hardware::access::DeviceAccess;
use fencelab_hardware::inventory::{LabInventory, LabNode};
use fencelab_hardware::{LabSources, NodeSession, StateStore, TestPlan};
use fencelab_suites::{Finding, Plan, Report, Suite, UntestedPart, UntestedReason};

use super::printer::BackgroundPrinter;
use super::{LabFileArgs, STATE, restore};
use crate::lab_error::lab_failure;
use crate::report;
use crate::verb::suite_run;
use crate::verb::test::{self, TestArgs};

/// The options of `test` for real hardware.
#[derive(Args, Debug)]
#[command(next_help_heading = "Real hardware")]
pub(in crate::verb) struct HardwareArgs {
    #[command(flatten)]
    files: LabFileArgs,
    /// The id that `fencelab lab plan` printed. Without this option, fencelab only shows the plan.
    #[arg(long, value_name = "ID")]
    plan: Option<String>,
    /// Which of the node's devices the agent talks to, if that is not clear from the agent.
    #[arg(long, value_name = "DEVICE")]
    via: Option<String>,
    /// Confirm a finding from emulation, by running only its case.
    #[arg(long, value_name = "ID", requires = "report", conflicts_with_all = ["fault", "action", "power", "suite", "property"])]
    finding: Option<String>,
    /// Read the finding from this JSON report. To write a report, use --json or --html.
    #[arg(long, value_name = "FILE", requires = "finding")]
    report: Option<PathBuf>,
}

impl HardwareArgs {
    /// Returns whether the test is to run on hardware.
    pub(in crate::verb) fn is_wanted(&self) -> Result<bool, VerbError> {
        if self.files.lab.is_none()
            && [&self.plan, &self.via, &self.finding].iter().any(|option| option.is_some())
        {
            return Err(VerbError::new(
                ExitKind::Usage,
                "--plan, --via and --finding are for real hardware; add --lab FILE",
            ));
        }
        Ok(self.files.lab.is_some())
    }
}

/// A planned test on a real node, with the lab and the state folder that it needs.
struct PreparedTest {
    lab: LabInventory,
    node: Arc<LabNode>,
    store: StateStore,
    plan: Plan,
    test: TestPlan,
    finding: Option<Finding>,
}

fn prepare(args: &TestArgs) -> Result<PreparedTest, VerbError> {
    let HardwareArgs { files, via, finding, report, .. } = &args.hardware;
    let ([name], [_]) = (&args.devices[..], &args.agent[..]) else {
        return Err(VerbError::new(ExitKind::Usage, "a test on hardware needs one node and one --agent"));
    };
    let (lab, store): (LabInventory, StateStore) = files.open(&args.search.corpus)?;
    let node = Arc::clone(lab.node(name).map_err(lab_failure)?);
    let mut plan = test::plan(args)?;
    if !plan.shape.is_empty()
        || plan.impostor.is_some()
        || plan.by_name
        || !plan.details.is_empty()
        || args.search.baseline.is_some()
        || args.search.needs_history()
        || !args.device.is_empty()
        || plan.shard != (1, 1)
        || plan.journal.is_some()
    {
        return Err(VerbError::new(
            ExitKind::Usage,
            "--shape, --impostor, --by-name, --call, --baseline, --changed, --against, --device, --shard and --journal work only with emulated devices",
        ));
    }
    let finding = match (finding, report) {
        (Some(id), Some(file)) => Some(narrow(&mut plan, id, file)?),
        _ => None,
    };
    plan.again.extend(["--lab".to_owned(), files.path().display().to_string()]);
    if files.state != Path::new(STATE) {
        plan.again.extend(["--state".to_owned(), files.state.display().to_string()]);
    }
    let test = TestPlan::new(&lab, &node, via.as_deref(), &mut plan).map_err(lab_failure)?;
    if let Some(finding) = &finding
        && finding.plugs.len() > 1
        && plan.plugs.len() < 2
    {
        let words = format!(
            "finding {} needs a node with several outlets on one device, but {name} has only one",
            finding.id
        );
        return Err(VerbError::new(ExitKind::Input, words));
    }
    Ok(PreparedTest { lab, node, store, plan, test, finding })
}

/// Narrows a plan to the case of a finding. The plugs are those of the node.
fn narrow(plan: &mut Plan, id: &str, file: &Path) -> Result<Finding, VerbError> {
    let wrong =
        |what: &str| VerbError::new(ExitKind::Input, format!("{}: finding {id} {what}", file.display()));
    let report = report::json::load(file)?.report;
    let found = report.findings().into_iter().find(|finding| finding.id.eq_ignore_ascii_case(id));
    let finding = found.ok_or_else(|| wrong("is not in this report"))?;
    if finding.impostor.is_some() {
        return Err(wrong("needs another kind of device at the address, which only emulation can do"));
    }
    plan.property = finding.check.parse().ok();
    // Checks that are no properties belong to the conformance suite.
    plan.suites = vec![if plan.property.is_some() { Suite::Properties } else { Suite::Conformance }];
    plan.faults = Some(Fault::parse_all(&finding.fault).or_exit(ExitKind::Input)?);
    plan.action = Some(finding.action);
    plan.power = test::parse_power(&finding.power).ok();
    plan.seed = finding.seed;
    plan.call = (finding.mode, finding.login, finding.service);
    for (name, value) in finding.options.iter().filter_map(|option| option.split_once('=')) {
        plan.options.entry(name.to_owned()).or_insert(value.to_owned());
    }
    Ok(finding.clone())
}

impl PreparedTest {
    /// Prints the plan and its id.
    fn show(&self) -> Result<String, VerbError> {
        let id = self.test.issue(&self.store).map_err(lab_failure)?;
        output::line(format!(
            "{}Plan id: {id} (valid for one hour)",
            harmless_lines(&self.test.describe(&self.store).map_err(lab_failure)?)
        ))?;
        Ok(id)
    }
}

/// Runs `fencelab lab plan`.
pub(super) fn plan(args: &TestArgs) -> Result<ExitKind, VerbError> {
    let id = prepare(args)?.show()?;
    let lab = if args.hardware.files.lab.is_none() { " --lab lab.toml" } else { "" };
    output::line(format!(
        "Run it with: {}{lab} --plan {id}",
        suite_run::command_line().replacen("lab plan", "test", 1)
    ))?;
    Ok(ExitKind::Success)
}

/// Runs `fencelab test --lab`.
///
/// It first restores what earlier runs have left of the node. Without `--plan`, it then only shows the plan. An error
/// in restoring the node after the test is returned only when the report has been published.
pub(in crate::verb) fn test(args: &TestArgs) -> Result<ExitKind, VerbError> {
    let mut scratch = ScratchFolder::start();
    let prepared = prepare(args)?;
    let PreparedTest { lab, node, store, plan, test, finding } = &prepared;
    let access = DeviceAccess::new().map_err(lab_failure)?;
    let printer = BackgroundPrinter::start();
    let notify = |words: &str| printer.print(words);
    signals::ask_to_stop(plan.stop.clone())?;
    let sources = LabSources { lab: Some(lab), corpus: &args.search.corpus.all()? };
    fencelab_hardware::UnfinishedRun::resume_all(node, sources, store, &notify).map_err(lab_failure)?;
    let Some(id) = &args.hardware.plan else {
        let words = format!("this plan was not run; to run it, add --plan {}", prepared.show()?);
        return Err(VerbError::new(ExitKind::Refused, words));
    };
    test.redeem(store, id).map_err(lab_failure)?;
    let session =
        NodeSession::open(node, &access, store, restore::supervisor(), &notify).map_err(lab_failure)?;
    if let Some(supervisor) = session.supervisor_id() {
        scratch.spare(supervisor);
    }
    let make_outcome = suite_run::start_outcome("test", plan);
    let report = session.run(test, plan, &mut |progress| printer.show(progress));
    let restored = session.restore(&plan.stop).map_err(lab_failure);
    drop(session);
    drop(printer);

    let mut report = report.map_err(lab_failure)?;
    if let Err(failure) = &restored {
        report.add_trouble(UntestedPart::new(UntestedReason::Other, failure.error.to_string()));
    }
    let outcome = make_outcome(report);
    let confirmation = finding.as_ref().map(|finding| {
        let result = describe_confirmation(finding, &outcome.report);
        harmless(&format!("Finding {} {result} on {}.", finding.id, node.name)) + "\n"
    });
    let error = restored.as_ref().err().map(|failure| failure.exit);
    let folder = Some(args.search.findings.as_path());
    let exit = suite_run::publish(&outcome, error, folder, &confirmation.unwrap_or_default(), &args.reports)?;
    restored.map(|()| exit)
}

/// Returns whether the run on hardware confirmed a finding from emulation, in words.
fn describe_confirmation(finding: &Finding, report: &Report) -> &'static str {
    if report.findings().iter().any(|found| found.check == finding.check && found.class == finding.class) {
        "is confirmed"
    } else if report.cells.iter().any(|cell| cell.check == finding.check && cell.judged > 0)
        && report.not_observed.is_empty()
    {
        "did not occur"
    } else {
        "could not be judged"
    }
}
