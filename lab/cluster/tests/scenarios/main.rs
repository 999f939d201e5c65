//! Drills real clusters. They mostly wait, so they run with the profile `scenarios` of nextest.

mod answers;
#[path = "../../../tests/fixture/mod.rs"]
#[allow(dead_code, unused_imports, reason = "each test program uses a part of it")]
mod fixture;
mod prediction;
#[path = "../../../tests/support/process.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod process;
#[path = "../../../tests/support/mod.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod support;

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::fd::OwnedFd;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use fencelab_peers::HANG_LIMIT;
use rustix::event::{PollFd, PollFlags, poll};
use rustix::process::{Pid, PidfdFlags, pidfd_open};
use serde_json::Value;
use tempfile::TempDir;

const SAMPLE: &str = include_str!("../../../../suites/drill/sample/cluster.txt");
/// Two nodes with a disk for sbd. `vip` waits for an attribute of `hana`, and `web` has failed on alder.
const WITH_SBD: &str = r#"pcs cluster setup grove alder birch
pcs stonith sbd device setup device=/dev/sdb watchdog-timeout=15 msgwait-timeout=30
pcs stonith sbd enable device=/dev/sdb
pcs stonith create disk fence_sbd devices=/dev/sdb
pcs resource create hana ocf:suse:SAPHana SID=AB1 promotable
pcs resource create vip ocf:heartbeat:IPaddr2 ip=192.0.2.50
pcs constraint location hana-clone rule role=Promoted score=50 '#uname' eq birch
pcs constraint location vip rule score=-INFINITY hana_ab1_clone_state ne PROMOTED
pcs resource create web ocf:heartbeat:apache
<node_state uname="alder"><transient_attributes><instance_attributes>
<nvpair name="fail-count-web#start_0" value="INFINITY"/></instance_attributes></transient_attributes></node_state>
"#;
/// Nodes that boot together need not wait for each other.
const QUICK_START: &str = "pcs property set dc-deadtime=3s\n";
const PASSWORD: &str = "Real-Pw-4711";

/// A drill whose first cluster is healthy.
struct RunningDrill {
    folder: TempDir,
    process: Child,
}

impl RunningDrill {
    /// `more` is added to the cluster. `{folder}` in it stands for the folder of the drill.
    fn start(cluster: &str, more: &str, arguments: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let more = more.replace("{folder}", folder.path().to_str().unwrap());
        fs::write(folder.path().join("cluster.txt"), [cluster, QUICK_START, &more].concat()).unwrap();
        let script = folder.path().join("script");
        fs::write(&script, format!("#!/bin/sh\ntouch {}.ran\n", script.display())).unwrap();
        fs::set_permissions(script, fs::Permissions::from_mode(0o755)).unwrap();

        // The shell leaves a file open, which must not reach the nodes.
        let mut command = Command::new("sh");
        command
            .args(["-c", r#"exec "$@" 7<cluster.txt"#, "sh", env!("CARGO_BIN_EXE_fencelab")])
            .args(["drill", "cluster.txt", "--logs", "logs", "--json", "drill.json"])
            .args(arguments.split(' '));
        let mut process =
            command.current_dir(&folder).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();

        let mut progress = BufReader::new(process.stderr.as_mut().unwrap()).lines().map_while(Result::ok);
        if !progress.any(|line| line.ends_with(" in real time")) {
            panic!("{}", String::from_utf8_lossy(&process.wait_with_output().unwrap().stdout));
        }
        Self { folder, process }
    }

    /// Returns the folders in `/proc` of the processes on its nodes.
    fn node_processes(&self) -> Vec<PathBuf> {
        let name = self.folder.path().file_name().unwrap().to_str().unwrap();
        let processes = fs::read_dir("/proc").unwrap().flatten().map(|entry| entry.path());
        let is_on_node = |process: &PathBuf| {
            let mounts = fs::read_to_string(process.join("mountinfo")).unwrap_or_default();
            mounts.lines().any(|line| line.contains(name) && line.contains(" /var/log "))
        };
        processes.filter(is_on_node).collect()
    }

    /// Returns its exit code, its text and its JSON.
    fn finish(self) -> (Option<i32>, String, Value, TempDir) {
        let output = self.process.wait_with_output().unwrap();
        let json = serde_json::from_slice(&fs::read(self.folder.path().join("drill.json")).unwrap()).unwrap();
        (output.status.code(), String::from_utf8(output.stdout).unwrap(), json, self.folder)
    }
}

fn names_in(folder: &Path) -> Vec<String> {
    let mut names = Vec::from_iter(
        fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()),
    );
    names.sort();
    names
}

fn all_text_below(path: &Path) -> String {
    match fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| all_text_below(&entry.unwrap().path())).collect(),
        Err(_) => String::from_utf8_lossy(&fs::read(path).unwrap()).into_owned(),
    }
}

