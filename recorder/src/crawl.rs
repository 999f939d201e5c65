//! Crawls a live Redfish service: reads every resource to which a link leads, and changes nothing.
//!
//! `client` talks to the one device, `queue` decides what is read and in which order, and `folder` writes the result.

mod client;
mod folder;
mod queue;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use fencelab_link::{LinkTarget, World};
use fencelab_transcript::scan::SecretScan;
use fencelab_wire::Secret;
use serde_json::Value;

use crate::import::mockup::address::{self, NEXT_PAGE, ROOT};
use crate::import::mockup::masking;
use crate::import::mockup::remarks::Remarks;
use client::{ReadError, ServiceClient};
pub use folder::CrawlFolder;
use queue::LinkQueue;

/// The most resources and further pages that are asked for.
const CRAWL_REQUESTS_MAX: usize = 20_000;
/// The most bytes of all resources. The result must stay below the limits of an import.
const CRAWL_BYTES_MAX: usize = 24 << 20;
/// The most pages of one collection.
const CRAWL_PAGES_MAX: usize = 100;
/// After this many resources in a row without an answer, or with a refused login, the crawl ends.
const CRAWL_FAILURES_MAX: usize = 3;

/// What to crawl, and as whom.
#[derive(Clone, Debug)]
pub struct CrawlSettings {
    /// The device. No other host is ever contacted.
    pub target: LinkTarget,
    /// Its address, by which its links may name it too.
    pub address: Option<IpAddr>,
    /// Whether it speaks HTTP inside TLS.
    pub is_tls: bool,
    /// The PEM files by which it must prove who it is before it gets the login. The device's own certificate is enough,
    /// whatever its name or date. Without this, nothing is checked, and the crawl may run in any world.
    pub authorities: Option<Vec<PathBuf>>,
    /// The user and the password, if it needs a login.
    pub login: Option<(String, Secret)>,
    /// Whether a session is opened and closed. Otherwise each request carries the login, and all of them are GET.
    pub uses_session: bool,
    /// The secrets to mask, besides those that the resources name.
    pub secrets: SecretScan,
}

/// How far a crawl has come.
#[derive(Clone, Copy, Debug)]
pub struct CrawlProgress {
    /// The number of resources that were read.
    pub read: usize,
    /// The number of links that are still to be followed.
    pub waiting: usize,
}

/// Why a crawl has ended.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum CrawlEnd {
    /// Every link was followed.
    Complete,
    /// The user has interrupted it.
    Interrupted,
    /// It has reached the limit of requests or of bytes.
    Limit,
    /// The device has stopped answering, or accepting the login, for this reason.
    Failed(String),
}

/// The result of a crawl, with its secrets masked.
#[derive(Clone, Debug)]
pub struct CrawledService {
    /// The resources by their addresses.
    pub resources: BTreeMap<String, Value>,
    /// What was left out or masked.
    pub warnings: Vec<String>,
    /// Why it has ended.
    pub end: CrawlEnd,
}

/// Why nothing was crawled.
#[derive(Debug, thiserror::Error)]
pub enum CrawlError {
    /// The root cannot be read.
    #[error("{ROOT} cannot be read: {0}; check the address and the port, and that Redfish is enabled")]
    NoRoot(String),
    /// The device refuses the login.
    #[error("the device refused the login: {0}")]
    Denied(String),
}

/// Reads the resources of a service. It ends early, with what it has, when `stop` is set.
///
/// # Errors
/// The device has no Redfish service, or refuses the login.
pub fn live(
    settings: &CrawlSettings,
    world: &mut dyn World,
    stop: &AtomicBool,
    progress: &mut dyn FnMut(CrawlProgress),
) -> Result<CrawledService, CrawlError> {
    let mut crawl = RunningCrawl {
        client: ServiceClient::new(settings, world, stop),
        resources: BTreeMap::new(),
        remarks: Remarks::default(),
        requests: 0,
    };
    let end = crawl.run(settings, progress);
    let secrets = match crawl.client.token() {
        Some(token) => settings.secrets.clone().with("token", token.as_bytes()),
        None => settings.secrets.clone(),
    };
    let logout = crawl.client.log_out().err().map(|error| {
        format!("cannot log out, so the session stays open until the device closes it: {error}")
    });
    let end = end?;
    let RunningCrawl { mut resources, mut remarks, .. } = crawl;
    let (review, leaks) = masking::mask(&mut resources, &secrets);
    for leak in &leaks {
        remarks.add("resources whose secrets cannot be masked are left out", &leak.address);
    }
    // The addresses in warnings come from the device.
    let warnings =
        remarks.lines().chain(logout).map(|line| secrets.mask(&line)).chain(review.lines()).collect();
    Ok(CrawledService { resources, warnings, end })
}

