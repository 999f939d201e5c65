//! `fencelab verify [DEVICE] RECORDING...`: compares a device, or all devices, with recordings of hardware.

pub(crate) mod file;
mod print;
mod result;

use std::path::{Path, PathBuf};

use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::report::publish::ReportOptions;
use fencelab_common::terminal::{ColorChoice, TermPainter};
use fencelab_corpus::CorpusArgs;
use fencelab_devices::corpus::{Corpus, DeviceFolder};
use fencelab_devices::{DeviceSummary, ParsedDescription};
use fencelab_verify::{VariantChoice, Verification};

use self::result::VerifyResult;
use crate::protocol::formats::{LoadedRecording, RecordingArgs};

const EXAMPLES: &str = "\
Examples:
  fencelab verify apc/rpdu-v6 walk.snmprec.bz2   # does the device fit?
  fencelab verify ./my/bmc crawl.tar.xz --json
  fencelab verify ibm/rsa2 off.log status.log
  fencelab verify walk.txt                       # which devices fit?
  fencelab verify dell/idrac9 off.pcap --link ipmi --credentials bmc.txt

Exit codes: 0 the device matches, 1 switching or identity differs, 8 no switching could be compared.
docs/devices/verifying.md explains the result.";

/// Options of `verify`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES, override_usage = "fencelab verify [OPTIONS] [DEVICE] <RECORDING>...")]
pub struct VerifyArgs {
    /// A device (vendor/model, or its folder), and then recordings in any format that `import` takes. If you name
    /// no device, fencelab ranks all devices by how well they match the recordings.
    #[arg(required = true, value_name = "RECORDING")]
    paths: Vec<PathBuf>,
    /// Compare with this variant of the device. By default, the one that fits best is chosen.
    #[arg(long, value_name = "NAME")]
    variant: Option<String>,
    /// Also fail if a version or a detail differs, or if a part of switching was not compared.
    #[arg(long)]
    strict: bool,
    /// Print all differences, or all devices that were compared.
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    reports: ReportOptions,
    #[command(flatten)]
    corpus: CorpusArgs,
    #[command(flatten)]
    reading: RecordingArgs,
}

/// The comparison of one device with one recording.
struct DeviceFit {
    device: String,
    verification: Verification,
}

/// One recording with the devices that it was compared with, the best first.
struct RecordingResult {
    loaded: LoadedRecording,
    fits: Vec<DeviceFit>,
}

pub fn run(args: &VerifyArgs) -> Result<ExitKind, VerbError> {
    args.reports.check()?;
    let corpus = args.corpus.all()?;
    let device = find_device(&corpus, &args.paths)?;
    let files = &args.paths[usize::from(device.is_some())..];
    let usage = |words: &str| Err(VerbError::new(ExitKind::Usage, words));
    if files.is_empty()
        && let Some(device) = &device
    {
        return usage(&format!("{} is a device; name a recording after it", device.id));
    }
    if device.is_none() && args.variant.is_some() {
        return usage("--variant needs a device as the first argument");
    }
    if files.len() > 1 && args.reading.is_for_one_file() {
        return usage("--timing and --input apply to a single recording; verify one at a time");
    }
    let mut results = Vec::new();
    for file in files {
        for loaded in args.reading.read(file)? {
            let fits = match &device {
                Some(folder) => vec![compare(folder, &loaded, args.variant.as_deref())?],
                None => rank(&corpus, &loaded)?,
            };
            results.push(RecordingResult { loaded, fits });
        }
    }
    let result = VerifyResult {
        recordings: results,
        has_device: device.is_some(),
        is_strict: args.strict,
        shows_all: args.all,
    };
    args.reports.publish(&result, TermPainter::stdout(ColorChoice::default()))
}

/// Returns the device that the first argument names, or `None` if that is a recording.
fn find_device(corpus: &Corpus, paths: &[PathBuf]) -> Result<Option<DeviceFolder>, VerbError> {
    let Some(first) = paths.first() else { return Ok(None) };
    if first.is_file() && first.ends_with("device.toml") {
        let folder = first.parent().filter(|folder| !folder.as_os_str().is_empty());
        return Ok(Some(DeviceFolder::from(folder.unwrap_or(Path::new(".")))));
    }
    if first.join("device.toml").is_file() {
        return Ok(Some(DeviceFolder::from(first)));
    }
    let name = first.to_string_lossy();
    // A path may go on inside an archive.
    let exists = first.exists() || first.ancestors().any(Path::is_file);
    match corpus.folder(&name) {
        // The word is a device if no such path exists. People also keep recordings in folders that are named after the
        // device, so the exact id wins over such a folder if more arguments follow. `./` names the folder.
        Ok(folder) if !exists || paths.len() > 1 && folder.id == name => Ok(Some(folder)),
        Err(error) if !exists => {
            Err(VerbError::new(ExitKind::Input, format!("there is no file `{name}`, and {error}")))
        }
        _ => Ok(None),
    }
}

fn compare(
    folder: &DeviceFolder,
    loaded: &LoadedRecording,
    variant: Option<&str>,
) -> Result<DeviceFit, VerbError> {
    let description = ParsedDescription::read(folder).or_exit(ExitKind::Input)?;
    let variants = variant.map_or(VariantChoice::Best, VariantChoice::Named);
    let verification =
        fencelab_verify::verify(&description, &loaded.recording, variants).or_exit(ExitKind::Input)?;
    Ok(DeviceFit { device: folder.id.clone(), verification })
}

/// Compares a recording with each device that speaks its protocol.
fn rank(corpus: &Corpus, loaded: &LoadedRecording) -> Result<Vec<DeviceFit>, VerbError> {
    let folders = corpus.folders().or_exit(ExitKind::Input)?;
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let fits = fencelab_base::parallel::map(threads, folders.iter(), |folder| {
        let summary = DeviceSummary::read(folder).or_exit(ExitKind::Input)?;
        loaded.recording.suits(&summary.protocols).then(|| compare(folder, loaded, None)).transpose()
    });
    let mut fits: Vec<DeviceFit> =
        fits.into_iter().filter_map(Result::transpose).collect::<Result<_, _>>()?;
    fits.sort_by_cached_key(|fit| fit.verification.comparison.rank());
    Ok(fits)
}
