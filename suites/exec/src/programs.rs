//! Finds installed programs, and knows the tools that agents start.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The placeholders that templates of agents have for the usual tools, each with the name of its tool.
pub(crate) const PLACEHOLDERS: [(&str, &str); 8] = [
    ("GNUTLSCLI_PATH", "gnutls-cli"),
    ("IPMITOOL_PATH", "ipmitool"),
    ("SNMPGET_PATH", "snmpget"),
    ("SNMPSET_PATH", "snmpset"),
    ("SNMPWALK_PATH", "snmpwalk"),
    ("SSH_PATH", "ssh"),
    ("SUDO_PATH", "sudo"),
    ("TELNET_PATH", "telnet"),
];

/// The tool that reads the registry of enterprise numbers at each start.
pub(crate) const REGISTRY_READER: &str = "ipmitool";

/// Variables that point tools at the agent's own folder. All of net-snmp's tools on a machine keep their engine ID in one file. If two
/// end at once, it may get two IDs, and version 3 stops working.
pub(crate) const FOLDER_VARIABLES: [&str; 1] = ["SNMP_PERSISTENT_DIR"];

/// Finds a program on `PATH` or in `/usr/sbin`. Distributions install fence agents there, and an ordinary
/// user's `PATH` lacks it.
pub fn find_program(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path)
        .chain([PathBuf::from("/usr/sbin")])
        .map(|folder| folder.join(name))
        .find(|program| is_program(program))
        .or_else(|| find_plugin(name))
}

/// Returns the installed plugin of a name such as `external/rackpdu`, unless that is the path of a file.
#[must_use]
pub fn find_plugin(name: &str) -> Option<PathBuf> {
    const FOLDERS: [&str; 2] = ["/usr/lib/stonith/plugins", "/usr/lib64/stonith/plugins"];
    if !name.starts_with("external/") || Path::new(name).exists() {
        return None;
    }
    FOLDERS.iter().map(|folder| Path::new(folder).join(name)).find(|path| is_program(path))
}

/// Returns the names of the programs that [`find_program`] finds and that begin with `fence_`. A name may come twice.
pub fn installed_agents() -> Vec<String> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).chain(["/usr/sbin".into()]);
    let files = folders.filter_map(|folder| std::fs::read_dir(folder).ok()).flatten().filter_map(Result::ok);
    let names = files.map(|file| file.file_name().to_string_lossy().into_owned());
    names.filter(|name| name.starts_with("fence_") && find_program(name).is_some()).collect()
}

/// Returns whether a path leads to an executable file.
pub fn is_program(path: &Path) -> bool {
    path.metadata().is_ok_and(|data| data.is_file() && data.permissions().mode() & 0o111 != 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_are_found_and_other_files_are_not() {
        assert!(find_program("sh").is_some());
        assert!(find_program("no-such-program-of-ours").is_none());
        assert!(!is_program(Path::new("/etc/passwd")));
        assert!(!is_program(Path::new("/")));
    }
}
