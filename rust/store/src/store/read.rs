//! Reading a group's state: all of it, its outline, or a few of its entries.

use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use pontoon_core::{Change, Entry, Index, Membership, Outline, Payload, Restored, Snapshot, Term};

use super::{Locator, SegmentFile, Store};
use crate::batch::Kind;
use crate::buffer;
use crate::error::Error;
use crate::files::{File, Folder};
use crate::group::{Extent, Group, Place, SnapshotAt};
use crate::manifest::path;
use crate::record::{HEAD_BYTES, Head, Part};

/// Where some entries of a group are. It does not borrow the store, so another thread can
/// [`read`](Location::read) them while the store saves.
pub struct Location<F> {
    pub(super) segment: Arc<SegmentFile<F>>,
    pub(super) group: u64,
    pub(super) indexes: RangeInclusive<Index>,
    pub(super) extents: Vec<Extent>,
}

/// Two locations are equal if they begin at the same byte of the log.
impl<F> PartialEq for Location<F> {
    fn eq(&self, other: &Location<F>) -> bool {
        (self.segment.home, self.extents[0].place.offset) == (other.segment.home, other.extents[0].place.offset)
    }
}

/// Consecutive entries whose checksums were verified.
#[derive(Debug, Default)]
pub struct StoredEntries {
    bytes: Vec<u8>,
    entries: Vec<(Term, Kind, Range<usize>)>,
}

impl StoredEntries {
    /// Each entry's term, kind and data, in order.
    pub fn iter(&self) -> impl Iterator<Item = (Term, Kind, &[u8])> {
        (self.entries.iter()).map(|(term, kind, data)| (*term, *kind, &self.bytes[data.clone()]))
    }

    /// Copies the entries, for [`Raft::load_done`](pontoon_core::Raft::load_done).
    #[must_use]
    pub fn to_vec(&self) -> Vec<Entry> {
        self.iter().map(to_entry).collect()
    }
}

/// Copies an entry of a [`StoredEntries`].
fn to_entry((term, kind, data): (Term, Kind, &[u8])) -> Entry {
    let payload = match kind {
        Kind::Command => Payload::Command(data.into()),
        Kind::Noop => Payload::Noop,
        Kind::Change => Payload::Change(Change::from_bytes(data).expect("the read has decoded it").into()),
    };
    Entry { term, payload }
}

impl<F: File> Location<F> {
    /// Reads the entries, and verifies their checksums.
    ///
    /// # Errors
    /// [`Error::Io`], [`Error::Damaged`]. A save since [`Store::locate`] may have moved or discarded the
    /// entries and reused their file. So they are corrupt only if `locate` still returns an equal location.
    pub fn read(&self) -> Result<StoredEntries, Error> {
        let SegmentFile { file, home, .. } = &*self.segment;
        self.read_extents()
            .inspect_err(|error| file.note_failed_read(home.segment, error))
    }

    fn read_extents(&self) -> Result<StoredEntries, Error> {
        let SegmentFile { file, path, .. } = &*self.segment;
        let length = self.extents.iter().map(|extent| extent.place.bytes as usize).sum();
        let mut found = StoredEntries {
            bytes: buffer::with_room(length),
            entries: Vec::new(),
        };
        found.bytes.resize(length, 0);
        let mut start = 0;
        for extent in &self.extents {
            let end = start + extent.place.bytes as usize;
            let read = file.with(|file| file.read_at(extent.place.offset, &mut found.bytes[start..end]));
            read.map_err(Error::io("read", path.clone()))?;
            let decoded = self.decode(extent, start..end, &mut found);
            decoded.ok_or_else(|| corrupt(path.clone(), extent.place))?;
            start = end;
        }
        Ok(found)
    }

    /// Lists the wanted entries of an extent, whose bytes are at `range` in `found`.
    fn decode(&self, extent: &Extent, range: Range<usize>, found: &mut StoredEntries) -> Option<()> {
        let (mut at, mut next_index) = (range.start, extent.first);
        while next_index <= extent.last {
            let (rest, offset) = (
                &found.bytes[at..range.end],
                extent.place.offset as usize + at - range.start,
            );
            if Head::parse(rest, offset, self.segment.home).is_some() {
                at += HEAD_BYTES;
                continue;
            }
            let (part, _) = Part::read(rest, offset, self.segment.home)?;
            let is_first = at == range.start; // it has no index if it is a copy of kept entries
            at += part.bytes as usize;
            if !is_first && (part.group, part.entries_from) != (self.group, next_index) {
                continue;
            }
            let (_, _, entries) = part.body(&rest[..part.bytes as usize])?;
            for entry in entries.take((extent.last + 1 - next_index) as usize) {
                let (term, kind, data) = entry?;
                if kind == Kind::Change {
                    Change::from_bytes(data)?;
                }
                if self.indexes.contains(&next_index) {
                    let start = data.as_ptr().addr() - found.bytes.as_ptr().addr();
                    found.entries.push((term, kind, start..start + data.len()));
                }
                next_index += 1;
            }
        }
        Some(())
    }
}

fn corrupt(file: String, place: Place) -> Error {
    Error::Damaged {
        file,
        offset: place.offset,
        what: "a record is malformed or does not match its checksum".into(),
    }
}

impl<F: Folder> Store<F> {
    /// Returns a group's persistent state, which is the result of all its saved changes. A group
    /// without changes has the default state. Pass the result to
    /// [`Raft::restore`](pontoon_core::Raft::restore).
    ///
    /// # Errors
    /// [`Error::Damaged`], [`Error::Io`].
    pub fn load(&self, group: u64) -> Result<Restored, Error> {
        let mut restored = self.load_without_log(group)?;
        self.visit_log(group, |_, entry| restored.entries.push(to_entry(entry)))?;
        Ok(restored)
    }

