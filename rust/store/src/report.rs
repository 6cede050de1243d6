//! What is in a store, for people.

use std::fmt;
use std::path::Path;

use pontoon_core::{HardState, Index, Term};

use crate::discarded::DiscardedEnd;
use crate::error::Error;
use crate::files::Folder;
use crate::group::Group;
use crate::recovery;
use crate::store::open_to_read;

/// A summary of a store, from [`check`]. Its `Display` text has one line for each Raft group, and a
/// warning if the end of the log is unreadable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The store's directory.
    pub folder: String,
    /// Number of segment files that make up the log.
    pub segments: usize,
    /// Total size of the segments, in bytes.
    pub bytes: u64,
    /// Sequence number of the last record that was written to the store.
    pub last_record: u64,
    /// A summary of each Raft group in the store, in ascending order of group number.
    pub groups: Vec<GroupReport>,
    /// The unreadable end of the log that opening the store would discard.
    pub discarded_end: Option<DiscardedEnd>,
}

/// A summary of one Raft group's stored state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupReport {
    /// The number that identifies the group in the store.
    pub group: u64,
    /// The stored term and vote.
    pub hard_state: HardState,
    /// The commit index that was saved last.
    pub commit_index: Index,
    /// Index and term of the last entry that the snapshot includes, if there is a snapshot.
    pub snapshot: Option<(Index, Term)>,
    /// Last index of the log.
    pub last_index: Index,
    /// Size in bytes of the group's live data in the store.
    pub bytes: u64,
}

/// Verifies every record of the store in a directory, and returns a summary of its content. It changes
/// nothing and needs no write access.
///
/// # Errors
/// The same errors as [`Store::open`](crate::Store::open), such as [`Error::Damaged`] for a corrupt
/// store.
pub fn check(folder: impl AsRef<Path>) -> Result<Report, Error> {
    let (directory, manifest) = open_to_read(folder.as_ref())?;
    let _ = recovery::evict(&directory, &manifest.segments);
    let log = recovery::read(&directory, &manifest)?;
    Ok(Report {
        folder: directory.name(),
        segments: manifest.segments.len(),
        bytes: manifest.segments.iter().map(|segment| segment.bytes).sum(),
        last_record: log.next - 1,
        groups: log
            .groups
            .iter()
            .map(|(&group, state)| GroupReport::new(group, state))
            .collect(),
        discarded_end: log.discarded_end,
    })
}

impl GroupReport {
    fn new(group: u64, state: &Group) -> GroupReport {
        GroupReport {
            group,
            hard_state: state.hard_state,
            commit_index: state.commit_index,
            snapshot: state.snapshot.map(|at| (at.index, at.term)),
            last_index: state.last_index(),
            bytes: state.bytes(),
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (segments, mib) = (self.segments, self.bytes as f64 / f64::from(1 << 20));
        writeln!(
            f,
            "{}: in order. Records so far: {}. Segments: {segments}, {mib:.1} MiB.",
            self.folder, self.last_record
        )?;
        self.groups.iter().try_for_each(|group| writeln!(f, "{group}"))?;
        self.discarded_end
            .iter()
            .try_for_each(|end| writeln!(f, "Warning: {end}."))
    }
}

impl fmt::Display for GroupReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let HardState { term, voted_for } = self.hard_state;
        write!(f, "group {}: term {term}, ", self.group)?;
        match voted_for {
            Some(server) => write!(f, "vote for server {server}, ")?,
            None => f.write_str("no vote, ")?,
        }
        let base = match self.snapshot {
            Some((index, term)) => {
                write!(f, "snapshot up to entry {index} of term {term}, ")?;
                index
            }
            None => 0,
        };
        match self.last_index {
            last if last == base => f.write_str("no entries")?,
            last => write!(f, "entries {} to {last}", base + 1)?,
        }
        write!(
            f,
            ", committed up to {} or later, {} bytes",
            self.commit_index, self.bytes
        )
    }
}
