//! The reads that wait for a leader to confirm that it still leads (thesis §6.4).

use crate::{Index, NodeId};

/// The followers that have replied to a request sent after some point.
#[derive(Clone, Debug)]
pub(crate) struct Acks {
    /// Sequence number of the last request before that point.
    after_seq: u64,
    servers: Vec<NodeId>,
}

impl Acks {
    pub(crate) fn after(after_seq: u64) -> Acks {
        Acks {
            after_seq,
            servers: Vec::new(),
        }
    }

    /// Records that `peer` replied to request `seq`. A reply to an earlier request proves nothing
    /// about the time since (rule 50).
    pub(crate) fn add(&mut self, peer: NodeId, seq: u64) {
        if seq > self.after_seq && !self.contains(peer) {
            self.servers.push(peer);
        }
    }

    /// Whether the replies to all requests after `seq` count, and no others.
    pub(crate) fn is_after(&self, seq: u64) -> bool {
        self.after_seq == seq
    }

    pub(crate) fn contains(&self, peer: NodeId) -> bool {
        self.servers.contains(&peer)
    }
}

/// A read that waits for its index.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reader {
    /// The server that forwarded it and the ticket of its request; `None` for a local read.
    pub(crate) peer: Option<(NodeId, u64)>,
    /// The number that the reader's server gave it.
    pub(crate) read: u64,
}

/// Reads that one round of heartbeats confirms together.
#[derive(Clone, Debug)]
pub(crate) struct ReadRound {
    pub(crate) index: Index,
    pub(crate) started_ms: u64,
    pub(crate) acks: Acks,
    /// For how many milliseconds the servers in `acks` withhold their votes, unless that is 0.
    pub(crate) promises: Vec<(NodeId, u64)>,
    pub(crate) readers: Vec<Reader>,
}

impl ReadRound {
    /// Records the reply of `peer` to request `seq`, and the promise in its first reply that counts.
    pub(crate) fn confirm(&mut self, peer: NodeId, seq: u64, promised_ms: u64) {
        let is_first = !self.acks.contains(peer);
        self.acks.add(peer, seq);
        if is_first && self.acks.contains(peer) && promised_ms > 0 {
            self.promises.push((peer, promised_ms));
        }
    }

    pub(crate) fn promised_ms(&self, peer: NodeId) -> u64 {
        let promise = self.promises.iter().find(|(id, _)| *id == peer);
        promise.map_or(0, |(_, promised_ms)| *promised_ms)
    }
}

/// A leader's pending reads, and its lease.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reads {
    pub(crate) round: Option<ReadRound>,
    /// Reads that arrived after the round's first request. They need the next one, because its replies may
    /// predate them.
    pub(crate) waiting: Vec<Reader>,
    /// No other server can be elected before this time; 0 without a lease.
    lease_end_ms: u64,
    /// The promises on which the lease rests.
    promises: Vec<(NodeId, u64)>,
    is_lease_revoked: bool,
}

impl Reads {
    /// Whether a read can be served without a round.
    pub(crate) fn has_lease(&self, now_ms: u64) -> bool {
        now_ms < self.lease_end_ms
    }

    /// A quorum has confirmed a round. Its members received a request no earlier than
    /// `started_ms`, and vote for no other server for `timeout_ms` after that. A tenth is
    /// deducted for clock drift (rule 52).
    pub(crate) fn renew_lease(&mut self, started_ms: u64, timeout_ms: u64, promises: Vec<(NodeId, u64)>) {
        self.promises = promises;
        if !self.is_lease_revoked {
            self.lease_end_ms = started_ms + timeout_ms - timeout_ms / 10;
        }
    }

    /// Withdraws any longer promise of `peer`, which has restarted with other settings and forgotten it.
    pub(crate) fn limit_promise(&mut self, peer: NodeId, promised_ms: u64) {
        let is_forgotten = |(id, before_ms): &(NodeId, u64)| *id == peer && *before_ms > promised_ms;
        if self.promises.iter().any(is_forgotten) {
            self.end_lease();
        }
        if let Some(round) = &mut self.round {
            round.promises.retain(|promise| !is_forgotten(promise));
        }
    }

    /// Ends the lease because its promises may no longer cover a quorum (rule 88).
    pub(crate) fn end_lease(&mut self) {
        self.lease_end_ms = 0;
    }

    /// Ends leases for the rest of the term, because a transfer target can win at any time.
    pub(crate) fn revoke_lease(&mut self) {
        self.lease_end_ms = 0;
        self.is_lease_revoked = true;
    }
}
