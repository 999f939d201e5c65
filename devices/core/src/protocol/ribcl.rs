//! RIBCL: XML inside TLS for iLO 1 and 2, and in `POST /ribcl` for later ones. Each tag is answered with a document of its own.
//!
//! A script looks like this. It is read tag by tag, and each tag counts as a request:
//!
//! ```text
//! <?xml version="1.0"?>
//! <RIBCL VERSION="2.0">
//! <LOGIN USER_LOGIN="lab" PASSWORD="…">
//! <SERVER_INFO MODE="write"><HOLD_PWR_BTN/></SERVER_INFO>
//! </LOGIN>
//! </RIBCL>
//! ```

mod facts;

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::http::{HttpParseError, Request, RequestParser, Response};
use fencelab_wire::ribcl::RibclTag;
use serde::Deserialize;

use crate::classifier::{RequestClassifier, RequestIntent};
use crate::face::FaceReply;
use crate::fault::{FaultSupport, RequestKind, WordEdge};
use crate::fixed::{
    FixedProtocol, RawFixedRule, RefusalReason, RequestTurn, StreamDecoder, StreamProtocol, classifier,
};
use crate::plant::{Power, PowerCommand};
use crate::protocol::ProtocolEntry;
use crate::protocol::http::escapes::from_xml;
use crate::spec::reader;
use crate::spec::{DeviceSpec, FaceTransport, PlantSpec};

pub(crate) const PROTOCOL: ProtocolEntry = ProtocolEntry {
    name: "ribcl",
    endpoints: &[RawRibclFace::PROTOCOL],
    faults: &FAULTS,
    read: |value| Ok(Box::new(reader::read::<RawRibclFace>(value)?)),
    replayed: None,
};

/// Faults are looked up by the name of an endpoint, so these must be the faults of a console inside TLS.
const FAULTS: FaultSupport = FaultSupport {
    datagram_order: false,
    split_word: true,
    one_session: true,
    other_object: true,
    other_type: false,
    other_id: false,
    malformed: false,
    restructure: true,
    errors: RefusalReason::ERRORS,
    errors_with_body: RefusalReason::ERRORS,
    denial: Some("denied"),
    outages: &[],
};

/// The size of the chunks of an iLO 3, which end inside tags.
const CHUNK_SIZE: usize = 0xe1;

/// The end of each document of an answer.
const ROOT_END: &str = "</RIBCL>\n";

/// The table `[face.ribcl]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
struct RawRibclFace {
    port: Option<u16>,
    processor: Option<String>,
    version: Option<String>,
    firmware_date: String,
    licence: String,
    product: Option<String>,
    queries: BTreeMap<String, String>,
    unsupported: Vec<String>,
    informs: bool,
    http: bool,
    hold_toggles: bool,
    closes_root: bool,
    stray_bytes: bool,
    literal_password: bool,
    declaration_alone: bool,
    rule: Vec<RawFixedRule>,
}

impl FixedProtocol for RawRibclFace {
    // Like a console, the endpoint is named after what carries it.
    const PROTOCOL: &str = "tls";
    const FAULTS: &FaultSupport = &FAULTS;
    const SOURCE: &str = "HP iLO scripting and command line guide, GET_HOST_POWER_STATUS";

    fn address(&self) -> (FaceTransport, u16) {
        (FaceTransport::Tls, self.port.unwrap_or(443))
    }

    fn client(&self) -> &str {
        "hpilo_cli -l {user} -p {password} -o {port} {host} get_host_power_status"
    }

    fn allows_in_password(&self, letter: char) -> bool {
        // Without entities, an attribute cannot hold these beside a double quote.
        letter.is_ascii() && !(self.literal_password && "'&<".contains(letter))
    }

    fn rules(&self) -> &[RawFixedRule] {
        &self.rule
    }

    fn classifier(self: &Arc<Self>, _: PlantSpec) -> Box<dyn RequestClassifier> {
        let ilo = Arc::clone(self);
        if ilo.http {
            return super::http::classifier::new_classifier(move |request| {
                let intents = tags(&request.body).map(|tag| ilo.intent(&tag));
                if request.target == "/ribcl" {
                    intents.fold(RequestIntent::Harmless(RequestKind::Other), RequestIntent::and)
                } else {
                    RequestIntent::Unknown
                }
            });
        }
        // Only tags may pass, so HTTP is never tried.
        let mut decoder = IloDecoder { ilo: Arc::clone(self), has_seen_tag: true };
        // The match is on the number of blanks at the start. They pass as a request without a name.
        classifier::new_classifier(move |input: &[u8]| match input.len() - input.trim_ascii_start().len() {
            // An iLO 2 also serves its web pages here.
            0 if *input.first()? != b'<' || input.starts_with(b"<!") => {
                Some((input.len(), "text outside a tag".to_owned(), RequestIntent::Unknown))
            }
            0 => decoder.decode(input).map(|(request, size)| match request {
                IloRequest::Tag(tag) => (size, tag.name.clone(), ilo.intent(&tag)),
                IloRequest::Http(_) => (size, "text outside a tag".to_owned(), RequestIntent::Unknown),
            }),
            blanks => Some((blanks, String::new(), RequestIntent::Harmless(RequestKind::Other))),
        })
    }

