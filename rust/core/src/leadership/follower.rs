//! What a leader knows of one follower, and which request it sends to it next.

use super::backlog::Backlog;
use super::pace::Pace;
use super::progress::{Mode, Progress};
use crate::Index;
use crate::config::Config;
use crate::entry::Snapshot;
use crate::log::Log;

/// Heartbeat intervals after which an unacknowledged snapshot chunk is sent again.
const CHUNK_RETRY_HEARTBEATS: u64 = 3;
/// The same for a snapshot that the host has transferred out of band.
const SNAPSHOT_RETRY_HEARTBEATS: u64 = 20;
/// Election timeouts without a reply after which the leader keeps no entries for a follower.
const SILENCE_TIMEOUTS: u64 = 4;

/// The kind of request that a follower gets next.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Request {
    /// AppendEntries with the entries after `prev`.
    Entries { prev: Index },
    /// AppendEntries without entries.
    Heartbeat { prev: Index },
    /// InstallSnapshot.
    Chunk,
}

/// A leader's state for one other server.
#[derive(Clone, Debug)]
pub(crate) struct Follower {
    pub(crate) progress: Progress,
    pub(crate) pace: Pace,
    catch_up: CatchUp,
    /// Set from the end of a snapshot transfer until the follower has caught up.
    backlog: Option<Backlog>,
}

/// Thesis §4.2.1: a learner receives the log in rounds, each up to the last index at the start
/// of the round. It has caught up when a round takes less than an election timeout.
#[derive(Clone, Debug)]
struct CatchUp {
    target: Index,
    started_ms: u64,
    was_last_short: bool,
}

impl CatchUp {
    fn is_short(&self, config: &Config, now_ms: u64) -> bool {
        now_ms < self.started_ms + config.election_timeout_ms_min
    }
}

impl Follower {
    pub(crate) fn new(last_index: Index, now_ms: u64) -> Follower {
        Follower {
            progress: Progress::new(last_index),
            pace: Pace::new(now_ms),
            catch_up: CatchUp {
                target: last_index,
                started_ms: now_ms,
                was_last_short: false,
            },
            backlog: None,
        }
    }

    /// Records a reply that acknowledges the log up to `index`. The leader's log starts after `base_index`.
    ///
    /// The end of a probe sends all later entries again. A reply that acknowledges nothing new therefore
    /// does not end it while those entries may still arrive (rule 81).
    pub(crate) fn acknowledged(&mut self, config: &Config, now_ms: u64, index: Index, base_index: Index) {
        let Follower { progress, pace, .. } = self;
        let is_new = index > progress.match_index || !matches!(progress.mode, Mode::Probe);
        if is_new || !pace.withholds_data(config, &progress.flow, now_ms) {
            progress.acknowledged(index, base_index);
        }
    }

    /// Updates the backlog after an acknowledgement, which may have ended a snapshot transfer (rule 94).
    pub(crate) fn track_backlog(&mut self, was_in_transfer: bool, log: &Log, commit: Index) {
        if was_in_transfer && self.progress.is_replicating() {
            let bytes = log.cost_after(self.progress.match_index);
            self.backlog = Some(Backlog::new(log.last_index(), bytes, self.backlog));
        }
        self.backlog
            .take_if(|backlog| backlog.is_cleared(&self.progress, commit));
    }

    /// The index after which the leader keeps its entries for this follower, if any, when a new
    /// snapshot covers the log up to `covered` (rules 37 and 94).
    pub(crate) fn keeps_log_after(&self, config: &Config, now_ms: u64, log: &Log, covered: Index) -> Option<Index> {
        let Follower { progress, pace, .. } = self;
        if !pace.replied_within(SILENCE_TIMEOUTS * config.election_timeout_ms_max, now_ms) {
            return None;
        }
        if let Mode::Snapshot { snapshot, .. } = &progress.mode {
            return Some(snapshot.index);
        }
        // A part of the backlog would not spare the follower another snapshot.
        let oldest = covered - log.count_within(covered, self.backlog?.kept_bytes_max());
        (progress.match_index >= oldest).then_some(progress.match_index)
    }

    /// Falls back to probing if pipelined entries are overdue or known to be lost. Heartbeats do
    /// not postpone that, because reads can cause any number of them (rule 62). Overdue snapshot
    /// chunks are given up too.
    pub(crate) fn detect_lost_entries(&mut self, config: &Config, now_ms: u64) {
        let Follower { progress, pace, .. } = self;
        let is_overdue = progress.inflight() > 0 && pace.may_resend(config, &progress.flow, now_ms, 1);
        if progress.is_replicating() && (is_overdue || pace.is_unreachable() && !progress.flow.expects_reply(config)) {
            progress.probe(progress.match_index + 1);
        }
        if !self.progress.is_replicating() && self.may_send_chunk(config, now_ms) {
            self.progress.rewind_snapshot();
        }
    }

