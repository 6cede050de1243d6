//! Three servers with identities on a perfect network. Their disks keep no commit index.

use std::collections::VecDeque;

use pontoon_core::*;

use super::disk::Disk;

/// Three servers. Index 0 is server 1.
pub struct Trio {
    pub servers: [Option<Raft>; 3],
    pub disks: [Disk; 3],
    /// Makes storage IDs and election timeouts differ.
    seed: u64,
    pub now_ms: u64,
    /// Empty if the first entry names the members. The hosts then apply what is committed.
    voters: Vec<NodeId>,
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
        Trio {
            servers: Default::default(),
            disks: Default::default(),
            seed,
            now_ms: 0,
            voters,
        }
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
            let raft = Raft::with_identity(config, self.disks[at].0.clone(), self.seed, self.now_ms);
            self.servers[at] = Some(raft.unwrap());
        }
    }

    pub fn start_without_identity(&mut self, at: usize) {
        let raft = Raft::new(config(at, 99), self.disks[at].0.clone(), self.now_ms);
        self.servers[at] = Some(raft.unwrap());
    }

    /// Gives a server a new disk whose first entry names these voters.
    pub fn bootstrap(&mut self, at: usize, voters: &[NodeId]) {
        let change = Change::new(voters.iter().map(|id| (*id, Standing::Voter)).collect());
        let payload = Payload::Change(change.into());
        self.disks[at] = Disk::default();
        self.disks[at].0.hard_state.term = 1;
        self.disks[at].0.entries.push(Entry { term: 1, payload });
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
        let (index, now_ms) = (self.commit(at), self.now_ms);
        while self.raft(at).next_apply(usize::MAX).is_some() {}
        self.raft(at).snapshot(now_ms, index, "state".into()).unwrap();
        self.run(10);
    }

    /// Has server `from` probe server `to`, and reach the one at `at`.
    pub fn probe(&mut self, from: usize, to: usize, at: usize) -> Probed {
        let (mut request, label) = self.raft(from).probe(to as NodeId + 1);
        request.to = at as NodeId + 1;
        let (now_ms, before) = (self.now_ms, self.raft(at).status());
        self.raft(at).receive_labelled(now_ms, 0, request, &label).unwrap();
        let mut network = VecDeque::new();
        self.work(at, &mut network);
        assert_eq!(self.raft(at).status().term, before.term);
        let (reply, label) = network.pop_back().expect("a reply");
        self.raft(from).check_probe(to as NodeId + 1, &reply.envelope, &label)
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
            self.now_ms += 10;
            let mut network = VecDeque::new();
            for at in 0..3 {
                self.servers[at].iter_mut().for_each(|raft| raft.tick(self.now_ms));
                self.work(at, &mut network);
            }
            while let Some((outgoing, label)) = network.pop_front() {
                let at = outgoing.envelope.to as usize - 1;
                if let Some(raft) = &mut self.servers[at] {
                    if raft.take_identity_status().is_none() && matches!(label, Label::Present(_)) {
                        continue; // it cannot decode the message
                    }
                    let _ = raft.receive_labelled(self.now_ms, 0, outgoing.envelope, &label);
                    self.work(at, &mut network);
                }
            }
        }
    }

    fn work(&mut self, at: usize, network: &mut VecDeque<(pontoon_core::Outgoing, Label)>) {
        let Some(raft) = &mut self.servers[at] else { return };
        while let Some((work, labels)) = raft.take_labelled_work(self.now_ms) {
            work.persist.iter().for_each(|persist| self.disks[at].write(persist));
            let labels = labels.into_iter().chain(std::iter::repeat(Label::Absent));
            network.extend(work.send_early.into_iter().chain(work.send).zip(labels));
            raft.work_done(self.now_ms);
        }
        while self.voters.is_empty() && raft.next_apply(usize::MAX).is_some() {
            raft.apply_change(self.now_ms, true);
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
