//! What a node wants done, taken by the host (the pull form).

use super::{step_out, write_step};
use crate::abi::*;
use crate::boundary::with_node;
use crate::raw;

/// Takes the next batch of work. What it points to is valid, and does not change,
/// until pontoon_work_done or pontoon_free; all other functions may be called
/// meanwhile. If the change cannot be made durable, send none of `messages`, free the
/// node, and make it again from what is stored.
///
/// Errors: the usual, NULL, STRUCT_SIZE, NO_WORK, WORK_OUTSTANDING.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_work(node: PontoonNode, now_ms: u64, work: *mut PontoonWork) -> PontoonStatus {
    with_node(node, |node| {
        // SAFETY: the caller's pointer is valid during this call.
        let out = unsafe { raw::output(work)? };
        node.check_not_draining()?;
        out.write(node.take_work(now_ms)?);
        Ok(())
    })
}

/// Reports that batch `sequence` is durable and that its messages were sent.
///
/// Errors: the usual, STRUCT_SIZE, OUT_OF_RANGE (that batch is not outstanding),
/// WORK_OUTSTANDING (another thread is draining the node).
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_work_done(
    node: PontoonNode,
    now_ms: u64,
    sequence: u64,
    step: *mut PontoonStep,
) -> PontoonStatus {
    with_node(node, |node| {
        // SAFETY: the caller's pointer is valid during this call.
        let step = unsafe { step_out(step)? };
        node.check_not_draining()?;
        node.work_done(now_ms, sequence)?;
        write_step(step, node);
        Ok(())
    })
}

/// Makes later steps report PONTOON_READY_EARLY. A program that does not call this never
/// sees that flag.
///
/// Errors: the usual.
#[unsafe(no_mangle)]
#[must_use]
pub extern "C" fn pontoon_enable_early(node: PontoonNode) -> PontoonStatus {
    with_node(node, |node| {
        node.reports_early = true;
        Ok(())
    })
}

/// Takes the requests that a leader would otherwise hold until the outstanding batch is
/// done: new entries, the commit index, heartbeats, read confirmations and snapshots. They
/// may leave before that batch is durable (Raft thesis, section 10.2.1). The leader still
/// counts itself only for durable entries, and the next batch writes the entries that were
/// sent this way. Calling this is optional. Stop calling it when a write hangs: the
/// heartbeats would keep a leader in place that can apply nothing.
///
/// What `*early` points to is valid until the next pontoon_early or pontoon_free. The
/// outstanding batch is not changed, so another thread may be writing it.
///
/// Errors: the usual, NULL, STRUCT_SIZE, NO_WORK (nothing is due, no batch is outstanding,
/// or this server is not the leader).
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_early(
    node: PontoonNode,
    now_ms: u64,
    early: *mut PontoonEarly,
    step: *mut PontoonStep,
) -> PontoonStatus {
    with_node(node, |node| {
        // SAFETY: the caller's pointers are valid during this call.
        let (out, step) = unsafe { (raw::output(early)?, step_out(step)?) };
        out.write(node.take_early(now_ms)?);
        write_step(step, node);
        Ok(())
    })
}

/// Takes the next thing to apply: a snapshot, or at least one entry. Further entries are included
/// while the total is at most `max_bytes`, with 32 added for each entry. A node returns every
/// committed entry once, in order, starting after the snapshot that was passed to pontoon_make.
/// What `*apply` points to is valid until the next pontoon_apply, pontoon_drain with an apply
/// callback, or pontoon_free.
///
/// Errors: the usual, NULL, STRUCT_SIZE, NO_WORK, WORK_OUTSTANDING (another thread is
/// draining the node, with an apply callback).
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_apply(node: PontoonNode, max_bytes: usize, apply: *mut PontoonApply) -> PontoonStatus {
    with_node(node, |node| {
        // SAFETY: the caller's pointer is valid during this call.
        let out = unsafe { raw::output(apply)? };
        node.check_not_applying()?;
        out.write(node.next_apply(max_bytes)?);
        Ok(())
    })
}
