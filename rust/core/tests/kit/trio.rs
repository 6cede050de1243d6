//! Three servers with identities on a perfect network. Their disks keep no commit index.

use std::ops::{Deref, DerefMut};

use pontoon_core::*;
use pontoon_testhost::{Disk, Group};

/// Three servers. Index 0 is server 1.
pub struct Trio {
    group: Group<3>,
    /// Makes storage IDs and election timeouts differ.
    seed: u64,
    /// Empty if the first entry names the members. The hosts then apply what is committed.
    voters: Vec<NodeId>,
}

impl Deref for Trio {
    type Target = Group<3>;

    fn deref(&self) -> &Group<3> {
        &self.group
    }
}

impl DerefMut for Trio {
    fn deref_mut(&mut self) -> &mut Group<3> {
        &mut self.group
    }
}

pub fn config(at: usize, seed: u64) -> Config {
    super::activate_mutant();
    Config::service(at as NodeId + 1, vec![1, 2, 3], seed)
}

impl Trio {
    /// Servers that have committed one command, and the leader followed by the other two.
    pub fn new(seed: u64) -> (Trio, [usize; 3]) {
        Trio::stopped(seed, vec![1, 2, 3]).settled()
    }

    /// Like `new`, but the first entry names the members.
    pub fn bootstrapped(seed: u64) -> (Trio, [usize; 3]) {
        let mut trio = Trio::stopped(seed, Vec::new());
        (0..3).for_each(|at| trio.bootstrap(at, &[1, 2, 3]));
        trio.settled()
    }

    pub fn stopped(seed: u64, voters: Vec<NodeId>) -> Trio {
        let group = Group::new(voters.is_empty());
        Trio { group, seed, voters }
    }

    fn settled(self) -> (Trio, [usize; 3]) {
        let mut trio = self;
        trio.start(&[0, 1, 2]);
        trio.run(5000);
        let leader = trio.propose();
        (trio, [leader, (leader + 1) % 3, (leader + 2) % 3])
    }

    pub fn start(&mut self, servers: &[usize]) {
        for &at in servers {
            self.seed += 1;
            let config = Config {
                voters: self.voters.clone(),
                ..config(at, self.seed)
            };
            let raft = self.disks[at].start(config, Some(self.seed), self.now_ms);
            self.servers[at] = Some(raft.unwrap());
        }
    }

    pub fn start_without_identity(&mut self, at: usize) {
        let raft = self.disks[at].start(
            Config {
                voters: self.voters.clone(),
                ..config(at, 99)
            },
            None,
            self.now_ms,
        );
        self.servers[at] = Some(raft.unwrap());
    }

    /// Gives a server a new disk whose first entry names these voters.
    pub fn bootstrap(&mut self, at: usize, voters: &[NodeId]) {
        self.disks[at] = Disk::bootstrapped(voters.iter().copied());
    }

    /// Has the leader propose a change, and runs until it is committed if it can be.
    pub fn change(&mut self, steps: &[(usize, Standing)]) {
        let (leader, now_ms) = (self.leader().expect("a leader"), self.now_ms);
        let steps = steps.iter().map(|(at, standing)| (*at as NodeId + 1, *standing));
        self.raft(leader)
            .propose_change(now_ms, Change::new(steps.collect()), false)
            .unwrap();
        self.run(300);
    }

    /// Has a server compact all that is committed.
    pub fn snapshot(&mut self, at: usize) {
        let index = self.commit(at);
        self.snapshot_up_to(at, index);
    }

    pub fn snapshot_up_to(&mut self, at: usize, index: Index) {
        let now_ms = self.now_ms;
        while self.raft(at).next_apply(usize::MAX).is_some() {}
        self.raft(at).snapshot(now_ms, index, "state".into()).unwrap();
        self.run(10);
    }

    /// Has server `from` probe server `to`, and reach the one at `at`.
    pub fn probe(&mut self, from: usize, to: usize, at: usize) -> Probed {
        let mut request = self.raft(from).probe(to as NodeId + 1);
        request.to = at as NodeId + 1;
        let (now_ms, before) = (self.now_ms, self.raft(at).status());
        self.raft(at).receive(now_ms, 0, request).unwrap();
        let reply = self.work(at).pop().expect("a reply");
        assert_eq!(self.raft(at).status().term, before.term);
        self.raft(from).check_probe(to as NodeId + 1, &reply.envelope)
    }

    /// Loses all messages until server `from` sends one to server `to`, and returns that.
    pub fn intercept(&mut self, from: usize, to: usize) -> Envelope {
        let link = (from as NodeId + 1, to as NodeId + 1);
        let sent = (0..1000).flat_map(|_| self.tick(10, |_| true));
        let mut messages = sent.map(|m| m.envelope);
        messages.find(|m| (m.from, m.to) == link).expect("a message")
    }

    pub fn wipe(&mut self, servers: &[usize]) {
        servers.iter().for_each(|at| self.disks[*at] = Disk::default());
        self.start(servers);
    }

    pub fn raft(&mut self, at: usize) -> &mut Raft {
        self.servers[at].as_mut().unwrap()
    }

    pub fn identity(&mut self, at: usize) -> IdentityStatus {
        self.raft(at).take_identity_status().unwrap()
    }

    pub fn commit(&mut self, at: usize) -> Index {
        self.raft(at).status().commit_index
    }

    pub fn leader(&self) -> Option<usize> {
        let leads = |server: &Option<Raft>| server.as_ref().is_some_and(|raft| raft.status().role == Role::Leader);
        self.servers.iter().position(leads)
    }

    pub fn propose(&mut self) -> usize {
        let (leader, now_ms) = (self.leader().expect("a leader"), self.now_ms);
        self.raft(leader).propose(now_ms, "command".into()).unwrap();
        self.run(300);
        leader
    }

    pub fn run(&mut self, duration_ms: u64) {
        for _ in 0..duration_ms / 10 {
            self.tick(10, |_| false);
        }
    }

    /// Runs for twenty election timeouts, and returns whether a server led meanwhile.
    pub fn elects(&mut self) -> bool {
        (0..400).any(|_| {
            self.run(100);
            self.leader().is_some()
        })
    }
}
