//! What a server tells of itself is what it is: its log and state are rebuilt
//! here from nothing but its disk at the start and its events since then.

use std::collections::BTreeSet;

use pontoon_core::{
    Event, HardState, Index, Membership, NodeId, Persist, Restored, Role, Status, Term, command_digest,
};

use super::{Checked, Property, Violation, name};

const PROPERTY: Property = Property {
    name: "events",
    section: "Config::trace_events",
};

/// A server as its events describe it.
#[derive(Debug)]
pub(crate) struct Told {
    server: usize,
    term: Term,
    role: Role,
    votes: BTreeSet<(Term, NodeId)>,
    base: (Index, Term),
    /// Term and digest of each entry after the base. Of several entries at once
    /// only the last one's digest is told.
    entries: Vec<(Term, Option<u64>)>,
    /// The log changed from here on since the latest batch.
    changed_from: Index,
    commit: Index,
    snapshot: Index,
    /// A new membership, and the entry that made it.
    members: Option<(Index, Vec<(NodeId, u8)>)>,
}

impl Told {
    /// The server starts from its disk, and knows that the log is committed up to `commit`.
    pub(crate) fn new(server: usize, disk: &Restored, commit: Index) -> Told {
        let HardState { term, voted_for } = disk.hard_state;
        let base = disk.snapshot.as_ref().map_or((0, 0), |s| (s.index, s.term));
        let digests = disk.entries.iter();
        Told {
            server,
            term: term.max(disk.entries.last().map_or(0, |entry| entry.term)),
            role: Role::Follower,
            votes: voted_for.map(|peer| (term, peer)).into_iter().collect(),
            base,
            entries: digests.map(|e| (e.term, Some(command_digest(&e.payload)))).collect(),
            changed_from: Index::MAX,
            commit,
            snapshot: base.0,
            members: None,
        }
    }

    /// The entry that made the membership which it told of since the last call. `is` is what
    /// the server takes for it.
    pub(crate) fn new_members(&mut self, is: &Membership) -> Result<Option<Index>, Violation> {
        let Some((index, told)) = self.members.take() else {
            return Ok(None);
        };
        PROPERTY.require(told == is.seats(), || {
            format!(
                "{} reported {told:?} as its membership, and has {is:?}",
                name(self.server)
            )
        })?;
        Ok(Some(index))
    }

    fn last(&self) -> (Index, Term) {
        let term = self.entries.last().map_or(self.base.1, |entry| entry.0);
        (self.base.0 + self.entries.len() as Index, term)
    }

    fn term_at(&self, index: Index) -> Option<Term> {
        match index.checked_sub(self.base.0)? {
            0 => Some(self.base.1),
            after => self.entries.get(after as usize - 1).map(|entry| entry.0),
        }
    }

    /// One event more. `disk` is term, vote and last entry of what is durable.
    pub(crate) fn happens(&mut self, event: Event, disk: (HardState, (Index, Term))) -> Checked {
        PROPERTY.require(self.take(event, disk), || {
            let (server, last) = (name(self.server), self.last());
            format!("{server} reports {event:?}, with its log up to {last:?} and {disk:?} on disk")
        })
    }

