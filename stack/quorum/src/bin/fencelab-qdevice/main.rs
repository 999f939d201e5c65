//! A quorum device for corosync, whose vote comes from outside the cluster.

mod checks;
mod link;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context;
use clap::Parser;
use fencelab_quorum::client::Settings;
use fencelab_quorum::conf::Section;
use fencelab_quorum::list;
use fencelab_quorum::qnet::Ring;
use fencelab_quorum::rules::Rules;
use rust_corosync::votequorum::{self, Callbacks, Handle, RingId};
use rust_corosync::{CsError, DispatchFlags, NodeId, TrackFlags, cfg};

use checks::Checks;
use link::Link;

/// corosync-qdevice has the same name, so that a cluster can change over node by node.
const NAME: &str = "Qdevice";
/// The callbacks of rust-corosync cannot capture anything.
static NEW_RING: Mutex<Option<Ring>> = Mutex::new(None);

/// Give corosync the vote of an arbiter, of heuristics, of a command or of an HTTP address.
#[derive(Parser)]
#[command(name = "fencelab-qdevice", version)]
struct Options {
    /// The configuration of corosync. Its section quorum.device says where the vote comes from.
    #[arg(short, long, value_name = "FILE", default_value = "/etc/corosync/corosync.conf")]
    config: PathBuf,
}

fn main() -> ExitCode {
    let options = Options::parse();
    fencelab_host::daemon("qdevice", || run(&options.config))
}

fn note_ring(_: &Handle, _: u64, id: RingId, members: Vec<NodeId>) {
    let id = u128::from(u32::from(id.nodeid)) << 64 | u128::from(id.seq);
    *NEW_RING.lock().unwrap_or_else(PoisonError::into_inner) =
        Some(Ring { id, members: members.into_iter().map(u32::from).collect() });
}

/// corosync refuses calls while it forms a ring.
fn patiently<T>(call: impl Fn() -> Result<T, CsError>) -> Result<T, CsError> {
    loop {
        match call() {
            Err(CsError::CsErrTryAgain) => std::thread::sleep(Duration::from_millis(100)),
            result => return result,
        }
    }
}

/// Returns the connection to corosync, and the id of this node.
fn register(master_wins: bool) -> Result<(Handle, u32), CsError> {
    let node =
        cfg::local_get(&cfg::initialize(&cfg::Callbacks { corosync_cfg_shutdown_callback_fn: None })?)?;
    let handle = votequorum::initialize(&Callbacks {
        quorum_notification_fn: None,
        nodelist_notification_fn: Some(note_ring),
        expectedvotes_notification_fn: None,
    })?;
    votequorum::qdevice_register(&handle, NAME)?;
    votequorum::qdevice_master_wins(&handle, NAME, master_wins)?;
    votequorum::trackstart(&handle, 0, TrackFlags::Changes)?;
    Ok((handle, node.into()))
}

fn run(path: &Path) -> anyhow::Result<()> {
    let text = fencelab_host::file::text(path)?;
    let read = || {
        let file = Section::parse(&text)?;
        let settings = Settings::of(&file)?;
        anyhow::Ok((
            Rules::of(&file)?,
            settings.heartbeat,
            Checks::of(&file, &settings)?,
            Link::of(&file, settings)?,
        ))
    };
    let (rules, heartbeat, mut checks, mut link) = read().with_context(|| path.display().to_string())?;
    let (handle, node) = patiently(|| register(rules.master_wins))
        .context("cannot register; corosync must run with this file, and the device as root")?;
    tracing::info!("Registered at node {node}");
    let (mut ring, mut cast, mut polled) = (Ring::default(), None, Instant::now());
    loop {
        std::thread::sleep(Duration::from_millis(25));
        votequorum::dispatch(&handle, DispatchFlags::All).context("corosync has ended")?;
        if let Some(new) = NEW_RING.lock().unwrap_or_else(PoisonError::into_inner).take() {
            (ring, cast) = (new, None);
        }
        if ring.members.is_empty() {
            continue;
        }
        let passes = checks.result(node, &ring);
        // Without a vote for a new ring, corosync waits and reports no quorum yet.
        let vote = link.as_mut().map_or(passes, |link| link.vote(node, &ring, passes));
        if let Some(vote) = vote.filter(|_| vote != cast || polled.elapsed() > heartbeat / 4) {
            match votequorum::qdevice_poll(
                &handle,
                NAME,
                vote,
                &RingId { nodeid: ((ring.id >> 64) as u32).into(), seq: ring.id as u64 },
            ) {
                // The ring has just changed.
                Err(CsError::CsErrMessageError | CsError::CsErrTryAgain) => continue,
                result => result.context("corosync does not take the vote")?,
            }
            polled = Instant::now();
            if cast.replace(vote) != Some(vote) {
                tracing::info!(
                    "The partition {} has {} vote",
                    list(&ring.members),
                    if vote { "the" } else { "no" }
                );
            }
        }
        link.iter_mut().for_each(Link::flush);
    }
}
