//! Entries that leave memory, and are loaded from storage again.

use pontoon_core::{Config, Entry, Index, Load, Message, Outline, Payload, Raft, Restored, Role};

use crate::kit::*;

/// The cost of an entry with a one-byte command.
const ENTRY_BYTES: usize = 33;

fn range(load: Option<Load>) -> Option<(Index, Index)> {
    load.map(|load| (load.first_index, load.last_index))
}

/// Serves one load with at most `count` entries from the disk.
fn loads(server: &mut Server, count: usize) {
    let load = server.raft.take_load().expect("a load is due");
    let entries = server.disk.read(load.first_index..=load.last_index).take(count);
    let loaded = server.raft.load_done(server.now_ms, entries.cloned().collect());
    assert_eq!(loaded, Ok(()));
    server.work();
}

fn fails_to_load(server: &mut Server) {
    assert_eq!(server.raft.load_done(server.now_ms, Vec::new()), Ok(()));
    server.work();
}

/// A leader of term 2 that has evicted "a" to "d". Server 3 has none of them, and has just replied again.
fn leader_with_follower_behind() -> Server {
    let mut server = server().term(1).lead();
    server.raft.set_log_cache_bytes(1 << 20);
    server.raft.set_log_tail_bytes(usize::MAX);
    server.is_acked_by(2);
    for command in ["a", "b", "c", "d"] {
        server.proposes(command);
        server.is_acked_by(2);
    }
    server.waits(600).sent();
    assert!(!server.raft.has_load(), "a follower that is down causes no reads");
    server.waits(150).sent();
    server.is_acked_by(3).sent();
    server
}

/// A follower with the committed entries "a" to "d", of which its state machine has taken none.
fn follower_that_applies_nothing(cache_bytes: usize) -> Server {
    let mut server = server().term(1).start();
    server.raft.set_log_cache_bytes(cache_bytes);
    server.receives(append(1).entries("1:a 1:b 1:c 1:d").commit(4));
    let work = server.takes();
    server.finish(work);
    server
}

/// A follower that is behind gets the entries from storage, in batches. §5.3; rule 103
#[test]
fn rule_103_a_follower_catches_up_from_storage() {
    let mut server = leader_with_follower_behind();
    for (prev, expected) in [(0, "2:a 2:b 2:c"), (3, "2:d")] {
        loads(&mut server, 3);
        let m = server.append_to(3);
        assert_eq!((m.prev_log_index, text(&m.entries).as_str()), (prev, expected));
        server.is_acked_by(3);
    }
    assert!(!server.raft.has_load());
}

/// A slow read delays neither heartbeats nor commits. §5.2; rule 103
#[test]
fn rule_103_heartbeats_and_commits_continue_during_a_load() {
    let mut server = leader_with_follower_behind();
    assert_eq!(range(server.raft.take_load()), Some((1, 4)));
    let sent = server.waits(450).sent_to(3);
    assert_eq!(sent.len(), 3, "{sent:?}");
    assert!(
        sent.iter()
            .all(|m| matches!(m, Message::AppendEntries(m) if m.entries.is_empty()))
    );
    server.is_acked_by(2).proposes("e");
    assert_eq!(server.is_acked_by(2).applied(), "a b c d e");
    assert!(!server.raft.has_load(), "one load at a time");
}

/// Storage need not keep the entries behind a snapshot. §7; rule 103
#[test]
fn rule_103_a_follower_gets_the_snapshot_if_storage_lacks_its_entries() {
    let mut server = leader_with_follower_behind();
    assert_eq!(range(server.raft.take_load()), Some((1, 4)));
    fails_to_load(&mut server);
    assert_eq!(range(server.raft.take_load()), Some((1, 4)), "only they can help");
    server.snapshots(4, "abcd").sent();
    assert_eq!(server.raft.first_index(), 1);
    fails_to_load(&mut server);
    assert_eq!(server.piece_to(3).last_included_index, 4);
}

/// A read may end after the log was compacted or replaced. §7; rule 102
#[test]
fn rule_102_a_load_that_a_snapshot_has_overtaken_is_ignored() {
    let mut server = follower_that_applies_nothing(0);
    assert_eq!(range(server.raft.take_load()), Some((1, 3)));
    server.hears(install(2, 6, 2, "state"));
    server.hears(append(2).prev(6, 2).entries("2:g").commit(7));
    assert_eq!(server.raft.load_done(server.now_ms, entries("1:a 1:b 1:c")), Ok(()));
    assert_eq!(server.work().applied(), "s6 g");
}

/// Storage that returns another entry than the log has is not believed. §5.3; rule 102
#[test]
fn rule_102_a_wrong_entry_is_neither_applied_nor_sent() {
    for mut server in [follower_that_applies_nothing(0), leader_with_follower_behind()] {
        let (applied, term) = (server.applied(), server.term());
        server.sent();
        assert!(server.raft.take_load().is_some());
        let wrong = server.raft.load_done(server.now_ms, entries(&format!("{term}:a 7:x")));
        assert_eq!(wrong.map_err(|wrong| wrong.index), Err(2));
        fails_to_load(&mut server);
        assert_eq!((server.applied(), server.sent()), (applied, vec![]));
    }
}

