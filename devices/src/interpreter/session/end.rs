//! Encodes and decodes the device's end of a stream, with or without telnet.

use fencelab_wire::telnet::{Config, Telnet};

/// The device's end of a stream, which speaks telnet or passes bytes unchanged.
#[derive(Clone, Debug)]
pub(crate) struct StreamEnd(Option<Telnet>);

impl StreamEnd {
    /// Creates an end that speaks telnet if `negotiates` is set.
    pub(crate) fn new(negotiates: bool) -> Self {
        Self(negotiates.then(|| Telnet::new(Config::device())))
    }

    /// Returns the bytes that open the negotiation.
    pub(crate) fn open(&mut self) -> Vec<u8> {
        self.0.as_mut().map(Telnet::open).unwrap_or_default()
    }

    /// Returns the input in these bytes, and telnet's own answer to them.
    pub(crate) fn decode(&mut self, bytes: &[u8]) -> (Vec<u8>, Vec<u8>) {
        match &mut self.0 {
            None => (bytes.to_vec(), Vec::new()),
            Some(telnet) => {
                let received = telnet.receive(bytes);
                (received.data, received.reply)
            }
        }
    }

    /// Encodes text for the wire.
    pub(crate) fn encode(&self, text: &[u8]) -> Vec<u8> {
        self.0.as_ref().map_or_else(|| text.to_vec(), |telnet| telnet.send(text))
    }
}
