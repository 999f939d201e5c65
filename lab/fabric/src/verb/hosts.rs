//! `fencelab bench fabric --hosts`: the options for nodes that the bench starts itself, and what it finds on their hosts.

use std::collections::BTreeSet;
use std::ffi::OsString;

use clap::{Args, ValueEnum};
use fencelab_base::shell::shell_quote;
use fencelab_base::shell::split_words;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::{output, terminal};
use fencelab_fabric::bench::{BenchPlan, HostInspection};
use fencelab_fabric::judge::describe_plan;
use fencelab_fabric::survey::Subnet;
use fencelab_fabric::{HostLauncher, NodePlacement};

/// The most nodes that a ring holds.
const HOSTS_MAX: usize = 64;

// These options of `bench fabric` say where and how it starts its nodes.
#[derive(Args, Debug)]
pub(super) struct HostArgs {
    /// Start a node on each of these hosts, and measure every network that they share. Each host needs this version of fencelab.
    ///
    /// A host is anything that ssh accepts, such as `node1` or `root@10.0.0.1`; ssh must not need to ask for a password. The nodes accept
    /// commands only from this run, and exit when it ends.
    #[arg(long, value_name = "HOSTS", value_delimiter = ',', value_parser = parse_host, conflicts_with_all = ["node", "nodes", "ip", "namespaces", "cpgbench"])]
    hosts: Vec<String>,
    /// Measure only this subnet, such as 10.1.0.0/16. May be repeated. The hosts in the subnet may be connected through routers.
    #[arg(long, value_name = "SUBNET", requires = "hosts")]
    pub(super) network: Vec<Subnet>,
    /// The program that starts the nodes. The default is srun inside a Slurm allocation, and otherwise ssh.
    #[arg(long, value_enum, requires = "hosts")]
    launcher: Option<LauncherName>,
    /// The command to use as ssh, with its options, such as `ssh -F lab.conf`. Quotes and backslashes work as in a shell.
    #[arg(long, value_name = "COMMAND", requires = "hosts", conflicts_with = "launcher", value_parser = parse_ssh)]
    ssh: Option<SshCommand>,
    /// The shell command that runs fencelab on the hosts, such as `numactl -N 1 /opt/fencelab`. The default is the path of this
    /// program if it exists there, and otherwise `fencelab`.
    #[arg(long, value_name = "COMMAND", requires = "hosts")]
    remote_command: Option<String>,
}

/// A program that starts nodes.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum LauncherName {
    Ssh,
    Srun,
}

/// The words of the command that is used as ssh.
#[derive(Clone, Debug)]
struct SshCommand(Vec<OsString>);

fn parse_ssh(text: &str) -> Result<SshCommand, &'static str> {
    let words = split_words(text).map_err(|_| "a quote is not closed")?;
    if words.is_empty() {
        return Err("expected a command such as `ssh -F lab.conf`");
    }
    Ok(SshCommand(words.into_iter().map(OsString::from).collect()))
}

fn parse_host(text: &str) -> Result<String, String> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.@:%".contains(c);
    if text.is_empty() || text.starts_with('-') || !text.chars().all(is_allowed) {
        return Err(String::from(
            "expected a name such as node1 or root@10.0.0.1; ranges such as \
             node[1-3] are not supported, so list each host",
        ));
    }
    Ok(text.to_owned())
}

impl HostArgs {
    /// Returns whether `--hosts` was given.
    pub(super) fn is_used(&self) -> bool {
        !self.hosts.is_empty()
    }

