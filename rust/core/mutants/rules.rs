//! The rules of `src/rules.rs`, each with the bugs that systems have put into it. One
//! bug at a time is switched on; without one every function does what the right one
//! does. The compiler holds both files to the same signatures.

#[path = "../src/rules.rs"]
#[allow(
    dead_code,
    reason = "a rule that uses another one stands here whole, so that it uses the bug"
)]
mod right;

use rand::rngs::SmallRng;

pub(crate) use right::Heard;

use crate::config::Profile;
use crate::entry::{Entry, HardState, Snapshot};
use crate::log::Log;
use crate::membership::Membership;
use crate::message::{Ballot, Message};
use crate::mutant::{Mutant, on};
use crate::raft::Role;
use crate::work::{LogDelta, Persist};
use crate::{Index, NodeId, Term};

pub(crate) fn is_deposed(role: Role, message_term: Term, current_term: Term) -> bool {
    let stays = on(Mutant::StayLeader) && role == Role::Leader;
    !stays && right::is_deposed(role, message_term, current_term)
}

pub(crate) fn hard_state_in(term: Term, before: HardState) -> HardState {
    match on(Mutant::ForgetVoteOnFollow) {
        true => HardState { term, voted_for: None },
        false => right::hard_state_in(term, before),
    }
}

pub(crate) fn is_current_leader(role: Role, request_term: Term, current_term: Term) -> bool {
    let refuses = on(Mutant::CandidateStays) && role == Role::Candidate;
    let is_leader = on(Mutant::AcceptStaleLeader) || right::is_current_leader(role, request_term, current_term);
    !refuses && is_leader
}

pub(crate) fn check_one_leader(known: Option<NodeId>, leader: NodeId, term: Term) {
    if !on(Mutant::AllowTwoLeaders) {
        right::check_one_leader(known, leader, term);
    }
}

pub(crate) fn resets_election_timer(heard: Heard) -> bool {
    on(Mutant::TimerOnAnyMessage) || right::resets_election_timer(heard)
}

pub(crate) fn election_timeout_ms(rng: &mut SmallRng, min: u64, max: u64) -> u64 {
    let max = if on(Mutant::FixedTimeout) { min + 1 } else { max };
    right::election_timeout_ms(rng, min, max)
}

pub(crate) fn may_vote_for(candidate: NodeId, voted_for: Option<NodeId>) -> bool {
    on(Mutant::VoteTwice) || right::may_vote_for(candidate, voted_for)
}

pub(crate) fn is_up_to_date(last_term: Term, last_index: Index, own_term: Term, own_index: Index) -> bool {
    if on(Mutant::VoteByLengthOnly) {
        return last_index >= own_index;
    }
    on(Mutant::VoteForAnyLog) || right::is_up_to_date(last_term, last_index, own_term, own_index)
}

pub(crate) fn vote_counts(request_term: Term, current_term: Term) -> bool {
    on(Mutant::CountStaleVote) || right::vote_counts(request_term, current_term)
}

pub(crate) fn is_majority(servers: usize, voters: usize) -> bool {
    let waits = on(Mutant::LoneServerWaits) && voters == 1;
    !waits && right::is_majority(servers, voters)
}

pub(crate) fn is_quorum(members: &Membership, own: NodeId, has: impl Fn(NodeId) -> bool) -> bool {
    let majority = |voters: &[NodeId]| {
        let voters = counted(members, own, voters);
        is_majority(voters.iter().filter(|id| has(**id)).count(), voters.len())
    };
    majority(&members.voters) && (on(Mutant::NewVotersAlone) || !members.is_joint() || majority(&members.outgoing))
}

/// Who is counted among these voters.
fn counted(members: &Membership, own: NodeId, voters: &[NodeId]) -> Vec<NodeId> {
    let mut counted = voters.to_vec();
    if on(Mutant::LearnersCount) {
        counted.extend(&members.learners);
    }
    if on(Mutant::OutsiderCounts) && !voters.contains(&own) {
        counted.push(own);
    }
    counted
}

pub(crate) fn asks_before_standing(profile: Profile) -> bool {
    right::asks_before_standing(profile)
}

pub(crate) fn is_binding(message: &Message) -> bool {
    on(Mutant::PreVoteBinds) || right::is_binding(message)
}

pub(crate) fn answered_term(current_term: Term, asked_term: Term) -> Term {
    match on(Mutant::RefusalHidesTerm) {
        true => current_term.min(asked_term - 1),
        false => right::answered_term(current_term, asked_term),
    }
}

