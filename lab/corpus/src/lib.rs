//! Finds devices by name: in `--corpus`, in the working directory, and in the corpus inside the program.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use fencelab_base::input::InputKind;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_devices::DeviceSpec;
use fencelab_devices::corpus::Corpus;
use fencelab_recorder::import::{ImportKind, recognise};
use fencelab_suites::{KnownFindings, shell_quote};

/// The corpus of the source that this program was built from, packed by the build script.
const EMBEDDED: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/corpus.zip"));

/// A folder with this name in the working directory belongs to the corpus.
const LOCAL_CORPUS: &str = "transcripts/corpus";

/// Where the devices are.
#[derive(Args, Clone, Debug)]
pub struct CorpusArgs {
    /// A folder with your own devices: DIR/VENDOR/MODEL/device.toml.
    ///
    /// These devices, and those in ./transcripts/corpus, are added to the built-in devices. If two devices have the
    /// same vendor/model, the one in DIR is used. If you name no device, `test` and `hunt` use only the devices in
    /// DIR.
    #[arg(long, value_name = "DIR", env = "FENCELAB_CORPUS")]
    pub corpus: Option<PathBuf>,
}

impl CorpusArgs {
    /// Returns all devices that can be named. Those of `--corpus` take precedence over those of
    /// `./transcripts/corpus`, and these over the embedded ones.
    pub fn all(&self) -> Result<Corpus, VerbError> {
        let mut corpus = self.chosen()?.unwrap_or_default();
        if Path::new(LOCAL_CORPUS).is_dir() {
            corpus = corpus.and_directory(Path::new(LOCAL_CORPUS));
        }
        corpus.and_archive(EMBEDDED).or_exit(ExitKind::System)
    }

    /// Returns the devices of the folder in `--corpus` or FENCELAB_CORPUS, if one is given.
    fn chosen(&self) -> Result<Option<Corpus>, VerbError> {
        match &self.corpus {
            None => Ok(None),
            Some(named) if named.is_dir() => Ok(Some(Corpus::default().and_directory(named))),
            Some(named) => {
                let words = format!(
                    "the folder {} does not exist; give --corpus or FENCELAB_CORPUS a folder that contains \
                     <vendor>/<model>/device.toml",
                    named.display()
                );
                Err(VerbError::new(ExitKind::Input, words))
            }
        }
    }

    /// Finds a device by its folder, or by `vendor/model`.
    pub fn device(&self, name: &str) -> Result<Arc<DeviceSpec>, VerbError> {
        self.all()?.find(name).map_err(|error| match advice_for_file(name) {
            Some(words) => VerbError::new(ExitKind::Input, words),
            None => VerbError { exit: ExitKind::Input, error: error.into() },
        })
    }

    /// Returns the named devices. Without names, it returns every device of the chosen folder, or all devices
    /// if no folder was chosen, in the order of their ids.
    pub fn devices(&self, names: &[String]) -> Result<Vec<Arc<DeviceSpec>>, VerbError> {
        if !names.is_empty() {
            return names.iter().map(|name| self.device(name)).collect();
        }
        let corpus = match self.chosen()? {
            Some(chosen) => chosen,
            None => self.all()?,
        };
        let all = corpus.load_all().or_exit(ExitKind::Input)?;
        if all.is_empty() {
            let folder = self.corpus.as_deref().unwrap_or(Path::new(LOCAL_CORPUS));
            let words = format!("the folder {} contains no <vendor>/<model>/device.toml", folder.display());
            return Err(VerbError::new(ExitKind::Input, words));
        }
        all.into_iter().map(|(_, spec)| spec.or_exit(ExitKind::Input)).collect()
    }

    /// Reads the expected findings of the corpus, from the first `expected.toml` that exists.
    pub fn expected(&self) -> Result<KnownFindings, VerbError> {
        match self.all()?.read("expected.toml").or_exit(ExitKind::Input)? {
            Some((file, bytes)) => {
                KnownFindings::parse(&file, &String::from_utf8_lossy(&bytes)).or_exit(ExitKind::Input)
            }
            None => Ok(KnownFindings::default()),
        }
    }
}

/// Returns only the devices inside the program.
pub fn embedded() -> Option<Corpus> {
    Corpus::default().and_archive(EMBEDDED).ok()
}

