//! TiKV's crate `raft` behind the lab's interface, as the Rust reference of `labrun compare`.
//!
//! The crate differs from the lab's Raft in three ways:
//! - Its messages need no reply, and it expects them in order. A request carries all queued
//!   messages for a server, and the reply carries the responses.
//! - A new leader appends an empty entry, which gets no index in the lab.
//! - It draws election timeouts from the system's randomness, so they are replaced by seeded ones.
//!
//! The messages stay protobuf, so labrun does not check the rules that need their fields.
#![forbid(unsafe_code)]

mod storage;

use std::time::Duration;

use pontoon_lab::{Bytes, Host};
use protobuf::Message as _;
use raft::prelude::{ConfState, Config, Entry, Message, MessageType, RawNode};
use raft::{SnapshotStatus, StateRole};
use storage::{State, Store};

pontoon_lab::export!(Server);

const TICK: Duration = Duration::from_millis(50);
const HEARTBEAT_TICKS: usize = 2;
const ELECTION_TICKS: usize = 8;
/// How long a request without a reply delays the next one to the same server.
const HOLD: Duration = Duration::from_millis(20);

/// The node's IDs start at 1.
struct Server {
    node: RawNode<Store>,
    peers: Vec<Peer>,
    /// The lab's index of the last applied command.
    applied: u64,
    next_tick: Duration,
    /// A term and its election timeout in ticks.
    timeout: Option<(u64, usize)>,
}

#[derive(Clone, Default)]
struct Peer {
    queue: Vec<Bytes>,
    held_until: Duration,
}

fn encode(message: &Message) -> Bytes {
    message.write_to_bytes().expect("messages are encodable").into()
}

fn decode(messages: &[Bytes]) -> impl Iterator<Item = Message> {
    messages
        .iter()
        .map(|bytes| Message::parse_from_carllerche_bytes(bytes).expect("servers send valid messages"))
}

impl Server {
    fn step(&mut self, messages: &[Bytes]) {
        for message in decode(messages) {
            let _ = self.node.step(message); // it rejects only local messages and unknown senders
        }
    }

    /// Does all pending work, and returns the messages for the server `caller`.
    fn work(&mut self, host: &mut Host<Self>, caller: Option<usize>) -> Vec<Bytes> {
        let mut messages = Vec::new();
        while self.node.has_ready() {
            let mut ready = self.node.ready();
            let store = self.node.mut_store();
            let installs = !ready.snapshot().is_empty();
            if installs {
                store.install(ready.snapshot());
            }
            store.append(ready.entries());
            if let Some(hard) = ready.hs() {
                (store.state.term, store.state.vote, store.state.commit) = (hard.term, hard.vote, hard.commit);
            }
            if installs {
                host.persist_with_snapshot(&store.state, &store.snapshot);
                self.applied = store.state.base_commands;
                host.apply_snapshot(self.applied, store.state.base_term, &store.snapshot);
            } else if ready.must_sync() {
                host.persist(&store.state);
            }
            messages.extend(ready.take_messages().into_iter().chain(ready.take_persisted_messages()));
            self.apply(host, ready.take_committed_entries());
            let mut rest = self.node.advance(ready);
            messages.extend(rest.take_messages());
            self.apply(host, rest.take_committed_entries());
            self.node.advance_apply();
        }
        let mut reply = Vec::new();
        for message in &messages {
            match message.to as usize - 1 {
                to if Some(to) == caller => reply.push(encode(message)),
                to => self.peers[to].queue.push(encode(message)),
            }
        }
        reply
    }

    fn apply(&mut self, host: &mut Host<Self>, entries: Vec<Entry>) {
        for entry in entries.iter().filter(|entry| !entry.data.is_empty()) {
            self.applied += 1;
            host.apply(self.applied, &entry.data);
        }
    }

