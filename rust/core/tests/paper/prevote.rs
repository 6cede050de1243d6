//! PreVote (thesis §9.6) and CheckQuorum (thesis §6.2), and how they get on with each
//! other: rules 17 to 19 and 21.

use pontoon_core::*;

use crate::kit::*;

/// A server asks whether it would be elected, and stands once a majority says so.
/// Thesis §9.6
#[test]
fn servers_ask_before_they_stand() {
    let mut server = server().service().log("4:a").start();
    server.times_out();
    assert_eq!((server.role(), server.term()), (Role::PreCandidate, 4));
    match &server.sent_to(2)[..] {
        [Message::RequestVote(m)] => assert_eq!((m.term, m.ballot), (5, Ballot::PreVote)),
        other => panic!("{other:?}"),
    }
    server.hears(granted(5).before());
    assert_eq!((server.role(), server.term()), (Role::Candidate, 5));
    assert_eq!(server.persisted_vote(), (5, Some(1)));
}

/// A server that nobody hears asks again and again, and keeps its term: it disturbs nobody
/// when it comes back. Thesis §9.6
#[test]
fn an_isolated_server_keeps_its_term() {
    let mut server = server().service().log("4:a").start();
    server.waits(10_000);
    assert_eq!((server.role(), server.term()), (Role::PreCandidate, 4));
}

/// A PreVote is no vote: a majority of them elects nobody. Thesis §9.6
#[test]
fn pre_votes_elect_nobody() {
    let mut server = server().service().start();
    server
        .times_out()
        .hears(granted(1).before())
        .hears(granted(1).before().by(3));
    assert_eq!(server.role(), Role::Candidate);
    server.hears(granted(1).by(3));
    assert_eq!(server.role(), Role::Leader);
}

/// Rule 17: whoever is asked keeps term, vote and election timer, and would vote for
/// others as well.
#[test]
fn rule_17_a_pre_vote_changes_nothing() {
    let mut server = server().service().term(3).voted(3).start();
    let (before, deadline_ms) = (server.raft.status(), server.raft.deadline_ms());
    server.now_ms += 100;
    assert!(server.hears(ask(5).ballot(Ballot::PreVote)).grants());
    assert!(server.hears(ask(5).ballot(Ballot::PreVote).by(3)).grants());
    assert_eq!((server.raft.status(), server.raft.deadline_ms()), (before, deadline_ms));
    assert_eq!(server.persisted_vote(), (3, Some(3)));
}

/// Rule 17: a log that is behind gets no PreVote either. §5.4.1
#[test]
fn rule_17_a_pre_vote_is_for_up_to_date_logs() {
    let mut server = server().service().log("1:a 2:b").start();
    assert!(!server.hears(ask(3).log(9, 1).ballot(Ballot::PreVote)).grants());
    assert!(server.hears(ask(3).log(2, 2).ballot(Ballot::PreVote)).grants());
}

/// Rule 17: a server that asks for an old term learns of the new one. Otherwise a server
/// with the longer log and another one with the higher term refuse each other for ever.
#[test]
fn rule_17_a_refusal_tells_a_higher_term() {
    let mut voter = server().service().term(6).start();
    voter.hears(ask(5).log(9, 4).ballot(Ballot::PreVote));
    match &voter.replies()[..] {
        [Message::RequestVoteReply(m)] => assert_eq!((m.granted, m.term), (false, 6)),
        other => panic!("{other:?}"),
    }
    let mut candidate = server().service().log("4:a").start();
    candidate.times_out().hears(refused(7).before().answering(5));
    assert_eq!((candidate.role(), candidate.term()), (Role::Follower, 6));
    candidate.times_out().hears(granted(7).before());
    assert_eq!((candidate.role(), candidate.term()), (Role::Candidate, 7));
}

/// Rule 18: a server that misses its leader has none to keep others away from. Otherwise
/// all ask, all refuse, and nobody is elected.
#[test]
fn rule_18_a_server_that_misses_its_leader_forgets_it() {
    let mut server = server().service().start();
    server.follows(1).times_out();
    assert_eq!((server.role(), server.leader()), (Role::PreCandidate, None));
    server.sent();
    assert!(server.hears(ask(2).ballot(Ballot::PreVote).by(3)).grants());
}

