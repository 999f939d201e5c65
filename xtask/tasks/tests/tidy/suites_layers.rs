//! The layers of `suites` import in one direction.
//!
//! Without this rule, 25 of the crate's 40 modules formed one circle.

use crate::imports::import_graph;

/// Each top-level module of `suites`, from the bottom up, with the modules that it may use.
const LAYERS: [(&str, &[&str]); 6] = [
    ("model", &[]),
    ("execution", &["model"]),
    // A verdict must not depend on how the agent was run.
    ("check", &["model"]),
    ("search", &["model", "execution", "check"]),
    ("report", &["model", "execution", "check", "search"]),
    ("runner", &["model", "execution", "check", "search", "report"]),
];

#[test]
fn each_layer_of_the_suites_uses_only_layers_below_it() {
    let graph = import_graph("suites/agents/src/lib.rs");
    for (module, imports) in &graph {
        let Some((_, allowed)) = LAYERS.iter().find(|(layer, _)| layer == module) else {
            panic!("suites/agents/src/{module} belongs to no layer: move it into one");
        };
        for (used, file) in imports {
            assert!(
                allowed.contains(&used.as_str()),
                "{file} uses {used}, but {module} may use only {allowed:?}"
            );
        }
    }
    assert_eq!(graph.len(), LAYERS.len(), "a layer of the table no longer exists");
}
