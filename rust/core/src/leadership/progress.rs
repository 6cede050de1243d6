//! How much of the log a follower has, as far as its leader knows.

use std::collections::VecDeque;
use std::ops::Range;

use super::flow::Flow;
use crate::config::{Config, Profile};
use crate::entry::Snapshot;
use crate::log::Log;
use crate::{Index, Term};

/// How entries reach a follower.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// The leader does not know where the logs match, so every request starts at `next_index`.
    Probe,
    /// The logs match up to `next_index - 1`, and requests are pipelined.
    Replicate,
    /// The follower needs compacted entries. It gets this snapshot, and no newer one until this
    /// one has arrived (rule 36).
    Snapshot {
        snapshot: Snapshot,
        /// How many bytes of it the follower has.
        offset: usize,
        /// Sequence number of the latest chunk.
        chunk_seq: u64,
        /// Whether the host is transferring it out of band, which can take any time.
        host_is_busy: bool,
    },
}

/// An AppendEntries with entries that the follower has not acknowledged. For a snapshot chunk, the
/// two indexes are the offsets of its start and its end.
#[derive(Clone, Debug)]
struct Inflight {
    seq: u64,
    prev_log_index: Index,
    last_index: Index,
    bytes: usize,
}

/// Invariant: `next_index > match_index`.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    /// Highest index known to be durable on the follower (Figure 2).
    pub(crate) match_index: Index,
    /// The next index to send (Figure 2). It runs ahead of acknowledgements.
    pub(crate) next_index: Index,
    pub(crate) mode: Mode,
    /// Highest commit index that the follower was sent and can use.
    pub(crate) commit_sent: Index,
    /// Pipelined requests, oldest first.
    inflight: VecDeque<Inflight>,
    /// The sum of their bytes.
    inflight_bytes: usize,
    pub(crate) flow: Flow,
    /// The limit of their bytes, as of the latest request; 0 if there is none.
    pub(crate) max_bytes: usize,
    /// Sequence number of the latest request to this follower.
    last_seq: u64,
    /// Whether the follower rejected the entry before `next_index`, and nothing was sent since.
    pub(crate) has_rejected: bool,
    /// Sequence number of the first request after the leader last learned the follower's position.
    /// Replies to earlier requests are stale.
    since_seq: u64,
}

impl Progress {
    /// A new leader tries the end of its own log first.
    pub(crate) fn new(last_index: Index) -> Progress {
        Progress {
            match_index: 0,
            next_index: last_index + 1,
            mode: Mode::Probe,
            commit_sent: 0,
            inflight: VecDeque::new(),
            inflight_bytes: 0,
            flow: Flow::new(),
            max_bytes: 0,
            last_seq: 0,
            has_rejected: false,
            since_seq: 0,
        }
    }

    /// Forgets the follower's position. The number of the latest request stays, so that the replies
    /// in flight become stale once the position is known again.
    pub(crate) fn reset(&mut self, last_index: Index) {
        *self = Progress {
            last_seq: self.last_seq,
            ..Progress::new(last_index)
        };
    }

    pub(crate) fn is_replicating(&self) -> bool {
        matches!(self.mode, Mode::Replicate)
    }

    /// The highest commit index that a heartbeat can announce to this follower.
    ///
    /// A tick-driven host may apply entries between two batches, which can
    /// take any time. Its followers therefore learn of a commit before they have acknowledged the
    /// entries, because there may be no later chance (rule 63).
    pub(crate) fn announceable_index(&self, config: &Config) -> Index {
        match self.flow.is_tick_driven && self.is_replicating() && self.has_room(config) {
            true => self.next_index - 1,
            false => self.match_index,
        }
    }

    /// Whether the follower can use a higher commit index than it was sent.
    pub(crate) fn lacks_commit(&self, config: &Config, commit: Index) -> bool {
        commit.min(self.announceable_index(config)) > self.commit_sent
    }

    /// The prevLogIndex of a heartbeat. Unless there is a commit to announce it is `match_index`,
    /// which the follower cannot reject whatever is still in flight.
    pub(crate) fn heartbeat_index(&self, config: &Config, commit: Index) -> Index {
        match self.lacks_commit(config, commit) {
            true => self.announceable_index(config),
            false => self.match_index,
        }
    }

    /// How many requests with entries are unacknowledged.
    pub(crate) fn inflight(&self) -> usize {
        self.inflight.len()
    }

