//! Who belongs to the cluster, who leads it, and reads.

use pontoon_core::{Delivery, PeerMode, Refused};

use super::{input, started_out, step_out, write_started, write_step};
use crate::abi::*;
use crate::boundary::with_node;
use crate::failure::Failure;
use crate::node::Node;
use crate::raw;
use crate::stored::{read_change, read_members};

/// Proposes a membership change on the leader: `len` bytes in the format that PONTOON_ENTRY_CHANGE
/// describes. The change takes effect on each server when its program calls pontoon_apply_change.
/// With `only_caught_up`, servers that become voters must be learners that have caught up with the
/// log. It requires PONTOON_PROFILE_SERVICE.
///
/// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, TOO_LARGE, DECODE,
/// NOT_LEADER, BUSY (retry later), MEMBERS (the change is invalid).
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_start_change(
    node: PontoonNode,
    now_ms: u64,
    change: *const u8,
    len: usize,
    only_caught_up: u32,
    started: *mut PontoonStarted,
    step: *mut PontoonStep,
) -> PontoonStatus {
    with_node(node, |node| {
        // SAFETY: the caller's pointers are valid during this call.
        let (out, step) = unsafe { (started_out(started)?, step_out(step)?) };
        // SAFETY: as above.
        let change = read_change(unsafe { raw::slice(change, len, "change")? })?;
        crate::codec::check_command(&change.context)?;
        check_service(node)?;
        let now_ms = node.clock(now_ms);
        let proposal = node.raft.propose_change(now_ms, change, only_caught_up != 0);
        write_started(out, proposal.map_err(refused)?);
        write_step(step, node);
        Ok(())
    })
}

/// A lab's servers would forget a change with the next snapshot, and refuse a transfer.
fn check_service(node: &Node) -> Result<(), Failure> {
    match node.voters {
        Some(_) => Err(Failure::Members("only the service profile has changes and transfers")),
        None => Ok(()),
    }
}

pub(super) fn refused(refused: Refused) -> Failure {
    match refused {
        Refused::NotLeader(not_leader) => Failure::NotLeader {
            leader: not_leader.leader,
        },
        Refused::Busy(_) | Refused::Behind { .. } => Failure::Busy(refused.to_string()),
        Refused::Invalid(text) => Failure::Members(text),
    }
}

/// Reports that the service has applied the PONTOON_ENTRY_CHANGE entry that pontoon_apply returned
/// last. The change takes effect unless `accepted` is 0, and all servers must make the same
/// decision. pontoon_apply returns nothing more until this call. pontoon_drain makes the call
/// itself, and accepts every change.
///
/// Errors: the common errors (see the top of this file), STRUCT_SIZE, OUT_OF_RANGE (there is no
/// such entry; perhaps a snapshot took its place).
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_apply_change(
    node: PontoonNode,
    now_ms: u64,
    accepted: u32,
    step: *mut PontoonStep,
) -> PontoonStatus {
    with_node(node, |node| {
        // SAFETY: the caller's pointer is valid during this call.
        let step = unsafe { step_out(step)? };
        node.check_not_applying()?;
        let now_ms = node.clock(now_ms);
        if node.raft.apply_change(now_ms, accepted != 0).is_none() {
            return Err(Failure::OutOfRange(
                "no membership change is waiting to be applied".into(),
            ));
        }
        write_step(step, node);
        Ok(())
    })
}

/// Writes the current membership to `buffer`, encoded like PontoonSnapshot.members. At most
/// `buffer_len` bytes are written, and `*needed` is set to the full length. To query only the
/// length, pass NULL and 0.
///
/// Errors: the common errors (see the top of this file), NULL.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_get_members(
    node: PontoonNode,
    buffer: *mut u8,
    buffer_len: usize,
    needed: *mut usize,
) -> PontoonStatus {
    with_node(node, |node| {
        let bytes = node.raft.members().to_bytes();
        // SAFETY: the caller's pointers are valid during this call.
        unsafe { raw::write_array(&bytes, buffer, buffer_len, needed) }
    })
}

