//! Copying what is still needed of the oldest segments, so that their files can be reused.

use super::usage::{URGENT_GAIN, USUAL_GAIN};
use super::{STEP_BYTES, Store, StoredEntries};
use crate::batch::Batch;
use crate::error::Error;
use crate::files::Folder;
use crate::group::Group;

/// One record with all that some groups need of the segments up to `last_segment`.
pub(super) struct StateCopy {
    batch: Batch,
    bytes: u64,
    groups: Vec<u64>,
    last_segment: u64,
}

impl StateCopy {
    /// A copy must not be what fills the volume. It allocates one step ahead, and leaves another for the next save.
    pub(super) fn fits_in(&self, free_bytes: u64) -> bool {
        self.bytes + 2 * STEP_BYTES <= free_bytes
    }
}

impl<F: Folder> Store<F> {
    /// Follows each new segment. If little of the oldest segments is needed, it writes that again, so that the next
    /// [`begin_segment`](Store::begin_segment) releases them.
    pub(super) fn restate(&mut self) -> Result<(), Error> {
        let usage = self.usage();
        let is_urgent = self.is_mostly_unused(&usage);
        let gain = if is_urgent { URGENT_GAIN } else { USUAL_GAIN };
        let Some(segment) = self.last_worth_copying(&usage, gain) else {
            return Ok(());
        };
        let copy = match self.read_copy(segment) {
            // A snapshot may still replace the unreadable data. But the log must not grow unnoticed.
            Err(_) if !is_urgent || self.is_corruption_watched => return Ok(()),
            copy => copy?,
        };
        // A manifest was just written, so a report of no space is wrong. ext4 gives it to root, whose writes succeed.
        let free = self.free_bytes().filter(|&free| free > 0);
        if self.has_blocks_for(copy.bytes) || free.is_none_or(|free| copy.fits_in(free)) {
            self.write_copy(copy)?;
        }
        Ok(())
    }

    /// Whether a record of this length only overwrites blocks that the log already has.
    fn has_blocks_for(&self, bytes: u64) -> bool {
        match self.needs_new_segment(bytes) {
            true => bytes <= self.segment_bytes && !self.free.is_empty(),
            false => self.end + bytes <= self.prepared,
        }
    }

    /// Reads what is needed of the oldest segments, up to `limit` at most. It ends after about half a segment,
    /// because saves wait meanwhile.
    pub(super) fn read_copy(&self, limit: u64) -> Result<StateCopy, Error> {
        let mut copy = StateCopy {
            batch: Batch::default(),
            bytes: 0,
            groups: Vec::new(),
            last_segment: self.last_of_one_copy().min(limit),
        };
        for (&id, group) in &self.locator.catalog().groups {
            if group.first_segment() <= copy.last_segment && copy.bytes <= self.segment_bytes / 2 {
                self.copy_kept(id, group, copy.last_segment, &mut copy.batch);
                self.restate_group(id, group, copy.last_segment, &mut copy.batch)?;
                copy.groups.push(id);
                copy.bytes = copy.batch.record().0.len() as u64;
            }
        }
        copy.batch.finish_checked()?; // a copy that lacks something must not replace the original
        Ok(copy)
    }

    /// The last segment up to which at most half a segment is needed, or else the oldest needed one.
    fn last_of_one_copy(&self) -> u64 {
        let (usage, mut needed) = (self.usage(), 0);
        let within = usage.iter().take_while(|usage| {
            needed += usage.needed;
            needed <= self.segment_bytes / 2
        });
        within.last().or(usage.first()).map_or(0, |usage| usage.segment)
    }

    pub(super) fn write_copy(&mut self, mut copy: StateCopy) -> Result<(), Error> {
        if copy.groups.is_empty() {
            return Ok(());
        }
        let written = self.write(&mut copy.batch);
        self.is_copy_due = false;
        self.note_write(written)?;
        let groups = &mut self.locator.edit_catalog().groups;
        for id in copy.groups {
            groups
                .entry(id)
                .and_modify(|group| group.drop_kept_up_to(copy.last_segment));
        }
        Ok(())
    }

    /// Copies the entries that a group keeps behind its snapshot, because a follower may need them for a long
    /// time. Unreadable ones are left out, since the snapshot can take their place.
    fn copy_kept(&self, id: u64, group: &Group, last_segment: u64, batch: &mut Batch) {
        for extent in group
            .kept_extents()
            .filter(|extent| extent.place.segment <= last_segment)
        {
            let indexes = extent.first..=extent.last.min(group.base());
            if let Ok(entries) = self.location(id, indexes, vec![*extent]).read() {
                batch.restate(id, group.hard_state, group.commit_index);
                batch.keep(extent.first);
                add_entries(batch, &entries);
            }
        }
    }

    fn restate_group(&self, id: u64, group: &Group, last_segment: u64, batch: &mut Batch) -> Result<(), Error> {
        batch.restate(id, group.hard_state, group.commit_index);
        if let Some(at) = group.snapshot.filter(|at| at.place.segment <= last_segment) {
            self.read_snapshot(at.place, |members, data| {
                batch.snapshot(at.index, at.term, members, data);
                Some(())
            })?;
        }
        let mut end = 0;
        for extent in group
            .live_extents()
            .filter(|extent| extent.place.segment <= last_segment)
        {
            let (first, entries) = self.read_extent(id, group, extent)?;
            if end > 0 && first != end {
                batch.restate(id, group.hard_state, group.commit_index);
            }
            if first != end {
                batch.log(first);
            }
            add_entries(batch, &entries);
            end = extent.last + 1;
        }
        Ok(())
    }
}

fn add_entries(batch: &mut Batch, entries: &StoredEntries) {
    for (term, kind, data) in entries.iter() {
        batch.entry(term, kind, data);
    }
}
