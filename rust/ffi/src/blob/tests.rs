use pontoon_core::{Bytes, Change, Entry, HardState, Payload};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::fuzzing;
use crate::testing::{allocated, noise};

const ID: u64 = 7;

fn append(from: u64, count: u64) -> Persist {
    let command = |index: u64| Entry {
        term: 1,
        payload: Payload::Command(Bytes::from(&index.to_le_bytes()[..])),
    };
    Persist {
        hard_state: HardState {
            term: 1,
            voted_for: Some(ID),
        },
        snapshot: None,
        log: Some(LogDelta {
            from,
            entries: (from..from + count).map(command).collect(),
        }),
        ..Persist::default()
    }
}

fn compact(index: u64) -> Persist {
    Persist {
        snapshot: Some(Snapshot {
            members: None,
            index,
            term: 1,
            data: Bytes::from("service"),
        }),
        log: None,
        ..append(1, 0)
    }
}

/// A state with a vote, a snapshot and a few entries.
fn sample() -> Blob {
    let mut blob = Blob::new(ID, &Restored::default());
    blob.apply(&append(1, 12));
    blob.apply(&compact(4));
    blob
}

/// Refused, without memory on the word of what is damaged.
fn refused(state: &[u8], snapshot: &[u8]) -> Failure {
    let (cost, result) = allocated(|| decode(ID, state, snapshot));
    assert!(cost <= 4096 + 32 * state.len(), "{cost} bytes allocated");
    result.expect_err("damaged")
}

/// A state is what its changes lead to, also across restarts.
#[test]
fn any_sequence_of_changes_equals_a_fresh_encoding() {
    for seed in 0..60 {
        let mut rng = SmallRng::seed_from_u64(seed);
        let mut decisions = vec![2]; // the target's third case
        decisions.extend((0..8).flat_map(|_| noise(&mut rng)));
        fuzzing::state(&decisions);
    }
}

#[test]
fn an_append_costs_itself_however_long_the_log() {
    let mut blob = Blob::new(ID, &Restored::default());
    blob.apply(&append(1, 20_000));
    let before = (blob.encoded_entries, blob.moved_bytes, blob.state().len());
    for index in 20_001..=20_100 {
        blob.apply(&append(index, 1));
    }
    assert_eq!(blob.encoded_entries, before.0 + 100, "entries encoded");
    assert_eq!(blob.moved_bytes, before.1, "bytes moved");
    assert_eq!(blob.state().len(), before.2 + 100 * (8 + 3), "bytes of state");
}

#[test]
fn dropping_a_prefix_moves_no_more_than_was_ever_appended() {
    let mut blob = Blob::new(ID, &Restored::default());
    blob.apply(&append(1, 20_000));
    for index in (10..=20_000).step_by(10) {
        blob.apply(&compact(index));
    }
    assert_eq!(blob.encoded_entries, 20_000, "nothing is encoded again");
    assert!(blob.moved_bytes <= 20_000 * 11, "{} bytes moved", blob.moved_bytes);
    assert_eq!(blob.state().len(), HEADER_BYTES);
    assert!(blob.image.capacity() < 20_000, "the memory of the log is released");
}

#[test]
fn a_snapshot_may_end_at_a_change_whose_commit_is_not_recorded_yet() {
    let mut blob = Blob::new(ID, &Restored::default());
    let mut persist = append(1, 3);
    persist.log.as_mut().unwrap().entries[1].payload = Payload::Change(Change::default().into());
    blob.apply(&persist);
    blob.apply(&compact(2));
    blob.record_commit(3);
    let restored = decode(ID, blob.state(), blob.snapshot()).unwrap();
    assert_eq!(restored.entries, append(3, 1).log.unwrap().entries);
}

#[test]
fn an_empty_snapshot_is_a_snapshot() {
    let mut blob = Blob::new(ID, &Restored::default());
    blob.apply(&append(1, 3));
    blob.apply(&Persist {
        snapshot: Some(Snapshot {
            members: None,
            index: 2,
            term: 1,
            data: Bytes::default(),
        }),
        ..compact(2)
    });
    let restored = decode(ID, blob.state(), &[]).unwrap();
    assert_eq!(restored.snapshot.map(|s| (s.index, s.data.len())), Some((2, 0)));
}

#[test]
fn every_truncation_is_refused() {
    let blob = sample();
    for len in 1..blob.state().len() {
        let failure = refused(&blob.state()[..len], blob.snapshot());
        assert!(matches!(failure, Failure::Decode(_)), "cut to {len}: {failure:?}");
    }
    // Nothing is left of the state, but the snapshot is: not a fresh server.
    assert!(matches!(refused(&[], blob.snapshot()), Failure::Decode(_)));
}

#[test]
fn trailing_bytes_are_refused() {
    let blob = sample();
    let longer = [blob.state(), &[0]].concat();
    assert!(matches!(refused(&longer, blob.snapshot()), Failure::Decode(_)));
}

#[test]
fn every_flipped_bit_is_refused() {
    let blob = sample();
    for bit in 0..8 * blob.state().len() {
        let mut state = blob.state().to_vec();
        state[bit / 8] ^= 1 << (bit % 8);
        match refused(&state, blob.snapshot()) {
            Failure::Version { .. } => assert_eq!(bit / 8, 4, "only the version is another one"),
            Failure::Decode(_) | Failure::TooLarge { .. } => {}
            other => panic!("bit {bit}: {other:?}"),
        }
    }
    for bit in 0..8 * blob.snapshot().len() {
        let mut snapshot = blob.snapshot().to_vec();
        snapshot[bit / 8] ^= 1 << (bit % 8);
        assert!(
            matches!(refused(blob.state(), &snapshot), Failure::Decode(_)),
            "snapshot, bit {bit}"
        );
    }
}

