//! Finds the keys and the authorities by which the recorded command would judge its device.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::{input, scratch};
use fencelab_exec::trust::CA_VARIABLES;
use fencelab_recorder::link::{ClientTrust, TrustSource};
use fencelab_recorder::run::RecordedCommand;
use fencelab_wire::tls::AuthorityId;

use super::RecordArgs;
use super::real_device::RecordedDevice;
use super::surroundings::Surroundings;
use crate::protocol::LinkName;
use crate::ssh_wrapper::host_keys;
use crate::{authority, client_login};

/// The authority whose certificate `--ca` writes.
pub(super) const OF_CA_OPTION: AuthorityId = AuthorityId(1);

/// The only variable for authorities that fencelab sets. The others would outrank the choice of a script.
pub(super) const OPENSSL_VARIABLE: &str = "SSL_CERT_FILE";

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
    let authorities = AuthorityFiles::find(args, command).sources(args);
    let uses_device_address = args.listen.port() == 0
        && command.is_some_and(|it| !it.has_placeholder("{host}") && !it.has_placeholder("{port}"));
    let mut trust = ClientTrust { authorities, uses_device_address, ..surroundings.device(args).trust };

    // Without a command, no wrapper for ssh names the keys, so the usual files of known hosts count.
    if let (RecordedDevice::At(device), LinkName::Ssh, None) = (device, args.link, &trust.host_keys) {
        let folder = scratch::folder_until_exit();
        let keys =
            folder.and_then(|folder| host_keys::note_device(&folder, device.name.as_deref(), device.socket));
        trust.host_keys = Some(keys.or_exit(ExitKind::System)?);
    }
    Ok(trust)
}

/// The files by which a command may judge a certificate. Only the command knows which of them it uses. So it finds
/// another authority of the lab in each, which signs for the recorder only if that file trusts the device.
#[derive(Default)]
pub(super) struct AuthorityFiles {
    /// The files that the command names, as in `curl --cacert FILE`.
    named: Vec<PathBuf>,
    /// The files of the variables, and then that of the system.
    usual: Vec<PathBuf>,
}

impl AuthorityFiles {
    pub(super) fn find(args: &RecordArgs, command: Option<&RecordedCommand>) -> Self {
        let own = args.ca.as_deref().map(real_path);
        let mut named = Vec::new();
        for file in
            command.filter(|_| args.has_usual_command()).into_iter().flat_map(client_login::named_files)
        {
            let text = fs::read_to_string(&file.path).unwrap_or_default();
            let is_list = text.contains("CERTIFICATE-----")
                && !text.contains("PRIVATE KEY-----")
                && !text.starts_with("#!");
            named.extend(Some(real_path(&file.path)).filter(|path| is_list && Some(path) != own.as_ref()));
        }

        let usual =
            CA_VARIABLES.map(authority::file_of_variable).into_iter().chain([authority::system_bundle()]);
        Self { named, usual: usual.flatten().map(|file| real_path(&file)).collect() }
    }

    /// A sandbox puts the default authority in the place of the system's.
    fn stand_in(&self, file: &Path) -> AuthorityId {
        let file = real_path(file);
        let is_system = authority::system_bundle().is_some_and(|system| real_path(&system) == file);
        let position = self.named.iter().chain(&self.usual).position(|it| *it == file).filter(|_| !is_system);
        position.map_or_else(AuthorityId::default, |position| AuthorityId(OF_CA_OPTION.0 + 1 + position))
    }

    fn sources(&self, args: &RecordArgs) -> Vec<TrustSource> {
        let mut own: Vec<TrustSource> = Vec::new();
        for file in self.named.iter().chain(&self.usual) {
            if own.iter().all(|source| source.file != *file) {
                let mut stand_ins = vec![self.stand_in(file)];
                let fills_ca = args.ca.is_some() && args.trust.is_empty() && self.usual.contains(file);
                stand_ins.extend(fills_ca.then_some(OF_CA_OPTION));
                own.push(TrustSource { file: file.clone(), stand_ins });
            }
        }

        // The user's --trust counts for every client. That of `new` only replaces a file in the agent's options.
        let mut stand_ins = vec![OF_CA_OPTION];
        if args.has_usual_command() {
            stand_ins.extend(own.iter().map(|source| source.stand_ins[0]).chain([AuthorityId::default()]));
        }
        let given =
            args.trust.iter().map(|file| TrustSource { file: file.clone(), stand_ins: stand_ins.clone() });
        given.chain(own).collect()
    }

    /// Returns a copy of each file that also has its stand-in, with the file that it is to cover in a sandbox. Of the
    /// system's files, only the `bundles` are included.
    pub(super) fn replacements(&self, bundles: &BTreeSet<PathBuf>) -> io::Result<Vec<(PathBuf, PathBuf)>> {
        let own =
            self.named.iter().chain(&self.usual).filter(|file| self.stand_in(file) != AuthorityId::default());
        let mut replacements = Vec::new();
        for file in BTreeSet::from_iter(own.chain(bundles).map(|file| real_path(file))) {
            if file.is_file() {
                replacements.push((authority::extended_copy(&file, self.stand_in(&file))?, file));
            }
        }
        Ok(replacements)
    }

    /// Returns the file for [`OPENSSL_VARIABLE`].
    pub(super) fn file_for_openssl(&self) -> io::Result<PathBuf> {
        let file = authority::file_of_variable(OPENSSL_VARIABLE).unwrap_or_default();
        authority::extended_copy(&file, self.stand_in(&file))
    }
}

fn real_path(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}
