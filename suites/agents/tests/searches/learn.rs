//! Learns the SNMP devices of the corpus again, from the dialogues of the built-in agents with its
//! emulation. The learnt device must answer all their actions like the original, even for plugs that the
//! recording never switched.

use std::cell::RefCell;
use std::io::Write;
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_agents::Invocation;
use fencelab_devices::{Credentials, Device, DeviceSpec, Power, corpus};
use fencelab_learn::{Certainty, LearnError, LearnNote, LearnOptions, LearnedDevice, NamedTranscript, learn};
use fencelab_link::memory::{MemoryWorld, Peer};
use fencelab_link::{World, live::LiveWorld};
use fencelab_peers::{HANG_LIMIT, captures};
use fencelab_recorder::import::walk;
use fencelab_recorder::{RecordingProxy, RedactingWriter};
use fencelab_serve::BoundEndpoint;
use fencelab_suites::{Plan, Suite, run_plan};
use fencelab_transcript::{
    ActionMark, DeviceIdentity, EventKind, LinkInfo, MessageBody, Side, Transcript, TranscriptEvent,
    TranscriptHeader,
};

/// RFC 5737: for documentation, never routed.
const HOST: &str = "192.0.2.10";

/// An emulated device as the peer of an in-memory link.
struct DevicePeer(Device);

impl Peer for DevicePeer {
    fn deliver(&mut self, now: Duration, from: SocketAddr, bytes: &[u8]) {
        self.0.handle(now, 0, from, bytes);
    }

    fn next(&self) -> Option<Duration> {
        self.0.next_wake()
    }

    fn take(&mut self, now: Duration) -> Vec<(SocketAddr, Vec<u8>)> {
        self.0.take_output(now).into_iter().map(|output| (output.to, output.bytes)).collect()
    }
}

/// A device on which a built-in agent runs one action after another.
struct AgentBench {
    peer: Rc<RefCell<DevicePeer>>,
    agent: String,
    version: &'static str,
    now: Duration,
    runs: u64,
}

/// The result of one action.
#[derive(Debug, PartialEq)]
struct ActionResult {
    exit: i32,
    stdout: String,
    /// The whole dialogue, without its times.
    messages: Vec<(Side, String)>,
}

impl AgentBench {
    fn new(spec: &Arc<DeviceSpec>, agent: &str, version: &'static str) -> Self {
        let mut device = Device::new(Arc::clone(spec), &Credentials::default(), 5);
        device.record();
        let peer = Rc::new(RefCell::new(DevicePeer(device)));
        AgentBench { peer, agent: agent.to_owned(), version, now: Duration::ZERO, runs: 0 }
    }

    /// Runs the agent, and returns its result and the recorded events.
    fn run(&mut self, action: &str, plug: Option<&str>) -> (ActionResult, Vec<TranscriptEvent>) {
        self.runs += 1;
        let mut world = MemoryWorld::new(self.runs);
        world.route(HOST, 161, Rc::clone(&self.peer) as Rc<RefCell<dyn Peer>>);
        world.advance_to(self.now);
        let mut stdin = format!("action={action}\nip={HOST}\nipport=161\nsnmp_version={}\n", self.version);
        stdin += if self.version == "3" {
            "username=lab\npassword=fencelab\nsnmp_sec_level=authPriv\nsnmp_auth_prot=SHA\n\
             snmp_priv_prot=AES\nsnmp_priv_passwd=fencelab\n"
        } else {
            "community=fencelab\n"
        };
        stdin.extend(plug.map(|plug| format!("plug={plug}\n")));
        let invocation =
            Invocation { program: self.agent.clone(), stdin: Some(stdin), args: vec![], env: [].into() };
        let outcome = fencelab_agents::run(&invocation, &mut world);
        self.now = world.now() + Duration::from_secs(10);
        self.peer.borrow_mut().0.advance(self.now);
        let events = self.peer.borrow_mut().0.take_events();
        let to_message = |event: &TranscriptEvent| match &event.kind {
            EventKind::Say { from, body: MessageBody::Object { value, .. } } => {
                Some((*from, value.to_string()))
            }
            _ => None,
        };
        let messages = events.iter().filter_map(to_message).collect();
        (ActionResult { exit: outcome.exit, stdout: outcome.stdout, messages }, events)
    }

