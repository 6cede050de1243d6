//! §6: several servers change in one step, by way of a joint configuration. Rules 38, 41
//! and 42.

use pontoon_core::*;

use crate::kit::*;

/// A leader of servers 1, 2 and 3, which are being exchanged for 1, 4 and 5: C_old,new is
/// in effect, C_new is in the log.
fn exchanging() -> Server {
    let mut server = server().service().lead();
    server.is_acked_by(2);
    server.changes("+4+5!2!3");
    server.is_acked_by(2);
    assert_eq!(server.members(), "voters 1 4 5, joint with 1 2 3");
    server
}

/// The membership of [`exchanging`].
fn joint() -> Membership {
    Membership {
        outgoing: vec![1, 2, 3],
        auto_leave: true,
        ..Membership::of(vec![1, 4, 5])
    }
}

/// "Once C_old,new has been committed … it is now safe for the leader to create a log
/// entry describing C_new". §6
#[test]
fn c_new_follows_when_c_old_new_is_committed() {
    let mut server = server().service().lead();
    server.is_acked_by(2);
    server.changes("+4+5!2!3");
    server.proposes("a");
    server.waits(10);
    assert_eq!(server.log(), "1:- 1:+4+5!2!3 1:a", "commands go on meanwhile");
    server.hears(matched(1, 99, 2)).waits(10);
    assert_eq!(server.log(), "1:- 1:+4+5!2!3 1:a 1:!");
}

/// "Agreement requires separate majorities from both the old and new configurations". §6
#[test]
fn rule_41_entries_need_both_majorities() {
    let mut server = exchanging();
    server.is_acked_by(4).is_acked_by(5).is_acked_by(4);
    assert_eq!(server.commit(), 2, "none of the old voters but the leader has C_new");
    server.is_acked_by(2).is_acked_by(4); // server 4 confirms the commit (rule 90)
    assert_eq!(server.commit(), 3);
    assert_eq!(server.members(), "voters 1 4 5");
}

/// The old majority alone decides nothing either. §6
#[test]
fn rule_41_the_old_voters_need_the_new_ones() {
    let mut server = exchanging();
    server.hears(matched(1, 99, 3)).hears(matched(1, 99, 3).by(3));
    assert_eq!(server.commit(), 2);
}

/// So does an election, also after a restart. §6
#[test]
fn rule_41_candidates_need_both_majorities() {
    let mut server = server().service().snapshot(2, 1, "s").members(joint()).start();
    server.times_out();
    server.hears(granted(2).before().by(4)).hears(granted(2).before().by(5));
    assert_eq!(server.role(), Role::PreCandidate);
    server.hears(granted(2).before().by(3));
    assert_eq!(server.role(), Role::Candidate);
    server.hears(granted(2).by(2)).hears(granted(2).by(3));
    assert_eq!(server.role(), Role::Candidate);
    server.hears(granted(2).by(4));
    assert_eq!(server.role(), Role::Leader);
}

/// So does a leader that wants to stay one, and a read. §6
#[test]
fn rule_41_reads_and_leadership_need_both_majorities() {
    let mut server = exchanging();
    server.reads(7).is_acked_by(4).is_acked_by(5);
    assert_eq!(server.may_read(), []);
    for _ in 0..5 {
        server.waits(149).is_acked_by(4).is_acked_by(5);
    }
    assert_eq!((server.role(), server.may_read()), (Role::Follower, vec![(7, None)]));
}

/// Rule 42: a leader that finds C_old,new in effect ends it as soon as it has committed an
/// entry of its own term, without waiting for a command.
#[test]
fn rule_42_a_new_leader_ends_the_change_of_its_predecessor() {
    let mut server = server().service().snapshot(2, 1, "s").members(joint()).start();
    server.times_out();
    for peer in [2, 4] {
        server.hears(granted(2).before().by(peer));
    }
    for peer in [2, 4] {
        server.hears(granted(2).by(peer));
    }
    assert_eq!(server.log(), "2:-");
    server.is_acked_by(2).is_acked_by(4);
    assert_eq!(server.log(), "2:- 2:!");
    server.is_acked_by(2).is_acked_by(4).is_acked_by(4);
    assert_eq!(server.members(), "voters 1 4 5");
}

/// Rule 42: the same where the new leader still has to commit C_old,new itself.
#[test]
fn rule_42_a_new_leader_commits_c_old_new_and_ends_it() {
    let mut server = server().service().log("1:- 1:+4+5!2!3").lead();
    server.is_acked_by(2);
    assert_eq!(server.members(), "voters 1 4 5, joint with 1 2 3");
    assert_eq!(server.log(), "1:- 1:+4+5!2!3 2:- 2:!");
}

/// Rule 38: a snapshot that is taken meanwhile has both sets of voters.
#[test]
fn rule_38_a_snapshot_has_both_sets_of_voters() {
    let mut server = exchanging();
    server.snapshots(2, "s");
    let snapshot = server.persisted().snapshot.clone().expect("a snapshot");
    assert_eq!(snapshot.members, Some(joint().into()));
    server.restart();
    assert_eq!(server.members(), "voters 1 4 5, joint with 1 2 3");
}

/// Rule 40: until C_new is in effect no other change begins.
#[test]
fn rule_40_no_change_begins_during_another() {
    let mut server = exchanging();
    assert!(matches!(server.refuses_change("~6"), Refused::Busy(_)));
    server.is_acked_by(2).is_acked_by(4).is_acked_by(4);
    server.changes("~6");
}

/// A host may want to end the change itself, as with etcd's explicit transitions: then the
/// leader waits for a change without steps.
#[test]
fn an_explicit_change_ends_when_the_host_says_so() {
    let mut server = server().service().lead();
    server.is_acked_by(2);
    let change = Change {
        transition: Transition::Explicit,
        ..read_change("+4")
    };
    server
        .raft
        .propose_change(server.now_ms, change, false)
        .expect("it leads");
    server.work().is_acked_by(2);
    assert_eq!(server.members(), "voters 1 2 3 4, joint with 1 2 3");
    assert!(matches!(server.refuses_change("~6"), Refused::Busy(_)));
    server.changes("!");
    server.is_acked_by(2).is_acked_by(4).is_acked_by(4);
    assert_eq!(server.members(), "voters 1 2 3 4");
}

/// An old voter that is to be a learner votes until the change ends. §6
#[test]
fn a_demoted_voter_votes_until_the_end() {
    let mut server = server().service().lead();
    server.is_acked_by(2);
    server.changes("~2+4");
    server.is_acked_by(2);
    assert_eq!(server.members(), "voters 1 3 4, joint with 1 2 3, demoted 2");
    server.is_acked_by(2).is_acked_by(4).is_acked_by(4);
    assert_eq!(server.members(), "voters 1 3 4, learners 2");
}

/// Rule 43: a leader that is not among the new voters leads until C_new is in effect, and
/// does not count itself among them.
#[test]
fn rule_43_a_leader_counts_itself_among_the_old_voters_only() {
    let mut server = server().service().lead();
    server.is_acked_by(2);
    server.changes("+4!1!3");
    server.is_acked_by(2);
    assert_eq!(server.members(), "voters 2 4, joint with 1 2 3");
    server.hears(matched(1, 99, 3)).is_acked_by(2);
    assert_eq!(server.commit(), 2, "only one of the two new voters has C_new");
    server.hears(matched(1, 99, 3).by(4)).is_acked_by(4);
    assert_eq!((server.members().as_str(), server.commit()), ("voters 2 4", 3));
    assert_eq!(server.role(), Role::Leader, "the others do not know yet");
}
