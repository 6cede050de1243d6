//! What a run is made of: a setup, and a schedule of faults. Both are drawn
//! from the seed before anything runs, so that any part can be left out.

use pontoon_core::{Config, NodeId, Profile, Transition};
use serde::{Deserialize, Serialize};

use crate::cluster::CrashPoint;

/// Whom a fault strikes, found out when it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Who {
    /// Whoever leads the latest term, or else this server.
    LeaderOr(usize),
    Server(usize),
}

/// How the network treats messages, per mille.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Weather {
    pub(crate) lost: u32,
    pub(crate) duplicated: u32,
    pub(crate) delayed: u32,
    /// How much later a delayed message arrives, at most.
    pub(crate) delay_us_max: u64,
    /// The sender is told that a message was lost which arrives all the same.
    pub(crate) misreported: u32,
    /// How long a KiB of entries or snapshot occupies a link; 0 is unlimited bandwidth.
    #[serde(default)]
    pub(crate) us_per_kib: u64,
}

impl Weather {
    /// Both at once.
    pub(crate) fn with(self, other: Weather) -> Weather {
        Weather {
            lost: self.lost.max(other.lost),
            duplicated: self.duplicated.max(other.duplicated),
            delayed: self.delayed.max(other.delayed),
            delay_us_max: self.delay_us_max.max(other.delay_us_max),
            misreported: self.misreported.max(other.misreported),
            us_per_kib: self.us_per_kib.max(other.us_per_kib),
        }
    }
}

