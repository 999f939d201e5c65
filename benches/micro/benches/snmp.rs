//! Benchmarks of the SNMP codec, its security, and the parser for the text of a walk.

use std::hint::black_box;
use std::sync::Arc;
use std::time::Duration;

use criterion::{Criterion, criterion_group, criterion_main};
use fencelab_wire::Secret;
use fencelab_wire::snmp::agent::{self, Agent, AgentOutcome};
use fencelab_wire::snmp::manager::{self, Manager, ManagerProgress};
use fencelab_wire::snmp::usm::{AuthProtocol, PrivProtocol, SecurityLevel, User};
use fencelab_wire::snmp::{Binding, Message, Oid, PduKind, Value, Version, walk};

const USER: &str = "lab";
const PASSWORD: &str = "fencelab";
const OBJECT: &str = "1.3.6.1.4.1.318.1.1.12.3.5.1.1.4.8";

fn object() -> Oid {
    OBJECT.parse().expect("an object")
}

/// Our SNMP manager and agent, connected in memory. Without a security level, they use version 2c.
struct SnmpPair {
    agent: Agent,
    manager: Manager,
}

impl SnmpPair {
    fn new(level: Option<SecurityLevel>) -> Self {
        let secret = || Secret::from(PASSWORD);
        let user =
            User::new(USER, Some((AuthProtocol::Sha1, secret())), Some((PrivProtocol::Aes128, secret())));
        let config = agent::Config {
            versions: vec![Version::V2c, Version::V3],
            communities: vec![secret()],
            users: vec![user.clone()],
            engine_id: vec![0x80, 0, 0, 0, 4, b'b', b'e', b'n', b'c', b'h'],
            max_size: 1472,
        };
        let asking = manager::Config {
            version: level.map_or(Version::V2c, |_| Version::V3),
            community: Some(secret()),
            user: Some(user),
            level: level.unwrap_or(SecurityLevel::NoAuthNoPriv),
            context: String::new(),
        };
        let manager = Manager::new(asking).expect("a whole configuration");
        Self { agent: Agent::new(Arc::new(config)), manager }
    }

    /// Sends a GET until it is answered. The first call also discovers the engine.
    fn get(&mut self) {
        let mut random = |bytes: &mut [u8]| bytes.fill(7);
        let now = Duration::from_secs(1);
        let mut send = self.manager.request(now, PduKind::Get, vec![Binding::ask(object())], &mut random);
        loop {
            let reply = match self.agent.receive(now, &mut random, &send) {
                AgentOutcome::Reply(bytes) => bytes,
                AgentOutcome::Request(request) => {
                    let answer =
                        request.pdu.answer(vec![Binding { object: object(), value: Value::Integer(1) }]);
                    self.agent.respond(now, &request.ticket, &answer, &mut random)
                }
                AgentOutcome::Nothing(why) => panic!("no answer: {why}"),
            };
            match self.manager.receive(now, &reply, &mut random) {
                Ok(ManagerProgress::Answer(_)) => return,
                Ok(ManagerProgress::Send(next)) => send = next,
                other => panic!("{other:?}"),
            }
        }
    }
}

fn codecs(criterion: &mut Criterion) {
    let mut manager = SnmpPair::new(None).manager;
    let get = manager.request(
        Duration::ZERO,
        PduKind::Get,
        vec![Binding::ask(object())],
        &mut |bytes: &mut [u8]| bytes.fill(7),
    );
    criterion.bench_function("GET: parse", |b| b.iter(|| Message::parse(black_box(&get))));
    let message = Message::parse(&get).expect("our own message");
    criterion.bench_function("GET: emit", |b| b.iter(|| black_box(&message).emit()));
    let levels = [
        ("2c", None),
        ("3, noAuthNoPriv", Some(SecurityLevel::NoAuthNoPriv)),
        ("3, SHA", Some(SecurityLevel::AuthNoPriv)),
        ("3, SHA and AES", Some(SecurityLevel::AuthPriv)),
    ];
    for (name, level) in levels {
        let mut pair = SnmpPair::new(level);
        pair.get();
        criterion.bench_function(&format!("GET over {name}: both ends"), |b| b.iter(|| pair.get()));
    }
    let entries: Vec<Binding> = (1..=10_000)
        .map(|number| Binding { object: object().child(&[number]), value: Value::Integer(number.into()) })
        .collect();
    let text = walk::to_snmprec(&entries);
    criterion.bench_function("snmprec of 10,000 objects: read", |b| {
        b.iter(|| walk::snmprec(black_box(text.as_bytes())).entries.len());
    });
}

criterion_group!(benches, codecs);
criterion_main!(benches);
