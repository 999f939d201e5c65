//! Classifies what requests would do at a real web server, for the guard.

use std::sync::Arc;

use fencelab_wire::http::{Request, RequestParser};

use super::single_call::{is_plain_form, is_single};
use crate::classifier::{ClassifiedRequest, RequestClassifier, RequestIntent};
use crate::interpreter::described::{CommandTrigger, ConsoleCommand, InterpreterSpec};
use crate::spec::PlantSpec;

/// The fields that cannot change which resource a request is for, what is done to it, or how its content is read.
const KNOWN_FIELDS: &str = "accept accept-charset accept-encoding accept-language all-content cache-control connection \
                            content-length content-type cookie date expect filter host if-match if-modified-since \
                            if-none-match keep-alive odata-maxversion odata-version origin pragma prefer referer \
                            soapaction te user-agent version x-requested-with";
/// Each maker has its own name for the field that shows a login. It has one of these words.
const LOGIN_WORDS: [&str; 6] = ["auth", "token", "session", "csrf", "xsrf", "api-key"];

/// Returns a classifier that calls `intent` for each request.
pub(crate) fn new_classifier(
    intent: impl Fn(&Request) -> RequestIntent + Send + Sync + 'static,
) -> Box<dyn RequestClassifier> {
    Box::new(HttpClassifier {
        requests: RequestParser::default(),
        intent: Arc::new(intent),
        description: None,
    })
}

/// Returns the classifier of a device with `[face.http]`.
pub(super) fn described_classifier(
    console: &Arc<InterpreterSpec>,
    plant: &PlantSpec,
) -> Box<dyn RequestClassifier> {
    let console = Arc::clone(console);
    let plant = Arc::new(plant.clone());
    let description = Some((Arc::clone(&console), Arc::clone(&plant)));
    let intent = Arc::new(move |request: &Request| described_intent(&console, &plant, request));
    Box::new(HttpClassifier { requests: RequestParser::default(), intent, description })
}

/// The classifier of one HTTP connection.
#[derive(Clone)]
struct HttpClassifier {
    requests: RequestParser,
    intent: Arc<dyn Fn(&Request) -> RequestIntent + Send + Sync>,
    description: Option<(Arc<InterpreterSpec>, Arc<PlantSpec>)>,
}

impl RequestClassifier for HttpClassifier {
    fn requests(&mut self, bytes: &[u8]) -> Vec<ClassifiedRequest> {
        self.requests.feed(bytes);
        let mut all = Vec::new();
        while let Some(next) = self.requests.take().transpose() {
            let Ok(mut request) = next else {
                all.push(ClassifiedRequest::new(
                    Vec::new(),
                    "a malformed request".to_owned(),
                    RequestIntent::Unknown,
                ));
                break;
            };
            // The request is encoded again, so that the device cannot see other message boundaries than the
            // guard did.
            request.headers.remove("transfer-encoding");
            let path = request.target.split('?').next().unwrap_or_default();
            let mut name = format!("{} {path}", request.method);
            let unknown_field =
                request.headers.iter().map(|(name, _)| name).find(|name| !is_known_field(name));
            name.extend(unknown_field.map(|field| format!(" with the field {field}")));
            let is_plain = unknown_field.is_none() && is_plain_target(&request.target);
            let intent = if is_plain { (self.intent)(&request) } else { RequestIntent::Unknown };
            let aliases = self.description.as_ref().map_or_else(Vec::new, |(console, plant)| {
                console.aliases(plant, &super::service::line(&request))
            });
            all.push(ClassifiedRequest {
                aliases,
                ..ClassifiedRequest::new(request.to_bytes(), name, intent)
            });
        }
        all
    }

    fn copy(&self) -> Box<dyn RequestClassifier> {
        Box::new(self.clone())
    }

    fn is_http(&self) -> bool {
        true
    }
}

fn is_known_field(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    KNOWN_FIELDS.split(' ').any(|known| known == name) || LOGIN_WORDS.iter().any(|word| name.contains(word))
}

/// Returns whether every server reads this target as we do: it is a path whose segments stay the same when it is decoded and
/// normalized, with a plain query.
fn is_plain_target(target: &str) -> bool {
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~!$&'()*+,=:@".contains(&byte);
    let is_plain_escape = |rest: &str| {
        let byte = rest.as_bytes().get(..2).and_then(fencelab_base::hex::decode_byte);
        byte.is_some_and(|byte| b" #!$&'()*+,=:@".contains(&byte) || !byte.is_ascii())
    };
    path.starts_with('/')
        && path.bytes().all(|byte| is_plain(byte) || b"/%".contains(&byte))
        && path.split('%').skip(1).all(is_plain_escape)
        && path.split('/').all(|segment| segment != "." && segment != "..")
        && is_plain_form(query)
}

/// Returns the intent of a request to a device with `[face.http]`. Every pattern that matches counts. A request with several calls
/// is unknown, and so is an order that also matches without its plug.
fn described_intent(console: &InterpreterSpec, plant: &PlantSpec, request: &Request) -> RequestIntent {
    let line = super::service::line(request);
    let index = |name: &str| console.find_plug(name, plant.plugs.iter().map(|(name, _)| name.as_str()));
    let intents = console.modes.iter().flat_map(|mode| &mode.commands).filter_map(|command| {
        let CommandTrigger::Line(pattern) = &command.on else { return None };
        let plug = pattern.captures(&line)?.name("plug");
        let without = plug.map(|plug| format!("{}\"/ <{}", &line[..plug.start()], &line[plug.end()..]));
        let matches = |content: &[u8]| {
            pattern.is_match(&super::service::line(&Request { body: content.to_vec(), ..request.clone() }))
        };
        if command.orders.is_some() && without.is_some_and(|line| pattern.is_match(&line))
            || !is_single(&request.body, command.orders.is_some(), matches)
        {
            return Some(RequestIntent::Unknown);
        }
        Some(intent(console, plant, command, plug.map(|plug| index(plug.as_str())).as_slice()))
    });
    intents.reduce(RequestIntent::and).unwrap_or(RequestIntent::Unknown)
}

/// Returns what a request of a protocol without modes does to the plugs that it may be about.
fn intent(
    console: &InterpreterSpec,
    plant: &PlantSpec,
    command: &ConsoleCommand,
    plugs: &[Option<usize>],
) -> RequestIntent {
    if command.orders.is_none() && console.has_switching_rule(command) {
        return RequestIntent::Unknown;
    }
    let all: Vec<_> = (0..plant.plugs.len()).map(Some).collect();
    let plugs = if command.all || plugs.is_empty() { &all } else { plugs };
    plugs
        .iter()
        .map(|plug| RequestIntent::for_plug(console.request_kind(command), *plug))
        .reduce(RequestIntent::and)
        .unwrap_or(RequestIntent::Unknown)
}
