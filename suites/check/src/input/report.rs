//! Takes the CIB, the settings and the logs from a report of crm_report, crmsh, sos or supportconfig.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use fencelab_base::encoding::decode_with_unix_lines;
use fencelab_cib::{COUNTERS, Element, load};
use regex::regex;

use super::draft::InputDraft;
use super::node_files::NodeFile;
use super::stream::{self, StreamContent};
use super::{InputError, paste, xml};

/// The limit, in bytes, on the CIBs and settings of a report, which are kept in memory.
const KEPT_MAX: usize = 256 << 20;
/// The greatest depth of folders at which the files of a report are searched.
const DEPTH_MAX: usize = 10;
/// The greatest depth of archives within archives.
const NESTING_MAX: usize = 2;

/// What a file of a report is used for.
#[derive(Clone, Copy, Eq, PartialEq)]
enum FileRole {
    Cib,
    Corosync,
    SbdSettings,
    SbdDump,
    /// A list of packages, which has the version of Pacemaker.
    Packages,
    Status,
    StatusXml,
    /// The configuration as pcs or crmsh prints it. It is used if there is no CIB.
    Printed,
    Log,
    Archive,
}

impl FileRole {
    fn from_path(path: &Path) -> Option<Self> {
        let name = path.file_name()?.to_str()?;
        let folder =
            path.parent().and_then(Path::file_name).and_then(|name| name.to_str()).unwrap_or_default();
        let log = regex!(
            r"^(?:messages|syslog|daemon\.log|(?:pacemaker|corosync|sbd|cluster|journal\w*)\.log|(?:ha|cluster)-log|fencing\.txt|journalctl_|pcs_stonith_history|stonith_admin_)"
        );
        Some(match name {
            "cib.xml" => Self::Cib,
            "corosync.conf" => Self::Corosync,
            // The program and its service have this name, too.
            "sbd" if !regex!(r"^(?:s?bin|init\.d|rc\.d|logrotate\.d)$").is_match(folder) => Self::SbdSettings,
            "sbd.txt" => Self::SbdDump,
            _ if regex!(r"^sbd_.*dump").is_match(name) => Self::SbdDump,
            "sysinfo.txt" | "installed-rpms" | "installed-debs" | "rpm.txt" => Self::Packages,
            "crm_mon.txt" | "pcs_status" | "pcs_status_--full" | "crm_status" => Self::Status,
            "crm_mon.xml" | "pcs_status_xml" => Self::StatusXml,
            "cib.txt" | "ha.txt" | "pcs_config" | "pcs_config_show" | "crm_configure_show" => Self::Printed,
            _ if regex!(r"(?:report|scc_|nts_).*\.(?:tar|tar\.(?:gz|bz2|xz)|tgz|tbz|txz)$")
                .is_match(name) =>
            {
                Self::Archive
            }
            _ if log.is_match(name) => Self::Log,
            _ => return None,
        })
    }
}

/// The files of a report. Logs are read as they pass, and the others stay in memory, so no name in an archive
/// reaches the file system.
pub(super) struct ReportFiles<'a> {
    draft: &'a mut InputDraft,
    kept: BTreeMap<PathBuf, (FileRole, Vec<u8>)>,
    size: usize,
    /// The number of log files that had lines of a log.
    logs: usize,
}

impl<'a> ReportFiles<'a> {
    pub(super) fn new(draft: &'a mut InputDraft) -> Self {
        Self { draft, kept: BTreeMap::new(), size: 0, logs: 0 }
    }

    pub(super) fn add_archive(
        &mut self,
        archive: Box<dyn Read + '_>,
        below: &Path,
        nesting: usize,
    ) -> Result<(), InputError> {
        for entry in tar::Archive::new(archive).entries()? {
            let mut entry = entry?;
            let path = below.join(entry.path()?);
            // crm_report replaces equal files by links to one copy, so the links can be left out.
            if entry.header().entry_type().is_file()
                && let Some(role) = FileRole::from_path(&path)
            {
                self.add(path, role, &mut entry, nesting)?;
            }
        }
        Ok(())
    }

