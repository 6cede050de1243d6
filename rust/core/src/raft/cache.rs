//! Which entries stay in memory, and how the others are loaded from storage again.
//!
//! Only the state machine and a leader's followers read commands. Elections and the commit rule need
//! terms and membership changes, which the log always has.

use std::fmt;

use super::identity::unwrap_carrier;
use super::state::{Raft, RoleState};
use crate::Index;
use crate::entry::Entry;
use crate::leadership::{Follower, Mode};

/// A request to read entries from storage. [`Raft::take_load`] returns it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Load {
    /// The index of the first entry to read.
    pub first_index: Index,
    /// The last index that is of use. Read only as many entries as make a reasonable batch.
    pub last_index: Index,
}

/// Why [`Raft::load_done`] rejected the entries that storage returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct WrongEntry {
    /// The first index at which storage has another entry than the server wrote.
    pub index: Index,
}

impl fmt::Display for WrongEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "entry {} in storage is not the one that was saved", self.index)
    }
}

impl std::error::Error for WrongEntry {}

#[derive(Clone, Debug, Default)]
pub(super) struct Cache {
    /// The limit of the committed entries in memory; `None` if no entry is evicted.
    max_bytes: Option<usize>,
    /// The load in progress.
    load: Option<Load>,
    /// The reader that is served first.
    turn: usize,
}

impl Raft {
    /// Lets entries leave memory once they are committed and durable. They stay while the state machine
    /// or a reachable follower still needs them, up to `max_bytes` by
    /// [`Payload::cost`](crate::Payload::cost), plus one entry. By default the whole log is in memory.
    ///
    /// The application must then serve [`take_load`](Raft::take_load). Its storage should keep the entries
    /// from [`first_index`](Raft::first_index) on, even those that a snapshot covers. If it does not, a
    /// follower that needs them gets the snapshot.
    pub fn set_log_cache_bytes(&mut self, max_bytes: usize) {
        self.cache.max_bytes = Some(max_bytes);
    }

    /// The index of the log's first entry. The snapshot covers it if the server keeps older entries for
    /// its followers (see [`set_log_tail_bytes`](Raft::set_log_tail_bytes)).
    #[must_use]
    pub fn first_index(&self) -> Index {
        self.log.base_index() + 1
    }

    /// The size of the log after the snapshot, by [`Payload::cost`](crate::Payload::cost). If entries have
    /// left memory, it may be off by 1 % of the size that the log had before that snapshot.
    #[must_use]
    pub fn log_bytes(&self) -> u64 {
        self.log.cost_after(self.snapshot.index) as u64
    }

    /// Whether [`take_load`](Raft::take_load) would return a request.
    #[inline]
    #[must_use]
    pub fn has_load(&self) -> bool {
        self.log.has_evicted() && self.cache.load.is_none() && self.waiting_reader().is_some()
    }

    /// Returns which entries to read from storage, if the state machine or a follower needs some that are
    /// not in memory. Read them, which may take any time, and then call [`load_done`](Raft::load_done).
    /// Until then the server accepts all inputs, and requests no other load.
    #[must_use = "the server requests no other load until `load_done` is called"]
    pub fn take_load(&mut self) -> Option<Load> {
        if !self.has_load() {
            return None;
        }
        let (reader, first_index) = self.waiting_reader()?;
        self.cache.turn = reader + 1;
        self.cache.load = Some(Load {
            first_index,
            last_index: self.log.last_evicted(),
        });
        self.cache.load
    }

    /// Ends the load from [`take_load`](Raft::take_load). Pass the stored entries from its first index on,
    /// as they were saved, after you have verified their checksums.
    ///
    /// Pass no entries if the read failed. If the snapshot covers them, the server discards them and sends
    /// that instead. Otherwise it requests them again, so pause before the next `take_load`.
    ///
    /// # Errors
    /// An entry does not match the log. Nothing changed, so call the method again without entries.
    ///
    /// # Panics
    /// No load is in progress.
    pub fn load_done(&mut self, now_ms: u64, entries: Vec<Entry>) -> Result<(), WrongEntry> {
        let load = self.cache.load.expect("load_done without take_load");
        let has_failed = entries.is_empty();
        self.add_loaded(load.first_index, entries)?;
        self.begin_input(now_ms, self.config.id);
        self.cache.load = None;
        // A follower must not wait for entries that storage no longer has (rule 103).
        if has_failed && (self.first_index()..=self.snapshot.index).contains(&load.first_index) {
            self.log.compact(self.snapshot.index);
        }
        self.trim_cache();
        Ok(())
    }

