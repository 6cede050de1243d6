//! The rules of Raft that are easily got wrong, each as a small function with
//! its section of the paper. "Rule 22" is number 22 of `docs/rules.md`, which
//! tells where real systems broke it.
//!
//! A parameter with an underscore does not matter to the rule. It is there
//! because systems have wrongly let it decide.

use rand::Rng;
use rand::rngs::SmallRng;

use crate::config::Profile;
use crate::entry::{Entry, HardState, Snapshot};
use crate::log::Log;
use crate::membership::Membership;
use crate::message::{Ballot, Message};
use crate::raft::Role;
use crate::work::{LogDelta, Persist};
use crate::{Index, NodeId, Term};

// Terms and leaders

/// §5.1: a higher term, in a request or a reply, turns a server of any role
/// into a follower of that term (rule 13).
pub(crate) fn is_deposed(_role: Role, message_term: Term, current_term: Term) -> bool {
    message_term > current_term
}

/// Term and vote in `term`. They change together (rule 1): a new term begins
/// without a vote, and within a term the vote stays (rule 2).
pub(crate) fn hard_state_in(term: Term, before: HardState) -> HardState {
    match term > before.term {
        true => HardState { term, voted_for: None },
        false => before,
    }
}

/// §5.2: a server that sends entries or a snapshot in the current term leads
/// it, and a candidate of that term follows it too (rule 13).
pub(crate) fn is_current_leader(_role: Role, request_term: Term, current_term: Term) -> bool {
    request_term >= current_term
}

/// §5.2: a term has one leader. Two are a bug, and going on would lose data (rule 15).
pub(crate) fn check_one_leader(known: Option<NodeId>, leader: NodeId, term: Term) {
    if let Some(known) = known {
        assert!(known == leader, "servers {known} and {leader} both lead term {term}");
    }
}

// Elections

/// What a message was to the server that received it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Heard {
    /// A request of the current term's leader.
    Leader,
    /// A vote request that was granted.
    Elected,
    /// Anything else.
    Other,
}

/// §5.2: a server waits anew for an election after it has heard the current
/// leader or granted its vote, and after nothing else (rule 14).
pub(crate) fn resets_election_timer(heard: Heard) -> bool {
    heard != Heard::Other
}

/// §5.2: timeouts are random in `[min, max)`, so that votes are seldom split.
pub(crate) fn election_timeout_ms(rng: &mut SmallRng, min: u64, max: u64) -> u64 {
    rng.random_range(min..max)
}

/// §5.2: one vote in a term, first come, first served.
pub(crate) fn may_vote_for(candidate: NodeId, voted_for: Option<NodeId>) -> bool {
    voted_for.is_none_or(|voted| voted == candidate)
}

/// §5.4.1: the log with the later last term is more up to date, and of two with
/// the same last term the longer one (rule 11).
pub(crate) fn is_up_to_date(last_term: Term, last_index: Index, own_term: Term, own_index: Index) -> bool {
    (last_term, last_index) >= (own_term, own_index)
}

/// A vote counts in the term in which it was asked for (rule 12).
pub(crate) fn vote_counts(request_term: Term, current_term: Term) -> bool {
    request_term == current_term
}

/// §5.2: a majority is more than half of the voters. A server that is alone is one
/// (rule 16).
pub(crate) fn is_majority(servers: usize, voters: usize) -> bool {
    servers > voters / 2
}

/// Whether a majority of the voters has something: the leader `_own` among them only if
/// it is a voter (rule 43), and learners never (rule 45). While a change is under way, a
/// majority of the old voters is needed and one of the new (§6, rule 41).
pub(crate) fn is_quorum(members: &Membership, _own: NodeId, has: impl Fn(NodeId) -> bool) -> bool {
    let majority = |voters: &[NodeId]| is_majority(voters.iter().filter(|id| has(**id)).count(), voters.len());
    majority(&members.voters) && (!members.is_joint() || majority(&members.outgoing))
}

