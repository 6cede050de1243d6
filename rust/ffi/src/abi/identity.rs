//! The identity of a node, as C sees it.

use super::PontoonBytes;

/// The identity of a node that was created by pontoon_make_with_identity.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonIdentity {
    /// sizeof(PontoonIdentity).
    pub struct_size: usize,
    /// The ID of the node's storage.
    pub storage_id: u64,
    /// The cluster's ID; 0 until it is final.
    pub cluster_id: u64,
    /// 1 if the storage is empty and the cluster already exists. The node waits for a leader.
    pub is_waiting: u32,
    /// 1 if a majority of the node's voters belongs to another cluster. Stop the node.
    pub is_rejected: u32,
    /// Servers that have a new or rolled-back storage and do not count in a majority yet, in
    /// ascending order. This server may be one of them.
    pub untrusted: *const u64,
    /// Number of such servers.
    pub untrusted_len: usize,
    /// One line of UTF-8 for each server of another cluster that the node recently had
    /// contact with. It names both sides.
    pub conflicts: PontoonBytes,
}

/// What a node with an identity knows about storages that lost data.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonLosses {
    /// sizeof(PontoonLosses).
    pub struct_size: usize,
    /// 1 if so many voters have lost their storage that no leader can be elected, even with
    /// all servers running. pontoon_recover is the way out.
    pub needs_recovery: u32,
    /// 0.
    pub reserved: u32,
    /// Followers that have lost entries after acknowledging them to this leader, since the
    /// last pontoon_take_losses.
    pub rolled_back: *const u64,
    /// Number of such servers.
    pub rolled_back_len: usize,
}
