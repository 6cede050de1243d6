//! Membership (§6): who belongs to the cluster follows from the committed log alone, one
//! change after the other, and every server that has applied as much says the same.

use pontoon_core::{Change, Index, Payload, Term};

use super::seats::{Seats, hosts_accept, names};
use super::{Checked, Link, Property, Shadow, name};

const PROPERTY: Property = Property {
    name: "membership",
    section: "§6",
};

/// A change that stands, or stood, in some log.
#[derive(Clone)]
struct Written {
    index: Index,
    link: Link,
    change: Change,
}

/// Every change that was written, and the memberships that the committed ones make.
#[derive(Clone)]
pub(super) struct Memberships {
    written: Vec<Written>,
    /// As of which entry, and what. Never empty.
    known: Vec<(Index, Seats)>,
}

impl Memberships {
    pub(super) fn new(first: Seats) -> Memberships {
        Memberships {
            written: Vec::new(),
            known: vec![(0, first)],
        }
    }

    /// All that later checks depend on: the logs that are digested have the rest.
    pub(super) fn known(&self) -> &[(Index, Seats)] {
        &self.known
    }

    fn is_change(&self, index: Index, link: Link) -> bool {
        self.written
            .iter()
            .any(|known| known.link == link && known.index == index)
    }

    /// An entry stands at `index` of some log now.
    pub(super) fn written(&mut self, index: Index, link: Link, payload: &Payload) {
        if let Payload::Change(change) = payload
            && !self.is_change(index, link)
        {
            let change = Change::clone(change);
            self.written.push(Written { index, link, change });
        }
    }

    /// The entry at `index` is committed: `link` says which one it is.
    pub(super) fn committed(&mut self, index: Index, link: Link) -> Checked {
        let is_this = |known: &&Written| (known.index, known.link) == (index, link);
        let Some(Written { change, .. }) = self.written.iter().rev().find(is_this) else {
            return Ok(());
        };
        let before = self.latest();
        let Some(next) = before.after(change).filter(|_| hosts_accept(change)) else {
            return Ok(());
        };
        self.known.push((index, next));
        let back = before.removed & next.members();
        PROPERTY.require(back == 0, || {
            format!("entry {index} adds {} again, which was removed", names(back))
        })
    }

    /// What the whole committed log makes.
    pub(super) fn latest(&self) -> Seats {
        self.known[self.known.len() - 1].1
    }

    /// The last two: servers that do not know of the latest go by the one before.
    pub(super) fn recent(&self) -> impl Iterator<Item = Seats> {
        self.known.iter().rev().take(2).map(|(_, seats)| *seats)
    }

    /// What the committed log up to `index` makes.
    pub(super) fn at(&self, index: Index) -> Seats {
        self.change_before(index).1
    }

    /// The last committed change up to `index`, and what it made.
    pub(super) fn change_before(&self, index: Index) -> (Index, Seats) {
        let known = self.known.iter().rev().find(|(from, _)| *from <= index);
        *known.expect("the first is as of index 0")
    }

    /// The entry that made `server` a member, for the latest time.
    pub(super) fn joined_at(&self, server: usize) -> Index {
        let was_out = |(_, seats): &&(Index, Seats)| seats.members() >> server & 1 == 0;
        let out = self.known.iter().rposition(|known| was_out(&known));
        out.and_then(|out| self.known.get(out + 1))
            .map_or(0, |(index, _)| *index)
    }

    /// A leader appended a membership change at `index` of its log. The one before it must
    /// be `settled`: answered by the leader's host.
    pub(super) fn check_proposed(
        &self,
        server: usize,
        term: Term,
        index: Index,
        log: &Shadow,
        (settled, commit): (Index, Index),
    ) -> Checked {
        let stands = |known: &&Written| known.index < index && log.get(known.index) == Some(known.link);
        let before = self.written.iter().filter(stands).map(|known| known.index).max();
        PROPERTY.require(before.is_none_or(|before| before <= settled), || {
            let leader = name(server);
            format!("{leader} begins a membership change at index {index} while the previous one is in progress")
        })?;
        PROPERTY.require(log.get(commit).is_some_and(|link| link.term == term), || {
            let leader = name(server);
            format!("{leader} begins a membership change before it has committed anything in term {term}")
        })
    }
}

/// A server says that `is` the membership, having applied the log up to `index`.
pub(super) fn check_known(server: usize, index: Index, is: Seats, expected: Seats) -> Checked {
    PROPERTY.require(is == expected, || {
        let server = name(server);
        format!("{server} uses the membership {is} as of index {index}, where the log makes it {expected}")
    })
}

/// A server stands for election, or leads, by the membership that it has applied.
pub(super) fn check_stands(server: usize, by: Seats, committed: Seats) -> Checked {
    PROPERTY.require(by == committed, || {
        let server = name(server);
        format!("{server} starts an election with the membership {by}, and knows that {committed} is committed")
    })
}

/// A learner was taken as a voter on condition that it keeps up.
pub(super) fn check_promoted(server: usize, joined_at: Index, disk: Option<Link>, log: Option<Link>) -> Checked {
    PROPERTY.require(disk.is_some() && disk == log, || {
        let server = name(server);
        format!("{server} becomes a voter before it has caught up: it lacks entry {joined_at}, with which it joined")
    })
}

/// A leader that is no voter any more asks another server to take over. `aware`: who knows
/// that the change is committed.
pub(super) fn check_left(server: usize, members: Seats, aware: u32) -> Checked {
    PROPERTY.require(members.is_quorum(aware), || {
        let (server, aware) = (name(server), names(aware));
        format!("{server} was removed and leaves while only [{aware}] of {members} know it")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use pontoon_core::{Bytes, Entry, Standing};

    /// Writes and commits these changes, one after the other.
    fn committed(changes: &[Change]) -> (Memberships, Checked) {
        let mut memberships = Memberships::new(Seats::first(2));
        let (mut link, mut checked) = (Link::START, Ok(()));
        for (index, change) in (1..).zip(changes) {
            let payload = Payload::Change(change.clone().into());
            link = link.after(&Entry {
                term: 1,
                payload: payload.clone(),
            });
            memberships.written(index, link, &payload);
            checked = checked.and(memberships.committed(index, link));
        }
        (memberships, checked)
    }

    #[test]
    fn the_log_makes_the_membership() {
        let one = |id, standing| Change::new(vec![(id, standing)]);
        let refused = Change {
            context: Bytes::from(&[0][..]),
            ..one(5, Standing::Voter)
        };
        let (memberships, checked) = committed(&[one(3, Standing::Learner), refused, one(2, Standing::Removed)]);
        assert!(checked.is_ok());
        assert_eq!(memberships.at(0), Seats::first(2));
        assert_eq!((memberships.at(2).voters, memberships.at(2).learners), (0b011, 0b100));
        assert_eq!(
            (memberships.latest().voters, memberships.latest().removed),
            (0b001, 0b010)
        );
        assert_eq!((memberships.joined_at(0), memberships.joined_at(2)), (0, 1));
        let (_, checked) = committed(&[one(2, Standing::Removed), one(2, Standing::Learner)]);
        assert!(checked.is_err(), "an id is used again");
    }
}
