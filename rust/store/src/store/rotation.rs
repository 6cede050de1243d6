//! Beginning a segment, and using the files of old ones again.
//!
//! A new segment takes up to four syncs: its file, that file's name, the manifest and the manifest's name. A host would
//! take a save with all of them for a hung disk. So the last saves in a segment each add one of the first three, and
//! the first save in the new segment adds the fourth. Opening the store ignores whatever was prepared.

use std::io::ErrorKind;

use super::{PAGE_BYTES, Segment, Store};
use crate::error::Error;
use crate::files::{File, Folder};
use crate::group::Group;
use crate::manifest::{self, SegmentAt, path};
use crate::{rules, segment_names};

/// The file for a segment that cannot reuse one. It has no blocks yet.
pub(super) struct NewFile<F> {
    pub(super) segment: Segment<F>,
    is_name_durable: bool,
}

impl<F: Folder> Store<F> {
    /// Takes the next step toward a new segment, with one sync at most, if the last one is nearly full after a record of
    /// this length. Only a failed sync of the directory is an error. Any other step is repeated when it is needed.
    pub(super) fn prepare_segment(&mut self, record_bytes: u64) -> Result<(), Error> {
        let room = self.segments.last().map_or(0, |last| last.at.bytes - self.end);
        // The next record is expected to fit into this, which by default is 1 MiB of commands and their headers.
        let margin = record_bytes.max(self.segment_bytes / 14);
        if room >= 4 * margin || record_bytes > self.segment_bytes / 4 {
            return Ok(());
        }
        let (bytes, is_last_record) = (self.segment_bytes, room < margin);
        if self.has_next_file && !is_last_record {
            return Ok(());
        }
        let new = self.usable_new_file(bytes);
        let file = self.reusable_file(bytes);
        let file = file.or(new.filter(|new| new.is_name_durable).map(|new| new.segment.at.file));
        let has_new_file = new.is_some();
        self.has_next_file = file.is_some();
        if (file.is_some() && !is_last_record) || self.find_files().is_err() {
            return Ok(());
        }
        match file {
            None if has_new_file => self.sync_new_name()?,
            None => drop(self.create_file(bytes)),
            Some(file) => {
                let (mut draft, first) = (self.manifest(self.unneeded_segments()), self.next);
                draft.segments.push(SegmentAt { first, file, bytes });
                self.draft = draft.write_draft(&self.folder).ok().map(|()| draft);
            }
        }
        Ok(())
    }

    /// How many of the oldest segments no group needs.
    pub(super) fn unneeded_segments(&self) -> usize {
        let needed = self.locator.catalog().groups.values().map(Group::first_segment).min();
        let is_unneeded = |segment: &Segment<F::File>| needed.is_none_or(|needed| segment.at.first < needed);
        self.segments.partition_point(is_unneeded)
    }

    /// Whether a file that no manifest lists can become a segment of this length. It may have been deleted.
    fn is_usable(&self, segment: &Segment<F::File>, bytes: u64) -> bool {
        let is_missing = |error: std::io::Error| error.kind() == ErrorKind::NotFound;
        segment.is_reusable_as(bytes) && !self.folder.fingerprint(&segment.at.file_name()).is_err_and(is_missing)
    }

    /// The number of an old file that can become a segment of this length.
    fn reusable_file(&self, bytes: u64) -> Option<u64> {
        let mut unused = self.free.iter().chain(&self.segments[..self.unneeded_segments()]);
        let reusable = unused.find(|segment| self.is_usable(segment, bytes));
        reusable.map(|segment| segment.at.file)
    }

    fn usable_new_file(&self, bytes: u64) -> Option<&NewFile<F::File>> {
        self.new_file.as_ref().filter(|new| self.is_usable(&new.segment, bytes))
    }

    /// Begins a segment for a record of this length, and gives up those that no group needs. After an
    /// error the lists of segments are unchanged.
    pub(super) fn begin_segment(&mut self, record_bytes: u64) -> Result<(), Error> {
        let bytes = self.segment_bytes.max(record_bytes.next_multiple_of(PAGE_BYTES));
        let unneeded = self.unneeded_segments();
        let reused = self.reusable_file(bytes);
        if reused.is_none() {
            if self.usable_new_file(bytes).is_none() {
                self.create_file(bytes)?;
            }
            self.sync_new_name()?;
        }
        if self.end == 0 {
            self.free.extend(self.segments.pop());
        }
        let unneeded = unneeded.min(self.segments.len());
        self.free.extend(self.segments.drain(..unneeded));
        let mut segment = match self.free.iter().position(|segment| Some(segment.at.file) == reused) {
            Some(at) => self.free.swap_remove(at),
            None => self.new_file.take().expect("it was just created").segment,
        };
        segment.begin(self.next);
        self.segments.push(segment);
        self.share_segments();
        self.prepared = if reused.is_some() { bytes } else { 0 };
        self.end = 0;
        self.has_next_file = false;
        self.is_manifest_stale = true;
        Ok(())
    }

    /// Writes the manifest after a segment was begun, and removes the files that are no longer needed.
    pub(super) fn publish_segments(&mut self) -> Result<(), Error> {
        self.write_manifest(0)?;
        self.is_manifest_stale = false;
        self.remove_spare_files(self.segments.len());
        Ok(())
    }

    /// Removes the free files, except for at most `kept` of the usual size. The durable manifest must list none.
    pub(super) fn remove_spare_files(&mut self, kept: usize) {
        let is_usual = |segment: &Segment<F::File>| segment.is_reusable_as(self.segment_bytes);
        let (usual, mut surplus): (Vec<_>, Vec<_>) = self.free.drain(..).partition(is_usual);
        self.free = usual;
        surplus.extend(self.free.drain(kept.min(self.free.len())..));
        for surplus in surplus {
            // One that stays is removed when the store is opened again.
            let _ = self.folder.remove(&surplus.at.file_name());
        }
    }

    /// Every open segment file, whether it is in use or not.
    pub(super) fn own_files(&self) -> impl Iterator<Item = &Segment<F::File>> {
        let new = self.new_file.iter().map(|new| &new.segment);
        self.segments.iter().chain(&self.free).chain(new)
    }

    /// Creates `new_file`, in place of an unusable one.
    fn create_file(&mut self, bytes: u64) -> Result<(), Error> {
        if let Some(unusable) = self.new_file.take() {
            let _ = self.folder.remove(&unusable.segment.at.file_name());
        }
        let known: Vec<_> = self.own_files().map(|segment| segment.at).collect();
        let last = known.iter().map(|segment| segment.file).max().unwrap_or(0);
        let at = SegmentAt {
            first: 0,
            file: segment_names::next_number(&self.folder, last, &known)?,
            bytes,
        };
        let path = path(&self.folder, &at.file_name());
        let file = self
            .folder
            .create(&at.file_name())
            .map_err(Error::opening("create", path.clone()))?;
        let prepared = file.set_bytes(bytes).and_then(|()| rules::sync(&file));
        prepared.map_err(Error::io("create", path))?;
        self.new_file = Some(NewFile {
            segment: Segment::new(&self.folder, at, file, None),
            is_name_durable: false,
        });
        Ok(())
    }

    /// Makes the name of `new_file` durable before a manifest lists it, or ends the store if that sync fails.
    fn sync_new_name(&mut self) -> Result<(), Error> {
        let Some(new) = self.new_file.as_mut().filter(|new| !new.is_name_durable) else {
            return Ok(());
        };
        let synced = manifest::sync_names(&self.folder);
        new.is_name_durable = synced.is_ok();
        self.note_write(synced)
    }
}
