//! One server: state, entry points, roles. Elections, replication and
//! snapshots each have a file of their own beside this one.

mod append;
mod early;
mod election;
mod identity;
mod labels;
mod members;
mod office;
mod read;
mod recover;
mod replicate;
mod snapshot;
mod status;
mod tail;
mod trust;
mod validate;
mod work;

use std::collections::vec_deque;

use rand::SeedableRng;
use rand::rngs::SmallRng;

use crate::bytes::Bytes;
use crate::config::{Config, ConfigError, Profile};
use crate::entry::{Entry, HardState, Payload, Restored, Snapshot};
use crate::event::{self, Event, Events};
use crate::identity::Label;
use crate::log::Log;
use crate::membership::Change;
use crate::message::{Ballot, Envelope, Message};
use crate::rules::{self, Heard};
use crate::work::Outgoing;
use crate::{Index, NodeId, Term};

pub use read::ReadState;
pub use snapshot::SnapshotError;
pub use status::{NotLeader, PeerMode, PeerStatus, Proposal, Refused, Role, Status};
pub use validate::ReceiveError;

/// A deadline that never comes, yet small enough to compute with: 34 years.
const NEVER_MS: u64 = 1 << 40;

/// A role, and the state that only this role has: a follower cannot read a
/// leader's fields.
#[derive(Clone, Debug)]
enum RoleState {
    Follower {
        leader: Option<NodeId>,
    },
    Candidate {
        votes: Vec<Vote>,
        ballot: Ballot,
    },
    Leader {
        followers: Vec<replicate::Follower>,
        office: office::Office,
    },
}

/// What a candidate knows of one peer's vote.
#[derive(Clone, Debug, Default)]
struct Vote {
    granted: Option<bool>,
    /// Number of the latest request and how often it was repeated.
    ticket: u64,
    repeats: u32,
}

/// One Raft server. Feed it inputs, do the work that it hands out.
///
/// Invariants, asserted in release too:
/// - `delivered <= commit <= log.last_index()`, and only durable entries are delivered;
/// - committed entries are never cut;
/// - there is one leader in a term (§5.2).
///
/// Only the simulator's model search clones servers.
#[derive(Clone, Debug)]
pub struct Raft {
    config: Config,
    /// The other members, in ascending order.
    peers: Vec<NodeId>,
    rng: SmallRng,
    now_ms: u64,
    /// When the host last called after a pause longer than a heartbeat interval.
    resumed_ms: u64,

    hard_state: HardState,
    role: RoleState,
    log: Log,
    snapshot: Snapshot,
    /// Limit of the entries that stay in `log` behind the snapshot.
    log_tail_bytes: usize,
    commit: Index,
    delivered: Index,
    memberships: members::Memberships,
    /// The membership change that was delivered last, until the host has answered it.
    changing: Option<(Index, Change)>,
    /// Only for a server that was made by [`with_identity`](Raft::with_identity).
    identity: Option<Box<identity::Identified>>,

    /// When a follower or candidate starts an election.
    election_deadline_ms: u64,
    /// Whether a late tick has been forgiven since the timer was last set.
    lateness_forgiven: bool,
    /// When the leader was last heard, if this server has reason to keep to it.
    leader_heard_ms: Option<u64>,
    /// Numbers requests.
    next_seq: u64,

    /// The snapshot that a leader is sending, as far as it has arrived.
    incoming: Option<snapshot::Incoming>,
    outbox: Vec<Outgoing>,
    read_states: Vec<ReadState>,
    pending: work::Pending,
    events: Events,
}

