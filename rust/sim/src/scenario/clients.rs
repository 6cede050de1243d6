//! Clients that write and read registers through the log, one operation at a
//! time each, and note when they called and when they were answered.

use pontoon_core::{Apply, Entry, Payload, ReadState};
use rand::RngExt;
use rand::rngs::SmallRng;

use super::service::{Command, Reader, Service, Waiter};
use super::{Happening, Scenario};
use crate::cluster::{Cluster, Event};
use crate::dice::{Purpose, between, chance, dice};
use crate::invariant::Action;
use crate::invariant::seats::hosts_accept;

#[derive(Default)]
pub(crate) struct Client {
    /// Counts everything that this client decides.
    decisions: u64,
    /// The operation under way, and its command.
    under_way: Option<(usize, Command)>,
    /// Whether a server took the command.
    submitted: bool,
    /// Whom it believes to lead.
    leader: usize,
    /// When it gives the operation up.
    patient_until_us: u64,
    /// Whether its timer runs; it is set once for many operations.
    timed: bool,
}

impl Scenario {
    pub(super) fn client_dice(&mut self, client: usize) -> SmallRng {
        let decisions = &mut self.clients[client].decisions;
        *decisions += 1;
        dice(self.plan.seed, Purpose::Client, client as u64, *decisions)
    }

    /// The client thought long enough: it calls.
    pub(super) fn client_calls(&mut self, cluster: &mut Cluster, client: usize) {
        if !self.open {
            return;
        }
        let mut rng = self.client_dice(client);
        let key = rng.random_range(0..self.plan.setup.keys);
        let write = rng.random::<bool>().then(|| self.unique_value());
        let action = write.map_or(Action::Read(0), Action::Write);
        let operation = self.history.call(key, action);
        self.clients[client].under_way = Some((operation, Command { key, write }));
        self.clients[client].submitted = false;
        let patience_us = 4000 * self.plan.setup.election_ms.1;
        self.clients[client].patient_until_us = cluster.now_us + patience_us;
        if !std::mem::replace(&mut self.clients[client].timed, true) {
            let client = client as u8;
            cluster.schedule(patience_us, Event::Outside(Happening::Impatience { client }));
        }
        self.client_submits(cluster, client, operation);
    }

    pub(super) fn unique_value(&mut self) -> u64 {
        self.values += 1;
        self.values
    }

    /// Tries one server; if that does not take the command, another later.
    pub(super) fn client_submits(&mut self, cluster: &mut Cluster, client: usize, operation: usize) {
        let Some((current, command)) = self.clients[client].under_way else {
            return;
        };
        if current != operation || self.clients[client].submitted {
            return;
        }
        let mut at = self.clients[client].leader;
        let mut refused = None;
        let reads = self.plan.setup.service.reads;
        if reads > 0 && command.write.is_none() {
            let mut rng = self.client_dice(client);
            if chance(&mut rng, reads) {
                at = rng.random_range(0..self.plan.setup.servers);
                if cluster.responds(at) {
                    return self.client_reads(cluster, client, operation, at);
                }
            }
        }
        if cluster.responds(at) {
            let bytes = command.encode(self.plan.setup.command_padding);
            match cluster.propose(self, at, bytes) {
                Ok(proposal) => {
                    self.clients[client].submitted = true;
                    self.services[at].waiters.push(Waiter {
                        index: proposal.index,
                        term: proposal.term,
                        client,
                        operation,
                    });
                    return self.report_forwarded(cluster, at, operation);
                }
                Err(leader) => refused = leader,
            }
        }
        let mut rng = self.client_dice(client);
        let other = rng.random_range(0..self.plan.setup.servers);
        self.clients[client].leader = refused.map_or(other, |leader| leader as usize - 1);
        self.client_tries_again(cluster, client, operation, rng);
    }

    fn client_tries_again(&mut self, cluster: &mut Cluster, client: usize, operation: usize, mut rng: SmallRng) {
        let after_us = between(&mut rng, (2_000, 60_000));
        cluster.schedule(
            after_us,
            Event::Outside(Happening::Submit {
                client: client as u8,
                operation: operation as u32,
            }),
        );
    }

    /// The client reads through server `at`, without an entry.
    fn client_reads(&mut self, cluster: &mut Cluster, client: usize, operation: usize, at: usize) {
        self.clients[client].submitted = true;
        let read = match self.take_abandoned_read(at) {
            Some(read) => {
                cluster.reuse_read(at, read);
                read
            }
            None => cluster.oracle.read_begins(),
        };
        self.services[at].readers.push(Reader {
            read,
            index: None,
            client,
            operation,
        });
        cluster.read(self, at, read);
    }

    /// Forgets a read that has no result and whose client has given up, and returns its number.
    fn take_abandoned_read(&mut self, at: usize) -> Option<u64> {
        let is_abandoned =
            |reader: &Reader| reader.index.is_none() && !self.is_under_way(reader.client, reader.operation);
        let found = self.services[at].readers.iter().position(is_abandoned)?;
        Some(self.services[at].readers.swap_remove(found).read)
    }

