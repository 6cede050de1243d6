//! Ordinary mistakes of a host, which must not give a wrong result (rules 105, 106, 108 and 109).

use pontoon_core::{
    Change, Config, Entry, Envelope, Membership, Message, NodeId, Outgoing, Payload, Raft, ReadState, ReceiveError,
    Refused, Restored, SnapshotError, Standing,
};

use crate::kit::trio::{Trio, config};

/// Restarts a server as a program does, without a given incarnation.
fn restart(trio: &mut Trio, at: usize) {
    let raft = Raft::restore(config(at, 0), trio.disks[at].0.clone(), trio.now_ms);
    trio.servers[at] = Some(raft.unwrap());
    trio.run(500);
}

/// Starts read 1 on a follower, and returns the leader's reply.
fn read(trio: &mut Trio, at: usize) -> Envelope {
    let now_ms = trio.now_ms;
    trio.raft(at).read(now_ms, 1);
    let is_reply = |m: &Outgoing| matches!(m.envelope.message, Message::ReadIndexReply(_));
    trio.settle(is_reply).remove(0).envelope
}

fn results(trio: &mut Trio, at: usize, reply: &Envelope) -> Vec<ReadState> {
    let now_ms = trio.now_ms;
    trio.raft(at).receive(now_ms, 0, reply.clone()).unwrap();
    trio.raft(at).take_reads()
}

#[test]
fn rule_105_a_reply_from_before_a_restart_completes_no_read() {
    let (mut trio, [leader, follower, _]) = Trio::new(0);
    restart(&mut trio, follower);
    let late = read(&mut trio, follower);
    let now_ms = trio.now_ms;
    let write = trio.raft(leader).propose(now_ms, "write".into()).unwrap();
    restart(&mut trio, follower);
    let reply = read(&mut trio, follower);
    assert_eq!(results(&mut trio, follower, &late), []);
    let index = Some(write.index);
    assert_eq!(results(&mut trio, follower, &reply), [ReadState { read: 1, index }]);
}

#[test]
fn rule_105_consecutive_incarnations_share_no_read_numbers() {
    let (mut trio, [_, follower, _]) = Trio::new(0);
    let mut late = Vec::new();
    for incarnation in 1..=3 {
        let raft = trio.disks[follower].start(config(follower, 0), Some(incarnation), trio.now_ms);
        trio.servers[follower] = Some(raft.unwrap());
        trio.run(500);
        let first = read(&mut trio, follower);
        for reply in &late {
            assert_eq!(results(&mut trio, follower, reply), []);
        }
        late.extend([first, read(&mut trio, follower), read(&mut trio, follower)]);
    }
}

#[test]
fn a_leader_does_not_keep_the_reads_that_retries_have_replaced() {
    let (mut trio, [leader, follower, _]) = Trio::new(0);
    let now_ms = trio.now_ms;
    trio.raft(leader).read(now_ms, 1); // starts the round that the others wait for
    trio.raft(leader).read(now_ms, 2);
    trio.raft(follower).read(now_ms, 9);
    let request = trio.work(follower).remove(0).envelope;
    trio.raft(leader).receive(now_ms, 0, request).unwrap();
    (0..10_000).for_each(|_| trio.raft(leader).read(now_ms, 3));
    let kept = format!("{:?}", trio.raft(leader)).matches("Reader {").count();
    assert!((4..=8).contains(&kept), "{kept} readers for 4 reads");
    trio.run(100);
    let mut finished = |at| Vec::from_iter(trio.raft(at).take_reads().iter().map(|state| state.read));
    assert_eq!([finished(leader), finished(follower)], [vec![1, 2, 3], vec![9]]);
}

#[test]
fn rule_105_a_duplicated_reply_completes_no_second_read() {
    let (mut trio, [_, follower, _]) = Trio::new(0);
    let first = read(&mut trio, follower);
    assert_eq!(results(&mut trio, follower, &first).len(), 1);
    read(&mut trio, follower);
    assert_eq!(results(&mut trio, follower, &first), []);
}

#[test]
fn rule_105_a_read_replaces_a_forwarded_one_with_its_id() {
    let (mut trio, [leader, follower, _]) = Trio::new(0);
    let late = read(&mut trio, follower);
    trio.propose();
    let reply = read(&mut trio, follower);
    assert_eq!(results(&mut trio, follower, &late), []);
    let index = Some(trio.commit(leader));
    assert_eq!(results(&mut trio, follower, &reply), [ReadState { read: 1, index }]);
}

#[test]
fn rule_105_a_read_replaces_the_leaders_reads_and_results_with_its_id() {
    let (mut trio, [leader, ..]) = Trio::new(0);
    let start = |trio: &mut Trio, reads: &[u64]| {
        let now_ms = trio.now_ms;
        reads.iter().for_each(|read| trio.raft(leader).read(now_ms, *read));
    };
    start(&mut trio, &[1, 9]);
    trio.run(100);
    let old = Some(trio.commit(leader));
    trio.propose();
    let new = Some(trio.commit(leader));
    start(&mut trio, &[1, 1, 2, 2]); // the first starts a round, and the others wait for the next
    trio.run(100);
    let expected = [(9, old), (1, new), (2, new)].map(|(read, index)| ReadState { read, index });
    assert_eq!(trio.raft(leader).take_reads(), expected);
}

