//! Nodes that detect lost and foreign storage.

use libc::c_char;

use super::input;
use super::make::make_node;
use super::members::refused;
use crate::abi::*;
use crate::boundary::with_node;
use crate::failure::Failure;
use crate::raw;

/// Like pontoon_make, for a node of the service profile that detects lost and foreign
/// storage. A server that restarts with an empty storage does not count in a majority until
/// a leader has brought it up to date, and messages of other clusters are rejected.
///
/// Draw `storage_id` at random for every call. It is used only if `stored` has no identity
/// yet. Storage needs no change: it keeps the identity in entries of kind
/// PONTOON_ENTRY_CHANGE whose first byte is 3. Such an entry stands in place of a new entry,
/// or after the last one, and pontoon_apply never returns it. The node works with nodes of
/// pontoon_make, so a cluster can switch one server at a time. A server cannot switch back.
///
/// Errors: those of pontoon_make, UNKNOWN_PEER (the storage belongs to another server).
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_make_with_identity(
    config: *const PontoonConfig,
    stored: *const PontoonStored,
    storage_id: u64,
    now_ms: u64,
    node: *mut PontoonNode,
    error: *mut c_char,
    error_len: usize,
) -> PontoonStatus {
    // SAFETY: the caller's pointers are valid during this call.
    unsafe { make_node(config, stored, Some(storage_id), now_ms, node, error, error_len) }
}

/// Describes the node's identity, and clears PONTOON_READY_IDENTITY. What `*identity` points
/// to is valid until the next pontoon_get_identity or pontoon_free.
///
/// Errors: the usual, NULL, STRUCT_SIZE, NO_WORK (pontoon_make made the node).
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_get_identity(node: PontoonNode, identity: *mut PontoonIdentity) -> PontoonStatus {
    with_node(node, |node| {
        // SAFETY: the caller's pointer is valid during this call.
        let out = unsafe { raw::output(identity)? };
        let status = node.raft.take_identity_status().ok_or(Failure::NoWork)?;
        let lines: Vec<String> = status.conflicts.iter().map(ToString::to_string).collect();
        node.identity = (status.untrusted, lines.join("\n"));
        let (untrusted, conflicts) = &node.identity;
        out.write(PontoonIdentity {
            struct_size: 0,
            storage_id: status.storage,
            cluster_id: status.cluster.unwrap_or(0),
            is_waiting: status.is_waiting.into(),
            is_rejected: status.is_rejected.into(),
            untrusted: raw::start(untrusted),
            untrusted_len: untrusted.len(),
            conflicts: raw::view(conflicts.as_bytes()),
        });
        Ok(())
    })
}

/// Makes this server the only member of a new cluster, which starts with its whole log. It is
/// the last resort after a majority of the storages is lost: committed entries that this server
/// lacks are lost, and its uncommitted entries take effect. The next batch of work stores the
/// result. Draw `cluster_id` at random, and not 0. The old servers are rejected from then on.
///
/// Errors: the usual, STRUCT_SIZE, MEMBERS (the node has no identity, or is not a member).
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_recover(
    node: PontoonNode,
    now_ms: u64,
    cluster_id: u64,
    step: *mut PontoonStep,
) -> PontoonStatus {
    // SAFETY: the caller's pointer is valid during this call.
    unsafe {
        input(node, now_ms, step, |node, now_ms| {
            node.raft.recover(now_ms, cluster_id).map_err(refused)
        })
    }
}
