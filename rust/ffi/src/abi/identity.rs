//! The identity of a node, as C sees it.

use super::PontoonBytes;

/// The result of pontoon_get_identity. A node with an identity has a storage ID and
/// a cluster ID, with which it detects servers that have lost their storage or belong to another
/// cluster. This struct holds both IDs, and the problems that were detected.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonIdentity {
    /// The caller must set this to sizeof(PontoonIdentity).
    pub struct_size: usize,
    /// The random ID that this node's storage got when it was first used.
    pub storage_id: u64,
    /// The cluster's random ID, which its first leader chooses. It is 0 until this node knows that
    /// enough servers have stored the ID for it to be permanent.
    pub cluster_id: u64,
    /// 1 if this node started with empty storage in a cluster that already exists, and is waiting
    /// for a leader to send it the log.
    pub is_waiting: u32,
    /// 1 if this node has no leader, and the replies of most voters show that they belong to a
    /// different cluster than this node. The application should stop the node.
    pub is_rejected: u32,
    /// The IDs of servers whose storage is new or has lost data, in ascending order. They do not
    /// count toward a majority until a leader has brought them up to date. This server may be one
    /// of them.
    pub untrusted: *const u64,
    /// Number of IDs in `untrusted`.
    pub untrusted_len: usize,
    /// UTF-8 text for the operator, with one line for each server of another cluster that this node
    /// recently had contact with. A line gives the storage ID and cluster ID of both servers.
    pub conflicts: PontoonBytes,
}

/// The result of pontoon_take_losses: what a node has detected about servers that lost stored data.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonLosses {
    /// The caller must set this to sizeof(PontoonLosses).
    pub struct_size: usize,
    /// 1 if so many voters have lost their storage that no leader can be elected, even with all
    /// servers running. Call pontoon_recover to start a new cluster from a surviving server.
    /// First check that no server has a leader, because a partitioned or removed server can be wrong.
    /// A cluster can also need recovery although no server reports it.
    pub needs_recovery: u32,
    /// Reserved for later versions. It is always 0.
    pub reserved: u32,
    /// The IDs of followers that acknowledged entries to this leader and later lost them. It lists
    /// only the losses that were detected since the previous call of pontoon_take_losses.
    pub rolled_back: *const u64,
    /// Number of IDs in `rolled_back`.
    pub rolled_back_len: usize,
}
