//! The events that only services have: reads, and a disk that is wiped and admitted again.

use pontoon_core::{NodeId, Role};

use super::step::Step;
use super::world::{Spent, World};
use crate::invariant::{Checked, liveness, reads};

/// The first election takes fewer steps than this.
const FIRST_STEPS_MAX: usize = 10_000;

/// Further bounds, for the service profile.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct ServiceBounds {
    /// The search starts from an idle cluster that the first server leads. Its election does not count.
    pub established: bool,
    /// Linearizable reads, on a leader or a follower.
    pub reads: u8,
    /// The servers have identities, and one of them may lose its disk. This implies `established`, because
    /// identities protect only a storage that the other servers have on record.
    pub wipe: bool,
}

impl ServiceBounds {
    pub(super) fn starts_established(&self) -> bool {
        self.established || self.wipe
    }
}

/// In how many states each operation had completed. Zero means that the bounds are too tight for it.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Completed {
    /// A read was served.
    pub reads: usize,
    /// The target of a leadership transfer leads.
    pub transfers: usize,
    /// A leader has admitted the wiped server.
    pub admissions: usize,
}

/// What happened on the way to a state. It affects no later step, so it is not part of the digest.
#[derive(Clone, Copy, Default)]
pub(super) struct Milestones {
    pub(super) transfer_target: Option<usize>,
    has_served_read: bool,
    /// The leader that has noticed the new disk.
    noticed_by: Option<usize>,
    is_admitted: bool,
}

impl World {
    /// If the bounds ask for it, elects the first server and delivers all messages in order.
    pub(super) fn establish(&mut self) -> Checked {
        if !self.service.starts_established() {
            return Ok(());
        }
        self.step(Step::Elect(0))?;
        self.spent = Spent::default();
        for _ in 0..FIRST_STEPS_MAX {
            match self.nodes.iter().position(|node| node.batch.is_some()) {
                Some(at) => self.step(Step::Finish(at))?,
                None if self.network.is_empty() => break,
                None => self.step(Step::Deliver {
                    message: 0,
                    again: false,
                })?,
            }
        }
        let is_established = self.network.is_empty() && self.oracle.committed_index() > 0;
        liveness::require(is_established, || "the first election does not finish".into())
    }

    pub(super) fn check_reads(&mut self, at: usize) -> Checked {
        for answer in self.node(at).raft.take_reads() {
            self.oracle.reads.check(at, answer)?;
            reads::check_reachable(at, answer, self.oracle.committed_index())?;
            self.milestones.has_served_read |= answer.index.is_some();
        }
        Ok(())
    }

    pub(super) fn watch_admission(&mut self, at: usize) {
        let (Some(identity), Some(wiped)) = (self.node(at).raft.take_identity_status(), self.spent.wiped) else {
            return;
        };
        if self.nodes[at].status.role != Role::Leader {
            return;
        }
        if identity.untrusted.contains(&(wiped as NodeId + 1)) {
            self.milestones.noticed_by = Some(at);
        } else if self.milestones.noticed_by == Some(at) {
            self.milestones.is_admitted = true;
        }
    }

    pub(super) fn count_completed(&self, completed: &mut Completed) {
        let leads = |at: usize| self.nodes[at].status.role == Role::Leader;
        completed.reads += usize::from(self.milestones.has_served_read);
        completed.transfers += usize::from(self.milestones.transfer_target.is_some_and(leads));
        completed.admissions += usize::from(self.milestones.is_admitted);
    }
}