    /// Whether the limits of requests and of bytes in flight allow another request with data (rule 72).
    #[inline]
    pub(crate) fn has_room(&self, config: &Config) -> bool {
        // Chunks that overtake each other are sent again, and the labs' network reorders messages.
        let is_pipelined = self.is_replicating() || config.profile == Profile::Service;
        let is_within_limit = self.max_bytes == 0 || self.inflight_bytes < self.max_bytes;
        self.inflight.is_empty()
            || is_pipelined && self.inflight() < config.max_inflight && is_within_limit && self.flow.has_room()
    }

    fn push_inflight(&mut self, sent: Inflight) {
        self.inflight_bytes += sent.bytes;
        self.inflight.push_back(sent);
    }

    /// Removes the requests that end at or before `index` from the pipeline.
    fn release_inflight(&mut self, index: Index) {
        while let Some(oldest) = self.inflight.front().filter(|oldest| oldest.last_index <= index) {
            self.inflight_bytes -= oldest.bytes;
            self.inflight.pop_front();
        }
    }

    fn clear_inflight(&mut self) {
        self.release_inflight(Index::MAX);
    }

    /// Whether request `seq` carried entries that are unacknowledged.
    pub(crate) fn is_inflight(&self, seq: u64) -> bool {
        self.inflight.iter().any(|sent| sent.seq == seq)
    }

    /// Whether `seq` is the latest request to the follower.
    pub(crate) fn is_latest(&self, seq: u64) -> bool {
        self.last_seq == seq
    }

    /// Whether the reply to request `seq` shows the follower's current position. That holds for
    /// more than the latest request, because a round trip can take many heartbeats (rule 61).
    fn is_current(&self, seq: u64) -> bool {
        seq >= self.since_seq
    }

    /// Records an AppendEntries that covers the log up to `last_index`.
    pub(crate) fn sent(&mut self, seq: u64, prev_log_index: Index, last_index: Index, bytes: usize) {
        (self.last_seq, self.has_rejected) = (seq, false);
        if self.is_replicating() && last_index > self.match_index {
            self.next_index = self.next_index.max(last_index + 1);
            self.push_inflight(Inflight {
                seq,
                prev_log_index,
                last_index,
                bytes,
            });
        }
    }

    /// Records that the follower's log durably matches up to `index`. The leader's log starts
    /// after `base_index`. Acknowledgements arrive in any order, so `match_index` never
    /// decreases (rule 26).
    pub(crate) fn acknowledged(&mut self, index: Index, base_index: Index) {
        let before = self.match_index;
        let matched = before.max(index);
        self.match_index = matched;
        self.next_index = self.next_index.max(matched + 1);
        if self.is_replicating() {
            self.release_inflight(matched);
        }
        match self.mode {
            Mode::Replicate if matched == before => return,
            Mode::Replicate => {}
            // The snapshot is still needed. Any acknowledgement that reaches the leader's log
            // ends the transfer, even one for entries (rule 30).
            Mode::Snapshot { .. } if matched < base_index => return,
            Mode::Probe | Mode::Snapshot { .. } => {
                self.mode = Mode::Replicate;
                self.next_index = matched + 1;
                self.clear_inflight();
            }
        }
        self.position_learned();
    }

    /// Records that the follower rejected request `seq`. Its log has `hint_term` at `hint_index`,
    /// and no later entry can match (§5.3). Returns whether that gave a new index to try.
    pub(crate) fn rejected(&mut self, seq: u64, hint_index: Index, hint_term: Term, log: &Log) -> bool {
        let Some(rejected) = self.rejected_index(seq) else {
            return false;
        };
        // A follower that rejects an entry which it has acknowledged has lost its log (rule 31).
        if rejected <= self.match_index {
            self.match_index = 0;
        }
        // Whatever the hint says, the next attempt starts below the rejected one (rule 28).
        let prev = log
            .last_not_after(hint_index, hint_term)
            .min(rejected.saturating_sub(1));
        let next_index = prev.max(self.match_index) + 1;
        let is_new = self.is_replicating() || next_index < self.next_index;
        if is_new {
            self.probe(next_index);
            self.has_rejected = true;
        }
        is_new
    }

    /// The prevLogIndex of the rejected request `seq`; `None` if the rejection is stale.
    fn rejected_index(&self, seq: u64) -> Option<Index> {
        let is_current = self.is_current(seq);
        match self.mode {
            Mode::Probe => is_current.then_some(self.next_index - 1),
            Mode::Replicate => match self.inflight.iter().find(|sent| sent.seq == seq) {
                // An acknowledgement has overtaken the rejection, or the follower has lost its
                // log. The reply to the next heartbeat shows which.
                Some(sent) if sent.prev_log_index <= self.match_index => None,
                Some(sent) => Some(sent.prev_log_index),
                None => is_current.then_some(self.match_index), // a heartbeat
            },
            Mode::Snapshot { .. } => None,
        }
    }