/// Checks what a process on a node can see. Nothing is triggered.
fn assert_is_confined(process: &Path) {
    let read = |name: &str| fs::read_to_string(process.join(name)).unwrap();
    let root = process.join("root");
    for kind in ["user", "net", "mnt", "pid", "ipc", "uts"] {
        let namespace = |process: &Path| fs::read_link(process.join("ns").join(kind)).unwrap();
        assert_ne!(namespace(process), namespace(Path::new("/proc/self")), "{kind}");
    }

    let devices = "fd full log null ptmx pts random shm stderr stdin stdout tty urandom zero";
    assert!(names_in(&root.join("dev")).iter().all(|name| devices.split(' ').any(|known| known == name)));
    assert_eq!(names_in(&root.join("sys")), [""; 0]);
    assert_eq!(names_in(&root.join("usr/lib/ocf/resource.d")), ["fencelab"]);
    assert!(!root.join("home").exists() && !root.join("etc/shadow").exists());
    if let Ok(trigger) = fs::metadata(root.join("proc/sysrq-trigger")) {
        assert_eq!(trigger.rdev(), fs::metadata("/dev/null").unwrap().rdev());
    }

    let mut open_files =
        fs::read_dir(process.join("fd")).unwrap().flat_map(|entry| fs::read_link(entry?.path()));
    assert!(!open_files.any(|path| path.ends_with("cluster.txt")));

    let mounts = read("mountinfo");
    for point in ["/usr", "/proc"] {
        assert!(mounts.contains(&format!(" {point} ro,")), "{point} in {mounts}");
    }
    let interfaces = read("net/dev");
    let interfaces = interfaces.lines().skip(2).filter_map(|line| line.split(':').next()).map(str::trim);
    // The kernel adds an unused interface for each kind of tunnel that it has.
    let routed = Vec::from_iter(interfaces.filter(|name| read("net/route").contains(&format!("{name}\t"))));
    assert_eq!(routed, ["eth0"]);
    let limits = read("limits");
    let priority = limits.lines().find(|line| line.starts_with("Max realtime priority")).unwrap();
    assert_eq!(Vec::from_iter(priority.split_whitespace().skip(3)), ["0", "0"]);
}

#[test]
fn a_sound_cluster_survives_a_hang_and_its_nodes_reach_nothing_real() {
    let more = format!(
        "pcs stonith update bmc-alder pcmk_delay_base=1s password={PASSWORD} ipmitool_path={{folder}}/script\n\
         pcs stonith update bmc-birch password_script={{folder}}/script\n\
         pcs resource update db pgctl={{folder}}/script repuser={PASSWORD}\n\
         pcs constraint location db prefers alder=50\n"
    );
    let drill =
        RunningDrill::start(SAMPLE, &more, "--event hang --node alder --html drill.html --junit drill.xml");
    let is_corosync =
        |process: &PathBuf| fs::read_to_string(process.join("comm")).is_ok_and(|name| name == "corosync\n");
    let daemons = Vec::from_iter(drill.node_processes().into_iter().filter(is_corosync));
    assert_eq!(daemons.len(), 2);
    daemons.iter().for_each(|process| assert_is_confined(process));

    let (code, text, report, folder) = drill.finish();
    assert_eq!(code, Some(0), "{text}");
    assert!(text.contains("alder is fenced after") && text.contains("db runs on birch after"), "{text}");
    let conditions = report["conditions"].to_string();
    assert!(text.contains("SURVIVES") && text.contains("Without a complete corosync.conf"), "{text}");
    assert!(conditions.contains("in any order") && conditions.contains("Only these events"), "{text}");
    let cells = &report["services"][0]["losses"];
    assert_eq!(
        [&cells[0]["fate"], &cells[0]["evidence"], &cells[1]["evidence"]],
        ["moves", "drilled", "predicted"]
    );
    let run = &report["scenarios"][0]["runs"][0];
    assert_eq!(run["went_off"], serde_json::json!(["alder"]));
    // corosync needs its token timeout to notice the failure.
    assert!(run["recovered_seconds"].as_f64().unwrap() > 3.0, "{text}");

    fs::remove_file(folder.path().join("cluster.txt")).unwrap();
    assert!(!folder.path().join("script.ran").exists());
    assert!(!(all_text_below(folder.path()) + &text).contains(PASSWORD));
    assert!(!all_text_below(&folder.path().join("logs")).contains("/script"));
}