    fn begin(self: &Arc<Self>, device: &DeviceSpec) -> impl StreamProtocol + 'static {
        let firmware = device.firmware.clone().unwrap_or_else(|| "2.00".to_owned());
        RibclScript {
            ilo: Arc::clone(self),
            firmware,
            is_logged_in: false,
            may_write: false,
            has_locfg: false,
        }
    }
}

impl RawRibclFace {
    /// Returns what a tag asks of a server that has this power.
    fn op(&self, tag: &RibclTag, power: Power) -> RequestKind {
        let is_yes = |name| {
            tag.get(name).is_some_and(|value| {
                ["y", "yes", "on", "true", "t", "1"].contains(&value.to_lowercase().as_str())
            })
        };
        let toggle = |off| if power == Power::On { off } else { PowerCommand::On };
        RequestKind::Command(match tag.name.as_str() {
            "HOLD_PWR_BTN" if self.hold_toggles || is_yes("TOGGLE") => toggle(PowerCommand::Off),
            "HOLD_PWR_BTN" => PowerCommand::Off,
            "PRESS_PWR_BTN" => toggle(PowerCommand::SoftOff),
            "SET_HOST_POWER" if is_yes("HOST_POWER") => PowerCommand::On,
            "SET_HOST_POWER" => PowerCommand::SoftOff,
            "COLD_BOOT_SERVER" => PowerCommand::Cycle,
            "RESET_SERVER" | "WARM_BOOT_SERVER" => PowerCommand::Reset,
            "GET_HOST_POWER_STATUS" => return RequestKind::Status,
            "?XML" | "LOGIN" => return RequestKind::Session,
            _ => return RequestKind::Other,
        })
    }

    /// Returns what some tags are about as a whole, or `None` if there are none.
    fn main_op(&self, tags: impl IntoIterator<Item = impl Borrow<RibclTag>>) -> Option<RequestKind> {
        RequestKind::of_batch(tags.into_iter().map(|tag| self.op(tag.borrow(), Power::On)))
    }

    /// Returns what a tag would do at a real iLO. The guard does not know the power, so a toggle counts as
    /// both of its orders. An unknown tag is harmless only if it is a part of the structure or begins with
    /// `GET_`.
    fn intent(&self, tag: &RibclTag) -> RequestIntent {
        let is_structure = tag.name.starts_with(['/', '?'])
            || ["LOCFG", "RIBCL", "SERVER_INFO", "RIB_INFO"].contains(&tag.name.as_str());
        match [Power::On, Power::Off].map(|power| self.op(tag, power)) {
            [RequestKind::Other, _] if !is_structure && !tag.name.starts_with("GET_") => {
                RequestIntent::Unknown
            }
            [when_on, when_off] if when_on == when_off => RequestIntent::for_plug(when_on, Some(0)),
            [when_on, when_off] => {
                RequestIntent::for_plug(when_off, Some(0)).and(RequestIntent::for_plug(when_on, Some(0)))
            }
        }
    }
}

/// Returns the word for the power of the server, as the device reports it.
fn power_word(turn: &mut RequestTurn<'_, '_>) -> String {
    match turn.report(0) {
        Ok(power) => power.to_string().to_uppercase(),
        Err(other) => other.to_string(),
    }
}

fn opposite_word(word: &str) -> &'static str {
    if word == "ON" { "OFF" } else { "ON" }
}

fn tags(mut input: &[u8]) -> impl Iterator<Item = RibclTag> {
    std::iter::from_fn(move || RibclTag::parse(input).inspect(|(_, size)| input = &input[*size..]))
        .map(|(tag, _)| tag)
}

/// The state of the RIBCL script that a client is sending.
#[derive(Clone)]
struct RibclScript {
    ilo: Arc<RawRibclFace>,
    firmware: String,
    is_logged_in: bool,
    may_write: bool,
    /// Whether the client has named the version of its scripting tool.
    has_locfg: bool,
}

