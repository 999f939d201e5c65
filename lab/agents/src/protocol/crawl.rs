//! `fencelab record --link redfish --device HOST --crawl`: all resources of a Redfish service, as a mockup.

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::signals::stop_on_signal;
use fencelab_common::terminal::print_notice;
use fencelab_common::{address, input};
use fencelab_exec::trust::CA_VARIABLES;
use fencelab_link::LinkTarget;
use fencelab_link::live::LiveWorld;
use fencelab_recorder::crawl::{self, CrawlEnd, CrawlFolder, CrawlProgress, CrawlSettings, CrawledService};
use fencelab_recorder::link::web;
use fencelab_wire::http::relay::WebServer;
use indicatif::ProgressBar;

use super::{LinkName, console};
use crate::authority;

/// How often a line is printed if standard error is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

// These are options of `record`.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct CrawlArgs {
    /// Read all resources of a Redfish service into the --output folder, as a mockup for `fencelab import`.
    ///
    /// Every request is a GET. Log entries, sessions and schemas are left out. Ctrl-C keeps what has been read so
    /// far. The password is sent only if the device's certificate is valid, or if --trust names that certificate.
    #[arg(long, requires = "output")]
    #[arg(conflicts_with_all = ["command", "walk", "action", "plug", "ca", "listen", "expose", "IdentityArgs"])]
    crawl: bool,
    /// With --crawl: open a session and close it at the end, for a device that has Basic authentication turned off.
    #[arg(long, requires = "crawl")]
    session: bool,
}

impl CrawlArgs {
    pub(crate) fn is_wanted(&self) -> bool {
        self.crawl
    }

    /// Crawls `device`, and writes the mockup into `folder`.
    pub(crate) fn run(
        &self,
        link: LinkName,
        device: &str,
        (credentials, trust): (Option<&Path>, &[PathBuf]),
        folder: &Path,
        force: bool,
    ) -> Result<ExitKind, VerbError> {
        let mut settings = self.settings(link, device, credentials)?;
        for file in trust {
            std::fs::File::open(file).map_err(|error| input::unreadable(file, error))?;
        }
        // Without a login, an impostor gets nothing.
        let usual = CA_VARIABLES.into_iter().filter_map(authority::file_of_variable);
        let files = BTreeSet::from_iter(trust.iter().cloned().chain(usual));
        settings.authorities = settings.login.is_some().then(|| files.into_iter().collect());
        let name = folder.display();
        if !force && folder.read_dir().is_ok_and(|mut entries| entries.next().is_some()) {
            let words =
                format!("{name} is not empty; choose another name, or replace the crawl in it with --force");
            return Err(VerbError::new(ExitKind::Refused, words));
        }
        settings.secrets.warnings().for_each(print_notice);

        let stop = Arc::new(AtomicBool::new(false));
        let stop_flag = Arc::clone(&stop);
        stop_on_signal("the resources read so far are kept", move || {
            stop_flag.store(true, Ordering::Relaxed)
        })?;
        let mockup = CrawlFolder::prepare(folder)
            .map_err(|error| VerbError::new(ExitKind::System, format!("cannot write {name}: {error}")))?;
        let CrawledService { resources, warnings, end } = crawl_with_progress(&settings, &stop)?;
        let written = mockup.write(&resources).map_err(|error| match CrawlFolder::rescue(&resources) {
            Ok(file) => format!(
                "cannot write {name}: {error}; the crawl was saved in {}, which `fencelab import` can read",
                file.display()
            ),
            Err(second) => {
                format!("cannot write {name}: {error}; writing a temporary file also failed: {second}")
            }
        });
        warnings.iter().for_each(print_notice);
        written.map_err(|words| VerbError::new(ExitKind::System, words))?;

        let summary = format!("{name}: {} resources", resources.len());
        let early_end = match end {
            CrawlEnd::Complete => "",
            CrawlEnd::Interrupted => ", and then the crawl was interrupted",
            CrawlEnd::Limit => ", and then the crawl reached its limit",
            CrawlEnd::Failed(reason) => {
                return Err(VerbError::new(
                    ExitKind::Network,
                    format!("{summary}, and then the crawl failed: {reason}"),
                ));
            }
        };
        print_notice(format!(
            "{summary}{early_end}; `fencelab import {name} --folder DEVICE` creates a device from them"
        ));
        Ok(ExitKind::Success)
    }

    fn settings(
        &self,
        link: LinkName,
        device: &str,
        credentials: Option<&Path>,
    ) -> Result<CrawlSettings, VerbError> {
        let (is_tls, usual_port) = match link {
            LinkName::Redfish | LinkName::Https => (true, 443),
            LinkName::Http => (false, 80),
            _ => {
                return Err(VerbError::new(
                    ExitKind::Usage,
                    "only Redfish services can be crawled; use --link redfish",
                ));
            }
        };
        let logins = console::read_logins(credentials)?;
        let secrets = web::link(&web::REDFISH, &logins).secrets().clone();
        let login = logins.into_iter().find_map(|login| login.user.zip(login.password));
        if login.is_none() && (self.session || !secrets.is_empty()) {
            let words = "the crawl needs a user and a password; use --credentials, or set FENCELAB_CONSOLE_USER and FENCELAB_CONSOLE_PASSWORD";
            return Err(VerbError::new(ExitKind::Usage, words));
        }
        let socket = address::resolve(device, usual_port)?;
        let host = WebServer::parse(is_tls, device)
            .map_or_else(|| socket.ip().to_string(), |site| site.host().to_owned());
        let target = LinkTarget::new(host, socket.port());
        Ok(CrawlSettings {
            target,
            address: Some(socket.ip()),
            is_tls,
            authorities: None,
            login,
            uses_session: self.session,
            secrets,
        })
    }
}

/// Crawls with a spinner on a terminal, and with an occasional line elsewhere.
fn crawl_with_progress(settings: &CrawlSettings, stop: &AtomicBool) -> Result<CrawledService, VerbError> {
    let spinner = std::io::stderr().is_terminal().then(ProgressBar::new_spinner);
    let mut last_printed = Instant::now();
    let mut world = LiveWorld::new(|level, line| tracing::debug!("{}: {line}", level.name()));
    let crawled = crawl::live(settings, &mut world, stop, &mut |CrawlProgress { read, waiting }| {
        let line = format!("{read} resources, {waiting} more to read");
        if let Some(spinner) = &spinner {
            spinner.set_message(line);
            spinner.tick();
        } else if last_printed.elapsed() >= LINE_INTERVAL {
            last_printed = Instant::now();
            print_notice(line);
        }
    });
    if let Some(spinner) = &spinner {
        spinner.finish_and_clear();
    }
    crawled.or_exit(ExitKind::Network)
}