    fn power(&self, plug: &str) -> Option<Power> {
        self.peer.borrow().0.plant().power_at(plug, self.now)
    }

    /// Runs actions, and returns their transcript with marks.
    fn record_actions(&mut self, actions: &[(&str, Option<&str>)]) -> Transcript {
        let spec = Arc::clone(self.peer.borrow().0.spec());
        let device = DeviceIdentity::new(spec.vendor.clone(), spec.model.clone());
        let mut header = TranscriptHeader::new(device, LinkInfo::new("snmp", "udp", 161));
        header.provenance = Some("recorded from an emulation, to learn it again".to_owned());
        let mut events = Vec::new();
        for (action, plug) in actions {
            let begin = self.now;
            let name = plug.map(str::to_owned);
            let (seen, new_events) = self.run(action, *plug);
            assert!([0, 2].contains(&seen.exit), "{} {action} {plug:?}: {}", self.agent, seen.exit);
            let end = new_events.last().map_or(begin, |event| event.at);
            events.push(TranscriptEvent::mark(begin, 0, ActionMark::begin(*action, name.clone())));
            events.extend(new_events);
            events.push(TranscriptEvent::mark(end, 0, ActionMark::end(*action, name, Some(seen.exit))));
        }
        Transcript { header, events }
    }
}

/// The agent for all MIB families. It reads several columns for each outlet, and not all of them can be learnt.
const FAMILY_AGENT: &str = "fence_pdu_snmp";

/// Returns the SNMP devices that have an agent of their own.
fn dialects() -> Vec<Arc<DeviceSpec>> {
    snmp_devices().into_iter().filter(|spec| first_agent(spec) != FAMILY_AGENT).collect()
}

fn snmp_devices() -> Vec<Arc<DeviceSpec>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
    let all = corpus::load_all(&root).unwrap().into_iter().map(|(_, spec)| spec.unwrap());
    all.filter(|spec| spec.faces[0].protocol() == "snmp").collect()
}

/// Returns the plugs that are recorded: the first two, and the last, which has another bank where there are banks.
fn recorded_plugs(spec: &DeviceSpec) -> Vec<String> {
    let names: Vec<&String> = spec.plant.plugs.iter().map(|(name, _)| name).collect();
    let some = [names.first(), names.get(1), names.last()];
    some.into_iter().flatten().map(|name| (*name).clone()).collect()
}

/// Records list, and status, off and on of some plugs, and learns from that.
fn learn_from_agent(
    spec: &Arc<DeviceSpec>,
    agent: &str,
    version: &'static str,
    plugs: &[String],
) -> LearnedDevice {
    let mut actions: Vec<(&str, Option<&str>)> = vec![("list", None)];
    for plug in plugs {
        actions
            .extend(["status", "off", "status", "on", "status"].map(|action| (action, Some(plug.as_str()))));
    }
    let transcript = AgentBench::new(spec, agent, version).record_actions(&actions);
    let named = NamedTranscript { name: "recording.jsonl".to_owned(), transcript };
    learn(&[named], &LearnOptions::default()).unwrap_or_else(|error| panic!("{}: {error}", spec.id))
}

/// Learns a device again, and requires that its proof holds.
fn relearn(spec: &Arc<DeviceSpec>, agent: &str, version: &'static str, plugs: &[String]) -> LearnedDevice {
    let learned = learn_from_agent(spec, agent, version, plugs);
    assert_eq!(learned.proof.differences, [], "{}: {}", spec.id, learned.toml);
    assert!(learned.proof.asked >= 12, "{}", spec.id);
    learned
}

