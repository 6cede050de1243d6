//! A fast, non-cryptographic hash. It mixes in eight bytes per step, and every step is one-to-one.

const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

/// Returns a fast 64-bit hash of `bytes`. The result also depends on `seed`.
///
/// It is a weak checksum, and no protection against deliberate changes. Corruption that stays
/// within one aligned 8-byte word always changes the hash. Changes in two words can cancel each
/// other out, even if only two bits flip.
pub fn digest(seed: u64, bytes: &[u8]) -> u64 {
    let mut state = mix(seed, bytes.len() as u64);
    let (words, rest) = bytes.as_chunks::<8>();
    for word in words {
        state = mix(state, u64::from_le_bytes(*word));
    }
    if !rest.is_empty() {
        let mut word = [0; 8];
        word[..rest.len()].copy_from_slice(rest);
        state = mix(state, u64::from_le_bytes(word));
    }
    // Spread the last word over all bits: sums of digests must not cancel out.
    state ^= state >> 32;
    state = state.wrapping_mul(MULTIPLIER);
    state ^ state >> 29
}

fn mix(state: u64, word: u64) -> u64 {
    (state ^ word).wrapping_mul(MULTIPLIER).rotate_left(27)
}

#[cfg(test)]
mod tests {
    use super::digest;

    /// Stored states have it.
    #[test]
    fn stays_what_it_is() {
        assert_eq!(digest(0, b""), 0);
        assert_eq!(digest(0, b"command"), 0x252f_3a03_80c9_5ece);
        assert_eq!(digest(7, b"longer than a word"), 0x88b9_5bb7_d65f_88a7);
    }

    #[test]
    fn every_bit_every_length_and_the_seed_count() {
        let bytes: Vec<u8> = (0..40).collect();
        let whole = digest(7, &bytes);
        assert_ne!(whole, digest(8, &bytes));
        for len in 0..bytes.len() {
            assert_ne!(whole, digest(7, &bytes[..len]));
            for bit in 0..8 {
                let mut changed = bytes.clone();
                changed[len] ^= 1 << bit;
                assert_ne!(whole, digest(7, &changed), "bit {bit} of byte {len}");
            }
        }
        assert_ne!(digest(0, &[0; 8]), digest(0, &[0; 9]), "zeros are counted");
    }
}
