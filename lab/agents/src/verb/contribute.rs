//! `fencelab contribute RECORDING...`: makes a device folder that can be published, and the text for its pull request.
//!
//! Everything is made and checked in a private temporary folder. The result is written only when all checks have passed.

mod assembly;
mod candidate;
mod description;
mod drafting;
mod material;
mod privacy;
mod pull_request;
mod questions;
mod sources;

use std::path::{Path, PathBuf};

use anyhow::anyhow;
use clap::Args;
use fencelab_base::atomic;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::scratch::ScratchFolder;
use fencelab_common::terminal::{harmless, print_notice};
use fencelab_common::{output, scratch};
use fencelab_corpus::CorpusArgs;
use fencelab_devices::corpus::{Corpus, DeviceFolder};
use fencelab_devices::{DeviceSpec, DeviceSummary};
use fencelab_learn::sandbox::FIXED_HOST;
use fencelab_recorder::anonymize::CleanDocuments;
use fencelab_transcript::DeviceIdentity;

use crate::progress::with_elapsed_time;
use crate::protocol::formats::RecordingArgs;
use assembly::AssembledDevice;
use candidate::CandidateMaker;
use drafting::DraftingArgs;
use material::{BaseDevice, ContributedMaterial};
use privacy::PrivacyArgs;
use questions::FactArgs;

const EXAMPLES: &str = "\
Examples:
  fencelab contribute walk.txt                 # asks for what it needs
  fencelab contribute *.jsonl --replace Hamburg --keep olstatus
  fencelab contribute crawl.tar.gz --device hpe/ilo5-redfish
  fencelab contribute off.jsonl on.jsonl --vendor ACME --model P8 \\
    --firmware 2.1 --licence CC0-1.0 --contributor 'ACME Ltd'

Exit codes: 0 the folder is ready, 1 the device does not reproduce all recordings, 4 the folder would not be safe to publish, or an unrecognised word was neither kept nor replaced.
docs/devices/contributing.md says what is replaced, and what you are asked about.";

/// Options of `contribute`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ContributeArgs {
    /// Recordings of one device: transcripts, a folder of them, or files in any format that `import` takes.
    #[arg(required = true, value_name = "RECORDING")]
    files: Vec<PathBuf>,
    /// The new folder. The default is VENDOR/MODEL. The text for the pull request is written beside the folder.
    #[arg(short, long, value_name = "FOLDER")]
    output: Option<PathBuf>,
    /// Verify this device (vendor/model, or its folder), and add the recordings to a copy of it. By default,
    /// fencelab does this if its corpus has a device of the same vendor and model.
    #[arg(long, value_name = "DEVICE")]
    device: Option<String>,
    /// Make a new device, even if the corpus has one of this vendor and model.
    #[arg(long, conflicts_with = "device")]
    new: bool,
    #[command(flatten)]
    drafting: DraftingArgs,
    #[command(flatten)]
    corpus: CorpusArgs,
    #[command(flatten)]
    facts: FactArgs,
    #[command(flatten)]
    privacy: PrivacyArgs,
    #[command(flatten)]
    reading: RecordingArgs,
}

