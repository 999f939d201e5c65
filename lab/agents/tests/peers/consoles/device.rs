//! Helpers that serve a console of the corpus on loopback, and record it.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{ConsoleCarrier, Credentials, Device, Power, corpus};
use fencelab_peers::HANG_LIMIT;
use fencelab_recorder::link::console::{self, ConsoleCredential};
use fencelab_recorder::{DeviceLink, RecordingProxy, RedactingWriter, run};
use fencelab_serve::BoundEndpoint;
use fencelab_transcript::lint::{self, LintSeverity, Rules};
use fencelab_transcript::{DeviceIdentity, EventKind, MessageBody, Side, Transcript, TranscriptHeader};
use tokio::runtime::{Builder, Runtime};

/// The password of the device.
pub(crate) const PASSWORD: &str = "s3cr3t-Zebra";
/// The options with which an SSH client neither checks nor remembers host keys.
pub(crate) const STRANGER: [&str; 4] =
    ["-o", "UserKnownHostsFile=/dev/null", "-o", "StrictHostKeyChecking=no"];

pub(crate) fn anywhere() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 0))
}

/// An emulated device with a console, which switches without delay.
pub(crate) struct EmulatedConsole {
    pub(crate) served: BoundEndpoint,
    /// The runtime that serves the device.
    _runtime: Runtime,
}

impl EmulatedConsole {
    pub(crate) fn start(id: &str, carrier: ConsoleCarrier) -> Self {
        Self::from_spec(load_spec(id), carrier)
    }

    pub(crate) fn from_spec(spec: DeviceSpec, carrier: ConsoleCarrier) -> Self {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let face = spec.faces.iter().position(|face| face.carrier() == Some(carrier)).unwrap();
        let credentials = Credentials { password: PASSWORD.to_owned(), ..Credentials::default() };
        let device = Device::new(Arc::new(spec), &credentials, 7);
        let served = {
            let _guard = runtime.enter();
            BoundEndpoint::start(device, face, anywhere()).unwrap()
        };
        Self { served, _runtime: runtime }
    }

    /// Returns the power of all plugs, in their order.
    pub(crate) fn plugs(&self) -> Vec<Power> {
        self.served.with(|device, _| device.plant().plugs().iter().map(|plug| plug.power()).collect())
    }

    /// Waits until the device has noticed that all clients have gone.
    pub(crate) fn wait_until_nobody_is_there(&self) {
        let begin = Instant::now();
        while self.served.with(|device, _| device.sessions()) > 0 {
            assert!(begin.elapsed() < HANG_LIMIT, "somebody is still there");
            std::thread::yield_now();
        }
    }
}

pub(crate) fn load_spec(id: &str) -> DeviceSpec {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../transcripts/corpus");
    let mut spec = (*corpus::find(&root, id).unwrap_or_else(|error| panic!("{error}"))).clone();
    spec.plant.timing.off = Duration::ZERO;
    spec.plant.timing.on = Duration::ZERO;
    spec
}

/// Returns the device's login, as a person would give it to `record`.
pub(crate) fn login() -> ConsoleCredential {
    ConsoleCredential {
        user: Some("lab".to_owned()),
        password: Some(PASSWORD.into()),
        ..ConsoleCredential::default()
    }
}

pub(crate) fn link(carrier: ConsoleCarrier, logins: &[ConsoleCredential]) -> DeviceLink {
    match carrier {
        ConsoleCarrier::Ssh => console::ssh(logins).unwrap(),
        _ => console::telnet(logins),
    }
}

/// A running recording proxy, with a folder for its transcript.
pub(crate) struct ProxyRecording {
    pub(crate) proxy: RecordingProxy,
    pub(crate) folder: tempfile::TempDir,
    link: DeviceLink,
}

impl ProxyRecording {
    pub(crate) fn start(device: SocketAddr, link: DeviceLink) -> Self {
        Self::with_proxy(link, |link, writer| {
            RecordingProxy::start(anywhere(), device, link, writer).unwrap()
        })
    }

    pub(crate) fn at_port(port: &Path, link: DeviceLink) -> Self {
        Self::with_proxy(link, |link, writer| RecordingProxy::start_serial(port, link, writer).unwrap())
    }

    fn with_proxy(
        link: DeviceLink,
        proxy: impl FnOnce(DeviceLink, RedactingWriter) -> RecordingProxy,
    ) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let captured = Some(fencelab_recorder::redacting_writer::captured_now());
        let header = TranscriptHeader {
            captured,
            ..TranscriptHeader::new(DeviceIdentity::new("test", "console"), link.info(None))
        };
        let writer =
            RedactingWriter::create(&folder.path().join("t.jsonl"), header, link.secrets().clone()).unwrap();
        let proxy = proxy(link.clone(), writer);
        Self { proxy, folder, link }
    }

    /// Runs a command through the proxy, and returns its exit code.
    pub(crate) fn run(&self, words: &[String]) -> Option<i32> {
        run::exit_code(
            run::run(words, &self.proxy).unwrap_or_else(|error| panic!("{error}; is it installed?")),
        )
    }

    /// Returns the transcript, and asserts that it holds no secret in any encoding.
    pub(crate) fn finish(self, secrets: &[&str]) -> Transcript {
        let summary = self.proxy.finish().unwrap();
        assert_eq!(summary.masked, 0, "{summary:?}");
        let path = self.folder.path().join("t.jsonl");
        let text = std::fs::read_to_string(&path).unwrap();
        let transcript = Transcript::load(&path).unwrap();
        assert_eq!(transcript.canonical(), text, "what is written is canonical");
        let scan = secrets.iter().fold(self.link.secrets().clone(), |scan, it| scan.with("secret", it));
        assert_eq!(transcript.find_leaks(&scan), [], "{text}");
        // A secret must not appear split over several events either.
        for side in [Side::Agent, Side::Device] {
            let all = sent_text(&transcript, side);
            assert!(!secrets.iter().any(|secret| all.contains(secret)), "{all}");
        }
        let findings = lint::lint("t.jsonl", &text, &Rules { scan, scratch: true });
        let errors = findings.iter().filter(|finding| finding.severity == LintSeverity::Error);
        assert_eq!(errors.map(ToString::to_string).collect::<Vec<_>>(), [""; 0], "{text}");
        transcript
    }
}

/// Returns all text that one side sent, joined together.
pub(crate) fn sent_text(transcript: &Transcript, side: Side) -> String {
    let text = |kind: &EventKind| match kind {
        EventKind::Say { from, body: MessageBody::Text(text) } if *from == side => Some(text.clone()),
        _ => None,
    };
    transcript.events.iter().filter_map(|event| text(&event.kind)).collect()
}
