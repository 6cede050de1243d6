//! Copying what is still needed of the oldest segment, so that its file can be reused.

use super::{Store, StoredEntries};
use crate::batch::Batch;
use crate::error::Error;
use crate::files::Folder;
use crate::group::Group;

impl<F: Folder> Store<F> {
    /// If less than half of the log is needed, writes what is needed of the oldest segment again, so that
    /// the next [`begin_segment`](Store::begin_segment) releases it.
    pub(super) fn restate(&mut self) -> Result<(), Error> {
        let bytes: u64 = self.segments.iter().map(|segment| segment.at.bytes).sum();
        let catalog = self.locator.catalog();
        let needed: u64 = catalog.groups.values().map(Group::bytes).sum();
        if bytes <= 2 * needed + 4 * self.segment_bytes {
            return Ok(());
        }
        let oldest = self.segments[0].at.first;
        let (mut batch, mut restated) = (Batch::default(), Vec::new());
        for (&id, group) in catalog
            .groups
            .iter()
            .filter(|(_, group)| group.first_segment() == oldest)
        {
            self.copy_kept(id, group, oldest, &mut batch);
            self.restate_group(id, group, oldest, &mut batch)?;
            restated.push(id);
            if batch.record().0.len() as u64 > self.segment_bytes / 2 {
                break;
            }
        }
        drop(catalog);
        self.write(&mut batch)?;
        let groups = &mut self.locator.edit_catalog().groups;
        for id in restated {
            groups.entry(id).and_modify(|group| group.drop_kept_in(oldest));
        }
        Ok(())
    }

    /// Copies the entries that a group keeps behind its snapshot, because a follower may need them for a long
    /// time. Unreadable ones are left out, since the snapshot can take their place.
    fn copy_kept(&self, id: u64, group: &Group, segment: u64, batch: &mut Batch) {
        for extent in group.kept_extents().filter(|extent| extent.place.segment == segment) {
            let indexes = extent.first..=extent.last.min(group.base());
            if let Ok(entries) = self.location(id, indexes, vec![*extent]).read() {
                batch.restate(id, group.hard_state, group.commit_index);
                batch.keep(extent.first);
                add_entries(batch, &entries);
            }
        }
    }

    fn restate_group(&self, id: u64, group: &Group, segment: u64, batch: &mut Batch) -> Result<(), Error> {
        batch.restate(id, group.hard_state, group.commit_index);
        if let Some(at) = group.snapshot.filter(|at| at.place.segment == segment) {
            self.read_snapshot(at.place, |members, data| {
                batch.snapshot(at.index, at.term, members, data);
                Some(())
            })?;
        }
        let mut end = 0;
        for extent in group.live_extents().filter(|extent| extent.place.segment == segment) {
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
