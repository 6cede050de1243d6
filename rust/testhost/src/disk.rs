//! A disk that holds exactly what a server had written when it crashed.

use std::ops::RangeInclusive;

use pontoon_core::{
    Apply, Change, Config, ConfigError, Entry, Index, NodeId, Outline, Payload, Persist, Raft, Restored, Standing, Term,
};

/// What a restart finds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Disk(pub Restored);

/// The configuration of a server that takes no random number from the operating system.
fn repeatable(config: Config, storage_id: Option<u64>) -> Config {
    Config {
        without_identity: storage_id.is_none(),
        incarnation: storage_id.or(config.incarnation).or(Some(config.seed)),
        ..config
    }
}

impl Disk {
    /// A new disk whose first entry names these voters.
    pub fn bootstrapped(voters: impl IntoIterator<Item = NodeId>) -> Disk {
        let change = Change::new(voters.into_iter().map(|id| (id, Standing::Voter)).collect());
        let payload = Payload::Change(change.into());
        let mut disk = Disk::default();
        disk.0.hard_state.term = 1;
        disk.0.entries.push(Entry { term: 1, payload });
        disk
    }

    /// Starts a server on this disk. It has an identity if there is a `storage_id`. The caller loads
    /// the disk's snapshot itself, so the server's copy is only checked. It also decides on membership changes.
    ///
    /// # Errors
    /// The core rejects the configuration or the disk.
    pub fn start(&self, config: Config, storage_id: Option<u64>, now_ms: u64) -> Result<Raft, ConfigError> {
        let mut raft = Raft::restore(repeatable(config, storage_id), self.0.clone(), now_ms)?;
        raft.enable_change_decisions()?;
        if let Some(snapshot) = self.0.snapshot.clone().filter(|snapshot| snapshot.index > 0) {
            assert_eq!(
                raft.next_apply(0),
                Some(Apply::Snapshot(snapshot)),
                "the stored snapshot comes first"
            );
        }
        Ok(raft)
    }

    /// Like [`start`](Disk::start), but without the committed commands.
    ///
    /// # Errors
    /// The core rejects the configuration or the disk.
    pub fn start_outline(&self, config: Config, storage_id: Option<u64>, now_ms: u64) -> Result<Raft, ConfigError> {
        let mut outline = Outline::from(Restored {
            entries: Vec::new(),
            ..self.0.clone()
        });
        for (index, entry) in (self.base() + 1..).zip(&self.0.entries) {
            match index <= self.0.commit_index && !matches!(entry.payload, Payload::Change(_)) {
                true => outline.omit(entry.term, 1, entry.payload.cost() as u64),
                false => outline.push(entry.clone()),
            }
        }
        let mut raft = Raft::restore(repeatable(config, storage_id), outline, now_ms)?;
        raft.enable_change_decisions()?;
        if let Some(snapshot) = self.0.snapshot.clone() {
            assert_eq!(raft.next_apply(0), Some(Apply::Snapshot(snapshot)));
        }
        Ok(raft)
    }

    /// The first of these entries, as far as the log has them.
    pub fn read(&self, indexes: RangeInclusive<Index>) -> impl Iterator<Item = &Entry> {
        indexes.map_while(|index| self.entry(index))
    }

    /// Writes one batch, in the order that [`Persist`] prescribes.
    pub fn write(&mut self, persist: &Persist) {
        self.0.hard_state = persist.hard_state;
        if let Some(snapshot) = &persist.snapshot {
            let covered = snapshot.index.saturating_sub(self.base()) as usize;
            self.0.entries.drain(..covered.min(self.0.entries.len()));
            self.0.snapshot = Some(snapshot.clone());
        }
        if let Some(log) = &persist.log {
            assert!(log.from > self.base(), "the log changes inside the snapshot");
            let keep = (log.from - self.base() - 1) as usize;
            assert!(keep <= self.0.entries.len(), "a hole in the log before {}", log.from);
            self.0.entries.truncate(keep);
            self.0.entries.extend(log.entries.iter().cloned());
        }
    }

    /// Last index that the snapshot replaces, or 0.
    pub fn base(&self) -> Index {
        self.0.snapshot.as_ref().map_or(0, |snapshot| snapshot.index)
    }

    /// Last index of the log.
    pub fn last(&self) -> Index {
        self.base() + self.0.entries.len() as Index
    }

    /// The entry at `index`, if it is in the log.
    pub fn entry(&self, index: Index) -> Option<&Entry> {
        self.0.entries.get(index.checked_sub(self.base() + 1)? as usize)
    }

    /// The term at `index`, if it is known.
    pub fn term(&self, index: Index) -> Option<Term> {
        match &self.0.snapshot {
            _ if index == 0 => Some(0),
            Some(snapshot) if snapshot.index == index => Some(snapshot.term),
            _ => self.entry(index).map(|entry| entry.term),
        }
    }
}