    /// Whether the event fits to those before it.
    fn take(&mut self, event: Event, disk: (HardState, (Index, Term))) -> bool {
        let id = self.server as NodeId + 1;
        match event {
            Event::Timeout { term } => term == self.term && self.role != Role::Leader,
            Event::TimerReset { .. } => true,
            Event::RoleChange { role, term } => {
                let before = std::mem::replace(&mut self.role, role);
                (before, std::mem::replace(&mut self.term, term)) != (role, term)
            }
            Event::Vote {
                peer,
                term,
                index,
                log_term,
            } => {
                self.votes.insert((term, peer));
                term == self.term && (peer != id || (index, log_term) == self.last())
            }
            Event::Append {
                peer,
                term,
                first,
                last,
                log_term,
                digest,
            } => {
                let fits =
                    (term, first) == (self.term, self.last().0 + 1) && (peer == id) == (self.role == Role::Leader);
                self.changed_from = self.changed_from.min(first);
                self.entries.extend((first..last).map(|_| (log_term, None)));
                self.entries.push((log_term, Some(digest)));
                fits
            }
            Event::Truncate {
                peer,
                term,
                first,
                last,
                log_term,
            } => {
                let fits = term == self.term
                    && peer != id
                    && first > self.base.0
                    && (last, Some(log_term)) == (self.last().0, self.term_at(first));
                self.changed_from = self.changed_from.min(first);
                self.entries.truncate((first - self.base.0 - 1) as usize);
                fits
            }
            Event::Persist {
                term,
                voted_for,
                index,
                log_term,
            } => {
                let was_given = voted_for.is_none_or(|peer| self.votes.contains(&(term, peer)));
                was_given && (HardState { term, voted_for }, (index, log_term)) == disk
            }
            Event::Commit {
                from,
                to,
                log_term,
                role,
            } => {
                let before = std::mem::replace(&mut self.commit, to);
                (from, role, Some(log_term)) == (before, self.role, self.term_at(to))
            }
            Event::Apply { index, log_term, .. } => self.term_at(index) == Some(log_term),
            Event::Snapshot { index, log_term } => {
                self.snapshot = index;
                self.term_at(index) == Some(log_term)
            }
            Event::Install { peer, index, log_term } => {
                let covered = index.saturating_sub(self.base.0) as usize;
                self.entries.drain(..covered.min(self.entries.len()));
                self.base = (index, log_term);
                self.snapshot = index;
                peer != id
            }
            Event::Member { peer, seats, index } => {
                let told = self.members.take().filter(|(of, _)| *of == index);
                let (_, told) = self.members.insert(told.unwrap_or((index, Vec::new())));
                told.push((peer, seats));
                true
            }
        }
    }

    /// The server says this of itself after those events.
    pub(crate) fn check_status(&self, status: &Status) -> Checked {
        let told = (self.term, self.role, self.commit, self.last(), self.snapshot);
        let last = (status.last_index, status.last_term);
        let is = (
            status.term,
            status.role,
            status.commit_index,
            last,
            status.snapshot_index,
        );
        PROPERTY.require(told == is, || {
            let server = name(self.server);
            format!("term, role, commit index, last entry and snapshot of {server} are {is:?}; it reported {told:?}")
        })
    }

    /// The server writes the log that it told of.
    pub(crate) fn check_batch(&mut self, persist: &Persist) -> Checked {
        let changed_from = std::mem::replace(&mut self.changed_from, Index::MAX).max(self.base.0 + 1);
        let from = persist.log.as_ref().map_or(Index::MAX, |delta| delta.from);
        let is_told = from <= changed_from || changed_from > self.last().0;
        let entries = persist.log.iter().flat_map(|delta| (delta.from..).zip(&delta.entries));
        let is_written = entries.into_iter().all(|(index, entry)| {
            let told = self.entries.get((index - self.base.0 - 1) as usize);
            told.is_some_and(|(term, digest)| {
                *term == entry.term && digest.is_none_or(|digest| digest == command_digest(&entry.payload))
            })
        });
        PROPERTY.require(is_told && is_written, || {
            format!(
                "{} writes its log from {from} on, and reported a different log",
                name(self.server)
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariant::tests::status;

    #[test]
    fn events_describe_the_server() {
        let nothing = (HardState::default(), (0, 0));
        let append = |first, last| Event::Append {
            peer: 2,
            term: 1,
            first,
            last,
            log_term: 1,
            digest: 0,
        };
        let mut told = Told::new(0, &Restored::default(), 0);
        let follow = Event::RoleChange {
            role: Role::Follower,
            term: 1,
        };
        assert!(told.happens(follow, nothing).is_ok());
        assert!(told.happens(follow, nothing).is_err(), "nothing changed");
        assert!(told.happens(append(1, 2), nothing).is_ok());
        assert!(told.happens(append(4, 4), nothing).is_err(), "index 3 is left out");
        assert!(told.check_status(&status(1)).is_err(), "the log is not empty");
    }
}