    /// Gives the log those of the entries that it still lacks, if all of them match it (rule 102).
    fn add_loaded(&mut self, first_index: Index, entries: Vec<Entry>) -> Result<(), WrongEntry> {
        // The log may have been compacted or replaced during the load.
        let wanted = self.first_index()..=self.log.last_evicted();
        let numbered = (first_index..).zip(entries).filter(|(index, _)| wanted.contains(index));
        let checked = numbered.map(|(index, stored)| {
            let entry = unwrap_carrier(stored).and_then(|entry| self.log.recognize(index, entry));
            entry.ok_or(WrongEntry { index })
        });
        let entries = checked.collect::<Result<_, _>>()?;
        self.log.add_loaded(first_index.max(*wanted.start()), entries);
        Ok(())
    }

    /// Evicts the entries that need not stay in memory, and frees the loaded ones that were used.
    #[inline]
    pub(super) fn trim_cache(&mut self) {
        if let Some(max_bytes) = self.cache.max_bytes {
            // Storage must have an entry for good before memory gives it up (rule 101).
            let evictable = self.commit.min(self.log.stable());
            let over_limit = self.log.last_beyond(evictable, max_bytes);
            self.log.evict(self.last_unneeded().max(over_limit).min(evictable));
        }
        if self.log.has_loaded() {
            let next_indexes: Vec<Index> = (0..=self.peers.len()).filter_map(|at| self.next_read(at)).collect();
            self.log.retain_loaded(&next_indexes);
        }
    }

    /// The index up to which no reader needs the entries any more. Entries in flight may be sent again.
    fn last_unneeded(&self) -> Index {
        let received = |follower: &Follower| match follower.progress.mode {
            Mode::Replicate => follower.progress.match_index,
            _ => follower.progress.next_index - 1,
        };
        let followers = (0..self.peers.len()).filter_map(|position| self.reading_follower(position));
        followers.map(received).fold(self.delivered, Index::min)
    }

    /// The follower at `position`, if it takes entries now. One that is down costs no memory and no reads.
    fn reading_follower(&self, position: usize) -> Option<&Follower> {
        let RoleState::Leader(leader) = &self.role else {
            return None;
        };
        let follower = &leader.followers[position];
        let takes_entries = !matches!(follower.progress.mode, Mode::Snapshot { .. });
        (takes_entries && follower.pace.is_active(&self.config, self.now_ms)).then_some(follower)
    }

    /// The next index that a reader needs. Reader 0 is the state machine, and the followers come next.
    fn next_read(&self, reader: usize) -> Option<Index> {
        match reader.checked_sub(1) {
            None => Some(self.delivered + 1),
            Some(position) => Some(self.reading_follower(position)?.progress.next_index),
        }
    }

    /// A reader that waits for a load, and the index that it needs. The readers take turns, so that neither
    /// a fast reader nor an unreadable entry holds up the others (rule 103).
    fn waiting_reader(&self) -> Option<(usize, Index)> {
        let count = self.peers.len() + 1;
        let readers = (0..count).map(|step| (self.cache.turn + step) % count);
        let mut needs = readers.filter_map(|reader| Some((reader, self.next_read(reader)?)));
        needs.find(|(_, index)| self.log.needs_load(*index))
    }

    /// The last index that a follower can be sent now, if its next one is `next_index`. While that entry is
    /// being loaded, the follower gets heartbeats as if it lacked nothing.
    #[inline]
    pub(super) fn last_sendable(&self, next_index: Index) -> Index {
        match self.log.needs_load(next_index) {
            true => next_index - 1,
            false => self.log.last_index(),
        }
    }
}