/// The cache holds what a slow state machine has yet to apply, up to its limit. Rule 101
#[test]
fn rule_101_unapplied_entries_leave_memory_beyond_the_limit() {
    assert!(!follower_that_applies_nothing(3 * ENTRY_BYTES).raft.has_load());
    let mut server = follower_that_applies_nothing(ENTRY_BYTES);
    assert!(!server.raft.has_apply());
    assert_eq!(range(server.raft.clone().take_load()), Some((1, 2)));
    loads(&mut server, 9);
    assert_eq!(server.applied(), "a b c d");
}

/// A later leader may replace an uncommitted entry, so it stays in memory. §5.3; rule 101
#[test]
fn rule_101_uncommitted_entries_stay_in_memory() {
    let mut server = server().term(1).start();
    server.raft.set_log_cache_bytes(0);
    server.hears(append(1).entries("1:a 1:b 1:c"));
    assert!(!server.raft.has_load());
}

/// An entry that is committed before this server has written it is nowhere else. Rule 101
#[test]
fn rule_101_unwritten_entries_stay_in_memory() {
    let mut server = server().term(1).start();
    server.raft.set_log_cache_bytes(0);
    server.receives(append(1).entries("1:a"));
    let work = server.takes();
    server.receives(append(1).prev(1, 1).entries("1:b 1:c 1:d").commit(4));
    server.finish(work);
    assert!(!server.raft.has_load());
    assert_eq!(server.work().log(), "1:a 1:b 1:c 1:d");
}

/// Elections and the consistency check need no command. §5.3, §5.4.1; rule 101
#[test]
fn rule_101_a_server_votes_and_leads_without_a_load() {
    let mut server = server().log("1:a 1:b 3:c 3:d 4:e").committed(5).start();
    server.raft = server
        .disk
        .start_outline(Config::lab(1, vec![1, 2, 3], 7), None, 1000)
        .unwrap();
    assert_eq!(server.raft.log_bytes(), 5 * ENTRY_BYTES as u64);
    assert!(!server.hears(ask(5).log(9, 3)).grants());
    server.is_elected().sent();
    assert_eq!((server.role(), server.applied().as_str()), (Role::Leader, ""));
    let seq = server.waits(150).append_to(3).seq;
    let probe = server.hears(conflict(server.term(), seq, 5, 2).by(3)).append_to(3);
    assert_eq!((probe.prev_log_index, probe.prev_log_term), (2, 1));
}

/// The state machine gets the command that the stored identity wraps. Rule 102
#[test]
fn rule_102_a_loaded_entry_is_unwrapped() {
    activate_mutant();
    let mut disk = pontoon_testhost::Disk::default();
    let config = Config::service(1, vec![1], 7);
    let mut raft = disk.start(config.clone(), Some(9), 0).unwrap();
    let now_ms = raft.deadline_ms();
    raft.tick(now_ms);
    pontoon_testhost::work(&mut raft, &mut disk, now_ms);
    for command in ["a", "b"] {
        raft.propose(now_ms, command.into()).unwrap();
        pontoon_testhost::work(&mut raft, &mut disk, now_ms);
    }
    assert!(matches!(disk.0.entries[0].payload, Payload::Change(_)), "{disk:?}");
    disk.0.commit_index = 3;

    let mut raft = disk.start_outline(config, Some(9), 0).unwrap();
    assert_eq!(range(raft.take_load()), Some((1, 3)));
    assert_eq!(raft.load_done(0, disk.0.entries.clone()), Ok(()));
    let noop = Entry {
        term: 1,
        payload: Payload::Noop,
    };
    let entries = [vec![noop], entries("1:a 1:b")].concat();
    let expected = pontoon_core::Apply::Entries {
        first_index: 1,
        entries,
    };
    assert_eq!(raft.next_apply(usize::MAX), Some(expected));
}

/// An outline is checked like any stored state. Rule 101
#[test]
fn rule_101_an_outline_leaves_out_only_committed_entries() {
    let start = |commit_index, count, bytes| {
        let mut outline = Outline::from(Restored {
            commit_index,
            ..Restored::default()
        });
        outline.omit(1, count, bytes);
        let started = Raft::restore(Config::lab(1, vec![1], 7), outline, 0);
        started.map(|raft| raft.status().last_index).map_err(|e| e.to_string())
    };
    assert_eq!(start(1 << 40, 1 << 40, 1 << 50), Ok(1 << 40));
    assert!(start(4, 5, 500).unwrap_err().contains("not committed"));
    assert!(start(u64::MAX, u64::MAX, 500).unwrap_err().contains("out of range"));
    assert!(start(5, 5, u64::MAX).unwrap_err().contains("out of range"));
}
