//! When a leader sends to a follower.

use crate::progress::Progress;
use crate::{Config, Index, rules};

/// How often in a row a lost message is repeated at once.
const REPEATS_MAX: u32 = 3;

/// After so many losses in a row, messages carry no entries until there is an answer.
const UNREACHABLE_LOSSES: u32 = 2;

/// How fast entries and snapshots arrive at the least, in bytes a millisecond, when so many
/// are on their way that it counts.
const SLOWEST_LINE: usize = 1 << 10;
const LONG_MESSAGE_BYTES: usize = 64 << 10;

/// A request whose round trip is being measured.
#[derive(Clone, Copy, Debug)]
struct Timed {
    seq: u64,
    sent_ms: u64,
}

#[derive(Clone, Debug)]
pub(crate) struct Pace {
    /// When anything was last sent; `None` before the first message.
    sent_ms: Option<u64>,
    /// When entries or a piece of snapshot were last sent; `None` if the latest
    /// ones are known to be lost, or were sent from the wrong place.
    data_sent_ms: Option<u64>,
    /// How long those may take to arrive, beyond a round trip.
    transit_ms: u64,
    /// When the follower last answered.
    heard_ms: u64,
    /// Messages known to be lost since then.
    losses: u32,
    /// Send at once: the follower moved, or the last message is known to be lost.
    is_urgent: bool,
    /// When the follower has to be told of a commit at the latest.
    commit_due_ms: Option<u64>,
    timed: Option<Timed>,
    /// How long an answer takes: the shortest of the latest ones.
    round_trip_ms: Option<u64>,
}

impl Pace {
    /// A new leader counts every follower as heard: silence begins now.
    pub(crate) fn new(now_ms: u64) -> Pace {
        Pace {
            sent_ms: None,
            data_sent_ms: None,
            transit_ms: 0,
            heard_ms: now_ms,
            losses: 0,
            is_urgent: true,
            commit_due_ms: None,
            timed: None,
            round_trip_ms: None,
        }
    }

    /// When the next message is due to a follower with this progress.
    #[inline]
    pub(crate) fn due_ms(&self, config: &Config, progress: &Progress, last_index: Index, commit_index: Index) -> u64 {
        let Some(sent_ms) = self.sent_ms.filter(|_| !self.is_urgent) else {
            return 0;
        };
        let unanswered = progress.unanswered();
        let is_full = unanswered >= config.max_inflight;
        let mut due_ms = rules::heartbeat_due_ms(sent_ms, config.heartbeat_interval_ms, is_full);
        if progress.is_replicating() && progress.next_index <= last_index {
            if unanswered == 0 {
                return 0;
            }
            if !is_full {
                due_ms = due_ms.min(self.data_sent_ms.map_or(0, |sent_ms| sent_ms + config.coalesce_ms));
            }
        }
        match self.commit_due_ms {
            Some(commit_due_ms) if commit_index.min(progress.tellable_index(config)) > progress.commit_sent => {
                due_ms.min(commit_due_ms)
            }
            _ => due_ms,
        }
    }

    /// Whether the follower has heard nothing for a whole heartbeat interval.
    pub(crate) fn is_heartbeat_due(&self, config: &Config, now_ms: u64) -> bool {
        self.sent_ms
            .is_none_or(|sent_ms| now_ms >= sent_ms + config.heartbeat_interval_ms)
    }

    /// Whether entries or a piece of snapshot can be sent again: none are under
    /// way, or none that could still be answered. That takes so many `heartbeats`,
    /// or two round trips where those are longer, and the time on the line of a long message:
    /// one that is repeated too early delays itself, and the heartbeats with it.
    pub(crate) fn may_repeat_data(&self, config: &Config, now_ms: u64, heartbeats: u64) -> bool {
        let patience_ms =
            (heartbeats * config.heartbeat_interval_ms).max(2 * self.round_trip_ms.unwrap_or(0)) + self.transit_ms;
        self.data_sent_ms.is_none_or(|sent_ms| now_ms >= sent_ms + patience_ms)
    }

    /// Whether a long message is still on its way: what the follower says meanwhile is no reason
    /// to send it again.
    pub(crate) fn awaits_long_message(&self, config: &Config, now_ms: u64) -> bool {
        self.transit_ms > 0 && !self.may_repeat_data(config, now_ms, 1)
    }

    /// Request `seq` left, with so many bytes of entries or of a snapshot, if it has any.
    pub(crate) fn sent(&mut self, now_ms: u64, seq: u64, data: Option<usize>) {
        self.sent_ms = Some(now_ms);
        self.is_urgent = false;
        self.timed.get_or_insert(Timed { seq, sent_ms: now_ms });
        if let Some(bytes) = data {
            self.data_sent_ms = Some(now_ms);
            let is_long = bytes > LONG_MESSAGE_BYTES;
            self.transit_ms = if is_long { (bytes / SLOWEST_LINE) as u64 } else { 0 };
        }
    }

    /// The follower answered request `seq`.
    pub(crate) fn heard(&mut self, now_ms: u64, seq: u64) {
        self.heard_ms = now_ms;
        self.losses = 0;
        if let Some(timed) = self.timed.filter(|timed| timed.seq <= seq) {
            self.timed = None;
            if timed.seq == seq {
                // Single answers that are delayed do not count: the measure follows
                // longer ones slowly.
                let latest_ms = now_ms - timed.sent_ms;
                self.round_trip_ms = Some(match self.round_trip_ms {
                    Some(round_trip_ms) => latest_ms.min(round_trip_ms + round_trip_ms / 4 + 1),
                    None => latest_ms,
                });
            }
        }
    }

    /// A message was lost. Returns whether to repeat it at once: on a network that
    /// fails at once, where nobody listens, that must not become a loop.
    pub(crate) fn lost(&mut self, config: &Config, now_ms: u64) -> bool {
        self.losses = self.losses.saturating_add(1);
        self.losses <= REPEATS_MAX && self.is_recent(config, now_ms)
    }

    /// What was sent last is lost, or was sent from the wrong place: the next
    /// message is due now, with data.
    pub(crate) fn send_again(&mut self) {
        self.data_sent_ms = None;
        self.is_urgent = true;
    }

    /// The next message is due now, whatever is in it.
    pub(crate) fn hurry(&mut self) {
        self.is_urgent = true;
    }

    /// The host has carried a snapshot: the follower has time to answer.
    pub(crate) fn carried(&mut self, now_ms: u64) {
        self.data_sent_ms = Some(now_ms);
    }

    /// The follower has to be told of a commit, within the time in which messages
    /// are gathered.
    pub(crate) fn tell_commit(&mut self, config: &Config, now_ms: u64) {
        self.commit_due_ms.get_or_insert(now_ms + config.coalesce_ms);
    }

    /// A message with the present commit index is being sent.
    pub(crate) fn commit_told(&mut self) {
        self.commit_due_ms = None;
    }

    /// Whether messages are lost, one after the other, with no answer between.
    pub(crate) fn is_unreachable(&self) -> bool {
        self.losses >= UNREACHABLE_LOSSES
    }

    /// Whether the follower answered within the shortest election timeout.
    pub(crate) fn is_recent(&self, config: &Config, now_ms: u64) -> bool {
        self.answered_within(config.election_timeout_ms_min, now_ms)
    }

    pub(crate) fn answered_within(&self, interval_ms: u64, now_ms: u64) -> bool {
        now_ms < self.heard_ms + interval_ms
    }
}