/// What a client sends to an iLO.
enum IloRequest {
    Tag(RibclTag),
    Http(Result<Request, HttpParseError>),
}

/// The parser of a connection, which carries either tags or one request of HTTP.
#[derive(Clone)]
struct IloDecoder {
    ilo: Arc<RawRibclFace>,
    has_seen_tag: bool,
}

impl StreamDecoder for IloDecoder {
    type Request = IloRequest;

    fn decode(&mut self, input: &[u8]) -> Option<(IloRequest, usize)> {
        // An iLO 2 takes tags and HTTP on one port. A capital letter at the start is the method of HTTP.
        if self.ilo.http || !self.has_seen_tag && input.first()?.is_ascii_uppercase() {
            let mut requests = RequestParser::default();
            requests.feed(input);
            return Some((IloRequest::Http(requests.take().transpose()?), input.len()));
        }
        let (tag, size) = RibclTag::parse(input)?;
        self.has_seen_tag = true;
        Some((IloRequest::Tag(tag), size))
    }

    fn op(&self, input: &[u8], requests: &[IloRequest]) -> Option<RequestKind> {
        if !self.has_seen_tag {
            // The tags inside HTTP count as they arrive, even before the content is complete.
            return self.ilo.main_op(tags(input));
        }
        self.ilo.main_op(requests.iter().filter_map(|request| match request {
            IloRequest::Tag(tag) => Some(tag),
            IloRequest::Http(_) => None,
        }))
    }
}

impl StreamProtocol for RibclScript {
    type Decoder = IloDecoder;

    fn decoder(&self) -> IloDecoder {
        IloDecoder { ilo: Arc::clone(&self.ilo), has_seen_tag: false }
    }

    fn answer(&mut self, request: IloRequest, turn: &mut RequestTurn<'_, '_>) {
        let request = match request {
            IloRequest::Tag(tag) => {
                turn.discards_rest = self.ilo.declaration_alone && tag.name == "?XML";
                return self.answer_tag(&tag, turn);
            }
            IloRequest::Http(request) => request,
        };
        match request {
            Ok(request) if self.ilo.http && request.method == "POST" && request.target == "/ribcl" => {
                self.post(&request, turn)
            }
            Ok(request)
                if request.method == "GET"
                    && request.target.eq_ignore_ascii_case("/xmldata?item=all")
                    && let Some(page) = self.ilo.discovery_page(&self.firmware) =>
            {
                let mut response = Response::new(200).with_header("Content-Type", "text/xml");
                response.body = page.into_bytes();
                turn.answer(response.to_bytes(false), None);
            }
            // Clients recognise an iLO 2 by the 404.
            other => turn.answer(
                Response::new(other.map_or_else(|refused| refused.status, |_| 404)).to_bytes(false),
                None,
            ),
        }
        turn.hangs_up = true;
    }
}

impl RibclScript {
    /// Runs the script in a request, and puts all its documents into one answer.
    fn post(&mut self, request: &Request, turn: &mut RequestTurn<'_, '_>) {
        let script: Vec<RibclTag> = tags(&request.body).collect();
        for tag in &script {
            if turn.hangs_up {
                break;
            }
            self.answer_tag(tag, turn);
        }
        let mut response =
            Response::new(200).with_header("Content-Type", "text/xml").with_header("Connection", "close");
        let mut whole = FaceReply::new(
            Vec::new(),
            Duration::ZERO,
            self.ilo.main_op(&script).unwrap_or(RequestKind::Other),
        );
        for reply in turn.replies.drain(..) {
            response.body.extend(reply.bytes);
            whole.reported.extend(reply.reported);
            whole.delay = reply.delay;
        }
        turn.replies.push(FaceReply {
            bytes: [&response.chunks(CHUNK_SIZE), Response::LAST_CHUNK].concat(),
            ..whole
        });
    }

