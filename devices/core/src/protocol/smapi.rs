//! The systems management API of z/VM: one binary request on each connection. The plugs are its virtual machines.

use std::sync::Arc;

use fencelab_wire::smapi::{SmapiRequest, response};
use serde::Deserialize;

use crate::classifier::{RequestClassifier, RequestIntent};
use crate::fault::{FaultSupport, RequestKind};
use crate::fixed::{
    FixedProtocol, RawFixedRule, RefusalReason, RequestTurn, StreamDecoder, StreamProtocol, classifier,
};
use crate::plant::{Power, PowerCommand};
use crate::protocol::ProtocolEntry;
use crate::spec::reader;
use crate::spec::{DeviceSpec, FaceTransport, PlantSpec};

pub(crate) const PROTOCOL: ProtocolEntry = ProtocolEntry {
    name: RawSmapiFace::PROTOCOL,
    endpoints: &[RawSmapiFace::PROTOCOL],
    faults: &FAULTS,
    read: |value| Ok(Box::new(reader::read::<RawSmapiFace>(value)?)),
    replayed: None,
};

const FAULTS: FaultSupport = FaultSupport {
    datagram_order: false,
    split_word: false,
    one_session: false,
    other_object: false,
    other_type: false,
    other_id: false,
    malformed: false,
    restructure: false,
    errors: RefusalReason::ERRORS,
    errors_with_body: RefusalReason::ERRORS,
    denial: Some("denied"),
    outages: &[],
};

const FUNCTIONS: [(&str, RequestKind); 6] = [
    ("Check_Authentication", RequestKind::Session),
    ("Image_Activate", RequestKind::Command(PowerCommand::On)),
    ("Image_Deactivate", RequestKind::Command(PowerCommand::Off)),
    ("Image_Recycle", RequestKind::Command(PowerCommand::Cycle)),
    ("Image_Status_Query", RequestKind::Status),
    ("Image_Name_Query_DM", RequestKind::Other),
];

/// A return code and a reason code.
type ResultCodes = (u32, u32);

const OK: ResultCodes = (0, 0);
const NOT_ACTIVE: ResultCodes = (0, 12);
const NOT_AUTHORIZED: ResultCodes = (100, 8);
const WRONG_PASSWORD: ResultCodes = (120, 0);
const NOT_FOUND: ResultCodes = (200, 4);
const INTERNAL_ERROR: ResultCodes = (396, 0);
const UNKNOWN_FUNCTION: ResultCodes = (900, 12);

/// The table `[face.smapi]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct RawSmapiFace {
    port: Option<u16>,
    plain: bool,
    rule: Vec<RawFixedRule>,
}

impl FixedProtocol for RawSmapiFace {
    const PROTOCOL: &str = "smapi";
    const FAULTS: &FaultSupport = &FAULTS;
    const SOURCE: &str = "IBM z/VM Systems Management Application Programming, Image_Status_Query";

    fn address(&self) -> (FaceTransport, u16) {
        (if self.plain { FaceTransport::Tcp } else { FaceTransport::Tls }, self.port.unwrap_or(44_444))
    }

    fn client(&self) -> &str {
        if self.plain {
            "fence_zvmip -a {host} -u {port} -l {user} -p {password} --disable-ssl -o list"
        } else {
            "fence_zvmip -a {host} -u {port} -l {user} -p {password} --ssl-insecure -o list"
        }
    }

    fn rules(&self) -> &[RawFixedRule] {
        &self.rule
    }

    fn classifier(self: &Arc<Self>, plant: PlantSpec) -> Box<dyn RequestClassifier> {
        classifier::new_classifier(move |input: &[u8]| {
            let (request, size) = SmapiConnection.decode(input)?;
            let plug = plant.plugs.iter().position(|(name, _)| name.eq_ignore_ascii_case(&request.target));
            let intent = op(&request).map_or(RequestIntent::Unknown, |op| RequestIntent::for_plug(op, plug));
            Some((size, format!("{} {}", request.function, request.target), intent))
        })
    }

    fn begin(self: &Arc<Self>, _: &DeviceSpec) -> impl StreamProtocol + 'static {
        SmapiConnection
    }
}

/// One SMAPI connection, which carries a single call and so has no state.
#[derive(Clone)]
struct SmapiConnection;

impl StreamDecoder for SmapiConnection {
    type Request = SmapiRequest;

    fn decode(&mut self, input: &[u8]) -> Option<(SmapiRequest, usize)> {
        SmapiRequest::parse(input)
    }

    fn op(&self, _: &[u8], requests: &[SmapiRequest]) -> Option<RequestKind> {
        Some(op(requests.first()?).unwrap_or(RequestKind::Other))
    }
}

impl StreamProtocol for SmapiConnection {
    type Decoder = Self;

    fn decoder(&self) -> Self {
        Self
    }

    fn answer(&mut self, request: SmapiRequest, turn: &mut RequestTurn<'_, '_>) {
        turn.conceal(&request.password);
        let (codes, plugs) = carry_out(&request, turn);
        let all = turn.plant().plugs();
        let names: Option<Vec<&str>> =
            plugs.map(|plugs| plugs.iter().map(|plug| all[*plug].name()).collect());
        turn.answer(response(1, codes, names.as_deref()), None);
        turn.hangs_up = true;
    }
}

fn op(request: &SmapiRequest) -> Option<RequestKind> {
    FUNCTIONS.iter().find(|(name, _)| name.eq_ignore_ascii_case(&request.function)).map(|(_, op)| *op)
}

/// Returns the codes of the answer, and the plugs that it lists.
fn carry_out(request: &SmapiRequest, turn: &mut RequestTurn<'_, '_>) -> (ResultCodes, Option<Vec<usize>>) {
    let lab = turn.credentials();
    let has_login = request.user.eq_ignore_ascii_case(&lab.user) && request.password == lab.password;
    let plug = turn.plant().plugs().iter().position(|plug| plug.name().eq_ignore_ascii_case(&request.target));
    let checked = match op(request) {
        _ if !has_login => Err(RefusalReason::Denied),
        None => Err(RefusalReason::Syntax),
        Some(RequestKind::Command(_)) if plug.is_none() => Err(RefusalReason::NoSuchPlug),
        Some(_) => Ok(plug),
    };
    // In a damaged request, any field may hold the password.
    let name =
        if has_login { format!("{} {}", request.function, request.target) } else { "login".to_owned() };
    let op = op(request).unwrap_or(RequestKind::Other);
    let all_plugs = 0..turn.plant().plugs().len();
    match turn.request(&name, op, checked) {
        Err(RefusalReason::Denied) => (if has_login { NOT_AUTHORIZED } else { WRONG_PASSWORD }, None),
        Err(RefusalReason::Busy) => (INTERNAL_ERROR, None),
        Err(RefusalReason::Syntax) => (UNKNOWN_FUNCTION, None),
        Err(RefusalReason::NoSuchPlug) => (NOT_FOUND, None),
        Ok(()) if op == RequestKind::Other => (OK, Some(all_plugs.collect())),
        Ok(()) if op == RequestKind::Status => {
            // z/VM does not distinguish a machine that is off from one that does not exist.
            let mut active = Vec::new();
            for index in all_plugs.filter(|other| request.target == "*" || plug == Some(*other)) {
                let Ok(power) = turn.report(index) else { return (INTERNAL_ERROR, None) };
                if power == Power::On {
                    active.push(index);
                }
            }
            if active.is_empty() { (NOT_ACTIVE, None) } else { (OK, Some(active)) }
        }
        Ok(()) => (OK, None),
    }
}
