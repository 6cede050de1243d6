//! Flow control: how much data a leader keeps in flight to a follower, and how long it may take.
//!
//! The leader wants to keep the link busy without building a long queue on it, because other messages
//! wait in that queue, and the follower's election timer runs while a request arrives.
//!
//! # The model
//!
//! Every reply to data is a *sample*: the time that the request took, and the bytes that the follower
//! acknowledged in that time. Their quotient is a lower bound of the rate of the follower's link and
//! disk. `measure` compares the sample's time with three durations:
//!
//! - The *unloaded round trip* is the time of a request that waits for no other. A sample bounds it:
//!   it is at most the sample's time, and at least that time divided among the request and those
//!   ahead of it. The estimate moves only as far as these bounds require.
//! - The *queue time* is how long data may wait on the link: a tenth of the minimum election timeout.
//! - The *target* is three unloaded round trips plus the queue time. A request may wait for one write
//!   of the follower and take a second one, and the third round trip lets the window grow.
//!
//! It then updates three estimates. Each is what the sample's rate carries in a certain time:
//!
//! | estimate | limits | is the data of | may fall if the sample took longer than |
//! |---|---|---|---|
//! | `window_bytes` | the bytes in flight | the target | the target |
//! | `request_bytes` | the size of one request | half the queue time | the target, or the queue time (1) |
//! | `bytes_per_s` | how soon data is resent | one second | a heartbeat interval (1) |
//!
//! (1) Only a sample of at least 4 KiB counts here, because a smaller one measures delay and not rate.
//!
//! Any sample can raise an estimate. Only a slow one can lower it, because a quick reply with few
//! bytes may only mean that there was little to send. `measure` implements both with one `max` for each
//! estimate: it first sets the estimates that may fall to zero, so that the sample replaces them.
//!
//! A sample raises `request_bytes` to at most twice its own bytes, as in TCP's slow start. A rate limiter
//! passes its first few KiB without delay, so their rate says nothing about a much longer request.
//!
//! The window starts at 64 KiB, or at up to 256 KiB on a link with a long round trip. It admits at least
//! two requests. A request may always carry 4 KiB or one entry. It may also be longer than the table
//! says if the link would otherwise be idle because of `max_inflight` or `coalesce_ms`.
//!
//! # An example
//!
//! With the service profile's defaults, the queue time and the heartbeat interval are both 100 ms.
//!
//! | sample | requests ahead | unloaded | target | window | request | rate |
//! |---|---|---|---|---|---|---|
//! | (before) | | 20 ms | 160 ms | 64 KiB | 4 KiB | 512 KiB/s |
//! | 64 KiB in 40 ms | 15 | 20 ms | 160 ms | 256 KiB | 80 KiB | 1,600 KiB/s |
//! | 8 KiB in 20 ms | 0 | 20 ms | 160 ms | 256 KiB | 80 KiB | 1,600 KiB/s |
//! | 240 KiB in 800 ms | 3 | 200 ms | 700 ms | 210 KiB | 15 KiB | 300 KiB/s |
//!
//! The first sample took a quarter of the target, so the window grows to four times its bytes. The
//! second has a lower rate, but it was quick, so nothing changes. Before the third, the link has become
//! slow. Four requests took 800 ms, so one takes at least 200 ms. The sample exceeds even the new
//! target, and replaces all three estimates.
//!
//! # Draining
//!
//! While the window is full, every request waits for others, so the samples say little about the
//! unloaded round trip. The leader therefore lets the link run empty once in 16 targets, and the next
//! request measures that time directly. It does so sooner if the estimate came from a request more than
//! four times as long as the present ones, as it will after the third sample above.
//!
//! # Resending
//!
//! A copy of data that is merely slow delays everything behind it, so the leader resends late. How late
//! depends on the transport's [`Delivery`]. With best effort, it adds twice the time that the data needs
//! at the measured rate to the timeout. For a request above 64 KiB, or one that was already resent, it
//! adds at least a second per MiB, and up to 16 times as much after further copies. Once a copy has proved
//! needless, and until one overtakes its original, a request below 4 KiB gets at least the unloaded round
//! trip, or 125 ms per KiB if that is less.

use std::collections::VecDeque;
use std::ops::Range;

use crate::config::{Config, Profile};