fn start_with(trio: &Trio, at: usize, voters: &[NodeId]) -> Result<Raft, String> {
    let config = Config {
        voters: voters.to_vec(),
        ..config(at, 0)
    };
    Raft::restore(config, trio.disks[at].0.clone(), 0).map_err(|error| error.to_string())
}

#[test]
fn rule_106_a_restart_with_other_voters_is_rejected() {
    for (trio, _) in [Trio::new(0), Trio::bootstrapped(0)] {
        for voters in [&[1][..], &[1, 2], &[1, 2, 3, 4]] {
            let error = start_with(&trio, 0, voters).unwrap_err();
            assert!(error.contains("the voters that the cluster began with"), "{error}");
        }
    }
}

#[test]
fn rule_106_a_changed_cluster_restarts_with_its_initial_voters() {
    let (mut trio, [leader, _, removed]) = Trio::new(0);
    trio.applies = true;
    trio.change(&[(removed, Standing::Removed)]);
    assert!(start_with(&trio, leader, &[3, 1, 2]).is_ok());

    trio.snapshot(leader);
    let members = trio.raft(leader).members().clone();
    let restarted = start_with(&trio, leader, &[leader as NodeId + 1]).unwrap();
    assert_eq!(members.voters.len(), 2);
    assert_eq!(*restarted.members(), members, "the snapshot decides");
}

#[test]
fn rule_106_a_restart_without_the_initial_voters_is_rejected() {
    let (mut trio, [_, follower, _]) = Trio::new(0);
    trio.applies = true;
    trio.change(&[(follower, Standing::Learner)]);
    let error = start_with(&trio, follower, &[]).unwrap_err();
    assert!(error.contains("the voters that the cluster began with"), "{error}");
    trio.snapshot(follower);
    assert!(start_with(&trio, follower, &[]).is_ok(), "the snapshot has them");
}

#[test]
fn rule_106_an_inspected_server_without_its_initial_voters_takes_no_part() {
    let (mut trio, [leader, follower, _]) = Trio::new(0);
    let config = Config {
        voters: Vec::new(),
        ..config(follower, 0)
    };
    let mut raft = Raft::restore_for_inspection(config, trio.disks[follower].0.clone().into(), 0).unwrap();
    assert_eq!(
        raft.take_identity_status().unwrap().cluster,
        trio.identity(leader).cluster
    );
    let request = trio.intercept(leader, follower);
    assert_eq!(raft.receive(0, 0, request), Err(ReceiveError::NoVoters));
    let error = raft.recover(0, 77).unwrap_err().to_string();
    assert!(error.contains("does not name the initial members"), "{error}");
}

#[test]
fn rule_106_a_first_entry_without_a_voter_is_rejected() {
    let mut trio = Trio::stopped(0, Vec::new());
    trio.bootstrap(0, &[1]);
    trio.disks[0].0.entries[0].payload = Payload::Change(Change::new(vec![(1, Standing::Learner)]).into());
    let error = start_with(&trio, 0, &[]).unwrap_err();
    assert!(error.contains("the first log entry names none"), "{error}");
}

#[test]
fn rule_106_a_new_server_without_the_initial_voters_takes_no_entries() {
    for is_bootstrapped in [false, true] {
        let (mut trio, [leader, follower, _]) = Trio::new(0);
        trio.wipe(&[follower]);
        if is_bootstrapped {
            trio.bootstrap(follower, &[1, 2]);
        }
        trio.servers[follower] = Some(start_with(&trio, follower, &[]).unwrap());
        let mut pass_request = || {
            let (request, now_ms) = (trio.intercept(leader, follower), trio.now_ms);
            trio.raft(follower).receive(now_ms, 0, request)?;
            trio.settle(|m| matches!(&m.envelope.message, Message::AppendEntries(_)));
            Ok(())
        };
        assert_eq!((0..10).try_for_each(|_| pass_request()), Err(ReceiveError::NoVoters));
        assert_eq!(trio.raft(follower).status().last_index, 0);

        restart(&mut trio, follower);
        trio.run(5000);
        assert_eq!(trio.commit(follower), trio.commit(leader));
    }
}