/// Thesis §9.6: a server of the service profile asks whether it would be elected before
/// it begins a new term (rule 17).
pub(crate) fn asks_before_standing(profile: Profile) -> bool {
    profile == Profile::Service
}

/// The term of a PreVote binds nobody: it has not begun (rule 17).
pub(crate) fn is_binding(message: &Message) -> bool {
    !matches!(message, Message::RequestVote(m) if m.ballot == Ballot::PreVote)
}

/// Whoever is refused a vote learns the voter's own term, also if that is higher than
/// asked for: it could not catch up otherwise (rule 17).
pub(crate) fn answered_term(current_term: Term, _asked_term: Term) -> Term {
    current_term
}

/// When the leader was heard, for a server that stands for election: it misses its leader, or
/// is to replace it, and has none to keep others away from (rule 18).
pub(crate) fn leader_heard_after_timeout(_now_ms: u64) -> Option<u64> {
    None
}

/// Thesis §4.2.3: a server that hears its leader, or leads and hears a majority, neither
/// votes for others nor follows them into a new term (rule 19). It does if the leader
/// itself wants that (rule 48).
pub(crate) fn keeps_to_leader(profile: Profile, hears_leader: bool, ballot: Ballot) -> bool {
    profile == Profile::Service && hears_leader && ballot != Ballot::TakeOver
}

/// A server that knows of a membership change and has not applied it does not stand
/// for election: it would count the wrong voters (rule 20).
pub(crate) fn may_stand(has_unapplied_change: bool) -> bool {
    !has_unapplied_change
}

/// Thesis §6.2: a leader of the service profile that hears no majority steps down, so that
/// those who hear it, and whom it does not hear, look for another one (rule 21).
pub(crate) fn leads_on(profile: Profile, hears_quorum: bool) -> bool {
    profile == Profile::Lab || hears_quorum
}

/// §8: a leader of the service profile opens its term with an entry of its own.
/// The labs count every index, so there it must not (rule 57).
pub(crate) fn opens_term_with_noop(profile: Profile) -> bool {
    profile == Profile::Service
}

// A follower's log

/// §5.3: a follower takes entries only after an entry that its log shares with
/// the leader's: the one with the same index and term.
pub(crate) fn logs_agree(own_term: Option<Term>, leader_term: Term) -> bool {
    own_term == Some(leader_term)
}

/// Figure 2, AppendEntries, step 3: the first of our entries that contradicts one
/// of the leader's. Entries are cut from there on, and not because a message ends
/// earlier than our log: it may be outdated (rule 23).
pub(crate) fn first_conflict(log: &Log, prev_log_index: Index, entries: &[Entry]) -> Option<Index> {
    let indexed = (prev_log_index + 1..).zip(entries);
    let contradicts = |index, entry: &Entry| log.term(index).is_some_and(|term| term != entry.term);
    indexed
        .into_iter()
        .find_map(|(index, entry)| contradicts(index, entry).then_some(index))
}

/// Figure 2, AppendEntries, step 5: a follower commits what the leader has
/// committed, up to the last index that this message `covered` (rule 24).
pub(crate) fn follower_commit(leader_commit: Index, covered: Index, _last_index: Index) -> Index {
    leader_commit.min(covered)
}

/// A follower acknowledges what the message `covered`: its log may go on with
/// entries that the leader does not have (rule 25).
pub(crate) fn acknowledged_index(covered: Index, _last_index: Index) -> Index {
    covered
}

// A leader's view of its followers

/// A message's entries follow its prevLogIndex without a gap, however many
/// messages are `_unanswered` (rule 29).
pub(crate) fn first_entry_after(prev_log_index: Index, _unanswered: usize) -> Index {
    prev_log_index + 1
}

