//! Pontoon's core behind `include/pontoon_lab.h`, to test that interface with a correct Raft.
#![forbid(unsafe_code)]

use std::time::Duration;

use pontoon_core::{
    Appended, Apply, Config, Entry, Envelope, HardState, Label, Message, Outgoing, Payload, Persist, Raft, Restored,
    Role, Snapshot,
};
use pontoon_lab::{Bytes, Host};
use serde::{Deserialize, Serialize};

pontoon_lab::export!(Server);

struct Server {
    core: Raft,
    state: State,
    /// The core's ID of the last RequestVote to each server. Other requests carry their ID.
    vote_requests: Vec<u64>,
}

#[derive(Default, Serialize, Deserialize)]
struct State {
    hard_state: HardState,
    snapshot_index: u64,
    snapshot_term: u64,
    entries: Vec<Entry>,
}

#[derive(Serialize, Deserialize)]
enum Reply {
    /// Repeats the fields of Figure 2, which the core's reply has in another form.
    AppendEntries {
        term: u64,
        success: bool,
        core: Message,
    },
    RequestVote(pontoon_core::RequestVoteReply),
    InstallSnapshot(pontoon_core::InstallSnapshotReply),
}

fn now_ms(host: &Host<Server>) -> u64 {
    host.now().as_millis() as u64
}

impl Server {
    fn receive(&mut self, host: &mut Host<Self>, from: usize, message: Message) {
        let envelope = Envelope {
            from: from as u64,
            to: host.me() as u64,
            message,
            label: Label::Absent,
        };
        self.core
            .receive(now_ms(host), 0, envelope)
            .expect("servers send valid messages");
    }

    /// Does all pending work, and returns the reply if it contains one.
    fn work(&mut self, host: &mut Host<Self>) -> Option<Message> {
        let mut reply = None;
        while let Some(work) = self.core.take_work(now_ms(host)) {
            if let Some(change) = work.persist {
                self.save(host, change);
            }
            for Outgoing { envelope, ticket } in work.send_early.into_iter().chain(work.send) {
                let Envelope { to, message, .. } = envelope;
                if let Message::RequestVote(_) = message {
                    self.vote_requests[to as usize] = ticket;
                }
                if message.is_request() {
                    host.send(to as usize, message);
                } else {
                    reply = Some(message);
                }
            }
            self.core.work_done(now_ms(host));
        }
        while let Some(apply) = self.core.next_apply(usize::MAX) {
            match apply {
                Apply::Snapshot(snapshot) => host.apply_snapshot(snapshot.index, snapshot.term, &snapshot.data),
                Apply::Entries { first_index, entries } => {
                    for (index, entry) in (first_index..).zip(entries) {
                        if let Payload::Command(command) = entry.payload {
                            host.apply(index, &command);
                        }
                    }
                }
            }
        }
        reply
    }

    fn save(&mut self, host: &mut Host<Self>, change: Persist) {
        let state = &mut self.state;
        state.hard_state = change.hard_state;
        if let Some(snapshot) = &change.snapshot {
            let covered = state
                .entries
                .len()
                .min((snapshot.index - state.snapshot_index) as usize);
            state.entries.drain(..covered);
            (state.snapshot_index, state.snapshot_term) = (snapshot.index, snapshot.term);
        }
        if let Some(log) = change.log {
            state.entries.truncate((log.from - state.snapshot_index - 1) as usize);
            state.entries.extend(log.entries);
        }
        match change.snapshot {
            Some(snapshot) => host.persist_with_snapshot(state, &snapshot.data),
            None => host.persist(state),
        }
    }
}

impl pontoon_lab::Raft for Server {
    type Request = Message;
    type Reply = Reply;
    type State = State;

    fn make(host: &mut Host<Self>, saved: Option<State>, snapshot: Bytes) -> Self {
        let state = saved.unwrap_or_default();
        let restored = Restored {
            hard_state: state.hard_state,
            snapshot: (state.snapshot_index > 0).then(|| Snapshot {
                index: state.snapshot_index,
                term: state.snapshot_term,
                members: None,
                data: snapshot[..].into(),
            }),
            entries: state.entries.clone(),
            commit_index: 0,
        };
        let config = Config::lab(
            host.me() as u64,
            (0..host.servers() as u64).collect(),
            host.random(0..u64::MAX),
        );
        let mut core = Raft::restore(config, restored, now_ms(host)).expect("the saved state is consistent");
        if state.snapshot_index > 0 {
            let _ = core.next_apply(0); // the lab's service loads the stored snapshot itself
        }
        Server {
            core,
            state,
            vote_requests: vec![0; host.servers()],
        }
    }

    fn get_state(&self) -> (u64, bool) {
        let status = self.core.status();
        (status.term, status.role == Role::Leader)
    }

    fn tick(&mut self, host: &mut Host<Self>) -> Duration {
        if now_ms(host) >= self.core.deadline_ms() {
            self.core.tick(now_ms(host));
        }
        self.work(host);
        Duration::from_millis(self.core.deadline_ms())
    }

    fn on_request(&mut self, host: &mut Host<Self>, from: usize, request: Message) -> Reply {
        self.receive(host, from, request);
        match self.work(host).expect("every request gets a reply") {
            Message::AppendEntriesReply(reply) => Reply::AppendEntries {
                term: reply.term,
                success: matches!(reply.outcome, Appended::Success { .. }),
                core: Message::AppendEntriesReply(reply),
            },
            Message::RequestVoteReply(reply) => Reply::RequestVote(reply),
            Message::InstallSnapshotReply(reply) => Reply::InstallSnapshot(reply),
            other => unreachable!("the lab profile does not send {other:?}"),
        }
    }

    fn on_reply(&mut self, host: &mut Host<Self>, from: usize, _: Message, reply: Reply) {
        let message = match reply {
            Reply::AppendEntries { core, .. } => core,
            Reply::RequestVote(reply) => Message::RequestVoteReply(reply),
            Reply::InstallSnapshot(reply) => Message::InstallSnapshotReply(reply),
        };
        self.receive(host, from, message);
    }

    fn on_failure(&mut self, host: &mut Host<Self>, to: usize, request: Message) {
        let id = match request {
            Message::AppendEntries(request) => request.seq,
            Message::InstallSnapshot(request) => request.seq,
            Message::RequestVote(request) if request.term == self.state.hard_state.term => self.vote_requests[to],
            _ => return,
        };
        self.core.undelivered(now_ms(host), to as u64, id);
    }

    fn start(&mut self, host: &mut Host<Self>, command: Bytes) -> Option<u64> {
        Some(self.core.propose(now_ms(host), command[..].into()).ok()?.index)
    }

    fn snapshot(&mut self, host: &mut Host<Self>, index: u64, snapshot: Bytes) {
        // The core rejects a snapshot that is older than its own.
        let _ = self.core.snapshot(now_ms(host), index, snapshot[..].into());
    }
}
