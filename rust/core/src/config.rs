//! How a server is set up.

use std::fmt;

use crate::NodeId;

/// Selects Raft's extensions. Both profiles are equally safe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    /// For the course's tests: the first command has index 1, and only commands have an index.
    Lab,
    /// For services. A new leader appends a no-op entry, so that entries of older terms commit
    /// without waiting for a command (§8). The membership can change (§6), elections use PreVote
    /// (thesis §9.6), and a leader without recent contact with a majority steps down (CheckQuorum,
    /// thesis §6.2).
    Service,
}

/// A server's configuration. Times are milliseconds of the host's monotonic clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// This server.
    pub id: NodeId,
    /// The voters before the first entry of the log: the same on every server of a
    /// cluster, also on one that joins later. A snapshot's membership replaces them, and
    /// entries change them. In the service profile they may be empty, if the first entry
    /// names the members.
    pub voters: Vec<NodeId>,
    /// Which extensions are on.
    pub profile: Profile,
    /// Seed of the random election timeouts. Give each server of a cluster a different one, so that
    /// their timeouts do not tie.
    pub seed: u64,
    /// Election timeouts are uniform in `[min, max)` (§5.2).
    pub election_timeout_ms_min: u64,
    /// Exclusive upper end of the election timeout.
    pub election_timeout_ms_max: u64,
    /// The longest time for which a leader sends nothing to a peer.
    pub heartbeat_interval_ms: u64,
    /// While an AppendEntries to a peer is in flight, further entries for it are held back at most
    /// this long, so that bursts share messages. A peer also learns of a commit within this time if
    /// nothing else is sent to it.
    pub coalesce_ms: u64,
    /// Limit of the AppendEntries requests with entries that are in flight to one peer.
    pub max_inflight: usize,
    /// The most bytes of entries in one AppendEntries; a larger single entry is still sent. In the
    /// service profile, a slow link gets shorter requests.
    pub max_append_bytes: usize,
    /// The same limit for the chunk in an InstallSnapshot.
    pub snapshot_chunk_bytes: usize,
    /// Size limit, in bytes, of a snapshot from this server's service or from a leader. Use the
    /// same value on all servers, or some could not receive the others' snapshots.
    pub max_snapshot_bytes: u64,
    /// Whether the host transfers snapshots out of band. [`Snapshot::data`](crate::Snapshot::data)
    /// is then a short reference to the state. The leader sends it in one message, and waits for
    /// [`Raft::snapshot_sent`](crate::Raft::snapshot_sent).
    pub snapshots_by_reference: bool,
    /// Whether a leader serves reads immediately, under a lease, after recent replies from a
    /// majority (thesis §6.4.1). It needs bounded clock drift: no server's clock may run 10% faster
    /// than another's, or pause. All servers need the same value.
    pub read_lease: bool,
    /// The number of events that are kept for [`Raft::take_events`](crate::Raft::take_events). If
    /// there are more, the oldest are lost. 0 records none, and costs nothing.
    pub trace_events: usize,
}

/// Why a configuration or a restored state was rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigError(pub(crate) String);

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for ConfigError {}

impl Config {
    /// Defaults for the course's tests.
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
        }
    }

    /// Defaults for a service on a local network.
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

    /// Checks that the values are valid and consistent with each other.
    pub fn validate(&self) -> Result<(), ConfigError> {
        let fail = |text: String| Err(ConfigError(text));
        let is_fixed = self.profile == Profile::Lab;
        if is_fixed && self.voters.is_empty() {
            return fail("voters is empty: name every server of the cluster, this one included".into());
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