pub fn run(args: &ContributeArgs) -> Result<ExitKind, VerbError> {
    if let Some(folder) = &args.output {
        check_free(folder)?;
    }

    // Read the recordings, and find out which device they are of.
    let corpus = args.corpus.all()?;
    let named =
        args.device.as_deref().map(|name| corpus.folder(name)).transpose().or_exit(ExitKind::Input)?;
    let named_identity = named.as_ref().map(identity_of).transpose()?;
    let mut originals = sources::read(&args.files, &args.reading)?;
    if named.is_none() {
        args.drafting.mark_session(&mut originals);
    }
    let agent = args.drafting.find_agent(&originals)?;
    let facts = args.facts.complete(named_identity, &assembly::proposal(&originals))?;
    // The base is the existing device whose copy gets the recordings. Without one, a new device is made.
    let base = if named.is_none() && !args.new { find_same_model(&corpus, &facts.device)? } else { named };
    let base_device = base.as_ref().map(|folder| BaseDevice::read(folder, &corpus, &facts)).transpose()?;
    let id = base_device.as_ref().map_or_else(|| facts.device_id(), |base| base.id.clone());
    let folder = args.output.clone().unwrap_or_else(|| PathBuf::from(&id));
    check_free(&folder)?;
    sources::rename(&mut originals, &base.as_ref().map(DeviceFolder::names).unwrap_or_default());
    originals.iter_mut().for_each(|source| source.fill_header(&facts));

    // Find the private data, and make a device of the originals to compare the cleaned one with.
    let material = ContributedMaterial { sources: originals, base: base_device };
    let mut published_plugs: Vec<String> = Vec::new();
    if material.base.as_ref().is_some_and(|base| base.is_published)
        && let Some(base) = &base
        && let Ok(spec) = DeviceSpec::load(base)
    {
        published_plugs.extend(spec.plant.plugs.iter().map(|(name, _)| name.clone()));
    }
    let cleaning = args.privacy.start_cleaning(&material, &facts, &published_plugs)?;
    let original = AssembledDevice::new(&material, &facts, &scratch_folder()?, None)?;
    original.check_identity()?;

    // Make the cleaned device, with the user's answers, and publish it if it passes all checks.
    let maker =
        CandidateMaker { material: &material, facts: &facts, cleaning: &cleaning, original: &original };
    // If no device can be made, the replacements are shown, so that the user can find the one that has broken it.
    let (questions, candidate) =
        maker.find_questions().inspect_err(|_| drop(args.privacy.show_changes(cleaning.documents())))?;
    let kept = args.privacy.decide(&questions)?;
    // The candidate so far keeps all texts in question. It is made again if the user has replaced any of them.
    let candidate = if kept.len() == questions.len() { candidate } else { maker.make(&kept)? };
    args.privacy.show_changes(&candidate.clean)?;
    warn_about_fixed_hosts(&material, &candidate.clean);
    let agent = agent.filter(|_| candidate.device.is_learned());
    // The candidate's files go with this folder.
    let _scratch = agent.is_some().then(ScratchFolder::start);
    let candidate = match &agent {
        Some(agent) => {
            with_elapsed_time("checking", "trying the agent on the device", || maker.prove(candidate, agent))?
        }
        None => candidate,
    };
    let device = &candidate.device;
    let text = pull_request::text(&id, &facts, device, &candidate.clean, kept.len());
    candidate.audit(&text, &facts)?;
    if !super::lint::passes_strictly(&candidate.folder, &folder)? {
        let words = "nothing was written, because the folder would not pass `fencelab lint --strict`; correct the recording";
        return Err(VerbError::new(ExitKind::Findings, words));
    }
    publish(&folder, device, &text)?;

    let check = match (agent, drafting::recorded_agent(&material.sources)) {
        (Some(agent), _) => Some(format!("checked: {} works on the cleaned device", agent.display())),
        (None, Some(name)) if device.is_learned() => Some(format!(
            "not checked: whether {name} works on the cleaned device; give its path with --agent"
        )),
        (None, _) => None,
    };
    print_result(device, &folder, &id, check)
}

/// Says if a host was replaced that the agent chooses by itself. Only the user knows whether it is private.
fn warn_about_fixed_hosts(material: &ContributedMaterial, clean: &CleanDocuments) {
    let transcripts = material.sources.iter().filter_map(sources::SourceRecording::transcript);
    let mut hosts =
        transcripts.filter_map(|transcript| transcript.header.link.extra.get(FIXED_HOST)?.as_str());
    if let Some(host) = hosts.find(|host| clean.replace_text(host) != *host) {
        print_notice(format!(
            "warning: {host} was replaced, so an agent that knows only this name cannot reach the device; if the name is \
             public, add `--keep {host}`"
        ));
    }
}

