//! What requests would do at a real web server.

use std::sync::Arc;

use fencelab_wire::http::{Request, Requests};

use crate::protocol::console::described::{Console, Trigger};
use crate::protocol::console::screen::intent;
use crate::screen::{Intent, Screen, Screened};
use crate::spec::PlantSpec;

/// Returns a screen that asks `intent` about each request.
pub(crate) fn of(intent: impl Fn(&Request) -> Intent + Send + Sync + 'static) -> Box<dyn Screen> {
    Box::new(Messages { requests: Requests::default(), intent: Arc::new(intent) })
}

#[derive(Clone)]
struct Messages {
    requests: Requests,
    intent: Arc<dyn Fn(&Request) -> Intent + Send + Sync>,
}

impl Screen for Messages {
    fn requests(&mut self, bytes: &[u8]) -> Vec<Screened> {
        self.requests.hear(bytes);
        let mut all = Vec::new();
        while let Some(next) = self.requests.take().transpose() {
            let Ok(mut request) = next else {
                all.push(Screened {
                    bytes: Vec::new(),
                    name: "a malformed request".to_owned(),
                    intent: Intent::Unknown,
                });
                break;
            };
            // The request is written anew, so that the device cannot see other borders than we did.
            request.headers.remove("transfer-encoding");
            let path = request.target.split('?').next().unwrap_or_default();
            let is_disguised = path.to_lowercase().replace("%2e", ".").contains("..")
                || request.headers.iter().any(|(name, _)| name.to_lowercase().contains("method"));
            let intent = if is_disguised { Intent::Unknown } else { (self.intent)(&request) };
            all.push(Screened { bytes: request.bytes(), name: format!("{} {path}", request.method), intent });
        }
        all
    }

    fn copy(&self) -> Box<dyn Screen> {
        Box::new(self.clone())
    }
}

/// Returns the intent of a request to a device with `[face.http]`. One request may hold several calls, so every pattern that matches
/// counts, and an order that also matches without its plug is unknown.
pub(super) fn described(console: &Console, plant: &PlantSpec, request: &Request) -> Intent {
    let line = super::service::line(request);
    let index = |name: &str| console.index_of(name, plant.plugs.iter().map(|(name, _)| name.as_str()));
    let intents = console.modes.iter().flat_map(|mode| &mode.commands).filter_map(|command| {
        let Trigger::Line(pattern) = &command.on else { return None };
        let plug = pattern.captures(&line)?.name("plug");
        let without = plug.map(|plug| format!("{}\"/ <{}", &line[..plug.start()], &line[plug.end()..]));
        if command.orders.is_some() && without.is_some_and(|line| pattern.is_match(&line)) {
            return Some(Intent::Unknown);
        }
        Some(intent(console, plant, command, plug.map(|plug| index(plug.as_str())).as_slice()))
    });
    intents.reduce(Intent::and).unwrap_or(Intent::Unknown)
}
