//! Reduces HTTP recordings to the requests and answers of a table.

use std::collections::BTreeMap;

use fencelab_wire::http::Request;
use serde_json::Value;

use super::exchange::{OWN_HOST, ParsedExchange};
use super::response::ResponseWriter;
use super::rule::{CALL_GROUP, RequestText, has_password};
use super::write::RecordedService;
use super::{MarkedRecording, masks};
use crate::device::NamedTranscript;
use crate::escape::escape_controls;
use crate::story::ActionGoal;
use crate::table::volatile::{self, SentTexts, VolatileWords};
use crate::table::{
    TableAnswer, TableCall, TableDialogue, TableExchange, TableFace, TableForm, TableRequest,
};

/// The text that stands for the id of a call of JSON-RPC in its answer.
const CALL: &str = "734003340";

pub(crate) fn read(transcripts: &[NamedTranscript], plug: &str) -> TableDialogue {
    let (recordings, _) = super::read(transcripts);
    let actions = Vec::from_iter(recordings.iter().flat_map(MarkedRecording::actions));
    let texts = actions.iter().map(|(act, exchanges)| SentTexts {
        is_status: act.goal == ActionGoal::Status,
        texts: exchanges.iter().map(request_line).collect(),
    });
    let volatile = VolatileWords::find(&Vec::from_iter(texts), plug);

    let mut requests = Vec::new();
    let mut rows = BTreeMap::new();
    let mut calls = Vec::new();
    for (act, recorded) in &actions {
        let mut exchanges = Vec::new();
        // A client may send each request without its login first. The table answers that one at once.
        for exchange in recorded.iter().filter(|exchange| exchange.response.status != 401) {
            let request = Request {
                target: volatile.in_request(&exchange.request.target),
                body: volatile.in_request(&String::from_utf8_lossy(&exchange.request.body)).into_bytes(),
                ..exchange.request.clone()
            };
            let keys = volatile::with_one_group(&RequestText::new(&request, &[], Some(plug)).keys(""));
            // The id of a call may be a time with a fraction.
            let keys = keys.replace(&format!(r"{CALL_GROUP}\d+"), &format!(r"{CALL_GROUP}[\d.]+"));

            let content = String::from_utf8_lossy(&exchange.response.body);
            let text = if keys.contains(CALL_GROUP) {
                with_call_id(&content, &exchange.request)
            } else {
                volatile.in_answer(&request_line(exchange), &content)
            };
            let row = *rows.entry(keys.clone()).or_insert_with(|| {
                requests.push(describe(exchange, &keys, volatile.in_request(&request_line(exchange))));
                requests.len() - 1
            });
            let answer =
                TableAnswer { status: Some(exchange.response.status), text, place: exchange.place.clone() };
            exchanges.push(TableExchange { row, at: exchange.at, answer, may_be_cut: false });
        }
        calls.push(TableCall { act: (*act).clone(), exchanges });
    }

    let mut sent = recordings.iter().flat_map(|marked| &marked.recording.exchanges).map(|it| &it.request);
    let has_login = sent.any(|request| has_password(request) || !masks::in_request(request).is_empty());
    TableDialogue { form: TableForm::Text(face(transcripts, has_login)), requests, calls }
}

fn face(transcripts: &[NamedTranscript], has_login: bool) -> TableFace {
    let login = if has_login { "login = { learnt = true, basic = true }\n" } else { "" };
    TableFace {
        name: "http",
        device_keys: if has_login { "unchecked-login = [\"user\", \"password\"]\n" } else { "" },
        keys: RecordedService::of(transcripts).keys() + login,
        modes: vec![String::new()],
        row_heading: "face.http.request",
        status_key: "status",
        has_guard: true,
        variables: vec![volatile::ECHO_VARIABLE, (CALL, "{{ call }}"), (OWN_HOST, "{{ request.host }}")],
        has_unchecked_login: has_login,
    }
}

fn request_line(exchange: &ParsedExchange) -> String {
    let Request { method, target, body, .. } = &exchange.request;
    format!("{method} {target} {}", String::from_utf8_lossy(body))
}

fn describe(exchange: &ParsedExchange, keys: &str, text: String) -> TableRequest {
    let Request { method, target, .. } = &exchange.request;
    let headers = ResponseWriter { knows_token: false }.headers(&exchange.response);
    TableRequest {
        mode: 0,
        text,
        answer_key: "say",
        keys: format!("{keys}open = true\nheaders = {headers}\n"),
        label: format!("{method} {}", escape_controls(target)),
        is_safe: method == "GET",
        confirmations: Vec::new(),
    }
}

/// Returns an answer of JSON-RPC with [`CALL`] for its id. Other members may have the same number, so each is tried.
fn with_call_id(answer: &str, request: &Request) -> String {
    let id_of = |json: &[u8]| serde_json::from_slice::<Value>(json).ok()?.get("id").map(Value::to_string);
    let Some(id) = id_of(&request.body) else { return answer.to_owned() };

    let mut changed =
        answer.match_indices(&id).map(|(at, _)| [&answer[..at], CALL, &answer[at + id.len()..]].concat());
    changed.find(|text| id_of(text.as_bytes()).as_deref() == Some(CALL)).unwrap_or_else(|| answer.to_owned())
}