/// What the application's transport guarantees about the delivery of messages. A leader uses this to
/// decide when to resend entries or snapshot chunks that a follower has not acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Delivery {
    /// The transport may reorder messages, and may lose them silently. The leader resends
    /// unacknowledged data after a timeout of about one second per MiB. The timeout is longer on a link
    /// that the leader has measured to be slower.
    #[default]
    BestEffort,
    /// The transport may lose messages, but never reorders them. The leader therefore needs no timeout:
    /// it resends unacknowledged data when the follower replies to a later request, which shows that
    /// the data or its reply was lost.
    ///
    /// As a safeguard, the leader also waits at least one second per MiB before a resend if it has seen
    /// replies out of order, or has already resent the data six times in a row.
    Ordered,
    /// The transport reports every loss: for each request, the application either delivers the reply or
    /// calls [`Raft::undelivered`](crate::Raft::undelivered).
    ///
    /// In case a report is missing, the leader still resends after a long timeout: the maximum election
    /// timeout, plus one second per 16 KiB of the oldest unacknowledged request. A
    /// [tick-driven](crate::Raft::set_tick_driven) leader uses the latest request instead. Once 4 KiB or
    /// more have had their reply after that timeout, the leader allows a second per KiB.
    Reported,
}

/// The window before the first measurement.
const WINDOW_BYTES_INITIAL: u64 = 64 << 10;

/// The same on a long link, where each round trip that the window needs to grow is costly.
const WINDOW_BYTES_INITIAL_MAX: u64 = 256 << 10;

/// A request may always have this much data.
const REQUEST_BYTES_MIN: u64 = 4 << 10;

/// A sample allows requests of at most this many times its own bytes (slow start, rule 82).
const REQUEST_GROWTH_MAX: u64 = 2;

/// The rate that is assumed until a slower or faster one is measured.
const BYTES_PER_S_INITIAL: u64 = 512 << 10;

/// The lowest rate that timeouts assume without proof.
const BYTES_PER_S_MIN: u64 = 16 << 10;

/// The rate that they assume for a transport that reports losses, once a link has proved slower.
const BYTES_PER_S_SLOW: u64 = 1 << 10;

/// The most that a timeout grants to data beyond the measured amount, unless a request is long.
const UNSAMPLED_MS_MAX: u64 = 500;

/// A request with more data than this gets a millisecond for each KiB to arrive, whatever the rate.
const LONG_REQUEST_BYTES: u64 = 64 << 10;

/// How many times a full window is sent before the unloaded round trip is measured again.
const DRAIN_INTERVAL: u64 = 16;

/// How many copies in a row an ordered transport gets without a timeout.
const PROMPT_COPIES_MAX: u32 = 6;

/// How many requests are remembered, unless the pipeline is longer.
const SENT_KEPT: usize = 128;

/// A request with entries or a snapshot chunk that has no reply yet.
#[derive(Clone, Debug)]
struct Sent {
    seq: u64,
    sent_ms: u64,
    bytes: u64,
    /// Its place in the log or in the snapshot.
    covers: Range<u64>,
    /// [`Flow::delivered_bytes`] when it was sent.
    delivered_bytes: u64,
    /// How many requests were in flight before it.
    ahead: u64,
}

/// The data on the link to one follower. Unlike the pipeline of [`Progress`](super::Progress), it
/// includes requests that the leader has given up, because they may still occupy the link.
#[derive(Clone, Debug)]
pub(crate) struct Flow {
    /// As of the latest request.
    pub(crate) delivery: Delivery,
    /// The value of [`Raft::set_tick_driven`](crate::Raft::set_tick_driven), as of the latest request.
    pub(crate) is_tick_driven: bool,
    /// How often data was given up for a later reply, since data last had a reply.
    overtaken: u32,
    /// The first of those requests.
    overtaken_seq: Option<u64>,
    /// Whether such a request has had a reply after all.
    is_order_disproved: bool,
    /// Whether a request has had its reply after the timeout for a missing report.
    is_slow: bool,
    /// Whether the data that was last resent had only been slow.
    was_copy_needless: bool,
    /// Oldest first.
    sent: VecDeque<Sent>,
    /// The sum of their bytes.
    bytes: u64,
    /// The bytes of all requests that are known to have arrived.
    delivered_bytes: u64,
    /// How long a request with data takes when it waits for no other.
    unloaded_ms: u64,
    /// The bytes of the request that last changed `unloaded_ms`.
    unloaded_bytes: u64,
    /// When the latest request was sent that waited for no other.
    lone_sent_ms: u64,
    /// Whether the link is to run empty, so that `unloaded_ms` is measured again.
    is_draining: bool,
    bytes_per_s: u64,
    /// The bytes of the measurement that last lowered the rate.
    sample_bytes: u64,
    window_bytes: u64,
    /// The most data in one request.
    request_bytes: u64,
}

