//! Changes of the membership (§6). A change is an entry; it takes effect on each server
//! when that server's host has applied the entry, and not, as in the paper, when it is
//! appended: the host may still refuse it then.
//!
//! That is safe because at most two memberships, whose majorities overlap, can be in
//! use for elections at a time. A leader proposes a change only when it has applied the
//! one before (rule 40), so whoever has a change in its log has been told that the one
//! before it is committed, and does not stand for election until it has applied that
//! (rule 20).

use super::replicate::Follower;
use super::{Raft, Refused, Role, RoleState};
use crate::config::Profile;
use crate::entry::{Entry, Payload, Restored};
use crate::event::Event;
use crate::membership::{Change, Membership, Standing};
use crate::{Config, Index, NodeId, Proposal, Term, rules};

/// The membership in effect, and those that a snapshot may still ask for.
#[derive(Clone, Debug)]
pub(super) struct Memberships(Vec<(Index, Membership)>);

impl Memberships {
    /// As storage gave it back (rule 10).
    pub(super) fn new(config: &Config, restored: &Restored) -> Memberships {
        let snapshot = restored.snapshot.as_ref();
        let stored = snapshot.and_then(|snapshot| snapshot.members.as_deref().cloned());
        let members = rules::restored_members(stored, || Membership::of(config.voters.clone()));
        Memberships(vec![(snapshot.map_or(0, |snapshot| snapshot.index), members)])
    }

    fn latest(&self) -> &(Index, Membership) {
        self.0.last().expect("there is always one")
    }

    /// The highest index that must have been committed, given the `entries` after the
    /// snapshot alone: a change is proposed when the one before it is applied; and the
    /// change that names the first members of a cluster founds it.
    pub(super) fn known_commit(&self, entries: &[Entry]) -> Index {
        let (base, members) = self.latest();
        let changes = (base + 1..).zip(entries).filter(|(_, entry)| entry.is_change());
        let changes: Vec<Index> = changes.map(|(index, _)| index).collect();
        let founding = changes
            .first()
            .filter(|index| **index == 1 && members.voters.is_empty());
        let before_last = changes.iter().rev().nth(1);
        founding.max(before_last).copied().unwrap_or(0)
    }

    /// As of entry `index`. What was before that is needed no more.
    pub(super) fn at(&mut self, index: Index) -> &Membership {
        let after = self.0.iter().position(|(from, _)| *from > index);
        let at = after.unwrap_or(self.0.len()) - 1;
        self.0.drain(..at);
        &self.0[0].1
    }
}

impl Raft {
    /// The membership in effect on this server.
    pub fn members(&self) -> &Membership {
        &self.memberships.latest().1
    }

    /// The entry that changed the membership last.
    pub(super) fn changed_at(&self) -> Index {
        self.memberships.latest().0
    }

    /// What vote messages tell of the membership: index and term of a committed entry, the
    /// last change or a later one.
    pub(super) fn known_change(&self) -> (Index, Term) {
        if self.config.profile == Profile::Lab || self.changed_at() == 0 {
            return (0, 0);
        }
        let index = self.changed_at().max(self.log.base_index());
        (
            index,
            self.log
                .term(index)
                .expect("what is applied is in the log, or just before it"),
        )
    }

    /// Another server knows that this entry is committed. If it is in this log too, so is every
    /// change before it. Otherwise servers that restarted, and do not know that another one was
    /// removed, would need its vote, which it refuses if its log is longer.
    pub(super) fn learn_of_change(&mut self, index: Index, term: Term) {
        if self.is_leader() || index <= self.commit || self.log.term(index) != Some(term) {
            return;
        }
        self.commit_to(index);
        if self.role() != Role::Follower && !self.may_stand() {
            self.become_follower(self.hard_state.term, None); // until the change is applied
        }
    }

    /// Appends a membership change to the leader's log. With `only_caught_up`, servers
    /// that become voters must be learners that keep up with the log: otherwise the
    /// cluster may have to wait for them.
    ///
    /// # Errors
    /// This server does not lead, the change is invalid, or it is too early for it. In the lab
    /// profile every change is invalid, because its snapshots do not hold the membership.
    pub fn propose_change(&mut self, now_ms: u64, change: Change, only_caught_up: bool) -> Result<Proposal, Refused> {
        self.begin_input(now_ms, self.config.id);
        self.check_change(&change, only_caught_up)?;
        let term = self.hard_state.term;
        let payload = Payload::Change(change.into());
        let index = self.put(Entry { term, payload });
        Ok(Proposal { index, term })
    }

