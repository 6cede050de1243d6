//! A cluster grows to at most 1,024 servers. A log that already has more still works.

use std::ops::RangeInclusive;

use pontoon_core::*;

use crate::kit::*;

fn learners(ids: RangeInclusive<NodeId>) -> String {
    ids.map(|id| format!("~{id}")).collect()
}

fn assert_rejected(server: &mut Server, change: &str) {
    let reason = server.refuses_change(change);
    assert!(
        matches!(reason, Refused::Invalid(why) if why.contains("1024")),
        "{reason:?}"
    );
}

#[test]
fn a_leader_rejects_server_1025() {
    let mut server = server().service().lead();
    server.is_acked_by(2);
    server.changes(&learners(4..=1024));
    server.is_acked_by(2).is_acked_by(2); // the second ends the joint configuration
    assert_rejected(&mut server, "~1025");
    server.changes("!4");
    server.is_acked_by(2);
    server.changes("~1025");
}

#[test]
fn a_leader_rejects_a_change_that_storage_could_not_read() {
    let mut server = server().service().lead();
    server.is_acked_by(2);
    assert_rejected(&mut server, &"~4".repeat(1025));
}

#[test]
fn a_host_cannot_configure_or_set_1025_servers() {
    let many = Vec::from_iter(1..=1025);
    let error = Config::service(1, many.clone(), 0).validate().unwrap_err();
    assert!(error.to_string().contains("the limit is 1024"), "{error}");
    let mut server = server().service().start();
    let with_learners = Membership {
        learners: many[1..].to_vec(),
        ..Membership::of(vec![1])
    };
    let joint = Membership {
        outgoing: many.clone(),
        ..Membership::of(vec![1])
    };
    for members in [Membership::of(many), with_learners, joint] {
        let reason = server.raft.set_members(0, members).unwrap_err();
        assert!(reason.to_string().contains("1024"), "{reason}");
    }
    assert_eq!(server.raft.members().members(), [1, 2, 3]);
}

/// Four entries that add learners to three voters.
fn growth_to_1100_servers() -> String {
    format!("1:{} 1:! 1:{} 1:!", learners(4..=600), learners(601..=1100))
}

#[test]
fn a_larger_cluster_replays_and_changes_but_does_not_grow() {
    let mut server = server().service().log(&growth_to_1100_servers()).committed(4).start();
    server.work().is_elected().is_acked_by(2);
    assert_eq!(server.raft.members().members().len(), 1100);
    assert_rejected(&mut server, "~1101");
    server.changes("+4");
}

#[test]
fn recovery_of_a_larger_cluster_writes_changes_that_can_be_read() {
    let mut trio = trio::Trio::stopped(0, Vec::new());
    trio.bootstrap(0, &[1, 2, 3]);
    trio.disks[0].0.entries.extend(entries(&growth_to_1100_servers()));
    trio.start(&[0]);
    trio.raft(0).recover(0, 77).unwrap();
    trio.run(10);
    for entry in &trio.disks[0].0.entries {
        if let Payload::Change(change) = &entry.payload {
            assert!(Change::from_bytes(&change.to_bytes()).is_some());
        }
    }
    trio.start(&[0]);
    assert!(trio.elects());
    assert_eq!(trio.raft(0).members().members(), [1]);
}
