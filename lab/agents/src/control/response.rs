//! The responses of the control interface. All are JSON, except for the live page. An error says what is
//! wrong, where, and how to fix it.

use http_body_util::Full;
use hyper::body::Bytes;
use hyper::header::{ALLOW, CONTENT_TYPE};
use hyper::{Response, StatusCode};
use serde_json::{Value, json};

/// An HTTP response with its whole body.
pub(super) type HttpResponse = Response<Full<Bytes>>;

/// The error for a request that cannot be served.
#[derive(Debug)]
pub(super) struct RequestError {
    pub(super) status: StatusCode,
    /// What is wrong.
    pub(super) what: String,
    /// The path, or the part of the body.
    pub(super) place: String,
    /// How to fix it. Its name in the JSON is `mend`.
    pub(super) hint: String,
    /// The methods that the path accepts, if the request used another one.
    pub(super) allow: Option<&'static str>,
}

impl RequestError {
    pub(super) fn new(
        status: StatusCode,
        what: impl Into<String>,
        place: impl Into<String>,
        hint: impl Into<String>,
    ) -> Self {
        Self { status, what: what.into(), place: place.into(), hint: hint.into(), allow: None }
    }
}

/// Returns the JSON response for a value or an error.
pub(super) fn from_result(result: Result<Value, RequestError>) -> HttpResponse {
    match result {
        Ok(value) => response(StatusCode::OK, &value),
        Err(refusal) => {
            let error =
                json!({"error": {"what": refusal.what, "where": refusal.place, "mend": refusal.hint}});
            let mut response = response(refusal.status, &error);
            if let Some(allow) = refusal.allow {
                response.headers_mut().insert(ALLOW, hyper::header::HeaderValue::from_static(allow));
            }
            response
        }
    }
}

pub(super) fn page(text: String) -> HttpResponse {
    let mut response = Response::new(Full::new(Bytes::from(text)));
    response
        .headers_mut()
        .insert(CONTENT_TYPE, hyper::header::HeaderValue::from_static("text/html; charset=utf-8"));
    response
}

fn response(status: StatusCode, value: &Value) -> HttpResponse {
    let mut response = Response::new(Full::new(Bytes::from(format!("{value}\n"))));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, hyper::header::HeaderValue::from_static("application/json"));
    response
}
