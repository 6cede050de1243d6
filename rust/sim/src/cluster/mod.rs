//! A cluster of servers on simulated time: each a Raft core with a clock, a
//! disk and a loop that does its work in the contract's order. The network,
//! the clients and the state machines are in [`Scenario`].

mod batch;
mod breach;
mod disk;
mod identity;
mod load;
mod members;
mod restart;
mod server;
mod stats;
mod watch;

use pontoon_core::{Bytes, Index, Label, Message, NodeId, Outgoing, Profile, Proposal, Raft, Role, Status};

use crate::dice::mix;
use crate::invariant::election_timer::Kind;
use crate::invariant::votes::Expected;
use crate::invariant::{Checked, OpenRequest, Oracle, Violation, liveness, name, profile, transfer};
use crate::queue::Queue;
use crate::scenario::{Happening, Scenario};
use crate::trace::Trace;
pub(crate) use disk::{Contents, Damage, unwrap_carriers};
pub(crate) use identity::{PROPERTY as IDENTITY, Sender};
pub(crate) use server::{CrashPoint, Server};
pub use stats::Stats;

/// How often a stalled state machine checks whether it may continue.
const STALL_US: u64 = 20_000;

/// What happens next, to a server or outside of all.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Event {
    /// A timer fires.
    Timer {
        at: u8,
    },
    /// A server has done something, unless it crashed meanwhile.
    Finished {
        at: u8,
        incarnation: u32,
        what: Doing,
    },
    Outside(Happening),
}

/// What takes a server time.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Doing {
    /// Its loop comes round to take work.
    WakingUp,
    /// The batch being written becomes durable.
    Writing,
    /// The batch's messages are handed over.
    Sending,
    /// The state machine works on what it was given.
    Applying,
    /// Entries are read from the disk.
    Loading,
}

pub(crate) struct Cluster {
    pub(crate) now_us: u64,
    pub(crate) queue: Queue<Event>,
    pub(crate) servers: Vec<Server>,
    pub(crate) oracle: Oracle,
    pub(crate) trace: Trace,
    pub(crate) stats: Stats,
    pub(crate) violation: Option<Violation>,
    /// The cluster began without identities.
    pub(crate) is_upgraded: bool,
    /// The servers whose removal any server has shown.
    pub(crate) shown_removed: u32,
    /// The servers whose state machines finish nothing.
    pub(crate) stalled_appliers: u32,
}

impl Cluster {
    pub(crate) fn new(servers: usize, profile: Profile, trace: Trace) -> Cluster {
        Cluster {
            now_us: 0,
            queue: Queue::new(),
            servers: (0..servers).map(Server::new).collect(),
            oracle: Oracle::new(servers, profile),
            trace,
            stats: Stats::default(),
            violation: None,
            is_upgraded: false,
            shown_removed: 0,
            stalled_appliers: 0,
        }
    }

    /// Replaces this cluster by a new one, which continues its time, trace and counts.
    pub(crate) fn start_over(&mut self, servers: usize, profile: Profile) {
        let trace = std::mem::replace(&mut self.trace, Trace::new(false));
        *self = Cluster {
            now_us: self.now_us,
            stats: self.finish_stats(),
            ..Cluster::new(servers, profile, trace)
        };
    }

    pub(crate) fn schedule(&mut self, after_us: u64, event: Event) {
        self.queue.push(self.now_us + after_us, event);
    }

    /// Keeps the first violation; the run stops at it.
    pub(crate) fn check(&mut self, checked: Checked) {
        if let Err(violation) = checked
            && self.violation.is_none()
        {
            self.trace.say(|| format!("VIOLATION  {violation}"));
            self.violation = Some(violation);
        }
    }

    /// Handles events until `until_us`, or until a property is violated.
    pub(crate) fn run(&mut self, scenario: &mut Scenario, until_us: u64, steps_max: u64) {
        while self.violation.is_none() && self.stats.steps < steps_max {
            match self.queue.next_us() {
                Some(next_us) if next_us <= until_us => {
                    self.step(scenario);
                    scenario.retire_removed(self);
                }
                _ => {
                    self.now_us = until_us;
                    break;
                }
            }
        }
    }

    /// What was counted, at the end of a run.
    pub(crate) fn finish_stats(&self) -> Stats {
        Stats {
            simulated_us: self.now_us,
            elections: self.stats.elections + self.oracle.elected,
            entries: self.stats.entries + self.oracle.committed_index(),
            changes: self.stats.changes + self.oracle.changes(),
            ..self.stats
        }
    }

    fn step(&mut self, scenario: &mut Scenario) {
        let Some((at_us, event)) = self.queue.pop() else { return };
        self.now_us = at_us;
        self.stats.steps += 1;
        self.trace.at(at_us);
        match event {
            Event::Outside(event) => scenario.event(self, event),
            Event::Timer { at } => self.timer(scenario, at.into()),
            Event::Finished { at, incarnation, what } => {
                let at = usize::from(at);
                let server = &self.servers[at];
                if server.raft.is_none() || server.incarnation != incarnation {
                    return;
                }
                if server.paused_until_us > at_us {
                    return self.queue.push(server.paused_until_us, event);
                }
                if matches!(what, Doing::Applying) && self.stalled_appliers & (1 << at) != 0 {
                    return self.schedule(STALL_US, event);
                }
                self.finished(scenario, at, what);
                self.settle(scenario, at);
            }
        }
    }

