//! Thesis §6.4: linearizable reads without an entry in the log. Rules 49 to 52.

use pontoon_core::*;

use crate::kit::*;

/// A leader of three; server 2 has its first entry, server 3 has answered nothing.
fn leader() -> Server {
    let mut server = server().service().lead();
    server.is_acked_by(2).sent();
    server
}

/// The same with leases, whose servers wait 300 ms before they vote for others.
fn leaseholder() -> Server {
    let mut server = server().service().tune(|config| config.read_lease = true).lead();
    server.is_acked_by(2).reads(1).waits(100).is_acked_by(2);
    assert_eq!(server.may_read(), [(1, Some(1))]);
    server
}

/// Rule 51: the leader notes its commit index, and answers when a majority has confirmed
/// after that that it still leads.
#[test]
fn rule_51_a_read_waits_for_a_majority() {
    let mut server = leader();
    server.reads(7);
    assert_eq!(server.may_read(), []);
    assert_eq!(server.sent().len(), 2, "a heartbeat for each, at once");
    server.is_acked_by(3);
    assert_eq!(server.may_read(), [(7, Some(1))]);
}

/// Rule 50: the answer to a heartbeat that was sent before the read tells nothing of the
/// time since.
#[test]
fn rule_50_an_older_answer_confirms_no_read() {
    let mut server = leader();
    server.waits(150);
    let before = server.append_to(2);
    server.reads(7).hears(matched(1, before.seq, 1));
    assert_eq!(server.may_read(), []);
    server.is_acked_by(2);
    assert_eq!(server.may_read(), [(7, Some(1))]);
}

/// Rule 50: reads that come while answers are awaited wait for the next round, which
/// serves all of them.
#[test]
fn rule_50_later_reads_wait_for_the_next_round() {
    let mut server = leader();
    server.reads(7).reads(8).reads(9).is_acked_by(2);
    assert_eq!(server.may_read(), [(7, Some(1))]);
    server.is_acked_by(2);
    assert_eq!(server.may_read(), [(8, Some(1)), (9, Some(1))]);
}

/// Rule 49: a new leader does not know yet what is committed. Reads wait for the first
/// entry of its own term, which tells. §8
#[test]
fn rule_49_a_new_leaders_reads_wait_for_its_first_entry() {
    let mut server = server().service().log("1:- 1:a").lead();
    server.reads(7).hears(conflict(2, 99, 1, 1));
    assert_eq!((server.commit(), server.may_read()), (0, vec![]));
    server.hears(matched(2, 100, 3));
    assert_eq!((server.commit(), server.may_read()), (3, vec![(7, Some(3))]));
}

/// The next leader's log may never reach the index of the lost no-op.
#[test]
fn rule_49_a_read_fails_if_the_first_entry_is_never_committed() {
    let mut server = server().service().log("1:- 1:a").lead();
    server.reads(7).hears(conflict(2, 99, 1, 1)).follows(3);
    assert_eq!(server.may_read(), [(7, None)]);
}

/// A single server needs nobody's word.
#[test]
fn a_lone_server_answers_at_once() {
    let mut server = server().service().of(1).start();
    server.times_out().reads(7);
    assert_eq!(server.may_read(), [(7, Some(1))]);
}

/// A follower's host can read as well: its leader says up to where it must have applied.
#[test]
fn a_follower_asks_its_leader() {
    let mut follower = server().service().start();
    follower.follows(1).reads(7);
    let [Message::ReadIndex(request)] = &follower.sent_to(2)[..] else {
        panic!("the follower sent no single ReadIndex");
    };
    follower.hears(answer_read(1, request.read, Some(5)));
    assert_eq!(follower.may_read(), [(7, Some(5))]);

    let mut leader = leader();
    leader.hears(ask_read(1, 7)).is_acked_by(3);
    let answers =
        |message: &Message| matches!(message, Message::ReadIndexReply(m) if (m.read, m.index) == (7, Some(1)));
    assert!(leader.replies().iter().any(answers));
}

/// Where no leader is known, the host is told to ask again.
#[test]
fn without_a_leader_reads_are_refused() {
    let mut server = server().service().start();
    server.reads(7);
    assert_eq!(server.may_read(), [(7, None)]);
    server.hears(ask_read(1, 8));
    assert!(matches!(&server.replies()[..], [Message::ReadIndexReply(m)] if m.index.is_none()));
}

