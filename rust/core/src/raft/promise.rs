//! What travels in an AppendEntries' sequence number, because the messages cannot gain a field.
//!
//! | bits | meaning |
//! |---|---|
//! | 0 to 45 | They count the requests, and last for two years without a restart, at a million per second. |
//! | 46 | [`MAY_OVERTAKE`] |
//! | 47 | [`HAS_OVERTAKEN`] |
//! | 48 to 62 | For how long a server withholds its vote (rule 88). A leader that uses leases puts its own promise there, and the follower lowers it to its promise in the reply. |
//! | 63 | Always 0, because some formats have only signed integers. |

use crate::config::{Config, Profile};

/// In a heartbeat: its reply may leave before the acknowledgements of earlier requests (rule 115).
pub(crate) const MAY_OVERTAKE: u64 = 1 << 46;
/// In the reply to such a heartbeat: it has left during a write, so it does not show that any data is lost.
pub(crate) const HAS_OVERTAKEN: u64 = 1 << 47;

const TIME_SHIFT: u32 = 48;
/// A time is a mantissa of this many bits, shifted left by the exponent in the five bits above it.
/// Rounding down loses less than 0.2%.
const MANTISSA_BITS: u32 = 10;
const TIME_MASK: u64 = 0x7fff << TIME_SHIFT;

/// For how long after a leader's request this server votes for no other server. Without `read_lease`
/// it promises nothing, because a restart or a report about the leader frees its vote.
pub(crate) fn own_ms(config: &Config) -> u64 {
    if config.read_lease {
        config.election_timeout_ms_min
    } else {
        0
    }
}

/// The sequence number that a leader sends for request `counter`.
pub(crate) fn request_seq(config: &Config, counter: u64) -> u64 {
    counter | encode(own_ms(config))
}

/// The sequence number with which a follower replies to request `seq`.
pub(crate) fn reply_seq(config: &Config, seq: u64) -> u64 {
    match config.profile {
        Profile::Lab => seq,
        // A longer time has a higher code.
        Profile::Service => seq.min(request_seq(config, seq & !TIME_MASK)),
    }
}

/// A sequence number without its time and its flags.
pub(crate) fn counter(seq: u64) -> u64 {
    seq % MAY_OVERTAKE
}

pub(crate) fn may_overtake(seq: u64) -> bool {
    seq & MAY_OVERTAKE != 0
}

pub(crate) fn has_overtaken(seq: u64) -> bool {
    seq & HAS_OVERTAKEN != 0
}

/// The time in a sequence number.
pub(crate) fn time_ms(seq: u64) -> u64 {
    let code = (seq & TIME_MASK) >> TIME_SHIFT;
    (code % (1 << MANTISSA_BITS)) << (code >> MANTISSA_BITS)
}

/// Encodes a time of at most 2^40 ms, which is the limit of an election timeout.
fn encode(time_ms: u64) -> u64 {
    let exponent = (u64::BITS - time_ms.leading_zeros()).saturating_sub(MANTISSA_BITS);
    ((u64::from(exponent) << MANTISSA_BITS) | (time_ms >> exponent)) << TIME_SHIFT
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sequence_number_fits_a_signed_integer() {
        let seq = encode(1 << 40) | MAY_OVERTAKE | HAS_OVERTAKEN | 77;
        assert!(i64::try_from(seq).is_ok());
        assert_eq!((counter(seq), time_ms(seq)), (77, 1 << 40));
    }

    #[test]
    fn times_are_rounded_down_and_keep_their_order() {
        let large = (13..=40).flat_map(|bits| [(1 << bits) - 1, 1 << bits]);
        let mut previous = 0;
        for ms in (0..5000).chain(large) {
            let seq = encode(ms) | 77;
            assert!((ms - ms / 500..=ms).contains(&time_ms(seq)), "{ms}");
            assert!(seq >= previous, "{ms}");
            assert_eq!(counter(seq), 77);
            previous = seq;
        }
    }
}
