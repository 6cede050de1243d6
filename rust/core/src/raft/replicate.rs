//! A leader's side of log replication (§5.3) and the commit rule (§5.4.2).

use super::{Raft, RoleState};
use crate::message::{AppendEntries, AppendEntriesReply, Appended, Message};
use crate::pace::Pace;
use crate::progress::{Mode, Progress};
use crate::{Config, Index, NodeId, Profile, Term, rules};

/// Bytes of entries sent to a follower that has not answered for a while: enough
/// to bring it up to date at once when little is missing, too little to hurt.
const SILENT_FOLLOWER_BYTES: usize = 4 << 10;

/// Heartbeats after which a snapshot is sent again that was not answered, or a piece of one.
const PIECE_PATIENCE: u64 = 3;
const SNAPSHOT_PATIENCE: u64 = 20;

/// What a leader knows of another server.
#[derive(Clone, Debug)]
pub(super) struct Follower {
    pub(super) progress: Progress,
    pub(super) pace: Pace,
    /// Of a learner: how it keeps up.
    pub(super) round: Round,
}

/// Thesis §4.2.1: a learner is sent the log in rounds, each up to where the log ends when
/// the round begins. It has caught up when a round takes less than an election timeout.
#[derive(Clone, Debug)]
pub(super) struct Round {
    target: Index,
    begun_ms: u64,
    was_short: bool,
}

impl Round {
    fn is_short(&self, config: &Config, now_ms: u64) -> bool {
        now_ms < self.begun_ms + config.election_timeout_ms_min
    }

    pub(super) fn is_caught_up(&self, config: &Config, now_ms: u64) -> bool {
        self.was_short && self.is_short(config, now_ms)
    }
}

impl Follower {
    pub(super) fn new(last_index: Index, now_ms: u64) -> Follower {
        Follower {
            progress: Progress::new(last_index),
            pace: Pace::new(now_ms),
            round: Round {
                target: last_index,
                begun_ms: now_ms,
                was_short: false,
            },
        }
    }
}

impl RoleState {
    /// What a leader knows of the server at this position among its peers.
    pub(super) fn follower(&mut self, position: usize) -> &mut Follower {
        let RoleState::Leader { followers, .. } = self else {
            unreachable!("only a leader has followers");
        };
        &mut followers[position]
    }
}

impl Raft {
    /// When the first follower is owed a message.
    pub(super) fn replication_due_ms(&self, followers: &[Follower]) -> u64 {
        let due_ms = |follower: &Follower| self.message_due_ms(follower);
        followers.iter().map(due_ms).min().unwrap_or(u64::MAX)
    }

    #[inline]
    fn message_due_ms(&self, follower: &Follower) -> u64 {
        let (last_index, commit) = (self.log.last_index(), self.commit);
        follower
            .pace
            .due_ms(&self.config, &follower.progress, last_index, commit)
    }

    /// Sends to every follower that is owed a message, in order of id.
    pub(super) fn replicate(&mut self) {
        for position in 0..self.peers.len() {
            let RoleState::Leader { followers, .. } = &self.role else {
                return;
            };
            if self.message_due_ms(&followers[position]) <= self.now_ms {
                let seq = self.next_seq();
                let message = self.message_for(position, seq);
                self.send(self.peers[position], seq, message);
            }
        }
    }

