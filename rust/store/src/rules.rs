//! What durable logs get wrong, a function a rule. The deliberate bugs stand in
//! `mutants/rules.rs`, which takes this file's place in tests of the tests.

use std::io;

use pontoon_core::{HardState, Index, LogEnd};

use crate::files::{File, Folder};

/// Bytes count only if their digest is the one that was written with them.
pub(crate) fn is_intact(digest: u64, written: u64) -> bool {
    digest == written
}

/// What was written is durable only once it is synced.
pub(crate) fn sync(file: &impl File) -> io::Result<()> {
    file.sync()
}

/// What was found between `from` and `to` may never have reached the disk, even if that is
/// synced: after a failed sync the system shows it, and does not write it again.
pub(crate) fn sync_found(file: &impl File, from: u64, to: u64) -> io::Result<()> {
    let mut found = vec![0; (to - from) as usize];
    file.read_at(from, &mut found)?;
    file.write_at(from, &found)?;
    sync(file)
}

/// After a failed sync, the page cache can show bytes that the disk lacks, and can hide later writes
/// from the disk. So a file of an earlier process is evicted before it is used.
pub(crate) fn evict(file: &impl File) -> io::Result<()> {
    file.evict()
}

/// The blocks that a failed write has allocated are freed. Unlike eviction, this also drops the pages
/// that another process has mapped.
pub(crate) fn free_failed_blocks(file: &impl File, from: u64, to: u64) {
    if from < to {
        // If this fails too, the next open still evicts the file.
        let _ = file.deallocate(from, to);
    }
}

/// A new file, or a new name, is durable only once its folder is synced.
pub(crate) fn sync_folder(folder: &impl Folder) -> io::Result<()> {
    folder.sync()
}

/// The log must reach as far as the manifest says: `next` is the number after the last
/// whole record, `promised` the one that is expected there, or a lower one.
pub(crate) fn is_complete(next: u64, promised: u64) -> bool {
    next >= promised
}

/// Where the next record goes: in the place of an unfinished one, which ends at
/// `unfinished_end`.
pub(crate) fn next_offset(end: usize, _unfinished_end: usize) -> usize {
    end
}

/// Raft paper, §5.1 and §5.2: terms only grow, and a vote holds for its whole term. Whoever
/// says otherwise is mistaken, and would vote twice.
pub(crate) fn may_follow(new: HardState, old: HardState) -> bool {
    new.term > old.term || new.term == old.term && (old.voted_for.is_none() || new.voted_for == old.voted_for)
}

/// Raft paper, §5.4: a committed entry is never replaced. `from` is the first index that changes, or 0 for none.
pub(crate) fn keeps_committed(from: Index, committed: Index) -> bool {
    from == 0 || from > committed
}

/// A server must know the stored log. Otherwise it could vote or append as if it had not acknowledged its end.
pub(crate) fn knows_log(follows: LogEnd, stored: [LogEnd; 2]) -> bool {
    stored.contains(&follows)
}
