//! The scripts that the action for GitHub and the job for GitLab run. They need curl, git and Python.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use crate::process::{all_output, run, succeed, workspace};

/// One case in which the sample agent lies.
const LYING_CASE: &str =
    "--suite properties --property no-false-off --action off --power on --plug 3 --fault 'drop@status'";

/// Returns the command for a script, with the program and the folder `bin` of the job first in the path.
fn script(name: &str, job: &Path) -> Command {
    let programs = Path::new(env!("CARGO_BIN_EXE_fencelab")).parent().unwrap();
    let path = format!("{}/bin:{}:/usr/bin:/bin", job.display(), programs.display());
    let mut command = Command::new(workspace().join("packaging/ci").join(name));
    command.current_dir(job).env_clear().env("PATH", path).env("HOME", job);
    command
}

fn shell(folder: &Path, line: &str) -> String {
    succeed(Command::new("sh").args(["-ec", line]).current_dir(folder))
}

fn write_program(file: &Path, line: &str) {
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, format!("#!/bin/sh\n{line}\n")).unwrap();
    fs::set_permissions(file, fs::Permissions::from_mode(0o755)).unwrap();
}

/// Returns the folder of a job with the sample agent.
fn job_with_agent() -> TempDir {
    let job = tempfile::tempdir().unwrap();
    shell(job.path(), &format!("cp '{}/docs/examples/fence_mine' .", workspace().display()));
    job
}

fn test_script(job: &Path, args: &str) -> Command {
    let mut command = script("test.sh", job);
    command.env("FENCELAB_AGENT", "fence_mine").env("FENCELAB_DEVICES", "apc/rpdu-cli");
    command.env("FENCELAB_ARGS", args);
    command
}

#[test]
fn a_job_of_github_fails_with_a_summary_and_an_annotation() {
    let job = job_with_agent();
    let mut command = test_script(job.path(), LYING_CASE);
    command
        .env("GITHUB_ACTIONS", "true")
        .env("GITHUB_STEP_SUMMARY", "summary")
        .env("GITHUB_OUTPUT", "output");
    let output = run(&mut command);
    let text = all_output(&output);
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert!(text.lines().any(|line| line.starts_with("::error file=fence_mine,line=")), "{text}");
    assert!(shell(job.path(), "cat summary").contains("no-false-off"));
    assert_eq!(shell(job.path(), "cat output"), "exit-code=1\n");
}

#[test]
fn a_job_of_gitlab_leaves_the_line_of_the_finding() {
    let job = job_with_agent();
    let output = run(test_script(job.path(), LYING_CASE).env("GITLAB_CI", "true"));
    assert_eq!(output.status.code(), Some(1), "{}", all_output(&output));
    let entries: Value =
        serde_json::from_str(&shell(job.path(), "cat fencelab-report/code-quality.json")).unwrap();
    let entry = &entries[0];
    assert_eq!([&entry["check_name"], &entry["severity"]], ["no-false-off", "critical"]);
    assert_eq!(entry["location"]["path"], "fence_mine");
    assert!(entry["location"]["lines"]["begin"].as_u64().unwrap() > 1, "{entry}");
}

#[test]
fn a_job_replays_transcripts_and_fails_if_the_agent_got_slower() {
    let job = tempfile::tempdir().unwrap();
    let tests = workspace().join("lab");
    shell(
        job.path(),
        &format!(
            "cp -r '{0}/tests/stored/switch' '{0}/agents/tests/program/programs/fence_switch' .; chmod +x fence_switch",
            tests.display()
        ),
    );
    let mut command = script("test.sh", job.path());
    succeed(command.env("FENCELAB_TRANSCRIPTS", "switch"));

    shell(job.path(), "sed -i '1a sleep 0.5' fence_switch");
    let output = run(command.env("FENCELAB_BASELINE", "fencelab-report/report.json"));

    assert_eq!(output.status.code(), Some(1), "{}", all_output(&output));
    assert!(shell(job.path(), "cat fencelab-report/junit.xml").contains("<failure"));
}

