//! `fencelab check` rehearses a cluster's calls with the installed agents of ClusterLabs.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use fencelab_peers::HANG_LIMIT;
use rustix::event::{PollFd, PollFlags, poll};
use rustix::fs::inotify::{self, CreateFlags, WatchFlags};
use serde_json::{Value, json};

use crate::process::{fencelab, run};

/// Checks a cluster of three nodes with one device, whose options are separated by blanks.
fn check(agent: &str, options: &str, arguments: &[&str]) -> Value {
    let pairs = options.split(' ').map(|option| option.split_once('=').unwrap());
    let pairs = pairs.map(|(name, value)| format!("<nvpair id='{name}' name='{name}' value='{value}'/>"));
    let cib = format!(
        "<cib><configuration><nodes><node id='1' uname='alder'/><node id='2' uname='birch'/><node id='3' uname='cedar'/></nodes>\
         <resources><primitive id='d' class='stonith' type='{agent}'><instance_attributes id='a'>{}</instance_attributes>\
         </primitive></resources></configuration></cib>",
        String::from_iter(pairs)
    );
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("cib.xml"), cib).unwrap();
    let output = run(fencelab().args(["check", "cib.xml", "--json"]).args(arguments).current_dir(&folder));
    assert!(output.stderr.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

fn finding<'a>(report: &'a Value, kind: &str) -> &'a Value {
    let found = report["findings"].as_array().unwrap().iter().find(|finding| finding["kind"] == kind);
    found.unwrap_or_else(|| panic!("there is no {kind} in {report:#}"))
}

const LOGIN: &str = "ip=192.0.2.1 username=admin password=real-password";

#[test]
fn a_key_that_the_agent_takes_for_off_is_a_lie_and_its_fix_works() {
    let options = "devices=/dev/mapper/data pcmk_host_map=alder:0xa1;birch:2;cedar:00A3";
    let report = check("fence_mpath", options, &[]);
    let lie = finding(&report, "rehearsal-lied");
    assert_eq!(lie["nodes"], json!(["alder", "cedar"]));
    assert!(lie["reason"].as_str().unwrap().contains("Already OFF"), "{lie}");
    assert_eq!(lie["fix"]["pcs"], json!(["pcs stonith update d 'pcmk_host_map=alder:a1;birch:2;cedar:a3'"]));
    let fenceable = Vec::from_iter(report["nodes"].as_array().unwrap().iter().map(|node| &node["fenceable"]));
    assert_eq!(fenceable, ["no", "yes", "no"]);

    let fixed = check("fence_mpath", "devices=/dev/mapper/data pcmk_host_map=alder:a1;birch:2;cedar:a3", &[]);
    assert_eq!(fixed["rehearsals"][0]["nodes"], json!(["alder", "birch", "cedar"]));
    assert_eq!(fixed["rehearsals"][0]["failed_nodes"], json!([]));
}

#[test]
fn a_name_fails_only_where_a_number_is_needed() {
    let options = format!("{LOGIN} pve_node_auto=1 pcmk_host_map=alder:alder;birch:2051;cedar:101");
    let report = check("fence_pve", &options, &[]);
    assert_eq!(finding(&report, "rehearsal-failed")["nodes"], json!(["alder"]));
    assert!(!report.to_string().contains("real-password"));
    assert_eq!(check("fence_pve", &options, &["--no-rehearsal"])["rehearsals"], json!([]));

    // This agent looks up labels, and a PDU may have more outlets than the emulated one.
    let report = check("fence_apc_snmp", "ip=192.0.2.1 pcmk_host_map=alder:alder;birch:42;cedar:3", &[]);
    assert_eq!(report["verdict"], "passed", "{report:#}");
    assert_eq!(report["rehearsals"][0]["left_out"], json!([]));
}

#[test]
fn an_option_that_the_agent_needs_on_any_device_is_not_supplied() {
    let report = check(
        "fence_pve",
        &format!("{LOGIN} ssl_insecure=1 pcmk_host_map=alder:100;birch:101;cedar:102"),
        &[],
    );

    let reason = finding(&report, "missing-option")["reason"].as_str().unwrap();
    assert!(reason.starts_with("d lacks pve_node_auto, so"), "{reason}");
}

#[test]
fn the_files_that_an_agent_needs_to_verify_a_certificate_are_not_supplied() {
    let docker = "ip=192.0.2.1 pcmk_host_list=alder";
    let report = check("fence_docker", &format!("{docker} ssl=1 tlscacert=/etc/ca.pem"), &[]);
    let fix = &finding(&report, "missing-option")["fix"]["pcs"];
    assert_eq!(*fix, json!(["pcs stonith update d tlscert=<VALUE1 for=d> tlskey=<VALUE2 for=d>"]));

    let report = check("fence_docker", &format!("{docker} ssl=1 tlscacert=/a tlscert=/b tlskey=/c"), &[]);
    assert_eq!(report["rehearsals"][0]["nodes"], json!(["alder"]), "{report:#}");
}

#[test]
fn a_timeout_that_ends_before_the_device_has_switched_is_found() {
    let map = "pcmk_host_map=alder:1;birch:2;cedar:3";
    let report =
        check("fence_apc_snmp", &format!("ip=192.0.2.1 {map} power_wait=4 pcmk_reboot_timeout=7s"), &[]);
    assert_eq!(finding(&report, "short-timeout")["devices"], json!(["d"]));
}