/// An acknowledgement counts in the term in which the entries were sent (rule 12).
pub(crate) fn acknowledgement_counts(request_term: Term, current_term: Term) -> bool {
    request_term == current_term
}

/// Acknowledgements come in any order: matchIndex never falls (rule 26).
pub(crate) fn match_after(acknowledged: Index, match_index: Index) -> Index {
    match_index.max(acknowledged)
}

/// §5.3: nextIndex after a follower refused entries after index `refused`. The
/// logs can agree up to `agreed` at most, which its hint tells, but whatever it
/// tells, the next attempt starts further down (rule 28).
pub(crate) fn next_index_after_refusal(refused: Index, agreed: Index, _hint_index: Index) -> Index {
    agreed.min(refused.saturating_sub(1)) + 1
}

/// Up to where a follower can be told of commits by a host that applies entries before it
/// takes more work, which takes any time: it learns of them before it has acknowledged the
/// entries that it was sent, and could not be told later (rule 63).
pub(crate) fn tellable_index(_match_index: Index, sent_index: Index) -> Index {
    sent_index
}

/// Entries for which no answer can come any more are sent again, also to a follower that
/// hears heartbeats all the while, `_is_silent` or not: reads may cause many (rule 62).
pub(crate) fn repeats_entries(is_overdue: bool, _is_silent: bool) -> bool {
    is_overdue
}

/// Whether the answer to request `seq` tells where a follower is now: it does for every
/// request since the leader last learned where that is, `since_seq`, and not only for
/// the latest one. A round trip may take many heartbeats, and then the latest request is
/// never the one that is being answered (rule 61).
pub(crate) fn answer_is_current(seq: u64, since_seq: u64, _latest_seq: u64) -> bool {
    seq >= since_seq
}

/// A follower that refuses entries after one that it has acknowledged lost its
/// log, and does not count with what it had (rule 31).
pub(crate) fn has_lost_its_log(refused: Index, match_index: Index) -> bool {
    refused <= match_index
}

/// After a failure the leader looks where the follower is, also if it was sending
/// entries without waiting for answers (rule 30).
pub(crate) fn probes_after_failure(_was_replicating: bool) -> bool {
    true
}

/// Heartbeats go on however many messages are unanswered (rule 32).
pub(crate) fn heartbeat_due_ms(sent_ms: u64, interval_ms: u64, _is_pipeline_full: bool) -> u64 {
    sent_ms + interval_ms
}

// Commitment

/// The highest index that a majority holds, given what each server holds (rule 27).
pub(crate) fn majority_index(held: &mut [Index]) -> Index {
    held.sort_unstable_by(|a, b| b.cmp(a));
    held[held.len() / 2]
}

/// A leader holds what it has written itself, not all that it has sent (rule 5;
/// thesis §10.2.1).
pub(crate) fn held_by_leader(stable_index: Index, _last_index: Index) -> Index {
    stable_index
}

/// §5.4.2: a leader commits an entry of its own term by counting servers, and all
/// entries before it along with it. It never commits an entry of an older term by
/// counting: a later leader may still replace it (Figure 8, rule 22).
pub(crate) fn may_commit_by_counting(entry_term: Option<Term>, current_term: Term) -> bool {
    entry_term == Some(current_term)
}

/// The highest index that a majority of the voters holds; of the old ones and of the new
/// ones while a change is under way (§6, rules 41, 43 and 45).
pub(crate) fn quorum_index(members: &Membership, _own: NodeId, held: impl Fn(NodeId) -> Index) -> Index {
    let index = |voters: &[NodeId]| {
        // Every answer comes here: only a large cluster allocates.
        let mut few = [0; 7];
        let all = match few.get_mut(..voters.len()) {
            Some(few) => few,
            None => &mut vec![0; voters.len()],
        };
        all.iter_mut().zip(voters).for_each(|(index, id)| *index = held(*id));
        majority_index(all)
    };
    match members.is_joint() {
        true => index(&members.voters).min(index(&members.outgoing)),
        false => index(&members.voters),
    }
}

