//! A server's whole persistent state as one byte string, for hosts that ask for it
//! with PontoonConfig.whole_state. A batch changes only what it must: its cost does
//! not grow with the log.
//!
//! Layout, integers little-endian:
//!
//! | offset | field |
//! |---|---|
//! | 0  | magic `PNTN` |
//! | 4  | version: 2 |
//! | 5  | flags: 1 a vote is held, 2 there is a snapshot, 4 with a membership |
//! | 6  | 0, 0 |
//! | 8  | id of the server whose state this is |
//! | 16 | current term |
//! | 24 | voted for |
//! | 32 | snapshot: last included index |
//! | 40 | snapshot: last included term |
//! | 48 | snapshot: length of the service's bytes, which are stored apart |
//! | 56 | snapshot: digest of those bytes |
//! | 64 | number of entries |
//! | 72 | length of the entries' records |
//! | 80 | sum of the records' digests |
//! | 88 | digest of the bytes before |
//! | 96 | the records, each an encoded entry; the first follows the snapshot |
//! | …  | the snapshot's membership, whose digest is part of the sum |
//!
//! The header has a fixed size and is written anew with every change. A
//! record's digest is seeded with its index, so that the sum can follow an
//! append, a cut and a drop by looking at those records alone.
//!
//! The header has no room for a commit index. Instead, the record of a committed membership change has
//! its payload's variant as a three-byte integer.
//!
//! Digests are XXH3-64. Version 1 has the same layout with [`Format::V1`]'s checksum. It is
//! decoded, and the next change stores the whole state as version 2.

mod header;

use std::collections::VecDeque;

use pontoon_core::{Index, LogDelta, Membership, Payload, Persist, Restored, Snapshot, Term};
use pontoon_store::Format;

use crate::codec;
use crate::failure::Failure;
use crate::stored::read_members;
use header::{HEADER_BYTES, Header};
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) use header::{INDEX_MAX, seal};

/// Unused bytes in front of the image that are worth closing the gap.
const GAP_BYTES_MIN: usize = 4096;

/// The encoded state and the snapshot that belongs to it.
pub(crate) struct Blob {
    header: Header,
    /// `image[start..]` is the state. Dropped records leave a gap before it,
    /// which is closed once it outweighs the rest.
    image: Vec<u8>,
    start: usize,
    /// Where each record ends, counted in bytes of records since the beginning
    /// of time; `dropped` of them are gone from the front.
    ends: VecDeque<u64>,
    dropped: u64,
    snapshot: Option<Snapshot>,
    /// The snapshot's membership, which stands after the records.
    members: Vec<u8>,
    /// The membership changes after the last one that is marked as committed.
    changes: Vec<(Index, Term)>,
    #[cfg(test)]
    pub(crate) encoded_entries: u64,
    #[cfg(test)]
    pub(crate) moved_bytes: u64,
}

impl Blob {
    /// The state of server `id`.
    pub(crate) fn new(id: u64, restored: &Restored) -> Blob {
        let mut blob = Blob {
            header: Header {
                id,
                ..Header::default()
            },
            image: vec![0; HEADER_BYTES],
            start: 0,
            ends: VecDeque::new(),
            dropped: 0,
            snapshot: None,
            members: Vec::new(),
            changes: Vec::new(),
            #[cfg(test)]
            encoded_entries: 0,
            #[cfg(test)]
            moved_bytes: 0,
        };
        blob.apply(&Persist {
            hard_state: restored.hard_state,
            snapshot: restored.snapshot.clone(),
            log: Some(LogDelta {
                from: restored.snapshot.as_ref().map_or(0, |snapshot| snapshot.index) + 1,
                entries: restored.entries.clone(),
            }),
            ..Persist::default()
        });
        blob.record_commit(restored.commit_index);
        blob
    }

    /// The state, to be stored.
    pub(crate) fn state(&self) -> &[u8] {
        &self.image[self.start..]
    }