    fn finished(&mut self, scenario: &mut Scenario, at: usize, what: Doing) {
        match what {
            Doing::WakingUp => {
                self.servers[at].wake_scheduled = false;
                self.servers[at].awake = true;
            }
            Doing::Writing => self.persisted(scenario, at),
            Doing::Sending => self.done(scenario, at),
            Doing::Applying => self.finish_apply(scenario, at),
            Doing::Loading => self.finish_load(at),
        }
    }

    /// The server finishes what it does now in `after_us`; 0: at once.
    fn finishes(&mut self, scenario: &mut Scenario, at: usize, after_us: u64, what: Doing) {
        if after_us == 0 {
            return self.finished(scenario, at, what);
        }
        let incarnation = self.servers[at].incarnation;
        self.schedule(
            after_us,
            Event::Finished {
                at: at as u8,
                incarnation,
                what,
            },
        );
    }

    fn timer(&mut self, scenario: &mut Scenario, at: usize) {
        let now_us = self.now_us;
        let server = &mut self.servers[at];
        if server.timer_us != now_us || server.raft.is_none() {
            return;
        }
        if server.paused_until_us > now_us {
            server.timer_us = server.paused_until_us;
            self.queue.push(server.paused_until_us, Event::Timer { at: at as u8 });
            return;
        }
        server.timer_us = u64::MAX;
        self.trace.note(at as u64);
        let term = self.servers[at].status.term;
        self.input(at, |raft, now_ms| raft.tick(now_ms));
        let server = &self.servers[at];
        if let (Some(raft), Role::Leader) = (&server.raft, server.status.role) {
            let checked = server.watch.check_timer(at, raft.transferee());
            self.check(checked);
        }
        let stands_for = self.servers[at].status.term;
        if stands_for != term {
            self.trace
                .say(|| format!("{} times out and starts an election for term {stands_for}", name(at)));
        }
        self.settle(scenario, at);
    }

    /// What the server says of itself; `None` while it is down.
    pub(crate) fn status(&self, at: usize) -> Option<&Status> {
        let server = &self.servers[at];
        server.raft.as_ref().map(|_| &server.status)
    }

    /// Whether the server runs and is not paused.
    pub(crate) fn responds(&self, at: usize) -> bool {
        let server = &self.servers[at];
        server.raft.is_some() && server.paused_until_us <= self.now_us
    }

    /// One input to a running server, with its own time.
    fn input<R>(&mut self, at: usize, f: impl FnOnce(&mut Raft, u64) -> R) -> R {
        let server = &mut self.servers[at];
        let now_ms = server.clock.read_ms(self.now_us);
        server.watch.called(at, now_ms);
        let raft = server.raft.as_mut().expect("the caller saw it running");
        let result = f(raft, now_ms);
        self.stepped(at);
        result
    }

    /// Looks at a server after a step of it.
    fn stepped(&mut self, at: usize) {
        let server = &mut self.servers[at];
        let status = server.raft.as_ref().expect("the caller saw it running").status();
        let mut is_emptied = false;
        let told = server.check_events(&status, &mut is_emptied);
        if is_emptied && self.oracle.discards_first(at, self.is_upgraded) {
            (
                server.status.commit_index,
                server.status.delivered_index,
                server.applying,
            ) = (0, 0, None);
        }
        let took_office = status.role == Role::Leader && server.status.role != Role::Leader;
        let changed_at = told.as_ref().map_or(None, |changed_at| *changed_at);
        if changed_at.is_some() || took_office {
            self.new_members(at, changed_at, took_office);
        }
        let server = &mut self.servers[at];
        if status != server.status {
            server.handover = server.handover.and_then(|handover| handover.after(&status));
            let before = std::mem::replace(&mut server.status, status);
            let checked = self.oracle.stepped(at, &before, &self.servers[at].status);
            self.check(checked);
        }
        let checked = told.and(self.check_identity(at));
        self.check(checked);
    }

    pub(crate) fn propose(
        &mut self,
        scenario: &mut Scenario,
        at: usize,
        command: Bytes,
    ) -> Result<Proposal, Option<NodeId>> {
        let (result, transferee) = self.input(at, |raft, now_ms| (raft.propose(now_ms, command), raft.transferee()));
        if let Ok(proposal) = &result {
            self.trace.note(proposal.index);
            self.check(transfer::check_proposed(at, transferee));
        } else {
            let server = &self.servers[at];
            self.check(profile::check_rejected(at, server.watch.profile, server.status.role));
        }
        self.loop_round(scenario, at);
        result.map_err(|refused| refused.leader)
    }

