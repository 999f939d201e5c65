//! The sandbox of one case, with its device, proxy and files. Cases take turns in the same namespaces, because making them takes
//! longer than a short run.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::{fs, io};

use fencelab_base::sync::lock;
use fencelab_devices::spec::SandboxSpec;
use fencelab_serve::{BoundEndpoint, DeviceHandle, EmulatedProxy, EndpointSecurity, Network};

use super::Placeholders;
use crate::process;
use crate::sandbox::{Sandbox, SandboxEntry, SandboxError, SandboxLayout};

/// The sandboxes that no case is using.
#[derive(Clone, Debug, Default)]
pub struct SandboxPool(Arc<Mutex<Vec<(SandboxLayout, Sandbox)>>>);

impl SandboxPool {
    /// The maximum number of idle sandboxes. Beyond it, the oldest is ended.
    const LIMIT: usize = 128;

    /// Returns a sandbox for one case of these programs, which the user gives the variables `env`.
    ///
    /// # Errors
    /// This machine cannot make one.
    pub fn lease(
        &self,
        spec: SandboxSpec,
        programs: &[&Path],
        env: &BTreeMap<String, String>,
    ) -> Result<CaseSandbox, SandboxError> {
        let layout = SandboxLayout::new(programs, env, &spec);
        let mut idle = lock(&self.0);
        let found =
            idle.iter().position(|(idle_layout, _)| *idle_layout == layout).map(|index| idle.remove(index));
        drop(idle);
        let reused = found.and_then(|(_, sandbox)| sandbox.reset().then_some(sandbox));
        let sandbox = match reused {
            Some(sandbox) => sandbox,
            None => super::start(&layout)?,
        };
        Ok(CaseSandbox {
            entry: sandbox.entry().cloned().ok_or(SandboxError::NoHelper)?,
            network: sandbox.network()?,
            leased: Some((layout, sandbox)),
            pool: self.clone(),
            spec,
            proxy: None,
            has_run: AtomicBool::new(false),
        })
    }
}

/// A sandbox that one case has to itself. What an agent writes into `/run` lasts until it is dropped.
#[derive(Debug)]
pub struct CaseSandbox {
    /// The handle by which a process joins it.
    pub entry: SandboxEntry,
    /// The network in which its sockets are made.
    pub network: Network,
    /// It is `None` only during the drop.
    leased: Option<(SandboxLayout, Sandbox)>,
    pool: SandboxPool,
    spec: SandboxSpec,
    proxy: Option<EmulatedProxy>,
    has_run: AtomicBool,
}

/// What differs between the runs in a sandbox.
pub struct SandboxedCall<'a> {
    /// The host that the agent is given. The proxy is said to be there, too.
    pub host: &'a str,
    /// The port that the agent is given.
    pub port: u16,
    /// The user that the agent is given.
    pub user: &'a str,
    /// The password that the agent is given, which may be wrong.
    pub password: &'a str,
    /// The empty folder that becomes the home.
    pub home: &'a Path,
    /// The certificate of the lab's authority, if the run has its own copy.
    pub authority: Option<&'a Path>,
}

impl CaseSandbox {
    /// An address at which nothing listens.
    pub const CLOSED_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 9);

    /// Serves an endpoint inside, at the address of `usual`, and at its port if that is fixed.
    /// The first one gets the proxy if the sandbox has hosts. Needs a tokio runtime.
    ///
    /// # Errors
    /// A socket cannot be bound.
    pub fn serve(
        &mut self,
        device: &DeviceHandle,
        face: usize,
        usual: SocketAddr,
        security: &EndpointSecurity,
    ) -> io::Result<BoundEndpoint> {
        let port = if self.spec.has_fixed_port { usual.port() } else { 0 };
        let endpoint = BoundEndpoint::share_in(
            &self.network,
            device,
            face,
            SocketAddr::new(usual.ip(), port),
            security,
        )?;
        if self.proxy.is_none() && !self.spec.hosts.is_empty() && endpoint.can_have_proxy() {
            self.proxy = Some(EmulatedProxy::start(&self.network, &endpoint, &self.spec, security)?);
        }
        Ok(endpoint)
    }

    /// Writes the files of a run, adds the sandbox's variables to `env`, and returns the values for the agent's options.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn prepare(
        &self,
        call: &SandboxedCall<'_>,
        env: &mut BTreeMap<String, String>,
    ) -> io::Result<Placeholders> {
        let (_, sandbox) = self.leased.as_ref().ok_or_else(|| io::Error::other("the sandbox is gone"))?;
        let host = call.host;
        // An impostor of another protocol has no proxy, and the agent finds its endpoint there.
        let proxy_port = self.proxy.as_ref().map_or(call.port, |proxy| proxy.address.port());
        let values = Placeholders::new(vec![
            ("host", host.to_owned()),
            ("port", call.port.to_string()),
            ("proxy", format!("http://{host}:{proxy_port}")),
            ("proxy-host", host.to_owned()),
            ("proxy-port", proxy_port.to_string()),
            ("authority", call.authority.unwrap_or(&sandbox.authority()).display().to_string()),
            ("home", call.home.display().to_string()),
            ("user", call.user.to_owned()),
            ("password", call.password.to_owned()),
            ("pid", self.entry.keeper_for_forks.unwrap_or(std::process::id()).to_string()),
            ("path", env.get("PATH").cloned().unwrap_or_else(process::usual_path)),
        ]);

        sandbox.write_hosts(&String::from_iter(
            self.spec.direct_hosts().map(|name| format!("{host} {name}\n")),
        ))?;
        // Each run has a new home, so it gets the relative files anew. The absolute ones are written once for the case.
        let is_first = !self.has_run.swap(true, Ordering::Relaxed);
        for (name, text) in &self.spec.files {
            let name = Path::new(name);
            if name.is_relative() {
                write_file(&call.home.join(name), &values.fill(text))?;
            } else if is_first {
                write_file(&sandbox.outer_path(name)?, &values.fill(text))?;
            }
        }
        env.extend(self.spec.env.iter().map(|(name, text)| (name.clone(), values.fill(text))));
        env.extend(sandbox.variables());
        Ok(values)
    }

    /// Returns the command that runs a program inside, in `home` and with the environment of an agent.
    ///
    /// # Errors
    /// The file is neither a script nor a compiled program.
    pub fn command(
        &self,
        program: &OsStr,
        home: &Path,
        env: BTreeMap<String, String>,
    ) -> io::Result<Command> {
        let (path, folder) = (program.into(), home.to_owned());
        process::command(&process::ProgramCall {
            path,
            args: Vec::new(),
            env,
            folder,
            sandbox: Some(self.entry.clone()),
            clock: fencelab_clock::Clock::real(),
        })
    }
}

impl Drop for CaseSandbox {
    fn drop(&mut self) {
        let mut idle = lock(&self.pool.0);
        if let Some(leased) = self.leased.take() {
            idle.push(leased);
        }
        if idle.len() > SandboxPool::LIMIT {
            idle.remove(0);
        }
    }
}

/// Writes a file with its folders. One that begins with `#!` becomes a program.
fn write_file(path: &Path, text: &str) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, text)?;
    fs::set_permissions(path, fs::Permissions::from_mode(if text.starts_with("#!") { 0o700 } else { 0o600 }))
}
