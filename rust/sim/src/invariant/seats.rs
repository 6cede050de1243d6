//! Memberships as the simulator computes them, apart from the core: sets of servers as
//! bits, server 1 the lowest.

use std::fmt;

use pontoon_core::{Change, Membership, NodeId, Standing, Transition};

/// Whom a cluster consists of.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Seats {
    pub(crate) voters: u32,
    /// The voters before a change that is under way.
    pub(crate) outgoing: u32,
    pub(crate) learners: u32,
    /// Old voters that are to be learners.
    pub(crate) demoted: u32,
    pub(crate) removed: u32,
    /// The leader ends the change by itself.
    pub(crate) auto_leave: bool,
}

pub(crate) fn bits(servers: &[NodeId]) -> u32 {
    servers.iter().map(|id| 1 << (id - 1)).sum()
}

fn has_majority(of: u32, servers: u32) -> bool {
    2 * (of & servers).count_ones() > of.count_ones()
}

/// Whether the hosts of all servers accept this change once it is committed.
pub(crate) fn hosts_accept(change: &Change) -> bool {
    change.context.first() != Some(&0)
}

impl Seats {
    /// A cluster of the first servers.
    pub(crate) fn first(servers: usize) -> Seats {
        Seats {
            voters: (1 << servers) - 1,
            ..Seats::default()
        }
    }

    /// What the core says.
    pub(crate) fn of(members: &Membership) -> Seats {
        Seats {
            voters: bits(&members.voters),
            outgoing: bits(&members.outgoing),
            learners: bits(&members.learners),
            demoted: bits(&members.demoted),
            removed: bits(&members.removed),
            auto_leave: members.auto_leave,
        }
    }

    /// Everybody who receives the log.
    pub(crate) fn members(self) -> u32 {
        self.voters | self.outgoing | self.learners
    }

    pub(crate) fn is_joint(self) -> bool {
        self.outgoing != 0
    }

    /// §6: a majority of the voters, and of the old ones while a change is under way.
    pub(crate) fn is_quorum(self, servers: u32) -> bool {
        has_majority(self.voters, servers) && (!self.is_joint() || has_majority(self.outgoing, servers))
    }

    /// Once `change` is applied; `None` if it cannot follow.
    pub(super) fn after(self, change: &Change) -> Option<Seats> {
        let mut next = self;
        let ends = change.steps.is_empty() && change.transition == Transition::Auto;
        if ends != self.is_joint() {
            return None;
        }
        if ends {
            next.learners |= self.demoted;
            (next.outgoing, next.demoted, next.auto_leave) = (0, 0, false);
        } else if self.voters != 0 && (change.steps.len() > 1 || change.transition != Transition::Auto) {
            next.outgoing = self.voters;
            next.auto_leave = change.transition != Transition::Explicit;
        }
        for (id, standing) in &change.steps {
            let server = bits(&[*id]);
            if *standing == Standing::Learner && next.learners & server != 0 {
                continue;
            }
            for set in [&mut next.voters, &mut next.learners, &mut next.demoted] {
                *set &= !server;
            }
            match standing {
                Standing::Voter => next.voters |= server,
                Standing::Learner if next.outgoing & server != 0 => next.demoted |= server,
                Standing::Learner => next.learners |= server,
                Standing::Removed => {}
            }
        }
        next.removed = (self.removed | self.members()) & !next.members();
        (next.voters != 0).then_some(next)
    }
}

/// Names of the servers in a set.
pub(crate) fn names(servers: u32) -> String {
    let names: Vec<String> = (0..32).filter(|at| servers >> at & 1 == 1).map(super::name).collect();
    names.join(" ")
}

impl fmt::Display for Seats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{}]", names(self.voters))?;
        for (what, servers) in [("old voters", self.outgoing), ("learners", self.learners)] {
            if servers != 0 {
                write!(f, " with {what} [{}]", names(servers))?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    #[test]
    fn the_core_computes_the_same() {
        let mut rng = SmallRng::seed_from_u64(1);
        let (mut changes, mut refusals) = (0, 0);
        for _ in 0..300 {
            let mut members = Membership::of(vec![1, 2, 3]);
            for _ in 0..30 {
                let standings = [Standing::Voter, Standing::Voter, Standing::Learner, Standing::Removed];
                let steps =
                    (0..rng.random_range(0..4)).map(|_| (rng.random_range(1..8), standings[rng.random_range(0..4)]));
                let mut change = Change::new(steps.collect());
                change.transition =
                    [Transition::Auto, Transition::Implicit, Transition::Explicit][rng.random_range(0..3)];
                let (seats, next) = (Seats::of(&members), members.after(&change).ok());
                assert_eq!(
                    seats.after(&change),
                    next.as_ref().map(Seats::of),
                    "{members:?} {change:?}"
                );
                *if next.is_some() { &mut changes } else { &mut refusals } += 1;
                members = next.unwrap_or(members);
            }
        }
        assert!(changes > 1000 && refusals > 1000, "{changes} {refusals}");
    }

    #[test]
    fn a_change_of_several_needs_both_majorities() {
        let replaced = Seats::first(3).after(&Change::new(vec![(1, Standing::Removed), (4, Standing::Voter)]));
        let joint = replaced.expect("it can follow");
        assert!(joint.is_quorum(0b0110) && joint.is_quorum(0b1011));
        assert!(!joint.is_quorum(0b1010), "S2 alone of the old ones");
        assert_eq!(joint.to_string(), "[S2 S3 S4] with old voters [S1 S2 S3]");
    }
}
