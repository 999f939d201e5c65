//! What both test programs use.

use fencelab_agents::{Invocation, run};
use fencelab_link::memory::MemoryWorld;

/// Returns the metadata of our agent of this name.
pub(crate) fn ours(name: &str) -> String {
    let invocation = Invocation {
        program: name.to_owned(),
        args: vec!["-o".into(), "metadata".into()],
        ..Invocation::default()
    };
    let outcome = run(&invocation, &mut MemoryWorld::new(0));
    assert_eq!((outcome.exit, outcome.stderr.as_str()), (0, ""), "{name}");
    outcome.stdout
}
