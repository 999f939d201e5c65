use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use fencelab_link::StreamTransport;
use fencelab_link::memory::{MemoryWorld, Peer};
use fencelab_wire::http::{Request, RequestParser, Response};
use serde_json::json;

use super::*;
use crate::import::mockup;

const PASSWORD: &str = "Walnut-77";
const TOKEN: &str = "f00d4242cafe1717";

/// A service that answers each target with fixed bytes. Empty bytes close the connection.
#[derive(Default)]
struct ScriptedService {
    answers: BTreeMap<String, Vec<Vec<u8>>>,
    heard: Vec<(Duration, Request)>,
    due: Vec<(SocketAddr, Vec<u8>)>,
}

impl Peer for ScriptedService {
    fn deliver(&mut self, now: Duration, from: SocketAddr, bytes: &[u8]) {
        let mut parser = RequestParser::default();
        parser.feed(bytes);
        let Some(request) = parser.take().unwrap() else { return };
        let pieces =
            self.answers.get(&request.target).cloned().unwrap_or(vec![Response::new(404).to_bytes(false)]);
        self.due.extend(pieces.into_iter().map(|piece| (from, piece)));
        self.heard.push((now, request));
    }

    fn next(&self) -> Option<Duration> {
        self.heard.last().filter(|_| !self.due.is_empty()).map(|(at, _)| *at)
    }

    fn take(&mut self, _: Duration) -> Vec<(SocketAddr, Vec<u8>)> {
        std::mem::take(&mut self.due)
    }

    fn connect(&mut self, _: Duration, _: SocketAddr, _: &StreamTransport) -> bool {
        true
    }
}

fn links(uris: &[&str]) -> Value {
    json!({"Members": uris.iter().map(|uri| json!({"@odata.id": uri})).collect::<Vec<_>>()})
}

impl ScriptedService {
    /// Returns a service whose collection of systems has these members.
    fn new(members: &[&str]) -> Self {
        let root = json!({"@odata.id": ROOT, "Systems": {"@odata.id": "/redfish/v1/Systems"}});
        Self::default().with("", root).with("Systems", links(members))
    }

    fn with(self, target: &str, resource: Value) -> Self {
        self.answering(target, Response { body: resource.to_string().into_bytes(), ..Response::new(200) })
    }

    fn answering(self, target: &str, response: Response) -> Self {
        self.sending(target, vec![response.to_bytes(false)])
    }

    fn sending(mut self, target: &str, pieces: Vec<Vec<u8>>) -> Self {
        self.answers.insert(format!("{ROOT}/{target}"), pieces);
        self
    }

    /// Crawls it, with an interrupt when so many resources are read.
    fn crawl(
        self,
        uses_session: bool,
        stop_at: usize,
    ) -> (Result<CrawledService, CrawlError>, Vec<(Duration, Request)>) {
        let service = Rc::new(RefCell::new(self));
        let mut world = MemoryWorld::new(1);
        world.route("bmc", 443, service.clone());
        let settings = CrawlSettings {
            authorities: None,
            target: LinkTarget::new("bmc", 443),
            address: None,
            is_tls: true,
            login: Some(("root".to_owned(), PASSWORD.into())),
            uses_session,
            secrets: SecretScan::new().with("password", PASSWORD.as_bytes()),
        };
        let stop = AtomicBool::new(false);
        let result = live(&settings, &mut world, &stop, &mut |progress| {
            stop.store(progress.read == stop_at, Ordering::Relaxed)
        });
        (result, std::mem::take(&mut service.borrow_mut().heard))
    }
}

fn request_lines(heard: &[(Duration, Request)]) -> Vec<String> {
    heard
        .iter()
        .map(|(_, request)| format!("{} {}", request.method, request.target.replace(ROOT, "")))
        .collect()
}

#[test]
fn pages_and_redirects_are_followed_and_the_result_imports() {
    let mut first = links(&["https://bmc/redfish/v1/Systems/a b"]);
    first[NEXT_PAGE] = "/redfish/v1/Systems?$skip=1".into();
    let system = json!({"Note": PASSWORD, "CommunityString": "Hazelnut", "Log": {"@odata.id": "/redfish/v1/Log/Entries"}});
    let (crawled, heard) = ScriptedService::new(&[])
        .with("Systems", first)
        .with("Systems?$skip=1", links(&["/redfish/v1/Systems/c"]))
        .answering(
            "Systems/a%20b",
            Response::new(308).with_header("Location", "https://bmc:443/redfish/v1/Systems/a%20b/"),
        )
        .sending("Systems/a%20b/", vec![format!("HTTP/1.0 200 OK\r\n\r\n{system}").into_bytes(), Vec::new()])
        .with("Systems/c", json!({"Id": "c"}))
        .crawl(false, 0);
    let expected = [
        "GET /",
        "GET /Systems",
        "GET /Systems?$skip=1",
        "GET /Systems/a%20b",
        "GET /Systems/a%20b/",
        "GET /Systems/c",
    ];
    assert_eq!(request_lines(&heard), expected);
    let crawled = crawled.unwrap();
    assert_eq!(
        crawled.resources["/redfish/v1/Systems"],
        links(&["/redfish/v1/Systems/a b", "/redfish/v1/Systems/c"])
    );
    let text = format!("{crawled:?}");
    assert!(!text.contains("nut") && text.contains("left out (1): /redfish/v1/Log/Entries"), "{text}");
    let folder = tempfile::tempdir().unwrap();
    let mockup = folder.path().join("new/bmc");
    CrawlFolder::prepare(&mockup).unwrap().write(&crawled.resources).unwrap();
    let rescued =
        tempfile::TempPath::try_from_path(CrawlFolder::rescue(&crawled.resources).unwrap()).unwrap();
    for path in [mockup.as_path(), &rescued] {
        assert_eq!(mockup::read(path, &SecretScan::new()).unwrap().resources, crawled.resources);
    }
}