/// In format 1, two bits that are 27 apart can cancel out.
#[test]
fn multi_bit_errors_and_bursts_are_rejected() {
    let mut blob = sample();
    let mut change = append(13, 1);
    change.log.as_mut().unwrap().entries[0].payload = Payload::Command(vec![0; 64].into());
    change.snapshot = compact(5).snapshot.map(|snapshot| Snapshot {
        data: vec![0; 300].into(),
        ..snapshot
    });
    blob.apply(&change);
    let stored = [blob.state(), blob.snapshot()].concat();
    let assert_rejected = |bits: &[usize]| {
        let mut bytes = stored.clone();
        bits.iter().for_each(|bit| bytes[bit / 8] ^= 1 << (bit % 8));
        let (state, snapshot) = bytes.split_at(blob.state().len());
        assert!(decode(ID, state, snapshot).is_err(), "bits {bits:?}");
    };
    let (mut rng, bits) = (SmallRng::seed_from_u64(1), 8 * stored.len());
    for first in 0..bits - 27 {
        assert_rejected(&[first, first + 27]);
        assert_rejected(&[first, rng.random_range(first + 1..bits)]);
        let end = bits.min(first + rng.random_range(2..200));
        let burst: Vec<usize> = (first..end).filter(|bit| *bit == first || rng.random()).collect();
        assert_rejected(&burst);
    }
}

#[test]
fn another_snapshot_is_refused() {
    let blob = sample();
    for wrong in [&b""[..], b"servic", b"services", b"Service"] {
        let text = refused(blob.state(), wrong).to_string();
        assert!(text.contains("stored together"), "{text}");
    }
}

#[test]
fn the_state_of_another_server_is_refused() {
    let blob = sample();
    let failure = decode(ID + 1, blob.state(), blob.snapshot()).expect_err("another's");
    assert!(failure.to_string().contains("state of server 7"), "{failure}");
}

#[test]
fn a_future_version_is_refused_as_such() {
    let blob = sample();
    // Also with a header of another length, of which only the start is known.
    for len in [5, 60, blob.state().len()] {
        let mut state = blob.state()[..len].to_vec();
        state[4] = 3;
        let failure = refused(&state, blob.snapshot());
        assert!(matches!(failure, Failure::Version { found: 3, .. }), "{failure:?}");
    }
}

#[test]
fn something_else_is_no_state() {
    for wrong in [&b"P"[..], b"#!/bin/sh", &[0; 200]] {
        let known = matches!(wrong, b"P");
        let text = refused(wrong, b"").to_string();
        assert!(known || text.contains("no state of a Pontoon server"), "{text}");
    }
}

#[test]
fn impossible_headers_with_a_good_digest_are_refused() {
    let blob = sample();
    let records = &blob.state()[HEADER_BYTES..];
    let lies: [fn(&mut Header); 9] = [
        |h| h.entry_count = u64::MAX,
        |h| h.entry_count += 1,
        |h| h.entry_count -= 1,
        |h| h.record_bytes = u64::MAX,
        |h| h.record_bytes -= 1,
        |h| h.record_sum += 1,
        |h| h.snapshot_index = u64::MAX,
        |h| h.snapshot_index += 1,
        |h| h.has_snapshot = false,
    ];
    for (at, lie) in lies.iter().enumerate() {
        let mut header = blob.header;
        lie(&mut header);
        let state = [&header.encode()[..], records].concat();
        let failure = refused(&state, blob.snapshot());
        assert!(matches!(failure, Failure::Decode(_)), "lie {at}: {failure:?}");
    }
    // A flag that nobody knows, and a vote that the flags say is not there.
    for (at, bit) in [(5, 0x80), (6, 0x80), (7, 0x80), (24, 1)] {
        let mut state = Blob::new(ID, &Restored::default()).state().to_vec();
        state[at] |= bit;
        seal(&mut state, b"", false);
        assert!(matches!(refused(&state, b""), Failure::Decode(_)), "byte {at}");
    }
}

#[test]
#[should_panic(expected = "a gap before entry")]
fn a_gap_in_the_log_is_a_bug() {
    sample().apply(&append(14, 1));
}

#[test]
fn the_last_committed_change_survives_restarts_truncation_and_compaction() {
    for term in [1, 251, 1 << 16, 1 << 40] {
        let mut persist = append(1, 9);
        let entries = &mut persist.log.as_mut().unwrap().entries;
        entries.iter_mut().for_each(|entry| entry.term = term);
        for index in [2, 5, 8] {
            entries[index - 1].payload = Payload::Change(Default::default());
        }
        let entries = entries.clone();
        let mut blob = Blob::new(ID, &Restored::default());
        blob.apply(&persist);
        let restore = |blob: &Blob| decode(ID, blob.state(), blob.snapshot()).unwrap();
        for (commit_index, expected) in [(1, 0), (2, 2), (4, 2), (7, 5), (7, 5)] {
            blob.record_commit(commit_index);
            let restored = restore(&blob);
            assert_eq!((restored.commit_index, &restored.entries), (expected, &entries));
            assert_eq!(restore(&Blob::new(ID, &restored)), restored);
        }
        blob.apply(&compact(3));
        blob.apply(&append(8, 2));
        blob.record_commit(9);
        assert_eq!(restore(&blob).commit_index, 5, "a command has replaced change 8");
        blob.apply(&compact(6));
        assert_eq!(restore(&blob).commit_index, 0);
    }
}
