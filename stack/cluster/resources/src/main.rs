//! Resource agents in one program, which is called by the name of an agent. `stack/cluster/resources/README.md` describes them.

mod agent;
mod dns;
mod routing;
mod samba;

use std::path::Path;
use std::process::ExitCode;

use anyhow::Context;

use agent::ResourceAgent;

const AGENTS: [ResourceAgent; 4] = [routing::BGP, routing::OSPF, dns::AGENT, samba::AGENT];

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args_os().map(|word| word.to_string_lossy().into_owned()).collect();
    let word = |index: usize| words.get(index).map_or("", String::as_str);
    // The name of the agent is that of a link to this program, or else the first argument.
    for index in 0..2 {
        if let Some(agent) = AGENTS.iter().find(|agent| Path::new(word(index)).ends_with(agent.name)) {
            return agent.run(word(index + 1)).into();
        }
    }
    match (word(1), word(2)) {
        ("install", folder) if !folder.is_empty() && !folder.starts_with('-') => {
            return fencelab_host::exit_code("resources", install(folder.as_ref()));
        }
        ("--version", _) => println!("fencelab-resources {}", env!("CARGO_PKG_VERSION")),
        (option, _) => {
            println!(
                "Usage: fencelab-resources AGENT ACTION\n       fencelab-resources install /usr/lib/ocf/resource.d/fencelab\n\nAgents:"
            );
            AGENTS.iter().for_each(|agent| println!("  {:11} {}", agent.name, agent.about));
            return if ["-h", "--help"].contains(&option) { 0 } else { 2 }.into();
        }
    }
    ExitCode::SUCCESS
}

fn install(folder: &Path) -> anyhow::Result<()> {
    let program = std::env::current_exe()?;
    let mut missing = AGENTS
        .iter()
        .map(|agent| folder.join(agent.name))
        .filter(|link| link.canonicalize().ok().as_ref() != Some(&program));
    missing.try_for_each(|link| {
        std::fs::create_dir_all(folder)
            .and_then(|()| std::os::unix::fs::symlink(&program, &link))
            .with_context(|| format!("cannot make the link {}", link.display()))
    })
}
