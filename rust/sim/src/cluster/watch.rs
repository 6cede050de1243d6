//! What a server said and heard, by its own clock: what it may do depends on that.

use std::collections::VecDeque;

use pontoon_core::{Ballot, Config, NodeId, PeerMode, Profile, Raft, ReadState, RequestVote, Role, Status, Term};

use crate::invariant::election_timer::Kind;
use crate::invariant::seats::Seats;
use crate::invariant::votes::{self, Expected};
use crate::invariant::{Checked, SERVERS_MAX, Violation, failover, liveness, name, reads, transfer};

/// How many requests are remembered. Answers can take seconds, in which thousands leave.
const REQUESTS_MAX: usize = 1 << 15;

#[derive(Clone, Debug)]
pub(super) struct Watch {
    pub(super) profile: Profile,
    /// It promises leaders to vote for nobody else, whatever happens to them.
    read_lease: bool,
    snapshots_by_reference: bool,
    /// Its tail has no limit and reaches back to the first entry, so it never needs to send a snapshot.
    pub(super) has_whole_log: bool,
    /// The most entries that it has sent in one request, if its limit allows only one in flight.
    pub(super) longest_request: Option<usize>,
    heartbeat_ms: u64,
    /// How far each server's clock can be behind between two ticks.
    pub(super) clock_error_ms: u64,
    pub(super) timeout_ms: u64,
    pub(super) longest_timeout_ms: u64,
    /// When it last said something to each server as a leader, and when each answered.
    said_ms: [u64; SERVERS_MAX],
    heard_ms: [u64; SERVERS_MAX],
    /// As a leader: its latest request, the latest ones with their times, and which of them
    /// each server has answered.
    last_seq: u64,
    requests: VecDeque<(u64, u64)>,
    answered: [u64; SERVERS_MAX],
    /// Until when each server's replies justify a lease, given that server's settings (rule 88).
    lease_end_ms: [u64; SERVERS_MAX],
    /// Reads of its own host that no lease covers, and its latest request before each.
    reads: Vec<(u64, u64)>,
    /// When it last heard a leader.
    leader_ms: u64,
    /// Its election deadline when it was last told that its leader is down.
    pub(super) failover_until_ms: u64,
    /// When its host last called, and when that last was after a pause.
    pub(super) called_ms: u64,
    awake_ms: u64,
    /// When it was last told to hand over.
    transfer_ms: u64,
    members: Seats,
    /// What they confirmed outlives a membership change: the majorities overlap.
    members_before: Seats,
}

impl Watch {
    pub(super) fn new(config: &Config, now_ms: u64) -> Watch {
        Watch {
            profile: config.profile,
            read_lease: config.read_lease,
            snapshots_by_reference: config.snapshots_by_reference,
            has_whole_log: false,
            longest_request: None,
            clock_error_ms: 0,
            heartbeat_ms: config.heartbeat_interval_ms,
            timeout_ms: config.election_timeout_ms_min,
            longest_timeout_ms: config.election_timeout_ms_max,
            said_ms: [0; SERVERS_MAX],
            heard_ms: [0; SERVERS_MAX],
            last_seq: 0,
            requests: VecDeque::new(),
            answered: [0; SERVERS_MAX],
            lease_end_ms: [0; SERVERS_MAX],
            reads: Vec::new(),
            leader_ms: 0,
            failover_until_ms: 0,
            called_ms: now_ms,
            awake_ms: 0,
            transfer_ms: 0,
            members: Seats::default(),
            members_before: Seats::default(),
        }
    }

    /// The host calls. A silence longer than a heartbeat interval was its own, unless
    /// nobody answered before it either.
    pub(super) fn called(&mut self, at: usize, now_ms: u64) {
        if now_ms > self.called_ms + self.heartbeat_ms * 5 / 4 && self.hears_quorum(at) {
            self.awake_ms = now_ms;
        }
        self.called_ms = now_ms;
    }

