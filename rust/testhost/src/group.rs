//! Servers on a network without delay or loss.

use std::collections::VecDeque;

use pontoon_core::{Outgoing, Raft};

use crate::{Disk, apply, work};

/// Up to `N` servers. Index 0 is server 1.
pub struct Group<const N: usize> {
    /// `None` for a server that is down.
    pub servers: [Option<Raft>; N],
    /// Each server's disk.
    pub disks: [Disk; N],
    /// The time on all servers.
    pub now_ms: u64,
    /// Whether the hosts apply committed entries.
    pub applies: bool,
}

impl<const N: usize> Group<N> {
    /// Servers that are down and have empty disks.
    pub fn new(applies: bool) -> Self {
        Group {
            servers: [const { None }; N],
            disks: std::array::from_fn(|_| Disk::default()),
            now_ms: 0,
            applies,
        }
    }

    /// Advances the time in one step, and then calls [`settle`](Group::settle).
    pub fn tick(&mut self, ms: u64, leaves: impl Fn(&Outgoing) -> bool) -> Vec<Outgoing> {
        self.now_ms += ms;
        let running = self.servers.iter_mut().flatten();
        running.for_each(|raft| raft.tick(self.now_ms));
        self.settle(leaves)
    }

    /// Does all work and delivers all messages, with request ID 0. A message for which `leaves`
    /// holds is returned instead.
    pub fn settle(&mut self, leaves: impl Fn(&Outgoing) -> bool) -> Vec<Outgoing> {
        let mut network: VecDeque<Outgoing> = (0..N).flat_map(|at| self.work(at)).collect();
        let mut left = Vec::new();
        while let Some(outgoing) = network.pop_front() {
            let at = outgoing.envelope.to as usize - 1;
            if leaves(&outgoing) {
                left.push(outgoing);
            } else if let Some(raft) = &mut self.servers[at] {
                let _ = raft.receive(self.now_ms, 0, outgoing.envelope);
                network.extend(self.work(at));
            }
        }
        left
    }

    /// Does the work of one server, and returns its messages.
    pub fn work(&mut self, at: usize) -> Vec<Outgoing> {
        let Some(raft) = &mut self.servers[at] else {
            return Vec::new();
        };
        let sent = work(raft, &mut self.disks[at], self.now_ms);
        if self.applies {
            apply(raft, self.now_ms, true);
        }
        sent
    }
}
