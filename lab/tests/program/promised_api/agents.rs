//! The items of `fencelab-agents` that a README shows.

use std::collections::BTreeMap;

use fencelab_agents::{AgentName, Invocation, Outcome};
use fencelab_link::World;

promise!(functions {
    fn fencelab_agents::run(&Invocation, &mut dyn World) -> Outcome;
    fn fencelab_agents::names() -> &'static [AgentName];
});

promise!(type fencelab_agents::Invocation {
    pub ..;
    let program: String;
    let args: Vec<String>;
    let stdin: Option<String>;
    let env: BTreeMap<String, String>;
    fn default() -> It;
});

promise!(type fencelab_agents::Outcome {
    pub ..;
    let exit: i32;
    let stdout: String;
    let stderr: String;
    fn default() -> It;
});