/// A leader that is deposed answers the reads that it cannot serve any more, those that
/// waited for the next round too. Rule 51
#[test]
fn rule_51_a_deposed_leader_refuses_its_reads() {
    let mut server = leader();
    server.reads(7).reads(8).hears(ask_read(1, 9).by(3)).sent();
    server.hears(append(2).by(3));
    assert_eq!(server.may_read(), [(7, None), (8, None)]);
    let refused = |message: &Message| matches!(message, Message::ReadIndexReply(m) if (m.read, m.index) == (9, None));
    assert!(server.sent_to(3).iter().any(refused));
}

/// Rule 51: a leader that is cut off answers no read, however long it is asked.
#[test]
fn rule_51_a_leader_that_is_cut_off_answers_no_read() {
    let mut server = leader();
    for read in 1..5 {
        server.reads(read).waits(70);
    }
    assert_eq!(server.may_read(), []);
    server.waits(400);
    assert_eq!(server.may_read(), [(1, None), (2, None), (3, None), (4, None)]);
}

/// A read that waits for a server that leaves the cluster does not wait for ever. §6
#[test]
fn a_removed_server_holds_up_no_read() {
    let mut server = server().service().of(2).lead();
    server.is_acked_by(2).sent();
    let change = server.changes("!2");
    let sent = server.append_to(2);
    assert_eq!(sent.prev_log_index + 1, change.index);
    server.reads(7).hears(matched(1, sent.seq, change.index));
    assert_eq!(
        (server.members().as_str(), server.may_read()),
        ("voters 1", vec![(7, Some(1))])
    );
}

/// Rule 52: with leases a leader that a majority confirmed lately answers at once. The
/// lease counts from when the round began, not from the answer, and is a tenth shorter
/// than the time in which nobody votes for others.
#[test]
fn rule_52_a_lease_counts_from_the_request() {
    let mut server = leaseholder();
    server.waits(169).reads(2);
    assert_eq!(server.may_read(), [(2, Some(1))], "269 ms after the round began");
    server.waits(1).reads(3);
    assert_eq!(server.may_read(), []);
}

/// Rule 52: a server that is asked to take over may be elected at any time, so there is no
/// lease from then on, also if the transfer fails.
#[test]
fn rule_52_a_transfer_ends_the_lease() {
    let mut server = leaseholder();
    server.raft.transfer(server.now_ms, 3).expect("it leads");
    server.reads(2);
    assert_eq!(server.may_read(), []);
    server.is_acked_by(2).reads(3);
    assert_eq!(server.may_read(), [(2, Some(1))]);
}

/// Rule 52: a follower keeps its promise to vote for nobody else also if it hears of a new
/// term meanwhile, and if it restarts.
#[test]
fn rule_52_a_follower_keeps_its_promise() {
    let mut server = server().service().tune(|config| config.read_lease = true).start();
    server.now_ms += 300;
    server.follows(1).times_out().hears(append(1)).sent();
    server.hears(refused(5).before().answering(2).by(3));
    assert_eq!((server.term(), server.leader()), (4, None));
    server.sent();
    assert!(!server.hears(ask(5).log(9, 4).by(3)).grants());
    server.restart();
    server.now_ms += 299;
    assert!(!server.hears(ask(5).log(9, 4).by(3)).grants());
    server.now_ms += 1;
    assert!(server.hears(ask(5).log(9, 4).by(3)).grants());
}

/// Rule 62: each read causes a heartbeat, so that there is no silence. An entry that was lost
/// is sent again all the same.
#[test]
fn rule_62_reads_do_not_hide_a_loss() {
    let mut server = leader();
    server.proposes("a");
    server.sent();
    let is_repeated = (1..20).any(|read| {
        server.waits(20).reads(read);
        let heard = server.append_to(2);
        server.hears(matched(1, heard.seq, 1));
        !heard.entries.is_empty()
    });
    assert!(is_repeated);
}

/// A server of the lab profile votes as soon as it is asked, whatever it has promised.
#[test]
fn the_lab_has_no_leases() {
    let mut config = Config::lab(1, vec![1, 2, 3], 7);
    config.read_lease = true;
    let refused = config.validate().expect_err("a lease would not hold");
    assert!(refused.to_string().contains("read_lease"), "{refused}");
}