/// Returns advice for a file that was named in place of a device, or `None` if there is no such file.
fn advice_for_file(name: &str) -> Option<String> {
    let path = Path::new(name);
    if !path.is_file() {
        return None;
    }
    let file = shell_quote(name);
    let folder = shell_quote(&path.with_extension("").display().to_string());
    if path.file_name().is_some_and(|name| name == "device.toml") {
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
        return Some(format!(
            "give the device's folder instead of `{name}`: {}",
            shell_quote(&folder.display().to_string())
        ));
    }
    let bytes = match InputKind::Recording.read(path) {
        Ok(bytes) => bytes,
        Err(error) => {
            return Some(format!("`{name}` is not a known device, and cannot be read as a file: {error}"));
        }
    };
    let steps = match recognise(&bytes) {
        Ok(ImportKind::Walk) => {
            format!(
                "is an SNMP walk. Make a device from it first:\n  fencelab import {file} --folder {folder}"
            )
        }
        Ok(_) => format!(
            "is a recording. Import it, and make a device from it first:\n  fencelab import {file} -o \
             {folder}.jsonl\n  fencelab learn {folder}.jsonl -o {folder}"
        ),
        Err(_) if bytes.starts_with(b"{\"transcript\"") => format!(
            "is a transcript, not a device. To replay it as recorded, run `fencelab replay {file}`. To \
             test the recorded command, run `fencelab test {file} -- COMMAND`. To emulate the device, \
             learn it first:\n  fencelab learn {file} -o {folder}"
        ),
        Err(reason) => return Some(format!("`{name}` is not a device: {reason}")),
    };
    Some(format!("`{name}` {steps}\n  fencelab emulate {folder}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recording_in_place_of_a_device_is_answered_with_the_commands_that_make_one() {
        let folder = tempfile::tempdir().unwrap();
        let advice_for = |name: &str, content: &str| {
            let path = folder.path().join(name);
            std::fs::write(&path, content).unwrap();
            let words = advice_for_file(path.to_str().unwrap()).unwrap();
            words.replace(folder.path().to_str().unwrap(), "DIR")
        };
        let walk = advice_for("my pdu.snmprec", "1.3.6.1.2.1.1.1.0|4|PDU\n");
        assert!(walk.contains("fencelab import 'DIR/my pdu.snmprec' --folder 'DIR/my pdu'\n"), "{walk}");
        assert!(walk.ends_with("fencelab emulate 'DIR/my pdu'"), "{walk}");
        let transcript = advice_for("off.jsonl", "{\"transcript\":\"1.0\"}\n");
        assert!(transcript.contains("fencelab replay DIR/off.jsonl"), "{transcript}");
        assert!(transcript.contains("fencelab learn DIR/off.jsonl -o DIR/off\n"), "{transcript}");
        assert!(advice_for("device.toml", "").ends_with(": DIR"));
        assert!(advice_for("notes.txt", "buy milk\n").contains("is not a device: "));
        assert_eq!(advice_for_file("no/such/file"), None);
    }

    #[test]
    fn the_embedded_corpus_is_the_one_of_the_source() {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
        let source = Corpus::default().and_directory(&source);
        let embedded = Corpus::default().and_archive(EMBEDDED).unwrap();
        let ids = |corpus: &Corpus| -> Vec<String> {
            corpus.folders().unwrap().into_iter().map(|folder| folder.id).collect()
        };
        assert_eq!(ids(&embedded), ids(&source));
        for folder in embedded.folders().unwrap() {
            let [packed, plain] = [&folder, &source.folder(&folder.id).unwrap()].map(|folder| {
                let spec = DeviceSpec::load(folder).unwrap_or_else(|error| panic!("{error}"));
                (spec.id.clone(), spec.evidence.clone(), spec.states().count())
            });
            assert_eq!(packed, plain);
        }
        assert_eq!(
            embedded.read("expected.toml").unwrap().unwrap().1,
            source.read("expected.toml").unwrap().unwrap().1
        );
    }

    #[test]
    fn a_folder_adds_devices_and_replaces_those_of_the_same_id() {
        let folder = tempfile::tempdir().unwrap();
        let embedded = Corpus::default().and_archive(EMBEDDED).unwrap();
        let text = embedded.folder("hpe/ilo4").unwrap().read("device.toml").unwrap();
        let text = String::from_utf8(text).unwrap();
        for (id, vendor) in [("hpe/ilo4", "Mine"), ("acme/bmc", "ACME")] {
            std::fs::create_dir_all(folder.path().join(id)).unwrap();
            let text = text.replacen("vendor     = \"HPE\"", &format!("vendor = \"{vendor}\""), 1);
            std::fs::write(folder.path().join(id).join("device.toml"), text).unwrap();
        }
        let args = CorpusArgs { corpus: Some(folder.path().to_owned()) };
        for (name, vendor) in [("hpe/ilo4", "Mine"), ("acme/bmc", "ACME")] {
            let spec = args.device(name).unwrap();
            assert_eq!((spec.id.as_str(), spec.vendor.as_str()), (name, vendor));
        }
        assert_eq!(args.device("hpe/ilo5").unwrap().vendor, "HPE");
        assert_eq!(args.devices(&[]).unwrap().len(), 2, "without names it is the devices of the folder");
        assert!(args.all().unwrap().folders().unwrap().len() > 60);
    }
}
