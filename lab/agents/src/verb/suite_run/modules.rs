//! `--install-modules`: gives the agents of a plan the Python modules that they lack.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_common::terminal::{harmless, print_notice};
use fencelab_exec::modules::MissingModules;
use fencelab_suites::{Agent, AgentChoice, AgentVariables, Plan};

const MODULE_PATH: &str = "PYTHONPATH";

/// Installs what is missing. If that fails, the run goes on, and reports the agent as not tested.
pub(super) fn add_to_plan(plan: &mut Plan) {
    let mut installer = ModuleInstaller::default();
    for choice in &mut plan.agents {
        match choice {
            AgentChoice::Listed(agent @ Agent::Prepared { .. })
            | AgentChoice::Exact(agent @ Agent::Prepared { .. }) => {
                // Both versions get the same modules, so that only the change differs.
                let mut earlier = plan.earlier.remove(agent);
                let programs =
                    Vec::from_iter([&*agent].into_iter().chain(&earlier).filter_map(Agent::program));
                if let Some(folder) = installer.provide(&programs, &agent.environment(&plan.environment)) {
                    for version in [&mut *agent].into_iter().chain(&mut earlier) {
                        add_folder(version, &plan.environment, &folder);
                    }
                }
                plan.earlier.extend(earlier.map(|earlier| (agent.clone(), earlier)));
            }
            AgentChoice::Path(program) | AgentChoice::Listed(Agent::External(program)) => {
                if let Some(folder) = installer.provide(&[program], &plan.environment) {
                    plan.environment.set(MODULE_PATH, &path_with(&plan.environment, &folder));
                }
            }
            _ => {}
        }
    }
    if !installer.folders.is_empty() {
        plan.again.push("--install-modules".to_owned());
    }
}

fn add_folder(agent: &mut Agent, given: &AgentVariables, folder: &Path) {
    let folders = path_with(&agent.environment(given), folder);
    if let Agent::Prepared { origin, .. } = agent {
        Arc::make_mut(origin).python_path = Some(folders);
    }
}

fn path_with(environment: &AgentVariables, folder: &Path) -> String {
    match environment.values().get(MODULE_PATH) {
        Some(others) => format!("{others}:{}", folder.display()),
        None => folder.display().to_string(),
    }
}

/// Tries each installation once, however many agents need it.
#[derive(Default)]
struct ModuleInstaller {
    folders: BTreeMap<MissingModules, Option<PathBuf>>,
}

impl ModuleInstaller {
    fn provide(&mut self, versions: &[&Path], environment: &AgentVariables) -> Option<PathBuf> {
        self.folders.entry(MissingModules::of(versions, environment)?).or_insert_with_key(install).clone()
    }
}

fn install(missing: &MissingModules) -> Option<PathBuf> {
    missing
        .install(|| print_notice(format_args!("installing {missing} with pip")))
        .inspect_err(|why| print_notice(format_args!("cannot install {missing}: {}", harmless(why))))
        .ok()
}