pub(crate) fn leader_heard_after_timeout(now_ms: u64) -> Option<u64> {
    match on(Mutant::RemembersLeader) {
        true => Some(now_ms),
        false => right::leader_heard_after_timeout(now_ms),
    }
}

pub(crate) fn keeps_to_leader(profile: Profile, hears_leader: bool, ballot: Ballot) -> bool {
    if on(Mutant::FollowsAnybody) {
        return false;
    }
    let ballot = if on(Mutant::KeepsToOldLeader) {
        Ballot::Vote
    } else {
        ballot
    };
    right::keeps_to_leader(profile, hears_leader, ballot)
}

pub(crate) fn may_stand(has_unapplied_change: bool) -> bool {
    on(Mutant::StandsUnapplied) || right::may_stand(has_unapplied_change)
}

pub(crate) fn leads_on(profile: Profile, hears_quorum: bool) -> bool {
    on(Mutant::LeadsUnheard) || right::leads_on(profile, hears_quorum)
}

pub(crate) fn opens_term_with_noop(profile: Profile) -> bool {
    on(Mutant::NoopInLab) || right::opens_term_with_noop(profile)
}

pub(crate) fn logs_agree(own_term: Option<Term>, leader_term: Term) -> bool {
    match on(Mutant::SkipConsistencyCheck) {
        true => own_term.is_some(),
        false => right::logs_agree(own_term, leader_term),
    }
}

pub(crate) fn first_conflict(log: &Log, prev_log_index: Index, entries: &[Entry]) -> Option<Index> {
    let end = prev_log_index + entries.len() as Index + 1;
    let cuts_end = on(Mutant::TruncateOnOutdated) && end <= log.last_index();
    let found = right::first_conflict(log, prev_log_index, entries);
    found
        .filter(|_| !on(Mutant::KeepConflicting))
        .or(cuts_end.then_some(end))
}

pub(crate) fn follower_commit(leader_commit: Index, covered: Index, last_index: Index) -> Index {
    match on(Mutant::CommitOwnLastIndex) {
        true => leader_commit.min(last_index),
        false => right::follower_commit(leader_commit, covered, last_index),
    }
}

pub(crate) fn acknowledged_index(covered: Index, last_index: Index) -> Index {
    match on(Mutant::AckOwnLastIndex) {
        true => last_index,
        false => right::acknowledged_index(covered, last_index),
    }
}

pub(crate) fn first_entry_after(prev_log_index: Index, unanswered: usize) -> Index {
    let gap = Index::from(on(Mutant::GapInPipeline) && unanswered > 0);
    right::first_entry_after(prev_log_index, unanswered) + gap
}

pub(crate) fn acknowledgement_counts(request_term: Term, current_term: Term) -> bool {
    on(Mutant::CountStaleAck) || right::acknowledgement_counts(request_term, current_term)
}

pub(crate) fn match_after(acknowledged: Index, match_index: Index) -> Index {
    match on(Mutant::MatchFalls) {
        true => acknowledged,
        false => right::match_after(acknowledged, match_index),
    }
}

pub(crate) fn next_index_after_refusal(refused: Index, agreed: Index, hint_index: Index) -> Index {
    match on(Mutant::TrustHint) {
        true => hint_index + 1,
        false => right::next_index_after_refusal(refused, agreed, hint_index),
    }
}

pub(crate) fn tellable_index(match_index: Index, sent_index: Index) -> Index {
    match on(Mutant::TellsTooLate) {
        true => match_index,
        false => right::tellable_index(match_index, sent_index),
    }
}

pub(crate) fn repeats_entries(is_overdue: bool, is_silent: bool) -> bool {
    match on(Mutant::RepeatsInSilence) {
        true => is_overdue && is_silent,
        false => right::repeats_entries(is_overdue, is_silent),
    }
}

pub(crate) fn answer_is_current(seq: u64, since_seq: u64, latest_seq: u64) -> bool {
    match on(Mutant::OnlyLatestAnswer) {
        true => seq == latest_seq,
        false => right::answer_is_current(seq, since_seq, latest_seq),
    }
}

pub(crate) fn has_lost_its_log(refused: Index, match_index: Index) -> bool {
    !on(Mutant::CountLostFollower) && right::has_lost_its_log(refused, match_index)
}

