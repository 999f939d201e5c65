//! Finds the keys and the authorities by which the recorded command would judge its device.

use std::path::PathBuf;
use std::{fs, io};

use fencelab_exec::trust::{BUNDLES, CA_VARIABLES};
use fencelab_recorder::link::ClientTrust;
use fencelab_recorder::run::RecordedCommand;

use super::RecordArgs;
use super::real_device::RecordedDevice;
use super::surroundings::Surroundings;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::protocol::LinkName;
use crate::ssh_wrapper::host_keys;
use crate::{client_login, input, scratch};

/// Returns what the recorder needs to check the device in the command's place.
pub(super) fn of_command(
    args: &RecordArgs,
    command: Option<&RecordedCommand>,
    device: &RecordedDevice,
    surroundings: &Surroundings,
) -> Result<ClientTrust, VerbError> {
    for file in &args.trust {
        fs::File::open(file).map_err(|error| input::unreadable(file, error))?;
    }
    let named = command.map(|command| NamedCertificates::find(args, command)).unwrap_or_default();
    let mut trust = ClientTrust { authorities: named.authorities(args), ..surroundings.device(args).trust };

    // Without a wrapper for ssh, the usual files of known hosts count.
    if let (RecordedDevice::At(device), LinkName::Ssh, None) = (device, args.link, &trust.host_keys) {
        let folder = scratch::folder_until_exit();
        let keys =
            folder.and_then(|folder| host_keys::note_device(&folder, device.name.as_deref(), device.socket));
        trust.host_keys = Some(keys.or_exit(ExitKind::System)?);
    }
    Ok(trust)
}

/// The files of PEM that a command names, as in `curl --cacert FILE`.
#[derive(Default)]
pub(super) struct NamedCertificates {
    files: Vec<PathBuf>,
    /// Whether it also names a private key. A certificate may then be its own, and no authority.
    has_key: bool,
}

impl NamedCertificates {
    pub(super) fn find(args: &RecordArgs, command: &RecordedCommand) -> Self {
        let own = args.ca.as_ref().and_then(|path| std::path::absolute(path).ok());
        let mut named = Self::default();
        for file in client_login::named_files(command).into_iter().filter(|_| args.has_usual_command()) {
            let text = fs::read_to_string(&file.path).unwrap_or_default();
            if text.contains("PRIVATE KEY-----") {
                named.has_key = true;
            } else if text.contains("CERTIFICATE-----")
                && !text.starts_with("#!")
                && Some(&file.path) != own.as_ref()
            {
                named.files.push(file.path);
            }
        }
        named
    }

    /// Returns the files of the trusted authorities. As in clients, a named file replaces the usual ones.
    fn authorities(&self, args: &RecordArgs) -> Vec<PathBuf> {
        let mut files = [&args.trust[..], &self.files].concat();
        if files.is_empty() || self.has_key && args.trust.is_empty() {
            files.extend(usual_authorities());
        }
        files
    }

    /// Returns a copy of each file that also has the lab's authority, with the file that it is to cover in a sandbox.
    pub(super) fn replacements(&self) -> io::Result<Vec<(PathBuf, PathBuf)>> {
        let mut replacements = Vec::new();
        for file in &self.files {
            let copy = scratch::folder_until_exit()?.join("authorities.pem");
            fs::write(&copy, fs::read_to_string(file)? + "\n" + &fencelab_serve::authority_certificate()?)?;
            replacements.push((copy, file.canonicalize()?));
        }
        Ok(replacements)
    }
}

fn usual_authorities() -> Vec<PathBuf> {
    let mut files = Vec::from_iter(CA_VARIABLES.into_iter().filter_map(std::env::var_os).map(PathBuf::from));
    files.dedup();
    if files.is_empty() {
        files.extend(BUNDLES.into_iter().map(PathBuf::from).find(|file| file.is_file()));
    }
    files
}
