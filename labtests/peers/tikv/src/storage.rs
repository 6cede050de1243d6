//! The node's log and hard state, which are also what the lab's persister holds.

use pontoon_lab::Bytes;
use raft::prelude::{ConfState, Entry, HardState, RaftState, Snapshot};
use raft::{Error, GetEntriesContext, Result, Storage, StorageError};
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
pub struct State {
    pub term: u64,
    pub vote: u64,
    pub commit: u64,
    /// The index and the term of the snapshot's last entry, and the commands up to it.
    pub base: u64,
    pub base_term: u64,
    pub base_commands: u64,
    /// The term and the data of each entry after `base`. A new leader's entry has no data.
    pub entries: Vec<(u64, Bytes)>,
}

pub struct Store {
    pub state: State,
    pub snapshot: Bytes,
    pub voters: ConfState,
}

impl Store {
    pub fn append(&mut self, entries: &[Entry]) {
        let Some(first) = entries.first() else { return };
        self.state
            .entries
            .truncate((first.index - self.state.base - 1) as usize);
        self.state
            .entries
            .extend(entries.iter().map(|entry| (entry.term, entry.data.clone())));
    }

    /// The lab's index of the last command.
    pub fn commands(&self) -> u64 {
        self.state.base_commands + self.state.entries.iter().filter(|(_, data)| !data.is_empty()).count() as u64
    }

    /// Drops the entries through the lab's index `commands`, which must be in the log.
    pub fn compact(&mut self, commands: u64, snapshot: Bytes) {
        let state = &mut self.state;
        let mut positions = (0..).zip(&state.entries).filter(|(_, (_, data))| !data.is_empty());
        let (last, &(term, _)) = positions
            .nth((commands - state.base_commands - 1) as usize)
            .expect("it was applied");
        state.entries.drain(..=last);
        (state.base, state.base_term, state.base_commands) = (state.base + last as u64 + 1, term, commands);
        self.snapshot = snapshot;
    }

    /// Replaces the log by a result of [`Storage::snapshot`].
    pub fn install(&mut self, snapshot: &Snapshot) {
        let (state, last) = (&mut self.state, snapshot.get_metadata());
        let commands = u64::from_le_bytes(*snapshot.data.first_chunk().expect("it starts with the lab's index"));
        (state.base, state.base_term, state.base_commands) = (last.index, last.term, commands);
        state.entries.clear();
        self.snapshot = snapshot.data.slice(size_of::<u64>()..);
    }
}

impl Storage for Store {
    fn initial_state(&self) -> Result<RaftState> {
        let State {
            term,
            vote,
            commit,
            base,
            ..
        } = self.state;
        let hard_state = HardState {
            term,
            vote,
            commit: commit.max(base),
            ..HardState::default()
        };
        Ok(RaftState::new(hard_state, self.voters.clone()))
    }

    fn entries(&self, low: u64, high: u64, max: impl Into<Option<u64>>, _: GetEntriesContext) -> Result<Vec<Entry>> {
        if low <= self.state.base {
            return Err(Error::Store(StorageError::Compacted));
        }
        let entry = |index: u64| {
            let (term, data) = self.state.entries[(index - self.state.base - 1) as usize].clone();
            Entry {
                index,
                term,
                data,
                ..Entry::default()
            }
        };
        let mut entries = (low..high).map(entry).collect();
        raft::util::limit_size(&mut entries, max.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> Result<u64> {
        match index.checked_sub(self.state.base) {
            None => Err(Error::Store(StorageError::Compacted)),
            Some(0) => Ok(self.state.base_term),
            Some(n) => Ok(self
                .state
                .entries
                .get(n as usize - 1)
                .ok_or(Error::Store(StorageError::Unavailable))?
                .0),
        }
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.state.base + 1)
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.state.base + self.state.entries.len() as u64)
    }

    fn snapshot(&self, _: u64, _: u64) -> Result<Snapshot> {
        let data = [&self.state.base_commands.to_le_bytes()[..], &self.snapshot]
            .concat()
            .into();
        let mut snapshot = Snapshot {
            data,
            ..Snapshot::default()
        };
        let last = snapshot.mut_metadata();
        (last.index, last.term) = (self.state.base, self.state.base_term);
        last.set_conf_state(self.voters.clone());
        Ok(snapshot)
    }
}
