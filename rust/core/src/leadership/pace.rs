//! When a leader sends to a follower.

use super::progress::Progress;
use crate::Index;
use crate::config::Config;

/// How many consecutive losses are retried immediately.
const RETRIES_MAX: u32 = 3;

/// After this many consecutive losses, requests carry no entries until the follower replies.
const UNREACHABLE_LOSSES: u32 = 2;

/// A message with more data than this gets extra time to arrive.
const LONG_MESSAGE_BYTES: usize = 64 << 10;

/// The lowest bandwidth that is assumed for a long message.
const BYTES_PER_MS_MIN: usize = 1 << 10;

/// A request whose round trip is being measured.
#[derive(Clone, Copy, Debug)]
struct Timed {
    seq: u64,
    sent_ms: u64,
}

#[derive(Clone, Debug)]
pub(crate) struct Pace {
    /// When the last request was sent; `None` before the first.
    pub(super) sent_ms: Option<u64>,
    /// When entries or a snapshot chunk were last sent; `None` if they are known to be lost or
    /// were rejected.
    data_sent_ms: Option<u64>,
    /// How long that data may take to arrive, beyond a round trip.
    transit_ms: u64,
    /// When the follower last replied.
    replied_ms: u64,
    /// Messages known to be lost since then.
    losses: u32,
    /// Whether a request is due immediately.
    is_urgent: bool,
    /// The deadline for announcing a new commit index.
    commit_due_ms: Option<u64>,
    timed: Option<Timed>,
    /// The shortest recent round trip.
    round_trip_ms: Option<u64>,
}

impl Pace {
    /// A new leader treats every follower as if it had just replied.
    pub(crate) fn new(now_ms: u64) -> Pace {
        Pace {
            sent_ms: None,
            data_sent_ms: None,
            transit_ms: 0,
            replied_ms: now_ms,
            losses: 0,
            is_urgent: true,
            commit_due_ms: None,
            timed: None,
            round_trip_ms: None,
        }
    }

    /// When the next request is due. Heartbeats continue when the pipeline is full (rule 32).
    #[inline(always)]
    pub(crate) fn due_ms(&self, config: &Config, progress: &Progress, last_index: Index, commit: Index) -> u64 {
        let Some(sent_ms) = self.sent_ms.filter(|_| !self.is_urgent) else {
            return 0;
        };
        let mut due_ms = sent_ms + config.heartbeat_interval_ms;
        if progress.is_replicating() && progress.next_index <= last_index {
            let inflight = progress.inflight();
            if inflight == 0 {
                return 0;
            }
            if progress.has_room(config) {
                due_ms = due_ms.min(self.data_sent_ms.map_or(0, |sent_ms| sent_ms + config.coalesce_ms));
            }
        }
        match self.commit_due_ms {
            Some(commit_due_ms) if progress.lacks_commit(config, commit) => due_ms.min(commit_due_ms),
            _ => due_ms,
        }
    }

    /// Whether entries or a chunk may be sent again, because no reply to the last ones is expected
    /// any more. The timeout is `heartbeats` intervals or two round trips, whichever is longer,
    /// plus the transit time. A long message that is resent too early delays itself and the heartbeats.
    pub(crate) fn may_resend(&self, config: &Config, now_ms: u64, heartbeats: u64) -> bool {
        let reply_ms = (heartbeats * config.heartbeat_interval_ms).max(2 * self.round_trip_ms.unwrap_or(0));
        let timeout_ms = reply_ms + self.transit_ms;
        self.data_sent_ms.is_none_or(|sent_ms| now_ms >= sent_ms + timeout_ms)
    }

    /// Whether a long message is still in flight. Replies to other requests are no reason to resend it.
    pub(crate) fn awaits_long_message(&self, config: &Config, now_ms: u64) -> bool {
        self.transit_ms > 0 && !self.may_resend(config, now_ms, 1)
    }

    /// Records request `seq`, and the size of its entries or chunk if it has any.
    pub(crate) fn sent(&mut self, now_ms: u64, seq: u64, data_bytes: Option<usize>) {
        self.sent_ms = Some(now_ms);
        self.is_urgent = false;
        self.timed.get_or_insert(Timed { seq, sent_ms: now_ms });
        if let Some(bytes) = data_bytes {
            self.data_sent_ms = Some(now_ms);
            let is_long = bytes > LONG_MESSAGE_BYTES;
            self.transit_ms = if is_long { (bytes / BYTES_PER_MS_MIN) as u64 } else { 0 };
        }
    }

    /// Records the reply to request `seq`.
    pub(crate) fn replied(&mut self, now_ms: u64, seq: u64) {
        self.replied_ms = now_ms;
        self.losses = 0;
        if let Some(timed) = self.timed.filter(|timed| timed.seq <= seq) {
            self.timed = None;
            if timed.seq == seq {
                // The estimate grows slowly, so that a single delayed reply barely changes it.
                let latest_ms = now_ms - timed.sent_ms;
                self.round_trip_ms = Some(match self.round_trip_ms {
                    Some(round_trip_ms) => latest_ms.min(round_trip_ms + round_trip_ms / 4 + 1),
                    None => latest_ms,
                });
            }
        }
    }

    /// Records a lost message, and returns whether to retry immediately. The limit prevents a busy
    /// loop on a network that reports failures without delay.
    pub(crate) fn lost(&mut self, config: &Config, now_ms: u64) -> bool {
        self.losses = self.losses.saturating_add(1);
        self.losses <= RETRIES_MAX && self.is_active(config, now_ms)
    }

    /// Makes a request with data due now, because the last data was lost, rejected or consumed.
    pub(crate) fn resend_now(&mut self) {
        self.data_sent_ms = None;
        self.is_urgent = true;
    }

    /// Makes a request of any kind due now.
    pub(crate) fn send_now(&mut self) {
        self.is_urgent = true;
    }

    /// Restarts the retry timeout when the host has finished transferring a snapshot.
    pub(crate) fn snapshot_transferred(&mut self, now_ms: u64) {
        self.data_sent_ms = Some(now_ms);
    }

    /// Makes a request with the new commit index due within the coalescing interval.
    pub(crate) fn announce_commit(&mut self, config: &Config, now_ms: u64) {
        self.commit_due_ms.get_or_insert(now_ms + config.coalesce_ms);
    }

    /// Records that a request carries the current commit index.
    pub(crate) fn commit_announced(&mut self) {
        self.commit_due_ms = None;
    }

    /// Whether several consecutive messages were lost.
    pub(crate) fn is_unreachable(&self) -> bool {
        self.losses >= UNREACHABLE_LOSSES
    }

    /// Whether the follower replied within the minimum election timeout.
    pub(crate) fn is_active(&self, config: &Config, now_ms: u64) -> bool {
        self.replied_within(config.election_timeout_ms_min, now_ms)
    }

    pub(crate) fn replied_within(&self, interval_ms: u64, now_ms: u64) -> bool {
        now_ms < self.replied_ms + interval_ms
    }
}