#[test]
fn a_power_cycle_that_never_happens_lets_a_service_run_twice() {
    let more = "pcs stonith update bmc-alder method=cycle\npcs constraint location db prefers alder=50\n";
    let drill = RunningDrill::start(SAMPLE, more, "--event hang --node alder --fault bmc-alder=not-done");

    let (code, text, report, _folder) = drill.finish();
    assert_eq!(code, Some(1), "{text}");
    assert_eq!(report["scenarios"][0]["runs"][0]["problems"][0]["kind"], "runs-twice", "{text}");
}

#[test]
fn sbd_resets_the_promoted_node_and_a_fail_count_strands_a_service() {
    let drill = RunningDrill::start(WITH_SBD, "", "--event hang --boot 120");
    let is_sbd =
        |process: &PathBuf| fs::read_to_string(process.join("comm")).is_ok_and(|name| name == "sbd\n");
    let daemons = Vec::from_iter(drill.node_processes().into_iter().filter(is_sbd));
    assert!(daemons.len() >= 2);
    daemons.iter().for_each(|process| assert_is_confined(process));

    let (code, text, report, _folder) = drill.finish();
    assert_eq!(code, Some(1), "{text}");
    let plan =
        "pcs resource cleanup web node=alder\npcs stonith update disk 'pcmk_delay_base=alder:15s;birch:0s'";
    assert_eq!(report["answer"]["advice"], plan, "{text}");
    assert_eq!(report["differences"], serde_json::json!([]), "{text}");

    let run = &report["scenarios"][0]["runs"][0];
    assert_eq!(run["summary"], "web stays down", "{text}");
    let timeline = run["timeline"].as_array().unwrap();
    let after_event = timeline.iter().filter(|entry| entry["seconds"].as_f64().unwrap() > 0.0);
    let changes =
        Vec::from_iter(after_event.map(|it| format!("{} {} {}", it["node"], it["change"], it["subject"])));
    for expected in
        [r#""birch" "power-off" "watchdog""#, r#""alder" "promoted" "hana""#, r#""alder" "started" "vip""#]
    {
        assert!(changes.iter().any(|change| change == expected), "{expected} in {changes:#?}");
    }
}

#[test]
fn the_worst_case_of_a_random_delay_fails_and_has_its_chance() {
    let cluster = "pcs cluster setup grove alder birch\npcs resource create db ocf:heartbeat:pgsql\n\
        pcs stonith create pdu fence_apc_snmp ip=198.51.100.11 community=example 'pcmk_host_map=alder:1;birch:2' pcmk_delay_max=60s\n";
    let drill = RunningDrill::start(cluster, "", "--event split --runs 1");

    let (code, text, report, _folder) = drill.finish();
    assert_eq!(code, Some(1), "{text}");
    assert!(report["answer"]["what"].as_str().unwrap().contains("the chance of that is 1 in 60."), "{text}");
    assert_eq!(
        report["answer"]["advice"],
        "pcs stonith update pdu 'pcmk_delay_base=alder:15s;birch:0s' pcmk_delay_max="
    );
}

#[test]
fn a_vcenter_with_uuids_fences_and_a_local_mount_may_stay_down() {
    let cluster = "pcs cluster setup grove alder birch\npcs resource create mount ocf:heartbeat:Filesystem\n\
        pcs constraint location mount avoids alder\n\
        pcs stonith create vcenter fence_vmware_soap ip=192.0.2.100 ssl_insecure=1 username=fence password=example \
        'pcmk_host_map=alder:42110000-aaaa-bbbb-cccc-000000000001;birch:42110000-aaaa-bbbb-cccc-000000000002' \
        'pcmk_delay_base=alder:10s;birch:0s'\n";
    let drill = RunningDrill::start(cluster, "", "--event hang --node birch --node-local mount");

    let (code, text, report, _folder) = drill.finish();
    assert_eq!(code, Some(0), "{text}");
    assert_eq!(report["scenarios"][0]["runs"][0]["went_off"], serde_json::json!(["birch"]));
    assert_eq!(report["services"][0]["losses"][1]["fate"], "down-with-node");
    assert!(report["conditions"].to_string().contains("the plugs of vcenter"), "{text}");
}

#[test]
fn no_node_outlives_a_drill_that_is_killed() {
    let mut drill = RunningDrill::start(SAMPLE, "", "--event hang --node alder");
    let open = |process: PathBuf| {
        let pid = Pid::from_raw(process.file_name()?.to_str()?.parse().ok()?)?;
        pidfd_open(pid, PidfdFlags::empty()).ok()
    };
    let processes: Vec<OwnedFd> = drill.node_processes().into_iter().filter_map(open).collect();
    assert!(processes.len() > 10);

    drill.process.kill().unwrap();
    drill.process.wait().unwrap();
    for process in &processes {
        let ended = poll(&mut [PollFd::new(process, PollFlags::IN)], Some(&HANG_LIMIT.try_into().unwrap()));
        assert_eq!(ended, Ok(1));
    }
}
