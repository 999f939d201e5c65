//! The program with real peers: clients, servers and agents of fencing devices. Run them with `cargo test --test peers`.

#[path = "../program/process.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod process;
