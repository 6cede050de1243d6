//! Deliberate bugs, one for each rule in `src/rules.rs`. Only the feature `mutants`
//! compiles them.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// The bugs that can be put back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mutant {
    TrustsRecords,
    NeverSyncs,
    FolderNotSynced,
    IgnoresManifest,
    KeepsTornTail,
    ForgetsVotes,
    TrustsWhatItFinds,
    TrustsPageCache,
    KeepsFailedBlocks,
    ReplacesCommitted,
    TrustsOutdatedServer,
}

/// Name and meaning of every mutant, in the order of the variants.
pub const ALL: [(&str, &str); 11] = [
    ("store-trusts-records", "rule 8: a record's digest is not checked"),
    ("store-never-syncs", "rule 7: a write counts as durable without a sync"),
    (
        "store-folder-not-synced",
        "rule 7: files are synced, and their names are not",
    ),
    (
        "store-ignores-manifest",
        "rule 8: a missing end of the log is not detected",
    ),
    (
        "store-keeps-torn-tail",
        "rule 8: records are written behind an unfinished one",
    ),
    (
        "store-forgets-votes",
        "§5.2: a caller that has forgotten its term and vote is believed",
    ),
    (
        "store-trusts-what-it-finds",
        "rule 7: after a failed sync, what a restart finds counts as durable",
    ),
    (
        "store-trusts-page-cache",
        "rule 7: a restart continues a file in the cached pages of a failed sync",
    ),
    (
        "store-keeps-failed-blocks",
        "rule 7: the blocks that a failed write has allocated are used again",
    ),
    (
        "store-replaces-committed",
        "§5.4: a change may replace a committed entry",
    ),
    (
        "store-trusts-outdated-server",
        "§5.4: a server that does not know the stored log may save",
    ),
];

static ACTIVE: AtomicUsize = AtomicUsize::new(usize::MAX);

/// Puts the named bug back, for the whole process; any other name takes it out again, and is
/// answered with `false`.
pub fn activate(name: &str) -> bool {
    let found = ALL.iter().position(|(known, _)| *known == name);
    ACTIVE.store(found.unwrap_or(usize::MAX), Relaxed);
    found.is_some()
}

pub(crate) fn on(mutant: Mutant) -> bool {
    ACTIVE.load(Relaxed) == mutant as usize
}
