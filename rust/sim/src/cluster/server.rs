//! One server as its host sees it.

use std::collections::BTreeSet;

use pontoon_core::{Apply, Config, Event, Index, Raft, Restored, Role, Status};
use pontoon_testhost::Batch;

use super::disk::Disk;
use super::identity::Identity;
use super::load::Loading;
use super::watch::Watch;
use crate::clock::Clock;
use crate::invariant::election_timer::{self, Kind, Timer};
use crate::invariant::seats::Seats;
use crate::invariant::transfer::Handover;
use crate::invariant::{Checked, OpenRequests, Told, Violation};

/// Where in a batch of work a server is made to crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) enum CrashPoint {
    /// Right now, whatever it does.
    Anywhere,
    /// After the first of its early messages.
    AmidEarlySends,
    /// With its early messages sent and the batch written, but not synced.
    BeforePersist,
    /// With the batch on disk and no reply sent.
    AfterPersist,
    /// After some of its replies.
    AmidSends,
    /// After all of them, before the core learns of it.
    BeforeDone,
    /// After the core learnt of it.
    AfterDone,
}

pub(crate) struct Server {
    pub(crate) raft: Option<Raft>,
    /// Counts starts, so that what was meant for an earlier life is recognised.
    pub(crate) incarnation: u32,
    pub(crate) clock: Clock,
    pub(crate) disk: Disk,
    pub(crate) identity: Identity,
    pub(crate) open: OpenRequests,
    /// What it told of itself since its start.
    pub(super) told: Told,
    pub(crate) paused_until_us: u64,
    /// Where the next batch is to end in a crash.
    pub(crate) trap: Option<CrashPoint>,
    /// As of the latest step; meaningless while it is down.
    pub(super) status: Status,
    pub(super) batch: Option<Batch>,
    /// The commit index that comes with the batch.
    pub(super) batch_commit: Index,
    /// The commit index that it started with, or that came with its latest write.
    pub(super) stored_commit: Index,
    /// The latest snapshot that the core has accepted from the host since its start.
    pub(super) snapshot_index: Index,
    pub(super) applying: Option<Apply>,
    pub(super) loading: Option<Loading>,
    /// When the next timer fires; MAX: none is set.
    pub(super) timer_us: u64,
    pub(super) wake_scheduled: bool,
    /// The loop came round since the last input.
    pub(super) awake: bool,
    /// The host collects inputs, and takes no output.
    pub(crate) holds_turn: bool,
    ticket: u64,
    /// The numbers of the reads that it has sent to a leader, in all incarnations.
    pub(super) read_numbers: BTreeSet<u64>,
    pub(super) watch: Watch,
    pub(super) handover: Option<Handover>,
}

const NEVER_RAN: Status = Status {
    id: 0,
    term: 0,
    role: Role::Follower,
    leader: None,
    commit_index: 0,
    delivered_index: 0,
    stable_index: 0,
    last_index: 0,
    last_term: 0,
    snapshot_index: 0,
    snapshot_term: 0,
};

impl Server {
    pub(super) fn new(at: usize) -> Server {
        Server {
            raft: None,
            incarnation: 0,
            clock: Clock::new(0, 0),
            disk: Disk::default(),
            identity: Identity::default(),
            open: OpenRequests::default(),
            told: Told::new(at, &Restored::default(), 0),
            paused_until_us: 0,
            trap: None,
            status: NEVER_RAN,
            batch: None,
            batch_commit: 0,
            stored_commit: 0,
            snapshot_index: 0,
            applying: None,
            loading: None,
            timer_us: u64::MAX,
            wake_scheduled: false,
            awake: false,
            holds_turn: false,
            ticket: 0,
            read_numbers: BTreeSet::new(),
            handover: None,
            watch: Watch::new(&Config::lab(1, vec![1], 0), 0),
        }
    }

    pub(super) fn boot(&mut self, now_us: u64, clock_us: u64, config: &Config) {
        self.incarnation += 1;
        self.clock = Clock::new(now_us, clock_us);
        self.watch = Watch::new(config, self.clock.read_ms(now_us));
        self.paused_until_us = 0;
        self.timer_us = u64::MAX;
        self.awake = true;
    }

    /// Makes a core from the disk. With a cache, it starts without the committed commands.
    pub(super) fn start_core(
        &mut self,
        config: Config,
        storage_id: Option<u64>,
        cache_bytes: Option<usize>,
        now_ms: u64,
    ) -> Raft {
        let (contents, expected) = (self.disk.restore(), "a disk holds what was written to it");
        self.disk.keep_from(Index::MAX);
        let Some(bytes) = cache_bytes else {
            return contents.start(config, storage_id, now_ms).expect(expected);
        };
        let mut raft = contents.start_outline(config, storage_id, now_ms).expect(expected);
        raft.set_log_cache_bytes(bytes);
        raft
    }

    pub(super) fn halt(&mut self) {
        self.batch = None;
        self.applying = None;
        self.loading = None;
        self.open.clear();
        self.trap = None;
        self.handover = None;
        self.wake_scheduled = false;
    }

    /// The server's events fit to what it says of itself now. Returns the entry that made a
    /// new membership, if there is one. Sets `is_emptied` if the whole log was truncated.
    pub(super) fn check_events(&mut self, status: &Status, is_emptied: &mut bool) -> Result<Option<Index>, Violation> {
        let raft = self.raft.as_mut().expect("the caller saw it running");
        for event in raft.take_events().1 {
            self.watch.has_whole_log &= !matches!(event, Event::Install { .. });
            *is_emptied |= matches!(event, Event::Truncate { first: 1, .. });
            self.told.happens(event, self.disk.last())?;
        }
        self.told.check_status(status)?;
        self.told.new_members(raft.members())
    }

    /// Whether it runs, and has written and sent everything.
    pub(crate) fn is_idle(&self) -> bool {
        self.batch.is_none() && self.raft.as_ref().is_some_and(|raft| !raft.has_work())
    }

    /// A number for a request that comes in, never used before.
    pub(super) fn next_ticket(&mut self) -> u64 {
        self.ticket += 1;
        self.ticket
    }

    /// The core has no work: nobody may wait for an answer, nothing may be
    /// due, and a leader means to be heard by everybody in time (§5.2).
    pub(super) fn check_idle(&self, at: usize) -> Checked {
        self.open.check_idle(at)?;
        let raft = self.raft.as_ref().expect("the caller saw it running");
        match self.status.role {
            Role::Leader => {
                self.watch.check_inflight(at, raft)?;
                self.watch.check_idle(at, raft.deadline_ms(), Seats::of(raft.members()))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn timer_before(&self) -> Timer {
        let raft = self.raft.as_ref().expect("the caller saw it running");
        let role = self.status.role;
        Timer {
            // A leader's deadline is about messages, not about an election.
            deadline_ms: if role == Role::Leader { 0 } else { raft.deadline_ms() },
            term: self.status.term,
            role,
        }
    }

    /// Whether a message moved the election timer in a way that only a granted
    /// vote explains.
    pub(super) fn timer_after(&self, at: usize, now_us: u64, before: Timer, kind: Kind) -> Result<bool, Violation> {
        if before.role == Role::Leader || self.status.role == Role::Leader {
            return Ok(false);
        }
        let raft = self.raft.as_ref().expect("the caller saw it running");
        let now_ms = self.clock.read_ms(now_us);
        let after = Timer {
            deadline_ms: raft.deadline_ms(),
            term: self.status.term,
            role: self.status.role,
        };
        election_timer::check_received(at, before, kind, after, now_ms)
    }
}
