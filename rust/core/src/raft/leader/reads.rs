//! Linearizable reads without a log entry (ReadIndex, thesis §6.4).
//!
//! The leader records its commit index, confirms with a quorum that it still leads, and returns
//! the index. A state machine that has applied the log up to there reflects every write that was
//! acknowledged before the read began.

use crate::config::Profile;
use crate::leadership::{Acks, Leadership, ReadRound, Reader, Reads};
use crate::message::{Message, ReadIndex, ReadIndexReply};
use crate::raft::host_reads::Route;
use crate::raft::promise;
use crate::raft::results::ReadState;
use crate::raft::state::{Raft, RoleState};
use crate::{Index, NodeId};

/// The index that a read waits for. A new leader's commit index may be behind until the first
/// entry of its term is committed (rule 49). Followers may have applied a commit that it holds back.
fn read_index(leader: &Leadership, commit: Index) -> Index {
    let commit = leader.held_commit.as_ref().map_or(commit, |held| held.index);
    commit.max(leader.first_index)
}

impl Raft {
    /// Starts a linearizable read. The result arrives later through [`take_reads`](Raft::take_reads):
    /// it is the log index that the state machine must reach before it serves the read. A lost message
    /// can leave the read without a result, so retry after an election timeout.
    ///
    /// The caller chooses an ID for the request, and passes it as the argument `read`. If an earlier read
    /// has that ID and its result was not taken yet, the new read replaces it, so only one result arrives.
    /// A follower keeps at most 65,536 reads outstanding, and then drops the oldest.
    ///
    /// ```
    /// # use pontoon_core::{Config, Raft, ReadState, Restored};
    /// # let mut raft = Raft::restore(Config::service(1, vec![1], 42), Restored::default(), 0)?;
    /// # let now_ms = raft.deadline_ms();
    /// # raft.tick(now_ms);
    /// # let store_and_send = |raft: &mut Raft| while raft.take_work(now_ms).is_some() { raft.work_done(now_ms) };
    /// # store_and_send(&mut raft);
    /// let write = raft.propose(now_ms, "hello".into())?;
    /// store_and_send(&mut raft);
    ///
    /// raft.read(now_ms, 77);
    /// store_and_send(&mut raft);
    /// // Serve read 77 when the state machine has applied the write.
    /// assert_eq!(raft.take_reads(), [ReadState { read: 77, index: Some(write.index) }]);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn read(&mut self, now_ms: u64, read: u64) {
        self.begin_input(now_ms, self.config.id);
        match self.leader() {
            Some(leader) if leader != self.config.id => {
                let seq = self.next_seq();
                let term = self.hard_state.term;
                let read = self.host_reads.begin(read, Route::Forwarded);
                self.send(leader, seq, Message::ReadIndex(ReadIndex { term, read }));
            }
            _ => {
                let read = self.host_reads.begin(read, Route::Local);
                self.add_read(Reader { peer: None, read });
            }
        }
    }

    /// The results of [`read`](Raft::read) since the last call.
    #[must_use = "each result is returned only once"]
    pub fn take_reads(&mut self) -> Vec<ReadState> {
        let results = std::iter::from_fn(|| self.host_reads.take_result());
        results.map(|(read, index)| ReadState { read, index }).collect()
    }

    /// Whether [`take_reads`](Raft::take_reads) would return a result.
    #[must_use]
    pub fn has_reads(&self) -> bool {
        self.host_reads.has_results()
    }

    pub(crate) fn on_read_index(&mut self, from: NodeId, ticket: u64, m: ReadIndex) {
        self.add_read(Reader {
            peer: Some((from, ticket)),
            read: m.read,
        });
    }

    pub(crate) fn on_read_index_reply(&mut self, m: ReadIndexReply) {
        self.host_reads.finish(m.read, Route::Forwarded, m.index);
        if let Some(index) = m.index {
            self.learn_of_commit(index, m.term);
        }
    }

    fn add_read(&mut self, reader: Reader) {
        match &mut self.role {
            RoleState::Leader(leader) if leader.reads.has_lease(self.now_ms) && leader.held_commit.is_none() => {
                let index = read_index(leader, self.commit);
                self.finish_read(reader, Some(index));
            }
            RoleState::Leader(leader) => {
                let index = read_index(leader, self.commit);
                let readers = match &mut leader.reads.round {
                    // No request of the round has left, so all that confirm it will follow this read too (rule 117).
                    Some(round) if round.acks.is_after(self.last_seq) => {
                        round.index = index;
                        &mut round.readers
                    }
                    _ => &mut leader.reads.waiting,
                };
                self.host_reads.drop_replaced(readers);
                readers.push(reader);
                self.start_read_round();
            }
            _ => self.finish_read(reader, None),
        }
    }

    /// Starts a round for all waiting reads, unless one is in progress.
    fn start_read_round(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        if leader.reads.round.is_some() || leader.reads.waiting.is_empty() {
            return;
        }
        leader.reads.round = Some(ReadRound {
            index: read_index(leader, self.commit),
            started_ms: self.now_ms,
            acks: Acks::after(self.last_seq),
            promises: Vec::new(),
            readers: std::mem::take(&mut leader.reads.waiting),
        });
        for follower in &mut leader.followers {
            follower.pace.confirm_read();
        }
        self.finish_read_round();
    }

    /// Counts the follower's reply to request `seq` for the round in progress.
    pub(super) fn confirm_reads(&mut self, position: usize, seq: u64, promised_ms: u64) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        leader.reads.limit_promise(self.peers[position], promised_ms);
        if let Some(round) = &mut leader.reads.round {
            round.confirm(self.peers[position], seq, promised_ms);
            self.finish_read_round();
        }
    }

    /// Completes the reads of the round if they are ready, and starts the next round.
    pub(crate) fn finish_read_round(&mut self) {
        let RoleState::Leader(leader) = &self.role else {
            return;
        };
        let Some(round) = leader.reads.round.as_ref().filter(|round| self.is_ready(round)) else {
            return;
        };
        let promised_ms = self.quorum_promise_ms(round).saturating_sub(self.tick_error_ms());
        if let RoleState::Leader(Leadership { reads, .. }) = &mut self.role
            && let Some(round) = reads.round.take()
        {
            if self.config.read_lease {
                reads.renew_lease(round.started_ms, promised_ms, round.promises);
            }
            for reader in round.readers {
                self.finish_read(reader, Some(round.index));
            }
            self.start_read_round();
        }
    }

    /// The longest time for which a whole quorum has promised to vote for no other server (rule 88).
    fn quorum_promise_ms(&self, round: &ReadRound) -> u64 {
        let own_ms = promise::own_ms(&self.config);
        self.quorum_index(|id| {
            if id == self.config.id {
                own_ms
            } else {
                round.promised_ms(id).min(own_ms)
            }
        })
    }

    /// By how much ticks can shorten a promise (rule 100). A follower's clock may be a tick behind when the
    /// promise starts, and the leader's when it serves a read. A tick is at most a heartbeat interval.
    fn tick_error_ms(&self) -> u64 {
        if self.is_tick_driven {
            2 * self.config.heartbeat_interval_ms
        } else {
            0
        }
    }

    /// A round is ready when a quorum has confirmed the leader after the index was chosen
    /// (rule 51), and the index is committed. If the leader were replaced before that, the log
    /// might never reach the index (rule 49). The lab profile has no no-op that would end the wait.
    fn is_ready(&self, round: &ReadRound) -> bool {
        let is_confirmed = self.is_quorum(|position| round.acks.contains(self.peers[position]));
        is_confirmed && (round.index <= self.commit || self.config.profile == Profile::Lab)
    }

    /// Fails all pending reads, because the leader steps down.
    pub(crate) fn fail_reads(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let Reads { round, waiting, .. } = std::mem::take(&mut leader.reads);
        let started = round.into_iter().flat_map(|round| round.readers);
        for reader in started.chain(waiting) {
            self.finish_read(reader, None);
        }
    }

    fn finish_read(&mut self, Reader { peer, read }: Reader, index: Option<Index>) {
        match peer {
            None => self.host_reads.finish(read, Route::Local, index),
            Some((peer, ticket)) => {
                let term = self.hard_state.term;
                let reply = ReadIndexReply { term, read, index };
                self.send(peer, ticket, Message::ReadIndexReply(reply));
            }
        }
    }
}
