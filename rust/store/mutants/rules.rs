//! The rules of `src/rules.rs`, each with the bug that it is about. One bug at a time is
//! switched on; without one every function does what the right one does.

#[path = "../src/rules.rs"]
mod right;

use std::io;

use pontoon_core::{HardState, Index, LogEnd};

use crate::files::{File, Folder};
use crate::mutant::{Mutant, on};

pub(crate) fn is_intact(digest: u64, written: u64) -> bool {
    on(Mutant::TrustsRecords) || right::is_intact(digest, written)
}

pub(crate) fn sync(file: &impl File) -> io::Result<()> {
    match on(Mutant::NeverSyncs) {
        true => Ok(()),
        false => right::sync(file),
    }
}

pub(crate) fn sync_found(file: &impl File, from: u64, to: u64) -> io::Result<()> {
    match on(Mutant::NeverSyncs) || on(Mutant::TrustsWhatItFinds) {
        true => sync(file),
        false => right::sync_found(file, from, to),
    }
}

pub(crate) fn evict(file: &impl File) -> io::Result<()> {
    match on(Mutant::TrustsPageCache) {
        true => Ok(()),
        false => right::evict(file),
    }
}

pub(crate) fn free_failed_blocks(file: &impl File, from: u64, to: u64) {
    if !on(Mutant::KeepsFailedBlocks) {
        right::free_failed_blocks(file, from, to);
    }
}

pub(crate) fn sync_folder(folder: &impl Folder) -> io::Result<()> {
    match on(Mutant::FolderNotSynced) {
        true => Ok(()),
        false => right::sync_folder(folder),
    }
}

pub(crate) fn is_complete(next: u64, promised: u64) -> bool {
    on(Mutant::IgnoresManifest) || right::is_complete(next, promised)
}

pub(crate) fn next_offset(end: usize, unfinished_end: usize) -> usize {
    match on(Mutant::KeepsTornTail) {
        true => unfinished_end,
        false => right::next_offset(end, unfinished_end),
    }
}

pub(crate) fn may_follow(new: HardState, old: HardState) -> bool {
    on(Mutant::ForgetsVotes) || right::may_follow(new, old)
}

pub(crate) fn keeps_committed(from: Index, committed: Index) -> bool {
    on(Mutant::ReplacesCommitted) || right::keeps_committed(from, committed)
}

pub(crate) fn knows_log(follows: LogEnd, stored: [LogEnd; 2]) -> bool {
    on(Mutant::TrustsOutdatedServer) || right::knows_log(follows, stored)
}
