//! Passes oversized inputs to the calls on a node. Each must fail before it copies them.

use std::ptr::{null, null_mut};

use pontoon_core::{Envelope, InstallSnapshot, Label, Membership, Message};

use crate::abi::{PontoonStatus::*, *};
use crate::api::*;
use crate::testing::allocated;
use crate::{codec, raw};

/// One byte more than a command, a change's context or a snapshot's reference may have.
const TOO_MANY: usize = PONTOON_COMMAND_BYTES_MAX + 1;

/// The mode and the number of steps, which precede the context of a change without steps.
const CHANGE_HEAD_BYTES: usize = 5;

fn zeroed<T>() -> T {
    // SAFETY: all zeros is a valid value of the ABI's structs.
    unsafe { std::mem::zeroed() }
}

fn empty_storage() -> PontoonStored {
    PontoonStored {
        struct_size: size_of::<PontoonStored>(),
        is_loaded: 1,
        ..zeroed()
    }
}

/// Makes server 1, whose snapshots are references, so that their limit is low.
fn make(stored: &PontoonStored) -> (PontoonStatus, PontoonNode) {
    let (voters, mut node) = ([1], 0);
    let config = PontoonConfig {
        struct_size: size_of::<PontoonConfig>(),
        id: 1,
        voters: voters.as_ptr(),
        voters_len: 1,
        profile: PONTOON_PROFILE_SERVICE,
        snapshots_by_reference: 1,
        without_identity: 1,
        ..zeroed()
    };
    // SAFETY: all pointers lead to live memory of the stated lengths.
    let status = unsafe { pontoon_make(&config, stored, 0, &mut node, null_mut(), 0) };
    (status, node)
}

#[track_caller]
fn assert_uncopied(expected: PontoonStatus, call: impl FnOnce() -> PontoonStatus) {
    let (cost, status) = allocated(call);
    assert_eq!(status, expected);
    assert!(cost < 1 << 16, "{cost} bytes allocated");
}

fn entry(index: u64, kind: u32, data: &[u8]) -> PontoonEntry {
    PontoonEntry {
        index,
        term: 1,
        kind,
        reserved: 0,
        data: raw::view(data),
    }
}

fn with_log(entries: &[PontoonEntry]) -> PontoonStored {
    PontoonStored {
        term: 1,
        entries_from: 1,
        entries: entries.as_ptr(),
        entries_len: entries.len(),
        ..empty_storage()
    }
}

/// One snapshot whose data is too long, and one whose membership is.
fn oversized_snapshots(zeros: &[u8]) -> [PontoonSnapshot; 2] {
    let snapshot = |data: &[u8], members: &[u8]| PontoonSnapshot {
        index: 5,
        term: 1,
        data: raw::view(data),
        members: raw::view(members),
    };
    let members = &zeros[..zeros.len() - (zeros.len() - 1) % 9];
    [snapshot(zeros, &[]), snapshot(&[], members)]
}

#[test]
fn make_checks_sizes_before_it_copies() {
    let zeros = vec![0; TOO_MANY + 9];
    for snapshot in oversized_snapshots(&zeros) {
        let stored = PontoonStored {
            snapshot,
            ..empty_storage()
        };
        assert_uncopied(PontoonErrTooLarge, || make(&stored).0);
    }
    let whole = PontoonStored {
        whole_state: raw::view(b"state"),
        whole_snapshot: raw::view(&zeros),
        ..empty_storage()
    };
    assert_uncopied(PontoonErrTooLarge, || make(&whole).0);
    for kind in [PONTOON_ENTRY_COMMAND, PONTOON_ENTRY_CHANGE] {
        assert_uncopied(PontoonErrTooLarge, || make(&with_log(&[entry(1, kind, &zeros)])).0);
    }
}