/// Something that goes wrong. Sets of servers are bit masks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Trouble {
    /// A server stops and comes back after `down_us`.
    Crash {
        who: Who,
        point: CrashPoint,
        down_us: u64,
    },
    /// All stop at once and come back one after the other.
    PowerLoss {
        down_us: u64,
    },
    /// Nothing passes between `who` with the servers in `with`, and the rest.
    Partition {
        who: Who,
        with: u32,
        for_us: u64,
    },
    /// Nothing passes from `who` to the others in `to`, or the other way round.
    OneWay {
        who: Who,
        to: u32,
        inbound: bool,
        for_us: u64,
    },
    Weather {
        weather: Weather,
        for_us: u64,
    },
    /// The process stands still; what arrives waits.
    Pause {
        who: Who,
        for_us: u64,
    },
    ClockJump {
        who: Who,
        by_us: u64,
    },
    ClockRate {
        who: Who,
        ppm: i64,
        for_us: u64,
    },
    /// Each write takes this much longer.
    SlowDisk {
        who: Who,
        extra_us: u64,
        for_us: u64,
    },
    /// Everybody who thinks to lead gets this many commands at once, and a read without an
    /// entry where clients do that.
    Burst {
        commands: u32,
    },
    /// The service takes a snapshot of all that it applied.
    Snapshot {
        who: Who,
    },
    /// A server stops and comes back without the last entries of its log,
    /// unless they are needed: that breaks the storage contract.
    Amnesia {
        who: Who,
        entries: u64,
        down_us: u64,
    },
    /// A follower hears of a second leader in its term: it must not go on.
    Impostor {
        who: Who,
        down_us: u64,
    },
    /// Two servers do not hear each other, and everybody hears the others.
    Quarrel {
        between: (usize, usize),
        for_us: u64,
    },
    /// The operator wants the cluster to have these members.
    Members(Wish),
    /// The operator wants this server to lead.
    Transfer {
        to: usize,
    },
    /// The host of server `to` reports, rightly or not, that `about` is down, or else that server's leader.
    ReportDown {
        to: usize,
        about: Option<usize>,
    },
    /// The operator makes a mistake with a member's storage or address.
    Storage {
        who: Who,
        mistake: Mistake,
        for_us: u64,
    },
    /// A server restarts with a build that has identities.
    Upgrade {
        who: Who,
        down_us: u64,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Mistake {
    WipeAndJoin,
    WipeAndBootstrap,
    /// The new disk names the present members instead of the initial ones (rule 77).
    WipeAndBootstrapPresent,
    /// The disk that was replaced is mounted again.
    OldDisk,
    /// The disk is copied, and later restored from the copy.
    RollBack,
    SwapDirectories,
    ForeignDirectory,
    /// Another cluster reaches the server at the address of its namesake.
    ForeignRequests,
    /// Each of two clusters reaches the other's server.
    SwapAddresses,
}

/// How a run with identities begins and ends.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Identities {
    pub(crate) opening: Opening,
    pub(crate) ending: Ending,
    /// The operator adds no voter during an upgrade, as the manual demands. Only stored plans lack this.
    #[serde(default)]
    pub(crate) obeys_manual: bool,
    /// How many short runs follow, in which disks are wiped at any moment.
    #[serde(default)]
    pub(crate) lost_disk_runs: u64,
    /// How many more of them follow in a cluster that was upgraded to identities.
    #[serde(default)]
    pub(crate) upgraded_runs: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Opening {
    Together,
    /// No server has an identity until it is upgraded.
    OldBuilds,
    /// Builds without identities add a voter, and are upgraded before the first fault.
    OldBuildsWithChange,
    /// One initial member starts late, and without an identity.
    LateOldBuild,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Ending {
    RestartAlone,
    WipeMajority,
    RollBackMajority,
    RollBackAndCompact,
    Recover,
}

/// Who is to belong to the cluster; servers that were removed stay so.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Wish {
    pub(crate) voters: u32,
    pub(crate) learners: u32,
    pub(crate) transition: Transition,
    /// New voters are learners first, until they keep up.
    pub(crate) only_caught_up: bool,
}

impl Wish {
    /// These members, in one change if the leader accepts that.
    pub(crate) fn of(voters: u32, learners: u32) -> Wish {
        Wish {
            voters,
            learners,
            transition: Transition::Auto,
            only_caught_up: false,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fault {
    pub(crate) at_us: u64,
    pub(crate) trouble: Trouble,
}

/// What the network did to one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Mishap {
    Lost,
    Duplicated { after_us: u64 },
    Delayed { by_us: u64 },
    Misreported { after_us: u64 },
}

/// A mishap of the `nth` message from one server to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MessageFault {
    pub(crate) from: usize,
    pub(crate) to: usize,
    pub(crate) nth: u64,
    pub(crate) mishap: Mishap,
}

/// Where message faults come from.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum MessageFaults {
    /// Drawn as the weather has it.
    Drawn,
    /// Only these, ordered by (from, to, nth).
    Listed(Vec<MessageFault>),
}

/// Everything about a cluster that is fixed for a run. Ranges are inclusive.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Setup {
    pub(crate) servers: usize,
    #[serde(with = "StoredProfile")]
    pub(crate) profile: Profile,
    pub(crate) election_ms: (u64, u64),
    pub(crate) heartbeat_ms: u64,
    pub(crate) coalesce_ms: u64,
    pub(crate) max_inflight: usize,
    pub(crate) max_append_bytes: usize,
    pub(crate) chunk_bytes: usize,
    pub(crate) latency_us: (u64, u64),
    pub(crate) write_us: (u64, u64),
    pub(crate) done_us: (u64, u64),
    pub(crate) wake_us: (u64, u64),
    pub(crate) apply_us: (u64, u64),
    pub(crate) apply_bytes: usize,
    pub(crate) late_us: (u64, u64),
    /// Losses that the sender is told of, per mille.
    pub(crate) reported: u32,
    /// Entries between snapshots; none are taken if 0.
    pub(crate) snapshot_every: (u64, u64),
    pub(crate) snapshot_padding: usize,
    pub(crate) clients: usize,
    pub(crate) keys: usize,
    pub(crate) think_us: (u64, u64),
    pub(crate) command_padding: usize,
    pub(crate) drift_ppm: i64,
    /// Clients go on while the cluster recovers.
    pub(crate) busy_recovery: bool,
    /// Hosts send the messages that need not wait for a batch (rules 71 and 114).
    pub(crate) sends_early: bool,
    /// The servers, one bit each, whose hosts declare a volatile state machine (rule 118).
    #[serde(default)]
    pub(crate) volatile: u32,
    /// The limit of bytes in flight to a follower; 0 is none (rule 72).
    #[serde(default)]
    pub(crate) inflight_bytes: usize,
    /// Entries leave memory (rules 101 to 103).
    #[serde(default)]
    pub(crate) log_cache: Option<LogCache>,
    /// Hosts report commands as forwarded by a follower (rule 104).
    #[serde(default)]
    pub(crate) forwards: bool,
    pub(crate) service: Service,
}

