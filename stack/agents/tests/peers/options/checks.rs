//! The table is complete, and both agents behave as it says.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::Mutex;

use fencelab_peers::is_campaign;

use super::run::observe;
use super::table::{
    ComparedAgent, ExtraEvidence, KnownDifference, OptionRow, OptionTable, PassingStyle, has_word,
};

/// Agents mostly wait, so more of them run at once than there are processors.
const PARALLEL_RUNS: usize = 12;
/// Set in the process that has a network of its own.
const ISOLATED: &str = "FENCELAB_TEST_IN_OWN_NETWORK";
/// Restricts a run by hand to some rows and agents, such as `delay,list ipmi,wti`. It then runs every pair of them.
const FILTER: &str = "FENCELAB_TEST_OPTIONS";

#[test]
fn every_option_has_a_row_or_a_reason() {
    let table = OptionTable::load();
    let mut missing = Vec::new();
    for agent in &table.agents {
        let rows = table.rows.iter().filter(|row| agent.runs(row)).map(|row| &row.options);
        let reasons = table.not_compared.iter().filter(|entry| agent.is_among(&entry.only));
        let covered: Vec<&String> = rows.chain(reasons.map(|entry| &entry.options)).collect();
        let uncovered =
            agent.options().into_iter().filter(|name| !covered.iter().any(|list| has_word(list, name)));
        missing.extend(uncovered.map(|name| format!("{}: {name}", agent.name)));
    }
    assert!(missing.is_empty(), "table.toml lacks these options: {missing:#?}");
    for row in &table.rows {
        assert!(table.agents.iter().any(|agent| agent.runs(row)), "no agent runs the row {}", row.name);
    }
    for known in &table.differences {
        let is_row = |name| table.rows.iter().any(|row| row.name == name);
        assert!(known.rows.split_whitespace().all(is_row), "{} is not a list of rows", known.rows);
    }
    let differences = table.differences.iter().map(|known| &known.reason);
    for reason in differences.chain(table.not_compared.iter().map(|entry| &entry.reason)) {
        assert!(
            include_str!("../../../../../stack/agents/README.md").contains(reason),
            "stack/agents/README.md lacks: {reason}"
        );
    }
}

#[test]
fn both_agents_behave_as_the_table_says() {
    if std::env::var_os(ISOLATED).is_none() {
        return repeat_in_own_network();
    }
    let table = OptionTable::load();
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let cases = cases(&table);
    let count = cases.len();
    let queue = Mutex::new(cases.into_iter());
    let failures = Mutex::new(Vec::new());
    let next = || queue.lock().unwrap().next();
    std::thread::scope(|scope| {
        for _ in 0..PARALLEL_RUNS {
            scope.spawn(|| {
                let _guard = runtime.enter();
                while let Some((agent, row, style)) = next() {
                    let failure = compare(&table, agent, row, style);
                    failures.lock().unwrap().extend(failure);
                }
            });
        }
    });
    let failures = failures.into_inner().unwrap();
    println!("ran {count} cases");
    assert!(count > 0 && failures.is_empty(), "{} differ:\n{}", failures.len(), failures.join("\n"));
}

/// Some rows use privileged ports, and ClusterLabs' `fence_xvm` sends its requests on every interface.
fn repeat_in_own_network() {
    let mut command = Command::new("unshare");
    command.args([
        "--map-root-user",
        "--net",
        "sh",
        "-c",
        r#"PATH=$PATH:/usr/sbin:/sbin ip link set lo up && exec "$@""#,
        "sh",
    ]);
    command.arg(std::env::current_exe().unwrap()).args(["--nocapture", "--exact"]);
    let ran = fencelab_peers::run(command.arg(std::thread::current().name().unwrap()).env(ISOLATED, "1"));
    assert!(ran.code == Some(0) && ran.stdout.contains("ok. 1 passed"), "{}", ran.text());
    print!("{}", ran.stdout);
}

/// Returns each row for the first agent of each family that runs it, or in a campaign for all agents.
fn cases(table: &OptionTable) -> Vec<(&ComparedAgent, &OptionRow, PassingStyle)> {
    let filter = std::env::var(FILTER).ok().map(|filter| {
        let (rows, agents) = filter.split_once(' ').unwrap_or((&filter, ""));
        (rows.replace(',', " "), agents.replace(',', " "))
    });
    let styles = [PassingStyle::Stdin, PassingStyle::OldNames, PassingStyle::Long, PassingStyle::Short];
    let mut cases = Vec::new();
    for row in &table.rows {
        let mut families = BTreeSet::new();
        for (index, agent) in table.agents.iter().enumerate().filter(|(_, agent)| agent.runs(row)) {
            let is_chosen = match &filter {
                Some((rows, agents)) => {
                    (rows.is_empty() || has_word(rows, &row.name)) && agent.is_among(agents)
                }
                None => {
                    families.insert((&agent.family, agent.is_comparable(row))) || row.each || is_campaign()
                }
            };
            // The styles take turns, in a way that a new row does not change for the others.
            let style = row.style.unwrap_or(styles[(index + row.name.len()) % styles.len()]);
            cases.extend(is_chosen.then_some((agent, row, style)));
        }
    }
    cases
}

/// Returns a description of what is wrong, if anything is.
fn compare(
    table: &OptionTable,
    agent: &ComparedAgent,
    row: &OptionRow,
    style: PassingStyle,
) -> Option<String> {
    let name = agent.program();
    let ours = observe(table, agent, row, style, &[env!("CARGO_BIN_EXE_fence-agents"), &name]);
    let known = table.difference(agent, row);
    let expected = known.map_or([row.expect.clone(), row.expect.clone()], |known| known.expected(row));
    if !agent.is_comparable(row) {
        let failure = format!("* {} {}: expected {:?}\n  ours {ours}", row.name, agent.name, expected[0]);
        return (ours.summary != expected[0]).then_some(failure);
    }
    let theirs = observe(table, agent, row, style, &[&format!("/usr/sbin/{name}")]);
    // The C agents print no result, and the text of a failure is free.
    let output_matters = known.is_none()
        && agent.family != "virt"
        && !matches!(row.watch, Some(ExtraEvidence::Stdout))
        && !row.expect.starts_with('1');
    let is_right = [&ours.summary, &theirs.summary] == expected.each_ref()
        && (known.is_some_and(KnownDifference::changes_result) || ours.plugs == theirs.plugs)
        && (!output_matters || ours.stdout == theirs.stdout);
    (!is_right).then(|| {
        format!("* {} {}: expected {expected:?}\n  ours {ours}\n  theirs {theirs}", row.name, agent.name)
    })
}
