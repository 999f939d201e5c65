//! What differs between systems and between users: the name of Python, the places of modules and certificates,
//! and the settings of ssh. These tests need user namespaces, fence-agents, ssh and openssl.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::PathBuf;
use std::process::Command;

use fencelab_peers::{ProgramOutput, run};
use serde_json::Value;

use crate::process::workspace;

/// A sound agent for `hpe/ilo-smash`.
const AGENT: &str = include_str!("platforms/fence_clp");
const TEST: &str = "fencelab test ~/agent/fence_clp hpe/ilo-smash --suite conformance --action off \
                    --no-expected --json report.json";
/// An empty stand-in for the library of a cloud. Only a sandbox has the file that it looks for.
const CLOUD_LIBRARY: &str =
    "import os\nif not os.path.exists('/run/fencelab'): open('@HERE@/escaped', 'w')\n";
/// Python that starts ssh by its path and without options. With `-G`, ssh only reads its settings.
const OWN_SSH: &str = "import subprocess\nsubprocess.check_output(['/usr/bin/ssh', '-GT', '127.0.0.1'])";

/// A user with a home and an entry in the password file, on a machine that has only loopback.
struct Account(tempfile::TempDir);

impl Account {
    fn new() -> Self {
        let account = Self(tempfile::tempdir().unwrap());
        account.write("passwd", "root:x:0:0::@HERE@/home:/bin/sh\n");
        account.write("home/agent/fence_clp", AGENT);
        symlink(env!("CARGO_BIN_EXE_fencelab"), account.at("fencelab")).unwrap();
        account
    }

    /// Makes a user whose settings break each login of ssh, and leave a mark when they are read.
    fn with_ssh_settings() -> Self {
        let account = Self::new();
        account.write(
            "home/.ssh/config",
            "Match exec \"touch @HERE@/read\"\nPreferredAuthentications publickey\n",
        );
        account.succeed("ssh -G 127.0.0.1 && rm read");
        account
    }

    fn at(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.at(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text.replace("@HERE@", self.0.path().to_str().unwrap())).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o700)).unwrap();
    }

    /// Replaces the first line of the agent.
    fn begin_agent_with(&self, lines: &str) {
        self.write("home/agent/fence_clp", &AGENT.replacen("#!/usr/bin/python3", lines, 1));
    }

    fn run(&self, script: &str) -> ProgramOutput {
        let mut command = Command::new("unshare");
        command.current_dir(self.0.path()).env_clear().env("HOME", self.at("home"));
        command.env("PATH", format!("{}:/usr/bin:/bin:/usr/sbin:/sbin", self.0.path().display()));
        // ssh refuses the machine's settings here, because it does not know their owner.
        let setup = "ip link set lo up; mount --bind passwd /etc/passwd; mount -t tmpfs none /etc/ssh";
        run(command.args(["-Urnm", "sh", "-ec", &format!("{setup}\n{script}")]))
    }

    #[track_caller]
    fn succeed(&self, script: &str) {
        let output = self.run(script);
        assert_eq!(output.code, Some(0), "{}", output.text());
    }

    fn report(&self) -> Value {
        serde_json::from_slice(&fs::read(self.at("report.json")).unwrap()).unwrap()
    }

    #[track_caller]
    fn assert_passes_in_sandbox(&self, options: &str) {
        self.succeed(&format!("{TEST} {options}"));
        assert!(!self.at("escaped").exists(), "the library has run outside a sandbox");
    }

    /// Writes `bug.py` for the bug of the tutorial's sample.
    fn write_reproducer(&self) {
        symlink(workspace().join("docs/examples"), self.at("examples")).unwrap();
        self.succeed(
            "fencelab test examples/fence_strip ./examples/strip --action off --property no-false-off \
             --power on --fault state-unknown --json report.json || [ $? = 1 ]",
        );
        let id = &self.report()["findings"][0]["id"];
        self.succeed(&format!("fencelab reproduce report.json {id} --corpus . --no-check -o bug.py"));
    }
}

