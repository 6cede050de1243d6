//! Functions for those who want to know why, and for what only saves time.

use libc::c_char;
use pontoon_core::Message;

use super::{step_out, write_step};
use crate::abi::*;
use crate::boundary::{self, with_node, with_running_node};
use crate::codec;
use crate::describe::{describe, describe_identity};
use crate::failure::Failure;
use crate::raw;

/// Reports that the request with ID `ticket` to server `to`, or its reply, was lost, so that the
/// node need not wait for its own timeout. It is not needed for correctness.
///
/// Errors: the common errors (see the top of this file), STRUCT_SIZE, UNKNOWN_PEER.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_undelivered(
    node: PontoonNode,
    now_ms: u64,
    to: u64,
    ticket: u64,
    step: *mut PontoonStep,
) -> PontoonStatus {
    with_running_node(node, |node| {
        // SAFETY: the caller's pointer is valid during this call.
        let step = unsafe { step_out(step)? };
        node.check_peer(to)?;
        let now_ms = node.clock(now_ms);
        node.raft.undelivered(now_ms, to, ticket);
        write_step(step, node);
        Ok(())
    })
}

/// Takes the events that the node has recorded since the last call, if PontoonConfig.trace_events
/// is not 0. An empty list is not an error. What `*events` points to is valid until the next
/// pontoon_events or pontoon_free.
///
/// Errors: the common errors (see the top of this file), NULL, STRUCT_SIZE.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_events(node: PontoonNode, events: *mut PontoonEvents) -> PontoonStatus {
    with_node(node, |node| {
        // SAFETY: the caller's pointer is valid during this call.
        let out = unsafe { raw::output(events)? };
        out.write(node.events.take(&mut node.raft));
        Ok(())
    })
}

/// Writes the error message of the last failed call on this node, in any thread. NO_WORK does not
/// count as a failure. At most `buffer_len` bytes are written to `buffer`, including the final NUL,
/// and a longer message is truncated. Unless `needed` is NULL, `*needed` is set to the required
/// buffer_len: to query it, pass NULL and 0. May be called from a callback.
///
/// Errors: BAD_HANDLE, NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn pontoon_last_error(
    node: PontoonNode,
    buffer: *mut c_char,
    buffer_len: usize,
    needed: *mut usize,
) -> PontoonStatus {
    boundary::with_cell(node, |cell| {
        if buffer.is_null() && buffer_len > 0 {
            return Err(Failure::Null("buffer"));
        }
        let text = cell.last_error();
        // SAFETY: NULL, or `buffer_len` bytes are writable.
        unsafe { write_text(&text, buffer, buffer_len) };
        if !needed.is_null() {
            // SAFETY: not NULL, and writable as the caller promises.
            unsafe { needed.write_unaligned(text.len() + 1) };
        }
        Ok(())
    })
}

/// Decodes the `len` bytes of any PontoonMessage into `*info`. It is for programs that observe the
/// network.
///
/// It also accepts the data of a stored entry that holds an identity (see pontoon_make).
/// `info->from` is then the server that the storage belongs to, and the other fields are 0.
///
/// Errors: NULL, STRUCT_SIZE, TOO_LARGE, VERSION, DECODE.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_describe(data: *const u8, len: usize, info: *mut PontoonMessageInfo) -> PontoonStatus {
    boundary::status(boundary::caught(|| {
        // SAFETY: the caller's pointers are valid during this call.
        let out = unsafe { raw::output(info)? };
        // SAFETY: as above.
        let data = unsafe { raw::slice(data, len, "data")? };
        out.write(match codec::decode_message(data) {
            Ok(envelope) => describe(&envelope),
            Err(failure @ Failure::TooLarge { .. }) => return Err(failure), // without reading the bytes
            Err(failure) => describe_identity(data).ok_or(failure)?,
        });
        Ok(())
    }))
}

