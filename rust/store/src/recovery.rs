//! Reading a log from the beginning.

use std::collections::BTreeMap;

use crate::discarded::{DiscardedEnd, has_remains};
use crate::error::Error;
use crate::files::{File, Folder};
use crate::group::{Group, Place};
use crate::manifest::{Manifest, SegmentAt, path};
use crate::record::{Head, Home, Part, follows};
use crate::{buffer, rules};

/// What a log holds.
pub(crate) struct Log<F> {
    pub(crate) groups: BTreeMap<u64, Group>,
    /// In the order of the manifest, each with the offset of its last record.
    pub(crate) files: Vec<(F, Option<u64>)>,
    /// Number of the next record.
    pub(crate) next: u64,
    /// Where in the last segment it goes.
    pub(crate) end: usize,
    /// Where the record before it begins.
    pub(crate) last: usize,
    /// Where the rest of that file begins to be zeros. Before that is an unfinished record,
    /// or what the file held before.
    pub(crate) remains_end: usize,
    pub(crate) discarded_end: Option<DiscardedEnd>,
}

/// Makes later reads of these segments come from the disk. It returns the first failed sync, which a
/// reader may ignore: a read-only file system can reject every sync.
pub(crate) fn evict<'a>(folder: &impl Folder, segments: impl IntoIterator<Item = &'a SegmentAt>) -> Result<(), Error> {
    let mut result = Ok(());
    for name in segments.into_iter().map(|segment| segment.file_name()) {
        // `read` reports a segment that cannot be opened.
        if let Ok(file) = folder.open(&name) {
            let evicted = rules::evict(&file).map_err(Error::io("sync", path(folder, &name)));
            result = result.and(evicted);
        }
    }
    result
}

/// Reads all records, and refuses what is damaged. Changes nothing.
///
/// Rule 8: Only an unfinished write at the end of the log may be discarded. Corruption before the end is an error.
pub(crate) fn read<F: Folder>(folder: &F, manifest: &Manifest) -> Result<Log<F::File>, Error> {
    let mut log = Log {
        groups: BTreeMap::new(),
        files: Vec::new(),
        next: manifest
            .segments
            .first()
            .map_or(manifest.durable + 1, |segment| segment.first),
        end: 0,
        last: 0,
        remains_end: 0,
        discarded_end: None,
    };
    let mut bytes = Vec::new();
    let mut segments = manifest.segments.iter().peekable();
    while let Some(segment) = segments.next() {
        let file = read_segment(folder, segment, &mut bytes)?;
        let home = manifest.home(segment);
        log.scan(&bytes, home);
        log.files.push((file, (log.end > 0).then_some(log.last as u64)));
        // No file is reused before the first segment is released.
        let may_be_reused = manifest.segments[0].first > 1;
        let has_more = segments.peek().is_none() && log.remains_end > log.end;
        if has_more && has_remains(&bytes, log.end, home, may_be_reused) {
            log.discarded_end = Some(DiscardedEnd {
                file: path(folder, &segment.file_name()),
                offset: log.end as u64,
                record: log.next,
            });
        }
        let promised = segments.peek().map_or(manifest.durable + 1, |after| after.first);
        let what = if !rules::is_complete(log.next, promised) {
            format!(
                "record {} is missing or corrupt, although the manifest shows that it was saved",
                log.next
            )
        } else if log.remains_end > log.end && follows(&bytes, log.end, log.next + 1, home) {
            format!("record {} is corrupt, and a later one is intact", log.next)
        } else {
            continue;
        };
        return Err(Error::Damaged {
            file: path(folder, &segment.file_name()),
            offset: log.end as u64,
            what,
        });
    }
    let missing = log.groups.iter().find_map(|(id, group)| Some((id, group.missing()?)));
    match missing {
        Some((group, index)) => Err(Error::Damaged {
            file: path(folder, crate::manifest::NAME),
            offset: 0,
            what: format!("entry {index} of group {group} is in none of the files that it names"),
        }),
        None => Ok(log),
    }
}

/// Opens a segment, checks its length and reads all of it into `buffer`.
pub(crate) fn read_segment<F: Folder>(folder: &F, segment: &SegmentAt, buffer: &mut Vec<u8>) -> Result<F::File, Error> {
    let path = path(folder, &segment.file_name());
    let damaged = |offset, what: String| Error::Damaged {
        file: path.clone(),
        offset,
        what,
    };
    let file = match folder.open(&segment.file_name()) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            return Err(damaged(0, "it is missing, but the manifest names it".into()));
        }
        file => file.map_err(Error::io("open", path.clone()))?,
    };
    let bytes = file.bytes().map_err(Error::io("read", path.clone()))?;
    if bytes != segment.bytes {
        let what = format!("it should be {} bytes long", segment.bytes);
        return Err(damaged(bytes.min(segment.bytes), what));
    }
    if buffer.capacity() < bytes as usize {
        *buffer = buffer::with_room(bytes as usize);
    }
    buffer.resize(bytes as usize, 0);
    file.read_at(0, buffer).map_err(Error::io("read", path.clone()))?;
    Ok(file)
}

impl<F> Log<F> {
    /// Takes over the records of a segment, up to the first that is not whole.
    fn scan(&mut self, bytes: &[u8], home: Home) {
        let mut offset = 0;
        self.last = 0;
        let unfinished_end = loop {
            let Some(head) = Head::read(bytes, offset, home).filter(|head| head.number == self.next) else {
                break offset;
            };
            let Some(parts) = head.parts(bytes, offset, home) else {
                break (offset + head.bytes).min(bytes.len());
            };
            for (part, at) in parts {
                let place = Place {
                    segment: home.segment,
                    offset: at as u64,
                    bytes: part.bytes,
                };
                apply(&mut self.groups, &part, place);
            }
            self.next += 1;
            self.last = offset;
            offset += head.bytes;
        };
        self.end = rules::next_offset(offset, unfinished_end);
        self.remains_end = nonzero_end(bytes);
    }
}

/// The length of `bytes` without their trailing zeros, which are most of a new segment.
fn nonzero_end(mut bytes: &[u8]) -> usize {
    while let Some(rest) = bytes.strip_suffix(&[0; 4096]) {
        bytes = rest;
    }
    bytes.iter().rposition(|&byte| byte != 0).map_or(0, |last| last + 1)
}

/// Takes over what a part says of its group.
pub(crate) fn apply(groups: &mut BTreeMap<u64, Group>, part: &Part, place: Place) {
    match part.is_dropped {
        true => drop(groups.remove(&part.group)),
        false => groups.entry(part.group).or_default().apply(part, place),
    }
}