/// How long data may wait on a link, beyond a round trip.
fn queue_ms(config: &Config) -> u64 {
    config.election_timeout_ms_min.div_ceil(10)
}

impl Flow {
    pub(crate) fn new() -> Flow {
        Flow {
            delivery: Delivery::default(),
            is_tick_driven: false,
            overtaken: 0,
            overtaken_seq: None,
            is_order_disproved: false,
            is_slow: false,
            was_copy_needless: false,
            sent: VecDeque::new(),
            bytes: 0,
            delivered_bytes: 0,
            unloaded_ms: 0,
            unloaded_bytes: 0,
            lone_sent_ms: 0,
            is_draining: false,
            bytes_per_s: BYTES_PER_S_INITIAL,
            sample_bytes: 0,
            window_bytes: WINDOW_BYTES_INITIAL,
            request_bytes: REQUEST_BYTES_MIN,
        }
    }

    /// Whether the link's rate is measured. The labs' network delays messages at random whatever their
    /// size, so it has no rate to follow. The clock of a tick-driven host is too coarse.
    pub(crate) fn is_measured(&self, config: &Config) -> bool {
        config.profile == Profile::Service && !self.is_tick_driven
    }

    /// Whether the window allows another request (rule 82). The oldest one does not count, so that
    /// the link stays busy with entries that are larger than the window.
    #[inline]
    pub(crate) fn has_room(&self) -> bool {
        let oldest_bytes = self.sent.front().map_or(0, |oldest| oldest.bytes);
        !self.is_draining && self.bytes - oldest_bytes < self.window_bytes
    }

    /// How much data the next request may have, at most `limit`. A follower's election timer runs
    /// while a request arrives, so a slow link gets short ones (rule 82).
    pub(crate) fn request_bytes(&self, config: &Config, limit: usize) -> usize {
        if self.is_measured(config) {
            self.request_bytes.min(limit as u64) as usize
        } else {
            limit
        }
    }

    /// How much data a removed server may still get: one window, within the configured `limit` unless
    /// that is 0 (rule 93).
    pub(crate) fn final_bytes(&self, limit: usize) -> usize {
        let limit = if limit == 0 { usize::MAX } else { limit };
        self.window_bytes.min(limit as u64).max(REQUEST_BYTES_MIN) as usize
    }

    /// Whether data is in flight that is given up only on evidence or after its transit time.
    pub(crate) fn expects_reply(&self, config: &Config) -> bool {
        !self.sent.is_empty() && (self.is_measured(config) || self.delivery != Delivery::BestEffort)
    }

    /// How long the data in flight may take beyond a round trip. A transport that reveals every loss
    /// needs no estimate of that (rule 85).
    pub(crate) fn transit_ms(&self, config: &Config) -> u64 {
        match (self.sent.front(), self.delivery) {
            (None, _) => 0,
            (Some(_), Delivery::BestEffort) => self.estimated_transit_ms(config),
            (Some(_), Delivery::Ordered) => u64::MAX,
            // Each reply to data restarts the timeout.
            (Some(oldest), Delivery::Reported) => self.missing_report_ms(config, oldest),
        }
    }

    /// How long a request may stay without a reply or a report. If every request timed out, the copies
    /// would fill a slow link, and no new entry would arrive (rule 85).
    fn missing_report_ms(&self, config: &Config, request: &Sent) -> u64 {
        let bytes_per_s = if self.is_slow {
            BYTES_PER_S_SLOW
        } else {
            BYTES_PER_S_MIN
        };
        config.election_timeout_ms_max + 1000 * request.bytes / bytes_per_s
    }

