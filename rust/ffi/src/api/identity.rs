//! Nodes that detect lost and foreign storage.

use pontoon_core::Probed;

use super::input;
use super::members::refused;
use crate::abi::*;
use crate::boundary::{with_node, with_running_node};
use crate::failure::Failure;
use crate::{codec, raw};

/// Returns the node's storage ID and cluster ID, and what it has detected about servers with lost
/// storage or from other clusters. It clears PONTOON_READY_IDENTITY. What `*identity` points to is
/// valid until the next pontoon_get_identity or pontoon_free.
///
/// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, NO_WORK (the node has
/// no identity).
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

/// Creates a probe: a request with which you can find out whether the expected server is listening
/// at an address. Pass that server's ID as `to`; it may be this node's own ID. Send the probe to
/// the address, and pass the reply to pontoon_check_probe, not to pontoon_receive.
///
/// A probe changes nothing on its receiver. Any node that uses PONTOON_PROFILE_SERVICE replies to it.
///
/// The probe is written to `buffer`, up to `len` bytes. `*needed` is set to its full length, which
/// is below 64.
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
    with_running_node(node, |node| {
        let (envelope, mut request) = (node.raft.probe(to), Vec::new());
        codec::encode_message(&envelope, &mut request)?;
        // SAFETY: the caller's pointers are valid during this call.
        unsafe { raw::write_array(&request, buffer, len, needed) }
    })
}

/// Checks the reply to a request from pontoon_probe. It succeeds if the sender has the expected ID,
/// `to`, and belongs to this node's cluster or can join it. The node is not changed.
///
/// `*is_new` is set to 1 if the sender's storage is new to the cluster. The sender then does not
/// count toward a majority until a leader has brought it up to date.
///
/// Errors: the common errors (see the top of this file), NULL, DECODE, VERSION, TOO_LARGE,
/// UNKNOWN_PEER (the check failed; pontoon_last_error says why).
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
        let envelope = codec::decode_for(node.has_identity, data)?;
        let probed = node.raft.check_probe(to, &envelope);
        if let Probed::Rejected(reason) = probed {
            return Err(Failure::UnknownPeer(reason));
        }
        // SAFETY: not NULL, and writable as the caller promises.
        unsafe { is_new.write_unaligned((probed != Probed::Known).into()) };
        Ok(())
    })
}

/// Starts a new cluster from this server's log, with this server as its only member. It is the last
/// resort after a majority of the servers have lost their storage, and it is not safe in Raft's
/// sense. Committed entries that this server lacks are lost, and its uncommitted entries become
/// committed.
///
/// Pass a random `cluster_id`. The other servers still have the old cluster's ID, so their messages
/// are rejected from then on. The recovery is durable once you have stored the next batch from
/// pontoon_work or pontoon_drain.
///
/// In the log, a recovery is a term above 1 that has only membership changes. The last of them names
/// only this server. Their number is not specified. A leader's term starts with a no-op instead.
///
/// Errors: the common errors (see the top of this file), STRUCT_SIZE, MEMBERS (the node has no
/// identity, its storage has no data to recover, or `cluster_id` is 0 or the old ID).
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

/// Like pontoon_recover, but also records `len` bytes of your own in the log, such as the server's
/// new address. Recovery appends membership changes (PONTOON_ENTRY_CHANGE) that make this server
/// the only member. The bytes at `context` are added to the last of these entries.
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
