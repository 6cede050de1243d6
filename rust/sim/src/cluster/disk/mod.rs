//! A server's disk: the durable log that services use, on a device that does not help. A
//! batch is written to a volatile cache, and durable once that is synced. A crash in between
//! tears, scatters or drops what was written; recovery finds the batch whole or not at all,
//! and everything before it.

mod carriers;
mod damage;
#[cfg(test)]
mod tests;

use pontoon_core::{Entry, HardState, Index, Load, LogDelta, Payload, Persist, Restored, Term};
use pontoon_store::simulated::Disk as Device;
use pontoon_store::{Batch, Error, Folder, Options, Store};

pub(crate) use carriers::unwrap_carriers;
pub(crate) use damage::Damage;
pub(crate) use pontoon_testhost::Disk as Contents;

/// Small segments, so that the log begins a new one often.
const OPTIONS: Options = Options { segment_bytes: 1 << 14 };

/// The server's group in its store.
const GROUP: u64 = 1;

pub(super) type Location = pontoon_store::Location<<Device as Folder>::File>;

/// A batch whose bytes are in the cache.
struct Writing {
    persist: Persist,
    /// The number of its record.
    record: u64,
}

/// What recovery finds of the batch that a crash interrupted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Found {
    Nothing,
    /// Entries without the term and vote that came with them: only if the disk
    /// `tears_batches`.
    Entries,
    Batch,
}

#[derive(Default)]
pub(crate) struct Disk {
    /// The log is written before term and vote, as other systems do, and what is whole of
    /// an interrupted write is kept.
    pub(crate) tears_batches: bool,
    /// The commit index of the latest batch.
    pub(crate) commit_index: Index,
    /// Whether a restart finds that.
    pub(crate) keeps_commit: bool,
    /// Whether it then finds only the last membership change up to there.
    pub(crate) keeps_only_changes: bool,
    device: Device,
    /// Opened by the first write.
    store: Option<Store<Device>>,
    /// What is durable.
    contents: Contents,
    writing: Option<Writing>,
}

/// The store's guards see each change of a correct core, which shows that they reject none. They would hide a
/// mutant of the core from the invariants.
fn as_saved(persist: &Persist) -> Persist {
    let mut saved = persist.clone();
    if cfg!(feature = "mutants") {
        (saved.commit_index, saved.follows) = (0, None);
    }
    saved
}

impl Disk {
    pub(crate) fn contents(&self) -> &Contents {
        &self.contents
    }

    /// Begins to write a batch.
    pub(crate) fn write(&mut self, persist: Persist) {
        assert!(self.writing.is_none(), "one batch at a time");
        let store = self.store.get_or_insert_with(|| {
            self.device.delay_syncs();
            Store::open_in(self.device.clone(), OPTIONS).expect("an empty disk")
        });
        let record = store.last_record() + 1;
        let mut batch = Batch::default();
        batch.persist(GROUP, &as_saved(&persist));
        store.save(&mut batch).expect("the device works");
        self.writing = Some(Writing { persist, record });
    }

    /// The batch is durable: whoever asks may be told.
    pub(crate) fn sync(&mut self) {
        let writing = self.writing.take().expect("a batch is being written");
        self.device.end_sync();
        self.contents.write(&writing.persist);
    }

    /// Keeps the entries from `index` on behind the next snapshot.
    pub(super) fn keep_from(&mut self, index: Index) {
        if let Some(store) = &mut self.store {
            store.keep_from(GROUP, index);
        }
    }

    /// Begins a read.
    pub(super) fn locate(&self, load: Load, max_bytes: usize) -> Option<Location> {
        let located = self
            .store
            .as_ref()?
            .locate(GROUP, load.first_index..=load.last_index, max_bytes);
        located.expect("the device works")
    }

    /// Ends a read. If a save has reused the file since it began, the entries are located again.
    pub(super) fn read(&self, load: Load, location: Option<Location>) -> Result<Vec<Entry>, Error> {
        let again = |_| self.locate(load, 0).map(|location| location.read()).transpose();
        let read = location.map(|location| location.read()).transpose().or_else(again);
        Ok(read?.map_or(Vec::new(), |entries| entries.to_vec()))
    }

    /// Whether a crash now interrupts something. A save that prepares a segment has synced its record already.
    pub(crate) fn is_writing(&self) -> bool {
        self.writing.is_some() || self.device.unsynced_sectors() > 0
    }

