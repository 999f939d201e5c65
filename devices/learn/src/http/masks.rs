//! Masks the secrets that only a dialogue reveals.

use std::collections::BTreeSet;

use fencelab_devices::protocol::http::proofs::mask_proofs;
pub(super) use fencelab_player::http::masks::{MaskedValue, TOKEN_DIGITS, in_request, in_response};
use fencelab_transcript::redact::PLACEHOLDER;

use super::MarkedRecording;
use super::document::Document;
use super::exchange::{ParsedExchange, change_request, change_texts, replace};
use super::plugs::{SESSION_LENGTH, content};
use super::rule::has_password;
use crate::dialogue::words;

/// Masks the signatures, and the tokens that the recorder could not know by their names.
pub(super) fn complete(recordings: &mut [MarkedRecording]) {
    let given: Vec<BTreeSet<String>> =
        recordings.iter().map(|marked| returned_values(&marked.recording.exchanges)).collect();
    let has_several_logins = given.iter().filter(|values| !values.is_empty()).count() > 1;

    for (marked, values) in recordings.iter_mut().zip(&given) {
        // A value that another login has got too is an id or an address.
        let tokens = values.iter().filter(|value| {
            has_several_logins && given.iter().filter(|other| other.contains(*value)).count() == 1
        });
        for token in tokens {
            for exchange in &mut marked.recording.exchanges {
                change_request(&mut exchange.request, |text| replace(text, token, PLACEHOLDER));
                change_texts(&mut exchange.response, |text| replace(text, token, PLACEHOLDER));
            }
        }
        for exchange in &mut marked.recording.exchanges {
            change_request(&mut exchange.request, mask_proofs);
        }
    }
}

/// Returns the values that the answer to a password has given, and that the next request has in its place.
fn returned_values(exchanges: &[ParsedExchange]) -> BTreeSet<String> {
    let mut returned = BTreeSet::new();
    for pair in exchanges.windows(2) {
        if !has_password(&pair[0].request) || has_password(&pair[1].request) {
            continue;
        }
        let [login, next] =
            [0, 1].map(|at| String::from_utf8_lossy(&pair[at].request.to_bytes()).into_owned());
        let answer = content(&pair[0]);
        let mut values: Vec<&str> = match Document::parse(answer) {
            Some(document) => {
                let single = document.values.iter().filter(|value| !value.path.contains('['));
                single.map(|value| value.text).collect()
            }
            None => words::split(answer).iter().map(|word| word.text).collect(),
        };

        values.retain(|value| {
            value.len() >= SESSION_LENGTH && words::is_distinctive(value) && !value.contains('*')
        });
        values.retain(|value| next.contains(value) && !login.contains(value));
        returned.extend(values.into_iter().map(str::to_owned));
    }
    returned
}