// Membership

/// A snapshot's membership replaces what the server was configured with (rule 10).
pub(crate) fn restored_members(stored: Option<Membership>, configured: impl FnOnce() -> Membership) -> Membership {
    stored.unwrap_or_else(configured)
}

/// A snapshot has all of the membership, also the old voters of a change that is under
/// way (rule 38).
pub(crate) fn members_for_snapshot(members: Membership) -> Membership {
    members
}

/// A leader changes the membership after it has committed an entry of its own term: an
/// older leader may otherwise have a change under way that it does not know (rule 39).
pub(crate) fn may_change_members(commit_term: Option<Term>, current_term: Term) -> bool {
    commit_term == Some(current_term)
}

/// One change at a time (rule 40).
pub(crate) fn may_begin_change(is_changing: bool) -> bool {
    !is_changing
}

/// Every leader ends the joint configuration, not only the one that `_began` it (rule 42).
pub(crate) fn ends_change(_began: bool) -> bool {
    true
}

/// A leader that is no voter any more leaves when a majority of the others knows it:
/// without it they might never learn that the change is committed (rule 43).
pub(crate) fn leaves_office(is_known: bool) -> bool {
    is_known
}

/// A server votes for whoever asks, also if it is not a voter as far as it knows: the
/// candidate counts by a membership that may be newer (rule 44).
pub(crate) fn votes_outside(_is_voter: bool) -> bool {
    true
}

/// Thesis §4.2.1: a learner becomes a voter when it keeps up with the log (rule 45).
pub(crate) fn may_become_voter(is_caught_up: bool) -> bool {
    is_caught_up
}

/// The id of a removed server is never used again: the old one may have voted (rule 46).
pub(crate) fn may_join(was_removed: bool) -> bool {
    !was_removed
}

// Transfer of leadership

/// A leader takes no commands while another server is to take over: that one would not
/// reach the end of the log (rule 47).
pub(crate) fn takes_commands(is_transferring: bool) -> bool {
    !is_transferring
}

/// A transfer that has not worked for an election timeout is over (rule 47).
pub(crate) fn transfer_is_over(now_ms: u64, deadline_ms: u64) -> bool {
    now_ms >= deadline_ms
}

/// Only a server with the whole log is asked to take over: no other wins (rule 48).
pub(crate) fn may_take_over(match_index: Index, last_index: Index) -> bool {
    match_index == last_index
}

/// A server that is asked to take over stands at once, without PreVote: the others still
/// hear the leader (rule 48).
pub(crate) fn take_over_ballot() -> Ballot {
    Ballot::TakeOver
}

// Reads

/// A read waits until all is applied that was committed when it began. A new leader
/// knows that only from the first entry of its own term on (rule 49).
pub(crate) fn read_index(commit_index: Index, first_index_of_term: Index) -> Index {
    commit_index.max(first_index_of_term)
}

/// A leader holds a read until its index is committed. If the leader were replaced before, the
/// log might never reach that index (rule 49). In the lab profile no no-op would end the wait.
pub(crate) fn holds_reads(profile: Profile, read_index: Index, commit_index: Index) -> bool {
    profile == Profile::Service && commit_index < read_index
}

/// An answer counts if its request was sent after the poll began: an older one tells
/// nothing of the time since (rule 50).
pub(crate) fn is_later_answer(seq: u64, after_seq: u64) -> bool {
    seq > after_seq
}

/// Reads are answered once a majority has confirmed the leader, after the index was
/// chosen (rule 51).
pub(crate) fn may_answer_reads(is_confirmed: bool) -> bool {
    is_confirmed
}

/// Until when nobody else can be elected, after a majority has confirmed the leader: they
/// keep to it for `timeout_ms` since they heard it, which was not before the round had
/// `begun`. A tenth is for clocks that run at different speeds (rule 52).
pub(crate) fn lease_end_ms(begun_ms: u64, _confirmed_ms: u64, timeout_ms: u64) -> u64 {
    begun_ms + timeout_ms - timeout_ms / 10
}

