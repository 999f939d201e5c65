//! Recognizes what programs outside Pacemaker, corosync and sbd log about fencing, such as DLM, DRBD and OCFS2.
//!
//! These programs fence by themselves, or wait for Pacemaker to do so. If that fails, their file systems stay blocked, even
//! though Pacemaker's own lines show a success.

use regex::regex;

use super::error_lines::has_error_words;
use super::header::{after_host, is_cluster_line};

/// What a line of another program says about fencing.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum ForeignReport {
    Failed,
    /// The program waits for fencing. That is normal if it reports a success later.
    Waiting,
    Succeeded,
}

/// Returns the program that has written a line about fencing, and what the line says.
pub(super) fn read(line: &str) -> Option<(&str, ForeignReport)> {
    // Most lines of a large log end here.
    if !regex!(r"(?i-u)fenc|stonith").is_match(line) || is_cluster_line(line) {
        return None;
    }
    // DLM's own log and its dump name no program.
    if let Some(found) = regex!(r"(?:^|\s)\d+ (fence (?:request|wait|result|status) \d+ .*)").captures(line) {
        return Some(("dlm_controld", classify(&found[1])?));
    }

    let text = after_host(line);
    let found =
        regex!(r"(?:^|\s)([A-Za-z/][\w./()-]*) *(?:\[\d+\])?: |^[\s>]*\[ *\d+\.\d+\] ").captures(text)?;
    let program = found.get(1).map_or("kernel", |name| name.as_str());
    let message = &text[found.get(0)?.end()..];

    let topic = regex!(r"(?i)(?:^|[^a-z])(?:(?:un)?fenc(?:e|ed|ing)|stonith)(?:[^a-z]|$)");
    if !topic.is_match(&text[found.get(0)?.start()..]) || is_about_something_else(program, message) {
        return None;
    }
    Some((program, classify(message)?))
}

/// Returns the id of the node that a line of DLM is about.
pub(super) fn fenced_node(line: &str) -> Option<&str> {
    Some(regex!(r"\bfence [a-z]+ (\d+) ").captures(line)?.get(1)?.as_str())
}

/// Returns whether a line only quotes a command or a package, or is about the fences of a graphics driver.
fn is_about_something_else(program: &str, message: &str) -> bool {
    regex!(r"^(?:sudo|su|sshd|CROND?|audit\w*|yum|dnf|zypper|\S*ansible\S*)$").is_match(program)
        || message.starts_with("ansible-")
        || regex!(r"(?i)dma.fence|\[drm\b|\b(?:i915|amdgpu|radeon|nouveau|vmwgfx|qxl)\b|fence-agents")
            .is_match(message)
}

fn classify(message: &str) -> Option<ForeignReport> {
    // DRBD's handler exits with 3, 4 or 7 if the peer is outdated or fenced.
    let is_drbd_success = regex!(r"fence-peer.*(?:exit code|returned) [347]\b").is_match(message);
    let code = regex!(
        r"(?i)\b(?:result|receive|returned|exit(?:ed)?(?: with)?(?: code| status)?|rc|rv)[ :=]+(-?\d+)\b"
    )
    .captures_iter(message)
    .last();
    let is_zero = code.map(|found| &found[1] == "0");
    let gives_up =
        regex!(r"(?i)\b(?:no actor|broken|impossible|timeout|giving up|gave up|unsuccessful\w*|stuck|not)\b");

    if is_drbd_success {
        Some(ForeignReport::Succeeded)
    } else if is_zero == Some(false) || has_error_words(message) || gives_up.is_match(message) {
        Some(ForeignReport::Failed)
    } else if is_zero == Some(true) || regex!(r"(?i)\bsucce(?:ss|eded)|\bdone\b").is_match(message) {
        Some(ForeignReport::Succeeded)
    } else {
        regex!(r"(?i)\b(?:wait(?:s|ing)?|blocked|pending|retry(?:ing)?)\b")
            .is_match(message)
            .then_some(ForeignReport::Waiting)
    }
}

#[cfg(test)]
mod tests {
    use super::ForeignReport::{Failed, Succeeded, Waiting};
    use super::*;

    #[test]
    fn a_line_is_read_by_its_result() {
        for (text, expected) in [
            ("dlm_controld[7]: 885 fence result 2 pid 5120 result 1 exit status", Some(Failed)),
            ("dlm_controld[7]: 885 fence result 2 pid 5120 result 0 exit status", Some(Succeeded)),
            ("dlm_controld[7]: 885 fence status 2 receive -125 from 1 walltime 17 local 885", Some(Failed)),
            ("dlm_controld[7]: 885 fence request 2 no actor", Some(Failed)),
            ("dlm_controld[7]: 944 shared wait for fencing", Some(Waiting)),
            ("dlm_controld[7]: 884 fence request 2 pid 5120 nodedown time 17 fence_all dlm_stonith", None),
            ("kernel: drbd r0: fence-peer helper broken, returned 1", Some(Failed)),
            (
                "kernel: drbd r0: helper command: /sbin/drbdadm fence-peer r0 exit code 5 (0x500)",
                Some(Failed),
            ),
            ("kernel: drbd r0: fence-peer helper returned 4 (peer was fenced)", Some(Succeeded)),
            ("crm-fence-peer.9.sh[8]: WARNING could not place the constraint", Some(Failed)),
            ("fenced[9]: fence birch dev 0.0 agent none result: error no method", Some(Failed)),
            ("1794474851 fence result 2 pid 5120 result 1 exit status", Some(Failed)),
            ("python3[7]: fence_vmware_soap: Unable to connect/login to fencing device", Some(Failed)),
            ("python3[7]: ansible-command Invoked with cmd=pcs stonith status timeout=5", None),
            ("systemd[1]: fence_virtd.service: Failed with result 'exit-code'.", Some(Failed)),
            ("systemd[1]: Started Fence-Virt system host daemon.", None),
            ("kernel: i915 0000:00:02.0: Fence expiration failed", None),
            ("sudo[5]: root : command not allowed ; COMMAND=/usr/sbin/pcs stonith status", None),
            ("postfix[5]: warning: defence.example.org is unknown", None),
        ] {
            let line = format!("Nov 12 09:14:11 fence-lab {text}");
            assert_eq!(read(&line).map(|(_, report)| report), expected, "{text}");
        }
    }
}
