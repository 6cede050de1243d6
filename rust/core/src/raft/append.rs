//! A follower's side of log replication (§5.3).

use super::history::stop_contradicted;
use super::state::{ElectionTimer, Raft};
use crate::entry::Entry;
use crate::message::{AppendEntries, AppendEntriesReply, Appended, Message};
use crate::{Index, NodeId};

impl Raft {
    /// Figure 2, AppendEntries RPC, receiver implementation.
    pub(super) fn on_append_entries(&mut self, from: NodeId, ticket: u64, m: AppendEntries) -> ElectionTimer {
        let (request_term, seq) = (m.term, m.seq);
        // The leader is alive even if its entries are rejected (rule 14).
        let (timer, outcome) = match self.accept_leader(from, m.term) {
            true => (ElectionTimer::Reset, self.append(m)),
            false => (ElectionTimer::Keep, Appended::StaleTerm),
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

    fn append(&mut self, m: AppendEntries) -> Appended {
        let covered = m.prev_log_index + m.entries.len() as Index;
        if covered <= self.commit {
            // The message is outdated. Every later leader has our committed entries
            // (§5.4), so the logs agree at least up to there.
            let is_unchecked = self.is_history_unchecked(m.term);
            return Appended::Success {
                match_index: if is_unchecked { covered } else { self.commit },
            };
        }
        // Our log may be compacted up to the commit index, where the logs agree: the
        // comparison starts there.
        let committed = self.commit.saturating_sub(m.prev_log_index) as usize;
        let (prev, prev_term) = match committed {
            0 => (m.prev_log_index, m.prev_log_term),
            _ => (self.commit, m.entries[committed - 1].term),
        };
        if self.log.term(prev) != Some(prev_term) {
            assert!(
                prev > self.commit,
                "the leader of term {} lacks committed entry {prev}",
                m.term
            );
            // §5.3: which indexes cannot agree either, so that the leader need not
            // try them one by one.
            let hint_index = self.log.last_not_after(prev.min(self.log.last_index()), prev_term);
            let Some(hint_term) = self.log.term(hint_index) else {
                // Terms never fall along a log, so the leader lacks the last compacted entry (rule 69).
                let (id, base) = (self.config.id, self.log.base_index());
                stop_contradicted(format!(
                    "server {id} has committed entry {base} of a term above {prev_term}, but the leader of term {} \
                     has entry {prev} of term {prev_term}",
                    m.term
                ));
            };
            return Appended::Conflict { hint_index, hint_term };
        }
        self.append_after(prev, m.entries, committed);
        // The log may continue beyond `covered` with entries that the leader does not have. They are
        // neither committed (rule 24) nor acknowledged (rule 25).
        let commit = m.leader_commit.min(covered).max(self.commit);
        // A removed leader steps down on this reply, so a committed change must be durable (rule 43).
        self.pending.is_commit_new |= self.log.first_change(self.commit + 1, commit).is_some();
        self.commit_to(commit);
        Appended::Success { match_index: covered }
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
