//! A follower's side of log replication (§5.3).

use super::input::stop_contradicted;
use super::promise;
use super::state::{ElectionTimer, Raft};
use crate::entry::Entry;
use crate::message::{AppendEntries, AppendEntriesReply, Appended, Message};
use crate::{Index, NodeId, Term};

impl Raft {
    /// Figure 2, AppendEntries RPC, receiver implementation.
    pub(super) fn on_append_entries(&mut self, from: NodeId, ticket: u64, m: AppendEntries) -> ElectionTimer {
        let (request_term, seq) = (m.term, promise::reply_seq(&self.config, m.seq));
        // Step 1: a stale term is rejected. Any other leader is alive, even if its entries are
        // rejected (rule 14).
        let (timer, outcome) = if self.accept_leader(from, m.term) {
            let leader_commit = m.leader_commit;
            let outcome = self.append(m);
            self.learn_of_commit(leader_commit, request_term);
            (ElectionTimer::Reset, outcome)
        } else {
            (ElectionTimer::Keep, Appended::StaleTerm)
        };
        let reply = AppendEntriesReply {
            term: self.hard_state.term,
            request_term,
            seq,
            outcome,
        };
        self.send(from, ticket, Message::AppendEntriesReply(reply));
        timer
    }

    /// Figure 2, AppendEntries RPC, steps 2 to 5.
    fn append(&mut self, m: AppendEntries) -> Appended {
        let covered = m.prev_log_index + m.entries.len() as Index;
        if covered <= self.commit {
            // The request has nothing new. Every later leader has this server's committed entries
            // (§5.4), so the logs agree up to the commit index and the leader may skip ahead.
            let agreed = if self.identity_needs_committed_entries(m.term) {
                covered
            } else if promise::may_overtake(m.seq) {
                self.commit.min(self.log.stable()).max(covered) // or the reply would wait for the disk
            } else {
                self.commit
            };
            return Appended::Success { match_index: agreed };
        }
        // The log may be compacted up to the commit index, so the comparison starts no earlier.
        let committed = self.commit.saturating_sub(m.prev_log_index) as usize;
        let (prev, prev_term) = match committed {
            0 => (m.prev_log_index, m.prev_log_term),
            _ => (self.commit, m.entries[committed - 1].term),
        };
        // Step 2: the log must have the entry that precedes the new ones.
        if self.log.term(prev) != Some(prev_term) {
            return self.conflict(m.term, prev, prev_term);
        }
        self.append_after(prev, m.entries, committed);
        // Step 5. The log may continue beyond `covered` with entries that the leader does not have.
        // They are neither committed (rule 24) nor acknowledged (rule 25).
        let commit = m.leader_commit.min(covered).max(self.commit);
        self.commit_to(commit);
        Appended::Success { match_index: covered }
    }

    /// The rejection for a log that lacks the leader's entry `prev` of `prev_term` (§5.3).
    ///
    /// Its hint saves the leader from trying one index after another. Terms never decrease along a
    /// log, so no entry of the leader up to `prev` has a term above `prev_term`, and the entries here
    /// that have one cannot match. The hint is the last entry before those. The leader skips its own
    /// entries with a term above `hint_term` in the same way, and tries again from there.
    fn conflict(&self, leader_term: Term, prev: Index, prev_term: Term) -> Appended {
        assert!(
            prev > self.commit,
            "the leader of term {leader_term} lacks committed entry {prev}"
        );
        let hint_index = self.log.last_not_after(prev.min(self.log.last_index()), prev_term);
        let Some(hint_term) = self.log.term(hint_index) else {
            // Even the last compacted entry has a higher term, so the leader lacks it (rule 69).
            let (id, base) = (self.config.id, self.log.base_index());
            stop_contradicted(format!(
                "server {id} has committed entry {base} of a term above {prev_term}, but the leader of term \
                 {leader_term} has entry {prev} of term {prev_term}"
            ));
        };
        Appended::Conflict { hint_index, hint_term }
    }

    /// Figure 2, AppendEntries RPC, steps 3 and 4: truncates the log at the first entry that
    /// contradicts a new one, and appends what is not there yet. The first entry after
    /// `prev` is `entries[committed]`.
    fn append_after(&mut self, prev: Index, entries: Vec<Entry>, committed: usize) {
        if let Some(index) = self.first_conflict(prev, &entries[committed..]) {
            assert!(index > self.commit, "committed entry {index} would be truncated");
            self.truncate(index);
        }
        let known = (self.log.last_index() - prev) as usize;
        for entry in entries.into_iter().skip(committed + known) {
            self.append_entry(entry);
        }
    }

    /// The first index at which the log contradicts `entries`, which follow `prev`. A request that
    /// merely ends before the log does may be outdated, and truncates nothing (rule 23).
    fn first_conflict(&self, prev: Index, entries: &[Entry]) -> Option<Index> {
        let contradicts = |index, entry: &Entry| self.log.term(index).is_some_and(|term| term != entry.term);
        (prev + 1..)
            .zip(entries)
            .find_map(|(index, entry)| contradicts(index, entry).then_some(index))
    }
}
