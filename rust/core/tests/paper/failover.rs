//! Fast failover after a report that the leader is down: rules 86 and 87.

use pontoon_core::*;

use crate::kit::*;

/// Server 1, which follows server 2 in term 4.
fn follower(tune: impl FnOnce(&mut Config)) -> Server {
    let mut server = server().service().tune(tune).log("4:a").start();
    server.hears(append(4).prev(1, 4));
    server.sent();
    server
}

fn report(server: &mut Server, id: NodeId) {
    server.raft.server_down(server.now_ms, id);
    server.work();
}

fn pre_vote(by: NodeId, last_index: Index) -> Said<RequestVote> {
    ask(5).log(last_index, 4).ballot(Ballot::PreVote).by(by)
}

#[test]
fn rule_86_a_report_about_the_leader_starts_a_pre_vote() {
    let mut server = follower(|_| {});
    let deadline_ms = server.raft.deadline_ms();
    report(&mut server, 2);
    assert_eq!((server.role(), server.term()), (Role::PreCandidate, 4));
    assert_eq!(
        server.raft.deadline_ms(),
        deadline_ms,
        "the ordinary election is not delayed"
    );
    server.hears(granted(5).before().by(3)).hears(granted(5).by(3));
    assert_eq!(server.role(), Role::Leader);
}

#[test]
fn rule_86_other_reports_change_nothing() {
    let mut lab = server().log("4:a").start();
    lab.hears(append(4).prev(1, 4));
    let leader = server().service().lead();
    for (mut server, id) in [(follower(|_| {}), 3), (follower(|_| {}), 9), (lab, 2), (leader, 1)] {
        let before = server.raft.status();
        report(&mut server, id);
        assert_eq!(server.raft.status(), before);
    }
}

#[test]
fn rule_86_the_leader_ends_a_wrong_report() {
    let mut server = follower(|_| {});
    report(&mut server, 2);
    server.hears(refused(4).before().answering(5).by(3));
    server.hears(append(4).prev(1, 4)).sent();
    assert_eq!((server.leader(), server.term()), (Some(2), 4));
    assert!(!server.hears(pre_vote(3, 9)).grants());
}

#[test]
fn rule_86_a_follower_waits_out_the_lease() {
    let mut lease_ms = 0;
    let mut server = follower(|config| (config.read_lease, lease_ms) = (true, config.election_timeout_ms_min));
    report(&mut server, 2);
    assert!(!server.waits(lease_ms - 1).hears(pre_vote(3, 9)).grants());
    assert_eq!(server.role(), Role::Follower);
    assert_eq!(server.waits(1).role(), Role::PreCandidate);
    assert!(!server.hears(pre_vote(3, 1)).grants(), "the order applies then too");
}

#[test]
fn rule_87_a_later_server_is_rejected_and_asked_again() {
    let mut server = follower(|_| {});
    report(&mut server, 2);
    server.hears(refused(4).before().answering(5).by(3)).sent();
    let sent = server.hears(pre_vote(3, 1)).sent_to(3);
    assert!(
        sent.iter()
            .any(|m| matches!(m, Message::RequestVoteReply(m) if !m.granted))
    );
    assert!(sent.iter().any(|m| matches!(m, Message::RequestVote(_))));
}

/// Servers without a report reject the first request, and then time out as usual.
#[test]
fn rule_87_a_rival_makes_the_first_server_ask_every_voter_again() {
    let mut server = server().service().of(5).log("4:a").start();
    server.hears(append(4).prev(1, 4));
    report(&mut server, 2);
    server.hears(granted(5).before().by(5)).sent();
    let sent = server.hears(pre_vote(3, 1)).sent();
    let requests = sent.iter().filter(|out| out.envelope.message.is_request());
    assert_eq!(Vec::from_iter(requests.map(|out| out.envelope.to)), [2, 3, 4]);
}

#[test]
fn rule_87_a_server_withdraws_for_a_longer_log() {
    let mut server = follower(|_| {});
    report(&mut server, 2);
    server.sent();
    assert!(server.hears(pre_vote(3, 2)).grants());
    server.hears(granted(5).before().by(3));
    assert_eq!((server.role(), server.term()), (Role::Follower, 4));
}

#[test]
fn rule_87_the_order_ends_with_the_election_timeout() {
    let mut server = follower(|_| {});
    report(&mut server, 2);
    server.times_out().sent();
    assert!(server.hears(pre_vote(3, 1)).grants());
}

#[test]
fn rule_87_a_persistent_rival_causes_few_requests() {
    let mut server = follower(|_| {});
    report(&mut server, 2);
    for _ in 0..100 {
        server.hears(pre_vote(3, 1));
    }
    assert!(server.sent_to(2).len() < 10);
}

#[test]
fn rule_86_a_learner_only_forgets_its_leader() {
    let mut server = follower(|config| config.voters = vec![2, 3]);
    let deadline_ms = server.raft.deadline_ms();
    report(&mut server, 2);
    assert_eq!((server.role(), server.leader()), (Role::Follower, None));
    assert_eq!((server.raft.deadline_ms(), server.sent()), (deadline_ms, vec![]));
}

#[test]
fn rule_87_the_order_applies_only_to_pre_votes_for_the_next_term() {
    for request in [ask(5), ask(5).ballot(Ballot::TakeOver), ask(6).ballot(Ballot::PreVote)] {
        let mut server = follower(|_| {});
        report(&mut server, 2);
        assert!(server.hears(request.clone().log(1, 4).by(3)).grants(), "{request:?}");
    }
}