/// Writes the leader's view of every other server, in order of ID: at most `peers_len` structs.
/// `*needed` is set to the number of those servers, or to 0 if this server is not the leader.
///
/// Errors: the common errors (see the top of this file), NULL.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_get_peers(
    node: PontoonNode,
    peers: *mut PontoonPeer,
    peers_len: usize,
    needed: *mut usize,
) -> PontoonStatus {
    with_node(node, |node| {
        let peer = |peer: pontoon_core::PeerStatus| PontoonPeer {
            id: peer.id,
            match_index: peer.match_index,
            next_index: peer.next_index,
            mode: match peer.mode {
                PeerMode::Probe => PONTOON_PEER_PROBE,
                PeerMode::Replicate => PONTOON_PEER_REPLICATE,
                PeerMode::Snapshot => PONTOON_PEER_SNAPSHOT,
            },
            is_active: peer.is_active.into(),
            is_caught_up: peer.is_caught_up.into(),
            reserved: 0,
        };
        let all: Vec<PontoonPeer> = node.raft.peers().into_iter().map(peer).collect();
        // SAFETY: the caller's pointers are valid during this call.
        unsafe { raw::write_array(&all, peers, peers_len, needed) }
    })
}

/// Transfers leadership to server `to`, another voter, as soon as it has the whole log. Until then,
/// and for at most one election timeout, the leader accepts no commands. It requires
/// PONTOON_PROFILE_SERVICE.
///
/// Errors: the common errors (see the top of this file), STRUCT_SIZE, NOT_LEADER, MEMBERS (`to` is
/// not another voter).
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_transfer(
    node: PontoonNode,
    now_ms: u64,
    to: u64,
    step: *mut PontoonStep,
) -> PontoonStatus {
    // SAFETY: the caller's pointer is valid during this call.
    unsafe {
        input(node, now_ms, step, |node, now_ms| {
            check_service(node)?;
            node.raft.transfer(now_ms, to).map_err(refused)
        })
    }
}

/// Makes a follower forget its leader, so that it can grant votes without waiting for the election
/// timeout. Call it when you know that the leader is down. It has no effect if
/// PontoonConfig.read_lease is set.
///
/// Errors: the common errors (see the top of this file), STRUCT_SIZE.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_forget_leader(
    node: PontoonNode,
    now_ms: u64,
    step: *mut PontoonStep,
) -> PontoonStatus {
    // SAFETY: the caller's pointer is valid during this call.
    unsafe {
        input(node, now_ms, step, |node, now_ms| {
            node.raft.forget_leader(now_ms);
            Ok(())
        })
    }
}

/// Starts a linearizable read, on any server. pontoon_reads later returns the index up to which the
/// log must be applied before the read is served. If no result arrives within an election timeout,
/// retry with a new ID. `read` is an ID that this server has never used, even before a restart,
/// such as the time in nanoseconds. With PONTOON_PROFILE_LAB, a read on a new leader may have to
/// wait for the next command, because that leader appends no no-op entry.
///
/// Errors: the common errors (see the top of this file), STRUCT_SIZE.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_read(
    node: PontoonNode,
    now_ms: u64,
    read: u64,
    step: *mut PontoonStep,
) -> PontoonStatus {
    // SAFETY: the caller's pointer is valid during this call.
    unsafe {
        input(node, now_ms, step, |node, now_ms| {
            node.raft.read(now_ms, read);
            Ok(())
        })
    }
}

/// Takes the results of pontoon_read since the last call. What `*reads` points to is valid until
/// the next pontoon_reads or pontoon_free.
///
/// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_reads(node: PontoonNode, reads: *mut PontoonReads) -> PontoonStatus {
    with_node(node, |node| {
        // SAFETY: the caller's pointer is valid during this call.
        let out = unsafe { raw::output(reads)? };
        let answer = |state: pontoon_core::ReadState| PontoonRead {
            read: state.read,
            index: state.index.unwrap_or(0),
            has_index: state.index.is_some().into(),
            reserved: 0,
        };
        node.reads.clear();
        node.reads.extend(node.raft.take_reads().into_iter().map(answer));
        out.write(PontoonReads {
            struct_size: 0,
            reads: raw::start(&node.reads),
            reads_len: node.reads.len(),
        });
        Ok(())
    })
}