    /// The core of server `at` says what has to be applied before the read.
    pub(crate) fn read_answered(&mut self, cluster: &mut Cluster, at: usize, answer: ReadState) {
        let readers = &mut self.services[at].readers;
        let Some(found) = readers.iter().position(|reader| reader.read == answer.read) else {
            return;
        };
        if answer.index.is_some() {
            readers[found].index = answer.index;
            return self.serve_readers(cluster, at);
        }
        let Reader { client, operation, .. } = readers.swap_remove(found);
        if self.is_under_way(client, operation) {
            self.clients[client].submitted = false;
            let rng = self.client_dice(client);
            self.client_tries_again(cluster, client, operation, rng);
        }
    }

    /// Answers the reads for which enough is applied.
    fn serve_readers(&mut self, cluster: &mut Cluster, at: usize) {
        let service = &mut self.services[at];
        let applied = service.applied;
        let is_served = |reader: &Reader| reader.index.is_some_and(|index| index <= applied);
        while let Some(found) = self.services[at].readers.iter().position(is_served) {
            let Reader { client, operation, .. } = self.services[at].readers.swap_remove(found);
            if let Some((_, command)) = self.clients[client]
                .under_way
                .filter(|(current, _)| *current == operation)
            {
                let value = self.services[at].read(command.key);
                self.history.answer(operation, value);
                cluster.stats.operations += 1;
                cluster.stats.reads += 1;
                self.client_thinks(cluster, client);
            }
        }
    }

    fn is_under_way(&self, client: usize, operation: usize) -> bool {
        let under_way = self.clients[client].under_way;
        under_way.is_some_and(|(current, _)| current == operation)
    }

    /// The client's timer fires: if the operation under way takes too long, it
    /// gives up. The operation may still take effect, or never.
    pub(super) fn client_impatient(&mut self, cluster: &mut Cluster, client: usize) {
        let state = &mut self.clients[client];
        state.timed = false;
        let Some((operation, _)) = state.under_way else { return };
        if state.patient_until_us > cluster.now_us {
            state.timed = true;
            let at_us = state.patient_until_us;
            let client = client as u8;
            return cluster
                .queue
                .push(at_us, Event::Outside(Happening::Impatience { client }));
        }
        if !state.submitted {
            self.history.void(operation);
        }
        self.client_thinks(cluster, client);
    }

    fn client_thinks(&mut self, cluster: &mut Cluster, client: usize) {
        self.clients[client].under_way = None;
        let mut rng = self.client_dice(client);
        let think_us = between(&mut rng, self.plan.setup.think_us);
        cluster.schedule(think_us, Event::Outside(Happening::Call { client: client as u8 }));
    }

    /// The state machine of server `at` is through with `apply`.
    pub(crate) fn applies(&mut self, cluster: &mut Cluster, at: usize, apply: Apply) {
        match apply {
            Apply::Snapshot(snapshot) => {
                let service = &mut self.services[at];
                service.install(&snapshot, &self.states);
                service.frozen = None;
                // What became of these nobody will tell.
                service.waiters.retain(|waiter| waiter.index > snapshot.index);
            }
            Apply::Entries { entries, .. } => {
                for entry in &entries {
                    self.apply_entry(cluster, at, entry);
                }
                if let Some(Payload::Change(change)) = entries.last().map(|entry| &entry.payload) {
                    cluster.apply_change(self, at, hosts_accept(change));
                }
            }
        }
        self.serve_readers(cluster, at);
    }

    fn apply_entry(&mut self, cluster: &mut Cluster, at: usize, entry: &Entry) {
        let service = &mut self.services[at];
        let value = service.apply(entry);
        let index = service.applied;
        let mut next = 0;
        while let Some(waiter) = self.services[at].waiters.get(next).copied() {
            if waiter.index == index {
                self.services[at].waiters.swap_remove(next);
                self.answered(cluster, waiter, entry.term, value);
            } else {
                next += 1;
            }
        }
        if index >= self.services[at].snapshot_due {
            self.freeze(cluster, at);
        }
    }

    fn answered(&mut self, cluster: &mut Cluster, waiter: Waiter, term: u64, value: u64) {
        let Waiter { client, operation, .. } = waiter;
        let is_under_way = self.is_under_way(client, operation);
        if waiter.term != term {
            self.history.void(operation);
        } else if is_under_way {
            self.history.answer(operation, value);
            cluster.stats.operations += 1;
        }
        if is_under_way {
            self.client_thinks(cluster, client);
        }
    }

    /// The service makes a snapshot of what it applied, which may take a while.
    pub(super) fn freeze(&mut self, cluster: &mut Cluster, at: usize) {
        let rng = &mut self.dice[at];
        let setup = &self.plan.setup;
        let service = &mut self.services[at];
        service.plan_snapshot(setup, rng);
        if service.frozen.is_some() || service.applied == 0 {
            return;
        }
        let data = match setup.service.carry_us {
            Some(_) => service.freeze_for_host(&mut self.states),
            None => service.freeze(setup.snapshot_padding),
        };
        service.frozen = Some((service.applied, data));
        let after_us = Service::snapshot_us(setup, rng);
        let incarnation = cluster.servers[at].incarnation;
        cluster.schedule(
            after_us,
            Event::Outside(Happening::Frozen {
                at: at as u8,
                incarnation,
            }),
        );
    }
}