    pub(super) fn add_folder(&mut self, top: &Path, below: &Path) -> Result<(), InputError> {
        let mut entries = top.join(below).read_dir()?.collect::<io::Result<Vec<_>>>()?;
        entries.sort_by_key(std::fs::DirEntry::file_name);
        for entry in entries {
            let path = below.join(entry.file_name());
            let kind = entry.file_type()?;
            if kind.is_dir() && path.components().count() < DEPTH_MAX {
                self.add_folder(top, &path)?;
            } else if kind.is_file()
                && let Some(role) = FileRole::from_path(&path)
            {
                match File::open(entry.path()) {
                    Ok(mut file) => self.add(path, role, &mut file, 0)?,
                    Err(error) if role == FileRole::Log => self.skip(&path, &error),
                    Err(error) => return Err(InputError::in_file(&path, error)),
                }
            }
        }
        Ok(())
    }

    fn skip(&mut self, path: &Path, error: &dyn std::fmt::Display) {
        self.draft.skip(&path.display().to_string(), error);
    }

    fn add(
        &mut self,
        path: PathBuf,
        role: FileRole,
        file: &mut dyn Read,
        nesting: usize,
    ) -> Result<(), InputError> {
        match role {
            FileRole::Log => match self.draft.read_log(&path.display().to_string(), file) {
                Ok(has_lines) => self.logs += usize::from(has_lines),
                Err(error) => self.draft.skip(&format!("the rest of {}", path.display()), &error),
            },
            FileRole::Archive if nesting == NESTING_MAX => {
                self.skip(&path, &"it is nested in too many archives")
            }
            FileRole::Archive => {
                match stream::open(file).map_err(|error| InputError::in_file(&path, error))? {
                    StreamContent::Archive(archive) => {
                        self.add_archive(archive, &path, nesting + 1)
                            .map_err(|error| InputError::in_file(&path, error))?;
                    }
                    StreamContent::Text(_) => self.skip(&path, &"it is not a tar file"),
                }
            }
            _ => match load::bytes(file) {
                Ok(bytes) => {
                    self.size += bytes.len();
                    if self.size > KEPT_MAX {
                        let error =
                            "its CIBs and settings are larger than 256 MiB in total; name one of the CIBs";
                        return Err(io::Error::other(error).into());
                    }
                    self.kept.insert(path, (role, bytes));
                }
                Err(error) if role == FileRole::Cib => return Err(InputError::in_file(&path, error)),
                Err(error) => self.skip(&path, &error),
            },
        }
        Ok(())
    }

