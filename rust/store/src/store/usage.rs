//! Deciding which old segments are worth a copy of what the groups need from them.

use super::Store;
use crate::files::{File, Folder};

/// How many bytes each copied byte must free. Copies of quiet groups then add at most a seventh to the writes.
pub(super) const USUAL_GAIN: u64 = 8;
/// The same if most of the log is unused, or if the volume is nearly full.
pub(super) const URGENT_GAIN: u64 = 2;

/// How much of a segment is needed.
pub(super) struct Usage {
    /// The number of its first record.
    pub(super) segment: u64,
    pub(super) bytes: u64,
    pub(super) needed: u64,
}

impl<F: Folder> Store<F> {
    /// Describes the oldest needed segment and all later ones.
    pub(super) fn usage(&self) -> Vec<Usage> {
        let unused = self.segments.iter().map(|segment| Usage {
            segment: segment.at.first,
            bytes: segment.at.bytes,
            needed: 0,
        });
        let mut usage: Vec<Usage> = unused.collect();
        for group in self.locator.catalog().groups.values() {
            for (segment, bytes) in group.needed_parts() {
                let at = usage.partition_point(|usage| usage.segment < segment);
                usage[at].needed += bytes;
            }
        }
        usage.into_iter().skip_while(|usage| usage.needed == 0).collect()
    }

    /// Whether the log is larger than twice what is needed, plus four segments.
    pub(super) fn is_mostly_unused(&self, usage: &[Usage]) -> bool {
        let bytes: u64 = usage.iter().map(|usage| usage.bytes).sum();
        let needed: u64 = usage.iter().map(|usage| usage.needed).sum();
        bytes > URGENT_GAIN * needed + 4 * self.segment_bytes
    }

    /// The last of the oldest segments whose release is worth most, if a copied byte costs `gain`. It must be
    /// worth a whole segment, so that the oldest entries of a busy group are left to its next snapshot.
    pub(super) fn last_worth_copying(&self, usage: &[Usage], gain: u64) -> Option<u64> {
        let (_, closed) = usage.split_last()?;
        let worths = closed.iter().scan(0, |worth, usage| {
            *worth += i128::from(usage.bytes) - i128::from(gain * usage.needed);
            Some((*worth, usage.segment))
        });
        let (worth, segment) = worths.max()?;
        (worth >= self.segment_bytes.into()).then_some(segment)
    }

    /// The free space of the log's volume, if it is known.
    pub(super) fn free_bytes(&self) -> Option<u64> {
        self.segments.last()?.file.with(File::free_volume_bytes)
    }
}
