//! The program with real peers: clients, servers and agents of fencing devices. Run them with `cargo test --test peers`.

mod captures;
mod changes;
mod checkout;
mod ci;
mod clients;
mod compare;
mod connecting;
mod consoles;
mod emulate;
mod findings;
#[path = "../../../tests/fixture/mod.rs"]
#[allow(dead_code, unused_imports, reason = "each test program uses a part of it")]
mod fixture;
mod hardware;
mod hunt;
mod isolation;
mod learn;
mod lines;
#[path = "../../../tests/support/machine.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod machine;
#[path = "../../../tests/manual/peers.rs"]
mod manual;
mod network;
mod new_bridged;
mod new_certificates;
mod new_snmp;
mod pages;
mod platforms;
#[path = "../../../tests/support/process.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod process;
mod programs;
mod record;
mod recorded_call;
mod replay_command;
mod sandbox;
mod sessions;
mod sites;
mod situations;
mod snmp;
mod sound;
mod sound_at_sites;
#[path = "../../../tests/support/mod.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod support;
mod verdicts;