    fn report(&mut self, request: &[Bytes], status: SnapshotStatus) {
        for message in decode(request) {
            match message.msg_type {
                MessageType::MsgSnapshot => self.node.report_snapshot(message.to, status),
                MessageType::MsgAppend if status == SnapshotStatus::Failure => self.node.report_unreachable(message.to),
                _ => {}
            }
        }
    }

    fn tick_node(&mut self, host: &mut Host<Self>) {
        let term = self.node.raft.term;
        let ticks = match self.timeout {
            Some((drawn_in, ticks)) if drawn_in == term => ticks,
            _ => ELECTION_TICKS + host.random(0..ELECTION_TICKS as u64) as usize,
        };
        self.timeout = Some((term, ticks));
        self.node.raft.set_randomized_election_timeout(ticks);
        self.node.tick();
    }
}

impl pontoon_lab::Raft for Server {
    type Request = Vec<Bytes>;
    type Reply = Vec<Bytes>;
    type State = State;

    fn make(host: &mut Host<Self>, saved: Option<State>, snapshot: Bytes) -> Self {
        let state = saved.unwrap_or_default();
        let config = Config {
            id: host.me() as u64 + 1,
            election_tick: ELECTION_TICKS,
            heartbeat_tick: HEARTBEAT_TICKS,
            applied: state.base,
            max_size_per_msg: 1 << 20,
            ..Config::default()
        };
        let applied = state.base_commands;
        let store = Store {
            state,
            snapshot,
            voters: ConfState::from((1..=host.servers() as u64, [])),
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        Server {
            node: RawNode::new(&config, store, &logger).expect("the saved state is consistent"),
            peers: vec![Peer::default(); host.servers()],
            applied,
            // Servers that start together must not tick together, or they split the vote.
            next_tick: host.now() + Duration::from_micros(host.random(0..TICK.as_micros() as u64)),
            timeout: None,
        }
    }

    fn get_state(&self) -> (u64, bool) {
        (self.node.raft.term, self.node.raft.state == StateRole::Leader)
    }

    fn tick(&mut self, host: &mut Host<Self>) -> Duration {
        if host.now() >= self.next_tick {
            self.next_tick = host.now() + TICK;
            self.tick_node(host);
        }
        self.work(host, None);
        let mut deadline = self.next_tick;
        for (id, peer) in self
            .peers
            .iter_mut()
            .enumerate()
            .filter(|(_, peer)| !peer.queue.is_empty())
        {
            if host.now() >= peer.held_until {
                peer.held_until = host.now() + HOLD;
                host.send(id, std::mem::take(&mut peer.queue));
            } else {
                deadline = deadline.min(peer.held_until);
            }
        }
        deadline
    }

    fn on_request(&mut self, host: &mut Host<Self>, from: usize, request: Vec<Bytes>) -> Vec<Bytes> {
        self.step(&request);
        self.work(host, Some(from))
    }

    fn on_reply(&mut self, _: &mut Host<Self>, from: usize, request: Vec<Bytes>, reply: Vec<Bytes>) {
        self.peers[from].held_until = Duration::ZERO;
        self.step(&reply);
        self.report(&request, SnapshotStatus::Finish);
    }

    fn on_failure(&mut self, _: &mut Host<Self>, _: usize, request: Vec<Bytes>) {
        self.report(&request, SnapshotStatus::Failure);
    }

    fn start(&mut self, _: &mut Host<Self>, command: Bytes) -> Option<u64> {
        // A follower would forward the proposal. The store is complete, because tick follows every call.
        let accepted = self.get_state().1 && self.node.propose(Vec::new(), command.into()).is_ok();
        accepted.then(|| self.node.store().commands() + 1)
    }

    fn snapshot(&mut self, host: &mut Host<Self>, index: u64, snapshot: Bytes) {
        let store = self.node.mut_store();
        if store.state.base_commands < index && index <= self.applied {
            store.compact(index, snapshot);
            host.persist_with_snapshot(&store.state, &store.snapshot);
        }
    }
}
