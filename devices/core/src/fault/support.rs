//! What a protocol declares about the faults that do not apply to every protocol.

/// The optional faults that a protocol has, and its names for errors.
///
/// Each protocol writes out all fields in its own folder, so that a new optional fault does not compile until every protocol has
/// decided about it.
#[derive(Debug)]
pub(crate) struct FaultSupport {
    /// `duplicate` and `reorder`, which a stream cannot have.
    pub(crate) datagram_order: bool,
    pub(crate) split_word: bool,
    pub(crate) one_session: bool,
    pub(crate) other_object: bool,
    pub(crate) other_type: bool,
    pub(crate) other_id: bool,
    pub(crate) malformed: bool,
    pub(crate) restructure: bool,
    /// The arguments of `error`. Cases are drawn by position, so their order must not change.
    pub(crate) errors: &'static [&'static str],
    /// The arguments of `error-with-body`.
    pub(crate) errors_with_body: &'static [&'static str],
    /// The one of `errors` that an account without rights gets.
    pub(crate) denial: Option<&'static str>,
    /// The other `errors` that say nothing but that the device does not serve a request. A monitor must fail for them.
    pub(crate) outages: &'static [&'static str],
}

impl FaultSupport {
    /// The support of a protocol that this crate does not know: only the faults that all protocols have.
    pub(crate) const NONE: Self = Self {
        datagram_order: false,
        split_word: false,
        one_session: false,
        other_object: false,
        other_type: false,
        other_id: false,
        malformed: false,
        restructure: false,
        errors: &[],
        errors_with_body: &[],
        denial: None,
        outages: &[],
    };
}
