//! ClusterLabs' agents must behave the same with and without the proxy: the same exit codes, and the same
//! plugs change.

use std::net::SocketAddr;
use std::process::{Command, Stdio};
use std::thread;

use fencelab_devices::ConsoleCarrier;
use fencelab_recorder::link::console::ConsoleCredential;
use fencelab_transcript::{ActionMark, EventKind, Side};

use super::device::{EmulatedConsole, PASSWORD, ProxyRecording, STRANGER, link, login, sent_text};
use crate::support::programs::{LONG_TIMEOUTS, script};

/// A wrong password.
const WRONG: &str = "Tr0ub4dor&3";

/// The description of a test of one agent at one console.
struct ConsoleAgentTest {
    agent: &'static str,
    device: &'static str,
    carrier: ConsoleCarrier,
    plug: &'static str,
    /// A word in the device's output that shows that it was recorded.
    word: &'static str,
}

impl ConsoleAgentTest {
    /// Returns the agent's command line, with the placeholders `{host}` and `{port}`.
    fn words(&self, action: &str, script: &str) -> Vec<String> {
        let mut words = vec![
            format!("/usr/sbin/{}", self.agent),
            "--ip={host}".to_owned(),
            "--ipport={port}".to_owned(),
            "--username=lab".to_owned(),
            format!("--password-script={script}"),
            format!("--action={action}"),
            format!("--plug={}", self.plug),
        ];
        words.push("--power-wait=0".to_owned());
        words.extend(LONG_TIMEOUTS.map(Into::into));
        if self.carrier == ConsoleCarrier::Ssh {
            words.extend(["--ssh".to_owned(), format!("--ssh-options={}", STRANGER.join(" "))]);
        }
        words
    }

    /// Runs the test twice: with and without the proxy knowing the password.
    fn run(&self) {
        thread::scope(|scope| {
            for logins in [vec![], vec![login()]] {
                scope.spawn(move || self.run_with(&logins));
            }
        });
    }

    fn run_with(&self, logins: &[ConsoleCredential]) {
        let direct = EmulatedConsole::start(self.device, self.carrier);
        let recorded = EmulatedConsole::start(self.device, self.carrier);
        let recording = ProxyRecording::start(recorded.served.address, link(self.carrier, logins));
        let script = |password| script(recording.folder.path(), password).display().to_string();
        let right = script(PASSWORD);
        let wrong = script(WRONG);
        let mut exits = Vec::new();
        for (action, script) in [
            ("status", &right),
            ("off", &right),
            ("status", &right),
            ("status", &wrong),
            ("on", &right),
            ("reboot", &right),
            ("list", &right),
        ] {
            let mut words = self.words(action, script);
            if *script == wrong {
                // Some agents notice a wrong password only by their timeouts.
                words.extend(["--login-timeout=30", "--shell-timeout=30"].map(Into::into));
            }
            let address = direct.served.address;
            // Agents mostly wait, so both run at once.
            let (expected, through) = thread::scope(|scope| {
                let alone = scope.spawn(|| run_without_proxy(&words, address));
                let through = recording.run(&words);
                (alone.join().expect("the agent ran"), through)
            });
            assert_eq!(through, expected, "{} {action}", self.agent);
            recorded.wait_until_nobody_is_there();
            direct.wait_until_nobody_is_there();
            assert_eq!(recorded.plugs(), direct.plugs(), "{} {action}", self.agent);
            exits.push(expected);
        }
        let expected = [0, 0, 2, 1, 0, 0, 0].map(Some);
        assert_eq!(exits, expected, "{}", self.agent);
        let transcript = recording.finish(&[PASSWORD, WRONG]);
        let ends: Vec<_> = transcript
            .events
            .iter()
            .filter_map(|event| match &event.kind {
                EventKind::Mark(mark) if mark.phase == ActionMark::END => {
                    Some((mark.exit, mark.plug.as_deref()))
                }
                _ => None,
            })
            .collect();
        assert_eq!(ends, expected.map(|exit| (exit, Some(self.plug))), "{transcript}");
        assert!(sent_text(&transcript, Side::Device).contains(self.word), "{transcript}");
        let opened =
            transcript.events.iter().filter(|event| matches!(event.kind, EventKind::Open(_))).count();
        assert!(opened >= 7, "{opened} sessions of 7 runs: {transcript}");
    }
}

/// Runs an agent without the proxy, and returns its exit code.
fn run_without_proxy(words: &[String], device: SocketAddr) -> Option<i32> {
    let words = fencelab_recorder::ListenLocation::Address(device).substitute(words);
    let ran = Command::new(&words[0]).args(&words[1..]).stdin(Stdio::null()).output();
    ran.unwrap_or_else(|error| panic!("{}: {error}; install fence-agents", words[0])).status.code()
}

macro_rules! trials {
    ($($name:ident: $agent:literal on $device:literal over $carrier:ident, $plug:literal shows $word:literal;)+) => {$(
        #[test]
        fn $name() {
            let (agent, device, carrier) = ($agent, $device, ConsoleCarrier::$carrier);
            ConsoleAgentTest { agent, device, carrier, plug: $plug, word: $word }.run();
        }
    )+};
}

trials! {
    apc_over_telnet: "fence_apc" on "apc/rpdu-cli" over Telnet, "3" shows "Outlet 3";
    apc_over_ssh: "fence_apc" on "apc/rpdu-cli" over Ssh, "3" shows "Outlet 3";
    wti_over_telnet: "fence_wti" on "wti/nps" over Telnet, "2" shows "NPS";
    bladecenter_over_telnet: "fence_bladecenter" on "ibm/bladecenter-mm" over Telnet, "2" shows "system>";
}
