//! Reads the cluster node on which the check runs. No command here changes anything.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use fencelab_base::encoding::decode_with_unix_lines;
use fencelab_cib::load;

use super::draft::InputDraft;
use super::{InputError, xml};

const CIB: &str = "var/lib/pacemaker/cib/cib.xml";
const COROSYNC: &str = "etc/corosync/corosync.conf";
const SBD_SETTINGS: [&str; 2] = ["etc/sysconfig/sbd", "etc/default/sbd"];
const LOGS: [&str; 4] = [
    "var/log/pacemaker/pacemaker.log",
    "var/log/pacemaker.log",
    "var/log/cluster/corosync.log",
    "var/log/corosync/corosync.log",
];
/// The commands that print logs. Only the journal has the lines of sbd.
const LOG_COMMANDS: [&str; 2] = [
    "journalctl --quiet --output=short-iso-precise --since=-7d --unit=pacemaker --unit=corosync --unit=sbd",
    "stonith_admin --history=* --verbose",
];
/// sbd takes no more disks.
const DISKS_MAX: usize = 3;
const COMMAND_LIMIT: Duration = Duration::from_secs(20);

/// A function that runs a command, and returns its output if it succeeds.
type CommandRunner<'a> = &'a dyn Fn(&[&str]) -> Option<Vec<u8>>;

/// Runs a program of this machine.
pub(super) fn run(words: &[&str]) -> Option<Vec<u8>> {
    let (program, arguments) = words.split_first()?;
    let ended =
        fencelab_host::command::start(Command::new(program).args(arguments), b"").ok()?.end(COMMAND_LIMIT);
    (ended.code == Some(0)).then_some(ended.output)
}

/// Reads the files below `root`, and the output of the cluster's tools.
pub(super) fn read(draft: &mut InputDraft, root: &Path, run: CommandRunner<'_>) -> Result<(), InputError> {
    read_cib(draft, root, run)?;
    let corosync = root.join(COROSYNC);
    if let Some(bytes) = read_file(&corosync)? {
        draft.corosync.set_file(decode_with_unix_lines(&bytes), Some(corosync.display().to_string()));
    }
    for path in SBD_SETTINGS.map(|path| root.join(path)) {
        let Some(bytes) = read_file(&path)? else { continue };
        let source = path.display().to_string();
        if draft.read_sbd_file(&source, &decode_with_unix_lines(&bytes)) {
            draft.remark(format!("Used {source}"));
        }
    }
    for disk in draft.sbd.disks().iter().take(DISKS_MAX) {
        let dump = run(&["sbd", "-d", disk, "dump"]);
        let is_read = dump.is_some_and(|dump| draft.read_sbd_file(disk, &String::from_utf8_lossy(&dump)));
        if is_read {
            draft.remark(format!("Used the header of {disk}"));
        } else {
            draft.skip(disk, &"`sbd dump` cannot read its header");
        }
    }
    for path in LOGS.map(|path| root.join(path)) {
        let source = path.display().to_string();
        match File::open(&path).and_then(|file| draft.read_log(&source, file)) {
            Ok(true) => draft.remark(format!("Used {source}")),
            Err(error) if error.kind() != ErrorKind::NotFound => draft.skip(&source, &error),
            _ => {}
        }
    }
    for command in LOG_COMMANDS {
        let words: Vec<_> = command.split(' ').collect();
        if draft.read_log(words[0], &run(&words).unwrap_or_default()[..])? {
            draft.remark(format!("Used the output of `{command}`"));
        }
    }
    Ok(())
}

fn read_cib(draft: &mut InputDraft, root: &Path, run: CommandRunner<'_>) -> Result<(), InputError> {
    let path = root.join(CIB);
    let (bytes, source) = match run(&["cibadmin", "--query"]) {
        Some(bytes) => (bytes, "the CIB of the running cluster".to_owned()),
        None => {
            let bytes = read_file(&path)?.ok_or(InputError::NoLocalCib)?;
            (bytes, format!("{}, because `cibadmin --query` fails", path.display()))
        }
    };
    let cib = xml::read_whole_cib(&bytes).map_err(|error| InputError::in_file(&path, error))?;
    draft.set_whole_cib(&source, cib);
    draft.remark(format!("Used {source}"));
    Ok(())
}

/// Returns the content of a file, or `None` if there is no such file.
fn read_file(path: &Path) -> Result<Option<Vec<u8>>, InputError> {
    match File::open(path) {
        Ok(file) => load::bytes(file).map(Some).map_err(|error| InputError::in_file(path, error)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            Err(InputError::in_file(path, io::Error::other("permission denied; run the check as root")))
        }
        Err(error) => Err(InputError::in_file(path, error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_live_cib_is_preferred_and_the_disks_of_sbd_are_dumped() {
        let root = tempfile::tempdir().unwrap();
        let read_with = |run: CommandRunner<'_>| {
            let mut draft = InputDraft::default();
            read(&mut draft, root.path(), run).map(|()| draft.finish())
        };
        assert!(matches!(read_with(&|_| None), Err(InputError::NoLocalCib)));
        for (path, text) in [
            (CIB, "<cib epoch='1'><configuration/></cib>"),
            (COROSYNC, "totem {\n}\n"),
            (SBD_SETTINGS[1], "#SBD_OPTS=-v\nSBD_DEVICE=\"/dev/a;/dev/b\"\n"),
        ] {
            std::fs::create_dir_all(root.path().join(path).with_file_name("")).unwrap();
            std::fs::write(root.path().join(path), text).unwrap();
        }
        let stopped = read_with(&|_| None).unwrap();
        assert_eq!((stopped.cib.unwrap().get("epoch"), stopped.sbd_dump), ("1", None));
        assert_eq!((stopped.sbd_settings.unwrap().len(), stopped.corosync.is_some()), (1, true));
        let running = read_with(&|words| match words {
            ["cibadmin", "--query"] => Some(b"<cib epoch='2'><configuration/></cib>".to_vec()),
            ["sbd", "-d", "/dev/a", "dump"] => Some(b"Timeout (msgwait)  : 10\n".to_vec()),
            _ => None,
        });
        let running = running.unwrap();
        assert_eq!(running.cib.unwrap().get("epoch"), "2");
        assert_eq!(running.sbd_dump.as_deref(), Some("Timeout (msgwait)  : 10\n"));
        assert!(running.remarks.iter().any(|remark| remark.starts_with("Skipped /dev/b")));
    }
}
