//! Nodes that detect lost and foreign storage.

use libc::c_char;
use pontoon_core::Probed;

use super::input;
use super::make::make_node;
use super::members::refused;
use crate::abi::*;
use crate::boundary::with_node;
use crate::failure::Failure;
use crate::{codec, raw};

/// Like pontoon_make, but the node has an identity: a storage ID and a cluster ID, which it stores
/// and sends with its messages. A server that restarts with empty storage then does not count
/// toward a majority until a leader has brought it up to date, and messages from other clusters are
/// rejected. It requires PONTOON_PROFILE_SERVICE.
///
/// Pass a new random `storage_id` in every call. It is used only if `stored` has no identity yet.
/// Storage needs no change: it keeps the identity in entries of kind PONTOON_ENTRY_CHANGE whose
/// first byte is 3. Such an entry is stored in place of a new entry, or after the last one, and
/// pontoon_apply never returns it. The node works with nodes of pontoon_make, so a cluster can
/// switch one server at a time. A server cannot switch back, and no node of pontoon_make can join
/// once the cluster has its ID.
///
/// If a server with a replaced disk is bootstrapped with a first entry that lists other members
/// than the cluster's first entry, it discards its own entry. pontoon_apply then returns index 1 a
/// second time, with the cluster's entry.
///
/// Errors: as for pontoon_make, and UNKNOWN_PEER (the storage belongs to another server).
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

/// Returns the node's storage ID and cluster ID, and what it has detected about servers with lost
/// storage or from other clusters. It clears PONTOON_READY_IDENTITY. What `*identity` points to is
/// valid until the next pontoon_get_identity or pontoon_free.
///
/// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, NO_WORK (the node is
/// not from pontoon_make_with_identity).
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

/// Reports which followers have lost acknowledged entries, and whether the cluster has lost too
/// much storage to elect a leader. Call it when PONTOON_READY_IDENTITY is set. What `*losses`
/// points to is valid until the next pontoon_take_losses or pontoon_free.
///
/// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_take_losses(node: PontoonNode, losses: *mut PontoonLosses) -> PontoonStatus {
    with_node(node, |node| {
        // SAFETY: the caller's pointer is valid during this call.
        let out = unsafe { raw::output(losses)? };
        node.rolled_back = node.raft.take_rolled_back();
        out.write(PontoonLosses {
            struct_size: 0,
            needs_recovery: node.raft.needs_recovery().into(),
            reserved: 0,
            rolled_back: raw::start(&node.rolled_back),
            rolled_back_len: node.rolled_back.len(),
        });
        Ok(())
    })
}

/// Writes a request to `buffer` that checks whether server `to` is the one listening at an address.
/// Send it to that address, and pass the reply to pontoon_check_probe, not to pontoon_receive. The
/// request changes nothing on its receiver, and every version of Pontoon replies to it with
/// PONTOON_PROFILE_SERVICE. `to` may be this server.
///
/// At most `len` bytes are written, and `*needed` is the request's length, which is below 64.
///
/// Errors: the common errors (see the top of this file), NULL.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_probe(
    node: PontoonNode,
    to: u64,
    buffer: *mut u8,
    len: usize,
    needed: *mut usize,
) -> PontoonStatus {
    with_node(node, |node| {
        let ((envelope, label), mut request) = (node.raft.probe(to), Vec::new());
        codec::encode_labelled(&envelope, &label, &mut request)?;
        // SAFETY: the caller's pointers are valid during this call.
        unsafe { raw::write_array(&request, buffer, len, needed) }
    })
}

/// Checks that the reply to a pontoon_probe request comes from server `to`, and that this server
/// belongs to the cluster or can join it. `*is_new` is set to 1 if that server has new storage, and
/// so does not count toward a majority until a leader has brought it up to date. The node is not
/// changed.
///
/// Errors: the common errors (see the top of this file), NULL, DECODE, VERSION, TOO_LARGE,
/// UNKNOWN_PEER (another server replied; pontoon_last_error says which).
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_check_probe(
    node: PontoonNode,
    to: u64,
    data: *const u8,
    len: usize,
    is_new: *mut u32,
) -> PontoonStatus {
    with_node(node, |node| {
        if is_new.is_null() {
            return Err(Failure::Null("is_new"));
        }
        // SAFETY: the caller's pointers are valid during this call.
        let data = unsafe { raw::slice(data, len, "data")? };
        let (envelope, label) = codec::decode_for(node.has_identity, data)?;
        let probed = node.raft.check_probe(to, &envelope, &label);
        if let Probed::Rejected(reason) = probed {
            return Err(Failure::UnknownPeer(reason));
        }
        // SAFETY: not NULL, and writable as the caller promises.
        unsafe { is_new.write_unaligned((probed != Probed::Known).into()) };
        Ok(())
    })
}

/// Makes this server the only member of a new cluster, which starts with its whole log. It is the
/// last resort after a majority of the storages is lost: committed entries that this server lacks
/// are lost, and its uncommitted entries take effect. The next batch of work stores the result.
/// Pass a random `cluster_id` other than 0. The old servers are rejected from then on.
///
/// Errors: the common errors (see the top of this file), STRUCT_SIZE, MEMBERS (the node is not from
/// pontoon_make_with_identity, or its storage has no data to recover).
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

/// Like pontoon_recover, and attaches `context` to the membership change that makes this server the
/// only member. The bytes are the application's own, for instance the server's new address.
///
/// Errors: as for pontoon_recover, and NULL, TOO_LARGE.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_recover_with_context(
    node: PontoonNode,
    now_ms: u64,
    cluster_id: u64,
    context: *const u8,
    len: usize,
    step: *mut PontoonStep,
) -> PontoonStatus {
    // SAFETY: the caller's pointers are valid during this call.
    unsafe {
        input(node, now_ms, step, |node, now_ms| {
            let context = raw::slice(context, len, "context")?;
            codec::check_command(context)?;
            let recovered = node.raft.recover_with_context(now_ms, cluster_id, context.into());
            recovered.map_err(refused)
        })
    }
}