/// Returns the error for a refused login, with a hint that fits the settings.
fn login_error(settings: &CrawlSettings) -> CrawlError {
    let hint = match (&settings.login, settings.uses_session) {
        (None, _) => "the device needs a login; give one with --credentials FILE",
        (Some(_), true) => "check the user and the password",
        (Some(_), false) => {
            "check the user and the password; if Basic authentication is turned off on the device, add \
             --session"
        }
    };
    CrawlError::Denied(hint.to_owned())
}

/// The state of a crawl that is in progress.
struct RunningCrawl<'a> {
    client: ServiceClient<'a>,
    resources: BTreeMap<String, Value>,
    remarks: Remarks,
    requests: usize,
}

impl RunningCrawl<'_> {
    /// Reads the root, logs in, and follows the links until none is left or a limit is reached.
    fn run(
        &mut self,
        settings: &CrawlSettings,
        progress: &mut dyn FnMut(CrawlProgress),
    ) -> Result<CrawlEnd, CrawlError> {
        let denied = || login_error(settings);
        let root = self.client.read(&format!("{ROOT}/")).map_err(|error| match error {
            ReadError::Denied => denied(),
            error => CrawlError::NoRoot(error.to_string()),
        })?;
        let mut queue = LinkQueue::default();
        queue.add_links(&root, &mut self.remarks);
        if queue.len() == 0 {
            return Err(CrawlError::NoRoot("it has no links to other resources on this device".to_owned()));
        }
        if settings.uses_session {
            self.client.log_in(&root).map_err(|error| match error {
                ReadError::Denied => denied(),
                error => CrawlError::Denied(format!("cannot open a session: {error}")),
            })?;
        }
        self.resources.insert(ROOT.to_owned(), root);
        let mut failures = 0;
        while let Some((address, uri)) = queue.pop() {
            if self.is_at_limit() {
                return Ok(CrawlEnd::Limit);
            }
            progress(CrawlProgress { read: self.resources.len(), waiting: queue.len() + 1 });
            self.requests += 1;
            match self.client.read(&uri) {
                Ok(mut resource) => {
                    failures = 0;
                    self.read_pages(&address, &mut resource);
                    queue.add_links(&resource, &mut self.remarks);
                    self.resources.insert(address, resource);
                }
                Err(ReadError::Interrupted) => return Ok(CrawlEnd::Interrupted),
                // Most devices show their root to anybody. More attempts with a wrong password could lock the account.
                Err(ReadError::Denied) if self.resources.len() == 1 => return Err(denied()),
                Err(error) => {
                    self.remarks
                        .add("resources that cannot be read are left out", &format!("{address} ({error})"));
                    // An unusable answer is still an answer, so it ends a row of failures.
                    failures = if matches!(error, ReadError::Unusable(_)) { 0 } else { failures + 1 };
                    if failures == CRAWL_FAILURES_MAX {
                        return Ok(CrawlEnd::Failed(error.to_string()));
                    }
                }
            }
        }
        Ok(CrawlEnd::Complete)
    }

    fn is_at_limit(&self) -> bool {
        self.requests >= CRAWL_REQUESTS_MAX || self.client.bytes_read() >= CRAWL_BYTES_MAX
    }

    /// Adds the members of all further pages to a collection. If one cannot be read, the link to it stays.
    fn read_pages(&mut self, address: &str, collection: &mut Value) {
        let mut seen = BTreeSet::new();
        while let Some(next) = collection.get(NEXT_PAGE).and_then(Value::as_str).map(str::to_owned) {
            let is_new = seen.insert(next.clone());
            let is_wanted = is_new && seen.len() < CRAWL_PAGES_MAX && !self.is_at_limit();
            let page = if is_wanted { self.client.read(&next).ok() } else { None };
            let Some(page) = page else {
                return self.remarks.add("not all pages of these collections were read", address);
            };
            self.requests += 1;
            address::append_page(collection, &page);
            if let Some(fields) = collection.as_object_mut() {
                fields.shift_remove(NEXT_PAGE);
                if let Some(next) = page.get(NEXT_PAGE) {
                    fields.insert(NEXT_PAGE.to_owned(), next.clone());
                }
            }
        }
    }
}