    /// Stops pipelining and looks for the follower's position, starting at `next_index` (rule 30).
    pub(crate) fn probe(&mut self, next_index: Index) {
        self.mode = Mode::Probe;
        self.next_index = next_index.max(self.match_index + 1);
        self.clear_inflight();
        self.commit_sent = self.commit_sent.min(self.match_index);
        self.position_learned();
    }

    /// Probes at the start of the leader's log, after `base_index`. Probes in flight still count, because a
    /// follower that rejects one lacks the later entries too, and a round trip can take many compactions (rule 61).
    pub(crate) fn skip_compacted(&mut self, base_index: Index) {
        match self.mode {
            Mode::Probe if !self.has_rejected => self.next_index = base_index + 1,
            _ => self.probe(base_index + 1),
        }
    }

    /// Starts sending `snapshot`.
    pub(crate) fn begin_snapshot(&mut self, snapshot: Snapshot) {
        self.mode = Mode::Snapshot {
            snapshot,
            offset: 0,
            chunk_seq: 0,
            host_is_busy: false,
        };
        self.clear_inflight();
        self.position_learned();
    }

    /// Where the next chunk starts, if the follower gets a snapshot.
    pub(crate) fn next_offset(&self) -> usize {
        match (self.inflight.back(), &self.mode) {
            (Some(latest), _) => latest.last_index as usize,
            (None, Mode::Snapshot { offset, .. }) => *offset,
            (None, _) => 0,
        }
    }

    /// Whether chunks are in flight and another can follow them without waiting (rule 84).
    #[inline]
    pub(crate) fn has_next_chunk(&self) -> bool {
        matches!(&self.mode, Mode::Snapshot { snapshot, .. }
            if !self.inflight.is_empty() && self.next_offset() < snapshot.data.len())
    }

    /// Gives up the chunks in flight. The next one starts at the acknowledged offset.
    pub(crate) fn rewind_snapshot(&mut self) {
        if matches!(self.mode, Mode::Snapshot { .. }) {
            self.clear_inflight();
        }
    }

    /// Records a chunk of the snapshot, or the start of its out-of-band transfer.
    pub(crate) fn sent_chunk(&mut self, seq: u64, chunk: Range<usize>, is_out_of_band: bool) {
        self.last_seq = seq;
        if !is_out_of_band {
            self.push_inflight(Inflight {
                seq,
                prev_log_index: chunk.start as Index,
                last_index: chunk.end as Index,
                bytes: chunk.len(),
            });
        }
        if let Mode::Snapshot {
            chunk_seq,
            host_is_busy,
            ..
        } = &mut self.mode
        {
            (*chunk_seq, *host_is_busy) = (seq, is_out_of_band);
        }
    }

    /// Whether snapshot data was sent, and the host is not transferring any.
    pub(crate) fn has_sent_snapshot(&self) -> bool {
        matches!(self.mode, Mode::Snapshot { chunk_seq, host_is_busy, .. } if chunk_seq > 0 && !host_is_busy)
    }

    /// Ends the host's out-of-band transfer. Returns whether there was one.
    pub(crate) fn end_host_transfer(&mut self) -> bool {
        match &mut self.mode {
            Mode::Snapshot { host_is_busy, .. } => std::mem::take(host_is_busy),
            _ => false,
        }
    }

    /// Records the reply to chunk `seq`: the follower has `next_offset` bytes of the snapshot at
    /// `index`. Returns whether the next chunk is due now.
    pub(crate) fn chunk_acknowledged(&mut self, seq: u64, index: Index, next_offset: u64) -> bool {
        let is_current = self.is_current(seq);
        // The follower lacks an earlier chunk, or has restarted. It drops the later ones too.
        let is_rejected = (self.inflight.iter()).any(|sent| sent.seq == seq && next_offset < sent.last_index);
        let Mode::Snapshot { snapshot, offset, .. } = &mut self.mode else {
            return false;
        };
        let next_offset = next_offset.min(snapshot.data.len() as u64);
        if !is_current || snapshot.index != index || !is_rejected && next_offset <= *offset as u64 {
            return false;
        }
        *offset = next_offset as usize;
        self.release_inflight(if is_rejected { Index::MAX } else { next_offset });
        if self.inflight.is_empty() {
            self.position_learned();
        }
        self.inflight.is_empty()
    }

    /// Makes the replies to all earlier requests stale.
    fn position_learned(&mut self) {
        (self.since_seq, self.has_rejected) = (self.last_seq + 1, false);
    }
}
