//! The option that gives agents the network of this machine, the advice that names it, and proxies.

use std::ffi::OsString;
use std::net::IpAddr;
use std::process::Command;

use clap::Args;
use fencelab_exec::isolation;

use crate::terminal::print_notice;

/// The option, as another process of this program takes it.
pub(crate) const HOST_NETWORK: &str = "--host-network";

// The option of each verb that starts agents.
#[derive(Args, Debug)]
pub(crate) struct NetworkArgs {
    /// Let agents use this machine's network, if they need a service besides their device.
    ///
    /// By default, an agent can reach only its emulated device. With this option, an agent that knows the address
    /// of a real device can switch that device (docs/reference/sandbox.md).
    #[arg(long)]
    pub(crate) host_network: bool,
}

impl NetworkArgs {
    /// Applies the option. No agent may have been started yet.
    pub(crate) fn apply(&self) {
        if self.host_network {
            isolation::keep_host_network();
        }
    }
}

/// Lets a command reach one of our servers directly. A proxy that the user has set for other hosts would get the
/// password of the device, and might pass a power command on.
pub(crate) fn avoid_proxies(command: &mut Command, server: IpAddr, may_use_others: bool) {
    let as_text =
        |(name, value): (OsString, OsString)| Some((name.into_string().ok()?, value.into_string().ok()?));
    let variables = Vec::from_iter(std::env::vars_os().filter_map(as_text));
    for (name, value) in isolation::proxy_changes(&variables, &server.to_string(), may_use_others) {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
}

/// Says what to do after an agent has failed on a healthy device, if agents were isolated or restricted.
pub(crate) fn print_advice() {
    fencelab_suites::restriction_advice().into_iter().chain(isolation::advice()).for_each(print_notice);
}
