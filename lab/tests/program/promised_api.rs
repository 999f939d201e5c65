//! Programs that were written after the READMEs of earlier releases. If one of them no longer compiles, add an alias to the
//! crate; do not change the test. The modules use each public member of the types that the READMEs show.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Uses the listed members of a type or a trait, which is called `It` in the list, or the listed functions. The code is compiled
/// and never run. The members must be in this order:
///
/// - `pub ..;` says that all fields are public, so that a program can write `It { field, ..other }`.
/// - `let` is a field, and `const` is a constant or a variant without data.
/// - `enum` is a variant with named fields.
/// - `fn` is a method or any other variant. With `=> T` in place of `-> T`, it returns an iterator over `T`.
macro_rules! promise {
    (functions { $(fn $($name:ident)::+($($argument:ty),*) -> $result:ty;)* }) => {
        const _: fn() = || {
            $(let _: $result = $($name)::+($(super::any::<$argument>()),*);)*
        };
    };
    (type $type:ty { $($members:tt)* }) => {
        const _: fn() = || {
            type It = $type;
            promise!(members $($members)*);
        };
    };
    (trait $trait:path { $($members:tt)* }) => {
        const _: () = {
            fn _uses<It: $trait>() {
                promise!(members $($members)*);
            }
        };
    };
    (members
        $(pub $rest:tt;)?
        $(let $field:tt: $field_type:ty;)*
        $(const $constant:ident: $constant_type:ty;)*
        $(enum $variant:ident { $($part:ident: $part_type:ty),* };)*
        $(fn $method:ident($($argument:ty),*) $(-> $result:ty)? $(=> $item:ty)?;)*
    ) => {
        $(let _ = It { $rest super::any() };)?
        $(super::any::<&mut It>().$field = super::any::<$field_type>();)*
        $(let _: $constant_type = It::$constant;)*
        $(let _ = It::$variant { $($part: super::any::<$part_type>()),* };)*
        $(
            let _result $(: $result)? = It::$method($(super::any::<$argument>()),*);
            $(let _: Option<$item> = _result.into_iter().next();)?
        )*
    };
}

/// Stands for a value of any type in code that is never run.
fn any<T>() -> T {
    unreachable!("the promises are only compiled")
}

mod agents;
mod devices;
mod guest;
mod link;
#[expect(deprecated, reason = "a deprecated method is still promised")]
mod recorder;
mod suites;
mod transcript;
mod wire;

/// The names that the READMEs have shown in their text and tables.
#[expect(unused_imports, reason = "it is enough that they resolve")]
mod names {
    use fencelab_devices::{Face, fault::Entry};
    use fencelab_link::live::LiveWorld;
    use fencelab_link::memory::{MemoryWorld, Peer};
    use fencelab_link::{Datagrams, Heard, Level, Stream, Target, Way, World};
    use fencelab_recorder::export::{pcapng, snmprec};
    use fencelab_recorder::fabric::{Counter, Statistics, load};
    use fencelab_recorder::import::{console, fabric::Capture, pcap, recognise, telnet, walk};
    use fencelab_recorder::link::Carries;
    use fencelab_transcript::{Body, Event, Kind, Mark, turns::Prompts};
    use fencelab_wire::corosync::{Knet, Totem};
    use fencelab_wire::infiniband::{Packet, Transport};
    use fencelab_wire::ipmi::client::{Client, Refused};
    use fencelab_wire::ipmi::{server::Server, tap::Tap as IpmiTap};
    use fencelab_wire::serial::Line;
    use fencelab_wire::snmp::{Distortion, Oid, Value, agent::Agent, manager::Manager, tap::Tap as SnmpTap};
    use fencelab_wire::tap::{Direction, Seen, Tap};
    use fencelab_wire::telnet::{ComPort, Config, Listener, PortServer, Telnet};
}

fn corpus() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../transcripts/corpus")
}

#[test]
fn a_device_answers_and_has_a_true_state() {
    use fencelab_devices::{Credentials, Device, Fault, Output, Power};

    const PRESENCE_PING: [u8; 12] = [6, 0, 0xff, 6, 0, 0, 0x11, 0xbe, 0x80, 1, 0, 0];
    let spec = fencelab_devices::corpus::find(&corpus(), "generic/ipmi-2.0").unwrap();
    let mut device = Device::new(spec, &Credentials::default(), 1);
    device.set_faults(Fault::parse_all("drop@from-device,status,first=2 + done-late(3s)@off").unwrap());
    device.handle(Duration::ZERO, 0, SocketAddr::from(([127, 0, 0, 1], 40_000)), &PRESENCE_PING);
    let now = device.next_wake().unwrap_or_default();
    let outputs: Vec<Output> = device.take_output(now);
    assert_eq!(outputs.len(), 1);
    assert_eq!(device.plant().power_at("system", now), Some(Power::On));
}

#[test]
fn a_plan_is_run() {
    use fencelab_suites::{Plan, Progress, Suite, run_plan};

    let mut plan = Plan::new(vec![fencelab_devices::corpus::find(&corpus(), "generic/ipmi-2.0").unwrap()]);
    plan.agents = vec!["builtin:fence_ipmilan".parse().unwrap()];
    plan.suites = vec![Suite::Conformance];
    let mut reports = 0;
    let report = run_plan(&plan, &mut |_: &Progress| reports += 1);
    assert!(report.holds());
    assert!(reports > 0);
}

#[test]
fn a_transcript_is_loaded_written_and_linted() {
    use fencelab_transcript::lint::{self, Finding, Rules};
    use fencelab_transcript::{Header, Transcript, Writer, scan::Scan};

    let transcript = Transcript::load(&corpus().join("openipmi/ipmi_sim/power.jsonl")).unwrap();
    let header: &Header = &transcript.header;
    let mut file = Vec::new();
    Writer::guarded(&mut file, header, Scan::new().with("the password", "not in the file")).unwrap();
    assert!(file.starts_with(b"{"));
    let findings: Vec<Finding> = lint::lint("off.jsonl", "no transcript", &Rules::default());
    assert!(!findings.is_empty());
}

#[test]
fn an_agent_runs_in_the_calling_process() {
    use fencelab_agents::{Invocation, Outcome, run};

    let args = vec!["-o".to_owned(), "metadata".to_owned()];
    let invocation = Invocation { program: "fence_ipmilan".to_owned(), args, ..Invocation::default() };
    let outcome: Outcome = run(&invocation, &mut fencelab_link::memory::MemoryWorld::new(0));
    assert_eq!(outcome.exit, 0);
}
