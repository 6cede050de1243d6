//! How the snapshot in a server's own storage reaches its state machine after a restart (§7).

use pontoon_core::*;

use crate::kit::*;

fn snapshot(index: Index, data: &str) -> Snapshot {
    Snapshot {
        index,
        term: 1,
        members: Some(Membership::of(vec![1, 2, 3]).into()),
        data: data.into(),
    }
}

/// A snapshot through index 2, and two more entries, of which the first is committed.
fn stored() -> Restored {
    Restored {
        hard_state: HardState {
            term: 1,
            voted_for: None,
        },
        snapshot: Some(snapshot(2, "a b")),
        entries: entries("1:c 1:d"),
        commit_index: 3,
    }
}

fn config() -> Config {
    Config::service(1, vec![1, 2, 3], 7)
}

fn applies(raft: &mut Raft) -> Vec<Apply> {
    std::iter::from_fn(|| raft.next_apply(usize::MAX)).collect()
}

fn committed_entries() -> Apply {
    Apply::Entries {
        first_index: 3,
        entries: entries("1:c"),
    }
}

#[test]
fn restore_returns_the_stored_snapshot_once_and_first() {
    let without_identity = Config {
        without_identity: true,
        ..config()
    };
    let plain = Raft::restore(without_identity, stored(), 0);
    let with_identity = Raft::restore(config(), stored(), 0);
    for mut raft in [plain.unwrap(), with_identity.unwrap()] {
        assert_eq!(raft.status().delivered_index, 0, "a read must not be served yet");
        let want = [Apply::Snapshot(snapshot(2, "a b")), committed_entries()];
        assert_eq!(applies(&mut raft), want);
        assert_eq!(raft.status().delivered_index, 3);
    }
}

#[test]
fn restore_needs_no_leader_no_commit_index_and_no_write() {
    let restored = Restored {
        commit_index: 0,
        ..stored()
    };
    let mut raft = Raft::restore(config(), restored, 0).unwrap();
    assert_eq!(applies(&mut raft), [Apply::Snapshot(snapshot(2, "a b"))]);
    assert_eq!(raft.take_work(0), None);
}

#[test]
fn restore_without_a_snapshot_returns_none() {
    let mut raft = Raft::restore(config(), Restored::default(), 0).unwrap();
    assert_eq!(applies(&mut raft), []);
}

#[test]
fn a_leaders_snapshot_replaces_a_stored_one_that_was_not_taken() {
    let mut raft = Raft::restore(config(), stored(), 0).unwrap();
    let newer = snapshot(9, "newer");
    let message = Message::InstallSnapshot(InstallSnapshot {
        term: 1,
        seq: 1,
        last_included_index: newer.index,
        last_included_term: newer.term,
        members: newer.members.clone(),
        offset: 0,
        data: newer.data.clone(),
        done: true,
    });
    let (from, to) = (2, 1);
    raft.receive(
        0,
        0,
        Envelope {
            from,
            to,
            message,
            label: Label::Absent,
        },
    )
    .unwrap();
    assert_eq!(applies(&mut raft), [], "the newer snapshot is not durable yet");
    assert!(raft.take_work(0).is_some());
    raft.work_done(0);
    assert_eq!(applies(&mut raft), [Apply::Snapshot(newer)]);
}