    /// Twice the time that the data in flight needs at the measured rate (rule 81). After a second
    /// copy without a reply the link is probably slow, so further copies wait longer.
    fn estimated_transit_ms(&self, config: &Config) -> u64 {
        let latest = &self.sent[self.sent.len() - 1];
        // The link may have become much slower, and a needless copy of a long request is costly.
        let longest = self.sent.iter().map(|sent| sent.bytes).max().unwrap_or(0);
        let copies = self.sent.iter().filter(|sent| sent.covers == latest.covers).count() - 1;
        let is_costly = longest > LONG_REQUEST_BYTES || copies > 0;
        let backoff = 1 << (2 * copies.saturating_sub(1).min(2));
        let least_ms = if is_costly { backoff * (longest / 1024) } else { 0 };
        if !self.is_measured(config) {
            return least_ms;
        }
        // A low rate may only reflect the delay of a short request, so it says nothing about long ones.
        let sampled = self.bytes.min(2 * self.sample_bytes);
        let rest_ms = 2000 * (self.bytes - sampled) / self.bytes_per_s.max(BYTES_PER_S_INITIAL);
        let by_rate_ms = 2000 * sampled / self.bytes_per_s + rest_ms.min(UNSAMPLED_MS_MAX);
        least_ms.max(by_rate_ms).max(self.short_request_ms(longest))
    }

    /// Short requests never lower the measured rate. After a needless copy, they therefore get the time
    /// that an earlier request took, as far as a slow link can explain it (rule 81).
    fn short_request_ms(&self, bytes: u64) -> u64 {
        if bytes >= REQUEST_BYTES_MIN || !self.was_copy_needless {
            return 0;
        }
        self.unloaded_ms.min(2000 * bytes / BYTES_PER_S_MIN)
    }

    /// Records a request with data.
    pub(crate) fn sent(&mut self, config: &Config, now_ms: u64, seq: u64, covers: Range<u64>, bytes: usize) {
        // Requests that are lost without a report stay until later data has a reply.
        let kept = if self.is_measured(config) {
            config.max_inflight.max(SENT_KEPT)
        } else {
            0
        };
        if self.sent.len() > kept {
            self.remove_oldest();
        }
        if std::mem::take(&mut self.is_draining) || self.sent.is_empty() {
            self.lone_sent_ms = now_ms;
        }
        self.bytes += bytes as u64;
        self.sent.push_back(Sent {
            seq,
            sent_ms: now_ms,
            bytes: bytes as u64,
            covers,
            delivered_bytes: self.delivered_bytes,
            ahead: self.sent.len() as u64,
        });
    }

    /// Records that request `seq` was lost. Returns whether it had data.
    pub(crate) fn lost(&mut self, seq: u64) -> bool {
        let lost = self.position(seq).and_then(|position| self.sent.remove(position));
        lost.inspect(|lost| self.bytes -= lost.bytes).is_some()
    }

    /// Records the reply to request `seq`, and returns whether the request had data. Earlier data
    /// has then left the link too. Unless the reply is a rejection, it says how far the data `reaches`.
    pub(crate) fn replied(&mut self, config: &Config, now_ms: u64, seq: u64, reaches: Option<u64>) -> bool {
        let is_settled = |position: &usize| reaches.is_none_or(|end| end >= self.sent[*position].covers.end);
        let Some(position) = self.position(seq).filter(is_settled) else {
            if self.delivery == Delivery::Ordered {
                self.give_up_before(now_ms, seq);
            }
            return false;
        };
        self.overtaken = 0;
        if reaches.is_some() {
            self.judge_copies(position);
        }
        let start = self.sent[position].covers.start;
        for _ in 0..position {
            let earlier = self.remove_oldest();
            if reaches.is_some() && earlier.covers.end <= start {
                self.delivered_bytes += earlier.bytes;
            }
        }
        let request = self.remove_oldest();
        self.delivered_bytes += request.bytes;
        self.is_slow |= self.delivery == Delivery::Reported
            && request.bytes >= REQUEST_BYTES_MIN
            && now_ms > request.sent_ms + self.missing_report_ms(config, &request);
        self.measure(config, now_ms, &request);
        true
    }

    /// If the request at `position` was sent more than once, its success shows whether that was needed.
    fn judge_copies(&mut self, position: usize) {
        let start = self.sent[position].covers.start;
        let is_same_data = |other: &Sent| other.covers.contains(&start);
        if self.sent.range(position + 1..).any(is_same_data) {
            self.was_copy_needless = true;
        } else if self.sent.range(..position).any(is_same_data) {
            self.was_copy_needless = false;
        }
    }

