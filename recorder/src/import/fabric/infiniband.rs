//! Imports InfiniBand and RoCE traffic from a capture.

mod convert;
mod ends;
mod frame;
mod management;
mod psn;

use std::io::{Read, Seek};

use fencelab_transcript::LinkInfo;
use fencelab_wire::infiniband::mad::Mad;
use fencelab_wire::infiniband::roce;

use super::packets::RereadableCapture;
use super::{CaptureSurvey, PacketConverter, SkippedPackets};
use convert::InfiniBandConverter;
use ends::GidTable;
use frame::FrameCarrier;

/// The facts about an InfiniBand capture that the first pass has found.
struct InfiniBandFacts {
    /// The UDP port of RoCE.
    port: u16,
    gids: GidTable,
}

impl super::CaptureFacts for InfiniBandFacts {
    fn converter(&self) -> Box<dyn PacketConverter + '_> {
        Box::new(InfiniBandConverter::new(self))
    }
}

/// Surveys a capture for the carrier of InfiniBand's transport and the global identifiers of the ports.
///
/// # Errors
/// The source is not a capture.
pub(super) fn survey(
    packets: &mut RereadableCapture<impl Read + Seek>,
    port: Option<u16>,
) -> Result<CaptureSurvey, String> {
    let port = port.unwrap_or(roce::PORT);
    let mut left_out = SkippedPackets::default();
    let mut first = None;
    let mut gids = GidTable::new();
    packets.read(|packet| match frame::find(packet, port) {
        Ok(frame) => {
            first.get_or_insert((packet.time, frame.carrier));
            if let Some((lid, gid)) = frame.ends.sender {
                gids.entry(lid).or_insert(gid);
            }
            let mad = frame
                .parsed
                .ok()
                .filter(convert::is_management)
                .map(|transport| Mad::parse(transport.unpadded_payload()));
            if let Some(Ok(mad)) = mad {
                gids.extend(management::gids(&mad));
            }
        }
        Err(reason) => left_out.count(reason, packet.number),
    })?;
    let link = first.map(|(_, carrier)| {
        let port = (carrier == FrameCarrier::RoceV2).then_some(port);
        LinkInfo::new("infiniband", carrier.name(), port)
    });
    let start = first.map(|(time, _)| time).unwrap_or_default();
    Ok(CaptureSurvey { start, link, left_out, known: Box::new(InfiniBandFacts { port, gids }) })
}