/// Compares all actions of the agent on both devices, for every `step`-th plug.
fn compare(spec: &Arc<DeviceSpec>, learned: &LearnedDevice, agent: &str, version: &'static str, step: usize) {
    let mut original = AgentBench::new(spec, agent, version);
    let mut copy = AgentBench::new(&learned.spec, agent, version);
    let mut both = |action: &str, plug: Option<&str>| {
        let (wanted, _) = original.run(action, plug);
        let (found, _) = copy.run(action, plug);
        assert_eq!(wanted, found, "{} {version} {action} {plug:?}\n{}", spec.id, learned.toml);
        if let Some(plug) = plug {
            assert_eq!(original.power(plug), copy.power(plug), "{} {action} {plug}", spec.id);
        }
    };
    for action in ["list", "list-status", "monitor"] {
        both(action, None);
    }
    let plugs: Vec<&String> = spec.plant.plugs.iter().map(|(name, _)| name).collect();
    for (number, plug) in plugs.iter().enumerate().step_by(step) {
        for action in ["status", "off", "off", "status", "on", "status"] {
            both(action, Some(plug));
        }
        if number % 10 == 0 {
            both("off", Some(plug));
            both("list-status", None);
            both("reboot", Some(plug));
        }
    }
    // To look up a name, agents walk further than any recorded action did, so only the result is compared.
    let wanted = original.run("status", Some("no-such-plug")).0;
    let found = copy.run("status", Some("no-such-plug")).0;
    assert_eq!((wanted.exit, wanted.stdout), (found.exit, found.stdout), "{}", spec.id);
}

fn first_agent(spec: &DeviceSpec) -> String {
    spec.agents.first().cloned().unwrap_or_default()
}