    /// On an ordered transport, the reply to request `seq` shows that earlier data has left the link
    /// (rule 85). The declaration may be wrong, so copies must not pile up without a limit.
    fn give_up_before(&mut self, now_ms: u64, seq: u64) {
        self.is_order_disproved |= self.overtaken_seq == Some(seq);
        let Some(oldest) = self.sent.front().filter(|oldest| oldest.seq < seq) else {
            return;
        };
        let prompt = if self.is_order_disproved { 0 } else { PROMPT_COPIES_MAX };
        let wait_ms = |doublings: u32| (self.bytes / 1024) << doublings.min(4);
        if now_ms < oldest.sent_ms + self.overtaken.checked_sub(prompt).map_or(0, wait_ms) {
            return;
        }
        if self.overtaken == 0 {
            self.overtaken_seq = Some(oldest.seq);
        }
        self.overtaken = self.overtaken.saturating_add(1);
        while self.sent.front().is_some_and(|oldest| oldest.seq < seq) {
            self.remove_oldest();
        }
    }

    fn measure(&mut self, config: &Config, now_ms: u64, request: &Sent) {
        let took_ms = now_ms - request.sent_ms + 1; // rounded up
        let bytes = self.delivered_bytes - request.delivered_bytes;
        let carried_in = |ms: u64| bytes.saturating_mul(ms) / took_ms;
        // Waiting for the requests ahead explains only so much. The rest is a slow disk or a long
        // link, for which a smaller window would be no cure.
        let unloaded_ms = self.unloaded_ms.clamp(took_ms / (request.ahead + 1), took_ms);
        if unloaded_ms != self.unloaded_ms {
            (self.unloaded_ms, self.unloaded_bytes) = (unloaded_ms, request.bytes);
        }
        // So far the replies show only the round trip.
        if self.delivered_bytes < REQUEST_BYTES_MIN {
            let assumed_bytes = BYTES_PER_S_INITIAL * unloaded_ms / 1000;
            self.window_bytes = assumed_bytes.clamp(WINDOW_BYTES_INITIAL, WINDOW_BYTES_INITIAL_MAX);
        }
        let queue_ms = queue_ms(config);
        // A request may wait for one write of the follower and take another. The third lets the window grow.
        let target_ms = 3 * unloaded_ms + queue_ms;
        // A quick reply may only show that there was little to send, so it lowers no estimate.
        if took_ms > target_ms {
            (self.window_bytes, self.request_bytes) = (0, 0);
        }
        // A full window hides a round trip that has grown, so the link runs empty now and then. It does
        // so early if the time of a much longer request would otherwise keep the queue long.
        let is_full = 4 * took_ms > 3 * target_ms && !self.sent.is_empty();
        let is_stale =
            now_ms > self.lone_sent_ms + DRAIN_INTERVAL * target_ms || self.unloaded_bytes > 4 * request.bytes;
        if is_full && is_stale {
            (self.is_draining, self.unloaded_bytes) = (true, 0);
        }
        // A request must be long enough for the few that the configuration allows to fill the window.
        let request_ms = (queue_ms / 2)
            .max(target_ms / config.max_inflight as u64)
            .max(2 * config.coalesce_ms)
            .min(config.election_timeout_ms_min / 2);
        if took_ms > queue_ms && bytes >= REQUEST_BYTES_MIN {
            self.request_bytes = 0;
        }
        if took_ms > config.heartbeat_interval_ms && bytes >= REQUEST_BYTES_MIN {
            (self.bytes_per_s, self.sample_bytes) = (0, bytes);
        }
        self.window_bytes = self.window_bytes.max(carried_in(target_ms)).max(1);
        let proven_bytes = carried_in(request_ms).min(REQUEST_GROWTH_MAX * bytes);
        self.request_bytes = self.request_bytes.max(proven_bytes).max(REQUEST_BYTES_MIN);
        self.bytes_per_s = self.bytes_per_s.max(carried_in(1000)).max(BYTES_PER_S_MIN);
    }

    fn position(&self, seq: u64) -> Option<usize> {
        self.sent.binary_search_by_key(&seq, |sent| sent.seq).ok()
    }

    fn remove_oldest(&mut self) -> Sent {
        let sent = self.sent.pop_front().expect("a request is in flight");
        self.bytes -= sent.bytes;
        sent
    }
}
