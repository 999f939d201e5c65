//! Reads the packets of a capture repeatedly.

use std::io::{Read, Seek};
use std::ops::ControlFlow;

use super::super::frames::{self, CapturedPacket};

/// A capture that yields the same packets in every pass, even if the file is still growing.
pub(super) struct RereadableCapture<R> {
    source: R,
    /// The number of packets in the first whole pass.
    pub(super) count: Option<u64>,
    /// The warnings of the first whole pass.
    pub(super) warnings: Vec<String>,
}

impl<R: Read + Seek> RereadableCapture<R> {
    pub(super) fn new(source: R) -> Self {
        Self { source, count: None, warnings: Vec::new() }
    }

    /// Hands each packet to `each`, from the first on.
    ///
    /// # Errors
    /// The source is not a capture, or has stopped being one.
    pub(super) fn read(&mut self, mut each: impl FnMut(&CapturedPacket<'_>)) -> Result<(), String> {
        self.read_while(|packet| {
            each(packet);
            ControlFlow::Continue(())
        })
    }

    /// Hands each packet to `each` until it returns a break.
    pub(super) fn read_while(
        &mut self,
        mut each: impl FnMut(&CapturedPacket<'_>) -> ControlFlow<()>,
    ) -> Result<(), String> {
        self.source.rewind().map_err(|error| error.to_string())?;
        let mut warnings = Vec::new();
        let mut read = 0;
        let mut goes_on = ControlFlow::Continue(());
        frames::read(&mut self.source, &mut warnings, |packet| {
            if self.count.is_some_and(|count| packet.number > count) {
                return ControlFlow::Break(());
            }
            read = packet.number;
            goes_on = each(&packet);
            goes_on
        })?;
        match self.count {
            // A pass that breaks off has not seen how many packets there are.
            None if goes_on.is_break() => {}
            None => {
                self.count = Some(read);
                self.warnings = warnings;
            }
            Some(count) if read < count && goes_on.is_continue() => {
                return Err(format!(
                    "the file changed while it was being read: it had {count} packets, and now has {read}"
                ));
            }
            Some(_) => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;

    /// Returns a capture of empty packets.
    fn capture(packets: usize) -> Vec<u8> {
        let header = [0xd4, 0xc3, 0xb2, 0xa1, 2, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 1, 0, 0, 0];
        [&header[..], &vec![0; 16 * packets]].concat()
    }

    fn count(packets: &mut RereadableCapture<Cursor<Vec<u8>>>) -> Result<u64, String> {
        let mut count = 0;
        packets.read(|_| count += 1).map(|()| count)
    }

    #[test]
    fn a_first_pass_that_breaks_off_does_not_shorten_the_next() {
        let mut packets = RereadableCapture::new(Cursor::new(capture(3)));
        packets.read_while(|_| ControlFlow::Break(())).unwrap();
        assert_eq!(count(&mut packets), Ok(3));
    }

    #[test]
    fn each_time_the_same_packets_are_read() {
        let mut packets = RereadableCapture::new(Cursor::new(capture(3)));
        assert_eq!((count(&mut packets), packets.count), (Ok(3), Some(3)));
        *packets.source.get_mut() = capture(5);
        assert_eq!(count(&mut packets), Ok(3), "the capture goes on, and nobody knows yet what comes");
        *packets.source.get_mut() = capture(2);
        assert!(count(&mut packets).unwrap_err().contains("it had 3 packets, and now has 2"));
        assert_eq!(packets.read_while(|_| ControlFlow::Break(())), Ok(()), "who breaks off misses nothing");
    }
}
