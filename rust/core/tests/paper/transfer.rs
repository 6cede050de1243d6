//! Thesis §3.10: a leader hands over to another server. Rules 47 and 48.

use pontoon_core::*;

use crate::kit::*;

/// A leader of three; the logs of 1 and 2 are the same, server 3 has not answered yet.
fn leader() -> Server {
    let mut server = server().service().lead();
    server.is_acked_by(2).sent();
    server
}

fn is_asked(server: &mut Server, peer: NodeId) -> bool {
    let sent = server.sent_to(peer);
    sent.iter().any(|message| matches!(message, Message::TimeoutNow(_)))
}

/// A server with the whole log is asked to take over at once. It stands without asking
/// first, in a ballot for which the others leave their leader.
#[test]
fn leadership_is_handed_over() {
    let mut leader = leader();
    leader.raft.transfer(leader.now_ms, 2).expect("it leads");
    leader.work();
    assert_eq!(leader.raft.transferee(), Some(2));
    assert!(is_asked(&mut leader, 2));

    let mut heir = server().service().start();
    heir.follows(1).hears(take_over(1));
    assert_eq!((heir.role(), heir.term()), (Role::Candidate, 2));
    let asks = |message: &Message| matches!(message, Message::RequestVote(m) if m.ballot == Ballot::TakeOver);
    assert!(heir.sent_to(3).iter().any(asks));

    leader.hears(ask(2).log(1, 1).ballot(Ballot::TakeOver));
    assert_eq!((leader.role(), leader.term()), (Role::Follower, 2));
    assert!(leader.grants());
}

/// Rule 18: a server that was to take over, and did not win, keeps to the old leader no more.
#[test]
fn rule_18_who_takes_over_votes_for_others() {
    let mut heir = server().service().start();
    heir.follows(1).hears(take_over(1)).sent();
    heir.hears(ask(3).log(1, 1).ballot(Ballot::PreVote));
    assert!(heir.grants());
}

/// Rule 47: proposals under way reach the new leader, and no new ones are taken meanwhile:
/// it would never reach the end of the log.
#[test]
fn rule_47_no_commands_during_a_transfer() {
    let mut server = leader();
    server.proposes("a");
    server.raft.transfer(server.now_ms, 2).expect("it leads");
    assert_eq!(
        server.raft.propose(server.now_ms, "b".into()),
        Err(NotLeader { leader: None })
    );
    assert!(matches!(server.refuses_change("~4"), Refused::Busy(_)));
    server.work();
    assert!(!is_asked(&mut server, 2), "it may not have the command yet");
    server.hears(matched(1, 99, 2));
    assert!(is_asked(&mut server, 2));
}

/// Rule 47: a transfer that does not work is over after an election timeout.
#[test]
fn rule_47_a_failed_transfer_lets_commands_in_again() {
    let mut server = leader();
    server.raft.transfer(server.now_ms, 3).expect("it leads");
    for _ in 0..5 {
        server.waits(150).is_acked_by(2);
    }
    assert_eq!((server.role(), server.raft.transferee()), (Role::Leader, None));
    server.proposes("a");
}

#[test]
fn rule_47_a_transfer_to_the_leader_ends_the_one_in_progress() {
    let mut server = leader();
    server.raft.transfer(server.now_ms, 2).expect("it leads");
    server
        .raft
        .transfer(server.now_ms, 1)
        .expect("a transfer is in progress");
    server.work();
    assert!(!is_asked(&mut server, 2));
    server.proposes("a");
    assert!(matches!(
        server.raft.transfer(server.now_ms, 1),
        Err(Refused::Invalid(_))
    ));
}

/// Rule 48: a request to take over that waited for a slow disk is dropped with the transfer: by
/// the time it left, its receiver could lack new entries.
#[test]
fn rule_48_a_late_request_to_take_over_is_dropped() {
    let mut server = leader();
    server.raft.propose(server.now_ms, "a".into()).expect("it leads");
    let slow = server.takes();
    server.hears(matched(1, 99, 2));
    server.raft.transfer(server.now_ms, 2).expect("it leads");
    for _ in 0..5 {
        server.waits(150).hears(matched(1, 99, 2));
    }
    assert_eq!(server.raft.transferee(), None);
    server
        .raft
        .propose(server.now_ms, "b".into())
        .expect("commands are taken again");
    server.finish(slow);
    server.work();
    assert!(!is_asked(&mut server, 2));
}