/// Runs a check on every dialect, and reports all failures rather than only the first.
fn check_all_dialects(what: impl Fn(&Arc<DeviceSpec>, &str) + std::panic::RefUnwindSafe) {
    let dialects = dialects();
    assert!(dialects.len() >= 13, "there are {} dialects", dialects.len());
    let mut failed = Vec::new();
    for spec in dialects {
        let run = std::panic::catch_unwind(AssertUnwindSafe(|| what(&spec, &first_agent(&spec))));
        if let Err(panic) = run {
            let what = panic.downcast_ref::<String>().cloned().unwrap_or_default();
            failed.push(format!("=== {}: {}", spec.id, what.chars().take(6000).collect::<String>()));
        }
    }
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

#[test]
fn every_dialect_is_learnt_again() {
    check_all_dialects(|spec, agent| {
        let learned = relearn(spec, agent, "2c", &recorded_plugs(spec));
        compare(spec, &learned, agent, "2c", 1);
        let certain = |about| {
            learned.notes.iter().any(|note| note.about == about && note.certainty == Certainty::Certain)
        };
        assert!(certain("status") && certain("orders"), "{}: {:#?}", spec.id, learned.notes);
    });
}

#[test]
fn the_other_versions_teach_the_same() {
    for version in ["1", "3"] {
        check_all_dialects(|spec, agent| {
            let learned = relearn(spec, agent, version, &recorded_plugs(spec));
            compare(spec, &learned, agent, version, 5);
        });
    }
}

/// A walk is the usual way to such a device. Its dialogues must still give a draft that switches rightly, or a proof that fails.
#[test]
fn a_family_is_learnt_rightly_or_its_proof_fails() {
    let mut proven = 0;
    for spec in snmp_devices().iter().filter(|spec| first_agent(spec) == FAMILY_AGENT) {
        let learned = learn_from_agent(spec, FAMILY_AGENT, "2c", &recorded_plugs(spec));
        if !learned.proof.differences.is_empty() {
            continue;
        }
        proven += 1;
        let mut copy = AgentBench::new(&learned.spec, FAMILY_AGENT, "2c");
        for (plug, _) in &spec.plant.plugs {
            for (action, power) in [("off", Power::Off), ("on", Power::On)] {
                let powers = |bench: &AgentBench| {
                    let others = spec.plant.plugs.iter().filter(|(other, _)| other != plug);
                    others.map(|(other, _)| bench.power(other)).collect::<Vec<_>>()
                };
                let before = powers(&copy);
                let exit = copy.run(action, Some(plug)).0.exit;
                let found = (exit, copy.power(plug), powers(&copy));
                assert_eq!(found, (0, Some(power), before), "{} {action} {plug}\n{}", spec.id, learned.toml);
            }
        }
    }
    assert!(proven >= 12, "{proven}");
}

/// One plug may not be enough to infer the index of the others. Then the learner must not guess: it describes
/// only that plug, and says so.
#[test]
fn one_plug_teaches_all_or_is_all_that_is_claimed() {
    let generalised = std::sync::atomic::AtomicUsize::new(0);
    check_all_dialects(|spec, agent| {
        for place in [0, 1, 2, spec.plant.plugs.len() - 1] {
            let plug = spec.plant.plugs[place].0.clone();
            let learned = relearn(spec, agent, "2c", std::slice::from_ref(&plug));
            if learned.spec.plant.plugs.len() == spec.plant.plugs.len() {
                generalised.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
                compare(spec, &learned, agent, "2c", 5);
            } else {
                let is_noted = learned.notes.iter().any(|note| {
                    ["plugs", "status"].contains(&note.about) && note.certainty != Certainty::Certain
                });
                assert!(is_noted, "{} {plug}: {:#?}", spec.id, learned.notes);
                compare_one(spec, &learned, agent, &plug);
            }
        }
    });
    assert!(generalised.into_inner() >= 13);
}

/// Compares both devices for the one plug that was recorded.
fn compare_one(spec: &Arc<DeviceSpec>, learned: &LearnedDevice, agent: &str, plug: &str) {
    let mut original = AgentBench::new(spec, agent, "2c");
    let mut copy = AgentBench::new(&learned.spec, agent, "2c");
    for action in ["status", "off", "off", "status", "on", "status"] {
        let wanted = original.run(action, Some(plug)).0;
        let found = copy.run(action, Some(plug)).0;
        assert_eq!(wanted, found, "{} {action} {plug}\n{}", spec.id, learned.toml);
    }
}

/// A walk of an outlet strip and the recording of an off and an on of one outlet make a device that can be asked and switched.
#[test]
fn a_walk_and_one_outlet_are_enough() {
    learn_from_walk(&captures::own("snmprec/snmpd-outlet-strip.snmprec"), "node16 feed A");
    if let Some(walk) = captures::further("snmprec/apc-7902b.snmprec") {
        learn_from_walk(&walk, "Server 16 PS 1");
    }
}

/// Both strips have sixteen outlets, of which 1, 2 and 16 are on.
fn learn_from_walk(path: &Path, last_name: &str) {
    let bytes = std::fs::read(path).unwrap();
    let lines = bytes.split(|byte| *byte == b'\n').count();
    let mut options = walk::WalkImportOptions::new(fencelab_recorder::link::snmp::link(vec![]));
    options.device = Some(DeviceIdentity::new("APC", "AP7902B"));
    let imported = walk::import("walk.snmprec", &bytes, &options).unwrap();
    let walk = NamedTranscript { name: "walk.jsonl".to_owned(), transcript: imported.transcript };

    // The walk and a few rules, which the learner does not see, stand in for the real device.
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("walk.snmprec"), &bytes).unwrap();
    let table = DeviceSpec::parse(Path::new("device.toml"), BEHIND_THE_WALK, folder.path()).unwrap();
    let agent = "fence_apc_snmp";
    let outlet = [("status", Some("2")), ("off", Some("2")), ("on", Some("2"))];
    let recording = NamedTranscript {
        name: "outlet-2.jsonl".to_owned(),
        transcript: AgentBench::new(&table, agent, "1").record_actions(&outlet),
    };

    // The walk alone can be read, not learnt from.
    assert_eq!(
        learn(std::slice::from_ref(&walk), &LearnOptions::default()).unwrap_err(),
        LearnError::NoMarks
    );
    let learned =
        learn(&[walk, recording], &LearnOptions::default()).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(learned.proof.differences, [], "{}", learned.toml);
    assert!(learned.proof.asked > lines * 9 / 10, "{}", learned.proof.asked);
    assert_eq!(learned.spec.vendor, "APC");
    // Sixteen outlets, on and off as the walk has them.
    let on: Vec<&str> = learned
        .spec
        .plant
        .plugs
        .iter()
        .filter(|(_, power)| *power == Power::On)
        .map(|(name, _)| name.as_str())
        .collect();
    assert_eq!((learned.spec.plant.plugs.len(), on), (16, vec!["1", "2", "16"]));

    let mut bench = AgentBench::new(&learned.spec, agent, "1");
    let list = bench.run("list", None).0;
    assert_eq!((list.exit, list.stdout.lines().count()), (0, 16));
    assert!(list.stdout.contains(last_name), "{}", list.stdout);
    for (number, power) in [(1, 0), (3, 2), (15, 2), (16, 0)] {
        let plug = number.to_string();
        assert_eq!(bench.run("status", Some(&plug)).0.exit, power, "{plug}");
        for (action, exit, found) in [("off", 2, Power::Off), ("on", 0, Power::On)] {
            assert_eq!(bench.run(action, Some(&plug)).0.exit, 0, "{action} {plug}");
            assert_eq!(bench.power(&plug), Some(found));
            assert_eq!(bench.run("status", Some(&plug)).0.exit, exit, "{action} {plug}");
        }
    }
    // The tables of the newer MIB show the same sixteen states. The learner assumes that they follow, and
    // notes that as likely.
    let rpdu = "1.3.6.1.4.1.318.1.1.12.3.5.1.1.4";
    assert!(learned.toml.contains(&format!("{rpdu}.{{plug}}")), "{}", learned.toml);
    let likely = |note: &LearnNote| note.certainty == Certainty::Likely && note.text.contains(rpdu);
    assert!(learned.notes.iter().any(likely), "{:#?}", learned.notes);
}

