//! The top-level modules of a crate import in one direction.
//!
//! The compiler accepts circles within a crate. Without this rule, eight crates had some.

use std::collections::{BTreeSet, VecDeque};

use crate::imports::{ImportGraph, import_graph};
use crate::workspace::files;

#[test]
fn no_crate_has_an_import_circle() {
    let roots = [files("", "lib.rs"), files("", "main.rs")].concat();
    let is_root =
        |file: &&String| file.contains("/src/") && (file.ends_with("/lib.rs") || file.ends_with("/main.rs"));
    let mut found = Vec::new();
    for root in roots.iter().filter(is_root) {
        let graph = import_graph(root);
        found.extend(circles(&graph).iter().map(|circle| describe(&graph, circle)));
    }
    assert!(found.is_empty(), "move what these modules share into one below them:\n{}", found.join("\n"));
}

#[test]
fn a_circle_is_found_through_any_number_of_modules() {
    let graph = |imports: &[(&str, &str)]| {
        let mut graph: ImportGraph =
            ["a", "b", "c", "d"].map(|name| (name.into(), Default::default())).into();
        for (from, to) in imports {
            graph.entry((*from).into()).or_default().insert((*to).into(), format!("{from}.rs"));
        }
        graph
    };
    assert!(circles(&graph(&[("a", "b"), ("a", "c"), ("b", "c"), ("c", "d")])).is_empty());
    let closed = graph(&[("a", "b"), ("b", "c"), ("c", "d"), ("d", "b")]);
    let found: Vec<String> = circles(&closed).iter().map(|circle| describe(&closed, circle)).collect();
    assert_eq!(found, ["b.rs uses c, c.rs uses d, d.rs uses b"]);
}

/// Returns the shortest circle through each module that is part of one. Each circle begins with its least module.
fn circles(graph: &ImportGraph) -> BTreeSet<Vec<String>> {
    let mut circles = BTreeSet::new();
    for start in graph.keys() {
        let mut visited = BTreeSet::new();
        let mut paths = VecDeque::from([vec![start]]);
        while let Some(path) = paths.pop_front() {
            let used = &graph[path[path.len() - 1]];
            if used.contains_key(start) {
                let mut circle: Vec<String> = path.into_iter().cloned().collect();
                let least = (0..circle.len()).min_by_key(|index| &circle[*index]).unwrap_or_default();
                circle.rotate_left(least);
                circles.insert(circle);
                break;
            }
            for next in used.keys().filter(|next| visited.insert(*next)) {
                paths.push_back([path.as_slice(), &[next]].concat());
            }
        }
    }
    circles
}

/// Describes a circle, with the file that makes each step.
fn describe(graph: &ImportGraph, circle: &[String]) -> String {
    let steps = circle.iter().zip(circle.iter().cycle().skip(1));
    let steps: Vec<String> = steps.map(|(from, to)| format!("{} uses {to}", graph[from][to])).collect();
    steps.join(", ")
}
