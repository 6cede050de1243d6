//! Migration of a store from an older format to the current one.
//!
//! Each segment is copied to a new file with new checksums. One rename of the manifest then
//! switches from the old files to the new ones, so a crash leaves one complete store or the other.

use crate::discarded::DiscardedEnd;
use crate::error::Error;
use crate::files::{File, Folder};
use crate::format::Format;
use crate::manifest::{Manifest, SegmentAt, path};
use crate::record::{Head, Home, seal};
use crate::{recovery, rules, segment_names};

/// Migrates the store and returns its new manifest, and the end of the log that it did not copy.
/// The caller has synced the directory, and removes the old segments.
pub(crate) fn migrate(folder: &impl Folder, old: &Manifest) -> Result<(Manifest, Option<DiscardedEnd>), Error> {
    // A corrupt store is rejected before anything changes.
    let recovery::Log {
        next, discarded_end, ..
    } = recovery::read(folder, old)?;
    segment_names::remove_unused(folder, &old.segments)?;
    let mut file = old.segments.iter().map(|segment| segment.file).max().unwrap_or(0);
    let mut copies = Vec::new();
    for segment in &old.segments {
        file = segment_names::next_number(folder, file, &old.segments)?;
        copies.push(SegmentAt { file, ..*segment });
    }
    let new = Manifest {
        format: Format::CURRENT,
        id: old.id,
        durable: next - 1,
        segments: copies,
    };
    if let Err(error) = copy_segments(folder, old, &new) {
        // The disk may be full. Copies that stay are removed by the next attempt.
        let _ = segment_names::remove_unused(folder, &old.segments);
        return Err(error);
    }
    new.write(folder)?;
    Ok((new, discarded_end))
}

/// Writes the segments of `new` and makes them durable.
fn copy_segments(folder: &impl Folder, old: &Manifest, new: &Manifest) -> Result<(), Error> {
    let ends = new.segments.iter().skip(1).map(|after| after.first);
    for ((from, to), end) in old
        .segments
        .iter()
        .zip(&new.segments)
        .zip(ends.chain([new.durable + 1]))
    {
        let mut bytes = Vec::new();
        recovery::read_segment(folder, from, &mut bytes)?;
        let used = reseal(&mut bytes, end, old.home(from), new.home(to)).map_err(|offset| Error::Damaged {
            file: path(folder, &from.file_name()),
            offset: offset as u64,
            what: "a record changed during the migration".into(),
        })?;
        let write = || {
            let file = folder.create(&to.file_name())?;
            file.set_bytes(to.bytes)?;
            file.write_at(0, &bytes[..used])?;
            rules::sync(&file)
        };
        write().map_err(Error::io(
            "migrate the store to format 2 by writing",
            path(folder, &to.file_name()),
        ))?;
    }
    rules::sync_folder(folder).map_err(Error::io("sync", folder.name()))
}

/// Replaces the checksums of the records before number `end` and returns their total length.
/// It verifies each record first, so that corrupt bytes never get a valid checksum. The error is
/// the offset of a corrupt record.
fn reseal(segment: &mut [u8], end: u64, old: Home, new: Home) -> Result<usize, usize> {
    let mut offset = 0;
    for number in old.segment..end {
        let is_valid = |head: &Head| head.number == number && head.parts(segment, offset, old).is_some();
        let head = Head::read(segment, offset, old).filter(is_valid).ok_or(offset)?;
        seal(&mut segment[offset..][..head.bytes], number, offset, new);
        offset += head.bytes;
    }
    Ok(offset)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::{HEAD_BYTES, PART_BYTES};

    /// A disk may return other bytes for the copy than for the check before it.
    #[test]
    fn only_the_expected_record_gets_new_checksums() {
        let [old, new] = [Format::V1, Format::V2].map(|format| Home {
            store: 7,
            segment: 1,
            format,
        });
        let record = |number| {
            let mut bytes = [0; HEAD_BYTES + PART_BYTES];
            bytes[HEAD_BYTES + 8] = PART_BYTES as u8;
            seal(&mut bytes, number, 0, old);
            bytes
        };
        assert_eq!(reseal(&mut record(1), 2, old, new), Ok(HEAD_BYTES + PART_BYTES));
        assert_eq!(reseal(&mut record(2), 2, old, new), Err(0));
        for at in 0..HEAD_BYTES + PART_BYTES {
            let mut corrupt = record(1);
            corrupt[at] ^= 1;
            assert_eq!(reseal(&mut corrupt, 2, old, new), Err(0), "byte {at}");
        }
    }
}