/// A file in memory that can be read after it was written.
#[derive(Clone, Default)]
struct SharedBuffer(Arc<Mutex<Vec<u8>>>);

impl Write for SharedBuffer {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Records list, status, off and on of three plugs on real sockets, through the proxy.
fn record_through_proxy(
    runtime: &tokio::runtime::Runtime,
    spec: &Arc<DeviceSpec>,
    agent: &str,
) -> Transcript {
    let guard = runtime.enter();
    let anywhere: SocketAddr = "127.0.0.1:0".parse().unwrap();
    let device = Device::new(Arc::clone(spec), &Credentials::default(), 5);
    let served = BoundEndpoint::start(device, 0, anywhere).unwrap();
    drop(guard);
    let link = fencelab_recorder::link::snmp::link(vec![]);
    let header = TranscriptHeader::new(DeviceIdentity::new("test", "device"), link.info(None));
    let memory = SharedBuffer::default();
    let writer =
        RedactingWriter::from_writer(Box::new(memory.clone()), header, link.secrets().clone()).unwrap();
    let proxy = RecordingProxy::start(anywhere, served.address, link, writer).unwrap();
    let address = proxy.location().address().unwrap();
    let host = address.ip();
    let port = address.port();
    let seconds = HANG_LIMIT.as_secs();
    let run = |action: &str, plug: Option<&str>| {
        let mut stdin = format!(
            "action={action}\nip={host}\nipport={port}\nsnmp_version=2c\ncommunity=fencelab\npower_wait=0\n\
             login_timeout={seconds}\nshell_timeout={seconds}\npower_timeout={seconds}\n"
        );
        stdin.extend(plug.map(|plug| format!("plug={plug}\n")));
        let invocation =
            Invocation { program: agent.to_owned(), stdin: Some(stdin), args: vec![], env: [].into() };
        proxy.mark(ActionMark::begin(action, plug.map(str::to_owned)));
        let outcome = fencelab_agents::run(&invocation, &mut LiveWorld::quiet());
        proxy.mark(ActionMark::end(action, plug.map(str::to_owned), Some(outcome.exit)));
        assert!([0, 2].contains(&outcome.exit), "{} {action}: {}", spec.id, outcome.stderr);
    };
    run("list", None);
    for plug in recorded_plugs(spec) {
        for action in ["status", "off", "on"] {
            run(action, Some(&plug));
        }
    }
    proxy.finish().unwrap();
    let text = String::from_utf8(memory.0.lock().unwrap().clone()).unwrap();
    Transcript::parse("proxy.jsonl", &text).unwrap()
}

#[test]
fn what_the_proxy_recorded_teaches_every_dialect() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    // All at once: they mostly wait for plugs.
    let recorded: Vec<_> = std::thread::scope(|scope| {
        let record = |spec: Arc<DeviceSpec>| {
            let runtime = &runtime;
            scope.spawn(move || {
                let transcript = record_through_proxy(runtime, &spec, &first_agent(&spec));
                (spec.id.clone(), transcript)
            })
        };
        let threads: Vec<_> = dialects().into_iter().map(record).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    });
    check_all_dialects(|spec, agent| {
        let (_, transcript) = recorded.iter().find(|(id, _)| *id == spec.id).unwrap();
        let named = NamedTranscript { name: "proxy.jsonl".to_owned(), transcript: transcript.clone() };
        let learned = learn(&[named], &LearnOptions::default()).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(learned.proof.differences, [], "{}", learned.toml);
        // The timing of polls depends on the machine, so the delays differ. The result of every action must
        // be the same.
        let mut original = AgentBench::new(spec, agent, "2c");
        let mut copy = AgentBench::new(&learned.spec, agent, "2c");
        let mut both = |action: &str, plug: Option<&str>| {
            let wanted = original.run(action, plug).0;
            let found = copy.run(action, plug).0;
            assert_eq!((wanted.exit, wanted.stdout), (found.exit, found.stdout), "{action} {plug:?}");
            assert_eq!(plug.map(|plug| original.power(plug)), plug.map(|plug| copy.power(plug)));
        };
        both("list", None);
        for (plug, _) in spec.plant.plugs.iter().step_by(3) {
            for action in ["status", "off", "status", "on", "status"] {
                both(action, Some(plug));
            }
        }
    });
}