    /// Takes the CIB with the highest version, as the cluster would, and the settings that are nearest to it.
    pub(super) fn finish(self) -> Result<(), InputError> {
        let Self { draft, kept, logs, .. } = self;
        let files = |wanted| {
            let with_role = kept.iter().filter(move |(_, (role, _))| *role == wanted);
            with_role.map(|(path, (_, bytes))| (path.as_path(), &bytes[..]))
        };
        let (newest, errors) = newest_cib(files(FileRole::Cib));
        let printed = files(FileRole::Printed).max_by_key(|(_, bytes)| bytes.len());
        let has_status = newest.as_ref().is_some_and(|(_, cib)| !cib.all("node_state").is_empty());
        // A report without a configuration is still of use if it has logs, unless its CIB is damaged.
        if newest.is_none() && printed.is_none() && (logs == 0 || !errors.is_empty()) {
            return Err(errors.into_iter().next().unwrap_or(InputError::NoCib));
        }
        for error in &errors {
            if let InputError::InReport { path, error } = error {
                draft.skip(&path.display().to_string(), error);
            }
        }
        let mut cib_path = Path::new("");
        if let Some((path, cib)) = newest {
            cib_path = path;
            draft.set_whole_cib(&path.display().to_string(), cib);
            draft.remark(format!("Used {}", path.display()));
        } else if let Some((path, bytes)) = printed {
            cib_path = path;
            paste::read_stream(draft, &path.display().to_string(), bytes)?;
            draft.remark(format!("Used {}", path.display()));
        }
        compare_nodes(draft, &kept);
        // A report has the settings of several nodes. The nearest share the most folders with the CIB.
        let nearest = |role| {
            let nearness = |other: &Path| cib_path.iter().zip(other).take_while(|(a, b)| a == b).count();
            files(role).max_by_key(|(other, _)| nearness(other))
        };
        if let Some((path, bytes)) = nearest(FileRole::Corosync) {
            draft.corosync.set_file(decode_with_unix_lines(bytes), Some(path.display().to_string()));
        }
        let folder = nearest(FileRole::SbdDump).and_then(|(path, _)| path.parent());
        let dumps = files(FileRole::SbdDump).filter(|(path, _)| path.parent() == folder);
        for (path, bytes) in nearest(FileRole::SbdSettings).into_iter().chain(dumps) {
            if draft.read_sbd_file(&path.display().to_string(), &decode_with_unix_lines(bytes)) {
                draft.remark(format!("Used {}", path.display()));
            }
        }
        if let Some((path, bytes)) = nearest(FileRole::Packages) {
            let source = path.display().to_string();
            stream::for_each_line(bytes, |line| draft.find_version(&source, line))?;
        }
        if let Some((path, bytes)) = nearest(FileRole::Status) {
            let source = path.display().to_string();
            // If the CIB has a status section of its own, only the history of fencing is taken from this
            // file.
            if has_status {
                draft.read_log(&source, bytes)?;
            } else {
                paste::read_stream(draft, &source, bytes)?;
            }
        } else if let Some((path, bytes)) = nearest(FileRole::StatusXml) {
            paste::read_stream(draft, &path.display().to_string(), bytes)?;
        }
        if logs > 0 {
            draft.remark(format!("Read {logs} log file{} of the report.", if logs == 1 { "" } else { "s" }));
        }
        Ok(())
    }
}

/// Notes the settings that differ between the nodes of a report.
fn compare_nodes(draft: &mut InputDraft, kept: &BTreeMap<PathBuf, (FileRole, Vec<u8>)>) {
    let mut dumps = BTreeMap::new();
    for (path, (role, bytes)) in kept {
        let name = path.display().to_string();
        match role {
            FileRole::Corosync => {
                draft.node_files.add(NodeFile::Corosync, &name, &decode_with_unix_lines(bytes))
            }
            FileRole::SbdSettings => {
                draft.node_files.add(NodeFile::SbdSettings, &name, &decode_with_unix_lines(bytes));
            }
            FileRole::SbdDump => {
                // A node may have a file for each disk.
                let (_, text) = dumps.entry(path.parent()).or_insert((name, String::new()));
                text.extend([&decode_with_unix_lines(bytes), "\n"]);
            }
            _ => {}
        }
    }
    for (name, text) in dumps.values() {
        draft.node_files.add(NodeFile::SbdDump, name, text);
    }
}

/// Returns the CIB with the highest version, and the errors of those that cannot be read.
fn newest_cib<'a>(
    files: impl Iterator<Item = (&'a Path, &'a [u8])>,
) -> (Option<(&'a Path, Element)>, Vec<InputError>) {
    let version = |cib: &Element| COUNTERS.map(|name| cib.number::<u64>(name));
    let mut newest = None::<(&Path, Element)>;
    let mut errors = Vec::new();
    for (path, bytes) in files {
        match xml::read_whole_cib(bytes) {
            Ok(cib) if newest.as_ref().is_some_and(|(_, other)| version(other) >= version(&cib)) => {}
            Ok(cib) => newest = Some((path, cib)),
            Err(error) => errors.push(InputError::in_file(path, error)),
        }
    }
    (newest, errors)
}
