//! Passes corrupt messages to the C API. Each call must return an error, leave the node
//! unchanged, and not allocate memory based on an unchecked length.

use std::collections::BTreeSet;
use std::ptr::null_mut;

use super::host::{self, Disk};
use super::outputs::messages;
use crate::abi::{PontoonStatus::*, *};
use crate::api::*;
use crate::testing::allocated;

fn make(id: u64) -> PontoonNode {
    host::make(&host::config(id, &[1, 2, 3]), &Disk::default(), 0)
}

/// Gives the node a message, with a limit on what that may allocate.
fn receive(node: PontoonNode, message: &[u8]) -> PontoonStatus {
    // SAFETY: the message is live memory of that length.
    let (cost, status) =
        allocated(|| unsafe { pontoon_receive(node, 0, 7, message.as_ptr(), message.len(), null_mut()) });
    assert!(cost <= 2 << 20, "{cost} bytes allocated");
    status
}

/// All that can be seen of a node.
fn observe(node: PontoonNode) -> String {
    format!("{:?}", host::state(node))
}

/// Does a batch of work, and returns its messages; `None` if there is none.
fn work(node: PontoonNode) -> Option<Vec<(u64, Vec<u8>)>> {
    let mut work: PontoonWork = host::blank();
    // SAFETY: the views are valid until the batch is done.
    unsafe {
        if pontoon_work(node, 0, &mut work) == PontoonErrNoWork {
            return None;
        }
        let messages = messages(&work).map(|message| (message.to, host::copy(message.data)));
        let messages = messages.collect();
        assert_eq!(pontoon_work_done(node, 0, work.sequence, null_mut()), PontoonOk);
        Some(messages)
    }
}

/// What server 2, which leads with the vote of server 3, sends to server 1: a message of
/// each kind and length.
fn requests() -> Vec<Vec<u8>> {
    let (leader, voter) = (make(2), make(3));
    let mut requests = vec![];
    for now_ms in (0..60_000).step_by(50) {
        // SAFETY: all pointers lead to live memory of the stated lengths.
        unsafe {
            assert_eq!(pontoon_tick(leader, now_ms, null_mut()), PontoonOk);
            if now_ms % 2000 == 0 {
                let _ = pontoon_start(leader, now_ms, [7; 20].as_ptr(), 20, null_mut(), null_mut());
            }
            let mut apply: PontoonApply = host::blank();
            if now_ms % 20_000 == 0 && pontoon_apply(leader, usize::MAX, &mut apply) == PontoonOk {
                let index = host::state(leader).unwrap().delivered_index;
                let status = pontoon_snapshot(leader, now_ms, index, b"state".as_ptr(), 5, null_mut());
                assert_eq!(status, PontoonOk);
            }
        }
        while let Some(sent) = work(leader) {
            for (to, message) in sent {
                match to {
                    1 => requests.push(message),
                    _ => assert_eq!(receive(voter, &message), PontoonOk),
                }
            }
            for (_, reply) in std::iter::from_fn(|| work(voter)).flatten() {
                assert_eq!(receive(leader, &reply), PontoonOk);
            }
        }
    }
    for node in [leader, voter] {
        assert_eq!(pontoon_free(node), PontoonOk);
    }
    requests.sort_by_key(Vec::len);
    requests.dedup_by_key(|message| message.len());
    let kinds: BTreeSet<u32> = requests.iter().map(|message| kind(message)).collect();
    assert_eq!(kinds.len(), 3, "one of them was never sent");
    requests
}

fn kind(message: &[u8]) -> u32 {
    let mut info: PontoonMessageInfo = host::blank();
    // SAFETY: the message and the struct are live.
    let status = unsafe { pontoon_describe(message.as_ptr(), message.len(), &mut info) };
    assert_eq!(status, PontoonOk);
    info.kind
}

#[test]
fn corrupt_messages_are_rejected_and_change_nothing() {
    let (node, requests) = (make(1), requests());
    let fresh = observe(node);
    for message in &requests {
        for len in 0..message.len() {
            assert_eq!(
                receive(node, &message[..len]),
                PontoonErrDecode,
                "{message:?} cut to {len}"
            );
        }
        for version in [0, 1, 3, 255] {
            assert_eq!(receive(node, &[&[version], &message[1..]].concat()), PontoonErrVersion);
        }
        assert_eq!(receive(node, &[&message[..], &[0]].concat()), PontoonErrDecode);
    }
    assert_eq!(observe(node), fresh);
    assert!(work(node).is_none(), "nothing is answered");
    // It is as good as new.
    for message in &requests {
        assert_eq!(receive(node, message), PontoonOk);
    }
    assert!(work(node).is_some());
    assert_eq!(pontoon_free(node), PontoonOk);
}

/// A flipped bit may make another valid message. It costs no node.
#[test]
fn flipped_bits_cause_no_panic() {
    let bystander = make(3);
    let fresh = observe(bystander);
    for message in requests() {
        for bit in 0..8 * message.len() {
            let mut flipped = message.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            let node = make(1);
            let before = observe(node);
            let status = receive(node, &flipped);
            assert_ne!(status, PontoonErrPanic, "bit {bit} of {message:?}");
            assert!(
                status == PontoonOk || observe(node) == before,
                "bit {bit} of {message:?}"
            );
            while work(node).is_some() {}
            assert_eq!(pontoon_free(node), PontoonOk);
        }
    }
    assert_eq!(observe(bystander), fresh);
    assert_eq!(pontoon_free(bystander), PontoonOk);
}