    /// Follows the structure of the script, and returns whether a tag is allowed where it stands.
    fn check(
        &mut self,
        tag: &RibclTag,
        op: RequestKind,
        turn: &mut RequestTurn<'_, '_>,
    ) -> Result<(), RefusalReason> {
        match tag.name.as_str() {
            "?XML" | "?XMLILO" | "RIBCL" => {}
            "LOCFG" => self.has_locfg = true,
            "/RIBCL" => turn.hangs_up = true,
            "LOGIN" => {
                let sent = tag.get("PASSWORD").unwrap_or_default();
                turn.conceal(sent);
                let password = if self.ilo.literal_password { Some(sent.to_owned()) } else { from_xml(sent) };
                let lab = turn.credentials();
                if tag.get("USER_LOGIN").and_then(from_xml).as_ref() != Some(&lab.user)
                    || password.as_ref() != Some(&lab.password)
                {
                    return Err(RefusalReason::Denied);
                }
            }
            _ if !self.is_logged_in => return Err(RefusalReason::Syntax),
            "/LOGIN" => (self.is_logged_in, self.may_write) = (false, false),
            "SERVER_INFO" | "RIB_INFO" | "/SERVER_INFO" | "/RIB_INFO" => {
                self.may_write = tag.get("MODE").is_some_and(|mode| mode.eq_ignore_ascii_case("write"));
            }
            "GET_FW_VERSION" | "GET_HOST_POWER_STATUS" => {}
            name if name.starts_with('/') => {}
            // Any other query must be described, and an order needs `MODE="write"`.
            _ if op == RequestKind::Other && self.ilo.knows_query(&tag.name) => {}
            _ if op == RequestKind::Other => return Err(RefusalReason::Syntax),
            _ if !self.may_write => return Err(RefusalReason::Denied),
            _ => {}
        }
        Ok(())
    }

    fn answer_tag(&mut self, tag: &RibclTag, turn: &mut RequestTurn<'_, '_>) {
        let op = self.ilo.op(tag, turn.plant().plugs().first().map_or(Power::On, |plug| plug.power()));
        let checked = self.check(tag, op, turn);
        let result = turn.request(&tag.name, op, checked.map(|()| Some(0)));
        if tag.name == "LOGIN" {
            self.is_logged_in = result.is_ok();
        }
        let unsupported = format!("Feature not supported - {}", tag.name);

        // Every document begins with a status and a message.
        let (status, message) = match result {
            Ok(()) if op == RequestKind::Other && self.ilo.unsupported.contains(&tag.name) => {
                (0x3c, &*unsupported)
            }
            Ok(()) => (0, "No error"),
            Err(RefusalReason::Denied) if op == RequestKind::Session => (0x5f, "Login failed."),
            Err(RefusalReason::Denied) => (0x23, "User does NOT have correct privilege for action."),
            Err(RefusalReason::Syntax) => (0x01, "Syntax error"),
            // No source documents the codes of these errors.
            Err(RefusalReason::Busy | RefusalReason::NoSuchPlug) => (0xff, "The server is not available."),
        };
        let version = self.ilo.version.as_deref().unwrap_or("2.22");
        let slash = if self.ilo.closes_root { "/" } else { "" };
        let mut text = format!(
            "<?xml version=\"1.0\"?>\r\n<RIBCL VERSION=\"{version}\"{slash}>\n<RESPONSE\n    STATUS=\"0x{status:04X}\"\n    MESSAGE='{message}'\n     />\n"
        );

        // The content follows. `opposite` is the same document for the other power, which the fault `restructure` compares with it.
        // `cut` is the offset at which the fault `split-word` splits it.
        let mut cut = None;
        let mut opposite = text.clone();
        if result.is_ok() && op == RequestKind::Status {
            let word = power_word(turn);
            text += "<GET_HOST_POWER\n    HOST_POWER=\"";
            cut = turn.edge().map(|edge| match edge {
                WordEdge::Key => text.len() - 2,
                WordEdge::Before => text.len(),
                WordEdge::Inside => text.len() + word.len() / 2,
                WordEdge::After => text.len() + word.len(),
            });
            opposite = format!("{text}{}\"\n     />\n", opposite_word(&word));
            text += &format!("{word}\"\n     />\n");
        } else if result.is_ok() && tag.name == "GET_FW_VERSION" {
            text += &self.ilo.firmware_element(&self.firmware);
        } else if tag.name == "RIBCL" && self.ilo.informs && !self.has_locfg {
            text += facts::INFORM;
        } else if let (Ok(()), Some(answer)) = (result, self.ilo.queries.get(&tag.name)) {
            let mut answer = answer.trim_end().to_owned();
            if answer.contains("{power}") {
                let word = power_word(turn);
                opposite += &(answer.replace("{power}", opposite_word(&word)) + "\n");
                answer = answer.replace("{power}", &word);
            }
            text += &(answer + "\n");
        }

        let stray: &[u8] =
            if self.ilo.stray_bytes { b"<INFORM NAME=\"19\" rack\">\x01\xe9</INFORM>\n" } else { b"" };
        let text = turn.restructure(text + ROOT_END, &(opposite + ROOT_END));
        let (content, end) = text.split_at(text.rfind(ROOT_END).unwrap_or(text.len()));
        turn.answer([content.as_bytes(), stray, end.as_bytes()].concat(), cut);
    }
}