    /// The one message that serves this follower best now.
    fn message_for(&mut self, position: usize, seq: u64) -> Message {
        let Follower { progress, pace, .. } = self.role.follower(position);
        let is_overdue = progress.unanswered() > 0 && pace.may_repeat_data(&self.config, self.now_ms, 1);
        let is_lost = rules::repeats_entries(is_overdue, pace.is_heartbeat_due(&self.config, self.now_ms));
        if progress.is_replicating() && (is_lost || pace.is_unreachable()) {
            progress.probe(progress.match_index + 1);
        }
        let by_host = self.config.snapshots_by_reference;
        let patience = if by_host { SNAPSHOT_PATIENCE } else { PIECE_PATIENCE };
        let may_send_piece = pace.may_repeat_data(&self.config, self.now_ms, patience);
        let base_index = self.log.base_index();
        if by_host && may_send_piece && progress.has_sent_piece() {
            progress.probe(base_index + 1); // what the host has carried may be lost
        }
        if progress.next_index <= base_index && !matches!(progress.mode, Mode::Snapshot { .. }) {
            let has_refused = progress.is_refused && pace.is_recent(&self.config, self.now_ms);
            if rules::may_send_snapshot(by_host, has_refused) {
                progress.begin_snapshot(self.snapshot.clone());
                pace.send_again();
            } else {
                progress.probe(base_index + 1);
            }
        }
        let has_room = progress.unanswered() == 0 || progress.unanswered() < self.config.max_inflight;
        match progress.mode {
            Mode::Snapshot { is_carried: false, .. } if pace.may_repeat_data(&self.config, self.now_ms, patience) => {
                self.snapshot_piece(position, seq)
            }
            // While a piece is under way, a plain heartbeat keeps the follower from
            // standing for election.
            Mode::Snapshot { .. } => self.append_entries(position, seq, 0, false),
            Mode::Probe => {
                // Entries that may still arrive are not sent twice. Where nothing
                // arrives they wait for the first answer.
                let with_entries = pace.may_repeat_data(&self.config, self.now_ms, 1) && !pace.is_unreachable();
                let prev = progress.next_index - 1;
                self.append_entries(position, seq, prev, with_entries)
            }
            Mode::Replicate if progress.next_index <= self.log.last_index() && has_room => {
                let prev = progress.next_index - 1;
                self.append_entries(position, seq, prev, true)
            }
            // Unless there is a commit to tell, the follower cannot refuse this, whatever is
            // still under way.
            Mode::Replicate => {
                let tellable = progress.tellable_index(&self.config);
                let is_news = self.commit.min(tellable) > progress.commit_sent;
                let prev = if is_news { tellable } else { progress.match_index };
                self.append_entries(position, seq, prev, false)
            }
        }
    }

    /// Builds an AppendEntries from `prev` on, and notes that it is under way.
    fn append_entries(&mut self, position: usize, seq: u64, prev: Index, with_entries: bool) -> Message {
        let Follower { progress, pace, .. } = self.role.follower(position);
        // Every log agrees at index 0, also where the entry at `prev` is compacted here.
        let (prev, prev_term) = self.log.term(prev).map_or((0, 0), |term| (prev, term));
        let (mut entries, mut bytes) = (Vec::new(), 0);
        if with_entries {
            let limit = match pace.is_recent(&self.config, self.now_ms) {
                true => self.config.max_append_bytes,
                false => self.config.max_append_bytes.min(SILENT_FOLLOWER_BYTES),
            };
            let first = rules::first_entry_after(prev, progress.unanswered());
            (entries, bytes) = self.log.slice(first, self.log.last_index(), limit);
        }
        let last = prev + entries.len() as Index;
        progress.sent(seq, prev, last);
        pace.sent(self.now_ms, seq, (bytes > 0).then_some(bytes));
        // If the entry at match_index is no longer in our log, this message cannot
        // carry a commit index. The next entries or the snapshot will.
        progress.commit_sent = progress
            .commit_sent
            .max(self.commit.min(last.max(progress.match_index)));
        pace.commit_told();
        Message::AppendEntries(AppendEntries {
            term: self.hard_state.term,
            seq,
            prev_log_index: prev,
            prev_log_term: prev_term,
            entries,
            leader_commit: self.commit,
        })
    }

    /// Peers that are not among `members` any more get one message, which tells them so if
    /// they have the change in their logs. Nobody looks at the answers.
    pub(super) fn say_farewell(&mut self, members: &[NodeId]) {
        for position in 0..self.peers.len() {
            let peer = self.peers[position];
            if !members.contains(&peer) {
                let seq = self.next_seq();
                let prev = self.role.follower(position).progress.next_index - 1;
                let message = self.append_entries(position, seq, prev, false);
                self.send(peer, seq, message);
            }
        }
    }

