//! Reads pcapng files. Only four of their many block types are needed to find the packets.

use std::io::Read;
use std::ops::ControlFlow;
use std::time::Duration;

use super::bytes::{CaptureByteOrder, CountingReader};
use super::{CapturedPacket, PACKET_BYTES_MAX, damage_warning};

/// The type of the block that begins a section. It is the same in both byte orders.
pub(super) const MAGIC: [u8; 4] = [0x0a, 0x0d, 0x0d, 0x0a];

/// The types of blocks that are read.
mod kind {
    pub(super) const INTERFACE: u32 = 1;
    /// The obsolete packet block of old tools.
    pub(super) const PACKET: u32 = 2;
    pub(super) const SIMPLE_PACKET: u32 = 3;
    pub(super) const ENHANCED_PACKET: u32 = 6;
}

/// Options of an interface.
mod option {
    pub(super) const END: u16 = 0;
    pub(super) const RESOLUTION: u16 = 9;
    pub(super) const OFFSET: u16 = 14;
}

/// The byte-order magic in a section's header.
const BYTE_ORDER: u32 = 0x1a2b_3c4d;

/// The size of a block's framing: type and length before the contents, and the length again after them.
const FRAME: u32 = 12;

/// A network interface on which packets were captured.
struct CaptureInterface {
    link: u32,
    snap_length: u32,
    clock: InterfaceClock,
}

/// The unit and the origin of an interface's timestamps.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
struct InterfaceClock {
    /// The highest bit chooses powers of 1/2 or of 1/10 of a second, and the other bits are the exponent.
    resolution: u8,
    /// Seconds to be added.
    offset: i64,
}

/// The fields in which the three kinds of packet blocks differ.
struct PacketLayout {
    interface: u32,
    /// The offsets of the time and of the data in the contents of the block.
    time_at: Option<usize>,
    data_at: usize,
    /// The length as it was captured, and on the wire.
    captured: u32,
    length: u32,
}

/// A reader of blocks, with the state of the current section.
struct BlockReader<R> {
    source: CountingReader<R>,
    order: CaptureByteOrder,
    interfaces: Vec<CaptureInterface>,
    /// The contents of the last block.
    block: Vec<u8>,
}

pub(super) fn read(
    source: CountingReader<impl Read>,
    warnings: &mut Vec<String>,
    each: &mut impl FnMut(CapturedPacket<'_>) -> ControlFlow<()>,
) -> Result<(), String> {
    let mut reader =
        BlockReader { source, order: CaptureByteOrder::Little, interfaces: Vec::new(), block: Vec::new() };
    let mut number = 0;
    let mut previous_time = Duration::ZERO;
    loop {
        let offset = reader.source.offset;
        let kind = match reader.read_block() {
            Ok(Some(kind)) => kind,
            Ok(None) => return Ok(()),
            Err(reason) if offset == 0 => return Err(reason),
            Err(reason) => {
                warnings.push(damage_warning(number, offset, &reason));
                return Ok(());
            }
        };
        match reader.packet(kind, number + 1, previous_time) {
            Ok(None) => {}
            Ok(Some(packet)) => {
                number += 1;
                previous_time = packet.time;
                if each(packet).is_break() {
                    return Ok(());
                }
            }
            Err(reason) => warnings
                .push(format!("the block at byte {offset} (after packet {number}) is left out: {reason}")),
        }
    }
}

impl<R: Read> BlockReader<R> {
    /// Reads the next block and returns its type, or `None` at the end of the file. The contents of unneeded
    /// blocks are skipped.
    fn read_block(&mut self) -> Result<Option<u32>, String> {
        if self.source.read(8, &mut self.block).map_err(|error| error.to_string())? == 0 {
            return Ok(None);
        }
        let head = std::mem::take(&mut self.block);
        let mut header_bytes = 8;
        if head.starts_with(&MAGIC) {
            // A section's header declares the byte order of its own length.
            let mut order = Vec::new();
            self.source.read_all(4, &mut order)?;
            header_bytes += 4;
            self.order = [CaptureByteOrder::Big, CaptureByteOrder::Little]
                .into_iter()
                .find(|known| known.read_u32(&order, 0) == Some(BYTE_ORDER))
                .ok_or("a section has no byte-order mark")?;
            self.interfaces.clear();
        }
        let word = |at| self.order.read_u32(&head, at).ok_or("it ends within the header of a block");
        let kind = word(0)?;
        let length = word(4)?;
        if length < header_bytes + 4 || !length.is_multiple_of(4) {
            return Err(format!("a block has the impossible length of {length} bytes"));
        }
        let contents = length - header_bytes - 4;
        match kind {
            kind::INTERFACE | kind::PACKET | kind::SIMPLE_PACKET | kind::ENHANCED_PACKET
                if length <= PACKET_BYTES_MAX + FRAME =>
            {
                self.source.read_all(contents, &mut self.block)?;
            }
            _ => self.source.skip(contents)?,
        }
        let mut end = Vec::new();
        self.source.read_all(4, &mut end)?;
        if self.order.read_u32(&end, 0) != Some(length) {
            return Err("the lengths at the start and at the end of a block differ".to_owned());
        }
        Ok(Some(kind))
    }

    /// Returns the packet in the last block, if it has one. If the block describes an interface, that is added to the section.
    fn packet(
        &mut self,
        kind: u32,
        number: u64,
        previous_time: Duration,
    ) -> Result<Option<CapturedPacket<'_>>, String> {
        const SHORT: &str = "its length does not match its contents";
        let order = self.order;
        let word = |at| order.read_u32(&self.block, at).ok_or(SHORT);
        let short = |at| order.read_u16(&self.block, at).ok_or(SHORT);
        let PacketLayout { interface, time_at, data_at, captured, length } = match kind {
            kind::INTERFACE => {
                let interface = CaptureInterface {
                    link: short(0)?.into(),
                    snap_length: word(4)?,
                    clock: InterfaceClock::read(order, self.block.get(8..).unwrap_or_default()),
                };
                self.interfaces.push(interface);
                return Ok(None);
            }
            kind::ENHANCED_PACKET => PacketLayout {
                interface: word(0)?,
                time_at: Some(4),
                data_at: 20,
                captured: word(12)?,
                length: word(16)?,
            },
            kind::PACKET => PacketLayout {
                interface: short(0)?.into(),
                time_at: Some(4),
                data_at: 20,
                captured: word(12)?,
                length: word(16)?,
            },
            // This block has no time, so that of the previous packet is the best guess.
            kind::SIMPLE_PACKET => {
                let length = word(0)?;
                let captured = match self.interfaces.first() {
                    Some(first) if first.snap_length > 0 => first.snap_length.min(length),
                    _ => length,
                };
                PacketLayout { interface: 0, time_at: None, data_at: 4, captured, length }
            }
            _ => return Ok(None),
        };
        let interface = usize::try_from(interface).ok().and_then(|at| self.interfaces.get(at));
        let interface = interface.ok_or("its interface is not described")?;
        let captured = usize::try_from(captured).map_err(|_| SHORT)?;
        let data = self.block.get(data_at..).and_then(|data| data.get(..captured)).ok_or(SHORT)?;
        let time = match time_at {
            Some(at) => interface.clock.time(u64::from(word(at)?) << 32 | u64::from(word(at + 4)?)),
            None => previous_time,
        };
        let length = usize::try_from(length).unwrap_or(usize::MAX).max(data.len());
        Ok(Some(CapturedPacket { number, time, link: interface.link, data, length }))
    }
}

