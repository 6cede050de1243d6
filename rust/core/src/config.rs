//! How a server is set up.

use std::fmt;

use crate::NodeId;
use crate::membership::SERVERS_MAX;

/// Selects which extensions of Raft a server uses. Both profiles are equally safe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    /// Basic Raft, for the tests of MIT's 6.824 labs. Every log entry is a command: a new leader
    /// appends no no-op entry, and the membership is fixed. A leader accepts commands until it
    /// learns of a higher term.
    Lab,
    /// For services. A new leader appends a no-op entry, so that entries of older terms commit
    /// without waiting for a command (§8). The membership can change (§6), elections use PreVote
    /// (thesis §9.6), and a leader without recent contact with a majority steps down (CheckQuorum,
    /// thesis §6.2).
    Service,
}

/// A server's configuration. Times are milliseconds on the caller's monotonic clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// This server's ID.
    pub id: NodeId,
    /// The voters that the cluster started with. Every server passes the same list, even one that
    /// joins later, and learns of membership changes from the log or a snapshot. With
    /// [`Profile::Service`] the list may be empty, if the first log entry defines the membership
    /// instead.
    pub voters: Vec<NodeId>,
    /// Selects the extensions of Raft in use, such as PreVote and membership changes.
    pub profile: Profile,
    /// Seed of the random election timeouts. Give each server of a cluster a different one, so that
    /// their timeouts do not tie.
    pub seed: u64,
    /// Lower bound of the election timeout, which is drawn uniformly from `[min, max)` (§5.2).
    pub election_timeout_ms_min: u64,
    /// Exclusive upper end of the election timeout.
    pub election_timeout_ms_max: u64,
    /// A leader sends a heartbeat to a follower after sending it nothing for this long.
    pub heartbeat_interval_ms: u64,
    /// The longest time that a leader delays an AppendEntries in order to batch. While a request to
    /// a follower is in flight, newer entries wait up to this long, and are then sent together. A
    /// new commit index also waits up to this long for a request that can carry it. With
    /// [`Profile::Service`], both wait up to twice as long at the start of the leader's own write.
    pub coalesce_ms: u64,
    /// The most AppendEntries requests with entries that may be in flight to one follower.
    pub max_inflight: usize,
    /// The most bytes of entries in one AppendEntries; a larger single entry is still sent. With
    /// [`Profile::Service`], the leader stays further below this limit on a slow link, so that a
    /// request arrives before the follower's election timeout.
    pub max_append_bytes: usize,
    /// The most bytes of a snapshot in one InstallSnapshot.
    pub snapshot_chunk_bytes: usize,
    /// Size limit, in bytes, of a snapshot from this server's service or from a leader. Use the
    /// same value on all servers, or some could not receive the others' snapshots.
    pub max_snapshot_bytes: u64,
    /// Whether the application transfers snapshots itself, outside of Raft's messages. If so,
    /// [`Snapshot::data`](crate::Snapshot::data) is only a short reference, such as a file name,
    /// which the leader sends in one InstallSnapshot. The application copies the real data to the
    /// follower, and then calls [`Raft::snapshot_sent`](crate::Raft::snapshot_sent) on the leader.
    pub snapshots_by_reference: bool,
    /// Whether a leader that a majority has recently confirmed may serve reads without contacting
    /// the other servers (a lease, thesis §6.4.1). This is safe only if no clock pauses and the
    /// servers' clock rates differ by less than 10%. It requires [`Profile::Service`].
    ///
    /// A server with this setting promises to withhold its vote for `election_timeout_ms_min`, and a
    /// lease lasts for 90% of what a majority has promised. A restart forgets the promise. To lower
    /// the timeout or turn this setting off, keep the server stopped for its old `election_timeout_ms_min`.
    pub read_lease: bool,
    /// The number of events that are kept for [`Raft::take_events`](crate::Raft::take_events). If
    /// there are more, the oldest are lost. 0 records none, and costs nothing.
    pub trace_events: usize,
    /// Turns off the server's identity: the storage ID and cluster ID that it keeps in its log, and sends in
    /// each message's [`Label`](crate::Label). Without them, a server that starts with an empty storage, or with
    /// another server's or cluster's, goes unnoticed and can cause the loss of acknowledged writes. Set it only
    /// if the application prevents that itself. [`Profile::Lab`] never has an identity.
    ///
    /// A running cluster can get identities one server at a time. A server cannot drop its identity.
    pub without_identity: bool,
    /// For a simulation that must be repeatable: a number that distinguishes this start of the server
    /// from all its others. It becomes the ID of a new storage, and separates the replies to reads from those
    /// before a restart. With `None`, each [`Raft::restore`](crate::Raft::restore) gets one from the operating system.
    pub incarnation: Option<u64>,
}