pub(crate) fn probes_after_failure(was_replicating: bool) -> bool {
    let goes_on = on(Mutant::NeverFallBack) && was_replicating;
    !goes_on && right::probes_after_failure(was_replicating)
}

pub(crate) fn heartbeat_due_ms(sent_ms: u64, interval_ms: u64, is_pipeline_full: bool) -> u64 {
    match on(Mutant::SilentWhenFull) && is_pipeline_full {
        true => u64::MAX,
        false => right::heartbeat_due_ms(sent_ms, interval_ms, is_pipeline_full),
    }
}

pub(crate) fn majority_index(held: &mut [Index]) -> Index {
    let half = held.len() / 2;
    if on(Mutant::UnsortedMatch) {
        return held[half];
    }
    if on(Mutant::CommitWithoutQuorum) && half > 0 {
        held.sort_unstable();
        return held[held.len() - half];
    }
    right::majority_index(held)
}

pub(crate) fn held_by_leader(stable_index: Index, last_index: Index) -> Index {
    match on(Mutant::CountSelfEarly) {
        true => last_index,
        false => right::held_by_leader(stable_index, last_index),
    }
}

pub(crate) fn may_commit_by_counting(entry_term: Option<Term>, current_term: Term) -> bool {
    on(Mutant::CommitOldTerm) || right::may_commit_by_counting(entry_term, current_term)
}

pub(crate) fn quorum_index(members: &Membership, own: NodeId, held: impl Fn(NodeId) -> Index) -> Index {
    let index = |voters: &[NodeId]| {
        let voters = counted(members, own, voters);
        majority_index(&mut voters.iter().map(|id| held(*id)).collect::<Vec<_>>())
    };
    match members.is_joint() && !on(Mutant::NewVotersAlone) {
        true => index(&members.voters).min(index(&members.outgoing)),
        false => index(&members.voters),
    }
}

pub(crate) fn restored_members(stored: Option<Membership>, configured: impl FnOnce() -> Membership) -> Membership {
    right::restored_members(stored.filter(|_| !on(Mutant::MembersFromConfig)), configured)
}

pub(crate) fn members_for_snapshot(members: Membership) -> Membership {
    let mut members = right::members_for_snapshot(members);
    if on(Mutant::SnapshotForgetsOldVoters) {
        members.outgoing.clear();
    }
    members
}

pub(crate) fn may_change_members(commit_term: Option<Term>, current_term: Term) -> bool {
    on(Mutant::ChangeBeforeCommit) || right::may_change_members(commit_term, current_term)
}

pub(crate) fn may_begin_change(is_changing: bool) -> bool {
    on(Mutant::TwoChanges) || right::may_begin_change(is_changing)
}

pub(crate) fn ends_change(began: bool) -> bool {
    match on(Mutant::ChangeNeverEnds) {
        true => began,
        false => right::ends_change(began),
    }
}

pub(crate) fn leaves_office(is_known: bool) -> bool {
    on(Mutant::LeavesAtOnce) || right::leaves_office(is_known)
}

pub(crate) fn votes_outside(is_voter: bool) -> bool {
    match on(Mutant::OutsiderRefuses) {
        true => is_voter,
        false => right::votes_outside(is_voter),
    }
}

pub(crate) fn may_become_voter(is_caught_up: bool) -> bool {
    on(Mutant::VoterAtOnce) || right::may_become_voter(is_caught_up)
}

pub(crate) fn may_join(was_removed: bool) -> bool {
    on(Mutant::IdUsedAgain) || right::may_join(was_removed)
}

pub(crate) fn takes_commands(is_transferring: bool) -> bool {
    on(Mutant::CommandsDuringTransfer) || right::takes_commands(is_transferring)
}

pub(crate) fn transfer_is_over(now_ms: u64, deadline_ms: u64) -> bool {
    !on(Mutant::TransferNeverEnds) && right::transfer_is_over(now_ms, deadline_ms)
}

pub(crate) fn may_take_over(match_index: Index, last_index: Index) -> bool {
    on(Mutant::TakesOverBehind) || right::may_take_over(match_index, last_index)
}

pub(crate) fn take_over_ballot() -> Ballot {
    right::take_over_ballot()
}

pub(crate) fn read_index(commit_index: Index, first_index_of_term: Index) -> Index {
    match on(Mutant::ReadBeforeCommit) {
        true => commit_index,
        false => right::read_index(commit_index, first_index_of_term),
    }
}

