//! `fencelab record --link snmp --device HOST:PORT --walk OBJECT`: everything that an SNMP agent has below some objects.

use std::io::IsTerminal;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use fencelab_common::address;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::signals::{ShutdownSignals, runtime};
use fencelab_common::terminal::print_notice;
use fencelab_link::LinkTarget;
use fencelab_link::live::LiveWorld;
use fencelab_recorder::walk::{self, WalkProgress, WalkSettings, WalkSummary};
use fencelab_recorder::{DeviceLink, RedactingWriter};
use fencelab_wire::snmp::manager::Config;
use fencelab_wire::snmp::tap::SnmpCredential;
use fencelab_wire::snmp::usm::SecurityLevel;
use fencelab_wire::snmp::{Oid, Version};
use indicatif::ProgressBar;

use crate::protocol::LinkName;

/// How often a line is printed if standard error is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// The default port of an SNMP agent.
const SNMP_PORT: u16 = 161;

// These are options of `record`.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct WalkArgs {
    /// Read all objects below this OID from an SNMP device, for example 1.3.6.1. May be repeated.
    ///
    /// The device's processes and their arguments are left out, unless you name their subtree.
    #[arg(long, value_name = "OBJECT", conflicts_with = "command")]
    walk: Vec<Oid>,
    /// With --walk: accept objects that the device returns out of order, as snmpwalk -Cc does. The walk stops when
    /// an object is repeated.
    #[arg(long, requires = "walk")]
    any_order: bool,
    /// The SNMP version for --walk. The default is 3 if the login has a user name, and 2c otherwise.
    #[arg(long, value_name = "1|2c|3", requires = "walk")]
    snmp_version: Option<Version>,
}

impl WalkArgs {
    pub(crate) fn is_wanted(&self) -> bool {
        !self.walk.is_empty()
    }

    /// Walks `device` and records it into the file at `path`. `start` creates that file for a link and a
    /// port.
    pub(crate) fn run(
        &self,
        link: LinkName,
        device: &str,
        credentials: Option<&Path>,
        path: &Path,
        start: impl FnOnce(&DeviceLink, u16) -> Result<RedactingWriter, VerbError>,
    ) -> Result<ExitKind, VerbError> {
        if link != LinkName::Snmp {
            return Err(VerbError::new(ExitKind::Usage, "only SNMP agents can be walked; use --link snmp"));
        }
        let login = choose_login(super::logins::read_walk_logins(credentials)?, self.snmp_version)?;
        let walk = WalkSettings { any_order: self.any_order, ..WalkSettings::new(login, self.walk.clone()) };
        let device = address::resolve(device, SNMP_PORT)?;
        let mut writer = start(&walk.link(), device.port())?;

        let runtime = runtime()?;
        let mut signals = runtime.block_on(async { ShutdownSignals::catch() })?;
        let stop = Arc::new(AtomicBool::new(false));
        let (result_sender, result_receiver) = tokio::sync::oneshot::channel();
        let stop_flag = Arc::clone(&stop);
        std::thread::spawn(move || {
            let mut world = LiveWorld::new(|level, line| tracing::debug!("{}: {line}", level.name()));
            let target = LinkTarget::new(device.ip().to_string(), device.port());
            let mut spinner = WalkSpinner::new();
            let walked = walk::live(&walk, &target, &mut world, &mut writer, &mut |progress| {
                spinner.show(&progress);
                !stop_flag.load(Ordering::Relaxed)
            });
            spinner.end();
            // The receiver is gone only if the program is ending anyway.
            let _ = result_sender.send(walked);
        });
        let walked = runtime.block_on(async {
            tokio::pin!(result_receiver);
            tokio::select! {
                walked = &mut result_receiver => walked,
                () = signals.wait() => {
                    // The walk ends after its next answer, and what it has is kept.
                    stop.store(true, Ordering::Relaxed);
                    result_receiver.await
                }
            }
        });
        let Ok(walked) = walked else {
            return Err(VerbError::new(ExitKind::System, "the walk ended without a result"));
        };
        print_summary(path, &walked.or_exit(ExitKind::Network)?);
        Ok(ExitKind::Success)
    }
}

/// Chooses the login for the walk: a user of version 3 if there is one, unless another version is requested.
fn choose_login(logins: Vec<SnmpCredential>, version: Option<Version>) -> Result<Config, VerbError> {
    let mut community = None;
    let mut user = None;
    for login in logins {
        match login {
            SnmpCredential::Community(name) => community = community.or(Some(name)),
            SnmpCredential::User(credential) => user = user.or(Some(credential)),
        }
    }
    let default_version = if user.is_some() { Version::V3 } else { Version::V2c };
    let level = user.as_ref().map_or(SecurityLevel::NoAuthNoPriv, |user| user.level());
    let config = Config {
        version: version.unwrap_or(default_version),
        community,
        user,
        level,
        context: String::new(),
    };
    config.check().map_err(|error| {
        let hint = "set FENCELAB_SNMP_COMMUNITY, or FENCELAB_SNMP_USER and FENCELAB_SNMP_PASSWORD, or use --credentials";
        VerbError::new(ExitKind::Usage, format!("{error}; {hint}"))
    })?;
    Ok(config)
}

/// The progress display of a walk: a spinner on a terminal, and an occasional line elsewhere.
struct WalkSpinner {
    spinner: Option<ProgressBar>,
    last_printed: Instant,
}

impl WalkSpinner {
    fn new() -> Self {
        let spinner = std::io::stderr().is_terminal().then(ProgressBar::new_spinner);
        Self { spinner, last_printed: Instant::now() }
    }

    fn show(&mut self, progress: &WalkProgress<'_>) {
        match &self.spinner {
            Some(spinner) => {
                spinner.set_message(format!("{} objects, at {}", progress.objects, progress.at));
                spinner.tick();
            }
            None if self.last_printed.elapsed() >= LINE_INTERVAL => {
                self.last_printed = Instant::now();
                eprintln!("fencelab: {} objects, at {}", progress.objects, progress.at);
            }
            None => {}
        }
    }

    fn end(&self) {
        if let Some(spinner) = &self.spinner {
            spinner.finish_and_clear();
        }
    }
}

fn print_summary(path: &Path, walked: &WalkSummary) {
    for warning in &walked.warnings {
        print_notice(warning);
    }
    for left_out in &walked.left_out {
        print_notice(left_out);
    }
    let early_end = if walked.is_cancelled { ", and then the walk was interrupted" } else { "" };
    eprintln!("fencelab: {}: {} objects{early_end}", path.display(), walked.objects);
}
