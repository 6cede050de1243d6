//! The work loop.

use std::vec::IntoIter;

use pontoon_core::{Apply, Outgoing, Persist, Raft, Work};

use crate::Disk;

/// A batch of work in progress. A host may wait or crash between any two steps.
#[derive(Clone)]
pub struct Batch {
    early: IntoIter<Outgoing>,
    /// What is to be written, until [`take_persist`](Batch::take_persist).
    pub persist: Option<Persist>,
    is_written: bool,
    /// The messages that wait for the write.
    pub later: IntoIter<Outgoing>,
}

/// What the host does next.
pub enum Step {
    /// Send a message that need not wait for the write.
    SendEarly(Outgoing),
    /// Make [`Batch::take_persist`] durable. This step repeats until that is called.
    Write,
    /// Send a message that waited for the write.
    Send(Outgoing),
    /// Call [`Raft::work_done`].
    Done,
}

impl Batch {
    /// The batch for work that the caller took itself.
    pub fn new(work: Work) -> Batch {
        Batch {
            early: work.send_early.into_iter(),
            persist: work.persist,
            is_written: false,
            later: work.send.into_iter(),
        }
    }

    /// Takes a server's next batch.
    pub fn take(raft: &mut Raft, now_ms: u64) -> Option<Batch> {
        raft.take_work(now_ms).map(Batch::new)
    }

    /// Returns the next step.
    pub fn step(&mut self) -> Step {
        match self.early.next() {
            Some(outgoing) => Step::SendEarly(outgoing),
            None if !self.is_written => Step::Write,
            None => self.later.next().map_or(Step::Done, Step::Send),
        }
    }

    /// Returns what [`Step::Write`] has to write, if anything.
    pub fn take_persist(&mut self) -> Option<Persist> {
        self.is_written = true;
        self.persist.take()
    }

    /// Does all remaining steps, and returns the messages.
    pub fn finish(mut self, raft: &mut Raft, disk: &mut Disk, now_ms: u64) -> Vec<Outgoing> {
        let mut sent = Vec::new();
        loop {
            match self.step() {
                Step::SendEarly(packet) | Step::Send(packet) => sent.push(packet),
                Step::Write => self.take_persist().iter().for_each(|persist| disk.write(persist)),
                Step::Done => break,
            }
        }
        raft.work_done(now_ms);
        sent
    }
}

/// Does all batches that a server has, and returns their messages.
///
/// # Panics
/// The batches do not end.
pub fn work(raft: &mut Raft, disk: &mut Disk, now_ms: u64) -> Vec<Outgoing> {
    let mut sent = Vec::new();
    for _ in 0..1000 {
        let Some(batch) = Batch::take(raft, now_ms) else {
            return sent;
        };
        sent.extend(batch.finish(raft, disk, now_ms));
    }
    panic!("the work has no end");
}

/// Takes all that is ready for the state machine, which `accepts` every membership change or none.
pub fn apply(raft: &mut Raft, now_ms: u64, accepts: bool) -> Vec<Apply> {
    raft.enable_change_decisions()
        .expect("no change was delivered without a decision");
    let next = || {
        let apply = raft.next_apply(usize::MAX)?;
        raft.decide_change(now_ms, accepts);
        Some(apply)
    };
    std::iter::from_fn(next).collect()
}