#[test]
fn lines_are_followed_whatever_python_is_called() {
    let account = Account::new();
    symlink("/usr/bin/python3", account.at("platform-python")).unwrap();
    account.write("wrapper", "#!/bin/bash\nexec /usr/bin/python3 \"$@\"\n");

    for line in ["#!@HERE@/platform-python -tt", "#!/usr/bin/env -S wrapper -s"] {
        account.begin_agent_with(line);
        account.succeed(TEST);
        assert_eq!(account.report()["sources"].as_array().map(Vec::len), Some(2), "{line}");
    }
}

#[test]
fn the_wrapper_of_an_interpreter_decides_the_exit_code() {
    let account = Account::new();
    account.write("wrapper", "#!/bin/sh\n/usr/bin/python3 \"$@\" | cat\n");
    account.begin_agent_with("#!@HERE@/wrapper");

    account.run(
        "fencelab test ~/agent/fence_clp hpe/ilo-smash --action off --power on --fault not-done \
         --option power_timeout=1 --property no-false-off --json report.json",
    );

    assert_eq!(account.report()["findings"][0]["class"], "lie");
}

#[test]
fn an_agent_gets_the_variables_of_its_wrapper() {
    let account = Account::new();
    account.write("wrapper", "#!/bin/sh\nexport SITE=x\nexec /usr/bin/python3 \"$@\"\n");
    account.begin_agent_with("#!@HERE@/wrapper\nimport os\nos.environ['SITE']");

    account.succeed(TEST);
}

#[test]
fn a_cloud_library_that_a_bundled_package_imports_late_runs_only_in_a_sandbox() {
    let account = Account::new();
    account.write("home/bundled/aliyunsdkcore/__init__.py", CLOUD_LIBRARY);
    account.write("home/bundled/acme/__init__.py", "import aliyunsdkcore\n");
    let login = "console = fencing";
    let import = format!("import sys\nsys.path.append('@HERE@/home/bundled')\nimport acme\n{login}");
    account.write("home/agent/fence_clp", &AGENT.replace(login, &import));

    account.assert_passes_in_sandbox("");
}

#[test]
fn a_sandboxed_agent_can_be_named_through_a_hidden_folder() {
    let account = Account::new();
    account.write("home/agent/aliyunsdkcore.py", CLOUD_LIBRARY);
    account.begin_agent_with("#!/usr/bin/python3\nimport aliyunsdkcore");

    account.succeed(&format!("mkdir ~/other; cd ~/other; {}", TEST.replace("~/agent", "../agent")));
}

#[test]
fn a_cloud_agent_gets_its_sandbox_whatever_python_is_called() {
    let account = Account::new();
    symlink("/usr/bin/python3", account.at("snake")).unwrap();
    account.write("home/agent/aliyunsdkcore.py", CLOUD_LIBRARY);
    account.begin_agent_with("#!@HERE@/snake\nimport aliyunsdkcore");

    account.assert_passes_in_sandbox("");
}

#[test]
fn a_module_is_found_in_a_folder_that_a_helper_computes() {
    let account = Account::new();
    account.write("home/bundled/aliyunsdkcore/__init__.py", CLOUD_LIBRARY);
    account.write("home/agent/helper.py", "import sys\nsys.path.insert(0, sys.path[0] + '/../bundled')\n");
    account.begin_agent_with("#!/usr/bin/python3\nimport helper, aliyunsdkcore");

    account.assert_passes_in_sandbox("");
}

#[test]
fn a_module_is_found_in_the_site_packages_of_the_user() {
    let account = Account::new();
    let site = account.run("python3 -m site --user-site").stdout;
    account.write(&format!("{}/aliyunsdkcore.py", site.trim()), CLOUD_LIBRARY);
    account.begin_agent_with("#!/usr/bin/python3\nimport aliyunsdkcore");

    account.assert_passes_in_sandbox("");
}