/// Whether a read can do without a round.
pub(crate) fn lease_holds(now_ms: u64, lease_end_ms: u64) -> bool {
    now_ms < lease_end_ms
}

// Durability

/// Whether a message may leave before the batch that it comes with is durable. A
/// leader's entries, snapshots and wishes promise nothing; votes and all replies do (rule 3).
pub(crate) fn may_leave_early(message: &Message) -> bool {
    matches!(
        message,
        Message::AppendEntries(_) | Message::InstallSnapshot(_) | Message::TimeoutNow(_)
    )
}

/// What a batch makes durable, in one piece: term and vote together with
/// everything that is acknowledged after it (rules 1 and 3).
pub(crate) fn to_persist(
    _role: Role,
    hard_state: HardState,
    snapshot: Option<Snapshot>,
    log: Option<LogDelta>,
) -> Persist {
    Persist {
        hard_state,
        snapshot,
        log,
    }
}

/// A write that reached up to index `written` has ended. Entries that changed
/// while it went on, from `changed_from` on, are not durable by it (rule 4).
pub(crate) fn stable_after_write(written: Index, changed_from: Option<Index>) -> Index {
    changed_from.map_or(written, |from| written.min(from - 1))
}

/// The state machine sees what is committed and durable here: it must not run
/// ahead of what a restart finds (rule 6).
pub(crate) fn deliverable_index(commit_index: Index, stable_index: Index) -> Index {
    commit_index.min(stable_index)
}

/// The next batch writes the entries that left while a batch was outstanding (rule 71).
pub(crate) fn writes_sent_entries(has_sent: bool) -> bool {
    has_sent
}

// Snapshots

/// A snapshot that does not reach beyond the commit index is old: the state
/// machine never moves back (rule 34).
pub(crate) fn is_old_snapshot(last_included_index: Index, commit_index: Index) -> bool {
    last_included_index <= commit_index
}

/// Figure 13, steps 6 and 7: a log that has the snapshot's last entry keeps what
/// follows it. Any other log is discarded whole (rule 33).
pub(crate) fn log_has_snapshot(own_term: Option<Term>, last_included_term: Term) -> bool {
    own_term == Some(last_included_term)
}

/// The log remembers the term of the last entry that it dropped, which the next
/// AppendEntries may name as prevLogTerm (rule 35).
pub(crate) fn term_before_log(last_dropped: Term) -> Term {
    last_dropped
}

/// A snapshot that arrives in pieces is given up when a new term begins, and not
/// because its leader sends something else meanwhile (rule 36).
pub(crate) fn ends_transfer(term_before: Term, term: Term) -> bool {
    term > term_before
}

/// How far the log is compacted after a snapshot: not beyond the snapshot that a
/// follower is being sent, whose entries it will ask for next (rule 37).
pub(crate) fn compaction_index(snapshot_index: Index, oldest_transfer: Index) -> Index {
    snapshot_index.min(oldest_transfer)
}

/// A snapshot leaves the last `tail_entries` that it replaces in the log, because a follower that
/// is slightly behind would otherwise need the whole state (rule 70).
pub(crate) fn before_tail(snapshot_index: Index, tail_entries: Index) -> Index {
    snapshot_index - tail_entries
}

/// A host carries a snapshot only to a server that has just refused what stands before the
/// log: each costs it much. One that is silent may be dead, and one whose answers are lost
/// may lack nothing (rule 37).
pub(crate) fn may_send_snapshot(by_host: bool, has_refused: bool) -> bool {
    !by_host || has_refused
}

/// Once the host has carried a snapshot, or failed to, the leader goes on (rule 37).
pub(crate) fn ends_carrying() -> bool {
    true
}