    /// Starts a snapshot transfer if the follower needs entries up to `base_index`, which are compacted.
    pub(crate) fn plan_snapshot(&mut self, config: &Config, now_ms: u64, base_index: Index, snapshot: &Snapshot) {
        let is_out_of_band = config.snapshots_by_reference;
        if is_out_of_band && self.progress.has_sent_snapshot() && self.may_send_chunk(config, now_ms) {
            self.progress.probe(base_index + 1); // the transferred snapshot may be lost
        }
        let Follower { progress, pace, .. } = self;
        if progress.next_index > base_index || matches!(progress.mode, Mode::Snapshot { .. }) {
            return;
        }
        // An out-of-band transfer is expensive, so it waits for a fresh rejection. A silent
        // follower may be down, and one whose replies are lost may lack nothing (rule 37).
        let has_just_rejected = progress.has_rejected && pace.is_active(config, now_ms);
        if !is_out_of_band || has_just_rejected {
            progress.begin_snapshot(snapshot.clone());
            pace.resend_now();
        } else {
            progress.skip_compacted(base_index);
        }
    }

    /// Chooses the request that is due, given the leader's last index and commit index.
    pub(crate) fn next_request(&self, config: &Config, now_ms: u64, last_index: Index, commit: Index) -> Request {
        let Follower { progress, pace, .. } = self;
        let prev = progress.next_index - 1;
        match progress.mode {
            Mode::Replicate if pace.sends_commit_alone(config, progress, now_ms, commit) => Request::Heartbeat {
                prev: progress.announceable_index(config),
            },
            Mode::Replicate if prev < last_index && progress.has_room(config) => Request::Entries { prev },
            Mode::Replicate => Request::Heartbeat {
                prev: progress.heartbeat_index(config, commit),
            },
            // Entries that may still arrive are not sent twice. An unreachable follower gets
            // none until it replies.
            Mode::Probe if pace.may_resend(config, &progress.flow, now_ms, 1) && !pace.is_unreachable() => {
                Request::Entries { prev }
            }
            Mode::Probe => Request::Heartbeat { prev },
            Mode::Snapshot { host_is_busy, .. } if !host_is_busy && self.may_send_chunk(config, now_ms) => {
                Request::Chunk
            }
            Mode::Snapshot { .. } if progress.has_next_chunk() && progress.has_room(config) => Request::Chunk,
            // While a chunk is in flight, heartbeats keep the follower from starting an election.
            Mode::Snapshot { .. } => Request::Heartbeat { prev: 0 },
        }
    }

    /// The prevLogIndex of a heartbeat to send along with `request`, if one is needed. Data that waits
    /// behind other data may arrive too late to replace a heartbeat (rule 92), and the reply to any data comes
    /// too late for a read (rule 116). A probe gets none, because the reply would end it.
    pub(crate) fn extra_heartbeat(&self, config: &Config, now_ms: u64, request: Request) -> Option<Index> {
        let Follower { progress, pace, .. } = self;
        let is_late = progress.inflight() > 0 && pace.lacks_heartbeat(config, now_ms);
        let is_for_read = pace.is_read_waiting && progress.is_replicating();
        if !progress.flow.is_measured(config) || !(is_late || is_for_read) {
            return None;
        }
        match request {
            Request::Entries { .. } => Some(progress.match_index),
            Request::Chunk => Some(0),
            Request::Heartbeat { .. } => None,
        }
    }

    fn may_send_chunk(&self, config: &Config, now_ms: u64) -> bool {
        let heartbeats = match config.snapshots_by_reference {
            true => SNAPSHOT_RETRY_HEARTBEATS,
            false => CHUNK_RETRY_HEARTBEATS,
        };
        self.pace.may_resend(config, &self.progress.flow, now_ms, heartbeats)
    }

    /// Starts a learner's next catch-up round if it has finished the current one.
    pub(crate) fn advance_catch_up(&mut self, config: &Config, now_ms: u64, last_index: Index) {
        if self.progress.match_index >= self.catch_up.target {
            self.catch_up = CatchUp {
                target: last_index,
                started_ms: now_ms,
                was_last_short: self.catch_up.is_short(config, now_ms),
            };
        }
    }

    /// Whether a learner keeps up with the log, so that it can become a voter (rule 45).
    pub(crate) fn is_caught_up(&self, config: &Config, now_ms: u64) -> bool {
        self.catch_up.was_last_short && self.catch_up.is_short(config, now_ms)
    }
}