impl Raft {
    /// A server that never ran, or one that comes back with what storage kept.
    ///
    /// # Errors
    /// The configuration or the restored state contradicts itself.
    pub fn new(config: Config, restored: Restored, now_ms: u64) -> Result<Raft, ConfigError> {
        config.validate()?;
        validate::check_restored(&config, &restored)?;
        let memberships = members::Memberships::new(&config, &restored);
        let known_commit = memberships.known_commit(&restored.entries).max(restored.commit_index);
        let snapshot = restored.snapshot.unwrap_or(Snapshot {
            index: 0,
            term: 0,
            members: None,
            data: Bytes::default(),
        });
        let log = Log::new(snapshot.index, snapshot.term, restored.entries);
        // A term that was lost with the end of a write had no vote, or that would be there.
        let hard_state = rules::hard_state_in(restored.hard_state.term.max(log.last_term()), restored.hard_state);
        let mut raft = Raft {
            rng: SmallRng::seed_from_u64(config.seed ^ config.id.rotate_left(32)),
            events: Events::new(config.trace_events),
            pending: work::Pending::new(restored.hard_state, log.last_index()),
            // Before a restart it may have promised its leader to vote for nobody else.
            leader_heard_ms: config.read_lease.then_some(now_ms),
            config,
            peers: Vec::new(),
            now_ms,
            resumed_ms: 0,
            hard_state,
            role: RoleState::Follower { leader: None },
            log,
            commit: snapshot.index.max(known_commit),
            delivered: snapshot.index,
            memberships,
            changing: None,
            identity: None,
            snapshot,
            log_tail_bytes: 0,
            election_deadline_ms: 0,
            lateness_forgiven: false,
            next_seq: 0,
            incoming: None,
            outbox: Vec::new(),
            read_states: Vec::new(),
        };
        raft.peers = raft.members().members();
        raft.peers.retain(|id| *id != raft.config.id);
        raft.draw_election_timeout();
        if raft.config.profile == Profile::Service {
            raft.note_members(); // those of the lab never change
        }
        Ok(raft)
    }

    /// Time has come to [`deadline_ms`](Raft::deadline_ms), or passed it.
    pub fn tick(&mut self, now_ms: u64) {
        self.begin_input(now_ms, self.config.id);
        if self.is_leader() {
            return self.review();
        }
        if self.now_ms < self.election_deadline_ms {
            return;
        }
        // A tick that comes late tells of a starved host, in which messages
        // from a live leader are likely waiting behind it: let them in, once.
        let late_ms = self.now_ms - self.election_deadline_ms;
        if late_ms > self.config.heartbeat_interval_ms / 4 && !self.lateness_forgiven {
            self.lateness_forgiven = true;
            self.election_deadline_ms = self.now_ms + self.config.heartbeat_interval_ms / 2;
            return;
        }
        self.time_out();
    }

    /// A message arrived. If it is a request, exactly one reply with this
    /// `ticket` appears in some later [`Work::send`](crate::Work::send).
    ///
    /// # Errors
    /// The message is not for this server or makes no sense; nothing changed.
    pub fn receive(&mut self, now_ms: u64, ticket: u64, envelope: Envelope) -> Result<(), ReceiveError> {
        self.receive_labelled(now_ms, ticket, envelope, &Label::Absent)
    }

    /// Handles a message that is valid and accepted.
    fn step(&mut self, now_ms: u64, ticket: u64, from: NodeId, message: Message) {
        self.begin_input(now_ms, from);
        let position = self.peers.binary_search(&from);
        if position.is_err() && !message.is_request() {
            return; // it belonged to the cluster when it was asked
        }
        let keeps_to_leader = self.keeps_to_leader(&message);
        let is_binding = !keeps_to_leader && rules::is_binding(&message);
        if is_binding && rules::is_deposed(self.role(), message.term(), self.hard_state.term) {
            self.become_follower(message.term(), None);
        }
        let heard = match message {
            Message::RequestVote(m) => self.on_request_vote(from, ticket, m, keeps_to_leader),
            Message::AppendEntries(m) => self.on_append_entries(from, ticket, m),
            Message::InstallSnapshot(m) => self.on_install_snapshot(from, ticket, m),
            other => {
                match other {
                    Message::TimeoutNow(m) => self.on_timeout_now(from, ticket, m),
                    Message::ReadIndex(m) => self.on_read_index(from, ticket, m),
                    other => self.on_reply(position.expect("it was looked at above"), other),
                }
                Heard::Other
            }
        };
        if rules::resets_election_timer(heard) {
            self.draw_election_timeout();
            self.events.record(|peer| Event::TimerReset { peer });
        }
    }