    fn check_change(&self, change: &Change, only_caught_up: bool) -> Result<(), Refused> {
        if self.config.profile == Profile::Lab {
            return Err(Refused::Invalid("only the service profile changes its members"));
        }
        let RoleState::Leader { followers, office } = &self.role else {
            return Err(self.not_leader().into());
        };
        if !office.takes_commands() {
            return Err(Refused::Busy("another server is about to lead"));
        }
        if !rules::may_change_members(self.log.term(self.commit), self.hard_state.term) {
            return Err(Refused::Busy("the leader has not committed an entry of its term yet"));
        }
        let members = self.members();
        if !rules::may_begin_change(self.is_changing() || (members.is_joint() && !change.is_end())) {
            return Err(Refused::Busy("the membership change before it is not finished"));
        }
        members.after(change).map_err(Refused::Invalid)?;
        if change.is_carrier() {
            return Err(Refused::Invalid("this context is reserved for a storage's identity"));
        }
        for (server, standing) in &change.steps {
            if *standing != Standing::Removed && !rules::may_join(members.removed.contains(server)) {
                return Err(Refused::Invalid("the id of a removed server cannot be used again"));
            }
            let is_promoted = *standing == Standing::Voter && !members.is_voter(*server);
            let is_caught_up = || {
                let position = self.peers.binary_search(server);
                let keeps_up = |position: usize| followers[position].round.is_caught_up(&self.config, self.now_ms);
                position.is_ok_and(keeps_up) && !self.untrusted().contains(server)
            };
            if is_promoted && only_caught_up && !rules::may_become_voter(is_caught_up()) {
                return Err(Refused::Behind { server: *server });
            }
        }
        Ok(())
    }

    /// Whether the log has a change that is not applied.
    fn is_changing(&self) -> bool {
        let next = self.log.first_change(self.delivered + 1, self.log.last_index());
        self.changing.is_some() || next.is_some()
    }

    /// The host has applied the membership change that [`next_apply`](Raft::next_apply) handed
    /// out last; nothing else is handed out until then. It takes effect if the host
    /// `accepted` it, which all servers' hosts must decide alike. They accept the end that a
    /// leader puts to a joint configuration: it would only try again. Returns the membership
    /// that is now in effect, or `None` if no change waits for this.
    pub fn apply_change(&mut self, now_ms: u64, accepted: bool) -> Option<&Membership> {
        self.begin_input(now_ms, self.config.id);
        let (index, change) = self.changing.take()?;
        let next = self.members().after(&change);
        // A server that was not told who founded the cluster cannot know who belongs to it,
        // until a snapshot says so.
        let is_founded = index == 1 || !self.members().voters.is_empty();
        if let Some(members) = next.ok().filter(|_| accepted && is_founded) {
            self.change_members(index, members);
            self.pending.is_commit_new = true;
        }
        self.end_joint();
        Some(self.members())
    }

    /// Tells observers who belongs to the cluster now.
    pub(super) fn note_members(&mut self) {
        let (index, members) = self.memberships.latest();
        let (index, seats) = (*index, members.seats());
        for (peer, seats) in seats {
            self.events.record(|_| Event::Member { peer, seats, index });
        }
    }

    /// `members` are in effect as of entry `index`.
    pub(super) fn change_members(&mut self, index: Index, members: Membership) {
        let mut peers = members.members();
        peers.retain(|id| *id != self.config.id);
        if self.is_leader() {
            self.say_farewell(&peers);
        }
        if let RoleState::Leader { followers, .. } = &mut self.role {
            let known = |id: &NodeId| self.peers.binary_search(id).ok().map(|at| followers[at].clone());
            let added = || Follower::new(self.log.last_index(), self.now_ms);
            *followers = peers.iter().map(|id| known(id).unwrap_or_else(added)).collect();
        }
        self.peers = peers;
        self.memberships.0.push((index, members));
        self.note_members();
        self.forget_removed();
        self.begin_to_leave();
        // A smaller majority may have more, and have confirmed the leader.
        self.advance_commit();
        self.end_round();
    }

    /// §6: once C_old,new is committed, and applied here, the leader appends C_new. A new
    /// leader does so too, for a change that another one began (rule 42).
    pub(super) fn end_joint(&mut self) {
        let (changed_at, members) = self.memberships.latest();
        if !members.is_joint() || !members.auto_leave {
            return;
        }
        let RoleState::Leader { office, .. } = &self.role else {
            return;
        };
        let term = self.hard_state.term;
        let is_first = !self.is_changing() && rules::may_change_members(self.log.term(self.commit), term);
        if is_first && rules::ends_change(*changed_at >= office.first_index) {
            let payload = Payload::Change(Change::default().into());
            self.events.caused_by(self.config.id); // an answer may have committed what it ends
            self.put(Entry { term, payload });
        }
    }
}