    /// A leader's message to `to` leaves. A snapshot that the host has to carry is only for
    /// servers that answer: each costs it much (rule 37).
    pub(super) fn said(&mut self, at: usize, to: usize, seq: u64, is_snapshot: bool) -> Checked {
        self.said_ms[to] = self.called_ms;
        // A request that waited for a batch may have been overtaken (rule 71).
        let later = self.requests.iter().rev().take_while(|(other, _)| *other > seq).count();
        self.requests.insert(self.requests.len() - later, (seq, self.called_ms));
        self.last_seq = self.last_seq.max(seq);
        if self.requests.len() > REQUESTS_MAX {
            self.requests.pop_front();
        }
        liveness::require(!(is_snapshot && self.has_whole_log), || {
            format!(
                "{} sends {} a snapshot although its tail has every entry (rule 70)",
                name(at),
                name(to)
            )
        })?;
        let is_costly = is_snapshot && self.snapshots_by_reference;
        liveness::require(!is_costly || self.hears(to), || {
            format!(
                "the host of {} transfers a snapshot to {}, which does not reply",
                name(at),
                name(to)
            )
        })
    }

    /// For how long it withholds its vote after a leader's request.
    pub(super) fn promise_ms(&self) -> u64 {
        if self.read_lease { self.timeout_ms } else { 0 }
    }

    /// A message came in from server `from`, which promises `promised_ms`.
    pub(super) fn heard(&mut self, from: usize, kind: Kind, own_term: Term, promised_ms: u64) {
        match kind {
            Kind::Leader(term) if term >= own_term => self.leader_ms = self.called_ms,
            Kind::Answer(term, seq) if term == own_term => {
                self.heard_ms[from] = self.called_ms;
                if let Ok(found) = self.requests.binary_search_by_key(&seq, |(seq, _)| *seq) {
                    self.answered[from] = self.answered[from].max(seq);
                    let promised_ms = promised_ms.min(self.timeout_ms).saturating_sub(2 * self.clock_error_ms);
                    let end_ms = self.requests[found].1 + promised_ms - promised_ms / 10;
                    self.lease_end_ms[from] = self.lease_end_ms[from].max(end_ms);
                }
            }
            _ => {}
        }
    }

    /// A vote request came in: what the candidate can expect.
    pub(super) fn asked(
        &self,
        (at, from): (usize, usize),
        m: &RequestVote,
        (before, after): (&Status, &Status),
        deadline_ms: Option<u64>,
    ) -> Result<Expected, Violation> {
        let hears_leader = before.role == Role::Follower
            && before.leader.is_some()
            && self.called_ms < self.leader_ms + self.timeout_ms;
        let expected = votes::check_asked(at, self.profile, m, (before, after), hears_leader)?;
        let is_bound = self.read_lease && m.ballot != Ballot::TakeOver;
        let is_failing_over = deadline_ms == Some(self.failover_until_ms) && self.called_ms < self.failover_until_ms;
        // The request can reveal a committed membership change, which ends the campaign (rule 20).
        let is_outdated = after.commit_index > before.commit_index && after.role == Role::Follower;
        let is_rival = is_failing_over
            && !is_outdated
            && (before.role, m.ballot) == (Role::PreCandidate, Ballot::PreVote)
            && m.term == before.term + 1;
        let outranks = is_rival && failover::comes_first(at, before, from, m);
        if is_rival && !outranks {
            failover::check_withdrawn(at, after)?;
        }
        Ok(Expected {
            vote: expected.vote && !is_bound && !outranks,
            outranks,
            ..expected
        })
    }

    /// Whether its leader may hold a lease that it has granted.
    pub(super) fn has_lease(&self) -> bool {
        self.read_lease && self.called_ms < self.leader_ms + self.timeout_ms
    }

    /// The leader's host has asked for a read. A lease has to hold now: the host may take the
    /// answer much later (rule 52).
    pub(super) fn reads(&mut self, at: usize, read: u64) {
        let bound = (0..SERVERS_MAX).filter(|peer| self.called_ms < self.lease_end_ms[*peer]);
        let has_lease = self.read_lease && self.members.is_quorum(bound.fold(1 << at, |all, peer| all | 1 << peer));
        if !has_lease {
            self.reads.push((read, self.last_seq));
        }
    }

