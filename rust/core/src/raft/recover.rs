//! Recovery from one surviving storage, after a cluster has lost its majority for good.

use super::results::Refused;
use super::state::Raft;
use crate::entry::{Entry, Payload};
use crate::identity::{Cluster, Record, Roster};
use crate::membership::{Change, Standing};

impl Raft {
    /// Makes this server the only member of a new cluster, which starts with its whole log. The
    /// next batch stores that atomically. Draw `cluster_id` at random: the other servers keep
    /// the old ID, so they cannot disturb the new cluster.
    ///
    /// This is not safe in Raft's sense. Committed entries that this server lacks are lost, and
    /// its uncommitted entries take effect. The host must accept every change in the log.
    ///
    /// # Errors
    /// The server has no identity, or its log does not name it as a member. Nothing changed.
    pub fn recover(&mut self, now_ms: u64, cluster_id: u64) -> Result<(), Refused> {
        self.begin_input(now_ms, self.config.id);
        if self.identity.as_ref().is_none_or(|state| state.own.is_blank) {
            return Err(Refused::Invalid(
                "the storage has never been part of a cluster, so it has nothing to recover",
            ));
        }
        let changes = self.recovery_changes()?;
        let (id, term) = (self.config.id, self.hard_state.term + 1);
        self.become_follower(term, None);
        for change in changes {
            let payload = Payload::Change(change.into());
            self.append_entry(Entry { term, payload });
        }
        self.commit_to(self.log.last_index());
        self.identified().contacts.clear();
        self.edit_identity(|own, roster| {
            own.cluster = Some(Cluster {
                id: cluster_id,
                is_final: true,
                is_upgraded: false,
            });
            *roster = Roster::default();
            roster.add(id, 0, Record::Storage(own.storage));
        });
        Ok(())
    }

    /// The changes that leave only this server, when they follow those in the log.
    fn recovery_changes(&self) -> Result<Vec<Change>, Refused> {
        let id = self.config.id;
        let mut members = self.members().clone();
        for change in self.log.changes_after(self.changed_at()) {
            members = members.after(change).unwrap_or(members);
        }
        if !members.members().contains(&id) {
            return Err(Refused::Invalid(
                "the log does not name this server as a member: recover another server",
            ));
        }
        // An empty change ends a joint configuration, and has no effect outside of one.
        let others = members.members().into_iter().filter(|other| *other != id);
        let steps = others
            .map(|other| (other, Standing::Removed))
            .chain([(id, Standing::Voter)]);
        // A storage without a commit index shows that a change is committed by holding the next.
        let last = Change::new(vec![(id, Standing::Voter)]);
        Ok(vec![
            Change::default(),
            Change::new(steps.collect()),
            Change::default(),
            last,
        ])
    }
}
