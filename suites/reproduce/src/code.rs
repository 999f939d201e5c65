//! Selects the Python code that a reproducer needs.
//!
//! Each file in `parts` has a docstring and imports of one line each, and then definitions with two empty lines between them.
//! A definition is needed if a needed one names it.

use std::collections::BTreeSet;

/// The first three define the classes that the annotations of the others name.
const PARTS: [&str; 16] = [
    include_str!("parts/device.py"),
    include_str!("parts/load.py"),
    include_str!("parts/run.py"),
    include_str!("parts/checkout.py"),
    include_str!("parts/rules.py"),
    include_str!("parts/conduct.py"),
    include_str!("parts/consoles.py"),
    include_str!("parts/web.py"),
    include_str!("parts/snmp.py"),
    include_str!("parts/hypervisors.py"),
    include_str!("parts/tools.py"),
    include_str!("parts/disks.py"),
    include_str!("parts/clouds.py"),
    include_str!("parts/sandbox.py"),
    include_str!("parts/network.py"),
    include_str!("parts/streams.py"),
];

/// What stands before the imports, so that no error ends a reproducer with the exit code of a bug.
const GUARD: &str = include_str!("parts/guard.py");

/// The parts that other parts import. In a reproducer, all of them are one file.
const OWN_MODULES: [&str; 9] =
    ["finding", "device", "load", "network", "run", "sandbox", "streams", "tools", "web"];

/// The imports and the definitions of a reproducer.
pub(super) struct SelectedCode {
    pub(super) imports: String,
    pub(super) definitions: String,
}

/// Returns all that the code `start` needs.
pub(super) fn needed_by(start: &str) -> SelectedCode {
    // Each line has a flag for `from`, so that these lines sort after those with `import`.
    let mut imports = BTreeSet::new();
    let mut definitions = Vec::new();
    // Split each part into its imports and its definitions. The definitions begin at the first line that is neither an
    // import, nor empty, nor the docstring.
    for part in PARTS {
        let mut rest = part;
        while let Some((line, after)) = rest.split_once('\n') {
            match line.split(' ').collect::<Vec<_>>().as_slice() {
                ["from", module, ..] if OWN_MODULES.contains(module) => {}
                [kind @ ("from" | "import"), ..] => _ = imports.insert((*kind == "from", line)),
                _ if line.is_empty() || line.starts_with("\"\"\"") => {}
                _ => break,
            }
            rest = after;
        }
        definitions.extend(rest.trim_end().split("\n\n\n"));
    }

    // Choose definitions until every name that the chosen ones use is defined.
    let mut named: BTreeSet<&str> = words(start).collect();
    let mut chosen = BTreeSet::new();
    while let Some(next) = definitions
        .iter()
        .find(|definition| named.contains(name(definition)) && !chosen.contains(*definition))
    {
        chosen.insert(*next);
        named.extend(words(next));
    }
    definitions.retain(|definition| chosen.contains(definition));
    let definitions = definitions.join("\n\n\n");

    // `from a import b` is needed if the code names `b`, and `import a.b` if it contains `a.b.`.
    let is_used = |(is_from, line): &(bool, &str)| match line.rsplit(' ').next() {
        Some(last) if *is_from => named.contains(last),
        last => last.is_some_and(|module| {
            words(module).all(|word| named.contains(word)) && definitions.contains(&format!("{module}."))
        }),
    };
    let mut imports: Vec<&str> = imports.into_iter().filter(is_used).map(|(_, line)| line).collect();
    let (_docstring, guard) = GUARD.split_once("\n\n").unwrap_or_default();
    imports.retain(|import| !guard.lines().any(|line| line == *import));
    SelectedCode { imports: format!("{guard}\n{}", imports.join("\n")), definitions }
}

fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|letter: char| !letter.is_alphanumeric() && letter != '_').filter(|word| !word.is_empty())
}

/// Returns the name of a function, a class or a constant, given its whole definition.
fn name(definition: &str) -> &str {
    let line = definition.lines().find(|line| !line.starts_with('#')).unwrap_or_default();
    words(line).find(|word| !["def", "class"].contains(word)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_needed_is_selected() {
        let code = needed_by("main(over_udp(answer_snmp), [false_success])");
        for needed in ["def ber_items(", "class Device:", "def goal_of_action(", "SNMP_TAGS = {"] {
            assert!(code.definitions.contains(needed), "{needed}");
        }
        for other in ["def answer_snmp_3(", "TEST_CERTIFICATE", "def false_reboot("] {
            assert!(!code.definitions.contains(other), "{other}");
        }
        assert!(code.imports.contains("import socket") && !code.imports.contains("import ssl"));
        assert!(!code.imports.contains("from device"));
    }
}