    /// The server at `position` answered request `seq`. Returns whether we lead the term
    /// of that request: other answers count for nothing (rule 12).
    pub(super) fn heard_follower(&mut self, position: usize, request_term: Term, seq: u64) -> bool {
        let counts = rules::acknowledgement_counts(request_term, self.hard_state.term) && self.is_leader();
        if counts {
            self.role.follower(position).pace.heard(self.now_ms, seq);
        }
        counts
    }

    /// A follower answered an AppendEntries.
    pub(super) fn on_appended(&mut self, position: usize, m: AppendEntriesReply) {
        if !self.heard_follower(position, m.request_term, m.seq) {
            return;
        }
        let Follower { progress, pace, .. } = self.role.follower(position);
        match m.outcome {
            Appended::Success { match_index } => {
                let is_news = match_index > progress.match_index || !matches!(progress.mode, Mode::Probe);
                if is_news || !pace.awaits_long_message(&self.config, self.now_ms) {
                    progress.acknowledged(match_index, self.log.base_index());
                }
                if self.commit > progress.commit_sent {
                    pace.tell_commit(&self.config, self.now_ms);
                }
                self.end_learners_round(position);
                self.advance_commit();
            }
            Appended::Conflict { hint_index, hint_term } => {
                if progress.refused(m.seq, hint_index, hint_term, &self.log) {
                    pace.send_again();
                }
            }
            Appended::StaleTerm => {}
        }
        self.attend(position, m.seq);
    }

    /// Begins a learner's next round if it has everything of the last one.
    pub(super) fn end_learners_round(&mut self, position: usize) {
        if self.members().is_voter(self.peers[position]) {
            return;
        }
        let (now_ms, last_index) = (self.now_ms, self.log.last_index());
        let Follower { progress, round, .. } = self.role.follower(position);
        if progress.match_index >= round.target {
            *round = Round {
                target: last_index,
                begun_ms: now_ms,
                was_short: round.is_short(&self.config, now_ms),
            };
        }
    }

    /// The host has carried the snapshot that server `to` was sent, or does not know better.
    /// Only with [`Config::snapshots_by_reference`]; nothing else is sent until this is
    /// called, or [`undelivered`](Raft::undelivered) if the host could not carry it.
    pub fn snapshot_sent(&mut self, now_ms: u64, to: NodeId) {
        self.begin_input(now_ms, self.config.id);
        if let (Ok(position), RoleState::Leader { followers, .. }) = (self.peers.binary_search(&to), &mut self.role) {
            let Follower { progress, pace, .. } = &mut followers[position];
            if rules::ends_carrying() && progress.carried() {
                pace.carried(self.now_ms);
            }
        }
    }

    /// The host learned that request `ticket`, or the answer to it, was lost. The
    /// host need not tell: a leader repeats what is not answered.
    pub fn undelivered(&mut self, now_ms: u64, to: NodeId, ticket: u64) {
        self.begin_input(now_ms, self.config.id);
        let Ok(position) = self.peers.binary_search(&to) else {
            return;
        };
        self.vote_undelivered(position, ticket);
        let RoleState::Leader { followers, .. } = &mut self.role else {
            return;
        };
        let Follower { progress, pace, .. } = &mut followers[position];
        let repeat = pace.lost(&self.config, self.now_ms);
        let is_missed = match progress.mode {
            Mode::Snapshot { piece_seq, .. } if piece_seq == ticket => {
                // The host could not carry the snapshot: with the next heartbeat the follower is
                // asked whether it still needs one.
                let is_carried = progress.carried();
                if is_carried {
                    progress.probe(progress.match_index + 1);
                }
                !is_carried
            }
            Mode::Snapshot { .. } => false,
            Mode::Replicate if progress.is_unanswered(ticket) => {
                progress.probe(progress.match_index + 1);
                true
            }
            // Of messages without entries the latest one is enough.
            _ => progress.is_latest(ticket),
        };
        if is_missed && repeat {
            pace.send_again();
        }
    }