#[test]
fn rule_106_a_server_without_its_initial_voters_takes_no_snapshot() {
    let mut trio = Trio::stopped(0, vec![1, 2, 3]);
    (0..3).for_each(|at| trio.start_without_identity(at));
    trio.run(5000);
    let at = trio.propose();
    trio.propose();
    let config = Config {
        voters: Vec::new(),
        without_identity: true,
        ..config(at, 0)
    };
    let stored = Restored {
        commit_index: 3,
        ..trio.disks[at].0.clone()
    };
    let mut raft = Raft::restore(config, stored, 0).unwrap();
    while raft.next_apply(usize::MAX).is_some() {}
    assert_eq!(raft.snapshot(0, 3, "state".into()), Err(SnapshotError::NoVoters));
    raft.set_members(0, Membership::of(vec![1, 2, 3])).unwrap();
    assert_eq!(raft.snapshot(0, 2, "state".into()), Err(SnapshotError::NoVoters));
    assert_eq!(raft.snapshot(0, 3, "state".into()), Ok(()));
}

/// Refusing would protect nothing, and the log would grow without limit.
#[test]
fn rule_106_a_snapshot_that_has_no_voters_is_replaced_by_a_later_one() {
    let (mut trio, [_, follower, _]) = Trio::new(0);
    trio.applies = true;
    trio.propose();
    trio.snapshot(follower);
    trio.disks[follower].0.snapshot.as_mut().unwrap().members = Some(Membership::default().into());
    restart(&mut trio, follower);
    trio.propose();
    let (now_ms, index) = (trio.now_ms, trio.commit(follower));
    assert_eq!(trio.raft(follower).snapshot(now_ms, index, "state".into()), Ok(()));
}

fn without_kinds(stored: &Restored) -> Restored {
    let mut stored = stored.clone();
    for entry in &mut stored.entries {
        entry.payload = Payload::Command(match &entry.payload {
            Payload::Command(command) => command.clone(),
            Payload::Noop => Vec::new().into(),
            Payload::Change(change) => change.to_bytes().into(),
        });
    }
    stored
}

#[test]
fn rule_108_a_log_that_has_lost_its_kinds_is_rejected() {
    let assert_rejected = |config: Config, stored: &Restored| {
        let error = Raft::restore(config, without_kinds(stored), 0).unwrap_err();
        assert!(error.to_string().contains("has lost its kind"), "{error}");
    };
    for (mut trio, [at, ..]) in [Trio::new(0), Trio::bootstrapped(0)] {
        assert_rejected(config(at, 0), &trio.disks[at].0);
        trio.snapshot(at);
        assert_rejected(config(at, 0), &trio.disks[at].0);
    }
    let mut trio = Trio::stopped(0, vec![1, 2, 3]);
    (0..3).for_each(|at| trio.start_without_identity(at));
    trio.run(5000);
    let config = Config {
        without_identity: true,
        ..config(0, 0)
    };
    assert_rejected(config, &trio.disks[0].0);
}

#[test]
fn the_error_for_a_lab_log_in_a_service_names_the_profile() {
    let mut stored = Restored::default();
    stored.hard_state.term = 1;
    stored.entries.push(Entry {
        term: 1,
        payload: Payload::Command("".into()),
    });
    let error = Raft::restore(config(0, 0), stored, 0).unwrap_err();
    assert!(error.to_string().contains("the lab profile wrote this log"), "{error}");
}

#[test]
fn rule_108_a_command_may_resemble_any_entry() {
    let (mut trio, [leader, ..]) = Trio::new(0);
    let disguised = without_kinds(&trio.disks[leader].0);
    for entry in &disguised.entries {
        let (Payload::Command(command), now_ms) = (&entry.payload, trio.now_ms) else {
            unreachable!()
        };
        trio.raft(leader).propose(now_ms, command.clone()).unwrap();
    }
    trio.run(100);
    assert!(start_with(&trio, leader, &[1, 2, 3]).is_ok());
    assert!(Raft::restore(Config::lab(1, vec![1, 2, 3], 0), disguised, 0).is_ok());
}

#[test]
fn rule_109_a_recovery_needs_a_new_cluster_id() {
    let (mut trio, [_, at, _]) = Trio::new(0);
    let (old_id, now_ms) = (trio.identity(at).cluster.unwrap(), trio.now_ms);
    let before = trio.raft(at).status();
    for id in [0, old_id] {
        assert!(matches!(trio.raft(at).recover(now_ms, id), Err(Refused::Invalid(_))));
        assert_eq!(trio.raft(at).status(), before);
    }
    assert_eq!(trio.raft(at).recover(now_ms, old_id + 1), Ok(()));
}

#[test]
fn each_start_on_an_empty_storage_gets_another_storage_id() {
    let storage_id = || {
        let mut raft = Raft::restore(config(0, 0), Restored::default(), 0).unwrap();
        raft.take_identity_status().unwrap().storage
    };
    assert_ne!(storage_id(), storage_id());
}

#[test]
fn a_server_without_an_identity_rejects_a_label() {
    let (mut trio, [leader, follower, _]) = Trio::new(0);
    let request = trio.intercept(leader, follower);
    let config = Config {
        without_identity: true,
        ..config(follower, 0)
    };
    let mut raft = Raft::restore(config, Restored::default(), 0).unwrap();
    let error = raft.receive(0, 0, request).unwrap_err();
    assert!(error.to_string().contains("this server has none"), "{error}");
}
