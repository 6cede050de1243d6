//! Looking at a node, and ending it.

use crate::abi::*;
use crate::boundary::{self, with_cell};
use crate::cell::{Allow, Cell};
use crate::failure::Failure;
use crate::raw;

/// Writes the node's term, role, leader and log positions to `*state`. It also works on a killed
/// node.
///
/// Errors: BAD_HANDLE, REENTRY, PANIC, STORAGE, NULL, STRUCT_SIZE.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_get_state(node: PontoonNode, state: *mut PontoonState) -> PontoonStatus {
    with_cell(node, |cell| {
        cell.enter(Allow::Killed, |node| {
            // SAFETY: the caller's pointer is valid during this call.
            let out = unsafe { raw::output(state)? };
            out.write(node.state());
            Ok(())
        })
    })
}

/// Stops a node. Every later call fails with KILLED, except pontoon_get_state, pontoon_last_error,
/// pontoon_kill and pontoon_free. Calls in other threads finish, and a pontoon_drain returns after
/// its current callback. pontoon_kill never waits and frees nothing. It may be called repeatedly,
/// and from a callback.
///
/// Errors: BAD_HANDLE.
#[unsafe(no_mangle)]
pub extern "C" fn pontoon_kill(node: PontoonNode) -> PontoonStatus {
    with_cell(node, |cell| {
        cell.kill();
        Ok(())
    })
}

/// Frees a node and all memory that its outputs point to. It waits until the node's calls in other
/// threads have returned. In a callback of any node it fails with REENTRY.
///
/// Errors: BAD_HANDLE, REENTRY.
#[unsafe(no_mangle)]
pub extern "C" fn pontoon_free(node: PontoonNode) -> PontoonStatus {
    with_cell(node, |cell| {
        if !Cell::may_wait() {
            return Err(Failure::Reentry);
        }
        // Before the handle loses its meaning: a drain must not go on then.
        cell.kill();
        boundary::remove(node)?.close();
        Ok(())
    })
}
