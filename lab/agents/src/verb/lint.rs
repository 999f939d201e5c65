//! `fencelab lint PATH...`: checks transcripts and device folders for errors.

use std::fs::File;
use std::io::{BufRead, Cursor, Read};
use std::path::{Path, PathBuf};

use clap::Args;
use fencelab_base::encoding::to_utf8;
use fencelab_base::input::{InputKind, LINE_BYTES_MAX};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::terminal::{harmless_lines, print_notice, with_given_paths};
use fencelab_common::{input, output, terminal};
use fencelab_devices::{DeviceSpec, DeviceSummary};
use fencelab_suites::model::metadata::AgentMetadata;
use fencelab_suites::model::stored_call::{self, StoredValue};
use fencelab_suites::{Agent, AgentUnderTest, AgentVariables};
use fencelab_transcript::TranscriptReader;
use fencelab_transcript::call::CallTemplate;
use fencelab_transcript::lint::{self, LintSeverity, Rules};
use fencelab_transcript::redact::is_secret_field;
use fencelab_transcript::review::MaskingReview;
use fencelab_transcript::scan::SecretScan;

use crate::identity::is_unknown;

/// The examples below the options in `--help`.
const EXAMPLES: &str = "\
Examples:
  fencelab lint off.jsonl
  fencelab lint --scratch off.jsonl           # a recording that will not be published
  fencelab lint --strict transcripts/corpus   # in CI";

/// The links between the nodes of a cluster. Their transcripts are of no device.
const CLUSTER_LINKS: [&str; 3] = ["corosync", "infiniband", "ip"];

/// The number of bytes at the start of a file that show a byte-order mark or UTF-16.
const START_BYTES: usize = 4;

/// Options of `lint`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct LintArgs {
    /// Transcripts (*.jsonl), device folders (with a device.toml), or folders that contain them.
    #[arg(required = true, value_name = "PATH")]
    paths: Vec<PathBuf>,
    /// Do not require a vendor, a model, `captured`, `by`, `licence` or `provenance`. Use this for recordings that
    /// will not be published.
    #[arg(long)]
    scratch: bool,
    /// Exit with 1 for warnings too.
    #[arg(long)]
    strict: bool,
}

pub fn run(args: LintArgs) -> Result<ExitKind, VerbError> {
    let mut linter =
        LintRun { rules: Rules { scan: environment_secrets(), scratch: args.scratch }, ..LintRun::default() };
    for path in &args.paths {
        if path.is_dir() {
            linter.check_folder(path)?;
        } else if path.file_name().is_some_and(|name| name == "device.toml") {
            linter.check_device(path.parent().unwrap_or(Path::new(".")))?;
        } else {
            linter.check_transcript(path)?;
        }
    }
    if linter.files == 0 {
        let words = "there is neither a transcript (*.jsonl) nor a device.toml in these folders; name a file, or a folder that contains one";
        return Err(VerbError::new(ExitKind::Input, words));
    }
    linter.review.lines().iter().for_each(print_notice);
    let has_failed = linter.errors > 0 || args.strict && linter.warnings > 0;
    Ok(if has_failed { ExitKind::Findings } else { ExitKind::Success })
}

/// Checks a folder as `lint --strict` does. The findings call it `name`.
pub(crate) fn passes_strictly(folder: &Path, name: &Path) -> Result<bool, VerbError> {
    terminal::show_path_as(folder, name);
    let args = LintArgs { paths: vec![folder.to_owned()], scratch: false, strict: true };
    Ok(run(args)? == ExitKind::Success)
}

fn print_finding(finding: impl std::fmt::Display) -> Result<(), VerbError> {
    output::line(harmless_lines(&with_given_paths(finding.to_string())))
}

/// Returns the metadata of the built-in agent of this name, if there is one. `lint` starts no program to ask for more.
fn builtin_metadata(name: &str) -> AgentMetadata {
    let agent = AgentUnderTest::load(Agent::Builtin(name.to_owned()), &AgentVariables::default());
    agent.map(|agent| agent.metadata).unwrap_or_default()
}

/// Returns the secrets in the environment, none of which may appear in a file.
fn environment_secrets() -> SecretScan {
    let variables = std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value)));
    variables
        .filter(|(name, _)| name.strip_prefix("FENCELAB_").is_some_and(is_secret_field))
        .fold(SecretScan::new(), |scan, (name, secret)| scan.with(name, secret.as_encoded_bytes()))
}

/// Returns the first bytes of a file as they were saved, and its text.
fn open(path: &Path) -> Result<(Vec<u8>, Box<dyn BufRead>), VerbError> {
    if !path.is_file() {
        // A pipe can be read only once, and it may be endless.
        let bytes = output::read(path, InputKind::Transcript)?;
        return Ok((
            bytes.iter().take(START_BYTES).copied().collect(),
            Box::new(Cursor::new(to_utf8(&bytes).into_owned())),
        ));
    }
    let mut start = Vec::new();
    File::open(path)
        .and_then(|file| file.take(START_BYTES as u64).read_to_end(&mut start))
        .map_err(|error| input::unreadable(path, error))?;
    Ok((start, input::text(path)?))
}