#[test]
fn a_configuration_cannot_make_the_rehearsal_run_a_program() {
    let folder = tempfile::tempdir().unwrap();
    let [program, trace] = ["program", "trace"].map(|name| folder.path().join(name).display().to_string());
    fs::write(&program, format!("#!/bin/sh\ntouch {trace}\n")).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    let options = format!(
        "ip=192.0.2.1 password_script={program} snmpget_path={program} debug_file={trace} pcmk_host_map=alder:1;birch:2;cedar:3"
    );
    let report = check("fence_apc_snmp", &options, &[]);
    assert_eq!(report["rehearsals"][0]["nodes"], json!(["alder", "birch", "cedar"]));
    assert_eq!(report["rehearsals"][0]["left_out"], json!(["snmpget_path"]));
    assert!(!fs::exists(trace).unwrap());
}

#[test]
fn a_device_that_cannot_be_rehearsed_is_named_with_the_reason() {
    for (agent, reason) in [("fence_unheard_of", "is not installed"), ("fence_kdump", "no emulated device")] {
        let report = check(agent, "pcmk_host_list=alder", &[]);
        assert!(report["rehearsals"][0]["obstacle"].as_str().unwrap().contains(reason), "{report:#}");
    }
}

#[test]
fn a_forgotten_password_is_not_supplied() {
    let report = check("fence_vmware_rest", "ip=192.0.2.1 username=admin pcmk_host_list=alder", &[]);
    let fix = &finding(&report, "missing-option")["fix"]["pcs"];
    assert_eq!(*fix, json!(["pcs stonith update d password=<VALUE1 for=d>"]));
    assert_eq!(report["nodes"][0]["fenceable"], "no");
}

#[test]
fn a_login_that_only_the_device_demands_is_a_warning() {
    let report = check("fence_ipmilan", "ip=192.0.2.1 lanplus=1 pcmk_host_list=alder", &[]);
    assert_eq!(finding(&report, "no-login")["severity"], "warning");
    assert_eq!(report["rehearsals"][0]["nodes"], json!([]));
}

#[test]
fn a_key_file_or_a_script_stands_for_the_password() {
    for proof in ["identity_file=/nonexistent/key", "passwd_script=/nonexistent/script"] {
        let report =
            check("fence_virsh", &format!("ip=192.0.2.1 login=admin {proof} pcmk_host_list=alder"), &[]);
        assert_eq!(report["rehearsals"][0]["nodes"], json!(["alder"]), "{report:#}");
    }
}

#[test]
fn what_is_set_to_reach_the_emulated_device_is_named() {
    let lacking = check("fence_redfish", &format!("{LOGIN} pcmk_host_list=alder"), &[]);
    let given = check("fence_redfish", &format!("{LOGIN} pcmk_host_list=alder ipport=1 ssl_insecure=0"), &[]);

    for names in [&lacking["rehearsals"][0]["supplied"], &given["rehearsals"][0]["left_out"]] {
        assert_eq!(*names, json!(["ipport", "ssl_insecure"]));
    }
    assert_eq!(given["rehearsals"][0]["supplied"], json!([]));
}

#[test]
fn a_killed_rehearsal_leaves_no_temporary_files() {
    let [folder, temporary] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let nodes = String::from_iter((1..=32).map(|number| format!(" n{number}")));
    let commands = format!(
        "pcs cluster setup c{nodes}\npcs stonith create d fence_apc_snmp ip=192.0.2.1 pcmk_host_list='{nodes}'"
    );
    fs::write(folder.path().join("commands"), commands).unwrap();
    let mut command = fencelab();
    command.args(["check", "commands"]).current_dir(&folder).env("TMPDIR", temporary.path());
    let mut running = command.stdout(Stdio::null()).spawn().unwrap();

    // Several calls are under way when a folder there has several entries.
    wait_until(temporary.path(), || entries(temporary.path()).iter().any(|inner| entries(inner).len() > 2));
    running.kill().unwrap();

    assert_eq!(running.wait().unwrap().code(), None);
    wait_until(temporary.path(), || entries(temporary.path()).is_empty());
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}

/// The process that cleans up is no child of the test, so only its effect can be awaited.
#[track_caller]
fn wait_until(folder: &Path, is_so: impl Fn() -> bool) {
    let events = inotify::init(CreateFlags::CLOEXEC).unwrap();
    let changes = WatchFlags::CREATE | WatchFlags::DELETE | WatchFlags::MOVE;
    inotify::add_watch(&events, folder, changes).unwrap();

    loop {
        for inner in entries(folder) {
            // It may be gone already, which the watch of the outer folder reports.
            let _ = inotify::add_watch(&events, inner.as_path(), changes);
        }
        if is_so() {
            return;
        }

        let ready = poll(&mut [PollFd::new(&events, PollFlags::IN)], Some(&HANG_LIMIT.try_into().unwrap()));
        assert_eq!(ready, Ok(1), "the folder stays at {:?}", entries(folder));
        rustix::io::read(&events, &mut [0_u8; 4096]).unwrap();
    }
}
