//! Checks that `docs/internals/corpus.md` lists the devices of the corpus, and `docs/quirks.md` the quirks.

use std::path::Path;

use fencelab_devices::quirk::Quirk;

#[test]
fn the_documented_table_has_every_device_with_its_agents() {
    let page = include_str!("../../../../docs/internals/corpus.md");
    let rows: Vec<(String, String)> = page
        .lines()
        .filter_map(|line| {
            let cells: Vec<&str> = line.strip_prefix("| [")?.split(" | ").collect();
            Some((cells.first()?.split_once(']')?.0.to_owned(), (*cells.get(4)?).to_owned()))
        })
        .collect();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
    let corpus: Vec<(String, String)> = fencelab_devices::corpus::load_all(&root)
        .unwrap()
        .into_iter()
        .map(|(_, spec)| {
            let spec = spec.unwrap();
            let agents: Vec<&str> =
                spec.agents.iter().map(|name| name.trim_start_matches("fence_")).collect();
            (spec.id.clone(), agents.join(", "))
        })
        .collect();
    assert_eq!(rows, corpus);
}

#[test]
fn the_documented_table_has_every_quirk() {
    let rows: Vec<&str> =
        include_str!("../../../../docs/quirks.md").lines().filter(|line| line.starts_with("| `")).collect();
    let row = |Quirk { name, face, what, agent, source, basis, seen_on, .. }: &Quirk| {
        let (duty, basis) = (agent.name(), basis.name());
        let product = seen_on.as_ref().map_or("–", |seen| &seen.product);
        format!("| `{name}` | {face} | {what} | {duty} | {source} | {basis} | {product} |")
    };
    assert_eq!(rows, Quirk::all().iter().map(row).collect::<Vec<_>>());
}