const BEHIND_THE_WALK: &str = r#"
format = "1.0"
[device]
vendor = "APC"
model = "AP7902B"
provenance = { kind = "imported", from = ["a walk and the MasterSwitch table of PowerNet-MIB"] }
[plant]
plugs = { count = 16 }
delay = { off = "400ms", on = "400ms" }
[face.snmp]
answers = ["walk.snmprec"]
[[face.snmp.object]]
name = "sPDUOutletCtl"
oid = "1.3.6.1.4.1.318.1.1.4.4.2.1.3.{plug}"
shows = { on = 1, off = 2 }
orders = { on = 1, off = 2 }
"#;

/// The description of this BMC has another cipher suite than its recording. The recorded client was not an
/// agent, so no agent repeats the recording.
#[test]
fn a_recording_that_the_description_does_not_fit_is_no_silent_pass() {
    let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus/pyghmi/fakebmc");
    let recording = Transcript::load(&corpus.join("power.jsonl")).unwrap();
    let recordings = [NamedTranscript { name: "power.jsonl".to_owned(), transcript: recording }];
    let learned = learn(&recordings, &LearnOptions::default()).unwrap();
    let folder = tempfile::tempdir().unwrap();
    learned.write(folder.path(), &recordings).unwrap();
    let regression = || {
        let mut plan = Plan::new(vec![DeviceSpec::load(folder.path()).unwrap()]);
        plan.agents = vec!["builtin".parse().unwrap()];
        plan.suites = vec![Suite::Regression];
        run_plan(&plan, &mut |_| {})
    };
    let good = regression();
    assert!(good.holds() && good.cases() == 1, "{:?} {:?}", good.troubles, good.cells);

    let description = learned.toml.replace("cipher-suites = [3]", "cipher-suites = [17]");
    assert_ne!(description, learned.toml);
    std::fs::write(folder.path().join("device.toml"), description).unwrap();
    let bad = regression();
    assert!(
        bad.has_failed() && bad.troubles[0].contains("no session: open session refused"),
        "{:?}",
        bad.troubles
    );

    std::fs::write(
        folder.path().join("power.jsonl"),
        recordings[0].transcript.canonical().lines().next().unwrap(),
    )
    .unwrap();
    let empty = regression();
    assert!(
        !empty.holds() && empty.troubles[0].contains("power.jsonl cannot be checked"),
        "{:?}",
        empty.troubles
    );
}
