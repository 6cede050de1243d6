//! The process to which a store belongs, and the descriptors that a forked child inherits from it.

use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::fs::MetadataExt;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicI32, AtomicU64};
use std::sync::{Arc, OnceLock};
use std::{fs, io, iter};

use pontoon_process::Process;

use crate::Error;

/// The process that has opened a store. A `fork` copies the store's memory and shares its lock. If both processes
/// could write, each would overwrite the other's records, so the child may not use its copy.
///
/// No method takes a lock, because a child has only the thread that forked, and another may have held it.
#[derive(Clone, Debug)]
pub struct Owner {
    process: Arc<Process>,
    descriptors: Arc<Slots>,
}

/// A list that only grows. Its slots are reused.
#[derive(Debug, Default)]
struct Slots {
    slots: [Arc<Slot>; 32],
    next: OnceLock<Box<Slots>>,
}

#[derive(Debug)]
struct Slot {
    /// A descriptor, `FREE` or `RESERVED`.
    number: AtomicI32,
    device: AtomicU64,
    inode: AtomicU64,
}

const FREE: RawFd = -1;
const RESERVED: RawFd = -2;

impl Default for Slot {
    fn default() -> Slot {
        Slot {
            number: FREE.into(),
            device: 0.into(),
            inode: 0.into(),
        }
    }
}

/// A descriptor's entry in its owner's list. Drop it before the file is closed.
#[derive(Debug)]
pub struct Listing(Arc<Slot>);

impl Drop for Listing {
    fn drop(&mut self) {
        self.0.number.store(FREE, SeqCst);
    }
}

impl Owner {
    /// The calling process.
    pub(crate) fn current() -> Owner {
        Owner {
            process: Process::current().into(),
            descriptors: Arc::default(),
        }
    }

    pub(crate) fn is_current(&self) -> bool {
        self.process.is_current()
    }

    /// Checks that the calling process is the owner.
    ///
    /// # Errors
    /// [`Error::Io`], in a forked child.
    pub fn check(&self) -> Result<(), Error> {
        self.check_io()
            .map_err(|error| Error::io("access", "the store".into())(error))
    }

    pub(crate) fn check_io(&self) -> io::Result<()> {
        if self.is_current() {
            return Ok(());
        }
        Err(io::Error::other(
            "it belongs to the process that has opened it: open it after the fork",
        ))
    }

    /// Lists a file that stays open, unless it cannot be examined.
    pub(crate) fn list(&self, file: &fs::File) -> Option<Listing> {
        let metadata = file.metadata().ok()?;
        let mut block = &*self.descriptors;
        loop {
            for slot in &block.slots {
                if slot.number.compare_exchange(FREE, RESERVED, SeqCst, SeqCst).is_ok() {
                    slot.device.store(metadata.dev(), SeqCst);
                    slot.inode.store(metadata.ino(), SeqCst);
                    slot.number.store(file.as_raw_fd(), SeqCst);
                    return Some(Listing(slot.clone()));
                }
            }
            block = block.next.get_or_init(Box::default);
        }
    }

    fn slots(&self) -> impl Iterator<Item = &Arc<Slot>> {
        let blocks = iter::successors(Some(&*self.descriptors), |block| block.next.get().map(Box::as_ref));
        blocks.flat_map(|block| &block.slots)
    }

    /// Whether a descriptor is in the list.
    #[must_use]
    pub fn has_descriptor(&self, number: RawFd) -> bool {
        self.slots().any(|slot| slot.number.load(SeqCst) == number)
    }

    /// Empties the list, and returns each descriptor with the device and the inode of its file. A child can close
    /// them if it never drops the store, which another thread may have left in any state.
    pub fn take_descriptors(&self) -> impl Iterator<Item = (RawFd, (u64, u64))> {
        self.slots().filter_map(|slot| {
            let number = slot.number.swap(RESERVED, SeqCst);
            (number >= 0).then(|| (number, (slot.device.load(SeqCst), slot.inode.load(SeqCst))))
        })
    }
}