    /// The server at `position` among the peers answered.
    fn on_reply(&mut self, position: usize, message: Message) {
        match message {
            Message::RequestVoteReply(m) => self.on_vote(position, m),
            Message::AppendEntriesReply(m) => self.on_appended(position, m),
            Message::InstallSnapshotReply(m) => self.on_installed(position, m),
            Message::ReadIndexReply(m) => self.on_read_index_reply(m),
            _ => {} // only its term mattered
        }
    }

    /// Appends a command to the leader's log. It is not durable yet, and
    /// committed only when it comes back from [`next_apply`](Raft::next_apply).
    ///
    /// # Errors
    /// This server is not the leader, or is about to lead no longer, or has not heard
    /// from a majority for an election timeout, and was awake; nothing changed.
    pub fn propose(&mut self, now_ms: u64, command: Bytes) -> Result<Proposal, NotLeader> {
        self.begin_input(now_ms, self.config.id);
        self.end_transfer();
        let RoleState::Leader { office, .. } = &self.role else {
            return Err(self.not_leader());
        };
        if !office.takes_commands() || !self.hears_quorum() {
            return Err(NotLeader { leader: None });
        }
        let term = self.hard_state.term;
        let payload = Payload::Command(command);
        let index = self.put(Entry { term, payload });
        Ok(Proposal { index, term })
    }

    /// When [`tick`](Raft::tick) is due, on the host's clock. It can move either way with
    /// every input and with [`work_done`](Raft::work_done); ticking early is harmless.
    pub fn deadline_ms(&self) -> u64 {
        match &self.role {
            RoleState::Leader { followers, .. } => match self.replication_due_ms(followers) {
                due_ms if due_ms > self.now_ms => due_ms.min(self.now_ms + NEVER_MS),
                // There is work already: taking it says when the next is due.
                _ => self.now_ms + self.config.heartbeat_interval_ms,
            },
            _ => self.election_deadline_ms,
        }
    }

    /// How many events were lost since the last call, and all others, the
    /// oldest first. To be called after every input, so that none is lost.
    pub fn take_events(&mut self) -> (u64, vec_deque::Drain<'_, Event>) {
        self.events.take()
    }

    /// Whether [`take_events`](Raft::take_events) has something.
    pub fn has_events(&self) -> bool {
        !self.events.is_empty()
    }

    fn role(&self) -> Role {
        match self.role {
            RoleState::Follower { .. } => Role::Follower,
            RoleState::Candidate {
                ballot: Ballot::PreVote,
                ..
            } => Role::PreCandidate,
            RoleState::Candidate { .. } => Role::Candidate,
            RoleState::Leader { .. } => Role::Leader,
        }
    }

    fn is_leader(&self) -> bool {
        matches!(self.role, RoleState::Leader { .. })
    }

    fn leader(&self) -> Option<NodeId> {
        match self.role {
            RoleState::Follower { leader } => leader,
            RoleState::Candidate { .. } => None,
            RoleState::Leader { .. } => Some(self.config.id),
        }
    }

    fn not_leader(&self) -> NotLeader {
        NotLeader { leader: self.leader() }
    }

    /// Whether a message asks for a vote that this server has no reason to give.
    fn keeps_to_leader(&self, message: &Message) -> bool {
        let Message::RequestVote(m) = message else {
            return false;
        };
        let within = |heard_ms| self.now_ms < heard_ms + self.config.election_timeout_ms_min;
        let hears_leader = match self.is_leader() {
            true => self.hears_quorum(),
            false => self.leader_heard_ms.is_some_and(within),
        };
        rules::keeps_to_leader(self.config.profile, hears_leader, m.ballot)
    }

