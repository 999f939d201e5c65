//! The envelope of the fencer's messages.

use fencelab_cib::Element;

pub(crate) trait Envelope {
    fn with_data(self, data: Self) -> Self;

    /// Returns the data of a message, which some messages have in their own attributes.
    fn data(&self) -> &Self;
}

impl Envelope for Element {
    fn with_data(self, data: Self) -> Self {
        self.holding([Self::new("st_calldata").holding([data])])
    }

    fn data(&self) -> &Self {
        self.named("st_calldata").find_map(|wrapper| wrapper.children.first()).unwrap_or(self)
    }
}