/// Tells a follower's program which snapshot to fetch, if PontoonConfig.snapshots_by_reference is
/// set. `data` is an InstallSnapshot message. The function copies the snapshot's reference from it
/// to `buffer`. The reference is what the leader passed to pontoon_snapshot, such as a file name.
///
/// At most `buffer_len` bytes are written, and `*needed` is set to the full length. To query only
/// the length, pass NULL and 0.
///
/// Errors: NULL, TOO_LARGE, VERSION, DECODE (also if the message has no snapshot).
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_snapshot_reference(
    data: *const u8,
    len: usize,
    buffer: *mut u8,
    buffer_len: usize,
    needed: *mut usize,
) -> PontoonStatus {
    boundary::status(boundary::caught(|| {
        // SAFETY: the caller's pointers are valid during this call.
        let data = unsafe { raw::slice(data, len, "data")? };
        let Message::InstallSnapshot(m) = codec::decode_message(data)?.message else {
            return Err(Failure::Decode("the message has no snapshot".into()));
        };
        // SAFETY: as above.
        unsafe { raw::write_array(&m.data, buffer, buffer_len, needed) }
    }))
}

/// Like pontoon_snapshot_reference, but copies the snapshot's encoded membership, which is empty in
/// the lab profile. A program needs it for PontoonSnapshot.members, if it finishes a download after
/// the leader has changed and passes that snapshot with the new leader's message.
///
/// Errors: as for pontoon_snapshot_reference.
#[unsafe(no_mangle)]
#[must_use]
pub unsafe extern "C" fn pontoon_snapshot_members(
    data: *const u8,
    len: usize,
    buffer: *mut u8,
    buffer_len: usize,
    needed: *mut usize,
) -> PontoonStatus {
    boundary::status(boundary::caught(|| {
        // SAFETY: the caller's pointers are valid during this call.
        let data = unsafe { raw::slice(data, len, "data")? };
        let Message::InstallSnapshot(m) = codec::decode_message(data)?.message else {
            return Err(Failure::Decode("the message has no snapshot".into()));
        };
        let members = m.members.map_or_else(Vec::new, |members| members.to_bytes());
        // SAFETY: as above.
        unsafe { raw::write_array(&members, buffer, buffer_len, needed) }
    }))
}

/// Returns a short description of a status, as a static string. It accepts any number.
///
/// For PONTOON_TEXT_RELEASE it returns the library's release, such as "0.5.0".
#[unsafe(no_mangle)]
pub extern "C" fn pontoon_status_text(status: i32) -> *const c_char {
    let text = match status {
        0 => c"ok",
        1 => c"a pointer is NULL",
        2 => c"no such node or store",
        3 => c"the node was killed",
        4 => c"called from a callback",
        5 => c"an invariant was violated, the node is unusable",
        6 => c"the configuration is invalid",
        7 => c"the bytes are corrupt or in another format",
        8 => c"the bytes were written by a later version of Pontoon, or are corrupt or not Pontoon's",
        9 => c"longer than the limit",
        10 => c"this server is not the leader",
        11 => c"no such server in this cluster",
        12 => c"out of range",
        13 => c"nothing to do",
        14 => c"the last batch of work is not done",
        15 => c"stable storage or a callback failed, the node is unusable",
        16 => c"struct_size is not known",
        17 => c"not possible yet",
        18 => c"the membership does not allow it",
        19 => c"the message refers to a snapshot that must be fetched first",
        20 => c"a file of the store was truncated",
        PONTOON_TEXT_RELEASE => return concat!(env!("CARGO_PKG_VERSION"), "\0").as_ptr().cast(),
        _ => c"unknown status",
    };
    text.as_ptr()
}

/// Returns the library's PONTOON_ABI_VERSION, which must equal the header's.
#[unsafe(no_mangle)]
pub extern "C" fn pontoon_abi_version() -> u32 {
    PONTOON_ABI_VERSION
}

/// The status of a result, whose sentence is written to `error` if it is a failure.
///
/// # Safety
/// As for [`write_text`].
pub(super) unsafe fn told(result: Result<(), Failure>, error: *mut c_char, error_len: usize) -> PontoonStatus {
    if let Err(failure) = &result {
        // SAFETY: as promised by the caller.
        unsafe { write_text(&failure.to_string(), error, error_len) };
    }
    boundary::status(result)
}

/// Writes text with a final NUL, cut at a character if it does not fit.
///
/// # Safety
/// `buffer` is NULL or `len` bytes there are writable.
pub(super) unsafe fn write_text(text: &str, buffer: *mut c_char, len: usize) {
    if buffer.is_null() || len == 0 {
        return;
    }
    let mut end = text.len().min(len - 1);
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    // SAFETY: `end + 1 <= len` bytes are writable, and they are the caller's, so
    // they do not overlap the text.
    unsafe {
        buffer.cast::<u8>().copy_from_nonoverlapping(text.as_ptr(), end);
        buffer.add(end).write(0);
    }
}
