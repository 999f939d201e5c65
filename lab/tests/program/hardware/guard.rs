//! Our agents at every device of the corpus: what is reserved can be switched, and nothing else.

use fencelab_suites::AgentChoice;

use crate::support::guard::{pairs, try_all};

#[test]
fn our_agents_switch_only_what_is_reserved() {
    let mut tasks = pairs(&AgentChoice::Builtin);
    tasks.dedup_by_key(|(spec, ..)| spec.id.clone());
    assert!(tasks.len() > 60);
    try_all(tasks);
}
