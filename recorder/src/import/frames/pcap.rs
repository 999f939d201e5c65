//! Reads pcap files, which consist of a header and one record for each packet.

use std::io::Read;
use std::ops::ControlFlow;
use std::time::Duration;

use super::bytes::{CaptureByteOrder, CountingReader};
use super::{CapturedPacket, PACKET_BYTES_MAX, damage_warning};

/// The offset of the link-layer type in the file's header.
const LINK_TYPE_OFFSET: usize = 20;
const FILE_HEADER_BYTES: u32 = 24;
const RECORD_HEADER_BYTES: u32 = 16;

/// The magic numbers, each with the unit of its time fractions in nanoseconds.
const MAGIC: [(u32, u64); 2] = [(0xa1b2_c3d4, 1_000), (0xa1b2_3c4d, 1)];

pub(super) fn read(
    mut source: CountingReader<impl Read>,
    warnings: &mut Vec<String>,
    each: &mut impl FnMut(CapturedPacket<'_>) -> ControlFlow<()>,
) -> Result<(), String> {
    let mut header = Vec::new();
    source.read(FILE_HEADER_BYTES, &mut header).map_err(|error| error.to_string())?;
    let (order, unit) = [CaptureByteOrder::Big, CaptureByteOrder::Little]
        .into_iter()
        .find_map(|order| {
            let first = order.read_u32(&header, 0)?;
            MAGIC.iter().find(|(magic, _)| *magic == first).map(|(_, unit)| (order, *unit))
        })
        .ok_or("it does not begin with a capture header")?;
    let link = order.read_u32(&header, LINK_TYPE_OFFSET).ok_or("it ends within its header")?;
    // The upper half gives the size of the checksum after each frame. It is ignored, because a packet states
    // its own length.
    let link = link & 0xffff;
    let mut number = 0;
    let mut data = Vec::new();
    loop {
        let offset = source.offset;
        match read_record(&mut source, order, &mut data) {
            Ok(None) => return Ok(()),
            Ok(Some(record)) => {
                number += 1;
                let fraction = Duration::from_nanos(u64::from(record.fraction) * unit);
                let time = Duration::from_secs(record.seconds.into()) + fraction;
                let length = usize::try_from(record.length).unwrap_or(usize::MAX).max(data.len());
                if each(CapturedPacket { number, time, link, data: &data, length }).is_break() {
                    return Ok(());
                }
            }
            Err(reason) => {
                warnings.push(damage_warning(number, offset, &reason));
                return Ok(());
            }
        }
    }
}

/// The header of a packet.
struct RecordHeader {
    seconds: u32,
    fraction: u32,
    length: u32,
}

/// Reads the next packet into `data`. Returns `None` at the end of the file.
fn read_record(
    source: &mut CountingReader<impl Read>,
    order: CaptureByteOrder,
    data: &mut Vec<u8>,
) -> Result<Option<RecordHeader>, String> {
    if source.read(RECORD_HEADER_BYTES, data).map_err(|error| error.to_string())? == 0 {
        return Ok(None);
    }
    let word = |at| order.read_u32(data, at).ok_or("it ends within the header of a packet");
    let record = RecordHeader { seconds: word(0)?, fraction: word(4)?, length: word(12)? };
    let captured = word(8)?;
    if captured > PACKET_BYTES_MAX {
        return Err(format!("a packet has the impossible length of {captured} bytes"));
    }
    source.read_all(captured, data)?;
    Ok(Some(record))
}
