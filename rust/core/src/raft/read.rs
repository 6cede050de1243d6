//! Reads without a log entry (ReadIndex, thesis §6.4). The leader notes its commit index,
//! makes sure that it still leads, and answers: a state machine that has applied the log up
//! to there has everything that was acknowledged when the read began.

use super::office::Poll;
use super::{Raft, RoleState};
use crate::message::{Message, ReadIndex, ReadIndexReply};
use crate::{Index, NodeId, rules};

/// The answer to a [`Raft::read`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadState {
    /// The host's number for the read.
    pub read: u64,
    /// The state machine may answer once it has applied the log up to here; `None`: no
    /// leader was found, ask again.
    pub index: Option<Index>,
}

/// Who waits for an answer.
#[derive(Clone, Copy, Debug)]
struct Reader {
    /// Another server, and its number for the request; `None`: this server's host.
    peer: Option<(NodeId, u64)>,
    read: u64,
}

/// Reads that one round of answers serves.
#[derive(Clone, Debug)]
struct Round {
    index: Index,
    begun_ms: u64,
    poll: Poll,
    readers: Vec<Reader>,
}

/// The reads of a leader.
#[derive(Clone, Debug, Default)]
pub(super) struct Reads {
    round: Option<Round>,
    /// Reads that came while the round was under way: its answers may be older than they.
    waiting: Vec<Reader>,
    /// Until then nobody else can lead; 0 without a lease.
    lease_end_ms: u64,
    /// Whether another server was asked to take over: that may happen at any time.
    is_lease_over: bool,
}

impl Reads {
    pub(super) fn end_lease(&mut self) {
        self.lease_end_ms = 0;
        self.is_lease_over = true;
    }
}

impl Raft {
    /// Asks up to where the log must be applied for a linearizable read. The answer comes
    /// with [`take_reads`](Raft::take_reads), if no message about it is lost: ask again
    /// after an election timeout. `read` is the host's number for it, and was never used
    /// before, not before a restart either: a late answer would serve the wrong read.
    pub fn read(&mut self, now_ms: u64, read: u64) {
        self.begin_input(now_ms, self.config.id);
        match self.leader() {
            Some(leader) if leader != self.config.id => {
                let seq = self.next_seq();
                let term = self.hard_state.term;
                self.send(leader, seq, Message::ReadIndex(ReadIndex { term, read }));
            }
            _ => self.add_read(Reader { peer: None, read }),
        }
    }

    /// The answers to [`read`](Raft::read) since the last call.
    pub fn take_reads(&mut self) -> Vec<ReadState> {
        std::mem::take(&mut self.read_states)
    }

    /// Whether [`take_reads`](Raft::take_reads) has something.
    pub fn has_reads(&self) -> bool {
        !self.read_states.is_empty()
    }

    /// Another server asks.
    pub(super) fn on_read_index(&mut self, from: NodeId, ticket: u64, m: ReadIndex) {
        self.add_read(Reader {
            peer: Some((from, ticket)),
            read: m.read,
        });
    }

    /// The leader answered.
    pub(super) fn on_read_index_reply(&mut self, m: ReadIndexReply) {
        let ReadIndexReply { read, index, .. } = m;
        self.read_states.push(ReadState { read, index });
    }

    fn add_read(&mut self, reader: Reader) {
        let now_ms = self.now_ms;
        let commit = self.commit;
        match &mut self.role {
            RoleState::Leader { office, .. } if rules::lease_holds(now_ms, office.reads.lease_end_ms) => {
                let index = rules::read_index(commit, office.first_index);
                self.answer_read(reader, Some(index));
            }
            RoleState::Leader { office, .. } => {
                office.reads.waiting.push(reader);
                self.begin_round();
            }
            _ => self.answer_read(reader, None),
        }
    }

    /// Begins a round for all who wait, unless one is under way.
    fn begin_round(&mut self) {
        let RoleState::Leader { followers, office } = &mut self.role else {
            return;
        };
        if office.reads.round.is_some() || office.reads.waiting.is_empty() {
            return;
        }
        office.reads.round = Some(Round {
            index: rules::read_index(self.commit, office.first_index),
            begun_ms: self.now_ms,
            poll: Poll {
                after_seq: self.next_seq,
                answered: Vec::new(),
            },
            readers: std::mem::take(&mut office.reads.waiting),
        });
        followers.iter_mut().for_each(|follower| follower.pace.hurry());
        self.end_round();
    }

    /// The follower at `position` answered request `seq`: it knew no later leader then.
    pub(super) fn count_read(&mut self, position: usize, seq: u64) {
        let RoleState::Leader { office, .. } = &mut self.role else {
            return;
        };
        let Some(round) = &mut office.reads.round else {
            return;
        };
        round.poll.count(self.peers[position], seq);
        self.end_round();
    }

    /// Answers the readers of the round if a majority has confirmed the leader, and their
    /// index is committed.
    pub(super) fn end_round(&mut self) {
        let RoleState::Leader { office, .. } = &self.role else {
            return;
        };
        let Some(round) = &office.reads.round else {
            return;
        };
        let is_confirmed = self.is_quorum(|position| round.poll.answered.contains(&self.peers[position]));
        if !rules::may_answer_reads(is_confirmed) || rules::holds_reads(self.config.profile, round.index, self.commit) {
            return;
        }
        let lease_ms = self.config.election_timeout_ms_min;
        let lease_end_ms = rules::lease_end_ms(round.begun_ms, self.now_ms, lease_ms);
        let has_lease = self.config.read_lease && !office.reads.is_lease_over;
        let RoleState::Leader { office, .. } = &mut self.role else {
            return;
        };
        if has_lease {
            office.reads.lease_end_ms = lease_end_ms;
        }
        let round = office.reads.round.take().expect("it was there");
        for reader in round.readers {
            self.answer_read(reader, Some(round.index));
        }
        self.begin_round();
    }

    /// This server leads no longer.
    pub(super) fn refuse_reads(&mut self) {
        let RoleState::Leader { office, .. } = &mut self.role else {
            return;
        };
        let Reads { round, waiting, .. } = std::mem::take(&mut office.reads);
        let begun = round.into_iter().flat_map(|round| round.readers);
        for reader in begun.chain(waiting) {
            self.answer_read(reader, None);
        }
    }

    fn answer_read(&mut self, reader: Reader, index: Option<Index>) {
        let Reader { peer, read } = reader;
        match peer {
            None => self.read_states.push(ReadState { read, index }),
            Some((peer, ticket)) => {
                let term = self.hard_state.term;
                self.send(
                    peer,
                    ticket,
                    Message::ReadIndexReply(ReadIndexReply { term, read, index }),
                );
            }
        }
    }
}
