//! Deciding whether a batch can follow what is stored.
//!
//! Two checks keep committed entries from being replaced. The stored commit index protects them from any change,
//! but it lags behind the acknowledged writes. So a server's change also names the end of the log that it follows,
//! which rejects the first save of a server that does not know the latest one.

use std::collections::BTreeMap;

use pontoon_core::{Index, LogEnd};

use super::{Store, StoredEntries};
use crate::batch::{Batch, Kind, LastEntry};
use crate::error::Error;
use crate::files::Folder;
use crate::group::Group;
use crate::record::Part;
use crate::rules;

/// What the checks remember of a group.
#[derive(Default)]
pub(super) struct History {
    /// The highest commit index since the store was opened. A change need not repeat it.
    committed: Index,
    /// The log's last entry. It is unknown after a change that only truncates the log.
    last_entry: Option<LastEntry>,
}

impl History {
    pub(super) fn of_groups(groups: &BTreeMap<u64, Group>) -> BTreeMap<u64, History> {
        let history = |group: &Group| History {
            committed: group.commit_index.min(group.last_index()),
            last_entry: None,
        };
        groups.iter().map(|(id, group)| (*id, history(group))).collect()
    }
}

const ADVICE: &str = "load and save each node with the same group number, give each node its own, and load \
                      the state again for each new node";

impl<F: Folder> Store<F> {
    /// Reads each log's last entry while the store is opened, so that later corruption does not hide it from the checks.
    pub(super) fn note_last_entries(&mut self) {
        let catalog = self.locator.catalog();
        for (id, group) in &catalog.groups {
            let last_entry = self.read_last_entry(*id, group).ok();
            self.histories.entry(*id).or_default().last_entry = last_entry;
        }
    }

    pub(super) fn check(&self, batch: &mut Batch) -> Result<(), Error> {
        batch.finish_checked()?;
        let mut groups: Vec<u64> = batch.changes().map(|(part, ..)| part.group).collect();
        groups.sort_unstable();
        if let Some(pair) = groups.windows(2).find(|pair| pair[0] == pair[1]) {
            return Err(Error::Refused(format!("group {} is in the batch twice", pair[0])));
        }
        let (catalog, nothing) = (self.locator.catalog(), Group::default());
        for (part, bytes, note) in batch.changes() {
            let group = catalog.groups.get(&part.group).unwrap_or(&nothing);
            group.refuses(part).map_or(Ok(()), |why| Err(Error::Refused(why)))?;
            self.unloaded.check(part)?;
            if let Some(why) = self.conflict(group, part, note.follows)?
                && !self.is_repetition(group, part, bytes)?
            {
                return Err(Error::Refused(why));
            }
        }
        Ok(())
    }

    /// Why a change that fits the log must still not be saved.
    fn conflict(&self, group: &Group, part: &Part, follows: Option<LogEnd>) -> Result<Option<String>, Error> {
        let id = part.group;
        if let Some(end) = follows
            && let Some(stored) = self.log_ends(id, group)
            && !rules::knows_log(end, stored)
        {
            let last = group.last_index();
            return Ok(Some(format!(
                "group {id} has a log up to index {last}, and this change is from a node with another log: {ADVICE}"
            )));
        }
        let from = part.entries_from;
        let committed = self.histories.get(&id).map_or(0, |history| history.committed);
        if rules::keeps_committed(from, committed) || (committed == 1 && self.begins_with_members(id, group)?) {
            return Ok(None);
        }
        Ok(Some(format!(
            "group {id} is committed up to entry {committed}, and this change would replace entry {from}: {ADVICE}"
        )))
    }

    /// Where a server's log can end. That is before the stored log's last entry, if that is a placeholder.
    ///
    /// It is `None` if that entry is unknown and unreadable. The snapshot that replaces it must not fail for that.
    fn log_ends(&self, id: u64, group: &Group) -> Option<[LogEnd; 2]> {
        let index = group.last_index();
        let known = self.histories.get(&id).and_then(|history| history.last_entry);
        let last = match known.filter(|_| index > group.base()) {
            Some(last) => last,
            None => self.read_last_entry(id, group).ok()?,
        };
        Some([index, index - Index::from(last.may_be_placeholder)].map(|index| LogEnd::new(index, last.term)))
    }

    fn read_last_entry(&self, id: u64, group: &Group) -> Result<LastEntry, Error> {
        let read = self.read_from(id, group, group.last_index())?;
        let (term, kind, data) = match read.iter().flat_map(StoredEntries::iter).last() {
            Some(entry) => entry,
            None => (group.snapshot.map_or(0, |snapshot| snapshot.term), Kind::Noop, &[][..]),
        };
        Ok(LastEntry::new(term, kind, data))
    }

    /// A bootstrapped server may discard its first entry, although that counts as committed (rule 77).
    fn begins_with_members(&self, id: u64, group: &Group) -> Result<bool, Error> {
        let read = self.read_from(id, group, 1)?;
        let first = read.iter().flat_map(StoredEntries::iter).next();
        Ok(first.is_some_and(|(_, kind, _)| kind == Kind::Change))
    }

    /// Whether the group already has all that a change would save, as after a save that is made twice.
    fn is_repetition(&self, group: &Group, part: &Part, bytes: &[u8]) -> Result<bool, Error> {
        let has_same_end = part.entries_from + Index::from(part.entries) == group.last_index() + 1;
        let only_writes_log = part.entries_from > 0 && part.snapshot.is_none() && part.hard_state == group.hard_state;
        if !has_same_end || !only_writes_log {
            return Ok(false);
        }
        let read = self.read_from(part.group, group, part.entries_from)?;
        let stored = read.iter().flat_map(StoredEntries::iter).map(Some);
        Ok(part.body(bytes).is_some_and(|(_, _, entries)| entries.eq(stored)))
    }

    /// Reads the entries after the snapshot, from `first` on.
    fn read_from(&self, id: u64, group: &Group, first: Index) -> Result<Vec<StoredEntries>, Error> {
        let extents = group.live_extents().filter(|extent| extent.last >= first);
        let read = extents.map(|extent| self.location(id, first..=extent.last, vec![*extent]).read());
        read.collect()
    }

    pub(super) fn note_saved(&mut self, batch: &Batch) {
        for (part, _, note) in batch.changes() {
            let history = self.histories.entry(part.group).or_default();
            if part.entries_from > 0 {
                history.last_entry = note.last_entry;
            }
            if part.entries_from == 1 && history.committed == 1 {
                history.committed = 0; // the initial members were discarded
            }
            history.committed = history.committed.max(part.commit_index);
        }
    }
}
