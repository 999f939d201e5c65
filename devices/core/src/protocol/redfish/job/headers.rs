//! The header fields of a recorded write without which a service may refuse it (DMTF DSP0266, 6.5 and 7.1).

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::http::Request;
use serde_json::Value;

use super::RedfishStep;
use crate::replay::job::JobStep;

/// How the header of a request falls short of the recorded one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HeaderLack {
    /// The status with which a strict service refuses the request.
    pub(crate) status: u16,
    pub(crate) words: &'static str,
}

/// Compares a request with the recorded write at an index.
pub(crate) fn find_lack(
    steps: &[JobStep<RedfishStep>],
    index: usize,
    request: &Request,
) -> Option<HeaderLack> {
    let write = &steps[index].exchange;
    let lack = |status, words| Some(HeaderLack { status, words });

    let is_json = |kind: &str| kind.to_ascii_lowercase().starts_with("application/json");
    let was_json = write.exchange.field("content-type").is_some_and(|kind| is_json(&kind));
    if was_json && !request.body.is_empty() && !request.headers.get("content-type").is_some_and(is_json) {
        return lack(415, "without the Content-Type of JSON");
    }

    let recorded = write.exchange.field("if-match")?;
    let Some(sent) = request.headers.get("if-match").filter(|sent| !sent.trim().is_empty()) else {
        return lack(428, "without If-Match");
    };
    let same_resource = steps.iter().filter(|step| step.exchange.resource() == write.resource());
    let mut tags = Vec::from_iter(same_resource.flat_map(|step| shown_tags(&step.exchange)));
    // Without a recorded tag, the client may have read one from the emulator.
    if tags.is_empty() {
        return None;
    }
    tags.extend([recorded, "*".to_owned()]);
    let is_known = |tag: &str| tags.iter().any(|it| bare(it) == bare(tag) || it.contains(PLACEHOLDER));
    if sent.split(',').any(is_known) { None } else { lack(412, "with an unknown tag in If-Match") }
}

fn shown_tags(step: &RedfishStep) -> Vec<String> {
    let Some(response) = step.exchange.response(None) else { return Vec::new() };
    let content: Value = serde_json::from_slice(&response.body).unwrap_or_default();
    [response.headers.get("etag"), content["@odata.etag"].as_str()]
        .into_iter()
        .flatten()
        .map(str::to_owned)
        .collect()
}

/// Clients differ in whether they keep the quotes and the mark of a weak tag.
fn bare(tag: &str) -> &str {
    tag.trim().trim_start_matches("W/").trim_matches('"')
}