impl InterfaceClock {
    /// Reads the options of an interface. The default unit is microseconds.
    fn read(order: CaptureByteOrder, mut options: &[u8]) -> Self {
        let mut clock = Self { resolution: 6, offset: 0 };
        while let (Some(code), Some(length)) = (order.read_u16(options, 0), order.read_u16(options, 2)) {
            let length = usize::from(length);
            let value = options.get(4..).and_then(|rest| rest.get(..length)).unwrap_or_default();
            match code {
                option::END => break,
                option::RESOLUTION => clock.resolution = value.first().copied().unwrap_or(clock.resolution),
                option::OFFSET => clock.offset = order.read_u64(value, 0).map_or(0, u64::cast_signed),
                _ => {}
            }
            options = options.get(4 + length.next_multiple_of(4)..).unwrap_or_default();
        }
        clock
    }

    /// Converts a timestamp to the time since 1970, to the nanosecond.
    fn time(self, units: u64) -> Duration {
        const NANOS: u128 = 1_000_000_000;
        let power = u32::from(self.resolution & 0x7f);
        let units = u128::from(units);
        let nanos = if self.resolution & 0x80 != 0 {
            (units * NANOS).checked_shr(power).unwrap_or(0)
        } else {
            // A unit that is too small to represent makes all times zero.
            10_u128.checked_pow(power).map_or(0, |unit| units * NANOS / unit)
        };
        let seconds = i128::try_from(nanos / NANOS).unwrap_or(i128::MAX).saturating_add(self.offset.into());
        let fraction = u32::try_from(nanos % NANOS).unwrap_or(0);
        Duration::new(u64::try_from(seconds.max(0)).unwrap_or(u64::MAX), fraction)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_resolution_gives_the_same_time() {
        let time = Duration::new(1_700_000_000, 500_000_000);
        for (resolution, units) in [
            (0_u8, 1_700_000_000),
            (3, 1_700_000_000_500),
            (6, 1_700_000_000_500_000),
            (9, 1_700_000_000_500_000_000),
            (0x80 | 1, 3_400_000_001),
            (0x80 | 30, 1_825_361_101_336_870_912),
        ] {
            let clock = InterfaceClock { resolution, offset: 0 };
            let expected = if resolution == 0 { Duration::from_secs(1_700_000_000) } else { time };
            assert_eq!(clock.time(units), expected, "{resolution:#x}");
        }
        // Picoseconds since 1970 do not fit into 64 bits, so the interface declares an offset.
        let clock = InterfaceClock { resolution: 12, offset: 1_700_000_000 };
        assert_eq!(clock.time(500_000_000_000), time);
        assert_eq!(InterfaceClock { resolution: 127, offset: 0 }.time(u64::MAX), Duration::ZERO);
        assert_eq!(InterfaceClock { resolution: 255, offset: -1 }.time(u64::MAX), Duration::ZERO);
        assert_eq!(InterfaceClock { resolution: 0, offset: i64::MAX }.time(u64::MAX).subsec_nanos(), 0);
    }
}