/// Prints what is known about the published device, and what the user should do next.
fn print_result(
    device: &AssembledDevice,
    folder: &Path,
    id: &str,
    agent_check: Option<String>,
) -> Result<ExitKind, VerbError> {
    output::line("\nThe device:")?;
    device.report().iter().try_for_each(|line| output::line(format_args!("  {}", harmless(line))))?;
    output::line(
        "  checked: the cleaned recordings behave like the originals, and a second search finds no replaced value",
    )?;
    agent_check.iter().try_for_each(|line| output::line(format_args!("  {}", harmless(line))))?;
    output::line(
        "\nDates, small numbers and device and protocol terms are kept, even if you use one as a name or a password.",
    )?;
    let name = folder.display();
    output::line(format_args!(
        "\n{name} passes `fencelab lint --strict`. Read it, copy it to transcripts/corpus/{id}, and open a pull request with \
         the text in {}.",
        text_path(folder).display()
    ))?;
    if device.is_faithful() {
        return Ok(ExitKind::Success);
    }
    output::line(format_args!(
        "The device does not reproduce everything that was recorded. Correct {name}/device.toml, or send it as it is."
    ))?;
    Ok(ExitKind::Findings)
}

fn scratch_folder() -> Result<PathBuf, VerbError> {
    let folder =
        scratch::folder_until_exit().map_err(|error| anyhow!("cannot make a temporary folder: {error}"));
    Ok(folder.or_exit(ExitKind::System)?.join("device"))
}

/// Returns the path of the text for the pull request.
fn text_path(folder: &Path) -> PathBuf {
    let mut name = folder.file_name().unwrap_or_default().to_owned();
    name.push("-pull-request.md");
    folder.with_file_name(name)
}

fn check_free(folder: &Path) -> Result<(), VerbError> {
    match [folder, &text_path(folder)].into_iter().find(|path| path.symlink_metadata().is_ok()) {
        None => Ok(()),
        Some(path) => {
            let words =
                format!("{} already exists; remove it, or name another folder with -o", path.display());
            Err(VerbError::new(ExitKind::Refused, words))
        }
    }
}

fn identity_of(folder: &DeviceFolder) -> Result<DeviceIdentity, VerbError> {
    let summary = DeviceSummary::read(folder).or_exit(ExitKind::Input)?;
    Ok(DeviceIdentity::new(summary.vendor, summary.model))
}

/// Returns the device of the corpus that has this vendor and model, in its description or in its id.
fn find_same_model(corpus: &Corpus, device: &DeviceIdentity) -> Result<Option<DeviceFolder>, VerbError> {
    let key = |text: &str| text.to_lowercase().replace(|sign: char| !sign.is_alphanumeric(), "");
    let wanted = key(&format!("{}{}", device.vendor, device.model));
    let mut found = Vec::new();
    for folder in corpus.folders().or_exit(ExitKind::Input)? {
        let identity = identity_of(&folder)?;
        if key(&folder.id) == wanted || key(&format!("{}{}", identity.vendor, identity.model)) == wanted {
            found.push(folder);
        }
    }
    let ids: Vec<&str> = found.iter().map(|folder| folder.id.as_str()).collect();
    if ids.len() > 1 {
        let words = format!(
            "{} have this vendor and model; choose one with --device, or give --new",
            ids.join(" and ")
        );
        return Err(VerbError::new(ExitKind::Usage, words));
    }
    if let Some(id) = ids.first() {
        print_notice(format!("the corpus already has {id}, so the recordings are added to a copy of it"));
    }
    Ok(found.pop())
}

/// Writes the folder and the text, either both or neither.
fn publish(folder: &Path, device: &AssembledDevice, text: &str) -> Result<(), VerbError> {
    // The questions may have taken long.
    check_free(folder)?;
    let files: Vec<(&str, &[u8])> =
        device.files.iter().map(|(name, bytes)| (name.as_str(), &bytes[..])).collect();
    atomic::write_folder(folder, &files)
        .map_err(|error| anyhow!("cannot write {}: {error}", folder.display()))
        .or_exit(ExitKind::System)?;
    output::to_file(&text_path(folder), text.as_bytes())
        .inspect_err(|_| drop(std::fs::remove_dir_all(folder)))
}
