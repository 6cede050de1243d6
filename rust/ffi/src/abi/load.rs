//! Entries that are read from storage again, as C sees them.

use super::PontoonEntry;

/// The result of pontoon_load: which entries to read from storage.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonLoad {
    /// The caller must set this to sizeof(PontoonLoad).
    pub struct_size: usize,
    /// The index of the first entry to read.
    pub first_index: u64,
    /// The last index that is of use. Read only as many entries as make a reasonable batch.
    pub last_index: u64,
}

/// The result of pontoon_store_read.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonEntries {
    /// The caller must set this to sizeof(PontoonEntries).
    pub struct_size: usize,
    /// Consecutive entries, as they were saved.
    pub entries: *const PontoonEntry,
    /// Number of entries.
    pub entries_len: usize,
}
