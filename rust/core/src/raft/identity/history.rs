//! Detects a leader whose history contradicts what this server has committed. That takes a
//! storage that lost entries unnoticed, so this server may have their last copy.

use super::{Credentials, Terms};
use crate::entry::Entry;
use crate::message::Message;
use crate::raft::input::stop_contradicted;
use crate::raft::state::Raft;
use crate::{Index, NodeId, Term};

impl Raft {
    /// Stops this server if a message contradicts a committed entry (rule 69).
    pub(super) fn check_history(&self, from: NodeId, message: &Message, sender: Option<&Credentials>) {
        let is_current = message.term() >= self.hard_state.term;
        match message {
            Message::AppendEntries(m) if is_current => {
                self.check_committed(from, m.prev_log_index, m.prev_log_term, &m.entries);
            }
            Message::InstallSnapshot(m) if is_current => {
                self.check_committed(from, m.last_included_index, m.last_included_term, &[]);
                if let Some(sender) = sender {
                    let index = sender.described_index(m.last_included_index);
                    self.check_compacted(from, &sender.terms, index);
                }
            }
            // A leader with an identity gives reads a committed entry of its own term.
            Message::ReadIndexReply(m) if sender.is_some() => {
                m.index.inspect(|index| self.check_committed(from, *index, m.term, &[]));
            }
            _ => {}
        }
    }

    /// Compares the committed entries with the terms in a snapshot that would replace them (rule 74).
    fn check_compacted(&self, leader: NodeId, terms: &Terms, snapshot_index: Index) {
        let last = self.commit.min(snapshot_index);
        for (index, term) in terms.starts().chain(terms.at(last).map(|term| (last, term))) {
            self.check_committed(leader, index, term, &[]);
        }
    }

    /// The leader's log has `prev_term` at `prev`, and then `entries`.
    fn check_committed(&self, leader: NodeId, prev: Index, prev_term: Term, entries: &[Entry]) {
        let terms = std::iter::once(prev_term).chain(entries.iter().map(|entry| entry.term));
        let base = self.log.base_index();
        for (index, leader_term) in (prev..=self.commit).zip(terms) {
            // The term of a compacted entry is at most the term of the last compacted one.
            let (id, own_index) = (self.config.id, index.max(base));
            let own_term = self.log.term(own_index).expect("committed entries are in the log");
            if !(index < base && leader_term <= own_term || own_term == leader_term) {
                stop_contradicted(format!(
                    "server {id} has committed entry {own_index} of term {own_term}, but leader {leader} has entry \
                     {index} of term {leader_term}"
                ));
            }
        }
    }

    /// Takes the terms of the snapshot that was just installed from its sender.
    pub(super) fn adopt_terms(&mut self, sender: Option<&Credentials>) {
        let sent = sender.map(|sender| sender.terms.clone()).unwrap_or_default();
        let terms = sent.ending_at(self.snapshot.index, self.snapshot.term);
        self.identity_mut().set_terms(terms);
    }
}