/// Rule 47: a server that loses its office during a transfer and leads again has none
/// under way.
#[test]
fn rule_47_a_transfer_ends_with_the_office() {
    let mut server = leader();
    server.raft.transfer(server.now_ms, 3).expect("it leads");
    server.hears(append(2).by(3)).is_elected();
    assert_eq!(server.raft.transferee(), None);
    server.proposes("a");
}

/// A second transfer takes the place of the first.
#[test]
fn a_transfer_can_be_directed_elsewhere() {
    let mut server = leader();
    server.raft.transfer(server.now_ms, 3).expect("it leads");
    server.raft.transfer(server.now_ms, 2).expect("it leads");
    server.work();
    assert_eq!(server.raft.transferee(), Some(2));
    server.hears(matched(1, 99, 1).by(3));
    assert!(!is_asked(&mut server, 3));
}

/// Rule 48: a server that is behind is asked once it has the whole log: it would not be
/// elected before.
#[test]
fn rule_48_only_a_server_with_the_whole_log_is_asked() {
    let mut server = leader();
    server.raft.transfer(server.now_ms, 3).expect("it leads");
    server.work();
    assert!(!is_asked(&mut server, 3));
    server.hears(matched(1, 99, 1).by(3));
    assert!(is_asked(&mut server, 3));
}

/// Rule 48: a server that hears its leader votes for the one that this leader wants.
#[test]
fn rule_48_voters_follow_their_leaders_wish() {
    let mut server = server().service().start();
    server.follows(1);
    assert!(!server.hears(ask(2).by(3)).grants());
    assert!(server.hears(ask(2).ballot(Ballot::TakeOver).by(3)).grants());
}

/// Rule 48: only another voter can take over; of a membership change under way, only one
/// that stays.
#[test]
fn rule_48_only_voters_take_over() {
    let mut server = leader();
    server.changes("~4");
    server.is_acked_by(2);
    for to in [1, 4, 9] {
        let refused = server.raft.transfer(server.now_ms, to);
        assert!(matches!(refused, Err(Refused::Invalid(_))), "{to}");
    }
    server.changes("+5!3");
    server.is_acked_by(2);
    assert_eq!(server.members(), "voters 1 2 5, joint with 1 2 3, learners 4");
    assert!(matches!(
        server.raft.transfer(server.now_ms, 3),
        Err(Refused::Invalid(_))
    ));
    assert!(server.raft.transfer(server.now_ms, 2).is_ok());
}

/// A request to take over that arrives a term late is answered and ignored.
#[test]
fn an_old_request_to_take_over_is_ignored() {
    let mut server = server().service().start();
    server.follows(2);
    server.hears(take_over(1).by(3));
    assert_eq!((server.role(), server.leader()), (Role::Follower, Some(2)));
    assert!(matches!(&server.replies()[..], [Message::TimeoutNowReply(m)] if m.term == 2));
}

/// Whoever does not lead has nothing to hand over, and says who does.
#[test]
fn only_the_leader_hands_over() {
    let mut server = server().service().start();
    server.follows(1);
    let refused = server.raft.transfer(server.now_ms, 3);
    assert_eq!(refused, Err(Refused::NotLeader(NotLeader { leader: Some(2) })));
}

#[test]
fn rule_47_a_transfer_expires_without_a_tick() {
    let mut server = server().service().lead();
    server.is_acked_by(2).is_acked_by(3);
    server.raft.transfer(server.now_ms, 2).unwrap();
    assert!(server.raft.propose(server.now_ms, "a".into()).is_err());
    assert!(server.raft.propose(server.now_ms + 1000, "a".into()).is_ok());
}

#[test]
fn a_leader_ignores_timeout_now() {
    let mut server = server().service().lead();
    server.hears(take_over(1));
    assert_eq!((server.role(), server.term()), (Role::Leader, 1));
}