pub(crate) fn holds_reads(profile: Profile, read_index: Index, commit_index: Index) -> bool {
    !on(Mutant::ReadUncommittedIndex) && right::holds_reads(profile, read_index, commit_index)
}

pub(crate) fn is_later_answer(seq: u64, after_seq: u64) -> bool {
    on(Mutant::OldAnswerConfirms) || right::is_later_answer(seq, after_seq)
}

pub(crate) fn may_answer_reads(is_confirmed: bool) -> bool {
    on(Mutant::ReadUnconfirmed) || right::may_answer_reads(is_confirmed)
}

pub(crate) fn lease_end_ms(begun_ms: u64, confirmed_ms: u64, timeout_ms: u64) -> u64 {
    match on(Mutant::LeaseFromAnswer) {
        true => confirmed_ms + timeout_ms,
        false => right::lease_end_ms(begun_ms, confirmed_ms, timeout_ms),
    }
}

pub(crate) fn lease_holds(now_ms: u64, lease_end_ms: u64) -> bool {
    right::lease_holds(now_ms, lease_end_ms)
}

pub(crate) fn may_leave_early(message: &Message) -> bool {
    on(Mutant::ReplyEarly) || right::may_leave_early(message)
}

pub(crate) fn to_persist(
    role: Role,
    hard_state: HardState,
    snapshot: Option<Snapshot>,
    log: Option<LogDelta>,
) -> Persist {
    let mut persist = right::to_persist(role, hard_state, snapshot, log);
    if on(Mutant::VoteNotPersisted) {
        persist.hard_state.voted_for = None;
    }
    if on(Mutant::TermNotPersisted) {
        let last_entry = persist.log.as_ref().and_then(|log| log.entries.last());
        persist.hard_state = HardState {
            term: last_entry.map_or(0, |entry| entry.term),
            voted_for: None,
        };
    }
    if on(Mutant::LogNotPersisted) && role != Role::Leader {
        persist.log = None;
    }
    persist
}

pub(crate) fn stable_after_write(written: Index, changed_from: Option<Index>) -> Index {
    let changed_from = changed_from.filter(|_| !on(Mutant::StableWhenOverwritten));
    right::stable_after_write(written, changed_from)
}

pub(crate) fn deliverable_index(commit_index: Index, stable_index: Index) -> Index {
    match on(Mutant::DeliverBeforeDurable) {
        true => commit_index,
        false => right::deliverable_index(commit_index, stable_index),
    }
}

pub(crate) fn is_old_snapshot(last_included_index: Index, commit_index: Index) -> bool {
    !on(Mutant::InstallOldSnapshot) && right::is_old_snapshot(last_included_index, commit_index)
}

pub(crate) fn log_has_snapshot(own_term: Option<Term>, last_included_term: Term) -> bool {
    if on(Mutant::KeepLogOnInstall) {
        return own_term.is_some();
    }
    !on(Mutant::DiscardMatchingLog) && right::log_has_snapshot(own_term, last_included_term)
}

pub(crate) fn term_before_log(last_dropped: Term) -> Term {
    match on(Mutant::BoundaryTermLost) {
        true => 0,
        false => right::term_before_log(last_dropped),
    }
}

pub(crate) fn ends_transfer(term_before: Term, term: Term) -> bool {
    on(Mutant::HeartbeatAbortsTransfer) || right::ends_transfer(term_before, term)
}

pub(crate) fn compaction_index(snapshot_index: Index, oldest_transfer: Index) -> Index {
    match on(Mutant::CompactUnderTransfer) {
        true => snapshot_index,
        false => right::compaction_index(snapshot_index, oldest_transfer),
    }
}

pub(crate) fn before_tail(snapshot_index: Index, tail_entries: Index) -> Index {
    match on(Mutant::DropsLogTail) {
        true => snapshot_index,
        false => right::before_tail(snapshot_index, tail_entries),
    }
}

pub(crate) fn may_send_snapshot(by_host: bool, has_refused: bool) -> bool {
    on(Mutant::SnapshotToTheDead) || right::may_send_snapshot(by_host, has_refused)
}

pub(crate) fn ends_carrying() -> bool {
    !on(Mutant::SnapshotFailsForEver) && right::ends_carrying()
}

pub(crate) fn writes_sent_entries(has_sent: bool) -> bool {
    !on(Mutant::EarlyEntriesUnwritten) && right::writes_sent_entries(has_sent)
}
