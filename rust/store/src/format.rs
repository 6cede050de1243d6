//! The versions of the stored formats. They have the same layout and differ in their checksum.

use twox_hash::XxHash3_64;

/// A version of Pontoon's on-disk format. The versions differ in their checksum algorithm. They apply
/// both to the store's files and to the C API's encoding of a server's state as one byte string
/// (`PontoonStored.whole_state`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(u8)]
pub enum Format {
    /// The old format, which is read but no longer written. Its checksum, [`pontoon_core::digest`],
    /// misses some two-bit errors.
    V1 = 1,
    /// The current format, whose checksum is XXH3-64.
    #[default]
    V2 = 2,
}

impl Format {
    /// The format in which this library writes.
    pub const CURRENT: Format = Format::V2;

    /// The format with this version number, if this library reads it.
    pub fn from_version(version: u64) -> Option<Format> {
        [Format::V1, Format::V2]
            .into_iter()
            .find(|format| *format as u64 == version)
    }

    /// Returns this format's checksum of `bytes`, seeded with `seed`.
    pub fn checksum(self, seed: u64, bytes: &[u8]) -> u64 {
        match self {
            Format::V1 => pontoon_core::digest(seed, bytes),
            Format::V2 => XxHash3_64::oneshot_with_seed(seed, bytes),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Format;

    /// The values come from the reference implementation of xxHash.
    #[test]
    fn format_2_uses_standard_xxh3() {
        let long: Vec<u8> = (0..5000).map(|at| at as u8).collect();
        assert_eq!(Format::V2.checksum(0, b""), 0x2d06_8005_38d3_94c2);
        assert_eq!(Format::V2.checksum(7, b"longer than a word"), 0x9214_c237_f9be_0ef9);
        assert_eq!(Format::V2.checksum(u64::MAX, &long), 0xf328_5045_8245_7544);
    }
}
