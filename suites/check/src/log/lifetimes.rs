//! Compares fencings with the times in which their nodes were running. A request ends with the node that made it.

use super::cause::CauseKind;
use super::episode::Episode;
use super::header::is_same_node;
use super::history::{LogEvent, LogHistory};
use super::messages::Fact;
use super::proof::Proof;

/// The longest time between the requests of the two sides of a split.
const SPLIT_SECONDS_MAX: u64 = 120;
/// The longest time from the fencing of a node to its own request after the reboot.
const LOOP_SECONDS_MAX: i64 = 30 * 60;

/// Returns whether a request has no result because the only node that knew of it was fenced meanwhile.
pub(super) fn ended_with_its_node(episode: &Episode<'_>, all: &[Episode<'_>]) -> bool {
    let Some(host) = episode.only_host().filter(|_| episode.is_open()) else { return false };

    let has_stopped_host = |other: &Episode<'_>| {
        let is_in_time = |success: &LogEvent| {
            success.second >= episode.end() && other.start().abs_diff(episode.start()) <= SPLIT_SECONDS_MAX
        };
        !other.is_unfencing && is_same_node(other.target, host) && other.success().is_some_and(is_in_time)
    };
    all.iter().any(has_stopped_host)
}

/// Returns the proof that the target of a successful fencing went on, and completed a fencing of its own.
///
/// Two nodes cannot each see the other go off, so this holds whatever their clocks say.
pub(super) fn survival<'a>(
    episode: &Episode<'a>,
    all: &[Episode<'a>],
    history: &LogHistory,
) -> Option<Proof<'a>> {
    let success = episode.success().filter(|_| !episode.is_unfencing)?;

    all.iter().filter(|other| !other.is_unfencing && success.is_from(other.target)).find_map(|other| {
        let request = other.all(Fact::Requested).find(|event| event.is_from(episode.target))?;
        let own_success = other.success().filter(|event| event.is_from(episode.target))?;
        let spans_success = request.second <= success.second && success.index < own_success.index;
        let has_gone_on = start_of(episode.target, request, own_success, history).is_none();

        let used = episode.all(Fact::DeviceEnded).filter(|run| run.succeeded == Some(true));
        let proof = Proof::new(CauseKind::TargetSurvived, [success, own_success]);
        (spans_success && has_gone_on).then(|| used.fold(proof, |proof, run| proof.device(&run.device)))
    })
}

/// Returns the proof that a node was fenced, started again without the node that had fenced it, and then asked to fence that one.
pub(super) fn fence_loop<'a>(
    episode: &Episode<'a>,
    all: &[Episode<'a>],
    history: &'a LogHistory,
) -> Option<Proof<'a>> {
    let request =
        episode.first(Fact::Requested).filter(|it| !episode.is_unfencing && it.outside_client().is_none())?;
    let host = &request.entry.host;

    let fencings_of_host = all.iter().filter(|other| !other.is_unfencing && request.is_from(other.target));
    let fenced = fencings_of_host.filter_map(Episode::success).rfind(|success| {
        success.is_from(episode.target) && (0..=LOOP_SECONDS_MAX).contains(&(request.second - success.second))
    })?;
    let start = start_of(host, fenced, request, history)?;

    let has_met =
        |event: &LogEvent| event.fact == Fact::NodeJoined && is_same_node(&event.text, episode.target);
    let since_start = &history.events[start.index..request.index];
    let was_alone = !since_start.iter().any(|event| event.is_from(host) && has_met(event));
    // An excerpt may lack the lines about members, but then the scheduler's reason still shows it.
    let is_unseen = episode
        .all(Fact::Scheduled)
        .chain(episode.all(Fact::Unclean))
        .all(|it| !it.text.contains("no longer"));
    (was_alone && is_unseen).then(|| Proof::new(CauseKind::FenceLoop, [fenced, start, request]).detail(host))
}

/// Returns the first line between two others in which the cluster software starts on a node.
fn start_of<'a>(
    node: &str,
    after: &LogEvent,
    before: &LogEvent,
    history: &'a LogHistory,
) -> Option<&'a LogEvent> {
    let between = history.events.get(after.index..before.index)?;
    between.iter().find(|event| event.fact == Fact::Started && event.is_from(node))
}
