//! Proposing membership changes.

use pontoon_core::{Change, Proposal, Refused};

use super::members::{check_service, refused};
use super::{started_out, step_out, write_started, write_step};
use crate::abi::*;
use crate::boundary::with_running_node;
use crate::node::Node;
use crate::raw;
use crate::stored::read_change;

/// Proposes a membership change on the leader. `change` points to `len` bytes in the format that is
/// described at PONTOON_ENTRY_CHANGE. The change takes effect on each server when pontoon_apply or
/// pontoon_drain returns it. The function requires PONTOON_PROFILE_SERVICE.
///
/// Set `only_caught_up` to 1 to avoid adding a voter that would delay commits. The call then fails
/// unless each new voter is already a learner (a non-voting member) that keeps up with the log.
/// With identities, the call also fails with BUSY if a new voter has never replied to the cluster, or if half
/// or more of the resulting voters are down (no reply for an election timeout), have not replied to this leader,
/// or are still catching up after they started empty.
/// Add the new servers as learners, and retry when they and the existing voters have caught up.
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
    // SAFETY: the caller's pointers are valid during this call.
    unsafe {
        start_change(node, change, len, started, step, |node, change| {
            let now_ms = node.clock(now_ms);
            node.raft.propose_change(now_ms, change, only_caught_up != 0)
        })
    }
}

/// Like pontoon_start_change, but voters that are down count too. If half or more of the resulting
/// voters are down, the cluster commits nothing until enough of them return.
///
/// Without `only_caught_up`, it also accepts a new voter that has never replied. The loss of that
/// server's storage can then go unnoticed, and cost acknowledged writes.
///
/// Errors: as for pontoon_start_change.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_force_change(
    node: PontoonNode,
    now_ms: u64,
    change: *const u8,
    len: usize,
    only_caught_up: u32,
    started: *mut PontoonStarted,
    step: *mut PontoonStep,
) -> PontoonStatus {
    // SAFETY: the caller's pointers are valid during this call.
    unsafe {
        start_change(node, change, len, started, step, |node, change| {
            let now_ms = node.clock(now_ms);
            node.raft.force_change(now_ms, change, only_caught_up != 0)
        })
    }
}

/// # Safety
/// The pointers are valid, as the header's first page demands.
unsafe fn start_change(
    node: PontoonNode,
    change: *const u8,
    len: usize,
    started: *mut PontoonStarted,
    step: *mut PontoonStep,
    propose: impl FnOnce(&mut Node, Change) -> Result<Proposal, Refused>,
) -> PontoonStatus {
    with_running_node(node, |node| {
        // SAFETY: the caller's pointers are valid during this call.
        let (out, step) = unsafe { (started_out(started)?, step_out(step)?) };
        // SAFETY: as above.
        let change = read_change(unsafe { raw::slice(change, len, "change")? })?;
        check_service(node)?;
        write_started(out, propose(node, change).map_err(refused)?);
        write_step(step, node);
        Ok(())
    })
}
