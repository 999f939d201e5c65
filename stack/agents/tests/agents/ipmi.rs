//! The IPMI agents against the generic BMC of the corpus: every action, and what can go wrong between an agent and a BMC.

use std::time::Duration;

use fencelab_devices::Power;

use crate::emulated::{AgentRun, DeviceFile, DevicePeer, PASSWORD, TestBench, USER, expect, expect_failure};

/// The agents that speak to a BMC.
const NAMES: &[&str] = &[
    "fence_ipmilan",
    "fence_ipmilanplus",
    "fence_ilo3",
    "fence_ilo4",
    "fence_ilo5",
    "fence_idrac",
    "fence_imm",
];

fn bmc_file() -> DeviceFile {
    DeviceFile::read("generic/ipmi-2.0").set("plant.delay.off", "300ms").set("plant.delay.cycle", "2s")
}

/// Returns a bench on which this BMC has the address `bmc`.
fn bench(file: &DeviceFile, bmc_key: Option<&str>) -> TestBench {
    let mut bench = TestBench::new(DevicePeer::new(&file.load(), bmc_key));
    bench.world.route("bmc", 623, bench.peer.clone());
    bench.with_faults("delay(5ms)@from-device")
}

fn healthy() -> TestBench {
    bench(&bmc_file(), None)
}

/// Returns a BMC with another value for a key of `[face.ipmi]`.
fn bmc_with(key: &str, value: impl Into<toml::Value>) -> TestBench {
    bench(&bmc_file().set(&format!("face.ipmi.{key}"), value), None)
}

/// Runs an agent with the address and the login of the BMC, followed by `args`.
fn play(bmc: &mut TestBench, agent: &str, args: &[&str]) -> AgentRun {
    bmc.run_with_args(agent, &[&["-a", "bmc", "-l", USER, "-p", PASSWORD], args].concat())
}

fn is_on(bmc: &TestBench) -> bool {
    bmc.plugs_off().is_empty()
}

#[test]
fn every_name_does_every_action_over_both_interfaces() {
    for agent in NAMES {
        for interface in ["--lanplus=0", "--lanplus=1"] {
            let mut bmc = healthy();
            // The arguments, the exit code, the output, and whether the power is on afterwards.
            for (args, exit, stdout, on) in [
                (&["-o", "status"][..], 0, "Status: ON\n", true),
                (&["-o", "monitor"], 0, "", true),
                (&["-o", "list"], 0, "N/A\n", true),
                (&["-o", "on"], 0, "Success: Already ON\n", true),
                (&["-o", "off"], 0, "Success: Powered OFF\n", false),
                (&["-o", "off"], 0, "Success: Already OFF\n", false),
                (&["-o", "status"], 2, "Status: OFF\n", false),
                (&["-o", "monitor"], 0, "", false),
                (&["-o", "on"], 0, "Success: Powered ON\n", true),
                (&["-o", "reboot"], 0, "Success: Rebooted\n", true),
                (&["-o", "reboot", "-m", "cycle"], 0, "Success: Rebooted\n", true),
                (&["-o", "diag"], 0, "Success: Diagnostic interrupt sent\n", true),
                (&["-o", "validate-all"], 0, "", true),
            ] {
                expect(&play(&mut bmc, agent, &[&[interface], args].concat()), exit, stdout);
                assert_eq!(is_on(&bmc), on, "{agent} {args:?}");
            }
            assert_eq!(bmc.changes().len(), 6);
            assert_eq!(bmc.device().sessions(), 0, "each session was closed");
        }
    }
}

#[test]
fn the_default_interface_is_that_of_the_name() {
    for agent in NAMES {
        let plus = matches!(*agent, "fence_ipmilanplus" | "fence_ilo3" | "fence_ilo4" | "fence_ilo5");
        let mut bmc = bmc_with("versions", vec![if plus { "2.0" } else { "1.5" }]);
        expect(&play(&mut bmc, agent, &["-o", "status"]), 0, "Status: ON\n");
        let other = if plus { "--lanplus=0" } else { "--lanplus=1" };
        expect_failure(&play(&mut bmc, agent, &[other, "-o", "status"]), "login", "lanplus chooses");
    }
}