#[test]
fn a_cloud_library_that_a_module_of_pythonpath_imports_runs_only_in_a_sandbox() {
    let account = Account::new();
    account.write("home/modules/aliyunsdkcore.py", CLOUD_LIBRARY);
    account.write("home/modules/helper.py", "import aliyunsdkcore\n");
    account.begin_agent_with("#!/usr/bin/python3\nimport helper");

    account.assert_passes_in_sandbox("--env PYTHONPATH=$HOME/modules");
}

#[test]
fn a_test_ignores_the_ssh_settings_of_the_user_and_of_the_machine() {
    let account = Account::with_ssh_settings();

    account.succeed(&format!("cp ~/.ssh/config /etc/ssh/ssh_config; {TEST}"));

    assert!(!account.at("read").exists());
}

#[test]
fn an_agent_that_starts_ssh_in_its_own_way_does_not_get_the_settings_of_the_user() {
    let account = Account::with_ssh_settings();
    let login = "console = fencing";
    account.write("home/agent/fence_clp", &AGENT.replace(login, &format!("{OWN_SSH}\n{login}")));

    account.succeed(TEST);

    assert!(!account.at("read").exists());
}

#[test]
fn a_replay_hides_the_ssh_settings_and_the_ssh_agent_of_the_user() {
    let account = Account::with_ssh_settings();
    account.succeed(
        "fencelab emulate hpe/ilo-smash --record run.jsonl -- ~/agent/fence_clp \
                     -a {host} -u {port} -l lab -p fencelab -o status --login-timeout 600",
    );

    let output = account.run(
        "SSH_AUTH_SOCK=$PWD/agent fencelab replay run.jsonl -- \
         sh -c 'ssh -G {host} >/dev/null && echo ${SSH_AUTH_SOCK-none}'",
    );

    assert_eq!(output.stdout, "none\n", "{}", output.stderr);
    assert!(!account.at("read").exists());
}

#[test]
fn a_reproducer_hides_the_ssh_settings_of_the_user() {
    let account = Account::with_ssh_settings();
    account.write_reproducer();
    account.write("fence_ssh", &format!("#!/usr/bin/python3\n{OWN_SSH}\nopen('@HERE@/started', 'w')\n"));

    let output = account.run("python3 bug.py ./fence_ssh");

    assert!(account.at("started").exists(), "{}", output.text());
    assert!(!account.at("read").exists());
}

#[test]
fn a_reproducer_that_cannot_run_does_not_report_a_bug() {
    let account = Account::new();
    account.write_reproducer();
    account.write("ctypes.py", "raise ImportError\n");

    let output = account.run("python3 bug.py");

    assert_eq!(
        (output.code, &*output.stdout),
        (Some(2), "CANNOT TELL: this file cannot run here: ImportError()\n")
    );
}

#[test]
fn a_sandbox_trusts_only_the_lab_in_the_layouts_of_other_distributions() {
    for (bundle, folder) in [
        ("etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "etc/pki/ca-trust/extracted/pem/directory-hash"),
        ("etc/pki/tls/certs/ca-bundle.crt", "etc/pki/tls/certs"),
        ("var/lib/ca-certificates/ca-bundle.pem", "var/lib/ca-certificates/pem"),
    ] {
        let account = Account::new();
        account.write(bundle, "others");
        account.write(&format!("{folder}/other.pem"), "other");

        let output = account.run(&format!(
            "mkdir -p etc var/lib; cp passwd etc; mount --bind var/lib /var/lib; mount --bind etc /etc
             fencelab emulate ibm/vpc -- sh -ec 'cd /run/fencelab; cmp authority.pem /{bundle}
                 test ! -e /{folder}/other.pem; openssl verify -no-CAfile -CApath /{folder} authority.pem'"
        ));

        assert_eq!(output.stdout, "authority.pem: OK\n", "{bundle}: {}", output.stderr);
    }
}

#[test]
fn special_characters_in_tmpdir_cause_no_findings() {
    for name in ["a b", "a:b'c"] {
        Account::new().succeed(&format!(
            "export TMPDIR=\"$PWD/{name}\"; mkdir \"$TMPDIR\"
             fencelab test fence_sbd clusterlabs/sbd --suite conformance --action status"
        ));
    }
}