    pub(super) fn placement(&self) -> Result<NodePlacement, VerbError> {
        let distinct = self.hosts.iter().collect::<BTreeSet<_>>().len();
        if distinct != self.hosts.len() || !(2..=HOSTS_MAX).contains(&distinct) {
            return Err(VerbError::new(
                ExitKind::Usage,
                format!("--hosts needs 2 to {HOSTS_MAX} hosts, without duplicates"),
            ));
        }
        let is_in_allocation = std::env::var_os("SLURM_JOB_ID").is_some();
        let launcher = match (self.launcher, &self.ssh) {
            (_, Some(SshCommand(words))) => HostLauncher::Ssh(words.clone()),
            (Some(LauncherName::Srun), None) => HostLauncher::Srun,
            (None, None) if is_in_allocation => HostLauncher::Srun,
            (_, None) => HostLauncher::Ssh(vec!["ssh".into()]),
        };
        let script = match &self.remote_command {
            // `exec` would refuse `module load x; fencelab` and `NAME=value fencelab`.
            Some(command) => format!("{command} bench node --stdio"),
            None => {
                let this_program =
                    shell_quote(&std::env::current_exe().unwrap_or_default().to_string_lossy());
                format!("p={this_program}; test -x \"$p\" || p=fencelab; exec \"$p\" bench node --stdio")
            }
        };
        Ok(NodePlacement::Hosts { hosts: self.hosts.clone(), launcher, script })
    }
}

/// Returns the lines about the networks, the comparisons, the RC messages and the warnings.
fn lines(inspection: &HostInspection, plan: &BenchPlan) -> Vec<String> {
    let plain = |line: String| terminal::wrap_untrusted(&line, 0, None);
    let mut lines: Vec<_> =
        inspection.networks.iter().map(|network| plain(format!("Network: {network}"))).collect();
    let mut networks = Vec::from_iter(plan.networks.iter().map(|planned| &planned.network));
    if networks.is_empty() {
        networks.extend(&inspection.networks);
    }
    lines.extend(describe_plan(&plan.comparisons(), &networks).into_iter().map(plain));

    for probe in &inspection.probes {
        let outcome =
            if probe.is_answered { "every node has answered" } else { "the message does not get through" };
        lines.push(plain(format!("RC message on {}: {outcome}", probe.network)));
        lines.extend(probe.ends.iter().map(|(host, end)| format!("  {}", plain(format!("{host}: {end}")))));
    }
    lines.extend(inspection.notes.iter().map(|note| plain(format!("Note: {note}"))));
    lines.extend(inspection.warnings.iter().map(|warning| plain(format!("Warning: {warning}"))));
    lines
}

/// Prints the result of `--check`. With `needs_comparison`, a plan that has no answer is a finding too.
pub(super) fn print_check(
    inspection: &HostInspection,
    plan: &BenchPlan,
    needs_comparison: bool,
) -> Result<ExitKind, VerbError> {
    let settings = plan.tuning.iter().map(|host| terminal::harmless(&host.describe()));
    lines(inspection, plan).into_iter().chain(settings).try_for_each(output::line)?;
    for host in inspection.hosts_without_adapter() {
        output::line(terminal::harmless(&format!(
            "{host} has no RDMA adapter, so only IP can be measured."
        )))?;
    }
    let has_no_answer = plan.comparisons().first().is_some_and(|planned| planned.ip.is_empty());
    if !inspection.warnings.is_empty() || needs_comparison && has_no_answer {
        return Ok(ExitKind::Findings);
    }
    if inspection.probes.is_empty() {
        output::line(
            "No RC message was sent, so RDMA was not checked. Add `--transport rdma` if the hosts should have it.",
        )?;
    }
    output::line("No setting was found that would spoil the result.")?;
    Ok(ExitKind::Success)
}

/// Prints what was found before a run.
pub(super) fn announce(inspection: &HostInspection, plan: &BenchPlan) {
    lines(inspection, plan).iter().for_each(|line| eprintln!("{line}"));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_for_ssh_is_split_as_in_a_shell() {
        assert_eq!(
            parse_ssh(r#"ssh -o 'A b' -F "my lab" c\ d"#).unwrap().0,
            ["ssh", "-o", "A b", "-F", "my lab", "c d"]
        );
        assert!(parse_ssh("ssh -o 'A b").is_err() && parse_ssh(" ").is_err());
    }
}