/// A run of the linter: its rules, and the counts of what it has found so far.
#[derive(Default)]
struct LintRun {
    rules: Rules,
    review: MaskingReview,
    files: usize,
    errors: usize,
    warnings: usize,
}

impl LintRun {
    fn check_folder(&mut self, folder: &Path) -> Result<(), VerbError> {
        if folder.join("device.toml").is_file() {
            self.check_device(folder)?;
        }
        let entries = std::fs::read_dir(folder)
            .and_then(Iterator::collect::<Result<Vec<_>, _>>)
            .map_err(|error| anyhow::anyhow!("cannot read the folder {}: {error}", folder.display()))
            .or_exit(ExitKind::Input)?;
        let mut paths: Vec<PathBuf> = entries.into_iter().map(|entry| entry.path()).collect();
        paths.sort();
        for path in paths {
            if path.is_dir() && !path.is_symlink() {
                self.check_folder(&path)?;
            } else if path.extension().is_some_and(|extension| extension == "jsonl") {
                self.check_transcript(&path)?;
            }
        }
        Ok(())
    }

    fn check_transcript(&mut self, path: &Path) -> Result<(), VerbError> {
        self.files += 1;
        let (start, mut text) = open(path)?;
        if to_utf8(&start) != start {
            self.warnings += 1;
            let name = path.display();
            output::line(format_args!(
                "{name}:1:1: warning: the file has a byte-order mark or is UTF-16; `fencelab fmt {name}` saves it as plain UTF-8"
            ))?;
        }
        let mut first_line = Vec::new();
        text.by_ref()
            .take(LINE_BYTES_MAX)
            .read_until(b'\n', &mut first_line)
            .map_err(|error| input::unreadable(path, error))?;
        if let Ok(reader) = TranscriptReader::new("", &first_line[..])
            && !CLUSTER_LINKS.contains(&reader.header().link.protocol.as_str())
        {
            let device = &reader.header().device;
            self.check_named(path, [&device.vendor, &device.model], |key| {
                format!("set it with `fencelab fmt --{key} NAME {}`", path.display())
            })?;
            self.check_call(path, CallTemplate::from_header(reader.header()).as_ref())?;
        }
        let mut text = Cursor::new(first_line).chain(text);
        for finding in
            lint::read_reviewed(&path.display().to_string(), &mut text, &self.rules, &mut self.review)
        {
            match finding.severity {
                LintSeverity::Error => self.errors += 1,
                LintSeverity::Warning => self.warnings += 1,
            }
            print_finding(finding)?;
        }
        Ok(())
    }

    /// Checks a device folder. Its transcripts are checked separately, because `device.toml` need not name
    /// all of them.
    fn check_device(&mut self, folder: &Path) -> Result<(), VerbError> {
        self.files += 1;
        for (severity, mut finding) in DeviceSpec::lint_with_severity(folder) {
            match severity {
                LintSeverity::Error => self.errors += 1,
                LintSeverity::Warning => {
                    self.warnings += 1;
                    finding.what.insert_str(0, "warning: ");
                }
            }
            print_finding(finding)?;
        }
        // A description that cannot be read has been reported above.
        if let Ok(spec) = DeviceSpec::load(folder) {
            self.check_call(&folder.join("device.toml"), spec.provenance.call.as_ref())?;
        }
        let Ok(device) = DeviceSummary::read(folder) else { return Ok(()) };
        self.check_named(&folder.join("device.toml"), [&device.vendor, &device.model], |key| {
            format!("set `{key}` in the table [device]")
        })
    }

    /// Lists what is not plain in a stored call. Only a value for which the call is refused is a warning.
    fn check_call(&mut self, file: &Path, call: Option<&CallTemplate>) -> Result<(), VerbError> {
        let Some(call) = call else { return Ok(()) };
        let values = stored_call::review(call, &builtin_metadata(call.agent_name()));
        let (commands, others): (Vec<_>, Vec<_>) = values.into_iter().partition(|value| value.runs_command);
        let list = |values: &[StoredValue]| {
            let masked = values.iter().map(|value| format!("`{}`", self.rules.scan.mask(&value.to_string())));
            Vec::from_iter(masked).join(", ")
        };

        let place = format!("{}:1:1", file.display());
        if !commands.is_empty() {
            let list = list(&commands);
            print_finding(format_args!(
                "{place}: warning: the saved call is refused, because {list} would run a command"
            ))?;
        }
        if !others.is_empty() {
            print_finding(format_args!(
                "{place}: note: the call is not plain because of {}, so its agent can neither write files nor read your secrets",
                list(&others)
            ))?;
        }
        self.warnings += usize::from(!commands.is_empty());
        Ok(())
    }

    /// Warns if the vendor or the model is not named, because nobody could find the device by it.
    fn check_named(
        &mut self,
        file: &Path,
        names: [&str; 2],
        hint: impl Fn(&str) -> String,
    ) -> Result<(), VerbError> {
        for (key, name) in ["vendor", "model"].into_iter().zip(names) {
            if is_unknown(name) && !self.rules.scratch {
                self.warnings += 1;
                print_finding(format_args!(
                    "{}:1:1: warning: field `device.{key}` is {name:?}; {}",
                    file.display(),
                    hint(key)
                ))?;
            }
        }
        Ok(())
    }
}