#[test]
fn cipher_suites_and_authentication_types() {
    for suite in ["1", "2", "3", "6", "7", "8", "15", "16", "17"] {
        expect(
            &play(&mut healthy(), "fence_ipmilan", &["-P", "-C", suite, "-o", "status"]),
            0,
            "Status: ON\n",
        );
    }
    for auth in ["md5", "PASSWORD"] {
        expect(&play(&mut healthy(), "fence_ipmilan", &["-A", auth, "-o", "status"]), 0, "Status: ON\n");
    }
    let mut md5 = bmc_with("auth-types", vec!["md5"]);
    expect_failure(&play(&mut md5, "fence_ipmilan", &["-A", "password", "-o", "status"]), "login", "");
    let mut silent = bmc_with("answers-cipher-suites", false);
    let ran = play(&mut silent, "fence_ipmilan", &["-P", "-o", "status"]);
    expect(&ran, 0, "Status: ON\n");
    // The agent asks twice, because the answer may have been lost, and then continues without the list.
    assert!(ran.seconds < 4.0, "two unanswered questions: {}", ran.seconds);
    let ran = play(&mut silent, "fence_ilo4", &["-o", "status"]);
    expect(&ran, 0, "Status: ON\n");
    assert!(ran.seconds < 0.5, "{}", ran.seconds);
}

#[test]
fn lifted_timeouts_stay_lifted_for_a_bmc_that_has_answered() {
    let mut slow = bmc_with("cipher-suites", vec![3, 17]).with_faults("delay(2495ms)@from-device");
    let ran = play(&mut slow, "fence_ipmilan", &["-P", "-o", "status", "--disable-timeout=1"]);
    expect(&ran, 0, "Status: ON\n");
    assert!(ran.seconds > 8.0, "{}", ran.seconds);
}

#[test]
fn a_bmc_key_must_be_the_same() {
    let mut keyed = bench(&bmc_file(), Some("secretkey"));
    let args = ["-P", "-o", "status", "--hexadecimal-kg"];
    expect(
        &play(&mut keyed, "fence_ipmilan", &[&args[..], &["7365637265746b6579"]].concat()),
        0,
        "Status: ON\n",
    );
    expect_failure(
        &play(&mut keyed, "fence_ipmilan", &[&args[..], &["00"]].concat()),
        "login",
        "authentication",
    );
}

#[test]
fn a_wrong_login_or_privilege_fails_at_once() {
    for interface in ["--lanplus=0", "--lanplus=1"] {
        let mut bmc = healthy();
        let wrong_password =
            play(&mut bmc, "fence_ipmilan", &[interface, "-o", "status", "-p", "wrong-password"]);
        assert!(wrong_password.outcome.exit == 1 && wrong_password.seconds < 10.0, "{wrong_password:?}");
        expect_failure(
            &play(&mut bmc, "fence_ipmilan", &[interface, "-o", "status", "-l", "nobody"]),
            "login",
            "",
        );
        let mut user = bmc_with("privilege-limit", "user");
        expect_failure(&play(&mut user, "fence_ipmilan", &[interface, "-o", "status"]), "login", "");
        let ran = play(&mut bmc, "fence_ipmilan", &[interface, "-L", "user", "-o", "off"]);
        assert_eq!(ran.outcome.exit, 1, "{ran:?}");
        assert!(is_on(&bmc));
        expect(
            &play(&mut bmc, "fence_ipmilan", &[interface, "-L", "user", "-o", "status"]),
            0,
            "Status: ON\n",
        );
    }
}