    /// The leader answers its own host: without a lease, a majority must have answered a request
    /// that was sent after the read began (rules 50 and 51).
    pub(super) fn check_read(&mut self, at: usize, answer: ReadState) -> Checked {
        let Some(found) = self.reads.iter().position(|(read, _)| *read == answer.read) else {
            return Ok(());
        };
        let (_, before_seq) = self.reads.swap_remove(found);
        let holds = answer.index.is_none() || self.is_confirmed(at, before_seq);
        reads::check_confirmed(at, answer.read, holds)
    }

    pub(super) fn forget_read(&mut self, read: u64) {
        self.reads.retain(|(other, _)| *other != read);
    }

    pub(super) fn unanswered_read(&self) -> Option<u64> {
        self.reads.first().map(|(read, _)| *read)
    }

    /// Whether a majority has answered requests after `before_seq`.
    fn is_confirmed(&self, at: usize, before_seq: u64) -> bool {
        let others = (0..SERVERS_MAX).filter(|peer| *peer != at && self.answered[*peer] > before_seq);
        let all = others.fold(1 << at, |all, peer| all | 1 << peer);
        self.members.is_quorum(all) || self.members_before.is_quorum(all)
    }

    pub(super) fn hears(&self, peer: usize) -> bool {
        self.called_ms < self.heard_ms[peer] + self.timeout_ms
    }

    /// A new leader, and one with new members, waits for their answers from now on.
    pub(super) fn expects(&mut self, members: Seats, took_office: bool) {
        self.members_before = std::mem::replace(&mut self.members, members);
        let before = self.members_before.members();
        for (peer, heard_ms) in self.heard_ms.iter_mut().enumerate() {
            if took_office || before >> peer & 1 == 0 {
                *heard_ms = self.called_ms;
            }
        }
    }

    pub(super) fn transfers(&mut self) {
        self.transfer_ms = self.called_ms;
    }

    /// A leader's timer fired, and it leads on.
    pub(super) fn check_timer(&self, at: usize, transferee: Option<NodeId>) -> Checked {
        let since_ms = self.called_ms - self.transfer_ms;
        transfer::check_over(at, transferee, since_ms, self.longest_timeout_ms)?;
        if self.profile == Profile::Lab || self.called_ms < self.awake_ms + self.timeout_ms {
            return Ok(());
        }
        votes::check_heard(at, self.hears_quorum(at), self.longest_timeout_ms)
    }

    /// A majority answered within an election timeout.
    fn hears_quorum(&self, at: usize) -> bool {
        let others = (0..SERVERS_MAX)
            .filter(|peer| *peer != at && self.called_ms < self.heard_ms[*peer] + self.longest_timeout_ms);
        self.members
            .is_quorum(others.fold(1 << at, |heard, peer| heard | 1 << peer))
    }

    /// With a limit of one byte, a follower has at most one request of entries in flight (rule 72).
    pub(super) fn check_inflight(&self, at: usize, raft: &Raft) -> Checked {
        let Some(longest) = self.longest_request else {
            return Ok(());
        };
        let mut pipelined = raft.peers().into_iter().filter(|peer| peer.mode == PeerMode::Replicate);
        pipelined.try_for_each(|peer| {
            let entries = peer.next_index - 1 - peer.match_index;
            liveness::require(entries <= longest as u64, || {
                let (leader, follower) = (name(at), name(peer.id as usize - 1));
                format!("{leader} has {entries} entries in flight to {follower}, more than one request (rule 72)")
            })
        })
    }

    /// A leader without work means to be heard by every member in time (§5.2).
    pub(super) fn check_idle(&self, at: usize, deadline_ms: u64, members: Seats) -> Checked {
        let now_ms = self.called_ms;
        liveness::require(deadline_ms > now_ms, || {
            let leader = name(at);
            format!("{leader} leads, has work due at {deadline_ms} ms, and returns none at {now_ms} ms")
        })?;
        let peers = (0..SERVERS_MAX).filter(|peer| *peer != at && members.members() >> peer & 1 == 1);
        let Some(heard_ms) = peers.map(|peer| self.said_ms[peer]).min() else {
            return Ok(());
        };
        liveness::require(deadline_ms <= heard_ms + self.heartbeat_ms, || {
            let leader = name(at);
            format!("{leader} plans its next heartbeat for {deadline_ms} ms, and last sent a request at {heard_ms} ms")
        })
    }
}
