//! The guard against a server that did not start from the group that it saves.
//!
//! Such a server begins again with entry 1. If it is alone in its cluster, it can reach the stored term and vote
//! again, so no other check keeps it from replacing its own log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};

use crate::error::Error;
use crate::group::Group;
use crate::record::Part;

/// The groups that had a log when the store was opened, and were neither loaded nor dropped since.
pub(super) struct Unloaded(Mutex<BTreeSet<u64>>);

impl Unloaded {
    pub(super) fn new(groups: &BTreeMap<u64, Group>) -> Unloaded {
        let with_log = groups.iter().filter(|(_, group)| group.last_index() > 0);
        Unloaded(Mutex::new(with_log.map(|(id, _)| *id).collect()))
    }

    pub(super) fn remove(&self, group: u64) {
        self.groups().remove(&group);
    }

    /// Rejects a part that would replace the whole log of such a group.
    pub(super) fn check(&self, part: &Part) -> Result<(), Error> {
        if part.entries_from != 1 || !self.groups().contains(&part.group) {
            return Ok(());
        }
        Err(Error::Refused(format!(
            "group {} has a log that was not loaded, and this change would replace it: start the node from the \
             stored state, and load and save with the same group number",
            part.group
        )))
    }

    fn groups(&self) -> MutexGuard<'_, BTreeSet<u64>> {
        self.0.lock().expect("the store has not panicked")
    }
}