/// Rule 19: a follower that hears its leader neither votes for others nor follows them
/// into a new term, until it has missed the leader for the shortest election timeout.
/// Thesis §4.2.3
#[test]
fn rule_19_followers_keep_to_a_leader_that_they_hear() {
    let mut server = server().service().start();
    server.follows(1);
    assert!(!server.hears(ask(9).by(3)).grants());
    assert!(!server.hears(ask(9).ballot(Ballot::PreVote).by(3)).grants());
    assert_eq!((server.term(), server.leader()), (1, Some(2)));
    server.now_ms += 300;
    assert!(server.hears(ask(9).by(3)).grants());
}

/// Rule 19: a leader that hears a majority does not give way to a candidate either.
#[test]
fn rule_19_leaders_keep_their_office() {
    let mut server = server().service().lead();
    server.is_acked_by(2).sent();
    assert!(!server.hears(ask(9).log(9, 8).by(3)).grants());
    assert_eq!((server.role(), server.term()), (Role::Leader, 1));
}

/// Rule 21: a leader that hears no majority steps down, though its own messages may
/// arrive and keep the others from an election. Thesis §6.2
#[test]
fn rule_21_a_leader_that_hears_no_majority_steps_down() {
    let mut server = server().service().of(5).lead();
    for _ in 0..4 {
        server.waits(150).is_acked_by(2).is_acked_by(3);
    }
    assert_eq!(server.role(), Role::Leader, "three of five are there");
    for _ in 0..5 {
        server.waits(149).hears(stale(1, 0));
    }
    assert_eq!(
        (server.role(), server.leader(), server.term()),
        (Role::Follower, None, 1)
    );
    server.sent();
    assert!(server.hears(ask(2).log(9, 1).by(3)).grants(), "it keeps to nobody");
}

/// A leader whose host was asleep has heard nobody by its own fault: the silence counts
/// from when it woke. Thesis §6.2
#[test]
fn a_leader_that_slept_is_given_time() {
    let mut server = server().service().lead();
    server.is_acked_by(2);
    server.now_ms += 10_000;
    server.raft.tick(server.now_ms);
    server.work();
    assert_eq!(server.role(), Role::Leader);
    server.waits(450);
    assert_eq!(server.role(), Role::Follower);
}

/// In the labs a leader that is cut off goes on leading, and servers stand without asking.
#[test]
fn the_lab_profile_has_neither() {
    let mut server = server().lead();
    server.waits(10_000);
    assert_eq!(server.role(), Role::Leader);
    server.hears(ask(2)).times_out();
    assert_eq!((server.role(), server.term()), (Role::Candidate, 3));
}

#[test]
fn rule_17_a_pre_vote_for_the_current_term_is_rejected() {
    let mut server = server().service().term(4).start();
    assert!(!server.hears(ask(4).ballot(Ballot::PreVote)).grants());
    assert!(server.hears(ask(5).ballot(Ballot::PreVote)).grants());
}

/// Otherwise it would depose the leader that it has just helped to elect.
#[test]
fn a_server_that_votes_gives_up_its_pre_vote() {
    let mut server = server().service().term(4).start();
    assert!(server.times_out().hears(ask(4)).grants());
    server.hears(granted(5).before().by(3));
    assert_eq!((server.role(), server.term()), (Role::Follower, 4));
}

#[test]
fn rule_21_a_leader_whose_ticks_are_always_late_still_steps_down() {
    let mut server = server().service().lead();
    for _ in 0..10 {
        server.now_ms += 250;
        server.raft.tick(server.now_ms);
    }
    assert_ne!(server.role(), Role::Leader);
}

#[test]
fn forget_leader_frees_only_a_follower_without_leases() {
    for read_lease in [false, true] {
        let mut server = server().service().tune(|c| c.read_lease = read_lease).start();
        server.follows(1);
        server.raft.forget_leader(server.now_ms);
        assert_eq!(server.leader().is_some(), read_lease);
        assert_eq!(server.hears(ask(2).by(3)).grants(), !read_lease);
    }
    let mut candidate = server().service().start();
    candidate.times_out();
    for mut server in [candidate, server().service().lead()] {
        let before = server.raft.status();
        server.raft.forget_leader(server.now_ms);
        assert_eq!(server.raft.status(), before);
    }
}
