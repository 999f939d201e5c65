//! The routes of the control interface.

use std::convert::Infallible;
use std::sync::Arc;

use fencelab_devices::Fault;
use fencelab_devices::Power;
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::header::{ACCEPT, HOST, ORIGIN};
use hyper::{Method, Request, StatusCode};
use serde_json::{Value, json};

use super::response::{self, HttpResponse, RequestError};
use super::{ControlAddress, ControlState, EmulatedDevice, REQUEST_TIMEOUT, device_json};

/// The size limit for a request's body. The longest sensible one is a list of fault expressions.
const BODY_LIMIT: usize = 64 * 1024;

/// Handles one request. Even a malformed request gets a response.
pub(super) async fn handle_request(
    request: Request<Incoming>,
    address: Arc<ControlAddress>,
    state: Arc<ControlState>,
) -> Result<HttpResponse, Infallible> {
    let accepted = request.headers().get(ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let wants_page = request.uri().path() == "/" && accepted.contains("text/html");
    Ok(match route(request, &address, &state).await {
        Ok(_) if wants_page => response::page(state.page()),
        result => response::from_result(result),
    })
}

async fn route(
    request: Request<Incoming>,
    address: &ControlAddress,
    state: &ControlState,
) -> Result<Value, RequestError> {
    let devices = &state.devices;
    let path = request.uri().path().to_owned();
    if request.headers().contains_key(ORIGIN) {
        // Only browsers send `Origin`, so this keeps out web pages and lets in programs.
        let hint = "ask from a program, such as curl, not from a page in a browser";
        return Err(RequestError::new(
            StatusCode::FORBIDDEN,
            "requests of web pages are refused",
            path,
            hint,
        ));
    }
    if let Some(host) = request.headers().get(HOST)
        && !host.to_str().is_ok_and(|host| address.accepts_host(host))
    {
        let what = format!("{host:?} is no name of this control interface");
        let hint = "ask by address or as localhost, or start it with that name: --control NAME:PORT";
        return Err(RequestError::new(StatusCode::MISDIRECTED_REQUEST, what, path, hint));
    }
    let method = request.method().clone();
    let body = read_body(request, &path).await?;
    let parts: Vec<String> = path.split('/').filter(|part| !part.is_empty()).map(percent_decode).collect();
    let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
    let target = RouteRequest { path: &path, method: &method };
    match *parts.as_slice() {
        [] => target.require_method(&[Method::GET]).map(|()| index(devices)),
        ["nodes"] => target.require_method(&[Method::GET]).map(|()| json!(state.nodes())),
        ["devices"] => {
            target.require_method(&[Method::GET])?;
            Ok(devices
                .iter()
                .enumerate()
                .map(|(number, device)| device_json::device(number, device))
                .collect())
        }
        ["devices", number, ref rest @ ..] => {
            let (number, device) = target.device(devices, number)?;
            target.handle_device(number, device, rest, &body)
        }
        _ => Err(target.not_found()),
    }
}

async fn read_body(request: Request<Incoming>, path: &str) -> Result<Vec<u8>, RequestError> {
    let body = Limited::new(request.into_body(), BODY_LIMIT).collect();
    let Ok(body) = tokio::time::timeout(REQUEST_TIMEOUT, body).await else {
        let hint = "send as many bytes as Content-Length says";
        return Err(RequestError::new(
            StatusCode::REQUEST_TIMEOUT,
            "the rest of the body does not come",
            path,
            hint,
        ));
    };
    body.map(|body| body.to_bytes().to_vec()).map_err(|error| {
        let what = format!("the body can't be read: {error}");
        RequestError::new(
            StatusCode::PAYLOAD_TOO_LARGE,
            what,
            path,
            format!("send at most {BODY_LIMIT} bytes of JSON"),
        )
    })
}

fn index(devices: &[EmulatedDevice]) -> Value {
    json!({
        "fencelab": env!("CARGO_PKG_VERSION"),
        "devices": devices.len(),
        "paths": [
            "GET /devices", "GET /devices/{n}", "GET /devices/{n}/timeline", "GET /devices/{n}/requests",
            "GET /devices/{n}/plugs", "PUT /devices/{n}/plugs/{plug}",
            "GET /devices/{n}/faults", "PUT /devices/{n}/faults", "DELETE /devices/{n}/faults", "GET /nodes",
        ],
    })
}

/// The method and the path of a request, which its handlers and their errors need.
struct RouteRequest<'a> {
    path: &'a str,
    method: &'a Method,
}

