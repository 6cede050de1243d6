//! What happens to a node: commands, messages, time, snapshots.

use pontoon_core::{Bytes, Message, ReceiveError, SnapshotError};

use super::{input, started_out, step_out, write_started, write_step};
use crate::abi::*;
use crate::boundary::with_running_node;
use crate::codec;
use crate::failure::{Failure, check_size};
use crate::raw;
use crate::stored::read_snapshot;

/// Advances the node's clock. Call it when PontoonStep.deadline_ms is reached. An earlier call is
/// harmless. A late call may postpone an election, and then only sets a new deadline.
///
/// Errors: the common errors (see the top of this file), STRUCT_SIZE.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_tick(node: PontoonNode, now_ms: u64, step: *mut PontoonStep) -> PontoonStatus {
    // SAFETY: the caller's pointer is valid during this call.
    unsafe {
        input(node, now_ms, step, |node, now_ms| {
            node.raft.tick(now_ms);
            Ok(())
        })
    }
}

/// Passes the node a message from another server. `data` and `len` are the sender's
/// PontoonMessage.data.
///
/// If the message is a request, pontoon_work or pontoon_early later returns its one reply. Pass any ID as
/// `ticket`: the reply will carry the same ID, so that you can match it to the request. If the
/// message is a reply, `ticket` is ignored.
///
/// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, TOO_LARGE, VERSION,
/// DECODE, UNKNOWN_PEER, SNAPSHOT, CONFIG (PontoonConfig.voters is empty, although the cluster began
/// with such a list: the node takes no entries). Treat a rejected message as lost.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_receive(
    node: PontoonNode,
    now_ms: u64,
    ticket: u64,
    data: *const u8,
    len: usize,
    step: *mut PontoonStep,
) -> PontoonStatus {
    with_running_node(node, |node| {
        // SAFETY: the caller's pointers are valid during this call.
        let step = unsafe { step_out(step)? };
        // SAFETY: as above.
        let data = unsafe { raw::slice(data, len, "data")? };
        let envelope = codec::decode_for(node.has_identity, data)?;
        let needs_snapshot = node.carries_snapshots && node.raft.needs_snapshot(&envelope.message);
        if needs_snapshot && node.raft.accepts_label(&envelope) {
            return Err(Failure::Snapshot);
        }
        let now_ms = node.clock(now_ms);
        node.raft.receive(now_ms, ticket, envelope).map_err(refused)?;
        write_step(step, node);
        Ok(())
    })
}

/// Like pontoon_receive, for an InstallSnapshot message that has only a reference to its snapshot
/// (see PontoonConfig.snapshots_by_reference). Fetch the snapshot first, and then call this
/// function.
///
/// Normally, pass NULL as `snapshot`. If you fetched a different snapshot than the message refers
/// to, for example because the leader has taken a newer one since, describe it in `*snapshot`.
///
/// Errors: as for pontoon_receive.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_receive_snapshot(
    node: PontoonNode,
    now_ms: u64,
    ticket: u64,
    data: *const u8,
    len: usize,
    snapshot: *const PontoonSnapshot,
    step: *mut PontoonStep,
) -> PontoonStatus {
    with_running_node(node, |node| {
        // SAFETY: the caller's pointers are valid during this call.
        let step = unsafe { step_out(step)? };
        // SAFETY: as above.
        let data = unsafe { raw::slice(data, len, "data")? };
        let mut envelope = codec::decode_for(node.has_identity, data)?;
        let Message::InstallSnapshot(m) = &mut envelope.message else {
            return Err(Failure::Decode("the message has no snapshot".into()));
        };
        if !snapshot.is_null() {
            // SAFETY: as above.
            let given = unsafe { snapshot.read_unaligned() };
            check_snapshot_size(node.carries_snapshots, given.data.len)?;
            // SAFETY: as above.
            let given = unsafe { read_snapshot(&given)? };
            let given = given.ok_or_else(|| Failure::Decode("the snapshot's index is 0".into()))?;
            (m.last_included_index, m.last_included_term) = (given.index, given.term);
            (m.members, m.data) = (given.members, given.data);
        }
        let now_ms = node.clock(now_ms);
        node.raft.receive(now_ms, ticket, envelope).map_err(refused)?;
        write_step(step, node);
        Ok(())
    })
}

fn refused(error: ReceiveError) -> Failure {
    let text = error.to_string();
    match error {
        ReceiveError::WrongReceiver { .. } | ReceiveError::UnknownSender { .. } => Failure::UnknownPeer(text),
        ReceiveError::Malformed(_) => Failure::Decode(text),
        ReceiveError::NoVoters => Failure::Config(text),
    }
}

/// Proposes a command: the leader appends it to its log and starts to replicate it. The command may
/// be empty. Its log position is written to `*started`, unless that pointer is NULL.
///
/// Success does not guarantee a commit. Treat the command as committed only after pontoon_apply has
/// returned it.
///
/// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, TOO_LARGE, NOT_LEADER.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_start(
    node: PontoonNode,
    now_ms: u64,
    command: *const u8,
    len: usize,
    started: *mut PontoonStarted,
    step: *mut PontoonStep,
) -> PontoonStatus {
    with_running_node(node, |node| {
        // SAFETY: the caller's pointers are valid during this call.
        let (out, step) = unsafe { (started_out(started)?, step_out(step)?) };
        // SAFETY: as above.
        let command = unsafe { raw::slice(command, len, "command")? };
        codec::check_command(command)?;
        let now_ms = node.clock(now_ms);
        let proposal = node
            .raft
            .propose(now_ms, Bytes::from(command))
            .map_err(|not_leader| Failure::NotLeader {
                leader: not_leader.leader,
            })?;
        write_started(out, proposal);
        write_step(step, node);
        Ok(())
    })
}

/// Gives the node a snapshot of the state machine, so that it can discard the log up to `index`.
/// `data` is the serialized state after applying exactly the entries up to `index`.
///
/// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE, TOO_LARGE (the limit is
/// 1.5 GiB, or PONTOON_COMMAND_BYTES_MAX with PontoonConfig.snapshots_by_reference), OUT_OF_RANGE
/// (the entry at `index` is in the previous snapshot, or pontoon_apply has not returned it yet),
/// CONFIG (PontoonConfig.voters is empty, although the cluster began with such a list).
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_snapshot(
    node: PontoonNode,
    now_ms: u64,
    index: u64,
    data: *const u8,
    len: usize,
    step: *mut PontoonStep,
) -> PontoonStatus {
    with_running_node(node, |node| {
        // SAFETY: the caller's pointers are valid during this call.
        let step = unsafe { step_out(step)? };
        // SAFETY: as above.
        let data = unsafe { raw::slice(data, len, "data")? };
        check_snapshot_size(node.carries_snapshots, len)?;
        let now_ms = node.clock(now_ms);
        node.raft
            .snapshot(now_ms, index, Bytes::from(data))
            .map_err(|error| match error {
                SnapshotError::OutOfRange { .. } => Failure::OutOfRange(error.to_string()),
                SnapshotError::NoVoters => Failure::Config(error.to_string()),
                SnapshotError::TooLarge { bytes, max_bytes } => Failure::TooLarge {
                    what: "the snapshot",
                    len: bytes as usize,
                    max: max_bytes as usize,
                },
            })?;
        write_step(step, node);
        Ok(())
    })
}

/// Rejects a snapshot that the core would reject, before it is copied.
fn check_snapshot_size(is_by_reference: bool, len: usize) -> Result<(), Failure> {
    check_size("the snapshot", len, crate::config::snapshot_bytes_max(is_by_reference))
}