    /// The service's bytes, to be stored with the state.
    pub(crate) fn snapshot(&self) -> &[u8] {
        self.snapshot.as_ref().map_or(&[], |snapshot| &snapshot.data)
    }

    /// Takes over what changed.
    ///
    /// # Panics
    /// The change does not fit the state: the core and this record of it
    /// disagree about the log.
    pub(crate) fn apply(&mut self, persist: &Persist) {
        self.header.hard_state = persist.hard_state;
        self.image.truncate(self.position(self.end()));
        if let Some(snapshot) = &persist.snapshot {
            self.put_snapshot(snapshot);
        }
        if let Some(delta) = &persist.log {
            self.put_log(delta);
        }
        self.image.extend_from_slice(&self.members);
        self.close_gap();
        self.put_header();
    }

    /// Marks the last membership change up to `commit_index`, so that a restart applies it (rule 89).
    pub(crate) fn record_commit(&mut self, commit_index: Index) {
        let count = self.changes.partition_point(|(index, _)| *index <= commit_index);
        let Some((index, term)) = self.changes.drain(..count).next_back() else {
            return;
        };
        let at = (index - self.header.snapshot_index - 1) as usize;
        let (start, len_before) = (self.record(at).start, self.image.len());
        self.forget(at);
        codec::mark_committed(&mut self.image, start, term);
        let growth = (self.image.len() - len_before) as u64;
        self.ends.range_mut(at..).for_each(|end| *end += growth);
        self.header.record_sum = self.header.record_sum.wrapping_add(self.checksum(at));
        self.put_header();
    }

    fn put_header(&mut self) {
        self.header.entry_count = self.ends.len() as u64;
        self.header.record_bytes = self.end() - self.dropped;
        self.image[self.start..][..HEADER_BYTES].copy_from_slice(&self.header.encode());
    }

    fn put_snapshot(&mut self, snapshot: &Snapshot) {
        let base = self.header.snapshot_index;
        let covered = snapshot.index.checked_sub(base).expect("snapshots never move back");
        let dropped = self.ends.len().min(usize::try_from(covered).unwrap_or(usize::MAX));
        for at in 0..dropped {
            self.forget(at);
        }
        let gone = dropped.checked_sub(1).map_or(self.dropped, |last| self.ends[last]);
        self.start += (gone - self.dropped) as usize;
        self.dropped = gone;
        self.ends.drain(..dropped);
        self.changes.retain(|(index, _)| *index > snapshot.index);
        self.header.set_snapshot(snapshot);
        let members = snapshot.members.as_deref().map_or(Vec::new(), Membership::to_bytes);
        let [before, now] = [&self.members, &members].map(|members| members_digest(self.header.format, members));
        self.header.record_sum = self.header.record_sum.wrapping_sub(before).wrapping_add(now);
        self.members = members;
        self.snapshot = Some(snapshot.clone());
    }

    fn put_log(&mut self, delta: &LogDelta) {
        let keep = delta.from.checked_sub(self.header.snapshot_index + 1);
        let keep = keep.expect("the log changes after the snapshot alone") as usize;
        assert!(keep <= self.ends.len(), "a gap before entry {}", delta.from);
        for at in keep..self.ends.len() {
            self.forget(at);
        }
        self.ends.truncate(keep);
        self.changes.retain(|(index, _)| *index < delta.from);
        self.image.truncate(self.position(self.end()));
        for (index, entry) in (delta.from..).zip(&delta.entries) {
            let at = self.image.len();
            let len = codec::encode_entry(entry, &mut self.image).unwrap_or_else(|failure| panic!("{failure}"));
            let checksum = self.header.format.checksum(index, &self.image[at..]);
            self.header.record_sum = self.header.record_sum.wrapping_add(checksum);
            self.ends.push_back(self.end() + len as u64);
            if matches!(entry.payload, Payload::Change(_)) {
                self.changes.push((index, entry.term));
            }
            #[cfg(test)]
            {
                self.encoded_entries += 1;
            }
        }
    }