impl RouteRequest<'_> {
    /// Refuses the request unless it has one of these methods.
    fn require_method(&self, methods: &[Method]) -> Result<(), RequestError> {
        if methods.contains(self.method) {
            return Ok(());
        }
        let allow = match methods {
            [Method::GET] => "GET",
            [Method::PUT] => "PUT",
            _ => "GET, PUT, DELETE",
        };
        let what = format!("{} is not known here", self.method);
        let refusal =
            RequestError::new(StatusCode::METHOD_NOT_ALLOWED, what, self.path, format!("use {allow}"));
        Err(RequestError { allow: Some(allow), ..refusal })
    }

    fn not_found(&self) -> RequestError {
        RequestError::new(StatusCode::NOT_FOUND, "there is no such path", self.path, "GET / lists the paths")
    }

    fn bad_request(&self, what: impl Into<String>, hint: impl Into<String>) -> RequestError {
        RequestError::new(StatusCode::BAD_REQUEST, what, self.path, hint)
    }

    fn device<'a>(
        &self,
        devices: &'a [EmulatedDevice],
        number: &str,
    ) -> Result<(usize, &'a EmulatedDevice), RequestError> {
        let found = number.parse().ok().and_then(|number: usize| Some((number, devices.get(number)?)));
        found.ok_or_else(|| {
            let hint = format!("devices are numbered from 0 to {}", devices.len().saturating_sub(1));
            RequestError::new(StatusCode::NOT_FOUND, format!("there is no device {number}"), self.path, hint)
        })
    }

    /// Handles the paths below `/devices/{n}`.
    fn handle_device(
        &self,
        number: usize,
        emulated: &EmulatedDevice,
        rest: &[&str],
        body: &[u8],
    ) -> Result<Value, RequestError> {
        let shared = &emulated.shared;
        match *rest {
            [] => self.require_method(&[Method::GET]).map(|()| device_json::device(number, emulated)),
            ["timeline"] => self
                .require_method(&[Method::GET])
                .map(|()| shared.with(|device, now| device_json::timeline(device, now))),
            ["requests"] => {
                self.require_method(&[Method::GET])?;
                Ok(shared.with(|device, now| device_json::requests(emulated, device, now)))
            }
            ["plugs"] => self
                .require_method(&[Method::GET])
                .map(|()| shared.with(|device, now| device_json::plugs(device, now))),
            ["plugs", plug] => {
                self.require_method(&[Method::PUT])?;
                let power = self.power(body)?;
                let known = shared.with(|device, now| device.plant_mut().set(now, plug, power));
                if !known {
                    let hint = "GET /devices/{n}/plugs lists the plugs";
                    return Err(RequestError::new(
                        StatusCode::NOT_FOUND,
                        format!("there is no plug `{plug}`"),
                        self.path,
                        hint,
                    ));
                }
                Ok(device_json::device(number, emulated))
            }
            ["faults"] => {
                self.require_method(&[Method::GET, Method::PUT, Method::DELETE])?;
                if *self.method == Method::PUT {
                    let faults = self.faults(body)?;
                    emulated.note_faults(&faults);
                    shared.with(|device, _| device.set_faults(faults));
                } else if *self.method == Method::DELETE {
                    shared.with(|device, _| device.clear_faults());
                }
                Ok(shared.with(|device, _| device_json::faults(device)))
            }
            _ => Err(self.not_found()),
        }
    }

    fn json(&self, body: &[u8], hint: &str) -> Result<Value, RequestError> {
        serde_json::from_slice(body)
            .map_err(|error| self.bad_request(format!("the body is not JSON: {error}"), hint))
    }

    fn power(&self, body: &[u8]) -> Result<Power, RequestError> {
        const HINT: &str = r#"send {"power":"on"} or {"power":"off"}"#;
        match self.json(body, HINT)?.get("power").and_then(Value::as_str) {
            Some("on") => Ok(Power::On),
            Some("off") => Ok(Power::Off),
            _ => Err(self.bad_request("the body names no power", HINT)),
        }
    }

    fn faults(&self, body: &[u8]) -> Result<Vec<Fault>, RequestError> {
        const HINT: &str =
            r#"send a list of fault expressions, such as ["drop@from-device,status", "done-late(3s)@off"]"#;
        let value = self.json(body, HINT)?;
        let list = value.as_array().ok_or_else(|| self.bad_request("the body is not a list", HINT))?;
        let mut faults = Vec::new();
        for (index, item) in list.iter().enumerate() {
            let text =
                item.as_str().ok_or_else(|| self.bad_request(format!("item {index} is not a text"), HINT))?;
            let parsed = Fault::parse_all(text)
                .map_err(|error| self.bad_request(format!("item {index}: {error}"), HINT))?;
            faults.extend(parsed);
        }
        Ok(faults)
    }
}

/// Decodes the percent escapes in a segment of a path. Anything that is not a valid escape stays as it is.
fn percent_decode(part: &str) -> String {
    percent_encoding::percent_decode_str(part).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_with_blanks_fit_into_a_path() {
        assert_eq!(percent_decode("Outlet%201"), "Outlet 1");
        assert_eq!(percent_decode("50%"), "50%");
        assert_eq!(percent_decode("%zz%2"), "%zz%2");
    }
}
