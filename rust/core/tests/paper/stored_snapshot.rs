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
    let plain = Raft::restore(config(), stored(), 0);
    let with_identity = Raft::restore_with_identity(config(), stored(), 9, 0);
    for mut raft in [plain.unwrap(), with_identity.unwrap()] {
        assert_eq!(raft.status().delivered_index, 0, "a read must not be served yet");
        let want = [Apply::Snapshot(snapshot(2, "a b")), committed_entries()];
        assert_eq!(applies(&mut raft), want);
        assert_eq!(raft.status().delivered_index, 3);
    }
}

/// Without labels, a server with an identity would run and detect nothing.
#[test]
fn a_server_with_an_identity_rejects_plain_receive() {
    let envelope = Envelope {
        from: 2,
        to: 1,
        message: append(1).message.into_message(),
    };
    let mut raft = Raft::restore_with_identity(config(), stored(), 9, 0).unwrap();
    let error = raft.receive(0, 0, envelope).unwrap_err();
    assert!(error.to_string().contains("receive_labelled"), "{error}");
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
    raft.receive(0, 0, Envelope { from, to, message }).unwrap();
    assert_eq!(applies(&mut raft), [], "the newer snapshot is not durable yet");
    assert!(raft.take_work(0).is_some());
    raft.work_done(0);
    assert_eq!(applies(&mut raft), [Apply::Snapshot(newer)]);
}
