//! The manual's steps for a lost disk: a new ID, and for two voters a recovery.

use pontoon_core::Standing::{Learner, Removed, Voter};
use pontoon_core::{Change, Config, NodeId, Payload, Raft, Refused, Role, Standing};
use pontoon_testhost::Group;

struct Service {
    group: Group<4>,
    initial_voters: Vec<NodeId>,
    has_identities: bool,
}

impl Service {
    /// Commits a command in a new cluster. Returns the ID of the leader or a follower, which has lost its disk.
    fn with_lost_disk(voters: NodeId, has_identities: bool, loses_leader: bool) -> (Service, NodeId) {
        let mut service = Service {
            group: Group::new(true),
            initial_voters: (1..=voters).collect(),
            has_identities,
        };
        (1..=voters).for_each(|id| service.start(id));
        service.commit("before");
        let leader = service.await_leader();
        let lost = if loses_leader { leader } else { leader % voters + 1 };
        service.stop(lost);
        (service, lost)
    }

    fn start(&mut self, id: NodeId) {
        self.group.now_ms += 1;
        let (at, now_ms) = (id as usize - 1, self.group.now_ms);
        let config = Config::service(id, self.initial_voters.clone(), now_ms);
        let config = Config {
            without_identity: !self.has_identities,
            incarnation: Some(now_ms),
            ..config
        };
        let raft = Raft::restore(config, self.group.disks[at].0.clone(), now_ms);
        self.group.servers[at] = Some(raft.unwrap());
    }

    fn stop(&mut self, id: NodeId) {
        self.group.servers[id as usize - 1] = None;
    }

    fn raft(&mut self, id: NodeId) -> &mut Raft {
        self.group.servers[id as usize - 1].as_mut().unwrap()
    }

    fn await_leader(&mut self) -> NodeId {
        for _ in 0..1000 {
            self.group.tick(10, |_| false);
            let mut statuses = self.group.servers.iter().flatten().map(Raft::status);
            if let Some(id) = statuses
                .find(|status| status.role == Role::Leader)
                .map(|status| status.id)
            {
                return id;
            }
        }
        panic!("no leader is elected");
    }

    fn commit(&mut self, command: &'static str) {
        let leader = self.await_leader();
        let now_ms = self.group.now_ms;
        let index = self.raft(leader).propose(now_ms, command.into()).unwrap().index;
        self.group.settle(|_| false);
        assert_eq!(self.raft(leader).status().commit_index, index);
    }

    fn change(&mut self, steps: &[(NodeId, Standing)]) {
        for _ in 0..100 {
            let leader = self.await_leader();
            let now_ms = self.group.now_ms;
            match self
                .raft(leader)
                .propose_change(now_ms, Change::new(steps.to_vec()), true)
            {
                Ok(_) => return drop(self.group.settle(|_| false)),
                Err(Refused::Busy(_) | Refused::Behind { .. }) => {}
                Err(refused) => panic!("{refused}"),
            }
        }
        panic!("{steps:?} is never accepted");
    }

    /// The new server is a voter and has the old command, and the lost one is removed.
    fn assert_replaced(&mut self, lost: NodeId, new: NodeId) {
        self.commit("after");
        let members = self.raft(new).members();
        assert!(members.is_voter(new) && !members.is_joint() && members.removed == [lost]);
        let entries = &self.group.disks[new as usize - 1].0.entries;
        assert!(
            entries
                .iter()
                .any(|entry| entry.payload == Payload::Command("before".into()))
        );
    }
}

const CASES: [(bool, bool); 4] = [(false, false), (false, true), (true, false), (true, true)];

#[test]
fn a_lost_disk_is_replaced_under_a_new_id() {
    for (has_identities, loses_leader) in CASES {
        let (mut service, lost) = Service::with_lost_disk(3, has_identities, loses_leader);
        service.start(4);
        service.change(&[(4, Learner)]);
        service.change(&[(lost, Removed), (4, Voter)]);
        service.stop(lost % 3 + 1);
        service.assert_replaced(lost, 4);
    }
}

#[test]
fn a_lost_disk_of_two_voters_is_replaced_by_a_recovery() {
    for (has_identities, loses_leader) in CASES {
        let (mut service, lost) = Service::with_lost_disk(2, has_identities, loses_leader);
        let survivor = 3 - lost;
        service.has_identities = true;
        service.start(survivor);
        let now_ms = service.group.now_ms;
        service.raft(survivor).recover(now_ms, 77).unwrap();
        service.start(3);
        service.change(&[(3, Learner)]);
        service.change(&[(3, Voter)]);
        service.assert_replaced(lost, 3);
    }
}