#[test]
fn inputs_are_checked_before_they_are_copied() {
    let zeros = vec![0; PONTOON_MESSAGE_BYTES_MAX + 1];
    let (data, (_, node)) = (zeros.as_ptr(), make(&empty_storage()));
    let change_bytes = CHANGE_HEAD_BYTES + TOO_MANY;
    // SAFETY: all pointers lead to live memory of the stated lengths.
    let calls: [&dyn Fn() -> PontoonStatus; 8] = unsafe {
        [
            &|| pontoon_start(node, 0, data, TOO_MANY, null_mut(), null_mut()),
            &|| pontoon_start_change(node, 0, data, change_bytes, 0, null_mut(), null_mut()),
            &|| pontoon_snapshot(node, 0, 1, data, TOO_MANY, null_mut()),
            &|| pontoon_set_members(node, 0, data, TOO_MANY, null_mut()),
            &|| pontoon_recover_with_context(node, 0, 7, data, TOO_MANY, null_mut()),
            &|| pontoon_receive(node, 0, 0, data, zeros.len(), null_mut()),
            &|| pontoon_receive_snapshot(node, 0, 0, data, zeros.len(), null(), null_mut()),
            &|| pontoon_check_probe(node, 2, data, zeros.len(), &mut 0),
        ]
    };
    for call in calls {
        assert_uncopied(PontoonErrTooLarge, call);
    }
    // SAFETY: as above.
    let at_limit = unsafe { pontoon_start_change(node, 0, data, change_bytes - 1, 0, null_mut(), null_mut()) };
    assert_eq!(at_limit, PontoonErrNotLeader);
    assert_eq!(pontoon_free(node), PontoonOk);
}

#[test]
fn a_fetched_snapshot_is_checked_before_it_is_copied() {
    let (zeros, (_, node)) = (vec![0; TOO_MANY + 9], make(&empty_storage()));
    let envelope = Envelope {
        from: 2,
        to: 1,
        label: Label::Absent,
        message: Message::InstallSnapshot(InstallSnapshot {
            term: 1,
            seq: 1,
            last_included_index: 5,
            last_included_term: 1,
            members: Some(Membership::of(vec![1, 2]).into()),
            offset: 0,
            data: "file".into(),
            done: true,
        }),
    };
    let mut message = Vec::new();
    codec::encode_message(&envelope, &mut message).unwrap();
    for snapshot in oversized_snapshots(&zeros) {
        // SAFETY: all pointers lead to live memory of the stated lengths.
        assert_uncopied(PontoonErrTooLarge, || unsafe {
            pontoon_receive_snapshot(node, 0, 0, message.as_ptr(), message.len(), &snapshot, null_mut())
        });
    }
    assert_eq!(pontoon_free(node), PontoonOk);
}

#[test]
fn entries_beyond_a_load_are_not_copied() {
    let (zeros, cost) = (vec![0; PONTOON_COMMAND_BYTES_MAX], 32_u64.to_le_bytes());
    let outline = [entry(1, PONTOON_ENTRY_OMITTED, &cost)];
    let (_, node) = make(&PontoonStored {
        commit_index: 1,
        ..with_log(&outline)
    });
    let mut load = PontoonLoad {
        struct_size: size_of::<PontoonLoad>(),
        ..zeroed()
    };
    let entries = [
        entry(1, PONTOON_ENTRY_NOOP, &[]),
        entry(2, PONTOON_ENTRY_COMMAND, &zeros),
    ];
    // SAFETY: all pointers lead to live memory of the stated lengths.
    unsafe {
        assert_eq!(pontoon_load(node, &mut load), PontoonOk);
        assert_uncopied(PontoonOk, || {
            pontoon_load_done(node, 0, entries.as_ptr(), 2, null_mut())
        });
    }
    assert_eq!(pontoon_free(node), PontoonOk);
}

#[test]
fn set_members_counts_the_servers() {
    let (_, node) = make(&empty_storage());
    let max = PONTOON_VOTERS_MAX as u64;
    for (count, expected) in [(max + 1, PontoonErrMembers), (max, PontoonOk)] {
        let members = Membership::of((1..=count).collect()).to_bytes();
        // SAFETY: the membership is live memory of that length.
        let status = unsafe { pontoon_set_members(node, 0, members.as_ptr(), members.len(), null_mut()) };
        assert_eq!(status, expected);
    }
    assert_eq!(pontoon_free(node), PontoonOk);
}
