//! Recognizing that the log does not end where its last write ended.

use std::fmt;

use crate::record::{Head, Home};
use crate::store::PAGE_BYTES;

/// Unreadable data after the last intact record, which [`Store::open`](crate::Store::open) erases. It is
/// an interrupted write, or synced records that the disk has corrupted. The two look alike.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DiscardedEnd {
    /// The last segment's file.
    pub file: String,
    /// The byte offset at which the data begins.
    pub offset: u64,
    /// The number of the first record that is missing.
    pub record: u64,
}

impl fmt::Display for DiscardedEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let DiscardedEnd { file, offset, record } = self;
        write!(
            f,
            "{file} is unreadable from byte {offset} (record {record}), and a start discards this end of the log. \
             That is harmless if a crash or a failed write interrupted the record. If you have other signs that \
             the disk is faulty, this server may have lost acknowledged writes: keep its directory, and replace the \
             server only if the others have a leader while it is stopped"
        )
    }
}

/// Whether something was written after the intact records of a segment, which end at `end`.
///
/// Each write is padded with zeros to the end of its page. Beyond that, a reused file has old records, so
/// only a header of this segment counts there.
pub(crate) fn has_remains(segment: &[u8], end: usize, home: Home, may_be_reused: bool) -> bool {
    let zeros_end = match may_be_reused {
        true => end.next_multiple_of(PAGE_BYTES as usize).min(segment.len()),
        false => segment.len(),
    };
    Head::read(segment, end, home).is_some() || segment[end..zeros_end].iter().any(|&byte| byte != 0)
}