#[test]
fn nothing_leads_out_of_the_service_or_the_folder() {
    let long = format!("/redfish/v1/{}", "x".repeat(256));
    let mut members = vec![
        "https://other/redfish/v1/Systems/1",
        "https://bmc:8443/redfish/v1/Systems/1",
        "//other/redfish/v1/Systems/1",
        "/cgi/reset",
        "/redfish/v1/../../x",
        "/redfish/v1/%2e%2E/x",
        "/redfish/v1/a\r\nX: y",
        "/redfish/v1/index.json",
        &long,
    ];
    let count = members.len();
    members.push("/redfish/v1/moved");
    let moved = Response::new(302).with_header("Location", "https://other/redfish/v1/Systems");
    let (crawled, heard) = ScriptedService::new(&members).answering("moved", moved).crawl(false, 0);
    assert_eq!(request_lines(&heard), ["GET /", "GET /Systems", "GET /moved"]);
    let warnings = crawled.unwrap().warnings.join("; ");
    assert!(
        warnings.contains(&format!("not followed ({count})"))
            && warnings.contains("moved (the link points outside"),
        "{warnings}"
    );
}

#[test]
fn a_wrong_password_is_tried_once() {
    let root = json!({"Systems": {"@odata.id": "/redfish/v1/Systems"}, "Chassis": {"@odata.id": "/redfish/v1/Chassis"}});
    let (crawled, heard) =
        ScriptedService::default().with("", root).answering("Systems", Response::new(401)).crawl(false, 0);
    assert!(matches!(crawled, Err(CrawlError::Denied(_))));
    assert_eq!(request_lines(&heard), ["GET /", "GET /Systems"]);
}

#[test]
fn an_interrupted_crawl_keeps_what_it_has_and_logs_out() {
    for (location, last) in [
        ("SessionService/Sessions/7", "DELETE /SessionService/Sessions/7"),
        ("AccountService/Accounts/7", "GET /Systems"),
    ] {
        let opened = Response::new(201)
            .with_header("X-Auth-Token", TOKEN)
            .with_header("Location", format!("{ROOT}/{location}"));
        let (crawled, heard) = ScriptedService::new(&["/redfish/v1/Systems/1"])
            .answering("SessionService/Sessions", opened)
            .answering(location, Response::new(204))
            .crawl(true, 2);
        let lines = request_lines(&heard);
        assert_eq!(lines[..3], ["GET /", "POST /SessionService/Sessions", "GET /Systems"]);
        assert_eq!(lines.last().unwrap(), last);
        assert_eq!(heard[2].1.headers.get("x-auth-token"), Some(TOKEN));
        let crawled = crawled.unwrap();
        assert_eq!((crawled.end, crawled.resources.len()), (CrawlEnd::Interrupted, 2));
        assert_eq!(crawled.warnings.join("").contains("stays open"), last.starts_with("GET"));
    }
}

#[test]
fn a_device_that_is_busy_or_silent_is_left_alone() {
    let members = ["/redfish/v1/a", "/redfish/v1/b", "/redfish/v1/c", "/redfish/v1/d"];
    let (crawled, heard) = ScriptedService::new(&members)
        .answering("a", Response::new(503).with_header("Retry-After", "7"))
        .sending("b", Vec::new())
        .sending("c", vec![Vec::new()])
        .crawl(false, 0);
    assert!(heard[3].0 - heard[2].0 >= Duration::from_secs(7));
    assert_eq!(request_lines(&heard).last().unwrap(), "GET /c");
    let crawled = crawled.unwrap();
    assert_eq!(
        (crawled.end, crawled.resources.len()),
        (CrawlEnd::Failed("the device closed the connection".to_owned()), 2)
    );
}

#[test]
fn a_resource_with_an_invalid_byte_is_left_out_and_named() {
    let body = b"{\"Id\":\"1\",\n\"Name\":\"K\xf6ln\"}".to_vec();
    let service = ScriptedService::new(&["/redfish/v1/Systems/1"])
        .answering("Systems/1", Response { body, ..Response::new(200) });

    let warnings = service.crawl(false, 0).0.unwrap().warnings.join("\n");

    let cause = "left out (1): /redfish/v1/Systems/1 (line 2 has a byte that is not valid UTF-8)";
    assert!(warnings.contains(cause), "{warnings}");
}

#[test]
fn pages_in_a_circle_end() {
    let mut page = links(&[]);
    page[NEXT_PAGE] = "/redfish/v1/Systems".into();
    let (crawled, heard) = ScriptedService::new(&[]).with("Systems", page).crawl(false, 0);
    assert_eq!(heard.len(), 3);
    assert!(crawled.unwrap().warnings.join("").contains("not all pages"));
}

#[test]
fn only_a_whole_crawl_replaces_an_earlier_one() {
    let folder = tempfile::tempdir().unwrap();
    let write = |addresses: &[&str]| {
        let resources = addresses.iter().map(|address| (format!("{ROOT}/{address}"), json!({}))).collect();
        CrawlFolder::prepare(folder.path()).unwrap().write(&resources)
    };
    let has = |name: &str| folder.path().join("redfish/v1").join(name).exists();
    std::fs::write(folder.path().join("notes"), "mine").unwrap();
    write(&["a"]).unwrap();
    write(&["b", "c/../../../../d"]).unwrap_err();
    assert!(has("a") && !has("b"));
    write(&["b"]).unwrap();
    assert!(!has("a") && has("b"));
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 2);
}
