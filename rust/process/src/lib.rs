//! Tells a child process from its parent. It is a crate of its own because `pontoon-store` forbids `unsafe`.

use std::process;

use forkguard::atfork::Guard;

/// The process that has created this value.
#[derive(Debug)]
pub struct Process {
    /// It reveals any child with another ID, also one that shares its parent's memory.
    id: u32,
    /// It reveals a child of the C library's `fork` that has the same ID, as in another PID namespace.
    forks: Guard,
    /// It reveals such a child however that was created, but not everywhere: gVisor rejects the advice for the page,
    /// and qemu-user accepts and ignores it.
    #[cfg(target_os = "linux")]
    page: Option<memmap2::MmapMut>,
}

impl Process {
    /// The calling process.
    #[must_use]
    pub fn current() -> Process {
        Process {
            id: process::id(),
            forks: Guard::default(),
            #[cfg(target_os = "linux")]
            page: page_that_children_lose(),
        }
    }

    /// Whether this is the calling process. It takes no lock.
    #[must_use]
    pub fn is_current(&self) -> bool {
        #[cfg(target_os = "linux")]
        // SAFETY: the page is mapped and initialized. The read is volatile because the kernel changes it.
        if (self.page.as_ref()).is_some_and(|page| unsafe { page.as_ptr().read_volatile() } == 0) {
            return false;
        }
        !self.forks.clone().detected_fork() && self.id == process::id()
    }
}

/// Returns a page that begins with 1 in this process, and has only zeros in its children. That needs Linux 4.14.
#[cfg(target_os = "linux")]
fn page_that_children_lose() -> Option<memmap2::MmapMut> {
    let mut page = memmap2::MmapMut::map_anon(1).ok()?;
    page[0] = 1;
    // SAFETY: the range is a private mapping of its own, and no reference to its content is kept.
    let result = unsafe { libc::madvise(page.as_mut_ptr().cast(), page.len(), libc::MADV_WIPEONFORK) };
    (result == 0).then_some(page)
}