    /// Whether a majority of the voters has something: this server, if it is one, and the
    /// peers at the positions for which `has` holds.
    pub(super) fn is_quorum(&self, has: impl Fn(usize) -> bool) -> bool {
        let own = self.config.id;
        let has = |id: NodeId| id == own || self.peers.binary_search(&id).is_ok_and(&has);
        match self.untrusted() {
            [] => rules::is_quorum(self.members(), own, has),
            _ => self.is_trusted_quorum(has),
        }
    }

    /// Whether a majority answered within an election timeout: the shortest one, and the
    /// longest in the service profile. A leader
    /// that is cut off is likely deposed without knowing it, and a new command would
    /// wait in its log in vain (thesis §6.2). It goes on leading, for the entries that
    /// it has. After a pause of the host the silence was the host's own, and a new one
    /// begins.
    pub(super) fn hears_quorum(&self) -> bool {
        let has_just_resumed = self.now_ms < self.resumed_ms + self.config.election_timeout_ms_min;
        self.is_leader() && (has_just_resumed || self.is_answered())
    }

    /// The same without regard to pauses.
    pub(super) fn is_answered(&self) -> bool {
        let RoleState::Leader { followers, .. } = &self.role else {
            return false;
        };
        // A leader of the service profile steps down afterwards. On a busy machine that is
        // too early as long as followers may still wait for it.
        let interval_ms = match self.config.profile {
            Profile::Lab => self.config.election_timeout_ms_min,
            Profile::Service => self.config.election_timeout_ms_max,
        };
        let has_answered = |follower: &Follower| follower.pace.answered_within(interval_ms, self.now_ms);
        // Every proposal asks, and mostly no voters need to be counted.
        self.untrusted().is_empty() && followers.iter().all(has_answered)
            || self.is_quorum(|position| has_answered(&followers[position]))
    }

    /// §5.3, §5.4.2: commits the highest index that a majority holds, and all before
    /// it, if the entry there is of the leader's own term.
    pub(super) fn advance_commit(&mut self) {
        let RoleState::Leader { followers, .. } = &self.role else {
            return;
        };
        if self.commit == self.log.last_index() {
            return;
        }
        let own = self.config.id;
        let held = |id: NodeId| match id == own {
            true => rules::held_by_leader(self.log.stable(), self.log.last_index()),
            false => {
                let position = self.peers.binary_search(&id);
                position.map_or(0, |position| followers[position].progress.match_index)
            }
        };
        let index = match self.untrusted() {
            [] => rules::quorum_index(self.members(), own, held),
            _ => self.trusted_quorum_index(held),
        };
        if index > self.commit && rules::may_commit_by_counting(self.log.term(index), self.hard_state.term) {
            self.commit_to(index);
            self.announce_commit();
            self.end_joint();
            self.end_round();
        }
    }

    fn announce_commit(&mut self) {
        if let RoleState::Leader { followers, .. } = &mut self.role {
            for follower in followers {
                follower.pace.tell_commit(&self.config, self.now_ms);
            }
        }
    }

    /// Last index of the oldest snapshot that is on its way to a follower that still
    /// answers: the follower will ask for the entries after it.
    pub(super) fn oldest_transfer(&self) -> Index {
        let RoleState::Leader { followers, .. } = &self.role else {
            return Index::MAX;
        };
        let patience_ms = 4 * self.config.election_timeout_ms_max;
        let transfer = |follower: &Follower| match &follower.progress.mode {
            Mode::Snapshot { snapshot, .. } if follower.pace.answered_within(patience_ms, self.now_ms) => {
                Some(snapshot.index)
            }
            _ => None,
        };
        followers.iter().filter_map(transfer).min().unwrap_or(Index::MAX)
    }
}