    /// The service hands over a snapshot. It is refused if a newer one came
    /// from a leader meanwhile.
    pub(crate) fn snapshot(&mut self, scenario: &mut Scenario, at: usize, index: Index, data: Bytes) {
        let accepted = self.servers[at].snapshot_index;
        let result = self.input(at, |raft, now_ms| {
            let before = raft.status();
            let due = index > before.snapshot_index.max(accepted) && index <= before.delivered_index;
            (raft.snapshot(now_ms, index, data), due)
        });
        self.trace
            .say(|| format!("{} takes a snapshot up to {index}: {:?}", name(at), result.0));
        self.trace.note(index);
        if result.0.is_ok() {
            self.servers[at].snapshot_index = index;
        }
        // A server that has not joined its cluster takes no snapshot of its first entry (rule 77).
        let server = &self.servers[at];
        let may_wait = server.identity.is_enabled && server.status.last_index == 1 && result.1;
        let checked = liveness::require(result.0.is_ok() == result.1 || may_wait, || {
            format!("{} returns {:?} for a snapshot up to {index}", name(at), result.0)
        });
        self.check(checked);
        self.loop_round(scenario, at);
    }

    pub(crate) fn undelivered(&mut self, scenario: &mut Scenario, at: usize, to: usize, ticket: u64) {
        self.trace.note(ticket);
        self.input(at, |raft, now_ms| raft.undelivered(now_ms, to as NodeId + 1, ticket));
        self.loop_round(scenario, at);
    }

    /// A message arrives.
    pub(crate) fn receive(&mut self, scenario: &mut Scenario, at: usize, outgoing: Outgoing, sender: Sender) {
        let Outgoing {
            envelope,
            ticket: origin,
        } = outgoing;
        let (from, is_request) = (envelope.from as usize - 1, envelope.message.is_request());
        self.trace
            .note(mix(mix(at as u64, envelope.from), envelope.message.term()));
        let Some(is_accepted) = self.screen(at, &envelope, sender) else {
            return;
        };
        let kind = if is_accepted {
            Kind::of(&envelope.message)
        } else {
            Kind::Other
        };
        let promised_ms = self.servers[from].watch.promise_ms();
        let server = &mut self.servers[at];
        if is_accepted && matches!(&envelope.message, Message::TimeoutNow(m) if m.term == server.status.term) {
            server.handover = Some(transfer::Handover::new(
                envelope.from,
                &server.status,
                server.clock.read_ms(self.now_us),
            ));
        }
        let ticket = server.next_ticket();
        let (before, status) = (server.timer_before(), server.status.clone());
        let deadline_ms = server.raft.as_ref().map(Raft::deadline_ms);
        let asked = match &envelope.message {
            Message::RequestVote(m) if is_accepted => Some(m.clone()),
            _ => None,
        };
        let takes_round = is_accepted && matches!(envelope.message, Message::ReadIndex(_));
        if !is_accepted && envelope.label == Label::Absent {
            let raft = server.raft.as_mut().expect("the caller saw it running");
            let is_error = raft.receive(0, ticket, envelope).is_err(); // the sender could read no rejection
            return self.check(IDENTITY.require(is_error, || format!("{} takes a message without a label", name(at))));
        }
        let result = self.input(at, |raft, now_ms| raft.receive(now_ms, ticket, envelope));
        if let Err(error) = result {
            let text = format!("{} rejects a message from {}: {error}", name(at), name(from));
            return self.check(liveness::require(false, || text));
        }
        if self.servers[at].status.delivered_index < status.delivered_index {
            scenario.reset_service(at); // the server has discarded its first entry
        }
        let is_unchanged = is_accepted || !is_request || self.servers[at].status == status;
        self.check(IDENTITY.require(is_unchanged, || format!("a rejected request changes {}", name(at))));
        let server = &mut self.servers[at];
        let expected = asked.map_or(Ok(Expected::default()), |m| {
            server
                .watch
                .asked((at, from), &m, (&status, &server.status), deadline_ms)
        });
        server.watch.heard(from, kind, status.term, promised_ms);
        let moved_timer = server.timer_after(at, self.now_us, before, kind);
        match moved_timer.and_then(|moved_timer| Ok((moved_timer, expected?))) {
            Err(violation) => self.check(Err(violation)),
            Ok((moved_timer, expected)) if is_request => server.open.opened(OpenRequest {
                ticket,
                from,
                sender,
                origin,
                moved_timer,
                takes_round,
                expected,
            }),
            Ok(_) => {}
        }
        self.loop_round(scenario, at);
    }

    /// After an input: the server's loop takes work, at once or a little later.
    fn loop_round(&mut self, scenario: &mut Scenario, at: usize) {
        let wake_us = scenario.wake_us(at);
        let server = &mut self.servers[at];
        if wake_us == 0 {
            server.awake = true;
        } else if !server.wake_scheduled {
            server.wake_scheduled = true;
            server.awake = false;
            return self.finishes(scenario, at, wake_us, Doing::WakingUp);
        }
        self.settle(scenario, at);
    }
}