    /// Like [`load`](Store::load), but leaves out the commands up to the stored commit index. Pass the
    /// result to [`Raft::restore`](pontoon_core::Raft::restore).
    ///
    /// # Errors
    /// [`Error::Damaged`], [`Error::Io`].
    pub fn load_outline(&self, group: u64) -> Result<Outline, Error> {
        let restored = self.load_without_log(group)?;
        let (commit_index, mut outline) = (restored.commit_index, Outline::from(restored));
        let overhead = Payload::Noop.cost();
        self.visit_log(group, |index, (term, kind, data)| {
            match kind != Kind::Change && index <= commit_index {
                true => outline.omit(term, 1, (overhead + data.len()) as u64),
                false => outline.push(to_entry((term, kind, data))),
            }
        })?;
        Ok(outline)
    }

    /// Finds a group's entries from the first of `indexes` on, without any I/O. The result is `None` if the
    /// store does not have that entry.
    ///
    /// A read covers at most `max_bytes` of the log, unless one saved change is larger. A checksum covers
    /// the whole change, so all of its entries are then returned together.
    ///
    /// # Errors
    /// [`Error::Io`], if a write has failed.
    pub fn locate(
        &self,
        group: u64,
        indexes: RangeInclusive<Index>,
        max_bytes: usize,
    ) -> Result<Option<Location<F::File>>, Error> {
        self.locator.locate(group, indexes, max_bytes)
    }

    /// Returns a handle with which another thread can [`locate`](Store::locate) entries during a save.
    #[must_use]
    pub fn locator(&self) -> Locator<F::File> {
        self.locator.clone()
    }

    /// Keeps a group's entries from `index` on readable, although a snapshot replaces them. Call it with
    /// [`Raft::first_index`](pontoon_core::Raft::first_index) before you save a snapshot. It holds until
    /// the next call, and `Index::MAX` keeps none, which is the default.
    ///
    /// The entries are lost when the store is closed.
    pub fn keep_from(&mut self, group: u64, index: Index) {
        if let Some(group) = self.locator.edit_catalog().groups.get_mut(&group) {
            group.keep_from(index);
        }
    }

    fn load_without_log(&self, group: u64) -> Result<Restored, Error> {
        self.check_alive()?;
        self.unloaded.remove(group);
        let catalog = self.locator.catalog();
        let Some(group) = catalog.groups.get(&group) else {
            return Ok(Restored::default());
        };
        Ok(Restored {
            hard_state: group.hard_state,
            commit_index: group.commit_index,
            snapshot: group.snapshot.map(|at| self.load_snapshot(at)).transpose()?,
            entries: Vec::new(),
        })
    }

    fn load_snapshot(&self, at: SnapshotAt) -> Result<Snapshot, Error> {
        self.read_snapshot(at.place, |members, data| {
            let known = Membership::from_bytes(members);
            (known.is_some() || members.is_empty()).then(|| Snapshot {
                index: at.index,
                term: at.term,
                members: known.map(Box::new),
                data: data.into(),
            })
        })
    }

    /// Gives a snapshot's membership and data to `decode`, which returns `None` if they are malformed.
    pub(super) fn read_snapshot<T>(
        &self,
        place: Place,
        decode: impl FnOnce(&[u8], &[u8]) -> Option<T>,
    ) -> Result<T, Error> {
        let segment = self.segment(place);
        let path = path(&self.folder, &segment.at.file_name());
        let mut bytes = vec![0; place.bytes as usize];
        let note = |error: &Error| segment.file.note_failed_read(place.segment, error);
        let read = segment.file.with(|file| file.read_at(place.offset, &mut bytes));
        read.map_err(Error::io("read", path.clone())).inspect_err(note)?;
        let part = Part::read(&bytes, place.offset as usize, self.home(segment));
        let body = part.and_then(|(part, _)| part.body(&bytes));
        let decoded = body.and_then(|(members, data, _)| decode(members, data));
        decoded.ok_or_else(|| corrupt(path, place)).inspect_err(note)
    }

    /// Calls `visit` for each entry after the snapshot. One extent is in memory at a time.
    fn visit_log(&self, id: u64, mut visit: impl FnMut(Index, (Term, Kind, &[u8]))) -> Result<(), Error> {
        let catalog = self.locator.catalog();
        let Some(group) = catalog.groups.get(&id) else {
            return Ok(());
        };
        for extent in group.live_extents() {
            let (first_index, entries) = self.read_extent(id, group, extent)?;
            (first_index..)
                .zip(entries.iter())
                .for_each(|(index, entry)| visit(index, entry));
        }
        Ok(())
    }

    /// The entries of an extent that follow the snapshot, and the index of the first.
    pub(super) fn read_extent(&self, id: u64, group: &Group, extent: &Extent) -> Result<(Index, StoredEntries), Error> {
        let first_index = extent.first.max(group.base() + 1);
        let location = self.location(id, first_index..=extent.last, vec![*extent]);
        Ok((first_index, location.read()?))
    }

    /// The location of extents that are in one segment.
    pub(super) fn location(
        &self,
        group: u64,
        indexes: RangeInclusive<Index>,
        extents: Vec<Extent>,
    ) -> Location<F::File> {
        Location {
            segment: self.segment_file(self.segment(extents[0].place)),
            group,
            indexes,
            extents,
        }
    }
}
