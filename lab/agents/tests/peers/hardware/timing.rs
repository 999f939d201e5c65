//! `bench agent` with one of ClusterLabs' agents.

use crate::fixture::Fixture;

#[test]
fn the_request_that_ilo4_never_answers_is_counted() {
    let line =
        "bench agent fence_ilo4 --against builtin:fence_ilo4 --device hpe/ilo4 --action status --rounds 1";
    Fixture::new().expect(line, 1, "worse: fence_ilo4 on hpe/ilo4: unanswered: ");
}
