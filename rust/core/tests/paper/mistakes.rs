//! Ordinary mistakes of a host, which must not give a wrong result (rules 105 and 106).

use pontoon_core::{Config, Envelope, Membership, Message, NodeId, Outgoing, Raft, ReadState, Restored, Standing};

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
fn rule_106_a_server_without_its_initial_voters_takes_no_snapshot() {
    let (mut trio, [_, follower, _]) = Trio::new(0);
    trio.servers[follower] = Some(start_with(&trio, follower, &[]).unwrap());
    trio.propose();
    let (now_ms, index) = (trio.now_ms, trio.commit(follower));
    while trio.raft(follower).next_apply(usize::MAX).is_some() {}
    let error = trio.raft(follower).snapshot(now_ms, index, "state".into()).unwrap_err();
    assert!(
        error.to_string().contains("the voters that the cluster began with"),
        "{error}"
    );
    trio.run(100);
    restart(&mut trio, follower);
    assert_eq!(trio.raft(follower).members().voters, [1, 2, 3]);
}

#[test]
fn rule_106_a_server_without_its_initial_voters_is_not_recovered() {
    let (mut trio, [_, follower, _]) = Trio::new(0);
    trio.applies = true;
    trio.change(&[(follower, Standing::Learner)]);
    trio.change(&[(follower, Standing::Voter)]);
    let mut raft = start_with(&trio, follower, &[]).unwrap();
    let error = raft.recover(0, 77).unwrap_err();
    assert!(
        error.to_string().contains("does not name the initial members"),
        "{error}"
    );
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