    /// Term and vote, and the index and term of the last entry that is not only a carrier.
    pub(crate) fn last(&self) -> (HardState, (Index, Term)) {
        let is_carrier = self.contents.0.entries.last().and_then(carriers::wrapped) == Some(None);
        let index = self.contents.last() - Index::from(is_carrier);
        (
            self.contents.0.hard_state,
            (index, self.contents.term(index).unwrap_or(0)),
        )
    }

    /// A copy of what is durable.
    pub(crate) fn copy(&self) -> Contents {
        let mut copy = self.contents.clone();
        copy.0.commit_index = self.commit_index.min(copy.last());
        copy
    }

    /// What a server that starts finds.
    pub(crate) fn restore(&self) -> Contents {
        let mut found = self.copy();
        found.0.commit_index *= Index::from(self.keeps_commit);
        if self.keeps_only_changes {
            let is_change = |index: &Index| {
                found
                    .entry(*index)
                    .is_some_and(|entry| matches!(entry.payload, Payload::Change(_)))
            };
            found.0.commit_index = (1..=found.0.commit_index).rfind(is_change).unwrap_or(0);
        }
        found
    }

    /// The log that the server has after a start.
    pub(crate) fn plain(&self) -> Restored {
        let mut plain = self.contents.0.clone();
        unwrap_carriers(&mut plain.entries);
        plain
    }

    /// The power goes, and the disk is read again: what is there of the batch being written.
    pub(super) fn crash(&mut self, damage: Damage) -> Found {
        let writing = self.writing.take();
        let sectors = self.device.unsynced_sectors();
        if sectors == 0 && writing.is_none() {
            return Found::Nothing;
        }
        self.device.cut_power(damage.fates(sectors));
        let last_record = match self.recover() {
            Ok(last_record) => last_record,
            // A deliberate bug of the store: the properties miss what was there.
            Err(_) if cfg!(feature = "mutants") => {
                (self.device, self.store, self.contents) = Default::default();
                0
            }
            Err(error) => panic!("{error}"),
        };
        match writing {
            Some(writing) if writing.record <= last_record => Found::Batch,
            Some(writing) if self.tears_batches => self.keep_entries(writing.persist, damage),
            _ => Found::Nothing,
        }
    }

    /// Reads the disk again. Returns the number of the last record.
    fn recover(&mut self) -> Result<u64, Error> {
        let store = Store::open_in(self.device.clone(), OPTIONS)?;
        self.contents = Contents(Restored {
            commit_index: 0, // `restore` decides what a start finds of it
            ..store.load(GROUP)?
        });
        let last_record = store.last_record();
        self.store = Some(store);
        Ok(last_record)
    }

    /// Keeps the first entries of a batch that is lost, without its term and vote.
    fn keep_entries(&mut self, lost: Persist, damage: Damage) -> Found {
        let log = lost.log.filter(|_| lost.snapshot.is_none());
        let Some(LogDelta { from, mut entries }) = log else {
            return Found::Nothing;
        };
        entries.truncate(damage.share(entries.len()));
        // A mutant of the store may have lost earlier batches too, which the check of durability reports.
        let leaves_gap = cfg!(feature = "mutants") && from > self.contents.last() + 1;
        if entries.is_empty() || leaves_gap {
            return Found::Nothing;
        }
        self.write(Persist {
            hard_state: self.contents.0.hard_state,
            snapshot: None,
            log: Some(LogDelta { from, entries }),
            ..Persist::default()
        });
        self.sync();
        Found::Entries
    }

    /// Replaces the device by one with these contents.
    pub(crate) fn mount(&mut self, contents: Contents) {
        (self.device, self.store, self.contents, self.writing) = Default::default();
        let (from, Contents(stored)) = (contents.base() + 1, contents);
        self.commit_index = stored.commit_index;
        self.write(Persist {
            hard_state: stored.hard_state,
            snapshot: stored.snapshot,
            log: Some(LogDelta {
                from,
                entries: stored.entries,
            }),
            ..Persist::default()
        });
        self.sync();
    }

    /// Loses the entries from `from` on, which no disk may do.
    pub(super) fn lose(&mut self, from: Index) {
        let mut contents = self.contents.clone();
        contents.0.entries.truncate((from - contents.base() - 1) as usize);
        contents.0.commit_index = self.commit_index;
        self.mount(contents);
    }
}