#[test]
fn a_lost_datagram_is_sent_again_whichever_it_is() {
    for interface in ["--lanplus=0", "--lanplus=1"] {
        for lost in 1..=16 {
            let mut bmc = healthy().with_faults(&format!("drop@to-device,nth={lost}"));
            let ran = play(&mut bmc, "fence_ipmilan", &[interface, "-o", "reboot", "--power-wait=0"]);
            expect(&ran, 0, "Success: Rebooted\n");
            assert!(ran.seconds < 4.0, "datagram {lost}: {}", ran.seconds);
        }
    }
}

#[test]
fn silence_ends_at_the_login_timeout() {
    for (args, seconds) in [
        (&[][..], 5.0),
        (&["--login-timeout=9"], 9.0),
        (&["--login-timeout=0"], 20.0),
        (&["--disable-timeout=1"], 8.0),
    ] {
        let mut bmc = healthy().with_faults("drop@to-device");
        let ran = play(&mut bmc, "fence_ipmilan", &[&["-o", "status"], args].concat());
        expect_failure(&ran, "reach", "no answer from bmc:623");
        assert!((ran.seconds - seconds).abs() < 3.5 && ran.seconds >= seconds, "{args:?}: {}", ran.seconds);
    }
}

#[test]
fn a_bmc_that_refuses_datagrams_is_reported_as_such() {
    let mut bmc = healthy();
    bmc.peer.borrow_mut().is_port_closed = true;
    expect_failure(&play(&mut bmc, "fence_ipmilan", &["-o", "status"]), "reach", "nothing listens");
}

#[test]
fn silence_after_the_login_ends_at_the_shell_timeout() {
    let mut bmc = healthy().with_faults("drop@to-device,status");
    let ran = play(&mut bmc, "fence_ipmilan", &["-P", "-o", "status"]);
    expect_failure(&ran, "command", "does not answer to Get Chassis Status");
    assert!(ran.seconds <= 9.0, "login and shell timeout together: {}", ran.seconds);
}

#[test]
fn a_full_session_table_is_waited_out() {
    let mut bmc = healthy().with_faults("refuse");
    for interface in ["--lanplus=0", "--lanplus=1"] {
        let ran = play(&mut bmc, "fence_ipmilan", &[interface, "-o", "status"]);
        expect_failure(&ran, "login", "");
        assert!((4.0..5.5).contains(&ran.seconds), "it is tried while time remains: {ran:?}");
    }
}

#[test]
fn a_session_that_is_forgotten_is_opened_anew() {
    for interface in ["--lanplus=0", "--lanplus=1"] {
        // The BMC restarts in the middle of the reboot. It is silent for 4 s and forgets all sessions.
        let mut bmc = healthy().with_faults("bmc-reset(before,4s)@status,nth=3");
        let ran = play(&mut bmc, "fence_ipmilan", &[interface, "-o", "reboot"]);
        expect(&ran, 0, "Success: Rebooted\n");
        assert!(bmc.have_faults_acted());
    }
}

#[test]
fn busy_is_asked_again_and_other_codes_are_unknown() {
    let mut bmc = healthy().with_faults("error(node-busy)@status,for=2s");
    expect(&play(&mut bmc, "fence_ipmilan", &["-o", "status"]), 0, "Status: ON\n");
    assert!(bmc.have_faults_acted());

    for (completion, data) in
        [(0xd5, ""), (0xff, ""), (0xc1, "00 00 00"), (0, ""), (0, "00"), (0, "00 00"), (0, "08 00 00")]
    {
        let rule = toml::toml! {
            on = { command = "get-chassis-status" }
            answer = { completion = completion, data = data }
            source = "this test"
        };
        let mut bmc = bmc_with("rule", vec![rule]);
        for action in ["status", "monitor"] {
            expect_failure(&play(&mut bmc, "fence_ipmilan", &["-o", action]), "parse", "");
        }
        for action in ["off", "reboot"] {
            let ran = play(&mut bmc, "fence_ipmilan", &["-o", action]);
            expect_failure(&ran, "verify", "UNKNOWN");
        }
    }
}