#[test]
fn a_job_tests_a_command_on_a_built_in_device() {
    let job = tempfile::tempdir().unwrap();
    write_program(&job.path().join("off.sh"), r#"ipmitool -I lanplus -H "$1" -U admin -P "$2" power off"#);
    let mut command = script("test.sh", job.path());
    command.env("FENCELAB_COMMAND", "./off.sh bmc1 'wal nut'").env("FENCELAB_DEVICES", "dell/idrac9");

    let output = run(command.env("FENCELAB_ARGS", "--power on --fault not-done@off"));

    assert_eq!(output.status.code(), Some(1), "{}", all_output(&output));
    assert!(shell(job.path(), "cat fencelab-report/summary.md").contains("bmc1"));
    assert_eq!(shell(job.path(), "grep -rl 'wal nut' fencelab-report || true"), "");
}

#[test]
fn options_are_split_but_never_run() {
    let job = job_with_agent();
    for args in ["--action '$(touch ran)'", "--action off; touch ran", "--action 'off"] {
        let output = run(&mut test_script(job.path(), args));
        assert!(output.status.code() > Some(1), "{args}: {}", all_output(&output));
        assert!(!job.path().join("ran").exists(), "{args}");
    }
}

#[test]
fn a_shallow_clone_is_compared_with_its_base_branch() {
    let origin = job_with_agent();
    shell(
        origin.path(),
        "commit() { git add .; git -c user.name=a -c user.email=a@example.org commit -qm \"$1\"; }
        git init -qb main; commit first
        git switch -qc change; echo '# A comment.' >>fence_mine; commit second
        git clone -q --depth 1 --branch change \"file://$PWD\" job",
    );
    let job = origin.path().join("job");
    let output = run(test_script(&job, "").env("FENCELAB_AGAINST", "origin/main"));
    assert_eq!(output.status.code(), Some(0), "only a comment differs: {}", all_output(&output));
}

/// Returns a job whose changed agent lacks a module, and whose `pip` is this Python code.
fn job_with_pip(pip: &str) -> (TempDir, Command) {
    let job = tempfile::tempdir().unwrap();
    fs::write(job.path().join("pip.py"), pip).unwrap();
    shell(
        job.path(),
        r"printf '#!/usr/bin/python3 -S\nimport socks\n' >fence_mine; chmod +x fence_mine
        git init -qb main; git add .; git -c user.name=a -c user.email=a@example.org commit -qm first
        echo 'print(1)' >>fence_mine",
    );
    let mut command = test_script(job.path(), "");
    command.env("FENCELAB_AGAINST", "main").env("PYTHONPATH", job.path());
    (job, command)
}

#[test]
fn a_missing_module_is_installed_once() {
    let (_job, mut command) = job_with_pip(
        "import os, sys\nos.mkdir(sys.argv[-2])\n\
         open(sys.argv[-2] + '/socks.py', 'w').write('raise SystemExit(\"loaded-%s\")' % sys.argv[-1])\n",
    );

    let [first, second] = [(); 2].map(|()| all_output(&run(&mut command)));

    assert!(first.contains("installing PySocks") && first.contains("loaded-PySocks"), "{first}");
    assert!(!second.contains("installing") && second.contains("loaded-PySocks"), "{second}");
}

#[test]
fn a_module_that_cannot_be_installed_is_a_warning() {
    let (job, mut command) = job_with_pip("raise SystemExit('no network')\n");

    let output = run(&mut command);

    let text = all_output(&output);
    assert!(output.status.success() && text.contains("cannot install PySocks: no network"), "{text}");
    assert!(shell(job.path(), "cat fencelab-report/summary.md").contains("nothing could be compared"));
    assert_eq!(shell(job.path(), "ls -A .cache/fencelab/modules"), "");
}

/// A repository on loopback that serves the files of its folder, and a job whose `cargo` only pretends to build.
struct ReleaseServer {
    folder: TempDir,
    address: String,
}

impl ReleaseServer {
    fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        write_program(&folder.path().join("tree/bin/fencelab"), "echo downloaded");
        write_program(&folder.path().join("built"), "echo built");
        write_program(&folder.path().join("bin/cargo"), "cp built program/bin/fencelab");
        shell(
            folder.path(),
            "name=fencelab-$(uname -m)-linux.tar.gz; mkdir -p releases/download/v1.0; cd releases/download/v1.0
            tar -czf $name -C ../../../tree bin; sha256sum $name >$name.sha256",
        );
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        let root = folder.path().to_owned();
        std::thread::spawn(move || serve_files(&listener, root));
        Self { folder, address }
    }

    /// Returns the exit code and the output of an installation.
    fn install(&self, version: &str) -> (Option<i32>, String) {
        let mut command = script("install.sh", self.folder.path());
        let output = run(command
            .arg("program")
            .env("FENCELAB_SOURCE", &self.address)
            .env("FENCELAB_VERSION", version));
        (output.status.code(), all_output(&output))
    }
}

fn serve_files(listener: &TcpListener, root: PathBuf) {
    for stream in listener.incoming() {
        let mut stream = stream.unwrap();
        let lines = BufReader::new(&stream).lines().map(Result::unwrap);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let path = head[0].split(' ').nth(1).unwrap().trim_start_matches('/');
        let (status, body) = fs::read(root.join(path)).map_or((404, Vec::new()), |body| (200, body));
        write!(stream, "HTTP/1.0 {status} -\r\nContent-Length: {}\r\n\r\n", body.len()).unwrap();
        stream.write_all(&body).unwrap();
    }
}

#[test]
fn a_release_is_downloaded_and_any_other_version_is_built() {
    for (version, last_line) in [("v1.0", "downloaded"), ("v2.0", "built"), ("main", "built")] {
        let server = ReleaseServer::start();
        let (code, text) = server.install(version);
        assert_eq!((code, text.lines().last()), (Some(0), Some(last_line)), "{version}: {text}");
        assert!(server.install(version).1.contains("from the cache"));
    }
}

#[test]
fn a_damaged_download_is_not_installed() {
    let server = ReleaseServer::start();
    shell(server.folder.path(), "for file in releases/download/v1.0/*.gz; do echo >>$file; done");
    let (code, text) = server.install("v1.0");
    assert_eq!(code, Some(5), "{text}");
    assert!(text.contains("does not match its checksum"), "{text}");
    assert!(!server.folder.path().join("program/bin/fencelab").exists());
}
