//! Replication while a batch is outstanding (thesis §10.2.1, rule 71).

use super::{Raft, RoleState};
use crate::message::Message;
use crate::work::Outgoing;
use crate::{Index, rules};

impl Raft {
    /// Whether [`take_early`](Raft::take_early) would return messages, as of the latest input.
    #[inline]
    pub fn has_early(&self) -> bool {
        match &self.role {
            RoleState::Leader { followers, .. } => {
                self.pending.is_outstanding && self.replication_due_ms(followers) <= self.now_ms
            }
            _ => false,
        }
    }

    /// The AppendEntries and InstallSnapshot requests that a leader would otherwise hold until the
    /// outstanding batch is done: new entries, the commit index, heartbeats and read confirmations.
    /// Send them like [`Work::send_early`](crate::Work::send_early). The result is empty if no
    /// batch is outstanding or this server is not the leader.
    ///
    /// Calling this is optional. It is safe because a leader's term was durable before it asked
    /// for votes. The leader still counts itself only for durable entries, and the next batch
    /// writes the entries that were sent this way.
    ///
    /// Stop calling it when a write hangs. The heartbeats would keep a leader in place that can
    /// apply nothing.
    pub fn take_early(&mut self, now_ms: u64) -> Vec<Outgoing> {
        self.begin_input(now_ms, self.config.id);
        if !self.has_early() {
            return Vec::new();
        }
        let waiting = std::mem::take(&mut self.outbox);
        self.replicate();
        let early = std::mem::replace(&mut self.outbox, waiting);
        let has_unwritten = |outgoing: &Outgoing| match &outgoing.envelope.message {
            Message::AppendEntries(m) => self.log.is_dirty_at(m.prev_log_index + m.entries.len() as Index),
            _ => false,
        };
        self.pending.is_log_sent |= rules::writes_sent_entries(early.iter().any(has_unwritten));
        early
    }
}
