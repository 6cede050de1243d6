//! Servers on a network without delay or loss.

use std::collections::VecDeque;

use pontoon_core::{Label, Outgoing, Raft};

use crate::{Disk, Packet, apply, work};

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
    pub fn tick(&mut self, ms: u64, leaves: impl Fn(&Outgoing) -> bool) -> Vec<Packet> {
        self.now_ms += ms;
        let running = self.servers.iter_mut().flatten();
        running.for_each(|raft| raft.tick(self.now_ms));
        self.settle(leaves)
    }

    /// Does all work and delivers all messages, with request ID 0. A message for which `leaves`
    /// holds is returned instead.
    pub fn settle(&mut self, leaves: impl Fn(&Outgoing) -> bool) -> Vec<Packet> {
        let mut network: VecDeque<Packet> = (0..N).flat_map(|at| self.work(at)).collect();
        let mut left = Vec::new();
        while let Some((outgoing, label)) = network.pop_front() {
            let at = outgoing.envelope.to as usize - 1;
            if leaves(&outgoing) {
                left.push((outgoing, label));
            } else if let Some(raft) = &mut self.servers[at] {
                // A server without an identity cannot decode a label.
                if !matches!(label, Label::Present(_)) || raft.take_identity_status().is_some() {
                    let _ = raft.receive_labelled(self.now_ms, 0, outgoing.envelope, &label);
                    network.extend(self.work(at));
                }
            }
        }
        left
    }

    /// Does the work of one server, and returns its messages.
    pub fn work(&mut self, at: usize) -> Vec<Packet> {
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