    /// Takes a record out of the sum.
    fn forget(&mut self, at: usize) {
        self.header.record_sum = self.header.record_sum.wrapping_sub(self.checksum(at));
    }

    fn checksum(&self, at: usize) -> u64 {
        let index = self.header.snapshot_index + 1 + at as u64;
        self.header.format.checksum(index, &self.image[self.record(at)])
    }

    /// Where a record is in the image.
    fn record(&self, at: usize) -> std::ops::Range<usize> {
        let begin = at.checked_sub(1).map_or(self.dropped, |before| self.ends[before]);
        self.position(begin)..self.position(self.ends[at])
    }

    /// Where the last record ends.
    fn end(&self) -> u64 {
        self.ends.back().copied().unwrap_or(self.dropped)
    }

    /// Where in the image a count of bytes since the beginning of time is.
    fn position(&self, bytes: u64) -> usize {
        self.start + HEADER_BYTES + (bytes - self.dropped) as usize
    }

    fn close_gap(&mut self) {
        let live = self.image.len() - self.start;
        if self.start < GAP_BYTES_MIN.max(live) {
            return;
        }
        self.image.drain(..self.start);
        self.start = 0;
        if self.image.capacity() / 4 > self.image.len().max(GAP_BYTES_MIN) {
            self.image.shrink_to(self.image.len() * 2);
        }
        #[cfg(test)]
        {
            self.moved_bytes += live as u64;
        }
    }
}

/// Reads what server `id` stored: the state and the snapshot beside it.
pub(crate) fn decode(id: u64, state: &[u8], snapshot: &[u8]) -> Result<Restored, Failure> {
    if state.is_empty() {
        return damaged(format!(
            "there is a snapshot of {} bytes but no state: pass both as they were stored together",
            snapshot.len()
        ));
    }
    let header = Header::decode(state)?;
    if header.id != id {
        return damaged(format!(
            "this is the state of server {}, not of server {id}: pass each server its own",
            header.id
        ));
    }
    header.check_snapshot(snapshot)?;
    let records = &state[HEADER_BYTES..];
    let record_bytes = usize::try_from(header.record_bytes).unwrap_or(usize::MAX);
    let split = records.split_at_checked(record_bytes);
    let Some((records, members)) = split.filter(|(_, members)| members.is_empty() != header.has_members) else {
        return damaged(format!(
            "the state is {} bytes long, its header says {}: it was truncated or extended",
            state.len(),
            header.record_bytes.saturating_add(HEADER_BYTES as u64)
        ));
    };
    let (mut entries, mut used, mut sum) = (vec![], 0, members_digest(header.format, members));
    let mut commit_index = 0;
    while used < records.len() {
        let (entry, len) = codec::decode_entry(&records[used..])?;
        let index = header.snapshot_index + 1 + entries.len() as u64;
        if codec::is_marked_committed(&entry, &records[used..]) {
            commit_index = index;
        }
        entries.push(entry);
        sum = sum.wrapping_add(header.format.checksum(index, &records[used..used + len]));
        used += len;
    }
    if entries.len() as u64 != header.entry_count || sum != header.record_sum {
        return damaged("the log in the state is corrupt".into());
    }
    let members = read_members(members)?;
    Ok(Restored {
        hard_state: header.hard_state,
        snapshot: header.has_snapshot.then(|| Snapshot {
            index: header.snapshot_index,
            term: header.snapshot_term,
            members,
            data: snapshot.into(),
        }),
        entries,
        commit_index,
    })
}

/// What a membership adds to the sum of the records' digests.
fn members_digest(format: Format, members: &[u8]) -> u64 {
    match members.is_empty() {
        true => 0,
        false => format.checksum(u64::MAX, members),
    }
}

fn damaged<T>(text: String) -> Result<T, Failure> {
    Err(Failure::Decode(text))
}

#[cfg(test)]
mod fixture_tests;
#[cfg(test)]
mod tests;
