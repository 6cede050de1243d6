//! What lets a forked child close a store, whatever its parent's other threads were doing.

use std::cell::Cell;
use std::fs::File;
use std::mem::ManuallyDrop;
use std::os::fd::FromRawFd;
use std::os::unix::fs::MetadataExt;
use std::sync::{Mutex, MutexGuard, Once, PoisonError};

use pontoon_store::Owner;

use super::Shared;
use crate::slab::{Kind, Slab};

type Stores = MutexGuard<'static, Slab<Shared>>;

/// A child cannot unlock a lock of parking_lot, which may pass it to a waiting thread of the parent.
static STORES: Mutex<Slab<Shared>> = Mutex::new(Slab::new(Kind::Store));

thread_local! {
    /// The lock, while this thread forks. Without a destructor, it is also available while the thread exits.
    static HELD: Cell<Option<ManuallyDrop<Stores>>> = const { Cell::new(None) };
}

/// Locks the table of open stores. A fork waits for that lock, so do no I/O under it.
pub(super) fn stores() -> Stores {
    static HANDLERS: Once = Once::new();
    HANDLERS.call_once(|| {
        // SAFETY: the handlers take no arguments and do not unwind. The call fails only for lack of memory.
        unsafe { libc::pthread_atfork(Some(before_fork), Some(after_fork), Some(after_fork)) };
    });
    lock()
}

fn lock() -> Stores {
    STORES.lock().unwrap_or_else(PoisonError::into_inner)
}

extern "C" fn before_fork() {
    HELD.set(Some(ManuallyDrop::new(lock())));
}

extern "C" fn after_fork() {
    drop(HELD.take().map(ManuallyDrop::into_inner));
}

/// Closes a child's copies of a store's descriptors. It skips a number that has come to mean another file, or
/// that belongs to a store which the child has opened itself.
///
/// # Safety
/// This process never uses or drops the store afterwards.
pub(super) unsafe fn close_descriptors(owner: &Owner) {
    let mut own: Vec<Owner> = stores().values().map(|shared| shared.owner.clone()).collect();
    own.retain(|owner| owner.check().is_ok());
    for (number, id) in owner.take_descriptors() {
        if own.iter().any(|owner| owner.has_descriptor(number)) {
            continue;
        }
        // SAFETY: the descriptor is only examined, unless it is the store's, which the caller gives up.
        let file = ManuallyDrop::new(unsafe { File::from_raw_fd(number) });
        if file.metadata().is_ok_and(|found| (found.dev(), found.ino()) == id) {
            drop(ManuallyDrop::into_inner(file));
        }
    }
}
