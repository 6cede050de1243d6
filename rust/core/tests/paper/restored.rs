//! What a server makes of what its storage gives back, and how a cluster or a server that
//! knows nobody begins. Rules 10 and 16.

use pontoon_core::*;

use crate::kit::*;

/// With a commit index the state machine goes on without waiting for a leader.
#[test]
fn a_stored_commit_index_is_used_at_once() {
    let mut server = server().log("1:a 1:b 1:c").committed(2).start();
    assert_eq!(server.work().applied(), "a b");
}

/// A commit index beyond the log means that entries were lost.
#[test]
fn a_commit_index_beyond_the_log_is_refused() {
    let restored = Restored {
        entries: entries("1:a"),
        commit_index: 2,
        hard_state: HardState {
            term: 1,
            voted_for: None,
        },
        ..Restored::default()
    };
    let refused = Raft::restore(Config::lab(1, vec![1, 2, 3], 7), restored, 0).expect_err("an entry is missing");
    assert_eq!(
        refused.to_string(),
        "the restored state is corrupt: its commit index is beyond its log"
    );
}

/// A log whose end was written without the term that came with it: the server goes on in
/// the term of its last entry, in which it had not voted, and writes that.
#[test]
fn a_torn_tail_brings_its_term() {
    let mut server = server().service().term(1).voted(3).start();
    server.disk.0.entries = entries("1:- 2:-");
    server.restart();
    assert_eq!(server.term(), 2);
    server.work();
    assert_eq!(server.persisted_vote(), (2, None));
}

/// Where members change, the commit index tells a server that a change is in effect. Here
/// it is all that is left of two servers. Rule 16
#[test]
fn rule_16_a_server_that_is_left_alone_restarts_alone() {
    let mut server = server().service().of(2).lead();
    server.is_acked_by(2);
    server.changes("!2");
    server.receives(matched(1, 99, 2));
    server.apply();
    let work = server.takes();
    assert!(
        work.persist.is_some(),
        "storage has an occasion to write the commit index"
    );
    server.finish(work);
    server.disk.0.commit_index = server.commit();
    server.restart();
    server.work().times_out();
    assert_eq!((server.members().as_str(), server.role()), ("voters 1", Role::Leader));
}

/// A first entry that names the members founds a cluster. All begin with it, and it is
/// committed.
#[test]
fn a_first_entry_can_found_the_cluster() {
    let mut server = server()
        .service()
        .tune(|config| config.voters.clear())
        .log("1:+1+2+3")
        .start();
    assert_eq!(server.work().members(), "voters 1 2 3");
    server.times_out();
    assert_eq!(server.role(), Role::PreCandidate);
}

/// A server that joins and knows nobody waits, and learns from the log who belongs to the
/// cluster.
#[test]
fn a_server_that_knows_nobody_waits_for_a_leader() {
    let mut server = server().service().tune(|config| config.voters.clear()).start();
    server.waits(5000);
    assert_eq!((server.role(), server.term()), (Role::Follower, 0));
    server.hears(append(2).entries("1:+2+3 2:- 2:~1").commit(3));
    assert_eq!(server.members(), "voters 2 3, learners 1");
}

/// The same by a snapshot. Rule 10
#[test]
fn rule_10_a_server_that_knows_nobody_learns_from_a_snapshot() {
    let mut server = server().service().tune(|config| config.voters.clear()).start();
    server.hears(install(2, 9, 2, "s").members(Membership::of(vec![1, 2, 3])));
    server.times_out();
    assert_eq!(
        (server.members().as_str(), server.role()),
        ("voters 1 2 3", Role::PreCandidate)
    );
}

/// A log that does not name the founders does not tell a server who belongs to the cluster:
/// with the first change it would take itself for the only voter. It waits for a snapshot,
/// or is configured with the founders.
#[test]
fn a_log_without_founders_needs_a_configuration() {
    let mut lost = server().service().tune(|config| config.voters.clear()).start();
    lost.hears(append(1).entries("1:- 1:+1").commit(2)).waits(5000);
    assert_eq!((lost.members().as_str(), lost.role()), ("voters ", Role::Follower));
    let mut told = server().service().tune(|config| config.voters = vec![2, 3]).start();
    told.hears(append(1).entries("1:- 1:+1").commit(2));
    assert_eq!(told.members(), "voters 1 2 3");
}

/// A server that joined a cluster knows nobody until a snapshot tells it. A change in its log is
/// not the one that founded the cluster, and may not be committed.
#[test]
fn only_the_first_entry_founds_a_cluster() {
    let mut server = server().service().tune(|config| config.voters.clear()).start();
    server.hears(append(1).entries("1:- 1:a 1:~5"));
    server.restart();
    assert_eq!(server.commit(), 0);
}