/// Why a configuration or a restored state was rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigError {
    text: String,
    is_about_voters: bool,
}

impl ConfigError {
    pub(crate) fn new(text: String) -> ConfigError {
        ConfigError {
            text,
            is_about_voters: false,
        }
    }

    pub(crate) fn about_voters(text: String) -> ConfigError {
        ConfigError {
            text,
            is_about_voters: true,
        }
    }

    /// Whether the stored state is sound, and needs other [`Config::voters`].
    #[doc(hidden)] // for the C ABI
    #[must_use]
    pub fn is_about_voters(&self) -> bool {
        self.is_about_voters
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl std::error::Error for ConfigError {}

impl Config {
    /// Returns the default configuration for the tests of MIT's 6.824 labs.
    pub fn lab(id: NodeId, voters: Vec<NodeId>, seed: u64) -> Config {
        Config {
            id,
            voters,
            profile: Profile::Lab,
            seed,
            election_timeout_ms_min: 300,
            election_timeout_ms_max: 600,
            heartbeat_interval_ms: 150,
            coalesce_ms: 10,
            max_inflight: 64,
            max_append_bytes: 1 << 20,
            snapshot_chunk_bytes: 1 << 20,
            max_snapshot_bytes: 3 << 29,
            snapshots_by_reference: false,
            read_lease: false,
            trace_events: 0,
            without_identity: false,
            incarnation: None,
        }
    }

    /// Returns the default configuration for a service on a local network.
    pub fn service(id: NodeId, voters: Vec<NodeId>, seed: u64) -> Config {
        Config {
            profile: Profile::Service,
            election_timeout_ms_min: 1000,
            election_timeout_ms_max: 2000,
            heartbeat_interval_ms: 100,
            coalesce_ms: 1,
            ..Config::lab(id, voters, seed)
        }
    }

    /// Whether a server with this configuration has an identity.
    #[must_use]
    pub fn has_identity(&self) -> bool {
        self.profile == Profile::Service && !self.without_identity
    }

    /// Checks that the values are valid and consistent with each other.
    pub fn validate(&self) -> Result<(), ConfigError> {
        let fail = |text: String| Err(ConfigError::new(text));
        let is_fixed = self.profile == Profile::Lab;
        if is_fixed && self.voters.is_empty() {
            return fail("voters is empty: name every server of the cluster, this one included".into());
        }
        if self.voters.len() > SERVERS_MAX {
            let count = self.voters.len();
            return fail(format!("voters names {count} servers, the limit is {SERVERS_MAX}"));
        }
        let mut sorted = self.voters.clone();
        sorted.sort_unstable();
        if let Some(twice) = sorted.windows(2).find(|pair| pair[0] == pair[1]) {
            return fail(format!("voters names server {} twice", twice[0]));
        }
        if is_fixed && !self.voters.contains(&self.id) {
            return fail(format!("voters does not name this server, {}", self.id));
        }
        if self.heartbeat_interval_ms == 0 {
            return fail("heartbeat_interval_ms is 0".into());
        }
        if self.election_timeout_ms_min <= self.heartbeat_interval_ms {
            return fail(format!(
                "election_timeout_ms_min ({}) must exceed heartbeat_interval_ms ({}), or followers depose a live leader",
                self.election_timeout_ms_min, self.heartbeat_interval_ms
            ));
        }
        if self.election_timeout_ms_max <= self.election_timeout_ms_min {
            return fail(format!(
                "election_timeout_ms_max ({}) must exceed election_timeout_ms_min ({}), or split votes repeat forever",
                self.election_timeout_ms_max, self.election_timeout_ms_min
            ));
        }
        if self.election_timeout_ms_max.max(self.coalesce_ms) > 1 << 40 {
            return fail("election_timeout_ms_max or coalesce_ms is over thirty years: are these nanoseconds?".into());
        }
        if is_fixed && self.read_lease {
            return fail("read_lease is for the service profile: in the lab's, servers vote at any time".into());
        }
        if self.max_inflight == 0 || self.max_append_bytes == 0 || self.snapshot_chunk_bytes == 0 {
            return fail("max_inflight, max_append_bytes and snapshot_chunk_bytes must be at least 1".into());
        }
        Ok(())
    }
}
