//! The global route header. Its forty bytes precede each datagram in the receiver's buffer, whether the
//! datagram had one or not, and the device counts them (ibv_post_recv(3); InfiniBand Architecture
//! Specification 1, section 11.4.1.2).

/// The length of the header.
pub(super) const GRH: usize = 40;

/// Returns the length of the message without the header, or `None` if the count is too short for a datagram.
pub(super) fn message_length(counted: usize) -> Option<usize> {
    counted.checked_sub(GRH)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_header_is_no_part_of_the_message() {
        assert_eq!(message_length(GRH + 64), Some(64));
        assert_eq!(message_length(GRH), Some(0));
        assert_eq!(message_length(GRH - 1), None);
    }

    /// corosync 1.x did not remove the header, so a forwarded message grew at each hop until it was too long
    /// for the link.
    #[test]
    fn a_message_that_is_sent_on_does_not_grow() {
        let mut message = 2048;
        for _ in 0..100 {
            let counted = message + GRH;
            message = message_length(counted).unwrap();
        }
        assert_eq!(message, 2048);
    }
}
