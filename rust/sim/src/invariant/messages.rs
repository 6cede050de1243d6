//! What a message promises is so when it leaves: it tells of the sender's log and disk.

use pontoon_core::{Appended, Ballot, Index, Message, NodeId, Outgoing, Term};

use super::Checked;
use super::durability;
use super::membership;
use super::oracle::Oracle;
use super::transfer;

impl Oracle {
    /// A message leaves without a batch. A leader's request may carry entries that no batch
    /// has had yet, but every message's term must be durable (rules 71 and 114).
    pub(crate) fn sent_early(&mut self, at: usize, outgoing: &Outgoing, last_index: Index) -> Checked {
        let view = &mut self.servers[at];
        let message = &outgoing.envelope.message;
        view.early_end = (message.term(), last_index);
        if let Message::AppendEntries(m) = message {
            for (before, entry) in (m.prev_log_index..).zip(&m.entries) {
                if let (Some(link), None) = (view.known(before), view.known(before + 1)) {
                    view.unwritten.push(link.after(entry));
                }
            }
        }
        durability::check_term(at, message.term(), &view.durable_hard_state)
    }

    /// The server has no work, so it must have written all that it sent.
    pub(crate) fn idle(&self, at: usize) -> Checked {
        let view = &self.servers[at];
        durability::check_sent_written(at, view.written.last_index() + 1, view.unwritten.is_empty())
    }

    /// A message leaves a server that knows the commit index `known`, and has `stored` on its disk.
    pub(crate) fn confirms_commit(&self, at: usize, message: &Message, known: Index, stored: Index) -> Checked {
        match message {
            Message::AppendEntriesReply(m) if matches!(m.outcome, Appended::Success { .. }) => {
                durability::check_confirmed(at, self.memberships.change_before(known).0, stored)
            }
            _ => Ok(()),
        }
    }

    /// A message leaves.
    pub(crate) fn sent(&mut self, at: usize, outgoing: &Outgoing) -> Checked {
        if let Message::AppendEntries(m) = &outgoing.envelope.message {
            self.leader_announces(at, m.term, m.leader_commit)?;
        }
        let view = &self.servers[at];
        let disk = &view.durable_hard_state;
        let to = outgoing.envelope.to as usize - 1;
        match &outgoing.envelope.message {
            Message::AppendEntries(m) => {
                self.matching.sent(
                    at,
                    m.prev_log_index,
                    m.prev_log_term,
                    view.term_at(m.prev_log_index, m.term),
                )?;
                let (last, count) = (m.entries.last(), m.entries.len() as Index);
                match last {
                    Some(last) => {
                        let index = m.prev_log_index + count;
                        self.matching.sent(at, index, last.term, view.term_at(index, m.term))
                    }
                    None => Ok(()),
                }
            }
            Message::InstallSnapshot(m) => {
                let log = self.committed.log.get(m.last_included_index);
                self.matching.sent(
                    at,
                    m.last_included_index,
                    m.last_included_term,
                    log.map(|link| link.term),
                )
            }
            // A PreVote speaks of a term that has not begun, and binds nobody.
            Message::RequestVote(m) if m.ballot == Ballot::PreVote => Ok(()),
            Message::RequestVote(m) => {
                durability::check_term(at, m.term, disk)?;
                durability::check_vote(at, m.term, at as NodeId + 1, disk)?;
                self.elections.voted(m.term, at, at)
            }
            Message::RequestVoteReply(m) => {
                durability::check_term(at, m.term, disk)?;
                if !m.granted || m.ballot == Ballot::PreVote {
                    return Ok(());
                }
                durability::check_vote(at, m.request_term, outgoing.envelope.to, disk)?;
                self.elections.voted(m.request_term, at, to)
            }
            // The rejection of a label promises nothing.
            Message::AppendEntriesReply(m) if m.request_term == 0 => Ok(()),
            Message::AppendEntriesReply(m) => {
                durability::check_term(at, m.term, disk)?;
                match m.outcome {
                    Appended::Success { match_index } => self.acknowledged(at, to, m.request_term, match_index),
                    _ => Ok(()),
                }
            }
            Message::InstallSnapshotReply(m) => {
                durability::check_term(at, m.term, disk)?;
                match m.installed {
                    Some(index) => self.acknowledged(at, to, m.request_term, index),
                    None => Ok(()),
                }
            }
            Message::TimeoutNow(m) => {
                durability::check_term(at, m.term, disk)?;
                self.asked_to_take_over(at, to)
            }
            Message::TimeoutNowReply(_) | Message::ReadIndex(_) | Message::ReadIndexReply(_) => {
                durability::check_term(at, outgoing.envelope.message.term(), disk)
            }
        }
    }

    fn acknowledged(&self, at: usize, leader: usize, term: Term, index: Index) -> Checked {
        let view = &self.servers[at];
        // Of an older term: a later leader may have replaced the entries since.
        if view.durable_hard_state.term != term {
            return Ok(());
        }
        let theirs = match &self.servers[leader] {
            view if view.leads_visibly && view.leads == Some(term) => view.known(index),
            // Nobody counts it any more; what it says must be here all the same.
            _ => view.durable.get(index),
        };
        durability::check_acknowledged(at, index, view.durable.get(index), theirs)
    }

    /// Checks a `TimeoutNow` from leader `at` to server `to`. If the leader's host asked for the
    /// transfer, the target must have the leader's log. If the leader is no longer a voter, a quorum
    /// must know that this change is committed. Sets of servers are masks with bit `i` for server `i`.
    fn asked_to_take_over(&self, at: usize, to: usize) -> Checked {
        let view = &self.servers[at];
        let (changed_at, members) = view.members;
        let is_voter = (members.voters | members.outgoing) >> at & 1 == 1;
        match view.handover {
            Some(index) if is_voter && index < self.servers[to].lost_from => {
                let link = view.known(index);
                transfer::check_asked(at, to, index, self.servers[to].stored(index, link), link)
            }
            None if !is_voter => {
                let informed = self
                    .servers
                    .iter()
                    .enumerate()
                    .filter(|(_, view)| view.aware >= changed_at);
                membership::check_left(at, members, informed.fold(0, |mask, (i, _)| mask | 1 << i))
            }
            _ => Ok(()),
        }
    }
}
