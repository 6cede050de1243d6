//! What a store's handle stands for, and the way from C into it.

use parking_lot::{Mutex, RwLock};
use pontoon_core::{LogDelta, Persist};
use pontoon_store::{Batch, Store};

use crate::abi::*;
use crate::boundary::caught;
use crate::failure::Failure;
use crate::raw;
use crate::slab::{Kind, Slab};
use crate::stored::{self, Change};

/// `None` once closed: a caller may have found the handle just before.
static STORES: RwLock<Slab<Mutex<Option<Durable>>>> = RwLock::new(Slab::new(Kind::Store));

/// An open store, and the memory behind what it has handed out.
pub(crate) struct Durable {
    pub(crate) store: Store,
    batch: Batch,
    loaded: Change,
    /// Why the store is of no further use.
    dead: Option<Failure>,
}

// SAFETY: the pointers in `loaded` lead into itself.
unsafe impl Send for Durable {}

/// Gives an open store a handle.
pub(crate) fn register(store: Store) -> PontoonStore {
    let durable = Durable {
        store,
        batch: Batch::default(),
        loaded: Change::default(),
        dead: None,
    };
    STORES.write().insert(Mutex::new(Some(durable)))
}

/// Closes a store once calls in other threads have left it.
pub(crate) fn close(handle: PontoonStore) -> Result<(), Failure> {
    let cell = STORES.write().remove(handle).ok_or(Failure::NoStore)?;
    let durable = cell.lock().take().ok_or(Failure::NoStore)?;
    Ok(durable.store.close()?)
}

/// Runs `f` on an open store. A panic in it ends the store.
pub(crate) fn with_store(
    handle: PontoonStore,
    f: impl FnOnce(&mut Durable) -> Result<(), Failure>,
) -> Result<(), Failure> {
    // The guard must not outlive this statement: `f` may take long.
    let cell = STORES.read().get(handle).cloned().ok_or(Failure::NoStore)?;
    let mut guard = cell.lock();
    let durable = guard.as_mut().ok_or(Failure::NoStore)?;
    if let Some(dead) = &durable.dead {
        return Err(dead.clone());
    }
    let result = caught(|| f(durable));
    let Err(Failure::Panic(text)) = result else {
        return result;
    };
    let dead = Failure::StorePanic(text);
    durable.dead = Some(dead.clone());
    Err(dead)
}

impl Durable {
    /// Lends all that a group's server must find again, until the next call.
    pub(crate) fn load(&mut self, group: u64) -> Result<PontoonStored, Failure> {
        self.release();
        let restored = self.store.load(group)?;
        let from = restored.snapshot.as_ref().map_or(0, |snapshot| snapshot.index) + 1;
        let entries = restored.entries;
        let all = Persist {
            hard_state: restored.hard_state,
            snapshot: restored.snapshot,
            log: (!entries.is_empty()).then_some(LogDelta { from, entries }),
        };
        let view = self.loaded.hold(Some(all), restored.commit_index, None);
        // SAFETY: there is a change, so the view is not NULL.
        Ok(unsafe { *view })
    }

    /// Frees what was lent.
    pub(crate) fn release(&mut self) {
        self.loaded.release();
    }

    /// Makes changes durable, all of them or none.
    ///
    /// # Safety
    /// Each change is NULL or points to a struct as long as its `struct_size`, whose
    /// pointers lead to as much as it says.
    pub(crate) unsafe fn save(&mut self, saves: &[PontoonSave]) -> Result<(), Failure> {
        self.batch.clear();
        for save in saves.iter().filter(|save| !save.change.is_null()) {
            // SAFETY: as promised by the caller.
            unsafe { add(&mut self.batch, save.group, raw::input(save.change)?)? };
        }
        Ok(self.store.save(&mut self.batch)?)
    }
}

/// Copies a change from where C has it to where it is written from.
///
/// # Safety
/// The pointers lead to as much as the change says.
unsafe fn add(batch: &mut Batch, group: u64, change: PontoonStored) -> Result<(), Failure> {
    if change.whole_state.len.max(change.whole_snapshot.len) > 0 {
        return Err(Failure::Config(
            "a store saves incremental changes: leave PontoonConfig.whole_state 0".into(),
        ));
    }
    batch.change(group, stored::read_hard_state(&change)?, change.commit_index);
    let given = &change.snapshot;
    // SAFETY: as promised by the caller.
    let (data, members) = unsafe { stored::read_snapshot_bytes(given)? };
    if given.index > 0 {
        batch.snapshot(given.index, given.term, members, data);
    }
    if change.entries_from > 0 {
        batch.log(change.entries_from);
    }
    // SAFETY: as above.
    let entries = unsafe { raw::slice(change.entries, change.entries_len, "entries")? };
    for (expected, entry) in (change.entries_from..=u64::MAX).zip(entries) {
        // SAFETY: as above.
        let (kind, data) = unsafe { stored::read_entry(expected, entry)? };
        batch.entry(entry.term, kind, data);
    }
    Ok(())
}
