//! The verbs for clusters, with Pacemaker's tools and ClusterLabs' agents. Run them with `cargo test --test cluster`.

mod check;
#[path = "../../../tests/fixture/mod.rs"]
#[allow(dead_code, unused_imports, reason = "each test program uses a part of it")]
mod fixture;
mod init_scripts;
mod installed_agents;
#[path = "../../../tests/support/machine.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod machine;
#[path = "../../../tests/manual/cluster.rs"]
mod manual;
mod ocf;
mod probe;
#[path = "../../../tests/support/process.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod process;
mod rehearsal;
mod scheduler;
#[path = "../../../tests/support/mod.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod support;