    /// Every input begins here: `now_ms` is the host's clock, `cause` the server whose
    /// message it is, or this one.
    fn begin_input(&mut self, now_ms: u64, cause: NodeId) {
        // A leader's host calls with every heartbeat, if it can. One that is always a little
        // late excuses a silence once.
        if now_ms > self.now_ms + self.config.heartbeat_interval_ms * 5 / 4 && self.is_answered() {
            self.resumed_ms = now_ms;
        }
        self.now_ms = self.now_ms.max(now_ms); // a clock that runs backwards stands still
        self.events.caused_by(cause);
    }

    /// §5.2: this server stands for election after a random time, unless something puts
    /// that off.
    fn draw_election_timeout(&mut self) {
        let (min, max) = (self.config.election_timeout_ms_min, self.config.election_timeout_ms_max);
        self.election_deadline_ms = self.now_ms + rules::election_timeout_ms(&mut self.rng, min, max);
        self.lateness_forgiven = false;
    }

    /// Follows in `term`, which is the current one or a new one (§5.1).
    fn become_follower(&mut self, term: Term, leader: Option<NodeId>) {
        assert!(term >= self.hard_state.term, "terms never fall");
        let before = (self.role(), self.hard_state.term);
        if rules::ends_transfer(self.hard_state.term, term) {
            self.incoming = None;
        }
        self.hard_state = rules::hard_state_in(term, self.hard_state);
        if self.is_leader() {
            self.draw_election_timeout(); // a leader had none
            self.refuse_reads();
            // A farewell may have waited for the disk. Its log is not this server's any more.
            let is_farewell = |message: &Message| matches!(message, Message::AppendEntries(_));
            self.outbox.retain(|outgoing| !is_farewell(&outgoing.envelope.message));
        }
        // With leases it has promised the leader that it heard last to vote for nobody else,
        // and a new term does not change that (rule 52).
        let promised_ms = self.leader_heard_ms.filter(|_| self.config.read_lease);
        self.leader_heard_ms = leader.map(|_| self.now_ms).or(promised_ms);
        self.role = RoleState::Follower { leader };
        if before != (Role::Follower, term) {
            self.note_role();
        }
    }

    /// Records the present role and term.
    fn note_role(&mut self) {
        let (role, term) = (self.role(), self.hard_state.term);
        self.events.record(|_| Event::RoleChange { role, term });
    }

    /// Puts an entry at the end of the log; returns its index.
    #[inline(always)]
    fn put(&mut self, entry: Entry) -> Index {
        let first = self.log.last_index() + 1;
        self.events.record(|peer| Event::Append {
            peer,
            term: self.hard_state.term,
            first,
            last: first,
            log_term: entry.term,
            digest: event::command_digest(&entry.payload),
        });
        self.log.append(entry)
    }

    /// Takes `index` and everything after it out of the log.
    fn cut(&mut self, index: Index) {
        let last = self.log.last_index();
        if index <= last {
            self.events.record(|peer| Event::Truncate {
                peer,
                term: self.hard_state.term,
                first: index,
                last,
                log_term: self.log.term(index).unwrap_or(0),
            });
        }
        self.log.truncate(index);
    }

    /// Moves the commit index.
    fn commit_to(&mut self, index: Index) {
        let (from, role) = (std::mem::replace(&mut self.commit, index), self.role());
        if from != index {
            self.events.record(|_| Event::Commit {
                from,
                to: index,
                log_term: self.log.term(index).unwrap_or(0),
                role,
            });
        }
    }

    /// The leader of the current term sent something (§5.2).
    fn follow(&mut self, leader: NodeId) -> Heard {
        rules::check_one_leader(self.leader(), leader, self.hard_state.term);
        self.become_follower(self.hard_state.term, Some(leader));
        Heard::Leader
    }

    fn next_seq(&mut self) -> u64 {
        self.next_seq += 1;
        self.next_seq
    }

    /// Puts a message into the next batch. `ticket` is this server's number for a
    /// request, or the number that came with the request that this answers.
    fn send(&mut self, to: NodeId, ticket: u64, message: Message) {
        let envelope = Envelope {
            from: self.config.id,
            to,
            message,
        };
        self.outbox.push(Outgoing { envelope, ticket });
    }
}
