//! The host of one server. The parent module selects the core.

use super::DECLARE_VOLATILE;
use super::raft::{Apply, Config, Delivery, Index, Outgoing, Payload, Raft, ReceiveError, Restored, Role};
use super::testhost::{Batch, Disk, Step};
use crate::history::History;
use crate::server::{Input, Packet, Server, Settings, decode, encode};

struct Host {
    settings: Settings,
    raft: Raft,
    disk: Disk,
    /// The batch that is being written, and the commit index that is stored with it.
    batch: Option<(Batch, Index)>,
    applied_index: Index,
    /// The state machine's decision on the membership change that it is applying.
    accepts_change: bool,
}

/// Starts a server on a disk that either core has written, or on an empty one.
pub fn start(settings: Settings, disk: Option<&[u8]>, seed: u64, now_ms: u64) -> Box<dyn Server> {
    let config = Config {
        read_lease: settings.read_lease,
        election_timeout_ms_min: settings.election_timeout_ms,
        election_timeout_ms_max: 2 * settings.election_timeout_ms,
        heartbeat_interval_ms: 8,
        max_append_bytes: 40 + seed as usize % 300,
        snapshot_chunk_bytes: 3,
        without_identity: !settings.has_identity,
        incarnation: Some(seed | 1),
        ..Config::service(settings.id, (1..=settings.initial_voters).collect(), seed)
    };
    let (hard_state, snapshot, entries, commit_index) = disk.map(decode).unwrap_or_default();
    let stored = Restored {
        hard_state,
        snapshot,
        entries,
        commit_index,
    };
    let mut raft = Raft::restore(config, stored.clone(), now_ms).expect("each core starts on the other's disk");
    raft.enable_change_decisions().expect("nothing is applied yet");
    // The network does not keep any of these promises, which must cost only time.
    let deliveries = [Delivery::BestEffort, Delivery::Ordered, Delivery::Reported];
    raft.set_delivery(deliveries[(seed >> 16) as usize % deliveries.len()]);
    DECLARE_VOLATILE(&mut raft, seed >> 8 & 1 == 1);
    Box::new(Host {
        settings,
        raft,
        disk: Disk(stored),
        batch: None,
        applied_index: 0,
        accepts_change: true,
    })
}

impl Server for Host {
    fn step(&mut self, now_ms: u64, input: Input, history: &mut History) -> Vec<Packet> {
        let mut sent = Vec::new();
        // Every server gets every kind of request, so most are rejected.
        match input {
            Input::Tick => self.raft.tick(now_ms),
            Input::TakeWork => sent = self.take_work(now_ms),
            Input::FinishWork => sent = self.finish_work(now_ms),
            Input::Apply => self.apply(now_ms, history),
            Input::Propose => drop(self.raft.propose(now_ms, encode(now_ms).into())),
            Input::Read => self.raft.read(now_ms, history.begin_read()),
            Input::Snapshot => {
                let state = self.applied_index.to_le_bytes().to_vec();
                let _ = self.raft.snapshot(now_ms, self.applied_index, state.into());
            }
            Input::Transfer(to) => drop(self.raft.transfer(now_ms, to)),
            Input::ReportDown(id) => self.raft.server_down(now_ms, id),
            Input::Change(change) => drop(self.raft.force_change(now_ms, decode(&encode(change)), false)),
            Input::Receive(packet) => self.receive(now_ms, &packet),
            Input::ReportLost(packet) => self.raft.undelivered(now_ms, packet.to, packet.request_id),
        }
        let status = self.raft.status();
        if status.role == Role::Leader {
            history.record_leader(self.settings.id, status.term);
        }
        for answer in self.raft.take_reads() {
            if let Some(index) = answer.index {
                history.record_read(answer.read, index);
            }
        }
        sent.into_iter().map(pack).collect()
    }

    fn disk(&self) -> Vec<u8> {
        let Disk(stored) = &self.disk;
        encode((
            stored.hard_state,
            &stored.snapshot,
            &stored.entries,
            stored.commit_index,
        ))
    }

    fn applied_index(&self) -> Index {
        self.applied_index
    }
}

impl Host {
    fn take_work(&mut self, now_ms: u64) -> Vec<Outgoing> {
        let mut sent = self.raft.take_early(now_ms);
        let Some(mut batch) = Batch::take(&mut self.raft, now_ms) else {
            return sent;
        };
        while let Step::SendEarly(packet) = batch.step() {
            sent.push(packet);
        }
        self.batch = Some((batch, self.raft.status().commit_index));
        sent
    }

    fn finish_work(&mut self, now_ms: u64) -> Vec<Outgoing> {
        let Some((batch, commit_index)) = self.batch.take() else {
            return Vec::new();
        };
        // A server with an identity must manage without a stored commit index (rule 75).
        if batch.persist.is_some() && !self.settings.has_identity {
            self.disk.0.commit_index = commit_index;
        }
        batch.finish(&mut self.raft, &mut self.disk, now_ms)
    }

    /// Finishes the membership change in progress, or else takes the next entries.
    fn apply(&mut self, now_ms: u64, history: &mut History) {
        if let Some(members) = self.raft.decide_change(now_ms, self.accepts_change) {
            return history.record_members(self.applied_index, decode(&encode(members)));
        }
        match self.raft.next_apply(1000) {
            Some(Apply::Snapshot(snapshot)) => {
                assert_eq!(*snapshot.data, snapshot.index.to_le_bytes(), "a snapshot is corrupt");
                self.applied_index = snapshot.index;
                history.counts.restores += 1;
            }
            Some(Apply::Entries { first_index, entries }) => {
                assert_eq!(first_index, self.applied_index + 1, "entries are skipped or repeated");
                for entry in entries {
                    self.applied_index += 1;
                    if let Payload::Change(change) = &entry.payload {
                        let is_unwanted = self.settings.rejects_changes && self.applied_index.is_multiple_of(4);
                        self.accepts_change = change.is_end() || !is_unwanted;
                    }
                    history.record_entry(self.applied_index, encode(entry));
                }
            }
            None => {}
        }
    }

    fn receive(&mut self, now_ms: u64, packet: &Packet) {
        match self.raft.receive(now_ms, packet.request_id, decode(&packet.envelope)) {
            // A reply lacks its label if its sender has dropped the contact meanwhile. It counts as lost.
            Err(ReceiveError::UnknownSender { .. }) if !packet.is_request => {}
            result => result.expect("each core accepts the other's messages"),
        }
    }
}

fn pack(Outgoing { envelope, ticket, .. }: Outgoing) -> Packet {
    Packet {
        from: envelope.from,
        to: envelope.to,
        request_id: ticket,
        is_request: envelope.message.is_request(),
        envelope: encode(envelope),
    }
}