/// How hosts keep the log out of memory.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct LogCache {
    pub(crate) bytes: usize,
    /// Whether storage keeps the entries that the core has behind its snapshot, before the faults end.
    pub(crate) keeps_tail: bool,
    pub(crate) read_bytes: usize,
    pub(crate) read_us: (u64, u64),
    /// Reads that fail or return other entries, per mille.
    pub(crate) failed: u32,
}

/// What only the service profile has.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Service {
    /// The cluster begins with the first servers; the others may join.
    pub(crate) founders: usize,
    /// The first entry names them, and not the configuration.
    pub(crate) founded_by_entry: bool,
    /// Membership changes that hosts refuse when they are committed, per mille.
    pub(crate) refused: u32,
    /// Reads that do without an entry, per mille.
    pub(crate) reads: u32,
    pub(crate) read_lease: bool,
    /// Entries that stay in memory behind a snapshot; `usize::MAX` keeps all.
    pub(crate) log_tail_bytes: usize,
    /// Hosts carry snapshots, which takes so long.
    pub(crate) carry_us: Option<(u64, u64)>,
    /// Hosts behave like those of etcd's Raft: they are tick-driven, and declare ordered delivery.
    #[serde(default)]
    pub(crate) is_tick_driven: bool,
    /// Until the faults end, their clocks advance only once per heartbeat interval (rule 100).
    #[serde(default)]
    pub(crate) has_coarse_ticks: bool,
    /// See the simulated disk.
    pub(crate) tears_batches: bool,
    pub(crate) keeps_commit: bool,
    #[serde(default)]
    pub(crate) identities: Option<Identities>,
    /// Each start of a server draws its own settings. Those of the setup are the slowest.
    #[serde(default)]
    pub(crate) varies_settings: bool,
    /// A server is switched off for good as soon as any server shows that it is removed.
    #[serde(default)]
    pub(crate) retires: bool,
    /// Of the commit index, disks keep only the last membership change, like the C ABI's whole state.
    #[serde(default)]
    pub(crate) keeps_only_changes: bool,
}

impl Setup {
    pub(crate) fn config(&self, at: usize, seed: u64) -> Config {
        let founders = if self.service.founded_by_entry {
            0
        } else {
            self.service.founders
        };
        Config {
            read_lease: self.service.read_lease,
            snapshots_by_reference: self.service.carry_us.is_some(),
            id: at as NodeId + 1,
            voters: (1..=founders as NodeId).collect(),
            profile: self.profile,
            seed,
            election_timeout_ms_min: self.election_ms.0,
            election_timeout_ms_max: self.election_ms.1,
            heartbeat_interval_ms: self.heartbeat_ms,
            coalesce_ms: self.coalesce_ms,
            max_inflight: self.max_inflight,
            max_append_bytes: self.max_append_bytes,
            snapshot_chunk_bytes: self.chunk_bytes,
            max_snapshot_bytes: 1 << 32,
            trace_events: 1 << 20,
            // `Disk::start` sets these two.
            without_identity: true,
            incarnation: None,
        }
    }
}

/// A whole run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Plan {
    pub(crate) seed: u64,
    pub(crate) setup: Setup,
    /// Ordered by time.
    pub(crate) faults: Vec<Fault>,
    pub(crate) messages: MessageFaults,
    /// When faults end.
    pub(crate) calm_us: u64,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Profile")]
enum StoredProfile {
    Lab,
    Service,
}