/// Reports to the leader that the program has transferred a snapshot to server `to`. If the
/// transfer failed, call pontoon_undelivered instead. Until one of these calls, that server gets
/// only heartbeats. Only with PontoonConfig.snapshots_by_reference.
///
/// Errors: the common errors (see the top of this file), STRUCT_SIZE.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_snapshot_sent(
    node: PontoonNode,
    now_ms: u64,
    to: u64,
    step: *mut PontoonStep,
) -> PontoonStatus {
    // SAFETY: the caller's pointer is valid during this call.
    unsafe {
        input(node, now_ms, step, |node, now_ms| {
            node.raft.snapshot_sent(now_ms, to);
            Ok(())
        })
    }
}

/// Makes log compaction keep the newest `bytes` of the compacted entries in memory, counting 32
/// bytes of overhead per entry. A follower that is only slightly behind then gets entries instead
/// of the snapshot. The default is 0, and a change applies from the next snapshot. These entries
/// are lost in a restart, and when a leader's snapshot is installed.
///
/// Errors: the common errors (see the top of this file).
#[unsafe(no_mangle)]
#[must_use]
pub extern "C" fn pontoon_set_log_tail(node: PontoonNode, bytes: usize) -> PontoonStatus {
    with_node(node, |node| {
        node.raft.set_log_tail_bytes(bytes);
        Ok(())
    })
}

/// Limits the bytes of entries in flight to each follower, counting 32 bytes of overhead per entry.
/// The leader pauses once `bytes` is reached, so the last message may exceed the limit. The default
/// is 16 MiB, and 0 means no limit.
///
/// Errors: the common errors (see the top of this file).
#[unsafe(no_mangle)]
#[must_use]
pub extern "C" fn pontoon_set_max_inflight_bytes(node: PontoonNode, bytes: usize) -> PontoonStatus {
    with_node(node, |node| {
        node.raft.set_max_inflight_bytes(bytes);
        Ok(())
    })
}

/// Declares what the program's transport guarantees, so that a leader can tell lost data from slow
/// data. The default is PONTOON_DELIVERY_BEST_EFFORT. A wrong declaration costs time or bandwidth,
/// and never safety.
///
/// Errors: the common errors (see the top of this file), CONFIG (`delivery` is not a
/// PONTOON_DELIVERY constant).
#[unsafe(no_mangle)]
#[must_use]
pub extern "C" fn pontoon_set_delivery(node: PontoonNode, delivery: u32) -> PontoonStatus {
    with_node(node, |node| {
        node.raft.set_delivery(match delivery {
            PONTOON_DELIVERY_BEST_EFFORT => Delivery::BestEffort,
            PONTOON_DELIVERY_ORDERED => Delivery::Ordered,
            PONTOON_DELIVERY_REPORTED => Delivery::Reported,
            other => {
                let text = format!("delivery is {other}: use a PONTOON_DELIVERY constant");
                return Err(Failure::Config(text));
            }
        });
        Ok(())
    })
}

/// Replaces the membership in effect, without a log entry: `len` bytes in the form of
/// PontoonSnapshot.members. This is for a program that keeps the membership itself, as programs
/// written for etcd's Raft do. Nothing is stored, and the program is responsible for safety: all
/// servers must go through the same memberships. It requires PONTOON_PROFILE_SERVICE, and fails on
/// a node from pontoon_make_with_identity.
///
/// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, DECODE, MEMBERS.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_set_members(
    node: PontoonNode,
    now_ms: u64,
    members: *const u8,
    len: usize,
    step: *mut PontoonStep,
) -> PontoonStatus {
    // SAFETY: the caller's pointers are valid during this call.
    unsafe {
        input(node, now_ms, step, |node, now_ms| {
            let members = read_members(raw::slice(members, len, "members")?)?;
            node.raft
                .set_members(now_ms, *members.unwrap_or_default())
                .map_err(refused)
        })
    }
}