#[test]
fn an_order_that_is_acknowledged_but_not_done_is_a_failure() {
    let ignoring = |command: &str| healthy().with_faults(&format!("not-done@{command}"));
    let ran = play(&mut ignoring("off"), "fence_ipmilan", &["-o", "off"]);
    expect_failure(&ran, "verify", "the plug is ON");
    assert!((22.0..24.0).contains(&ran.seconds), "{}", ran.seconds);
    expect_failure(
        &play(&mut ignoring("cycle"), "fence_ipmilan", &["-o", "reboot", "-m", "cycle"]),
        "verify",
        "never seen off",
    );
    let ran = play(&mut ignoring("on"), "fence_ipmilan", &["-o", "reboot"]);
    expect(&ran, 0, "Success: Rebooted\n");
    assert!(ran.outcome.stderr.contains("did not come on again"), "{ran:?}");
}

#[test]
fn cycle_of_a_node_that_is_off_is_refused_in_words() {
    let mut bmc = healthy();
    bmc.set_power("system", Power::Off);
    expect_failure(
        &play(&mut bmc, "fence_ipmilan", &["-o", "reboot", "-m", "cycle"]),
        "command",
        "cannot cycle a plug that is off; use method=onoff",
    );
}

#[test]
fn the_delay_is_before_off_and_reboot_only() {
    for (action, delayed) in
        [("off", true), ("reboot", true), ("on", false), ("status", false), ("monitor", false)]
    {
        let mut bmc = healthy();
        play(&mut bmc, "fence_ipmilan", &["-o", action, "--delay=30"]);
        let first = bmc.requests()[0].0;
        assert_eq!(first >= Duration::from_secs(30), delayed, "{action}");
    }
}

#[test]
fn several_addresses_by_port_as_ip() {
    let mut first = healthy();
    let second = healthy();
    first.world.route("other", 623, second.peer.clone());
    let args = ["-l", USER, "-p", PASSWORD, "--port-as-ip", "-n", "bmc,other", "-o", "off"];
    expect(&first.run_with_args("fence_ipmilan", &args), 0, "Success: Powered OFF\n");
    assert!(!is_on(&first) && !is_on(&second));
    assert_eq!((first.device().sessions(), second.device().sessions()), (0, 0));
}

#[test]
fn argv_and_stdin_are_the_same_run() {
    for action in ["status", "off", "reboot", "monitor"] {
        let mut argv = healthy();
        let by_argv = play(&mut argv, "fence_ilo4", &["-o", action]);
        let mut stdin = healthy();
        let text = format!(
            "action={action}\nip=bmc\nusername={USER}\npasswd={PASSWORD}\nport=node-1\nnodename=node-1\n"
        );
        assert_eq!(stdin.run_with_stdin("fence_ilo4", text).outcome, by_argv.outcome);
        assert_eq!(argv.requests(), stdin.requests(), "to the microsecond");
    }
}

#[test]
fn the_password_may_come_from_a_script() {
    let mut bmc = healthy();
    bmc.world.script("get-password", format!("{PASSWORD}\n"));
    let args = ["-a", "bmc", "-l", USER, "-S", "get-password", "-o", "status", "-v"];
    expect(&bmc.run_with_args("fence_ilo4", &args), 0, "Status: ON\n");
}

#[test]
fn a_run_is_decided_by_its_inputs() {
    let once = || {
        let mut bmc = healthy();
        (play(&mut bmc, "fence_ilo5", &["-o", "reboot", "-v"]).outcome, bmc.requests())
    };
    assert_eq!(once(), once());
}

#[test]
fn a_cycle_acts_once_whether_its_request_or_its_answer_is_lost() {
    for fault in ["drop@from-device,cycle", "drop@to-device,cycle,nth=1"] {
        let mut bmc = healthy().with_faults(fault);
        expect(&play(&mut bmc, "fence_ipmilan", &["-o", "reboot", "-m", "cycle"]), 0, "Success: Rebooted\n");
        assert_eq!(bmc.device().orders().len(), 1, "{fault}");
    }
}
